#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# On a slow network, memory, the output of commands and the files of /mfs travel compressed, unless either node says no.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" compression.sh

mib=12
job='import os, signal, sys, zlib
memory = open(sys.argv[1], "rb").read()
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
while True: print(zlib.crc32(memory), flush=True); signal.sigwait([signal.SIGUSR1])'

sent() { on "$1" awk '/eth0/ { print $10 }' /proc/net/dev; }

# travels NAME compressed|plain FROM COMMAND...
travels() {
	local name=$1 want=$2 from=$3 before bytes got=plain
	shift 3
	before=$(sent "$from")
	"$@" || bad "$name fails"
	bytes=$(($(sent "$from") - before))
	[ $bytes -lt $((mib << 20)) ] && got=compressed
	is "$name, $bytes bytes" "$want" $got
}
# shellcheck disable=SC2317,SC2329 # called by travels
{
	has_lines() { [ "$(wc -l <"$work/job/out")" = "$1" ]; }
	move() {
		local lines
		lines=$(wc -l <"$work/job/out")
		on n1 godwit migrate "$pid" "$1" >/dev/null && on n1 kill -USR1 "$pid" && wait_quietly 60 has_lines $((lines + 1))
	}
	prints_text() { on -u games n1 "$@" | cmp - "$work/text"; }
}

"$python" -c 'import sys; sys.stdout.writelines(f"{i:31}\n" for i in range(int(sys.argv[1]) << 15))' $mib >"$work/text"
up 2
expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
for node in n1 n2; do
	on $node tc qdisc add dev eth0 root tbf rate 100mbit burst 32k latency 20ms || bad "the network is not slowed"
done
start job n1 -u games "$python" -IS -c "$job" "$work/text"
wait_for "it has its memory" 60 has_lines 1
travels "memory that leaves" compressed n1 move n2
logs "home's log says so" n1 "link of process $pid to n2 compresses"
travels "memory that comes home" compressed n2 move home
travels "a command's output" compressed n2 prints_text godwit exec --node n2 cat "$work/text"
if [ -e /dev/fuse ]; then
	travels "a file of /mfs" compressed n2 prints_text cat "/run/mfs/n2$work/text"
else
	echo "a file of /mfs is skipped: there is no /dev/fuse"
fi

set_config n2 "[node]" "compress = no"
travels "to a host that says no" plain n1 move n2
travels "from it" plain n2 move home
set_config n2 "[node]" "compress = yes"
set_config n1 "[node]" "compress = no"
travels "from a home that says no" plain n1 move n2
is "the memory is always the same" 1 "$(sort -u "$work/job/out" | wc -l)"
on n1 kill "$pid"
result
