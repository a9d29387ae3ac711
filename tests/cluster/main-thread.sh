#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A process lives on when a thread executes a program in the midst of a freeze, and when its main thread ends.
set -u
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh" main-thread.sh

up 2

echo "# a thread executes a program while the process is being frozen"
: >"$work/execs.want"
start execs n1 godwit run --home --pin taskset -c "0-$(($(nproc --all) - 1))" "$bin/../tests/lib/thread-execs" "$work/execs/stop"
expect_soon "it has begun" n1 Why "{\"pid\":$pid}" 'r["comm"] == "thread-execs"'
# shellcheck disable=SC2016 # expanded in the node
on n1 bash -c 'for _ in {1..200}; do timeout 60 godwit migrate "$1" n2 || [ $? != 124 ] || { echo "no answer"; break; }; done' \
	bash "$pid" >"$work/answers" 2>&1
has "some moves meet it" "is about to execute" "$(cat "$work/answers")"
is "no answer is missing or wrong" "" "$(grep -E "no answer|^godwit: process $pid has (just |already )?ended" "$work/answers")"
let_end execs

echo "# the main thread ends, and another makes a child later"
leaves='import ctypes, os, subprocess, sys, threading
def work():
    while not os.path.exists(sys.argv[1] + "/go"): pass
    subprocess.run(["cat", sys.argv[1] + "/fifo"])
    os._exit(0)
os.mkfifo(sys.argv[1] + "/fifo")
threading.Thread(target=work).start()
ctypes.CDLL(None).syscall(60, 0)'
echo end >"$work/leaves.want"
start leaves n1 godwit run --home --pin "$python" -IS -c "$leaves" "$work/leaves"
wait_for "the main thread has ended" 30 on n1 grep -q zombie "/proc/$pid/status"
expect_soon "the process is listed, and still pinned" n1 Processes '{}' \
	"any(p['pid'] == $pid and p['pinned'] and p['cpu_us'] > 2e6 for p in r['processes'])"
says "it stays, and says why" 3 "main thread" on n1 godwit migrate "$pid" n2
: >"$work/leaves/go"
expect_soon "its child is of its family" n1 Processes '{}' "any(p['comm'] == 'cat' and p['family'] for p in r['processes'])"
echo end >"$work/leaves/fifo"
ended leaves
result
