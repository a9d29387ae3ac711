#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The exceptions of docs/guarantees.md that concern a guest's memory occur, and their remedies work.

  memory-exceptions.py [CASE...]
"""
import contextlib
import ctypes
import mmap
import os
import pathlib
import signal
import socket
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import known_cases  # noqa: E402
import promises  # noqa: E402
from known_cases import as_at_home, as_documented, occurs  # noqa: E402
from yard import Yard  # noqa: E402

PAGE = 4096
SYS_READ, SYS_FUTEX = 0, 202
GUEST = '''
import ctypes, fcntl, mmap, resource, signal, socket
libc = ctypes.CDLL(None, use_errno=True)
libc.mmap.restype = libc.mremap.restype = ctypes.c_void_p
libc.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long]
libc.mremap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_size_t, ctypes.c_int]
libc.munmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t]
R, RW, SHARED, PRIVATE, ANON, MAYMOVE, PAGE = 1, 3, 1, 2, 0x20, 1, 4096
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
def load(at):
    return ctypes.string_at(at, 3)
def store(at, word):
    ctypes.memmove(at, word, len(word))
def memory(word):
    at = libc.mmap(None, PAGE, RW, PRIVATE | ANON, -1, 0)
    store(at, word)
    return at
def map_file(name, prot, flags):
    """(address, descriptor)"""
    fd = os.open(name, os.O_RDWR if flags == SHARED else os.O_RDONLY)
    return libc.mmap(None, PAGE, prot, flags, fd, 0), fd
def send_mapped(name):
    fd = os.memfd_create('sent')
    os.write(fd, b'old'.ljust(PAGE))
    at = libc.mmap(None, PAGE, RW, SHARED, fd, 0)
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(name)
        socket.send_fds(s, [b'x'], [fd])
    os.close(fd)
    return at
def store_by_proc(proc, at, word):
    with open(f'{proc}/self/mem', 'r+b', buffering=0) as f: return os.pwrite(f.fileno(), word, at)
def read_often(name):
    fd = os.open(name, os.O_RDONLY)
    for _ in range(5000): os.read(fd, 1)
    return fd
def read_after_drop(fd):
    """After it has dropped the last page of the C library's code."""
    line, = (x for x in open('/proc/self/maps') if 'r-xp' in x and '/libc.so' in x)
    end = int(line.split()[0].split('-')[1], 16)
    assert libc.madvise(ctypes.c_void_p(end - PAGE), ctypes.c_size_t(PAGE), mmap.MADV_DONTNEED) == 0
    return len(os.read(fd, 1))
'''
POOLS = '''
import concurrent.futures, multiprocessing
context = multiprocessing.get_context('fork')
def start_pool():
    global pool
    pool = context.Pool(1)
    return pool.apply(os.getpid)
def give_task():
    global task
    task = pool.apply_async(os.getpid)
def workers():
    return [p.pid for p in multiprocessing.active_children()]
def start_executor():
    global executor
    executor = concurrent.futures.ProcessPoolExecutor(1, context)
    return executor.submit(os.getpid).result()
def ask_executor():
    try: return executor.submit(os.getpid).result()
    except concurrent.futures.BrokenExecutor as e: return type(e).__name__
'''


def guest(y: Yard, place: str = 'home', lend: bool = True) -> asked.Asked:
    """The file f in its directory is a page that begins with "old"."""
    g = known_cases.guest(y, GUEST, place, lend)
    pathlib.Path(g.dir, 'f').write_bytes(b'old'.ljust(PAGE))
    return g


def go(g: asked.Asked, place: str) -> None:
    """From home."""
    if place != 'home':
        g.move(place)


def by_proc(pid: int, at: int) -> bytes:
    with contextlib.suppress(OSError), open(f'/proc/{pid}/mem', 'rb', buffering=0) as f:
        return os.pread(f.fileno(), 3, at)
    return b''


def by_call(pid: int, at: int) -> bytes:
    word, vector, one = ctypes.create_string_buffer(3), ctypes.c_size_t * 2, ctypes.c_size_t(1)
    n = promises.LIBC.process_vm_readv(pid, vector(ctypes.addressof(word), 3), one, vector(at, 3), one, None)
    return word.raw[:max(n, 0)]


def exchanged(y: Yard, place: str) -> tuple[bytes, bytes]:
    """What the sender sees of our store, and we of its store."""
    with guest(y) as g, socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f'{g.dir}/socket')
        listener.listen()
        at = g('send_mapped("socket")')
        with listener.accept()[0] as s:
            go(g, place)
            fd, = socket.recv_fds(s, 1, 1)[1]
        g.callback(os.close, fd)
        with mmap.mmap(fd, PAGE) as ours:
            ours[:3] = b'new'
            seen = g(f'load({at})')
            g(f'store({at} + 100, b"its")')
            return seen, ours[100:103]


def sent_and_closed(y: Yard) -> None:
    """Home does not find a descriptor in a message whose sender has closed the socket, and lets the sender go."""
    as_at_home(exchanged(y, 'home'), (b'new', b'its'))
    its, ours = exchanged(y, 'h1')
    as_documented((its, ours == b'its'), (b'old', False))


def stored_by_second_proc(y: Yard, place: str) -> tuple[int, bytes]:
    with guest(y) as g:
        os.mkdir(f'{g.dir}/proc')
        subprocess.run(['mount', '-t', 'proc', 'proc', f'{g.dir}/proc'], check=True)
        g.callback(subprocess.run, ['umount', '-l', f'{g.dir}/proc'], check=True)
        at = g('libc.mmap(None, PAGE, RW, PRIVATE, os.open("f", os.O_RDONLY), 0)')
        go(g, place)
        assert g(f'load({at})') == b'old'
        return g(f'store_by_proc("proc", {at}, b"new"), load({at})')


def second_proc(y: Yard) -> None:
    """There, self/mem is the deputy's, whose private mappings of files can be written."""
    as_at_home(stored_by_second_proc(y, 'home'), (3, b'new'))
    as_documented(stored_by_second_proc(y, 'h1'), (3, b'old'))


def read_from_home(y: Yard) -> None:
    """/proc/PID/mem and process_vm_readv() fail while the process or its child is away, and show its memory once it is back."""
    def reads(pid: int) -> list[bytes]:
        return [read(pid, at) for read in (by_proc, by_call)]

    for ballast in 0, 64 << 20:  # so much goes by post-copy, and comes home by pre-copy
        with guest(y) as g:
            at = g(f'globals().update(ballast=b"x" * {ballast}) or memory(b"old")')
            g.move('h1')
            g(f'store({at}, b"new")')
            promises.wait_until('reads fail', lambda: reads(g.p.pid) == [b'', b''], 60, y.pump)
            child = g('os.fork() or signal.pause()')
            try:
                promises.wait_until('those of its child fail', lambda: reads(child) == [b'', b''], 60, y.pump)
                g.move('home')
                g('0')
                as_at_home(reads(g.p.pid), [b'new', b'new'])
            finally:
                g(f'os.kill({child}, 9), os.waitpid({child}, 0)')


def end_after_drop(y: Yard, lend: bool) -> int:
    with guest(y, 'h1', lend) as g:
        pathlib.Path(g.dir, 'f').write_bytes(bytes(10000))
        fd = g('read_often("f")')
        g.begin(f'read_after_drop({fd}) == 1 or os._exit(1)')
        g.ask.close()
        return g.p.finish(y.pump)[0]


def dropped_code(y: Yard) -> None:
    """The host has put a jump into read(), which leads to the page that the guest drops."""
    occurs(lambda: end_after_drop(y, lend=True), -signal.SIGSEGV)
    as_at_home(end_after_drop(y, lend=False), 0)


def lose_worker(g: asked.Asked, worker: int, task: str) -> None:
    """After a task on its host it waits for the next one, and holds the semaphore of the queue meanwhile."""
    y = g.y
    r, _, _, _, why = y.move(worker, 'h1')
    assert r == 0, f'it is not moved: {why}'
    assert g(task) == worker
    promises.wait_until('it waits for a task', lambda: known_cases.waits_in(worker, SYS_READ), 60, y.pump)
    agent = y.helpers(worker)[1]
    assert agent, 'it has come home'
    os.kill(agent, signal.SIGKILL)
    promises.wait_until('it is lost', lambda: not promises.lives(worker), 60, y.pump)


def lost_semaphore(y: Yard) -> None:
    """The next worker of a Pool waits for the semaphore, and nobody is left to post it. An executor reports the loss."""
    with known_cases.guest(y, POOLS, 'home') as g:
        lost = g('start_pool()')
        lose_worker(g, lost, 'pool.apply(os.getpid)')
        worker, = promises.wait_until('a new worker', lambda: set(g('workers()')) - {lost}, 60, y.pump)
        g('give_task()')
        promises.wait_until('it waits or works', lambda: known_cases.waits_in(worker, SYS_FUTEX) or g('task.ready()'), 60, y.pump)
        as_documented(g('pool._inqueue._rlock.acquire(False), task.ready()'), (False, False))
    with known_cases.guest(y, POOLS, 'home') as g:
        lose_worker(g, g('start_executor()'), 'ask_executor()')
        as_at_home(g('ask_executor()'), 'BrokenProcessPool')


known_cases.main(sent_and_closed, second_proc, read_from_home, dropped_code, lost_semaphore)
