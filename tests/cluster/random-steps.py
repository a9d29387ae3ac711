#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Programs that take random steps give the same on hosts as at home: with files that are lent, written ahead, direct or temporary
(tests/lib/random-io.c), and with signals, masks and ids (random-signals.c).

A program goes back to a host whenever it has come home. In half of the rounds it is also moved at random moments.

  random-steps.py [--seed N] [PROGRAM...]      GODWIT_ROUNDS=N (4; GODWIT_FULL=1: 400)
"""
import itertools
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../lib'))
import promises  # noqa: E402
import yard  # noqa: E402

ROUNDS = int(os.environ.get('GODWIT_ROUNDS', 400 if 'GODWIT_FULL' in os.environ else 4))
STEPS = {'random-io': 1000, 'random-signals': 600}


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


def one(y, rng, name, seed, direct, restless):
    argv = [f'{yard.BUILD}/tests/lib/{name}', str(seed), str(STEPS[name])]
    want = promises.unmoved(argv)
    assert want[0] == 0 and want[1].count(b'step') >= STEPS[name], f'it fails at home: {want[0]} {want[1][-200:]}'
    y.send(f'direct {direct}')
    got = away(y, argv, rng, restless)
    lines = want[1].decode().splitlines()
    for i, (ours, homes) in enumerate(itertools.zip_longest(got[1].decode().splitlines(), lines)):
        assert ours == homes, '\n'.join([f'"{ours}" instead of "{homes}"; exit code {got[0]}. Before that:', *lines[max(i - 8, 0):i], ''])


def run(argv):
    rng = promises.seed_of(argv)
    y = promises.start_yard()
    rounds = [(name, rng.randrange(1 << 30), ('no', 'yes')[i % 2], i % 4 > 1) for name in promises.names_of(argv) or STEPS for i in range(ROUNDS)]
    promises.each_case(y, [(f'{r[0]} {r[1]}, direct = {r[2]}{", moved" * r[3]}', lambda r=r: one(y, rng, *r)) for r in rounds])


promises.main(run)
