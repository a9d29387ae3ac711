#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 900
#
# A program that fills twice the largest node's memory finishes on four nodes, and nobody else suffers.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" network-ram.sh
# shellcheck source=tests/lib/holders.sh
. "$(dirname "$0")/../../lib/holders.sh"

big='import ctypes, os, random, sys, time
piece = random.Random(1).randbytes(1 << 20)
while not os.path.exists(sys.argv[1] + "/away"): time.sleep(0.05)
chunks = [piece[i:] + piece[:i] for i in range(int(sys.argv[2]))]
def right(part): return all(c == piece[i:] + piece[:i] for i, c in enumerate(part))
with open(sys.argv[1] + "/has", "w") as f: print(len(chunks), file=f)
while not os.path.exists(sys.argv[1] + "/stop"):
    assert right(chunks[:len(chunks) // 10])
    if os.path.exists(sys.argv[1] + "/all"): assert right(chunks)
    if os.path.exists(sys.argv[1] + "/home"): ctypes.CDLL(None).mlockall(1)
    time.sleep(0.2)
print(right(chunks))'
spiller() { # NAME MIB
	start "$1" n1 -u games godwit run --spill "$python" -IS -c "$big" "$work/$1" "$2"
	echo True >"$work/$1.want"
	# Else it would race with its own move for the memory of so small a home.
	expect_soon "$1 leaves" n1 Where "{\"pid\":$pid}" 'r["state"] == "away"'
	: >"$work/$1/away"
	wait_for "$1 gets $2 MiB" 120 test -s "$work/$1/has"
}
store() { expect_soon "$1" n1 Why "{\"pid\":$pid}" "'spill' in r and (lambda s, at: $2)(r['spill'], {p['node']: p['bytes'] >> 20 for p in r['spill']['places']})"; }

export GODWIT_FAULT_FILE=$work/faults
: >"$work/faults"
small_nodes 4
for node in n2 n3 n4; do order $node block; done
expect_soon "no node takes guests" n1 Nodes '{}' "sum(x['blocked'] for x in r['nodes']) == 3"
says "then it is refused" 125 "only a guest can spill" on n1 godwit run --spill true
for node in n2 n3 n4; do order $node unblock; done
for node in n2 n3 n4; do open_for_guests $node; done
hold bystander n1 -u nobody
holds bystander 100
spiller job 800
host=$(place n1 "$pid")
store "home has pages first, and then both other nodes" "s['bytes'] > 400 << 20 and len(at) == 3 and at['n1'] > 100"
says "why shows that" 0 "blocks of 64 KiB travel each second. Its store has" on n1 godwit why "$pid"
: >"$work/job/all"
store "a sweep shows as traffic" "s['blocks_per_s'] > 10"
rm "$work/job/all"

other=$([ "$host" = n2 ] && echo n3 || echo n2)
says "a node with pages drains" 0 "it can be switched off" on "$other" godwit node drain --wait
store "others have them" "'$other' not in at and len(at) == 2"
order "$other" undrain
open_for_guests "$other"
says "its host drains" 0 "it can be switched off" on "$host" godwit node drain --wait
order "$host" undrain
says "it does not come home" 3 "do not fit at home" on n1 godwit migrate "$pid" home
: >"$work/job/stop"
wait_quietly 400 test -s "$work/job/status" # it reads all its memory once more, most of it by way of two other nodes
ended job
expect_soon "its keepers end with it" n1 Processes '{}' "not any(p['comm'] == 'spilled-pages' for p in r['processes'])"

echo "# a call that needs home"
spiller needy 500
echo shep-again >"$work/faults.new" && mv "$work/faults.new" "$work/faults"
: >"$work/needy/home"
wait_for "it ends" 120 test -s "$work/needy/status"
is "by SIGKILL" 137 "$(cat "$work/needy/status")"
wait_for "with a true sentence" 20 sh -c "godwit sandbox on n1 godwit log $pid | grep -q 'do not fit at home'"
let_end bystander
result
