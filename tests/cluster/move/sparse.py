#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Vast and nearly empty address spaces move quickly, or not at all.

A preloaded library has helpers believe in Linux before 6.7. To search VAST bytes there would take minutes.

  sparse.py [CASE...]
"""
import contextlib
import os
import re
import sys
from collections.abc import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

VAST, HEAP = 1 << 46, 8 << 20
NONE, WRITABLE = 0, 3
GUEST = f'''
import ctypes, sys
libc = ctypes.CDLL(None)
libc.syscall.restype = ctypes.c_long
def call(*args): return libc.syscall(*map(ctypes.c_long, args))
def reserve(size, prot): return call(9, 0, size, prot, 0x4022, -1, 0)
def fill(at, byte): return call(10, at, {HEAP}, 3) == 0 and ctypes.memset(at, byte, {HEAP}) > 0
def holds(at, byte): return call(10, at, {HEAP}, 3) == 0 and ctypes.string_at(at, {HEAP}) == bytes([byte]) * {HEAP}
''' + asked.ANSWERS


@contextlib.contextmanager
def old(y: Yard, *helpers: str) -> Iterator[asked.Asked]:
    """A program at home."""
    for helper in helpers:
        y.send(f'preload {helper} {promises.yard.BUILD}/tests/lib/no-pagemap-scan.so')
    y.send(f'fault agent {"guest-track" if "agent" in helpers else "-"}')
    try:
        with asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'home') as g:
            yield g
    finally:
        y.send('fault agent -')
        for helper in helpers:
            y.send(f'preload {helper} -')


def reserved(y: Yard) -> None:
    """As Haskell's and Java's heaps, which grow into what is reserved behind them."""
    for helpers in ('shepherd', 'agent'), ('shepherd',), ('agent',):
        with old(y, *helpers) as g:
            at = g(f'reserve({VAST}, {NONE})')
            for i, host in enumerate(('h1', 'h2', 'home', 'h1', 'home')):
                assert g(f'fill({at + i * HEAP}, {i + 1})')
                g.move(host)
                assert all(g(f'holds({at + k * HEAP}, {k + 1})') for k in range(i + 1)), (helpers, host)


def grows_while_memory_follows(y: Yard) -> None:
    """What was only reserved when it left is in use when it comes back."""
    size = 400 << 20
    with old(y, 'shepherd') as g:
        at = g(f'reserve({VAST}, {NONE})')
        assert g(f'call(10, {at}, {size}, {WRITABLE}) == 0 and ctypes.memset({at}, 1, {size}) > 0')
        g.move('h1')
        assert g(f'fill({at + size}, 2)')
        g.move('home')
        assert g(f'holds({at + size - HEAP}, 1) and holds({at + size}, 2) and holds({at + size + HEAP}, 0)')


def many_reserved(y: Yard) -> None:
    """As the memories of WebAssembly."""
    with old(y, 'shepherd', 'agent') as g:
        places = g(f'[at for at in [reserve({10 << 30}, {NONE}) for _ in range(3000)] if call(10, at, 4096, 3) == 0 and ctypes.memset(at, 5, 1)]')
        for host in 'h1', 'home':
            g.move(host)
        assert len(places) == 3000 and g(f'all(ctypes.string_at(at, 2) == bytes([5, 0]) for at in {places})')


def dropped_quickly(y: Yard) -> None:
    """Home drops its copy of the memory by calls of the deputy, and a move home waits for that. What is empty needs few."""
    def figure(name: str) -> int:
        with open(f'/proc/{g.p.pid}/status') as f:
            return int(dict(line.split(':', 1) for line in f)[name].split()[0])
    for helpers, prot in ((), WRITABLE), (('shepherd',), NONE):
        if not helpers and tuple(map(int, re.findall(r'\d+', os.uname().release)[:2])) < (6, 7):
            print('writable memory is not tried, as this kernel has no PAGEMAP_SCAN:')
            continue
        with old(y, *helpers) as g:
            assert g(f'all(fill(reserve({4 << 30}, {prot}), 1) for _ in range(3))')
            before = figure('voluntary_ctxt_switches')
            g.move('h1')
            promises.wait_until('home has dropped it', lambda: figure('RssAnon') < 1024, 60, y.pump)
            stops = figure('voluntary_ctxt_switches') - before
            assert stops < 700, f'the deputy has stopped {stops} times'


def hidden(y: Yard) -> None:
    """A mapping that cannot be accessed may have pages."""
    size = 20 << 30
    with old(y, 'shepherd', 'agent') as g:
        at = g(f'reserve({size}, {WRITABLE})')
        assert g(f'fill({at + size - HEAP}, 7)') and g(f'call(10, {at}, {size}, {NONE})') == 0
        for host in 'h1', 'h2', 'home':
            g.move(host)
        assert g(f'holds({at + size - HEAP}, 7)')


def refused(y: Yard, g: asked.Asked, words: str) -> None:
    r, _, _, _, why = y.move(g.p.pid, 'h1')
    assert r != 0 and words in why and 'Linux 6.7' in why, (r, why)


def shadow(y: Yard) -> None:
    """As that of a sanitizer."""
    for helper, words in ('shepherd', 'stays home'), ('agent', 'cannot be built there'):
        with old(y, helper) as g:
            at = g(f'reserve({VAST}, {WRITABLE})')
            assert g(f'fill({at}, 7)')
            refused(y, g, words)
            assert g(f'call(11, {at + HEAP}, {VAST - HEAP})') == 0
            g.move('h1')
            assert g(f'holds({at}, 7)')


def shadow_on_an_old_host(y: Yard) -> None:
    with old(y, 'agent') as g:
        g.move('h1')
        assert g(f'reserve({300 << 30}, {WRITABLE}) > 0') and g.has_stayed()
        assert g(f'reserve({300 << 30}, {WRITABLE}) > 0')
        promises.wait_until('it has come home', lambda: promises.trips(y, g.p), 30, y.pump)


def shadow_comes_to_an_old_home(y: Yard) -> None:
    with old(y, 'shepherd') as g:
        g.move('h1')
        at = g(f'reserve({VAST}, {WRITABLE})')
        assert g(f'fill({at}, 7)') and g(f'fill({at + VAST // 2}, 8)') and g.has_stayed()
        g.move('home')
        assert g(f'holds({at}, 7)') and g(f'holds({at + VAST // 2}, 8)') and g(f'holds({at + HEAP}, 0)')


CASES = {c.__name__.replace('_', '-'): c for c in (reserved, grows_while_memory_follows, many_reserved, dropped_quickly, hidden, shadow,
                                                   shadow_on_an_old_host, shadow_comes_to_an_old_home)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run)
