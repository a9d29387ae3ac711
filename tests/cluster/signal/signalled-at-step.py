#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 900
"""A process gets a signal right after one request of its tracer, and maybe others after later ones. Whichever those were, the signals act as
they do without a tracer, and no helper stays behind.

  signalled-at-step.py [--seed N] [PROGRAM...]      GODWIT_ROUNDS=N steps (3) for each signal and some programs; GODWIT_FULL=1: all programs
"""
import contextlib
import os
import pathlib
import random
import signal
import sys
import tempfile
import time
from collections.abc import Callable
from typing import NamedTuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises  # noqa: E402
import yard  # noqa: E402

ROUNDS = int(os.environ.get('GODWIT_ROUNDS', 3))
SOME = 4  # programs of each kind
STEPS_MOST = 1500
STEPS_TO_LEAVE = 150  # about so many take a process away from home
GAP_MOST = 60  # steps between two signals
STAY = 0.05  # seconds on each node
SOON = 20  # seconds; what waits for a word that never comes gives up after 30
PLAIN = ('memory-', 'thread-', 'trap-', 'mutexes', 'barriers')  # they do not notice a stop, and have no handler for SIGTERM


def ends(y: yard.Yard, p: promises.Program) -> None:
    promises.wait_until('its end', p.ended, SOON, y.pump)
    assert p.code == -signal.SIGTERM, f'code {p.code}: {p.said()}'


def stops_and_goes_on(y: yard.Yard, p: promises.Program) -> None:
    """SIGCONT comes as soon as it can, which is often within the same move."""
    promises.wait_until('its stop', lambda: has_stopped(p.pid), SOON, lambda _: y.pump(0.0002))
    os.kill(p.pid, signal.SIGCONT)
    got, want = p.finish(y.pump, SOON), promises.unmoved([p.name])
    assert got == want, f'{got} instead of {want}'


def stops_but_for_vfork(pid: int) -> bool:
    """At home, a thread in vfork() keeps the stop from being reported. Its child may wait for one that has stopped."""
    with contextlib.suppress(OSError):
        states = [promises.state(tid) for tid in os.listdir(f'/proc/{pid}/task')]
        others = [s for s in states if 'State:\tT' not in s]
        return 0 < len(others) < len(states) and all('State:\tD' in s and s.endswith('kernel_clone') for s in others)
    return False


def has_stopped(pid: int) -> bool:
    return bool(os.waitid(os.P_PID, pid, os.WSTOPPED | os.WNOHANG)) or stops_but_for_vfork(pid)


def goes_on(y: yard.Yard, p: promises.Program) -> None:
    """A tracer makes no steps with a process that stands. Only then does SIGCONT come from here: a further one could end a hang."""
    def continue_if_stopped(_: float) -> None:
        y.pump(0.001)
        with contextlib.suppress(ChildProcessError):
            if has_stopped(p.pid):
                os.kill(p.pid, signal.SIGCONT)
    got, want = p.finish(continue_if_stopped, SOON), promises.unmoved([p.name])
    assert got == want, f'{got} instead of {want}'


class Case(NamedTuple):
    tracer: str
    signals: tuple[signal.Signals, ...]
    follows: Callable[[yard.Yard, promises.Program], None] | None  # for a program of PLAIN, if its first process has got the signal


CASES = [Case('shepherd', (signal.SIGKILL,), None), Case('agent', (signal.SIGKILL,), None),
         Case('shepherd', (signal.SIGTERM,), ends), Case('shepherd', (signal.SIGSTOP,), stops_and_goes_on),
         Case('shepherd', (signal.SIGSTOP, signal.SIGCONT) * 2, goes_on)]


def travel(y: yard.Yard, p: promises.Program, order: pathlib.Path) -> list[int]:
    """Until a tracer has made the step. Returns its pid and that of the process; nothing if it has made fewer steps."""
    def told() -> list[int]:
        return [int(pid) for pid in order.read_text().split()[1:3]]

    def moved() -> bool:
        return any(line.startswith(f'moved {p.pid} ') for line in y.lines)

    for to in ('h1', 'h2', 'home'):
        y.lines.clear()
        y.send(f'move {p.pid} {to}')
        promises.wait_until(f'the move to {to}', lambda: told() or moved(), SOON, lambda _: y.pump(0.001))
        until = time.monotonic() + STAY
        promises.wait_until('the stay', lambda: told() or time.monotonic() > until, step=y.pump)
        if told():
            break
    return told()


def one(y: yard.Yard, name: str, case: Case, plan: str) -> bool:
    order = pathlib.Path(tempfile.gettempdir(), f'signal-tracee-{y.p.pid}')
    order.write_text(plan)
    p = promises.Program([name], keep_running=True)
    try:
        pids = travel(y, p, order)
        if pids and not case.follows:  # if an agent loses a guest that has not started, or has left, the process goes on
            promises.wait_until('the tracer or the process has ended', lambda: not all(map(promises.lives, pids)), SOON, y.pump)
        elif pids and case.follows and pids[1] == p.pid:
            case.follows(y, p)
            assert not promises.lost(y, [p.pid]), promises.lost(y, [p.pid])
        promises.kill_all(y, p, SOON)
        return bool(pids)
    finally:
        p.close()
        order.unlink()


def steps(y: yard.Yard, name: str, case: Case, rng: random.Random) -> int:
    """Returns how many signals were sent: none by a shepherd whose process is confined."""
    most, sent = STEPS_MOST, 0
    y.send(f'preload {case.tracer} {yard.BUILD}/tests/lib/signal-tracee.so')
    while sent < ROUNDS and most:
        step = rng.randint(1, rng.choice((most, min(most, STEPS_TO_LEAVE))))
        gaps = [step] + [rng.randint(1, GAP_MOST) for _ in case.signals[1:]]
        plan = ','.join(f'{gap}:{signo.value}' for gap, signo in zip(gaps, case.signals))
        try:
            reached = one(y, name, case, plan)
        except (AssertionError, yard.Lost) as e:
            raise AssertionError(f'steps of its {case.tracer} and signals {plan}: {e}') from None
        sent += reached
        most = most if reached else step - 1
    y.send(f'preload {case.tracer} -')
    return sent


def run(argv: list[str]) -> None:
    rng = promises.seed_of(argv)
    programs = promises.all_programs()
    if 'GODWIT_FULL' not in os.environ:
        programs = rng.sample(programs, SOME) + rng.sample([name for name in programs if name.startswith(PLAIN)], SOME)

    def work(y: yard.Yard, name: str) -> tuple[list[str], str]:
        luck = promises.luck_of(rng, name)
        sent = sum(steps(y, name, case, luck) for case in CASES if not case.follows or name.startswith(PLAIN))
        return [] if sent else [f'{name}: no signal was sent'], f'{sent} signals'

    bad = promises.in_parallel(promises.names_of(argv) or programs, work)
    assert not bad, f'{len(bad)} are wrong'


promises.main(run, apart=True)
