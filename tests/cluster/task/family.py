#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Processes that are made away from home: by whom, what they share, and what is left of those that could not be made.

Each case runs unmoved, and again so that it is on h1 from its first pause on; at later pauses, of any of its processes, the
case says what is moved where. It says the same, and the first process has come home by itself as often as the case says. With a fault, what
it says is compared with the case's own text.

  family.py [CASE...]
"""
import contextlib
import errno
import fcntl
import glob
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
LOCK_CLONE = 2  # src/guest/core/family.c
PRELUDE = '''
import signal, sys, threading, time
heard = []
signal.signal(signal.SIGCHLD, lambda *a: heard.append(1))
def compute(seconds):
    until = time.monotonic() + seconds
    while time.monotonic() < until: pass
    return 0
def child(f, *a):
    pid = os.fork()
    if pid == 0:
        try: os._exit(f(*a) or 0)
        except BaseException as e: print(repr(e)); os._exit(99)
    return pid
def end(pid): return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
def say(*a): print(*a, flush=True)
'''
WITH_PIDFD = '''
libc, fd, lowest = ctypes.CDLL(None), ctypes.c_int(-1), os.dup(1)
os.close(lowest)
pause()
if libc.syscall(56, 0x1000 | signal.SIGCHLD, None, ctypes.byref(fd), None, None) == 0: os._exit(7)
say(fd.value == lowest, os.waitid(os.P_PIDFD, fd.value, os.WEXITED).si_status, len(heard))
'''

# name: (trips home, fault of shepherd or agent, how it ends, what it says with the fault, moves at the pauses after the first, text)
CASES = {
    'generations': (0, None, 0, None, [], '''
pause()
def down(n): return end(child(down, n - 1)) + 1 if n else 0
say(down(6), len(heard), os.getpid() == os.getpgrp())
'''),
    # It is stopped for its agent while the host's kernel makes that call.
    'grows-in-getrandom': (0, None, 0, None, [], '''
pause()
say([end(child(lambda: any(len(os.getrandom(1 << 22)) < 1 << 22 for _ in range(30)))) for _ in range(3)])
'''),
    # Its maker has long had its pid, and waits for it.
    'gets-no-agent': (0, 'agent handover', 0, '-9\n', [], '''
pause()
say(end(child(compute, 10)))
'''),
    # Go waits so. Its time goes on across the stops.
    'stopped-in-timed-wait': (0, None, 0, None, [], '''
import ctypes
c, word, errors = ctypes.CDLL(None, use_errno=True), ctypes.c_int(), set()
pause()
def stop(parent):
    while not os.path.exists('enough'):
        for sig in signal.SIGSTOP, signal.SIGCONT: os.kill(parent, sig), sum(range(300000))
signal.signal(signal.SIGCHLD, signal.SIG_DFL)
pid = child(stop, os.getpid())
for i in range(2):
    c.syscall(202, ctypes.byref(word), 128, 0, (ctypes.c_long * 2)(0, 200000000))  # FUTEX_WAIT_PRIVATE
    errors.add(ctypes.get_errno())
say(errors, os.mkdir('enough'), end(pid))
'''),
    # On a busy machine a child may end before its maker waits.
    'made-by-a-thread': (0, None, 0, None, [], '''
import ctypes
def interrupted():
    pid = child(compute, 0.1)
    return ctypes.CDLL(None).poll(None, 0, 3000) < 0 and end(pid) == 0
pause()
t = threading.Thread(target=lambda: say(any(interrupted() for _ in range(3))))
t.start(); t.join()
'''),
    'many': (0, None, 0, None, [], '''
pause()
r, w = os.pipe()
def work(n):
    s = n
    for i in range(20000): s = s * 1103515245 + 12345 & 0xffffffff
    os.write(w, b'%2d %10d,' % (n, s))
    return n
pids = [child(work, n) for n in range(20)]
say([end(p) for p in pids], sorted(os.read(r, 14) for p in pids))
'''),
    # More than all memory of the machine, in one mapping by now: neither home nor host can copy it, and home can take it back.
    'no-memory': (1, None, 0, None, [], '''
import mmap
pause()
with open('/proc/meminfo') as f: kb = sum(int(line.split()[1]) for line in f if line.startswith(('MemTotal', 'SwapTotal')))
big = [mmap.mmap(-1, 1 << 28, flags=mmap.MAP_PRIVATE) for i in range((kb >> 16) + 8)]
for i in range(3):
    try: say(end(child(lambda: 7)))
    except OSError as e: say(errno.errorcode[e.errno])
del big
say(end(child(lambda: 7)))
'''),
    # The last ones are made at home: it has come there by itself, and what follows is made there.
    'too-many': (1, None, 0, None, [], '''
pause()
r, w = os.pipe()
def wait(n): os.close(w); return n + len(os.read(r, 1))
pids = [child(wait, n) for n in range(40)]
os.close(w)
say([end(p) for p in pids])
'''),
    # The child has a copy: of memory, of what was mapped from files and not looked at yet, of the place in a file.
    'copies': (0, None, 0, None, [], '''
import mmap
open('f', 'wb').write(bytes(range(256)) * 64)
fd = os.open('f', os.O_RDONLY)
m, a = mmap.mmap(fd, 0, mmap.MAP_PRIVATE, 3), bytearray(1 << 20)
pause()
n = mmap.mmap(fd, 0, mmap.MAP_PRIVATE, 3)
def look():
    a[5], m[6], n[7] = 50, 60, 70
    say(a[5], m[6], n[7], sum(m[:]), sum(n[:]), os.read(fd, 3))
    k = mmap.mmap(fd, 0, mmap.MAP_PRIVATE, 1)
    say(sum(k[:]), k[6])
say(end(child(look)), a[5], m[6], n[7], os.read(fd, 3), sum(m[:]), sum(n[:]))
'''),
    # A child that has only just been made reads pages of a file that its maker never touched, while the maker ends or is replaced.
    **{f'maker-{name}': (0, None, 0, None, [], f'''
import mmap
open('f', 'wb').write(b''.join(bytes([i]) * 4096 for i in range(256)))
m = mmap.mmap(os.open('f', os.O_RDONLY), 0, mmap.MAP_PRIVATE, 1)
pause()
def maker(w):
    child(lambda: os.write(w, bytes(m[i * 4096] for i in range(255, -1, -9))) and 0)
    {how}
for i in range(4):
    r, w = os.pipe()
    pid = child(maker, w)
    os.close(w)
    say(end(pid), os.read(r, 99), os.read(r, 1))
''') for name, how in (('ends', 'pass'), ('executes', "os.execv('/bin/true', ['true'])"), ('is-killed', 'os.kill(os.getpid(), 9)'))},
    # One that ends at once has had its maker's memory all the same.
    'peak': (0, None, 0, None, [], '''
big = bytearray(b'x') * (48 << 20)
pause()
say([os.wait4(child(f), 0)[2].ru_maxrss >> 10 in range(46, 80) for f in (lambda: 0, lambda: os.execv('/bin/true', ['true']))])
'''),
    'clocks': (0, None, 0, None, [], '''
import time
pause()
r, w = os.pipe()
def tick(last):
    for i in range(2000):
        now = time.clock_gettime_ns(time.CLOCK_MONOTONIC)
        if now < last: return 1
        last = now
    os.write(w, last.to_bytes(8, 'little'))
    return end(child(tick, last)) if depth.pop() else 0
depth = [0, 1, 1]
rc = end(child(tick, time.clock_gettime_ns(time.CLOCK_MONOTONIC)))
lasts = [int.from_bytes(os.read(r, 8), 'little') for i in range(3)]
say(rc, lasts == sorted(lasts), lasts[-1] < time.clock_gettime_ns(time.CLOCK_MONOTONIC))
'''),
    # Threads and processes get their numbers from one place.
    'threads': (0, None, 0, None, [], '''
pause()
def some(n):
    got = []
    def body(): got.append(threading.get_native_id()); got.append(end(child(lambda: 3)))
    ts = [threading.Thread(target=body) for i in range(4)]
    for t in ts: t.start()
    for t in ts: t.join()
    return sum(g == 3 for g in got) + (len(set(got)) == 5) * 10
say([end(p) for p in [child(some, n) for n in range(4)]], some(0))
'''),
    # vfork(): the child has its maker's memory until it executes a program, or cannot; the other threads go on.
    'spawned': (0, None, 0, None, [], '''
import subprocess
pause()
def body(n):
    for i in range(4):
        r = subprocess.run(['/bin/sh', '-c', f'read x; echo $x {n}; exit {i}'], input=b'a', capture_output=True)
        try: subprocess.run(['/nowhere'])
        except FileNotFoundError as e: lines.append((n, i, r.returncode, r.stdout, e.errno))
lines, ts = [], [threading.Thread(target=body, args=(n,)) for n in range(4)]
for t in ts: t.start()
for t in ts: t.join()
say(sorted(lines), os.spawnv(os.P_WAIT, '/bin/true', ['true']), os.system('exit 3') >> 8)
'''),
    # As posix_spawn() of newer C libraries does it: a child without handlers. What is ignored stays so.
    'without-handlers': (0, None, 0, None, [], '''
import ctypes, struct
c = ctypes.CDLL(None)
signal.signal(signal.SIGUSR1, lambda *a: None)
signal.signal(signal.SIGUSR2, signal.SIG_IGN)
args = struct.pack('11Q', 1 << 32, 0, 0, 0, signal.SIGCHLD, 0, 0, 0, 0, 0, 0)
def caught(name):
    return [int(line.split()[1], 16) for line in open('/proc/self/status') if line.startswith(name)][0]
def has(): return (caught('SigCgt') >> 9 & 1) * 10 + (caught('SigIgn') >> 11 & 1)
pause()
pid = c.syscall(435, args, len(args))
if pid == 0: os._exit(has())
say(end(pid), has(), len(heard))
pid = c.syscall(435, args, len(args))
if pid == 0:
    os.kill(os.getpid(), signal.SIGUSR2); os.kill(os.getpid(), signal.SIGUSR1); os._exit(1)
say(end(pid))
'''),
    # While a child has the memory of its maker, another thread maps one file after the other at the same place, and reads it.
    'maps-beside': (0, None, 0, None, [], '''
import mmap, subprocess
for n in range(8): open(f'f{n}', 'wb').write(bytes([n + 1]) * 4096 * 64)
fds = [os.open(f'f{n}', os.O_RDONLY) for n in range(8)]
pause()
def spawn():
    for i in range(12):
        subprocess.run(['/bin/true'])
        try: subprocess.run(['/nowhere'])
        except FileNotFoundError: pass
    done.append(1)
def read():
    n = 0
    while not done:
        n = (n + 1) % 8
        with mmap.mmap(fds[n], 0, mmap.MAP_PRIVATE, mmap.PROT_READ) as m:
            got = {m[i] for i in range(0, 4096 * 64, 4096)}
        if got != {n + 1}: wrong.append((n + 1, got)); break
done, wrong = [], []
t = threading.Thread(target=spawn)
t.start(); read(); t.join()
say(len(done), wrong)
'''),
    # The child goes on elsewhere, and so does its maker; then the child's child, and they still are a family.
    'apart': (0, None, 0, None, [(1, 'h2'), (0, 'home'), (2, 'h3')], '''
pause()
r, w = os.pipe()
def low():
    pause()
    os.write(w, b'low'); return os.getppid() != 1
def mid():
    pause()
    pid = child(low)
    os.write(w, b'mid'); return 10 + end(pid)
pid = child(mid)
pause()
say(end(pid), sorted([os.read(r, 3), os.read(r, 3)]), len(heard))
'''),
    # A signal that came before the call's result is handled first: here it is EOF that the child sees.
    'signal-first': (0, None, 0, None, [], '''
pause()
def hear():
    got = []
    signal.signal(signal.SIGUSR1, lambda *a: got.append(1))
    os.close(w); os.write(v, b'r')
    while os.read(r, 1): pass
    return len(got)
for i in range(30):
    r, w = os.pipe(); u, v = os.pipe()
    pid = child(hear)
    os.read(u, 1); os.kill(pid, signal.SIGUSR1); os.close(w)
    e = end(pid)
    if e != 1: say(i, e)
    for fd in (r, u, v): os.close(fd)
say('done')
'''),
    # The child is made at home, and nothing was heard of another one.
    'host-cannot': (1, 'agent guest-fork:1:error', 0, '7 [1] ECHILD\n7 2\n', [], None),
    'host-cannot-lend': (1, 'agent guest-fork:1:error', 0, '7 [1] ECHILD\n7 2\n', [], None),
    'old-kernel': (0, 'agent guest-track:1:error', 0, '7 [1] ECHILD\n7 2\n', [], None),
    'home-cannot': (1, 'shepherd shep-fork:1:error', 0, '7 [1] ECHILD\n7 2\n', [], None),
    'pidfd': (0, None, 0, None, [], WITH_PIDFD),
    'pidfd-host-cannot': (1, 'agent guest-fork:1:error', 0, 'True 7 1\n', [], WITH_PIDFD),
    'pidfd-home-cannot': (1, 'shepherd shep-fork:1:error', 0, 'True 7 1\n', [], WITH_PIDFD),
    'birth-fails': (0, 'shepherd shep-birth:1:error', 0, '-9 [1] ECHILD\n-9 2\n', [], None),
    'birth-killed': (0, 'shepherd shep-birth:1:kill', 0, '-9 [1] ECHILD\n-9 2\n', [], None),
    'host-killed': (0, 'agent guest-fork:1:kill', -9, '', [], None),
    'home-killed': (0, 'shepherd shep-fork:1:kill', -9, '', [], None),
}
FAILING = '''
pause()
try: first = end(child(lambda: 7))
except OSError as e: first = errno.errorcode[e.errno]
try: os.waitpid(-1, os.WNOHANG); none = ''
except OSError as e: none = errno.errorcode[e.errno]
say(first, heard, none)
say(end(child(lambda: 7)), len(heard))
'''

# The same with a child that needs helpers of its own, for its write.
GROWING = FAILING.replace('lambda: 7', 'lambda: os.write(1, b"") + 7')
# The same with a child that has its maker's memory until it executes a program.
LENDING = FAILING.replace('child(lambda: 7)', "os.posix_spawn('/bin/sh', ['sh', '-c', 'exit 7'], {})")


def one(y, name):
    times, fault, ends, says, moves, text = CASES[name]
    text = text or (LENDING if name.endswith('-lend') else GROWING if name.startswith('birth') else FAILING)
    argv = [sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + text]
    want = promises.unmoved(argv)
    assert want[0] == 0, f'fails without being moved: {want}'
    if fault:
        want = ends, says.encode()
    p = promises.Program(argv, boundaries=True)
    y.ended.clear()
    try:
        assert promises.at_pause(y, p) == p.pid, f'it does not begin: {p.finish(y.pump)}'
        if fault:
            y.send(f'fault {fault}')
        r, _, _, _, why = y.move(p.pid, 'h1')
        y.send('fault agent -')
        y.send('fault shepherd -')
        assert r == 0, f'it is not moved: {why}'
        p.go(p.pid)
        pids = [p.pid]
        while pid := promises.at_pause(y, p):
            if pid not in pids:
                pids.append(pid)
            for host in [h for i, h in moves if pids[i:i + 1] == [pid]]:
                r, _, _, _, why = y.move(pid, host)
                assert r == 0, f'{pid} does not go to {host}: {why}'
            p.go(pid)
        got = p.finish(y.pump)
        assert got == want, f'code {got[0]}: {got[1].decode()}--- instead of {want[0]}: {want[1].decode()}'
        times += moves.count((0, 'home'))
        # The shepherd says so only after it has let the process go.
        promises.wait_until('a word about each trip', lambda: promises.trips(y, p) >= times, 60, y.pump)
        assert promises.trips(y, p) == times, f'{promises.trips(y, p)} trips home instead of {times}'
        assert fault or not promises.lost(y, list(y.ended)), promises.lost(y, list(y.ended))
        promises.wait_until('its helpers are gone',
                            lambda: set(promises.parts_of_test().values()) <= {'yard'}, 60, y.pump)
    finally:
        p.close()


@contextlib.contextmanager
def in_handover(y, nth, text, helper='shepherd', point='handover'):
    """A program on h1, its child, and the helper that is held at that passing of its fault point."""
    def held():
        return [pid for pid, name in promises.parts_of_test().items() if name == f'godwit-{helper}' and 'State:\tT' in promises.state(pid)]
    p = promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + text], boundaries=True)
    try:
        assert promises.at_pause(y, p) == p.pid, f'it does not begin: {p.finish(y.pump)}'
        y.send(f'fault {helper} {point}:{nth}:hold')
        assert y.move(p.pid, 'h1')[0] == 0, 'it is not moved'
        y.send(f'fault {helper} -')
        p.go(p.pid)
        own = promises.wait_until('a helper has come to its fault point', held, 60, y.pump)[0]
        yield p, p.descendants()[1], own
    finally:
        y.send(f'fault {helper} -')
        p.close()


def ordered_in_handover(y):
    """A child is told to move just when it passes from its maker's shepherd to its own, and nobody traces it."""
    with in_handover(y, 1, 'pause()\nsay(end(child(lambda: os.write(1, b"child\\n"))))') as (p, child, own):
        r, _, _, _, why = y.move(child, 'h2')
        assert r == -errno.EAGAIN and 'just been made' in why, f'its deputy is taken for the process: {r} {why}'
        # The ordered shepherd had it for a moment. So has this tracer, until the child's own shepherd has tried.
        promises.wait_until('it is let go', lambda: promises.LIBC.ptrace(PTRACE_SEIZE, child, 0, 0) == 0, 60, y.pump)
        os.kill(own, signal.SIGCONT)
        promises.wait_until('its shepherd waits', lambda: 'poll' in promises.state(own) or p.ended(), 60, y.pump)
        assert promises.LIBC.ptrace(PTRACE_INTERRUPT, child, 0, 0) == 0 and os.WIFSTOPPED(os.waitpid(child, 0)[1]), 'it is lost'
        assert promises.LIBC.ptrace(PTRACE_DETACH, child, 0, 0) == 0
        got = p.finish(y.pump)
        assert got == (0, b'child\n6\n'), got


def stopped_in_handover(y):
    """SIGSTOP reaches a child that its new shepherd has just seized."""
    text = 'pause()\npid = child(signal.pause)\nsay(os.waitpid(pid, os.WUNTRACED)[1] >> 8)\nos.kill(pid, 9)\nsay(end(pid))'
    with in_handover(y, 2, text) as (p, child, own):
        os.kill(child, signal.SIGSTOP)
        promises.wait_until('it stands before the signal', lambda: 'State:\tt' in promises.state(child), 60, y.pump)
        os.kill(own, signal.SIGCONT)
        got = p.finish(y.pump, 20)
        assert got == (0, b'19\n-9\n'), got


def killed_in_handover(y):
    """A child with its maker's memory is killed when it has a shepherd, but no link yet. Its agent would wait 30 s for that."""
    text = "os.mkfifo('f'); pause()\nsay(end(os.posix_spawn('/bin/true', ['true'], {}, file_actions=[(os.POSIX_SPAWN_OPEN, 0, 'f', 0, 0)])))"
    with in_handover(y, 1, text, 'agent') as (p, child, own):
        os.kill(child, signal.SIGKILL)
        promises.wait_until('its shepherd has let it end', lambda: 'TracerPid:\t0' in promises.state(child), 60, y.pump)
        os.kill(own, signal.SIGCONT)
        got = p.finish(y.pump, 20)
        assert got == (0, b'-9\n'), got


def ends_soon(y, pid):
    """Sooner than after the 30 s for which its maker's shepherd would wait."""
    promises.wait_until('the child has ended', lambda: not promises.lives(pid), 15, y.pump)


def maker_killed_in_birth(y):
    """The deputy has made the child, and the host has not heard of it."""
    with in_handover(y, 1, 'pause()\nend(child(lambda: say("child")))', point='shep-fork') as (p, child, own):
        os.kill(p.pid, signal.SIGKILL)
        os.kill(own, signal.SIGCONT)
        ends_soon(y, child)
        got = p.finish(y.pump)
        assert got == (-9, b'child\n'), got


def maker_killed_in_failed_birth(y):
    """The same, and the host cannot make the child. Nobody is left to make it at home."""
    y.send('fault agent guest-fork:1:error')
    with in_handover(y, 1, 'pause()\nend(child(lambda: say("child")))', point='shep-fork') as (p, child, own):
        y.send('fault agent -')
        os.kill(p.pid, signal.SIGKILL)
        os.kill(own, signal.SIGCONT)
        ends_soon(y, child)
        got = p.finish(y.pump)
        assert got == (-9, b''), got


def births_locked(y):
    """Another agent of the family does not get on with a birth. So a thread is made at home."""
    p = promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + 'pause()\nthreading.Thread(target=say, args=(1,)).start()'],
                         boundaries=True)
    try:
        assert promises.at_pause(y, p) == p.pid and y.move(p.pid, 'h1')[0] == 0, 'it is not moved'
        path, = [fd for fd in glob.glob(f'/proc/{y.helpers(p.pid)[1]}/fd/*') if 'godwit-family' in os.path.realpath(fd)]
        with open(path, 'w') as locks:
            fcntl.lockf(locks, fcntl.LOCK_EX, 1, LOCK_CLONE)
            p.go(p.pid)
            got = p.finish(y.pump)
        assert got == (0, b'1\n'), got
        promises.wait_until('it has come home', lambda: promises.trips(y, p) == 1, 15, y.pump)
    finally:
        p.close()


def run(argv):
    y = promises.start_yard()
    cases = {name: lambda name=name: one(y, name) for name in CASES}
    cases |= {'ordered-in-handover': lambda: ordered_in_handover(y), 'stopped-in-handover': lambda: stopped_in_handover(y),
              'killed-in-handover': lambda: killed_in_handover(y), 'maker-killed-in-birth': lambda: maker_killed_in_birth(y),
              'maker-killed-in-failed-birth': lambda: maker_killed_in_failed_birth(y), 'births-locked': lambda: births_locked(y)}
    promises.each_case(y, [(name, cases[name]) for name in promises.names_of(argv) or cases])


promises.main(run)
