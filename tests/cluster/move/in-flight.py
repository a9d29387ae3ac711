#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Memory travels while a deputy or the kernel uses it for a thread. No byte is lost.

  in-flight.py [CASE...]
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

# N pages are more than what is sent while a process stands still.
PRELUDE = '''
import ctypes, errno, os, socket, sys, threading
c = ctypes.CDLL(None)
P, PAGE, N = ctypes.c_void_p, 4096, 12000
c.mmap.restype = P
def filled(at=0):
    p = c.mmap(P(at), ctypes.c_size_t(N * PAGE), 3, 0x32 if at else 0x22, -1, ctypes.c_long(0))
    return ctypes.memset(p, 255, N * PAGE)
def started(work):
    (t := threading.Thread(target=work)).start()
    return t
'''

TALKS = '''
ends, over = socket.socketpair(type=socket.SOCK_DGRAM), threading.Event()
def talk():
    while not over.is_set(): assert ends[0].send(bytes(100000)) == len(ends[1].recv(100000))
'''


def over_scratch(y: Yard) -> None:
    """Memory that comes home ahead of the guest belongs where the deputy has the buffers of a thread's calls."""
    with asked.Asked(y, [sys.executable, '-IS', '-c', PRELUDE + TALKS + asked.ANSWERS], 'h1') as g:
        g('globals().update(t=(t := started(talk)), p=filled(0x200000000000 + t.native_id % 1024 * (64 << 20)))')
        promises.wait_until('some calls', lambda: g.made_at_home().get('sendto', 0) > 10, 60, y.pump)
        g.move('home')
        assert g('over.set() or t.join() or N * PAGE - ctypes.string_at(p, N * PAGE).count(255)') == 0, 'bytes are wrong'


POLLS = '''
r, w = os.pipe()
fds = (ctypes.c_int * 2048).from_address(filled() + 5000 * PAGE)
fds[:] = [r, 1] + [-1, 0] * 1023
def wait(): c.poll(fds, 1024, -1)
'''


def polled(y: Yard) -> None:
    """One thread changes an entry of the array that another one waits for."""
    with asked.Asked(y, [sys.executable, '-IS', '-c', PRELUDE + POLLS + asked.ANSWERS], 'h1') as g:
        assert g('ctypes.string_at(ctypes.addressof(fds) - 5000 * PAGE, N * PAGE).count(255)') > 0  # all is there
        g('globals().update(t=started(wait))')
        promises.wait_until('its call is at home', lambda: g.made_at_home().get('poll'), 60, y.pump)
        g('fds.__setitem__(1800, -77)')
        g.move('home')
        assert g('os.write(w, b"x") and t.join() or fds[1800]') == -77, 'the change is lost'


ROBUST = '''
kind, p = ctypes.byref(ctypes.c_int()), filled()
mutexes = [P(p + page * PAGE) for page in (3000, 7000, 11000)]
assert c.pthread_mutexattr_setrobust(kind, 1) == 0 and not any(c.pthread_mutex_init(m, kind) for m in mutexes)
own, (r, w), (r2, w2) = P(), os.pipe(), os.pipe()
@ctypes.CFUNCTYPE(P, P)
def hold(_):
    assert not any(c.pthread_mutex_lock(m) for m in mutexes)
    os.write(w2, b'x'), os.read(r, 1)
c.pthread_create(ctypes.byref(own), None, hold, None)
os.read(r2, 1)
pause()
pause()
os.write(w, b'x')
c.pthread_join(own, None)
print([errno.errorcode.get(c.pthread_mutex_trylock(m)) for m in mutexes])
'''


def owner_dies(y: Yard) -> None:
    """A thread ends with robust mutexes whose pages its host does not have."""
    p = promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + ROBUST], boundaries=True)
    try:
        for host in 'h1', 'h2':
            assert promises.at_pause(y, p), f'it has ended: {p.finish(y.pump)}'
            y.send('fault agent ' + ('guest-postcopy' if host == 'h2' else '-'))
            r, _, _, _, why = y.move(p.pid, host)
            assert r == 0, why
            p.go(p.pid)
        got = p.finish(y.pump)
        assert got == (0, b"['EOWNERDEAD', 'EOWNERDEAD', 'EOWNERDEAD']\n"), got
    finally:
        y.send('fault agent -')
        p.close()


# Each runs on a host to which no page comes that nothing has asked for.
UNTOUCHED = {
    'futex-words': '''
p = filled()
words = [ctypes.c_int.from_address(p + page * PAGE) for page in (3000, 5000, 7000)]
for w in words: w.value = 0
def futex(word, op, other=None, code=0): return c.syscall(202, ctypes.byref(word), op | 128, 1, None, other, code)
pause()
print(futex(words[0], 6), futex(words[1], 8))  # FUTEX_LOCK_PI, FUTEX_TRYLOCK_PI
print(futex(ctypes.c_int(), 5, ctypes.byref(words[2]), 9 << 12), words[2].value)  # FUTEX_WAKE_OP
''',
    'tid-word': '''
word = ctypes.c_int.from_address(filled() + 7000 * PAGE)
pause()
t = threading.Thread(target=lambda: c.syscall(218, ctypes.byref(word)))  # set_tid_address
t.start()
while len(os.listdir('/proc/self/task')) > 1: pass
for _ in range(100): os.getppid(), os.sched_yield()
print(word.value)
''',
    'tid-words-of-clone': '''
p, stack = filled(), ctypes.create_string_buffer(1 << 16)
word = ctypes.c_int.from_address(p + 7000 * PAGE)
def clone(flags, word): return c.clone(c.getppid, P(ctypes.addressof(stack) + len(stack)), flags, None, None, None, word)
constant = c.mmap(None, ctypes.c_size_t(PAGE), 1, 0x22, -1, ctypes.c_long(0))
pause()
tid = clone(0x1050f00, ctypes.byref(word))  # a thread, CLONE_CHILD_SETTID
while len(os.listdir('/proc/self/task')) > 1: pass
print(tid == word.value)
os.waitpid(clone(0x1004111, P(constant)), 0)  # as vfork(), CLONE_CHILD_SETTID
print(ctypes.c_int.from_address(constant).value)
''',
    # The kernel clears rseq_cs whenever it preempts the thread; hence the rounds.
    'restartable-sequence': '''
import signal
p, c.pthread_self.restype = filled(), P
current = ctypes.c_ulong.from_address(c.pthread_self() + ctypes.c_long.in_dll(c, '__rseq_offset').value + 8)
sections = [p + page * PAGE for page in range(1000, N, 1000)]
code = ctypes.create_string_buffer((0x53053053).to_bytes(4, 'little'), 16)
for at in sections: (ctypes.c_ulong * 4).from_address(at)[:] = [0, PAGE, 1, ctypes.addressof(code) + 4]
signal.signal(signal.SIGUSR1, lambda *_: print('handled'))
pause()
for at in sections:
    current.value = at
    os.kill(os.getpid(), signal.SIGUSR1)
'''}


def untouched(y: Yard, name: str) -> None:
    promises.there_and_back(y, [sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + UNTOUCHED[name]], 0, 'guest-postcopy')


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    cases = {'over-scratch': over_scratch, 'polled': polled, 'owner-dies': owner_dies}
    cases |= {name: lambda y, name=name: untouched(y, name) for name in UNTOUCHED}
    promises.each_case(y, [(name, lambda name=name: cases[name](y)) for name in promises.names_of(argv) or cases])


promises.main(run)
