#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 600
#
# Godwit brings no guest home that does not fit there. It goes to another node, or without a disk it stays: a drain then names it and fails, and a
# shutdown ends it. Another user's program at home survives all of that.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" no-room.sh

# shellcheck source=tests/lib/holders.sh
. "$(dirname "$0")/../../lib/holders.sh"

refusals() { grep -c "process $1 (python3) stays on" "$dir/n1/log"; }
refused_again() { [ "$(refusals "$1")" -gt "$2" ]; }

small_nodes 3
set_config n1 "[node]" "checkpoint-directory = /dev/shm"
order n3 block
hold bystander n1 -u nobody
holds bystander 160 # leaves room for one of the next two, with or without sanitizers

echo "# two guests that each fit alone"
guest one 110
one=$pid
guest two 110
two=$pid
says "the drain fails" 3 "MiB, but its home n1 has" on n2 godwit node drain --wait --timeout 5m
is "one of them has come" "n1 n2" "$({ place n1 "$one"; place n1 "$two"; } | sort | xargs)"
if [ "$(place n1 "$one")" = n2 ]; then big=one small=two pid=$one; else big=two small=one pid=$two; fi
has "the other is named" "godwit: 1 left on n2: guest $pid (python3) of n1: it needs 1" "$(sed 's/this node/n2/' "$work/said")"
has "its owner can read why" "stays on n2 instead of n1: it needs" "$(on n1 godwit log)"
lives bystander

echo "# whoever asks"
says "its owner" 3 "free memory there or name another node: it needs" on n1 godwit migrate "$pid" home
says "a drain from afar" 3 "guest $pid (python3) of n1: it needs" on n3 godwit node drain n2 --wait --timeout 5m
order n2 undrain
says "expel" 3 "guest $pid (python3) of n1: it needs" on n2 godwit node expel --wait --timeout 5m
order n2 unblock
says "the host does not leave" 3 "guest $pid (python3) of n1: it needs" on n2 godwit leave
says "home does not leave" 3 "process $pid (python3) on n2: it needs" on n1 godwit leave
says "a drain of home" 3 "process $pid (python3) on n2: it needs" on n1 godwit node drain --wait --timeout 5m
order n1 undrain
before=$(refusals "$pid")
signal_all n1 TERM godwit-shepherd
wait_for "SIGTERM to its shepherd is refused" 60 refused_again "$pid" "$before"
daemon=$(call n1 Status '{}' --print pid)
on n1 kill -STOP "$daemon"
signal_all n1 TERM godwit-shepherd
wait_for "also when no daemon answers" 60 grep -q "not said in time where process $pid has room" "$dir/n1/log"
on n1 kill -CONT "$daemon"
lives $big
is "it is still away" n2 "$(place n1 "$pid")"
lives bystander

echo "# another node has room"
order n3 unblock
open_for_guests n3
says "the drain succeeds" 0 "it can be switched off" on n2 godwit node drain --wait
is "the guest is there" n3 "$(place n1 "$pid")"
order n2 undrain
open_for_guests n2
signal_all n3 TERM godwit-agent
expect_soon "so it is when its agent sends it away" n1 Where "{\"pid\":$pid}" 'r["node"] == "n2"'
lives $big
order n3 block

echo "# home gets room"
says "the drain fails" 3 "it needs" on n2 godwit node drain --wait --timeout 5m
let_end $small
says "and then succeeds" 0 "it can be switched off" on n2 godwit node drain --wait
is "the guest is at home" n1 "$(place n1 "$pid")"
order n2 undrain

echo "# a guest that outgrows its host, and fits nowhere"
guest glutton 1
want glutton 500
wait_for "it ends" 120 test -s "$work/glutton/status"
is "by SIGKILL" 137 "$(cat "$work/glutton/status")"
lives bystander
lives $big

echo "# the host shuts down"
wrapper=("$python" -IS -c 'import os, pty, sys; sys.exit(128 + os.WTERMSIG(pty.spawn(sys.argv[1:])))')
guest last 150
says "the drain fails" 3 "guest $pid (python3) of n1: it needs" on n2 godwit node drain --timeout 2m
wait_for "its terminal is warned" 60 grep -q "is to leave n2, but has no place" "$work/last/out"
signal_all n2 TERM godwit-agent
wait_for "the guest is told to stay" 60 grep -q "process $pid remains on n2" "$dir/n1/log"
lives last
signal_all n2 KILL godwit-agent
wait_for "it is lost" 60 test -s "$work/last/status"
is "with a failure" 137 "$(cat "$work/last/status")"
wait_for "its terminal is told" 60 grep -q "was lost with n2" "$work/last/out"
expect_soon "and that is on record" n1 History '{}' "any(x['pid'] == $pid and x['event'] == 'lost' for x in r['events'])"

let_end $big
let_end bystander
result
