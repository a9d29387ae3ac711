#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Code that keeps data for each CPU by restartable sequences moves among like nodes, but not to one with more CPUs than home.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" per-cpu.sh

taskset -p -c 0,1 $$ >/dev/null 2>&1
[ "$(nproc)" -eq 2 ] || { echo "per-cpu.sh: it needs CPUs 0 and 1; skipped"; exit 77; }
up 3
expect_soon "all see each other" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'

# counter NAME: a program on n1. At each SIGUSR1 it loads the library, counts, and adds a byte to NAME/done
counter() {
	start "$1" n1 taskset -c 0 "$python" -IS -c 'import ctypes, os, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
done, turn = os.open(sys.argv[1] + "/done", os.O_WRONLY | os.O_CREAT), 0
while signal.sigwait([signal.SIGUSR1]):
    turn += 1
    assert ctypes.CDLL(sys.argv[2]).per_cpu_count(ctypes.c_long(10**7)) == turn * 10**7
    os.write(done, b".")' "$work/$1" "$bin/../tests/lib/per-cpu.so"
	wait_quietly 30 test -e "$work/$1/done" || bad "$1 does not begin"
}
# shellcheck disable=SC2329 # called by wait_for
has_size() { [ "$(stat -c %s "$1")" -eq "$2" ]; }
counts() { # NAME TURN
	on n1 kill -USR1 "$pid"
	wait_for "$1 counts rightly in turn $2" 30 has_size "$work/$1/done" "$2"
}
migrate() { on n1 godwit migrate "$pid" "$1"; }

echo "# among like nodes"
counter like
says "it leaves" 0 "n1 -> n2" migrate n2
counts like 1
is "it loads the library there" n2 "$(place n1 "$pid")"
says "it goes on to another host" 0 "n2 -> n3" migrate n3
counts like 2
on n1 kill "$pid"

echo "# from a home with one CPU"
echo 0 >"$work/possible"
on n1 mount --bind "$work/possible" /sys/devices/system/cpu/possible
for helper in $(on n3 pgrep ^godwit); do on n3 taskset -a -p -c 0 "$helper" >/dev/null 2>&1; done
counter small
says "without the library it leaves" 0 "n1 -> n2" migrate n2
counts small 1
is "it comes home to load it" n1 "$(place n1 "$pid")"
refusal="per-cpu.so in process $pid keeps data for each CPU (restartable sequences), and that node has more CPUs than home"
says "and stays" 3 "$refusal" migrate n2
says "a host that uses only that CPU takes it" 0 "n1 -> n3" migrate n3
counts small 2
says "nor does it go to the bigger one from there" 3 "$refusal" migrate n2
counts small 3
on n1 kill "$pid"
result
