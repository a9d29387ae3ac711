#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Signals that never pause keep no process from moving, and an ignored one cuts no call short."""
import contextlib
import os
import pathlib
import signal
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises  # noqa: E402
from yard import Yard  # noqa: E402

WRITES = 40
CROWD = '''
import threading
threading.stack_size(1 << 18)
for _ in range(300):
    threading.Thread(target=threading.Event().wait, daemon=True).start()
pause()
while True:
    pass
'''
SLEEPERS = '''
import ctypes, signal, threading
signal.signal(signal.SIGALRM, lambda *_: 0)
def sleep():
    while True:
        ctypes.CDLL(None).usleep(20000)
for _ in range(16):
    threading.Thread(target=sleep, daemon=True).start()
pause()
signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)
while True:
    pass
'''
WRITER = f'''
import os, signal, subprocess
signal.signal(signal.SIGALRM, signal.SIG_IGN)
reader = subprocess.Popen('cat', stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
data = bytes(1 << 18)
for _ in range({WRITES}):
    pause()
    signal.setitimer(signal.ITIMER_REAL, 2e-5, 2e-5)
    n = os.write(reader.stdin.fileno(), data)
    signal.setitimer(signal.ITIMER_REAL, 0)
    print(n)
reader.communicate()
'''
HANDLED_TOO = '''
import ctypes, os, signal, subprocess
libc, timer = ctypes.CDLL(None), ctypes.c_void_p()
signal.signal(signal.SIGALRM, lambda *_: 0)
reader = subprocess.Popen('dd bs=64 status=none | wc -c', shell=True, stdin=subprocess.PIPE)
data = memoryview(bytes(1 << 24))
pause()
assert libc.timer_create(1, (ctypes.c_int * 16)(0, 0, signal.SIGURG), ctypes.byref(timer)) == 0
assert libc.timer_settime(timer, 0, (ctypes.c_long * 4)(0, 250000, 0, 250000), None) == 0
signal.setitimer(signal.ITIMER_REAL, 0.003, 0.003)
while data:
    data = data[os.write(reader.stdin.fileno(), data[:1 << 18]):]
signal.setitimer(signal.ITIMER_REAL, 0)
reader.communicate()
'''
AFTER_A_WRITE = '''
import signal
signal.signal(signal.SIGUSR1, lambda *_: 0)
parent, (theirs, ours), kill = os.getpid(), os.pipe(), ctypes.CDLL(None).kill
if not os.fork():
    with open(theirs, 'rb') as f:
        f.read(1 << 17)
        pause()
        f.read(3 << 17)
    while os.getppid() == parent:
        kill(parent, signal.SIGUSR1)
    os._exit(0)
n = os.write(ours, bytes(1 << 19))
for _ in range(10000000):
    pass
os.write(1, b'%d\\n' % n)
os._exit(0)
'''
ONE_LONG = '''
import ctypes, os, signal
libc = ctypes.CDLL(None)
libc.signal(signal.SIGINT, libc.sleep)  # for as many seconds as its number
signal.signal(signal.SIGUSR1, lambda *_: 0)
pause()
for sig in [signal.SIGUSR1, signal.SIGINT] + [signal.SIGUSR1] * 60:
    os.kill(os.getpid(), sig)
    for _ in range(10):
        os.getcwd()
pause()
'''
IGNORED_AGAIN = '''
import ctypes, signal, socket, struct, threading
ours, theirs = socket.socketpair()
ours.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack('qq', 1, 0))
waiter = threading.Thread(target=ctypes.CDLL(None).recv, args=(ours.fileno(), ctypes.create_string_buffer(1), 1, 0))
pause()
waiter.start()
while waiter.is_alive():
    signal.signal(signal.SIGPIPE, signal.SIG_IGN)
    waiter.join(0.05)
'''
STRANDED = '''
import signal
signal.signal(signal.SIGALRM, signal.SIG_IGN)
pause()
signal.setitimer(signal.ITIMER_REAL, 2e-5, 2e-5)
while True:
    pass
'''


def python(text: str) -> contextlib.closing:
    return contextlib.closing(promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + text], boundaries=True))


def move(y: Yard, pid: int, to: str) -> None:
    """Its signals may have brought it home."""
    r, _, _, _, why = y.move(pid, to, 60)
    is_home = to == 'home' and why in ('it is at home', 'the shepherd has ended meanwhile') and not promises.lost(y, [pid])
    assert r == 0 or is_home, f'it is not moved to {to}: {why}'


def stopped_and_continued(y: Yard) -> None:
    """As by cpulimit: one round over all its deputies takes longer than the next signal."""
    def pester() -> None:
        for sent in range(1 << 30):
            os.kill(p.pid, signal.SIGCONT if sent % 2 else signal.SIGSTOP)
            if sent == 100:
                begun.set()
            if over.wait(0.002):
                return

    begun, over = threading.Event(), threading.Event()
    with python(CROWD) as p:
        assert promises.at_pause(y, p), 'it does not begin'
        move(y, p.pid, 'h1')
        p.go(p.pid)
        sender = threading.Thread(target=pester)
        sender.start()
        try:
            promises.wait_until('the signals come', begun.is_set, 60, y.pump)
            move(y, p.pid, 'home')
        finally:
            over.set()
            sender.join()


def waits(pid: int) -> int:
    """How often its threads at home have waited."""
    return sum(int(f.read_text().split('voluntary_ctxt_switches:')[1].split()[0]) for f in pathlib.Path(f'/proc/{pid}/task').glob('*/status'))


def sleeping_threads(y: Yard) -> None:
    """Each signal has one of them begin its sleep again."""
    with python(SLEEPERS) as p:
        assert promises.at_pause(y, p), 'it does not begin'
        p.go(p.pid)
        for _ in range(20):
            move(y, p.pid, 'h1')
            enough = waits(p.pid) + 1500
            promises.wait_until('its threads get signals', lambda enough=enough: waits(p.pid) > enough, 60, y.pump)
            move(y, p.pid, 'home')


def whole_writes(y: Yard) -> None:
    """The first calls after a move are injected ones."""
    with python(WRITER) as p:
        for _ in range(WRITES):
            assert promises.at_pause(y, p), f'it has ended: {p.finish(y.pump)}'
            move(y, p.pid, 'home')
            move(y, p.pid, 'h1')
            p.go(p.pid)
        got = p.finish(y.pump, 60)
        assert got == (0, b'262144\n' * WRITES), got


def handled_too(y: Yard) -> None:
    """A handler cuts writes short, whose counts must be right although ignored signals come at the same time."""
    with python(HANDLED_TOO) as p:
        assert promises.at_pause(y, p), 'it does not begin'
        move(y, p.pid, 'h1')
        p.go(p.pid)
        got = p.finish(y.pump, 120)
        assert got == (0, b'16777216\n'), got


def after_a_write(y: Yard) -> None:
    """A write goes on after a move. The next calls are the returns of handlers, which must not get its count."""
    with python(AFTER_A_WRITE) as p:
        child = promises.at_pause(y, p)
        assert child, 'it does not begin'
        move(y, p.pid, 'h1')
        p.go(child)
        got = p.finish(y.pump, 120)
        assert got == (0, b'524288\n'), got


def one_long_handler(y: Yard) -> None:
    """That is no flood, although it takes most of the time. A stall of either node looks the same."""
    with python(ONE_LONG) as p:
        assert promises.at_pause(y, p), 'it does not begin'
        move(y, p.pid, 'h1')
        p.go(p.pid)
        assert promises.at_pause(y, p), f'it has ended: {p.finish(y.pump)}'
        assert y.helpers(p.pid)[1] and not promises.trips(y, p), promises.trips(y, p)


def ignored_again(y: Yard) -> None:
    """A thread that ignores a signal once more, as libcurl does, does not restart the timeout of another."""
    with python(IGNORED_AGAIN) as p:
        assert promises.at_pause(y, p), 'it does not begin'
        move(y, p.pid, 'h1')
        p.go(p.pid)
        assert p.finish(y.pump, 30) == (0, b'')


def stranded(y: Yard) -> None:
    """A flood is no reason to end a process whose move home is given up. A later one succeeds."""
    with python(STRANDED) as p:
        assert promises.at_pause(y, p), 'it does not begin'
        y.send('fault shepherd shep-rebuilt:1,shep-again:1')
        move(y, p.pid, 'h1')
        y.send('fault shepherd -')
        p.go(p.pid)
        promises.wait_until('its shepherd has ended', lambda: y.ended.get(p.pid), 60, y.pump)
        assert not p.ended() and not promises.lost(y, [p.pid]), y.ended[p.pid]


def run(_: list[str]) -> None:
    y = promises.start_yard()
    cases = stopped_and_continued, sleeping_threads, whole_writes, handled_too, after_a_write, one_long_handler, ignored_again, stranded
    promises.each_case(y, [(case.__name__, lambda case=case: case(y)) for case in cases])


promises.main(run)
