#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What the watching of files for godwit run --retry costs the job and everybody else.

Promise: the same loops with and without --retry in turn, on a file system of their own. Must not: count the start of a program.

A figure is the median time of one open, read or write, and close, as Python makes them.
"""
import os
import subprocess
import sys
import tempfile

import measure

LOOP = '''import os, statistics, sys, time
def timed(name, flags):
    took = []
    for i in range(int(sys.argv[2])):
        path, start = name.format(i), time.perf_counter()
        fd = os.open(path, flags)
        os.write(fd, b"x") if flags else os.read(fd, 1)
        os.close(fd)
        took.append(time.perf_counter() - start)
    return statistics.median(took) * 1e6
os.chdir(sys.argv[1])
print(timed("../input", 0), timed(f"{os.getpid()}-{{}}", os.O_WRONLY | os.O_CREAT | os.O_TRUNC), timed(f"{os.getpid()}-0", os.O_WRONLY | os.O_TRUNC))
'''
STEPS = ('reads a file elsewhere', 'writes a new file', 'rewrites that file')
RUN = ['godwit', 'run', '--home', '--pin']


def time_all(sandbox: measure.Sandbox, top: str, options: list[str], times: int) -> dict[str, list[float]]:
    def time_loop(directory: str, *runner: str) -> list[float]:
        command = sandbox.on('n1', 'env', '-C', f'{top}/own', *runner, sys.executable, '-IS', '-c', LOOP, f'{top}/{directory}', str(times))
        return [float(x) for x in sandbox.call(*command, stdin=subprocess.DEVNULL, timeout=600).split()]

    took = {'the job, in its directory': time_loop('own', *RUN, *options), "the job, in another user's": time_loop('public', *RUN, *options)}
    with sandbox.start('n1', 'env', '-C', f'{top}/own', *RUN, *options, 'sh', '-c', 'echo; read x', stdin=subprocess.PIPE) as job:
        job.stdout.readline()
        took['a bystander'] = time_loop('public')
        job.communicate('\n', timeout=60)
    return took


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], times=(2000, 'files in a round'))
    results = measure.Results(a.out)
    ways: dict[str, list[str]] = {'without --retry': [], 'with --retry': ['--retry', '1']}
    rounds: dict[str, list[dict[str, list[float]]]] = {way: [] for way in ways}
    with tempfile.TemporaryDirectory() as top, measure.Sandbox(1) as sandbox:
        os.chmod(top, 0o755)
        sandbox.call(*sandbox.on('n1', 'sh', '-c', 'mount -t tmpfs none "$0" && cd "$0" && mkdir own public && chown 65534 public && echo >input', top))
        for _, way in measure.turns(a.rounds, list(ways)):
            rounds[way].append(time_all(sandbox, top, ways[way], a.times))
    for who in rounds['with --retry'][0]:
        for i, step in enumerate(STEPS):
            for way in ways:
                results.row(f'{who}: {step}, {way}', [took[who][i] for took in rounds[way]], 'us')


if __name__ == '__main__':
    measure.main(bench)
