#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Mixed jobs begun on one of eight nodes of a quarter of a CPU, against one node of two CPUs and against a static assignment.

The same jobs three ways, in fresh sandboxes, in turn: `moved` by Godwit from the node where all begin; `static`, job i on node i mod 8
without Godwit's doing; `single`, all on one node with the CPU time of the eight. Their CPU times lie evenly between a half and one and a
half of the mean, in an order drawn by the round; some make calls instead of computing, and so have their place at home (`--calls N`: one
of N; of eight they alone keep their home busy for as long as one node needs for all). With more unlike jobs no assignment to quarters of
a CPU could take as little time as one node does. The time is from the start of the first until the end of the last. A move is wasted
when the job moved again or ended within three seconds.

Sixteen jobs cannot reach the goal, even with perfect sharing and free moves: the last ones get only a quarter of a processor each, and
no scheduler knows in advance which jobs are long.
"""
import random
import time

import balance
import measure

NODES = 8
CPUS = 2
SOON = 3  # seconds
LOOK = 1.5  # seconds between two looks at the processes, which take 4 ms of the home's time when there are 64


def jobs_of(count, seconds, rates, seed, calls):
    """(mode, amount) of each job; their CPU times are `seconds` in the mean, whatever the seed. One of `calls` makes calls."""
    modes = ['calls' if i % calls == (calls - 1) // 2 else 'cpu' for i in range(count)]
    result = [(mode, max(1, round(seconds * (0.5 + (i + 0.5) / count) * rates[mode]))) for i, mode in enumerate(modes)]
    random.Random(seed).shuffle(result)
    return result


def least(count):
    """Time of the jobs on the eight nodes, as part of that on one, if all always had equal shares and moves cost nothing. Who does not
    know how long a job lasts cannot do better: the last few have a quarter of a CPU each, where one node gives them all it has."""
    span = done = 0
    for i in range(count):
        cpu = 0.5 + (i + 0.5) / count
        span += (cpu - done) / min(CPUS / NODES, CPUS / (count - i))
        done = cpu
    return span * CPUS / count


class Watch:
    """Moves as `godwit ps` at their home shows them."""

    def __init__(self):
        self.seen = {}  # pid: times of its moves
        self.ends = {}
        self.next = 0

    def look(self, sandbox):
        now = time.monotonic()
        if now < self.next:
            return
        self.next = now + LOOK
        processes = sandbox.json('n1', 'ps')['processes']
        here = {p['pid']: p['moves'] for p in processes}
        for pid, moves in here.items():
            times = self.seen.setdefault(pid, [])
            times.extend([now] * (moves - len(times)))
            self.ends.pop(pid, None)
        for pid in self.seen:
            if pid not in here:
                self.ends.setdefault(pid, now)

    def moves(self):
        return sum(map(len, self.seen.values()))

    def wasted(self):
        last = time.monotonic()
        return sum(b - a < SOON for pid, times in self.seen.items()
                   for a, b in zip(times, times[1:] + [self.ends.get(pid, last)]))


def makespan(how, jobs, limit):
    """(seconds, moves, wasted moves)"""
    watch = Watch()
    with measure.Sandbox(1 if how == 'single' else NODES, CPUS if how == 'single' else CPUS / NODES) as sandbox:
        begin = time.monotonic()
        prefix = ['godwit', 'run'] if how == 'moved' else []
        running = [sandbox.start(f'n{i % NODES + 1 if how == "static" else 1}', *prefix, measure.program('bench-spin'), mode, str(amount))
                   for i, (mode, amount) in enumerate(jobs)]
        ends = [None] * len(running)
        try:
            while None in ends:
                if how == 'moved':
                    watch.look(sandbox)
                if time.monotonic() - begin > limit:
                    raise measure.Failed(f'{how}: no end after {limit:.0f} s')
                balance.wait_for_end(running, ends, 0.5)
        finally:
            for p in running:
                p.kill()
        if any(p.returncode for p in running):
            raise measure.Failed(f'{how}: a job failed: exit codes {[p.returncode for p in running]}')
        return max(ends) - begin, watch.moves(), watch.wasted()


def bench():
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], jobs=('16,64', 'how many jobs'), seconds=(8.0, 'mean CPU time of a job'),
                          calls=(16, 'one of so many jobs makes calls'))
    results = measure.Results(a.out)
    rates = {mode: balance.calibrate(1, mode) for mode in ('cpu', 'calls')}
    for count in map(int, a.jobs.split(',')):
        spans, moves, wasted = {'moved': [], 'static': [], 'single': []}, [], []
        for i, how in measure.turns(a.rounds, list(spans)):
            seconds, m, w = makespan(how, jobs_of(count, a.seconds, rates, i, a.calls), 60 + 10 * count * a.seconds)
            spans[how].append(seconds)
            results.note(f'{count} jobs, {how}: {seconds:.2f} s, {m} moves, {w} wasted')
            if how == 'moved':
                moves.append(m / count)
                wasted.append(w / count)
        results.row(f'{count} mixed jobs: moved on eight nodes of 0.25 CPUs / one node of two', measure.ratios(spans['moved'], spans['single']), target=1.08)
        results.row(f'{count} mixed jobs: the same for equal shares without any cost, computed', [least(count)])
        results.row(f'{count} mixed jobs: static assignment / moved', measure.ratios(spans['static'], spans['moved']))
        results.row(f'{count} mixed jobs on one node of two CPUs', spans['single'], 's')
        results.row(f'{count} mixed jobs: moves for each', moves)
        results.row(f'{count} mixed jobs: wasted moves for each', wasted)


if __name__ == '__main__':
    measure.main(bench)
