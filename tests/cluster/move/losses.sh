#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# No loss goes without a word: writes that fail late, a shepherd that dies, and a host that is silent.
# shellcheck disable=SC2016,SC2329 # expanded in the node; called by aside
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" losses.sh

# on_terminal NAME COMMAND: a shell on n1 runs it in $work/NAME, and keeps the terminal until the sandbox ends.
on_terminal() {
	start "$1" n1 sh -c 'cd "$0" && exec script -qfc "$1; echo \$? >code; exec sleep 1000" terminal <>../never' "$work/$1" "$2"
	wait_quietly 60 test -s "$work/$1/own" || bad "$1 does not begin"
	pid=$(cat "$work/$1/own")
}
shows() { wait_for "$1: the terminal says \"$2\"" 60 grep -aq "$2" "$work/$1/terminal"; }
in_log() { on n1 godwit log "$1" | grep -q "$2"; }
sleeper="perl -e 'open F, q(>new); print F \$\$; close F; rename q(new), q(own); sleep 1000'"

# Unlike new files, one without extents ends at 16 GiB, and a seek beyond that is answered ahead.
late_errors() {
	local how name
	up 3
	mkdir "$work/disk"
	if ! mkfs.ext4 -q -b1024 -O^64bit "$work/image" 600M >/dev/null || ! on n1 mount -o loop "$work/image" "$work/disk"; then
		echo "no loop device: late errors are skipped"
		return
	fi
	cat >"$work/job.py" <<'P'
import os, subprocess, sys, threading
def move(to):
    os.system(f'until godwit migrate {os.getpid()} {to} >/dev/null 2>&1 || godwit where {os.getpid()} | grep -qw {to}; do :; done')
def spoil():
    with open('own', 'w') as f:
        f.write(str(os.getpid()))
    os.system(f'touch ../disk/{os.getpid()} && chattr -e ../disk/{os.getpid()}')
    move('n2')
    fd = os.open(f'../disk/{os.getpid()}', os.O_RDWR | os.O_CREAT)
    for _ in range(10):
        os.write(fd, bytes(100))
    os.lseek(fd, 1 << 38, 0)
    return fd
if sys.argv[1] == 'child' and os.fork():
    os._exit(os.waitstatus_to_exitcode(os.wait()[1]))
fd = spoil()
exec(sys.argv[2])
os._exit(0)
P
	while IFS=: read -r name how; do
		on_terminal "$name" "godwit run --home --pin $python -IS ../job.py $name \"$how\" >said 2>&1"
		wait_quietly 60 test -s "$work/$name/code"
		is "$name: the status" "$([ "$name" = own ] && echo 3 || echo 74)" "$(cat "$work/$name/code" "$work/$name/said")"
		shows "$name" "is lost: Invalid argument"
		wait_for "$name: the log" 20 in_log "$pid" "writes lost .*Invalid argument"
	done <<'C'
exit:pass
own:os._exit(3)
child:pass
dup2:os.dup2(1, fd)
range:os.closerange(fd, 100)
exec:os.execv('/bin/sh', ['sh', '-c', '/bin/true || exit 5; trap : USR1; kill -USR1 0\$\$; exit 0'])
onward:move('n3')
home:move('n1')
stopped:os.system(f'(p={os.getpid()}; kill -STOP \$p; godwit migrate \$p home >/dev/null; grep -q State:.[tT] /proc/\$p/status || echo runs; kill -CONT \$p)')
closed:os.dup2(1, fd); move('n1'); t = threading.Thread(target=os._exit, args=[0]); t.start(); t.join()
C
}

shepherds() {
	local case point from to
	export GODWIT_FAULT_FILE=$work/faults
	: >"$work/faults"
	up 2
	for case in shep-asked,home,n2 shep-deputy,home,n2 shep-kill-sent,n2,home; do
		IFS=, read -r point from to <<<"$case"
		on_terminal "$point" "godwit run --home --pin --retry 1 $sleeper"
		[ "$from" = home ] || wait_for "$point: it leaves" 60 on n1 godwit migrate "$pid" "$from"
		echo "$point:1:kill" >"$work/faults.new" && mv "$work/faults.new" "$work/faults"
		on n1 godwit migrate "$pid" "$to" >/dev/null 2>&1
		: >"$work/faults.new" && mv "$work/faults.new" "$work/faults"
		shows "$point" "was lost.*it begins again"
		wait_for "$point: a second try" 60 grep -qvx "$pid" "$work/$point/own"
	done
	expect "losses that were made good are not shown" n1 Cluster '{}' "not r['lost'] and (r['event'] or {}).get('event') != 'lost'"
	pid=$(cat "$work/$point/own")
	wait_for "the second try leaves" 60 on n1 godwit migrate "$pid" n2
	kill_shepherd
	shows "$point" "does not begin again, as that was the last try"

	on_terminal away "godwit run --home --pin $sleeper 2>/dev/null"
	wait_for "it leaves" 60 on n1 godwit migrate "$pid" n2
	kill_shepherd
	shows away "godwit: perl (process $pid) was lost"
	wait_for "the log" 20 in_log "$pid" "lost with n2"
	wait_for "its status" 20 grep -qx 137 "$work/away/code"
}
kill_shepherd() { on n1 kill -KILL "$(on n1 awk '/^TracerPid/ { print $2 }' "/proc/$pid/status")"; }

aside late_errors
aside shepherds

up 2
on_terminal silent "godwit run --home --pin --patience 10m --retry 1 $sleeper"
wait_for "it leaves" 60 on n1 godwit migrate "$pid" n2
godwit sandbox net cut n2 >/dev/null
shows silent "n2, where perl (process $pid) computes, has been silent for .* waits 10 minutes.*node forget n2"
godwit sandbox net heal n2 >/dev/null
shows silent "n2 answers again"
godwit sandbox net cut n2 >/dev/null
wait_for "a second silence is told, too" 60 awk '/has been silent/ { n++ } END { exit n != 2 }' "$work/silent/terminal"
on n1 godwit node forget n2 >/dev/null
shows silent "it begins again"
result
