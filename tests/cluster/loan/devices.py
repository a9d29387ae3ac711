#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A host answers for /dev/null, /dev/zero and /dev/urandom, as home would, and only while the descriptor stands for one.

  devices.py [CASE...]
"""
import os
import sys
import zlib

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

GUEST = '''
import ctypes, os, sys
libc = ctypes.CDLL(None, use_errno=True)
def tried(call, *args):
    try: return call(*args)
    except OSError as e: return -e.errno
def raw(call, *args):
    n = call(*args)
    return n if n >= 0 else -ctypes.get_errno()
def length(said):
    return said if isinstance(said, int) else len(said)
def use(name, mode):
    fd = os.open(name, mode)
    said = [(tried(os.write, fd, b'abc'), length(tried(os.read, fd, 5))) for _ in range(99)]
    said += [tried(os.writev, fd, [b'a', b'bc']), tried(os.readv, fd, [bytearray(3), bytearray(1 << 20)]), tried(os.write, fd, bytes(3 << 20))]
    said += [tried(os.lseek, fd, 7, 0), tried(os.lseek, fd, 0, 1), length(tried(os.pread, fd, 4, 9)), tried(os.pwrite, fd, b'a', 9), os.isatty(fd)]
    return said, os.close(fd)
def misuse(name, call, at):
    fd = os.open(name, os.O_RDWR)
    return [os.read(fd, 0) for _ in range(9)][0], raw(call, fd, ctypes.c_void_p(at), 9), os.close(fd)
''' + asked.NUMBERS + asked.ANSWERS


def guest(y: Yard, host: str = 'h1') -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], host)


def as_at_home(y: Yard) -> None:
    with guest(y) as g, guest(y, 'home') as twin:
        for name in 'null', 'zero', 'random', 'urandom', 'full':
            for mode in os.O_RDONLY, os.O_WRONLY, os.O_RDWR, os.O_ACCMODE:
                got, want = (each(f'use("/dev/{name}", {mode})') for each in (g, twin))
                assert got == want, (name, mode, got[0][98:], want[0][98:])
        assert g.has_stayed()


def bad_buffers(y: Yard) -> None:
    """Some of these calls bring it home."""
    with guest(y, 'home') as g:
        for what in (f'misuse("/dev/{name}", libc.{call}, {at})' for name in ('null', 'zero', 'urandom') for call in ('read', 'write') for at in (0, -1)):
            want = g(what)
            g.move('h1')
            assert g(what) == want, (what, want)
            y.move(g.p.pid, 'home')


def few_trips(y: Yard) -> None:
    with guest(y) as g:
        null, zero, random = g('[os.open("/dev/" + name, os.O_RDWR) for name in ("null", "zero", "urandom")]')
        assert g(f'numbers({null}, 0, 20000), os.write({null}, bytes(99 << 20))') == (20000, 99 << 20)
        assert g.waits() < 2000, f'{g.waits()} waits'
        assert g(f'[os.readv({zero}, [room]) == room.count(0) for room in [bytearray(b"x" * n) for n in range(1, 600000, 9999)]]') == [True] * 61
        noise = g(f'b"".join(os.read({random}, n) for n in [99] * 99 + [600000])')
        assert len(zlib.compress(noise)) > len(noise) == 609801 and noise.count(noise[-99:]) == 1
        made = g.made_at_home()
        assert made['write'] + made['read'] < 50 and g.has_stayed(), made


def replaced(y: Yard) -> None:
    """What it writes afterwards reaches the file that has the number then."""
    with guest(y) as g:
        for name, how in ('a', 'os.dup2(os.open("a", 0o101), fd)'), ('b', 'os.close(fd) or os.open("b", 0o101)'):
            g('globals().update(fd=os.open("/dev/null", os.O_WRONLY))')
            assert g(f'numbers(fd, 0, 100), ({how}) == fd, numbers(fd, 0, 100)') == (100, True, 100)
            with open(f'{g.dir}/{name}', 'rb') as f:
                assert f.read() == b''.join(b'%07d\n' % i for i in range(100))


CASES = {c.__name__.replace('_', '-'): c for c in (as_at_home, bad_buffers, few_trips, replaced)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run)
