#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What programs ask about an open file of home: the host answers as home would, mostly without a trip.

  file-questions.py [CASE...]
"""
import itertools
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises
from file_guest import anew, guest
from yard import Yard


def small_files(y: Yard) -> None:
    """What libraries ask about a file that they have just opened takes no trip, nor does the first write."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'text')
        asks = ('c.ioctl(fd, ctypes.c_ulong(0x802c542a), b), '  # TCGETS2
                'fcntl.fcntl(fd, fcntl.F_GETFL), os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_SEQUENTIAL), os.read(fd, 9), os.close(fd)')
        g('globals().update(c=ctypes.CDLL(None), b=ctypes.create_string_buffer(64))')
        before = g.made_at_home()
        assert g(f'{{({asks}) for _ in range(100) for fd in [os.open("f", os.O_RDONLY)]}}') == {(-1, 0o100000, None, b'text', None)}
        more = g.made_at_home() - before
        assert more['openat'] == 100 and more['fcntl'] + more['fadvise64'] + more['ioctl'] + more['close'] == 0, more

        def writes_at_home() -> int:
            before = g.made_at_home()
            g('[put(str(i), str(i)) for i in range(100)]')
            more = g.made_at_home() - before
            return more['write'] + more['lseek'] + more['ioctl']
        # The host answers them only for 25 ms after the open. Two writes tell the results.
        promises.wait_until('no write goes home', lambda: writes_at_home() <= 2, 30, y.pump)
        for i in range(100):
            with open(f'{g.dir}/{i}') as f:
                assert f.read() == str(i)


def statx(y: Yard) -> None:
    """What Rust and libuv ask instead of fstat() has home's answer, mostly without a trip."""
    with guest(y, 'home') as g:
        for i in range(100):
            anew(f'{g.dir}/{i}', 'x' * (i + 1))
        g('globals().update(c=ctypes.CDLL(None), b=ctypes.create_string_buffer(256))')
        g('globals().update(ask=lambda fd, mask: (c.statx(fd, b"", 0x1000, mask, b), b.raw))')  # AT_EMPTY_PATH
        each = '[(ask(fd, {}), os.close(fd)) for i in range(100) for fd in [os.open(str(i), os.O_RDONLY)]]'
        two = '[(ask(fd, 0xfff), ask(other, 0xfff), os.close(fd), os.close(other)) for fd, other in [(os.open("1", 0), os.open("2", 0))]]'
        questions = [each.format(0xfff), two, each.format('0xfff if i % 3 else 0x4001')]
        want = [g(q) for q in questions]
        g.move('h1')
        assert [g(q) for q in questions] == want

        def trips_for_all() -> int:
            before = g.made_at_home()
            assert g(questions[0]) == want[0]
            return (g.made_at_home() - before)['statx']
        promises.wait_until('few statx() go home', lambda: trips_for_all() < 50, 30, y.pump)
        mode = 'ask(fd, 0xfff)[1][28]'
        assert g(f'[({mode}, os.chmod("1", 0o600), {mode}) for fd in [os.open("1", 0)]]') == [(0o244, None, 0o200)]


def close_on_exec(y: Yard) -> None:
    """The host sets the flag without a trip. Home has it when it matters."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'text')
        g('globals().update(c=ctypes.CDLL(None))')
        marked = 'c.fcntl(fd, fcntl.F_GETFD), c.fcntl(fd, fcntl.F_SETFD, 1), c.fcntl(fd, fcntl.F_GETFD)'
        before = g.made_at_home()
        assert g(f'{{({marked}, os.read(fd, 9), os.close(fd)) for _ in range(100) for fd in [c.open(b"f", 0)]}}') == {(0, 0, 1, b'text', None)}
        more = g.made_at_home() - before
        assert more['fcntl'] + more['close'] == 0, more
        before = g.made_at_home()
        assert g(f'{{({marked}, os.write(fd, b"text"), os.close(fd)) for _ in range(100) for fd in [c.open(b"f", 1)]}}') == {(0, 0, 1, 4, None)}
        more = g.made_at_home() - before
        assert more['fcntl'] + more['write'] < 100, more  # a trial may expire
        for then, flag in [('0', 1), ('c.fcntl(fd, fcntl.F_SETFD, 0)', 0), ('c.ioctl(fd, 0x5450)', 0)]:  # FIONCLEX
            for host, mode in itertools.product(('', 'h2', 'home'), (os.O_RDONLY, os.O_WRONLY)):
                g(f'globals().update(fd=c.open(b"f", {mode}))')
                assert g(f'{marked}, {then}') == (0, 0, 1, 0)
                if host:
                    g.move(host)
                assert g('c.fcntl(fd, fcntl.F_GETFD), os.system(f"test -e /proc/self/fd/{fd}") >> 8') == (flag, flag), (then, host)
                if host:
                    g.move('h1')
        inherited = 'os.system(f"test -e /proc/self/fd/{fd}") >> 8'
        assert g(f'[({marked}, {inherited}) for fd in [c.open(b"f", 0)]]') == [(0, 0, 1, 1)]
        assert g(f'[(c.ioctl(fd, 0x5451), {inherited}) for fd in [c.open(b"f", 0)]]') == [(0, 1)]  # FIOCLEX


def asked_again(y: Yard) -> None:
    """Java asks for the size of a file between its reads. Home's answer serves for a moment, and no longer."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'text')
        g('globals().update(fd=os.open("f", 0))')

        def trips() -> int:
            before = g.made_at_home()
            assert g('{os.fstat(fd).st_size for _ in range(1000)}') == {4}
            more = g.made_at_home() - before
            return more['fstat'] + more['newfstatat']
        promises.wait_until('few fstat() go home', lambda: trips() < 500, 30, y.pump)
        for mode in 0o600, 0o640:
            os.chmod(f'{g.dir}/f', mode)
            assert g('os.fstat(fd).st_mode & 0o777, os.fchmod(fd, 0o400), os.fstat(fd).st_mode & 0o777') == (mode, None, 0o400)


def own_path(y: Yard) -> None:
    """clang reads the link of each header in /proc."""
    with guest(y) as g:
        for i in range(100):
            anew(f'{g.dir}/{i}', 'x')
        g('globals().update(path=lambda fd: os.readlink(f"/proc/self/fd/{fd}"))')
        where = os.path.realpath(g.dir)

        def trips_for_all() -> int:
            before = g.made_at_home()
            assert g('[(path(fd), os.close(fd))[0] for i in range(100) for fd in [os.open(str(i), 0)]]') == [f'{where}/{i}' for i in range(100)]
            return (g.made_at_home() - before)['readlink']
        promises.wait_until('few readlink() go home', lambda: trips_for_all() < 50, 30, y.pump)
        assert g('[path(a) + path(b) for a, b in [(os.open("1", 0), os.open("2", 0))]]') == [f'{where}/1{where}/2']
        assert g('[(path(fd), os.rename("1", "new"), path(fd)) for fd in [os.open("1", 0)]]') == [(f'{where}/1', None, f'{where}/new')]
        g('globals().update(fd=os.open("2", 0))')
        os.rename(f'{g.dir}/2', f'{g.dir}/other')
        assert g('path(fd)') == f'{where}/other'


def other_owners(y: Yard) -> None:
    """In a user namespace, a file that was just opened has the owner that the process sees at home."""
    with guest(y, 'home') as g:
        anew(f'{g.dir}/f', 'text')
        g('ctypes.CDLL(None).unshare(0x10000000)')
        ask = '{(os.fstat(fd).st_uid, os.close(fd)) for flags in (os.O_RDONLY, os.O_WRONLY) * 50 for fd in [os.open("f", flags)]}'
        assert g(ask) == {(65534, None)}
        g.move('h1')
        got = g(ask)
        assert got == {(65534, None)} and g.has_stayed(), got


def rest(y: Yard) -> None:
    """cat -n asks before each read how many bytes are left."""
    with guest(y) as g:
        anew(f'{g.dir}/f', 'x' * 100000)
        g('globals().update(fd=os.open("f", 0), rest=lambda: int.from_bytes(fcntl.ioctl(fd, 0x541b, bytes(4)), "little", signed=True))')
        before = g.made_at_home()
        assert g('[(rest(), len(os.read(fd, 100)))[0] for _ in range(1001)]') == list(range(100000, -1, -100))
        more = g.made_at_home() - before
        assert more['ioctl'] + more['read'] < 100, more
        with open(f'{g.dir}/f', 'a') as f:
            f.write('more')
        assert g('rest(), os.lseek(fd, 100010, 0), rest()') == (4, 100010, -6)
        os.truncate(f'{g.dir}/f', (4 << 30) + 7)
        assert g('globals().update(fd=os.open("f", 0)) or rest()') == 7


CASES = {c.__name__.replace('_', '-'): c for c in (small_files, statx, close_on_exec, asked_again, own_path, other_owners, rest)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
