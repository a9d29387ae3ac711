#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Clocks on a host.

(a) a process that only reads clocks is moved again and again: wherever it is stopped, nothing is lost and no clock goes back;
(b) on a host it does not enter the kernel for them, and its output is the same;
(c) where home keeps the data of the clocks, a host has pages of its own: they are in nobody's way, and not in the image;
(d) a wait whose time only home knows ends in time, though the process moves all the while;
(e) the first two once more where the processor's counter cannot be used and each reading is a call;
(f) time() makes few trips, and is not ahead of the time that a file gets afterwards;
(g) short sleeps of a program with threads make no trip;
(h) the coarse clock makes a trip only the first time. It is neither behind what home has shown before, nor ahead of what it shows afterwards;
(i) CPU clocks and getrusage() make none while the deputy is idle, and agree with those that do;
(j) the raw clock goes back for no thread, and lies between the readings of a process at home.

  clocks.py [--seed N]      GODWIT_MOVES=N (150)
"""
import ctypes
import os
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

MOVES = int(os.environ.get('GODWIT_MOVES', '150'))
CLOCKSOURCES = '/sys/devices/system/clocksource/clocksource0/available_clocksource'
CLONE_NEWNS, MS_BIND, MS_REC, MS_PRIVATE = 0x20000, 4096, 16384, 1 << 18


def moved(y, pid, host):
    r, _, _, _, text = y.move(pid, host)
    assert r == 0 or -r in promises.HARMLESS, f'not moved to {host}: {r} {text}'
    return r == 0


def reads(y, rng, moves):
    """(a)"""
    want = promises.unmoved(['reader'])
    assert want[0] == 0, f'reader fails without being moved: {want}'
    p = promises.Program(['reader'], keep_running=True)
    try:
        done, end = 0, time.monotonic() + 120
        while done < moves:
            assert time.monotonic() < end and not p.ended(), f'only {done} moves: {y.ended.get(p.pid)}'
            done += moved(y, p.pid, rng.choice(promises.HOSTS + ['home']))
            y.pump(rng.random() * 0.01)
        got = p.finish(y.pump)
        assert got == want, f'after {done} moves: {got} instead of {want}'
        assert not promises.lost(y, [p.pid])
    finally:
        p.close()


def switches(guest):
    with open(f'/proc/{guest}/status') as f:
        return sum(int(line.split()[1]) for line in f if line.startswith('voluntary_ctxt_switches'))


def used_ns(guest):
    with open(f'/proc/{guest}/schedstat') as f:
        return int(f.read().split()[0])


def kernel_entries(y):
    """(b) how often the reader waits for an answer in a second of its own time: few of its readings are calls by intent."""
    p = promises.Program(['reader'], keep_running=True)
    try:
        assert moved(y, p.pid, 'h1')
        guest = promises.guest_of(y, p.pid)
        n, ns = switches(guest), used_ns(guest)
        promises.wait_until('the reader has run for 50 ms', lambda: used_ns(guest) > ns + 50000000, 60, y.pump)
        n, ns = switches(guest) - n, used_ns(guest) - ns
        assert p.finish(y.pump)[0] == 0
        return n * 1e9 / ns
    finally:
        p.close()


def seconds(y: Yard) -> None:
    """(f) around two turns of the second"""
    text = '''
import ctypes, os, sys
c = ctypes.CDLL(None)
def turns(n):
    fd, first, wrong = os.open('f', os.O_WRONLY | os.O_CREAT), c.time(None), []
    while (before := c.time(None)) < first + n:
        os.utime(fd)
        changed = os.fstat(fd).st_mtime_ns // 10 ** 9
        if changed < before: wrong.append((before, changed))
    return wrong
'''
    with asked.Asked(y, [sys.executable, '-IS', '-c', text + asked.ANSWERS], 'h1') as g:
        assert g('turns(2)') == []
        before = g.made_at_home()
        g('max(c.time(None) for _ in range(50000))')
        trips = (g.made_at_home() - before)['time']
        assert trips < 2000, f'{trips} of 50000 calls of time() go home'


def naps(y: Yard) -> None:
    """(g)"""
    text = '''
import ctypes, os, sys, threading
c, other = ctypes.CDLL(None), threading.Thread(target=threading.Event().wait, daemon=True)
'''
    with asked.Asked(y, [sys.executable, '-IS', '-c', text + asked.ANSWERS], 'h1') as g:
        for first, us, trips in ('0', 20, 100), ('other.start()', 20, 0), ('0', 200, 100):
            before = g.made_at_home()
            assert g(f'({first}, {{c.usleep({us}) for _ in range(100)}})[1]') == {0}
            made = (g.made_at_home() - before)['clock_nanosleep']
            assert made == trips, f'{made} of 100 sleeps of {us} us go home, instead of {trips}'


def coarse(y: Yard) -> None:
    """(h)"""
    text = '''
import ctypes, os, sys, time
c, ts = ctypes.CDLL(None), (ctypes.c_long * 2)()
def coarse():
    return time.clock_gettime_ns(6)
def by_call():
    return c.syscall(228, 6, ts) or ts[0] * 10 ** 9 + ts[1]
def wrong(n, lag):
    return [r for _ in range(n) for r in [(time.monotonic_ns() - lag, coarse(), by_call(), coarse(), time.monotonic_ns())] if list(r) != sorted(r)]
'''
    lag = round(2e9 * time.clock_getres(6))
    with asked.Asked(y, [sys.executable, '-IS', '-c', text + asked.ANSWERS], 'home') as g:
        for host in 'h1', 'h2':
            g.move(host)
            before = g.made_at_home()
            wrong = g(f'coarse() and wrong(5000, {lag})')
            trips = (g.made_at_home() - before)['clock_gettime']
            assert not wrong and trips <= 1, (wrong[:3], trips)
            readings = [(time.clock_gettime_ns(6), g('coarse()'), time.clock_gettime_ns(6), time.monotonic_ns() - lag) for _ in range(300)]
            assert all(first <= its <= max(then, if_late) for first, its, then, if_late in readings), readings


def raw(y: Yard) -> None:
    """(j)"""
    text = '''
import os, sys, threading, time
lock, seen = threading.Lock(), [0]
def raw():
    return time.clock_gettime_ns(4)
def goes_back(n):
    back = 0
    for _ in range(n):
        before, now = seen[0], raw()
        back += now < before
        with lock: seen[0] = max(seen[0], now)
    return back
def in_threads(n):
    back = []
    threads = [threading.Thread(target=lambda: back.append(goes_back(n))) for _ in range(3)]
    [t.start() for t in threads], [t.join() for t in threads]
    return back
'''
    with asked.Asked(y, [sys.executable, '-IS', '-c', text + asked.ANSWERS], 'home') as g:
        for host in 'h1', 'h2':
            g.move(host)
            assert g('in_threads(300)') == [0, 0, 0]
            readings = [(time.clock_gettime_ns(4), *g('[raw() for _ in range(5)]'), time.clock_gettime_ns(4)) for _ in range(50)]
            assert all(list(r) == sorted(r) for r in readings), [r for r in readings if list(r) != sorted(r)][:3]


def cpu_clocks(y: Yard) -> None:
    """(i)"""
    text = '''
import os, resource, sys, time
def usage():
    return sum(resource.getrusage(resource.RUSAGE_SELF)[:2])
def readings(clock, n):
    return [(i % 100 or os.getpriority(0, 0), sum(range(1000)), clock())[2] for i in range(n)]
'''
    with asked.Asked(y, [sys.executable, '-IS', '-c', text + asked.ANSWERS], 'h1') as g:
        for clock, call in ('time.process_time_ns', 'clock_gettime'), ('time.thread_time_ns', 'clock_gettime'), ('usage', 'getrusage'):
            before = g.made_at_home()
            seen = g(f'readings({clock}, 3000)')
            trips = (g.made_at_home() - before)[call]
            assert seen == sorted(seen) and seen[0] < seen[99] and trips == 30, (clock, trips)


def places(y, want, hosts):
    """(c) hosts[i]: where it goes at boundary i."""
    p = promises.Program(['places'], boundaries=True)
    try:
        for n, host in enumerate(hosts):
            poll = promises.select.poll()
            poll.register(p.at, promises.select.POLLIN)
            promises.wait_until(f'boundary {n}', lambda poll=poll: poll.poll(0), 30, y.pump)
            assert os.read(p.at, 4), f'it ended before boundary {n}: {y.ended.get(p.pid)}'
            if host:
                moved(y, p.pid, host)
            p.go(p.pid)
        got = p.finish(y.pump)
        assert got == want, f'{hosts}: {got} instead of {want}'
        assert not promises.lost(y, [p.pid])
    finally:
        p.close()


def waits(y):
    """(d) until the wait has ended it is at no place for long."""
    want = promises.unmoved(['epoll-time'])
    p = promises.Program(['epoll-time'], keep_running=True)
    try:
        moves = 0

        def has_ended() -> bool:
            nonlocal moves
            moves += moved(y, p.pid, promises.HOSTS[moves % 3])
            if moves > 2:
                p.stop()
            return p.ended()
        promises.wait_until('its end', has_ended, 60, lambda _: y.pump(0.05))
        got = p.finish(y.pump)
        assert got == want, f'after {moves} moves: {got} instead of {want}'
        assert moves > 2, f'only {moves} moves'
    finally:
        p.close()


# Boundaries 0 and 1: around the pages that the kernel chooses. 2: before a clock is read to where it cannot be stored, 3: before
# it maps over its clocks, then at each change.
WAYS = [('h1', 'home', 'h2', None, None, None, None), ('h1', 'h2', 'home', None, None, None, None),
        (None, None, None, 'h1', 'home', 'h2', 'home'), (None, None, 'h1', 'h2', 'h3', 'h1', 'home'),
        (None, None, 'h1', None, 'h1', 'h2', 'home'), ('h1', None, 'h2', 'h3', None, None, 'home')]


def without_counter():
    """From now on the programs that this process starts see a kernel that names no clock. (With another name, a quick vdso would count.)"""
    libc = ctypes.CDLL(None, use_errno=True)
    with tempfile.NamedTemporaryFile('w') as f:
        ok = libc.unshare(CLONE_NEWNS) == 0 and libc.mount(b'none', b'/', None, MS_REC | MS_PRIVATE, None) == 0 and \
            libc.mount(f.name.encode(), CLOCKSOURCES.encode(), None, MS_BIND, None) == 0
        assert ok, f'mount: {os.strerror(ctypes.get_errno())}'


def run(argv):
    rng = promises.seed_of(argv)
    want = promises.unmoved(['places'])
    assert want[0] == 0, f'places fails without being moved: {want}'
    with open(CLOCKSOURCES) as f:
        sources = f.read().split()
    y = promises.start_yard()
    reads(y, rng, MOVES)
    rate = kernel_entries(y)
    print(f'{" ".join(sources)}: {rate:.0f} waits in a second of its time', flush=True)
    for way in WAYS:
        places(y, want, way)
    waits(y)
    seconds(y)
    naps(y)
    coarse(y)
    cpu_clocks(y)
    raw(y)
    promises.check_nothing_left(y)
    without_counter()
    y = promises.start_yard()
    reads(y, rng, MOVES // 5)
    coarse(y)
    slow = kernel_entries(y)
    print(f'without the counter: {slow:.0f} waits', flush=True)
    promises.check_nothing_left(y)
    # The few calls that it makes by intent are hundreds of readings apart.
    assert 'tsc' not in sources or rate * 4 < slow, 'the counter is not used'


promises.main(run)
