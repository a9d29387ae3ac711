#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Joins that go wrong or meet each other, and nodes that were away while the membership changed.
# check: timeout 450
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" latecomers.sh

token() { on "$1" godwit token 2>/dev/null; }
# shellcheck disable=SC2329 # called by wait_for
shows() { on "$1" godwit nodes 2>&1 | grep -q "$2"; }
# shellcheck disable=SC2329
lacks() { on "$1" godwit nodes >"$work/nodes" 2>&1 && ! grep -q "$2" "$work/nodes"; }
# shellcheck disable=SC2329
is_turned_away() { on "$1" godwit node meet "$2" 2>&1 | grep -q "$3"; }

up --bare 4
on n1 godwit init >/dev/null
echo "# a mistake leaves the token whole"
t=$(token n1)
says "a port that cannot be opened" 1 "port 80 cannot be opened" on n2 godwit join --port 80 "$t"
says "then it joins" 0 "n2" on n2 godwit join --port 7200 "$t"
address=$(on n2 godwit node address | cut -d' ' -f1)
says "and is met at its port" 0 "n2 is at $address port 7200" on n1 godwit node meet "$address:7200"

echo "# a node is off while another one leaves"
on n3 godwit join "$(token n1)" >/dev/null
on n4 godwit join "$(token n1)" >/dev/null
wait_for "it knows that one" 30 shows n3 '^n4 '
wait_for "and has noted it" 30 grep -q '"n4"' "$dir/n3/state/peers.json"
godwit sandbox kill n3 all >/dev/null
on n4 godwit leave >/dev/null
godwit sandbox start n3 >/dev/null
wait_for "it lists that no more" 30 lacks n3 '^n4 '

echo "# a node is removed while its process is away"
wait_for "it knows its host" 30 shows n2 '^n1 '
start away n2 godwit run --patience 1h perl -e 'select undef, undef, undef, 0.1 while 1'
wait_for "the process leaves" 30 on n2 godwit migrate "$pid" n1
godwit sandbox net cut n2 >/dev/null
on n1 godwit node forget n2 >/dev/null
godwit sandbox net heal n2 >/dev/null
wait_for "it learns that the process is lost" 60 test -s "$work/away/status"
says "and can leave" 0 "" on n2 godwit leave

echo "# the only node that knows a newcomer leaves"
wait_for "the other one knows of the removal" 30 grep -q '"state": 4' "$dir/n3/state/members.json"
address=$(on n3 godwit node address | cut -d' ' -f1)
godwit sandbox kill n3 all >/dev/null
on n4 godwit join "$(token n1)" >/dev/null
on n1 godwit leave >/dev/null
godwit sandbox start n3 >/dev/null
wait_for "the newcomer is not told that it was removed" 30 is_turned_away n4 "$address" "has not heard that this node has joined"

echo "# a member whose daemon has another name as an option"
says "it joins" 0 "other" on n2 godwit join --name other "$(token n4)"
godwit sandbox kill n2 all >/dev/null
godwit sandbox start n2 >/dev/null
wait_for "and keeps its name after a restart" 30 shows n2 '^other '
result
