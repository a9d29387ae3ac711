#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit top says what confines a process also when the balancer has no cause to try it, and whose each process is.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" top-truth.sh

up 2
on n2 godwit node block >/dev/null
start shares n1 -u games godwit run --home "$python" -c 'import mmap, os, signal
m = mmap.mmap(-1, 4096)
if not os.fork(): signal.pause()
m.madvise(mmap.MADV_DONTFORK)  # or the memory would stay at home, and let it go
while True: m[0] = 1'
shown() { on n1 godwit top --once --all | grep -E "$1"; }
wait_for "it shares memory" 60 shown "^ *$pid +games +n1 +n1 .* shares memory "
says "all processes have a user column" 0 "PID  USER" shown PID
is "one's own have none" "" "$(on -u games n1 godwit top --once | grep USER)"
result
