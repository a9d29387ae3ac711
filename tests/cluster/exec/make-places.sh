#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit make: a recipe has the local result or stays here; a node that fails costs time but no build.
# check: timeout 450
set -u
# shellcheck source=tests/lib/builds.sh
. "$(dirname "$0")/../../lib/builds.sh" make-places.sh

node_fails() {
	echo "# a node that fails"
	cluster
	project lost <<'END'
all: $(foreach i,1 2 3 4 5 6,t$i)
	cat t*
t%:
	@uname -n >>started; uname -n | grep -q n2 && sleep 4323; sleep 1.5; echo $* >$@
END
	start lost n1 -u games godwit make --quiet --remote '*' -C "$PWD"
	wait_for "a recipe runs there" 30 grep -q n2 started
	godwit sandbox kill n2 all >/dev/null
	wait_for "make ends" 90 test -s "$work/lost/status"
	is "in order" 0 "$(cat "$work/lost/status")"
	is "with all that it was to make" "1 2 3 4 5 6 " "$(cat t* | tr '\n' ' ')"
	has "and it is told" "n2: " "$(cat "$work/lost/err")"
}
aside node_fails
cluster

echo "# what might have another result elsewhere runs here"
project rule <<'END'
all: $(foreach i,1 2 3 4 5 6,i$i f$i.o)
f%.o:
	gcc -c -x c /dev/null -o $@
i%:
	@echo $* >/run/godwit/$@
END
on n1 chmod 777 /run/godwit
g godwit make </dev/null >"$work/out" 2>"$work/err" || bad "the build fails: $(cat "$work/err")"
is "what is written outside of the shared directories is here" "1 2 3 4 5 6 " "$(on n1 sh -c 'cat /run/godwit/i?; rm /run/godwit/i?' | tr '\n' ' ')"
has "and it is told" "6 recipes ran only here, because each has files that only this machine can use: i1" "$(sed 's/: i[2-6] /: i1 /' "$work/err")"
has "compilers go" " recipes " "$(grep "^  n[23]" "$work/err")"

echo "# other compilers, headers and libraries"
project system <<'END'
all: $(foreach i,1 2 3 4 5 6,f$i.o p$i)
f%.o:
	$(CC) -c f.c -o $@
p%:
	$(CC) -o $@ p.c -lanswer
END
cat >f.c <<'END'
#include <version.h>
#include "linked.h"
#include "/run/absolute.h"
#include "below/mounted.h"
int values[] = {VERSION, LINKED, ABSOLUTE, MOUNTED};
#if __has_include(<optional.h>)
int optional;
#endif
#if __has_include(<surplus.h>)
int surplus;
#endif
END
echo 'int answer(void); int main(void) { return answer(); }' >p.c
echo 'int answer(void) { return 42; }' >answer.c
gcc -fPIC -c answer.c && ar rc libanswer.a answer.o && gcc -shared -o libanswer.so answer.o
ln -s /run/linked.h linked.h
mkdir below
# Each node gets a /usr of its own. Its version.h has the same size and time as the others.
for node in n1 n2 n3; do
	on $node sh -ec "mkdir /run/up /run/work; mount -t overlay -o lowerdir=/usr,upperdir=/run/up,workdir=/run/work usr /usr
		mount -t tmpfs none below; cp libanswer.a /usr/lib
		echo '#define VERSION ${node#n}' >/usr/include/version.h; touch -d 2001-01-01 /usr/include/version.h
		echo '#define LINKED ${node#n}' >/run/linked.h; echo '#define ABSOLUTE ${node#n}' >/run/absolute.h
		echo '#define MOUNTED ${node#n}' >below/mounted.h" || { bad "$node gets no /usr of its own"; exit 1; }
done
on n1 sh -c 'touch /usr/include/optional.h; cp libanswer.so /usr/lib'
for node in n2 n3; do on $node touch /usr/include/surplus.h; done
on n2 cp --remove-destination /bin/true "$(realpath /usr/bin/as)"
on n3 rm "$(realpath /usr/bin/gcc)"
sums() { sha256sum f?.o p?; rm -f f?.o p?; }
pm CC=/usr/bin/gcc >/dev/null || bad "plain make fails"
sums >"$work/plain"
g godwit make CC=/usr/bin/gcc </dev/null >"$work/out" 2>"$work/err" || bad "the build fails: $(cat "$work/err")"
sums >"$work/spread"
equal "the files are those of plain make" cat
has "other nodes have made some" " recipes " "$(grep '^  n[23]' "$work/err")"
has "and none was made twice" " 0 run again" "$(cat "$work/err")"
printf '#!/bin/sh\nuname -n >>places\nexec /usr/bin/gcc "$@"\n' >compiler
chmod 755 compiler
by_cc() { # until the other nodes have little enough load to get one
	g env GODWIT_CC=./compiler make -B -j6 CC='godwit cc' </dev/null >"$work/out" 2>&1 && grep -q '^n[23]$' places
}
wait_for "godwit cc uses other nodes" 60 by_cc
sums >"$work/spread"
equal "and makes the same files" cat
for node in n1 n2 n3; do on $node umount -l /usr "$PWD/below"; done

echo "# a link that leads elsewhere on the others"
project linked <<'END'
all: $(foreach i,1 2 3 4 5 6,f$i.o)
f%.o:
	gcc -E -P /run/project/f.c >$@
END
mkdir old && echo old >old/f.c && echo new >f.c
on n1 ln -s "$PWD" /run/project
for node in n2 n3; do on $node ln -s "$PWD/old" /run/project; done
g godwit make </dev/null >"$work/out" 2>"$work/err" || bad "the build fails: $(cat "$work/err")"
is "is followed as it is here" new "$(sort -u f?.o)"
has "on other nodes, too" " recipes " "$(grep '^  n[23]' "$work/err")"

echo "# reasons of a node"
# /run/godwit is each node's own
on n1 sh -c 'echo x >/run/godwit/only-here; chmod 644 /run/godwit/only-here; chmod 755 /run/godwit'
project reasons <<'END'
all: $(foreach i,1 2 3 4 5 6,r$i)
r%:
	@sleep 0.2; cat /run/godwit/only-here
END
gm all >"$work/out" 2>"$work/err" || bad "a file that is on this node only: exit code $?"
is "a file that is on this node only" 6 "$(grep -c x "$work/out")"
has "and it is told" "/run/godwit/only-here is not there" "$(cat "$work/err")"

project killed <<'END'
all: $(foreach i,1 2 3 4 5 6,k$i.o)
k%.o:
	@gcc -wrapper ./kills -c -x c /dev/null -o $@
END
# shellcheck disable=SC2016 # written as it stands
printf '#!/bin/sh\nsleep 0.1\n[ "$(uname -n)" = n1 ] || exec timeout -s KILL 0.01 sleep 9\nexec "$@"\n' >kills
chmod 755 kills
says "a compiler that is killed there" 0 "a part of it was killed there" g godwit make --remote '*' </dev/null

project full <<'END'
all: $(foreach i,1 2 3 4 5 6,r$i)
r%:
	@sleep 0.2; seq 10000 >part/$@
END
mkdir part && chmod 777 part
for node in n2 n3; do on $node mount -t tmpfs -o size=4k none "$PWD/part"; done
gm all >"$work/out" 2>"$work/err" || bad "a sub-directory that is full there: $(cat "$work/out" "$work/err")"
is "a sub-directory that is full there" 6 "$(find part -size +40k | wc -l)"
has "and it is told" "no space there" "$(cat "$work/err")"
for node in n2 n3; do on $node umount "$PWD/part"; done

echo "# nodes that take nothing"
on n2 godwit node block >/dev/null
on n3 godwit node block >/dev/null
expect_soon "blocked" n1 Nodes '{}' 'sum(x["blocked"] for x in r["nodes"]) == 2'
project blocked <<'END'
all: $(foreach i,1 2 3 4,r$i)
r%:
	@uname -n
END
is "nodes that take nothing get nothing" n1 "$(gm all | sort -u)"
# Its first recipe puts a script in the place of godwit that counts how often make starts that.
cp "$bin/godwit" "$bin/libgodwit-make.so" .
printf '#!/bin/sh\necho >>between\nexec %s/godwit "$@"\n' "$bin" >counts
printf '.NOTPARALLEL:\nall: swap 1.o 2.o 3.o 4.o\nswap:\n\tmv -f counts godwit\n%%.o:\n\tgcc -c -x c /dev/null -o $@\n' >serial.mk
touch between && chmod 777 between counts
says "what runs one after the other is counted" 0 "4 recipes in" g ./godwit make -r -f serial.mk </dev/null
is "and make starts it itself" yes "$([ "$(wc -l <between)" -lt 4 ] && echo yes)"
on n2 godwit node unblock >/dev/null
on n3 godwit node unblock >/dev/null
expect_soon "not blocked" n1 Nodes '{}' 'not any(x["blocked"] for x in r["nodes"])'

echo "# nodes that others use"
for node in n2 n3; do
	for i in 1 2 3; do
		start "spin-$node-$i" $node sh -c 'while :; do :; done'
		spinning+=("$node $pid")
	done
done
project busy <<'END'
all: $(foreach i,1 2 3 4 5 6,r$i)
# Two run at once, so that this node is not enough.
r%:
	@touch $@.begun; until [ -e r1.begun ] && [ -e r2.begun ]; do sleep 0.05; done; echo $@
END
g godwit make --remote '*' </dev/null >"$work/out" 2>"$work/err" || bad "a build on busy nodes: $(cat "$work/err")"
is "each recipe runs once" "r1 r2 r3 r4 r5 r6 " "$(sort "$work/out" | tr '\n' ' ')"
has "the nodes have said that they are busy" ", busy " "$(cat "$work/err")"
# shellcheck disable=SC2086 # a node and a pid
for i in "${spinning[@]}"; do set -- $i; on "$1" kill "$2"; done

result
