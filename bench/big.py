#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The longest gap that a process sees when it is called home while its memory still follows it, makes calls while it leaves, or has very many mappings.

Promise: a page that has changed on the way fails the bench. Must not: wait for the memory before it calls the process home.

With very many mappings, the next host lays them out while the guest runs on, but a guest that makes calls meanwhile may have to wait.
In a freeze, the kernel walks all mappings to list them, to find pages or guards, and to register them for page faults. A move needs two
or three such walks. In a move home, both nodes walk at the same time.
"""
import tempfile
import time

import measure
from freeze import BUSY, WAYS, WITHOUT_PAUSES, Subject
from yard import Yard


def move(yard: Yard, subject: Subject, host: str) -> tuple[float, float]:
    """The longest gap in ms, with and without the machine's own pauses."""
    begin = time.monotonic_ns()
    error, _, _, _, text = yard.move(subject.pid, host)
    if error:
        raise measure.Failed(f'to {host}: {text}')
    return subject.gaps_ms(begin)


def called_early(yard: Yard, mib: int, directory: str) -> tuple[float, float]:
    subject = Subject(mib, directory, order='up')
    try:
        move(yard, subject, 'n2')
        return move(yard, subject, 'home')
    finally:
        subject.end()


def calling(yard: Yard, mib: int, directory: str) -> tuple[float, float]:
    """Until all its memory has followed, and home has dropped it."""
    def is_free() -> bool:
        with open(f'/proc/{subject.pid}/statm') as f:
            return int(f.read().split()[1]) < BUSY << 8
    subject = Subject(mib, directory, BUSY, 'calls')
    try:
        begin = time.monotonic_ns()
        move(yard, subject, 'n2')
        yard.move(subject.pid, 'n2')  # answered when all has come
        measure.wait_until('home has its memory free', is_free)
        return subject.gaps_ms(begin)
    finally:
        subject.end()


def many_mappings(yard: Yard, mappings: int, directory: str) -> list[tuple[float, float]]:
    subject = Subject(max(BUSY, mappings // 512), directory, BUSY, 'apart')
    try:
        return [move(yard, subject, host) for host in ('n2', 'n3', 'home')]
    finally:
        subject.end()


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], mib=(3584, 'size of the big process'),
                          mappings=(60000, 'of the other one, half of them with a page'))
    results = measure.Results(a.out)
    early, calls, many = [], [], []
    yard = Yard()
    try:
        for _, what in measure.turns(a.rounds, ['early', 'calls', 'many']):
            with tempfile.TemporaryDirectory(dir='/dev/shm') as directory:
                if what == 'early':
                    early.append(called_early(yard, a.mib, directory))
                elif what == 'calls':
                    calls.append(calling(yard, a.mib, directory))
                else:
                    many.append(many_mappings(yard, a.mappings, directory))
    finally:
        yard.close()
    results.row(f'freeze, {a.mib} MiB that are rewritten in order, called home while they still follow', [r[0] for r in early], 'ms', target=20)
    results.row(WITHOUT_PAUSES, [r[1] for r in early], 'ms')
    results.row(f'freeze, {a.mib} MiB that make calls, from home to a host until home has dropped them', [r[0] for r in calls], 'ms', target=20)
    results.row(WITHOUT_PAUSES, [r[1] for r in calls], 'ms')
    for k, way in enumerate(WAYS):
        results.row(f'freeze, {a.mappings} mappings, {way}', [r[k][0] for r in many], 'ms', target=100)
        results.row(WITHOUT_PAUSES, [r[k][1] for r in many], 'ms')


if __name__ == '__main__':
    measure.main(bench)
