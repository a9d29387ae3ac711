#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest's stream sockets are channels, and its waits need no trip. The other end, which is ours, notices nothing.

  sockets.py [CASE...]
"""
import contextlib
import errno
import functools
import os
import random
import signal
import socket
import struct
import sys
import threading
from collections.abc import Callable, Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises  # noqa: E402
import talker  # noqa: E402
from talker import Talker  # noqa: E402
from yard import Yard  # noqa: E402

WAYS = 'poll', 'select', 'epoll', 'edge'
SO_TIMESTAMPING = 37
TIMESTAMPS_OF_SENDS = 1 << 1 | 1 << 4 | 1 << 11  # TX_SOFTWARE, SOFTWARE, OPT_TSONLY
BLOCK = random.Random(1).randbytes(1000003)


@contextlib.contextmanager
def connected(y: Yard, kind: str) -> Iterator[tuple[Talker, socket.socket]]:
    theirs, ours = talker.ends(kind)
    with socket.socket(fileno=ours) as sock, Talker(y, theirs) as g:
        sock.settimeout(60)
        yield g, sock


@contextlib.contextmanager
def echoing(sock: socket.socket, n: int) -> Iterator[None]:
    thread = threading.Thread(target=lambda: [sock.sendall(sock.recv(100)) for _ in range(n)])
    thread.start()
    yield
    thread.join()


def until_lent(g: Talker, sock: socket.socket, wait: str = 'None', spins: bool = False) -> None:
    """A machine that stalls for a tenth of a second sends a channel back, so there are several tries."""
    def is_lent() -> bool:
        with echoing(sock, 200):
            return g.trips(f'talk(200, {wait}, {spins})', 200) < 40
    promises.wait_until('its calls make no trips', is_lent, 60, g.y.pump)


def round_trips(y: Yard, kind: str) -> None:
    """Whichever way it waits, also among descriptors that are never ready. Addresses and options are home's."""
    with connected(y, kind) as (g, sock):
        until_lent(g, sock)
        g('globals().update(idle=[os.eventfd(0), *os.pipe()[:1], (listener := socket.create_server(("127.0.0.1", 0))).fileno()], keep=listener)')
        for way in WAYS:
            g(f'globals().update(wait=waiter("{way}", 1, idle))')
            until_lent(g, sock, 'wait')
            until_lent(g, sock, 'wait', spins=True)
        assert g('sock.getsockname(), sock.getpeername()') == (sock.getpeername(), sock.getsockname())
        assert g('sock.setsockopt(1, socket.SO_KEEPALIVE, 1) or sock.getsockopt(1, socket.SO_KEEPALIVE)') == 1
        assert g.has_stayed()


def spinning(y: Yard) -> None:
    """A guest that polls for what does not come leaves home alone, and sees at once what it has brought about or heard of."""
    with connected(y, 'unix') as (g, sock):
        for way in 'poll', 'select', 'epoll':
            g(f'globals().update(fd=os.eventfd(0)) or globals().update(wait=waiter("{way}", 1))')
            promises.wait_until('it is quiet', lambda: g.trips('any(wait(0) for _ in range(3000))', False) < 30, 60, y.pump)
            assert g('{(wait(0), os.eventfd_write(fd, 1), wait(0), os.eventfd_read(fd), wait(0)) for _ in range(50)}') == {(False, None, True, 1, False)}
            ours = talker.copy_of(g.p.pid, g('fd'))
            for _ in range(20):
                os.eventfd_write(ours, 1)
                assert g('wait(0), os.eventfd_read(fd), wait(0)') == (True, 1, False)
            os.close(ours)


def replaced(y: Yard) -> None:
    """A quiet descriptor that is closed or replaced is so at once, also for its peer."""
    with connected(y, 'unix') as (g, sock):
        g('globals().update(wait=waiter("poll", 1)), any(wait(0) for _ in range(100))')
        assert g('wait(0), os.dup2(os.eventfd(1), fd), wait(0)')[::2] == (False, True)
        sock.setblocking(False)
        assert sock.recv(1) == b''


def timeouts(y: Yard) -> None:
    """None ends early, whether it ends on the host or at home."""
    with connected(y, 'tcp') as (g, sock):
        for way in WAYS:
            g(f'globals().update(wait=waiter("{way}", 1))')
            for seconds in 0.002, 0.03, 0.25:
                until_lent(g, sock, 'wait')
                assert g(f'(t := time.monotonic()) and wait({seconds}), time.monotonic() - t >= {seconds}') == (False, True)


def signals(y: Yard) -> None:
    """A handler ends a read that is held. One whose signal was sent before the bytes runs before the guest has them."""
    with connected(y, 'unix') as (g, sock):
        g('signal.signal(signal.SIGALRM, lambda *_: os.stat("/no such file")) is None')
        for call in 'os.read, fd, 1', 'select.select, [fd], [], []':
            until_lent(g, sock)
            assert g(f'signal.setitimer(0, .05) and error({call})') == -errno.ENOENT
        until_lent(g, sock)
        g.begin('[os.write(fd, b"x") and os.read(fd, 1) and len(heard) for _ in range(200)]')
        for _ in range(200):
            sock.recv(1)
            os.kill(g.p.pid, signal.SIGUSR1)
            sock.send(b'x')
        assert g.end() == list(range(1, 201))


def told_otherwise(y: Yard, kind: str) -> None:
    """Whoever hears of bytes in another way finds them at once, and the end as well."""
    with connected(y, kind) as (g, sock):
        until_lent(g, sock)
        sock.setblocking(False)
        for i in range(200):
            sock.send(b'abc')
            assert g('sock.recv(2, socket.MSG_DONTWAIT | socket.MSG_PEEK), sock.recvmsg(9, 99, socket.MSG_DONTWAIT)[:3], sock.send(b"d")') == \
                (b'ab', (b'abc', [], 0), 1)
            assert g('error(sock.recv, 1, socket.MSG_DONTWAIT)') == -errno.EAGAIN and sock.recv(9) == b'd'
        sock.send(b'last')
        sock.shutdown(socket.SHUT_WR)
        assert g('fcntl.ioctl(fd, termios.FIONREAD, bytes(4))[0], [sock.recv(9, socket.MSG_DONTWAIT) for _ in range(2)]') == (4, [b'last', b''])


def reset(y: Yard) -> None:
    """A look at an empty socket would take its error."""
    for call in 'os.read, fd, 1', 'os.write, fd, b"x"':
        with connected(y, 'tcp') as (g, sock):
            until_lent(g, sock)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0))
            sock.close()
            assert g(f'error({call}), error(os.read, fd, 1), error(os.write, fd, b"x")') == (-errno.ECONNRESET, b'', -errno.EPIPE)


def error_queue(y: Yard) -> None:
    """A timestamp that waits in the error queue raises POLLERR, although the connection is sound."""
    with connected(y, 'tcp') as (g, sock):
        until_lent(g, sock)
        ours = socket.socket(fileno=talker.copy_of(g.p.pid, g('fd')))
        with ours:
            ours.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPING, TIMESTAMPS_OF_SENDS)
        assert g('sum(os.write(fd, b"x") + 0 * sum(range(3000)) for _ in range(500))') == 500
        g('sock.shutdown(socket.SHUT_WR)')
        assert len(b''.join(iter(lambda: sock.recv(999), b''))) == 500


def signalfd_in_set(y: Yard) -> None:
    """A look at that set by another process would take the event away. The signalfd joins it while the socket is lent."""
    with connected(y, 'tcp') as (g, sock):
        g('globals().update(p=select.epoll(), libc=__import__("ctypes").CDLL(None)), p.register(fd, 1)')
        until_lent(g, sock, 'lambda t: p.poll(t)')
        g('signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR2]) and 0')
        events = g('libc.signalfd(-1, (1 << signal.SIGUSR2 - 1).to_bytes(128, "little"), 0)')
        g(f'p.register({events}, 1)')
        for _ in range(10):
            with echoing(sock, 50):
                assert g('talk(50, lambda t: p.poll(t), True)') == 50
            os.kill(g.p.pid, signal.SIGUSR2)
            assert g(f'p.poll(0), len(os.read({events}, 128))') == ([(events, 1)], 128)


def single_bytes(y: Yard) -> None:
    """A Unix socket holds few small writes. What was answered fits, so the guest can move while its reader stands."""
    with connected(y, 'unix') as (g, sock):
        until_lent(g, sock)
        g('os.set_blocking(fd, False)')
        sent = g('next(i for i in range(99999) if error(os.write, fd, part(i, 1)) < 0)')
        for host in 'h2', 'home':
            g.move(host)
        sock.setblocking(False)
        assert sent > 100 and sock.recv(99999) == BLOCK[:sent]


def descriptor_amid(y: Yard) -> None:
    with connected(y, 'unix') as (g, sock):
        until_lent(g, sock)
        sock.send(b'aa')
        socket.send_fds(sock, [b'bb'], [0])
        sock.send(b'cc')
        assert g('os.read(fd, 2), [(x[0], len(x[1])) for x in [socket.recv_fds(sock, 9, 1)]], os.read(fd, 9)') == (b'aa', [(b'bb', 1)], b'cc')
        until_lent(g, sock)
        g('os.write(fd, b"aa"), socket.send_fds(sock, [b"bb"], [0]), os.write(fd, b"cc")')
        data, fds = socket.recv_fds(sock, 4, 1)[:2]
        assert (data, len(fds), sock.recv(9)) == (b'aabb', 1, b'cc')
        os.close(fds[0])


def clean_end(y: Yard, kind: str) -> None:
    """To close with bytes that were only looked at would reset the peer."""
    with connected(y, kind) as (g, sock):
        until_lent(g, sock)
        with echoing(sock, 20):
            g('talk(20), close()')
        assert sock.recv(1) == b''


def killed(y: Yard) -> None:
    """The same when it is killed; and what it has written arrives."""
    with connected(y, 'tcp') as (g, sock):
        until_lent(g, sock)
        with echoing(sock, 20):
            g.begin('talk(20), os.write(fd, b"last"), compute_until_flag()')
            g.await_computing()
        os.kill(g.p.pid, signal.SIGKILL)
        assert [sock.recv(9), sock.recv(9)] == [b'last', b'']


def waiting_thread(y: Yard) -> None:
    """A thread that waits at home hears of a socket that another uses often, or adds to its set."""
    with connected(y, 'tcp') as (g, sock):
        for way in 'poll', 'epoll':
            g(f'globals().update(t=threading.Thread(target=lambda: heard.append(waiter("{way}", 1)(50)))), t.start()')
            g('time.sleep(.2), [os.write(fd, b"x") for _ in range(300)]')
            sock.send(b'y')
            assert g('t.join() or heard.pop(), os.read(fd, 9)') == (True, b'y')
            got = b''
            while len(got) < 300:
                got += sock.recv(300)
        g('globals().update(p=select.epoll()), any(p.poll(0) for _ in range(50))')
        g('globals().update(t=threading.Thread(target=lambda: heard.append(p.poll(50)))), t.start()')
        until_lent(g, sock)
        g('p.register(fd, 1)')
        sock.send(b'y')
        assert g('t.join() or heard.pop()') == [(g.fd, 1)]


def edges(y: Yard, way: str) -> None:
    """An edge is not lost when the loan begins or ends. An entry that has fired once stays silent."""
    with connected(y, 'tcp') as (g, sock):
        g(f'globals().update(wait=waiter("{way}", 1))')
        for ending in 'os.close(os.dup(fd))', 'os.waitpid(os.fork() or os._exit(0), 0)', 'time.sleep(.01)':
            with echoing(sock, 100):
                assert g('talk(100, wait)') == 100
            sock.send(b'x')
            assert g(f'{ending}, wait(0), os.read(fd, 9)')[1:] == (True, b'x')
        g('globals().update(p=select.epoll()), p.register(fd, 1 | select.EPOLLONESHOT)')
        with echoing(sock, 100):
            assert g('talk(100, lambda t: select.select([fd], [], []) and heard.extend(p.poll(0)) or 1), len(heard)') == (100, 1)
        sock.send(b'x')
        assert g('p.poll(0), os.close(os.dup(fd)), p.poll(0)') == ([], None, [])


def mixed_set(y: Yard) -> None:
    """One epoll_wait() gives the events of channels and of the rest, and lets none starve."""
    with connected(y, 'tcp') as (g, sock):
        event = g('globals().update(p=select.epoll(), e=os.eventfd(0)) or p.register(fd, 1) or p.register(e, 1) or e')
        until_lent(g, sock, 'lambda t: p.poll(t)')
        sock.send(b'x')
        g('os.eventfd_write(e, 1)')
        assert g('{tuple(sorted(p.poll(0))) for _ in range(20)}') == {tuple(sorted([(g.fd, 1), (event, 1)]))}
        assert g('{x for _ in range(20) for x, _ in p.poll(0, 1)}') == {g.fd, event}
        assert g('p.unregister(fd), p.poll(0), p.register(fd, 4), os.eventfd_read(e), p.poll(0)')[1::3] == ([(event, 1)], [(g.fd, 4)])
        assert g('error(p.register, fd, 1), error(p.modify, e + 1, 1)')[0] == -errno.EEXIST


def stream(y: Yard, kind: str) -> None:
    """Both ways at once, in few trips. A kernel that cannot peek from an offset is used just the same."""
    n = 20 * len(BLOCK)
    with connected(y, kind) as (g, sock):
        sender = threading.Thread(target=lambda: [sock.sendall(BLOCK) for _ in range(20)])
        sender.start()
        before = g.made_at_home()
        g.begin(f'os.set_blocking(fd, False) or both({n}, "poll")')
        got = bytearray()
        while len(got) < n:
            got += sock.recv(1 << 20)
        sender.join()
        assert g.end() == (n, n) and got == BLOCK * 20
        made = g.made_at_home() - before
        assert made['read'] + made['write'] < 1000, made


def many(y: Yard) -> None:
    """A rank has a socket for each other rank. One search of the node answers for all: a hundred would take minutes of waiting."""
    with connected(y, 'tcp') as (g, sock), socket.create_server(('127.0.0.1', 0), backlog=128) as listener:
        g.move('home')
        g(f'globals().update(all=[socket.create_connection({listener.getsockname()}) for _ in range(100)])')
        ours = [listener.accept()[0] for _ in range(100)]
        g.move('h1')
        for _ in range(12):
            g('len([s.send(b"x") for s in all])')
        promises.wait_until('all are lent', lambda: g.trips('len([s.send(b"x") for s in all * 3])', 300) < 10, 20, y.pump)
        for end in ours:
            end.close()


def turned_off(y: Yard) -> None:
    with connected(y, 'tcp') as (g, sock):
        until_lent(g, sock)
        g.lend(False)
        with echoing(sock, 100):
            assert g.trips('talk(100, waiter("poll", 1))', 100) >= 300


def each(case: Callable[[Yard, str], None], *variants: str) -> dict[str, Callable[[Yard], None]]:
    return {f'{case.__name__.replace("_", "-")} {v}': functools.partial(lambda y, v: case(y, v), v=v) for v in variants}


CASES = {**{c.__name__.replace('_', '-'): c for c in (spinning, replaced, timeouts, signals, reset, signalfd_in_set, single_bytes, descriptor_amid,
                                                      killed, error_queue, waiting_thread, mixed_set, many, turned_off)},
         **each(round_trips, 'tcp', 'unix'), **each(told_otherwise, 'tcp', 'unix'), **each(clean_end, 'tcp', 'unix'), **each(stream, 'tcp', 'unix'),
         **each(edges, 'edge', 'once')}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    names = promises.names_of(argv)
    promises.each_case(y, [(name, lambda case=case: case(y)) for name, case in CASES.items() if not names or name.split()[0] in names])


promises.main(run, apart=True)
