#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Calls that a deputy takes from its mailbox, without a stop: src/home/call/post.c. And what young children do without a trip.

All programs of tests/programs make such calls too, once they have made a few others.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

MAILBOX = '201000000000-'
CALLS, CHILDREN = 2000, 10

BEGIN = '''
import errno, select, signal, socket, time
def warm():
    for i in range(20): os.getppid()
'''
MANY = f'''
r, w = os.pipe()
near, far = socket.socketpair()
pause()
warm()
pause()
for i in range({CALLS} // 5):
    assert os.write(w, b"%d" % i) and os.read(r, 99) == b"%d" % i
    assert near.send(b"%d" % i) and far.recv(99) == b"%d" % i
    assert os.stat("/dev/null").st_rdev == os.makedev(1, 3)
pause()
'''
# Each close() of a file that the host has read goes home with the next call.
NUMBERS = '''
for name in "abc":
    with open(name, "w") as f: f.write(name)
pause()
warm()
for i in range(30):
    fds = [os.open(name, os.O_RDONLY) for name in "abc"[:1 + i % 3] * (1 + i % 7)]
    print(fds, [os.read(fd, 9) for fd in fds])
    for fd in fds: os.close(fd)
'''
# The deputy may no longer send its shepherd a signal. Without one, each answer would wait for a heartbeat.
OTHER_USER = '''
pause()
warm()
os.setresuid(65534, 65534, 65534)
print(sum(os.getppid() > 0 for i in range(1000)))
'''
# Signals that nobody wants neither end a call nor stay blocked; one that a call raises is there before it returns.
SIGNALS = '''
signal.signal(signal.SIGPIPE, lambda *_: print("broken"))
signal.signal(signal.SIGALRM, signal.SIG_IGN)
r, w = os.pipe()
os.close(r)
poll, (near, far) = select.epoll(), socket.socketpair()
near.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, (0).to_bytes(8, "little") + (20000).to_bytes(8, "little"))
c = ctypes.CDLL(None, use_errno=True)
room = ctypes.create_string_buffer(99)
pause()
warm()
signal.setitimer(signal.ITIMER_REAL, 0.002, 0.002)
for i in range(3):
    print(c.epoll_wait(poll.fileno(), room, 1, 20), c.read(near.fileno(), room, 1), ctypes.get_errno() == errno.EAGAIN)
    print(c.write(w, room, 1), signal.pthread_sigmask(signal.SIG_BLOCK, []))
'''
SHORT_THREADS = '''
import socket, sys, threading
near, far = socket.socketpair()
def serve(requests):
    got = []
    for i in range(requests):
        t = threading.Thread(target=lambda: got.append(near.send(bytes(60000)) == len(far.recv(60000))))
        t.start()
        t.join()
    return sum(got)
'''
# A stop of the deputy that stays and the ends of the others may come with a single SIGCHLD.
THREADS_END = '''
c = ctypes.CDLL(None)
barrier, threads = ctypes.create_string_buffer(64), [ctypes.c_ulong() for i in range(12)]
c.pthread_barrier_init(barrier, None, len(threads) + 1)
pause()
for i in range(300):
    for t in threads: assert c.pthread_create(ctypes.byref(t), None, c.pthread_barrier_wait, barrier) == 0
    c.pthread_barrier_wait(barrier)
    signal.sigtimedwait([signal.SIGUSR1], i % 30 * 0.00005)
    for t in threads: c.pthread_join(t, None)
'''
# Calls that sleep use the guest's own addresses, where the deputy still has the protection of the time before the move.
PROTECTED = '''
import mmap
c = ctypes.CDLL(None, use_errno=True)
pages = mmap.mmap(-1, 8192, mmap.MAP_PRIVATE)
first = ctypes.addressof(ctypes.c_char.from_buffer(pages))
places = [ctypes.c_void_p(first), ctypes.c_void_p(first + 4096)]
c.mprotect(places[0], 4096, 0), c.mprotect(places[1], 4096, mmap.PROT_READ)
signal.signal(signal.SIGALRM, lambda *_: None)
pause()
c.mprotect(places[0], 8192, mmap.PROT_READ | mmap.PROT_WRITE)
for at in places:
    words = (ctypes.c_long * 2).from_address(at.value)
    words[:] = 0, 1000
    print(c.nanosleep(at, None), c.clock_nanosleep(time.CLOCK_MONOTONIC, 1, at, None))
    words[0] = 1 | select.POLLOUT << 32
    print(c.poll(at, 1, 0), words[0] >> 48)
    signal.setitimer(signal.ITIMER_REAL, 0.02, 0.02)
    print(c.nanosleep((ctypes.c_long * 2)(950, 0), at), ctypes.get_errno(), words[0] // 100)
    signal.setitimer(signal.ITIMER_REAL, 0)
'''
ENDS_AFTER_ANSWER = '''
c = ctypes.PyDLL(None)
room = ctypes.create_string_buffer(256)
pause()
for i in range(5):
    pid = c.fork()
    if pid == 0: c._exit(7 + c.stat(b"/", room))
    print(os.waitpid(pid, 0)[1])
'''
# The maker reads by a window before and after each child; the last child reads on.
FORKS_WITH_WINDOW = f'''
with open("text", "w") as f: f.write("".join("%05d" % i for i in range(9000)))
pause()
fd = os.open("text", os.O_RDONLY)
for i in range({CHILDREN} + 1):
    print([os.read(fd, 5) for k in range(200)][-1], flush=True)
    if os.fork() == 0: os._exit(os.read(fd, 5)[-1] if i == {CHILDREN} else 0)
    print(os.wait()[1])
'''
# Python closes a child's descriptors in this way if it was built for an old C library, as that of conda is.
LISTS_DESCRIPTORS = f'''
pause()
for i in range({CHILDREN}):
    if os.fork() == 0: os._exit(len(os.listdir("/proc/self/fd")) - len(os.listdir("/proc/%d/fd" % os.getppid())))
    print(os.wait()[1])
'''


def python(text):
    return [sys.executable, '-IS', '-c', promises.PAUSE + BEGIN + text]


def has_mailbox(pid):
    with open(f'/proc/{pid}/maps') as f:
        return any(line.startswith(MAILBOX) for line in f)


def sleeps(pid):
    with open(f'/proc/{pid}/status') as f:
        return int(dict(line.split(':', 1) for line in f)['voluntary_ctxt_switches'])


def sleeps_between(y, text, who):
    """How often who(pid) sleeps between the program's second and third pause. Nothing of the mailbox is left at home."""
    p = promises.Program(python(text), boundaries=True)
    try:
        assert promises.at_pause(y, p), f'it does not begin: {p.finish(y.pump)}'
        assert y.move(p.pid, 'h1')[0] == 0
        p.go(p.pid)
        assert promises.at_pause(y, p) and has_mailbox(p.pid), 'it has no mailbox'
        before = sleeps(who(p.pid))
        p.go(p.pid)
        assert promises.at_pause(y, p), f'it does not go on: {p.finish(y.pump)}'
        slept = sleeps(who(p.pid)) - before
        assert y.move(p.pid, 'home')[0] == 0 and not has_mailbox(p.pid), 'it does not come home without its mailbox'
        p.go(p.pid)
        assert p.finish(y.pump) == (0, b'')
        return slept
    finally:
        p.close()


def without_stops(y):
    """An injected call has the deputy sleep twice."""
    slept = sleeps_between(y, MANY, lambda pid: pid)
    assert slept < CALLS * 1.2, f'the deputy has slept {slept} times for {CALLS} calls'


def stay_young(y: Yard, text: str) -> None:
    """On a busy machine some grow old enough for helpers of their own."""
    y.ended.clear()
    promises.there_and_back(y, python(text), 0)
    assert len(y.ended) < CHILDREN, f'nearly all children have had a shepherd: {y.ended}'


def killed_with_threads(y):
    """Its first call after a move meets a main thread that is dead, which the kernel does not tell before the others are waited for."""
    for _ in range(6):
        p = promises.Program([sys.executable, '-IS', '-c', 'import _thread, _signal; _thread.start_new_thread(_signal.pause, ()); _signal.pause()'])
        try:
            promises.wait_until('its thread', lambda: len(os.listdir(f'/proc/{p.pid}/task')) == 2)
            for host in 'h1', 'h2':
                assert y.move(p.pid, host)[0] == 0
            os.kill(p.pid, 9)
            promises.wait_until('its end', p.ended, 20, y.pump)
        finally:
            p.close()


def threads_leave_nothing(y: Yard) -> None:
    """A call with more than the mailbox holds gets memory in the deputy, which has to go with its thread."""
    def size() -> int:
        with open(f'/proc/{g.p.pid}/statm') as f:
            return int(f.read().split()[0]) * os.sysconf('SC_PAGESIZE')
    with asked.Asked(y, [sys.executable, '-IS', '-c', SHORT_THREADS + asked.ANSWERS], 'h1') as g:
        assert g('serve(2)') == 2
        before = size()
        assert g('serve(100)') == 100 and g.has_stayed()
        assert (grown := size() - before) < 2 << 20, f'the deputy has grown by {grown} bytes'


def stays_on_its_processor(y: Yard) -> None:
    """The agent wakes where the guest has called. On another processor, it would take the guest there with each answer."""
    def migrations() -> int:
        with open(f'/proc/{promises.guest_of(y, g.p.pid)}/sched') as f:
            return next(int(line.split()[-1]) for line in f if line.startswith('se.nr_migrations'))
    if not os.path.exists('/proc/self/sched') or tuple(map(int, os.uname().release.split('.')[:2])) < (6, 6):
        return print('not tried, as this kernel does not wake a listener there, or does not count it:')
    with asked.Asked(y, [sys.executable, '-IS', '-c', 'import os, sys' + asked.ANSWERS], 'h1') as g:
        before = migrations()
        g(f'sum(os.getuid() for _ in range({25 * CALLS}))')  # Linux spreads the two only once they have been busy for a while
        assert (n := migrations() - before) < CALLS, f'it has changed its processor {n} times'


def run(argv):
    y = promises.start_yard()
    promises.each_case(y, [
        ('without stops', lambda: without_stops(y)),
        ('numbers of descriptors', lambda: promises.there_and_back(y, python(NUMBERS), 0)),
        ('as another user', lambda: promises.there_and_back(y, python(OTHER_USER), 0)),
        ('signals', lambda: promises.there_and_back(y, python(SIGNALS), 0)),
        ('sleeps in memory that was protected', lambda: promises.there_and_back(y, python(PROTECTED), 0)),
        ('a call that the agent answers', lambda: stays_on_its_processor(y)),
        ('threads that have ended', lambda: threads_leave_nothing(y)),
        ('killed with threads', lambda: killed_with_threads(y)),
        ('a call ends with all other threads', lambda: promises.there_and_back(y, python(THREADS_END), 0)),
        ('children of who has a window', lambda: stay_young(y, FORKS_WITH_WINDOW)),
        ('children that list their descriptors', lambda: stay_young(y, LISTS_DESCRIPTORS)),
        ('a child that ends after an answer', lambda: promises.there_and_back(y, python(ENDS_AFTER_ANSWER), 0)),
    ])


promises.main(run)
