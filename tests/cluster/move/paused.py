#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A process that is frozen, or waits for a file system, just as it is to move is neither ended nor disturbed.

  paused.py [CASE...]
"""
import contextlib
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import freezer  # noqa: E402
import promises  # noqa: E402
from asked import ANSWERS, Asked  # noqa: E402
from standstill import let_pass, stopped  # noqa: E402
from yard import Yard  # noqa: E402

PROGRAM = '''
import ctypes, os, select, sys, threading
c = ctypes.CDLL(None)
(r, w), (wake_r, wake_w), poller, results = os.pipe(), os.pipe(), select.epoll(), []
poller.register(wake_r)
def wait(ms): return c.epoll_wait(poller.fileno(), ctypes.create_string_buffer(12), 1, ms)
def begin_others():
    global others
    others = [threading.Thread(target=lambda f=f: results.append(f())) for f in (lambda: wait(-1), lambda: os.write(w, bytes(1 << 20)))]
    for t in others: t.start()
def end_others():
    os.write(wake_w, b'x')
    while others[1].is_alive(): select.select([r], [], [], 0.1)[0] and os.read(r, 1 << 20)
    others[0].join()
    return sorted(results)
def execute_beside_write():
    threading.Thread(target=c.execl, args=(b'front/sh', b'sh', b'-c', b'/bin/true; /bin/true; exit 7', None)).start()
    os.write(w, bytes(1 << 20))
def needs_home_later():
    os.mkdir('naps'), threading.Event().wait(2)
    return c.unshare(0)
'''
SYS_WRITE, SYS_EXECVE, SYS_EPOLL_WAIT, SYS_OPENAT = 1, 59, 232, 257
MOVES = ('shep-asked', 'home', 'h1'), ('shep-image-sent', 'home', 'h1'), ('shep-freeze-sent', 'h1', 'home'), ('shep-kill-sent', 'h1', 'home')


def program(y: Yard, host: str) -> Asked:
    return Asked(y, [sys.executable, '-IS', '-c', PROGRAM + ANSWERS], host)


def await_calls(y: Yard, pid: int, *calls: int) -> None:
    def waited_in() -> list[str]:
        found = []
        for tid in os.listdir(f'/proc/{pid}/task'):
            with open(f'/proc/{pid}/task/{tid}/syscall') as f:
                found.append(f.read().split()[0])
        return sorted(found)
    promises.wait_until('its threads wait', lambda: waited_in() == sorted(map(str, calls)), 60, y.pump)


def await_hold(y: Yard, pid: int) -> int:
    """Its shepherd has stopped itself at a fault point."""
    return promises.wait_until('the shepherd stands', lambda: (s := y.helpers(pid)[0]) and '(stopped)' in promises.state(s) and s, 60, y.pump)


@contextlib.contextmanager
def move_given_up(y: Yard, what: str, *calls: int) -> Iterator[Asked]:
    """The program has begun that, and one of its threads has waited for a file system during a move."""
    with program(y, 'home') as g:
        for name in 'behind', 'front':
            os.mkdir(f'{g.dir}/{name}')
        shutil.copy('/bin/sh', f'{g.dir}/behind/sh')
        server = g.enter_context(subprocess.Popen(['bindfs', '-f', 'behind', 'front'], cwd=g.dir))
        g.callback(server.kill)
        promises.wait_until('it is mounted', lambda: os.path.exists(f'{g.dir}/front/sh'), 30, y.pump)
        g.callback(subprocess.run, ['umount', '-l', f'{g.dir}/front'], check=True)
        with stopped(y, server.pid):
            g.begin(what)
            await_calls(y, g.p.pid, *calls)
            why = y.move(g.p.pid, 'h1')[4]
            assert 'does not stop' in why, why
        yield g


def slow_open(y: Yard) -> None:
    """The move is given up for the main thread. The others have stopped for it, and go on with their calls."""
    with move_given_up(y, 'begin_others(), c.open(b"front/sh", 0) > 0, end_others()', SYS_OPENAT, SYS_EPOLL_WAIT, SYS_WRITE) as g:
        got = g.end()
        assert got == (None, True, [1, 1 << 20]), got


def slow_exec(y: Yard) -> None:
    """The new program takes the id of the main thread, which is making the rest of its write."""
    with move_given_up(y, 'execute_beside_write()', SYS_EXECVE, SYS_WRITE) as g:
        got = g.p.finish(y.pump)
        assert got[0] == 7, got


def needs_home(y: Yard) -> None:
    """The time until the thaw does not count as tries that fail. With the fault point, one of those would end it."""
    y.send('fault shepherd shep-again')
    with program(y, 'h1') as g:
        y.send('fault shepherd -')
        g.begin('needs_home_later()')
        promises.wait_until('it naps', lambda: os.path.exists(f'{g.dir}/naps'), 60, y.pump)
        with freezer.frozen(g.p.pid):
            let_pass(y, 9)
        assert g.end() == 0


def in_moves(y: Yard) -> None:
    """They are frozen where a shepherd that gave up would kill them. frozen.sh does so for longer."""
    with contextlib.ExitStack() as programs:
        guests, shepherds = [], []
        y.send('fault agent guest-track')  # no memory goes home ahead, so that a host cannot finish sending
        for point, start, goal in MOVES:
            y.send(f'fault shepherd {point}:hold')
            guests.append(g := programs.enter_context(program(y, start)))
            g('globals().update(ballast=os.urandom(32 << 20))')
            y.send(f'move {g.p.pid} {goal}')
            shepherds.append(await_hold(y, g.p.pid))
        y.send('fault shepherd -')
        y.send('fault agent -')
        with contextlib.ExitStack() as pause:
            for g, shepherd in zip(guests, shepherds):
                pause.enter_context(freezer.frozen(g.p.pid))
                os.kill(shepherd, signal.SIGCONT)
            let_pass(y, 43)
        assert [g('1 + 1') for g in guests] == [2] * len(guests)


CASES = {c.__name__.replace('_', '-'): c for c in (slow_open, slow_exec, needs_home, in_moves)}


def run(argv: list[str]) -> None:
    names = promises.names_of(argv) or list(CASES)
    if not freezer.mount_of(1):
        print('only slow-open and slow-exec are tried, as this machine has no freezer of version 1')
        names = ['slow-open', 'slow-exec']
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in names])


promises.main(run)
