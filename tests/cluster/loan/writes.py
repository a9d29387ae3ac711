#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Files of home that are written on a host: what a guest has written is there, once, before anybody hears of it.

  writes.py [CASE...]
"""
import contextlib
import errno
import os
import pathlib
import random
import select
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises
from file_guest import FULL, anew, guest
from yard import Yard


def set_user_id(y: Yard) -> None:
    """A write by root leaves the bit that it has set, at once or after other writes."""
    with guest(y) as g:
        for n, what in (0, 'fd'), (20, 'fd'), (21, '"f21"'):
            g(f'[(numbers(fd, 0, {n}), os.chmod({what}, 0o4700), os.write(fd, b"x"), os.close(fd)) for fd in [os.open("f{n}", os.O_WRONLY | os.O_CREAT)]]')
            assert os.stat(f'{g.dir}/f{n}').st_mode & 0o7777 == 0o4700, f'after {n} writes'


def by_a_copy(y: Yard) -> None:
    """O_DIRECT holds for the next write, also if a copy of the descriptor has set it."""
    with guest(y) as g:
        g('globals().update(fd=os.open("f", os.O_WRONLY | os.O_CREAT), fcntl=__import__("fcntl"))')
        g('globals().update(copy=os.dup(fd)), numbers(fd, 0, 1001)')
        said = g('numbers(fd, 0, 100), fcntl.fcntl(copy, fcntl.F_SETFL, os.O_DIRECT), __import__("ctypes").CDLL(None).write(fd, b"x", 1)')
        assert os.path.getsize(f'{g.dir}/f') == 8808 + max(said[2], 0), said


def first_touch(y: Yard) -> None:
    """The first touch of a private mapping shows what the guest has just written into the file."""
    with guest(y) as g:
        g('globals().update(fd=os.open("f", os.O_RDWR | os.O_CREAT), mmap=__import__("mmap")), os.ftruncate(fd, 100 << 20)')
        g('globals().update(m=mmap.mmap(fd, 0, mmap.MAP_PRIVATE, mmap.PROT_READ))')
        seen = g('[([os.pwrite(fd, b"%02d" % i, at) for i in range(100)], m[at:at + 2])[1] for at in range(0, 100 << 20, 10 << 20)]')
        assert seen == [b'99'] * 10, seen


def written(y):
    """What it has written is there when it says so, also while it moves; and it takes few calls at home."""
    with guest(y) as g:
        g('globals().update(fd=os.open("log", os.O_WRONLY | os.O_CREAT | os.O_APPEND))')
        lines = 0
        for i in range(30):
            g(f'[os.write(fd, b"%07d\\n" % i) for i in range({lines}, {lines + 300})] and 0')
            lines += 300
            with open(f'{g.dir}/log', 'a+') as f:
                f.write('from home\n')
                f.seek(0)
                got = [int(line) for line in f if 'home' not in line]
            assert got == list(range(lines)), f'{len(got)} lines of {lines} are there'
            if i % 3 == 2:
                g.move(('h2', 'home', 'h1')[i // 3 % 3])
        g.move('h1')
        g('[os.write(fd, b"x") for i in range(10000)] and 0')
        made = g.made_at_home()
        assert made['write'] < 500, made
        assert os.path.getsize(f'{g.dir}/log') == lines * 8 + 300 + 10000


def numbered_log(y):
    """It is moved, stopped and continued in the midst of its writes: no line is there twice, and none is missing."""
    with guest(y) as g:
        log = f'{g.dir}/log'
        anew(log, '')
        g.begin('numbers_until_signal(os.open("log", os.O_WRONLY | os.O_APPEND))')
        for host in ('h2', 'home', 'h1', 'h3') * (25 if FULL else 1):
            size = os.path.getsize(log)
            promises.wait_until('it writes', lambda: os.path.getsize(log) > size + 800, 60, y.pump)
            os.kill(g.p.pid, signal.SIGSTOP)
            promises.wait_until('it has stopped', lambda: os.waitid(os.P_PID, g.p.pid, os.WSTOPPED | os.WNOHANG), 60, y.pump)
            os.kill(g.p.pid, signal.SIGCONT)
            promises.wait_until('it moves', lambda: y.move(g.p.pid, host)[0] == 0, 60, y.pump)
        os.kill(g.p.pid, signal.SIGUSR1)
        n = g.end()
        with open(log, 'rb') as f:
            assert f.read() == b''.join(b'%07d\n' % i for i in range(n))


def handler_writes(y):
    """What a handler writes stands behind what was written before it, and before what follows."""
    with guest(y) as g:
        sizes = g('numbers_with_handler(os.open("log", os.O_WRONLY | os.O_CREAT | os.O_NONBLOCK), 30)')
        with open(f'{g.dir}/log', 'rb') as f:
            log, mark = f.read(), bytes([signal.SIGALRM])
        assert g.has_stayed() and all(len(part) % 8 == 0 for part in log.split(mark))
        assert all(log.count(mark, 0, size) > i for i, size in enumerate(sorted(sizes))), sizes
        got = [int(line) for line in log.replace(mark, b'').split()]
        assert got == list(range(1000)) * (len(got) // 1000)


def other_thread(y):
    """A thread that hears by a futex that another has written finds it, by another descriptor."""
    with guest(y) as g:
        anew(f'{g.dir}/f', '')
        assert g('told_by_futex(200)') == []


def times(y):
    """The time of a file that the writer has asked for is not ahead of its clock."""
    with guest(y) as g:
        g('globals().update(fd=os.open("log", os.O_WRONLY | os.O_CREAT))')
        until = time.monotonic() + 2  # between two pings, the guest's clock falls behind home's
        while time.monotonic() < until:
            assert g('all(numbers(fd, 0, 50) and os.fstat(fd).st_mtime_ns <= time.time_ns() for _ in range(100))')


def in_memory(y):
    """Writes to tmpfs take few calls at home, too, and their memory counts against the writer's control group."""
    if not os.path.exists('/sys/fs/cgroup/memory/memory.stat'):
        print('in-memory is skipped: it needs version 1 of the memory controller')
        return
    g = guest(y)
    group = f'/sys/fs/cgroup/memory/godwit-check-x{os.path.basename(g.dir)}'
    os.mkdir(group)
    os.mkdir(f'{g.dir}/memory')
    promises.subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=512M', 'tmpfs', f'{g.dir}/memory'], check=True)
    try:
        anew(f'{group}/cgroup.procs', str(g.p.pid))
        assert g('sum(os.write(fd, b"%07d\\n" % i * 512) for fd in [os.open("memory/f", os.O_WRONLY | os.O_CREAT)] for i in range(8192))') == 32 << 20
        with open(f'{g.dir}/memory/f', 'rb') as f, open(f'{group}/memory.usage_in_bytes') as usage:
            assert int(usage.read()) >= 32 << 20 and os.fstat(f.fileno()).st_blocks * 512 == 32 << 20
            assert f.read() == b''.join(b'%07d\n' % i * 512 for i in range(8192))
        made = g.made_at_home()
        assert made['write'] < 100, made
    finally:
        promises.subprocess.run(['umount', '-l', f'{g.dir}/memory'], check=True)
        g.close()
        os.rmdir(group)


def full_group(y: Yard) -> None:
    """A job that the kernel may not kill gets little more of tmpfs than its limit, and loses neither its guest nor a byte."""
    if not os.path.exists('/sys/fs/cgroup/memory/memory.oom_control'):
        return print('full-group is skipped: it needs version 1 of the memory controller')
    with contextlib.ExitStack() as stack:
        os.mkdir(group := f'/sys/fs/cgroup/memory/godwit-check-x{os.urandom(6).hex()}')
        stack.callback(os.rmdir, group)
        g = stack.enter_context(guest(y))
        os.mkdir(f'{g.dir}/memory')
        promises.subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=512M', 'tmpfs', f'{g.dir}/memory'], check=True)
        stack.callback(promises.subprocess.run, ['umount', '-l', f'{g.dir}/memory'], check=True)
        for name, text in ('memory.limit_in_bytes', '16M'), ('memory.oom_control', '1'), ('cgroup.procs', str(g.p.pid)):
            anew(f'{group}/{name}', text)
        g.begin('fill("memory/f")')
        promises.wait_until('the limit', lambda: int(pathlib.Path(group, 'memory.failcnt').read_text()), 30, y.pump)
        select.select([g.say], [], [], 1)
        assert os.path.getsize(f'{g.dir}/memory/f') < 48 << 20
        anew(f'{group}/memory.limit_in_bytes', '512M')
        got, size = g.end(), os.path.getsize(f'{g.dir}/memory/f')  # as at home, it may have waited in a page fault instead
        assert got == (size, errno.ENOMEM) or (got is None and size >= 64 << 20), (got, size)


def fills_disk(y: Yard) -> None:
    """Its own fallocate() takes all that is free. The next write fails, and no byte is lost."""
    with guest(y) as g:
        os.mkdir(f'{g.dir}/memory')
        promises.subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=300M', 'tmpfs', f'{g.dir}/memory'], check=True)
        g.callback(promises.subprocess.run, ['umount', '-l', f'{g.dir}/memory'], check=True)
        for _ in range(5):  # a heartbeat may notice it in time
            g('globals().update({n: os.open(f"memory/{n}", os.O_WRONLY | os.O_CREAT | os.O_TRUNC) for n in ("rest", "log")})')
            got = g('numbers(log, 0, 512), os.posix_fallocate(rest, 0, (300 << 20) - 4096), error_of(os.write, log, b"x")')
            assert got == (512, None, errno.ENOSPC), got
            g('os.close(log), os.close(rest)')


def java_statistics(y: Yard) -> None:
    """Beside a mapped file, each write reaches the agent; but not beside that of a JVM. Who opens either finds all."""
    for magic, is_quick in (b'\xca\xfe\xc0\xc0', True), (b'else', False):
        with guest(y, 'home') as g:
            with open(f'{g.dir}/m', 'wb') as f:
                f.write(magic.ljust(32768, b'\0'))
            g('globals().update(m=mmap.mmap(os.open("m", os.O_RDWR), 0))')
            g.move('h1')
            assert g('numbers(os.open("f", os.O_WRONLY | os.O_CREAT), 0, 10000), m.seek(9), m.write(b"news")') == (10000, None, 4)
            assert (g.waits() < 5000) == is_quick and g.has_stayed(), f'{g.waits()} waits'
            with open(f'{g.dir}/m', 'rb') as f:
                assert f.read(13)[9:] == b'news'


def limit(y):
    """The limit for the size of a file holds at its byte."""
    with guest(y, 'home') as g:
        g('limit_size()')
        g.move('h1')
        got = g('fill("f")')
        assert got == (1000000, 27) and g.has_stayed(), got


def placed(y: Yard) -> None:
    """pwrite() and pread() in a row take few calls at home, also in a file that is both read and written."""
    with guest(y) as g:
        both = g('os.open("f", os.O_RDWR | os.O_CREAT)')
        before = g.waits()
        assert g(f'place_numbers({both}, 400000)') == 3200000
        assert g.waits() - before < 20000, f'it has waited {g.waits() - before} times'
        with open(f'{g.dir}/f', 'rb') as f:
            assert f.read() == b''.join(b'%07d\n' % i for i in range(400000))
        assert g(f'scan({both}, 0, 5000), scan({both}, 399990, 400001), os.close({both})') == ([], [400000], None)
        assert g('scan(os.open("f", os.O_RDONLY), 10000, 400000)') == []
        made = g.made_at_home()
        assert made['pwrite64'] < 100 and made['pread64'] < 100, made


def in_turns(y: Yard) -> None:
    """Writes to several descriptors seldom wait for the agent, and keep their order: two of them append to one file."""
    with guest(y) as g:
        fds = g('[os.open(name, os.O_WRONLY | os.O_CREAT | os.O_APPEND) for name in "aab"]')
        before = g.waits()
        assert g(f'numbers_in_turns({fds}, 300000)') == 2400000
        assert g.waits() - before < 20000 and g.has_stayed(), f'it has waited {g.waits() - before} times'
        with open(f'{g.dir}/a', 'rb') as a, open(f'{g.dir}/b', 'rb') as b:
            assert a.read() == b''.join(b'%07d\n' % i for i in range(300000) if i % 3 < 2)
            assert b.read() == b''.join(b'%07d\n' % i for i in range(2, 300000, 3))


def fan_out(y: Yard) -> None:
    """Hundreds of files that are written in turn need no trips. More than a host takes are right all the same."""
    def write(files: int) -> None:
        g(f'[os.write(fd, b"%d %d\\n" % (k, i)) for i in range(100) for k, fd in enumerate(parts[:{files}])] and 0')
    with guest(y) as g:
        g('globals().update(parts=[os.open(f"part{k}", os.O_WRONLY | os.O_CREAT) for k in range(600)])')
        write(300)
        assert g.made_at_home()['write'] < 3000, g.made_at_home()
        write(600)
        g.move('h2')
        write(600)
        for k in range(600):
            with open(f'{g.dir}/part{k}') as f:
                assert f.read() == ''.join(f'{k} {i}\n' for i in range(100)) * (3 if k < 300 else 2), f'part{k} is wrong'


def vectors(y: Yard) -> None:
    """readv() and writev() seldom wait for the agent: musl and C++ use them for their streams."""
    with guest(y) as g:
        data = b''.join(b'%07d\n' % i for i in range(400000))
        with open(f'{g.dir}/f', 'wb') as f:
            f.write(data)
        before = g.waits()
        g('copy_by_vectors(os.open("f", os.O_RDONLY), os.open("c", os.O_WRONLY | os.O_CREAT))')
        assert g.waits() - before < 20000 and g.has_stayed(), f'it has waited {g.waits() - before} times'
        with open(f'{g.dir}/c', 'rb') as f:
            assert f.read() == data


def tells(y: Yard) -> None:
    """Nor does the question for the position between writes, which archives and indexes ask for each record."""
    with guest(y) as g:
        fd = g('os.open("f", os.O_WRONLY | os.O_CREAT)')
        before = g.waits()
        assert g(f'all(os.lseek({fd}, 0, 1) == i * 8 and os.write({fd}, b"%07d\\n" % i) for i in range(300000))')
        assert g.waits() - before < 20000 and g.has_stayed(), f'it has waited {g.waits() - before} times'
        assert os.path.getsize(f'{g.dir}/f') == 2400000


def records(y: Yard) -> None:
    """Seeks between writes take no calls at home, and the position is right for whoever shares it."""
    with guest(y) as g:
        fd = g('os.open("f", os.O_WRONLY | os.O_CREAT)')
        assert g(f'[os.lseek({fd}, 0, 1), os.lseek({fd}, 24, 0), os.lseek({fd}, 0, 1)]') == [0, 24, 24]
        assert g(f'all(os.lseek({fd}, i * 8, 0) == i * 8 and os.write({fd}, b"%07d\\n" % i) for k in range(5000) for i in [k * 37 % 5000])')
        with open(f'{g.dir}/f', 'rb') as f:
            assert f.read() == b''.join(b'%07d\n' % i for i in range(5000))
        assert g.made_at_home()['lseek'] < 100, g.made_at_home()
        for at, host in (16, 'h2'), (48, 'home'), (80, 'h1'):
            g(f'[os.lseek({fd}, {at}, 0) and os.write({fd}, b"x") for _ in range(9)] and os.lseek({fd}, {at + 8}, 0)')
            with open(f'/proc/{g.p.pid}/fdinfo/{fd}') as f:
                assert f.readline().split() == ['pos:', str(at + 8)]
            g.move(host)
            assert g(f'os.lseek({fd}, 0, 1)') == at + 8


def patches(y: Yard) -> None:
    """An archive's writer goes back to each header. That needs no agent, whether or not the host knows the position."""
    with guest(y) as g:
        for name, tell in ('asks', 'os.lseek(fd, 0, 1)'), ('counts', '16 * i + 8'):
            before = g.waits()
            assert g(f'all(os.write(fd, b"????????content\\n") and os.lseek(fd, 16 * i, 0) == 16 * i and os.write(fd, b"%07d " % i)'
                     f' and os.lseek(fd, {tell} + 8, 0) for fd in [os.open("{name}", os.O_WRONLY | os.O_CREAT)] for i in range(30000))')
            assert g.waits() - before < 15000 and g.has_stayed(), f'it has waited {g.waits() - before} times'
            assert pathlib.Path(g.dir, name).read_bytes() == b''.join(b'%07d content\n' % i for i in range(30000))


def seeks_in_turns(y: Yard) -> None:
    """Nor do seeks in several files, while those on a device between them keep its own result."""
    with guest(y) as g:
        *fds, null = g('[os.open(name, os.O_WRONLY | os.O_CREAT) for name in ("a", "b", "/dev/null")]')
        before = g.waits()
        assert g(f'all(os.lseek(fd, 8 * i, 0) == 8 * i and os.write(fd, b"%07d\\n" % i) and os.write({null}, b"x")'
                 f' and (i % 500 or os.lseek({null}, 9, 0) == 0) for i in reversed(range(30000)) for fd in {fds})')
        assert g.waits() - before < 15000 and g.has_stayed(), f'it has waited {g.waits() - before} times'
        assert {pathlib.Path(g.dir, name).read_bytes() for name in 'ab'} == {b''.join(b'%07d\n' % i for i in range(30000))}


def streams(y):
    """Windows move while a guest reads and writes on, also in two threads; and so does the guest."""
    with guest(y) as g:
        seed = int(os.environ.get('GODWIT_SEED', random.randrange(1 << 30)))
        print(f'seed {seed}')
        data = random.Random(seed).randbytes(20000001)
        with open(f'{g.dir}/f', 'wb') as f:
            f.write(data)
        for copy, names in (f'copy_slowly("c", {seed})', 'c'), (f'copy_twice({seed})', 'ab'):
            said = g(copy)
            for name in names:
                with open(f'{g.dir}/{name}', 'rb') as f:
                    assert f.read() == data, f'{copy} = {said}: {name} is no copy'
        g.begin(f'copy_slowly("d", {seed})')
        for i, host in enumerate(('h2', 'home', 'h1', 'h2')):
            promises.wait_until('it copies', lambda i=i: os.path.exists(f'{g.dir}/d') and os.path.getsize(f'{g.dir}/d') > (i + 1) << 21, 60, y.pump)
            g.move(host)
        g.end()
        with open(f'{g.dir}/d', 'rb') as f:
            assert f.read() == data, 'moved meanwhile, it makes no copy'


def vectors_with_flags(y: Yard) -> None:
    """Python's preadv() and pwritev() are preadv2() and pwritev2(), whether or not it has flags to give."""
    with guest(y, host='home') as g:
        w = g('os.open("f", os.O_WRONLY | os.O_CREAT)')
        g.move('h1')
        g(f'sum(os.pwritev({w}, [b"%07d" % i, b"\\n"], 8 * i if i % 2 else -1) + os.lseek({w}, 8 * i + 8, 0) for i in range(5000))')
        g(f'os.pwritev({w}, [b"end"], 0, os.RWF_APPEND), os.close({w})')
        data = b''.join(b'%07d\n' % i for i in range(5000)) + b'end'
        r = g('os.open("f", os.O_RDONLY)')
        for place in '8 * i', '-1':
            assert g(f'b"".join(b[:os.preadv({r}, [b], {place})] for i in range(5001) for b in [bytearray(8)])') == data
        made = g.made_at_home()
        assert 0 < made['pwritev2'] < 100 and made['preadv2'] < 100, made


def appends(y: Yard) -> None:
    """Python's open(name, 'a') seeks to the end and asks for the position. That takes no trip, also beside a second thread."""
    def at_home(mode: str) -> int:
        size, before = os.path.getsize(f'{g.dir}/f'), g.made_at_home()
        g(f'exec("def add():\\n with open(\'f\', \'{mode}\') as f: return f.tell(), f.write(\'line\')", globals())')
        assert g('[add() for _ in range(100)]') == [(size + 4 * i, 4) for i in range(100)]
        more = g.made_at_home() - before
        return more['write'] + more['lseek'] + more['ioctl']
    with guest(y) as g:
        anew(f'{g.dir}/f', 'text')
        promises.wait_until('few of 500 calls go home', lambda: at_home('a') < 50, 30, y.pump)
        promises.wait_until('with a+, only two questions after each write', lambda: at_home('a+') < 250, 30, y.pump)
        g('__import__("_thread").start_new_thread(__import__("signal").pause, ())')
        promises.wait_until('nor with a thread', lambda: at_home('a') < 250, 30, y.pump)
        fd, end = g('[(fd, os.lseek(fd, 0, 2)) for fd in [os.open("f", os.O_WRONLY)]][0]')
        assert end == os.path.getsize(f'{g.dir}/f')
        with open(f'/proc/{g.p.pid}/fdinfo/{fd}') as f:
            assert f.readline().split() == ['pos:', str(end)]
        assert g.has_stayed()


def nothing(y: Yard) -> None:
    """A write of no bytes takes no trip, also when a trip has just closed the window."""
    with guest(y) as g:
        fd, before = g('os.open("f", os.O_WRONLY | os.O_CREAT)'), g.made_at_home()
        assert g(f'{{(os.write({fd}, b"x"), os.getppid() and os.write({fd}, b"")) for _ in range(1000)}}') == {(1, 0)}
        assert (g.made_at_home() - before)['write'] < 50 and os.path.getsize(f'{g.dir}/f') == 1000


CASES = {c.__name__.replace('_', '-'): c for c in (
    set_user_id, by_a_copy, first_touch, written, numbered_log, handler_writes, other_thread, times, in_memory, full_group, java_statistics, limit, placed, in_turns, vectors,
    fills_disk, vectors_with_flags, fan_out, tells, records, patches, seeks_in_turns, appends, nothing, streams)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
