#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Processes that share named semaphores run on different nodes, as the workers of Python's pools do.

  semaphores.py [CASE...]
"""
import contextlib
import errno
import os
import random
import select
import signal
import sys
import tempfile
from typing import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
import standstill
from yard import Yard

ROUNDS = int(os.environ.get('GODWIT_ROUNDS', '1'))
TURNS = 300
GUEST = '''
import ctypes, fcntl, mmap, os, signal, sys, termios, threading, time
libc = ctypes.CDLL(None, use_errno=True)
libc.sem_open.restype = ctypes.c_void_p
sems = [ctypes.c_void_p(libc.sem_open(f'/{sys.argv[1]}-{i}'.encode(), os.O_CREAT, 0o600, 0)) for i in range(2)]
del sys.argv[1]
a, b = sems
post, wait, ended, handled = libc.sem_post, libc.sem_wait, [], []
signal.signal(signal.SIGUSR1, lambda *_: ended.append(1))
signal.signal(signal.SIGUSR2, lambda *_: handled.append(1))
def value(s):
    v = ctypes.c_int()
    libc.sem_getvalue(s, ctypes.byref(v))
    return v.value
def waiters(s):
    return ctypes.c_uint64.from_address(s.value).value >> 32
def poll_in_place_of(s):
    libc.sem_close(s)
    libc.mmap(s, ctypes.c_size_t(4096), 3, 0x100022, -1, ctypes.c_long(0))  # private, anonymous, MAP_FIXED_NOREPLACE
    (ctypes.c_int * 2).from_address(s.value)[:] = -1, 1
    return libc.poll(s, 1, 1)
def take(s):
    "Its poster wakes nobody, and so makes no call."
    while libc.sem_trywait(s):
        os.sched_yield()
    return 0
def post_until_signal():
    n = 0
    while not ended:
        n += post(a) == 0
    return n
def compute_until_signal():
    while not ended:
        pass
    ended.clear()
def compute_and_wait():
    post(b), sum(range(1000000))
    return libc.syscall(202, a, 9, 0, None, None, -1)  # FUTEX_WAIT_BITSET
def in_threads(f):
    results = []
    others = [threading.Thread(target=lambda: results.append(f())) for _ in range(2)]
    [t.start() for t in others], results.append(f()), [t.join() for t in others]
    return sum(results)
def write_turns(fd, turns):
    for i in range(turns):
        for _ in range(20):
            os.write(fd, b'%07d\\n' % i)
        post(a), wait(b)
def read_turns(fd, turns):
    "How often the bytes were not there yet."
    os.set_blocking(fd, False)
    late = 0
    for i in range(turns):
        take(a)
        try: late += os.read(fd, 1000) != b'%07d\\n' % i * 20
        except BlockingIOError: late += 1
        post(b)
    return late
def change_turns(fd, turns):
    for i in range(turns):
        wait(a), os.pwrite(fd, bytes([i % 251]) * 65536, 0), post(b)
def scan_turns(fd, turns):
    "How often it read old bytes."
    old = 0
    for i in range(turns):
        post(a), wait(b)
        old += sum(os.pread(fd, 64, 64 * k) != bytes([i % 251]) * 64 for k in range(i % 8 * 20, i % 8 * 20 + 20))
    return old
''' + asked.ANSWERS
POOL = '''
import concurrent.futures, multiprocessing, os, sys
def work(n):
    return sum(i * n % 7 for i in range(20000))
if __name__ == '__main__':
    context = multiprocessing.get_context(sys.argv[2])
    with context.Pool(2) if sys.argv[1] == 'pool' else concurrent.futures.ProcessPoolExecutor(2, context) as pool:
        first = list(pool.map(work, range(40), chunksize=1))
        print(sum(first), flush=True)
        while 'GODWIT_KEEP' in os.environ and not os.path.exists('enough'):
            assert list(pool.map(work, range(40), chunksize=1)) == first
            with open('rounds', 'a') as f:
                f.write('.')
'''


@contextlib.contextmanager
def sharers(y: Yard, *hosts: str) -> Iterator[list[asked.Asked]]:
    """They have the same two semaphores, whose names are gone."""
    name = f'godwit-test-{os.getpid()}-{random.getrandbits(32)}'
    with contextlib.ExitStack() as stack:
        try:
            all_ = [stack.enter_context(asked.Asked(y, [sys.executable, '-IS', '-c', GUEST, name], 'home')) for _ in hosts]
        finally:
            promises.remove(f'/dev/shm/sem.{name}')
        for g, host in zip(all_, hosts):
            if host != 'home':
                g.move(host)
        yield all_


def file_of(g: asked.Asked) -> str:
    at = g('a.value')
    return f'/proc/{g.p.pid}/map_files/{at:x}-{at + 4096:x}'


def came_home(g: asked.Asked) -> None:
    promises.wait_until('it has come home', lambda: promises.trips(g.y, g.p), 60, g.y.pump)


def waits_and_wakes(y: Yard) -> None:
    with sharers(y, 'h1', 'h2', 'home', 'home') as (one, two, home, looks):
        for waiter, waker in (one, two), (one, home), (home, two):
            waiter.begin('wait(a)')
            promises.wait_until('it waits', lambda: looks('waiters(a)'), 60, y.pump)
            assert waker('post(a)') == 0 and waiter.end() == 0 and waker('value(a)') == 0
        assert one.has_stayed() and two.has_stayed()


def moved_while_it_waits(y: Yard) -> None:
    with sharers(y, 'home', 'home') as (g, home):
        for what in 'wait(a)', 'libc.sem_timedwait(a, (ctypes.c_long * 2)(int(time.time()) + 600))':
            g.begin(what)
            promises.wait_until('it waits', lambda: home('waiters(a)'), 60, y.pump)
            for host in 'h1', 'h2', 'home', 'h1':
                g.move(host)
            assert home('post(a)') == 0 and g.end() == 0 and home('waiters(a), value(a)') == (0, 0)
            g.move('home')


def restarted(y: Yard) -> None:
    """The agent hears of a signal with SA_RESTART and of the wait at the same time."""
    with sharers(y, 'h1', 'home') as (g, home):
        g('signal.siginterrupt(signal.SIGUSR2, False), value(a)')
        guest, agent = promises.guest_of(y, g.p.pid), y.helpers(g.p.pid)[1]
        for task in guest, agent:
            os.sched_setaffinity(task, [min(os.sched_getaffinity(0))])
        for _ in range(10):
            g.begin('compute_and_wait()')
            home('wait(b)')
            with standstill.stopped(y, agent):
                os.kill(g.p.pid, signal.SIGUSR2)
                promises.wait_until('it needs its agent', lambda: '(running)' not in promises.state(guest), 60, y.pump)
            promises.wait_until('it answers', lambda: select.select([g.say], [], [], 0.01)[0], 60, lambda _: home('libc.syscall(202, a, 1, 1)'))
            assert g.end() == 0


def counted_once(y: Yard) -> None:
    """No post is lost or made twice, whatever meets it."""
    for what in 'post_until_signal()', 'in_threads(post_until_signal)':
        with sharers(y, 'h1', 'home') as (g, home):
            g.begin(what)
            for _ in range(30 * ROUNDS):
                before = home('value(a)')
                promises.wait_until('it goes on', lambda: home('value(a)') > before, 60, lambda _: y.pump(0.001))
                os.kill(g.p.pid, signal.SIGUSR2)
                if random.random() < 0.5:
                    y.move(g.p.pid, random.choice(['h1', 'h2', 'h1', 'h2', 'home']))
                    continue
                os.kill(g.p.pid, signal.SIGSTOP)
                os.waitid(os.P_PID, g.p.pid, os.WSTOPPED)
                os.kill(g.p.pid, signal.SIGCONT)
            os.kill(g.p.pid, signal.SIGUSR1)
            assert g.end() == home('value(a)')


def stopped(y: Yard) -> None:
    """The host hears of the stop only after it has asked home to post."""
    with sharers(y, 'h1', 'home') as (g, home):
        g.begin('in_threads(post_until_signal)')
        for host in ['h2', 'h1'] * 8:
            before = home('value(a)')
            promises.wait_until('it goes on', lambda: home('value(a)') > before + 10, 60, lambda _: y.pump(0.001))
            with standstill.stopped(y, y.helpers(g.p.pid)[1]):
                os.kill(g.p.pid, signal.SIGSTOP)
                os.waitid(os.P_PID, g.p.pid, os.WSTOPPED)
                before = home('value(a)')
            g.move(host)
            assert home('value(a)') == before
            os.kill(g.p.pid, signal.SIGCONT)


def pipe_is_emptied_first(y: Yard) -> None:
    with sharers(y, 'home', 'home') as (g, home):
        r, w = g('os.pipe()')
        out = home(f'os.open("/proc/{g.p.pid}/fd/{w}", os.O_WRONLY)')
        g(f'os.write({w}, bytes(60000)), os.close({w})')
        g.move('h1')

        def is_read_ahead() -> bool:
            """On a busy machine, home takes its time to search for other readers."""
            before = g.made_at_home()['read']
            for left in range(54000, 0, -6000):
                g.begin(f'[os.read({r}, 10) for _ in range(600)] and post(a), compute_until_signal()')
                assert home(f'take(a), fcntl.ioctl({out}, termios.FIONREAD, bytes(4))') == (0, left.to_bytes(4, 'little'))
                os.kill(g.p.pid, signal.SIGUSR1)
                g.end()
            home(f'os.write({out}, bytes(54000))')
            return g.made_at_home()['read'] - before < 2700

        promises.wait_until('the pipe is read ahead', is_read_ahead, 90, y.pump)


def writes_come_first(y: Yard) -> None:
    with sharers(y, 'home', 'home') as (g, home):
        file = f'{g.dir}/file'
        r, w = g('os.pipe()')
        ends = [(g(f'os.open({file!r}, os.O_WRONLY | os.O_CREAT)'), home(f'os.open({file!r}, os.O_RDONLY)')),
                (w, home(f'os.open("/proc/{g.p.pid}/fd/{r}", os.O_RDONLY)'))]
        g.move('h1')
        for out, in_ in ends:
            trips = g.made_at_home()['write']
            g.begin(f'write_turns({out}, 200)')
            assert home(f'read_turns({in_}, 200)') == 0
            g.end()
            assert out == w or g.made_at_home()['write'] - trips < 200, 'nothing was written ahead'


def closes_come_first(y: Yard) -> None:
    with sharers(y, 'h1', 'home') as (poster, taker):
        with open(f'{poster.dir}/f', 'w') as f:
            f.write('x')
        for _ in range(3):
            poster.begin('os.close(os.open("f", os.O_RDONLY)), post(a), compute_until_signal()')
            taker('take(a)')
            held = promises.open_files(poster.p.pid)
            os.kill(poster.p.pid, signal.SIGUSR1)
            poster.end()
            assert f.name not in held


def reads_come_later(y: Yard) -> None:
    with sharers(y, 'h1', 'home') as (g, home):
        opens = f'os.open({g.dir + "/file"!r}, os.O_RDWR | os.O_CREAT)'
        home.begin(f'change_turns({home(opens)}, 300)')
        assert g(f'scan_turns({g(opens)}, 300)') == 0
        home.end()
        assert g.made_at_home()['pread64'] < 10 * 300, 'nothing was read ahead'


def trips_of(g: asked.Asked, what: str) -> float:
    """For one of many turns."""
    before = g.made_at_home()['futex']
    g(f'[0 for _ in range({TURNS}) if ({what}) is None]')
    return (g.made_at_home()['futex'] - before) / TURNS


def loads_without_trips(y: Yard) -> None:
    with sharers(y, 'h1') as (g,):
        fd = g('os.open("file", os.O_WRONLY | os.O_CREAT)')
        promises.wait_until('loads are answered on the host', lambda: trips_of(g, 'post(a), wait(a)') < 4)
        assert trips_of(g, f'os.write({fd}, b"x"), value(a)') >= 0.99, 'a value is older than its write'
        assert trips_of(g, 'value(a), value(b)') >= 0.99, 'values of two moments are mixed'
        assert trips_of(g, 'sum(range(200000)), value(a)') >= 0.99, 'a value is old'
        g.lend(False)
        assert trips_of(g, 'post(a), wait(a)') == 5


def own_mappings(y: Yard) -> None:
    with sharers(y, 'home') as (g,):
        what = '[line for line in open("/proc/self/maps") if "/sem." in line]'
        want = g(what)
        for host in 'h1', 'h2', 'home':
            g.move(host)
            assert len(want) == 2 and g(what) == want


def closed(y: Yard) -> None:
    with sharers(y, 'h1') as (g,):
        assert g('libc.sem_close(a), post(b)') == (0, 0) and g.has_stayed()
        g.move('h2')
        assert g('value(b), libc.sem_close(b)') == (1, 0) and g.has_stayed()
        g.move('home')
        assert g('"/sem." in open("/proc/self/maps").read()') is False


def polled_in_its_place(y: Yard) -> None:
    with sharers(y, 'h1', 'home') as (g, other):
        assert g('poll_in_place_of(a)') == 0 and g.has_stayed()
        assert other('value(a), waiters(a)') == (0, 0)


def beside_a_mapped_file(y: Yard) -> None:
    """What it has written there is at home before a post."""
    with sharers(y, 'home', 'home') as (g, home):
        g('(f := os.open("file", os.O_RDWR | os.O_CREAT)), os.ftruncate(f, 4096), (m := mmap.mmap(f, 4096)) and 0')
        g.move('h1')
        at = g('ctypes.addressof(ctypes.c_char.from_buffer(m))')
        with open(f'/proc/{g.p.pid}/mem', 'rb', buffering=0) as memory:
            for turn in range(10):
                g.begin('m.write(b"news"), post(a), compute_until_signal()')
                home('take(a)')
                assert os.pread(memory.fileno(), 4, at + 4 * turn) == b'news'
                os.kill(g.p.pid, signal.SIGUSR1)
                g.end()
        assert g('libc.sem_close(a)') == 0 and g.has_stayed()


def needs_home(y: Yard) -> None:
    for what, want in (('ctypes.memset(a, 0, 32) and value(a)', 0), ('libc.mprotect(a, 4096, 1), value(a)', (0, 0)),
                       ('libc.syscall(202, a, 3, 1, 1, b)', 0),
                       ('libc.write(os.open("file", os.O_WRONLY | os.O_CREAT), a, 32)', 32)):
        with sharers(y, 'h1') as (g,):
            assert g(what) == want
            came_home(g)


def outrun(y: Yard) -> None:
    """No post is lost while a process at home posts all the time."""
    with sharers(y, 'h1', 'home') as (g, home):
        home.begin('post_until_signal()')
        promises.wait_until('it has begun', lambda: g('value(a)'), 60, y.pump)
        assert g('sum(post(a) == 0 for _ in range(200))') == 200
        os.kill(home.p.pid, signal.SIGUSR1)
        assert home.end() + 200 == g('value(a)')


def emptied(y: Yard) -> None:
    with sharers(y, 'h1') as (g,):
        os.truncate(file_of(g), 0)
        g.begin('post(a)')
        assert g.p.finish(y.pump)[0] == -signal.SIGBUS


def enlarged(y: Yard) -> None:
    with sharers(y, 'home') as (g,):
        os.truncate(file_of(g), 4096)
        r, _, _, _, why = y.move(g.p.pid, 'h1')
        assert r == 0, why
        assert g('post(a), value(a)') == (0, 1)


def rounds_of(p: promises.Program) -> int:
    return os.path.getsize(f'{p.dir}/rounds') if os.path.exists(f'{p.dir}/rounds') else 0


def pool(y: Yard, argv: list[str]) -> None:
    want = promises.unmoved(argv)
    with contextlib.closing(promises.Program(argv, more_env={'GODWIT_KEEP': '1'})) as p:
        promises.wait_until('it works', lambda: rounds_of(p), 60, y.pump)
        children = p.descendants()[1:]
        for turn in range(2):
            for i, pid in enumerate(children):
                r, _, _, _, why = y.move(pid, promises.HOSTS[(i + turn) % 3])
                assert r == 0, f'{argv[-2:]}: {why}'
            before = rounds_of(p)
            promises.wait_until('it works on', lambda: rounds_of(p) > before + 1, 60, y.pump)
        assert not [how for pid in children for how in y.ended.get(pid, []) if how[0] == 'home']
        with open(f'{p.dir}/enough', 'w'):
            assert p.finish(y.pump) == want and want[0] == 0


def pools(y: Yard) -> None:
    script = f'{tempfile.gettempdir()}/pool.py'
    with open(script, 'w') as f:
        f.write(POOL)
    for kind in ('pool', 'fork'), ('pool', 'spawn'), ('executor', 'forkserver'):
        pool(y, [sys.executable, '-IS', script, *kind])


CASES = {c.__name__.replace('_', '-'): c for c in (
    waits_and_wakes, moved_while_it_waits, restarted, counted_once, stopped, pipe_is_emptied_first, writes_come_first, closes_come_first,
    reads_come_later, loads_without_trips, own_mappings, closed, polled_in_its_place, beside_a_mapped_file, needs_home, outrun, emptied,
    enlarged, pools)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run)
