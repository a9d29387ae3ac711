# SPDX-License-Identifier: GPL-2.0-or-later
"""A helper that stands still for a time, as on a machine that is paused."""
import contextlib
import os
import signal
import time
from collections.abc import Iterator

import promises
from yard import Yard


@contextlib.contextmanager
def stopped(y: Yard, pid: int) -> Iterator[None]:
    os.kill(pid, signal.SIGSTOP)
    try:
        promises.wait_until('it is stopped', lambda: '(stopped)' in promises.state(pid), 60, y.pump)
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def let_pass(y: Yard, seconds: float) -> None:
    until = time.monotonic() + seconds
    promises.wait_until('the time is over', lambda: time.monotonic() > until, 60, y.pump)
