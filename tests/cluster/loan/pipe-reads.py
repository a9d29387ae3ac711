#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Pipes of home that are read on a host: the bytes come ahead, yet the pipe holds exactly what the guest has not read.

  pipe-reads.py [CASE...]
"""
import contextlib
import errno
import fcntl
import os
import random
import select
import signal
import subprocess
import sys
import termios
import zlib

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import promises  # noqa: E402

GUEST = '''
import array, itertools, os, select, signal, subprocess, sys, threading, zlib
def take(n):
    return [int(os.read(fd, 8)) for _ in range(n)]
def sum_all(size, crc=0):
    while piece := os.read(fd, size or 1 + (crc >> 8) % (1 << crc % 19)):
        crc = zlib.crc32(piece, crc)
    return crc
def sum_blocks(sizes, crc=0):
    for size in itertools.cycle(sizes):
        if not (piece := os.read(fd, size << 10)): return crc
        crc = zlib.crc32(piece, crc)
def error(f, *args):
    try: f(*args)
    except OSError as e: return e.errno
def compute_until_signal():
    while not heard: pass
    heard.clear()
def compute_until_flag():
    while not flag[0]: pass
def in_thread(n):
    got = []
    t = threading.Thread(target=lambda: got.extend(take(n))); t.start(); t.join()
    return got
def beside(work):
    threading.Thread(target=work, daemon=True).start()
def trip_now_and_then():
    while True: os.getcwd(); select.select([], [], [], 0.0003)
def two_readers(n):
    """The other one reads by a copy of the descriptor, and so at home."""
    other = []
    t = threading.Thread(target=lambda copy=os.dup(fd): other.extend(int(os.read(copy, 8)) for _ in range(n // 20))); t.start()
    return take(n - n // 20), t.join() or other
def take_by_vectors(n):
    a, b = bytearray(3), bytearray(5)
    return [os.readv(fd, [a, b]) and int(a + b) for _ in range(n)]
heard, flag = [], array.array('b', [0])
signal.signal(signal.SIGALRM, lambda *_: heard.append(1))
''' + asked.ANSWERS


class Fed(asked.Asked):
    """A guest that alone reads a pipe, as `fd`. We write numbers of eight bytes into it."""

    def __init__(self, y, user=None):
        super().__init__(y, ['/usr/bin/python3' if user else sys.executable, '-IS', '-c', GUEST], 'h1', user=user)
        r, w = self('os.pipe()')
        self.pipe = self.enter_context(open(f'/proc/{self.p.pid}/fd/{w}', 'wb', buffering=0))
        self(f'os.close({w}) or globals().update(fd={r})')
        self.fed = self.taken = 0

    def feed(self, n):
        self.pipe.write(b''.join(b'%07d\n' % i for i in range(self.fed, self.fed + n)))
        self.fed += n

    def expect(self, got, n):
        assert got == list(range(self.taken, self.taken + n)), f'{len(got)} numbers, {got[:1]} to {got[-1:]}, at {self.taken}'
        self.taken += n

    def left(self):
        return int.from_bytes(fcntl.ioctl(self.pipe, termios.FIONREAD, bytes(4)), sys.byteorder) // 8

    def reads_at_home(self):
        with open(f'/proc/{self.p.pid}/io') as f:
            return int(dict(line.split(':') for line in f)['syscr'])

    def trips_for_thousand(self):
        before = self.reads_at_home()
        self.feed(1000)
        self.expect(self('take(1000)'), 1000)
        return self.reads_at_home() - before

    def until_ahead(self):
        """Home looks for other readers only now and then, and gives up if the machine is too busy."""
        promises.wait_until('its reads make no trips', lambda: self.trips_for_thousand() < 20, 60, self.y.pump)


def ahead(y):
    """When the guest says anything, the pipe has the rest. Short reads, the end and errors are as at home."""
    with Fed(y, 4321) as g:
        g.until_ahead()
        g.feed(5000)
        waits = g.waits()
        for _ in range(4):
            g.expect(g('take(1000)'), 1000)
            assert g.left() == g.fed - g.taken
        assert g.waits() - waits < 1000, 'each read reaches the agent'
        others = 'len(take(9)), error(os.lseek, fd, 0, 1), error(os.pread, fd, 8, 64), os.isatty(fd)'
        assert g(f'{{({others}) for _ in range(50)}}') == {(9, errno.ESPIPE, errno.ESPIPE, False)}
        assert g('take(100) and len(os.read(fd, 9999))') == 450 * 8
        g.pipe.close()
        assert g('os.read(fd, 8)') == b''


def room(y):
    """The writer gets room also if the guest makes no call after its reads."""
    with Fed(y) as g:
        g.until_ahead()
        g.feed(2000)
        g.begin('take(1000), compute_until_signal()')
        promises.wait_until('the pipe has the rest', lambda: g.left() == 1000, 30, y.pump)
        os.kill(g.p.pid, signal.SIGALRM)
        g.expect(g.end()[0], 1000)


def in_turns(y):
    """Whoever reads on, and by whatever descriptor, gets the next bytes."""
    ways = ('[int(os.read(os.dup(fd), 8))]', '[int(os.read(os.open(f"/dev/fd/{fd}", os.O_RDONLY), 8))]', 'in_thread(1)',
            '[int(subprocess.check_output(["head", "-c8"], stdin=fd))]')
    with Fed(y) as g:
        for way in ways:
            g.until_ahead()
            g.feed(201)
            g.expect(g(f'take(100) + {way} + take(100)'), 201)


def threads(y):
    """Bytes come ahead while another thread waits at home. Each is read once, also beside that thread's trips and its own reads."""
    with Fed(y) as g:
        g('beside(lambda: select.select([], [], []))')
        g.until_ahead()
        g('beside(trip_now_and_then)')
        for _ in range(20):
            g.feed(4000)
            g.expect(g('take(4000)'), 4000)
            g.feed(4000)
            one, other = g('two_readers(4000)')
            assert one == sorted(one) and other == sorted(other)
            g.expect(sorted(one + other), 4000)
        assert g.has_stayed()


def vectors(y):
    """As musl's fread() makes them."""
    with Fed(y) as g:
        g.until_ahead()
        before, waits = g.reads_at_home(), g.waits()
        g.feed(5000)
        g.expect(g('take_by_vectors(5000)'), 5000)
        assert g.reads_at_home() - before < 100 and g.waits() - waits < 1000


def told_by_signal(y):
    """Another process reads on while the guest waits for its signal."""
    with Fed(y) as g:
        g.until_ahead()
        g.feed(300)
        g.begin('take(100), compute_until_signal(), take(100)')
        promises.wait_until('the pipe has the rest', lambda: g.left() == 200, 30, y.pump)
        with open(f'/proc/self/fd/{g.pipe.fileno()}', 'rb', buffering=0) as ours:
            between = [int(line) for line in ours.read(800).split()]
        os.kill(g.p.pid, signal.SIGALRM)
        first, _, last = g.end()
        g.expect(first + between + last, 300)


def other_readers(y):
    """Nothing comes ahead from a pipe that another process may read: by an end of its own, or as the guest's child."""
    with Fed(y) as g:
        with open(f'/proc/self/fd/{g.pipe.fileno()}', 'rb'):
            assert g.trips_for_thousand() >= 1000
        g.until_ahead()
        g('globals().update(child=subprocess.Popen(["cat"], stdin=subprocess.PIPE, pass_fds=[fd]))')
        assert g.trips_for_thousand() >= 1000
        g('child.communicate()')


def late_reader(y):
    """A reader that turns up during a loan may get the guest's bytes. Once home has seen that, it lends no more."""
    with Fed(y) as g:
        flag = g('flag.buffer_info()[0]')
        g.until_ahead()
        with open(f'/proc/self/fd/{g.pipe.fileno()}', 'rb', buffering=0) as ours:
            g.feed(300)
            g.begin('take(100), compute_until_flag(), take(100)')
            promises.wait_until('the pipe has the rest', lambda: g.left() == 200, 30, y.pump)
            ours.read(200 * 8)
            with open(f'/proc/{promises.guest_of(y, g.p.pid)}/mem', 'wb', buffering=0) as memory:  # a signal would end the loan
                os.pwrite(memory.fileno(), b'1', flag)
            g.end()
            g.taken = g.fed
            assert g.trips_for_thousand() >= 1000


def packets(y):
    """A read of a packet drops what does not fit."""
    with Fed(y) as g:
        g.until_ahead()
        for count in 1, 3:
            g.feed(1024)  # whole pages, or the first packet would join the last
            fcntl.fcntl(g.pipe, fcntl.F_SETFL, os.O_DIRECT)
            for _ in range(count):
                g.pipe.write(b'%07d\nwhat does not fit' % g.fed)
                g.fed += 1
            fcntl.fcntl(g.pipe, fcntl.F_SETFL, 0)
            g.expect(g(f'take({1024 + count})'), 1024 + count)
            assert not g.left()


def closed(y):
    """The writer learns at once that the guest has closed the pipe."""
    with Fed(y) as g:
        g.until_ahead()
        g.feed(1000)
        g('take(100), os.close(fd)')
        with contextlib.suppress(BrokenPipeError):
            g.feed(1)
            raise AssertionError('the pipe still has a reader')


def turned_off(y):
    with Fed(y) as g:
        g.until_ahead()
        g.lend(False)
        assert g.trips_for_thousand() >= 1000


@contextlib.contextmanager
def stream_into(g, copies):
    """Gives the sum of all that a process at home writes into the pipe."""
    content, crc = random.randbytes(1000003), 0
    with open(f'{g.dir}/f', 'wb') as f:
        f.write(content)
    for _ in range(copies):
        crc = zlib.crc32(content, crc)
    with subprocess.Popen(['cat'] + ['f'] * copies, cwd=g.dir, stdout=g.pipe) as writer:
        g.pipe.close()
        try:
            yield crc
        finally:
            writer.kill()


def stream(y):
    with Fed(y) as g:
        g.until_ahead()
        before = g.reads_at_home()
        with stream_into(g, 20) as crc:
            assert g('sum_all(1000)') == crc
        trips = g.reads_at_home() - before
        assert trips < 2000, f'{trips} trips for 20,000 reads'


def blocks(y):
    """sha256sum reads 32 KiB at a time. grep reads 96 KiB and 32 KiB in turn, of which a new pipe holds only the smaller."""
    for sizes in (32,), (96, 32):
        with Fed(y) as g:
            g.until_ahead()
            before = g.reads_at_home()
            with stream_into(g, 40) as crc:
                assert g(f'sum_blocks({sizes})') == crc
            trips = g.reads_at_home() - before
            assert trips < 400, f'{trips} trips for 40 MB, by reads of {sizes} KiB'


def small_pipe(y):
    """Its writer fills it again and again within one call. It keeps its size, on which a writer with vmsplice() relies."""
    with Fed(y) as g:
        g.until_ahead()
        before = g.reads_at_home()
        with stream_into(g, 40) as crc:
            assert g('sum_blocks((8,))') == crc
        assert g.reads_at_home() - before < 400 and g(f'__import__("fcntl").fcntl(fd, {fcntl.F_GETPIPE_SZ})') == 65536


def outruns(y):
    """A guest that comes to the end of its copy asks for more, and keeps the loan."""
    with Fed(y) as g:
        fcntl.fcntl(g.pipe, fcntl.F_SETPIPE_SZ, 1 << 20)
        trips = []
        for _ in range(20):
            data, before = random.randbytes(1 << 20), g.made_at_home()
            g.pipe.write(data)
            assert g('zlib.crc32(b"".join(os.read(fd, 1 << 16) for _ in range(16)))') == zlib.crc32(data)
            trips.append((g.made_at_home() - before)['read'])
        assert sorted(trips)[10] <= 4, trips  # the first, the last, and two for our orders


def restless(y):
    """No byte is lost or doubled by moves and signals."""
    with Fed(y) as g, stream_into(g, 200) as crc:
        g.begin('signal.setitimer(0, .02, .02), sum_all(0), signal.setitimer(0, 0)')
        while not select.select([g.say], [], [], random.random() / 10)[0]:
            y.move(g.p.pid, random.choice(('h1', 'h2', 'h1', 'h2', 'home')))
        assert g.end()[1] == crc


CASES = {c.__name__.replace('_', '-'): c for c in (
    ahead, room, in_turns, threads, vectors, told_by_signal, other_readers, late_reader, packets, closed, turned_off, stream, blocks, small_pipe, outruns, restless)}


def run(argv):
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
