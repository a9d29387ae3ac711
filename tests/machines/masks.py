# SPDX-License-Identifier: GPL-2.0-or-later
"""Blocks a signal and sets a handler all the time, until that signal comes; in stages as job.c has them."""
import os
import signal
import time


def stage(n: int, result: object) -> None:
    print(n, result, flush=True)
    while not os.path.exists(f'go{n}'):
        time.sleep(0.2)


def note(*_: object) -> None:
    heard.append(inside)


heard: list[bool] = []
inside, turns = False, 0
signal.signal(signal.SIGUSR1, note)
stage(1, 'ready')
print(2, 'busy', flush=True)
while not heard or turns < 20000:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    inside = True
    assert signal.signal(signal.SIGFPE, note) == signal.SIG_DFL and signal.signal(signal.SIGFPE, signal.SIG_DFL) == note
    inside = False
    assert signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGUSR1]) == {signal.SIGUSR1}
    turns += 1
assert heard == [False]
stage(3, turns)
