#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit run --report says where a job has computed, what stayed at home and why, and what to try next; godwit log says it again.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" report.sh

computes='import sys, time
while time.process_time() < float(sys.argv[1]): pass'
# Two of them compute until the file is there.
shares='import mmap, os, sys
memory = mmap.mmap(-1, 4096)
child = os.fork()
memory.madvise(mmap.MADV_DONTFORK)  # or the memory would stay at home, and let them go
while not os.path.exists(sys.argv[1]): sum(range(100000))
if child: os.wait()'
threads='import hashlib, os, sys, threading
def work():
    while not os.path.exists(sys.argv[1]): hashlib.pbkdf2_hmac("sha256", b"", b"", 1000000)
for _ in range(4): threading.Thread(target=work).start()'
reported() { says "$1" "$2" "$3" on -u games n1 godwit run --report "${@:4}"; }
# CONDITION: of the last report in the log
holds() { on -u games n1 godwit log --json | "$python" -IS -c 'import json, sys
r = [e["report"] for e in map(json.loads, sys.stdin) if "report" in e][-1]
sys.exit(None if eval(sys.argv[1]) else str(r))' "$1"; }
# NAME REASON PROGRAM: lets it run until it has been kept for that reason for two seconds of CPU time
kept() {
	local used="sum(p['cpu_us'] for p in r['processes'])" before

	start "$1" n1 -u games godwit run --report "$python" -IS -c "$3" "$work/$1/stop"
	expect_soon "$1: it is kept" n1 Processes '{}' "any(p['why_there']['reason'] == '$2' for p in r['processes'])"
	before=$(on n1 godwit ps --json | "$python" -IS -c "import json, sys; r = json.load(sys.stdin); print($used)")
	wait_quietly 240 call n1 Processes '{}' "$used > 2 * $before + 2000000" || bad "$1 does not compute"
	: >"$work/$1.want"
	: >"$work/$1/stop"
	ended "$1"
}

chmod 755 "$work"
up 2 --cpus-per-node 1

reported "the exit status is the command's" 3 "wall time" sh -c 'exit 3'
is "and so is the output" out "$(on -u games n1 godwit run --report echo out 2>/dev/null)"
reported "one that cannot be executed has no report" 127 "cannot execute" /nonexistent
says "nor has one without a daemon" 0 "there is no report" on n1 env GODWIT_SOCKET=/nonexistent godwit run --report true

reported "time on a host is told" 0 " on n2" --node n2 --pin "$python" -IS -c "$computes" 2
says "and is all there" 0 "" holds '1.9e6 < r["cpu_us"] < 3e6 and r["used"]["n2"] > 0 and r["home_cpus"] == 1 and r["cluster_cpus"] == 2'
reported "short processes count" 0 "of processes that ended within a second" --pin \
	sh -c 'for i in $(seq 100); do "$0" -IS -c "$1" 0.02; done' "$python" "$computes"
is "the log has the same report" "$(grep '^  ' "$work/said")" "$(on -u games n1 godwit log --last 1 | grep '^  ')"
says "with all their time" 0 "" holds 'r["used"]["n1"] > 1.9e6'

kept shares shared-memory "$shares"
has "shared memory is named" "of python3: it maps memory that is shared" "$(cat "$work/shares/err")"
has "with what to try" "godwit run --mpi" "$(cat "$work/shares/err")"
start busy n2 "$python" -IS -c "$threads" "$work/threads/stop"
expect_soon "the other node is as busy" n1 Nodes '{}' 'any(x["name"] == "n2" and x["programs"] > 3 for x in r["nodes"])'
kept threads many-threads "$threads"
has "threads are named" "Use processes instead of threads" "$(cat "$work/threads/err")"

mkfifo -m 666 "$work/silent"
start orphan n1 -u games setsid -w godwit run --report sh -c '(read -r _ <"$0" & echo $! >"$1"); read -r _ <"$0"' "$work/silent" "$work/orphan/left"
wait_for "a job leaves an orphan" 60 test -s "$work/orphan/left"
expect_soon "which is of its family all the same" n1 Processes '{}' "any(p['pid'] == $(cat "$work/orphan/left") and p['family'] for p in r['processes'])"
result
