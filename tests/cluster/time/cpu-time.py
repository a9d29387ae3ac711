#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""CPU time that a process uses on hosts counts, for itself: it goes from host to host, and no reading ever goes back. And for
its limit, which ends it there. So does the most memory that it has had there.

  cpu-time.py [--seed N]      GODWIT_MOVES=N (40)
"""
import os
import resource
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises

MOVES = int(os.environ.get('GODWIT_MOVES', '40'))


def limited(y):
    """It may use two seconds more than it has."""
    p = promises.Program([sys.executable, '-c', 'while True: pass'], keep_running=True)
    r, _, _, _, text = y.move(p.pid, 'h1')
    assert r == 0, text
    resource.prlimit(p.pid, resource.RLIMIT_CPU, (2, 20))
    return p


PEAK = promises.PAUSE + '''
import resource
pause()
len(b'x' * (100 << 20))
pause()
print(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> 10)
'''


def peak(y, then):
    """It has 100 MiB for a moment on one host, and asks at its next place."""
    p = promises.Program([sys.executable, '-c', PEAK], boundaries=True)
    try:
        for place in 'h1', then:
            assert promises.at_pause(y, p), p.finish(y.pump)
            r, _, _, _, text = y.move(p.pid, place)
            assert r == 0, text
            p.go(p.pid)
        code, said = p.finish(y.pump)
        assert code == 0 and 100 <= int(said) < 130, f'at {then} it has had {said} MiB'
    finally:
        p.close()


# Children that have had 100 MiB for a moment end by a signal: their own, and another one's.
ENDS = promises.PAUSE + '''
import resource, select, signal
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
def counted(pid):
    with open(f'/proc/{pid}/status') as f:
        return any(line.startswith('VmHWM:') and int(line.split()[1]) >= 100 << 10 for line in f)
pause()
for end in os.abort, signal.pause:
    pid = os.fork()
    if not pid:
        len(b'x' * (100 << 20))
        end()
    if end == signal.pause:
        signal.alarm(60)
        while not counted(pid): select.select([], [], [], 0.05)
        os.kill(pid, signal.SIGKILL)
    _, status, usage = os.wait4(pid, 0)
    print(status, 100 <= usage.ru_maxrss >> 10 < 130)
'''


def run(argv):
    rng = promises.seed_of(argv)
    want = promises.unmoved(['cputime'])
    assert want[0] == 0, f'cputime fails without being moved: {want}'
    y = promises.start_yard()
    peak(y, 'home')
    peak(y, 'h2')
    promises.there_and_back(y, [sys.executable, '-IS', '-c', ENDS], 0)
    few = limited(y)
    p = promises.Program(['cputime', 'hosts'], keep_running=True)
    try:
        done, end = 0, time.monotonic() + 120
        while done < MOVES:
            assert not p.ended(), f'only {done} moves: {p.finish(y.pump)}'
            assert time.monotonic() < end, f'only {done} moves: {y.ended.get(p.pid)}'
            r, _, _, _, text = y.move(p.pid, rng.choice(promises.HOSTS))
            assert r == 0 or -r in promises.HARMLESS, text
            done += r == 0
            y.pump(rng.random() * 0.05)
        got = p.finish(y.pump)
        assert got == want, f'after {done} moves: {got} instead of {want}'
        assert not promises.lost(y, [p.pid])
        homes = [text for how, text in y.ended.get(p.pid, []) if how == 'home']
        assert not homes, f'it was to stay on hosts: {homes}'
        promises.wait_until('the limit of its CPU time ends the other one', few.ended, 60, y.pump)
        assert few.code == -signal.SIGXCPU, f'it ends with {few.code}'
    finally:
        p.close()
        few.close()
    promises.check_nothing_left(y)


promises.main(run)
