#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""How long a process stands still when it moves, as it sees it itself, by its size; in turn with CRIU.

bench-memory rewrites MIB of incompressible memory, all of it (at random, and in order) or 4 MiB, and reports the longest time between two of its samples of the
clock. A freeze is the longest one around a move; the total is from the order until the move is reported. Each round is
a fresh process that goes home -> host -> other host -> home through the yard, and another that is dumped and restored
by CRIU through a tmpfs, without a network. CRIU's freeze includes the start of `criu restore`; ours starts nothing, for
shepherd and agent are there before it. The totals include everything on both sides.
Promise: a page that has changed on the way fails the bench.

A freeze includes the waits for pages after the move. Pages may still follow from one move when the next is ordered, and those waits
count for the next. It also includes the machine's own pauses (pauses.py), unless a row says otherwise.
The goals are 20 ms for memory that is rewritten in order, about 100 ms for 256 MiB that are rewritten at random, and otherwise less than
CRIU. Debian 12's CRIU 3.17.1 does not run on Linux 6.18; it is then left out, and --criu can name a newer one.
"""
import argparse
import os
import shutil
import subprocess
import tempfile
import time

import measure
import network
from pauses import Pauses, outside
from yard import Yard

BUSY = 4  # MiB
WITHOUT_PAUSES = 'the same without the time in which a processor ran nothing at all'
WAYS = ('home -> host', 'host -> host', 'host -> home')


class Subject:
    """A running bench-memory."""

    def __init__(self, mib, directory, busy=None, order='random'):
        self.pauses = Pauses()  # first: if it fails, no process is left running
        self.path = os.path.join(directory, 'log')
        with open(self.path, 'w') as log:
            os.set_inheritable(log.fileno(), True)
        with open(self.path, 'a') as log:
            self.p = subprocess.Popen([measure.program('bench-memory'), str(mib), str(busy or mib), order], stdin=subprocess.DEVNULL, stdout=log,
                                      stderr=log, start_new_session=True)
        self.pid = self.p.pid
        measure.wait_until('start of bench-memory', lambda: len(self.samples()) >= 2)

    def samples(self):
        with open(self.path) as f:
            lines = f.read().split('\n')[:-1]
        if any('changed' in line for line in lines):
            raise measure.Failed(f'memory is damaged: {lines[-1]}')
        return [tuple(map(int, line.split())) for line in lines[1:]]

    def gaps_ms(self, begin_ns: int) -> tuple[float, float]:
        """The longest standstill since then; and the same without the machine's own pauses. Waits for the first line of the time after."""
        end_ns = time.monotonic_ns()

        def seen():
            lines = [s for s in self.samples() if s[0] > begin_ns]
            return lines if lines and lines[-1][0] > end_ns else None
        gaps = [(at, at + gap) for _, gap, at in measure.wait_until('the process runs again', seen)]
        pauses = self.pauses.so_far()
        return max(b - a for a, b in gaps) / 1e6, max(outside(pauses, a, b) for a, b in gaps) / 1e6

    def end(self):
        measure.kill(self.pid)
        self.pauses.close()


def godwit(yard, mib, directory, busy=None, order='random'):
    """[(freeze ms, total ms, freeze ms without the machine's pauses) of each way]"""
    subject = Subject(mib, directory, busy, order)
    result = []
    try:
        for host in ('n2', 'n3', 'home'):
            begin = time.monotonic_ns()
            error, _, _, _, text = yard.move(subject.pid, host)
            total = (time.monotonic_ns() - begin) / 1e6
            if error:
                raise measure.Failed(f'{mib} MiB to {host}: {text}')
            gap, own = subject.gaps_ms(begin)
            result.append((gap, total, own))
    finally:
        subject.end()
    return result


def asleep(yard, mib):
    """[freeze ms of each way] of a process that waits in a call, by the shepherd's clock: it has none to look at."""
    text = f'import os, select\nm = os.urandom({mib} << 20)\nprint(flush=True)\nselect.epoll().poll()'
    with subprocess.Popen(['python3', '-ISc', text], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, start_new_session=True) as p:
        try:
            p.stdout.readline()
            result = []
            for host in ('n2', 'n3', 'home'):
                error, freeze_us, _, _, why = yard.move(p.pid, host)
                if error:
                    raise measure.Failed(f'{mib} MiB to {host}: {why}')
                result.append(freeze_us / 1e3)
            return result
        finally:
            measure.kill(p.pid)


def criu_problem(tool):
    """Why CRIU cannot be measured here, or ''. Tried with a small process, not only asked."""
    if not shutil.which(tool):
        return f'there is no {tool} (Debian: apt-get install criu)'
    p = subprocess.run([tool, 'check'], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if p.returncode:
        return f'{tool} check: ' + p.stdout.strip().split('\n')[0]
    with tempfile.TemporaryDirectory(dir='/dev/shm') as directory:
        try:
            criu(tool, 1, directory)
        except measure.Failed as e:
            return str(e)
    return ''


def criu_run(tool, verb, images, *more):
    log = os.path.join(images, verb + '.log')
    p = subprocess.run([tool, verb, '-D', images, '-j', '-o', log, *more], stdout=subprocess.DEVNULL,
                       stderr=subprocess.DEVNULL, check=False)
    if p.returncode:
        with open(log, errors='replace') as f:
            errors = [line.strip() for line in f if 'Error' in line] or ['no reason given']
        raise measure.Failed(f'criu {verb}: {errors[0]}')


def criu(tool, mib, directory):
    """(freeze ms, total ms) of a dump and a restore."""
    subject = Subject(mib, directory)
    images = os.path.join(directory, 'images')
    os.mkdir(images)
    try:
        begin = time.monotonic_ns()
        criu_run(tool, 'dump', images, '-t', str(subject.pid))
        subject.p.wait(30)  # its pid must be free
        criu_run(tool, 'restore', images, '-d')
        total = (time.monotonic_ns() - begin) / 1e6
        return subject.gaps_ms(begin)[0], total
    finally:
        subject.end()
        shutil.rmtree(images)


def report(results, mib, ours, orderly, calm, waiting, theirs):
    for k, way in enumerate(WAYS):
        results.row(f'freeze, {mib} MiB that are rewritten in order, {way}', [r[k][0] for r in orderly], 'ms')
        results.row(WITHOUT_PAUSES, [r[k][2] for r in orderly], 'ms')
        results.row(f'freeze, {mib} MiB that wait in a call, {way}', [r[k] for r in waiting], 'ms')
        freezes = [r[k][0] for r in ours]
        results.row(f'freeze, {mib} MiB, {way}', freezes, 'ms')
        results.row(f'total, {mib} MiB, {way}', [r[k][1] for r in ours], 'ms')
        results.row(f'freeze, {mib} MiB of which {BUSY} are busy, {way}', [r[k][0] for r in calm], 'ms')
        results.row(f'total, {mib} MiB of which {BUSY} are busy, {way}', [r[k][1] for r in calm], 'ms')
        if theirs:
            results.row(f'freeze / CRIU\'s, {mib} MiB, {way}', measure.ratios(freezes, [r[0] for r in theirs]), target=1)
    if theirs:
        results.row(f'freeze, {mib} MiB, CRIU dump and restore', [r[0] for r in theirs], 'ms')
        results.row(f'total, {mib} MiB, CRIU dump and restore', [r[1] for r in theirs], 'ms')


def bench():
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], sizes=('16,256,1024', 'MiB, separated by commas'),
                          criu=('criu', 'program to compare with'), **network.OPTIONS)
    with network.network(a.mbit, a.us):
        compare(a)


def compare(a: argparse.Namespace) -> None:
    results = measure.Results(a.out)
    problem = criu_problem(a.criu)
    if problem:
        results.note(f'CRIU is left out: {problem}')
    yard = Yard()
    try:
        for mib in map(int, a.sizes.split(',')):
            ours, orderly, calm, waiting, theirs = [], [], [], [], []
            for _, what in measure.turns(a.rounds, ['godwit', 'orderly', 'calm', 'waiting'] + ([] if problem else ['criu'])):
                with tempfile.TemporaryDirectory(dir='/dev/shm') as directory:
                    if what == 'godwit':
                        ours.append(godwit(yard, mib, directory))
                    elif what == 'orderly':
                        orderly.append(godwit(yard, mib, directory, order='up'))
                    elif what == 'calm':
                        calm.append(godwit(yard, mib, directory, BUSY))
                    elif what == 'waiting':
                        waiting.append(asleep(yard, mib))
                    else:
                        theirs.append(criu(a.criu, mib, directory))
            report(results, mib, ours, orderly, calm, waiting, theirs)
    finally:
        yard.close()


if __name__ == '__main__':
    measure.main(bench)
