#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest goes through a file by pread(), as through a database: few trips, and no byte older than what it has learned.

  scans.py [CASE...]
"""
import contextlib
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../lib'))
import promises
from file_guest import FULL, guest, in_place
from yard import Yard

PAGES = 4000
HOLDS_NS = 2_300_000  # docs/limits.md


def page(i: int) -> bytes:
    return b'%07d\n' % i * 512


def fill(path: str) -> None:
    with open(path, 'wb') as f:
        f.writelines(map(page, range(PAGES)))


@contextlib.contextmanager
def all_the_time(work: Callable[[], None]) -> Iterator[None]:
    over = threading.Event()

    def repeat() -> None:
        while not over.wait(0.0002):
            work()
    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()


def database(y: Yard) -> None:
    """In either mode and under a lock, it reads to the file's end with few trips and few switches to the agent."""
    for mode in 'O_RDWR', 'O_RDONLY':
        with guest(y) as g:
            fill(f'{g.dir}/f')
            fd = g(f'os.open("f", os.{mode})')
            g(f'fcntl.lockf({fd}, fcntl.LOCK_SH)')
            before = g.waits()
            assert g(f'walk_tree({fd}, {PAGES}), os.pread({fd}, 4096, {PAGES * 4096 - 8}), os.lseek({fd}, 0, 1)') == ([], page(PAGES - 1)[:8], 0)
            waits, made = g.waits() - before, g.made_at_home()
            assert waits < PAGES / 2 and made['pread64'] < PAGES / 20, f'{mode}: {waits} waits, {made}'


def position(y: Yard) -> None:
    """What answers pread() does not know the position."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDWR)')
        g('[os.read(fd, 8) and os.lseek(fd, 0, 1) for fd in [os.open("/usr/bin/env", os.O_RDONLY)] for _ in range(50)]')
        got = g(f'[(len(os.pread({fd}, 8, i * 8)), os.lseek({fd}, 0, 1), os.read({fd}, 4096)[:8]) for i in range(100) if walk_tree({fd}, 30) == []]')
        assert got == [(8, i * 4096, page(i)[:8]) for i in range(100)]


def threads(y: Yard) -> None:
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDWR)')
        assert g(f'in_threads(lambda: walk_tree({fd}, {PAGES}))') == [[]]
        assert g.made_at_home()['pread64'] < PAGES / 10, g.made_at_home()
        assert g(f'in_threads(*3 * [lambda: walk_tree({fd}, {PAGES // 4})])') == [[]] * 3


def clock(y: Yard) -> None:
    """The file always has a recent time. What the guest reads is never much older than its clock."""
    written = []

    def note_time() -> None:
        os.pwrite(f.fileno(), b'%8d' % len(written), 0)
        written.append(time.monotonic_ns())
    with guest(y) as g, open(f'{g.dir}/f', 'wb') as f:
        fill(f.name)
        note_time()
        with all_the_time(note_time):
            seen = g(f'last_seen(os.open("f", os.O_RDWR), {2000 if FULL else 100})')
        late = {n: ns - written[n + 1] for n, ns in seen.items() if n + 1 < len(written) and ns - written[n + 1] > HOLDS_NS}
        assert not late, f'ns after the next write: {late}'


def told_by_memory(y: Yard) -> None:
    """A page of a mapped file is news, though the guest makes no call for it."""
    count, places = 0, 100

    def count_on() -> None:
        nonlocal count
        count += 1
        os.pwrite(f.fileno(), b'%8d' % count, 0)
        for i in range(places):
            os.pwrite(m.fileno(), b'%8d' % count, i << 17)
    with guest(y) as g, open(f'{g.dir}/f', 'wb') as f, open(f'{g.dir}/m', 'wb') as m:
        fill(f.name)
        count_on()
        with all_the_time(count_on):
            seen = g(f'mapped_and_read(os.open("f", os.O_RDWR), "m", {places})')
        assert all(read >= mapped for mapped, read in seen) and g.has_stayed(), seen


def two_guests(y: Yard) -> None:
    """Each changes what the other reads next: one at least sees the other's news."""
    with guest(y) as a, guest(y, 'h2') as b:
        for g in a, b:
            g(f'globals().update(fd=os.open("{a.dir}/f", os.O_RDWR | os.O_CREAT)) or place_numbers(fd, 20000)')
        for i in range(10000 if FULL else 200):
            new = b'%8d' % i
            for g, mine, other in (a, 160, 168), (b, 168, 160):
                g.begin(f'scan(fd, 0, 20), os.pwrite(fd, {new}, {mine}), os.pread(fd, 8, {other}), os.pread(fd, 8, {mine})')
            seen = a.end(), b.end()
            assert new in (seen[0][2], seen[1][2]) and all(s[0] == [] and s[3] == new for s in seen), f'round {i}: {seen}'


def polling(y: Yard) -> None:
    """One that makes no other call sees a change, too, though nothing else wakes its agent."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDWR)')
        g.begin(f'put("begun", ""), any(os.pread({fd}, 1, 0) == b"x" for _ in iter(int, 1))')
        promises.wait_until('it has begun', lambda: os.path.exists(f'{g.dir}/begun'), 60, y.pump)
        before = g.waits()
        promises.wait_until('it asks again and again', lambda: g.waits() > before + 100, 10, y.pump)
        in_place(f'{g.dir}/f', 'x')
        assert g.end()[1]


def moved(y: Yard) -> None:
    """Signals and moves meet parts that are on their way."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDWR)')
        g('int(signal.signal(signal.SIGUSR1, lambda *_: None))')
        g.begin(f'[x for _ in iter(lambda: os.path.exists("stop"), True) for x in walk_tree({fd}, {PAGES})]')
        for hosts in (['h2'], ['home', 'h1']) * (20 if FULL else 2):
            before = g.waits()
            promises.wait_until('it reads', lambda: os.kill(g.p.pid, signal.SIGUSR1) or g.waits() > before + 200, 60, y.pump)
            for host in hosts:
                g.move(host)
        open(f'{g.dir}/stop', 'w').close()
        assert g.end() == []


CASES = {c.__name__.replace('_', '-'): c for c in (database, position, threads, clock, told_by_memory, two_guests, polling, moved)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
