#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""As soon as the pidfd of a guest is readable, its parent can have its status. GLib 2.74 reports success if there is none.

  end-status.py [CASE...]
"""
import contextlib
import os
import select
import signal
import sys
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../lib'))
import promises
from yard import Yard

ROUNDS = 12
THREAD = 'import threading\nthreading.Thread(target=lambda: %s).start()\nthreading.Event().wait()'
Ender = Callable[[Yard, promises.Program], None]


def by_itself(_: Yard, p: promises.Program) -> None:
    p.go(p.pid)


def by_signal(sig: int) -> Ender:
    return lambda _, p: os.kill(p.pid, sig)


def by_its_host(y: Yard, p: promises.Program) -> None:
    os.kill(y.helpers(p.pid)[1], signal.SIGKILL)


# name: (the program, what ends it, its status)
CASES: dict[str, tuple[str, Ender, int]] = {
    'exit': ('pause()\nos._exit(3)', by_itself, 3),
    'exit-of-a-thread': (THREAD % '(pause(), os._exit(3))', by_itself, 3),
    'SIGTERM': ('pause()', by_signal(signal.SIGTERM), signal.SIGTERM),
    'SIGKILL': ('pause()', by_signal(signal.SIGKILL), signal.SIGKILL),
    'SIGKILL-with-threads': (THREAD % 'pause()', by_signal(signal.SIGKILL), signal.SIGKILL),
    'lost': ('pause()', by_its_host, signal.SIGKILL),
}


def one_round(y: Yard, text: str, end: Ender, want: int) -> None:
    with contextlib.closing(promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + text], boundaries=True)) as p:
        assert promises.at_pause(y, p), f'it does not begin: {p.finish(y.pump)}'
        promises.wait_until('it is moved', lambda: y.move(p.pid, 'h1')[0] == 0, 60, y.pump)
        with open(os.pidfd_open(p.pid), 'rb') as process:
            end(y, p)
            # To be awake is to be quicker than the shepherd.
            promises.wait_until('its end', lambda: select.select([process], [], [], 0)[0], 60, lambda _: None)
            got = os.waitid(os.P_PIDFD, process.fileno(), os.WEXITED | os.WNOHANG | os.WNOWAIT)
        assert got and got.si_status == want, f'its status is {got}'


def run(argv: list[str]) -> None:
    def case(name: str) -> None:
        for _ in range(ROUNDS):
            one_round(y, *CASES[name])

    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: case(name)) for name in promises.names_of(argv) or CASES])


promises.main(run)
