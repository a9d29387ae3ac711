#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A program outgrows every node as soon as it is on a host, behind a network that takes seconds for its memory. It is not lost.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" slow-arrival.sh
# shellcheck source=tests/lib/holders.sh
. "$(dirname "$0")/../../lib/holders.sh"

holder=${holder/'bytes([len(chunks) % 251]) * (1 << 20)'/'os.urandom(1 << 20)'} # which the link cannot compress

outgrows() { # NAME [OPTION...] of godwit run
	open_for_guests n2
	wrapper=(godwit run --node n2 "${@:2}")
	hold "$1" n1 -u games
	expect_soon "$1 has left" n1 Where "{\"pid\":$pid}" 'r["node"] == "n2" and r["state"] == "away"'
	on n1 godwit pin "$pid" >/dev/null
	says "it comes home" 0 "$pid" on n1 godwit migrate "$pid" home
	holds "$1" 150
	says "it leaves with its memory" 0 "$pid" on n1 godwit migrate "$pid" n2
	want "$1" "$(node_mib 420)"
}

small_nodes 2 --network 200Mbit,1ms
outgrows spiller --spill
holds spiller "$(node_mib 420)"
expect_soon "it spills" n1 Why "{\"pid\":$pid}" "'spill' in r"
lives spiller
on n1 kill -KILL "$pid"

outgrows other
expect_soon "it is frozen on disk" n1 Processes '{}' "any(x['pid'] == $pid and x['reason'] == 'on-disk' for x in r['processes'])"
on n1 kill -KILL "$pid"
result
