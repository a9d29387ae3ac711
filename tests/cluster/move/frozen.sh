#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 900
#
# A job is frozen at home for longer than its patience, as by `systemctl freeze`. It is refused a move at once, and goes on after the thaw.
# So do jobs whose shepherds stand still for that long, as they do for a stalled disk.
# A host waits beyond the patience for a stalled shepherd only with a patience of 15 s or more, two working daemons, no reset of the
# connection, and a way to connect to home. If home's daemon restarts during a freeze, it may show the process as at home until the thaw.
# GODWIT_FULL=1: also for longer than the five minutes that a step of its deputy may take, and in moves.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" frozen.sh

# Its calls are too rare for a mailbox, so its shepherd waits for each.
calls='import os, sys, time
print("begins", flush=True)
while not os.path.exists(sys.argv[1] + "/stop"):
    until = time.monotonic() + 1
    while time.monotonic() < until: pass
print("ends")'
freezes='import sys
sys.path.insert(0, sys.argv[1])
import freezer
with freezer.frozen(int(sys.argv[2]), int(sys.argv[3])):
    print("frozen", flush=True)
    open(sys.argv[4]).read()'

is_after() { [ "$SECONDS" -gt "$1" ]; }

has_freezer() {
	python3 -c 'import sys; sys.path.insert(0, sys.argv[1]); import freezer; sys.exit(not freezer.mount_of(int(sys.argv[2])))' "$lib" "$1" ||
		{ echo "not tried, as this machine has no freezer of version $1"; return 1; }
}

with_version() {
	local deputy
	has_freezer "$1" || return
	up 2
	printf 'begins\nends\n' >"$work/job.want"
	start job n1 godwit run --home --pin --patience 10s "$python" -IS -c "$calls" "$work/job"
	wait_for "it has begun" 60 test -s "$work/job/out"
	deputy=$(pgrep -f "^$python .*$work/job\$")
	on n1 godwit migrate "$pid" n2 || bad "it does not move"
	mkfifo "$work/thaw"
	python3 -c "$freezes" "$lib" "$deputy" "$1" "$work/thaw" >"$work/frozen" &
	wait_for "it is frozen" 60 test -s "$work/frozen"
	wait_for "its patience is over" 600 is_after $((SECONDS + (${GODWIT_FULL:-0} ? 320 : 16)))
	says "it is not moved" 3 "control group is frozen" on n1 godwit migrate "$pid" home
	: >"$work/thaw"
	wait $!
	is "it is still away" n2 "$(place n1 "$pid")"
	let_end job
}

# One waits in a call, and one for room on the link. The threads of the third make a further call every three seconds. TCP's own time limit is twice the patience.
writes='import os, sys
print("begins", flush=True)
with open(sys.argv[1] + "/f", "w+b", 0) as f:
    block, n = os.urandom(1 << 16), 0
    while not (n % 1000 == 0 and os.path.exists(sys.argv[1] + "/stop")): n += os.pwrite(f.fileno(), block, n % 100 << 16) > 0
    print("ends" if f.read() == block * 100 else "wrong")'
threads='import os, sys, threading, time
def ask(i):
    while not os.path.exists(sys.argv[1] + "/stop"):
        threading.Event().wait((3 * i - time.monotonic()) % 45)
for i in range(15): threading.Thread(target=ask, args=(i,), daemon=True).start()
print("begins", flush=True)
while not os.path.exists(sys.argv[1] + "/stop"): threading.Event().wait(1)
print("ends")'
stalled() {
	local name
	up 2
	for name in calls threads writes; do
		printf 'begins\nends\n' >"$work/$name.want"
		start $name n1 ionice -c 3 godwit run --home --pin --patience 15s "$python" -IS -c "${!name}" "$work/$name"
		wait_for "$name has begun" 60 test -s "$work/$name/out"
		on n1 godwit migrate "$pid" n2 || bad "it does not move"
	done
	expect_soon "it writes ahead" n1 Why "{\"pid\":$pid}" 'any(c["kept"] for c in r["calls"])'
	is "its shepherd is as nice to the disk" idle "$(on n1 sh -c "ionice -p \$(awk '/TracerPid/ { print \$2 }' /proc/$pid/status)")"
	on n1 pkill -STOP -x godwit-shepherd
	logs "the host says why it waits" n2 "waits for its shepherd on n1"
	godwit sandbox kill n1 daemon
	wait_for "their patience is over" 600 is_after $((SECONDS + 30))
	says "a new daemon does not call home empty" 5 "have not reported" on n1 godwit node drain --timeout 1s
	on n1 pkill -CONT -x godwit-shepherd
	let_end calls
	let_end threads
	let_end writes
}

has_ballast='import os, sys, threading
print("begins", flush=True)
while not os.path.exists(sys.argv[1] + "/grow"): threading.Event().wait(0.1)
ballast = os.urandom(32 << 20)
print("grown", flush=True)
while not os.path.exists(sys.argv[1] + "/stop"): threading.Event().wait(1)
print("ends")'
fault() { printf 'guest-track%s' "$1" >"$work/faults.new" && mv "$work/faults.new" "$work/faults"; } # no memory goes home ahead
shepherd_of() { awk '/TracerPid/ { print $2 }' "/proc/$1/status"; }
is_held() { grep -qs 'State:.T' "/proc/$(shepherd_of "$1")/status"; }

# freeze_at POINT FROM TO: its shepherd goes on from that fault point when the job is frozen
freeze_at() {
	local deputy
	printf 'begins\ngrown\nends\n' >"$work/$1.want"
	fault ""
	start "$1" n1 godwit run --home --pin "$python" -IS -c "$has_ballast" "$work/$1"
	wait_for "$1: it has begun" 60 test -s "$work/$1/out"
	deputy=$(pgrep -f "^$python .*$work/$1\$")
	[ "$2" = home ] || on n1 godwit migrate "$pid" "$2" || bad "$1: it does not move"
	: >"$work/$1/grow"
	wait_for "$1: it has grown" 60 grep -q grown "$work/$1/out"
	fault ",$1:hold"
	on n1 godwit migrate "$pid" "$3" >/dev/null 2>&1 &
	wait_for "$1: its shepherd stands" 60 is_held "$deputy"
	mkfifo "$work/$1/thaw"
	python3 -c "$freezes" "$lib" "$deputy" 1 "$work/$1/thaw" >"$work/$1/frozen" &
	wait_for "$1: it is frozen" 60 test -s "$work/$1/frozen"
	kill -CONT "$(shepherd_of "$deputy")"
}

in_moves() {
	local point
	has_freezer 1 || return
	export GODWIT_FAULT_FILE=$work/faults
	fault ""
	up 2
	freeze_at shep-asked home n2
	freeze_at shep-image-sent home n2
	freeze_at shep-freeze-sent n2 home # its host cannot finish sending
	freeze_at shep-kill-sent n2 home
	fault ""
	wait_for "five minutes are over" 600 is_after $((SECONDS + 330))
	for point in shep-asked shep-image-sent shep-freeze-sent shep-kill-sent; do
		: >"$work/$point/thaw"
		let_end $point
	done
}

version_1() { with_version 1; }
version_2() { with_version 2; }

aside version_1
aside version_2
[ -z "${GODWIT_FULL-}" ] || aside in_moves
stalled
result
