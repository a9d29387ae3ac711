#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Both ends look at a process's mappings before the freeze. What changes afterwards counts all the same."""
import contextlib
import ctypes
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

# `page` is a mapping of its own, so that no change to it changes the list of mappings.
GUEST = '''
import ctypes, os, sys
c, PAGE = ctypes.CDLL(None), 4096
c.mmap.restype = ctypes.c_void_p
c.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long]
c.madvise.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int]
def anew(): return c.mmap(page, PAGE, 3, 0x32, -1, 0)
page = c.mmap(None, 3 * PAGE, 0, 0x22, -1, 0) + PAGE
anew()
big = b'x' * (64 << 20)
''' + asked.ANSWERS
ADVICE = {'dc': 10, 'dd': 16, 'wf': 18}
UPROBES, PERF_EVENT_OPEN = '/sys/bus/event_source/devices/uprobe/type', 298


def flags_at(pid: int, address: int) -> list[str]:
    """None of a process that has ended."""
    with contextlib.suppress(OSError), open(f'/proc/{pid}/smaps') as f:
        inside = False
        for words in map(str.split, f):
            if not words[0].endswith(':'):
                start, end = (int(x, 16) for x in words[0].split('-'))
                inside = start <= address < end
            elif inside and words[0] == 'VmFlags:':
                return words[1:]
    return []


def flags_at_home(y: Yard, before: str, meanwhile: str) -> list[str]:
    """It does one thing at home, and the other on its host while its memory goes ahead."""
    with asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'home') as g:
        pid, (page, big, _) = g.p.pid, g(f'page, id(big) + PAGE, {before}')
        g.move('h1')
        y.move(pid, 'h1')  # is answered when all its memory is there
        guest = promises.guest_of(y, pid)
        y.send(f'move {pid} home')
        promises.wait_until('its memory goes', lambda: not promises.lives(guest) or 'uw' in flags_at(guest, big), 60, lambda _: None)
        g(meanwhile)
        promises.wait_until('it is home', lambda: y.ended.get(pid), 60, y.pump)
        return flags_at(pid, page)


def given(y: Yard, flag: str) -> None:
    assert flag in flags_at_home(y, '0', f'c.madvise(page, PAGE, {ADVICE[flag]})')


def replaced(y: Yard) -> None:
    flags = flags_at_home(y, f'c.madvise(page, PAGE, {ADVICE["wf"]})', 'anew()')
    assert flags and 'wf' not in flags, flags


def given_at_home(y: Yard) -> None:
    """Also by a large process, whose flags take long to read."""
    with asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'home') as g:
        page, _ = g('page, globals().update(more=big * 4)')
        with asked.laying_out(y, g, 'h1'):
            assert g(f'c.madvise(page, PAGE, {ADVICE["wf"]})') == 0
        assert y.wait_line(f'moved {g.p.pid}').split()[3] == '0', 'it does not move'
        assert 'wf' in flags_at(promises.guest_of(y, g.p.pid), page)


def probe(pid: int) -> int:
    """The descriptor of a uprobe on its getppid()."""
    libc = ctypes.CDLL(None, use_errno=True)
    at = ctypes.cast(libc.getppid, ctypes.c_void_p).value
    with open('/proc/self/maps') as maps, open(UPROBES) as kind:
        rows = [(*(int(x, 16) for x in w[0].split('-')), int(w[2], 16), w[-1]) for w in map(str.split, maps)]
        offset, path = next((at - lo + offset, ctypes.create_string_buffer(name.encode())) for lo, hi, offset, name in rows if lo <= at < hi)
        attr = struct.pack('IIQQQQQIIQQ', int(kind.read()), 112, 0, 0, 0, 0, 0, 0, 0, ctypes.addressof(path), offset)
    fd = libc.syscall(PERF_EVENT_OPEN, ctypes.create_string_buffer(attr, 112), pid, -1, -1, 0)
    assert fd >= 0, os.strerror(ctypes.get_errno())
    return fd


def probed(y: Yard) -> None:
    """On a host, nobody would take the breakpoint out again."""
    if not os.path.exists(UPROBES):
        print('not tried, as this kernel has no uprobes:')
        return
    with asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'home') as g:
        with asked.laying_out(y, g, 'h1'):
            fd = probe(g.p.pid)
        answer = y.wait_line(f'moved {g.p.pid}')
        os.close(fd)
        assert 'uprobe' in answer, answer
        assert g('os.getppid() > 0')


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [*((f'given {flag}', lambda flag=flag: given(y, flag)) for flag in ADVICE), ('replaced', lambda: replaced(y)),
                           ('given-at-home', lambda: given_at_home(y)), ('probed', lambda: probed(y))])


promises.main(run)
