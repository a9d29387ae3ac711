#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 700
#
# Daemons and launchers that fail or are killed, while processes are away and at each fault point of a move: the process lives on
# in exactly one place, can be moved afterwards, and computes rightly to its end. A process that lives on is not called lost.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" daemon-restart.sh

fault() { echo "$1" >"$work/faults.new"; mv "$work/faults.new" "$work/faults"; }
all_up='len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
# ready: both daemons and launchers are there and know each other
ready() {
	local n
	for n in n1 n2; do
		until_ $n Status '{}' 'r["launcher"]' >"$work/said" 2>&1 && until_ $n Nodes '{}' "$all_up" >"$work/said" 2>&1 || {
			bad "$1: $n does not come back: $(cat "$work/said")"
			return 1
		}
	done
}
settled() { # NAME: the move is over, and the nodes agree on who runs the process, which is in $where then
	until_ n1 Where "{\"pid\":$pid}" 'r["state"] in ("home", "away")' >"$work/said" 2>&1 || bad "$1: $(cat "$work/said")"
	where=$(place n1 "$pid")
	until_ n2 Processes '{}' "any(x['pid'] == $pid for x in r['processes']) == ('$where' == 'n2')" >"$work/said" 2>&1 ||
		bad "$1: n1 says $where, n2: $(cat "$work/said")"
}
home() { # NAME: from $where back to n1
	[ "$where" = n1 ] && return
	on n1 godwit migrate "$pid" home >"$work/said" 2>&1 || bad "$1: not home: $(cat "$work/said")"
}

# Where the point stands: the daemon of n1 or n2, or the launchers. A point that the way of a good move does not pass needs another fault first.
node_of() {
	case $1 in
	offer-send | offer-sent | accept-received | shepherd-* | moved-reported | move-cancel) echo n1 ;;
	offer-received | agent-* | accept-sent | link-pass | cancel-received | offer-cpu) echo n2 ;;
	esac
}
first_of() { case $1 in move-cancel | cancel-received) echo "shepherd-launch:error," ;; esac; }
attempt() { # POINT ACTION: a move with the fault; its exit code in $code
	fault "$(first_of "$1")$1:$2"
	timeout 120 godwit sandbox on n1 godwit migrate "$pid" n2 >"$work/moved" 2>&1
	code=$?
	[ $code -ne 124 ] || bad "$1:$2: the command hangs"
}
back() { # NAME: whatever was, it lives in one place, computes, and can be moved home
	settled "$1"
	beats job || bad "$1: it does not compute"
	home "$1"
}
points=$(awk -F'[(,"]' '/^FAULT\(([1-9]|[1-4][0-9]),/ { print tolower($3) }' "$lib/../../src/base/fault.def" | tr -d ' ' | tr _ -)
# What comes of each: 0: the process is there all the same; 1: the fault is the reason; 4: the other end has gone.
want() {
	case $1 in
	shepherd-ordered | launch-forked) echo 0 ;;
	accept-sent | link-pass) echo 4 ;;
	offer-cpu) echo 3 ;;
	offer-send | offer-sent | shepherd-launch | shepherd-order | move-cancel) echo 1 ;;
	agent-launch | agent-spawned | agent-ordered | agent-prepared | cancel-received | launch-received | launch-fork) echo 1 ;;
	*) echo "one of which this test knows nothing" ;;
	esac
}
cluster() {
	export GODWIT_FAULT_FILE=$work/faults
	: >"$work/faults"
	up 2
	ready start
	steady job n1
}

by_error() {
	echo "# each fault point of the daemons and the launcher, by error"
	cluster
	n=$(wc -w <<<"$points")
	# Three of them are found by a deadline alone, the last after 35 s: three other processes wait for that meanwhile. In whatever
	# order they come, each meets one.
	fault "offer-received:error,accept-received:error,moved-reported:error"
	slow=() waiting=()
	for i in 1 2 3; do
		start "slow$i" n1 sleep 1000
		slow+=("$pid")
		{
			timeout 120 godwit sandbox on n1 godwit migrate "$pid" n2 >"$work/slow$i/said" 2>&1
			echo $? >"$work/slow$i/code"
		} &
		waiting+=($!)
	done
	expect_soon "three moves are under way" n1 Processes '{}' \
		"all(any(x['pid'] == p and x['state'] == 'moving' for x in r['processes']) for p in (${slow[0]}, ${slow[1]}, ${slow[2]}))"
	expect_soon "and one has come" n2 Processes '{}' 'len(r["processes"]) == 1'
	logs "whose report is dropped" n1 "drops the report of a move"
	pid=$(cat "$work/job/pid")
	for point in $points; do
		case $point in offer-received | accept-received | moved-reported) continue ;; esac
		attempt "$point" error
		fault ""
		[ $code = "$(want "$point")" ] || bad "$point:error: exit code $code instead of $(want "$point"): $(cat "$work/moved")"
		back "$point:error"
		n=$((n - 1))
	done
	wait "${waiting[@]}"
	is "the slow ones time out" "5 5 5" "$(cat "$work"/slow?/code | paste -sd ' ')"
	for p in "${slow[@]}"; do
		[ "$(place n1 "$p")" = n1 ] || says "$p comes home" 0 "$p" on n1 godwit migrate "$p" home
		on n1 kill "$p"
	done
	is "the others by error" 3 "$n"
	let_end job
	expect_soon "nothing stays" n2 Processes '{}' 'r["processes"] == []'
}
aside by_error

held() { [ "$(on n1 pgrep -c -r T godwit-)" = "$1" ]; }
# meets PLACE CODE WORDS: an order to go there meets a process that a call is just bringing home
meets() {
	# shellcheck disable=SC2016 # perl's own variables; 272 is unshare()
	start "to-$1" n1 perl -e 'select undef, undef, undef, 0.02 until -e "$ARGV[0]/go"; syscall 272, 0; sleep 1000' "$work/to-$1"
	says "it is away" 0 "$pid" on n1 godwit migrate "$pid" n2
	fault shep-kill-sent:hold
	: >"$work/to-$1/go"
	wait_for "it is nearly home" 60 held 1
	fault ""
	on n1 godwit migrate "$pid" "$1" >"$work/ordered" 2>&1 &
	order=$!
	expect_soon "the order is given" n1 Where "{\"pid\":$pid}" 'r["state"] == "moving"'
	on n1 pkill -CONT -r T godwit-
	wait $order
	is "to $1: its exit code" "$2" $?
	has "and what it says" "$3" "$(cat "$work/ordered")"
	on n1 kill "$pid"
}
late_orders() {
	export GODWIT_FAULT_FILE=$work/faults
	: >"$work/faults"
	up 3
	expect_soon "all see each other" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'
	meets n3 0 "> n3"
	meets home 3 "on n1 already"
	start unanswered n1 sleep 1000
	fault moved-reported:error
	says "a second shepherd answers for one that has ended" 0 "$pid" on n1 godwit migrate --dry-run "$pid" n2
	fault moved-reported:1:error,moved-reported:2:error
	says "but no third" 3 "the shepherd of process $pid has ended" on n1 godwit migrate --dry-run "$pid" n2
	on n1 kill "$pid"
}
aside late_orders

hold_move() { # NAME POINT NODE: the move of $pid there stands at that point; its command is $order
	fault "$2:hold"
	on n1 godwit migrate "$pid" "$3" >"$work/ordered" 2>&1 &
	order=$!
	wait_for "$1" 60 held 1
	fault ""
}
late_words() {
	echo "# a guest runs before its launcher has said that there is an agent"
	export GODWIT_FAULT_FILE=$work/faults GODWIT_LOG=debug
	: >"$work/faults"
	up 3
	expect_soon "all see each other" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'
	start second n1 sleep 1000
	second=$pid
	start first n1 sleep 1000
	says "it has a shepherd" 0 "$pid" on n1 godwit migrate "$pid" n2
	fault launch-forked:hold
	says "it moves on" 0 "$pid" on n1 godwit migrate "$pid" n3
	logs "its host knows" n3 "guest $pid .*has come"
	wait_for "the launcher stands" 60 on n3 pgrep -r T godwit-launcher
	fault ""
	for n in n1 n2 n3; do on $n pkill -CONT godwit-launcher; done
	says "the launcher has caught up" 0 "$second" on n1 godwit migrate "$second" n3
	says "and the first is alive" 0 "n3 -> n1" on n1 godwit migrate "$pid" home

	echo "# a host's next daemon finds an agent that waits for GO"
	hold_move "the guest is built" shep-ready n2
	old=$(call n2 Status '{}' --print pid)
	godwit sandbox kill n2 daemon
	expect_soon "n2 has another daemon" n2 Status '{}' "r['pid'] != $old and r['launcher']"
	logs "which has heard of the agent" n2 "agent .* greets, process $pid$"
	wait_for "its launcher has done what it was told" 60 on n1 godwit migrate "$second" n2
	on n1 pkill -CONT -r T godwit-
	wait "$order" || bad "the move fails: $(cat "$work/ordered")"
	says "the other goes home" 0 "n2 -> n1" on n1 godwit migrate "$second" home

	echo "# a node is removed that a process is just leaving"
	hold_move "it is past GO" shep-go-sent n3
	says "the node is removed" 0 "" on n1 godwit node forget n2
	on n1 pkill -CONT -r T godwit-
	wait "$order" || bad "the move fails: $(cat "$work/ordered")"
	says "the process lives" 0 "n3 -> n1" on n1 godwit migrate "$pid" home

	echo "# a node is removed that a process is just reaching"
	hold_move "it runs there" shep-started n3
	says "that node is removed" 0 "" on n1 godwit node forget n3
	on n1 pkill -CONT -r T godwit-
	wait "$order"
	logs "the process ends" n1 "process $pid .*its host was removed"
	on n1 kill "$second"
}
aside late_words

# A child's new helper stands still before it greets its daemon, and meanwhile something happens.
stands() { on "$1" pgrep -r T godwit-; }
time_passes() { read -r -t 3.3 <"$work/never"; } # more than any other connection may stay silent
daemon_restarts() { godwit sandbox kill "$1" daemon && ready "$1 at a birth"; }
told_to_end() { on "$1" pkill -TERM -r T godwit-; }
at_birth() { # POINT NODE WHAT
	local name=$3-$2
	# shellcheck disable=SC2016 # perl's own variables
	start "$name" n1 -u games perl -e 'sub await { select undef, undef, undef, 0.02 until -e "$ARGV[0]/$_[0]" }
await "go"; if (!fork) { await "stop"; print "child\n"; exit } wait; print "$?\n"' "$work/$name"
	printf 'child\n0\n' >"$work/$name.want"
	says "its maker is away" 0 "$pid" on n1 godwit migrate "$pid" n2
	fault "$1:hold"
	: >"$work/$name/go"
	wait_for "the helper stands" 60 stands "$2"
	fault ""
	$3 "$2"
	on "$2" pkill -CONT -r T godwit-
	if [ "$3" = told_to_end ]; then
		logs "the child is sent home" n2 "is sent home: somebody here has sent SIGTERM"
	else
		expect_soon "its host knows the child" n2 Nodes '{}' 'any(x["name"] == "n2" and x["guests"] == 2 for x in r["nodes"])'
		expect_soon "and so does its home" n1 Where "{\"pid\":$(on n1 pgrep -P "$pid")}" 'r["node"] == "n2"'
	fi
	let_end "$name"
}
births() {
	cluster
	at_birth guest-greet n2 time_passes
	at_birth guest-greet n2 daemon_restarts
	at_birth guest-greet n2 told_to_end
	at_birth handover n1 daemon_restarts
	let_end job
}
aside births

cluster

echo "# killed while a process is away"
job=$pid
start resting n1 godwit run --pin --node n2 "$python" -IS -c 'import os, time
while time.process_time() < 0.5: sum(range(500000))
os.read(os.pipe()[0], 1)'
resting=$pid pid=$job
rests="any(x['pid'] == $resting and x['node'] == 'n2' and x['cpu_us'] > 4e5 and x['memory'] > 1e6 and x['cpu'] == 0 == x['calls_per_s'] for x in r['processes'])"
expect_soon "one has come to rest on a host" n1 Processes '{}' "$rests"
says "away" 0 "$pid" on n1 godwit migrate "$pid" n2
for node in n1 n2; do
	old=$(call $node Status '{}' --print pid)
	on $node chown -R root:root /run/godwit-state # as systemd does at each start of a unit with a StateDirectory=
	rm -f "$work/back"
	# shellcheck disable=SC2016 # the inner shell's
	timeout 120 godwit sandbox on n1 sh -c 'until [ -e "$1" ]; do godwit where "$2"; done' - "$work/back" "$pid" >"$work/places" 2>/dev/null &
	asker=$!
	wait_for "somebody asks where it is" 60 test -s "$work/places"
	godwit sandbox kill $node daemon
	expect_soon "$node has another daemon" $node Status '{}' "r['pid'] != $old and r['launcher']"
	expect "n1 knows at once where it is" n1 Where "{\"pid\":$pid}" 'r["node"] == "n2" and r["state"] == "away"'
	expect "n2 knows its guest at once" n2 Processes '{}' "any(x['pid'] == $pid and x['state'] == 'guest' for x in r['processes'])"
	: >"$work/back"
	wait $asker
	is "nobody was told another place" n2 "$(sort -u "$work/places")"
	ready "kill of the daemon of $node"
done
expect_soon "the new daemon knows what that one has used" n1 Processes '{}' "$rests"
expect "but does not take it for recent" n1 Why "{\"pid\":$resting}" 'not r.get("usage") or r["usage"]["cpu"] < 0.02'
on n1 kill "$resting"
for node in n1 n2; do
	godwit sandbox kill $node launcher
	expect_soon "$node has another launcher" $node Status '{}' 'r["launcher"]'
done
says "it comes home" 0 "$pid" on n1 godwit migrate "$pid" home

echo "# a state directory that takes no file, as on a full disk"
state=$(call n1 Status '{}' --print state)
on n1 sh -c 'rm "$0/helpers.json" && mkdir "$0/helpers.json"' "$state"
start full n1 -u games sleep 1000
says "a user's process leaves" 0 "$pid" on n1 godwit migrate "$pid" n2
godwit sandbox kill n1 daemon
ready "a full disk"
expect_soon "the next daemon knows where it is" n1 Where "{\"pid\":$pid}" 'r["node"] == "n2"'
on n1 kill "$pid"
on n1 rmdir "$state/helpers.json"

echo "# away while a guest has young children"
# shellcheck disable=SC2016 # perl's own variables
start young n1 perl -e 'sub await { 1 until -e "$ARGV[0]/$_[0]" }
for $node ("n1", "n2") { await "go-$node"; for (1, 2) { if (!fork) { for (1 .. 5e6) {} exit } }
for (1, 2) { wait; die "child: $?" if $? } mkdir "$ARGV[0]/$node" } await "stop"' "$work/young"
: >"$work/young.want"
says "its maker is away" 0 "$pid" on n1 godwit migrate "$pid" n2
for node in n1 n2; do
	[ "$(place n1 "$pid")" = n2 ] || wait_for "and again" 60 on n1 godwit migrate "$pid" n2
	godwit sandbox kill $node daemon
	: >"$work/young/go-$node" # helpers look for the next daemon only after half a second
	wait_for "both children end well" 60 test -e "$work/young/$node"
	ready "young children"
done
let_end young
pid=$(cat "$work/job/pid")

echo "# a host's request that its home never reads"
says "away again" 0 "$pid" on n1 godwit migrate "$pid" n2
on n1 kill -STOP "$(call n1 Status '{}' --print pid)"
on n2 godwit migrate "$pid" home >"$work/lost" 2>&1 &
asker=$!
logs "the host has asked" n2 "guest $pid .*is sent home"
godwit sandbox kill n1 daemon
wait $asker
has "who asked is told" "cannot be reached" "$(cat "$work/lost")"
ready "a lost request"
wait_for "the next request is sent" 30 on n2 godwit migrate "$pid" home
settled "after it"
is "and obeyed" n1 "$where"

echo "# a launcher that answers when nobody waits any more: the next order goes to the shepherd that it started, which stays"
read -r init _ <"$dir/n1/pid"
launcher=$(pgrep -P "$init" -f godwit-launcher)
for ((i = 0; i < ${GODWIT_FULL:+9}+1; i++)); do
	kill -STOP "$launcher"
	says "given up" 5 "the launcher did not answer" on n1 godwit migrate "$pid" n2
	on n1 godwit migrate "$pid" n2 >"$work/next" 2>&1 &
	next=$!
	until_ n1 Where "{\"pid\":$pid}" 'r["state"] == "moving"' >"$work/said" 2>&1 || bad "the next order is not under way: $(cat "$work/said")"
	kill -CONT "$launcher"
	wait $next || bad "the next order: $(cat "$work/next")"
	says "it comes home again" 0 "$pid" on n1 godwit migrate "$pid" home
done

echo "# each fault point of the daemons and the launcher, by kill"
n=0
declare -A daemon
for node in n1 n2; do daemon[$node]=$(call $node Status '{}' --print pid); done
for point in $points; do
	attempt "$point" kill
	node=$(node_of "$point")
	if [ -n "$node" ]; then
		until_ "$node" Status '{}' "r['pid'] != ${daemon[$node]}" >"$work/said" 2>&1 ||
			bad "$point:kill: the point was not passed: $(cat "$work/moved")"
	fi
	fault ""
	ready "$point:kill"
	[ -z "$node" ] || daemon[$node]=$(call "$node" Status '{}' --print pid)
	back "$point:kill"
	n=$((n + 1))
done
ok "$n points by kill"
[ $n -ge 19 ] || bad "only $n fault points were found"

echo "# a child is told to move while it passes to a shepherd of its own"
# shellcheck disable=SC2016 # perl's own variables
start maker n1 -u games perl -e 'sub await { select undef, undef, undef, 0.02 until -e "$ARGV[0]/$_[0]" }
await "go"; if (!fork) { await "stop"; print "child\n"; exit } wait; print "$?\n"' "$work/maker"
printf 'child\n0\n' >"$work/maker.want"
says "its maker is away" 0 "$pid" on n1 godwit migrate "$pid" n2
fault handover:hold,shep-connected:hold
: >"$work/maker/go"
wait_for "nobody traces the child" 60 held 1
own=$(on n1 pgrep -r T godwit-) child=$(on n1 pgrep -P "$pid")
on n1 godwit migrate "$child" n2 >"$work/ordered" 2>&1 &
order=$!
wait_for "another shepherd is to move it" 60 held 2
fault ""
on n1 kill -CONT "$own"
logs "its own comes second" n1 "is for process $child"
on n1 pkill -CONT -r T godwit-
wait $order
has "the order is refused" "has just been made" "$(cat "$work/ordered")"
expect_soon "its home knows where it is" n1 Where "{\"pid\":$child}" 'r["node"] == "n2" and r["state"] == "away"'
says "it comes home" 0 "n2 -> n1" on n1 godwit migrate "$child" home
let_end maker

echo "# a node is not empty while a guest is on its way"
start coming n1 sleep 1000
fault shep-connected:hold
on n1 godwit migrate "$pid" n2 >"$work/ordered" 2>&1 &
order=$!
wait_for "its offer is accepted" 60 held 1
fault ""
has "drain waits" "on their way here" "$(on n2 godwit node drain --wait --timeout 1s 2>&1)"
on n2 godwit node undrain >/dev/null
says "and so does expel" 5 "the time is over" on n2 godwit node expel --wait --timeout 1s
on n2 godwit node unblock >/dev/null
on n2 godwit node drain --wait --timeout 8s >"$work/drains" 2>&1 &
drain=$!
wait_for "drain has begun" 60 test -s "$work/drains"
godwit sandbox kill n2 daemon
wait $drain
is "it waits on with the next daemon" 5 $?
on n2 timeout 14 godwit node drain --wait --timeout 3s >"$work/drains-alone" 2>&1 &
drain=$!
wait_for "drain has begun again" 60 test -s "$work/drains-alone"
on n2 mv "$control" "$control.away"
wait $drain
is "but not beyond its time while there is none" yes "$([ $? != 124 ] && echo yes)"
on n2 mv "$control.away" "$control"
on n2 godwit node undrain >/dev/null
on n1 pkill -CONT -r T godwit-
wait $order
on n1 kill "$pid"
ready "after the drain"

echo "# only a process that was lost is called lost"
start other n1 sleep 1000
fault "guest-built:kill"
says "its target fails before the commit" 4 "goes on at home" on n1 godwit migrate "$pid" n2
fault ""
says "it is alive" 0 "$pid" on n1 godwit migrate "$pid" n2
fault guest-freeze:kill,shep-lost:hold
on n1 godwit migrate "$pid" home >"$work/ordered" 2>&1 &
order=$!
wait_for "its host fails" 60 held 1
fault ""
start witness n1 godwit run --home sleep 1000
expect_soon "another is known" n1 Processes '{}' "any(x['pid'] == $pid for x in r['processes'])"
on n1 kill "$pid"
expect_soon "the daemon has looked for those that have gone" n1 Processes '{}' "all(x['pid'] != $pid for x in r['processes'])"
on n1 pkill -CONT -r T godwit-
wait $order
is "who gave the order gets the code of a loss" 6 $?
has "and is told" "was lost" "$(cat "$work/ordered")"
pid=$(cat "$work/job/pid")
says "and it still moves" 0 "$pid" on n1 godwit migrate "$pid" n2
let_end job
expect_soon "nothing stays" n2 Processes '{}' 'r["processes"] == []'
result
