#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A sandbox on arm64: real programs give equal output over 20 moves, commands and files work, and what is not ported confines.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../lib/lib.sh" cluster.sh "${1-}"

# move_about NAME [COMMAND...]: 20 moves of $pid, with the command before each
move_about() {
	local name=$1 places=(n2 n3 home n3) i
	shift
	for ((i = 0; i < 20; i++)); do
		"$@"
		on n1 godwit migrate "$pid" "${places[i % 4]}" >"$work/said" 2>&1 || { bad "move $i of $name: $(cat "$work/said")"; return; }
	done
	ok "$name has moved 20 times"
}

up 3
expect_soon "all see each other" n1 Nodes '{}' '[(x["state"], x["kind"]) for x in r["nodes"]] == [("up", "arm64")] * 3'

seq 60000 >"$work/part"
xz=(xz -T2 -1 --block-size=100000)
for _ in {1..20}; do cat "$work/part"; done | "${xz[@]}" >"$work/xz.want"
mkfifo "$work/parts"
start xz n1 godwit run --home --pin "${xz[@]}" -c "$work/parts"
exec 8>"$work/parts"
feed() { cat "$work/part" >&8; }
move_about xz feed
exec 8>&-
ended xz

steady python n1
move_about python beats python
let_end python

is "a command runs on another node" n2 "$(cd / && on -u games n1 godwit exec --node n2 uname -n 2>&1)"
is "its files can be read" "$(cksum <"$work/part")" "$(on -u games n1 cat "/run/mfs/n2$work/part" 2>&1 | cksum)"

start tagged n1 "$python" -c 'import ctypes, signal
assert ctypes.CDLL(None).prctl(55, 1, 0, 0, 0) == 0  # PR_SET_TAGGED_ADDR_CTRL
print("tagged", flush=True)
signal.pause()'
wait_for "a process turns tagged addresses on" 60 test -s "$work/tagged/out"
has "and stays at home" "it uses tagged addresses" "$(on n1 godwit migrate "$pid" n2 2>&1)"
is "unharmed" 0 "$(on n1 kill "$pid"; echo $?)"
result
