#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit make with newer makes and ninja; godwit cc; xargs and parallel with godwit exec.
# check: timeout 450
set -u
# shellcheck source=tests/lib/builds.sh
. "$(dirname "$0")/../../lib/builds.sh" make-tools.sh

cluster

echo "# make 4.4 and newer"
project style <<'END'
all:
	@env | grep -c GNUMAKEFLAGS
END
mkdir tool
printf '#!/bin/sh\necho "$GNUMAKEFLAGS"\n' >tool/make
chmod -R 777 tool
is "is told to show its jobserver" "-s --jobserver-style=pipe" "$(g env GNUMAKEFLAGS=-s godwit make --quiet --tool "$PWD/tool/make" </dev/null)"
is "of which recipes see nothing" 0 "$(gm -k 2>/dev/null)"
# As make 4.4 starts what $(shell) runs: with the next MAKELEVEL, by posix_spawn() or by execv(). Three at once, so that some would leave.
cat >tool/gmake.c <<'END'
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
extern char **environ;
int main(int argc, char **argv)
{
	char *shell[] = {"/bin/sh", "-c", "uname -n; sleep 1", NULL};
	posix_spawn_file_actions_t actions;
	int p[2];
	if (argc > 1 && argv[1][2] == 'v')
		return printf("GNU Make 4.4.1\n") < 0;
	if (argc > 1)
		return printf("%s\n", getenv("GNUMAKEFLAGS")) < 0;
	setenv("MAKELEVEL", "1", 1);
	pipe(p);
	for (int i = 0; i < 3; i++) {
		posix_spawn_file_actions_init(&actions);
		posix_spawn_file_actions_adddup2(&actions, p[1], 1);
		posix_spawn(&(pid_t){0}, *shell, &actions, NULL, shell, environ);
		if (fork() == 0)
			return dup2(p[1], 1), execv(*shell, shell);
	}
	close(p[1]);
	for (char c; read(p[0], &c, 1) == 1;)
		putchar(c);
}
END
gcc -o tool/gmake tool/gmake.c
is 'what $(shell) runs stays here' "n1 n1 n1 n1 n1 n1" "$(gm --tool "$PWD/tool/gmake" | xargs)"
is "who asks for an unnamed pipe gets one, with -j" 1 "$(gm --tool "$PWD/tool/gmake" --jobserver-style=pipe | grep -c -e '-j1 --jobserver-auth=[0-9]*,')"
printf 'all: 1 2 3\n1 2 3:\n\t@uname -n >$@; sleep 1 $(shell no-such-program)\n' >missing.mk
gm --no-stdin -f missing.mk 2>/dev/null
elsewhere 'a recipe still leaves after a $(shell) that could not start' 1 2 3
printf 'rule r\n  command = echo $$(uname -n) $$MFLAGS >$out\nbuild a: r\nbuild b: r\nbuild c: r\n' >build.ninja
g env MFLAGS='-j2 --jobserver-auth=fifo:/run/jobs -k' godwit make --quiet --remote '*' --tool ninja >/dev/null
is "a make on another node is not sent to a named pipe of this one" "-j2 -k" "$(sed -n 's/^n[23] //p' a b c | sort -u)"
# As ninja 1.13 does: it asks for the version, and starts its commands by posix_spawn().
cat >tool/ninja.c <<'END'
#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>
extern char **environ;
int main(int argc, char **argv)
{
	char *make[] = {"sh", "-c", "make -f inner.mk", NULL};
	int status = 0;
	if (argc > 1)
		return printf("1.13.0\n") < 0;
	if (posix_spawn(&(pid_t){0}, "/bin/sh", NULL, NULL, make, environ) == 0)
		(void)wait(&status);
	return status != 0;
}
END
gcc -o tool/ninja tool/ninja.c
printf 'all:\n\t@echo "$$VERBOSE" "$(MAKEOVERRIDES)"\n' >inner.mk
says "a make below ninja 1.13, of whatever version" 0 "VERBOSE" g env MAKEFLAGS=" -- VERBOSE=1" godwit make --quiet --tool "$PWD/tool/ninja" </dev/null
cat >tool/ninja <<'END'
#!/bin/sh
[ $# = 0 ] || exec echo 1.13.0
dd if="${MAKEFLAGS#*fifo:}" iflag=nonblock count=1 status=none | wc -c
END
is "ninja does not wait for tokens, so those of the other nodes are there at once" 2 "$(g godwit make --quiet --tool "$PWD/tool/ninja" </dev/null)"

echo "# other tools: the same files as without godwit, though some were made elsewhere"
# six sources, and a compiler that says where it ran
sources() {
	for i in 1 2 3 4 5 6; do echo "int f$i(void); int f$i(void) { return $i; }" >f$i.c; done
	echo 'int f5(void); int main(void); int main(void) { return f5(); }' >main.c
	# shellcheck disable=SC2016 # written as it stands
	printf '#!/bin/sh\nuname -n >>%s/places\nsleep 0.2\nexec gcc "$@"\n' "$PWD" >compiler
	chmod -R 777 .
}
# compared NAME: what is here now with what was when $work/plain was written
compared() {
	made >"$work/spread"
	equal "$1: the same files" cat
	elsewhere "$1: some were made elsewhere" places
}
made() { find . -name '*.o' -print0 -o -name program -print0 -o -name '*.sum' -print0 | sort -z | xargs -0 sha256sum; }
project ninja </dev/null
sources
{
	printf 'rule cc\n  command = ./compiler -c $in -o $out\nrule ld\n  command = gcc -o $out $in\nbuild program: ld main.o'
	printf ' f%s.o' 1 2 3 4 5 6
	printf '\nbuild main.o: cc main.c\n'
	for i in 1 2 3 4 5 6; do printf 'build f%s.o: cc f%s.c\n' $i $i; done
} >build.ninja
g ninja >"$work/out" 2>&1 || bad "plain ninja: $(cat "$work/out")"
made >"$work/plain"
g ninja -t clean >/dev/null
rm places
g godwit make --remote '*' --tool ninja >"$work/out" 2>&1 || bad "ninja: $(cat "$work/out")"
compared "ninja"

project cc <<'END'
program: main.o $(foreach i,1 2 3 4 5 6,f$i.o)
	$(CC) -o $@ $^
clean:
	rm -f program *.o places
END
sources
g make -s -j4 CC=./compiler </dev/null >"$work/out" 2>&1 || bad "plain make: $(cat "$work/out")"
made >"$work/plain"
g make -s clean
g env GODWIT_CC=./compiler make -s -j4 CC='godwit cc' </dev/null >"$work/out" 2>&1 || bad "godwit cc: $(cat "$work/out")"
compared 'CC="godwit cc"'
is "the program is right" 5 "$(g ./program; echo $?)"
says "an error of the source" 1 "error:" g sh -c 'echo nonsense >bad.c; godwit cc -c bad.c' </dev/null
on n1 sh -c 'mkdir -m 777 /run/objects'
for node in n2 n3; do on $node mkdir -m 777 /run/objects; done
is "sources and objects that only this node has" 8 "$(g sh -c 'for i in 1 2 3 4; do
	cat f1.c | godwit cc -x c -c /dev/stdin -o piped$i.o; godwit cc -c f1.c -o /run/objects/$i.o; done; nm piped?.o /run/objects/*.o' </dev/null 2>&1 | grep -c ' T f1')"
is "other outputs that only this node has" 12 "$(g sh -c 'for i in 1 2 3 4; do
	godwit cc -c f1.c --output=/run/objects/$i.out; godwit cc -c f1.c -Wp,-MD,/run/objects/$i.d.out
	godwit cc -c f1.c -Wa,-al=/run/objects/$i.list.out; done; ls /run/objects/*.out' </dev/null 2>&1 | grep -c '^/run')"
mkdir -m 777 below
rm places
compile_beside() { # until the other nodes have little enough load to get one
	rm -f beside?.o
	g sh -c 'cd below; for i in 1 2 3 4; do
		GODWIT_CC=../compiler godwit cc -c ../f1.c -Wp,-MMD,../beside$i.d,-MT,a/b -o ../beside$i.o & done; wait' </dev/null
	grep -q '^n[23]$' places
}
wait_quietly 60 compile_beside
is "an object beside the working directory" 4 "$(nm beside?.o | grep -c ' T f1')"
elsewhere "is compiled on other nodes, too" places
echo '-o /run/objects/listed.o' >words
printf '#!/bin/sh\nuname -n >>opaque\nsleep 0.2\n' >notes
chmod 755 notes
# shellcheck disable=SC2016 # expanded in the node
g sh -c 'for word in @words -Wp,@words -fplugin=p.so -Xclang -march=native; do
	for i in 1 2 3 4; do GODWIT_CC=./notes godwit cc -c f1.c $word & done; wait; done
	for i in 1 2 3 4; do GODWIT_CC="./notes @words" godwit cc -c f1.c & done; wait' </dev/null
is "response files, plugins and -march=native stay here" "24 n1" "$(sort opaque | uniq -c | xargs)"
says "an output that a response file names" 0 " T f1" g sh -c 'godwit cc -c f1.c @words && nm /run/objects/listed.o' </dev/null
says "what is asked of the compiler" 0 "Free Software" g godwit cc --version
says "without a daemon" 0 "" g env GODWIT_SOCKET=/nonexistent/socket godwit cc -c main.c

project many </dev/null
printf '#!/bin/sh\nuname -n >>places\nsleep 0.2\nsha256sum "$1" >"$1.sum"\n' >job
for i in $(seq 12); do seq "$i" 1000 >"text $i"; done
chmod -R 777 .
printf 'text %s\0' $(seq 12) >list
g xargs -0 -P 4 -n 1 ./job <list || bad "plain xargs fails"
made >"$work/plain"
rm places ./*.sum
g xargs -0 -P 4 -n 1 godwit exec --no-stdin ./job <list || bad "xargs fails"
compared "xargs -P"
if command -v parallel >/dev/null; then
	rm places ./*.sum
	g env HOME="$PWD" parallel --will-cite -0 -j 4 godwit exec --no-stdin ./job <list 2>"$work/err" || bad "parallel: $(cat "$work/err")"
	compared "parallel"
else
	echo "skip: no parallel"
fi

result
