#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A process with the idle io_uring of libuv moves, and finds it whole. Any other use keeps it at home, and it is told which.

  io-uring.py [CASE...]
"""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
import ring
from yard import Yard

with open(ring.__file__) as source:
    GUEST = source.read() + '''
import sys
used, unused = Ring(), Ring()
fds = [os.eventfd(1) for _ in range(600)]
used.watch(fds[0]), used.submit(), used.results()
''' + asked.ANSWERS

# name: (what the process does, words of the refusal)
STAYS = {
    'other-request': ('used.prepare(POLL_ADD, fds[1], more=1), used.submit()', 'it uses io_uring'),
    'in-flight': ('unused.prepare(POLL_ADD, os.pipe()[0], more=1), unused.submit(False)', 'it uses io_uring'),
    'hidden-in-flight': ('unused.prepare(POLL_ADD, os.pipe()[0], more=1), unused.submit(False), ctypes.memset(unused.sqes, 0, 64)', 'in flight'),
    'never-used': ('used.close()', 'it uses io_uring'),
    'other-size': ('globals().update(r=Ring(128))', 'it uses io_uring'),
    'without-epoll': ('unused.epoll.close()', 'it uses io_uring'),
    'without-descriptor': ('os.close(unused.fd)', 'it uses io_uring'),
    'without-mapping': ('call(SETUP, 256, ctypes.create_string_buffer(120)), globals().update(e=select.epoll())', 'it uses io_uring'),
    'buffers': ('call(REGISTER, unused.fd, 0, struct.pack("QQ", ctypes.addressof(used.events), 8), 1)', 'it uses io_uring'),
    'polled': ('globals().update(r=Ring(64, SQPOLL))', 'UV_USE_IO_URING=0'),
    'worker': ('used.watch(fds[1], ASYNC), used.submit()', 'the kernel has made for io_uring'),
    'too-many': ('__import__("resource").setrlimit(7, (4000, 4000)), globals().update(r=[Ring() for _ in range(255)])', 'only 256 shared'),
    'forked': ('os.fork() or (ask.close(), LIBC.prctl(1, 9), select.select([], [], []))', 'has it, too'),
}


def guest(y: Yard, host: str, **more: int) -> asked.Asked:
    return asked.Asked(y, ['/usr/bin/python3', '-IS', '-c', GUEST], host, **more)


def moves(y: Yard) -> None:
    """Requests that it prepares on one host, and results that it has not read, travel. It comes home to submit."""
    with guest(y, 'home', user=65534) as g:
        for first in range(1, 600, 200):
            g.move('h1')
            g(f'[used.watch(fd) for fd in fds[{first}:{first} + 99]] and 0')
            g.move('h2')
            g(f'[used.watch(fd) for fd in fds[{first} + 99:{first} + 198]] and used.watch(fds[0])')
            trips = promises.trips(y, g.p)
            assert g('used.submit()') == 199
            promises.wait_until('it is home', lambda: promises.trips(y, g.p) > trips, 60, y.pump)
            g.move('h1')
            got = g('[result for _, result in used.results()]')
            assert got == [0] * 198 + [-17], got
            g.move('home')
        assert g('len(used.epoll.poll(0, 1000)), used.results()') == (1 + 3 * 198, [])
        assert g('unused.watch(fds[0]), unused.submit(), unused.results()') == (None, 1, [(0, 0)])


def closed(y: Yard) -> None:
    """A ring that is closed on a host is gone at home."""
    with guest(y, 'h1') as g:
        g('unused.close()')
        assert g.has_stayed()
        g.move('home')
        assert g('open("/proc/self/maps").read().count("io_uring"), used.watch(fds[1]), used.submit(), used.results()') == (2, None, 1, [(1, 0)])


def stays(y: Yard, name: str) -> None:
    does, words = STAYS[name]
    with guest(y, 'home') as g:
        g(f'({does}) and 0')
        r, _, _, _, why = y.move(g.p.pid, 'h1')
        assert r != 0 and words in why, f'it does not stay as it should: {r} {why}'


def obstacle() -> str | None:
    try:
        r = ring.Ring()
    except OSError as e:
        return f'this machine allows no io_uring: {e.strerror}'
    with open('/proc/self/smaps') as f:
        flags = re.findall(r'io_uring.*?VmFlags:([^\n]*)', f.read(), re.S)[0].split()
    r.close()
    return 'this kernel lets no other process read the memory of an io_uring' if 'pf' in flags else None


def run(argv: list[str]) -> None:
    if why := obstacle():
        print(why)
        sys.exit(77)
    y = promises.start_yard()
    cases = {'moves': moves, 'closed': closed} | {name: lambda y, name=name: stays(y, name) for name in STAYS}
    promises.each_case(y, [(name, lambda name=name: cases[name](y)) for name in promises.names_of(argv) or cases])


promises.main(run)
