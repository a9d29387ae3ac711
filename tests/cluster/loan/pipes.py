#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Pipes of home that are written on a host: the writes are answered ahead, and the reader gets every byte in its order.

  pipes.py [CASE...]
"""
import contextlib
import errno
import fcntl
import os
import random
import select
import signal
import sys
import termios
from typing import BinaryIO

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from standstill import let_pass
from yard import Yard

GUEST = '''
import fcntl, os, random, select, signal, sys, termios, threading
def error_of(call, fd):
    try: call(fd)
    except termios.error as e: return e.args[0]
def take_turns(fds, first, end):
    for i in range(first, end): os.write(fds[i % len(fds)], b'%07d\\n' % i)
def pieces(fds, n):
    """In turn, of sizes that leave the pages of a pipe half empty; or a row of large ones by one descriptor."""
    luck = random.Random(1)
    while n > 0:
        sizes = luck.choice(([2049] * 200, [1, 4096] * 100, [2049] * 20 + [20000] * 5))
        n -= sum(os.write(fds[0 if size > 4096 else i % 2], bytes(size)) > 0 for i, size in enumerate(sizes))
        fds.reverse()
def polls_first(fd, end):
    """As Haskell does. The first line for which there is no room."""
    (p := select.poll()).register(fd, select.POLLOUT)
    return next((i for i in range(end) if p.poll(0) != [(fd, select.POLLOUT)] or not os.write(fd, b'%07d\\n' % i)), end)
def beside(work):
    threading.Thread(target=work, daemon=True).start()
def listen(fifo, heard=threading.Semaphore(0)):
    beside(lambda: os.read(fifo, 1) and heard.release())
    globals().update(heard=heard)
def trip_now_and_then():
    while True: os.getcwd(); select.select([], [], [], 0.0003)
def two_writers(end):
    """The other thread's writes are too large for the room, and go by a copy of the descriptor."""
    t = threading.Thread(target=lambda fd=os.dup(out): [os.write(fd, bytes(100000)) and select.select([], [], [], 0.01) for _ in range(50)])
    t.start()
    return numbers(out, 0, end), t.join()
def replace_while_asked(turns):
    """How often a descriptor is no terminal although it has become one. Two threads ask about it, and about another."""
    turn, terminal, wrong = threading.Barrier(3), os.openpty()[1], 0
    for fd, times in (1, 1), (2, 6):
        beside(lambda fd=fd, times=times: [(turn.wait(), [os.isatty(fd) for _ in range(times)], turn.wait()) for _ in range(turns)])
    for _ in range(turns):
        os.dup2(out, 1), turn.wait(), os.dup2(terminal, 1), turn.wait()
        wrong += not os.isatty(1)
    return wrong
def pack(n):
    """As the tar of BusyBox does with small files."""
    fd = os.open('f', os.O_RDONLY)
    return sum(os.write(out, b'%0511d\\n' % i) + os.sendfile(out, fd, 0, 100) for i in range(n))
def relay_until_signal():
    heard, (r, w), fd = [], os.pipe(), os.open('f', os.O_RDONLY)
    signal.signal(signal.SIGUSR1, lambda *_: heard.append(1))
    open('begun', 'w').close()
    while not heard: os.read(r, os.sendfile(w, fd, 0, 1 << 20))
''' + asked.NUMBERS + asked.ANSWERS


def guest(y, host='h1', user=None):
    return asked.Asked(y, ['/usr/bin/python3' if user else sys.executable, '-IS', '-c', GUEST], host, user=user)


@contextlib.contextmanager
def piped(y, user=None):
    """A guest, and the end from which we read a pipe that only the guest writes, as `out`."""
    with guest(y, user=user) as g:
        r, w = g('os.pipe()')
        with open(f'/proc/{g.p.pid}/fd/{r}', 'rb', buffering=0) as pipe:
            g(f'os.close({r}) or globals().update(out={w})')
            yield g, pipe


def read_numbers(pipe, first, end):
    got = b''
    while len(got) < (end - first) * 8:
        assert select.select([pipe], [], [], 60)[0], f'nothing comes behind {first + len(got) // 8}'
        more = pipe.read((end - first) * 8 - len(got))
        assert more, 'the pipe has ended'
        got += more
    assert got == b''.join(b'%07d\n' % i for i in range(first, end))


def in_pipe(pipe):
    return int.from_bytes(fcntl.ioctl(pipe, termios.FIONREAD, bytes(4)), sys.byteorder)


def ahead(y: Yard) -> None:
    """Writes into a pipe take few calls at home; they are there when the guest says so, and the end follows its close()."""
    with piped(y) as (g, pipe):
        for i in range(0, 50000, 1000):
            assert g(f'numbers(out, {i}, {i + 1000})') == i + 1000
            assert in_pipe(pipe) == 8000
            read_numbers(pipe, i, i + 1000)
        made = g.made_at_home()
        assert made['write'] < 2000, made
        g('numbers(out, 0, 100), os.close(out)')
        read_numbers(pipe, 0, 100)
        assert select.select([pipe], [], [], 0)[0] and not pipe.read(1)


def assert_ahead(g, writes):
    """Few of so many writes were made by the deputy."""
    made = g.made_at_home()['write']
    assert made < writes // 2, f'of {writes} writes, {made} were not answered ahead'


def between_children(y: Yard) -> None:
    """Each fork ends the loan of a pipe. The next one does not take longer each time."""
    with piped(y) as (g, pipe):
        for i in range(0, 60000, 2000):
            g(f'os.waitpid(os.fork() or os._exit(0), 0), numbers(out, {i}, {i + 2000})')
            read_numbers(pipe, i, i + 2000)
        made = g.made_at_home()
        assert made['write'] < 20000, made


def asks_for_terminal(y: Yard) -> None:
    """Before each line, as click does. The answer ends with the descriptor."""
    with piped(y) as (g, pipe):
        assert not g('os.dup2(out, 1) and any(os.isatty(1) or not numbers(1, i, i + 1) for i in range(5000))')
        read_numbers(pipe, 0, 5000)
        assert g.made_at_home()['ioctl'] == 1
        assert_ahead(g, 5000)
        assert g('[os.isatty(1), os.dup2(os.openpty()[1], 1), os.isatty(1), os.dup2(out, 1), os.isatty(1)]') == [False, 1, True, 1, False]
        before = g.made_at_home()
        assert not g('beside(signal.pause), os.dup2(out, 1), any(os.isatty(1) for _ in range(1000))')[2]
        assert (g.made_at_home() - before)['ioctl'] < 10
        assert g('[os.isatty(1), os.dup2(os.openpty()[1], 1), os.isatty(1), os.dup2(out, 1), os.isatty(1)]') == [False, 1, True, 1, False]
        assert g('replace_while_asked(2000)') == 0
        assert g('os.closerange(1, 2), error_of(termios.tcgetattr, 1)')[1] == errno.EBADF


def full(y: Yard) -> None:
    """It waits in the write that finds the pipe full, and can be moved then. The pipe is doubled only once."""
    with piped(y) as (g, pipe):
        g.begin('numbers(out, 0, 100000)')
        for i, host in enumerate(('h2', 'home', 'h1', 'h2')):
            promises.wait_until('the pipe is full', lambda: in_pipe(pipe) > 32768, 60, y.pump)
            g.move(host)
            read_numbers(pipe, i * 20000, i * 20000 + 20000)
        read_numbers(pipe, 80000, 100000)
        assert g.end() == 100000 and fcntl.fcntl(pipe, fcntl.F_GETPIPE_SZ) == 1 << 17
        assert_ahead(g, 20000)


def broken(y: Yard) -> None:
    """The first write fails that follows the news of the reader's end."""
    with piped(y) as (g, pipe):
        assert g('numbers(out, 0, 1000)') == 1000
        pipe.close()
        assert g('numbers(out, 0, 1000)') == 0
        assert_ahead(g, 1000)


def threads(y: Yard) -> None:
    """Writes are answered ahead while another thread waits at home. They keep their order beside its trips and its own writes."""
    with piped(y) as (g, pipe):
        g('beside(lambda: select.select([], [], []))')
        g.begin('numbers(out, 0, 50000)')
        read_numbers(pipe, 0, 50000)
        assert g.end() == 50000
        assert_ahead(g, 20000)
        g('beside(trip_now_and_then)')
        fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 32768)  # only a write without room would enlarge this one
        g.begin('two_writers(100000)')
        got = bytearray()
        for part, host in enumerate(('h2', 'home', 'h1', None), 1):
            while len(got) < part * 1450000:
                assert select.select([pipe], [], [], 60)[0], f'nothing comes behind {len(got)} bytes'
                got += pipe.read(1 << 16)
            if host:
                promises.wait_until('it moves', lambda: y.move(g.p.pid, host)[0] == 0, 60, y.pump)
        assert g.end() == (100000, None) and got.replace(b'\0', b'') == b''.join(b'%07d\n' % i for i in range(100000))
        assert fcntl.fcntl(pipe, fcntl.F_GETPIPE_SZ) == 32768


def told_by_thread(y: Yard) -> None:
    """The first write fails that follows the reply to another thread, which may tell of the reader's end."""
    for _ in range(5):
        with piped(y) as (g, pipe):
            os.mkfifo(f'{g.dir}/news')
            with open(f'{g.dir}/news', 'r+b', buffering=0) as news:
                g('listen(os.open("news", os.O_RDONLY))')
                g.begin('numbers(out, 0, 1000), heard.acquire(), numbers(out, 0, 100)')
                read_numbers(pipe, 0, 1000)
                pipe.close()
                news.write(b'x')
                assert g.end() == (1000, True, 0)


def two_descriptors(y: Yard) -> None:
    """As after 2>&1. Writes by both keep their order, and most need neither home nor the agent."""
    with piped(y) as (g, pipe):
        before = g.waits()
        g.begin('take_turns([out, os.dup(out)], 0, 100000)')
        read_numbers(pipe, 0, 100000)
        g.end()
        assert g.waits() - before < 50000, f'it has waited {g.waits() - before} times'
        assert_ahead(g, 20000)


def beside_file(y: Yard) -> None:
    """Lines go into a file and a pipe in turn. Neither is ever ahead of the other, and most need neither home nor the agent."""
    with piped(y) as (g, pipe):
        log = g('os.open("log", os.O_WRONLY | os.O_CREAT)')
        before, got = g.waits(), b''
        g.begin(f'take_turns([{log}, out], 0, 200000)')
        while len(got) < 800000:
            assert select.select([pipe], [], [], 60)[0], f'nothing comes behind {len(got)} bytes'
            sizes = [os.path.getsize(f'{g.dir}/log')]
            got += pipe.read(1 << 20)
            sizes.append(os.path.getsize(f'{g.dir}/log'))
            assert sizes[0] - 8 <= len(got) <= sizes[1], f'the pipe has had {len(got)} bytes, the file {sizes}'
        g.end()
        with open(f'{g.dir}/log', 'rb') as f:
            assert [f.read(), got] == [b''.join(b'%07d\n' % i for i in range(first, 200000, 2)) for first in (0, 1)]
        assert g.waits() - before < 100000, f'it has waited {g.waits() - before} times'


def awkward(y: Yard) -> None:
    """What was answered fits into the pipe, whatever its sizes and descriptors, and however slow the reader is."""
    with piped(y) as (g, pipe):
        fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 1 << 18)  # only a write without room would enlarge this one
        g.begin('pieces([out, os.dup(out)], 30000), os.write(out, b"\\xff")')
        luck, got, reads = random.Random(), b'', 0
        while not got.endswith(b'\xff'):
            assert select.select([pipe], [], [], 60)[0], 'nothing comes'
            y.pump(0.003 * (reads % 2))
            got, reads = pipe.read(luck.randint(1, 1 << 18)), reads + 1
        g.end()
        assert fcntl.fcntl(pipe, fcntl.F_GETPIPE_SZ) == 1 << 18
        assert_ahead(g, 30000)


def stranger(y: Yard) -> None:
    """Nothing is lost when somebody else writes into the pipe by way of /proc, and takes the room that was promised."""
    with piped(y) as (g, pipe):
        g('numbers(out, 0, 1000)')
        read_numbers(pipe, 0, 1000)
        fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 32768)  # a stream does not enlarge this one
        ours = os.open(f'/proc/self/fd/{pipe.fileno()}', os.O_WRONLY | os.O_NONBLOCK)
        g.begin('numbers(out, 0, 300000)')
        got, reads = b'', 0
        while not got.endswith(b'0299999\n'):
            if reads % 5 == 4:
                with contextlib.suppress(BlockingIOError):
                    os.write(ours, bytes(65536))
                y.pump(0.01)  # what is on its way meets a full pipe
            assert select.select([pipe], [], [], 60)[0], f'nothing comes behind {len(got) // 8}'
            got += pipe.read(1 << 20).replace(b'\0', b'')
            reads += 1
        os.close(ours)
        assert g.end() == 300000 and got == b''.join(b'%07d\n' % i for i in range(300000))


def spliced(y: Yard) -> None:
    """Each piece of sendfile() takes a page of the pipe, however few bytes that holds. The reader pauses for longer than home would wait."""
    with piped(y) as (g, pipe):
        with open(f'{g.dir}/f', 'wb') as f:
            f.write(b'f' * 100)
        g.begin('pack(400), os.close(out)')
        let_pass(y, 6)
        assert pipe.readall() == b''.join(b'%0511d\n' % i + b'f' * 100 for i in range(400))
        assert g.end() == (400 * 612, None)


def spliced_at_home(y: Yard) -> None:
    """The same with pieces that its shepherd has not seen, in a pipe that cannot grow."""
    with piped(y) as (g, pipe):
        with open(f'{g.dir}/f', 'wb') as f:
            f.write(b'f' * 100)
        fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 1 << 20)
        g.move('home')
        g('pack(120)')
        g.move('h1')
        g.begin('sum(os.write(out, bytes(1024)) for _ in range(300)), os.close(out)')
        let_pass(y, 6)
        assert len(pipe.readall()) == 120 * 612 + 300 * 1024 and g.end() == (300 * 1024, None)


def size_after_stream(g: asked.Asked, pipe: BinaryIO) -> int:
    for i in range(0, 300000, 2000):  # each fits
        g(f'numbers(out, {i}, {i + 2000})')
        read_numbers(pipe, i, i + 2000)
    return fcntl.fcntl(pipe, fcntl.F_GETPIPE_SZ)


def stream(y: Yard) -> None:
    """A pipe that carries a stream is enlarged, unless a program has chosen its size."""
    with piped(y) as (g, pipe):
        assert size_after_stream(g, pipe) == 1 << 20
    with piped(y) as (g, pipe):
        fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 1 << 18)
        assert size_after_stream(g, pipe) == 1 << 18
    with piped(y) as (g, pipe):  # none of these fits
        g.begin('[os.write(out, bytes(1 << 17)) for _ in range(20)], os.close(out)')
        assert len(pipe.readall()) == 20 << 17 and fcntl.fcntl(pipe, fcntl.F_GETPIPE_SZ) == 1 << 20


def of_many(y: Yard) -> None:
    """Nor where that would take the last of what its user may have in pipes."""
    with open('/proc/sys/fs/pipe-user-pages-soft') as f:
        if (most := int(f.read()) // 256) not in range(20, 400):
            return print('not tried, as this machine has another limit:')
    with piped(y, user=random.randrange(60000, 64000)) as (g, pipe):
        g(f'[fcntl.fcntl(os.pipe()[0], fcntl.F_SETPIPE_SZ, 1 << 20) for _ in range({most - 10})]')
        assert size_after_stream(g, pipe) <= 1 << 17
        assert g.made_at_home()['write'] < 30000, 'it is not written ahead at all'


def shared(y: Yard) -> None:
    """A pipe that another process has open for writing is left to home."""
    with piped(y) as (g, pipe):
        with open(f'/proc/self/fd/{pipe.fileno()}', 'wb'):
            g('numbers(out, 0, 300)')
            assert g.made_at_home()['write'] >= 300


def sendfile(y: Yard) -> None:
    """sendfile() gives a pipe what fits. A move does not take that for a call that it has cut short."""
    with guest(y, 'home') as g:
        with open(f'{g.dir}/f', 'w') as f:
            f.write('x' * (1 << 20))
        g.begin('relay_until_signal()')
        promises.wait_until('it has begun', lambda: os.path.exists(f'{g.dir}/begun'), 60, y.pump)
        for _ in range(15):
            g.move('h1')
            waits = g.waits()
            promises.wait_until('it goes on', lambda: g.waits() > waits + 10, 30, y.pump)
            g.move('home')
        os.kill(g.p.pid, signal.SIGUSR1)
        assert g.end() is None


def read_last(y: Yard) -> None:
    """What fits into the pipe at home fits here, so a parent may read only when its child is done."""
    for size, count in (1, 65536), (100, 640), (512, 128), (1000, 64), (2048, 32):
        with piped(y) as (g, pipe):
            g('os.set_blocking(out, False)')
            assert g(f'sum(os.write(out, bytes({size})) for _ in range({count}))') == size * count == in_pipe(pipe)


def polled(y: Yard) -> None:
    """poll() tells of room only while there is some, although writes are ahead."""
    with piped(y) as (g, pipe):
        lines = g('polls_first(out, 10 ** 6)')
        assert lines < 10 ** 6 and len(pipe.read(1 << 24)) == 8 * lines


CASES = {c.__name__.replace('_', '-'): c for c in (ahead, between_children, asks_for_terminal, full, broken, threads, told_by_thread, two_descriptors,
                                                   beside_file, awkward, stranger, spliced, spliced_at_home, shared, stream,
                                                   of_many, sendfile, read_last, polled)}


def run(argv):
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
