#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What a guest has read or written does not cross the network again, and yet it always gets what the file has now.

  file-cache.py [--seed N] [CASE...]
"""
import contextlib
import ctypes
import mmap
import os
import random
import struct
import subprocess
import sys
import zlib
from collections.abc import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

MIB = 1 << 20
SIZE = 8 * MIB
CLONE_NEWNET, SYS_PROCESS_MADVISE, MADV_PAGEOUT = 0x40000000, 440, 21
GUEST = '''
import os, random, signal, sys, threading, zlib
def crc(name, flags=os.O_RDONLY, size=8192):
    fd, value = os.open(name, flags), 0
    while part := os.read(fd, size): value = zlib.crc32(part, value)
    os.close(fd)
    return value
def write(name, seed, bytes_, flags=os.O_WRONLY | os.O_TRUNC):
    data, fd = random.Random(seed).randbytes(bytes_), os.open(name, flags | os.O_CREAT)
    for at in range(0, bytes_, 5000): os.write(fd, data[at:at + 5000])
    os.close(fd)
def wander(name, seed, mode):
    """Runs of reads from random places, and writes if the mode allows them."""
    rng, fd, value = random.Random(seed), os.open(name, mode), 0
    for _ in range(12):
        at, size = rng.randrange(os.fstat(fd).st_size), 1 + rng.randrange(1 << rng.randrange(10, 19))
        placed, writes = rng.random() < 0.5, mode == os.O_RDWR and rng.random() < 0.3
        os.lseek(fd, at, 0)
        for i in range(1 + rng.randrange(20 if writes else min(400, (3 << 20) // size))):
            if writes: os.pwrite(fd, rng.randbytes(size // 8), at + i * size) if placed else os.write(fd, rng.randbytes(size // 8))
            else: value = zlib.crc32(os.pread(fd, size, at + i * size) if placed else os.read(fd, size), value)
    os.close(fd)
    return value
def side_by_side(*works):
    said = {}
    threads = [threading.Thread(target=lambda i=i: said.update({i: works[i]()})) for i in range(len(works))]
    for t in threads: t.start()
    for t in threads: t.join()
    return sorted(said.items())
def ticking(name, seed):
    """Signals interrupt reads that wait for content."""
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
    try: return wander(name, seed, os.O_RDONLY)
    finally: signal.setitimer(signal.ITIMER_REAL, 0)
def in_child(work):
    r, w = os.pipe()
    if not os.fork(): os.write(w, repr(work()).encode()); os._exit(0)
    os.close(w)
    with open(r) as f: return f.read(), os.wait()[1]
''' + asked.ANSWERS


def guest(y: Yard, host: str = 'h1') -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], host)


def guest_on_fast_network(y: Yard) -> asked.Asked:
    """A busy machine may seem to be a slow network, but not to a link that does not compress."""
    y.send('compress 0')
    try:
        return guest(y)
    finally:
        y.send('compress 1')


@contextlib.contextmanager
def slow_network() -> Iterator[None]:
    subprocess.run('tc qdisc add dev lo root tbf rate 400mbit burst 64k latency 50ms'.split(), check=True)
    try:
        yield
    finally:
        subprocess.run('tc qdisc del dev lo root'.split(), check=True)


def carried() -> int:
    with open('/proc/net/dev') as f:
        return next(int(line.split()[1]) for line in f if line.split()[0] == 'lo:')


def fill(path: str, seed: int = 0, size: int = SIZE) -> None:
    with open(path, 'wb') as f:
        f.write(random.Random(seed).randbytes(size))


def one_pass(g: asked.Asked, flags: int = os.O_RDONLY, name: str = 'f') -> float:
    """The part of the file that has crossed the network."""
    before = carried()
    got = g(f'crc({name!r}, {flags})')
    after = carried()
    with open(f'{g.dir}/{name}', 'rb') as f:
        assert got == zlib.crc32(f.read()), 'it has read other bytes than the file has'
        return (after - before) / f.tell()


def warm(y: Yard, g: asked.Asked, flags: int = os.O_RDONLY) -> None:
    fill(f'{g.dir}/f')
    promises.wait_until('little crosses the network', lambda: one_pass(g, flags) < 0.1, 30, y.pump)


def cache_of(y: Yard, g: asked.Asked) -> tuple[int, int, dict[str, int]]:
    """Begin and end of the agent's mapping, and its figures in bytes."""
    mappings: list[tuple[int, int, dict[str, int]]] = []
    with open(f'/proc/{y.helpers(g.p.pid)[1]}/smaps') as f:
        for key, *rest in map(str.split, f):
            if not key.endswith(':'):
                begin, end = (int(x, 16) for x in key.split('-'))
                figures: dict[str, int] = {}
            elif rest[-1:] == ['kB']:
                figures[key[:-1]] = int(rest[0]) << 10
            elif key == 'VmFlags:' and {'wr', 'dc', 'nh'} <= set(rest):
                mappings.append((begin, end, figures))
    assert len(mappings) == 1, mappings
    return mappings[0]


def read_again(y: Yard, _: random.Random) -> None:
    """On a fast network the host keeps only what comes twice."""
    with guest_on_fast_network(y) as g:
        fill(f'{g.dir}/f')
        assert one_pass(g) > 1 and cache_of(y, g)[2]['Rss'] < MIB
        assert one_pass(g) > 1
        assert (third := one_pass(g)) < 0.1, third


def slow(y: Yard, _: random.Random) -> None:
    """On a slow one it gains at its second pass, and at its first through what it has written."""
    with slow_network(), guest(y) as g:
        warm(y, g)
        fill(f'{g.dir}/g', 1)
        assert one_pass(g, name='g') > 1
        assert (second := one_pass(g, name='g')) < 0.1, second
        for i, flags in enumerate((os.O_WRONLY | os.O_TRUNC, os.O_RDWR, os.O_WRONLY | os.O_APPEND)):
            g(f'write("w", {i}, {SIZE + 12345}, {flags})')
            assert (back := one_pass(g, name='w')) < 0.1, (flags, back)


def unleased(y: Yard, _: random.Random) -> None:
    """So does one that reads a file which is open for writing. It sees each byte that another process changes."""
    with guest(y) as g:
        warm(y, g, os.O_RDWR)
        with open(f'{g.dir}/f', 'r+b') as f, mmap.mmap(f.fileno(), 0) as m:
            for at in range(MIB, SIZE, MIB + 1):
                m[at] ^= 1
                one_pass(g, os.O_RDWR)
                m[at + 1] ^= 1  # the page is dirty, so the file's times stay
                one_pass(g)


def changed(y: Yard, rng: random.Random) -> None:
    """Of a file with the same size and times, only the changed parts travel."""
    with guest(y) as g:
        warm(y, g)
        for at in (0, MIB - 1, MIB, SIZE - 1, *rng.sample(range(SIZE), 4)):
            was = os.stat(f'{g.dir}/f')
            with open(f'{g.dir}/f', 'r+b') as f, mmap.mmap(f.fileno(), 0) as m:
                m[at] ^= 1 << rng.randrange(8)
            os.utime(f'{g.dir}/f', ns=(was.st_atime_ns, was.st_mtime_ns))
            assert (part := one_pass(g)) < 0.2, (at, part)
        for size in SIZE // 2 + 1, SIZE + 1:
            os.truncate(f'{g.dir}/f', size)
            one_pass(g)


def reclaimed(y: Yard, _: random.Random) -> None:
    """The kernel may take the memory. Then the content travels, and is kept again."""
    with guest(y) as g:
        warm(y, g)
        promises.wait_until('all is free for the kernel', lambda: cache_of(y, g)[2]['LazyFree'] > SIZE * 0.9, 30, y.pump)
        begin, end, _figures = cache_of(y, g)
        agent = os.pidfd_open(y.helpers(g.p.pid)[1])
        done = promises.LIBC.syscall(SYS_PROCESS_MADVISE, agent, struct.pack('QQ', end - SIZE // 2, SIZE // 2), ctypes.c_size_t(1), MADV_PAGEOUT, 0)
        os.close(agent)
        assert done == SIZE // 2 and cache_of(y, g)[2]['Rss'] < SIZE * 0.7, (done, cache_of(y, g))
        assert 0.3 < (part := one_pass(g)) < 0.7, part
        assert (part := one_pass(g)) < 0.1, part


def far(y: Yard, _: random.Random) -> None:
    """Places that differ by a multiple of 4 GiB do not get each other's bytes."""
    with guest(y) as g:
        places, parts = [MIB + i * (4 << 30) for i in range(3)], [random.Random(i).randbytes(SIZE) for i in range(3)]
        with open(f'{g.dir}/f', 'wb') as f:
            for at, part in zip(places, parts):
                os.pwrite(f.fileno(), part, at)

        def crossed() -> int:
            before = carried()
            assert g(f'[zlib.crc32(os.pread(fd, {SIZE}, at)) for fd in [os.open("f", 0)] for at in {places}]') == list(map(zlib.crc32, parts))
            return carried() - before
        promises.wait_until('less than half crosses the network', lambda: crossed() < 1.5 * SIZE, 30, y.pump)


def strict(y: Yard, _: random.Random) -> None:
    """A host that does not overcommit could not take the memory back."""
    setting = '/proc/sys/vm/overcommit_memory'
    with guest(y) as g:
        with open(f'{g.dir}/two', 'w') as f:
            f.write('2\n')
        fill(f'{g.dir}/f')
        subprocess.run(['mount', '--bind', f.name, setting], check=True)
        try:
            assert min(one_pass(g) for _ in range(4)) > 1
        finally:
            subprocess.run(['umount', setting], check=True)
        assert y.logged().count(f'guest {g.p.pid} gets no cache') == 1


def child(y: Yard, _: random.Random) -> None:
    """A child's agent has a cache of its own."""
    with guest(y) as g:
        warm(y, g)
        want = g('crc("f")')
        assert g('in_child(lambda: {crc("f") for _ in range(4)})') == (repr({want}), 0)
        assert one_pass(g) < 0.1 and g.has_stayed()


def change_both(paths: list[str], rng: random.Random) -> None:
    size = os.path.getsize(paths[0])
    at, new, cut = rng.randrange(size), rng.randbytes(1 + rng.randrange(1 << rng.randrange(20))), rng.random() < 0.2
    for path in paths:
        with open(path, 'r+b') as f:
            os.pwrite(f.fileno(), new, at)
            if cut:
                f.truncate(max(at, MIB))


def any_step(y: Yard, rng: random.Random) -> None:
    """Random reads and writes give the same as at home, while another process changes the files in between."""
    with slow_network(), guest(y) as g, guest(y, 'home') as h:
        for name in 'ab':
            fill(f'{g.dir}/{name}', ord(name), 5 * MIB)
            fill(f'{h.dir}/{name}', ord(name), 5 * MIB)
        for i in range(int(os.environ.get('GODWIT_ROUNDS', 60))):
            name, seed, mode = rng.choice('ab'), rng.randrange(1 << 30), rng.choice((os.O_RDONLY, os.O_RDWR))
            step = rng.choice(3 * [f'wander({name!r}, {seed}, {mode})'] + [
                f'crc({name!r}, {mode}, {1000 + rng.randrange(1 << rng.randrange(23))})',
                f'write({name!r}, {seed}, {rng.randrange(MIB, 5 * MIB)}, {rng.choice((os.O_WRONLY | os.O_TRUNC, os.O_RDWR))})',
                f'ticking({name!r}, {seed})',
                f'side_by_side(lambda: wander("a", {seed}, {mode}), lambda: wander("b", 1, 0), lambda: wander("b", {seed}, 0))'])
            g.begin(step)
            if rng.random() < 0.05:
                g.move(f'host{i}')
            assert h(step) == g.end(), f'step {i}: {step}'
            if rng.random() < 0.5:
                change_both([f'{g.dir}/{name}', f'{h.dir}/{name}'], rng)
        assert g('crc("a"), crc("b")') == h('crc("a"), crc("b")') and g.has_stayed()


CASES = {c.__name__.replace('_', '-'): c for c in (read_again, slow, unleased, changed, reclaimed, far, strict, child, any_step)}


def run(argv: list[str]) -> None:
    rng = promises.seed_of(argv)
    if promises.LIBC.unshare(CLONE_NEWNET):
        print('SKIP: there are no network namespaces')
        sys.exit(77)
    subprocess.run('ip link set lo up mtu 9000'.split(), check=True)
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y, promises.luck_of(rng, name))) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
