#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Both daemons learn from a move that their link is slow. The balancer then keeps large processes at home, and moves small ones.
# The end of a process reaches its host also on a busy link.
# A process whose memory is still on its way from a host that is cut off ends after its patience.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" slow-link.sh

earlier_host() {
	up 3
	start job n1 godwit run --home --pin --patience 10s "$python" -IS -uc 'import os, signal; memory = os.urandom(32 << 20); print("ready"); signal.pause()'
	wait_for "it has its memory" 60 grep -q ready "$work/job/out"
	on n1 godwit migrate "$pid" n2 || bad "it does not move"
	on n2 tc qdisc add dev eth0 root tbf rate 5mbit burst 32k latency 20ms || bad "the network is not slowed"
	on n1 godwit migrate "$pid" n3 || bad "it does not move on"
	godwit sandbox net cut n2
	wait_for "it ends" 90 test -s "$work/job/status"
	logs "and home says why" n1 "still had some of its memory"
}
aside earlier_host

up 2 --cpus-per-node 0.5
expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
on n1 tc qdisc add dev eth0 root tbf rate 50mbit burst 32k latency 20ms || bad "the network is not slowed"
start job n1 -u games "$python" -IS -uc 'import os, signal; memory = os.urandom(16 << 20); print("ready"); signal.pause()'
wait_for "it has its memory" 60 grep -q ready "$work/job/out"
on n1 godwit migrate "$pid" n2 || bad "it does not move"
logs "home has measured" n1 'here and n2 at only [1-9] MiB/s'
logs "and so has the host" n2 'here and n1 at only [1-9] MiB/s'
on n1 kill "$pid"

head -c 64M /dev/urandom >"$work/input"
start reader n1 "$python" -IS -uc 'import os, signal, sys, threading
def chatter():
    while True: os.write(1, b"."), sum(range(100000))
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
print("ready")
signal.sigwait([signal.SIGUSR1])
threading.Thread(target=chatter).start()
with open(sys.argv[1], "rb") as f:
    while f.read(1 << 17): pass' "$work/input"
wait_for "a reader is ready" 60 grep -q ready "$work/reader/out"
on n1 godwit migrate "$pid" n2 || bad "it does not move"
on n1 kill -USR1 "$pid"
queued() { on n1 ss -Htn | awk '$3 > 300000 { full = 1 } END { exit !full }'; }
wait_for "its file fills the link" 60 queued
on n1 kill "$pid"
logs "its host hears of its end, behind what is on its way" n2 "guest $pid has left"

spins='import sys
memory = b"x" * (int(sys.argv[1]) << 20)
while True: pass'
large=()
for name in first second; do
	start $name n1 -u games godwit run --home "$python" -IS -c "$spins" 400
	large+=("$pid")
done
expect_soon "400 MiB would cost more than half a minute" n1 Why "{\"pid\":$pid}" \
	'any(float(w[4]) * {"s,": 1, "min,": 60}.get(w[5], 0) > 30 for w in (x["sentence"].split() for x in r["reasons"] if "n2: moving costs it" in x["sentence"]))'
start small n1 -u games godwit run --home "$python" -IS -c "$spins" 0
expect_soon "a younger process that is small moves" n1 Where "{\"pid\":$pid}" 'r["node"] == "n2"'
is "the large ones are at home" "n1 n1" "$(place n1 "${large[0]}") $(place n1 "${large[1]}")"
on n1 kill "$pid" "${large[@]}"
result
