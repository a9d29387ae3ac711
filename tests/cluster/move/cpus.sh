#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A host whose CPU has more features than the home's hides them from its guests, or refuses them.
# Fault points have the hosts believe that a CPU lacks popcnt.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" cpus.sh

export GODWIT_FAULT_FILE=$work/faults
fault() { echo "$1" >"$work/faults.new"; mv "$work/faults.new" "$work/faults"; }
migrate() { on n1 godwit migrate "$pid" "$1"; }
unused() { on n2 sh -c "printf '[guests]\nunused-features = $1\n' >/run/godwit-state/godwit.conf; godwit node reload" >/dev/null; }
round=0
sees() { # NAME NODE FAULTS ANSWER
	fault "$3"
	migrate "$2" >"$work/said" 2>&1 || bad "$1: $(cat "$work/said")"
	on n1 kill -USR1 "$pid"
	wait_quietly 30 grep -q "^$((++round)):" "$work/job/out"
	is "$1" "$round: $4 $4 $4 $4 $4" "$(tail -n 1 "$work/job/out")"
	is "$1: it is still there" "$2" "$(place n1 "$pid")"
}

fault ""
up 3
expect_soon "all see each other" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'
start job n1 "$bin/../tests/lib/ask-cpu"
wait_for "it is ready" 30 grep -q ready "$work/job/out"

fault offer-lesser,offer-hide
says "a host that cannot hide a feature refuses" 3 "the CPU of n2 cannot hide instructions that n1 lacks (popcnt)" migrate n2
fault offer-lesser:error,offer-hide
is "doctor names such a host, and the feature" 2 \
	"$(on n1 godwit doctor | grep -c 'takes no process from this node: the CPU of n[23] cannot hide .*(popcnt)')"
unused popcnt
fault offer-hide,offer-lesser
is "but not one that does without it" "n3" "$(on n1 godwit doctor | sed -n 's/.*takes no process.* the CPU of \(n.\) .*/\1/p')"
sees "unless nobody uses it" n2 offer-lesser:error,offer-hide 1
sees "at home" n1 "" 1
sees "nor does it then matter that the host lacks it" n2 offer-cpu 1
sees "at home again" n1 "" 1
unused ""

if on n2 godwit doctor | grep -q 'the CPU can hide'; then
	sees "a host hides what home lacks" n2 offer-lesser 0
	sees "and so does the next" n3 offer-lesser:error 0
	sees "but not one that is like home" n2 "" 1
	sees "and once more" n3 offer-lesser 0
	sees "home has its own CPU" n1 "" 1
else
	echo "this CPU cannot hide its features, so that is skipped"
fi
on n1 kill "$pid"

# The loader of glibc has saved the registers on a CPU with more sets of them.
binds() { # NAME SETS FROM TO
	start "$2" n1 "$bin/../tests/lib/bind-slowly" "$2"
	wait_quietly 30 grep -q ready "$work/$2/out"
	[ "$3" = n1 ] || migrate "$3" >"$work/said" 2>&1 || bad "$1: $(cat "$work/said")"
	on n1 kill -USR1 "$pid"
	wait_quietly 30 grep -q saved "$work/$2/out"
	migrate "$4" >"$work/said" 2>&1 || bad "$1: $(cat "$work/said")"
	on n1 kill -USR1 "$pid"
	wait_quietly 30 grep -q 'it is' "$work/$2/out"
	is "$1" "it is restored, on $4" "$(tail -n 1 "$work/$2/out"), on $(place n1 "$pid")"
	on n1 kill "$pid"
}
if grep -qw xsavec /proc/cpuinfo && grep -qw avx /proc/cpuinfo; then
	fault guest-more-registers
	binds "home does without a set of the host" later n2 n1
	binds "a host does without home's MPX" mpx n1 n2
else
	echo "this CPU has no XSAVEC, so the moves while a function is bound are skipped"
fi
result
