#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest that a signal ends brings its memory home first, if and only if home's kernel may dump a core.

The test shows Godwit another core_pattern. The machine's own stays as it is.
"""
import contextlib
import os
import resource
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises
from yard import Yard

# name: (core_pattern, the limit that another process sets while the guest is away, does it come home?)
CASES = {
    'no core': ('core', 0, False),
    'a limit from outside': ('core', 1, True),
    'a program collects': ('|/lib/systemd/systemd-coredump %P', 0, True),
    'a socket collects': ('@/run/coredump', 0, True),
}


def one(y: Yard, shown: str, pattern: str, limit: int, comes_home: bool) -> None:
    with open(shown, 'w') as f:
        print(pattern, file=f)
    with contextlib.closing(promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + 'pause()'], boundaries=True)) as p:
        assert promises.at_pause(y, p) and y.move(p.pid, 'h1')[0] == 0, 'it does not go to h1'
        resource.prlimit(p.pid, resource.RLIMIT_CORE, (limit, 1))
        os.kill(p.pid, signal.SIGQUIT)
        assert p.finish(y.pump, 30)[0] == -signal.SIGQUIT
        promises.wait_until('the last words of its shepherd', lambda: y.ended.get(p.pid), 30, y.pump)
        assert promises.trips(y, p) == comes_home, y.ended[p.pid]


def run(_: list[str]) -> None:
    resource.setrlimit(resource.RLIMIT_CORE, (0, 1))  # with one byte the kernel writes no core anywhere
    with tempfile.NamedTemporaryFile() as shown:
        subprocess.run(['mount', '--bind', shown.name, '/proc/sys/kernel/core_pattern'], check=True)
        y = promises.start_yard()
        promises.each_case(y, [(name, lambda case=case: one(y, shown.name, *case)) for name, case in CASES.items()])


promises.main(run, apart=True)
