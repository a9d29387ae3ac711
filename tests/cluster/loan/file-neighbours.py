#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Programs at home that write or watch the files of a guest are not disturbed by it.

The nodes run under a filter that refuses quotactl_fd, as Docker's does.

  file-neighbours.py [CASE...]
"""
import contextlib
import ctypes
import os
import signal
import struct
import subprocess
import sys

LIB = os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib')
sys.path.insert(0, LIB)
import promises  # noqa: E402
from file_guest import FULL, anew, guest, is_leased  # noqa: E402

IN_CLOSE_WRITE = 8
LINES = ''.join(f'{i:07}\n' for i in range(20000))


def lend(y, g, name, reading):
    promises.wait_until(f'{name} is lent', lambda: g(reading) and is_leased(f'{g.dir}/{name}'), 30, y.pump)


def assert_given_back(y, g, name):
    subprocess.run(['truncate', '-s', str(len(LINES)), f'{g.dir}/{name}'], check=True)
    assert not is_leased(f'{g.dir}/{name}')


def idle(y):
    """Whatever the guest does instead of reading, truncate(1) gets the file, and the guest reads on where it was."""
    instead = {'waits': '0', 'stopped': '0', 'computes': 'any(heard for _ in iter(int, 1))',
               'sleeps': 'any(time.sleep(0.3) or heard for _ in iter(int, 1))',
               'asks': 'any(os.fstat(fd) and time.sleep(0.05) or heard for _ in iter(int, 1))'}
    with contextlib.ExitStack() as stack:
        guests = {how: stack.enter_context(guest(y)) for how in instead}
        for how, g in guests.items():
            anew(f'{g.dir}/f', LINES)
            g('globals().update(heard=[], fd=os.open("f", os.O_RDONLY)) or signal.signal(signal.SIGUSR1, lambda *_: heard.append(1)) and 0 or 0')
            lend(y, g, 'f', 'os.lseek(fd, 0, 0), [os.read(fd, 8) for _ in range(100)]')
            g.begin(instead[how])
            if how == 'stopped':
                os.kill(g.p.pid, signal.SIGSTOP)
        for how, g in guests.items():
            assert_given_back(y, g, 'f')
            os.kill(g.p.pid, signal.SIGCONT)
            os.kill(g.p.pid, signal.SIGUSR1)
            g.end()
            assert g('os.read(fd, 8)') == b'0000100\n', how
            assert g.has_stayed(), how


def never_read(y):
    with guest(y) as g:
        anew(f'{g.dir}/f', LINES)
        lend(y, g, 'f', 'os.open("f", os.O_RDONLY)')
        assert_given_back(y, g, 'f')


def silent_host(y):
    """It cannot give the file back, so home takes it."""
    with guest(y) as g:
        agent = y.helpers(g.p.pid)[1]
        anew(f'{g.dir}/f', LINES)
        g('globals().update(heard=[], fd=os.open("f", os.O_RDONLY)) or signal.signal(signal.SIGUSR1, lambda *_: heard.append(1)) and 0 or 0')
        g.begin('any(scan(fd, 0, 2000) or heard for _ in iter(int, 1)) and heard')
        promises.wait_until('it is lent', lambda: is_leased(f'{g.dir}/f'), 30, y.pump)
        os.kill(agent, signal.SIGSTOP)
        try:
            promises.wait_until('it is back', lambda: not is_leased(f'{g.dir}/f'), 60, y.pump)
        finally:
            os.kill(agent, signal.SIGCONT)
        os.kill(g.p.pid, signal.SIGUSR1)
        assert g.end() == [1]


def closes_told(watcher):
    with contextlib.suppress(BlockingIOError):
        return struct.unpack_from('iI', os.read(watcher, 4096))[1] == IN_CLOSE_WRITE
    return False


def closed_once(y):
    """Where files are direct, a watcher hears of no close before the writer's own, whatever takes the file home."""
    libc = ctypes.CDLL(None)
    with guest(y) as g:
        g.callback(y.send, 'direct no')
        for setting, flags in ('yes', 'os.O_WRONLY'), ('yes', 'os.O_RDWR'), (g.dir, 'os.O_WRONLY | os.O_APPEND'):
            y.send(f'direct {setting}')
            anew(f'{g.dir}/f', LINES)
            watcher = libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
            g.callback(os.close, watcher)
            assert libc.inotify_add_watch(watcher, g.dir.encode(), IN_CLOSE_WRITE) > 0
            g.move('h2')
            g(f'globals().update(fd=os.open("f", {flags}))')
            for step in 'subprocess.call("true")', 'fcntl.flock(fd, fcntl.LOCK_EX)', 'os.close(os.dup(fd))', 'h1', 'home', 'h1':
                assert g('numbers(fd, 0, 300)') == 300
                (g if '(' in step else g.move)(step)
                assert not closes_told(watcher), f'{flags}: told of a close at {step}'
            g('os.close(fd)')
            promises.wait_until('its close is told', lambda: closes_told(watcher), 30, y.pump)


def refused_quotactl(y):
    """On a disk without quotas, writes still go ahead."""
    with contextlib.suppress(FileNotFoundError), open('/proc/sys/fs/quota/allocated_dquots') as f:
        if int(f.read()):
            return print('     refused-quotactl: skipped, as this machine has quotas')
    with guest(y) as g:
        assert g('numbers(os.open("f", os.O_WRONLY | os.O_CREAT), 0, 5000)') == 5000
        trips = g.made_at_home()['write']
        assert trips < 500, f'{trips} trips'


CASES = {c.__name__.replace('_', '-'): c for c in (idle, never_read, silent_host, closed_once, refused_quotactl)}


def run(argv):
    y = promises.start_yard()
    names = promises.names_of(argv) or [name for name in CASES if FULL or name != 'silent-host']
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in names])


if 'GODWIT_FILTERED' not in os.environ and os.geteuid() == 0:
    os.environ['GODWIT_FILTERED'] = '1'
    os.execv(sys.executable, [sys.executable, f'{LIB}/container.py', '--refuse', 'quotactl_fd', sys.executable, *sys.argv])
promises.main(run, apart=True)
