#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit make: a build gives what plain make gives, byte by byte, with the same exit codes and words, wherever its recipes
# ran; a node that fails costs time but no build; what ends make ends its recipes.
# check: timeout 900
set -u
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh" make.sh

for program in make gcc ninja; do
	command -v $program >/dev/null || { echo "make.sh: needs $program; skipped"; exit 77; }
done
# g COMMAND...: as an ordinary user on n1
g() { timeout 120 godwit sandbox on -u games n1 "$@"; }
# what is tested is most often that a recipe is the same elsewhere, so it goes there whatever it does
gm() { g godwit make --quiet --remote '*' "$@" </dev/null; }
pm() { g make "$@" </dev/null; }
# project NAME: a directory for a case, its makefile from standard input
project() {
	cd "$work/shared" && mkdir "$1" && cd "$1" || exit 1
	cat >Makefile
	chmod -R 777 .
}
sleepers() { # N: how many processes "sleep N" there are on any node
	local node count=0
	for node in n1 n2 n3; do
		count=$((count + $(on $node pgrep -cxf "sleep $1")))
	done
	echo $count
}
none() { [ "$(sleepers "$1")" = 0 ]; }
some() { [ "$(sleepers "$1")" != 0 ]; }
# equal NAME FILTER: $work/plain and $work/spread, which are filtered
equal() {
	if cmp -s <(sh -c "$2" <"$work/plain") <(sh -c "$2" <"$work/spread"); then ok "$1"; else bad "$1: $(diff "$work/plain" "$work/spread" | head -n 8)"; fi
}
# the same exit code and words as plain make; their order may be another one when several run at once
alike() { # NAME MAKE-ARGUMENTS...
	local what=$1
	shift
	pm -j1 "$@" >"$work/plain" 2>&1
	echo "exit code $?" >>"$work/plain"
	gm "$@" >"$work/spread" 2>&1
	echo "exit code $?" >>"$work/spread"
	equal "$what" 'grep -v "Waiting for unfinished" | sort'
}

# elsewhere NAME FILE...: do the files name another node?
elsewhere() {
	local what=$1
	shift
	if grep -q '^n[23]$' "$@"; then ok "$what"; else bad "$what: all on $(sort -u "$@" | tr '\n' ' ')"; fi
}

cluster() {
	mkdir -m 777 "$work/shared" && cd "$work/shared" || exit 1
	up 3
	expect_soon "all see each other" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'
}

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

echo "# a build in C, with sub-directories"
project c <<'END'
CFLAGS = -O1 -g -MMD
objects = $(patsubst %.c,%.o,$(wildcard *.c))
HOST := $(shell uname -n; env | grep 'LD_PRELOAD\|GODWIT_MAKE')
all: program $(HOST).txt
program: $(objects) lib/libx.a
	$(CC) -o $@ $(objects) lib/libx.a
lib/libx.a:
	$(MAKE) -C lib
%.txt:
	@echo $* > $@
clean:
	rm -f program *.o *.d *.txt; $(MAKE) -C lib clean
-include *.d
END
mkdir lib
cat >lib/Makefile <<'END'
libx.a: $(patsubst %.c,%.o,$(wildcard *.c))
	ar rcD $@ $^
%.o: %.c
	$(CC) -O1 -c $< -o $@
clean:
	rm -f *.o *.a
END
for i in 1 2 3 4 5 6 7 8; do
	echo "int f$i(int x); int f$i(int x) { return x * $i; }" >f$i.c
	echo "int g$i(int x); int g$i(int x) { return x + $i; }" >lib/g$i.c
done
echo 'int f3(int); int g4(int); int main(void) { return f3(g4(2)); }' >main.c
chmod -R 777 .
sums() { find . -type f ! -name places ! -name report.html -exec sha256sum {} + | sort -k2; }
pm -j4 >/dev/null 2>&1 || bad "plain make fails"
sums >"$work/plain"
pm clean >/dev/null 2>&1
g godwit make --report report.html </dev/null >"$work/out" 2>"$work/err" || bad "godwit make fails: $(cat "$work/err")"
sums >"$work/spread"
equal "the same files, byte by byte" cat
has "the summary counts them" "recipes in" "$(grep "godwit make:" "$work/err")"
has "and tells the nodes" " recipes " "$(grep "^  n[23]" "$work/err")"
is "what \$(shell) runs, runs here" n1 "$(cat ./*.txt)"
has "the page shows them" "main.c" "$(cat report.html)"
is "nothing to do is nothing to do" "make: Nothing to be done for 'all'." "$(gm)"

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
has "and it is told" "6 recipes ran only here, because each has files that the nodes do not share: i1" "$(sed 's/: i[2-6] /: i1 /' "$work/err")"
has "compilers go" " recipes " "$(grep "^  n[23]" "$work/err")"
# another one in its place; what is made of it would differ from what is made here
for node in n2 n3; do on $node mount --bind /bin/true "$(realpath "$(command -v gcc)")"; done
g godwit make -B f1.o f2.o f3.o f4.o </dev/null >"$work/out" 2>"$work/err" || bad "a build with other compilers: $(cat "$work/err")"
has "not to where the compiler is another one" "is another one there" "$(cat "$work/err")"
is "which has made nothing" "" "$(grep '^  n[23]' "$work/err")"
printf 'all: first $(foreach i,1 2 3 4,f$i.o)\nfirst: a1 a2 a3 a4\na%%:\n\tar rc $@.a\nf%%.o: first\n\tgcc -c -x c /dev/null -o $@\n' >later.mk
rm f?.o
g godwit make --quiet -r -f later.mk </dev/null >"$work/out" 2>"$work/err"
is "nor after other programs have gone there" "f1.o f2.o f3.o f4.o" "$(echo f?.o)"
for node in n2 n3; do on $node umount "$(realpath "$(command -v gcc)")"; done

echo "# other headers and libraries"
project system <<'END'
all: $(foreach i,1 2 3 4 5 6,f$i.o)
f%.o:
	gcc -include version.h -c f.c -o $@
END
echo 'int v = VERSION;' >f.c
spread() { rm -f f?.o; g godwit make "$@" </dev/null >"$work/out" 2>"$work/err" || bad "the build fails: $(cat "$work/err")"; grep -c '^  n[23]' "$work/err"; }
# Each node gets a /usr of its own, with a header of the same length.
for node in n1 n2 n3; do
	on $node sh -c "mkdir /run/up /run/work && mount -t overlay -o lowerdir=/usr,upperdir=/run/up,workdir=/run/work usr /usr &&
		echo '#define VERSION 1' >/usr/include/version.h && touch -d 200${node#n}-01-01 /usr/include/version.h" ||
		{ bad "$node gets no /usr of its own"; exit 1; }
done
has "equal ones of another time do not matter" " recipes " "$(spread >/dev/null; grep "^  n[23]" "$work/err")"
on n2 sed -i s/1/2/ /usr/include/version.h
on n3 sh -c 'sed s/1/2/ /usr/include/version.h >/usr/local/include/version.h'
is "another one, or one that is found first, keeps recipes here" 0 "$(spread)"
has "it is named" "/usr/include/version.h is not the same there" "$(cat "$work/err")"
has "unless --remote allows it" " recipes " "$(spread --remote 'gcc *' >/dev/null; grep "^  n[23]" "$work/err")"
on n2 rm /usr/include/version.h
on n3 rm /usr/include/version.h /usr/local/include/version.h
has "a header that only this node has" "/usr/include/version.h is not there" "$(spread >/dev/null; cat "$work/err")"
is "fails no build" 6 "$(find . -name 'f?.o' | wc -l)"
for node in n2 n3; do on $node sh -c 'echo >>/usr/bin/as'; done
has "another assembler" "/usr/bin/as is not the same there" "$(spread >/dev/null; cat "$work/err")"
for node in n1 n2 n3; do on $node umount -l /usr; done

echo "# a link that leads elsewhere on the others"
project linked <<'END'
all: $(foreach i,1 2 3 4 5 6,f$i.o)
f%.o:
	$(CC) -E -P /run/project/f.c >$@
END
mkdir old && echo old >old/f.c && echo new >f.c
on n1 ln -s "$PWD" /run/project
for node in n2 n3; do on $node ln -s "$PWD/old" /run/project; done
is "keeps recipes here" "0 new" "$(spread) $(sort -u f?.o)"
has "and is named" "/run/project is not the same symbolic link there" "$(cat "$work/err")"
for node in n2 n3; do on $node ln -sfn "$PWD" /run/project; done
has "the same one does not" " recipes " "$(spread >/dev/null; grep "^  n[23]" "$work/err")"

echo "# what recipes mean stays"
project words <<'END'
SHELL = /bin/bash
.SHELLFLAGS = -eu -o pipefail -c
env:
	@env | grep -v '^MAKE\|^MFLAGS' | sort
pipe:
	@false | true; echo not reached
unset:
	@echo $$surely_unset
status:
	@exit 7
signal:
	@kill -USR1 $$$$
missing:
	no-such-program at all
missing-file:
	@cat no-such-file
many: env pipe unset status signal missing missing-file
.ONESHELL:
one:
	@x=5
	echo $$x '<&">' $$((x + 1))
	exit 4
here:
	@uname -n
preloads:
	@LD_PRELOAD=libm.so.6$${LD_PRELOAD:+:$$LD_PRELOAD} $(MAKE) -s preload
	@$(MAKE) -s preload LD_PRELOAD='libm.so.6 libdl.so.2'
inner:
	@godwit make --no-stdin -s preloads
preload: export LD_PRELOAD ?= libdl.so.2
preload:
	@echo "$$LD_PRELOAD"
pids: $(foreach i,1 2 3 4 5 6,q$i)
q%:
	@: $$$$; uname -n
by-script: $(foreach i,1 2 3 4 5 6,s$i)
s%:
	@sh ./wrap.sh
END
alike "the environment" env
alike "bash with pipefail" pipe
alike "bash with -u" unset
alike "an exit code" status
says "also if SIGCHLD is ignored" 2 "Error 7" g env --ignore-signal=CHLD godwit make status </dev/null
alike "a signal" signal
alike "a program that is nowhere" missing
alike "a file that is nowhere" missing-file
alike "a shell for all lines" one
is "a godwit make below another one is a part of that build" "$(pm -s preloads)" "$(gm inner 2>&1 | grep -v jobserver)"
gm --report page.html one >/dev/null 2>&1
has "a command is text in the page" "&#60;&#38;&#34;&#62;" "$(cat page.html)"
alike "as many as go, with -k" -k many
alike "-n runs nothing" -n many
alike "what is loaded before the C library, as by fakeroot" preloads
is "what uses its process id stays, even with --remote" "n1 6" "$(gm pids | sort | uniq -c | awk '{ print $2, $1 }')"
echo ': tmp.$$; uname -n' >wrap.sh
g godwit make --remote '*' by-script </dev/null >"$work/out" 2>"$work/err"
is "or whose script does" n1 "$(sort -u "$work/out")"
has "and it is told" "6 recipes ran only here, because each uses its process id: wrap.sh (6)" "$(cat "$work/err")"
is "--local" n1 "$(gm --local 'nothing*' --local '*name -n' here)"
is "--local=, and a tool by its path" n1 "$(gm '--local=una*' --tool "$(command -v make)" here)"
# shellcheck disable=SC2016 # written as it stands
printf 'all: a b\na b:\n\t@read -r x; echo "$@ $$x" >$@.out\n' >stdin.mk
printf 'one\ntwo\n' >lines
g sh -c 'godwit make --quiet -j1 -f stdin.mk <lines'
is "recipes share a file as input" "a one/b two/" "$(cat a.out b.out | tr '\n' /)"
printf 'one\ntwo\n' | g godwit make --quiet -j1 -f stdin.mk
is "or a pipe" "a one/b two/" "$(cat a.out b.out | tr '\n' /)"
printf 'one\ntwo\n' | g godwit make --quiet --no-stdin -j1 -f stdin.mk 2>/dev/null
is "or have none" "a /" "$(cat a.out | tr '\n' /)"
printf 'all: a b c d\na b c d:\n\t@uname -n; sleep 0.5\n' >piped.mk
echo | g godwit make --quiet --remote 'uname*' -f piped.mk >"$work/out"
elsewhere "the recipe that has the pipe keeps no other here" "$work/out"
says "no such makefile" 2 "No targets specified" gm -C /
says "an option of godwit behind one of make" 125 "--report has to stand before" gm -k --report=page.html
says "an unknown tool" 127 "cannot execute \"no-such-tool\"" g env PATH="$bin:/usr/bin:/bin" godwit make --tool no-such-tool
says "no daemon: it runs here" 0 "all recipes run here" g env GODWIT_SOCKET=/nonexistent/socket godwit make here

echo "# output, and how many run, as make has it"
project lines <<'END'
all: $(foreach i,1 2 3 4 5 6,t$i)
t%:
	@for k in 1 2 3 4 5; do echo $@; sleep 0.02; done
failing: $(foreach i,1 2 3 4 5 6,f$i)
f%:
	@echo begins; exit 1
long:
	@echo begins; until [ -e seen ]; do sleep 0.05; done
END
is "-Otarget: each in one piece" 6 "$(gm -Otarget | uniq | wc -l)"
is "after an error no more begin than this node has CPUs" 1 "$(g godwit make failing </dev/null 2>/dev/null | grep -c begins)"
is "or than -j says" yes "$([ "$(gm -j2 failing 2>/dev/null | grep -c begins)" -le 2 ] && echo yes)"
start long n1 -u games godwit make --quiet --remote '*' -C "$PWD" long
wait_for "what a recipe says comes as it says it" 30 grep -q begins "$work/long/out"
touch seen
# what make says on a terminal, with a compiler's colours
project terminal <<'END'
.PHONY: all
all: a.o b.o c.o d.o
%.o:
	@printf 'int x = ;\n' | gcc -x c -c - -o $@ 2>&1 || true
END
coloured() { # MAKE...: how many of the four errors are
	g "$python" -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$@" </dev/null | grep -c "$(printf '\33').*error: "
}
is "compilers colour for make's terminal" 4 "$(coloured make -j2)"
is "elsewhere, too" 4 "$(coloured godwit make --quiet)"
# shellcheck disable=SC2016 # written as it stands
printf 'all: $(foreach i,1 2 3 4 5 6,t$i)\nt%%:\n\t@seq -f "$@ %%g" 5000 >&2; exit 1\n' >errors.mk
is "all errors come before make's own, if only they go to the terminal" 6 \
	"$(g "$python" -c 'import pty; pty.spawn(["sh", "-c", "godwit make --quiet --remote \"*\" -kf errors.mk >/dev/null"])' </dev/null |
		awk '{ for (i = 1; i <= 6; i++) { if (index($0, "t" i " 5000")) last[i] = 1; n += last[i] && index($0, "t" i "] Error") } } END { print n }')"

echo "# reasons of a node"
# /run/godwit is each node's own
on n1 sh -c 'echo x >/run/godwit/only-here; chmod 644 /run/godwit/only-here; chmod 755 /run/godwit'
project reasons <<'END'
all: $(foreach i,1 2 3 4 5 6,r$i)
r%:
	@sleep 0.2; cat /run/godwit/only-here
END
gm >"$work/out" 2>"$work/err" || bad "a file that is on this node only: exit code $?"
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
gm >"$work/out" 2>"$work/err" || bad "a sub-directory that is full there: $(cat "$work/out" "$work/err")"
is "a sub-directory that is full there" 6 "$(find part -size +40k | wc -l)"
has "and it is told" "no space there" "$(cat "$work/err")"
for node in n2 n3; do on $node umount "$PWD/part"; done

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
	stale() { # OPTION...: what b says after the build
		(
			cd "$work/served" && rm -f ../shared/held ../shared/ready where && echo old >a && echo old >b && echo new >source &&
				touch -d '2020-01-01' a && touch -d '2020-01-02' b && chmod 666 a b source
		)
		for node in n1 n2 n3; do
			on $node bindfs -o attr_timeout=600,entry_timeout=600,negative_timeout=0 "$work/served" "$work/nfs" 9>&-
		done
		g sh -c 'cd "$1" && shift && stat a b source >/dev/null && exec godwit make --quiet --remote "*" --local "*until*" "$@" -sj4' sh "$work/nfs" "$@" </dev/null \
			>"$work/out" 2>"$work/err" || bad "the build fails: $(cat "$work/out" "$work/err")"
		for node in n1 n2 n3; do on $node umount "$work/nfs"; done
		cat "$work/served/b"
	}
	is "with it make sees what was made elsewhere" new "$(stale --sync)"
	elsewhere "which it was" "$work/served/where"
	is "without it, make is deceived" old "$(stale)"
	elsewhere "that was elsewhere, too" "$work/served/where"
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
has "other nodes use it over the network" " of this node over the network" "$(grep '^  n[23]' "$work/err")"
own sh -c 'echo "#define VERSION 60" >include/version.h'
own godwit make --quiet >"$work/out" 2>"$work/err" || bad "once more: $(cat "$work/err")"
is "they see what has changed" 63 "$(own ./program; echo $?)"
own godwit make --quiet -k wrong1.o wrong2.o wrong3.o wrong4.o >"$work/out" 2>&1
is "each error is told once" "2 4" "$? $(grep -c 'error: ' "$work/out")"
# missing there: what is below /tmp needs no directory of that name
for node in n2 n3; do on $node mount -t tmpfs none /tmp; done
own godwit make -B >"$work/out" 2>"$work/err" || bad "where it is missing: $(cat "$work/err")"
[ "${work#/tmp/}" = "$work" ] || has "not even its name there" " of this node over the network" "$(grep '^  n[23]' "$work/err")"
is "nothing is left there" 0 "$(on n2 ls -A /tmp | wc -l)"
for node in n2 n3; do on $node umount /tmp; done
for node in n2 n3; do on $node umount /run/mfs; done
own godwit make -B >"$work/out" 2>"$work/err" || bad "without /mfs: $(cat "$work/err")"
has "without /mfs it runs here, and why is said" "cannot be used from here: " "$(cat "$work/err")"
on n1 umount "$work/own"

echo "# nodes that take nothing"
on n2 godwit node block >/dev/null
on n3 godwit node block >/dev/null
expect_soon "blocked" n1 Nodes '{}' 'sum(x["blocked"] for x in r["nodes"]) == 2'
project blocked <<'END'
all: $(foreach i,1 2 3 4,r$i)
r%:
	@uname -n
END
is "nodes that take nothing get nothing" n1 "$(gm | sort -u)"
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

echo "# the CPU time of other nodes"
project used <<END
all: a b c d e f
a b c d e f:
	@$python -c 'import time; exec("while time.process_time() < 0.5: pass")'; uname -n >>places
END
g godwit make --remote '*' --report page.html </dev/null >/dev/null 2>"$work/err" || bad "a build that computes: $(cat "$work/err")"
is "is counted" yes "$(sed -n 's/.* here, \([0-9.]*\) s elsewhere$/\1/p' "$work/err" |
	awk -v n="$(grep -c '^n[23]$' places)" '{ print n && $1 >= 0.5 * n - 0.05 && $1 < n + 1 ? "yes" : $1 " s of " n " recipes" }')"
has "in the page, too" "CPU time 0." "$(cat page.html)"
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

echo "# what ends make ends its recipes"
project sleep <<'END'
all: $(foreach i,1 2 3,t$i)
t%:
	sleep 4321
	touch $@
END
# As a terminal does, INT goes to the whole group; make leaves it to its recipes to end by it.
for signal in INT TERM KILL; do
	start "ended-$signal" n1 -u games env --default-signal=INT,QUIT setsid godwit make --quiet --remote '*' -C "$PWD"
	wait_for "recipes run ($signal)" 30 some 4321
	if [ $signal = INT ]; then on n1 kill -INT -- "-$pid"; else on n1 kill -$signal "$pid"; fi
	wait_for "none does ($signal)" 30 none 4321
	wait_for "make has ended ($signal)" 10 test -s "$work/ended-$signal/status"
done
mkfifo -m 666 ../hang-up
start hung-up n1 -u games "$python" -c 'import os, pty, sys
pid, terminal = pty.fork()
pid or os.execvp("godwit", ["godwit", "make", "--quiet", "--remote", "*", "-C", sys.argv[1]])
open(sys.argv[1] + "/../hang-up").read()
os.close(terminal)
os.wait()' "$PWD"
wait_for "recipes run at a terminal" 30 some 4321
: >../hang-up
wait_for "none does when that has gone" 30 none 4321
is "nothing was made" Makefile "$(ls)"

# cpp waits for its input. The trap stands for a shell that gets the signal only after it has made the target.
# The signal ends the first cpp. The second holds the shell until make has removed the target.
project outdated <<'END'
all: $(foreach i,1 2 3,t$i)
t%:
	@trap : INT; test -e kept || echo >kept; cpp -P waits.c >$@; cpp -P waits.c >$@; : >$@; false
END
mkfifo -m 666 input
touch kept && chmod 666 kept && chown games kept
echo '#include "input"' >waits.c
start outdated n1 -u games env --default-signal=INT,QUIT setsid godwit make --no-stdin -C "$PWD"
wait_for "recipes have begun to write" 30 test -e t1 -a -e t2 -a -e t3
on n1 kill -INT -- "-$pid"
removed() { [ "$(grep -c Deleting "$work/outdated/err")" = 3 ]; }
wait_for "make has removed the targets" 30 removed
released() { : <>input && test -s "$work/outdated/status"; }
wait_for "make has ended" 30 released
cat "$work/outdated/err" && ls -l --full-time # for whoever reads a failure: where each ran, and what is left
has "what another node has made after that is out of date" ./t "$(find . -name 't?' ! -newermt 1971-01-01)"
is "but nothing that it has not written" kept "$(find kept -newermt 1971-01-01)"

project whole </dev/null
printf 'rule r\n  command = sleep 4324; : >$out\nbuild a: r\nbuild b: r\nbuild c: r\n' >build.ninja
start whole n1 -u games godwit make --quiet --remote '*' --tool ninja -C "$PWD"
all_sleep() { [ "$(sleepers 4324)" = 3 ]; }
wait_for "ninja's commands have children" 30 all_sleep
on n1 kill -TERM "$pid"
wait_for "which end with them" 20 none 4324

project interrupted <<'END'
all: $(foreach i,1 2 3,t$i)
t%:
	@trap 'exit 137' INT; uname -n >>places; sleep 4322 >/dev/null 2>&1 & wait
END
start interrupted n1 -u games env --default-signal=INT,QUIT setsid godwit make --quiet --remote '*' -C "$PWD"
three() { [ "$(sleepers 4322)" = 3 ]; }
wait_for "recipes run that catch the signal" 30 three
on n1 kill -INT -- "-$pid"
wait_for "make has ended" 30 test -s "$work/interrupted/status"
is "and none has begun again" 3 "$(wc -l <places)"

result
