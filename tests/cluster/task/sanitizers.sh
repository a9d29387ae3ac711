#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A guest comes home to make a child that traces it, and that child finds no thread still traced by the shepherd.
# sparse.py has the vast mappings of sanitizers.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" sanitizers.sh

up 2
expect_soon "they see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
start job n1 "$bin/../tests/lib/traced-by-child"
wait_for "it is ready" 30 grep -q ready "$work/job/out"
for round in 1 2 3; do
	on n1 godwit migrate "$pid" n2 >"$work/said" 2>&1 || bad "it does not move: $(cat "$work/said")"
	on n1 kill -USR1 "$pid"
	wait_quietly 30 grep -q "^$round:" "$work/job/out"
	is "its child attaches to all its threads" "$round: 200 of 200" "$(tail -n 1 "$work/job/out")"
done
on n1 kill "$pid"
result
