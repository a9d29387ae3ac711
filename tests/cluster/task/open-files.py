#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest sets its limit on open files where it is, as each child of a Go program does. Even a limit of 0 does not strand it.

  open-files.py [CASE...]
"""
import errno
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

GUEST = '''
import os, resource, sys, threading
def limit(n):
    resource.setrlimit(resource.RLIMIT_NOFILE, (n, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
def opens():
    try: os.close(os.open(sys.executable, os.O_RDONLY))
    except OSError as e: return e.errno
def in_child(f):
    if not (pid := os.fork()): os._exit(f() or 0)
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
def in_thread(f):
    got = []
    (t := threading.Thread(target=lambda: got.append(f()))).start(), t.join()
    return got[0]
''' + asked.ANSWERS


def guest(y: Yard) -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'h1')


def of_a_child(y: Yard) -> None:
    with guest(y) as g:
        ends = len(y.ended)
        assert g('[in_child(lambda: limit(3) or opens()) for _ in range(5)], opens()') == ([errno.EMFILE] * 5, None)
        assert g.has_stayed() and not any(e[0] == 'home' for es in list(y.ended.values())[ends:] for e in es), y.ended


def none_at_all(y: Yard) -> None:
    work = 'opens(), in_child(lambda: sum(range(5000000)) and opens()), in_thread(opens), len(bytearray(30 << 20))'
    want = errno.EMFILE, errno.EMFILE, errno.EMFILE, 30 << 20
    with guest(y) as g:
        g('[opens() for _ in range(20)], limit(0)')
        assert g(work) == want and g.has_stayed()
        for host in 'h2', 'home':
            g.move(host)
            assert g(work) == want
        assert g('limit(100), opens()') == (None, None)


CASES = {c.__name__.replace('_', '-'): c for c in (of_a_child, none_at_all)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run)
