#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A process is more than its main thread: another may execute a program, outlive it, share a file, or wait in the kernel.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" main-thread.sh

up 2

echo "# a thread executes a program while the process is being frozen"
: >"$work/execs.want"
start execs n1 godwit run --home --pin taskset -c "0-$(($(nproc --all) - 1))" "$bin/../tests/lib/thread-execs" "$work/execs/stop"
expect_soon "it has begun" n1 Why "{\"pid\":$pid}" 'r["comm"] == "thread-execs"'
# shellcheck disable=SC2016 # expanded in the node
on n1 bash -c 'for ((met = 0; met < 5 && SECONDS < 100;)); do
	said=$(timeout 60 godwit migrate "$1" n2 2>&1)
	echo "${said:-no answer}"
	[[ $said != *"is about to execute"* ]] || ((++met))
done' bash "$pid" >"$work/answers"
is "five moves meet it" 5 "$(grep -c "is about to execute" "$work/answers")"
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
thread=$(on n1 ls "/proc/$pid/task" | grep -vx "$pid")
says "a thread is not taken for a process" 3 "its process is $pid" on n1 godwit pin "$thread"
: >"$work/leaves/go"
expect_soon "its child is of its family" n1 Processes '{}' "any(p['comm'] == 'cat' and p['family'] for p in r['processes'])"
echo end >"$work/leaves/fifo"
ended leaves

echo "# a guest shares its input with a process whose main thread has ended"
shares='import ctypes, os, subprocess, sys, threading
(turn, give), (done, tell) = os.pipe(), os.pipe()
with open(sys.argv[1] + "/input", "wb") as f: f.write(b"".join(b"%07d\n" % i for i in range(4000)))
r = os.open(f.name, os.O_RDONLY)
def other():
    while os.read(turn, 1): os.write(tell, os.read(r, 8))
    os._exit(0)
if not (pid := os.fork()):
    os.close(give), threading.Thread(target=other).start(), ctypes.CDLL(None).syscall(60, 0)
while "zombie" not in open(f"/proc/{pid}/status").read(): pass
subprocess.run(["godwit", "migrate", str(os.getpid()), "n2"], check=True, stdout=subprocess.DEVNULL)
got = []
for _ in range(4):
    got += [int(os.read(r, 8)) for _ in range(999)]
    os.write(give, b"."), got.append(int(os.read(done, 8)))
print(got == list(range(4000)))'
echo True >"$work/shares.want"
start shares n1 godwit run --home --pin "$python" -IS -c "$shares" "$work/shares"
ended shares

echo "# a thread waits in the kernel"
waits='import os, sys, threading
os.mkfifo(sys.argv[1] + "/fifo")
threading.Thread(target=lambda: os.wait() if os.posix_spawn("/bin/true", ["true"], {}, file_actions=[
    (os.POSIX_SPAWN_OPEN, 0, sys.argv[1] + "/fifo", os.O_RDONLY, 0)]) else 0).start()'
: >"$work/waits.want"
start waits n1 godwit run --home --pin "$python" -IS -c "$waits" "$work/waits"
wait_for "it does" 30 on n1 sh -c "grep -q 'disk sleep' /proc/$pid/task/*/status"
says "that is known without a freeze" 0 "disk-wait" on n1 godwit why "$pid"
: >"$work/waits/fifo"
ended waits
result
