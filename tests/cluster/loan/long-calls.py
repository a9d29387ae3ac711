#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A read or a write of more than 16 MiB does what it does at home, and leaves the guest on its host where it can.

  long-calls.py [CASE...]
"""
import contextlib
import errno
import os
import pathlib
import random
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from standstill import let_pass
from yard import Yard

FULL = 'GODWIT_FULL' in os.environ
SIZE = (20 << 20) + 12345
DATA = random.Random(1).randbytes(SIZE)
GUEST = f'''
import ctypes, fcntl, mmap, os, random, resource, signal, socket, subprocess, sys, threading
data = random.Random(1).randbytes({SIZE})
libc = ctypes.CDLL(None, use_errno=True)
def new(name='f', flags=0):
    return os.open(name, os.O_RDWR | os.O_CREAT | os.O_TRUNC | flags)
def tell(fd):
    return os.lseek(fd, 0, os.SEEK_CUR)
def read_pieces(fd, *sizes):
    pieces = [bytearray(n) for n in sizes]
    n = os.readv(fd, pieces)
    return b''.join(pieces)[:n]
def with_hole(call, fd, hole, protection=0):
    """(result, errno, position) with a buffer whose page at that place is protected."""
    m = mmap.mmap(-1, len(data), mmap.MAP_PRIVATE)
    m.write(data)
    at = ctypes.addressof(ctypes.c_char.from_buffer(m))
    libc.mprotect(ctypes.c_void_p(at + hole), 4096, protection)
    n = call(fd, ctypes.c_void_p(at), len(data))
    return n, ctypes.get_errno() if n < 0 else 0, tell(fd)
def in_threads(*works):
    threads = [threading.Thread(target=work) for work in works]
    for t in threads: t.start()
    for t in threads: t.join()
def write_behind(fd):
    """As soon as a long write has begun. Is all of that in the file then?"""
    while not os.fstat(fd).st_size: pass
    os.write(fd, b'x')
    return os.pread(fd, 99, len(data) - 99) == data[-99:]
def meanwhile(act):
    """One thread writes over a file, and another acts once that has begun. An end mark follows."""
    fd, log = new(), new('log')
    def second():
        while os.pread(fd, 8, 0) != data[:8]: pass
        act(fd, copy, log)
    copy = os.dup(fd)
    in_threads(lambda: [os.pwrite(fd, bytes(8), 0) for _ in range(200)], lambda: [os.write(log, b'x') for _ in range(200)])
    in_threads(second, lambda: os.write(fd, data * 3))
    os.write(fd, b'END')
def read_meanwhile():
    """Does a long read get the old end, although another thread seeks there and writes once it has begun?"""
    fd, room = new(), bytearray(3 * len(data))
    os.pwrite(fd, data * 3, 0)
    def second():
        while room[:8] != data[:8]: pass
        os.lseek(fd, -4, os.SEEK_END), os.write(fd, b'last')
    in_threads(second, lambda: os.readv(fd, [room]))
    return room == data * 3
def between_writers():
    """Two threads make long writes until a third has opened a file to append, for which Python seeks."""
    rounds, done = [], []
    def write(name):
        fd = new(name)
        while not done: rounds.append(os.pwrite(fd, data, 0))
    def append():
        while len(rounds) < 2: pass
        done.append(open('log', 'a'))
    in_threads(lambda: write('a'), lambda: write('b'), append)
    return len(rounds)
def drain(read):
    """With room for more than a call can carry."""
    room, got = bytearray(100 << 20), []
    while n := read(room): got.append(room[:n])
    return b''.join(got)
def cat(to):
    return subprocess.Popen(['cat', 'f'], stdout=to)
def rounds():
    """Until `stop` exists. Returns those that have failed."""
    failed, n = [], 0
    while not os.path.exists('stop'):
        fd = new()
        got = os.write(fd, data), os.write(fd, data), os.lseek(fd, 0, 0), os.read(fd, 3 * len(data)) == data * 2, tell(fd)
        failed += [got] * (got != (len(data), len(data), 0, True, 2 * len(data)))
        os.close(fd); os.symlink('f', str(n := n + 1))
    return failed
''' + asked.ANSWERS


def guest(y: Yard, host: str = 'h1') -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], host)


def content(g: asked.Asked, name: str = 'f') -> bytes:
    with open(f'{g.dir}/{name}', 'rb') as f:
        return f.read()


def await_home(g: asked.Asked) -> None:
    promises.wait_until('it has come home', lambda: promises.trips(g.y, g.p), 30, g.y.pump)


def resident(pid: int) -> int:
    with open(f'/proc/{pid}/status') as f:
        return int(dict(line.split(':', 1) for line in f)['VmHWM'].split()[0]) << 10


def each_call(y: Yard) -> None:
    """Also by a second descriptor, as NumPy has one, and between writes that the host answers. No helper holds the bytes."""
    with guest(y) as g:
        fd = g('os.dup(new())')
        before = sum(map(resident, y.helpers(g.p.pid)))
        assert g(f'[os.write({fd}, b"ab") for _ in range(9)][0], os.write({fd}, data), os.write({fd}, b"c"), tell({fd})') == (2, SIZE, 1, SIZE + 19)
        assert g(f'os.writev({fd}, [b"d", b"", data[:77777], data]), os.pwrite({fd}, data, {3 * SIZE}), tell({fd})') == (SIZE + 77778, SIZE, 2 * SIZE + 77797)
        whole = (b'ab' * 9 + DATA + b'cd' + DATA[:77777] + DATA).ljust(3 * SIZE, b'\0') + DATA
        assert content(g) == whole
        assert g(f'os.lseek({fd}, 18, 0), os.read({fd}, {SIZE}) == data, read_pieces({fd}, 2, 0, 77777, {SIZE}) == b"cd" + data[:77777] + data') == (18, True, True)
        assert g(f'os.pread({fd}, {2 * SIZE}, {3 * SIZE}) == data, len(os.read({fd}, {9 * SIZE})), os.read({fd}, {SIZE}), tell({fd})') == \
            (True, 2 * SIZE - 77797, b'', 4 * SIZE)
        assert g.has_stayed()
        grown = sum(map(resident, y.helpers(g.p.pid))) - before
        with open(f'/proc/{y.helpers(g.p.pid)[0]}/maps') as f:
            if 'libasan' in f.read():
                print('the growth of the helpers is not judged: a sanitizer keeps what they have freed')
                return
        assert grown < SIZE, f'the helpers have grown by {grown} bytes'


def own_position(y: Yard) -> None:
    """The host keeps the position of a file that only one descriptor has."""
    with guest(y) as g:
        fd = g('new()')
        assert g(f'[(os.write({fd}, b"abc"), os.lseek({fd}, -1, 1)) for _ in range(9)][0], os.write({fd}, data), tell({fd}), os.write({fd}, b"z")') == \
            ((3, 2), SIZE, SIZE + 18, 1)
        assert content(g) == b'ab' * 9 + DATA + b'z' and g.has_stayed()


def child(y: Yard) -> None:
    """A child that is born on the host makes such calls there, too."""
    with guest(y) as g:
        pid = g('os.fork() or os._exit((os.write(new(), data), os.kill(os.getpid(), signal.SIGSTOP))[0] != len(data))')
        assert g(f'os.WIFSTOPPED(os.waitpid({pid}, os.WUNTRACED)[1])') and content(g) == DATA
        assert y.helpers(pid)[1] and not y.ended.get(pid), y.ended.get(pid)
        assert g(f'os.kill({pid}, signal.SIGCONT), os.waitpid({pid}, 0)[1]') == (None, 0)


def opened_at_home(y: Yard) -> None:
    """Home has to look whether another process shares the position, and gives up if it gets no processor."""
    def stays() -> bool:
        with guest(y, 'home') as g:
            fd = g('new()')
            g.move('h1')
            assert g(f'os.write({fd}, data)') == SIZE and content(g) == DATA
            return g.has_stayed()
    promises.wait_until('it stays', stays, 60)


def threads(y: Yard) -> None:
    """No write lands in another one."""
    with guest(y) as g:
        fd = g('new()')
        g(f'in_threads(*[lambda: os.write({fd}, data)] * 3, lambda: [os.write({fd}, b"x" * 99) for _ in range(3000)])')
        others = content(g).split(DATA)
        assert len(others) == 4 and b''.join(others) == b'x' * 99 * 3000 and g.has_stayed(), list(map(len, others))
        fd = g('new("g")')
        assert g(f'threading.Thread(target=os.write, args=({fd}, data)).start() or write_behind({fd})'), 'there is a hole'


def disturbed(y: Yard) -> None:
    """What another thread does to the file during a long call takes effect behind that call."""
    whole = DATA * 3
    with guest(y) as g:
        for act, wanted in (
                (f'[os.write(log, b"x") for _ in range(50)], os.pwrite(fd, b"last", {3 * SIZE - 4})', whole[:-4] + b'lastEND'),
                ('os.lseek(fd, 0, os.SEEK_END)', whole + b'END'),
                ('os.lseek(copy, 0, os.SEEK_END)', whole + b'END'),
                ('os.ftruncate(fd, 8)', whole[:8].ljust(3 * SIZE, b'\0') + b'END'),
                ('fcntl.fcntl(copy, fcntl.F_SETFL, os.O_APPEND), os.pwrite(fd, b"+", 0)', whole + b'+END')):
            g(f'meanwhile(lambda fd, copy, log: ({act}))')
            assert content(g) == wanted, act
        assert g('between_writers()') < 50
        assert g('read_meanwhile()') and g.has_stayed()


def streams(y: Yard) -> None:
    """A pipe or a socket never has that much to give."""
    with guest(y) as g:
        g('os.write(new(), data)')
        g('globals().update(child=cat(subprocess.PIPE), ends=socket.socketpair())')
        assert g('drain(child.stdout.raw.readinto) == data, child.wait()') == (True, 0)
        assert g('globals().update(child=cat(ends[1])), ends[1].close(), drain(ends[0].recv_into) == data, child.wait()')[2:] == (True, 0)
        assert g.has_stayed()


def refused(y: Yard) -> None:
    """The process makes these at home: (what prepares it, the call)"""
    for first, call in (
            ('new(flags=os.O_APPEND)', 'os.write(fd, b"a"), os.pwrite(fd, data, 0), tell(fd)'),
            ('[fd := new(), globals().update(child=subprocess.Popen(["cat"], stdin=-1, stdout=fd))][0]', 'os.write(fd, data), child.communicate(b"x")'),
            ('resource.setrlimit(resource.RLIMIT_FSIZE, (9999999, -1)) or new()', 'os.write(fd, data), tell(fd)'),
            ('new()', 'with_hole(libc.write, fd, 0)'),
            ('new()', 'with_hole(libc.write, fd, 19 << 20)'),
            ('[fd := new(), os.pwrite(fd, data, 0)][0]', 'with_hole(libc.read, fd, 19 << 20, mmap.PROT_READ)'),
            ('os.close(new()) or os.open("f", os.O_RDONLY)', 'libc.write(fd, data, len(data)), ctypes.get_errno()'),
            ('os.close(new()) or os.open("f", os.O_WRONLY)', 'with_hole(libc.read, fd, 0, 3)')):
        results = []
        for host in 'home', 'h1':
            with guest(y, 'home') as g:
                g(f'globals().update(fd={first})')
                if host != 'home':
                    g.move(host)
                results.append((g(call), content(g)))
                if host != 'home':
                    await_home(g)
        assert results[0] == results[1], (call, [(said, len(written)) for said, written in results])


def turned_off(y: Yard) -> None:
    with guest(y) as g:
        g.lend(False)
        assert g('os.write(new(), data)') == SIZE and content(g) == DATA
        await_home(g)


def in_memory(y: Yard) -> None:
    """On tmpfs, a write that fits stays on the host. One that does not fills the disk, as at home."""
    with guest(y) as g:
        os.mkdir(f'{g.dir}/m')
        subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=300M', 'tmpfs', f'{g.dir}/m'], check=True)
        g.callback(subprocess.run, ['umount', '-l', f'{g.dir}/m'], check=True)
        fd = g('new("m/f")')
        assert g(f'os.write({fd}, data)') == SIZE and content(g, 'm/f') == DATA and g.has_stayed()
        assert g(f'os.writev({fd}, [data] * 16), with_hole(libc.write, {fd}, 0, 3)') == ((300 << 20) - SIZE, (-1, errno.ENOSPC, 300 << 20))


def moved(y: Yard) -> None:
    """Signals and moves meet parts that are on their way. No call is cut short."""
    with guest(y) as g:
        g('int(signal.signal(signal.SIGUSR1, lambda *_: None))')
        g.begin('rounds()')
        for hosts in (['h2'], ['home', 'h1']) * (20 if FULL else 2):
            made = len(os.listdir(g.dir))
            promises.wait_until('two rounds', lambda: os.kill(g.p.pid, signal.SIGUSR1) or len(os.listdir(g.dir)) > made + 1, 60, y.pump)
            promises.wait_until('a write is under way', lambda: os.path.getsize(f'{g.dir}/f') % SIZE, 60)
            for host in hosts:
                g.move(host)
        open(f'{g.dir}/stop', 'w').close()
        assert g.end() == []


def longest(y: Yard) -> None:
    """Linux ends any call a page short of 2 GiB."""
    if not FULL:
        print('longest is skipped: it writes 2 GiB, and runs in ./check full')
        return
    with guest(y) as g:
        fd = g('new()')
        assert g(f'os.writev({fd}, [data] * 150), tell({fd})') == (0x7ffff000, 0x7ffff000) and g.has_stayed()
        with open(f'{g.dir}/f', 'rb') as f:
            assert all(DATA.startswith(piece) for piece in iter(lambda: f.read(SIZE), b''))


def full_group(y: Yard) -> None:
    """The job has no room for the pages of a write to tmpfs. The process makes it at home, from where it was to begin."""
    if not os.path.exists('/sys/fs/cgroup/memory/memory.oom_control'):
        return print('full-group is skipped: it needs version 1 of the memory controller')
    with contextlib.ExitStack() as stack:
        os.mkdir(group := f'/sys/fs/cgroup/memory/godwit-check-x{os.urandom(6).hex()}')
        stack.callback(os.rmdir, group)
        g = stack.enter_context(guest(y))
        os.mkdir(f'{g.dir}/m')
        subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=4G', 'tmpfs', f'{g.dir}/m'], check=True)
        stack.callback(subprocess.run, ['umount', '-l', f'{g.dir}/m'], check=True)
        fd = g('new("m/f")')
        for name, text in ('memory.limit_in_bytes', '100M'), ('memory.oom_control', '1'), ('cgroup.procs', str(g.p.pid)):
            pathlib.Path(group, name).write_text(text)
        g.begin(f'os.write({fd}, mmap.mmap(-1, 150 << 20, mmap.MAP_PRIVATE)), tell({fd}), os.fstat({fd}).st_size')
        promises.wait_until('the limit', lambda: int(pathlib.Path(group, 'memory.failcnt').read_text()), 30, y.pump)
        let_pass(y, 1)
        pathlib.Path(group, 'memory.limit_in_bytes').write_text('512M')
        written, position, size = g.end()
        assert written == position == size, (written, position, size)


CASES = {c.__name__.replace('_', '-'): c for c in (
    each_call, own_position, child, opened_at_home, threads, disturbed, streams, refused, turned_off, in_memory, full_group, moved, longest)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
