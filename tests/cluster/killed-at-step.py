#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 900
"""A process or its guest is killed right after one request of its tracer. Whichever that was, the tracer notices, and no helper stays behind.

  killed-at-step.py [--seed N] [PROGRAM...]      GODWIT_ROUNDS=N steps for each program and tracer (3 for some; GODWIT_FULL=1: for all)
"""
import os
import pathlib
import random
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../lib'))
import promises  # noqa: E402
import yard  # noqa: E402

ROUNDS = int(os.environ.get('GODWIT_ROUNDS', 3))
SOME = 12
STEPS_MOST = 1500
STAY = 0.05  # seconds on each node
SOON = 20  # seconds; what waits for a word that never comes gives up after 30


def travel(y: yard.Yard, p: promises.Program, order: pathlib.Path) -> list[int]:
    """Until a tracer has made the step. Returns its pid and that of the task at home; nothing if it has made fewer steps."""
    def told() -> list[int]:
        return [int(pid) for pid in order.read_text().split()[1:3]]

    for to in ('h1', 'h2', 'home'):
        y.move(p.pid, to, SOON)
        until = time.monotonic() + STAY
        promises.wait_until('the stay', lambda: told() or time.monotonic() > until, step=y.pump)
        if told():
            break
    return told()


def one(y: yard.Yard, name: str, step: int) -> bool:
    order = pathlib.Path(tempfile.gettempdir(), f'kill-tracee-{y.p.pid}')
    order.write_text(str(step))
    p = promises.Program([name], keep_running=True)
    try:
        pids = travel(y, p, order)
        # If an agent loses a guest that has not started, or has left, the process goes on without it.
        promises.wait_until('the tracer or the task has ended', lambda: not pids or not all(map(promises.lives, pids)), SOON, y.pump)
        promises.kill_all(y, p, SOON)
        return bool(pids)
    finally:
        p.close()
        order.unlink()


def steps(y: yard.Yard, name: str, tracer: str, rng: random.Random) -> None:
    most, kills = STEPS_MOST, 0
    y.send(f'preload {tracer} {yard.BUILD}/tests/lib/kill-tracee.so')
    while kills < ROUNDS and most:
        step = rng.randint(1, most)
        try:
            killed = one(y, name, step)
        except (AssertionError, yard.Lost) as e:
            raise AssertionError(f'step {step} of its {tracer}: {e}') from None
        kills += killed
        most = most if killed else step - 1
    y.send(f'preload {tracer} -')
    assert kills or tracer == 'shepherd', 'no agent has killed its guest'  # a confined process has no tracer at home


def run(argv: list[str]) -> None:
    rng = promises.seed_of(argv)
    programs = promises.all_programs()

    def work(y: yard.Yard, name: str) -> tuple[list[str], str]:
        for tracer in ('shepherd', 'agent'):
            steps(y, name, tracer, promises.luck_of(rng, name))
        return [], ''

    bad = promises.in_parallel(promises.names_of(argv) or (programs if 'GODWIT_FULL' in os.environ else rng.sample(programs, SOME)), work)
    assert not bad, f'{len(bad)} are wrong'


promises.main(run, apart=True)
