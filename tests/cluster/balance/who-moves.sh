#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What users and administrators say about who moves holds on every way of moving: at a program's start, after it has changed its
# user, on a host, and after a restart of the daemon.
# check: timeout 400
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" who-moves.sh

spin=(sh -c 'while :; do :; done')
configure() { on "$1" sh -c 'printf "[node]\nspeed = 10000\n$1\n" >/run/godwit-state/godwit.conf && godwit node reload >/dev/null' sh "$2"; }
nodes() {
	up "$1" --cpus-per-node 0.2
	for node in $(seq "$1"); do configure "n$node" ''; done
	expect_soon "all see each other" n1 Nodes '{}' "len(r['nodes']) == $1 and all(x['state'] == 'up' for x in r['nodes'])"
}
jobs_=()
job() { start "job${#jobs_[@]}" n1 "$@"; jobs_+=("$pid"); }
has_computed() { expect_soon "$1 has computed" n1 Processes '{}' "any(x['pid'] == $1 and x['cpu_us'] > 3e5 for x in r['processes'])"; }
end_jobs() { on n1 kill "${jobs_[@]}"; }

told_to_stay() {
	nodes 2
	on n1 godwit node stay >/dev/null
	for _ in 1 2 3; do job -u games godwit run "${spin[@]}"; done
	for pid in "${jobs_[@]}"; do has_computed "$pid"; done
	is "a node that keeps its processes keeps new ones" "" "$(on n1 godwit log | grep moved)"
	end_jobs
}
aside told_to_stay

barred_user() {
	nodes 2
	configure n2 '[guests]\nusers = * !root'
	for _ in 1 2; do job godwit run "${spin[@]}"; done
	for pid in "${jobs_[@]}"; do has_computed "$pid"; done
	for _ in 1 2; do job -u games godwit run --home "${spin[@]}"; done
	expect_soon "one user's refusal keeps no other away" n1 Processes '{}' "any(x['user'] == 'games' and x['node'] == 'n2' for x in r['processes'])"
	on n1 kill "${jobs_[@]:2}"
	jobs_=("${jobs_[@]:0:2}")
	configure n2 ''
	expect_soon "a bar can be lifted" n1 Processes '{}' "any(x['user'] == 'root' and x['node'] == 'n2' for x in r['processes'])"
	end_jobs
}
aside barred_user

expel_goes_on() {
	nodes 2
	job -u games godwit run --node n2 sleep 1000
	expect_soon "there is a guest" n1 Where "{\"pid\":$pid}" "r['state'] == 'away'"
	on n1 pkill -STOP -x godwitd
	on n2 godwit node expel >/dev/null
	godwit sandbox kill n2 daemon
	godwit sandbox kill n1 daemon
	expect_soon "the next daemon expels it" n2 Processes '{}' "r['processes'] == []"
	end_jobs
}
aside expel_goes_on

nodes 2
configure n2 '[guests]\nusers = * !games'
job godwit run --node n2 setpriv --reuid games --regid games --clear-groups sleep 1000
logs "the host judges the user that a process has become" n1 "takes no guests of user games"
expect "which is shown" n1 Processes '{}' "[x['user'] for x in r['processes'] if x['pid'] == $pid] == ['games']"
configure n2 ''

start parent n1 -u games setsid -w godwit run --home sh -c 'p=$(sh -c "sleep 1000 >/dev/null & echo \$!"); godwit pin $p; echo $p; exec sleep 1000'
jobs_+=("$pid")
wait_for "an orphan is pinned" 30 test -s "$work/parent/out"
orphan=$(tail -n 1 "$work/parent/out")
jobs_+=("$orphan")
expect_soon "it joins the family" n1 Processes '{}' "any(x['pid'] == $orphan and x['family'] for x in r['processes'])"
expect "and stays pinned" n1 Processes '{}' "any(x['pid'] == $orphan and x['pinned'] for x in r['processes'])"

configure n1 '[programs]\nstay = sleep'
job -u games godwit run sleep 1000
wait_for "a listed program moves by hand" 30 on n1 godwit migrate "$pid" n2
expect_soon "and its host leaves it alone" n2 Processes '{}' "[x['pinned'] for x in r['processes']] == [True]"
end_jobs
result
