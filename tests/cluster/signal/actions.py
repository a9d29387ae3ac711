#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest that asks for the actions of all signals makes few trips, and gets what home's kernel has.

  actions.py [CASE...]
"""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

RESETHAND = 0x80000000
GUEST = '''
import ctypes, os, signal, sys, threading
libc, Action = ctypes.CDLL(None), ctypes.c_ulong * 4
def action(sig):
    old = Action()
    assert libc.syscall(13, sig, None, old, 8) == 0
    return tuple(old)
def actions(signals=range(1, 65)):
    return {sig: action(sig) for sig in signals}
def handle(sig, more=0):
    signal.signal(sig, lambda *_: 0)
    handler, flags, restorer, _ = action(sig)
    assert libc.syscall(13, sig, Action(handler, flags | more, restorer, sig << 32), None, 8) == 0
def reset_in_child(signals, old):
    "As Go does it, or with `old` as libuv. The child must find its struct as it was."
    default = Action()
    if not (pid := libc.syscall(57)):
        libc.syscall(231, any(libc.syscall(13, sig, default, old, 8) or any(default) for sig in signals))
    return os.waitpid(pid, 0)[1]
def set_and_reset(sig):
    handled, default = Action(*action(1)), Action()
    while True:
        libc.syscall(13, sig, handled, None, 8)
        libc.syscall(13, sig, default, None, 8)
for sig in 1, 10, 17, 40, 64:
    handle(sig)
signal.signal(41, signal.SIG_IGN)
''' + asked.ANSWERS


def guest(y: Yard) -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'home')


def few_trips(y: Yard) -> None:
    with guest(y) as g:
        want, before = g('actions()'), 0
        for host, order in ('h1', 'range(1, 65)'), ('h2', 'range(64, 0, -1)'):
            g.move(host)
            assert g(f'actions({order})') == want
            trips = g.made_at_home()['rt_sigaction'] - before
            assert trips == 1, f'{trips} trips'
            before += trips


def changed(y: Yard) -> None:
    """By the guest, and by home's kernel."""
    with guest(y) as g:
        g(f'handle({signal.SIGUSR2:d}, {RESETHAND})')
        g.move('h1')
        first = g('actions()')
        g(f'handle(50), signal.raise_signal({signal.SIGUSR2:d})')
        away = g('actions()')
        assert g.has_stayed()
        g.move('home')
        assert away == g('actions()') and {sig for sig in away if away[sig] != first[sig]} == {signal.SIGUSR2, 50}


def with_a_thread(y: Yard) -> None:
    with guest(y) as g:
        g('threading.Thread(target=threading.Event().wait, daemon=True).start()')
        want = g('actions()')
        g.move('h1')
        assert g('actions()') == want and g.made_at_home()['rt_sigaction'] == len(want)


def taught_by_children(y: Yard) -> None:
    """What they overwrite is their maker's, whose next child then needs no trip for it."""
    with guest(y) as g:
        g('threading.Thread(target=threading.Event().wait, daemon=True).start()')
        want = g('actions(range(36, 46))')
        for host, old in ('h1', 'None'), ('h2', 'Action()'):
            g.move(host)
            before = g.made_at_home()['rt_sigaction']
            assert g(f'[reset_in_child([sig], {old}) for sig in 3 * [*range(36, 46)]]') == [0] * 30
            children = g.made_at_home()['rt_sigaction']
            assert children - before < 20, f'thirty children make {children - before} trips for ten signals'
            assert g('actions(range(36, 46))') == want and g.made_at_home()['rt_sigaction'] == children


def set_as_it_arrives(y: Yard) -> None:
    """One thread sets a handler while another takes the signal, whose default action an orphaned process group ignores."""
    def sent_until_home() -> bool:
        for _ in range(50):
            os.kill(g.p.pid, signal.SIGTSTP)
            y.pump(0.001)
        assert g('1 + 1') == 2
        return not y.helpers(g.p.pid)[1]
    with guest(y) as g:
        g('os.setpgid(0, os.getpgid(os.getppid())), os.setsid()')
        g(f'signal.signal({signal.SIGTSTP:d}, signal.SIG_DFL).name')
        g(f'threading.Thread(target=set_and_reset, args=[{signal.SIGTSTP:d}], daemon=True).start()')
        for _ in range(10):
            promises.wait_until('it leaves', lambda: y.move(g.p.pid, 'h1')[0] == 0, 60, y.pump)
            promises.wait_until('a call meets the signal, and brings it home', sent_until_home, 60, y.pump)


CASES = {c.__name__.replace('_', '-'): c for c in (few_trips, changed, with_a_thread, taught_by_children, set_as_it_arrives)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run)
