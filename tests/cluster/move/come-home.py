#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A coming home that fails is tried again: for a signal, for a call that is done at home, for a node that leaves.

Afterwards each signal has run its handler once and in order, and the guest that waited goes on; or, when it is given up, the
process has ended by SIGKILL with a word about it, or stays where it is because nothing forces it home.
"""
import concurrent.futures
import errno
import os
import pathlib
import select
import signal
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard


def waits(pid, sig):
    """Is the signal waiting to be taken?"""
    with open(f'/proc/{pid}/status') as f:
        fields = dict(line.split(':', 1) for line in f)
    return (int(fields['ShdPnd'], 16) | int(fields['SigPnd'], 16)) >> (sig - 1) & 1


def times(point, n):
    return ','.join(f'{point}:{i + 1}' for i in range(n))


def out(y, argv, fault):
    """The program, away on h1, with a shepherd that has these faults."""
    p = promises.Program(argv, keep_running=True)
    y.ended.pop(p.pid, None)
    try:
        promises.wait_until('it is ready', lambda: os.path.getsize(f'{p.dir}.out') or argv[0] != 'heard', 60, y.pump)
        y.send(f'fault shepherd {fault}')
        r, _, _, _, text = y.move(p.pid, 'h1', 30)
        assert r == 0, f'it is not moved: {text}'
    except BaseException:
        p.close()
        raise
    finally:
        y.send('fault shepherd -')
    return p


def home(y, p):
    promises.wait_until('it comes home', lambda: any(e[0] == 'home' for e in y.ended.get(p.pid, [])), 60, y.pump)


def signals(y, argv, fault, send=True):
    """Signals while it is away, one of each kind at least twice; home is difficult."""
    p = out(y, argv, fault)
    try:
        os.kill(p.pid, signal.SIGUSR1)
        for i in range(3):
            promises.queue(p.pid, i)
        os.kill(p.pid, signal.SIGUSR2)
        home(y, p)
        # Beyond a move that has nothing in its way.
        r, _, _, _, text = y.move(p.pid, 'h2', 30)
        assert r == 0, f'it does not move afterwards: {text}'
        code, got = p.finish(y.pump, 30)
        assert code == 0 and got == b'ready\n2 plain, 3 queued, 0 wrong\n', f'code {code}, it says {got}'
        assert not promises.lost(y, [p.pid]), promises.lost(y, [p.pid])
    finally:
        p.close()


def calls(y, fault):
    """A guest that makes calls for home all the time."""
    want = promises.unmoved(['pipe-vmsplice'])
    p = out(y, ['pipe-vmsplice'], fault)
    try:
        home(y, p)
        got = p.finish(y.pump, 30)
        assert got == want, f'{got} instead of {want}'
    finally:
        p.close()


def given_up(y):
    p = out(y, ['heard', 'home'], 'shep-rebuilt:1,shep-again:1')
    try:
        os.kill(p.pid, signal.SIGUSR1)
        promises.wait_until('its end', p.ended, 60, y.pump)
        assert p.code == -signal.SIGKILL, f'ended with {p.code}'
        promises.wait_until('a word about it', lambda: promises.lost(y, [p.pid]), 60, y.pump)
        text = promises.lost(y, [p.pid])[0]
        assert 'cannot be taken home' in text, text
    finally:
        p.close()


def leaving(y, fault, stays):
    """SIGTERM tells a shepherd to bring its process home. Nothing is wrong when that is not possible."""
    p = out(y, ['heard', 'home'], fault)
    try:
        shepherd = y.helpers(p.pid)[0]
        os.kill(shepherd, signal.SIGTERM)
        if stays:
            promises.wait_until('the shepherd has seen the signal', lambda: not waits(shepherd, signal.SIGTERM), 60, y.pump)
            # What it is asked now, it answers when it has given up.
            r, _, _, _, text = y.move(p.pid, 'h1', 30)
            assert r == -errno.EALREADY, f'it does not stay: {r} {text}'
            os.kill(p.pid, signal.SIGUSR1)
        home(y, p)
        code, got = p.finish(y.pump, 30)
        assert code == 0 and got == b'ready\n%d plain, 0 queued, 0 wrong\n' % stays, f'code {code}, it says {got}'
    finally:
        p.close()


MAPS_A_FILE = '''
import mmap, os, sys
m = mmap.mmap(os.open(sys.argv[1], os.O_RDONLY), 0, prot=mmap.PROT_READ)
os.write(1, b'ready ')
while m[0] == ord('a'): pass
print(m[:1])
'''


def writer_waits(y: Yard, moved_on: bool) -> None:
    """A writer needs the process at home while its node wants it there, too. The node's wish ends, but the writer's stays."""
    def is_wanted() -> bool:
        with open('/proc/locks') as locks:
            return writer.done() or any('BREAKING' in line and f':{path.stat().st_ino} ' in line for line in locks)

    with tempfile.TemporaryDirectory(dir='/dev/shm') as directory, concurrent.futures.ThreadPoolExecutor() as pool:
        path = pathlib.Path(directory, 'mapped')
        path.write_bytes(b'a')
        p = promises.Program([sys.executable, '-IS', '-c', MAPS_A_FILE, str(path)])
        try:
            promises.wait_until('it is ready', p.said, 60, y.pump)
            y.send(f'fault shepherd {times("shep-rebuilt", 5)}' + ('' if moved_on else ',shep-again:5'))
            assert y.move(p.pid, 'h1', 30)[0] == 0, 'it is not moved'
            shepherd, logged = y.helpers(p.pid)[0], y.log_size()
            os.kill(shepherd, signal.SIGTERM)  # the wish stands only once its memory has come
            promises.wait_until('a first try has failed', lambda: f'process {p.pid} stays on h1' in y.logged(logged), 60, y.pump)
            writer = pool.submit(os.open, path, os.O_WRONLY)
            promises.wait_until('the writer waits', is_wanted, 60, y.pump)
            if moved_on:
                promises.wait_until('it has seen the writer', lambda: not waits(shepherd, signal.SIGIO), 60, y.pump)
                y.move(p.pid, 'h2', 30)
            home(y, p)
            promises.wait_until('the file opens', writer.done, 30, y.pump)
            with open(writer.result(), 'wb') as f:
                f.write(b'b')
            got = p.finish(y.pump, 30)
            assert got == (0, b"ready b'b'\n"), f'it says {got}'
        finally:
            y.send('fault shepherd -')
            p.close()


def unforced(y):
    """Its constants, read-only since it began, come home to a kernel that lets nobody write there."""
    want = promises.unmoved(['memory-protect'])
    y.send(f'preload shepherd {promises.yard.BUILD}/tests/lib/no-force.so')
    p = promises.Program(['memory-protect'], keep_running=True)
    try:
        for to in ('h1', 'home', 'h2', 'home'):
            r, _, _, _, text = y.move(p.pid, to, 30)
            assert r in (0, -errno.EALREADY), f'to {to}: {text}'
        got = p.finish(y.pump, 30)
        assert got == want, f'{got} instead of {want}'
    finally:
        p.close()
        y.send('preload shepherd -')


HIDES = '''
import ctypes, mmap, sys
m = mmap.mmap(-1, 64 << 20, mmap.MAP_PRIVATE)
m.write(b'x' * len(m))
def protect(prot): return ctypes.CDLL(None).mprotect(ctypes.byref(ctypes.c_char.from_buffer(m), 40 << 20), 4096, prot)
''' + asked.ANSWERS


def hidden_pages(y: Yard) -> None:
    """A kernel that hides inaccessible pages from a tracer: such a host takes nobody, and such a home keeps who has some."""
    for helper, prot in ('agent', 3), ('shepherd', 0):
        y.send(f'preload {helper} {promises.yard.BUILD}/tests/lib/no-force-reads.so')
        try:
            with asked.Asked(y, [sys.executable, '-IS', '-c', HIDES], 'home') as g:
                assert g(f'protect({prot})') == 0
                r, _, _, _, why = y.move(g.p.pid, 'h1')
                assert r < 0 and 'proc_mem.force_override=ptrace' in why, f'{helper}: {r} {why}'
                assert g('protect(3), m.find(bytes(1), 0)') == (0, -1)
        finally:
            y.send(f'preload {helper} -')


SHARED = promises.PAUSE + '''
import mmap, zlib
m = mmap.mmap(-1, 40 * 4096)
for i in range(5):
    for page in range(i, 40, 3): m[page * 4096 + i] = 65 + page
    m[i * 4096:(i + 1) * 4096] = bytes(4096) # also of what home has something there
    pause()
print(zlib.crc32(m))
'''


def shared(y):
    """Shared memory that nobody else has is right, although neither the first way out nor the first way home succeeds."""
    argv = [sys.executable, '-IS', '-c', SHARED]
    want = promises.unmoved(argv)
    p = promises.Program(argv, boundaries=True)
    try:
        for fault, to, wanted in (('shep-started:1', 'h1', False), ('shep-rebuilt:1', 'h1', True), (None, 'home', False), (None, 'home', True)):
            assert promises.at_pause(y, p), f'it ends: {p.finish(y.pump)}'
            if fault:
                y.send(f'fault shepherd {fault}')
            r, _, _, _, text = y.move(p.pid, to, 30)
            assert (r in (0, -errno.EALREADY)) == wanted, f'to {to}: {r} {text}'
            p.go(p.pid)
        assert promises.at_pause(y, p), f'it ends: {p.finish(y.pump)}'
        p.go(p.pid)
        got = p.finish(y.pump, 30)
        assert want[0] == 0 and got == want, f'{got} instead of {want}'
    finally:
        p.close()
        y.send('fault shepherd -')


NAPS = '''
import os, select
seen = {os.nice(3)}
os.write(1, b'ready\\n')
while not select.select([102], [], [], 0.001)[0]: seen.add(os.getpriority(os.PRIO_PROCESS, 0))
print(len(seen))
'''


def own_priority(y):
    """A process is hurried while it moves. It never runs so, also where the call that it makes again returns at once: its children would
    keep that priority."""
    p = promises.Program([sys.executable, '-IS', '-c', NAPS], keep_running=True)
    try:
        promises.wait_until('it is ready', p.said, 60, y.pump)
        for to in ('h1', 'home') * 5:
            promises.wait_until(f'a move to {to}', lambda to=to: y.move(p.pid, to, 30)[0] == 0, 60, y.pump)
        got = p.finish(y.pump, 30)
        assert got == (0, b'ready\n1\n'), f'it has had so many priorities: {got}'
    finally:
        p.close()


OUTAGE = 35  # seconds: longer than home waits for a host that takes no image
# Mappings so small travel in the image, and the sockets do not hold them all.
SCATTERED = '''
import mmap, os, signal, zlib
parts = [mmap.mmap(-1, 1 << 19, mmap.MAP_PRIVATE) for _ in range(200)]
for i, m in enumerate(parts[::2]): m.write(bytes([i + 1]) * len(m))
for m in parts[1::2]: m.close()
def crcs(): return [zlib.crc32(m) for m in parts[::2]]
had, over = crcs(), []
signal.signal(signal.SIGUSR1, lambda *a: over.append(1))
os.write(1, b'ready ')
while not over: pass
print(crcs() == had)
'''


def outage(y: promises.yard.Yard) -> None:
    """A host waits for a silent home as long in the middle of an image as at any other time."""
    p = promises.Program([sys.executable, '-IS', '-c', SCATTERED])
    try:
        promises.wait_until('it is ready', p.said, 60, y.pump)
        y.send('fault shepherd shep-freeze-sent:hold')
        assert y.move(p.pid, 'h1')[0] == 0, 'it is not moved'
        shepherd, agent = y.helpers(p.pid)
        y.send(f'move {p.pid} h2')
        promises.wait_until('the shepherd stands', lambda: 'T (stopped)' in promises.state(shepherd), 60, y.pump)
        with open(os.pidfd_open(agent), 'rb') as end:
            gave_up = select.select([end], [], [], OUTAGE)[0]
        os.kill(shepherd, signal.SIGCONT)
        assert not gave_up, 'the host has given up'
        assert y.wait_line(f'moved {p.pid}').split()[3] == '0', 'it is not moved on'
        os.kill(p.pid, signal.SIGUSR1)
        got = p.finish(y.pump, 30)
        assert got == (0, b'ready True\n'), f'it says {got}'
    finally:
        y.send('fault shepherd -')
        p.close()


def run(argv):
    y = promises.start_yard()
    cases = [
        ('signals while it computes, not rebuilt', lambda: signals(y, ['heard', 'home'], times('shep-rebuilt', 3))),
        ('signals while it waits, not rebuilt', lambda: signals(y, ['heard', 'wait', 'home'], times('shep-rebuilt', 3))),
        ('signals while it computes, not stopped', lambda: signals(y, ['heard', 'home'], times('shep-settle', 2))),
        ('signals while it waits, not stopped', lambda: signals(y, ['heard', 'wait', 'home'], times('shep-settle', 2))),
        ('a call, not rebuilt', lambda: calls(y, times('shep-rebuilt', 2))),
        ('a call, not stopped', lambda: calls(y, times('shep-settle', 2))),
        ('a signal, given up', lambda: given_up(y)),
        ('its node leaves, not rebuilt', lambda: leaving(y, times('shep-rebuilt', 2), 0)),
        ('its own priority', lambda: own_priority(y)),
        ('no writing by force', lambda: unforced(y)),
        ('no reading by force', lambda: hidden_pages(y)),
        ('shared memory, neither built nor rebuilt', lambda: shared(y)),
        ('its node leaves, given up', lambda: leaving(y, 'shep-rebuilt:1,shep-again:1', 1)),
        ('a writer waits, given up', lambda: writer_waits(y, False)),
        ('a writer waits, moved on', lambda: writer_waits(y, True)),
    ]
    if os.environ.get('GODWIT_FULL') == '1':
        cases.append(('home is silent in the middle of the image', lambda: outage(y)))
    promises.each_case(y, cases)


promises.main(run)
