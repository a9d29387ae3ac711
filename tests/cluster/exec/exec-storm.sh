#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit exec by the thousand: each command ends with its own exit code, and what serves them is as large afterwards as it was in
# the middle, on both nodes. A user who floods the link between two nodes keeps no other from using them.
# check: timeout 650
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" exec-storm.sh
# shellcheck source=tests/lib/growth.sh
. "$lib/growth.sh" n1 n2

row=400 once=50 streams=8 # each half: commands in a row, then at once
[ -z "${GODWIT_FULL:-}" ] || row=5000 once=200 streams=30
mkdir "$work/shared" && chmod 777 "$work/shared"
cd "$work/shared" || exit 1
g() { timeout 3000 godwit sandbox on -u games n1 "$@"; }

# half NAME: both prints are empty when all ended as they should
half() {
	# shellcheck disable=SC2016 # expanded there
	{
		is "$1: $row in a row, each with its exit code" "" "$(g sh -c 'i=0; while [ $i -lt $1 ]; do
			godwit exec --node n2 sh -c "exit $((i % 120))"
			code=$?
			[ $code = $((i % 120)) ] || echo "$i: $code"
			i=$((i + 1))
		done' sh $row 2>&1 | head -n 5)"
		is "$1: $once at once" "$(seq $once | sed 's/.*/& &/')" \
			"$(g sh -c 'for i in $(seq $1); do { godwit exec --node n2 sh -c "exit $i"; echo "$i $?"; } & done; wait' sh $once 2>&1 | sort -n)"
	}
}

up 2
expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
half_and_half half "n2 godwitd" "n2 godwit-launcher" "n2 godwit-executor"

echo "# a flood"
# shellcheck disable=SC2016 # expanded there
start flood n1 -u games sh -c 'for i in $(seq $1); do
	while [ ! -e stop ]; do godwit exec --node n2 head -c 100000000 /dev/zero | wc -c >>sizes; done &
done; wait' sh $streams
wait_for "it has begun" 60 test -s sizes
# shellcheck disable=SC2016 # expanded there
is "another user's commands get through, each within 10 s" 20 \
	"$(timeout 300 godwit sandbox on -u man n1 sh -c 'for i in $(seq 20); do timeout 10 godwit exec --node n2 uname -n; done' 2>&1 | grep -c '^n2$')"
is "the flood goes on meanwhile" "" "$(cat "$work/flood/status" 2>/dev/null)"
: >stop
wait_quietly 120 test -s "$work/flood/status" || bad "the flood does not end"
is "without an error" "" "$(head -n 3 "$work/flood/err")"
is "and nothing of it is lost" 100000000 "$(sort -u sizes)"
result
