#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Files that a guest uses by its host's kernel, and temporary files that live there: it is the same file, at the same position, with
the same content as at home, whatever the process does next.

A guest does what it is asked by a FIFO, and says what came of it. Two bindfs mounts of one directory, one upon the other, stand for two
clients of NFS: the guest has entered the lower one, and its host finds the upper one by that name.
A fault point lets written files be direct on one kernel. `./check machines direct-nfs` covers NFS 3 and 4.2 with Linux 6.1 and
6.12, and `direct-smb` covers Samba.

  direct.py [CASE...]
"""
import contextlib
import fcntl
import os
import resource
import shutil
import signal
import stat
import struct
import subprocess
import sys
import time
import zlib

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

FULL = 'GODWIT_FULL' in os.environ
BIG = 100000  # bytes of a file that is direct from its open() on
NOBODY = 65534
GUEST = '''
import fcntl, mmap, os, resource, signal, socket, sys, threading, zlib
def say_of(call, *args):
    try: return call(*args)
    except OSError as e: return -e.errno
def child(what):
    pid = os.fork()
    if not pid: os._exit(what())
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
def pieces(fd, n, size=1000):
    for i in range(n): os.write(fd, b'%0*d' % (size, i))
def temporary(n, size=1000):
    fd = os.open('.', os.O_TMPFILE | os.O_RDWR, 0o600)
    pieces(fd, n, size)
    return fd
ask, say = open(os.dup2(os.open(sys.argv[1] + '/ask', os.O_RDONLY), 90)), os.dup2(os.open(sys.argv[1] + '/say', os.O_WRONLY), 91)
os.closerange(3, 90)
for line in ask:
    *steps, last = line.split(';; ')
    for step in steps: exec(step)
    os.pwritev(say, [b'%a\\n' % (eval(last),)], -1, os.RWF_HIPRI)  # never ahead, which would take turns with direct files
'''


class Guest(asked.Asked):
    """One that does what it is told: statements and an expression, with `;; ` between them."""

    def __init__(self, y, host='h1', user=None):
        super().__init__(y, ['/usr/bin/python3', '-IS', '-c', GUEST], host, user=user)

    def write(self, name, content):
        with open(f'{self.dir}/{name}', 'wb') as f:
            f.write(content)

    def read(self, name):
        with open(f'{self.dir}/{name}', 'rb') as f:
            return f.read()

    def on_host(self, fd):
        """What the guest has at that descriptor on its host, if that is a file."""
        with contextlib.suppress(FileNotFoundError):
            link = f'/proc/{promises.guest_of(self.y, self.p.pid)}/fd/{fd}'
            return os.readlink(link) if stat.S_ISREG(os.stat(link).st_mode) and os.readlink(link).startswith('/') else None
        return None

    def mount(self, *argv):
        subprocess.run(argv, check=True)
        self.callback(subprocess.run, ['umount', '-l', argv[-1]], check=True)


def lines(n):
    return b''.join(b'%07d\n' % i for i in range(n))


def pieces(n, size=1000):
    return b''.join(b'%0*d' % (size, i) for i in range(n))


def same(got, want, what=''):
    assert got == want, f'{what}: {got!r:.200} instead of {want!r:.200}'


def native(y):
    """Reads, writes and seeks do not reach the agent; the first descriptor of a program, and the twentieth, are direct as well."""
    with Guest(y) as g:
        g.write('f', lines(20000))
        fds = g('[os.open("f", os.O_RDONLY) for _ in range(20)]')
        assert all(g.on_host(fd) == f'{g.dir}/f' for fd in fds), [g.on_host(fd) for fd in fds]
        same(g(f'[os.read(fd, 8) for fd in {fds}]'), [b'0000000\n'] * 20)
        same(g('os.dup2(3, 0), [os.read(fd, 8) for fd in (0, 3, 0, 3, 0)][4]'), (0, b'0000005\n'))
        assert fds[0] == 3 and g.on_host(0) and g.on_host(3), 'it is not direct at both descriptors'
        g('out = os.open("out", os.O_RDWR | os.O_CREAT);; 0')
        before = g.waits()
        same(g('sum(os.write(out, os.read(3, 8)) + os.isatty(3) + len(os.pread(out, 1, 0)) + 0 * os.lseek(3, 0, 1) for _ in range(5000))'), 45000)
        assert g.waits() - before < 500, f'it has waited {g.waits() - before} times'
        same(g.read('out'), lines(5006)[48:])
        before = g.made_at_home()
        waits = g.waits()
        same(g('{say_of(fcntl.ioctl, 3, 0x802c542a, bytes(64)) for _ in range(2000)}'), {-25})  # TCGETS2
        assert g.waits() - waits < 500, f'it has waited {g.waits() - waits} times'
        same((g.made_at_home() - before)['ioctl'], 0, 'trips for isatty() of a new C library')
        same(g('say_of(os.write, 3, b"x"), say_of(os.lseek, 3, -1, 0), os.close(out), say_of(os.write, out, b"x"), say_of(os.isatty, out)'), (-9, -22, None, -9, False))
        same(g('fcntl.fcntl(3, fcntl.F_GETFL) & 0o3003, fcntl.fcntl(3, fcntl.F_SETFL, os.O_APPEND), fcntl.fcntl(3, fcntl.F_GETFL) & 0o3003'), (0, 0, os.O_APPEND))
        assert g.has_stayed()


def ends(y):
    """A read that reaches the end of the file has its short count, and the file stays on the host."""
    with Guest(y) as g:
        g.write('f', lines(20000))
        g('fd = os.open("f", os.O_RDONLY);; two = bytearray(5), bytearray(9);; 0')
        for read in 'len(os.read(fd, 14))', 'os.readv(fd, two)':
            same(g(f'{{(os.lseek(fd, -8, 2), {read}, {read}, os.pread(fd, 99, 159992)) for _ in range(50)}}'), {(159992, 8, 0, b'0019999\n')})
        g.write('g', b'x' * 4096 * 40)
        same(g('whole = os.open("g", os.O_RDONLY);; {len(os.pread(whole, 9999, 4096 * 39)) for _ in range(50)}'), {4096})
        assert g.on_host(g('fd')) and g.on_host(g('whole')) and g.made_at_home()['pread64'] == 0


def own_vector(y: Yard) -> None:
    """A readv() that fills its own vector is made once, although the vector then asks for more than it has read."""
    with Guest(y) as g:
        g.write('f', struct.pack('4Q', 8, 1 << 20, 8, 1 << 20) * 5000)
        g('import ctypes;; libc, v = ctypes.CDLL(None), (ctypes.c_uint64 * 4)();; at = ctypes.addressof(v);; 0')
        g('def fill(): v[:] = at, 16, at + 16, 16; return libc.readv(fd, v, 2), tuple(v);; 0')
        for _ in range(10):
            assert g.on_host(g('fd = os.open("f", os.O_RDONLY);; fd'))
            same(g('libc.readv(fd, None, 2), os.close(fd)'), (-1, None))
            assert g.on_host(g('fd = os.open("f", os.O_RDONLY);; fd'))
            same(g('{fill() for _ in range(50)}, os.lseek(fd, 0, 1), os.close(fd)'), ({(32, (8, 1 << 20, 8, 1 << 20))}, 1600, None))
        assert g.has_stayed()


def nothing_else(y):
    """A guest has no descriptor of its agent that it could read or write."""
    with Guest(y, 'home') as g:
        for host in ('h1', 'h2') * 4:
            g.move(host)
            fds = f'/proc/{promises.guest_of(y, g.p.pid)}/fd'
            same([os.readlink(f'{fds}/{fd}') for fd in os.listdir(fds) if int(fd) < 1022], ['anon_inode:seccomp notify'])


def positions(y):
    """Children, copies of the descriptor, calls that home makes and moves all find the position that the host has."""
    with Guest(y) as g:
        g.write('f', lines(20000))
        g('null = os.open("/dev/null", os.O_WRONLY);; 0')
        for other in 'child(lambda: len(os.read(fd, 8)))', 'os.sendfile(null, fd, None, 8)', 'len(os.read(os.dup(fd), 8))', 'h2', 'home':
            assert g.on_host(g('fd = os.open("f", os.O_RDONLY);; [os.read(fd, 8) for _ in range(5)];; fd')), f'it is not direct before {other}'
            if '(' in other:
                same(g(other), 8, other)
            else:
                g('os.read(fd, 8)')
                g.move(other)
            same(g('[os.read(fd, 8) for _ in range(5)]'), [b'%07d\n' % i for i in range(6, 11)], other)


def shared(y):
    """A descriptor that another process has, too, is not direct."""
    with Guest(y) as g:
        g.write('f', lines(20000))
        fd = g('fd = os.open("f", os.O_RDONLY);; a, b = os.pipe();; c, d = os.pipe();; '
               'os.fork() or (os.close(b), [os.write(d, os.read(fd, 8)) for _ in iter(lambda: os.read(a, 1), b"")], os._exit(0));; fd')
        same(g('b"".join(os.read(fd, 8) + (os.write(b, b"x") and os.read(c, 8)) for _ in range(40))'), lines(80))
        assert not g.on_host(fd)
        g('os.close(b);; os.wait()')


def threads(y):
    """Threads read by one position while another has home take the file again and again: each line is read once."""
    with Guest(y) as g:
        g.write('f', lines(60000))
        got = g('fd = os.open("f", os.O_RDONLY);; got = [];; '
                'ts = [threading.Thread(target=lambda: got.extend(iter(lambda: os.read(fd, 8), b""))) for _ in range(3)];; [t.start() for t in ts];; '
                'while any(t.is_alive() for t in ts): fcntl.fcntl(fd, fcntl.F_SETFL, 0); ts[0].join(0.003);; zlib.crc32(b"".join(sorted(got))), len(got)')
        same(got, (zlib.crc32(lines(60000)), 60000))


def storm(y):
    """It copies a file line by line while signals come and it is moved."""
    with Guest(y) as g:
        g.write('f', lines(20000))
        g.begin('fd = os.open("f", os.O_RDONLY);; out = os.open("out", os.O_WRONLY | os.O_CREAT);; tmp = temporary(0);; n = [];; '
                'signal.signal(signal.SIGALRM, lambda *_: 0);; signal.signal(signal.SIGUSR1, lambda *_: n.append(1));; signal.setitimer(0, 0.003, 0.003);; '
                'os.mkdir("begun");; rounds = [];; '
                'while not n: [os.lseek(x, 0, 0) for x in (fd, out, tmp)]; [os.write(x, l) for l in iter(lambda: os.read(fd, 80), b"") for x in (out, tmp)]; '
                'rounds.append({os.pread(fd, 200000, 0), os.pread(tmp, 200000, 0), open("out", "rb").read()}.__len__());; signal.setitimer(0, 0);; set(rounds)')
        promises.wait_until('it has begun', lambda: os.path.exists(f'{g.dir}/begun'), 30, y.pump)
        moves = 0
        for host in ('h2', 'h1', 'home', 'h1', 'h3') * (20 if FULL else 2):
            y.pump(0.05)
            moves += y.move(g.p.pid, host)[0] == 0  # a signal may bring it home instead
        assert moves >= 5, f'{moves} moves'
        os.kill(g.p.pid, signal.SIGUSR1)
        same(g.end(), {1})


def replaced(y):
    """What the host finds by the file's name is another file: it reads its own."""
    with Guest(y, 'home') as g:
        g.write('f', b'a' * BIG)
        os.mkdir(f'{g.dir}/d')
        g.write('d/f', b'a' * BIG)
        g('os.chdir("d")')
        os.mkdir(f'{g.dir}/other')
        g.write('other/f', b'b' * BIG)
        g.mount('mount', '--bind', f'{g.dir}/other', f'{g.dir}/d')
        g.move('h1')
        fd = g('fd = os.open("f", os.O_RDONLY);; fd')
        same(g('{os.read(fd, 1) for _ in range(20)}'), {b'a'})
        assert not g.on_host(fd)


def openers() -> list[int]:
    return [pid for pid, name in promises.parts_of_test().items() if name == 'godwit-opener']


def slow_opener(y: Yard) -> None:
    """An open on the host does not return. The guest goes on by way of home, and gets direct files again later."""
    with Guest(y) as g:
        g.write('f', b'a' * BIG)
        assert g.on_host(g('fd = os.open("f", os.O_RDONLY);; fd'))
        promises.wait_until('the openers of other cases have ended', lambda: len(openers()) == 1, 30, y.pump)
        opener, = openers()
        os.kill(opener, signal.SIGSTOP)
        g.callback(os.kill, opener, signal.SIGKILL)
        again = 'os.close(fd);; fd = os.open("f", os.O_RDONLY);; fd'
        assert not g.on_host(g(again))
        same(g('os.read(fd, 1)'), b'a')
        promises.wait_until('it is direct again', lambda: g.on_host(g(again)), 30, y.pump)


def rights(y):
    """The host opens only what the user may open there; and nothing where the user gets no opener."""
    with Guest(y, 'home', NOBODY) as g:
        g.write('f', b'a' * BIG)
        g.write('secret', b'b' * BIG)
        secret = g('secret = os.open("secret", os.O_RDONLY);; secret')
        os.chmod(f'{g.dir}/secret', 0o640)
        g.move('h1')
        assert g.on_host(g('os.open("f", os.O_RDONLY)'))
        same(g('{os.read(secret, 1) for _ in range(20)}'), {b'b'})
        assert not g.on_host(secret)
        y.send('openers 0')
        g.callback(y.send, 'openers 1')
        g.move('h2')
        fd = g('fd = os.open("f", os.O_RDONLY);; fd')
        same(g('{os.read(fd, 1) for _ in range(20)}'), {b'a'})
        assert not g.on_host(fd)


def turned_off(y):
    """The setting takes the files back."""
    with Guest(y) as g:
        g.write('f', lines(20000))
        fd = g('fd = os.open("f", os.O_RDONLY);; tmp = temporary(10);; os.read(fd, 8);; fd')
        assert g.on_host(fd) and g.on_host(g('tmp'))
        y.send('direct no')
        g.callback(y.send, 'direct yes')
        promises.wait_until('it is back', lambda: g('0') == 0 and not g.on_host(fd), 30, y.pump)
        same(g('os.read(fd, 8), os.pread(tmp, 20000, 0)'), (b'0000001\n', pieces(10)))


def order(y):
    """A write by the host's kernel does not overtake one that is on its way home."""
    with Guest(y) as g:
        g('a = os.open("a", os.O_WRONLY | os.O_CREAT);; r, w = os.pipe();; os.fork() or (os.close(w), os.read(r, 1), os._exit(0));; pieces(a, 10, 1);; 0')
        g('b = os.open("b", os.O_WRONLY | os.O_CREAT);; pieces(b, 10, 1)')
        shepherd = y.helpers(g.p.pid)[0]
        g.begin('os.mkdir("begun");; threading.Event().wait(0.2);; os.write(a, b"x"), os.write(b, b"x")')
        promises.wait_until('it has begun', lambda: os.path.exists(f'{g.dir}/begun'), 30, y.pump)
        y.pump(0.05)
        os.kill(shepherd, signal.SIGSTOP)  # as a slow network
        try:
            y.pump(0.4)
            b, a = (os.path.getsize(f'{g.dir}/{name}') for name in 'ba')
        finally:
            os.kill(shepherd, signal.SIGCONT)
        assert a >= b, f'the second file has {b} bytes, and the first {a}'
        g.end()
        g('os.close(w);; os.wait()')


def killed(y):
    """Nothing is written any more when a process that was killed has lost its lock."""
    with Guest(y) as g:
        fd = g('fd = os.open("f", os.O_RDWR | os.O_CREAT);; fcntl.lockf(fd, fcntl.LOCK_EX);; pieces(fd, 20, 1);; fd')
        assert g.on_host(fd)
        agent = y.helpers(g.p.pid)[1]
        g.begin('while True: os.write(fd, b"x");; 0')
        promises.wait_until('it writes', lambda: os.path.getsize(f'{g.dir}/f') > 1000, 30, y.pump)
        with open(f'{g.dir}/f', 'r+') as f:
            os.kill(agent, signal.SIGSTOP)  # as a slow network
            try:
                os.kill(g.p.pid, signal.SIGKILL)
                y.pump(0.3)
                with contextlib.suppress(BlockingIOError):
                    fcntl.lockf(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    raise AssertionError('its lock is free while it writes')
            finally:
                os.kill(agent, signal.SIGCONT)
            begun = time.monotonic()
            fcntl.lockf(f, fcntl.LOCK_EX)
            size = os.path.getsize(f'{g.dir}/f')
            same(g.p.finish(y.pump)[0], -signal.SIGKILL)
            assert time.monotonic() - begun < 10, 'its end has waited for the term'
            same(os.path.getsize(f'{g.dir}/f'), size)


def silent_home(y):
    """A guest that hears nothing of its home stops writing before home would give it up."""
    with Guest(y) as g:
        assert g.on_host(g('fd = os.open("f", os.O_RDWR | os.O_CREAT);; fd'))
        shepherd = y.helpers(g.p.pid)[0]
        g.begin('while True: os.write(fd, b"x"); sum(range(10000));; 0')
        promises.wait_until('it writes', lambda: os.path.getsize(f'{g.dir}/f') > 10, 30, y.pump)
        os.kill(shepherd, signal.SIGSTOP)
        g.callback(os.kill, shepherd, signal.SIGCONT)
        begun = time.time()
        promises.wait_until('it stands', lambda: time.time() - os.path.getmtime(f'{g.dir}/f') > 2, 30, y.pump)
        assert os.path.getmtime(f'{g.dir}/f') - begun < 12


def silent_home_awaited(y):
    """The same while its agent waits for a page, which has the argument of another thread's call."""
    with Guest(y, 'home') as g:
        g.write('mapped', b'name'.ljust(1 << 24, b'\0'))
        g('import ctypes;; libc = ctypes.CDLL(None);; libc.mmap.restype, access = ctypes.c_void_p, libc.access;; 0')
        g('fd = os.open("mapped", os.O_RDONLY);; name = ctypes.c_void_p(libc.mmap(None, 1 << 24, 1, 2, fd, 0) + (1 << 23));; os.close(fd)')
        g.move('h1')
        assert g.on_host(g('fd = os.open("f", os.O_RDWR | os.O_CREAT);; fd')), 'the file is not direct'
        g('t = threading.Timer(1, access, [ctypes.c_void_p(0), 0]);; t.start();; t.join()')  # fetches all other pages
        shepherd = y.helpers(g.p.pid)[0]
        g.begin('threading.Timer(3, access, [name, 0]).start();; while True: os.write(fd, b"x"); sum(range(10000));; 0')
        promises.wait_until('it writes', lambda: os.path.getsize(f'{g.dir}/f') > 100, 30, y.pump)
        os.kill(shepherd, signal.SIGSTOP)
        g.callback(os.kill, shepherd, signal.SIGCONT)
        begun = time.time()
        promises.wait_until('it stands', lambda: time.time() - os.path.getmtime(f'{g.dir}/f') > 2, 30, y.pump)
        assert 4 < os.path.getmtime(f'{g.dir}/f') - begun < 12, f'it has stood from {os.path.getmtime(f"{g.dir}/f") - begun:.1f} s on'


def limit(y):
    """The limit for the size of a file holds at its byte."""
    with Guest(y, 'home') as g:
        g('signal.signal(signal.SIGXFSZ, signal.SIG_IGN);; resource.setrlimit(resource.RLIMIT_FSIZE, (50500, -1))')
        g.move('h1')
        for how in 'os.open("f", os.O_WRONLY | os.O_CREAT)', 'temporary(0)':
            same(g(f'fd = {how};; say_of(pieces, fd, 100), os.fstat(fd).st_size'), (-27, 50500))


def helpers_limit(y: Yard) -> None:
    """A soft limit that the helpers inherit, as from their service, keeps no guest away."""
    old = resource.prlimit(y.p.pid, resource.RLIMIT_FSIZE, (100 << 20, -1))
    try:
        with Guest(y) as g:
            assert g.on_host(g('temporary(10)'))
    finally:
        resource.prlimit(y.p.pid, resource.RLIMIT_FSIZE, old)


def own_lease(y):
    """The host's open file neither keeps the process from a lease nor breaks one; nor does it keep a program busy that was written."""
    with Guest(y) as g:
        assert g.on_host(g('fd = os.open("f", os.O_RDWR | os.O_CREAT);; fd'))
        same(g('fcntl.fcntl(fd, fcntl.F_SETLEASE, fcntl.F_WRLCK), pieces(fd, 20), fcntl.fcntl(fd, fcntl.F_GETLEASE)'), (0, None, fcntl.F_WRLCK))
        g('fd = os.open("run", os.O_WRONLY | os.O_CREAT, 0o755);; os.write(fd, open("/bin/true", "rb").read());; os.close(fd)')
        subprocess.run([f'{g.dir}/run'], check=True)
    with Guest(y, 'home') as g:
        g('fd, plain = (os.open(name, os.O_RDWR | os.O_CREAT) for name in "fg");; fcntl.fcntl(fd, fcntl.F_SETLEASE, fcntl.F_WRLCK)')
        g.move('h1')
        promises.wait_until('a file without a lease is direct', lambda: g.on_host(g('[os.read(x, 1) for x in (fd, plain) * 20];; plain')), 30, y.pump)
        same(g('[os.read(fd, 1) for _ in range(200)];; fcntl.fcntl(fd, fcntl.F_GETLEASE)'), fcntl.F_WRLCK)


def left_behind(y):
    """A process that has moved on does not find its file busy, however long its old guest takes to end."""
    with Guest(y, 'home') as g:
        y.send('fault agent guest-image-sent:1:stall')
        try:
            g.move('h1')
        finally:
            y.send('fault agent -')
        assert g.on_host(g('fd = os.open("f", os.O_RDWR | os.O_CREAT);; fd'))
        agent = y.helpers(g.p.pid)[1]
        try:
            g.move('home')
            same(g('say_of(fcntl.fcntl, fd, fcntl.F_SETLEASE, fcntl.F_WRLCK)'), 0)
        finally:
            os.kill(agent, signal.SIGKILL)


def enter_loose_mount(g: Guest, as_nfs: bool = True) -> bool:
    """It has the file f, and the guest goes to h1. False: this machine cannot mount it."""
    if not shutil.which('bindfs') or not os.path.exists('/dev/fuse'):
        print('     loose: bindfs is not installed')
        return False
    for name in 'server', 'mount':
        os.mkdir(f'{g.dir}/{name}')
    g.write('server/f', lines(20000))
    bindfs = 'bindfs', '-o', 'attr_timeout=600,entry_timeout=600', f'{g.dir}/server', f'{g.dir}/mount'
    g.mount(*bindfs)
    g('os.chdir("mount")')
    old = b'version 2' in subprocess.run(['bindfs', '--fuse-version'], capture_output=True).stdout
    g.mount('bindfs', *['-ononempty'] * old, *bindfs[1:])
    g.y.send(f'fault shepherd shep-unwatched{",shep-fuse" * as_nfs}')
    g.callback(g.y.send, 'fault shepherd shep-unwatched')
    g.move('h1')
    return True


def loose(y):
    """On NFS and the like a file is direct only by the setting; and the process sees what it has written, wherever it asks."""
    with Guest(y, 'home') as g:
        if not enter_loose_mount(g):
            return
        assert not g.on_host(g('fd = os.open("f", os.O_RDONLY);; fd')), 'it is direct without the setting'
        y.send(f'direct /elsewhere {g.dir}/mount')
        g.callback(y.send, 'direct yes')
        y.helpers(g.p.pid)

        def is_direct(how):
            fd = g(f'os.close(fd);; fd = {how};; [os.pread(fd, 1, 0) for _ in range(40)];; fd')
            return g.on_host(fd)
        promises.wait_until('it is direct', lambda: is_direct('os.open("f", os.O_RDWR)'), 30, y.pump)
        assert os.stat(f'{g.dir}/mount').st_dev != g('os.stat(".").st_dev')
        assert is_direct('os.open("f", os.O_RDWR)')
        same(g('os.fstat(fd).st_dev'), g('os.stat(".").st_dev'), 'device')
        assert is_direct('os.open("f", os.O_RDWR)')
        same(g('os.pwrite(fd, b"new", 160000), os.stat("f").st_size'), (3, 160003))
        assert not is_direct('os.open("f", os.O_RDWR | os.O_APPEND)'), 'appends'
        assert not is_direct('os.open("f", os.O_RDWR);; fcntl.lockf(fd, fcntl.LOCK_EX)'), 'locked'
        assert not is_direct('os.open("f", os.O_RDWR);; twice = os.open("f", os.O_RDONLY)'), 'opened twice'
        g('os.close(twice);; os.close(fd);; os.chdir("/")')


def loose_input(y: Yard) -> None:
    """A file that is only read there stays direct while writes to home's disk are ahead. One that is written does not."""
    with Guest(y, 'home') as g:
        if not enter_loose_mount(g):
            return
        y.send(f'direct {g.dir}/mount')
        g.callback(y.send, 'direct yes')
        promises.wait_until('it is direct', lambda: g.on_host(g('fd = os.open("f", os.O_RDONLY);; fd')) or g('os.close(fd)'), 30, y.pump)
        os.mkdir(f'{g.dir}/local')
        g.mount('mount', '-t', 'tmpfs', '-o', 'size=512M', 'tmpfs', f'{g.dir}/local')  # a host writes no file of tmpfs itself
        g(f'os.close(fd);; out = os.open("{g.dir}/local/copy", os.O_WRONLY | os.O_CREAT);; pieces(out, 5, 1);; 0')
        before = g.made_at_home()
        same(g('fd = os.open("f", os.O_RDONLY);; sum(os.write(out, os.read(fd, 8)) for _ in range(20000))'), 160000)
        more = g.made_at_home() - before
        assert g.on_host(g('fd')) and more['read'] + more['write'] < 50, more
        same(g.read('local/copy'), b'01234' + lines(20000))
        assert not g.on_host(g('os.close(fd);; fd = os.open("f", os.O_RDWR);; fd')), 'it could overtake a write'
        g('os.close(fd);; os.chdir("/")')


def loose_received(y: Yard) -> None:
    """By a descriptor that it receives, it reads what it has written by its own."""
    with Guest(y, 'home') as g:
        if not enter_loose_mount(g):
            return
        y.send(f'direct {g.dir}/mount')
        g.callback(y.send, 'direct yes')
        g('a, b = socket.socketpair();; child(lambda: socket.send_fds(a, [b"x"], [os.open("f", os.O_RDONLY)]) - 1)')
        g('fd = os.open("f", os.O_RDWR);; 0')
        promises.wait_until('it is direct', lambda: g.on_host(g('os.pread(fd, 1, 0);; fd')), 30, y.pump)
        same(g('two = socket.recv_fds(b, 1, 1)[1][0];; os.pread(two, 7, 0), os.pwrite(fd, b"written", 0), os.pread(two, 7, 0)'), (b'0000000', 7, b'written'))


def set_id(y: Yard) -> None:
    """Root's writes keep the bits that it has set."""
    with Guest(y) as g:
        for name, chmod in ('f', 'os.fchmod(fd, 0o4755)'), ('g', 'os.chmod("g", 0o4755)'):
            assert g.on_host(g(f'fd = os.open("{name}", os.O_RDWR | os.O_CREAT);; pieces(fd, 20);; fd'))
            same(g(f'{chmod};; pieces(fd, 20);; os.fstat(fd).st_mode & 0o7777'), 0o4755, chmod)


def owned(y: Yard) -> None:
    """Whoever opens a temporary file sends its owner no signal."""
    with Guest(y) as g:
        for how in 'fcntl.F_SETOWN, os.getpid()', 'fcntl.F_SETSIG, 37':
            fd = g(f'fd = temporary(0);; fcntl.fcntl(fd, {how});; pieces(fd, 300);; os.getsid(0);; fd')
            with open(f'/proc/{g.p.pid}/fd/{fd}', 'rb') as f:
                same(f.read(), pieces(300), how)
        assert g.has_stayed()


def fuse_written(y: Yard) -> None:
    """A file of FUSE is direct only for reading. Home's sshfs would go on telling the old size of one that the host has written."""
    with Guest(y, 'home') as g:
        if not enter_loose_mount(g, as_nfs=False):
            return
        y.send(f'direct {g.dir}/mount')
        g.callback(y.send, 'direct yes')
        promises.wait_until('it is direct', lambda: g.on_host(g('fd = os.open("f", os.O_RDONLY);; fd')) or g('os.close(fd)'), 30, y.pump)
        assert not g.on_host(g('os.close(fd);; fd = os.open("f", os.O_RDWR);; [os.pread(fd, 1, 0) for _ in range(40)];; fd'))
        g('os.close(fd);; os.chdir("/")')


def temporary(y):
    """It lives on the host, moves with the process, and is whole for whoever gets it."""
    want = pieces(300)
    with Guest(y) as g:
        def away(how='temporary(300)'):
            fd = g(f'fd = {how};; fd')
            assert (g.on_host(fd) or '').startswith('/var/tmp/#'), f'it is at {g.on_host(fd)}'
            return fd
        fd = away()
        assert os.stat(f'/proc/{g.p.pid}/fd/{fd}').st_size < 10000, 'home has it'
        same(g('os.fstat(fd)[:7]'), os.stat(f'/proc/{g.p.pid}/fd/{fd}')[:6] + (len(want),))
        g.move('h2')
        same(g('b"".join(os.pread(fd, 1000, 1000 * i) for i in range(300)), os.lseek(fd, 0, 1)'), (want, len(want)))
        assert g.on_host(fd), 'it has not moved along'
        same(g('os.close(fd), say_of(os.read, fd, 1), os.dup(0)'), (None, -9, fd))
        fd = away()
        with open(f'/proc/{g.p.pid}/fd/{fd}', 'rb') as f:
            same(f.read(), want, 'by /proc')
        crc = zlib.crc32(want)
        for what, how in {
            'fork': f'{crc} + child(lambda: zlib.crc32(os.pread(fd, 400000, 0)) != {crc} or os.lseek(fd, 0, 1) != 300000)',
            'sendmsg': 'a, b = socket.socketpair();; socket.send_fds(a, [b"x"], [fd]);; os.close(fd);; zlib.crc32(os.pread(socket.recv_fds(b, 1, 1)[1][0], 400000, 0))',
            'mmap': 'zlib.crc32(mmap.mmap(fd, 0, mmap.MAP_PRIVATE | mmap.MAP_DENYWRITE, mmap.PROT_READ))',  # else it would go home
            'link': 'os.link(f"/proc/self/fd/{fd}", "named", src_dir_fd=os.open(".", 0));; zlib.crc32(open("named", "rb").read())',
            'its own open': 'zlib.crc32(open(f"/dev/fd/{fd}", "rb").read())',
        }.items():
            away()
            same(g(how), crc, what)
        away()
        g.begin('os.pwrite(fd, b"end", 1 << 24);; os.lseek(fd, 1000, 0);; os.dup2(fd, 0);; pieces(0, 0);; [os.pread(0, 1, 0) for _ in range(600)];; '
                'os.dup2(os.open("out", os.O_WRONLY | os.O_CREAT), 1);; os.execv("/bin/cat", ["cat"]);; 0')
        same(g.p.finish(y.pump)[0], 0)
        same(g.read('out'), want[1000:].ljust((1 << 24) - 1000, b'\0') + b'end', 'exec')


def other_clock(y: Yard) -> None:
    """A temporary file gets its times from home's clock, however wrong the host's is."""
    hour = 3600 * 10 ** 9
    with contextlib.ExitStack() as stack:
        with open(os.environ['GODWIT_LIE'], 'xb') as lie:
            stack.callback(os.unlink, lie.name)
            lie.write(hour.to_bytes(8, 'little'))
        y.send(f'preload shepherd {promises.yard.BUILD}/tests/lib/clock-lies.so')
        stack.callback(y.send, 'preload shepherd -')
        g = stack.enter_context(Guest(y))
        assert g.on_host(g('import time;; fd = temporary(300);; fd'))
        for _ in range(20):
            before, stamp, again, after = g('(time.time_ns(), os.write(fd, b"x"))[0], os.fstat(fd).st_mtime_ns, os.fstat(fd).st_ctime_ns, time.time_ns()')
            assert before - 10 ** 8 < stamp == again <= after and before > time.time_ns() + hour / 2, (before, stamp, again, after)
        same(g('os.fsync(fd), os.fstat(fd).st_mtime_ns'), (None, stamp))


def reserved(y: Yard) -> None:
    """A temporary file that comes home keeps the room that is reserved for it."""
    with Guest(y) as g:
        fd = g('import ctypes;; fd = temporary(300);; ctypes.CDLL(None).fallocate(fd, 1, ctypes.c_long(0), ctypes.c_long(1 << 20));; fd')
        promises.wait_until('it is on the host', lambda: g('[os.pread(fd, 1, 0) for _ in range(2000)] and 1') and g.on_host(fd), 60)
        g.move('home')
        assert g('os.fstat(fd).st_blocks') >= 2048


def unlinked(y):
    """One that has lost its name is temporary, unless somebody has opened it before."""
    with Guest(y, 'home') as g:
        os.mkdir(f'{g.dir}/d')
        g('os.chdir("d")')
        lower = os.open(f'{g.dir}/d', os.O_RDONLY)
        g.callback(os.close, lower)
        g.mount('mount', '-t', 'tmpfs', 'none', f'{g.dir}/d')  # so that the host does not find it by its name
        g.move('h1')
        fd = g('fd = os.open("f", os.O_RDWR | os.O_CREAT);; os.unlink("f");; pieces(fd, 10);; fd')
        assert (g.on_host(fd) or '').startswith('/var/tmp/#')
        g('fd = os.open("f", os.O_RDWR | os.O_CREAT);; 0')
        other = os.open('f', os.O_RDONLY, dir_fd=lower)
        g.callback(os.close, other)
        g('os.unlink("f");; pieces(fd, 10)')
        same(os.read(other, 20000), pieces(10))


def full_disk(y):
    """Home's disk has filled up while a temporary file was away: the process has all of it."""
    with Guest(y, 'home') as g:
        os.mkdir(f'{g.dir}/disk')
        with open(f'{g.dir}/image', 'wb') as f:
            f.truncate(900 << 20)
        subprocess.run(['mkfs.ext4', '-q', '-F', '-m0', '-N64', '-O', '^has_journal', f'{g.dir}/image'], check=True)
        g.mount('mount', '-o', 'loop', f'{g.dir}/image', f'{g.dir}/disk')
        g('os.chdir("disk")')
        g.move('h1')
        fds = g('fds = temporary(30, 100000), temporary(30, 100000);; fds')
        assert all(g.on_host(fd) for fd in fds)
        with open(f'{g.dir}/disk/filler', 'wb') as f:
            room = os.statvfs(f.fileno())
            os.posix_fallocate(f.fileno(), 0, room.f_bavail * room.f_bsize - (1 << 20))
        crc = zlib.crc32(pieces(30, 100000))
        look = 'zlib.crc32(os.pread(fds[{0}], 4000000, 0)), os.lseek(fds[{0}], 0, 1), os.get_inheritable(fds[{0}]), say_of(os.write, fds[{0}], b"x") < 0'
        same(g('fcntl.fcntl(fds[0], fcntl.F_SETFL, 0);; ' + look.format(0)), (crc, 3000000, False, True), 'away')
        g.move('home')
        same(g(look.format(1)), (crc, 3000000, False, True), 'at home')
        g('[os.close(fd) for fd in fds];; os.chdir("/")')


def synced(y):
    """A temporary file may get a name. So fsync() puts its content on home's disk."""
    with Guest(y) as g:
        fd = g('fd = temporary(200);; fd')
        assert g.on_host(fd)
        before = g.made_at_home()
        g('os.fsync(fd)')
        same((os.stat(f'/proc/{g.p.pid}/fd/{fd}').st_size, (g.made_at_home() - before)['fsync']), (200000, 1))


def no_room(y):
    """The end of a temporary file fits nowhere at home. The process never sees a part of it, and its owner learns why."""
    for how in 'move', 'call':
        with Guest(y) as g:
            assert g.on_host(g('fd = temporary(200);; fd'))
            resource.prlimit(y.helpers(g.p.pid)[0], resource.RLIMIT_FSIZE, (100000, 100000))
            if how == 'move':
                y.move(g.p.pid, 'home')
            else:
                g.begin('os.ftruncate(fd, 0)')
            told = promises.wait_until('its loss', lambda: promises.lost(y, [g.p.pid]), 30, y.pump)
            assert 'temporary files fits neither on its disk at home nor into memory: File too large' in told[0], told


def too_large(y):
    """A host does not keep a temporary file of any size."""
    with Guest(y) as g:
        fd = g('fd = temporary(10);; fd')
        assert g.on_host(fd)
        g('os.pwrite(fd, b"end", 1 << 30)')
        promises.wait_until('it is back', lambda: os.stat(f'/proc/{g.p.pid}/fd/{fd}').st_size == (1 << 30) + 3, 30, y.pump)
        same(g('os.pread(fd, 10000, 0), os.pread(fd, 9, (1 << 30) - 1)'), (pieces(10), b'\0end'))


CASES = {c.__name__.replace('_', '-'): c for c in (native, ends, own_vector, nothing_else, positions, shared, threads, storm, replaced, rights, turned_off, order, killed,
                                                   silent_home, silent_home_awaited, limit, own_lease, left_behind, loose, loose_input, loose_received,
                                                   fuse_written, set_id, owned, helpers_limit,
                                                   temporary, other_clock, reserved, unlinked, full_disk, synced, no_room, too_large, slow_opener)}
LONG = 'silent-home', 'silent-home-awaited', 'threads', 'storm', 'too-large'


def run(argv):
    os.environ['GODWIT_LIE'] = f'/tmp/godwit-lie-{os.getpid()}'  # clock-lies.c
    y = promises.start_yard()
    y.send('direct yes')
    y.send('fault shepherd shep-unwatched')  # or no written file would be direct on one kernel
    names = promises.names_of(argv) or [name for name in CASES if FULL or name not in LONG]
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in names])


promises.main(run, apart=True)
