#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 1200
"""Programs that take random steps give the same on hosts as at home: with files that are lent, written ahead, direct or temporary
(tests/lib/random-io.c), with signals, masks and ids (random-signals.c), with children that are killed young (random-births.c),
and with threads that do all of that at once (random-threads.c).

A program goes back to a host whenever it has come home. In half of the rounds it is also moved at random moments.
In a further round it is hindered as well: steps of its moves fail, its helpers pause, its children are moved, and it is
stopped and continued.

  random-steps.py [--seed N] [PROGRAM...]      GODWIT_ROUNDS=N (4; GODWIT_FULL=1: 400, and 40 with children or threads)
"""
import contextlib
import difflib
import os
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises  # noqa: E402
import yard  # noqa: E402

ROUNDS = int(os.environ.get('GODWIT_ROUNDS', 400 if 'GODWIT_FULL' in os.environ else 4))
STEPS = {'random-io': 1000, 'random-signals': 600, 'random-births': 100, 'random-threads': 24}
MOST_ROUNDS = {} if 'GODWIT_ROUNDS' in os.environ else {'random-births': 40, 'random-threads': 40}  # each takes seconds
USERS = {'random-births': 65534, 'random-threads': 65534}
PARTS_MOST, LINES_MOST = 3, 6  # of a wrong output: differences that are shown, and lines of each side
# Fault points at which an error must do no harm: faults.py, family.py, mapped.py.
HARMLESS = {'shepherd': 'shep-connected shep-ahead shep-asked shep-frozen shep-image-sent shep-ready shep-rebuilt shep-laid-out shep-relayed '
                        'shep-settle shep-fork'.split(),
            'agent': 'guest-ahead guest-image guest-built guest-map guest-fork guest-answer guest-postcopy guest-track'.split()}


def away(y, argv, user, rng, restless, meanwhile=None):
    """(exit code, output)"""
    p = promises.Program(argv, keep_running=True, user=user)
    y.ended.pop(p.pid, None)
    trips, due = 0, 0

    def keep_away(timeout):
        nonlocal trips, due
        y.pump(meanwhile(p) if meanwhile else timeout)
        if promises.trips(y, p) > trips or (restless and time.monotonic() > due):
            trips, due = promises.trips(y, p), time.monotonic() + rng.random() ** 3 / 4
            y.move(p.pid, rng.choice(promises.HOSTS))
    try:
        promises.wait_until('it is on a host', lambda: y.move(p.pid, 'h1')[0] == 0, 60, y.pump)
        return p.finish(keep_away)
    finally:
        p.close()


def hinder(y, rng, name, p):
    """Returns how long to wait for the next time."""
    for kind, points in HARMLESS.items():
        y.send(f'fault {kind} {",".join(f"{point}:{rng.choice([1, 1, 2, 3, 9])}" for point in rng.sample(points, 2))}')
    for child in p.descendants()[1:][-1:]:
        y.move(child, rng.choice([*promises.HOSTS, 'home']))
    pid = rng.choice([*y.helpers(p.pid), 0 if name == 'random-signals' else p.pid])  # that one would note the SIGCONT
    if pid:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGSTOP)
            y.pump(rng.random() ** 4 / 20)
            os.kill(pid, signal.SIGCONT)
    return rng.random() / 50


def differences(at_home: bytes, moved: bytes) -> list[str]:
    """Not only the first: children print before their parent, whose lines tell how they have ended."""
    homes, ours = (text.decode(errors='replace').splitlines() for text in (at_home, moved))
    parts = [part for part in difflib.SequenceMatcher(None, homes, ours).get_opcodes() if part[0] != 'equal']
    lines = []
    for _, home_from, home_to, our_from, our_to in parts[:PARTS_MOST]:
        lines += [f'before:  {line}' for line in homes[:home_from][-LINES_MOST:]]
        lines += [f'at home: {line}' for line in homes[home_from:home_to][:LINES_MOST]]
        lines += [f'moved:   {line}' for line in ours[our_from:our_to][:LINES_MOST]]
    return lines


def one(y, rng, name, seed, direct, restless, hindered=False):
    argv = [f'{yard.BUILD}/tests/lib/{name}', str(seed), str(STEPS[name])]
    want = promises.unmoved(argv, user=USERS.get(name))
    assert want[0] == 0 and want[1].count(b'step') >= STEPS[name], f'it fails at home: {want[0]} {want[1][-200:]}'
    y.send(f'direct {direct}')
    if direct == 'yes' and seed % 2:
        y.send('fault shepherd shep-unwatched')  # written files are direct, too, as between two machines
    try:
        got = away(y, argv, USERS.get(name), rng, restless, (lambda p: hinder(y, rng, name, p)) if hindered else None)
    finally:
        for kind in HARMLESS:
            y.send(f'fault {kind} -')
    assert got == want, '\n'.join([f'exit code {got[0]}', *differences(want[1], got[1]), ''])


def with_killer(y, rng, seed, on_host):
    """Somebody kills its children at home, or their guests, as a host without memory would. It takes all its steps all the same."""
    def kill_children(p):
        with contextlib.suppress(AssertionError, OSError):  # it is not away, or they have gone
            for child in promises.descendants([promises.guest_of(y, p.pid)])[1:] if on_host else p.descendants()[1:]:
                os.kill(child, signal.SIGKILL)
        return rng.random() / 200
    steps = STEPS['random-births']
    code, said = away(y, [f'{yard.BUILD}/tests/lib/random-births', str(seed), str(steps)], USERS['random-births'], rng, False, kill_children)
    assert code == 0 and said.count(b'step') == steps, f'exit code {code}: {said[-200:]}'


def run(argv):
    rng = promises.seed_of(argv)
    y = promises.start_yard()
    rounds = [(name, rng.randrange(1 << 30), ('no', 'yes')[i % 2], i % 4 > 1) for name in promises.names_of(argv) or STEPS
              for i in range(min(ROUNDS, MOST_ROUNDS.get(name, ROUNDS)))]
    cases = [(f'{r[0]} {r[1]}, direct = {r[2]}{", moved" * r[3]}', lambda r=r: one(y, rng, *r)) for r in rounds]
    hindered = [(name, rng.randrange(1 << 30), rng.choice(['no', 'yes'])) for name, _, direct, restless in rounds if restless and direct == 'yes']
    cases += [(f'{h[0]} {h[1]}, direct = {h[2]}, hindered', lambda h=h: one(y, rng, *h, True, True)) for h in hindered]
    killed = [(seed, direct == 'yes') for name, seed, direct, restless in rounds if name == 'random-births' and restless]
    cases += [(f'random-births {k[0]}, killed {("at home", "on its host")[k[1]]}', lambda k=k: with_killer(y, rng, *k)) for k in killed]
    promises.each_case(y, cases)


promises.main(run)
