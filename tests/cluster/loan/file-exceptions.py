#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The exceptions of docs/guarantees.md that come from lent files, temporary files and lent pipes occur, and their remedies work.

  file-exceptions.py [CASE...]
"""
import contextlib
import ctypes
import os
import pathlib
import select
import socket
import sys
import threading
from collections.abc import Callable, Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import known_cases  # noqa: E402
import promises  # noqa: E402
import standstill  # noqa: E402
from known_cases import as_at_home, as_documented, occurs  # noqa: E402
from yard import Yard  # noqa: E402

LONG = 40 << 20
WHOLE = 300 * 1000  # bytes of a temporary file
SYS_SPLICE, SYS_PIDFD_GETFD, AT_FDCWD, AT_SYMLINK_FOLLOW = 275, 438, -100, 0x400
GUEST = '''
import ctypes, socket
step = ctypes.c_char(b"0")
def write_at_once(name, size):
    with open(name, 'r+b', buffering=0) as f: return f.write(b'x' * size)
def temporary(size):
    fd = os.open('.', os.O_TMPFILE | os.O_RDWR, 0o600)
    for _ in range(size // 1000): os.write(fd, b'x' * 1000)
    return fd
def connect(name):
    s = socket.socket(socket.AF_UNIX)
    s.connect(name)
    return s.detach()
def read_bytewise(fd, n):
    return sum(len(os.read(fd, 1)) for _ in range(n))
def meet(now, then):
    """Tells the test by memory, without a call, and waits for its word there."""
    step.value = now
    while step.value != then: pass
def read_and_answer(pipe, sock):
    read_bytewise(pipe, 1000), meet(b'1', b'2')
    read_bytewise(pipe, 10), meet(b'3', b'4')
    return os.write(sock, b'x')
def write_bytewise(fd, n):
    return sum(os.write(fd, b'x') for _ in range(n))
def drain(fd, n):
    while n: n -= len(os.read(fd, n))
'''


def guest(y: Yard, place: str = 'h1', lend: bool = True) -> asked.Asked:
    return known_cases.guest(y, GUEST, place, lend)


def appended_meanwhile(y: Yard, lend: bool) -> bytes:
    """What is left of a word that we append as soon as a long write has begun."""
    with guest(y, lend=lend) as g, open(f'{g.dir}/f', 'ab', buffering=0) as f:
        g.begin(f'write_at_once("f", {LONG})')
        promises.wait_until('the write has begun', lambda: os.fstat(f.fileno()).st_size, 60, lambda _: y.pump(0))
        f.write(b'appended')
        assert g.end() == LONG
        return pathlib.Path(f.name).read_bytes().replace(b'x', b'')


def append_in_long_write(y: Yard) -> None:
    """Home makes such a write in parts, and the next part covers what was appended."""
    occurs(lambda: appended_meanwhile(y, lend=True), b'')
    as_at_home(appended_meanwhile(y, lend=False), b'appended')


def by_link(g: asked.Asked, fd: int) -> int:
    r = promises.LIBC.linkat(AT_FDCWD, f'/proc/{g.p.pid}/fd/{fd}'.encode(), AT_FDCWD, f'{g.dir}/named'.encode(), AT_SYMLINK_FOLLOW)
    assert r == 0, f'linkat: {os.strerror(ctypes.get_errno())}'
    return os.stat(f'{g.dir}/named').st_size


def by_path_descriptor(g: asked.Asked, fd: int) -> int:
    path = os.open(f'/proc/{g.p.pid}/fd/{fd}', os.O_PATH)
    g.callback(os.close, path)
    g(f'os.close({fd})')
    return len(pathlib.Path(f'/proc/self/fd/{path}').read_bytes())


def by_pidfd(g: asked.Asked, fd: int) -> int:
    process = os.pidfd_open(g.p.pid)
    g.callback(os.close, process)
    taken = promises.LIBC.syscall(SYS_PIDFD_GETFD, process, fd, 0)
    assert taken >= 0, f'pidfd_getfd: {os.strerror(ctypes.get_errno())}'
    g.callback(os.close, taken)
    return len(os.pread(taken, 2 * WHOLE, 0))


def bytes_taken(y: Yard, take: Callable[[asked.Asked, int], int], direct: str) -> int:
    y.send(f'direct {direct}')
    try:
        with guest(y) as g:
            return take(g, g(f'temporary({WHOLE})'))
    finally:
        y.send('direct no')


def temporary_taken(y: Yard) -> None:
    """None of these ways opens the file while the guest has it, so its content stays on the host."""
    for take in by_link, by_path_descriptor, by_pidfd:
        as_documented((take.__name__, bytes_taken(y, take, 'yes') < WHOLE), (take.__name__, True))
        as_at_home((take.__name__, bytes_taken(y, take, 'no')), (take.__name__, WHOLE))


def connected(g: asked.Asked) -> tuple[socket.socket, int]:
    """Our end of a new connection, and the guest's."""
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f'{g.dir}/socket')
        listener.listen()
        fd = g('connect("socket")')
        return g.enter_context(listener.accept()[0]), fd


def our_end(g: asked.Asked, fd: int, flags: int) -> int:
    """Takes one end of its pipe over."""
    ours = os.open(f'/proc/{g.p.pid}/fd/{fd}', flags)
    g.callback(os.close, ours)
    g(f'os.close({fd})')
    return ours


@contextlib.contextmanager
def splicing(y: Yard, source: int, target: int, sock: socket.socket) -> Iterator[None]:
    """A thread of ours waits for that socket in splice(), and so holds the pipe's lock."""
    def splice() -> None:
        with contextlib.suppress(BrokenPipeError):
            os.splice(source, target, 1)

    thread = threading.Thread(target=splice)
    thread.start()
    try:
        promises.wait_until('splice() waits', lambda: known_cases.waits_in(thread.native_id, SYS_SPLICE), 60, lambda _: y.pump(0))
        yield
    finally:
        sock.shutdown(socket.SHUT_RDWR)
        thread.join()


def outcome(g: asked.Asked, shepherd: int, lend: bool) -> str:
    """Of a call that would end the wait of splice(). Who waits for the lock of a pipe is in state D, and never runs meanwhile."""
    seen = []

    def look() -> str:
        if select.select([g.say], [], [], 0)[0]:
            return 'answered'
        seen.append(pathlib.Path(f'/proc/{shepherd}/status').read_text().split('voluntary_ctxt_switches')[1:])
        return 'deadlock' if lend and seen[-10:] == seen[-1:] * 10 and '(disk sleep)' in promises.state(shepherd) else ''
    return promises.wait_until('an answer or a deadlock', look, 60, g.y.pump)


def beside_splicing_writer(y: Yard, lend: bool) -> str:
    with guest(y, lend=lend) as g:
        shepherd, (sock, fd), (r, w) = y.helpers(g.p.pid)[0], connected(g), g('os.pipe()')
        pipe = our_end(g, w, os.O_WRONLY)
        os.write(pipe, bytes(2000))
        step = g('ctypes.addressof(step)')
        memory = g.enter_context(open(f'/proc/{promises.guest_of(y, g.p.pid)}/mem', 'r+b', buffering=0)).fileno()
        g.begin(f'read_and_answer({r}, {fd})')
        promises.wait_until('it has read', lambda: os.pread(memory, 1, step) == b'1', 60, y.pump)
        with contextlib.ExitStack() as held, contextlib.ExitStack() as late:
            if lend:  # as over a slow network, home hears of the last reads only after the writer has begun
                late.enter_context(standstill.stopped(y, shepherd))
            os.pwrite(memory, b'2', step)
            try:
                promises.wait_until('it has read on', lambda: os.pread(memory, 1, step) == b'3', 1 if lend else 60, y.pump)
            except AssertionError:
                return 'nothing was lent'
            held.enter_context(splicing(y, sock.fileno(), pipe, sock))
            late.close()
            os.pwrite(memory, b'4', step)
            return outcome(g, shepherd, lend)


def splicing_writer(y: Yard) -> None:
    """The writer of a pipe that the guest has read waits for a byte from the guest."""
    occurs(lambda: beside_splicing_writer(y, lend=True), 'deadlock')
    as_at_home(beside_splicing_writer(y, lend=False), 'answered')


def fill(sock: socket.socket) -> int:
    sent = 0
    with contextlib.suppress(BlockingIOError):
        while True:
            sent += sock.send(bytes(4096), socket.MSG_DONTWAIT)
    return sent


def beside_splicing_reader(y: Yard, lend: bool) -> str:
    with guest(y, lend=lend) as g:
        shepherd, (sock, fd), (r, w) = y.helpers(g.p.pid)[0], connected(g), g('os.pipe()')
        pipe, sent = our_end(g, r, os.O_RDONLY), fill(sock)
        g(f'write_bytewise({w}, 1000)')
        with splicing(y, pipe, sock.fileno(), sock):
            g.begin(f'drain({fd}, {sent})')
            return outcome(g, shepherd, lend)


def splicing_reader(y: Yard) -> None:
    """The reader of a pipe that the guest has written waits until the guest empties a socket."""
    as_at_home(beside_splicing_reader(y, lend=True), 'answered')
    as_at_home(beside_splicing_reader(y, lend=False), 'answered')


known_cases.main(append_in_long_write, temporary_taken, splicing_writer, splicing_reader)
