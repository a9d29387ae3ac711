#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The daemon has no private key, and can get none. Root renews a node's key while processes are away.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" keys.sh

state=/run/godwit-state
keys_in() { on "$1" sh -c '"$0" -IS "$1" "$(pgrep -nx "$2")" "$3/ca.key" "$3/node.key"' "$python" "$lib/find-keys.py" "$2" $state; }
all_up() { expect_soon "$1" "$2" Nodes '{}' "sum(x['state'] == 'up' for x in r['nodes']) == $3"; }
restart() {
	local old
	old=$(on "$1" pgrep -x godwitd)
	godwit sandbox kill "$1" daemon
	expect_soon "$1 has a new daemon" "$1" Status '{}' "r['pid'] != $old"
}
key_of() { on "$1" cat $state/node.key; }
reaches() { wait_for "$1" 30 on "$2" godwit migrate "$pid" "$3" && on "$2" godwit migrate "$pid" home >/dev/null; }

up 3
daemon=$(on n1 sh -c 'ps -o user= -p "$(pgrep -x godwitd)"')
echo "# after two nodes have joined"
for node in n1 n2; do
	is "godwit-keys of $node has both keys" "ca.key node.key" "$(keys_in $node godwit-keys)"
	is "its godwitd has none" "" "$(keys_in $node godwitd)"
done
says "the daemon's user cannot read the cluster's key" 1 "Permission denied" on -u "$daemon" n1 cat $state/ca.key
says "nor the node's" 1 "Permission denied" on -u "$daemon" n1 cat $state/node.key
says "nor get a token" 1 "only root" on -u "$daemon" n1 sh -c 'godwit token 2>&1 || exit 1'

echo "# keys that an older version has left to the daemon's user"
before=$(key_of n2)
on n2 chown "$daemon" $state/ca.key $state/node.key
restart n2
all_up "n2 is a member as before" n1 3
is "they are root's" "root 600 root 600" "$(on n2 stat -c '%U %a' $state/ca.key $state/node.key | xargs)"
is "and unchanged" "$before" "$(key_of n2)"

echo "# a new key"
steady out n1
on n1 godwit migrate "$pid" n2 >/dev/null && on n1 godwit pin "$pid" >/dev/null
out=$pid
steady in n2
on n2 godwit migrate "$pid" n1 >/dev/null && on n2 godwit pin "$pid" >/dev/null
in=$pid
steady probe n3
on n2 sh -c 'cp -p $0/node.key $0/node.crt "$1"' $state "$work"
says "a user may not renew it" 1 "only root" on -u games n2 sh -c 'godwit node renew-key 2>&1 || exit 1'
says "root may" 0 "n2 has a new key" on n2 godwit node renew-key
if [ "$(key_of n2)" != "$before" ]; then ok "it is another"; else bad "the key is the same"; fi
is "which the daemon has not seen" "" "$(keys_in n2 godwitd)"
reaches "n2 takes guests with it" n3 n2
is "its guest has stayed" n2 "$(place n1 "$out")"
is "its own process is still away" n1 "$(place n2 "$in")"

echo "# the same where the list of members decides"
on n1 godwit node forget n3 >/dev/null
: >"$work/probe/stop"
wait_for "n2 has heard of it" 30 on n2 grep -q '"state": 4' $state/members.json
says "it is renewed again" 0 "n2 has a new key" on n2 godwit node renew-key
restart n2
all_up "and n2 is let in after a restart" n2 2
godwit sandbox net cut n1
before=$(key_of n2)
says "alone, it would shut itself out" 1 "no other member has heard" on n2 sh -c 'godwit node renew-key 2>&1 || exit 1'
is "so the key stays" "$before" "$(key_of n2)"
godwit sandbox net heal n1
all_up "and still counts" n2 2
wait_for "the guest comes home" 60 on n1 godwit migrate "$out" home
wait_for "so does the other" 60 on n2 godwit migrate "$in" home
let_end out
let_end in

echo "# a crash between the two files of a renewal"
on n2 sh -c 'mv $0/node.crt $0/node.crt.next && cp "$1/node.crt" $0' $state "$work"
restart n2
all_up "the next daemon completes it" n2 2

echo "# godwit-keys dies"
on n2 pkill -KILL -x godwit-keys
logs "the daemon ends with it" n2 "godwit-keys has ended"
wait_for "and the next one has its own" 30 on n2 pgrep -x godwit-keys

echo "# a thief has the first key"
on n2 cp "$work/node.key" "$work/node.crt" $state
restart n2
logs "he is turned away" n2 "says that this node was removed"
result
