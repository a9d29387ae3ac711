#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# `godwit auto`: what computes moves, whoever has started it; shells, servers and sleepers stay, and so do the processes of others.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" auto.sh

g() { on -u games n1 "$@" </dev/null; }
computes='import os, sys
while not os.path.exists(sys.argv[1] + "/stop"): sum(range(2000000))
print("ends")'
job() { echo ends >"$work/$1.want" && start "$1" n1 -u "$2" "$python" -IS -c "$computes" "$work/$1"; }
row() { echo "[p for p in r['processes'] if p['pid'] == $1][0]"; }
stays() { expect "$1" n1 Processes '{"all":true}' "$(row "$2")['family'] == 0 and $(row "$2")['reason'] == '$3'"; }
configure() { on n1 sh -c 'printf "[programs]\nauto = $1\n" >/run/godwit-state/godwit.conf; godwit node reload' sh "$1" >/dev/null; }

up 2 --cpus-per-node 0.2
expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
says "it is off at first" 0 "off, by this node's setting" g godwit auto
says "a word that it does not know" 2 "say on, off or default" g godwit auto yes
says "it is turned on" 0 "on, by your choice" g godwit auto on

# These begin first, so they have been judged when the job has.
start shell n1 -u games sh -c 'while :; do :; done'
shell=$pid
start copy n1 -u games dd if=/dev/zero of=/dev/null bs=1M
copy=$pid
start sleeper n1 -u games sleep 1000
sleeper=$pid
job other nobody
other=$pid
job job games
expect_soon "a job moves" n1 Where "{\"pid\":$pid}" 'r["node"] == "n2"'
stays "a shell stays, although it computes" "$shell" resident
stays "so does what keeps the kernel busy" "$copy" not-computing
stays "and a sleeper" "$sleeper" not-computing
stays "and the job of another user" "$other" not-family

godwit sandbox kill n1 daemon
expect_soon "a new daemon knows the job" n1 Processes '{}' "any(p['pid'] == $pid == p['family'] and p['node'] == 'n2' for p in r['processes'])"
says "and the choice" 0 "on, by your choice" g godwit auto
says "it is turned off" 0 "off, by your choice" g godwit auto off
expect_soon "the job comes home for good" n1 Processes '{"all":true}' "$(row "$pid")['node'] == 'n1' and $(row "$pid")['family'] == 0"
on n1 kill "$shell" "$copy" "$sleeper"
let_end job
let_end other

echo "# the administrator's setting"
printf 'UID_MIN 5\n' >"$work/login.defs" # games counts as a person
on n1 mount --bind "$work/login.defs" /etc/login.defs
configure '* !man'
says "a user's choice outranks it" 0 "off, by your choice" g godwit auto
says "until it is taken back" 0 "on, by this node's setting" g godwit auto default
says "who is excluded is not covered" 0 "off, by this" on -u man n1 godwit auto
says "nor is a system account" 0 "off, by this" on -u daemon n1 godwit auto
configure @games
says "a group's member is" 0 "on, by this" g godwit auto
job named games
expect_soon "and its job is taken" n1 Processes '{}' "any(p['pid'] == $pid == p['family'] for p in r['processes'])"
let_end named
start pinned n1 -u games sh -c 'godwit pin $$; "$@"; true' sh "$python" -IS -c "$computes" "$work/pinned"
expect_soon "the child of a pinned shell is pinned" n1 Processes '{}' "any(p['family'] and p['pinned'] and p['pid'] != $pid for p in r['processes'])"
: >"$work/pinned/stop"
result
