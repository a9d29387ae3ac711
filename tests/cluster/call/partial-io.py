#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A call that waits until all is written, sent or received returns the whole count, also when moves meet it halfway.

A child at home is the other end. It passes more than a pipe or socket holds before each move, so the call has done a part each time.

  partial-io.py [CASE...]
"""
import contextlib
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises
from yard import Yard

WAY = ('h1', 'h2', 'home')
PIECE = 3 << 19
TOTAL = PIECE * (len(WAY) + 1)
PROGRAM = f'''
import random, socket, sys
ends, call, receives = sys.argv[1:]
data = random.Random(1).randbytes({TOTAL})
theirs, ours = os.pipe() if ends == 'pipe' else [s.detach() for s in socket.socketpair()]
pid = os.fork()
if not pid:
    os.close(ours)
    with open(theirs, 'wb' if receives else 'rb') as f:
        for at in range(0, {TOTAL}, {PIECE}):
            if at: pause()
            if receives: f.write(data[at:at + {PIECE}]), f.flush()
            else: assert f.read({PIECE}) == data[at:at + {PIECE}]
        assert receives or not f.read()
    os._exit(0)
os.close(theirs)
if ends == 'socket': s = socket.socket(fileno=ours)
with open('data', 'wb') as f: f.write(data)
print(eval(call), flush=True)
os.close(ours)
os._exit(os.waitpid(pid, 0)[1] != 0)
'''
PASSES = '''
import fcntl, socket, termios
theirs, ours = socket.socketpair()
if not os.fork():
    theirs.send(b'hello')
    while any(fcntl.ioctl(ours, termios.FIONREAD, bytes(4))): os.sched_yield()
    pause()
    os._exit(socket.send_fds(theirs, [b'world'], [0]) != 5)
got = fds = 0
while got < 10:
    data, control, _, _ = ours.recvmsg(10 - got, 64, socket.MSG_WAITALL)
    got, fds = got + len(data), fds + len(control)
print(got, fds, flush=True)
os._exit(os.wait()[1])
'''
PEEKS = '''
import socket
SO_PEEK_OFF = 42
server = socket.create_server(('127.0.0.1', 0))
theirs, ours = socket.create_connection(server.getsockname()), server.accept()[0]
try: ours.setsockopt(socket.SOL_SOCKET, SO_PEEK_OFF, 0)
except OSError: os._exit(77)
if not os.fork():
    for part, offset in (b'01', 2), (b'23', 4):
        theirs.send(part)
        while ours.getsockopt(socket.SOL_SOCKET, SO_PEEK_OFF) < offset: os.sched_yield()
        pause()
    os._exit(theirs.send(b'456789abcdef') != 12)
got = b''
while len(got) < 8:
    got += ours.recv(8 - len(got), socket.MSG_PEEK | socket.MSG_WAITALL)
print(got.decode(), flush=True)
os._exit(os.wait()[1])
'''
RESET = '''
import fcntl, socket, struct, sys, termios
server = socket.create_server(('127.0.0.1', 0))
ours = socket.create_connection(server.getsockname())
if not os.fork():
    theirs = server.accept()[0]
    theirs.send(b'half')
    while any(fcntl.ioctl(theirs, termios.TIOCOUTQ, bytes(4)) + fcntl.ioctl(ours, termios.FIONREAD, bytes(4))): os.sched_yield()
    for _ in sys.argv[1:]: pause()
    theirs.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0))
    os._exit(0)
try:
    while ours.recv(4096, socket.MSG_WAITALL): pass
except ConnectionResetError:
    print('reset', flush=True)
os._exit(os.wait()[1])
'''
# name: (what lies between the two, the call, whether it receives)
CASES = {
    'write': ('pipe', 'os.write(ours, data)', ''),
    'writev': ('pipe', 'os.writev(ours, [data[:1], data[1:2000000], b"", data[2000000:]])', ''),
    'send': ('socket', 's.send(data)', ''),
    'sendfile': ('socket', 'os.sendfile(ours, os.open("data", os.O_RDONLY), 0, len(data))', ''),
    'recv': ('socket', '(s.recv(len(data), socket.MSG_WAITALL) == data) * len(data)', 'receives'),
}


def one(y, name):
    p = promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + PROGRAM, *CASES[name]], boundaries=True)
    try:
        for place in WAY:
            child = promises.at_pause(y, p)
            assert child, f'it has ended on its way to {place}: {p.finish(y.pump)}'
            r, _, _, _, why = y.move(p.pid, place)
            assert r == 0, f'it is not moved to {place}: {why}'
            p.go(child)
        got = p.finish(y.pump)
        assert got == (0, b'%d\n' % TOTAL), f'{got} instead of {TOTAL} bytes'
    finally:
        p.close()


def descriptor(y: Yard) -> None:
    """A descriptor that comes with the second part of a message is not dropped."""
    p = promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + PASSES], boundaries=True)
    try:
        child = promises.at_pause(y, p)
        assert child and y.move(p.pid, 'h1')[0] == 0
        p.go(child)
        assert p.finish(y.pump) == (0, b'10 1\n')
    finally:
        p.close()


def peek_offset(y: Yard) -> None:
    """A peek that has moved the socket's offset on is not made again, on the way out or home."""
    with contextlib.closing(promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + PEEKS], boundaries=True)) as p:
        for place in 'h1', 'home':
            child = promises.at_pause(y, p)
            if not child and p.finish(y.pump)[0] == 77:
                return print('skipped: before Linux 6.9, TCP has no SO_PEEK_OFF')
            assert child and y.move(p.pid, place)[0] == 0
            p.go(child)
        got = p.finish(y.pump)
        assert got == (0, b'01234567\n'), got


def reset(y: Yard) -> None:
    """The rest of a call meets a reset, on a host or at home again. It must not look like the end of the stream."""
    for way in ['h1'], ['h1', 'home']:
        with contextlib.closing(promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + RESET, *way], boundaries=True)) as p:
            for place in way:
                child = promises.at_pause(y, p)
                assert child and y.move(p.pid, place)[0] == 0
                p.go(child)
            got = p.finish(y.pump)
            assert got == (0, b'reset\n'), (way, got)


def random_bytes(y):
    """The host's kernel makes that call, and ends it at any interrupt."""
    text = """
import signal
short = []
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
pause()
while not signal.sigpending():
    short += {len(os.getrandom(8 << 20))} - {8 << 20}
print(short)
"""
    with contextlib.closing(promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + text], boundaries=True)) as p:
        assert promises.at_pause(y, p), f'it does not begin: {p.finish(y.pump)}'
        p.go(p.pid)
        for host in ['h1', 'h2'] * 8:
            assert y.move(p.pid, host)[0] == 0, f'it is not moved to {host}'
            y.pump(0.02)
        os.kill(p.pid, signal.SIGUSR1)
        got = p.finish(y.pump)
        assert got == (0, b'[]\n'), got


def run(argv):
    y = promises.start_yard()
    others = {'descriptor': descriptor, 'peek-offset': peek_offset, 'reset': reset, 'random-bytes': random_bytes}
    names = promises.names_of(argv) or [*CASES, *others]
    promises.each_case(y, [(name, lambda name=name: one(y, name) if name in CASES else others[name](y)) for name in names])


promises.main(run)
