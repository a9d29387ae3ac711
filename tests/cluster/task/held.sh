#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# `godwit node hold`: no thread of a guest waits in a way that keeps the kernel from suspending. Afterwards each call ends once.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" held.sh

# Two threads and a child wait in a call. Another thread appends numbers all the while, by a trip each.
waits='import os, sys, threading
os.chdir(sys.argv[1])
fifo = os.open("fifo", os.O_RDWR)
os.read(fifo, 1)
child = os.fork()
if not child: os._exit(os.read(fifo, 1)[0])
def count(n=0):
    while not os.path.exists("stop"):
        with open("numbers", "a") as f: print(n := n + 1, file=f)
    print(open("numbers").read().split() == [str(i + 1) for i in range(n)])
got = []
threads = [threading.Thread(target=count), threading.Thread(target=lambda: got.append(os.read(fifo, 1)))]
for t in threads: t.start()
status = os.waitpid(child, 0)[1]
for t in threads: t.join()
print(chr(status >> 8), got)'

states() { on n2 ps -eL -o state=,comm= | awk '$2 == "python3" { printf "%s", $1 }'; }
all_stand() { [ "$(states)" = tttt ]; }
all_wait() { [[ $(states) =~ ^[DSR]{4}$ ]]; }

up 2
mkdir -m 777 "$work/job"
mkfifo -m 666 "$work/job/fifo"
printf "True\nx [b'x']\n" >"$work/job.want"
start job n1 -u games godwit run --home --pin --patience 15s "$python" -IS -c "$waits" "$work/job"
expect_soon "it has begun" n1 Why "{\"pid\":$pid}" 'r["comm"] == "python3"'
wait_for "it moves" 30 on n1 godwit migrate "$pid" n2
printf g >"$work/job/fifo"
expect_soon "its child is there, too" n2 Processes '{}' 'len(r["processes"]) == 2'
wait_for "all threads are there" 30 all_wait
godwit sandbox stall n2 on || bad "a node with such guests cannot be stalled"
has "it is stalled" stalled "$(godwit sandbox status)"
godwit sandbox stall n2 off
on n2 godwit node hold >/dev/null || bad "the order is refused"
wait_for "all stand" 30 all_stand
wait_for "and go on by themselves" 30 all_wait
on n2 godwit node hold >/dev/null || bad "the order is refused"
wait_for "all stand again" 30 all_stand
printf xx >"$work/job/fifo" # the answers come meanwhile
let_end job

echo "# all of a user's processes are stopped, and only the job is continued"
# shellcheck disable=SC2016 # expanded in the node
start stopped n1 -u games sh -c 'exec head -n 1 <>"$0"' "$work/job/fifo"
wait_for "it reads" 30 on n1 grep -qx head "/proc/$pid/comm"
wait_for "it moves" 30 on n1 godwit migrate "$pid" n2
# shellcheck disable=SC2016 # for awk
shepherd=$(on n1 awk '/^TracerPid/ { print $2 }' "/proc/$pid/status")
on n1 kill -STOP "$shepherd"
wait_for "its shepherd is stopped" 30 on n1 grep -q '^State:.T' "/proc/$shepherd/status"
on n1 kill -STOP "$pid"
on n1 kill -CONT "$pid"
echo line | tee "$work/stopped.want" >"$work/job/fifo"
ended stopped

echo "# an agent that waits for room on a dead link"
writes='import os, sys
with open(sys.argv[1] + "/f", "w+b", 0) as f:
    block, n = os.urandom(1 << 16), 0
    while not (n % 1000 == 0 and os.path.exists(sys.argv[1] + "/stop")): n += os.pwrite(f.fileno(), block, n % 100 << 16) > 0
    print(f.read() == block * 100)'
stands() { [ "$(states)" = t ]; }
is_stuck() { on n2 ss -tnoH | grep -q "timer:(\(on\|persist\),.*,[2-9])"; } # it has sent the same bytes again and again
on n2 godwit node wake >/dev/null
echo True >"$work/writer.want"
start writer n1 godwit run --home --pin "$python" -IS -c "$writes" "$work/writer"
wait_for "it writes" 30 test -s "$work/writer/f"
wait_for "it moves" 30 on n1 godwit migrate "$pid" n2
expect_soon "and writes ahead" n1 Why "{\"pid\":$pid}" 'any(c["kept"] for c in r["calls"])'
godwit sandbox net cut n2
wait_for "until the link is full" 30 is_stuck
on n2 godwit node hold >/dev/null || bad "the order is refused"
wait_for "it stands" 20 stands
on n2 godwit node wake >/dev/null
godwit sandbox net heal n2
let_end writer
result
