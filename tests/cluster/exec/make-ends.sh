#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit make: what ends make ends its recipes, on every node.
# check: timeout 450
set -u
# shellcheck source=tests/lib/builds.sh
. "$(dirname "$0")/../../lib/builds.sh" make-ends.sh

sleepers() { # N: how many processes "sleep N" there are on any node
	local node count=0
	for node in n1 n2 n3; do
		count=$((count + $(on $node pgrep -cxf "sleep $1")))
	done
	echo $count
}
none() { [ "$(sleepers "$1")" = 0 ]; }
some() { [ "$(sleepers "$1")" != 0 ]; }

cluster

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

# Locally, SIGKILL leaves no command that could go on or clean up.
project killed <<'END'
all: $(foreach i,1 2 3,t$i)
t%:
	@trap 'touch $@' HUP TERM; uname -n >>places; sleep 4325 & wait; touch $@
END
start killed n1 -u games setsid godwit make --quiet --no-stdin --remote '*' -C "$PWD"
all_wait() { [ "$(sleepers 4325)" = 3 ]; }
wait_for "recipes run that would make their targets" 30 all_wait
on n1 kill -KILL -- "-$pid"
shells_gone() { for node in n1 n2 n3; do ! on $node pgrep -f 'sleep 432[5]' >/dev/null || return 1; done; }
wait_for "SIGKILL ends them" 30 shells_gone
elsewhere "also on other nodes" places
is "and none has made its target" "" "$(find . -name 't?')"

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
