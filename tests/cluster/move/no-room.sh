#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 600
#
# Godwit brings no guest home that does not fit there. It goes to another node, or stays: a drain then names it and fails, and a
# shutdown ends it. Another user's program at home survives all of that.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" no-room.sh

# Whenever the file "want" beside its output changes, it holds that many MiB and says so in the file "has".
holder='import os, sys, time
with open(sys.argv[1] + "/self", "w") as f: print(os.getpid(), file=f)
chunks, beat = [], os.open(sys.argv[1] + "/beat", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
while not os.path.exists(sys.argv[1] + "/stop"):
    with open(sys.argv[1] + "/want") as f: want = int(f.read())
    if want != len(chunks):
        del chunks[want:]
        while len(chunks) < want: chunks.append(bytes([len(chunks) % 251]) * (1 << 20))
        with open(sys.argv[1] + "/has", "w") as f: print(want, file=f)
    os.write(beat, b".")
    time.sleep(0.05)
sys.exit(any(c.count(i % 251) != len(c) for i, c in enumerate(chunks)))'
wrapper=()
want() { echo "$2" >"$work/$1/want.new" && mv "$work/$1/want.new" "$work/$1/want"; }
holds() { # NAME MIB
	want "$@"
	wait_quietly 60 grep -qx "$2" "$work/$1/has" || { bad "$1 does not get $2 MiB"; exit 1; }
}
hold() { # NAME NODE [-u USER]: starts one
	mkdir "$work/$1"
	: >"$work/$1.want"
	want "$1" 1
	start "$@" "${wrapper[@]}" "$python" -IS -c "$holder" "$work/$1"
	holds "$1" 1
	pid=$(cat "$work/$1/self")
}
guest() { # NAME MIB: one of n1 that gets its memory on n2
	hold "$1" n1
	wait_for "$1 goes to n2" 60 on n1 godwit migrate "$pid" n2
	on n1 godwit pin "$pid" >/dev/null
	holds "$@"
}
lives() { if beats "$1" && [ ! -e "$work/$1/status" ]; then ok "$1 lives"; else bad "$1 has ended or stands still"; fi; }
order() { on "$1" godwit node "$2" >/dev/null || bad "$2 on $1"; }
open_for_guests() { # NODE
	expect_soon "n1 sees room on $1" n1 Nodes '{}' \
		"any(x['name'] == '$1' and x['state'] == 'up' and not x['blocked'] and x['free'] > 250 << 20 for x in r['nodes'])"
}
# What a machine's init does to a program of that name.
signal_all() { # NODE SIGNAL NAME
	# shellcheck disable=SC2016 # expanded in the node
	on "$1" sh -c 'for p in /proc/[0-9]*; do [ "$(cat "$p/comm")" != "$2" ] || kill -"$1" "${p#/proc/}"; done' sh "$2" "$3" 2>/dev/null
}
refusals() { grep -c "process $1 (python3) stays on" "$dir/n1/log"; }
refused_again() { [ "$(refusals "$1")" -gt "$2" ]; }

export ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}quarantine_size_mb=1
up 3
godwit sandbox memory n1 400M || { echo "no-room.sh: no control group for memory here; skipped"; exit 77; }
godwit sandbox memory n2 400M
godwit sandbox memory n3 400M
expect_soon "the nodes are small" n1 Nodes '{}' 'sum(x["state"] == "up" and x["memory"] == 400 << 20 for x in r["nodes"]) == 3'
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
