#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest goes through a file that has no lease, or a database, or jumps about in one: few trips, and no byte older than what it has learned.

  scans.py [CASE...]
"""
import contextlib
import errno
import fcntl
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
import zlib
from collections.abc import Callable, Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises
from asked import Asked
from file_guest import FULL, guest, in_place
from yard import Yard

PAGES = 4000
SYS_PIDFD_GETFD = 438
HOLDS_NS = 2_300_000  # docs/differences.md


def page(i: int) -> bytes:
    return b'%07d\n' % i * 512


def fill(path: str, pages: int = PAGES) -> None:
    with open(path, 'wb') as f:
        f.writelines(map(page, range(pages)))


@contextlib.contextmanager
def all_the_time(work: Callable[[], None]) -> Iterator[None]:
    over = threading.Event()

    def repeat() -> None:
        while not over.wait(0.0002):
            work()
    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()


def database(y: Yard) -> None:
    """In either mode and under a lock, it reads to the file's end with few trips and few switches to the agent."""
    for mode in 'O_RDWR', 'O_RDONLY':
        with guest(y) as g:
            fill(f'{g.dir}/f')
            fd = g(f'os.open("f", os.{mode})')
            g(f'fcntl.lockf({fd}, fcntl.LOCK_SH)')
            before = g.waits()
            assert g(f'walk_tree({fd}, {PAGES}), os.pread({fd}, 4096, {PAGES * 4096 - 8}), os.lseek({fd}, 0, 1)') == ([], page(PAGES - 1)[:8], 0)
            waits, made = g.waits() - before, g.made_at_home()
            assert waits < PAGES / 2 and made['pread64'] < PAGES / 20, f'{mode}: {waits} waits, {made}'


def jumps(y: Yard) -> None:
    """A file that it only reads stays on the host once it has jumped about in it, until somebody writes it."""
    for pages, read in (100, 'seek_and_read'), (PAGES, 'seek_and_read'), (PAGES, 'lambda fd, at: os.pread(fd, 4096, at)'):
        with guest(y) as g:
            fill(f'{g.dir}/f', pages)
            fd = g('os.open("f", os.O_RDONLY)')
            assert g(f'jump({fd}, {pages}, 2000, {read})') == []
            before = g.waits()
            assert g(f'jump({fd}, {pages}, 20000, {read}), os.pread({fd}, 9999, {pages * 4096 - 8})') == ([], page(pages - 1)[:8])
            waits = g.waits() - before
            assert waits < 1000, f'{waits} waits with {read} in {pages} pages'
            in_place(f'{g.dir}/f', 'new')
            assert set(g(f'jump({fd}, {pages}, 20000, {read})')) == {0}


def read_by_shepherd(y: Yard, pid: int) -> int:
    with open(f'/proc/{y.helpers(pid)[0]}/io') as f:
        return int(dict(line.split(':') for line in f)['rchar'])


def columns(y: Yard) -> None:
    """As HDF5 reads an array by columns: ahead in long steps, and back once. One column alone fetches little."""
    rows, width = 50, PAGES // 50
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDONLY)')

        def read(wanted: range) -> None:
            places = [row * width + column for column in wanted for row in range(rows)]
            assert g(f'[int(os.pread({fd}, 4096, (row * {width} + c) * 4096)[:7]) for c in {wanted} for row in range({rows})]') == places
        before = read_by_shepherd(y, g.p.pid)
        read(range(1))
        assert read_by_shepherd(y, g.p.pid) - before < PAGES * 4096 / 10
        read(range(1, width))
        made = g.made_at_home()
        assert made['pread64'] < PAGES / 4, made


def jumps_in_large(y: Yard) -> None:
    """In a file that the host cannot keep, a jump fetches little. A guest that goes backwards gets content ahead."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        os.truncate(f'{g.dir}/f', 1 << 30)
        fd = g('os.open("f", os.O_RDONLY)')
        before = read_by_shepherd(y, g.p.pid)
        assert g(f'backwards({fd}, {PAGES})') == []
        each = (read_by_shepherd(y, g.p.pid) - before) // PAGES
        assert g.waits() < PAGES / 4 and each < 2 * 4096, f'{g.waits()} waits, {each} bytes for each page'
        before = read_by_shepherd(y, g.p.pid)
        assert g(f'jump({fd}, {PAGES}, 1000, seek_and_read)') == []
        each = (read_by_shepherd(y, g.p.pid) - before) // 1000
        assert each < 40000, f'{each} bytes for each jump'


def too_slow(y: Yard) -> None:
    """What would be too old when the guest comes to it is not sent. Behind a slow link it would cost more than the trips."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDWR)')
        before = read_by_shepherd(y, g.p.pid)
        assert g(f'slowly({fd}, 300)') == []
        each = (read_by_shepherd(y, g.p.pid) - before) // 300
        assert each < 4 * 4096, f'{each} bytes for each page'  # home reads each part twice
        before = g.waits()
        assert g(f'walk_tree({fd}, {PAGES})') == []
        assert g.waits() - before < PAGES / 2, f'{g.waits() - before} waits once it is quick'


def jumps_in_many(y: Yard) -> None:
    """Threads jump in more files than the host can keep. Another file is still read ahead."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fds = g('[os.open("f", os.O_RDONLY) for _ in range(9)]')
        assert g(f'in_threads(*[lambda fd=fd: jump(fd, {PAGES}, 1500) for fd in {fds + fds[:2]}])') == [[]] * 11
        before = g.made_at_home()
        assert g(f'[read_pages(fd, {PAGES}) for fd in [os.open("f", os.O_RDONLY) for _ in range(13)]]') == [[]] * 13
        assert (g.made_at_home() - before)['read'] < 100


def with_log(y: Yard) -> None:
    """SQLite's write-ahead log comes with a shared mapping."""
    with guest(y, 'home') as g:
        g('globals().update(db=__import__("sqlite3").connect("db", isolation_level=None))')
        g(f'db.executescript("pragma journal_mode = wal; create table t (a); with n (i) as (values (1) union select i + 1 from n limit {PAGES})'
          ' insert into t select zeroblob(3000) from n; pragma wal_checkpoint") and None')
        g.move('h1')
        assert g('db.execute("select sum(length(a)) from t").fetchone()') == (PAGES * 3000,)
        assert g.made_at_home()['pread64'] < PAGES / 10 and g.has_stayed(), g.made_at_home()


def own_position(y: Yard) -> None:
    """read() and lseek() need no trip either, between writes and in a file that it had open before its move."""
    with guest(y, 'home') as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDWR)')
        for host in 'h1', 'h2':
            g.move(host)
            assert g(f'os.lseek({fd}, 0, 0), read_pages({fd}, {PAGES}), os.read({fd}, 1)') == (0, [], b'')
            assert g(f'[os.lseek({fd}, -8, 1) + os.write({fd}, b"%07d\\n" % {PAGES - 1}) - os.lseek({fd}, 0, 1) for _ in range(500)]') == [0] * 500
            made, waits = g.made_at_home(), g.waits()
            assert made['read'] + made['lseek'] < 100 and waits < PAGES, f'{waits} waits, {made}'
        g(f'os.lseek({fd}, 0, 0), read_pages({fd}, 100), os.write({fd}, b"x"), os.lseek({fd}, 7, 1)')
        with open(f'/proc/{g.p.pid}/fdinfo/{fd}') as info, open(f'{g.dir}/f', 'rb') as f:
            assert info.readline().split() == ['pos:', '409608'] and f.read().find(b'x') == 409600


def vectors(y: Yard) -> None:
    """readv(), by which musl's fread() reads, takes few trips too."""
    with guest(y, 'home') as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDWR)')
        g.move('h1')
        got = g(f'(v := [bytearray(3071), bytearray(0), bytearray(1025)]) and zlib.crc32(b"".join(b"".join(v)[:n] for n in iter('
                f'lambda v=v: os.readv({fd}, v), 0))), os.lseek({fd}, 0, 1)')
        assert got == (zlib.crc32(b''.join(map(page, range(PAGES)))), PAGES * 4096), got
        made = g.made_at_home()
        assert made['readv'] < PAGES / 20, made


def uncached(y: Yard) -> None:
    """A file with O_DIRECT is not lent, however often it is read."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDONLY | os.O_DIRECT)')
        g(f'sum(os.readv({fd}, [mmap.mmap(-1, 4096, mmap.MAP_PRIVATE)]) for _ in range(1000))')
        assert g.made_at_home()['readv'] == 1000


def shared_position(y: Yard) -> None:
    """A position stays at home if a child or a second descriptor shares it, or if writes go to the file's end."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDWR)')
        g(f'read_pages({fd}, 100), globals().update(child=subprocess.Popen(["dd", "status=none", "bs=8", "conv=notrunc"], stdin=-1, stdout={fd}))')
        assert g(f'os.lseek({fd}, 0, 0), read_pages({fd}, 100), child.communicate(b"12345678"), os.lseek({fd}, 0, 1)') == (0, [], (None, None), 409608)
        other = g(f'os.dup({fd})')
        assert g(f'[(len(os.pread({fd}, 8, 0)), os.lseek({other}, 0, 0), read_pages({fd}, 30), os.lseek({other}, 4096, 1), os.read({fd}, 8)) '
                 'for _ in range(9)]') == [(8, 0, [], 31 * 4096, page(31)[:8])] * 9
        assert g(f'walk_tree({fd}, 90), os.lseek({fd}, 0, 1), walk_tree({fd}, 90), os.read({fd}, 4096)[-8:]') == ([], 31 * 4096 + 8, [], page(32)[:8])
        fd = g('os.open("f", os.O_RDWR | os.O_APPEND)')
        assert g(f'read_pages({fd}, 90), numbers({fd}, 0, 10), os.lseek({fd}, 0, 1)') == ([], 10, PAGES * 4096 + 80)


def scanned(g: Asked, name: str) -> int:
    """Opens the file for reading, and goes through it with few trips."""
    fd, before = g(f'os.open("{name}", os.O_RDONLY)'), g.made_at_home()
    assert g(f'read_pages({fd}, {PAGES}), os.read({fd}, 1), walk_tree({fd}, {PAGES}), os.lseek({fd}, 0, 1)') == ([], b'', [], PAGES * 4096)
    made = g.made_at_home() - before
    assert made['read'] + made['pread64'] < PAGES / 10, made
    return int(fd)


def has_lease(path: str) -> bool:
    with open('/proc/locks') as f:
        return any('LEASE' in line and f':{os.stat(path).st_ino} ' in line for line in f)


def other_writer(y: Yard) -> None:
    """Another process has it open for writing. When that closes it, the guest gets a lease after all."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        with open(f'{g.dir}/f', 'ab', buffering=0) as f:
            fd = scanned(g, 'f')
            f.write(b'more')
            assert g(f'os.read({fd}, 9)') == b'more'
            assert g(f'[(error_of(os.write, {fd}, b"x"), error_of(os.pwrite, {fd}, b"x", 0)) for _ in range(50)]') == [(errno.EBADF,) * 2] * 50
        promises.wait_until('it has a lease', lambda: g(f'walk_tree({fd}, 9)') or has_lease(f.name), 20, y.pump)


def other_reader(y: Yard) -> None:
    """A child has the same descriptor, so only pread() is fast."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDONLY)')
        g(f'globals().update(child=subprocess.Popen(["sh", "-c", "read x; head -c 4096 <&1 >/dev/null"], stdin=-1, stdout={fd}))')
        assert g(f'walk_tree({fd}, {PAGES}), read_pages({fd}, 100)') == ([], [])
        assert g.made_at_home()['pread64'] < PAGES / 5, g.made_at_home()
        assert g(f'child.communicate(), os.read({fd}, 8)') == ((None, None), page(101)[:8])


def foreign_lease(y: Yard) -> None:
    """Home tries for a lease at each heartbeat. That does not break one that a sharer of the descriptor has taken meanwhile."""
    with guest(y) as g:
        for name in 'f', 'witness':
            fill(f'{g.dir}/{name}')
        with open(f'{g.dir}/witness', 'ab') as witness, open(os.pidfd_open(g.p.pid)) as process:
            with open(f'{g.dir}/f', 'ab'):
                fd, other = scanned(g, 'f'), scanned(g, 'witness')
                same = g.enter_context(open(promises.LIBC.syscall(SYS_PIDFD_GETFD, process.fileno(), fd, 0)))
                fcntl.fcntl(same, fcntl.F_SETSIG, signal.SIGURG)
            if promises.LIBC.fcntl(same.fileno(), fcntl.F_SETLEASE, fcntl.F_WRLCK) < 0:
                print('foreign-lease is skipped: home had the file open just then')
                return
        promises.wait_until('home has tried', lambda: g(f'walk_tree({other}, 9)') or has_lease(witness.name), 20, y.pump)
        assert fcntl.fcntl(same, fcntl.F_GETLEASE) == fcntl.F_WRLCK


def mount(g: Asked, *command: str) -> None:
    subprocess.run(command, cwd=g.dir, check=True)
    g.callback(subprocess.run, ['umount', '-l', f'{g.dir}/{command[-1]}'], check=True)


def make_layers(g: Asked) -> None:
    for name in 'lower', 'upper', 'work', 'both', 'fuse':
        os.mkdir(f'{g.dir}/{name}')
    fill(f'{g.dir}/lower/f')


def overlay(y: Yard) -> None:
    with guest(y) as g:
        make_layers(g)
        mount(g, 'mount', '-t', 'overlay', 'overlay', '-o', 'lowerdir=lower,upperdir=upper,workdir=work', 'both')
        fd = scanned(g, 'both/f')
        in_place(f'{g.dir}/both/f', 'new')
        assert g(f'os.pread({fd}, 3, 0)') == b'new'


def overlay_on_fuse(y: Yard) -> None:
    """The shepherd does not read a layer whose server might stall. A file of the upper layer is read ahead."""
    if not shutil.which('bindfs') or not os.path.exists('/dev/fuse'):
        print('overlay-on-fuse is skipped: it needs bindfs and /dev/fuse')
        return
    with guest(y) as g:
        make_layers(g)
        mount(g, 'bindfs', 'lower', 'fuse')
        mount(g, 'mount', '-t', 'overlay', 'overlay', '-o', 'lowerdir=fuse,upperdir=upper,workdir=work', 'both')
        assert g(f'read_pages(os.open("both/f", os.O_RDONLY), {PAGES})') == []
        assert g.made_at_home()['read'] >= PAGES, g.made_at_home()
        fill(f'{g.dir}/both/new')
        scanned(g, 'both/new')


def threads(y: Yard) -> None:
    """A thread needs few trips, too. Several that read at once get the right pages, and by read() each page once."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDWR)')
        assert g(f'in_threads(lambda: walk_tree({fd}, {PAGES}))') == [[]]
        assert g.made_at_home()['pread64'] < PAGES / 10, g.made_at_home()
        assert g(f'in_threads(*3 * [lambda: walk_tree({fd}, {PAGES // 4})])') == [[]] * 3
        got = g(f'in_threads(*3 * [lambda: [int(p[:8]) for p in iter(lambda: os.read({fd}, 4096), b"")]])')
        assert sorted(sum(got, [])) == list(range(PAGES)), 'a page was read twice, or not at all'


def clock(y: Yard) -> None:
    """A counter in the file keeps rising. What the guest reads is never much older than its clock."""
    written = []

    def note_time() -> None:
        os.pwrite(f.fileno(), b'%8d' % len(written), 0)
        written.append(time.monotonic_ns())
    with guest(y) as g, open(f'{g.dir}/f', 'wb') as f:
        fill(f.name)
        note_time()
        with all_the_time(note_time):
            seen = g(f'last_seen(os.open("f", os.O_RDWR), {2000 if FULL else 100})')
        late = {n: ns - written[n + 1] for n, ns in seen.items() if n + 1 < len(written) and ns - written[n + 1] > HOLDS_NS}
        assert not late, f'ns after the next write: {late}'


COUNTER = """
import itertools, mmap, sys
words = memoryview(mmap.mmap(0, 0)).cast('Q')
print(flush=True)
for words[0] in itertools.count(1): words[int(sys.argv[1]) // 8] = words[0]
"""


def written_meanwhile(y: Yard) -> None:
    """Home's read of a part takes time, in which a writer changes its beginning and then its end. A sequence lock relies on that order."""
    far = 28 << 10
    with guest(y) as g, open(f'{g.dir}/f', 'w+b') as f:
        f.truncate(1 << 20)
        with subprocess.Popen([sys.executable, '-c', COUNTER, str(far)], stdin=f, stdout=subprocess.PIPE) as writer:
            try:
                assert writer.stdout and writer.stdout.readline()
                for mode in 'O_RDWR', 'O_RDONLY':
                    wrong = g(f'behind(os.open("f", os.{mode}), {far}, 10000)')
                    assert not wrong, f'{mode}: {wrong} times an old counter'
            finally:
                writer.kill()


def told_by_memory(y: Yard) -> None:
    """A page of a mapped file is news, though the guest makes no call for it."""
    count, places = 0, 100

    def count_on() -> None:
        nonlocal count
        count += 1
        os.pwrite(f.fileno(), b'%8d' % count, 0)
        for i in range(places):
            os.pwrite(m.fileno(), b'%8d' % count, i << 17)
    with guest(y) as g, open(f'{g.dir}/f', 'wb') as f, open(f'{g.dir}/m', 'wb') as m:
        fill(f.name)
        count_on()
        with all_the_time(count_on):
            seen = g(f'mapped_and_read(os.open("f", os.O_RDWR), "m", {places})')
        assert all(read >= mapped for mapped, read in seen) and g.has_stayed(), seen


def two_guests(y: Yard) -> None:
    """Each changes what the other reads next: one at least sees the other's news."""
    with guest(y) as a, guest(y, 'h2') as b:
        for g in a, b:
            g(f'globals().update(fd=os.open("{a.dir}/f", os.O_RDWR | os.O_CREAT)) or place_numbers(fd, 20000)')
        for i in range(10000 if FULL else 200):
            new = b'%8d' % i
            for g, mine, other in (a, 160, 168), (b, 168, 160):
                g.begin(f'scan(fd, 0, 20), os.pwrite(fd, {new}, {mine}), os.pread(fd, 8, {other}), os.pread(fd, 8, {mine})')
            seen = a.end(), b.end()
            assert new in (seen[0][2], seen[1][2]) and all(s[0] == [] and s[3] == new for s in seen), f'round {i}: {seen}'


def polling(y: Yard) -> None:
    """One that makes no other call sees a change, too, though nothing else wakes its agent."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDWR)')
        g.begin(f'put("begun", ""), any(os.pread({fd}, 1, 0) == b"x" for _ in iter(int, 1))')
        promises.wait_until('it has begun', lambda: os.path.exists(f'{g.dir}/begun'), 60, y.pump)
        before = g.waits()
        promises.wait_until('it asks again and again', lambda: g.waits() > before + 100, 10, y.pump)
        in_place(f'{g.dir}/f', 'x')
        assert g.end()[1]


def moved(y: Yard) -> None:
    """Signals and moves meet parts that are on their way."""
    with guest(y) as g:
        fill(f'{g.dir}/f')
        fd = g('os.open("f", os.O_RDWR)')
        g('int(signal.signal(signal.SIGUSR1, lambda *_: None))')
        g.begin(f'[x for _ in iter(lambda: os.path.exists("stop"), True) '
                f'for x in walk_tree({fd}, {PAGES}) + (os.lseek({fd}, 0, 0) or read_pages({fd}, {PAGES}))]')
        for hosts in (['h2'], ['home', 'h1']) * (20 if FULL else 2):
            before = g.waits()
            promises.wait_until('it reads', lambda: os.kill(g.p.pid, signal.SIGUSR1) or g.waits() > before + 200, 60, y.pump)
            for host in hosts:
                g.move(host)
        open(f'{g.dir}/stop', 'w').close()
        assert g.end() == []


CASES = {c.__name__.replace('_', '-'): c for c in (
    database, jumps, columns, jumps_in_large, too_slow, jumps_in_many, with_log, own_position, shared_position, other_writer, other_reader,
    vectors, uncached, foreign_lease, overlay,
    overlay_on_fuse, threads, clock, written_meanwhile, told_by_memory, two_guests, polling, moved)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
