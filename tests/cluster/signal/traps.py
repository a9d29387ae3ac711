#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Faults of a process's own instructions run their handlers on the host: it does not come home for them.

A program that finds its writes by faults stays away for thousands of them, and so does one with several threads and a timer.
"""
import contextlib
import errno
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises

FAULTS = 1000


def switches(pid):
    """How often its threads have slept: a deputy does so for each fault, and for each call."""
    n = 0
    for tid in os.listdir(f'/proc/{pid}/task'):
        with contextlib.suppress(OSError), open(f'/proc/{pid}/task/{tid}/status') as f:
            n += int(dict(line.split(':', 1) for line in f)['voluntary_ctxt_switches'])
    return n


def progress(pid):
    """Something that is true after a while. Threads that end take their count with them: then only steps up count."""
    seen = [switches(pid), 0]

    def enough():
        now = switches(pid)
        seen[1] += max(now - seen[0], 0)
        seen[0] = now
        return seen[1] > 4 * FAULTS
    return enough


def stays_away(y, argv, hosts):
    """Thousands of faults on each of the hosts."""
    want = promises.unmoved(argv)
    assert want[0] == 0, f'{argv} fails without being moved: {want}'
    y.made.clear()
    p = promises.Program(argv, keep_running=True)
    y.ended.pop(p.pid, None)
    try:
        for host in hosts:
            assert not y.ended.get(p.pid), f'it came home by itself: {y.ended[p.pid]}'
            r, _, _, _, text = y.move(p.pid, host, 60)
            assert r == 0, f'it is not moved to {host}: {text}'
            promises.wait_until('faults', progress(p.pid), 60, y.pump)
        assert not y.ended.get(p.pid), f'it came home by itself: {y.ended[p.pid]}'
        r, _, _, _, text = y.move(p.pid, 'home', 60)
        assert r == 0, f'it is not moved home: {text}'
        got = p.finish(y.pump, 60)
        assert got == want, f'{got} instead of {want}'
        assert not promises.lost(y, [p.pid]), promises.lost(y, [p.pid])
        promises.wait_until('the last words of its shepherd', lambda: not y.helpers(p.pid)[0], 60, y.pump)
        n = y.made.get('rt_sigreturn', [0])[0]
        assert n > FAULTS, f'only {n} handlers have returned on the hosts: {y.made}'
    finally:
        p.close()


def fault_waits(pid):
    for tid in os.listdir(f'/proc/{pid}/task'):
        with contextlib.suppress(OSError), open(f'/proc/{pid}/task/{tid}/status') as f:
            if int(dict(line.split(':', 1) for line in f)['SigPnd'], 16) & (1 << signal.SIGSEGV - 1 | 1 << signal.SIGTRAP - 1):
                return True
    return False


def stopped_before_handler(y):
    """Job control has stopped a thread between its fault and the handler. Only home's kernel knows all that the frame tells."""
    argv = ['trap-threads', '500', '900000']
    want = promises.unmoved(argv)
    p = promises.Program(argv, keep_running=True)

    def met():
        os.kill(p.pid, signal.SIGCONT)
        y.pump(0.001)
        os.kill(p.pid, signal.SIGSTOP)
        promises.wait_until('its stop', lambda: os.waitid(os.P_PID, p.pid, os.WSTOPPED | os.WNOHANG), 60, lambda _: y.pump(0.0002))
        return fault_waits(p.pid)
    try:
        promises.wait_until('a stop before a handler', met, 60, lambda _: None)
        r, _, _, _, text = y.move(p.pid, 'h1', 60)
        os.kill(p.pid, signal.SIGCONT)
        got = p.finish(y.pump, 60)
        assert got == want, f'{got} instead of {want}'
        assert r == -errno.EAGAIN and 'an instruction' in text, f'the move: {text}'
    finally:
        p.close()


def run(argv):
    y = promises.start_yard()
    promises.each_case(y, [
        ('one thread', lambda: stays_away(y, ['trap-barrier', '200'], ['h1', 'h2'])),
        ('moved behind a trap', lambda: stays_away(y, ['trap-counts'], ['h1', 'h2'] * 6)),
        # A tick of its timer that came in the midst of a move would take it home.
        ('several threads', lambda: stays_away(y, ['trap-threads', '500', '12000'], ['h1'])),
        ('stopped before a handler', lambda: stopped_before_handler(y)),
    ])


promises.main(run)
