#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# check: alone
#
# On two busy nodes, a guest that reads much changes places with a process that only computes at its home.
# Home judges a guest by the CPU time that it gets, which other tests would take.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" exchange.sh

# Reads some 100 MB a second until it is told to end. Then it says whether it has got all that lies before its position.
# The clock sets its pace: one that reads as fast as the link carries waits for it, and comes home for that reason.
reads='import os, sys, time
f, n = os.open(sys.argv[1], os.O_RDONLY), 0
while not os.path.exists(sys.argv[2]):
    for _ in range(500):
        n += len(os.read(f, 65536))
        until = time.monotonic() + 0.0006
        while time.monotonic() < until: pass
print("all" if n == os.lseek(f, 0, 1) else n)'
truncate -s 100G "$work/data"
moves() { echo "[x['why'] for x in r['events'] if x['pid'] == $1 and x['event'] in ('moved', 'home')]"; }

up 2
expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
start counter n1 godwit run --pin perl -e '1 while 1'
counter=$pid
expect_soon "home is busy" n1 Status '{}' 'r["load"] > 0.5'
start reader n1 godwit run "$python" -IS -c "$reads" "$work/data" "$work/end"
reader=$pid
expect_soon "the reader leaves, as nothing else may" n1 Where "{\"pid\":$reader}" 'r["node"] == "n2"'
on n1 godwit unpin "$counter" >/dev/null

expect_soon "the other takes its place" n1 History '{}' "$(moves "$counter") == ['it changes places with a process that reads or writes much']"
expect_soon "the reader comes home" n1 History '{}' "'another process has taken its place' in $(moves "$reader")[-1]"
is "they have changed places" "n2 n1" "$(place n1 "$counter") $(place n1 "$reader")"
: >"$work/end"
wait_quietly 60 test -s "$work/reader/status" || bad "the reader does not end"
is "it has read on" all "$(cat "$work/reader/out")"
on n1 kill "$counter"
result
