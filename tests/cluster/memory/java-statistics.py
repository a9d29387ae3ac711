#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Whoever opens the statistics of a JVM that is away, as each new JVM does, leaves it there and finds the file locked and whole.

The guest makes its file as HotSpot does.

  java-statistics.py [CASE...]
"""
import fcntl
import mmap
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import promises  # noqa: E402
from yard import Yard  # noqa: E402

NOBODY = 65534
MAGIC = b'\xca\xfe\xc0\xc0'
GUEST = '''
import ctypes, fcntl, os, sys
c = ctypes.CDLL(None)
c.mmap.restype = ctypes.c_void_p
def make(directory, magic):
    global counters
    os.mkdir(directory)
    fd = os.open(f'{directory}/{os.getpid()}', os.O_RDWR | os.O_CREAT, 0o600)
    fcntl.flock(fd, fcntl.LOCK_EX)
    os.write(fd, magic.ljust(32768, b'.'))
    counters = c.mmap(None, 32768, 3, 1, fd, 0)
    os.close(fd)
def count(text): ctypes.memmove(counters + 20000, text, len(text))
''' + asked.ANSWERS


def guest(y: Yard, directory: str, magic: bytes) -> tuple[asked.Asked, str]:
    g = asked.Asked(y, ['/usr/bin/python3', '-IS', '-c', GUEST], 'home', user=NOBODY)
    g(f'make({directory!r}, {magic!r})')
    return g, f'{g.dir}/{directory}/{g.p.pid}'


def is_locked(path: str) -> bool:
    with open(path, 'rb') as f:
        try:
            fcntl.flock(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False


def stays(y: Yard) -> None:
    g, path = guest(y, 'hsperfdata_nobody', MAGIC)
    with g:
        g.move('h1')
        assert is_locked(path) and g.has_stayed(), 'the open has brought it home, or has found no lock'
        with open(path, 'rb') as f, mmap.mmap(f.fileno(), 0, prot=mmap.PROT_READ) as seen:  # as jstat does
            for text, then in (b'first', 'h2'), (b'other', 'home'), (b'third', None):
                g(f'count({text!r})')
                whole = (MAGIC.ljust(20000, b'.') + text).ljust(32768, b'.')
                promises.wait_until('the counters reach home', lambda: seen[:] == whole, 60, y.pump)
                assert is_locked(path) and (not then or g.has_stayed())
                if then:
                    g.move(then)
                assert seen[:] == whole


def comes_home(y: Yard, directory: str, magic: bytes) -> None:
    """For a file that only resembles such a one."""
    g, path = guest(y, directory, magic)
    with g:
        g.move('h1')
        assert is_locked(path)
        promises.wait_until('it is home', lambda: promises.trips(y, g.p), 60, y.pump)


CASES = {
    'stays': stays,
    'other-directory': lambda y: comes_home(y, 'data', MAGIC),
    'other-content': lambda y: comes_home(y, 'hsperfdata_nobody', b'else'),
}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
