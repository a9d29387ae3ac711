#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A Python pool, begun by godwit run on one of two one-processor nodes, against plain runs on one processor and on two.

Promise: all ways in turn, by the same loop. Must not: judge a pool whose result is wrong.

A pool gains if its tasks take a few milliseconds or more; `chunksize` makes tasks longer. Home cannot see the use of semaphores, so it
tries each worker on a host, also if the tasks are shorter. Such a worker holds up the others while it has the lock of their queue.
"""
import sys
import tempfile

import burst
import measure
import misplaced

POOL = '''import concurrent.futures, multiprocessing, sys
def count(steps):
    return sum(i * i % 7 for i in range(steps))
if __name__ == '__main__':
    kind, (steps, tasks, workers) = sys.argv[1], map(int, sys.argv[2:])
    context = multiprocessing.get_context(kind)
    with context.Pool(workers) if kind == 'fork' else concurrent.futures.ProcessPoolExecutor(workers, context) as pool:
        assert list(pool.map(count, [steps] * tasks, chunksize=1)) == [count(steps)] * tasks
'''
KINDS = {'fork': 'Pool', 'spawn': 'ProcessPoolExecutor that spawns'}
TRIAL = 'import timeit; print(min(timeit.repeat("sum(i * i % 7 for i in range(1000000))", number=1)))'


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], seconds=(20, 'of CPU time for all tasks'), tasks=('100,10,3,1,0.5,0.1', 'ms of one task'),
                          kinds=('fork', 'or spawn'), workers=(2, 'of the pool'))
    results = measure.Results(a.out)
    with tempfile.TemporaryDirectory() as work, measure.Sandbox(2, 1) as two, measure.Sandbox(1, 2) as one:
        steps_per_ms = 1000 / float(one.call(sys.executable, '-c', TRIAL))
        ways = {'spread': (two, ['godwit', 'run']), 'one': (two, []), 'two': (one, [])}
        for kind in a.kinds.split(','):
            for ms in map(float, a.tasks.split(',')):
                took: dict[str, list[float]] = {way: [] for way in ways}
                for turn, way in measure.turns(a.rounds, list(ways)):
                    script = f'{work}/{kind}-{ms}-{turn}.py'  # new to the daemon
                    burst.write(script, POOL)
                    sandbox, prefix = ways[way]
                    command = [sys.executable, script, kind, str(int(ms * steps_per_ms)), str(int(a.seconds * 1000 / ms)), str(a.workers)]
                    took[way].append(misplaced.seconds(sandbox, prefix + command, 1))
                    results.note(f'{kind}, {ms:g} ms, {way}: {took[way][-1]:.2f} s')
                for way, name in ('two', 'both processors'), ('one', 'one processor'):
                    results.row(f'{KINDS[kind]}, tasks of {ms:g} ms: two nodes / {name} without Godwit', measure.ratios(took['spread'], took[way]))


if __name__ == '__main__':
    measure.main(bench)
