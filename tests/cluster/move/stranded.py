#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The shepherd has fewer rights than its process, and the deputy has old mappings. Neither keeps a guest from coming home.

  stranded.py [CASE...]
"""
import os
import resource
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

GUEST = '''
import ctypes, mmap, os, resource, sys
libc, MB = ctypes.CDLL(None), 1 << 20
def call(*args): return libc.syscall(*map(ctypes.c_long, args))
libc.syscall.restype = ctypes.c_long
def write(name, content):
    with open(name, 'wb') as f: f.write(content)
def mapped(name, prot, flags):
    fd = os.open(name, os.O_RDWR if flags == mmap.MAP_SHARED else os.O_RDONLY)
    globals()['at'] = call(9, 0, os.fstat(fd).st_size, prot, flags, fd, 0)
    os.close(fd)
''' + asked.ANSWERS


def guest(y: Yard) -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'home')


def rewrites_where_we_cannot_look(y: Yard) -> None:
    """Only a capability lets it search the directory. The shepherd lacks that, as it does a supplementary group."""
    with guest(y) as g:
        os.mkdir(f'{g.dir}/private', 0o700)
        os.chown(f'{g.dir}/private', 9, 9)
        g('write("private/f", b"old"), mapped("private/f", mmap.PROT_READ, mmap.MAP_PRIVATE)')
        g.move('h1')
        assert g('[write("private/other", b"x") for _ in range(50)] and ctypes.string_at(at, 3)') == b'old' and g.has_stayed()
        assert g('write("private/f", b"new") or ctypes.string_at(at, 3)') == b'new'


def cut_by_its_name(y: Yard) -> None:
    with guest(y) as g:
        g('write("f", bytes(16384)), mapped("f", 3, mmap.MAP_SHARED)')
        g.move('h1')
        g('ctypes.memset(at, ord("x"), 16384)')
        os.truncate(f'{g.dir}/f', 100)
        g.move('home')
        assert g('ctypes.string_at(at, 100)') == b'x' * 100


def swaps_memory_under_a_limit(y: Yard) -> None:
    """It never has both halves at once."""
    with guest(y) as g:
        g('resource.setrlimit(resource.RLIMIT_DATA, (150 * MB, -1)), globals().update(at=call(9, 0, 200 * MB, 5, 0x22, -1, 0))')
        assert g('call(10, at + 100 * MB, 100 * MB, 3)') == 0
        g.move('h1')
        assert g('call(10, at + 100 * MB, 100 * MB, 5), call(10, at, 100 * MB, 3)') == (0, 0)
        g.move('home')


def swaps_mappings_under_the_limit(y: Yard) -> None:
    """It joins 40,000, and then makes as many others. A kernel allows 65,530 by default."""
    with guest(y) as g:
        g('write("f", b""), os.truncate("f", 40000 << 12), mapped("f", 3, mmap.MAP_PRIVATE)')
        g('globals().update(other=call(9, 0, 40000 << 12, 3, 0x22, -1, 0))')
        split = 'any(call(10, %s + (i << 12), 4096, 1) for i in range(0, 40000, 2))'
        assert not g(split % 'at')
        g.move('h1')
        assert g('call(10, at, 40000 << 12, 3)') == 0 and not g(split % 'other')
        g.move('home')


def keeps_its_cpu_limit_as_another_user(y: Yard) -> None:
    with guest(y) as g:
        resource.prlimit(g.p.pid, resource.RLIMIT_CPU, (1, 60))
        resource.prlimit(g.p.pid, resource.RLIMIT_CORE, (0, 1))
        g.move('h1')
        g.begin('os.setuid(9), any(iter(int, 1))')
        assert g.p.finish(y.pump, 30)[0] == -signal.SIGXCPU


CASES = {c.__name__.replace('_', '-'): c for c in (
    rewrites_where_we_cannot_look, cut_by_its_name, swaps_memory_under_a_limit, swaps_mappings_under_the_limit,
    keeps_its_cpu_limit_as_another_user)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run)
