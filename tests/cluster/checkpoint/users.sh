#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 600
#
# Users can see whether a guest is safe, and what a loss has cost. A safe guest does not wait out its patience behind a cut cable.
# shellcheck disable=SC2016 # expanded in the node
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" users.sh

job='import os, sys, time
open("own", "w").write(str(os.getpid()))
out, n = open("lines", "w", 1), 0
while not os.path.exists("stop"):
    n += 1
    print(n, file=out)
    print(n, flush=True)
    time.sleep(0.2)'
echo "$job" >"$work/job.py"
# on_terminal NAME OPTIONS AFTER
on_terminal() {
	start "$1" n1 sh -c 'cd "$0" && exec script -qfc "$1; echo \$? >code; exec sleep 1000" terminal <>../never' "$work/$1" \
		"godwit run --home --pin $2 $python -IS ../job.py ${3-}"
	wait_quietly 60 test -s "$work/$1/lines" || bad "$1 does not begin"
	pid=$(cat "$work/$1/own")
	wait_for "$1 leaves" 60 on n1 godwit migrate "$pid" n2
}
shows() { wait_for "$1: the terminal says \"$2\"" 90 grep -aq "$2" "$work/$1/terminal"; }
is_called() { expect_soon "$1" n1 Processes '{}' "any(p['pid'] == $pid and p.get('safe') is $2 and '$3' in p['safety'] for p in r['processes'])"; }
on_tty() { on n1 script -qc "stty cols 200 rows 40; $1" /dev/null <>"$work/never"; }
ends_right() {
	: >"$work/$1/stop"
	wait_quietly 60 test -s "$work/$1/code"
	is "$1 ends well" 0 "$(cat "$work/$1/code")"
	is "with each line once" "$(seq "$(wc -l <"$work/$1/lines")")" "$(cat "$work/$1/lines")"
}

up 3
says "a share that is too large" 125 "up to 50%" on n1 godwit run --checkpoints 51 true
on_terminal off "--checkpoints 0"
is_called "without checkpoints it is not safe" False "turned off"
says "one by hand" 0 "is safe" on n1 godwit checkpoint "$pid"
is_called "then it is" True "if n2 is lost"
wait_for "it comes home" 60 on n1 godwit migrate "$pid" home
says "at home it needs none" 3 "is at home" on n1 godwit checkpoint "$pid"
ends_right off

on_terminal default ""
is_called "by default it waits for its first" False "is due in"
plain=$pid
on_terminal piped "--checkpoints 0%" "| cat"
wait_for "it gets one" 60 on n1 godwit checkpoint "$pid"
is_called "a pipe is an effect" False "repeat-output"
says "why says what helps" 0 "It is not safe: it has" on n1 godwit why "$pid"
piped=$pid
on_terminal repeats "--checkpoints 50 --repeat-output" "| cat"
is_called "unless its output may repeat" True ""
on_terminal inner "--checkpoints 0% --repeat-output sh -c '\"\$@\" | cat' sh"
wait_for "it gets one" 60 on n1 godwit checkpoint "$pid"
is_called "a pipe within the job never repeats" False "pipe"
ends_right inner
pid=$plain
is_called "the default makes it safe" True ""
has "ps has a column" SAFE "$(on_tty "godwit ps")"
expect "the view of top and the page has it" n1 Cluster '{}' "{p['pid']: p.get('safe') for p in r['processes']}[$plain]"

godwit sandbox net cut n2 >/dev/null
shows default "has been silent for .*checkpoint"
shows default "n2 is lost: .*goes back to its checkpoint, and repeats .* of work. What it has printed"
shows repeats "n2 is lost: .*goes back to its checkpoint"
has "the log says how much" "it repeats" "$(on n1 godwit log "$plain")"
is "the other still waits" n2 "$(place n1 "$piped")"
godwit sandbox net heal n2 >/dev/null
expect_soon "the old guests end" n2 Processes '{}' "[p['pid'] for p in r['processes']] == [$piped]"
ends_right default
ends_right repeats
ends_right piped

set_config n1 "[node]" "checkpoints = 50%"
on_terminal node ""
is_called "the node's setting counts" True ""
godwit sandbox kill n1 daemon
godwit sandbox kill n2 all
shows node "n2 is lost: .*goes back to its checkpoint"
ends_right node
result
