#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A process that is frozen on disk has no memory, and goes on exactly where it was.

  disk.py [CASE...]
"""
import functools
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), '../../lib'))
import promises  # noqa: E402
import staged  # noqa: E402
from staged import DISK, Staged  # noqa: E402
from yard import Yard  # noqa: E402


HOLDS = '''
import random
x = bytearray(random.Random(1).randbytes(1 << 20)) * 60; r, w = os.pipe(); os.write(w, b'early')
waiter = threading.Thread(target=lambda: print(os.read(r, 5), os.read(r, 5))); waiter.start()
signal.signal(signal.SIGUSR1, lambda *_: os.mkdir('handled'))
stage(); x[::4096] = bytes(len(x) // 4096); stage(); os.write(w, b'late'); waiter.join(); print(hashlib.md5(x).hexdigest())'''


def anonymous(pid: int) -> int:
    with open(f'/proc/{pid}/status') as f:
        return int(dict(line.split(':', 1) for line in f)['RssAnon'].split()[0]) << 10


def way(y: Yard, first: str, then: str) -> None:
    with Staged(y, HOLDS, first) as g:
        g.step()
        g.move(DISK)
        g.until('its memory is free', lambda: anonymous(g.pid) < 4 << 20 and 'godwit-agent' not in promises.parts_of_test().values())
        g.move(then)
        g.ends_as_unmoved()


def signals(y: Yard, first: str) -> None:
    with Staged(y, HOLDS, first) as g:
        g.move(DISK)
        os.kill(g.pid, signal.SIGSTOP)
        os.kill(g.pid, signal.SIGCONT)
        os.kill(g.pid, signal.SIGWINCH)
        assert y.checkpoint(g.pid) == '' and not promises.trips(y, g.p), 'a signal without a handler has woken it'
        os.kill(g.pid, signal.SIGUSR1)
        g.until('its handler has run', lambda: os.path.exists(f'{g.dir}/handled'))
        g.ends_as_unmoved()
    with Staged(y, HOLDS, first) as g:
        g.move(DISK)
        os.kill(g.pid, signal.SIGTERM)
        assert g.p.finish(y.pump)[0] == -signal.SIGTERM


def stopped(y: Yard, first: str) -> None:
    with Staged(y, HOLDS, first) as g:
        os.kill(g.pid, signal.SIGSTOP)
        os.waitpid(g.pid, os.WUNTRACED)
        g.move(DISK)
        g.move('h2')
        os.kill(g.pid, signal.SIGCONT)
        g.ends_as_unmoved()


def no_room(y: Yard, first: str) -> None:
    staged.protect(y, directory='/dev/shm')
    with Staged(y, HOLDS, first) as g:
        assert y.move(g.pid, DISK)[0] and y.refused[g.pid][0] == 'no-disk'
        g.ends_as_unmoved()


def disk_fills(y: Yard) -> None:
    y.send('fault shepherd shep-checkpoint:20')
    with Staged(y, HOLDS) as g:
        assert y.move(g.pid, DISK)[0] and y.refused[g.pid][0] == 'no-disk'
        g.ends_as_unmoved()


def thawed(y: Yard) -> None:
    '''A process that has left the disk has no checkpoint, and nobody is told that it has.'''
    with Staged(y, HOLDS) as g:
        g.checkpoint()
        g.move(DISK)
        g.move('h2')
        assert not g.is_safe()
        g.until('the reason is told', lambda: 'turned off' in y.safety[g.pid][2])


def next_host_dies(y: Yard) -> None:
    with Staged(y, HOLDS) as g:
        g.move(DISK)
        y.send('fault agent guest-built:1:kill')
        assert y.move(g.pid, 'h2')[0]
        y.send('fault agent -')
        g.move('h3')
        g.ends_as_unmoved()


staged.main({**{f'way {a} {b}': functools.partial(way, first=a, then=b) for a in ('home', 'h1') for b in ('home', 'h2')},
             **{f'{name} {a}': functools.partial(case, first=a) for name, case in staged.named(signals, stopped, no_room).items() for a in ('home', 'h1')},
             **staged.named(disk_fills, thawed, next_host_dies)})
