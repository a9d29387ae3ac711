#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Memory that a process shares with others stays at home while the process leaves.

  shared-objects.py [CASE...]
"""
import contextlib
import errno
import mmap
import os
import signal
import struct
import sys
import tempfile
from collections.abc import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import promises  # noqa: E402
from yard import Yard  # noqa: E402

SHARER = '''
import ctypes, mmap, os, socket, sys
libc = ctypes.CDLL(None, use_errno=True)
libc.mmap.restype = ctypes.c_void_p
path, writes = sys.argv.pop(1), sys.argv.pop(1) == 'w'
fd = os.open(path, os.O_RDWR if writes else os.O_RDONLY)
size = os.fstat(fd).st_size
at = libc.mmap(None, ctypes.c_size_t(size), 3 if writes else 1, mmap.MAP_SHARED, fd, ctypes.c_long(0))
there = memoryview((ctypes.c_char * size).from_address(at)).cast('B')
def word(kind, offset=0):
    return getattr(ctypes, 'c_' + kind).from_address(at + offset)
def put(kind, value, offset=0):
    word(kind, offset).value = value
def in_child(f):
    pid = os.fork()
    if not pid:
        f()
        os._exit(0)
    return os.waitpid(pid, 0)[1]
def busy_pipe():
    "Its ends are lent after so many calls."
    r, w = os.pipe()
    for _ in range(300):
        os.write(w, b'x'), os.read(r, 1)
    return r, w
def busy_file():
    fd = os.open('file', os.O_RDWR | os.O_CREAT)
    os.write(fd, b'abcdefgh' * 100000)
    fd = os.close(fd) or os.open('file', os.O_RDONLY)
    for _ in range(3000):
        os.read(fd, 8)
    return fd
def make_mutex(robust):
    attributes = ctypes.c_int()
    libc.pthread_mutexattr_setpshared(ctypes.byref(attributes), 1), libc.pthread_mutexattr_setrobust(ctypes.byref(attributes), robust)
    return libc.pthread_mutex_init(ctypes.c_void_p(at), ctypes.byref(attributes))
def mutex(what):
    return getattr(libc, 'pthread_mutex_' + what)(ctypes.c_void_p(at))
def count(n):
    for _ in range(n):
        mutex('lock'), put('long', word('long', 64).value + 1, 64), mutex('unlock')
''' + asked.ANSWERS
# Workers count under a lock until the file `enough` is there. Each result says what they have added.
POOL = '''
import multiprocessing, os, sys
def begin(*shared):
    global counter, array
    counter, array = shared
def work(i):
    with counter.get_lock():
        counter.value += i
    with array.get_lock():
        array[i % 4] += 0.5
    return i
if __name__ == '__main__':
    context = multiprocessing.get_context(sys.argv[1])
    shared, rounds = (context.Value('i'), context.Array('d', 4)), 0
    with context.Pool(3, begin, shared) as pool:
        while not os.path.exists('enough'):
            rounds += sum(pool.map(work, range(40), 1)) == 780
            with open('rounds', 'a') as f:
                f.write('.')
    print(shared[0].value / rounds, [x / rounds for x in shared[1]])
'''


@contextlib.contextmanager
def sharers(y: Yard, *hosts: str, size: int = 8192, mode: str = 'w') -> Iterator[tuple]:
    """Our own mapping comes first."""
    with contextlib.ExitStack() as stack:
        f = stack.enter_context(tempfile.NamedTemporaryFile(dir='/dev/shm'))
        os.chmod(f.name, 0o666)
        f.truncate(size)
        ours = stack.enter_context(mmap.mmap(f.fileno(), size))
        yield ours, *(stack.enter_context(asked.Asked(y, [sys.executable, '-ISc', SHARER, f.name, mode], host)) for host in hosts)


def is_home(y: Yard, g: asked.Asked) -> None:
    promises.wait_until('it is home', lambda: promises.trips(y, g.p), 60, y.pump)


def words(y: Yard) -> None:
    with sharers(y, 'h1') as (ours, g):
        for kind, code, value in ('byte', 'b', -3), ('ushort', 'H', 60000), ('int', 'i', -70000), ('long', 'q', -1 << 40), ('double', 'd', 0.1):
            g(f'put("{kind}", {value}, 4104)')
            assert struct.unpack_from(code, ours, 4104) == (value,), kind
            struct.pack_into(code, ours, 16, value + 1)
            assert g(f'word("{kind}", 16).value') == value + 1, kind
        assert g('in_child(lambda: put("int", 7))') == 0 and ours[0] == 7
        assert g('[line.split()[1] for line in open("/proc/self/maps") if path in line]') == ['rw-s']
        assert g.has_stayed()
        for host in 'h2', 'home', 'h1':
            g.move(host)
            ours[0] += 1
            assert g('word("int").value') == ours[0]


def untouched(y: Yard) -> None:
    """Whatever its size, and also if the guest may only read what others write."""
    for mode in 'wr':
        with sharers(y, 'h1', size=64 << 20, mode=mode) as (ours, g):
            ours[1 << 20] = 9
            assert g('sum(range(100000))') == 4999950000 and g.has_stayed()
            assert g('there[1 << 20]') == 9
            is_home(y, g)


def read_only(y: Yard) -> None:
    with sharers(y, 'h1', mode='r') as (ours, g):
        for value in 1, 2:
            ours[0] = value
            assert g('word("int").value') == value
        assert g.has_stayed()
        g.begin('put("int", 3)')
        assert g.p.finish(y.pump)[0] == -signal.SIGSEGV and ours[0] == 2


def needs_home(y: Yard) -> None:
    """Other instructions, and calls with a buffer there, whoever would serve them."""
    for what, want, then in (
            ('bytes(there[:256])', b'12345678' * 32, b'1234'),
            ('word("long", 1).value', int.from_bytes(b'23456781', 'little'), b'1234'),
            ('(p := os.pipe()) and (os.write(p[1], there[:4]), os.read(p[0], 9))', (4, b'1234'), b'1234'),
            ('(p := busy_pipe()) and (os.write(p[1], there[:4]), os.read(p[0], 9))', (4, b'1234'), b'1234'),
            ('(p := busy_pipe()) and (os.write(p[1], b"pipe"), os.readv(p[0], [there]))', (4, 4), b'pipe'),
            ('(p := socket.socketpair()) and (p[0].send(b"sock"), p[1].recv_into(there))', (4, 4), b'sock'),
            ('libc.read(busy_file(), ctypes.c_void_p(at), 200)', 200, b'abcd'),
            ('(f := os.open("out", 0o102)) and [os.write(f, b"x") for _ in range(3000)] and os.write(f, there[:4]) and os.pread(f, 9, 3000)',
             b'1234', b'1234'),
            ('libc.getrandom(ctypes.c_void_p(at + 8), 16, 0), libc.syscall(318, ctypes.c_void_p(at + 8), 16, 0)', (16, 16), b'1234'),
            (f'libc.syscall(454, ctypes.c_void_p(at), ctypes.c_long(1), 1, 2) == 0 or ctypes.get_errno() == {errno.ENOSYS}', True, b'1234'),
            ('libc.mprotect(ctypes.c_void_p(at), 4096, 1)', 0, b'1234')):
        with sharers(y, 'h1') as (ours, g):
            ours[:256] = b'12345678' * 32
            assert (got := g(what)) == want and ours[:4] == then, (what, got)
            is_home(y, g)


def mutex(y: Yard) -> None:
    with sharers(y, 'home', 'h1', 'h2') as (ours, *users):
        assert users[0]('make_mutex(0)') == 0
        for g in users:
            g.begin('count(300)')
        for g in users:
            g.end()
        assert struct.unpack_from('q', ours, 64) == (900,)


def robust_mutex(y: Yard) -> None:
    """Only home's kernel can release it for an owner that dies."""
    with sharers(y, 'home', 'h1') as (_, other, g):
        assert other('make_mutex(1)') == 0 and g('mutex("lock")') == 0
        is_home(y, g)
        r, _, _, _, why = y.move(g.p.pid, 'h1')
        assert r == -errno.EBUSY and 'robust mutex' in why, why
        os.kill(g.p.pid, signal.SIGKILL)
        assert other('mutex("lock")') == errno.EOWNERDEAD


def pool(y: Yard) -> None:
    script = f'{tempfile.gettempdir()}/pool.py'
    with open(script, 'w') as f:
        f.write(POOL)
    for method in 'fork', 'spawn':
        with contextlib.closing(promises.Program([sys.executable, '-IS', script, method])) as p:
            def rounds() -> int:
                return os.path.getsize(f'{p.dir}/rounds') if os.path.exists(f'{p.dir}/rounds') else 0

            promises.wait_until('it works', lambda: rounds() > 50, 60, y.pump)
            workers = p.descendants()[-3:]
            for turn in range(2):
                for i, pid in enumerate(workers):
                    r, _, _, _, why = y.move(pid, promises.HOSTS[(i + turn) % 3])
                    assert r == 0, f'{method}: {why}'
                before = rounds()
                promises.wait_until('it works on', lambda: rounds() > before + 3, 60, y.pump)
            assert not [how for pid in workers for how in y.ended.get(pid, []) if how[0] == 'home']
            with open(f'{p.dir}/enough', 'w'):
                assert (got := p.finish(y.pump))[:2] == (0, b'780.0 [5.0, 5.0, 5.0, 5.0]\n'), got


CASES = {c.__name__.replace('_', '-'): c for c in (words, untouched, read_only, needs_home, mutex, robust_mutex, pool)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run)
