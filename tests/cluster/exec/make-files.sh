#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit make in directories that other nodes see late, with old times, or not at all.
# check: timeout 450
set -u
# shellcheck source=tests/lib/builds.sh
. "$(dirname "$0")/../../lib/builds.sh" make-files.sh

cluster

echo "# a new file that other nodes do not see yet"
# As a stale directory of NFS: they have an old one in its place. No word of the commands is the header.
project unseen <<'END'
objects = $(foreach i,1 2 3 4 5 6,f$i.o)
program: $(objects)
	gcc -o $@ $^
include/gen/version.h:
	echo '#define VERSION 42' >$@
$(objects): include/gen/version.h
%.o: %.c
	@sleep 0.2; gcc -Iinclude -c $< -o $@
END
mkdir -p include/gen old/gen
for i in 1 2 3 4 5 6; do
	printf '#include "gen/version.h"\nint f%s(void);\nint f%s(void) { return VERSION; }\n' $i $i >f$i.c
done
echo 'int main(void); int main(void) { return f1(); }' >>f1.c
chmod -R 777 .
pm include/gen/version.h >/dev/null
for node in n2 n3; do on $node mount --bind "$PWD/old" "$PWD/include"; done
gm -Otarget >"$work/out" 2>"$work/err" || bad "a header that is not seen there: $(cat "$work/out" "$work/err")"
is "what needs it is compiled here" 42 "$(g ./program; echo $?)"
has "and it is told" "include/gen/version.h is not there; the command runs again" "$(cat "$work/err")"
is "what the run there has said is taken back" "" "$(grep 'fatal error' "$work/out" "$work/err")"
rm -f ./*.o
gm -Onone >"$work/out" 2>"$work/err" || bad "the same, its output not collected: $(cat "$work/out" "$work/err")"
has "where it cannot be, it is disowned" "the above does not count" "$(cat "$work/err")"
echo '#include "gen/missing.h"' >f6.c
says "a header that is nowhere" 2 "gen/missing.h: No such file" gm f6.o
is "is missed once" 1 "$(grep -c 'fatal error' "$work/said")"
for node in n2 n3; do on $node umount "$PWD/include"; done

echo "# a file system whose nodes keep old times: --sync"
# Each node has its own mount, which remembers times for ten minutes, as NFS does for one; and, so that godwit takes them for
# machines, its own boot id.
if command -v bindfs >/dev/null; then
	mkdir "$work/served" "$work/nfs"
	chmod 777 "$work/served"
	for node in n1 n2 n3; do
		echo "00000000-0000-0000-0000-0000000000$node" >"$work/boot-$node"
		on $node mount --bind "$work/boot-$node" /proc/sys/kernel/random/boot_id
	done
	# "held" has the only place of n1 until "a" was made elsewhere; make itself waits until it does, before it begins "a".
	# By -sj4 make has a jobserver of its own: ours has no second token beside a recipe that stays.
	cat >"$work/served/Makefile" <<'END'
all: held b
held:
	@touch ../shared/held; until [ -e ../shared/ready ]; do sleep 0.05; done
a: source
	@$(shell until [ -e ../shared/held ]; do sleep 0.05; done)uname -n >where; cat source >a; touch ../shared/ready
b: a
	@cat a >b
END
	# b is newer than a; source than both
	stale() { # DIRECTORY OPTION...: what b says after the build
		(
			cd "$work/served" && rm -f ../shared/held ../shared/ready where && echo old >a && echo old >b && echo new >source &&
				touch -d '2020-01-01' a && touch -d '2020-01-02' b && chmod 666 a b source
		)
		for node in n1 n2 n3; do
			on $node bindfs -o attr_timeout=600,entry_timeout=600,negative_timeout=0 "$work/served" "$work/nfs" 9>&-
		done
		g sh -c 'cd "$1" && stat a b source >/dev/null && cd "$2" && shift 2 && exec godwit make --quiet --remote "*" --local "*until*" "$@" -sj4' sh "$work/nfs" "$@" </dev/null \
			>"$work/out" 2>"$work/err" || bad "the build fails: $(cat "$work/out" "$work/err")"
		for node in n1 n2 n3; do on $node umount "$work/nfs"; done
		cat "$work/served/b"
	}
	is "with it make sees what was made elsewhere" new "$(stale . --sync)"
	elsewhere "which it was" "$work/served/where"
	is "it is the default there" new "$(stale .)"
	elsewhere "that was elsewhere, too" "$work/served/where"
	is "also if only -C leads there" new "$(stale / -C "$work/nfs")"
	elsewhere "and so was that" "$work/served/where"
	# n1 is the server.
	on n1 mount --bind "$work/served" "$work/nfs"
	on n2 bindfs -o attr_timeout=600,entry_timeout=600 "$work/served" "$work/nfs" 9>&-
	on n2 stat "$work/nfs/source" >/dev/null
	echo longer >"$work/served/source"
	is "a command from the server sees what has changed there" 7 "$(g env -C "$work/nfs" godwit exec --node n2 stat -c %s source </dev/null)"
	for node in n1 n2; do on $node umount "$work/nfs"; done
	for node in n1 n2 n3; do on $node umount /proc/sys/kernel/random/boot_id; done
else
	echo "skip: no bindfs"
fi

echo "# a directory that only this node has"
mkdir "$work/own" "$work/shared/plain" && chmod 777 "$work/own" "$work/shared/plain"
on n1 mount -t tmpfs -o mode=777 none "$work/own"
cat >"$work/own.sh" <<'END'
set -e
cd "$1"
mkdir include
for i in 1 2 3 4 5 6; do printf '#include "version.h"\nint f%s(void);\nint f%s(void) { return VERSION + %s; }\n' $i $i $i >f$i.c; done
echo 'int f3(void); int main(void); int main(void) { return f3(); }' >main.c
for i in 1 2 3 4; do echo 'int x = ;' >wrong$i.c; done
cat >Makefile <<'M'
program: main.o $(foreach i,1 2 3 4 5 6,f$i.o)
	gcc -o $@ $^
include/version.h:
	echo '#define VERSION 40' >$@
%.o: %.c include/version.h
	gcc -g -Iinclude -c $< -o $@
M
END
g sh "$work/own.sh" "$work/own"
cd / || exit 1
own() { g sh -c 'cd "$1" && shift && exec "$@"' sh "$work/own" "$@" </dev/null; }
own_sums() { own sh -c 'sha256sum *.o program'; }
own make -j2 >/dev/null 2>&1 || bad "plain make there"
own_sums >"$work/plain"
own sh -c 'rm *.o program include/version.h'
own godwit make >"$work/out" 2>"$work/err" || bad "a build there: $(cat "$work/err")"
own_sums >"$work/spread"
equal "the same files, byte by byte" cat
has "other nodes use it over the network" " recipes " "$(grep '^  n[23]' "$work/err")"
own sh -c 'echo "#define VERSION 60" >include/version.h'
own godwit make --quiet >"$work/out" 2>"$work/err" || bad "once more: $(cat "$work/err")"
is "they see what has changed" 63 "$(own ./program; echo $?)"
own godwit make --quiet -k wrong1.o wrong2.o wrong3.o wrong4.o >"$work/out" 2>&1
is "each error is told once" "2 4" "$? $(grep -c 'error: ' "$work/out")"
# The first recipe takes make's input and gives it back; the second one keeps this node busy.
cat >"$work/streams.mk" <<'END'
first:
	@sleep 0.5
hold:
	@$(shell sleep 0.1)sleep 2
read: first
	@gcc -x c -c - -o read.o
print: first
	@gcc -M main.c
END
streams() { own sh -c "exec godwit make --quiet -sj4 -f $work/streams.mk first hold $1"; }
says "a recipe that runs again reads its input again" 2 "error: " streams 'read <wrong1.c'
says "output that cannot be written is a failure" 2 "No space left" streams 'print >/dev/full'
# missing there: what is below /tmp needs no directory of that name
for node in n2 n3; do on $node mount -t tmpfs none /tmp; done
own godwit make -B >"$work/out" 2>"$work/err" || bad "where it is missing: $(cat "$work/err")"
[ "${work#/tmp/}" = "$work" ] || has "not even its name there" " recipes " "$(grep '^  n[23]' "$work/err")"
is "nothing is left there" 0 "$(on n2 ls -A /tmp | wc -l)"
for node in n2 n3; do on $node umount /tmp; done
for node in n2 n3; do on $node umount -l /run/mfs; done
own godwit make -B >"$work/out" 2>"$work/err" || bad "without /mfs: $(cat "$work/err")"
has "without /mfs it runs here, and why is said" "(/mfs)" "$(cat "$work/err")"
on n1 umount "$work/own"

result
