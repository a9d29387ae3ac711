#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Files of home that are read on a host: whoever writes them, by whatever means, no byte is older than at home.

A guest does what it is asked by a FIFO, and says what came of it. In between the files change at home.

  files.py [CASE...]
"""
import contextlib
import ctypes
import errno
import fcntl
import mmap
import os
import pathlib
import random
import shutil
import signal
import socket
import struct
import sys
import time
import zlib

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises
from file_guest import FULL, anew, guest, in_place, is_leased
from yard import Yard


def instead(name, text):
    with open(f'{name}.new', 'w') as f:
        f.write(text)
    os.rename(f'{name}.new', name)


def by_memory(name, text):
    with open(name, 'r+b') as f, mmap.mmap(f.fileno(), 0) as m:
        m[:len(text)] = text.encode()


def by_other_name(name, text):
    if not os.path.exists(f'{name}.too'):
        os.link(name, f'{name}.too')
    in_place(f'{name}.too', text)
    os.unlink(f'{name}.too')


def shorter(name, text):
    with open(name, 'a') as f:
        f.write('more')
    in_place(name, text)
    os.truncate(name, len(text))


def changes(y):
    """What was written before the guest was asked is there; and an open() for writing does not wait for long."""
    with guest(y) as g:
        slowest = 0
        anew(f'{g.dir}/f', '%08d' % 0)
        for i in range(1, 400 if FULL else 60):
            for how in (in_place, anew, instead, by_memory, by_other_name, shorter):
                new = '%04d%4s' % (i, how.__name__[:4])
                begun = time.monotonic()
                how(f'{g.dir}/f', new)
                slowest = max(slowest, time.monotonic() - begun)
                got = g('text("f")')
                assert got == new, f'{how.__name__}: it reads {got} instead of {new}'
                if how is instead:
                    g('globals().update(fd=os.open("f", os.O_RDONLY))')
                elif i > 1 or how not in (in_place, anew):
                    got = g('os.pread(fd, 100, 0).decode(), os.lseek(fd, 0, 0), os.read(fd, 100).decode()')
                    assert got == (new, 0, new), f'{how.__name__}: by the same descriptor it reads {got} instead of {new}'
        assert slowest < 5, f'a writer waited for {slowest:.1f} s'


def two_flags(y):
    """Each of two guests writes its own file and then reads the other's: one of them at least sees the other's news."""
    with guest(y) as a, guest(y, 'h2') as b:
        sides = (a, b), (b, a)
        for me, _ in sides:
            anew(f'{me.dir}/flag', '00000')
        for i in range(1, 10001 if FULL else 301):
            for me, other in sides:
                me(f'globals().update(fd=os.open("{other.dir}/flag", os.O_RDONLY))')
            for me, other in sides:
                read = f'text("{other.dir}/flag")' if i % 2 else 'os.pread(fd, 9, 0).decode()'
                me.begin(f'(put("flag", "{i:05}"), {read}, os.close(fd))[1]')
            seen = a.end(), b.end()
            assert f'{i:05}' in seen, f'round {i}: they see {seen}'


def own_writes(y):
    """It reads a file and writes it by a second descriptor."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'a' * 100000)
        assert g('globals().update(fd=os.open("f", os.O_RDONLY)) or os.read(fd, 3)') == b'aaa'
        for i in range(20):
            begun = time.monotonic()
            got = g(f'[os.pwrite(w, b"{i:03}", 50000) for w in [os.open("f", os.O_RDWR)] if not os.lseek(fd, 50000, 0) * 0] and os.read(fd, 3)')
            assert got == b'%03d' % i, f'round {i}: {got}'
            assert time.monotonic() - begun < 5, 'it waits for itself'


def positions(y):
    """A file that several processes read by one descriptor, of which some are away."""
    with guest(y) as g:
        anew(f'{g.dir}/f', ''.join(f'{i:07}\n' for i in range(4000)))
        assert g('globals().update(fd=os.open("f", os.O_RDONLY)) or os.read(fd, 8)') == b'0000000\n'
        at = 1
        for i in range(6):
            got = g('subprocess.run(["head", "-c16"], stdin=fd, stdout=subprocess.PIPE).stdout')
            assert got == b'%07d\n%07d\n' % (at, at + 1), f'the child reads {got} at line {at}'
            got = g('[os.read(fd, 8) for _ in range(5)]')
            assert got == [b'%07d\n' % (at + 2 + k) for k in range(5)], f'it reads {got} at line {at + 2}'
            at += 7
            if i % 2:
                g.move(('home', 'h2')[i // 2 % 2])
        g.move('h1')
        g('[os.read(fd, 8) for _ in range(5)]')
        assert g('[os.dup2(fd, 40), os.lseek(40, 80, 0), os.read(fd, 8), os.read(40, 8)][2:]') == [b'0000010\n', b'0000011\n']


def beside_child(y: Yard) -> None:
    """It and its child take turns at one position, each for long enough that home would lend the file."""
    with guest(y) as g:
        anew(f'{g.dir}/f', ''.join(f'{i:07}\n' for i in range(20000)))
        g('globals().update(fd=os.open("f", os.O_RDONLY), take=lambda n: [int(os.read(fd, 8)) for _ in range(n)])')
        reader = 'import os\nwhile os.read(0, 1): print([int(os.read(int(os.sys.argv[1]), 8)) for _ in range(300)], flush=True)'
        g(f'globals().update(child=subprocess.Popen([sys.executable, "-IS", "-c", {reader!r}, str(fd)], 0, None, -1, -1, pass_fds=[fd]))')
        child = g('child.pid')
        for at in range(0, 12000, 600):
            if at == 6000:
                promises.wait_until('the child moves', lambda: y.move(child, 'h2')[0] == 0, 60, y.pump)
            got = g('take(300) + eval(child.stdin.write(b"x") and child.stdout.readline())')
            assert got == list(range(at, at + 600)), f'from line {at} they read {got[::100]}'
        assert g('child.stdin.close() or child.wait()') == 0


def last_offset(y: Yard) -> None:
    with guest(y) as g:
        anew(f'{g.dir}/f', 'text' * 100)
        assert g('{error_of(os.pread, fd, 100, 2 ** 63 - 6) for fd in [os.open("f", os.O_RDONLY)] for _ in range(9)}') == {errno.EINVAL}


def by_a_copy(y: Yard) -> None:
    """Reads by a copy of a descriptor take few trips, and both have one position, also for two threads."""
    with guest(y) as g:
        anew(f'{g.dir}/f', ''.join(f'{i:07}\n' for i in range(200000)))
        g('globals().update(fd=(fd := os.open("f", os.O_RDONLY)), copy=os.dup(fd), take=lambda by, n: [int(os.read(by, 8)) for _ in range(n)])')

        def lend() -> None:
            def is_lent() -> bool:
                before = g.made_at_home()
                g('take(copy, 1000)')
                return (g.made_at_home() - before)['read'] < 100
            g('os.lseek(fd, 0, 0)')
            promises.wait_until('the loan', is_lent, 30, y.pump)

        for then in 'take(fd, 1)[0]', 'os.lseek(fd, 0, 1) // 8', 'take(third := os.dup(fd), 1)[0] + (os.close(third) or 0)':
            lend()
            last, got = g(f'take(copy, 50)[-1], {then}')
            assert got == last + 1, f'{then} is {got} behind line {last}'
        lend()
        assert g('take(copy, 50) and os.lseek(fd, 80, 0), take(copy, 2)') == (80, [10, 11])
        lend()
        got = g('sum(__import__("concurrent.futures").futures.ThreadPoolExecutor().map(take, (copy, fd), (5000, 100)), [])')
        assert sorted(got) == list(range(min(got), min(got) + 5100)), 'lines are missing, or were read twice'
        lend()
        last, _, got = g('take(copy, 50)[-1], os.close(copy), take(fd, 1)[0]')
        assert got == last + 1


def trips(y):
    """Reading takes few calls at home: of a small file none but those that open and close it."""
    with guest(y) as g:
        anew(f'{g.dir}/small', 'text')
        anew(f'{g.dir}/big', '0123456' * 1000000)
        assert g('[text("small") for _ in range(50)]') == ['text'] * 50
        assert g('sum(len(os.read(fd, 1000)) for fd in [os.open("big", os.O_RDONLY)] for _ in range(7001))') == 7000000
        made = g.made_at_home()
        # One read for each line that it is told.
        assert made['openat'] >= 51 and made['read'] < 60, made

        def stats_at_home() -> int:
            before = g.made_at_home()
            g('[text("small") for _ in range(50)]')
            more = g.made_at_home() - before
            return more['fstat'] + more['newfstatat']
        # The host answers them only for 10 ms after the open, so the guest needs a processor at once.
        promises.wait_until('few fstat() go home', lambda: all(stats_at_home() < 60 for _ in range(3)), 30, y.pump)


def between_children(y: Yard) -> None:
    """Files that each fork takes back are lent again just as quickly, as long as the guest gains by that."""
    with guest(y) as g:
        content = random.randbytes(40 * 300 * 50).hex()
        anew(f'{g.dir}/f', content)
        g('globals().update(fd=os.open("f", os.O_RDONLY), out=os.open("copy", os.O_WRONLY | os.O_CREAT))')
        g('[(os.waitpid(os.fork() or os._exit(0), 0), [os.write(out, os.read(fd, 100)) for _ in range(300)]) for _ in range(40)] and 0')
        made = g.made_at_home()
        assert made['write'] < 1000 and made['read'] < 6000, made
        with open(f'{g.dir}/copy') as f:
            assert f.read() == content


def large_preads(y: Yard) -> None:
    """A pread() that no trip could carry keeps the guest on its host, also while another thread makes one."""
    with guest(y) as g:
        data = random.randbytes(40 << 20)
        with open(f'{g.dir}/f', 'wb') as f:
            f.write(data)
        g('globals().update(fd=os.open("f", os.O_RDONLY), got={})')
        g('globals().update(ts=[threading.Thread(target=lambda at=at: got.update({at: zlib.crc32(os.pread(fd, 20 << 20, at))})) for at in (7, 9 << 20, 30 << 20)])')
        got = g('([t.start() for t in ts], [t.join() for t in ts], got)[2]')
        assert got == {at: zlib.crc32(data[at:at + (20 << 20)]) for at in (7, 9 << 20, 30 << 20)}, got
        assert g.has_stayed()


def first_bytes(y):
    """A guest that reads what it opens gets the content with the open(). One that stops reading stops getting it."""
    def read_by_shepherd(what):
        """(calls, bytes) of its pread(), with some of its signals"""
        def so_far():
            with open(f'/proc/{y.helpers(g.p.pid)[0]}/io') as f:
                io = dict(line.split(':') for line in f)
            return int(io['syscr']), int(io['rchar'])
        before = so_far()
        assert g(f'all({what} and not os.close(fd) for _ in range(200) for fd in [os.open("f", os.O_RDONLY)])')
        return [now - then for now, then in zip(so_far(), before)]
    with guest(y) as g:
        text = random.randbytes(30000).hex()
        anew(f'{g.dir}/f', text)
        os.utime(f'{g.dir}/f', (time.time() + 9, 1e9))  # no read is made for the access time
        unread, _ = read_by_shepherd('True')
        calls, _ = read_by_shepherd(f'zlib.crc32(b"".join(os.read(fd, 4000) for _ in range(15))) == {zlib.crc32(text.encode())}')
        assert calls - unread < 300, f'{calls - unread} pieces for 200 files'
        _, sent = read_by_shepherd('True')
        assert sent < 40 * len(text), f'{sent} bytes that it does not read'


def windows(y):
    """Small calls in a row do not even reach the agent, and nothing of how that is done shows or comes home."""
    with guest(y) as g:
        code = g('code()')
        anew(f'{g.dir}/f', 'a' * 200000)
        g('globals().update(fd=os.open("f", os.O_RDONLY), out=os.open("out", os.O_WRONLY | os.O_CREAT))')
        before = g.waits()
        assert g('sum(os.write(out, os.read(fd, 2)) for _ in range(50000))') == 100000
        assert os.path.getsize(f'{g.dir}/out') == 100000
        assert g.waits() - before < 5000, f'it has waited {g.waits() - before} times'
        in_place(f'{g.dir}/f', 'b' * 200000)
        assert g('os.read(fd, 2), os.lseek(fd, 0, 1)') == (b'bb', 100002)
        assert not g('"1fff00000000" in text("/proc/self/maps") + text("/proc/self/smaps")')
        assert g.has_stayed()
        g.move('home')
        assert g('code()') == code
        g.move('h2')
        g.begin('[os.write(out, b"x") for _ in range(1000)] and all(iter(lambda: 1, 0))')
        promises.wait_until('what it wrote last, without another call', lambda: os.path.getsize(f'{g.dir}/out') == 101000, 30, y.pump)


def footprint(y):
    """The content that the host keeps for a guest does not count as its memory, but what it has besides does."""
    with guest(y) as g:
        def grown():
            """By how many MiB: the peaks of addresses and of pages, its pages now, and the same from other sources."""
            status = dict(line.split()[:2] for line in g('text("/proc/self/status")').splitlines() if line.endswith('kB'))
            kib = [int(status[f'{name}:']) for name in ('VmPeak', 'VmHWM', 'VmRSS', 'RssShmem')]
            kib += g('[__import__("resource").getrusage(0).ru_maxrss, 4 * int(text("/proc/self/statm").split()[1])]')
            first.extend([] if first else kib)
            return [(now - then) >> 10 for now, then in zip(kib, first)]
        first = []
        for i in range(12):
            anew(f'{g.dir}/{i}', 'a' * (3 << 20))
        grown()
        g('globals().update(fds=[os.open(str(i), os.O_RDONLY) for i in range(12)])')
        before = g.waits()
        assert g('sum(len(os.read(fd, 4096)) for _ in range(768) for fd in fds)') == 36 << 20
        assert g.waits() - before < 3000, 'it has had no windows'
        assert max(by := grown()) < 4, by
        g('len(b"x" * (40 << 20))')
        size_peak, peak, now, _, maxrss, _ = by = grown()
        if first[0] > 1 << 30:  # KiB. A guest is made of a copy of its agent, and nothing resets the kernel's peak of addresses.
            print(f'footprint: VmPeak cannot grow, as it began with the {first[0] >> 30} TiB that a sanitizer reserves in the agent')
            assert size_peak == 0, by
        else:
            assert 25 < size_peak < 45, by
        assert 25 < peak < 45 and maxrss < 45 and now < 4, by  # ru_maxrss begins with our own
        g('globals().update(kept=b"x" * (100 << 20))')
        promises.wait_until('home knows that it has grown', lambda: y.rss(g.p.pid) > 100 << 20, 30, y.pump)
        assert y.rss(g.p.pid) >> 10 < first[2] + (108 << 10), y.rss(g.p.pid)
        assert g.has_stayed()


def lines(y):
    """A shell seeks back and asks for its signal mask at each line, without the agent."""
    with guest(y) as g:
        anew(f'{g.dir}/f', ''.join(f'{i:09}\n' for i in range(300000)))
        g('globals().update(fd=os.open("f", os.O_RDONLY))')
        g('globals().update(c=ctypes.CDLL(None), m=ctypes.c_uint64(), ask_mask=lambda: c.sigprocmask(0, None, ctypes.byref(m)) or m.value)')
        before = g.waits()
        line = 'int(os.read(fd, 4096)[:9]), os.lseek(fd, i * 10 + 1000, 0), os.isatty(fd), ask_mask(), int(os.pread(fd, 9, i * 10))'
        line += ', c.ioctl(fd, ctypes.c_ulong(0x802c542a), ctypes.create_string_buffer(64))'  # TCGETS2
        assert g(f'[i for i in range(0, 300000, 100) if ({line}) != (i, i * 10 + 1000, False, 0, i, -1)]') == []
        assert g.waits() - before < 1000, f'it has waited {g.waits() - before} times'
        assert g('ask_mask(), signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGHUP]), ask_mask(), ask_mask(), ask_mask()') == (0, set(), 1, 1, 1)


def ring(y):
    """Reads of all sizes, with jumps, through a file that is larger than what the host keeps of it."""
    with guest(y) as g:
        seed = int(os.environ.get('GODWIT_SEED', random.randrange(1 << 30)))
        print(f'seed {seed}')
        rng = random.Random(seed)
        data, at, want, steps = rng.randbytes(9000001), 0, 0, []
        with open(f'{g.dir}/f', 'wb') as f:
            f.write(data)
        for _ in range(1500):
            jump = rng.choice([-rng.randrange(100000), rng.randrange(3000000), -at]) if rng.random() < 0.1 else 0
            at = max(at + jump, 0) % (len(data) + 1000)
            n = rng.randrange(3000000 if rng.random() < 0.01 else 1 << rng.randrange(1, 18))
            steps.append((at, n))
            want = zlib.crc32(data[at:at + n], want)
            at += len(data[at:at + n])
        g('globals().update(fd=os.open("f", os.O_RDONLY), sums=[0])')
        assert g(f'[sums.append(zlib.crc32(os.lseek(fd, at, 0) == at and os.read(fd, n), sums[-1])) for at, n in {steps}] and sums[-1]') == want


def window_faults(y):
    """A buffer that is not there is EFAULT, also in a row of calls that a window serves."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'a' * 10000)
        g('globals().update(c=ctypes.CDLL(None, use_errno=True), b=ctypes.create_string_buffer(1))')
        for call, flags in ('read', os.O_RDONLY), ('write', os.O_WRONLY):
            fd = g(f'os.open("f", {flags})')
            got = g(f'sum(c.{call}({fd}, b, 1) for _ in range(100)), c.{call}({fd}, 8, 1), ctypes.get_errno(), os.lseek({fd}, 0, 1)')
            assert got == (100, -1, 14, 100), f'{call}: {got}'
            g.y.move(g.p.pid, 'h2')


def not_lent(y):
    """Where the node's configuration says so, all calls go home."""
    with guest(y) as g:
        anew(f'{g.dir}/big', '0123456' * 100000)
        assert g('globals().update(fd=os.open("big", os.O_RDONLY)) or os.read(fd, 7)') == b'0123456'
        g.lend(False)
        assert g('sum(len(os.read(fd, 1000)) for _ in range(700))') == 699993
        made = g.made_at_home()['read']
        assert made >= 600, made
        g.lend(True)
        assert g('os.lseek(fd, 0, 0) or sum(len(os.read(fd, 1000)) for _ in range(701))') == 700000
        assert g.made_at_home()['read'] < made + 300


def closed(y):
    """What it has closed is closed before home makes another call, which may get the same number; and soon in any case."""
    with guest(y) as g:
        held = f'/proc/{g.p.pid}/fd'
        anew(f'{g.dir}/f', 'text')
        got = g('[(os.read(fd, 9), os.close(fd), fd)[2] for _ in range(50) for fd in [os.open("f", os.O_RDONLY)]]')
        assert len(got) == 50 and len(set(got)) == 1, got
        before = len(os.listdir(held))
        g.begin('[os.close(fd) for fd in [os.open("f", os.O_RDONLY)] if not put("begun", "")] and all(iter(lambda: 1, 0))')
        promises.wait_until('it has begun', lambda: os.path.exists(f'{g.dir}/begun'), 60, y.pump)
        promises.wait_until('it is closed', lambda: len(os.listdir(held)) <= before, 60, y.pump)


def overlay(y):
    """overlayfs grants a lease on a file that is mapped for writing, and so is not believed."""
    with guest(y) as g:
        for name in 'lower', 'upper', 'work', 'both':
            os.mkdir(f'{g.dir}/{name}')
        promises.subprocess.run(['mount', '-t', 'overlay', 'overlay', '-o', 'lowerdir=lower,upperdir=upper,workdir=work', 'both'],
                                cwd=g.dir, check=True)
        try:
            anew(f'{g.dir}/both/f', 'old')
            libc = ctypes.CDLL(None)  # mmap.mmap() would keep a descriptor
            libc.mmap.restype = ctypes.c_void_p
            with open(f'{g.dir}/both/f', 'r+') as f:
                at = libc.mmap(None, 3, mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_SHARED, f.fileno(), 0)
            assert g('globals().update(fd=os.open("both/f", os.O_RDONLY)) or os.pread(fd, 3, 0)') == b'old'
            ctypes.memmove(at, b'new', 3)
            libc.munmap(ctypes.c_void_p(at), 3)
            assert g('os.pread(fd, 3, 0)') == b'new'
        finally:
            promises.subprocess.run(['umount', '-l', f'{g.dir}/both'], check=True)


def fixed(y):
    """Ids, and masks that stay as they are, take no trip; and a change of them is seen at once."""
    with guest(y) as g:
        ask = 'os.getuid(), os.getegid(), os.getresuid(), os.getgroups(), len(signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGHUP]))'
        assert g(f'[({ask}) for _ in range(300)][-1]') == (0, 0, (0, 0, 0), os.getgroups(), 1)
        g('os.setgroups([7]), os.setegid(8), os.setresuid(9, 0, 10)')
        g('len(signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT]))')
        assert g(ask) == (9, 8, (9, 0, 10), [7], 2)
        made = g.made_at_home()
        assert all(made[name] < 10 for name in ('getuid', 'getegid', 'getresuid', 'rt_sigprocmask')), made


def unread(y):
    """A file that was opened and not read was not read last just now."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'text')
        os.utime(f'{g.dir}/f', (1e9, 1e9))
        assert g('os.close(os.open("f", os.O_RDONLY))') is None
        assert os.stat(f'{g.dir}/f').st_atime == 1e9


def accessed(y):
    """A read sets the access time where it does so at home: cleaners of /tmp go by that."""
    with guest(y) as g:
        seen = {}
        for place in 'h1', 'home':
            for size, flags in (4, 0), (1000000, 0), (4, os.O_NOATIME):
                anew(f'{g.dir}/f', 'x' * size)
                os.utime(f'{g.dir}/f', (1e9, 1e9))
                its, = g(f'[(os.read(fd, 2), os.fstat(fd).st_atime, os.close(fd))[1] for fd in [os.open("f", {flags})]]')
                seen.setdefault(place, []).append((its > 1e9, os.stat(f'{g.dir}/f').st_atime > 1e9))
            if place != 'home':
                g.move('home')
        assert seen['h1'] == seen['home'], seen


def closed_first(y: Yard) -> None:
    """Who hears from the guest by a write finds closed what it has closed, although it makes no further call."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'x')
        anew(f'{g.dir}/log', '')
        g('globals().update(log=os.open("log", os.O_WRONLY), signal=__import__("signal"), heard=[]), numbers(log, 0, 20)')
        g('signal.signal(signal.SIGUSR1, lambda *_: heard.append(1)).value')
        g.begin('numbers(log, 0, 20), os.close(os.open("f", os.O_RDONLY)), os.write(log, b"!"), any(heard for _ in iter(int, 1))')
        promises.wait_until('it has written', lambda: os.path.getsize(f'{g.dir}/log') == 321, 30, y.pump)
        held = promises.open_files(g.p.pid)
        os.kill(g.p.pid, signal.SIGUSR1)
        g.end()
        assert f'{g.dir}/f' not in held


def closed_before_more(y: Yard) -> None:
    """Also if something follows the write that is no call. A ping would close the file too, but only after a while."""
    with guest(y) as g:
        for name in 'f', 'other', 'log':
            anew(f'{g.dir}/{name}', 'x')
        g('globals().update(log=os.open("log", os.O_WRONLY), signal=__import__("signal"), heard=[]), numbers(log, 0, 20)')
        g('signal.signal(signal.SIGUSR1, lambda *_: heard.append(1)).value')
        pings = 0
        for _ in range(5):
            g('globals().update(f=os.open("f", os.O_RDONLY), other=os.open("other", os.O_RDONLY)), heard.clear(), os.lseek(log, 0, 0)')
            os.truncate(f'{g.dir}/log', 0)
            g.begin('numbers(log, 0, 20), os.close(f), os.write(log, b"!"), os.close(other), any(heard for _ in iter(int, 1))')
            promises.wait_until('it has written', lambda: os.path.getsize(f'{g.dir}/log') == 161, 30, y.pump)
            begun = time.monotonic()
            promises.wait_until('it is closed', lambda: f'{g.dir}/f' not in promises.open_files(g.p.pid), 30, y.pump)
            pings += time.monotonic() - begun > 0.2
            os.kill(g.p.pid, signal.SIGUSR1)
            g.end()
        assert pings < 3, f'{pings} of 5 times it stayed open'


def in_vain(y):
    """A host that is silent keeps a writer waiting for some seconds, and reads nothing old afterwards."""
    with guest(y) as g:
        agent = y.helpers(g.p.pid)[1]
        anew(f'{g.dir}/f', 'old')
        assert g('globals().update(fd=os.open("f", os.O_RDONLY)) or os.pread(fd, 3, 0)') == b'old'
        os.kill(agent, signal.SIGSTOP)
        try:
            begun = time.monotonic()
            in_place(f'{g.dir}/f', 'new')
            waited = time.monotonic() - begun
        finally:
            os.kill(agent, signal.SIGCONT)
        assert g('os.pread(fd, 3, 0)') == b'new'
        assert 5 < waited < 16, f'the writer waited for {waited:.1f} s'


def stopped_shepherd(y):
    """A reader passes a lease whose holder does not answer, and a writer does in the end. By then the guest has given the file back."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'old')
        g('globals().update(fd=os.open("f", os.O_RDONLY))')
        g.begin('put("begun", "") or last_read(fd, b"old")')
        promises.wait_until('it has begun', lambda: os.path.exists(f'{g.dir}/begun'), 60, y.pump)
        waits = g.waits()
        promises.wait_until('it reads', lambda: g.waits() > waits + 10, 60, y.pump)
        shepherd = y.helpers(g.p.pid)[0]
        os.kill(shepherd, signal.SIGSTOP)
        try:
            began = time.monotonic()
            assert pathlib.Path(g.dir, 'f').read_text() == 'old' and time.monotonic() < began + 10
            with open(os.open(f'{g.dir}/f', os.O_WRONLY | os.O_NONBLOCK), 'wb') as f:
                f.write(b'new')
            written_at = time.monotonic()
            y.pump(1)
        finally:
            os.kill(shepherd, signal.SIGCONT)
        assert g.end() < written_at, 'it has read the old content after the write'


def behind_fuse(y):
    """FUSE grants a lease, but tells nobody of a write on its other side."""
    if not shutil.which('bindfs') or not os.path.exists('/dev/fuse'):
        print('behind-fuse is skipped: it needs bindfs and /dev/fuse')
        return
    with guest(y) as g:
        for name in 'behind', 'front':
            os.mkdir(f'{g.dir}/{name}')
        anew(f'{g.dir}/behind/f', 'old')
        promises.subprocess.run(['bindfs', '-o', 'direct_io', 'behind', 'front'], cwd=g.dir, check=True)
        g.callback(promises.subprocess.run, ['umount', '-l', f'{g.dir}/front'], check=True)
        assert g('globals().update(fd=os.open("front/f", os.O_RDONLY)) or os.pread(fd, 3, 0)') == b'old'
        in_place(f'{g.dir}/behind/f', 'new')
        assert g('os.pread(fd, 3, 0)') == b'new'


def two_hosts(y):
    """A guest writes a file that a guest of another host has open; afterwards both read the new content."""
    with guest(y) as a, guest(y, 'h2') as b:
        anew(f'{a.dir}/f', '%05d' % 0)
        for i in range(1, 10001 if FULL else 51):
            for g in a, b:
                assert g(f'globals().update(fd=os.open("{a.dir}/f", os.O_RDONLY)) or os.pread(fd, 9, 0)') == b'%05d' % (i - 1)
            (a, b)[i % 2](f'put("{a.dir}/f", "{i:05}")')
            assert [g('os.pread(fd, 9, 0), os.close(fd)')[0] for g in (a, b)] == [b'%05d' % i] * 2, f'round {i}'


def impatient_writer(y):
    """Another's open() with O_NONBLOCK waits for a file that is lent or mapped, and so does one for reading that empties it."""
    uses = {'os.open("f", os.O_RDONLY)': 'os.pread(it, 9, 0)', 'mmap.mmap(os.open("f", os.O_RDONLY), 4, prot=mmap.PROT_READ)': 'it[:it.size()]'}
    for use, look in uses.items():
        for flags, left in (os.O_WRONLY | os.O_NONBLOCK, b'next'), (os.O_RDWR | os.O_NONBLOCK, b'next'), (os.O_RDONLY | os.O_TRUNC, b''):
            with guest(y) as g:
                anew(f'{g.dir}/f', 'text')
                assert g(f'globals().update(it={use}) or {look}') == b'text'
                assert pathlib.Path(g.dir, 'f').read_text() == 'text' and is_leased(f'{g.dir}/f'), 'a reader has ended the lease'
                with open(os.open(f'{g.dir}/f', flags), 'wb', buffering=0) as f:
                    if left:
                        f.write(b'n')
                assert g(look) == left, (use, flags)


def busy_impatient_writer(y: Yard) -> None:
    """No such open() fails while the guest has the file lent again and again."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'text')
        g.begin('any(os.close(os.open("f", os.O_RDONLY)) or os.path.exists("over") for _ in iter(int, 1))')
        for _ in range(100):
            promises.wait_until('it is lent', lambda: is_leased(f'{g.dir}/f'), 60, lambda _: y.pump(0))
            with open(os.open(f'{g.dir}/f', os.O_WRONLY | os.O_NONBLOCK), 'wb') as f:
                f.write(b'next')
        anew(f'{g.dir}/over', '')
        assert g.end()


def own_impatient_open(y):
    """The guest's own open() with O_NONBLOCK does not fail, though the file is lent, or lives on the host."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'text')
        assert g('[os.open("f", flags) > 0 for flags in (os.O_RDONLY, os.O_WRONLY | os.O_NONBLOCK)]') == [True, True]
    with guest(y) as g:
        anew(f'{g.dir}/f', 'text')
        assert g('impatient_beside_readers(500)') == 0 and g.has_stayed()
    y.send('direct yes')
    with guest(y) as g:
        g.callback(y.send, 'direct no')
        fd = g('os.open(".", os.O_RDWR | os.O_TMPFILE)')
        assert g(f'numbers({fd}, 0, 100), os.read(os.open("/proc/self/fd/{fd}", os.O_RDONLY | os.O_NONBLOCK), 8)') == (100, b'0000000\n')


def own_interrupted_open(y: Yard) -> None:
    """Nor does a signal interrupt its open() for writing, which waits until the file is back."""
    with guest(y) as g:
        for i in range(500):  # a file that somebody has wanted to write is not lent again at once
            anew(f'{g.dir}/{i}', 'text')
        assert g('{one_tick(1e-5 * (i % 100 + 1), lambda: open_twice(b"%d" % i)) for i in range(500)}') == {0}
        assert g.has_stayed()


def long_read(y: Yard) -> None:
    """A read ends although it takes longer than the time between two signals: at home, if those cannot wait."""
    with guest(y) as g:
        content = random.randbytes(1 << 20) * 64
        with open(f'{g.dir}/f', 'wb') as f:
            f.write(content)
        assert g('zlib.crc32(ticking(0.01, lambda: os.read(os.open("f", os.O_RDONLY), 1 << 27)))') == zlib.crc32(content)
        assert g.has_stayed()
        assert g('zlib.crc32(ticking(0.01, lambda: undefer() or os.read(os.open("f", os.O_RDONLY), 1 << 27)))') == zlib.crc32(content)
        promises.wait_until('it has come home', lambda: promises.trips(y, g.p), 30, y.pump)


def over_its_vector(y: Yard) -> None:
    """The first buffer of a readv() is its second entry. The host has that many bytes, and has to wait for the rest."""
    with guest(y) as g:
        with open(f'{g.dir}/f', 'wb') as f:
            f.write(b'\xff' * (4 << 20))
        fd = g('os.open("f", os.O_RDONLY)')
        g('globals().update(rest=ctypes.create_string_buffer(1 << 20), v=(ctypes.c_size_t * 4)())')
        g('v.__init__(ctypes.addressof(v) + 16, 16, ctypes.addressof(rest), len(rest))')
        assert g(f'os.read({fd}, 1), ctypes.CDLL(None).readv({fd}, v, 2), v[3], rest.raw.count(255)') == (b'\xff', 16 + (1 << 20), 2 ** 64 - 1, 1 << 20)


def memfd(y: Yard) -> None:
    """Linux grants a lease for a memfd, but does not count its descriptor as a writer."""
    with guest(y) as g:
        fd = g('os.memfd_create("m")')
        _, reader = g(f'os.write({fd}, b"old"), os.open("/proc/self/fd/{fd}", os.O_RDONLY)')
        assert g(f'os.pwrite({fd}, b"newer", 0), os.read({reader}, 9)') == (5, b'newer')
        assert g.has_stayed()


def own_open_of_mapped(y):
    """Its open() with O_NONBLOCK does not fail for a file which it maps shared, under whatever name."""
    for name in 'f', 'link', '/proc/self/fd/40':
        with guest(y) as g:
            anew(f'{g.dir}/f', 'text')
            os.symlink('/proc/self/fd/40', f'{g.dir}/link')
            g('globals().update(m=mmap.mmap(os.dup2(os.open("f", os.O_RDONLY), 40), 4, prot=mmap.PROT_READ))')
            assert g.has_stayed()
            assert g(f'os.write(os.open("{name}", os.O_WRONLY | os.O_NONBLOCK), b"n"), m[:]') == (1, b'next'), name


def own_truncation(y):
    """Linux lets an open() for reading empty a file, and breaks no lease for that."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'text')
        assert g('[os.read(fd, 9) for fd in [os.open("f", os.O_RDONLY), os.open("f", os.O_RDONLY | os.O_TRUNC)]]') == [b'', b'']
        anew(f'{g.dir}/f', 'text')
        openat2 = 'ctypes.CDLL(None).syscall(437, -100, b"f", (ctypes.c_uint64 * 3)(os.O_TRUNC), 24)'
        assert g(f'[os.read(fd, 9) for fd in [os.open("f", os.O_RDONLY), {openat2}]]') == [b'', b'']


def in_a_message(y):
    """A descriptor that is on its way to another process shares its position, too: sent on the host, or before the move."""
    for sent_at in 'h1', 'home':
        with guest(y, sent_at) as g, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as ours:
            anew(f'{g.dir}/f', 'a' * 3000)
            ours.bind(f'{g.dir}/socket')
            g('globals().update(fd=os.open("f", os.O_RDONLY), s=socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))')
            g('s.connect("socket"), socket.send_fds(s, [b"x"], [fd])')
            if sent_at == 'home':
                g.move('h1')
            else:
                g('s.close()')
            assert g('sum(len(os.read(fd, 1)) for _ in range(2000))') == 2000
            with open(socket.recv_fds(ours, 1, 1)[1][0], 'rb', buffering=0) as f:
                assert f.tell() == 2000, f'sent at {sent_at}: it is at {f.tell()}'


def locked(y: Yard) -> None:
    """A file is lent although it is locked. A lock counts from the guest's position, and ends with close()."""
    def is_free(at: int) -> bool:
        with open(f'{g.dir}/f', 'rb') as f:
            return fcntl.fcntl(f, fcntl.F_GETLK, struct.pack('hhqqi4x', fcntl.F_WRLCK, 0, at, 1, 0))[0] == fcntl.F_UNLCK
    with guest(y) as g:
        anew(f'{g.dir}/f', ''.join('%07d\n' % i for i in range(20000)))
        fd = g('os.open("f", os.O_RDONLY)')
        assert g(f'[x for i in range(20) for x in fcntl.lockf({fd}, fcntl.LOCK_SH, 1, i) or scan({fd}, i * 1000, i * 1000 + 1000)]') == []
        assert g.made_at_home()['pread64'] < 20, g.made_at_home()
        g(f'[os.read({fd}, 10) for _ in range(100)] and fcntl.lockf({fd}, fcntl.LOCK_SH, 1, 0, os.SEEK_CUR)')
        assert [is_free(at) for at in (999, 1000, 1001)] == [True, False, True]
        g.move('h2')
        assert g(f'scan({fd}, 0, 20000)') == []
        assert g.made_at_home()['pread64'] < 5000, g.made_at_home()
        before = g.made_at_home()
        g(f'os.close({fd})')
        assert (g.made_at_home() - before)['close'] == 1 and is_free(1000)


def own_lease(y):
    """A lease of ours does not keep the process from one, which only the sole opener gets."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'text')
        assert g('globals().update(fd=os.open("f", os.O_RDONLY)) or os.read(fd, 2)') == b'te'
        assert g('fcntl.fcntl(fd, fcntl.F_SETLEASE, fcntl.F_WRLCK), [os.read(fd, 1) for _ in range(9)][:3], fcntl.fcntl(fd, fcntl.F_GETLEASE)') \
            == (0, [b'x', b't', b''], fcntl.F_WRLCK)


def torn_reads(y):
    promises.there_and_back(y, ['thread-seeks'], 0)


CASES = {c.__name__.replace('_', '-'): c for c in (
    changes, two_flags, two_hosts, own_writes, positions, beside_child, last_offset, by_a_copy, trips, between_children, large_preads, first_bytes,
    torn_reads, windows, footprint, lines, ring, window_faults,
    not_lent, closed, impatient_writer, busy_impatient_writer, own_impatient_open, own_interrupted_open, long_read, over_its_vector, memfd,
    own_open_of_mapped, own_truncation, in_a_message, locked, own_lease, overlay, behind_fuse, fixed, unread, accessed, closed_first, closed_before_more, in_vain, stopped_shepherd)}
LONG = 'stopped-shepherd',


def run(argv):
    y = promises.start_yard()
    names = promises.names_of(argv) or [name for name in CASES if FULL or name not in LONG]
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in names])


promises.main(run, apart=True)
