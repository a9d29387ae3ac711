#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A handler begins before the call returns that has let its signal in, also if the guest is frozen just then and stays on its host."""
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import promises  # noqa: E402
import staged  # noqa: E402
from yard import Yard  # noqa: E402

LETS_IN = '''
import ctypes, os, signal, sys
libc, mask = ctypes.CDLL(None), ctypes.c_uint64(1 << signal.SIGUSR1 - 1)
handled = []
signal.signal(signal.SIGUSR1, lambda *_: handled.append(1))
def at_home_only():
    # Its stack disarms itself: SS_AUTODISARM.
    global stack
    stack = ctypes.create_string_buffer(1 << 18)
    return libc.sigaltstack((ctypes.c_uint64 * 3)(ctypes.addressof(stack), 1 << 31, len(stack)), None)
def let_in():
    handled.clear()
    libc.sigprocmask(signal.SIG_BLOCK, ctypes.byref(mask), None)
    os.kill(os.getpid(), signal.SIGUSR1)
    libc.sigprocmask(signal.SIG_UNBLOCK, ctypes.byref(mask), None)
    for _ in range(100): pass  # Python runs its handlers between two instructions
    return len(handled)
def let_in_until(name):
    late = 0
    while not os.path.exists(name):
        late += sum(let_in() != 1 for _ in range(5))
        os.write(1, b'.')
    return late
'''


def guest(y: Yard, faults: str) -> asked.Asked:
    """Whenever it leaves home, its shepherd has these faults."""
    g = asked.Asked(y, [sys.executable, '-IS', '-c', LETS_IN + asked.ANSWERS], 'home')
    g.callback(y.send, 'fault shepherd -')
    y.send(f'fault shepherd {faults}')
    return g


def goes_on(y: Yard, g: asked.Asked) -> None:
    said = g.p.said()
    promises.wait_until('it goes on', lambda: g.p.said() != said, 60, y.pump)


def none_is_late(g: asked.Asked) -> None:
    pathlib.Path(g.dir, 'enough').touch()
    assert (late := g.end()) == 0, f'{late} handlers are late'


def for_home(y: Yard, point: str) -> None:
    """The handler can begin only at home, and it takes three tries to get there."""
    with guest(y, f'{point}:1,{point}:2') as g:
        assert g('at_home_only()') == 0
        g.move('h1')
        assert g('let_in()') == 1, 'the handler is late'
        promises.wait_until('it comes home', lambda: promises.trips(y, g.p), 60, y.pump)


def at_moves(y: Yard) -> None:
    """Some of these moves, which fail, meet such a call."""
    with guest(y, 'shep-rebuilt') as g:
        g.begin('let_in_until("enough")')
        for _ in range(25):
            promises.wait_until('it is on a host', lambda: y.move(g.p.pid, 'h1')[0] == 0, 60, y.pump)
            for _ in 'fails', 'succeeds':
                goes_on(y, g)
                y.move(g.p.pid, 'home', 30)
        none_is_late(g)


def at_checkpoints(y: Yard) -> None:
    staged.protect(y)
    with guest(y, '-') as g:
        g.begin('let_in_until("enough")')
        taken = 0
        for _ in range(100):
            if not y.helpers(g.p.pid)[0]:  # so many signals bring it home now and then
                y.move(g.p.pid, 'h1')
            goes_on(y, g)
            taken += not y.checkpoint(g.p.pid)
        none_is_late(g)
        assert taken, 'it has got no checkpoint'


def run(_: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [('for home, not rebuilt', lambda: for_home(y, 'shep-rebuilt')),
                           ('for home, not stopped', lambda: for_home(y, 'shep-settle')),
                           ('at moves', lambda: at_moves(y)),
                           ('at checkpoints', lambda: at_checkpoints(y))])


promises.main(run)
