#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest that changes its signal mask or its handlers all the time makes few trips, and loses no signal.

  signal-loans.py [CASE...]
"""
import contextlib
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
import standstill
from yard import Yard

TURNS = 2000  # of two changes
ROUNDS = 6
SYS_OPENAT = 257
TOLD_BYTES = 1 << 20
GUEST = '''
import ctypes, os, signal, sys, threading, time
from signal import SIGALRM, SIGCHLD, SIGFPE, SIGUSR1, SIGUSR2, SIG_BLOCK, SIG_UNBLOCK, SIG_DFL, SIG_IGN, pthread_sigmask as mask
seen = []
def note(sig, _):
    seen.append(sig)
for sig in SIGALRM, SIGUSR1, SIGUSR2:
    signal.signal(sig, note)
def masks(turns, sig=SIGUSR1):
    for _ in range(turns):
        mask(SIG_BLOCK, [sig]), mask(SIG_UNBLOCK, [sig])
def actions(turns, sig=SIGFPE, other=SIG_DFL):
    for _ in range(turns):
        signal.signal(sig, note), signal.signal(sig, other)
def blocking(sig, what, *args):
    mask(SIG_BLOCK, [sig])
    try:
        return what(*args)
    finally:
        mask(SIG_UNBLOCK, [sig])
def scratch_files(turns):
    for _ in range(turns):
        os.close(blocking(SIGUSR1, os.open, 'scratch', os.O_RDWR | os.O_CREAT | os.O_EXCL))
        blocking(SIGUSR1, os.unlink, 'scratch')
def is_late_behind_a_name():
    while not blocking(SIGUSR2, os.access, 'told', os.W_OK):
        pass
    return not seen
def meet_writer(sig):
    """What has come during an open() for which it has just changed its mask, and what after it."""
    scratch_files(50), seen.clear()
    fd, during = blocking(sig, lambda: (os.open('fifo', os.O_RDONLY), seen[:]))
    after = seen[:]
    os.close(fd)
    return during, after
def change_and_compute(turns):
    for _ in range(turns):
        masks(1), actions(1)
    signal.signal(SIGFPE, note), mask(SIG_BLOCK, [SIGUSR1]), signal.signal(SIGALRM, SIG_DFL)
    while not seen:
        pass
def change_until_signal():
    while not seen:
        masks(1), actions(1)
def arm_posix_timer():
    libc, timer = ctypes.CDLL(None), ctypes.c_void_p()
    assert libc.timer_create(time.CLOCK_MONOTONIC, None, ctypes.byref(timer)) == 0
def signal_is_late(fd, size):
    mask(SIG_BLOCK, [SIGUSR2]), signal.signal(SIGALRM, SIG_DFL)
    at = 0
    while os.pread(fd, 64, at)[:1] != b'!':
        masks(2)
        at = (at + 64) % size
    mask(SIG_UNBLOCK, [SIGUSR2])
    return not seen
def alarm_is_late():
    signal.setitimer(signal.ITIMER_REAL, 0.002)
    mask(SIG_BLOCK, [SIGALRM])
    end = time.monotonic() + 0.004
    while time.monotonic() < end:
        pass
    mask(SIG_UNBLOCK, [SIGALRM])
    return not seen
''' + asked.ANSWERS


def guest(y: Yard, host: str = 'h1') -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], host)


def trips_of(g: asked.Asked, what: str) -> int:
    before = g.made_at_home()
    g(what)
    made = g.made_at_home() - before
    return made['rt_sigprocmask'] + made['rt_sigaction']


def shown(g: asked.Asked, field: str) -> set[int]:
    """By home's kernel."""
    with open(f'/proc/{g.p.pid}/status') as f:
        bits = int(dict(line.split(':', 1) for line in f)[field], 16)
    return {sig for sig in range(1, 65) if bits >> (sig - 1) & 1}


def is_lent(g: asked.Asked) -> bool:
    """The guest blocks neither of the two. Home blocks both for a step of its own."""
    return shown(g, 'SigBlk') & {signal.SIGUSR2, signal.SIGTERM} == {signal.SIGUSR2}


def lent(g: asked.Asked) -> None:
    promises.wait_until('home has lent its signals', lambda: is_lent(g), 60, g.y.pump)


def waits_for_writer(g: asked.Asked) -> bool:
    """In openat(), which waits only for a FIFO."""
    with open(f'/proc/{g.p.pid}/syscall') as f:
        call = f.read().split()
    return call[0] == str(SYS_OPENAT) and not int(call[3], 16) & os.O_CREAT


def few_trips(y: Yard) -> None:
    for what in 'masks', 'actions':
        with guest(y) as g:
            g(f'{what}({TURNS})')
            waits = g.waits()
            trips = trips_of(g, f'{what}({10 * TURNS})')
            assert trips < TURNS and g.waits() - waits < 2 * TURNS, f'{what}: {trips} trips, {g.waits() - waits} waits'
            assert g.has_stayed()


def around_calls(y: Yard) -> None:
    """As sort does for its temporary files."""
    with guest(y) as g:
        g('scratch_files(50)')
        trips = trips_of(g, f'scratch_files({TURNS // 2})')
        assert trips < TURNS // 2, f'{trips} trips for {2 * TURNS} changes'
        assert g('mask(SIG_BLOCK, [])') == set() and g.has_stayed()


def own_mask_in_a_call(y: Yard) -> None:
    """A call between two loans has the guest's mask, and a signal that it has kept out comes when that changes."""
    with guest(y) as g:
        os.mkfifo(f'{g.dir}/fifo')
        for blocked, want in (signal.SIGUSR2, ([], [signal.SIGUSR2])), (signal.SIGUSR1, ([signal.SIGUSR2], [signal.SIGUSR2])):
            g.begin(f'meet_writer({blocked:d})')
            promises.wait_until('it waits for a writer', lambda: waits_for_writer(g), 60, y.pump)
            assert shown(g, 'SigBlk') == {blocked}
            os.kill(g.p.pid, signal.SIGUSR2)
            with open(f'{g.dir}/fifo', 'r+b', buffering=0):
                assert g.end() == want


def told_by_a_name(y: Yard) -> None:
    """The call that finds the name also brings the next loan."""
    with guest(y) as g:
        for _ in range(20):
            g(f'seen.clear(), masks({TURNS // 4})')
            g.begin('is_late_behind_a_name()')
            promises.wait_until('it blocks the signal', lambda: signal.SIGUSR2 in shown(g, 'SigBlk'), 60, y.pump)
            os.kill(g.p.pid, signal.SIGUSR2)
            os.mkdir(f'{g.dir}/told')
            assert not g.end()
            os.rmdir(f'{g.dir}/told')


def home_gets_the_outcome(y: Yard) -> None:
    """Although the guest makes no further call."""
    with guest(y) as g:
        assert signal.SIGALRM in shown(g, 'SigCgt')
        g.begin(f'change_and_compute({TURNS})')
        promises.wait_until('home knows', lambda: signal.SIGALRM not in shown(g, 'SigCgt'), 60, y.pump)
        os.kill(g.p.pid, signal.SIGUSR2)
        g.end()
        os.kill(g.p.pid, signal.SIGUSR1)
        os.kill(g.p.pid, signal.SIGFPE)
        assert g('seen') == [signal.SIGUSR2, signal.SIGFPE] and g.has_stayed()


def waiting_signal(y: Yard) -> None:
    """It comes before the call returns that lets it in."""
    with guest(y) as g:
        g('len(mask(SIG_BLOCK, [SIGUSR2])), signal.raise_signal(SIGUSR2)')
        assert g(f'masks({TURNS}), len(mask(SIG_UNBLOCK, [SIGUSR2])), seen[:]')[2] == [signal.SIGUSR2]


def own_alarm(y: Yard) -> None:
    with guest(y) as g:
        for _ in range(5):
            assert not g(f'seen.clear(), masks({TURNS}, SIGALRM), alarm_is_late()')[2]


def told_by_a_file(y: Yard) -> None:
    """One that has no lease, and that the guest reads without a call at home."""
    with guest(y) as g, open(f'{g.dir}/told', 'w+b', buffering=0) as told:
        fd = g("os.open('told', os.O_RDONLY)")
        for _ in range(20):
            os.pwrite(told.fileno(), bytes(TOLD_BYTES), 0)
            g('seen.clear(), bool(signal.signal(SIGALRM, note))')
            g.begin(f'signal_is_late({fd}, {TOLD_BYTES})')
            promises.wait_until('it blocks the signal', lambda: signal.SIGALRM not in shown(g, 'SigCgt'), 60, y.pump)
            os.kill(g.p.pid, signal.SIGUSR2)
            os.pwrite(told.fileno(), b'!' * TOLD_BYTES, 0)
            assert not g.end()


def direct_file(y: Yard) -> None:
    y.send('direct yes')
    y.send('fault shepherd shep-unwatched')
    try:
        with guest(y) as g:
            g("[os.write(fd, b'x') for fd in [os.open('direct', os.O_RDWR | os.O_CREAT)] * 100]")
            assert trips_of(g, 'masks(200)') >= 400
    finally:
        y.send('direct no')
        y.send('fault shepherd -')


def at_home_only(y: Yard) -> None:
    """Each of these changes is a trip."""
    for first, what in (('0', 'actions({}, SIGUSR1, SIG_IGN)'), ('0', 'actions({}, SIGCHLD)'), ('arm_posix_timer()', 'masks({})'),
                        ('threading.Thread(target=threading.Event().wait, daemon=True).start()', 'masks({})')):
        with guest(y) as g:
            g(first)
            assert trips_of(g, what.format(200)) >= 400, f'{first}; {what}'


def switched_off(y: Yard) -> None:
    with guest(y) as g:
        g.lend(False)
        assert trips_of(g, 'masks(200)') >= 400


def stopped_and_moved(y: Yard) -> None:
    with guest(y) as g:
        g.begin('change_until_signal()')
        for host in 'h2', 'h1', 'home', 'h2':
            os.kill(g.p.pid, signal.SIGSTOP)
            os.waitid(os.P_PID, g.p.pid, os.WSTOPPED)
            os.kill(g.p.pid, signal.SIGCONT)
            g.move(host)
            if host != 'home':
                lent(g)
        os.kill(g.p.pid, signal.SIGUSR2)
        g.end()
        assert g('seen, mask(SIG_BLOCK, [])') == ([signal.SIGUSR2], set())


def signals_and_faults(y: Yard) -> None:
    """The program stays away for several rounds."""
    want = promises.unmoved(['signal-changed-often'])
    with contextlib.closing(promises.Program(['signal-changed-often'], keep_running=True)) as p:
        def has_made_rounds() -> bool:
            children.update(p.descendants()[1:])
            return len(children) > ROUNDS or p.ended()
        children: set[int] = set()
        promises.wait_until('it is on a host', lambda: y.move(p.pid, 'h1')[0] == 0, 60, y.pump)
        promises.wait_until('it has made its rounds', has_made_rounds, 60, y.pump)
        assert not promises.trips(y, p) and p.finish(y.pump) == want


def silent_host(y: Yard) -> None:
    """A signal that the guest has no use for ends it at once."""
    with guest(y) as g:
        g.begin('change_until_signal()')

        def ends_during_a_loan() -> bool:
            lent(g)
            with standstill.stopped(y, y.helpers(g.p.pid)[1]):
                if not is_lent(g):
                    return False
                os.kill(g.p.pid, signal.SIGTERM)
                return bool(promises.wait_until('it has ended', lambda: os.waitid(os.P_PID, g.p.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT), 30, y.pump))

        promises.wait_until('the agent is stopped during a loan', ends_during_a_loan)
        assert g.p.finish(y.pump)[0] == -signal.SIGTERM


CASES = {c.__name__.replace('_', '-'): c for c in (
    few_trips, around_calls, own_mask_in_a_call, told_by_a_name, home_gets_the_outcome, waiting_signal, own_alarm, told_by_a_file,
    direct_file, at_home_only, switched_off, stopped_and_moved, signals_and_faults, silent_host)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run)
