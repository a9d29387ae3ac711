#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Between real daemons two guests find each other, `godwit why` and `godwit trace` show their channel.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" channels.sh

leads() { # WHAT PID CONDITION
	expect_soon "$1" n1 Why "{\"pid\":$2}" "any(c['type'] == 'tcp' and c['peer'].startswith('127.0.0.1:') and $3 for c in r.get('channels') or [])"
}
moves() { on n1 godwit migrate "$1" "$2" >/dev/null || bad "$1 does not move to $2"; }

up 3
cp "$lib/ranks.py" "$work"
start ranks n1 -u games godwit run --home --pin "$python" -IS "$work/ranks.py" "$work/ranks" 20000
wait_for "both have begun" 60 test -s "$work/ranks/second"
first=$pid second=$(cat "$work/ranks/second")

moves "$first" n2
start trace n1 godwit trace "$first"
leads "the bytes of one guest go by way of home" "$first" "not c.get('node')"
says "why says so" 0 "by way of home" on n1 godwit why "$first"
moves "$second" n3
leads "those of two go directly" "$first" "(c.get('node'), c.get('pid')) == ('n3', $second)"
leads "in both directions" "$second" "(c.get('node'), c.get('pid')) == ('n2', $first)"
wait_for "why says so" 60 sh -c "godwit sandbox on n1 godwit why $first | grep -q 'directly to process $second on n3'"
wait_for "and so does trace" 60 grep -q "channel [0-9]* (tcp) takes a short cut to process $second on n3" "$work/trace/out" "$work/trace/err"
on n1 kill "$pid"

moves "$second" n2
leads "two guests of one host find each other" "$first" "(c.get('node'), c.get('pid')) == ('n2', $second)"

on n3 ip route add blackhole 10.77.0.2 || bad "the way from n3 to n2 is not closed"
moves "$second" n3
leads "hosts that cannot reach each other go by way of home" "$first" "not c.get('node')"

: >"$work/ranks.want"
: >"$work/ranks/stop"
ended ranks
result
