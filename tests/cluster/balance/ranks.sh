#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The balancer parts ranks that compute for long between their messages, and leaves those together that would lose apart.
# It also gives up on a process that keeps coming home for its shared memory.
# check: alone
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" ranks.sh

begin() { # NAME PROGRAM ARGUMENT
	start "$1" n1 -u games godwit run --home "$python" -IS "$work/$2" "$work/$1" "$3"
	: >"$work/$1.want"
}
end() {
	: >"$work/$1/stop"
	ended "$1"
}
all_are_kept() { # WHAT CONDITION
	expect_soon "$1" n1 Processes '{}' "[p['node'] == 'n1' and $2 for p in r['processes'] if p['comm'] == 'python3'] == [True] * 2"
}

up 2 --cpus-per-node 1
cp "$lib/ranks.py" "$work"
cat >"$work/copies.py" <<'END'
import mmap, os, sys
memory = mmap.mmap(-1, int(sys.argv[2]))
first = os.fork()
while not os.path.exists(sys.argv[1] + '/stop'):
    memory[:], sum(range(100000))
if first: os.wait()
END

begin long ranks.py 2000000
expect_soon "ranks with long steps are parted, and stay so" n1 Processes '{}' \
	"any(p['node'] == 'n2' and p['there_s'] >= 5 for p in r['processes'])"
end long

begin short ranks.py 0
all_are_kept "ranks that only talk end up together" "p['cpu_us'] > 2000000 and p['why_there']['reason'] in ('no-better', 'io-bound')"
end short

begin copies copies.py 1048576
all_are_kept "processes that use much shared memory stay at home" "p['why_there']['reason'] == 'shared-memory'"
end copies
result
