#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The exceptions of docs/guarantees.md about CPU time occur: at home, the kernel knows nothing of what was used on a host.

  time-exceptions.py [CASE...]
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import known_cases  # noqa: E402
import promises  # noqa: E402
from known_cases import as_at_home, as_documented  # noqa: E402
from yard import Yard  # noqa: E402

SYS_CLOCK_NANOSLEEP = 230
GUEST = '''
import ctypes, resource, signal, threading, time
libc = ctypes.CDLL(None)
TIMER_ABSTIME = 1
def compute(seconds):
    """Returns its CPU time."""
    end = time.process_time() + seconds
    while time.process_time() < end: sum(range(20000))
    return time.process_time()
def exceeds_limit(seconds):
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGXCPU])
    resource.setrlimit(resource.RLIMIT_CPU, (seconds, resource.getrlimit(resource.RLIMIT_CPU)[1]))
    compute(0.05)  # the kernel looks at each tick
    return signal.SIGXCPU in signal.sigpending()
def begin_wait_until(seconds):
    """Returns the id of the thread that waits."""
    global waiter
    when = (ctypes.c_long * 2)(int(seconds), int(seconds % 1 * 1e9))
    waiter = threading.Thread(target=libc.clock_nanosleep, args=(time.CLOCK_PROCESS_CPUTIME_ID, TIMER_ABSTIME, when, None))
    waiter.start()
    return waiter.native_id
def compute_while_it_waits():
    while waiter.is_alive(): compute(0.01)
    return time.process_time()
'''


def time_of(g: asked.Asked) -> float:
    """Ends it, and returns the CPU time that the shell's `time` would print."""
    g.ask.close()
    usage = os.wait4(g.p.pid, 0)[2]
    return usage.ru_utime + usage.ru_stime


def omitted(y: Yard) -> None:
    """The clock jumps back, the limit is not reached, and the parent hears of less."""
    with known_cases.guest(y, GUEST, 'h1') as g, known_cases.guest(y, GUEST, 'home') as unmoved:
        before = unmoved('compute(0)')
        if before > 0.3:
            raise known_cases.Skipped(f'Python needs {before:.1f} s of CPU time to start')
        for each in g, unmoved:
            each.begin('compute(1)')
        assert g.end() >= 1 and unmoved.end() >= 1
        g.move('home')
        as_at_home(unmoved('compute(0) >= 1, exceeds_limit(1)'), (True, True))
        as_documented(g('compute(0) >= 1, exceeds_limit(1)'), (False, False))
        as_at_home(time_of(unmoved) >= 1, True)
        as_documented(time_of(g) >= 1, False)


def sleep_until(y: Yard) -> None:
    """A sleep until a CPU time that has passed brings the guest home, where that time is yet to come."""
    with known_cases.guest(y, GUEST, 'home') as g:
        g('begin_wait_until(compute(0.01)), waiter.join()')
        g.move('h1')
        passed = g('compute(0.3 + compute(0))')
        tid = g(f'begin_wait_until({passed})')
        promises.wait_until('it is home', lambda: promises.trips(y, g.p) or not g('waiter.is_alive()'), 60, y.pump)
        promises.wait_until('it sleeps', lambda: not g('waiter.is_alive()') or known_cases.waits_in(tid, SYS_CLOCK_NANOSLEEP), 60, y.pump)
        as_documented(g(f'waiter.is_alive(), compute(0) < {passed}'), (True, True))
        assert g('compute_while_it_waits()') >= passed


known_cases.main(omitted, sleep_until)
