#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What shells and runtimes do in a new child needs no helpers of its own, and ends as at home.

  young-calls.py [CASE...]
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

ROUNDS = 20
SHELL = '''
exec 3<"$0/ask" 4>"$0/say"
while read -r line <&3; do eval "$line"; echo "'$x'" >&4; done
'''
# name: what sets x
LINES = {
    'substitution': 'x=$(echo a)',
    'pipeline': 'echo a | tr a b >out; read -r x <out',
    'here-string': 'cat >out <<<a; read -r x <out',
    'subshell': '(cd /; /bin/true); x=$?',
    'background': 'grep SigIgn /proc/self/status >out & wait; read -r x <out',
}
PYTHON = '''
import ctypes, os, signal, sys
libc, Action = ctypes.CDLL(None), ctypes.c_ulong * 4
def in_child(f):
    if not (pid := libc.syscall(57)): libc.syscall(231, f())
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
def broken(action):
    "How the writer ends, and how often its handler has run."
    (r, w), (heard, tell) = os.pipe(), os.pipe2(os.O_NONBLOCK)
    os.close(r), signal.signal(signal.SIGPIPE, action), signal.set_wakeup_fd(tell), os.write(tell, b'.')
    return in_child(lambda: libc.write(w, b'x', 1) + 10), len(os.read(heard, 9)) - 1
def full():
    r, w = os.pipe()
    os.write(w, bytes(65536))
    if not (pid := libc.syscall(57)): libc.syscall(231, libc.write(w, b'end', 3))
    os.close(w), signal.sigtimedwait([], 0.1)
    with open(r, 'rb') as f: return f.read().strip(b'\\0'), os.waitpid(pid, 0)[1] >> 8
def reset_and_ignore():
    old = Action()
    libc.syscall(13, signal.SIGINT, Action(), None, 8), libc.syscall(13, signal.SIGINT, Action(1), old, 8)
    return 7 + any(old)
def when_ready(prepare, then, sig):
    "The signal follows the child's word at once."
    r, w = os.pipe()
    if not (pid := libc.syscall(57)): prepare(), libc.write(w, b'.', 1), libc.syscall(231, then())
    os.read(r, 1), os.kill(pid, sig)
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
def awaited(sig):
    signal.pthread_sigmask(signal.SIG_BLOCK, [sig]), libc.syscall(13, sig, None, Action(), 8)
    return when_ready(lambda: libc.syscall(13, sig, Action(), None, 8), lambda: signal.sigtimedwait([sig], 20) is None, sig)
def overtaken(first, second):
    "The child makes no call that goes home."
    if not (pid := libc.syscall(57)): any(iter(int, 1))
    os.kill(pid, first), os.kill(pid, second)
    return os.waitpid(pid, os.WUNTRACED)[1]
def during_a_call():
    "It blocks the signal after a call that ends after the signal was sent."
    os.mkfifo('fifo')
    if not (pid := libc.syscall(57)): libc.open(b'fifo', 0), libc.syscall(14, 0, Action(-1), None, 8), libc.syscall(231, 0)
    while open(f'/proc/{pid}/wchan').read() not in ('wait_for_partner', 'fifo_open'): pass
    os.kill(pid, signal.SIGTERM), os.close(os.open('fifo', os.O_RDWR)), os.unlink('fifo')
    return os.waitpid(pid, 0)[1]
def deep():
    for _ in range(20): os.mkdir('d' * 250), os.chdir('d' * 250)
    made = in_child(lambda: libc.open(b'new', os.O_CREAT | os.O_EXCL, 0o600) < 0)
    os.unlink('new')
    for _ in range(20): os.chdir('..'), os.rmdir('d' * 250)
    return made
''' + asked.ANSWERS


def shell(y: Yard, line: str) -> None:
    with asked.Asked(y, ['/bin/bash', '-c', SHELL], 'home') as g:
        want = g(line)
        g.move('h1')
        known = set(y.ended)
        assert [g(line) for _ in range(ROUNDS)] == [want] * ROUNDS and g.has_stayed()
        y.helpers(g.p.pid)
        grown = set(y.ended) - known  # on a busy machine, some do by their age
        assert len(grown) < ROUNDS * 3 // 4, f'{len(grown)} had helpers of their own'


def python(y: Yard, what: str) -> None:
    with asked.Asked(y, [sys.executable, '-IS', '-c', PYTHON], 'home') as g:
        want = g(what)
        g.move('h1')
        assert [g(what) for _ in range(5)] == [want] * 5 and g.has_stayed(), want


def counted(y: Yard) -> None:
    """The child's calls count among its maker's, by name."""
    with asked.Asked(y, [sys.executable, '-IS', '-c', PYTHON], 'h1') as g:
        assert g(f'[in_child(lambda: libc.chdir(b"/")) for _ in range({ROUNDS})]') == [0] * ROUNDS
        made = g.made_at_home()['chdir']  # on a busy machine, some grow up first
        assert made > ROUNDS // 4, f'{made} are counted'


CHILDREN = {
    'broken-pipe': '[broken(x) for x in (signal.SIG_DFL, signal.SIG_IGN, lambda *_: 0)]',
    'full-pipe': 'full()',
    'signal-after-its-word': 'awaited(signal.SIGWINCH)',
    'first-signal-decides': '[overtaken(signal.SIGTERM, second) for second in (signal.SIGSTOP, signal.SIGUSR1)]',
    'signal-during-a-call': 'during_a_call()',
    'deep-directory': 'deep()',
    'reset-and-ignore': 'in_child(reset_and_ignore)',
}


def run(argv: list[str]) -> None:
    def case(name: str) -> None:
        if name == 'counted':
            return counted(y)
        return shell(y, LINES[name]) if name in LINES else python(y, CHILDREN[name])

    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: case(name)) for name in promises.names_of(argv) or [*LINES, *CHILDREN, 'counted']])


promises.main(run)
