#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Files that are used at random (tests/lib/random-io.c) give the same on hosts as at home: lent, written ahead, direct or temporary.

The program goes back to a host whenever it has come home. In half of the rounds it is also moved at random moments.

  random-io.py [--seed N]      GODWIT_ROUNDS=N (4; GODWIT_FULL=1: 400)
"""
import itertools
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../lib'))
import promises
import yard

ROUNDS = int(os.environ.get('GODWIT_ROUNDS', 400 if 'GODWIT_FULL' in os.environ else 4))
STEPS = 1500


def away(y, argv, rng, restless):
    """(exit code, output)"""
    p = promises.Program(argv, keep_running=True)
    y.ended.pop(p.pid, None)
    trips, due = 0, 0

    def keep_away(timeout):
        nonlocal trips, due
        y.pump(timeout)
        if promises.trips(y, p) > trips or (restless and time.monotonic() > due):
            trips, due = promises.trips(y, p), time.monotonic() + rng.random() / 4
            y.move(p.pid, rng.choice(promises.HOSTS))
    try:
        promises.wait_until('it is on a host', lambda: y.move(p.pid, 'h1')[0] == 0, 60, y.pump)
        return p.finish(keep_away)
    finally:
        p.close()


def one(y, rng, seed, direct, restless):
    argv = [f'{yard.BUILD}/tests/lib/random-io', str(seed), str(STEPS)]
    want = promises.unmoved(argv)
    assert want[0] == 0 and want[1].count(b'step') >= STEPS, f'it fails at home: {want[0]} {want[1][-200:]}'
    y.send(f'direct {direct}')
    got = away(y, argv, rng, restless)
    lines = want[1].decode().splitlines()
    for i, (ours, homes) in enumerate(itertools.zip_longest(got[1].decode().splitlines(), lines)):
        assert ours == homes, '\n'.join([f'"{ours}" instead of "{homes}"; exit code {got[0]}. Before that:', *lines[max(i - 8, 0):i], ''])


def run(argv):
    rng = promises.seed_of(argv)
    y = promises.start_yard()
    rounds = [(rng.randrange(1 << 30), ('no', 'yes')[i % 2], i % 4 > 1) for i in range(ROUNDS)]
    promises.each_case(y, [(f'random-io {r[0]} {STEPS}, direct = {r[1]}{", moved" * r[2]}', lambda r=r: one(y, rng, *r)) for r in rounds])


promises.main(run)
