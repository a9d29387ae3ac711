#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""membarrier(2) for the threads of a guest fails and succeeds as at home, and makes one trip on each host.

  barriers.py [CASE...]
"""
import errno
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

BARRIER, REGISTER = 8, 16
GUEST = '''
import ctypes, os, sys, threading
libc = ctypes.CDLL(None, use_errno=True)
def membarrier(command, flags=0):
    return libc.syscall(324, command, flags, 0) and ctypes.get_errno()
def in_child(command):
    return os.waitstatus_to_exitcode(os.waitpid(os.fork() or os._exit(membarrier(command) or membarrier(command)), 0)[1])
threading.Thread(target=threading.Event().wait, daemon=True).start()
''' + asked.ANSWERS


def guest(y: Yard, host: str) -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-Wignore', '-c', GUEST], host)


def registers_away(y: Yard) -> None:
    with guest(y, 'h1') as g:
        assert g(f'membarrier({BARRIER}), membarrier({BARRIER}), in_child({BARRIER})') == (errno.EPERM,) * 3
        assert g(f'membarrier({REGISTER}, 1), membarrier({BARRIER}), membarrier({REGISTER})') == (errno.EINVAL, errno.EPERM, 0)
        assert g(f'membarrier({BARRIER}), membarrier({BARRIER}, 1), in_child({BARRIER})') == (0, errno.EINVAL, 0)
        assert g.has_stayed()
        g.move('home')
        assert g(f'membarrier({BARRIER})') == 0


def few_trips(y: Yard) -> None:
    with guest(y, 'home') as g:
        assert g(f'membarrier({REGISTER})') == 0
        for trips, host in enumerate(('h1', 'h2'), 1):
            g.move(host)
            assert g(f'{{membarrier({BARRIER}) for _ in range(1000)}}') == {0}
            assert g.made_at_home()['membarrier'] == trips and g.has_stayed()


CASES = {c.__name__.replace('_', '-'): c for c in (registers_away, few_trips)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run)
