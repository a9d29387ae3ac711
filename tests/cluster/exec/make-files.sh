#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit make in directories that other nodes see late, with old times, or not at all.
# check: timeout 600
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

echo "# system files, about which another machine keeps answers"
echo another >"$work/boot_id"
for node in n2 n3; do on $node mount --bind "$work/boot_id" /proc/sys/kernel/random/boot_id; done
system=$work/system
mkdir -m 755 "$system" "$system/first" "$system/second"
on n1 mount --bind "$system" /usr/src
project installed <<'END'
program: f1.o f2.o f3.o f4.o
	gcc -o $@ $^ -L/usr/src -lbase
%.o: %.c
	gcc -I/usr/src/first -I/usr/src/second -c $< -o $@
END
for i in 1 2 3 4; do printf '#include <step.h>\nint f%s(void) { return STEP; }\n' $i >f$i.c; done
echo 'int f2(void), f3(void), f4(void), base(void); int main(void) { return base() + f1() + f2() + f3() + f4(); }' >>f1.c
library() { echo "int base(void) { return $1; }" | gcc -x c -c - -o "$work/base.o" && ar rcs "$system/libbase.a" "$work/base.o"; }
built() { g godwit make -B </dev/null >"$work/out" 2>"$work/err" && g ./program; echo $?; }
library 100
echo '#define STEP 1' >"$system/second/step.h"
is "a first build" 104 "$(built)"
has "uses other machines" " recipes " "$(grep '^  n[23]' "$work/err")"
echo '#define STEP 2' >"$system/second/step.h"
is "the next one sees a changed header" 108 "$(built)"
echo '#define STEP 3' >"$system/first/step.h"
is "and a new one that hides it" 112 "$(built)"
far() { g godwit exec --from n2 sh -c "$1" </dev/null 2>&1; }
linked() { far 'gcc -o program f?.o -L/usr/src -lbase; ./program; echo $?'; }
is "a command links with a library" 112 "$(linked)"
library 200
is "and the next one with its new version" 212 "$(linked)"
packets() { on n2 cat /proc/net/dev | awk 'NR > 2 && $1 != "lo:" { n += $3 } END { print n }'; }
before=$(packets)
far 'for i in $(seq 500); do read -r line </usr/src/first/step.h; test -e /usr/src/absent; done'
is "a thousand calls take fewer than 500 packets" 1 $(($(packets) - before < 500))
# sees NAME CHANGE: a command that has looked before sees what root has done since
sees() {
	local look='cd /usr/src; for i in 1 2; do cat link; stat -c "%a %s" second/step.h; test -r link; echo $?; done'
	far "$look" >/dev/null
	on n1 sh -c "cd /usr/src && $2"
	is "$1" "$(g sh -c "$look" 2>&1)" "$(far "$look")"
}
sees "a new link" 'ln -s first/step.h link'
sees "another target" 'ln -sf second/step.h link'
sees "other content with the same size and time" 'touch -r link then && echo "#define STEP 4" >link && touch -r then link'
sees "a replaced directory" 'mv second old && mkdir second && echo new >second/step.h'
sees "a closed directory" 'chmod 700 second'
sees "a file for one group" 'chmod 755 second && chgrp games link && chmod 640 link'
says "which another user cannot read" 1 "Permission denied" on -u man n1 godwit exec --from n2 cat /usr/src/link
sees "a removed file" 'rm second/step.h'
install -d -o games "$system/mine"
is "a command sees its own changes at once" "1 2 3" "$(far 'cd /usr/src/mine; for i in 1 2 3; do test -e f && exit; echo $i >f; cat f; rm f; done' | xargs)"
echo one | tee "$system/grows" "$system/replaced" >/dev/null
is "a kept file can be locked" "one 0" "$(far 'cat /usr/src/grows /usr/src/replaced >/dev/null; flock -s /usr/src/grows cat /usr/src/grows; echo $?' | xargs)"
far 'cat /usr/src/grows /usr/src/replaced >/dev/null; exec 3</usr/src/grows 4</usr/src/replaced; cat <&3; touch opened
	until read -r line <&3; do sleep 0.05; done; echo "$line"; until [ -e /usr/src/late ]; do sleep 0.05; done; cat <&4' >"$work/out" &
wait_for "a command has opened two" 60 test -e opened
(cd "$system" && echo other >new && mv new replaced && echo two >>grows && touch late)
wait $!
is "it sees later changes, and keeps a file that was replaced" "one two one" "$(xargs <"$work/out")"
on n1 umount /usr/src

echo "# mounts that change while a command is on its way"
server=$(on n2 pgrep -x godwit-files)
# shellcheck disable=SC2086 # one word for each process
on n2 kill -STOP $server
far 'uname -n' >"$work/out" &
wait_for "it has arrived" 60 on n2 pgrep -x godwit-keeper
on n1 mount -t tmpfs none /usr/src
# shellcheck disable=SC2086
on n2 kill -CONT $server
wait $!
is "it runs all the same" n2 "$(cat "$work/out")"
on n1 umount /usr/src
for node in n2 n3; do on $node umount /proc/sys/kernel/random/boot_id; done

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
# Other nodes use a view again until this node's mounts change.
new_views() { on n1 mount -t tmpfs none "$work/shared/plain"; }
# missing there: what is below /tmp needs no directory of that name
for node in n2 n3; do on $node mount -t tmpfs none /tmp; done
new_views
own godwit make -B >"$work/out" 2>"$work/err" || bad "where it is missing: $(cat "$work/err")"
[ "${work#/tmp/}" = "$work" ] || has "not even its name there" " recipes " "$(grep '^  n[23]' "$work/err")"
is "nothing is left there" 0 "$(on n2 ls -A /tmp | wc -l)"
for node in n2 n3; do on $node umount /tmp; done
for node in n2 n3; do on $node umount -l /run/mfs; done
new_views
own godwit make -B >"$work/out" 2>"$work/err" || bad "without /mfs: $(cat "$work/err")"
has "without /mfs it runs here, and why is said" "(/mfs)" "$(cat "$work/err")"
on n1 umount "$work/own"

result
