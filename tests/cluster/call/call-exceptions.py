#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The exceptions of docs/guarantees.md that concern single calls occur on a host, and not at home.

  call-exceptions.py [CASE...]
"""
import errno
import os
import resource
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import known_cases  # noqa: E402
import promises  # noqa: E402
from known_cases import as_at_home, as_documented  # noqa: E402
from yard import Yard  # noqa: E402

SYS_READ, SYS_POLL = 0, 7
MANY = 4000  # entries of a poll()
GUEST = '''
import ctypes, mmap, resource, select, threading
libc = ctypes.CDLL(None, use_errno=True)
libc.lseek.restype, libc.valloc.restype = ctypes.c_long, ctypes.c_void_p
PAGE = 4096
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
class Entry(ctypes.Structure):
    _fields_ = ('fd', ctypes.c_int), ('events', ctypes.c_short), ('revents', ctypes.c_short)
def beside(work):
    """Returns the id of a thread that does it."""
    global thread, results
    results = []
    thread = threading.Thread(target=lambda: results.append(work()))
    thread.start()
    return thread.native_id
def result():
    thread.join()
    return results[0]
def spawn(program, policy, priority):
    try: pid = os.posix_spawn(program, ['sleep', '600'], {}, scheduler=(policy, os.sched_param(priority)))
    except OSError as e: return 'error', e.errno
    policy = os.sched_getscheduler(pid)
    os.kill(pid, 9)
    return policy, os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
def spawn_too_long():
    """Only home makes an execve() with such a path."""
    try: pid = os.posix_spawn('/' * 5000, ['program'], {})
    except OSError as e: return 'error', e.errno
    return 'status', os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
def begin_poll(n):
    global entries, ends
    resource.setrlimit(resource.RLIMIT_NOFILE, (n, n))
    ends = os.pipe()
    entries = (Entry * n)(*[Entry(ends[0], select.POLLIN)] * n)
    return beside(lambda: libc.poll(entries, n, -1))
def change_and_end_poll():
    entries[100].fd = -1
    os.write(ends[1], b'x')
    return result() == len(entries) and ('kept' if entries[100].fd == -1 else 'overwritten')
def two_pages():
    return libc.valloc(2 * PAGE)
def protect(at):
    assert libc.mprotect(ctypes.c_void_p(at), PAGE, mmap.PROT_READ) == 0
def read_into(fd, at, n):
    got = libc.read(fd, ctypes.c_void_p(at), n)
    return got if got >= 0 else -ctypes.get_errno()
def read_across():
    """(result, position) of a read whose second page is read-only."""
    with open('f', 'w+b', buffering=0) as f:
        os.pwrite(f.fileno(), bytes(2 * PAGE), 0)
        at = two_pages()
        protect(at + PAGE)
        return read_into(f.fileno(), at, 2 * PAGE), f.tell()
def begin_read():
    global buffer, ends
    buffer, ends = two_pages(), os.pipe()
    return beside(lambda: read_into(ends[0], buffer, 100))
def protect_and_end_read():
    """(result, what is left in the pipe)"""
    protect(buffer)
    os.write(ends[1], b'input')
    got = result()
    os.close(ends[1])
    return got, os.read(ends[0], 100)
def seek_in_parent(to):
    return libc.lseek(os.open(f'/proc/{os.getppid()}/mem', os.O_RDONLY), ctypes.c_long(to), os.SEEK_SET)
'''


def answer(y: Yard, place: str, what: str) -> object:
    with known_cases.guest(y, GUEST, place) as g:
        return g(what)


def disturbed(y: Yard, place: str, begin: str, call: int, end: str) -> object:
    """One thread waits in the call, at home or by its deputy, when another one goes on."""
    with known_cases.guest(y, GUEST, place) as g:
        tid = g(begin)
        promises.wait_until('the call waits', lambda: known_cases.waits_in(tid, call), 60, y.pump)
        return g(end)


def vfork_child(y: Yard) -> None:
    """The child of posix_spawn() tells its parent of an error by a store."""
    as_at_home(answer(y, 'home', 'spawn_too_long()'), ('error', errno.ENAMETOOLONG))
    as_documented(answer(y, 'h1', 'spawn_too_long()'), ('status', 127))


def spawn_with_scheduler(y: Yard) -> None:
    """The child stays with its parent, which so learns of each error."""
    policies = (None, 0), (None, 1), (os.SCHED_OTHER, 0), (os.SCHED_BATCH, 0), (os.SCHED_IDLE, 0), (os.SCHED_FIFO, 1), (os.SCHED_RR, 0)
    spawns = f'[spawn(program, *policy) for program in ("/no/such/program", "/bin/sleep") for policy in {policies}]'
    want = answer(y, 'home', spawns)
    assert ('error', errno.ENOENT) in want and ('error', errno.EINVAL) in want, want
    as_at_home(answer(y, 'h1', spawns), want)


def read_only_buffer(y: Yard) -> None:
    """Without threads, a host sees in advance that the end of a buffer is read-only, also with Linux before 6.11."""
    as_at_home(answer(y, 'home', 'read_across()'), (4096, 4096))
    as_at_home(answer(y, 'h1', 'read_across()'), (4096, 4096))


def protected_meanwhile(y: Yard) -> None:
    """No host foresees that another thread makes the buffer read-only during the call."""
    steps = 'begin_read()', SYS_READ, 'protect_and_end_read()'
    as_at_home(disturbed(y, 'home', *steps), (-errno.EFAULT, b'input'))
    as_documented(disturbed(y, 'h1', *steps), (-errno.EFAULT, b''))


def large_poll(y: Yard) -> None:
    """However many entries change, only their revents are written back."""
    def change(place: str, entries: int) -> object:
        return disturbed(y, place, f'begin_poll({entries})', SYS_POLL, 'change_and_end_poll()')

    if resource.getrlimit(resource.RLIMIT_NOFILE)[1] < MANY:
        raise known_cases.Skipped(f'the hard limit on open files is below {MANY}')
    as_at_home(change('home', MANY), 'kept')
    as_at_home(change('h1', MANY), 'kept')


def negative_offset(y: Yard) -> None:
    """The result of this seek looks like one of the kernel's codes for a restart."""
    as_at_home(answer(y, 'h1', 'seek_in_parent(-8192)'), -8192)
    as_at_home(answer(y, 'home', 'seek_in_parent(-512)'), -1)  # the C library takes it for an error
    with known_cases.guest(y, GUEST, 'h1') as g:
        g.begin('seek_in_parent(-512)')
        g.ask.close()
        as_documented(g.p.finish(y.pump)[0] in (-signal.SIGSEGV, -signal.SIGBUS), True)


known_cases.main(vfork_child, spawn_with_scheduler, read_only_buffer, protected_meanwhile, large_poll, negative_offset)
