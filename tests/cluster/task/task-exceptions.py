#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The exceptions of docs/guarantees.md that come from seccomp filters and from a stopped shepherd occur.

  task-exceptions.py [CASE...]
"""
import concurrent.futures
import contextlib
import errno
import os
import select
import signal
import sys
from collections.abc import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import known_cases  # noqa: E402
import promises  # noqa: E402
from known_cases import as_at_home, as_documented  # noqa: E402
from yard import Yard  # noqa: E402

NOBODY = 65534
SYS_SCHED_YIELD, SYS_MMAP = 24, 9
RET_KILL_PROCESS, RET_ERRNO = 0x80000000, 0x50000
GUEST = '''
import ctypes, resource, struct
libc = ctypes.CDLL(None, use_errno=True)
def install_filter(call, verdict):
    """For this thread. As a privileged process may, it does not set no_new_privs."""
    load, jump_if_equal, end, allow = 0x20, 0x15, 6, 0x7fff0000
    rows = (load, 0, 0, 0), (jump_if_equal, 0, 1, call), (end, 0, 0, verdict), (end, 0, 0, allow)
    code = ctypes.create_string_buffer(b''.join(struct.pack('HBBI', *row) for row in rows))
    assert libc.prctl(22, 2, struct.pack('HP', len(rows), ctypes.addressof(code)), 0, 0) == 0  # PR_SET_SECCOMP
def error_of_yield():
    return libc.sched_yield() and ctypes.get_errno()
def no_core():
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
'''


def install_node_filter() -> None:
    """It refuses sched_yield(), as that of a container refuses other calls."""
    functions: dict = {}
    exec(GUEST, functions)
    functions['install_filter'](SYS_SCHED_YIELD, RET_ERRNO | errno.EPERM)


@contextlib.contextmanager
def filtered_yard() -> Iterator[Yard]:
    """Its helpers have the node's filter. Our programs do not, as if they had entered by nsenter."""
    def start() -> Yard:
        install_node_filter()
        return promises.start_yard()

    with concurrent.futures.ThreadPoolExecutor(1) as thread, contextlib.closing(thread.submit(start).result()) as y:
        yield y


def filter_of_host(_: Yard) -> None:
    """A call that the host makes itself meets the host's filter."""
    with filtered_yard() as y, known_cases.guest(y, GUEST, 'home') as g:
        as_at_home(g('error_of_yield()'), 0)
        g.move('h1')
        as_documented(g('error_of_yield()'), errno.EPERM)
        g.move('home')
        as_at_home(g('error_of_yield()'), 0)


def end_after_move(y: Yard) -> int:
    """Of a process whose filter forbids a call that it does not make, but a move does."""
    with known_cases.guest(y, GUEST, 'home') as g:
        g(f'no_core(), install_filter({SYS_MMAP}, {RET_KILL_PROCESS})')
        y.move(g.p.pid, 'h1')
        g.ask.close()
        return g.p.finish(y.pump)[0]


def overlooked_filter(y: Yard) -> None:
    """A process has as many filters as its node, as after nsenter, and its own is taken for the node's."""
    as_at_home(end_after_move(y), 0)
    with filtered_yard() as filtered:
        as_documented(end_after_move(filtered), -signal.SIGSYS)


def stopped_shepherd(y: Yard) -> None:
    """The shepherd is a process of the user's. After both were stopped, SIGCONT to the job alone is not enough."""
    with known_cases.guest(y, GUEST, 'h1', user=NOBODY) as g:
        shepherd = y.helpers(g.p.pid)[0]
        with open(f'/proc/{shepherd}/status') as f:
            as_documented([line.split()[1] for line in f if line.startswith('Uid:')], [str(NOBODY)])
        g('0')
        for pid in shepherd, g.p.pid:
            os.kill(pid, signal.SIGSTOP)
        try:
            promises.wait_until('the shepherd is stopped', lambda: '(stopped)' in promises.state(shepherd), 60, y.pump)
            promises.wait_until('the deputy waits for it', lambda: '(tracing stop)' in promises.state(g.p.pid), 60, y.pump)
            os.kill(g.p.pid, signal.SIGCONT)
            g.begin('1 + 1')
            as_documented(('(tracing stop)' in promises.state(g.p.pid), select.select([g.say], [], [], 0)[0]), (True, []))
        finally:
            os.kill(shepherd, signal.SIGCONT)
        as_at_home(g.end(), 2)


# A node's filter is also that of its first process. Ours gets it once it has made the test, which so has none.
os.register_at_fork(after_in_parent=lambda: os.getpid() == 1 and install_node_filter())
known_cases.main(filter_of_host, overlooked_filter, stopped_shepherd)
