#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 300
"""A process on disk or on a host comes home only with memory that a daemon has granted, whoever wants it there.

  grants.py [CASE...]
"""
import contextlib
import functools
import os
import signal
import subprocess
import sys
from collections.abc import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(__file__), '../../lib'))
import promises  # noqa: E402
import staged  # noqa: E402
from staged import DISK, Staged  # noqa: E402
from yard import Yard  # noqa: E402

HANDLES = 'signal.signal(signal.SIGTERM, lambda *_: os.mkdir("handled")); stage(); print("well")'
READS = '''
f = open('data', 'rb'); shared, private = (mmap.mmap(f.fileno(), 0, how, mmap.PROT_READ) for how in (mmap.MAP_SHARED, mmap.MAP_PRIVATE))
for _ in range(3): print(shared[:3].decode(), private[:3].decode()); stage()'''
WRITES = '''
f = open('data', 'r+b'); m = mmap.mmap(f.fileno(), 0); stage(); m[:3] = b'new'; stage()'''
LARGE = 'ballast = b"x" * (40 << 20)\n'
CALLS = 'stage(); mmap.mmap(-1, 4096); print("well")'
DUMPS = 'import resource; resource.setrlimit(resource.RLIMIT_CORE, (1 << 16, 1 << 16)); stage()'


@contextlib.contextmanager
def no_daemon(g: Staged) -> Iterator[None]:
    g.y.send('listen 0')
    g.y.send(f'drop {g.pid}')
    g.until('the connection has ended', lambda: g.pid in g.y.ended)
    yield
    g.y.send('listen 1')


def logs(g: Staged, words: str) -> None:
    g.until(words, lambda: f'process {g.pid} {words}' in g.y.logged())


def is_on_disk(g: Staged) -> None:
    """The shepherd answers this order only after it has done all that was due."""
    assert g.y.move(g.pid, DISK)[0] and g.y.refused[g.pid][0] == 'already-there', 'it has left the disk'


def waits_for_grant(g: Staged) -> None:
    g.y.wait_line(f'asked {g.pid}')
    is_on_disk(g)
    g.y.send(f'grant {g.pid}')
    g.until('it is at home', lambda: promises.trips(g.y, g.p))


def goes_back(y: Yard) -> None:
    with Staged(y, HANDLES) as g:
        g.checkpoint()
        agent = y.helpers(g.pid)[1]
        y.send('room silent')
        with no_daemon(g):
            os.kill(agent, signal.SIGKILL)
            logs(g, f'({os.path.basename(sys.executable)}) goes back')
        waits_for_grant(g)
        g.ends_as_unmoved()


def late_daemon(y: Yard) -> None:
    with Staged(y, HANDLES) as g:
        g.move(DISK)
        y.send('room silent')
        os.kill(g.pid, signal.SIGTERM)
        logs(g, 'has room')
        waits_for_grant(g)
        g.until('its handler has run', lambda: os.path.exists(f'{g.dir}/handled'))
        g.ends_as_unmoved()


def evicted(y: Yard) -> None:
    with Staged(y, HANDLES) as g:
        agent = y.helpers(g.pid)[1]
        y.send('room silent')
        with no_daemon(g):
            os.kill(agent, signal.SIGTERM)
            logs(g, 'has left h1 for the disk')
            g.until('its host is rid of it', lambda: not promises.lives(agent))
        waits_for_grant(g)
        g.ends_as_unmoved()


def shutdown(y: Yard, text: str, code: int) -> None:
    with Staged(y, text) as g:
        g.move(DISK)
        shepherd = y.helpers(g.pid)[0]
        with no_daemon(g):
            os.kill(shepherd, signal.SIGTERM)
            os.kill(g.pid, signal.SIGTERM)
            assert g.p.finish(y.pump)[0] == code and not os.path.exists(f'{g.dir}/handled')
            g.until('its shepherd has ended', lambda: not promises.lives(shepherd))


def write(g: Staged, text: str) -> None:
    subprocess.run(['dd', f'of={g.dir}/data', 'conv=notrunc', 'status=none'], input=text.encode(), check=True, timeout=30)


def writer(y: Yard, first: str, then: str) -> None:
    with Staged(y, READS, first, files={'data': b'old'}) as g:
        g.move(DISK)
        write(g, 'new')
        is_on_disk(g)
        with open(f'{g.dir}/data', 'r+b'):
            assert y.move(g.pid, 'h2')[0] and y.refused[g.pid][0] == 'shared-memory', 'a host would miss these writes'
        g.move(then)
        g.step()
        write(g, 'end')
        assert g.finish() == (0, b'old old\nnew new\nend end\n')


def opener(y: Yard) -> None:
    """The image has pages of a file that the process writes by a mapping, so whoever opens that needs it at home."""
    with Staged(y, WRITES, files={'data': b'old'}) as g:
        g.step()
        g.move(DISK)
        y.send('room no')
        with subprocess.Popen(['cat', f'{g.dir}/data'], stdout=subprocess.PIPE) as cat:
            waits_for_grant(g)
            assert cat.communicate(timeout=60)[0] == b'new'
        assert g.finish() == (0, b'')


def guest_waits(g: Staged) -> None:
    """The second question shows that the first refusal has kept it away."""
    for _ in range(2):
        g.y.wait_line(f'asked {g.pid}')
    assert not promises.trips(g.y, g.p) and not g.p.ended(), 'it has come home'


def small_guest(y: Yard) -> None:
    with Staged(y, CALLS) as g:
        y.send('room no')
        y.send(f'crowd {g.pid}')
        g.move('h2')  # The shepherd has read the earlier message when it answers this order.
        g.go()
        guest_waits(g)
        y.send('room yes')
        g.ends_as_unmoved()


def call_without_daemon(y: Yard) -> None:
    with Staged(y, LARGE + CALLS.replace('stage();', 'stage(); arrive();')) as g:
        y.send('room no')
        with no_daemon(g):
            g.step()
        guest_waits(g)
        y.send('room yes')
        assert g.finish() == (0, b'well\n')


def core_signal(y: Yard, then: int) -> None:
    """A core file needs the memory at home, but a signal that merely ends the process does not."""
    with Staged(y, LARGE + DUMPS) as g:
        y.send('room no')
        os.kill(g.pid, signal.SIGQUIT)
        guest_waits(g)
        if then:
            os.kill(g.pid, then)
        else:
            y.send('room yes')
        assert g.p.finish(y.pump)[0] == -(then or signal.SIGQUIT)


def writer_of_guest(y: Yard) -> None:
    with Staged(y, LARGE + READS, files={'data': b'old'}) as g:
        y.send('room no')
        with subprocess.Popen(['dd', f'of={g.dir}/data', 'conv=notrunc', 'status=none'], stdin=subprocess.PIPE) as dd:
            logs(g, 'has left h1 for the disk')
            dd.communicate(b'new', timeout=30)
        waits_for_grant(g)
        assert g.finish() == (0, b'old old\nnew new\nnew new\n')


staged.main({**staged.named(goes_back, late_daemon, evicted, opener, small_guest, call_without_daemon, writer_of_guest),
             'signal granted': functools.partial(core_signal, then=0),
             'signal ended': functools.partial(core_signal, then=signal.SIGTERM),
             'shutdown fatal': functools.partial(shutdown, text='stage()', code=-signal.SIGTERM),
             'shutdown caught': functools.partial(shutdown, text=HANDLES, code=-signal.SIGKILL),
             **{f'writer {a} {b}': functools.partial(writer, first=a, then=b) for a in ('home', 'h1') for b in ('home', 'h2')}})
