#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What the seccomp filter of a node does to its guests, and the exception of docs/guarantees.md that comes from one.

  task-exceptions.py [CASE...]
"""
import concurrent.futures
import contextlib
import errno
import os
import signal
import sys
from collections.abc import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import known_cases  # noqa: E402
import promises  # noqa: E402
from known_cases import as_at_home, as_documented  # noqa: E402
from yard import Yard  # noqa: E402

SYS_SCHED_YIELD, SYS_MMAP, SYS_SCHED_GET_PRIORITY_MAX, SYS_ACCT, SYS_GET_MEMPOLICY = 24, 9, 146, 163, 239
RET_KILL_PROCESS, RET_ERRNO = 0x80000000, 0x50000
GUEST = '''
import concurrent.futures, ctypes, resource, struct
libc = ctypes.CDLL(None, use_errno=True)
def install_filter(calls, verdict):
    """For this thread. As a privileged process may, it does not set no_new_privs."""
    load, jump_if_equal, end, allow = 0x20, 0x15, 6, 0x7fff0000
    rows = (load, 0, 0, 0), *(row for call in calls for row in ((jump_if_equal, 0, 1, call), (end, 0, 0, verdict))), (end, 0, 0, allow)
    code = ctypes.create_string_buffer(b''.join(struct.pack('HBBI', *row) for row in rows))
    assert libc.prctl(22, 2, struct.pack('HP', len(rows), ctypes.addressof(code)), 0, 0) == 0  # PR_SET_SECCOMP
def error_of_yield():
    return libc.sched_yield() and ctypes.get_errno()
def error_of_priority():
    return libc.sched_get_priority_max(os.SCHED_FIFO) != 99 and ctypes.get_errno()
def error_of_mempolicy():
    return libc.syscall(239, None, None, None, None, None) < 0 and ctypes.get_errno() == 1
def in_child(work):
    return os.waitpid(os.fork() or os._exit(work()), 0)[1]
def in_thread(work):
    return concurrent.futures.ThreadPoolExecutor().submit(work).result()
def no_core():
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
'''


def install_node_filter(verdict: int = RET_ERRNO | errno.EPERM, *calls: int) -> None:
    """It refuses a few calls, as that of a container refuses others."""
    functions: dict = {}
    exec(GUEST, functions)
    functions['install_filter'](calls or (SYS_SCHED_YIELD, SYS_SCHED_GET_PRIORITY_MAX, SYS_GET_MEMPOLICY), verdict)


@contextlib.contextmanager
def filtered_yard(*rule: int) -> Iterator[Yard]:
    """Its helpers have the node's filter. Our programs do not, as if they had entered by nsenter."""
    def start() -> Yard:
        install_node_filter(*rule)
        return promises.start_yard()

    with concurrent.futures.ThreadPoolExecutor(1) as thread, contextlib.closing(thread.submit(start).result()) as y:
        yield y


def filter_of_host(_: Yard) -> None:
    """A call that the host's filter refuses is made at home, whether the host would make it itself or forward it."""
    with filtered_yard() as y:
        for call in 'error_of_yield()', 'error_of_priority()', 'error_of_mempolicy()', 'in_child(error_of_yield)', 'in_thread(error_of_priority)':
            with known_cases.guest(y, GUEST, 'h1') as g:
                assert g('os.getppid()') and g.has_stayed()
                as_at_home(g(call), 0)


def filter_that_kills(_: Yard) -> None:
    """No call can be saved from such a filter, so its host takes no guests."""
    with filtered_yard(RET_KILL_PROCESS, SYS_ACCT) as y, known_cases.guest(y, GUEST, 'home') as g:
        r, _, _, _, why = y.move(g.p.pid, 'h1')
        assert r < 0 and 'would kill a guest' in why, why


def end_after_move(y: Yard) -> int:
    """Of a process whose filter forbids a call that it does not make, but a move does."""
    with known_cases.guest(y, GUEST, 'home') as g:
        g(f'no_core(), install_filter([{SYS_MMAP}], {RET_KILL_PROCESS})')
        y.move(g.p.pid, 'h1')
        g.ask.close()
        return g.p.finish(y.pump)[0]


def overlooked_filter(y: Yard) -> None:
    """A process has as many filters as its node, as after nsenter, and its own is taken for the node's."""
    as_at_home(end_after_move(y), 0)
    with filtered_yard() as filtered:
        as_documented(end_after_move(filtered), -signal.SIGSYS)


# A node's filter is also that of its first process. Ours gets it once it has made the test, which so has none.
os.register_at_fork(after_in_parent=lambda: os.getpid() == 1 and install_node_filter())
known_cases.main(filter_of_host, filter_that_kills, overlooked_filter)
