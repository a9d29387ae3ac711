#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""As soon as the pidfd of a guest is readable, its parent can have its status, and nobody holds its files.

GLib 2.74 reports success if there is no status.

  end-status.py [CASE...]
"""
import contextlib
import fcntl
import os
import select
import signal
import sys
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises
from yard import Yard

ROUNDS = 12
THREAD = 'import threading\nthreading.Thread(target=lambda: %s).start()\nthreading.Event().wait()'
# Home lends the first file, and takes a lease on the second.
USES_FILES = '''
import fcntl, mmap
for name in 'read', 'mapped':
    with open(name, 'wb') as f: f.write(bytes(1 << 20))
mapping = mmap.mmap(os.open('mapped', os.O_RDONLY), 0, prot=mmap.PROT_READ)
pause()
fd = os.open('read', os.O_RDONLY)
fcntl.flock(fd, fcntl.LOCK_EX)
for _ in range(100): os.read(fd, 10)
os.write(1, b'ready')
while True: pass
'''
Ender = Callable[[Yard, promises.Program], None]


def by_itself(_: Yard, p: promises.Program) -> None:
    p.go(p.pid)


def by_signal(sig: int) -> Ender:
    return lambda _, p: os.kill(p.pid, sig)


def by_its_host(y: Yard, p: promises.Program) -> None:
    os.kill(y.helpers(p.pid)[1], signal.SIGKILL)


def when_ready(y: Yard, p: promises.Program) -> None:
    p.go(p.pid)
    promises.wait_until('it is ready', p.said, 60, y.pump)
    os.kill(p.pid, signal.SIGKILL)


def in_a_move(y: Yard, p: promises.Program, point: str, way: list[str]) -> None:
    """The shepherd stands still at this point of the last move."""
    y.send(f'fault shepherd {point}:hold')
    for host in way[:-1]:
        assert y.move(p.pid, host)[0] == 0, f'it is not moved to {host}'
    y.send(f'move {p.pid} {way[-1]}')

    def standing() -> int:
        with open(f'/proc/{p.pid}/status') as f:
            tracer = int(dict(line.split(':', 1) for line in f)['TracerPid'])
        return tracer if tracer and 'T (stopped)' in promises.state(tracer) else 0
    shepherd = promises.wait_until('the shepherd stands', standing, 60, y.pump)
    y.send('fault shepherd -')
    os.kill(p.pid, signal.SIGKILL)
    os.kill(shepherd, signal.SIGCONT)


# name: (the program, what ends it, its status)
CASES: dict[str, tuple[str, Ender, int]] = {
    'exit': ('pause()\nos._exit(3)', by_itself, 3),
    'exit-of-a-thread': (THREAD % '(pause(), os._exit(3))', by_itself, 3),
    'SIGTERM': ('pause()', by_signal(signal.SIGTERM), signal.SIGTERM),
    'SIGKILL': ('pause()', by_signal(signal.SIGKILL), signal.SIGKILL),
    'SIGKILL-with-threads': (THREAD % 'pause()', by_signal(signal.SIGKILL), signal.SIGKILL),
    'lost': ('pause()', by_its_host, signal.SIGKILL),
    'files': (USES_FILES, when_ready, signal.SIGKILL),
}
IN_MOVES = {'leaving': ('shep-frozen', ['h1']), 'coming-home': ('shep-settle', ['h1', 'home'])}


def one_round(y: Yard, text: str, end: Ender, want: int, away: bool = True) -> None:
    with contextlib.closing(promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + text], boundaries=True)) as p:
        assert promises.at_pause(y, p), f'it does not begin: {p.finish(y.pump)}'
        promises.wait_until('it is moved', lambda: not away or y.move(p.pid, 'h1')[0] == 0, 60, y.pump)
        names = os.listdir(p.dir)
        with open(os.pidfd_open(p.pid), 'rb') as process:
            end(y, p)
            # To be awake is to be quicker than the shepherd.
            promises.wait_until('its end', lambda: select.select([process], [], [], 0)[0], 60, lambda _: None)
            got = os.waitid(os.P_PIDFD, process.fileno(), os.WEXITED | os.WNOHANG | os.WNOWAIT)
            held = [name for name in names if is_held(f'{p.dir}/{name}')]
        assert got and got.si_status == want, f'its status is {got}'
        assert not held, f'somebody still holds {held}'


def is_held(path: str) -> bool:
    try:
        with open(os.open(path, os.O_WRONLY | os.O_NONBLOCK), 'wb') as f:
            fcntl.flock(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    return False


def run(argv: list[str]) -> None:
    def case(name: str) -> None:
        for _ in range(ROUNDS):
            if name in CASES:
                one_round(y, *CASES[name])
            else:
                one_round(y, 'pause()', lambda y, p: in_a_move(y, p, *IN_MOVES[name]), signal.SIGKILL, away=False)

    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: case(name)) for name in promises.names_of(argv) or [*CASES, *IN_MOVES]])


promises.main(run)
