#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The next host lays out a guest's mappings while the guest runs on. Here it stands still in the midst of that."""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

GUEST = '''
import ctypes, mmap, os, sys, zlib
c, PAGE, HUGE = ctypes.CDLL(None), 4096, 2 << 20
c.mmap.restype = ctypes.c_void_p
c.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long]
for f in c.mprotect, c.madvise, c.munmap: f.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int]
c.read.argtypes = [ctypes.c_int, ctypes.c_void_p, ctypes.c_size_t]
def filled(at, size):
    ctypes.memmove(at, os.urandom(size), size)
    return at
def at(page): return area + page * PAGE
def digest(at, size): return zlib.crc32(ctypes.string_at(at, size))
area = filled(c.mmap(None, 64 * PAGE, 3, 0x22, -1, 0), 64 * PAGE)
c.mprotect(at(8), 8 * PAGE, 1), c.munmap(at(32), 8 * PAGE, 0)
def change():
    c.mprotect(at(8), 8 * PAGE, 3), c.mprotect(at(20), PAGE, 1), c.munmap(at(48), 16 * PAGE, 0)
    filled(c.mmap(at(32), 8 * PAGE, 3, 0x32, -1, 0), 8 * PAGE)
    c.mmap(at(2), PAGE, 1, 0x12, os.open(sys.executable, os.O_RDONLY), 0)
def seen():
    with open('/proc/self/maps') as f:
        lines = [line.replace('-', ' ', 1).split() for line in f]
    rights = [w[2] for page in range(48) for w in lines if int(w[0], 16) <= at(page) < int(w[1], 16)]
    return rights, digest(area, 48 * PAGE), c.mprotect(at(50), PAGE, 1)
def child():
    pid = os.fork()
    if not pid: os._exit(open(sys.argv[1] + '/child').read() == 'go')
    return pid
def huge(size):
    p = (c.mmap(None, size + HUGE, 3, 0x22, -1, 0) + HUGE - 1) // HUGE * HUGE
    c.madvise(p, size, mmap.MADV_HUGEPAGE)
    return filled(p, size)
def short_file():
    with open('short', 'wb') as f: f.write(bytes(PAGE))
    return c.mmap(None, 2 * PAGE, 1, 2, os.open('short', os.O_RDONLY), 0)
cue = ctypes.c_byte(1)
def touch_on_cue(p):
    cue.value += 1
    while cue.value == 1: pass
    return ctypes.string_at(p, 1)
''' + asked.ANSWERS


def guest(y: Yard) -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'h1')


def result(y: Yard, g: asked.Asked) -> tuple[int, str]:
    words = y.wait_line(f'moved {g.p.pid}').split(maxsplit=7)
    return int(words[3]), ' '.join(words[7:])


def changes(y: Yard) -> None:
    """Its calls are served, and the next host has the mappings as they are at the freeze."""
    with guest(y) as g:
        with asked.laying_out(y, g, 'h2'):
            before = g('change() or seen()')
        assert result(y, g)[0] == 0
        assert g('seen()') == before, (g('seen()'), before)
        assert g.has_stayed()


def next_dies(y: Yard) -> None:
    with guest(y) as g:
        before, agent = g('change() or seen()'), y.helpers(g.p.pid)[1]
        with asked.laying_out(y, g, 'h2') as other:
            os.kill(other, signal.SIGKILL)
        error, text = result(y, g)
        assert error and 'goes on on h1' in text, text
        assert g('seen()') == before and y.helpers(g.p.pid)[1] == agent
        g.move('h2')


def evicted(y: Yard) -> None:
    """Its host runs short of memory while it stands still for a move that then fails."""
    y.send('fault shepherd shep-relayed:1:hold')
    with guest(y) as g:
        y.send('fault shepherd -')
        shepherd = y.helpers(g.p.pid)[0]
        with asked.laying_out(y, g, 'h2') as other:
            pass
        promises.wait_until('the shepherd stands', lambda: asked.is_stopped(shepherd, 'godwit-shepherd'), 60, y.pump)
        y.send(f'evict {g.p.pid}')
        y.helpers(g.p.pid)
        os.kill(other, signal.SIGKILL)
        os.kill(shepherd, signal.SIGCONT)
        assert result(y, g)[0]
        promises.wait_until('it comes home', lambda: promises.trips(y, g.p), 30, y.pump)
        assert g('1 + 1') == 2


def beyond_the_end(y: Yard) -> None:
    """Home's answer that a file lacks a page crosses the image, and the host that it leaves keeps some of its memory."""
    def stands(pid: int, state: str) -> bool:
        with open(f'/proc/{pid}/stat') as f:
            return f.read().split()[2] == state
    y.send('fault shepherd shep-laid-out:1:hold,shep-freeze-sent:1:hold')
    with guest(y) as g:
        y.send('fault shepherd -')
        (shepherd, agent), there = y.helpers(g.p.pid), promises.guest_of(y, g.p.pid)
        mapped, cue, _ = g('short_file(), ctypes.addressof(cue), huge(8 << 20)')
        assert g(f'touch_on_cue({mapped}), setattr(cue, "value", 0)') == (b'\0', None)
        g.begin(f'touch_on_cue({mapped} + PAGE)')
        with open(f'/proc/{there}/mem', 'r+b', buffering=0) as memory:
            promises.wait_until('it waits for the cue', lambda: os.pread(memory.fileno(), 1, cue) == b'\1', 60, y.pump)
            y.send(f'move {g.p.pid} h2')
            promises.wait_until('the shepherd stands', lambda: stands(shepherd, 'T'), 60, y.pump)
            os.pwrite(memory.fileno(), b'\2', cue)
        promises.wait_until('the page is asked for', lambda: not stands(there, 'R') and stands(agent, 'S'), 60, y.pump)
        os.kill(shepherd, signal.SIGCONT)
        promises.wait_until('the guest is frozen', lambda: stands(there, 't') and stands(shepherd, 'T'), 60, y.pump)
        os.kill(shepherd, signal.SIGCONT)
        code = g.p.finish(y.pump)[0]
        assert code == -signal.SIGBUS, (code, promises.lost(y, [g.p.pid]))
        assert result(y, g)[0] == 0


def comes_home(y: Yard) -> None:
    with guest(y) as g:
        with asked.laying_out(y, g, 'h2'):
            g.begin('os.execv("/bin/sh", ["sh", "-c", "exit 7"])')
            assert g.p.finish(y.pump)[0] == 7
        assert result(y, g)[0]


def forks(y: Yard) -> None:
    """The child gets helpers of its own, which know nothing of the move."""
    with guest(y) as g:
        fifo = g('sys.argv[1]') + '/child'
        os.mkfifo(fifo)
        with asked.laying_out(y, g, 'h2'):
            child = g('child()')
            promises.wait_until('the child has helpers', lambda: all(y.helpers(child)), 60, y.pump)
        assert result(y, g)[0] == 0
        assert y.move(child, 'h3')[0] == 0
        with open(fifo, 'w') as f:
            f.write('go')
        assert g(f'os.waitpid({child}, 0)[1] >> 8') == 1


def huge_pages(y: Yard) -> None:
    """The page that a call points to travels first. It must not bring a huge page of zeros with it, but later ones are allowed."""
    def allowed(pid: int) -> list[str]:
        with open(f'/proc/{pid}/status') as f:
            return [line for line in f if line.startswith('THP_enabled')]
    size = 32 << 20
    with guest(y) as g:
        at, fifo = g(f'huge({size})'), g('sys.argv[1]') + '/child'
        os.mkfifo(fifo)
        with open(fifo, 'r+b', buffering=0) as f:
            fd, before = g(f'os.open({fifo!r}, os.O_RDONLY), ctypes.memset({at + size // 2}, 65, 1) and digest({at}, {size})')
            g.begin(f'c.read({fd}, {at + size // 2}, 1)')
            promises.wait_until('it reads', lambda: open(f'/proc/{g.p.pid}/syscall').read().startswith(f'0 {fd:#x} '), 60, y.pump)
            g.move('h2')
            f.write(b'A')
        assert g.end() == 1 and g(f'digest({at}, {size})') == before
        assert allowed(promises.guest_of(y, g.p.pid)) == allowed(os.getpid())


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    cases = changes, next_dies, evicted, beyond_the_end, comes_home, forks, huge_pages
    promises.each_case(y, [(case.__name__, lambda case=case: case(y)) for case in cases])


promises.main(run)
