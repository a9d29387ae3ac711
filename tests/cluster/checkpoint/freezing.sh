#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 600
#
# Where no node has room, a process is frozen on disk. It goes on by itself when there is room again, and nobody is killed.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" freezing.sh
# shellcheck source=tests/lib/holders.sh
. "$(dirname "$0")/../../lib/holders.sh"

gets_to() { expect_soon "$1" n1 Where "{\"pid\":$pid}" "r['node'] == '$2' and r['state'] != 'moving'"; }

small_nodes 3
order n3 block
hold bystander n1 -u nobody
holds bystander 250

echo "# by hand"
guest job 20
says "it is frozen" 0 "n2 -> (disk)" on n1 godwit migrate "$pid" disk
godwit sandbox kill n1 daemon
godwit sandbox start n1 >/dev/null
expect_soon "a new daemon knows that" n1 Why "{\"pid\":$pid}" 'r["state"] == "frozen" and "by hand" in r["reasons"][0]["sentence"]'
has "ps says so" frozen "$(on n1 godwit ps)"
wait_for "it goes on when it is moved" 60 on n1 godwit migrate "$pid" n2
lives job

echo "# a drain"
holds job 170
says "it succeeds" 0 "it can be switched off" on n2 godwit node drain --wait
gets_to "the guest is frozen" "(disk)"
has "its owner can read why" "no node has room for it" "$(on n1 godwit log "$pid")"
order n3 unblock
gets_to "it goes on where there is room" n3
lives job

echo "# a shutdown"
signal_all n3 TERM godwit-agent
order n3 drain
gets_to "the guest is frozen" "(disk)"
order n2 undrain
gets_to "it goes on" n2

echo "# a drain of home"
says "it succeeds" 0 "it can be switched off" on n1 godwit node drain --wait
gets_to "the process is frozen" "(disk)"
order n1 undrain
gets_to "it goes on" n2

echo "# the guest of a dead host does not fit at home"
says "it has a checkpoint" 0 "is safe" on n1 godwit checkpoint "$pid"
signal_all n2 KILL godwit-agent
expect_soon "it goes back, and to a host" n1 History "{\"pid\":$pid}" \
	'[x["reason"] for x in r["events"][-2:]] == ["went-back", "thawed"] and r["events"][-1]["node"] == "n2"'
lives job

echo "# it outgrows its host"
want job 450
gets_to "it is frozen" "(disk)"
godwit sandbox memory n2 700M
gets_to "it goes on when the host has grown" n2
holds job 450
lives bystander
let_end job
let_end bystander

echo "# home is short of memory"
order n2 block
wrapper=(godwit run --home)
hold one n1
holds one 150
hold two n1
holds two 160
set_config n1 "[policy]" "usher-percent = 30"
gets_to "the larger one is frozen" "(disk)"
let_end one
gets_to "and goes on after the other" n1
let_end two
result
