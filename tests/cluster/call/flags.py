#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A call by a detour leaves the flags, rcx and r11 as `syscall` does: whichever stub answers it, and whatever interrupts it.

  flags.py [CASE...]
"""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import promises  # noqa: E402
from yard import BUILD, Yard  # noqa: E402

CALLS = 20000
GUEST = f'''
import ctypes, os, signal, sys
lib = ctypes.CDLL({os.path.abspath(BUILD) + '/tests/lib/keeps-flags.so'!r})
lib.wrong_calls.argtypes = [ctypes.c_long] * 8
kept = ctypes.create_string_buffer(b'\\0\\2', 64), ctypes.create_string_buffer(64)
USR1, BUFFER = map(ctypes.addressof, kept)
READ, WRITE, SIGACTION, SIGPROCMASK, PREAD = 0, 1, 13, 14, 17
told = []
signal.signal(signal.SIGALRM, lambda *_: None)
signal.signal(signal.SIGUSR2, lambda *_: told.append(1))
with open('f', 'wb') as f: f.write(bytes(1 << 20))
def temporary():
    fd = os.open('.', os.O_TMPFILE | os.O_RDWR, 0o600)
    for _ in range(200): os.write(fd, bytes(1000))
    return fd
def prepare(*what): global call; call = what
def wrong(n, down=False):
    if call[1] in (READ, WRITE): os.lseek(call[2], 0, 0)
    if call[1] == SIGPROCMASK: return sum(lib.wrong_calls(1, 0, down, SIGPROCMASK, i % 2, *call[3:]) for i in range(n))  # blocks, unblocks
    return lib.wrong_calls(n, call[0], down, *call[1:])
def pestered():
    signal.setitimer(signal.ITIMER_REAL, 0.002, 0.002)
    count = wrong({CALLS})
    while not told: count += wrong(2000)
    signal.setitimer(signal.ITIMER_REAL, 0)
    return count
''' + asked.ANSWERS
# name: the result, the call and its arguments
CASES = {
    'read': '8, READ, os.open("f", os.O_RDONLY), BUFFER, 8, 0',
    'write': '8, WRITE, os.open("out", os.O_WRONLY | os.O_CREAT), BUFFER, 8, 0',
    'direct': '8, PREAD, temporary(), BUFFER, 8, 0',
    'signal-loan': '0, SIGPROCMASK, signal.SIG_BLOCK, USR1, BUFFER, 8',
}


def moves_at_last(y: Yard, g: asked.Asked, host: str) -> None:
    """One of the many signals may cut a move short, and bring the process home."""
    def is_there() -> bool:
        r, _, _, _, why = y.move(g.p.pid, host)
        assert r == 0 or 'a signal brings' in why, f'it is not moved: {why}'
        return r == 0 or host == 'home'
    promises.wait_until(f'a move to {host}', is_there, 60, y.pump)


def one(y: Yard, call: str) -> None:
    with asked.Asked(y, ['/usr/bin/python3', '-IS', '-c', GUEST], 'h1') as g:
        g(f'prepare({call})')
        before = g.waits()
        assert g(f'wrong({CALLS})') == 0, 'calls are wrong'
        assert g.waits() - before < CALLS / 2 and g.has_stayed(), f'no stub answers: {g.waits() - before} waits'
        assert g('wrong(64, True)') == 0, 'calls with the direction flag are wrong'
        g.begin('pestered()')
        for host in 'h2', 'home', 'h1':
            waits = 0 if host == 'h1' else g.waits()
            promises.wait_until('it goes on', lambda: host == 'h1' or g.waits() > waits + 200, 60, y.pump)
            moves_at_last(y, g, host)
        os.kill(g.p.pid, signal.SIGUSR2)
        assert g.end() == 0, 'calls between signals and moves are wrong'


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: one(y, CASES[name])) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
