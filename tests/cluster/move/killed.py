#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Whatever a process is doing, and wherever it is on its way to: once it is killed, at home or on its host, it soon ends, and so do its
helpers and its guest.

  killed.py [--seed N] [PROGRAM...]      GODWIT_ROUNDS=N for each program (1 for some of them; GODWIT_FULL=1: 10 for all)
"""
import contextlib
import os
import random
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises  # noqa: E402
import yard  # noqa: E402

FULL = 'GODWIT_FULL' in os.environ
ROUNDS = int(os.environ.get('GODWIT_ROUNDS', 10 if FULL else 1))
SOME = 40
RANDOM = ['random-io', 'random-signals']
SOON = 20  # seconds; what waits for a word that never comes gives up after 30


def one(y: yard.Yard, name: str, rng: random.Random) -> None:
    argv = [f'{yard.BUILD}/tests/lib/{name}', str(rng.randrange(1 << 30)), '100000'] if name in RANDOM else [name]
    y.send(f'direct {rng.choice(("yes", "no"))}')
    p = promises.Program(argv, keep_running=True)
    try:
        y.move(p.pid, 'h1')
        if name in RANDOM:
            p.stop()  # then it begins
        guest = 0
        with contextlib.suppress(AssertionError, OSError):  # it cannot move, or has come home
            guest = promises.guest_of(y, p.pid) if rng.random() < 0.3 else 0
        y.pump(rng.random() / 50)
        if rng.random() < 0.5:
            y.send(f'move {p.pid} {rng.choice(("h2", "home"))}')
        y.pump(rng.random() ** 2 / 50)
        if guest:
            with contextlib.suppress(ProcessLookupError):
                os.kill(guest, signal.SIGKILL)
            y.pump(rng.random() / 50)
        for pid in p.descendants():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        p.finish(y.pump, SOON)
        promises.kill_all(y, p, SOON)
    finally:
        p.close()


def run(argv: list[str]) -> None:
    rng = promises.seed_of(argv)
    programs = promises.all_programs()
    names = promises.names_of(argv) or (programs if FULL else rng.sample(programs, SOME)) + RANDOM * 10
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: one(y, name, rng)) for name in names * ROUNDS])


promises.main(run, apart=True)
