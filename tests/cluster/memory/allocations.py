#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A large allocation that the host refuses is made at home; any other is made on the host, also during a move.

Home and host have one kernel here. A limit on the agent's address space stands for a small host.

  allocations.py [CASE...]
"""
import os
import resource
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

LARGE, HUGE = 128 << 20, 1 << 44
GUEST = '''
import ctypes, os, resource, sys
libc = ctypes.CDLL(None, use_errno=True)
libc.syscall.restype = ctypes.c_long
def call(*args): return libc.syscall(*map(ctypes.c_long, args))
def reserve(size, prot=0, flags=0): return call(9, 0, size, prot, 0x22 | flags, -1, 0)
def mmap(size): return reserve(size, 3) > 0
def mprotect(size): return call(10, reserve(size), size, 3) == 0
def mremap(size): return call(25, reserve(4096, 3), 4096, 4096 + size, 1) > 0
def droppable():
    at = call(9, 0, 4096, 3, 0x28, -1, 0)
    return at > 0 and ctypes.memset(at, 7, 1) and at
def exhaust(which, field):
    """Makes a call at home while not one page is left."""
    used = int(open('/proc/self/status').read().partition(field)[2].split()[0]) << 10
    resource.setrlimit(which, (used + (8 << 20),) * 2)
    return lambda: (any(reserve(4096, 3 + 4 * (i % 2)) < 0 for i in range(5000)), call(26, 0, 0, 0))
def in_a_child(at):
    if pid := os.fork(): return os.waitpid(pid, 0)[1] >> 8
    os._exit(ctypes.string_at(at, 1)[0])
''' + asked.ANSWERS
CALLS = 'mmap', 'mprotect', 'mremap'
NORESERVE = 0x4000


def guest(y: Yard, host: str) -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], host)


def has_come_home(y: Yard, g: asked.Asked, call: str) -> None:
    promises.wait_until('it has come home', lambda: promises.trips(y, g.p), 30, y.pump)
    assert y.ended[g.p.pid][-1][1].endswith(f'its host ran short of memory: {call}'), y.ended[g.p.pid]


def granted(y: Yard) -> None:
    with guest(y, 'h1') as g:
        assert all(g(f'{call}({LARGE})') for call in CALLS) and g(f'reserve({HUGE}) > 0') and g.has_stayed()


def on_a_small_host(y: Yard, faults: str = '-') -> asked.Asked:
    y.send(f'fault shepherd {faults}')
    g = guest(y, 'h1')
    y.send('fault shepherd -')
    agent = y.helpers(g.p.pid)[1]
    with open(f'/proc/{agent}/statm') as f:
        size = int(f.read().split()[0]) * resource.getpagesize()
    resource.prlimit(agent, resource.RLIMIT_AS, (size + LARGE // 2, resource.RLIM_INFINITY))
    return g


def home_gives_up(y: Yard) -> None:
    """The guest is not ended for a host's want of memory."""
    with on_a_small_host(y, 'shep-rebuilt:1,shep-again:1') as g:
        assert g(f'mmap({LARGE})')
        has_come_home(y, g, 'mmap')


def no_way_home(y: Yard) -> None:
    """The host's kernel decides. It does not know of the limit, and grants it."""
    with on_a_small_host(y, ','.join(f'shep-rebuilt:{i + 1}' for i in range(12))) as g:
        assert g(f'mmap({LARGE})') and g.has_stayed()


def small_host(y: Yard) -> None:
    for call in CALLS:
        with on_a_small_host(y) as g:
            assert g(f'{call}({LARGE // 2})') and g.has_stayed()
            assert g(f'{call}({LARGE})')
            has_come_home(y, g, call)


def strict(y: Yard) -> None:
    """A host that does not overcommit takes no guest."""
    setting = '/proc/sys/vm/overcommit_memory'
    with guest(y, 'h1') as g:
        with open(f'{g.dir}/two', 'w') as f:
            f.write('2\n')
        subprocess.run(['mount', '--bind', f.name, setting], check=True)
        try:
            r, _, _, _, why = y.move(g.p.pid, 'h2')
        finally:
            subprocess.run(['umount', setting], check=True)
        assert r != 0 and 'the host has vm.overcommit_memory=2' in why, (r, why)
        g.move('h2')


def beyond_the_machine(y: Yard) -> None:
    """What the kernel grants depends on vm.overcommit_memory."""
    for call, what in [(call, f'{call}({HUGE})') for call in CALLS] + [('mmap', f'reserve({HUGE}, 3, {NORESERVE}) > 0')]:
        with guest(y, 'home') as g:
            want = g(what)
        with guest(y, 'h1') as g:
            assert g(what) == want
            if want:
                assert g.has_stayed()
            else:
                has_come_home(y, g, call)


def droppable(y: Yard) -> None:
    """Where the state of getrandom() lies. A child must not inherit it."""
    with guest(y, 'h1') as g:
        at = g('droppable()')
        if not at:
            print('not tried, as this kernel has no MAP_DROPPABLE:')
            return
        assert g.has_stayed()
        for host in 'h2', 'h1', 'home', 'h1':
            assert g(f'in_a_child({at})') == 0
            g.move(host)
        assert g(f'ctypes.string_at({at}, 1), in_a_child({at})') == (b'\7', 0)


def old_host(y: Yard) -> None:
    """Its kernel has no MAP_DROPPABLE."""
    y.send(f'preload agent {promises.yard.BUILD}/tests/lib/no-droppable.so')
    try:
        with guest(y, 'home') as g:
            want = g('bool(droppable())')
            g.move('h1')
            assert g('bool(droppable())') == want
            promises.wait_until('it has come home', lambda: promises.trips(y, g.p), 30, y.pump)
            assert y.ended[g.p.pid][-1][1].endswith('done at home: mmap'), y.ended[g.p.pid]
    finally:
        y.send('preload agent -')


def numa(y: Yard) -> None:
    """What libnuma and OpenBLAS do when a program starts."""
    calls = f'call(239, 0, 0, 0, 0, 0), call(238, 0, 0, 1025), call(237, reserve({LARGE}, 3), {LARGE}, 1, 0, 0, 0)'
    with guest(y, 'home') as g:
        want = g(calls)
        g.move('h1')
        assert g(calls) == want and g.has_stayed()


def no_futex2(y: Yard) -> None:
    """A call that only the host's kernel lacks is made at home."""
    wake = 'call(454, reserve(4096, 3), 1, 1, 130)'
    y.send('fault agent guest-futex2')
    try:
        with guest(y, 'home') as g:
            want = g(wake)
            g.move('h1')
            assert g(wake) == want
            promises.wait_until('it has come home', lambda: promises.trips(y, g.p), 30, y.pump)
            assert y.ended[g.p.pid][-1][1].endswith('done at home: futex_wake'), y.ended[g.p.pid]
    finally:
        y.send('fault agent -')


GROWER = '''
import threading
many = reserve(4000 << 12, 3)
for i in range(0, 4000, 2): call(10, many + (i << 12), 4096, 1)
area, size, state = reserve(1 << 36), 8 << 20, {'grown': 0}
call(11, area + size, (1 << 36) - size), call(10, area, size, 3), ctypes.memset(area, 1, size)
def grow(size):
    while call(25, area, size, size + 4096, 0) == area:
        size += 4096
        state['grown'] += bool(sum(range(5000)))
    state['error'] = os.strerror(ctypes.get_errno())
threading.Thread(target=grow, args=[size], daemon=True).start()
'''


def grows_on_its_way(y: Yard) -> None:
    """A mapping that grows while its host reads the thousands above it stays one, which mremap() needs."""
    with asked.Asked(y, [sys.executable, '-IS', '-c', GUEST.replace(asked.ANSWERS, GROWER + asked.ANSWERS)], 'home') as g:
        for host in ('h1', 'home') * 6:
            g.move(host)
            before = g('state')['grown']
            promises.wait_until('it grows', lambda before=before: (s := g('state'))['grown'] > before + 1000 or 'error' in s, 60, y.pump)
            assert 'error' not in g('state'), g('state')


def at_its_limit(y: Yard) -> None:
    """A guest that has used up a limit on its memory still comes home."""
    for which, field in (resource.RLIMIT_AS, 'VmSize:'), (resource.RLIMIT_DATA, 'VmData:'):
        with guest(y, 'home') as g:
            g(f'globals().update(fill=exhaust({which}, "{field}"))')
            g.move('h1')
            assert g('fill()') == (True, 0)
            promises.wait_until('it has come home', lambda: promises.trips(y, g.p), 30, y.pump)


def limit_from_outside(y: Yard) -> None:
    """What another process sets by prlimit holds soon."""
    with guest(y, 'h1') as g:
        resource.prlimit(g.p.pid, resource.RLIMIT_AS, (1 << 32, resource.RLIM_INFINITY))
        promises.wait_until('it has come home', lambda: promises.trips(y, g.p), 30, y.pump)
        assert g(f'reserve({1 << 33})') < 0


CASES = {c.__name__.replace('_', '-'): c for c in (granted, small_host, home_gives_up, no_way_home, beyond_the_machine, droppable, old_host,
                                                   strict, numa, no_futex2, grows_on_its_way, at_its_limit, limit_from_outside)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
