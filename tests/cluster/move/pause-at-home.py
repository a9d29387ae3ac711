#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A process that is paused at home makes no step, and neither it nor its parent notices. Signals still end or stop it.

  pause-at-home.py [CASE...]
"""
import functools
import glob
import os
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), '../../lib'))
import promises  # noqa: E402
import staged  # noqa: E402
from staged import DISK, Staged  # noqa: E402
from yard import Yard  # noqa: E402

LONG_MS = 600_000
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WALL = 17, 0x4206, 0x4207, 0x40000000

# One thread waits in epoll_wait(), one is in the midst of a write(), and one makes threads.
BUSY = '''
r, w = os.pipe(); wake_r, wake_w = os.pipe(); poller = select.epoll(); poller.register(wake_r, select.EPOLLIN)
results, done = {}, False
def waits(): results['epoll'] = libc.epoll_wait(poller.fileno(), ctypes.create_string_buffer(64), 1, -1)
def writes(): results['write'] = os.write(w, bytes(1 << 20)); os.close(w)
def spawns():
    while not done: t = threading.Thread(target=int); t.start(); t.join()
threads = [threading.Thread(target=f) for f in (waits, writes, spawns)]
for t in threads: t.start()
select.select([r], [], []); stage(); done = True; os.write(wake_w, b'.')
while os.read(r, 65536): pass
for t in threads: t.join()
print(sorted(results.items()))'''

# The second process has user and pid namespaces of its own, and a filter that kills it for brk() and mlock().
CONFINED = '''
import struct
assert libc.unshare(0x10000000 | 0x20000000) == 0
if os.fork(): sys.exit(os.wait()[1] != 0)
brk, mlock = {'x86_64': (12, 149), 'aarch64': (214, 228)}[os.uname().machine]
rules = [(0x20, 0, 0, 0), (0x15, 2, 0, brk), (0x15, 1, 0, mlock), (6, 0, 0, 0x7fff0000), (6, 0, 0, 0x80000000)]
code = ctypes.create_string_buffer(b''.join(struct.pack('HBBI', *x) for x in rules))
libc.mallopt(-1, 1 << 30); libc.mallopt(-3, 0)  # malloc() needs no brk() any more.
assert libc.prctl(38, 1, 0, 0, 0) == 0 and libc.prctl(22, 2, struct.pack('HP', len(rules), ctypes.addressof(code)), 0, 0) == 0
stage(); print('well'); os._exit(0)'''


def states(pid: int) -> set[str]:
    found = set()
    for path in glob.glob(f'/proc/{pid}/task/*/stat'):
        try:
            with open(path) as f:
                found.add(f.read().rpartition(')')[2].split()[0])
        except OSError:
            found.add('gone')
    return found


def pause(g: Staged, pid: int = 0, ms: int = LONG_MS) -> None:
    g.y.send(f'pause {pid or g.pid} {ms}')
    g.until('all its threads are stopped', lambda: states(pid or g.pid) == {'t'})


def unseen(y: Yard) -> None:
    with Staged(y, BUSY, 'home') as g:
        pause(g)
        assert os.waitpid(g.pid, os.WNOHANG | os.WUNTRACED | os.WCONTINUED) == (0, 0), 'its parent has seen a stop'
        y.send(f'pause {g.pid} 0')
        g.ends_as_unmoved()


def confined(y: Yard) -> None:
    with Staged(y, CONFINED, 'home') as g:
        inner = promises.descendants([g.pid])[1]
        pause(g, inner)
        shepherd = y.helpers(inner)[0]
        assert y.move(inner, 'h1')[0] and 'traced' not in y.refused[inner], y.refused[inner]
        assert y.helpers(inner)[0] == shepherd and states(inner) == {'t'}, 'a refused move has ended the pause'
        y.send(f'pause {inner} 0')
        assert g.finish() == (0, b'well\n')


def ends(y: Yard, signo: int, text: str, code: int) -> None:
    with Staged(y, text, 'home') as g:
        pause(g)
        os.kill(g.pid, signo)
        assert g.p.finish(y.pump)[0] == code
        g.until('its shepherd has ended', lambda: g.pid in y.ended)


def job_control(y: Yard) -> None:
    with Staged(y, 'signal.signal(signal.SIGUSR1, lambda *_: os.mkdir("handled")); stage()', 'home') as g:
        pause(g)
        os.kill(g.pid, signal.SIGSTOP)
        g.until('its parent sees the stop', lambda: os.waitpid(g.pid, os.WNOHANG | os.WUNTRACED)[0])
        g.until('it is held again', lambda: states(g.pid) == {'t'})
        os.kill(g.pid, signal.SIGCONT)
        os.kill(g.pid, signal.SIGUSR1)
        assert states(g.pid) == {'t'}
        y.send(f'pause {g.pid} 0')
        g.until('its handler has run', lambda: os.path.exists(f'{g.dir}/handled'))
        assert g.finish() == (0, b'')


def tracer_dies(y: Yard) -> None:
    with Staged(y, 'stage(); print("well")', 'home') as g:
        pause(g)
        os.kill(y.helpers(g.pid)[0], signal.SIGKILL)
        g.ends_as_unmoved()


def debugger(y: Yard) -> None:
    """The pause begins when the other tracer has left."""
    with Staged(y, 'stage(); print("well")', 'home') as g:
        assert promises.LIBC.ptrace(PTRACE_SEIZE, g.pid, 0, 0) == 0
        y.send(f'pause {g.pid} {LONG_MS}')
        assert y.move(g.pid, 'h1')[0] and 'traced' in y.refused[g.pid]
        assert promises.LIBC.ptrace(PTRACE_INTERRUPT, g.pid, 0, 0) == 0
        os.waitpid(g.pid, WALL)
        assert promises.LIBC.ptrace(PTRACE_DETACH, g.pid, 0, 0) == 0
        g.until('it is paused', lambda: states(g.pid) == {'t'})
        y.send(f'pause {g.pid} 0')
        g.ends_as_unmoved()


def daemon_restarts(y: Yard) -> None:
    with Staged(y, 'stage(); print("well")', 'home') as g:
        pause(g)
        shepherd = y.helpers(g.pid)[0]
        y.send(f'drop {g.pid}')
        g.until('its shepherd has connected again', lambda: g.pid in y.ended and y.helpers(g.pid)[0] == shepherd)
        assert states(g.pid) == {'t'}
        begun = time.monotonic()
        y.send(f'pause {g.pid} 1000')
        assert g.finish() == (0, b'well\n') and time.monotonic() - begun >= 1, 'it has not waited for the end of the order'


def moves(y: Yard, host: str, ends_first: bool) -> None:
    with Staged(y, 'stage(); print("well")' if ends_first else BUSY.replace(', spawns)]', ')]'), 'home') as g:
        pause(g)
        if ends_first:
            y.send(f'pause {g.pid} 0')
        g.move(host)
        g.move('h2')
        g.ends_as_unmoved()


ENDS = {'term': (signal.SIGTERM, BUSY, -signal.SIGTERM), 'kill': (signal.SIGKILL, BUSY, -signal.SIGKILL),
        'caught': (signal.SIGINT, 'signal.signal(signal.SIGINT, lambda *_: sys.exit(7)); stage()', 7),
        'awaited': (signal.SIGTERM, 'signal.pthread_sigmask(signal.SIG_BLOCK, [15]); arrive(); sys.exit(signal.sigwait([15]))', 15)}
staged.main({**staged.named(unseen, confined, job_control, tracer_dies, debugger, daemon_restarts),
             **{f'ends {name}': functools.partial(ends, signo=signo, text=text, code=code) for name, (signo, text, code) in ENDS.items()},
             **{f'moves {host} {first}': functools.partial(moves, host=host, ends_first=first) for host in ('h1', DISK) for first in (False, True)}})
