#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Terminals of home that are written on a host: the writes are answered ahead, and the screen shows what it would at home.

  terminals.py [CASE...]
"""
import contextlib
import os
import select
import signal
import sys
import termios
import tty

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../lib'))
import asked
import promises
from yard import Yard

GUEST = '''
import os, signal, sys, termios
def take_turns(fds, first, end):
    for i in range(first, end):
        os.write(fds[i % len(fds)], b'%07d\\n' % i)
def asks_between(first, end):
    return all(numbers(out, i, i + 50) and os.isatty(out) and termios.tcgetattr(out) for i in range(first, end, 50))
def until_signal():
    try: numbers(out, 0, 10 ** 7)
    except KeyboardInterrupt: return 'interrupted'
signal.signal(signal.SIGINT, signal.default_int_handler)
''' + asked.NUMBERS + asked.ANSWERS


def lines(first: int, end: int) -> bytes:
    return b''.join(b'%07d\n' % i for i in range(first, end))


class Screen(contextlib.ExitStack):
    """A pseudoterminal, and a guest that has it open as `out`."""

    def __init__(self, y: Yard, flags: int = 0) -> None:
        super().__init__()
        self.y, (self.master, self.slave) = y, os.openpty()
        self.callback(os.close, self.slave)
        self.callback(self.hang_up)
        tty.setraw(self.slave)
        self.guest = self.enter_context(asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'h1'))
        self.guest(f'globals().update(out=os.open({os.ttyname(self.slave)!r}, os.O_WRONLY | os.O_NOCTTY | {flags}))')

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

    def stall(self) -> None:
        """Output is stopped as by Ctrl-S, after 1000 lines. The guest has written ten more, and heard that they are done."""
        self.guest.begin('numbers(out, 0, 1000)')
        assert self.read(8000) == lines(0, 1000) and self.guest.end() == 1000
        termios.tcflow(self.slave, termios.TCOOFF)
        assert self.guest('numbers(out, 1000, 1010)') == 1010

    def go_on(self) -> None:
        termios.tcflow(self.slave, termios.TCOON)


def ahead(y: Yard) -> None:
    """Writes take few calls at home, also by two descriptors in turn; and it stays a terminal."""
    with Screen(y) as s:
        s.guest.begin('numbers(out, 0, 20000)')
        assert s.read(160000) == lines(0, 20000) and s.guest.end() == 20000
        s.guest.begin('take_turns((out, os.dup(out)), 0, 5000)')
        assert s.read(40000) == lines(0, 5000) and s.guest.end() is None
        s.guest.begin('asks_between(0, 1000)')
        assert s.read(8000) == lines(0, 1000) and s.guest.end() is True
        s.assert_ahead(10000)


def prompt(y: Yard) -> None:
    """What we write when the guest says that it is done follows all of its output."""
    with Screen(y) as s:
        for i in range(0, 10000, 100):
            s.guest(f'numbers(out, {i}, {i + 100})')
            os.write(s.slave, b'$ ')
            assert s.read(802) == lines(i, i + 100) + b'$ '
        s.assert_ahead(10000)


def stalled(y: Yard) -> None:
    """A stopped terminal keeps what was answered ahead of later writes, also if the process moves or ends meanwhile."""
    for then in 'h2', 'home', 'end':
        with Screen(y) as s:
            s.stall()
            if then == 'end':
                s.guest.begin('os._exit(0)')
                promises.wait_until('it has ended', lambda: not promises.lives(s.guest.p.pid), 60, y.pump)
            else:
                s.guest.move(then)
                s.guest.begin('numbers(out, 1010, 1100)')
            s.go_on()
            end = 1010 if then == 'end' else 1100
            os.write(s.slave, b'$' if then == 'end' else b'')
            assert s.read((end - 1000) * 8) == lines(1000, end), then
            assert s.read(1) == b'$' if then == 'end' else s.guest.end() == end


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


def stopped(y: Yard) -> None:
    """Nothing follows the prompt that a shell writes when the process has stopped; the rest comes when it goes on."""
    with Screen(y) as s:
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
    """A write that must not wait, or that may stop the process, is the deputy's."""
    for flags, mode in (os.O_NONBLOCK, 0), (0, termios.TOSTOP):
        with Screen(y, flags) as s:
            attributes = termios.tcgetattr(s.slave)
            attributes[tty.LFLAG] |= mode
            termios.tcsetattr(s.slave, termios.TCSANOW, attributes)
            assert s.guest('numbers(out, 0, 300)') == 300 and s.read(2400) == lines(0, 300)
            assert s.guest.made_at_home()['write'] >= 300


CASES = {c.__name__.replace('_', '-'): c for c in (ahead, prompt, stalled, unread, stopped, hung_up, left_to_home)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run)
