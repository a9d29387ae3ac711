#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Processes by the thousand that begin on other nodes, fork and execute there, are moved on and come home: each ends with its own
# exit code and output, and what serves them is as large afterwards as it was in the middle, on all nodes.
# check: timeout 900
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" move-storm.sh
# shellcheck source=tests/lib/growth.sh
. "$lib/growth.sh" n1 n2 n3

begun=100 moved=40 # each half, in three rows at once
[ -z "${GODWIT_FULL:-}" ] || begun=3000 moved=600
[ -n "${GODWIT_FULL:-}" ] || GROWTH=$((GROWTH / 2)) # a leak of 2 KB for each process shows

# ROW COUNT: processes that begin away, have a child there, and execute another program; prints what is wrong
cat >"$work/begin.py" <<'END'
import select, subprocess, sys, time
node = f'n{int(sys.argv[1]) % 2 + 2}'
job = 'read -r x; (exit 7); echo $?; exec sh -c "echo $1; exit $1"'
for i in range(int(sys.argv[2])):
    p = subprocess.Popen(['godwit', 'run', '--node', node, 'sh', '-c', job, 'sh', str(i % 120)], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    end = time.monotonic() + 60
    while select.select([p.stdout], [], [], 0.04)[0] or subprocess.run(['godwit', 'where', str(p.pid)], capture_output=True, text=True).stdout.strip() != node:
        assert time.monotonic() < end, f'{i} does not go to {node}'
    out = p.communicate(b'\n')[0]
    if p.returncode != i % 120 or out != b'7\n%d\n' % (i % 120):
        print(f'{i}: {p.returncode} {out}')
END
# COUNT: processes that begin here and are moved twice and home while they compute
cat >"$work/move.py" <<'END'
import os, subprocess, sys
job = '''import hashlib, select
memory = bytearray(6 << 20)
while True:
    for i in range(500): h = hashlib.sha256(b'godwit' + memory[i * 4096:i * 4096 + 8])
    if select.select([0], [], [], 0)[0]: break
print(h.hexdigest(), len(memory))'''
want = None
for i in range(int(sys.argv[1])):
    p = subprocess.Popen([sys.executable, '-c', job], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    for to in ('n2', 'n3', 'home'):
        said = subprocess.run(['godwit', 'migrate', str(p.pid), to], capture_output=True, text=True)
        if said.returncode and 'already' not in said.stderr:  # the cluster had the same idea
            print(f'{i}, to {to}: {said.stderr}')
    out = p.communicate(b'.')[0]
    want = want or out
    if p.returncode or out != want:
        print(f'{i}: {p.returncode} {out}')
END

# half NAME: all prints are empty when all ended as they should
half() {
	for row in 1 2; do
		on n1 "$python" "$work/begin.py" $row $((begun / 2)) >"$work/row$row" 2>&1 &
	done
	on n1 "$python" "$work/move.py" "$moved" >"$work/row3" 2>&1
	wait
	is "$1: $begun begun away, $moved moved" "" "$(head -n 5 "$work"/row[123] | grep -v -e '^==>' -e '^$')"
}

up 3
expect_soon "all see each other" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'
# The history is kept in memory up to its size, which the first half is to fill.
on n1 sh -c 'printf "[history]\nsize = 32K\n" >/run/godwit-state/godwit.conf && godwit node reload' >/dev/null || bad "n1 does not take its configuration"
half_and_half half "n1 godwitd" "n1 godwit-shepherd" "n2 godwitd" "n2 godwit-agent" "n3 godwit-agent"
result
