#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A wait that a stop, a move or Godwit itself interrupts goes on as it was, and no later call inherits anything from it.

  restarts.py [CASE...]
"""
import contextlib
import os
import signal
import sys
import time
from collections.abc import Callable, Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises
from yard import Yard

READ, POLL, NANOSLEEP, RECVMSG, RESTART_SYSCALL, CLOCK_NANOSLEEP = 0, 7, 35, 47, 219, 230
HEAD = promises.PAUSE + '''
import contextlib, mmap, select, signal, socket, struct, sys, termios, time, tty
c = ctypes.CDLL(None, use_errno=True)
signal.signal(signal.SIGUSR1, lambda *a: None)
def entries(fds): return ctypes.create_string_buffer(b''.join(struct.pack('ihh', fd, select.POLLIN, 0) for fd in fds))
'''
# Only the second poll has the entry that is ready. Between the two it makes no call, and waits for a byte of its memory.
AFTER_A_HANDLER = '''
array, step = entries([-1, os.open('/dev/null', os.O_RDONLY)]), ctypes.c_char(b'a')
print(ctypes.addressof(step), flush=True)
pause()
c.poll(array, 1, 10000)
step.value = b'b'
while step.value == b'b': pass
print(c.poll(array, 2, 0))
'''
LONG_POLL = '''
import resource
resource.setrlimit(resource.RLIMIT_NOFILE, (8192, 8192))
array = entries([-1] * 4999 + [102])
pause()
print(c.poll(array, 5000, 20000), struct.unpack_from('ihh', array, 4999 * 8)[2] == select.POLLHUP)
'''
SLEEP = '''
times = (ctypes.c_long * 4)(1000, 0, 0, 0)
asked, left = ctypes.byref(times), ctypes.byref(times, 16)
pause()
begun = time.monotonic()
CALL
print(abs(times[2] + times[3] / 1e9 + time.monotonic() - begun - 1000) < 1)
'''
# The process is stopped, moved and sent a signal while the deputy fills one buffer after the other.
PIECES = '''
theirs, ours = socket.socketpair()
theirs.send(b'x')
parent, buffer = os.getpid(), ctypes.create_string_buffer(16000)
if not os.fork():
    pause()
    theirs.send(b'x' * 15000)
    with contextlib.suppress(BlockingIOError):
        while len(ours.recv(15000, socket.MSG_PEEK | socket.MSG_DONTWAIT)) > 14900: pass
    os.kill(parent, signal.SIGSTOP)
    pause()
    os._exit(0)
vector = (ctypes.c_long * 2000)(*[x for i in range(1000) for x in (ctypes.addressof(buffer) + 16 * i, 16)])
n = c.recvmsg(ours.fileno(), (ctypes.c_long * 7)(0, 0, ctypes.addressof(vector), 1000), socket.MSG_WAITALL)
print(n > 1, buffer.raw[:n].count(0))
'''
# Home wants the deputy for a moment, to unmap the file.
LEAST_COUNT = '''
if sys.argv[1] == 'terminal':
    theirs, ours = os.openpty()
    tty.setraw(ours)
    mode = termios.tcgetattr(ours)
    mode[6][termios.VMIN] = 10
    termios.tcsetattr(ours, termios.TCSANOW, mode)
else:
    pair = socket.socketpair()
    pair[1].setsockopt(socket.SOL_SOCKET, socket.SO_RCVLOWAT, 10)
    theirs, ours = (s.fileno() for s in pair)
os.write(theirs, b'abc')
if not os.fork():
    os.read(102, 1)
    os._exit(os.write(theirs, b'defghij') != 7)
pause()
c.sleep(1000)
with open('/etc/passwd', 'rb') as f: mmap.mmap(f.fileno(), 0, mmap.MAP_PRIVATE).close()
print(os.read(ours, 10), flush=True)
os.wait()
'''
# Each prints whether the call has ended by its own timeout. SIGWINCH is ignored.
IGNORED = {
    'epoll_pwait2': '''
poll, mask = select.epoll(), ctypes.c_long()
pause()
begun = time.monotonic()
r = c.syscall(441, poll.fileno(), entries([0, 0]), 1, (ctypes.c_long * 2)(1, 0), ctypes.byref(mask), ctypes.c_long(8))
print(r == 0 and time.monotonic() - begun >= 1)
''',
    'pwritev2': '''
theirs, ours = socket.socketpair()
ours.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO, struct.pack('qq', 1, 0))
data = bytes(1 << 20)
pause()
begun = time.monotonic()
os.pwritev(ours.fileno(), [data], -1, os.RWF_DSYNC)
print(time.monotonic() - begun >= 0.9)
'''}


@contextlib.contextmanager
def paused(y: Yard, text: str, *argv: str) -> Iterator[tuple[promises.Program, int]]:
    """The program, and its process that has come to the first pause."""
    with contextlib.closing(promises.Program([sys.executable, '-IS', '-c', HEAD + text, *argv], boundaries=True, keep_running=True)) as p:
        pid = promises.at_pause(y, p)
        assert pid, f'it does not begin: {p.finish(y.pump)}'
        yield p, pid


def move(y: Yard, pid: int, host: str) -> None:
    r, _, _, _, why = y.move(pid, host)
    assert r == 0, f'it is not moved to {host}: {why}'


def await_call(y: Yard, pid: int, *numbers: int) -> None:
    def sleeps_in_it() -> bool:
        with open(f'/proc/{pid}/syscall') as f:
            return f.read().split()[0] in map(str, numbers) and 't (tracing stop)' not in promises.state(pid)
    promises.wait_until(f'it sleeps in one of the calls {numbers}', sleeps_in_it, 60, y.pump)


def await_drop(y: Yard, pid: int) -> None:
    def kib() -> int:
        with open(f'/proc/{pid}/status') as f:
            return int(dict(line.split(':', 1) for line in f)['RssAnon'].split()[0])
    promises.wait_until('home has dropped its memory', lambda: kib() < 200, 20, y.pump)


def let_time_pass(y: Yard, seconds: float, unless: Callable[[], object]) -> None:
    end = time.monotonic() + seconds
    promises.wait_until('the time has passed', lambda: time.monotonic() > end or unless(), 60, y.pump)


def says(y: Yard, p: promises.Program, want: bytes) -> None:
    got = p.finish(y.pump, 30)
    assert got == (0, want), f'it says {got}'


def leaves_restarted(y: Yard, p: promises.Program, nr: int) -> None:
    """It goes on by restart_syscall(2) at home, and then leaves."""
    p.go(p.pid)
    await_call(y, p.pid, nr)
    for host in 'h1', 'home', 'h2':
        move(y, p.pid, host)
        await_call(y, p.pid, RESTART_SYSCALL)


def after_a_handler(y: Yard) -> None:
    """A handler ends one poll. The next one is on its way home when the process is stopped and moved."""
    with paused(y, AFTER_A_HANDLER) as (p, pid):
        move(y, pid, 'h1')
        address, shepherd, guest = int(p.said()), y.helpers(pid)[0], promises.guest_of(y, pid)
        p.go(pid)
        await_call(y, pid, POLL)
        os.kill(pid, signal.SIGUSR1)
        with open(f'/proc/{guest}/mem', 'r+b', buffering=0) as memory:
            promises.wait_until('the handler has returned', lambda: os.pread(memory.fileno(), 1, address) == b'b', 60, y.pump)
            os.kill(shepherd, signal.SIGSTOP)
            promises.wait_until('the shepherd stands', lambda: 'T (stopped)' in promises.state(shepherd), 60, y.pump)
            os.pwrite(memory.fileno(), b'c', address)
        await_call(y, guest, POLL)
        os.kill(pid, signal.SIGSTOP)
        promises.wait_until('the deputy stands', lambda: 't (tracing stop)' in promises.state(pid), 60, y.pump)
        os.kill(shepherd, signal.SIGCONT)
        move(y, pid, 'h2')
        os.kill(pid, signal.SIGCONT)
        says(y, p, b'%d\n1\n' % address)


def long_poll(y: Yard) -> None:
    with paused(y, LONG_POLL) as (p, _):
        leaves_restarted(y, p, POLL)
        says(y, p, b'1 True\n')


def time_left(y: Yard, nr: int, call: str) -> None:
    with paused(y, SLEEP.replace('CALL', call)) as (p, pid):
        leaves_restarted(y, p, nr)
        let_time_pass(y, 2, p.ended)
        os.kill(pid, signal.SIGUSR1)
        says(y, p, b'True\n')


def pieces(y: Yard) -> None:
    with paused(y, PIECES) as (p, child):
        await_call(y, p.pid, RECVMSG)
        move(y, p.pid, 'h1')
        p.go(child)
        assert promises.at_pause(y, p), f'it has ended: {p.finish(y.pump)}'
        move(y, p.pid, 'h2')
        os.kill(p.pid, signal.SIGCONT)
        os.kill(p.pid, signal.SIGUSR1)
        p.go(child)
        says(y, p, b'True 0\n')


def least_count(y: Yard, kind: str) -> None:
    with paused(y, LEAST_COUNT, kind) as (p, pid):
        move(y, pid, 'h1')
        p.go(pid)
        await_drop(y, pid)
        await_call(y, pid, CLOCK_NANOSLEEP, RESTART_SYSCALL)  # the drop may have interrupted the sleep
        os.kill(pid, signal.SIGUSR1)
        await_call(y, pid, READ)
        let_time_pass(y, 2.5, p.said)
        says(y, p, b"b'abcdefghij'\n")


def memory_goes(y: Yard) -> None:
    """Such a read does not keep the memory at home. It waits for ten bytes, and none has come."""
    with paused(y, LEAST_COUNT.replace("os.write(theirs, b'abc')", "big = b'x' * (50 << 20)"), 'socket') as (p, pid):
        p.go(pid)
        await_call(y, pid, CLOCK_NANOSLEEP)
        os.kill(pid, signal.SIGUSR1)
        await_call(y, pid, READ)
        move(y, pid, 'h1')
        await_drop(y, pid)


def ignored(y: Yard, text: str) -> None:
    with paused(y, text) as (p, pid):
        move(y, pid, 'h1')
        p.go(pid)
        promises.wait_until('its end', lambda: p.ended() or os.kill(pid, signal.SIGWINCH), 20, y.pump)
        says(y, p, b'True\n')


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    cases: dict[str, Callable[[], None]] = {
        'after-a-handler': lambda: after_a_handler(y),
        'long-poll': lambda: long_poll(y),
        'nanosleep': lambda: time_left(y, NANOSLEEP, f'c.syscall({NANOSLEEP}, asked, left)'),
        'clock_nanosleep': lambda: time_left(y, CLOCK_NANOSLEEP, 'c.clock_nanosleep(0, 0, asked, left)'),
        'pieces': lambda: pieces(y),
        'terminal': lambda: least_count(y, 'terminal'),
        'socket': lambda: least_count(y, 'socket'),
        'memory-goes': lambda: memory_goes(y),
        **{name: lambda text=text: ignored(y, text) for name, text in IGNORED.items()}}
    promises.each_case(y, [(name, cases[name]) for name in promises.names_of(argv) or cases])


promises.main(run)
