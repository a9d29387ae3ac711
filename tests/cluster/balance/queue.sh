#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# `godwit run` waits while no node has room for a job, and begins it where there is. Nothing is killed for want of memory.
# GODWIT_FULL=1: a burst of 150 jobs instead of 30.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" queue.sh
spare_memory

# DIRECTORY MIB [busy]: takes that much, and keeps it until the file "stop" is there
holds='import os, sys, threading
open(sys.argv[1] + "/begun", "w").close()
ballast = [os.urandom(1 << 10) * (1 << 10) for _ in range(int(sys.argv[2]))]
open(sys.argv[1] + "/grown", "w").close()
while not os.path.exists(sys.argv[1] + "/stop"): sum(range(1000000)) if sys.argv[3:] else threading.Event().wait(0.1)
print(len(ballast))'
declare -A pid_of
wrapper=() # This command starts godwit run.
# job NAME USER MIB BUSY OPTION...
job() {
	local name=$1 who=$2 mib=$3 busy=$4
	shift 4
	echo "$mib" >"$work/$name.want"
	start "$name" n1 -u "$who" env --default-signal=INT "${wrapper[@]}" godwit run "$@" "$python" -IS -c "$holds" "$work/$name" "$mib" ${busy:+"$busy"}
	pid_of[$name]=$pid
}
begins() { wait_for "$1 begins" 60 test -e "$work/$1/grown"; }
row() { echo "([p for p in r['processes'] if p['pid'] == ${pid_of[$1]}] or [{}])[0]"; }
waits() {
	expect_soon "$1 ${3-waits}" n1 Processes '{}' "$(row "$1").get('queued') and $(row "$1")['reason'] == '$2'"
	[ ! -e "$work/$1/begun" ] || bad "$1 has begun"
}
two_nodes() {
	up 2 "$@"
	expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
}

memory() {
	two_nodes --memory 500M
	says "what fits nowhere is refused" 125 "a job of 2 GB fits nowhere: the largest node can give it 450 MB" on n1 godwit run --memory 2G true
	says "a size needs its unit" 125 "needs a unit" on n1 godwit run --memory 800 true
	job first games 260 "" --memory 280M
	begins first
	job second games 260 "" --memory 280M
	begins second
	expect_soon "they are on different nodes" n1 Processes '{}' "$(row first)['node'] != $(row second)['node']"
	job third games 260 "" --memory 280M
	waits third waits-memory
	job fourth games 260 "" --memory 280M
	waits fourth waits-memory
	job other man 260 "" --memory 280M
	waits other waits-memory
	says "why tells for what, and that another user's turn comes first" 0 "until a node has 280 MB for it; 2 jobs are ahead" on n1 godwit why "${pid_of[fourth]}"
	says "so does ps" 0 waits-memory on n1 godwit ps
	says "and top" 0 "2 more wait to begin" on -u games n1 godwit top --once
	says "--now does not wait" 0 "at once" on n1 godwit run --now --memory 280M echo at once

	job interrupted games 1 "" --memory 280M
	waits interrupted waits-memory
	on n1 kill -INT "$pid"
	wait_for "Ctrl-C ends a wait" 30 grep -qx 130 "$work/interrupted/status"

	godwit sandbox kill n1 daemon
	for name in third fourth other; do waits $name waits-memory "waits for the new daemon, too"; done
	let_end first
	begins third
	let_end second
	begins other
	waits fourth waits-memory "waits for the other user's job"
	let_end third
	begins fourth
	let_end other
	let_end fourth
}

# The big one needs a whole node, on which a small one runs. Further small ones must not take its place.
starving() {
	up 1 --memory "$(node_mib 500)M"
	job small games 100 "" --memory 120M
	begins small
	job big man 1 "" --memory 400M
	waits big waits-memory
	job next games 1 "" --memory 120M
	waits next waits-memory "does not overtake it"
	let_end small
	begins big
	let_end big
	let_end next
}

learnt() {
	up 1 --memory 500M
	job same games 260 ""
	begins same
	expect_soon "its size is seen" n1 Processes '{}' "$(row same)['memory'] > 250 << 20 and $(row same)['there_s'] > 2"
	mkdir -m 777 "$work/out"
	on -u games n1 sh -c 'exec "$@" >"$0"' "$work/out/again" godwit run "$python" -IS -c "$holds" "$work/same" 260 9>&- &
	expect_soon "another run waits for as much" n1 Processes '{}' 'any("about 2" in p["why"] and "as it took before" in p["why"] for p in r["processes"])'
	let_end same
	wait_for "and follows it" 60 grep -qx 260 "$work/out/again"
}

processors() {
	two_nodes --cpus-per-node 0.2
	says "more than a node has are refused" 125 "a job for 2 processors fits nowhere" on n1 godwit run --cpus 2 true
	for name in one two; do
		job $name games 1 busy --queue
		begins $name
	done
	job three games 1 busy --queue
	waits three waits-cpu
	expect_soon "each node has one" n1 Processes '{}' "$(row one)['node'] != $(row two)['node']"
	let_end one
	begins three
	let_end two
	let_end three
	says "a job may queue jobs of its own" 0 inner on n1 timeout 60 godwit run --home --queue sh -c 'godwit run --home --queue echo inner; true'
}

# Neither a guest that needs home for a call nor a job that cannot leave takes the memory of the job at home.
needs_home() {
	two_nodes --memory 500M
	job resident games 260 "" --memory 280M
	begins resident
	local holds=${holds/while not/'import mmap
while not os.path.exists(sys.argv[1] + "/call"): threading.Event().wait(0.1)
shared = mmap.mmap(-1, 4096)
open(sys.argv[1] + "/called", "w").close()
while not'}
	job caller games 260 "" --memory 280M
	begins caller
	expect_soon "its size is known" n1 Processes '{}' "$(row caller)['node'] == 'n2' and $(row caller)['memory'] > 250 << 20"
	: >"$work/caller/call"
	logs "its call waits for room" n1 "(python3) stays on n2: it needs"
	godwit sandbox kill n1 daemon
	expect_soon "the next daemon keeps it there" n1 Processes '{}' "$(row caller).get('there_s', 0) > 2 and $(row caller)['node'] == 'n2'"
	let_end resident
	wait_for "and is made when there is some" 60 test -e "$work/caller/called"

	# A timer on the CPU time outlasts execve, so the job is confined from its first instruction.
	local wrapper=("$python" -IS -c 'import os, signal, sys; signal.setitimer(signal.ITIMER_VIRTUAL, 9999); os.execvp(sys.argv[1], sys.argv[1:])')
	job confined games 260 "" --memory 280M
	: >"$work/confined/call"
	waits_paused() { expect_soon "$1" n1 Processes '{}' "'is paused' in $(row confined).get('why', '')"; }
	waits_paused "a job that cannot leave is paused"
	says "top says so" 0 "1 more is paused" on -u games n1 godwit top --once
	says "and the log" 0 "paused on n1: it waits until there is room" on n1 godwit log
	godwit sandbox kill n1 daemon
	waits_paused "also for the next daemon"
	let_end caller
	begins confined
	says "the log has the end of the pause" 0 "resumed on n1" on n1 godwit log
	let_end confined
}

# Together they need several times what the cluster has.
burst() {
	local jobs=${GODWIT_FULL:+150}
	two_nodes --memory 400M
	mkdir -m 777 "$work/burst"
	on -u games n1 timeout 500 sh -c 'for i in $(seq "$1"); do
		{ godwit run "$2" -IS -c "import sys, threading; b = b\"x\" * (60 << 20); threading.Event().wait(0.5); print(sys.argv[1], len(b))" "$i"; echo "status $?"; } >"$0/$i" 2>&1 &
	done; wait' "$work/burst" "${jobs:=30}" "$python" 9>&-
	is "all of a burst end well" "$(for i in $(seq "$jobs"); do printf '%s 62914560\nstatus 0\n' "$i"; done)" "$(cd "$work/burst" && seq "$jobs" | xargs cat)"
}

aside starving
aside learnt
aside processors
aside needs_home
if sanitized; then echo "no burst: helpers with sanitizers need more memory than the queue counts for them"; else aside burst; fi
memory
result
