#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A thread gets through its calls although each of them meets a signal on its way home.

Home makes an ordinary call at the first attempt, and a change of the signal mask at the second. A fault brings the process
home in the end. So does a timer that leaves it no time at all. The round trip is so long that no call gets past the next signal by luck.
"""
import contextlib
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, '../../lib'), os.path.join(HERE, '../../../bench')]
import network  # noqa: E402
import promises  # noqa: E402
from yard import Yard  # noqa: E402

CALLS = 20  # as in the program
TRIP_US = 15000  # fifty handlers take more than half a second
TICKS = '''
import signal
signal.signal(signal.SIGALRM, lambda *_: 0)
pause()
signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)
sum(range(1000000))
signal.setitimer(signal.ITIMER_REAL, 0)
'''


def by_a_thread(y: Yard) -> None:
    want = promises.unmoved(['signal-pestered'])
    with contextlib.closing(promises.Program(['signal-pestered'], boundaries=True)) as p:
        assert promises.at_pause(y, p) and y.move(p.pid, 'h1')[0] == 0, 'it does not go to h1'
        for calls in ('lseek', 'sigprocmask'):
            p.go(p.pid)
            assert promises.at_pause(y, p), 'it has ended'
            assert not y.ended.get(p.pid), f'it came home for {calls}: {y.ended}'
        p.go(p.pid)
        got = p.finish(y.pump, 30)
        assert got == want, f'{got} instead of {want}'
        promises.wait_until('the shepherd has told of its calls', lambda: y.ended.get(p.pid) and 'lseek' in y.made, 30, y.pump)
    assert y.made['lseek'][0] < 1.5 * CALLS and y.made['tgkill'][0] > CALLS / 4, y.made


def without_a_break(y: Yard) -> None:
    promises.there_and_back(y, [sys.executable, '-IS', '-c', promises.PAUSE + TICKS], 1)


def in_faults(y: Yard) -> None:
    """There is time for a handler between two ticks, but not for a fault as well."""
    argv = ['trap-threads', '12', str(TRIP_US * 7 // 4)]
    want = promises.unmoved(argv)
    with contextlib.closing(promises.Program(argv, keep_running=True)) as p:
        r, _, _, _, why = y.move(p.pid, 'h1')
        assert r == 0, f'it does not go to h1: {r} {why}'
        promises.wait_until('it has come home', lambda: y.ended.get(p.pid), 30, y.pump)
        got = p.finish(y.pump, 30)
        assert got == want, f'{got} instead of {want}'


def run(_: list[str]) -> None:
    with network.network(0, TRIP_US):
        y = promises.start_yard()
        promises.each_case(y, [(case.__name__, lambda case=case: case(y)) for case in (by_a_thread, without_a_break, in_faults)])


if not os.path.exists('/dev/net/tun'):
    print('SKIP: there is no /dev/net/tun')
    sys.exit(77)
promises.main(run)
