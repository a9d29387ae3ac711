#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Both daemons learn from a move that their link is slow. tests/unit/policy/test_rules.c has what follows from that.
set -u
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh" slow-link.sh

up 2
expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
on n1 tc qdisc add dev eth0 root tbf rate 50mbit burst 32k latency 20ms || bad "the network is not slowed"
start job n1 -u games "$python" -IS -uc 'import os, signal; memory = os.urandom(16 << 20); print("ready"); signal.pause()'
wait_for "it has its memory" 60 grep -q ready "$work/job/out"
on n1 godwit migrate "$pid" n2 || bad "it does not move"
logs "home has measured" n1 'here and n2 at only [1-9] MiB/s'
logs "and so has the host" n2 'here and n1 at only [1-9] MiB/s'
on n1 kill "$pid"
result
