#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 700
#
# What is wrong, and what goes wrong: each has its sentence and exit code, and no process is lost by it but the guest whose link
# is cut for good.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" bad-input.sh

export GODWIT_FAULT_FILE=$work/faults
fault() { echo "$1" >"$work/faults.new"; mv "$work/faults.new" "$work/faults"; }
fault ""
up 3
expect_soon "all see each other" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'
steady job n1
job=$pid
migrate() { on n1 godwit migrate "$@"; }
at_home() { # NAME: it is at home, alone, and goes on
	is "$1: it is at home" n1 "$(place n1 "$job")"
	if beats job; then ok "$1: it goes on"; else bad "$1: it does not go on"; fi
}

echo "# what does not exist, or belongs to somebody else"
says "no such process" 3 "there is no process 4194000" migrate 4194000 n2
says "no process id" 2 "" migrate x n2
says "unknown node" 3 "no node named n9 is known" migrate "$job" n9
says "another user's process" 3 "belongs to another user" on -u games n1 godwit migrate "$job" n2
says "init" 3 "init or a part of Godwit" migrate 1 n2
says "it is there already" 3 "on n1 already" migrate "$job" home
says "a setting of an unknown node" 3 "no node named n9 is known" on n1 godwit node block n9
says "sandbox up twice" 3 "there already" godwit sandbox up 2

echo "# a node that does not want it"
says "block n2 from n1" 0 "takes no guests" on n1 godwit node block n2
says "blocking node" 3 "takes no guests" migrate "$job" n2
says "unblock n2 from n1" 0 "n2 gives away its own processes and takes guests" on n1 godwit node unblock n2
says "a setting of n2 by an ordinary user" 3 "" on -u games n1 godwit node block n2
fault offer-cpu
says "a CPU that lacks something" 3 "the CPU of n2 lacks instructions that n1 has (popcnt): the process may use them and cannot go there" migrate "$job" n2
fault ""
godwit sandbox memory n3 "$(node_mib 64)M" # less than the big one needs
expect_soon "n3 has become small" n1 Nodes '{}' 'any(x["name"] == "n3" and x["memory"] <= '"$(node_mib 64)"' << 20 for x in r["nodes"])'
# shellcheck disable=SC2016 # perl's own variables
start big n1 perl -e 'my $x = "x" x 64e6; print "begins\n"; $| = 1; print ""; sleep 1 while 1'
big=$pid
expect_soon "the big one is big" n1 Processes '{"all":true}' "any(x['pid'] == $big and x['memory'] > 60e6 for x in r['processes'])"
says "full node" 3 "not enough free memory" migrate "$big" n3
on n1 kill -9 "$big"
at_home "a node that does not want it"
godwit sandbox kill n3 all
says "dead node" 4 "n3" migrate "$job" n3
at_home "after all that"

echo "# garbage on every port of n2"
daemon=$(call n2 Status '{}' --print pid)
for where in "10.77.0.2 7117" "$control 0" "/run/godwit/helper.sock -1" "/run/godwit/launcher.sock -1"; do
	# shellcheck disable=SC2086 # two words
	if on n2 timeout 120 python3 "$lib/control.py" --garbage $where >"$work/said" 2>&1; then ok "${where%% *}"; else
		bad "$where: $(cat "$work/said")"
	fi
done
expect "the daemon of n2 is the same" n2 Status '{}' "r['launcher'] and r['pid'] == $daemon"
expect_soon "n1 sees n2" n1 Nodes '{}' 'any(x["name"] == "n2" and x["state"] == "up" for x in r["nodes"])'

echo "# a host that fails at each step"
for point in guest-ordered guest-prepared guest-hello guest-image guest-built guest-go; do
	fault "$point:kill"
	timeout 120 godwit sandbox on n1 godwit migrate "$job" n2 >"$work/said" 2>&1
	code=$?
	fault ""
	# An agent that dies before it has the link is known to have ended; later only the link tells, as if n2 were gone.
	case "$code $(cat "$work/said")" in
	1*"agent has ended"* | 4*"n2 was lost on the way; process $job goes on at home"*) ;;
	*) bad "$point: exit code $code: $(cat "$work/said")" ;;
	esac
	until_ n1 Where "{\"pid\":$job}" 'r["state"] == "home"' >"$work/said" 2>&1 || bad "$point: $(cat "$work/said")"
	beats job || bad "$point: it does not go on"
done
at_home "a killed agent"
fault guest-built
on n1 godwit migrate "$job" n2 >"$work/said" 2>&1 && bad "it moves although it cannot be built"
fault ""
logs "a move that fails is no loss for the host" n2 "process $job of n1 has not arrived"
expect_soon "nothing is left on n2" n2 Processes '{}' 'r["processes"] == []'
for point in guest-ordered guest-image guest-built; do
	fault "$point:stall" # there it stands while the whole node dies
	timeout 120 godwit sandbox on n1 godwit migrate "$job" n2 >"$work/said" 2>&1 &
	move=$!
	stalled() { godwit sandbox on n2 pgrep -x godwit-agent; }
	wait_quietly 60 stalled || bad "$point: no agent"
	until_ n1 Where "{\"pid\":$job}" 'r["state"] == "moving"' >"$work/where" 2>&1 || bad "$point: $(cat "$work/where")"
	godwit sandbox kill n2 all
	wait $move
	code=$?
	fault ""
	case "$code $(cat "$work/said")" in
	4*"n2 cannot be reached"* | 4*"n2 was lost on the way; process $job goes on at home"*) ;;
	*) bad "$point: exit code $code: $(cat "$work/said")" ;;
	esac
	until_ n1 Where "{\"pid\":$job}" 'r["state"] == "home"' >"$work/said" 2>&1 || bad "$point: $(cat "$work/said")"
	beats job || bad "$point: it does not go on"
	godwit sandbox start n2
	expect_soon "$point: n2 is there again" n1 Nodes '{}' 'any(x["name"] == "n2" and x["state"] == "up" and x["free"] > 0 for x in r["nodes"])'
done
at_home "a killed node"

echo "# a process is killed while it is moved"
steady victim n1
fault shep-frozen:hold
on n1 godwit migrate "$pid" n2 >"$work/victim/said" 2>&1 &
move=$!
held() { on n1 pgrep -r T -x godwit-shepherd; }
wait_for "it is frozen" 60 held
fault ""
on n1 kill -9 "$pid"
on n1 pkill -CONT -x godwit-shepherd
wait $move
is "no step of the move is blamed" "3 godwit: process $pid has ended" "$? $(sed 's/ just//' "$work/victim/said")" # godwitd may see it first
logs "nor is the network" n2 "n1 has broken off the move"

# sent PID NODE: it may be there already, or on its way; and these jobs may overload a node for a while
is_sent() { on n1 godwit migrate "$1" "$2" >"$work/said" 2>&1 || grep -q "already" "$work/said"; }
sent() { wait_quietly 60 is_sent "$@" || bad "$1 does not go to $2: $(cat "$work/said")"; }

echo "# the network is away while a process is there"
says "away" 0 "$job" migrate "$job" n2
steady killed n1
killed=$pid
steady terminated n1
terminated=$pid
# shellcheck disable=SC2016 # its own variables
start filled n1 godwit run --pin --node n2 "$python" -c 'import os, sys
memory = bytearray(300 << 20)
for i in range(0, len(memory), 4096): memory[i] = i >> 12 & 255
print("filled", flush=True)
while not os.path.exists(sys.argv[1]): pass
print(all(memory[i] == i >> 12 & 255 for i in range(0, len(memory), 4096)))' "$work/filled/stop"
printf 'filled\nTrue\n' >"$work/filled.want"
filled=$pid
wait_quietly 60 test -s "$work/filled/out" || bad "it does not begin"
start impatient n1 godwit run --pin --node n2 --patience 10s perl -e '1 while 1'
impatient=$pid
sent "$filled" home
sent "$killed" n2
sent "$terminated" n2
sent "$impatient" n2
expect_soon "it runs there" n2 Processes '{}' "any(x['pid'] == $impatient for x in r['processes'])"
sent "$filled" n2 # most of its memory is still to come
godwit sandbox net cut n2
# NetworkManager takes the address away with the carrier.
for i in 1 2; do on "n$i" ip addr del "10.77.0.$i/16" dev eth0 || bad "n$i keeps its address"; done
expect_soon "it is seen" n1 Processes '{}' "any(x['pid'] == $job and x['reason'] == 'unreachable' for x in r['processes'])"
for p in "$killed" "$terminated"; do
	on n1 godwit migrate "$p" home >/dev/null 2>&1 &
	expect_soon "one waits for its way home" n1 Where "{\"pid\":$p}" 'r["state"] == "moving"'
done
on n1 kill -9 "$killed"
on n1 kill "$terminated"
wait_for "who is killed meanwhile ends" 10 test -s "$work/killed/status"
wait_for "and who gets another signal that ends it" 10 test -s "$work/terminated/status"
is "by that signal" 143 "$(cat "$work/terminated/status")"
says "an order to come home" 4 "; the process waits until" migrate "$job" home
says "why tells the same" 0 "n2 has not answered for" on n1 godwit why "$job"
says "so does ps" 0 "$job: n2 has not answered for" on n1 godwit ps
wait_for "who waits for ten seconds only ends" 30 test -s "$work/impatient/status"
is "as by SIGKILL" 137 "$(cat "$work/impatient/status")"
logs "its home says why" n1 "process $impatient .*nothing was heard from the host for 10 seconds"
logs "and its host has waited as long" n2 "nothing was heard from n1 for 10 seconds"
for i in 1 2; do on "n$i" ip addr add "10.77.0.$i/16" dev eth0; done
godwit sandbox net heal n2
expect_soon "which is obeyed when the network is back" n1 Where "{\"pid\":$job}" 'r["state"] == "home"'
beats job || bad "it does not go on"
let_end job
let_end filled
expect_soon "nothing is left on n2" n2 Processes '{}' 'r["processes"] == []'
expect_soon "n1 sees n2 again" n1 Nodes '{}' 'any(x["name"] == "n2" and x["state"] == "up" for x in r["nodes"])'

echo "# only the link of one process is silent"
steady alone n1 godwit run --home --pin
sent "$pid" n2
on n2 pkill -STOP -x godwit-agent
expect_soon "it is seen" n1 Processes '{}' "any(x['pid'] == $pid and 'kept_until' in x for x in r['processes'])"
why_tells() { on n1 godwit why "$pid" | tr -s '\n ' ' ' | grep -q "own connection, although its godwitd does; the process waits"; }
wait_for "why tells it" 30 why_tells
on n2 pkill -CONT -x godwit-agent
expect_soon "and so is its end" n1 Processes '{}' "any(x['pid'] == $pid and x['reason'] == 'pinned' for x in r['processes'])"
let_end alone

echo "# the host dies while a process is there"
steady lost n1
says "away" 0 "$pid" migrate "$pid" n2
godwit sandbox kill n2 all
wait_for "it ends at once" 20 test -s "$work/lost/status"
is "as by SIGKILL" 137 "$(cat "$work/lost/status")"
logs "the log says why" n1 "$pid.*lost"
godwit sandbox start n2
expect_soon "n2 is there again" n1 Nodes '{}' 'any(x["name"] == "n2" and x["state"] == "up" and x["free"] > 0 for x in r["nodes"])'
if [ "${GODWIT_FULL:-}" = 1 ]; then
	steady given-up n1
	says "away" 0 "$pid" migrate "$pid" n2
	godwit sandbox net cut n2
	wait_for "five minutes are too long" 330 test -s "$work/given-up/status"
	is "it ends as by SIGKILL" 137 "$(cat "$work/given-up/status")"
	logs "the log says why" n1 "$pid.*lost.*5 minutes"
	godwit sandbox net heal n2
	expect_soon "nothing is left on n2" n2 Processes '{}' 'r["processes"] == []'
	expect_soon "n1 sees n2 again" n1 Nodes '{}' 'any(x["name"] == "n2" and x["state"] == "up" for x in r["nodes"])'
fi

echo "# down with a process away"
steady last n1
says "away" 0 "$pid" migrate "$pid" n2
godwit sandbox down 2>"$work/said"
is "down" 0 $?
wait_for "no process is left" 60 sh -c "! grep -qs godwit-$GODWIT_SANDBOX /proc/[0-9]*/cgroup"
result
