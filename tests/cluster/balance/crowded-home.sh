#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A guest's calls wait for their turn at a crowded home's CPU. That is no reason to send it there.
# check: alone
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" crowded-home.sh

up 2 --cpus-per-node 1
# shellcheck disable=SC2016 # their own
start crowd n1 sh -c 'for i in $(seq 24); do perl -e "1 until -e qq($0/stop)" & done; wait' "$work/crowd"
: >"$work/crowd.want"
expect_soon "the host knows of the crowd" n2 Nodes '{}' "any(n['name'] == 'n1' and n['programs'] > 16 for n in r['nodes'])"

# It makes a call for each two milliseconds that it computes, for three seconds of CPU time.
start worker n1 godwit run --node n2 "$python" -IS -c 'import os, sys
for _ in range(1500):
    for _ in range(int(sys.argv[1])): pass
    os.getpriority(os.PRIO_PROCESS, 0)' "$("$python" -IS -c 'import timeit; print(int(2000 / min(timeit.repeat("for _ in range(1000000): pass", number=1))))')"
: >"$work/worker.want"
ended worker
is "it has never come home" 0 "$(on n1 godwit log | grep -c "came home")"
says "it has ended on its host" 0 "ended on n2" on n1 godwit log

touch "$work/crowd/stop"
ended crowd
result
