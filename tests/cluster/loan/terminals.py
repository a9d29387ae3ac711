#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Terminals of home that are written on a host: the writes are answered ahead, and the screen shows what it would at home.

  terminals.py [CASE...]
"""
import contextlib
import os
import pathlib
import select
import signal
import sys
import termios
import tty

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

GUEST = '''
import os, select, signal, sys, termios, threading, time
def take_turns(fds, first, end):
    for i in range(first, end):
        os.write(fds[i % len(fds)], b'%07d\\n' % i)
def asks_between(first, end):
    return all(numbers(out, i, i + 50) and os.isatty(out) and termios.tcgetattr(out) for i in range(first, end, 50))
def write_and_note(then):
    began, written = time.monotonic(), (numbers(out, 1000, 1010), numbers(note, 0, 1))
    return eval(then) if time.monotonic() - began < 2 else written
def while_ready():
    (p := select.poll()).register(out, select.POLLOUT)
    return next(i for i in range(10 ** 6) if not p.poll(0) or not os.write(out, b'%07d\\n' % i))
def beside(wait):
    threading.Thread(target=wait, daemon=True).start()
def until_signal():
    try: numbers(out, 0, 10 ** 7)
    except KeyboardInterrupt: return 'interrupted'
signal.signal(signal.SIGINT, signal.default_int_handler)
signal.signal(signal.SIGUSR1, lambda *_: None)
''' + asked.NUMBERS + asked.ANSWERS


def lines(first: int, end: int) -> bytes:
    return b''.join(b'%07d\n' % i for i in range(first, end))


class Screen(contextlib.ExitStack):
    """A pseudoterminal, and a guest that has it open as `out`."""

    def __init__(self, y: Yard, flags: int = 0, thread: str = '') -> None:
        super().__init__()
        self.y, (self.master, self.slave) = y, os.openpty()
        self.callback(os.close, self.slave)
        self.callback(self.hang_up)
        tty.setraw(self.slave)
        self.guest = self.enter_context(asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'h1'))
        self.guest(f'globals().update(out=os.open({os.ttyname(self.slave)!r}, os.O_WRONLY | os.O_NOCTTY | {flags}))')
        if thread:
            self.guest(f'beside(lambda: {thread})')

    def hang_up(self) -> None:
        if self.master >= 0:
            os.close(self.master)
        self.master = -1

    def read(self, n: int) -> bytes:
        got = b''
        while len(got) < n:
            assert select.select([self.master], [], [], 60)[0], f'nothing comes behind {got[-20:]!r}'
            got += os.read(self.master, n - len(got))
        return got

    def read_until(self, end: bytes) -> bytes:
        got = b''
        while end not in got:
            assert select.select([self.master], [], [], 60)[0], f'nothing comes behind {got[-20:]!r}'
            got += os.read(self.master, 1 << 16)
        return got

    def assert_ahead(self, writes: int) -> None:
        made = self.guest.made_at_home()['write']
        assert made < writes // 2, f'of {writes} writes, {made} were not answered ahead'

    def stall(self, then: str = 'written') -> None:
        """Output is stopped as by Ctrl-S. The guest writes ten lines all the same, notes that in a file, and is about to answer."""
        note = f'{self.guest.dir}/note'
        self.guest('globals().update(note=os.open("note", os.O_WRONLY | os.O_CREAT))')
        for _ in range(10):  # a guest that waits 25 ms for a processor leaves its next write to home
            self.guest('numbers(out, 0, 100), numbers(note, 0, 10)')
            assert self.read(800) == lines(0, 100)
            size = os.path.getsize(note)
            termios.tcflow(self.slave, termios.TCOOFF)
            self.guest.begin(f'write_and_note({then!r})')
            with contextlib.suppress(AssertionError):
                return promises.wait_until('its note', lambda: os.path.getsize(note) > size, 3, self.y.pump)
            self.go_on()
            assert self.guest.end() == (1010, 1) and self.read(80) == lines(1000, 1010)
        raise AssertionError('no write to a stopped terminal is answered')

    def go_on(self) -> None:
        termios.tcflow(self.slave, termios.TCOON)


def ahead(y: Yard) -> None:
    """Writes take few calls at home, also by two descriptors in turn; and it stays a terminal."""
    with Screen(y) as s:
        s.guest('globals().update(other=os.dup(out))')
        for writes in ('numbers(out, 0, 500)', 'take_turns((out, other), 0, 500)', 'asks_between(0, 500)') * 5:  # each fits
            assert s.guest(writes) is not False and s.read(4000) == lines(0, 500), writes
        s.assert_ahead(4000)
        s.guest.begin('numbers(out, 0, 20000)')
        assert s.read(160000) == lines(0, 20000) and s.guest.end() == 20000


def prompt(y: Yard) -> None:
    """What we write when the guest says that it is done follows all of its output."""
    with Screen(y) as s:
        for i in range(0, 10000, 100):
            s.guest(f'numbers(out, {i}, {i + 100})')
            os.write(s.slave, b'$ ')
            assert s.read(802) == lines(i, i + 100) + b'$ '
        s.assert_ahead(10000)


def stalled(y: Yard) -> None:
    """The guest's next call waits for a stopped terminal, also after a stop and a move to another host."""
    with Screen(y) as s:
        s.guest('os.kill(os.getpid(), signal.SIGUSR1)')  # an earlier signal does not count
        s.stall()
        for host in 'h2', 'h1':
            assert not select.select([s.guest.say], [], [], 0.2)[0], 'it goes on before its output'
            s.guest.move(host)
        os.kill(s.guest.p.pid, signal.SIGSTOP)
        promises.wait_until('it has stopped', lambda: os.waitid(os.P_PID, s.guest.p.pid, os.WSTOPPED | os.WNOHANG), 60, y.pump)
        os.kill(s.guest.p.pid, signal.SIGCONT)
        s.go_on()
        assert s.guest.end() == (1010, 1) and s.read(80) == lines(1000, 1010)


def cannot_wait(y: Yard) -> None:
    """A handler runs and a process comes home although the terminal is stopped. What was answered stays ahead of later writes."""
    for act in lambda g: os.kill(g.p.pid, signal.SIGUSR1), lambda g: g.move('home'):
        with Screen(y) as s:
            s.stall()
            act(s.guest)
            assert s.guest.end() == (1010, 1)
            s.guest.begin('numbers(out, 1010, 1100)')
            s.go_on()
            assert s.read(800) == lines(1000, 1100) and s.guest.end() == 1100


def unread(y: Yard) -> None:
    """Nobody reads, so the guest comes to wait. It can be moved then, and its handler runs."""
    with Screen(y) as s:
        s.guest.begin('until_signal()')
        for host in 'h2', 'home', 'h1':
            promises.wait_until('it waits', lambda: not select.select([], [s.slave], [], 0)[1], 60, y.pump)
            s.guest.move(host)
        os.kill(s.guest.p.pid, signal.SIGINT)
        assert s.guest.end() == 'interrupted'
        s.guest.begin('os.write(out, b"$")')
        got = s.read_until(b'$')[:-1]
        assert got == lines(0, len(got) // 8 + 1)[:len(got)]


def stopped(y: Yard, thread: str = '') -> None:
    """Nothing follows the prompt that a shell writes when the process has stopped; the rest comes when it goes on."""
    with Screen(y, thread=thread) as s:
        pid, got = s.guest.p.pid, b''
        s.guest.begin('numbers(out, 0, 10 ** 7)')
        for _ in range(10):
            got += s.read(50000)
            os.kill(pid, signal.SIGSTOP)
            while not os.waitid(os.P_PID, pid, os.WSTOPPED | os.WNOHANG):
                got += os.read(s.master, 1 << 16) if select.select([s.master], [], [], 0.001)[0] else b''
            while not select.select([], [s.slave], [], 0)[1]:
                got += s.read(1)
            os.write(s.slave, b'$')
            got += s.read_until(b'$').removesuffix(b'$')
            assert b'$' not in got and not select.select([s.master], [], [], 0.05)[0], 'a stopped process writes'
            os.kill(pid, signal.SIGCONT)
        assert got == lines(0, len(got) // 8 + 1)[:len(got)]


def hung_up(y: Yard) -> None:
    """The first write fails that follows the news of it."""
    with Screen(y) as s:
        s.guest.begin('numbers(out, 0, 1000)')
        assert s.read(8000) == lines(0, 1000) and s.guest.end() == 1000
        s.hang_up()
        assert s.guest('__import__("ctypes").CDLL(None).write(out, b"x", 1)') == -1


def left_to_home(y: Yard) -> None:
    """A write that must not wait is the deputy's. So is one that may stop the process, also if that begins amid a stream.

    So are those of a program with threads that may read the terminal itself.
    """
    with Screen(y, thread=IDLE) as s:
        assert s.guest('os.openpty() and numbers(out, 0, 300)') == 300 and s.read(2400) == lines(0, 300)
        assert s.guest.made_at_home()['write'] >= 300
    with Screen(y, os.O_NONBLOCK) as s:
        assert s.guest('numbers(out, 0, 300)') == 300 and s.read(2400) == lines(0, 300)
        assert s.guest.made_at_home()['write'] >= 300
    with Screen(y) as s:
        s.guest.begin('numbers(out, 0, 20000)')
        got = s.read(8000)
        mode = termios.tcgetattr(s.slave)
        mode[tty.LFLAG] |= termios.TOSTOP
        termios.tcsetattr(s.slave, termios.TCSANOW, mode)
        assert got + s.read(152000) == lines(0, 20000) and s.guest.end() == 20000
        assert s.guest.made_at_home()['write'] >= 5000


def polled(y: Yard) -> None:
    """A program that asks before each write never waits for a terminal that nobody reads."""
    with Screen(y) as s:
        written = s.guest('while_ready()')
        assert s.read(8 * written) == lines(0, written)


def ends_behind_output(y: Yard, thread: str, end: str) -> None:
    """It lives until its output is shown, as its end may close the terminal."""
    with Screen(y, thread=thread) as s, contextlib.closing(open(os.pidfd_open(s.guest.p.pid))) as ended:
        s.guest('globals().update(ctypes=__import__("ctypes"))')
        s.stall(then=end)
        assert not select.select([ended], [], [], 0.5)[0], 'it has ended'
        s.go_on()
        assert select.select([ended], [], [], 5)[0] and s.read(80) == lines(1000, 1010)


def crashes(y: Yard) -> None:
    ends_behind_output(y, '', 'ctypes.string_at(0)')


def crashes_alone(y: Yard) -> None:
    """If its shepherd dies in that wait, it still ends by its own signal."""
    with Screen(y) as s:
        pid = s.guest.p.pid
        s.guest('globals().update(ctypes=__import__("ctypes"))')
        shepherd, guest = y.helpers(pid)[0], promises.guest_of(y, pid)
        s.stall(then='ctypes.string_at(0)')
        promises.wait_until('the end of its guest', lambda: not promises.lives(guest), 30, y.pump)
        promises.wait_until('its own registers', lambda: pathlib.Path(f'/proc/{pid}/syscall').read_text().startswith('-1'), 5, y.pump)
        promises.wait_until('the wait', lambda: 'poll' in pathlib.Path(f'/proc/{shepherd}/wchan').read_text(), 5, y.pump)
        os.kill(shepherd, signal.SIGKILL)
        assert s.guest.p.finish(y.pump)[0] == -signal.SIGSEGV


IDLE = 'threading.Event().wait()'


def beside_a_thread(y: Yard) -> None:
    """Whether that waits on the host or at home."""
    for thread in IDLE, 'signal.pause()', 'signal.sigwait([signal.SIGHUP])', '(pair := __import__("socket").socketpair())[0].recv(1)':
        with Screen(y, thread=thread) as s:
            for _ in range(4):
                assert s.guest('numbers(out, 0, 500)') == 500 and s.read(4000) == lines(0, 500), thread
            s.assert_ahead(2000)


def stalled_with_threads(y: Yard) -> None:
    """Its next call waits, also if a signal comes meanwhile."""
    with Screen(y, thread=IDLE) as s:
        s.stall()
        os.kill(s.guest.p.pid, signal.SIGUSR1)
        assert not select.select([s.guest.say], [], [], 0.5)[0], 'it goes on'
        s.go_on()
        assert s.guest.end() == (1010, 1) and s.read(80) == lines(1000, 1010)


def freed_by_itself(y: Yard) -> None:
    """Calls go on in the end, as one of them may be what frees the terminal. Later writes stay behind."""
    with Screen(y, thread=IDLE) as s:
        s.stall()
        assert s.guest.end() == (1010, 1)
        s.guest.begin('termios.tcflow(out, termios.TCOON), numbers(out, 1010, 1100)')
        assert s.read(800) == lines(1000, 1100) and s.guest.end() == (None, 1100)


def ends_with_threads(y: Yard) -> None:
    ends_behind_output(y, IDLE, 'os._exit(0)')


def ends_with_a_mapping(y: Yard) -> None:
    """A writer of a file that it has mapped shared does not wait for the terminal."""
    with Screen(y, thread=IDLE) as s:
        text = pathlib.Path(s.guest.dir, 'text')
        text.write_bytes(bytes(1 << 20))
        s.guest('globals().update(text=__import__("mmap").mmap(os.open("text", os.O_RDONLY), 0, prot=1))')
        assert f':{text.stat().st_ino} ' in pathlib.Path('/proc/locks').read_text(), 'home has no lease'
        guest = promises.guest_of(y, s.guest.p.pid)
        s.stall(then='os._exit(0)')
        promises.wait_until('the end of its guest', lambda: not promises.lives(guest), 30, y.pump)
        promises.wait_until('the end of the lease', lambda: asked.open_if_read(text), 5, y.pump).close()
        s.go_on()
        assert s.read(80) == lines(1000, 1010)


def stopped_with_threads(y: Yard) -> None:
    stopped(y, IDLE)


CASES = {c.__name__.replace('_', '-'): c for c in (
    ahead, prompt, stalled, cannot_wait, unread, stopped, hung_up, left_to_home, polled, crashes, crashes_alone, beside_a_thread,
    stalled_with_threads, freed_by_itself, ends_with_threads, ends_with_a_mapping, stopped_with_threads)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run)
