#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit make: a build gives what plain make gives, byte by byte, with the same exit codes and words, wherever its recipes ran.
# check: timeout 450
set -u
# shellcheck source=tests/lib/builds.sh
. "$(dirname "$0")/../../lib/builds.sh" make.sh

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
# Not missing-file: cat writes its message in pieces, between which another may come.
many: env pipe unset status signal missing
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
# shellcheck disable=SC2016 # written as it stands
printf 'all:\n\t@echo $(if $(filter --jobserver-auth%%,$(MAKEFLAGS)),parallel,serial)\n' >how.mk
is "a build is parallel" parallel "$(g godwit make --quiet -f how.mk 2>&1)"
for flags in MAKEFLAGS=-j1 MAKEFLAGS=-sj1 MAKEFLAGS=j1 GNUMAKEFLAGS=-j1 GNUMAKEFLAGS=--jobs=1; do
	is "but not with $flags" serial "$(g env "$flags" godwit make --quiet -f how.mk 2>&1)"
done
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

result
