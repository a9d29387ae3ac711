#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Administrators and their tools pick processes by what top, lsof and fuser show: a shepherd at home, a guest or its agent on a host.
# The usual signals do not cost the process, and godwit knows a guest by its pid on the host.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" bystanders.sh

is_on() { [ "$(place n1 "$job")" = "$1" ]; }
# The newest process of that name on a node.
newest() { on "$1" pgrep -n "${@:2}"; }
shepherd() { on n1 sed -n 's/^TracerPid:\t//p' "/proc/$job/status"; }
send_out() {
	wait_quietly 60 on n1 godwit migrate "$job" n2 || bad "it does not move"
	guest=$(newest n2 python) agent=$(on n2 ps -o ppid= -p "$guest")
}

up 2
steady job n1
job=$pid

send_out
for signal in HUP INT QUIT USR1 USR2; do on n1 kill "-$signal" "$(shepherd)"; done
if beats job && is_on n2; then ok "its shepherd ignores what is meant for the process"; else bad "a signal to its shepherd has disturbed it"; fi

says "why knows a guest by its pid on the host" 0 "a guest of n1 here: ask there, by godwit why $job" on n2 godwit why "$guest"
says "so does migrate" 0 "n1" on n2 godwit migrate "$guest" home
wait_for "and it is home" 60 is_on n1

for whom in guest agent; do
	for signal in TERM HUP; do
		send_out
		on n2 kill "-$signal" ${!whom}
		wait_for "SIG$signal to its $whom sends it home" 60 is_on n1
	done
done
logs "the host says why" n2 "guest $job of n1 is sent home: somebody here has sent SIGHUP"
let_end job

start big n1 "$python" -c 'import signal; memory = b"x" * (64 << 20); print(flush=True); signal.pause()'
job=$pid
wait_for "a big one begins" 60 test -s "$work/big/out"
send_out
on n1 godwit migrate "$job" n2 >/dev/null 2>&1 # answers when its memory is there
on n1 kill "$(shepherd)"
logs "after SIGTERM to its shepherd it runs while its memory comes" n1 "process $job: .* MB came before it stood still"
on n1 kill "$job"
result
