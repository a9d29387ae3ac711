#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The demo's six jobs and six that read and write files, begun at once on one of three nodes, against one node with all processors.

The three nodes share the processors equally, and the jobs begin by godwit run there; on the one node they run without Godwit. So 1.0 is
the speed-up that the processors allow, but for the last two jobs, which get a whole processor there and two thirds of one here. The second
row allows for that: it compares with equal shares and free moves on three such nodes, by the CPU times on the one node.
Promise: both ways in turn, with equal output. Must not: judge a job that has failed.
"""
import hashlib
import json
import os
import subprocess
import sys
import tempfile

import measure

sys.path.insert(0, os.path.join(measure.HERE, '../tools'))
import demo  # noqa: E402

NODES, CPUS = 3, 2
START = '''import json, os, subprocess, sys, time
begin = time.monotonic()
jobs = [subprocess.Popen(['sh', '-c', script], cwd=place, stdout=open(place + '/OUT', 'w'), stderr=open(place + '/errors', 'w'))
        for place, script in json.loads(sys.argv[1])]
ends = [os.wait4(job.pid, 0) for job in jobs]
print(json.dumps([time.monotonic() - begin, [end[1] for end in ends], [end[2].ru_utime + end[2].ru_stime for end in ends]]))
'''
# `long` is 400 MB of text at scale 1, `short` a tenth of it.
FILE_JOBS = {
    'gawk-lines': "gawk '{ n += NF; s += $NF } END { print n, s }' long",
    'perl-lines': r'''perl -ne '$n += () = /e/g; END { print "$n\n" }' short short short short''',
    'sha256sum': 'sha256sum long long long',
    'sort': 'sort -S 8M --parallel=1 -T . -k3 short short',
    'csv': '''/usr/bin/python3 -c '
import csv, sys
out = csv.writer(sys.stdout)
for name in "short", "short":
    for row in csv.reader(open(name), delimiter=" "):
        out.writerow(row[::-1])' ''',
    'gzip': 'gzip -cn short',
}


def make_files(work: str, scale: float) -> list[str]:
    text = subprocess.run(['gawk', '-v', f'lines={int(110000 * scale)}', demo.TEXT], stdout=subprocess.PIPE, check=True).stdout
    files = {'text': text, 'short': text * 7, 'long': text * 70, 'questions.sql': demo.fill(demo.QUESTIONS, demo.sizes(scale)).encode()}
    for name, content in files.items():
        with open(f'{work}/{name}', 'wb') as f:
            f.write(content)
    return [f'{work}/{name}' for name in files]


def once(sandbox: measure.Sandbox, prefix: str, scripts: dict[str, str], files: list[str]) -> tuple[float, list[float], dict[str, str]]:
    """The seconds until the last job has ended, the CPU time of each, and a digest of each one's output."""
    with tempfile.TemporaryDirectory() as work:
        for name in scripts:
            os.mkdir(f'{work}/{name}')
            for path in files:
                os.symlink(path, f'{work}/{name}/{os.path.basename(path)}')
        jobs = [(f'{work}/{name}', f'exec {prefix} {script}') for name, script in scripts.items()]
        sandbox.rest()
        said = sandbox.call(*sandbox.on('n1', sys.executable, '-c', START, json.dumps(jobs)), stdin=subprocess.DEVNULL, timeout=900)
        took, statuses, cpu = json.loads(said)
        if any(statuses):
            raise measure.Failed(f'the jobs have ended with {dict(zip(scripts, statuses))}')
        digests = {}
        for name in scripts:
            with open(f'{work}/{name}/OUT', 'rb') as f:
                digests[name] = hashlib.sha256(f.read()).hexdigest()
        return took, cpu, digests


def shared(cpu: list[float]) -> float:
    """The seconds that jobs take if all that are left share the nodes equally, and none has more than one."""
    ends = sorted(cpu)
    return sum((end - before) * max(len(ends) - i, NODES) / CPUS for i, (before, end) in enumerate(zip([0.0] + ends, ends)))


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], scale=(1.0, 'size of the jobs'))
    results = measure.Results(a.out)
    scripts = {name: demo.fill(text, demo.sizes(a.scale)) for name, text in demo.JOBS.items()} | FILE_JOBS
    took: dict[str, list[float]] = {'spread': [], 'alone': []}
    ideal = []
    first: dict[str, str] = {}
    with tempfile.TemporaryDirectory() as work, measure.Sandbox(NODES, round(CPUS / NODES, 3)) as three, measure.Sandbox(1, CPUS) as one:
        files = make_files(work, a.scale)
        for _, where in measure.turns(a.rounds, list(took)):
            seconds, cpu, digests = once(*((three, 'godwit run') if where == 'spread' else (one, '')), scripts, files)
            first = first or digests
            if digests != first:
                raise measure.Failed(f'another output of {[name for name in first if first[name] != digests[name]]}')
            took[where].append(seconds)
            if where == 'alone':
                ideal.append(shared(cpu))
            results.note(f'{where}: {seconds:.2f} s')
    results.row('six jobs that compute and six on files: three nodes / one with all processors', measure.ratios(took['spread'], took['alone']), target=1.1)
    results.row('the same / equal shares on three nodes', measure.ratios(took['spread'], ideal), target=1.1)


if __name__ == '__main__':
    measure.main(bench)
