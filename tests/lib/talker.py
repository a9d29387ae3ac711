# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest that has one end of a pipe or of a connected socket, as `fd`, and talks through it as it is told."""
import contextlib
import ctypes
import os
import socket
import struct
from collections.abc import Iterator

import asked
import promises
from yard import Yard

KINDS = 'tcp', 'unix', 'pipe'
SYS_PIDFD_GETFD = 438
GUEST = '''
import array, errno, fcntl, os, random, select, signal, socket, sys, termios, threading, time
BLOCK = random.Random(1).randbytes(1000003) * 2
def part(at, n): return BLOCK[at % 1000003:][:n] if n > 500000 else BLOCK[at % 1000003:at % 1000003 + n]
def fetch(path):
    """Another process hands the descriptor over."""
    global fd, sock
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(path)
        fd = socket.recv_fds(s, 1, 1)[1][0]
    sock = os.readlink(f'/proc/self/fd/{fd}').startswith('socket') and socket.socket(fileno=fd)
    return fd
def close(): sock.close() if sock else os.close(fd)
def error(f, *args):
    try: return f(*args)
    except OSError as e: return -e.errno
def waiter(way, events, fds=()):
    """Returns a function that waits for so many seconds, and says whether fd is ready."""
    if way == 'select':
        return lambda t: any(fd in x for x in select.select([fd] * (events == 1) + list(fds), [fd] * (events == 4), [], t))
    p = select.poll() if way == 'poll' else select.epoll()
    p.register(fd, events | {'edge': select.EPOLLET, 'once': select.EPOLLONESHOT}.get(way, 0))
    for other in fds: p.register(other, 1)
    def wait(t):
        ready = fd in dict(p.poll(t * 1000 if way == 'poll' else t))
        if ready and way == 'once': p.modify(fd, events | select.EPOLLONESHOT)
        return ready
    return wait
def talk(n, wait=None, spins=False):
    for i in range(n):
        os.write(fd, b'%07d\\n' % i)
        while wait and not wait(0 if spins else 60): pass
        if os.read(fd, 100) != b'%07d\\n' % i: return i
    return n
def echo(n):
    for i in range(n): os.write(fd, os.read(fd, 100))
def sizes(luck, most):
    while True:
        top = luck.choice([10, 300, 5000, most])
        for _ in range(luck.randint(1, 60)): yield luck.randint(1, min(top, most))
def pour(first, end, way=None, most=200000, between=lambda: 0):
    wait = way and waiter(way, select.POLLOUT)
    for size in sizes(random.Random(first), most):
        if first == end: return first
        try: first += os.write(fd, part(first, min(size, end - first)))
        except BlockingIOError: assert wait(50), 'no room comes'
        between()
def drain(first, end, way=None, most=200000, between=lambda: 0):
    """Returns how far the bytes were right."""
    wait = way and waiter(way, select.POLLIN)
    for size in sizes(random.Random(end), most):
        if first == end: return first
        try: got = os.read(fd, min(size, end - first))
        except BlockingIOError:
            assert wait(50), 'nothing comes'
            continue
        if not got or got != part(first, len(got)): return first
        first += len(got)
        between()
def both(n, way, between=lambda: 0):
    done = []
    t = threading.Thread(target=lambda: done.append(pour(0, n, way, between=between)))
    t.start()
    return drain(0, n, way, between=between), t.join() or done[0]
def restless(luck=random.Random()):
    what = luck.randrange(1500)
    if what == 0: os.waitpid(os.fork() or os._exit(0), 0)
    if what == 1: os.waitpid(os.posix_spawn('/bin/true', ['true'], {}), 0)
    if what == 2: os.close(os.dup(fd))
    if what < 8: os.getcwd()
def compute_until_flag():
    flag[0] = 1
    while flag[0] == 1: pass
flag, heard = array.array('b', [0]), []
signal.signal(signal.SIGUSR1, lambda *_: heard.append(1))
''' + asked.ANSWERS


def ends(kind: str) -> tuple[int, int]:
    """Of a pipe, the first is for reading."""
    if kind == 'pipe':
        return os.pipe()
    if kind == 'unix':
        a, b = socket.socketpair()
    else:
        with socket.create_server(('127.0.0.1', 0)) as listener:
            a, b = socket.create_connection(listener.getsockname()), listener.accept()[0]
        for end in a, b:
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return a.detach(), b.detach()


def copy_of(pid: int, fd: int) -> int:
    process = os.pidfd_open(pid)
    try:
        return promises.LIBC.syscall(ctypes.c_long(SYS_PIDFD_GETFD), process, fd, 0)
    finally:
        os.close(process)


def tcp_sockets(pid: int) -> Iterator[socket.socket]:
    for name in os.listdir(f'/proc/{pid}/fd'):
        with contextlib.suppress(OSError, ValueError):
            if os.readlink(f'/proc/{pid}/fd/{name}').startswith('socket'):
                with socket.socket(fileno=copy_of(pid, int(name))) as s:
                    if s.family == socket.AF_INET:
                        yield s


class Talker(asked.Asked):
    def __init__(self, y: Yard, end: int, host: str = 'h1') -> None:
        """The end is the guest's alone afterwards."""
        super().__init__(y, ['/usr/bin/python3', '-IS', '-c', GUEST], 'home')
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(f'{self.dir}/door')
            listener.listen()
            self.begin(f'fetch("{self.dir}/door")')
            with listener.accept()[0] as door:
                socket.send_fds(door, [b'x'], [end])
        os.close(end)
        self.fd, self.flag = self.end(), self('flag.buffer_info()[0]')
        if host != 'home':
            self.move(host)

    def trips(self, what: str, value: object) -> int:
        before = self.made_at_home()
        got = self(what)
        assert got == value, f'{what} gives {got}'
        return sum((self.made_at_home() - before).values())

    def link_bytes(self) -> int:
        """That its shepherd has got over the network."""
        infos = (s.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 136) for s in tcp_sockets(self.y.helpers(self.p.pid)[0]))
        return sum(struct.unpack_from('Q', info, 128)[0] for info in infos)

    def short_cuts(self) -> int:
        return sum(1 for _ in tcp_sockets(self.y.helpers(self.p.pid)[1])) - 1

    def await_computing(self) -> None:
        """In compute_until_flag(), which makes no call."""
        with open(f'/proc/{promises.guest_of(self.y, self.p.pid)}/mem', 'rb', buffering=0) as memory:
            promises.wait_until('it computes', lambda: os.pread(memory.fileno(), 1, self.flag) == b'\1', 60, self.y.pump)

    def raise_flag(self) -> None:
        with open(f'/proc/{promises.guest_of(self.y, self.p.pid)}/mem', 'wb', buffering=0) as memory:
            os.pwrite(memory.fileno(), b'\2', self.flag)
