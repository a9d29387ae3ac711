#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What ps, why, log, a dry run and the metrics say of a process agrees with what has happened to it, across all its stays.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" accounts.sh

# obeys NAME CODE OPTION...: starts a program on n1 that runs the code at each SIGUSR1, and then adds a byte to NAME/done
obeys() {
	local name=$1 code=$2
	shift 2
	start "$name" n1 godwit run "$@" "$python" -IS -c 'import ctypes, os, signal, sys, time
libc, turn = ctypes.CDLL(None), 0
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1, signal.SIGTERM])
done = os.open(sys.argv[1] + "/done", os.O_WRONLY | os.O_CREAT)
while signal.sigwait([signal.SIGUSR1, signal.SIGTERM]) != signal.SIGTERM:
    turn += 1
    exec(sys.argv[2])
    os.write(done, b".")' "$work/$name" "$code"
	: >"$work/$name.want"
	wait_quietly 30 test -e "$work/$name/done" || bad "$name does not begin"
}
# shellcheck disable=SC2329 # called by wait_quietly
has_grown() { [ "$(stat -c %s "$1")" -gt "$2" ]; }
turn() {
	local before
	before=$(stat -c %s "$work/$1/done")
	on n1 kill -USR1 "$pid"
	wait_quietly 30 has_grown "$work/$1/done" "$before" || bad "$1 does not obey"
}
stop() {
	on n1 kill "$pid"
	ended "$1"
}
migrate() { on n1 godwit migrate "$@" >/dev/null || bad "migrate $* fails"; }
row() { echo "[p for p in r['processes'] if p['pid'] == $1][0]"; }

stays() {
	up 2
	obeys stays 'for _ in range(5): os.getpriority(os.PRIO_PROCESS, 0), os.getuid()
if turn < 3: libc.mlock(0, 0)' --pin
	for stay in 1 2; do
		says "migrate names the program, however new" 0 "(python" on n1 godwit migrate "$pid" n2
		turn stays
		expect_soon "why counts the calls of $stay stays at home" n1 Why "{\"pid\":$pid}" \
			"r['state'] == 'home' and {('mlock', 0, 0, $stay), ('getpriority', 5 * $stay, 0, 0), ('getuid', $stay, 4 * $stay, 0)}
			 <= {(c['call'], c['forwarded'], c['kept'], c['brought_home']) for c in r['calls']}"
	done
	says "why names the call that brought it home" 0 "because of: call (mlock)" on n1 godwit why "$pid"
	says "so does log" 0 "done at home: mlock" on n1 godwit log "$pid"
	expect "ps counts these moves too" n1 Processes "{}" "$(row "$pid")['moves'] == 4"
	migrate "$pid" n2
	migrate "$pid" home
	says "why tells the last way home" 0 "because of: requested" on n1 godwit why "$pid"
	stop stays
	obeys named 'libc.prctl(15, b"godwit-mine")' --pin
	migrate "$pid" n2
	turn named
	expect_soon "a guest has had a name like ours for a sample" n1 Processes "{}" "$(row "$pid")['there_s'] >= 2"
	migrate "$pid" home
	stop named
	wait_for "the time to the other node is known" 30 on n1 sh -c 'godwit metrics | grep "^godwit_link_rtt_seconds .*[1-9]"'
}

children() {
	up 2
	obeys parent 'if not os.fork():
    open(sys.argv[1] + "/child", "w").write(str(os.getpid()))
    signal.sigwait([signal.SIGTERM])
    os._exit(0)' --pin
	migrate "$pid" n2
	turn parent
	wait_quietly 30 test -s "$work/parent/child"
	child=$(cat "$work/parent/child")
	expect_soon "a child is born on the host" n1 Where "{\"pid\":$child}" "r['node'] == 'n2'"
	migrate "$child" home
	says "log knows where it came from" 0 "came home n2 -> n1" on n1 godwit log "$child"
	on n1 kill "$child"
	stop parent

	obeys maker 'for _ in range(200): os.fork() or os._exit(0), os.wait()' --pin
	migrate "$pid" n2
	turn maker
	expect_soon "one that waits makes no calls" n1 Processes "{}" "$(row "$pid")['calls_per_s'] == 0"
	expect_soon "ps --all lists only what could move" n1 Processes '{"all":true}' "not any(p['uid'] < 0 or p['uid'] == 2**32 - 1 or p['comm'].startswith('godwit-') for p in r['processes'])"
	stop maker
}

confined() {
	up 2
	obeys locks 'libc.mlockall(1) if turn == 1 else libc.munlockall()' --home
	turn locks
	says "a dry run for the best node names what confines it" 3 "locked" on n1 godwit migrate --dry-run "$pid" best
	expect "a look at it is no way home" n1 Why "{\"pid\":$pid}" "not r['movable'] and r['last_home_reason'] == '-'"
	expect "ps has the reason" n1 Processes "{}" "$(row "$pid")['reason'] == $(row "$pid")['why_there']['reason'] == 'locked'"
	says "and so have the metrics" 0 'godwit_confined_processes{reason="locked"} 1' on n1 godwit metrics
	turn locks
	expect_soon "ps forgets it" n1 Processes "{}" "$(row "$pid")['reason'] == '-'"
	stop locks

	obeys reaps 'child = os.fork() or os._exit(0)
os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT), open(sys.argv[1] + "/child", "w").write(str(child))' --pin
	turn reaps
	child=$(cat "$work/reaps/child")
	says "a zombie is refused" 3 "has already ended" on n1 godwit migrate "$child" n2
	expect "why says so" n1 Why "{\"pid\":$child}" "not r['movable'] and r['reasons'][0]['reason'] == 'zombie'"
	expect "and of init" n1 Why '{"pid":1}' "not r['movable'] and r['reasons'][0]['reason'] == 'init'"
	stop reaps
}

silent() {
	up 2
	obeys calls 'while not os.path.exists(sys.argv[1] + "/enough"): time.sleep(0.01)' --pin
	migrate "$pid" n2
	on n1 kill -USR1 "$pid"
	expect_soon "it makes calls" n1 Processes "{}" "$(row "$pid")['calls_per_s'] > 0"
	godwit sandbox net cut n2
	expect_soon "none comes from a host that is cut off" n1 Processes "{}" "'kept_until' in $(row "$pid") and $(row "$pid")['calls_per_s'] == 0"
	says "a dry run knows that it cannot come home" 3 unreachable on n1 godwit migrate --dry-run "$pid" home
	godwit sandbox net heal n2
	: >"$work/calls/enough"
	stop calls
}

another_daemon() {
	daemon=$(call n1 Status '{}' --print pid)
	godwit sandbox kill n1 daemon
	expect_soon "another daemon runs" n1 Status '{}' "r['pid'] != $daemon"
}

restart() {
	up 2
	start plain n1 sleep 1000
	on n1 godwit pin "$pid"
	wait_for "a pin is saved" 20 on n1 grep -q "\"pid\":$pid," /run/godwit-state/families.json
	another_daemon
	expect "it knows of the pin, although the process has no family" n1 Processes "{}" "$(row "$pid")['pinned']"
	on n1 kill "$pid"
}

hidden() {
	up 2
	start away n1 setpriv --reuid 4711 sleep 1000
	wait_for "a process of a user sleeps" 20 on n1 grep -qx sleep "/proc/$pid/comm"
	migrate "$pid" n2
	on n1 mount -o remount,hidepid=2 /proc
	on n1 pkill -STOP -x godwit-shepherd
	another_daemon
	says "a drain waits for one that /proc hides" 5 "hidepid" on n1 godwit node drain --wait --timeout 1s
	on n1 pkill -CONT -x godwit-shepherd
	on n1 godwit node undrain >/dev/null
	expect_soon "n1 may host again" n2 Nodes '{}' 'all(x["state"] == "up" for x in r["nodes"])'
	start guest n2 sleep 1000
	on n2 godwit migrate "$pid" n1 >/dev/null || bad "n1 does not host" # the list of helpers is written anew
	on n2 kill "$pid"
	pid=$(cat "$work/away/pid")
	on n1 mount -o remount,hidepid=0 /proc
	another_daemon
	expect_soon "a daemon that sees it knows it again" n1 Processes '{}' "$(row "$pid")['node'] == 'n2'"
	expect "it has never ended" n1 History "{\"pid\":$pid}" "all(x['event'] != 'ended' for x in r['events'])"
	says "and comes home" 0 "n2 -> n1" on n1 godwit migrate "$pid" home
	on n1 kill "$pid"
}

aside restart
aside hidden
aside silent
aside confined
aside children
stays
result
