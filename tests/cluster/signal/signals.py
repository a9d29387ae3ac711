#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Handlers run on the host: the process does not come home for them, and has each signal once.

Signals from outside while it computes and while it waits in a call; a timer that interrupts all it does, with moves in between;
handlers that begin on one node and return on another.
"""
import concurrent.futures
import contextlib
import os
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import known_cases
import promises
from freezer import frozen

ROUNDS = 30
UNAME26 = 0x20000  # a personality under which the kernel calls itself 2.6
PAUSE, RECVFROM, SIGTIMEDWAIT, FUTEX, EPOLL_WAIT = '34', '45', '128', '202', '232'


def move(y, p, host):
    r, _, _, _, text = y.move(p.pid, host, 60)
    assert r == 0, f'it is not moved to {host}: {text}'


def waiting(pid):
    """The signals that wait to be taken."""
    with open(f'/proc/{pid}/status') as f:
        fields = dict(line.split(':', 1) for line in f)
    return int(fields['ShdPnd'], 16) | int(fields['SigPnd'], 16)


def from_outside(y, argv, places):
    """One of each kind at a time; places says where it is moved before each round."""
    p = promises.Program(argv, keep_running=True)
    y.ended.pop(p.pid, None)
    try:
        promises.wait_until('it is ready', lambda: os.path.getsize(f'{p.dir}.out'), 60, y.pump)
        move(y, p, 'h1')
        homes = 0
        for i in range(ROUNDS):
            if places and i % 3 == 0:
                move(y, p, places[i // 3 % len(places)])
                homes += places[i // 3 % len(places)] == 'home'
            os.kill(p.pid, signal.SIGUSR1)
            promises.queue(p.pid, i)
            promises.wait_until('the deputy has taken them', lambda: not waiting(p.pid), 60, y.pump)
        came = sum(e[0] == 'home' for e in y.ended.get(p.pid, []))
        assert came == homes, f'it came home {came} times, of which {homes} were ordered: {y.ended.get(p.pid)}'
        code, got = p.finish(y.pump, 30)
        assert code == 0 and got == b'ready\n%d plain, %d queued, 0 wrong\n' % (ROUNDS, ROUNDS), f'code {code}, it says {got}'
        assert not promises.lost(y, [p.pid]), promises.lost(y, [p.pid])
    finally:
        p.close()


def answer_to_move(y, p) -> bool:
    """Waits for it; has it moved?"""
    line, *_ = promises.wait_until('the answer to the move', lambda: [x for x in y.lines if x.startswith(f'moved {p.pid} ')], 60, y.pump)
    return line.split()[3] == '0'


def bursts(y, argv):
    """Queued ones come while it is on its way: none is lost, and none overtakes another."""
    p = promises.Program(argv, keep_running=True)
    y.ended.pop(p.pid, None)
    try:
        promises.wait_until('it is ready', lambda: os.path.getsize(f'{p.dir}.out'), 60, y.pump)
        move(y, p, 'h1')
        sent = moves = 0
        for i in range(ROUNDS):
            y.lines.clear()
            y.send(f'move {p.pid} {("h2", "home", "h1", "h3")[i % 4]}')
            for _ in range(8):
                promises.queue(p.pid, sent)
                sent += 1
                y.pump(0.002)
            moves += answer_to_move(y, p)
        assert moves >= ROUNDS // 3, f'only {moves} moves'
        promises.wait_until('all are taken', lambda: not waiting(p.pid), 60, y.pump)
        code, got = p.finish(y.pump, 30)
        assert code == 0 and got == b'ready\n0 plain, %d queued, 0 wrong\n' % sent, f'{sent} sent, code {code}, it says {got}'
        assert not promises.lost(y, [p.pid]), promises.lost(y, [p.pid])
    finally:
        p.close()


def state(pid):
    with open(f'/proc/{pid}/stat') as f:
        return f.read().rsplit(')', 1)[1].split()[0]


def stops(y, rng, name):
    """SIGSTOP comes at any moment of a move; the process is stopped then, until SIGCONT."""
    want = promises.unmoved([name])
    p = promises.Program([name], keep_running=True)
    y.ended.pop(p.pid, None)
    moves = 0
    try:
        for i in range(ROUNDS):
            y.lines.clear()
            y.send(f'move {p.pid} {("h1", "h2", "home")[i % 3]}')
            y.pump(rng.random() * 0.02)
            os.kill(p.pid, signal.SIGSTOP)
            moves += answer_to_move(y, p)
            seen = []

            # Away it is stopped as well, but traced; a deputy stands only for moments otherwise.
            def stopped(seen=seen):
                seen.append(state(p.pid) in 'Tt')
                return len(seen) > 9 and all(seen[-9:])
            promises.wait_until(f'it is stopped (round {i})', stopped, 60, y.pump)
            os.kill(p.pid, signal.SIGCONT)
            promises.wait_until(f'it goes on (round {i})', lambda: state(p.pid) not in 'Tt', 60, y.pump)
        assert moves >= ROUNDS // 3, f'only {moves} moves'
        got = p.finish(y.pump, 60)
        assert got == want, f'{got} instead of {want}'
        assert not promises.lost(y, [p.pid]), promises.lost(y, [p.pid])
    finally:
        p.close()


def killed(y, rng, name):
    """Its user ends it at any moment of a move: it has ended then, and was not lost."""
    for i in range(ROUNDS):
        p = promises.Program([name], keep_running=True)
        y.ended.pop(p.pid, None)
        try:
            if i % 2:
                move(y, p, 'h1')
            y.lines.clear()
            y.send(f'move {p.pid} {("h2", "home")[i % 2 and i % 3 == 0]}')
            y.pump(rng.random() * 0.04)
            os.kill(p.pid, signal.SIGKILL)
            promises.wait_until('its end', p.ended, 60, y.pump)
            answer_to_move(y, p)
            assert p.code == -signal.SIGKILL and not promises.lost(y, [p.pid]), f'round {i}: {p.code} {y.ended.get(p.pid)}'
        finally:
            p.close()


def timer(y, name):
    """It gets a signal every 11 ms, and stays away until it is called home. More are a flood on a slow machine. One that comes just as it
    moves on brings it home, too; that is rare."""
    want = promises.unmoved([name])
    p = promises.Program([name], keep_running=True, more_env={'GODWIT_TICK_US': '11000'})
    y.ended.pop(p.pid, None)
    try:
        met = 0
        for host in ('h1', 'h2', 'h3'):
            text = y.move(p.pid, host, 60)[4]
            if 'a signal brings' in text:
                met += 1
                promises.wait_until('it is home', lambda: y.ended.pop(p.pid, None), 60, y.pump)
                move(y, p, host)
            else:
                assert not text, f'it is not moved to {host}: {text}'
            y.pump(0.4)
            assert not y.ended.get(p.pid), f'it left {host} by itself: {y.ended[p.pid]}'
        assert met < 2, f'{met} of 3 moves met a signal'
        move(y, p, 'home')
        got = p.finish(y.pump, 60)
        assert got == want, f'{got} instead of {want}'
    finally:
        p.close()


def lost_answers(y, name):
    """The host's kernel loses answers, as some before 6.18 may: no call is made twice."""
    y.send('fault agent ' + ','.join(f'guest-answer:{n}' for n in range(1, 14)))  # the yard takes 199 bytes
    try:
        want = promises.unmoved([name])
        p = promises.Program([name], keep_running=True)
        try:
            move(y, p, 'h1')
            y.pump(0.2)
            for host in ('h2', 'home'):
                y.move(p.pid, host, 60)
                y.pump(0.2)
            got = p.finish(y.pump, 60)
            assert got == want, f'{got} instead of {want}'
        finally:
            p.close()
    finally:
        y.send('fault agent -')


COUNTS = '''
def append(n):
    with open('log', 'ab', 0) as f: f.write(b'%d ' % n)
def count():
    for n in range(4): append(n)
    os.waitpid(os.fork() or os._exit(append(4) or 0), 0)
    return open('log').read()
'''


def lost_without_a_stop():
    """A kernel of an unknown series may lose an answer to a thread that nobody has asked to stop, as in a suspend."""
    def start():
        assert promises.LIBC.personality(UNAME26) >= 0
        return promises.start_yard()

    with concurrent.futures.ThreadPoolExecutor(1) as thread, contextlib.closing(thread.submit(start).result()) as y:
        for first in 1, 14, 27:
            y.send('fault agent ' + ','.join(f'guest-answer:{n}' for n in range(first, first + 12)))
            with known_cases.guest(y, COUNTS, 'h1') as g:
                assert (g('count()'), g.has_stayed()) == ('0 1 2 3 4 ', True)


IN_FLIGHT = '''
import signal, socket, sys, time
class Came(Exception):
    pass
def come(*_):
    raise Came
signal.signal(signal.SIGUSR1, come)
near, far = socket.socketpair()
flag = (ctypes.c_char * 2)()  # the test sets the first in the guest's memory when it finds the second set
with open("flag", "w") as f:
    f.write(str(ctypes.addressof(flag)))
def receive(seconds):
    pause()
    end = time.monotonic() + seconds
    flag[1] = seconds > 1
    while flag[0] == b"\\0" and time.monotonic() < end:
        pass
    near.recv(1)
far.send(b"x")
receive(0.1)  # so that it has its memory there
for i in range(int(sys.argv[1])):
    os.getppid()
try:
    receive(120)
except Came:
    print("cut off")
'''


def call_of(pid):
    """The number of the call that it is in."""
    with open(f'/proc/{pid}/syscall') as f:
        return f.read().split()[0]


def stop_if_idle(shepherd: int, deputy: int) -> bool:
    """Stops the shepherd, unless its deputy stands or works: the next call would then be injected, and not posted."""
    os.kill(shepherd, signal.SIGSTOP)
    promises.wait_until('the shepherd stands', lambda: state(shepherd) == 'T', 60)
    if state(deputy) == 'S':
        return True
    os.kill(shepherd, signal.SIGCONT)
    return False


def in_flight(y, late, posted=False):
    """A call is on its way home when a signal comes: it is cut off, as one that began in time. The shepherd stands meanwhile.
    Late: the deputy has the signal only once the shepherd has interrupted it for the call, or has posted that."""
    p = promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + IN_FLIGHT, '20' if posted else '0'], boundaries=True)
    y.ended.pop(p.pid, None)
    try:
        assert promises.at_pause(y, p), f'it does not begin: {p.finish(y.pump)}'
        move(y, p, 'h1')
        guest, shepherd, seen = promises.guest_of(y, p.pid), y.helpers(p.pid)[0], []

        def steadily(what):
            seen.append(state(guest))
            return len(seen) > 9 and all(x == what for x in seen[-9:])
        p.go(p.pid)
        assert promises.at_pause(y, p), f'it does not go on: {p.finish(y.pump)}'
        p.go(p.pid)
        with open(f'{p.dir}/flag') as address, open(f'/proc/{guest}/mem', 'rb', buffering=0) as memory:
            flag = int(address.read())
            promises.wait_until('it computes', lambda: os.pread(memory.fileno(), 1, flag + 1) == b'\1' and steadily('R'), 60, y.pump)
        try:
            promises.wait_until('its deputy is idle', lambda: stop_if_idle(shepherd, p.pid), 60, y.pump)
            with open(f'/proc/{guest}/mem', 'wb', buffering=0) as memory:
                os.pwrite(memory.fileno(), b'1', flag)
            promises.wait_until('it waits for its call', lambda: steadily('S') and call_of(guest) == RECVFROM, 60)
            with frozen(p.pid) if late else contextlib.nullcontext():
                os.kill(p.pid, signal.SIGUSR1)
                os.kill(shepherd, signal.SIGCONT)
                if late:
                    promises.wait_until('the shepherd waits for its deputy', lambda: state(shepherd) == 'S' and
                                        call_of(shepherd) == (EPOLL_WAIT if posted else SIGTIMEDWAIT), 60)
        finally:
            with contextlib.suppress(ProcessLookupError):  # it has ended with its process
                os.kill(shepherd, signal.SIGCONT)
        got = p.finish(y.pump, 30)
        assert got == (0, b'cut off\n'), got
        assert not y.ended.get(p.pid) or y.ended[p.pid][0][0] == 'done', f'it came home: {y.ended}'
    finally:
        p.close()


STARVED = '''
import signal
heard = []
signal.signal(signal.SIGUSR1, lambda *_: heard.append(1))
pause()
while not heard:
    sum(range(1000000))
    os.getppid()
print("goes on")
'''


def starved(y):
    """Its deputy gets no processor, for longer than a step of a move may take: the call waits, and is made."""
    p = promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + STARVED], boundaries=True)
    y.ended.pop(p.pid, None)
    try:
        assert promises.at_pause(y, p), f'it does not begin: {p.finish(y.pump)}'
        move(y, p, 'h1')
        p.go(p.pid)
        promises.wait_until('its deputy is idle', lambda: call_of(p.pid) in (PAUSE, FUTEX), 60, y.pump)
        with frozen(p.pid):
            until = time.monotonic() + 8
            promises.wait_until('eight seconds have passed', lambda: time.monotonic() > until, 60, y.pump)
        os.kill(p.pid, signal.SIGUSR1)
        got = p.finish(y.pump, 60)
        assert got == (0, b'goes on\n'), got
    finally:
        p.close()


NESTING = '''
import signal
libc = ctypes.CDLL(None)
stack = ctypes.create_string_buffer(1 << 17)
assert libc.sigaltstack((ctypes.c_ulong * 3)(ctypes.addressof(stack), 0, len(stack)), None) == 0
ticks = []
signal.signal(signal.SIGALRM, lambda *_: ticks.append(0))  # with SA_ONSTACK
signal.signal(signal.SIGUSR1, lambda *_: os._exit(0))
action = (ctypes.c_ulong * 19)()
libc.sigaction(signal.SIGALRM, None, action)
action[17] |= 0x40000000  # SA_NODEFER
libc.sigaction(signal.SIGALRM, action, None)
pause()
os.write(1, b'ready')
while True: pass
'''


def piled_up(y, terminated):
    """Signals whose handlers may nest come one by one while the host is silent: together they would overflow the stack."""
    p = promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + NESTING], boundaries=True)
    try:
        assert promises.at_pause(y, p), f'it does not begin: {p.finish(y.pump)}'
        move(y, p, 'h1')
        p.go(p.pid)
        promises.wait_until('it is ready', lambda: os.path.getsize(f'{p.dir}.out'), 60, y.pump)
        agent = y.helpers(p.pid)[1]
        os.kill(agent, signal.SIGSTOP)
        for _ in range(300):
            os.kill(p.pid, signal.SIGALRM)
            y.pump(0.003)
        try:
            if terminated:
                os.kill(p.pid, signal.SIGTERM)
                promises.wait_until('it ends without its host', p.ended, 30, y.pump)
        finally:
            os.kill(agent, signal.SIGCONT)
        if not terminated:
            os.kill(p.pid, signal.SIGUSR1)
        got = p.finish(y.pump, 60)
        assert got == (-signal.SIGTERM if terminated else 0, b'ready'), got
    finally:
        p.close()


def ignored(y):
    """They neither stop a move nor end a call that the kernel never restarts."""
    text = """
import ctypes, select, signal
r, w = os.pipe()
os.set_blocking(w, False)
signal.signal(signal.SIGUSR1, lambda *_: None)
signal.set_wakeup_fd(w)
waits = select.epoll()
waits.register(r, select.EPOLLIN)
pause()
ctypes.CDLL(None).epoll_wait(waits.fileno(), ctypes.create_string_buffer(16), 1, -1)
print('woken by', len(waits.poll(0)))
"""
    with contextlib.closing(promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + text], boundaries=True)) as p:
        assert promises.at_pause(y, p), f'it does not begin: {p.finish(y.pump)}'
        p.go(p.pid)
        sends = f'import os, time\nwhile True: os.kill({p.pid}, {signal.SIGWINCH}); time.sleep(0.001)'
        with subprocess.Popen([sys.executable, '-IS', '-c', sends]) as sender:
            try:
                for host in ['h1', 'h2', 'home'] * ROUNDS:
                    move(y, p, host)
            finally:
                sender.kill()
        os.kill(p.pid, signal.SIGUSR1)
        got = p.finish(y.pump)
        assert got == (0, b'woken by 1\n'), got


def run(argv):
    rng = promises.seed_of(argv)
    y = promises.start_yard()
    cases = [
        ('while it computes', lambda: from_outside(y, ['heard'], [])),
        ('while it waits', lambda: from_outside(y, ['heard', 'wait'], [])),
        ('while it computes and is moved', lambda: from_outside(y, ['heard'], ['h2', 'h3', 'home', 'h1'])),
        ('while it waits and is moved', lambda: from_outside(y, ['heard', 'wait'], ['h2', 'h3', 'home', 'h1'])),
        ('while it computes, and is on its way', lambda: bursts(y, ['heard'])),
        ('while it waits, and is on its way', lambda: bursts(y, ['heard', 'wait'])),
        ('SIGSTOP at any moment', lambda: stops(y, rng, 'cpu')),
        ('SIGKILL at any moment', lambda: killed(y, rng, 'steady')),
        ('while its call is on its way', lambda: in_flight(y, False)),
        ('when its deputy was interrupted for the call', lambda: in_flight(y, True)),
        ('when the call was posted', lambda: in_flight(y, True, True)),
        ('after its deputy was frozen', lambda: starved(y)),
        ('many while the host is silent', lambda: piled_up(y, False)),
        ('and one that ends it while the host is silent', lambda: piled_up(y, True)),
        ('that are ignored, while it is moved', lambda: ignored(y)),
        ('that are ignored, and then handled', lambda: promises.there_and_back(y, ['signal-ignored-then', 'insists'], 0)),
        ('while threads take turns at a mutex', lambda: promises.there_and_back(y, ['signal-futexes', '45'], 0)),
        ('a timer', lambda: timer(y, 'ticks')),
        ('a timer, on an older kernel', lambda: lost_answers(y, 'ticks')),
        ('a suspend, on an older kernel', lost_without_a_stop),
    ]
    names = promises.names_of(argv)
    promises.each_case(y, [c for c in cases if not names or any(n in c[0] for n in names)])


promises.main(run)
