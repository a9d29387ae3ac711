#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Two guests at the ends of one channel exchange their bytes directly. Whatever happens to either, or to their link, no byte is lost,
doubled or out of order.

  short-cuts.py [CASE...]      GODWIT_FULL=1: ten times as much
"""
import contextlib
import functools
import os
import random
import select
import signal
import socket
import sys
from collections.abc import Callable, Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises  # noqa: E402
import talker  # noqa: E402
from talker import Talker  # noqa: E402
from yard import Yard  # noqa: E402

MUCH = (300 if 'GODWIT_FULL' in os.environ else 30) << 20
SOME = 8 << 20
NOBODY = 65534


class Pair:
    """The second writes, and the first reads."""

    def __init__(self, reader: Talker, writer: Talker) -> None:
        self.reader, self.writer, self.at = reader, writer, 0

    def carry(self, n: int) -> None:
        self.writer.begin(f'pour({self.at}, {self.at + n}, most=20000)')
        self.reader.begin(f'drain({self.at}, {self.at + n})')
        self.at += n
        assert (self.reader.end(), self.writer.end()) == (self.at, self.at)

    def is_direct(self) -> bool:
        before = self.writer.link_bytes()
        self.carry(SOME)
        return self.writer.link_bytes() - before < SOME // 4 and self.writer.short_cuts() > 0

    def until_direct(self) -> None:
        promises.wait_until('few bytes go by way of home', self.is_direct, 100, self.reader.y.pump)


@contextlib.contextmanager
def pair(y: Yard, kind: str) -> Iterator[Pair]:
    first, second = talker.ends(kind)
    with Talker(y, first, 'h1') as reader, Talker(y, second, 'h2') as writer:
        yield Pair(reader, writer)


def break_short_cut(g: Talker) -> None:
    """Of an agent's connections, the one that its shepherd lacks."""
    shepherd, agent = g.y.helpers(g.p.pid)
    with contextlib.suppress(OSError):
        homes = {s.getsockname() for s in talker.tcp_sockets(shepherd)}
        for s in talker.tcp_sockets(agent):
            if homes and g.y.helpers(g.p.pid) == (shepherd, agent) and s.getpeername() not in homes:
                s.shutdown(socket.SHUT_RDWR)


def direct(y: Yard, kind: str) -> None:
    """And again after the link has broken, and after a move. The end comes behind the last byte."""
    with pair(y, kind) as p:
        p.until_direct()
        break_short_cut(p.writer)
        p.until_direct()
        p.reader.move('h2')
        p.until_direct()
        p.writer.begin(f'pour({p.at}, {p.at + 50000}, most=5000), close()')
        assert p.reader(f'drain({p.at}, {p.at + 99999})') == p.at + 50000


def unreachable(y: Yard, kind: str) -> None:
    y.send('short-cuts 0')
    try:
        with pair(y, kind) as p:
            p.carry(SOME)
            assert not p.is_direct() and p.writer.has_stayed() and p.reader.has_stayed()
            assert 'talks to a guest on h' in y.logged()
    finally:
        y.send('short-cuts 1')


def stranger(y: Yard, kind: str) -> None:
    """Another user has taken the name at which the shepherds would meet. He gets nothing, and the bytes go by way of home."""
    with pair(y, kind) as p, socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as taken:
        low, high = sorted(g('os.fstat(fd).st_ino') for g in (p.reader, p.writer))
        taken.bind(f'\0godwit/channel-1/{low}-{high}'.ljust(108, '\0'))
        os.seteuid(NOBODY)  # a peer sees who has called listen()
        try:
            taken.listen()
        finally:
            os.seteuid(0)
        taken.settimeout(60)
        p.carry(SOME)
        with taken.accept()[0] as shepherd:
            shepherd.settimeout(60)
            assert socket.recv_fds(shepherd, 1, 1)[:2] == (b'', [])
        assert not p.is_direct()


def write_and_compute(p: Pair) -> int:
    """Bytes that only the two hosts have. Returns their end."""
    p.until_direct()
    p.writer.begin(f'pour({p.at}, {p.at + 20000}, most=2000), compute_until_flag()')
    p.writer.await_computing()
    return p.at + 20000


def killed_writer(y: Yard, kind: str) -> None:
    """A slow reader gets all that was written, and then the end."""
    with pair(y, kind) as p:
        end = write_and_compute(p)
        os.kill(p.writer.p.pid, signal.SIGKILL)
        p.writer.p.finish(y.pump)
        assert p.reader(f'drain({p.at}, {end + 1})') == end


def lost_reader(y: Yard, kind: str) -> None:
    """Its host dies. The writer learns that as if the reader had been killed at home."""
    with pair(y, kind) as p:
        p.until_direct()
        p.writer.begin('error(pour, 0, 1 << 40)')
        os.kill(y.helpers(p.reader.p.pid)[1], signal.SIGKILL)
        assert p.writer.end() < 0


def seen_and_moved(y: Yard, kind: str) -> None:
    """What a reader knows to be there still is when it has come home, although the writer's helpers stand."""
    with pair(y, kind) as p:
        end = write_and_compute(p)
        count = 'int.from_bytes(fcntl.ioctl(fd, termios.FIONREAD, bytes(4)), "little")'
        promises.wait_until('all has come', lambda: p.reader(count) == end - p.at, 60, y.pump)
        agent = y.helpers(p.writer.p.pid)[1]
        os.kill(agent, signal.SIGSTOP)
        try:
            p.reader.move('home')
            assert p.reader(f'os.set_blocking(fd, False) or os.read(fd, 99999) == part({p.at}, {end - p.at})')
        finally:
            os.kill(agent, signal.SIGCONT)
        p.writer.raise_flag()
        p.writer.end()
        p.at = end
        p.reader('os.set_blocking(fd, True)')
        p.carry(100000)


def told_otherwise(y: Yard, kind: str) -> None:
    """A reader that hears of bytes by way of home finds them at once. One that gets bytes finds what their writer did before."""
    with pair(y, kind) as p:
        p.until_direct()
        for _ in range(100):
            p.writer(f'[os.write(fd, part({p.at} + i, 1)) for i in range(3)]')
            assert p.reader(f'bool(select.select([fd], [], [], 0)[0]) and os.read(fd, 9) == part({p.at}, 3)')
            p.at += 3
        path = f'{p.writer.dir}/count'
        p.writer(f'globals().update(out=os.open("{path}", os.O_WRONLY | os.O_CREAT))')
        p.writer.begin('all(os.write(out, b"x") and os.write(fd, b"a") and os.write(fd, b"b") for _ in range(2000))')
        assert p.reader(f'all(os.read(fd, 1) and os.stat("{path}").st_size > i // 2 for i in range(4000))') and p.writer.end()


def second_writer(y: Yard, kind: str) -> None:
    """Somebody writes into the pipe by way of /proc while some of the guest's bytes are only on the hosts."""
    with pair(y, kind) as p:
        end = write_and_compute(p)
        with open(f'/proc/{p.writer.p.pid}/fd/{p.writer.fd}', 'wb', buffering=0) as ours:
            ours.write(b'<stranger>')
        p.writer.raise_flag()
        p.writer.end()
        p.writer('close()')
        assert p.reader(f'(x := b"".join(iter(lambda: os.read(fd, 999), b""))).count(b"<stranger>") == 1 and '
                        f'x.replace(b"<stranger>", b"") == part({p.at}, {end - p.at})')


def restless(y: Yard, kind: str) -> None:
    """Both fork, execute programs and get signals. They are moved and stopped, and their link breaks."""
    luck = promises.seed_of([])
    for way in None, luck.choice(['poll', 'select', 'epoll']), 'edge':
        with pair(y, kind) as p:
            both = p.reader, p.writer
            for g, work in zip(both, ('drain(0, ', 'pour(0, ') if kind == 'pipe' else ('both(', 'both(')):
                g.begin(f'os.set_blocking(fd, {not way}) or {work}{MUCH}, {way!r}, between=restless)')
            while len(select.select([g.say for g in both], [], [], 0)[0]) < 2:
                y.pump(luck.random() / 8)
                disturb(luck, luck.choice(both))
            assert [g.end() for g in both] == [MUCH if kind == 'pipe' else (MUCH, MUCH)] * 2


def disturb(luck: random.Random, g: Talker) -> None:
    what = luck.choice(['h1', 'h2', 'h3', 'h1', 'h2', 'home', 'break', 'break', 'signal', 'stop'])
    if what == 'break':
        break_short_cut(g)
    elif what in ('signal', 'stop'):
        for signo in [signal.SIGUSR1] if what == 'signal' else [signal.SIGSTOP, signal.SIGCONT]:
            os.kill(g.p.pid, signo)
    else:
        g.y.move(g.p.pid, what)


def each(case: Callable[[Yard, str], None], *kinds: str) -> dict[str, Callable[[Yard], None]]:
    return {f'{case.__name__.replace("_", "-")} {kind}': functools.partial(case, kind=kind) for kind in kinds or talker.KINDS}


CASES = {**each(direct), **each(unreachable, 'tcp'), **each(killed_writer), **each(lost_reader), **each(seen_and_moved), **each(told_otherwise),
         **each(second_writer, 'pipe'), **each(stranger, 'pipe'), **each(restless)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    names = promises.names_of(argv)
    promises.each_case(y, [(name, lambda case=case: case(y)) for name, case in CASES.items() if not names or name.split()[0] in names])


promises.main(run, apart=True)
