#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Hundreds of jobs begun at once, and thousands of processes that do nothing.

crowd: jobs of 0.2 s and 40 MiB, on one of four nodes with a quarter of a processor and 1,000 MiB each. Every job must end well.
Meanwhile home is asked every two seconds to run `godwit nodes`.
pace: jobs of one second on two nodes with a processor each, begun at once, against GNU parallel with the best of some widths.
idle: the CPU time of a daemon under `godwit auto on`, beside sleeping processes.
queue: the CPU time of a daemon at which thousands of jobs wait for the only processor, and the time of `godwit ps` meanwhile.
"""
import argparse
import collections
import functools
import json
import subprocess
import time
from collections.abc import Callable

import idle
import measure

# STEPS MIB NAME
JOB = '$m = "x"; $m x= $ARGV[1] << 20; $n++ for 1 .. $ARGV[0]; print "$ARGV[2] ", length $m, "\\n"'
AT_ONCE = 'n=$1; shift; for i in $(seq "$n"); do "$@" "$i" & done; wait'
WIDTHS = 2, 3, 4


@functools.cache
def steps_per_second() -> float:
    begin = time.monotonic()
    subprocess.run(['perl', '-e', JOB, '30000000', '1', ''], check=True, stdout=subprocess.DEVNULL)
    return 30e6 / (time.monotonic() - begin)


def job(seconds: float, mib: int) -> list[str]:
    return ['perl', '-e', JOB, str(round(seconds * steps_per_second())), str(mib)]


def check(output: str, jobs: int, mib: int) -> None:
    if sorted(output.splitlines()) != sorted(f'{i + 1} {mib << 20}' for i in range(jobs)):
        raise measure.Failed(f'{len(output.splitlines())} of {jobs} jobs have printed something, or not what they should')


def private_kib(sandbox: measure.Sandbox) -> list[int]:
    """Of some jobs that wait: their pages that no other process has, and their page tables."""
    pids = [p['pid'] for p in sandbox.json('n1', 'ps')['processes'] if p.get('queued')][-20:]
    script = 'for p; do cat /proc/$p/smaps_rollup /proc/$p/status | awk "/^(Private_|VmPTE)/ { n += \\$2 } END { print n + 0 }"; done'
    return [int(n) for n in sandbox.call(*sandbox.on('n1', 'sh', '-c', script, 'sh', *map(str, pids))).split() if int(n)]


def crowd(a: argparse.Namespace, results: measure.Results) -> None:
    took, slowest, sizes = [], [], []
    for _ in range(a.rounds):
        sandbox = measure.Sandbox(4, 0.25)
        sandbox.up += ['--memory', '1000M']
        with sandbox:
            begin, answers, waiting = time.monotonic(), [], list[int]()
            jobs = sandbox.start('n1', 'sh', '-c', AT_ONCE, 'sh', str(a.jobs), 'godwit', 'run', *job(0.2, 40), user='games')
            while jobs.poll() is None:
                asked = time.monotonic()
                sandbox.call(*sandbox.on('n1', 'godwit', 'nodes'), timeout=60)
                answers.append(time.monotonic() - asked)
                waiting = waiting or (private_kib(sandbox) if asked > begin + 10 else [])
                time.sleep(2)
            took.append(time.monotonic() - begin)
            check(jobs.stdout.read(), a.jobs, 40)
            events = map(json.loads, sandbox.call('godwit', '--at', 'n1', 'log', '--json', '--last', '5000').splitlines())
            results.note(f'ended on {dict(collections.Counter(e["node"] for e in events if e["event"] == "ended"))}')
            slowest.append(max(answers))
            sizes.append(max(waiting, default=0) / 1024)
    results.row(f'{a.jobs} jobs of 40 MiB on four small nodes', took, 's')
    results.row("home's slowest answer meanwhile", slowest, 's')
    results.row('memory of a job that waits', sizes, 'MiB', target=2)


def pace(a: argparse.Namespace, results: measure.Results) -> None:
    at_once = ['sh', '-c', AT_ONCE, 'sh', str(a.jobs), 'godwit', 'run']
    ways = {'godwit run': [*at_once, *job(1, 1)], 'godwit run --queue': [*at_once, '--queue', *job(1, 1)]}
    for n in WIDTHS:
        ways[f'-j {n}'] = ['parallel', '-q', f'-j{n}', 'godwit', 'run', *job(1, 1), ':::', *(str(i + 1) for i in range(a.jobs))]
    took: dict[str, list[float]] = {way: [] for way in ways}
    for _, way in measure.turns(a.rounds, list(ways)):
        with measure.Sandbox(2, 1) as sandbox:
            begin = time.monotonic()
            output = sandbox.call(*sandbox.on('n1', *ways[way]), stdin=subprocess.DEVNULL)
            took[way].append(time.monotonic() - begin)
        results.note(f'{way}: {took[way][-1]:.1f} s')
        check(output, a.jobs, 1)
    best = [min(times) for times in zip(*(took[f'-j {n}'] for n in WIDTHS))]
    for way in 'godwit run', 'godwit run --queue':
        results.row(f'{a.jobs} jobs of 1 s by {way} / by GNU parallel', measure.ratios(took[way], best), target=1.15)


def sleepers(a: argparse.Namespace, results: measure.Results) -> None:
    cpu = []
    with measure.Sandbox(2) as sandbox:
        sandbox.call(*sandbox.on('n1', 'godwit', 'auto', 'on', user='games'))
        sandbox.call(*sandbox.on('n1', 'sh', '-c', 'for i in $(seq "$0"); do sleep 10000 >/dev/null & done', str(a.sleepers), user='games'))
        daemon = idle.child(sandbox.nodes()[0]['pid'], 'godwitd')
        time.sleep(70)  # from then on a sleeper is looked at least often
        for _ in range(a.rounds):
            before, begin = idle.cpu_ns(daemon), time.monotonic_ns()
            time.sleep(16)
            cpu.append((idle.cpu_ns(daemon) - before) / (time.monotonic_ns() - begin) * 100)
    results.row(f'CPU of godwitd with auto on and {a.sleepers} idle processes', cpu, '%', target=0.5)


def queue(a: argparse.Namespace, results: measure.Results) -> None:
    cpu, answers = [], []
    with measure.Sandbox(1, 1) as sandbox:
        def waiting() -> int:
            return sum(bool(p.get('queued')) for p in sandbox.json('n1', 'ps')['processes'])

        script = 'for i in $(seq 0 "$0"); do godwit run --queue sleep "1000$i" >/dev/null 2>&1 & done'
        sandbox.call(*sandbox.on('n1', 'sh', '-c', script, str(a.waiting), user='games'))
        measure.wait_until('all jobs but one wait', lambda: waiting() == a.waiting, 300, 2)
        daemon = idle.child(sandbox.nodes()[0]['pid'], 'godwitd')
        for _ in range(a.rounds):
            before, begin = idle.cpu_ns(daemon), time.monotonic_ns()
            time.sleep(20)  # Each job hears from the daemon once in this time.
            cpu.append((idle.cpu_ns(daemon) - before) / (time.monotonic_ns() - begin) * 100)
            asked = time.monotonic()
            if waiting() != a.waiting:
                raise measure.Failed('some jobs no longer wait')
            answers.append(time.monotonic() - asked)
    results.row(f'CPU of godwitd with {a.waiting} waiting jobs', cpu, '%', target=5)
    results.row('godwit ps meanwhile', answers, 's')


PARTS: dict[str, Callable[[argparse.Namespace, measure.Results], None]] = {'crowd': crowd, 'pace': pace, 'idle': sleepers, 'queue': queue}


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], jobs=(500, 'how many jobs'), sleepers=(2000, 'how many idle processes'),
                          waiting=(4000, 'how many jobs in the queue'), parts=('', f'some of {",".join(PARTS)}'))
    results = measure.Results(a.out)
    steps_per_second()
    for part in measure.chosen(PARTS, a.parts, ',').values():
        part(a, results)


if __name__ == '__main__':
    measure.main(bench)
