#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Jobs that lose by moving, at least at times: begun at once by godwit run on one of two one-processor nodes, against the same node without Godwit.

Home cannot see their calls, so only a stay on a host shows what they cost. In each round the jobs are new to the daemon, and run twice.
Promise: all ways in turn, by the same loop. Must not: judge a job that has failed.
"""
import json
import os
import sys
import tempfile

import burst
import measure

SCRIPTS = {
    'commits': '''import os, sqlite3, tempfile
with tempfile.TemporaryDirectory(dir=os.path.dirname(__file__)) as place:
    db = sqlite3.connect(place + '/db')
    db.execute('pragma synchronous = off')
    db.execute('create table t(a)')
    for row in range(4000):
        db.execute('insert into t values(?)', (sum(i * i % 7 for i in range(7000)),))
        db.commit()
''',
    'opens': '''import os
for phase in range(4):
    sum(i * i % 7 for i in range(3000000))
    for i in range(80000):
        os.close(os.open(__file__, os.O_RDONLY))
''',
    'bursts': '''import os
for phase in range(4):
    sum(i * i % 7 for i in range(140000000))
    for i in range(20000):
        os.close(os.open(__file__, os.O_RDONLY))
'''}
KINDS = {'commits': 'python3, a commit to SQLite every half millisecond', 'opens': 'python3, computing and opening files by turns',
         'bursts': 'python3, a burst of opens every eight seconds', 'tar': 'tar with gzip, of which only gzip gains'}


def job(work: str, kind: str, turn: int) -> list[str]:
    """A command line that the daemon has not seen."""
    path = f'{work}/{kind}{turn}'
    if kind != 'tar':
        burst.write(path, SCRIPTS[kind])
        return ['/usr/bin/python3', path]
    os.symlink('/usr/bin/tar', path)
    return ['sh', '-c', f'{path} czf {path}.$$ -C /usr include && rm {path}.$$']


def seconds(sandbox: measure.Sandbox, command: list[str], jobs: int) -> float:
    sandbox.rest()
    out = json.loads(sandbox.call(*sandbox.on('n1', sys.executable, '-c', burst.START, json.dumps([command] * jobs)), timeout=600))
    if isinstance(out, list):
        raise measure.Failed(f'{command}: exit codes {out}')
    return out


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], jobs=(4, 'at once'), kinds=(','.join(KINDS), 'programs'))
    results = measure.Results(a.out)
    with tempfile.TemporaryDirectory() as work, measure.Sandbox(2, 1) as sandbox:
        for kind in a.kinds.split(','):
            commands = [job(work, kind, turn) for turn in range(a.rounds)]
            took: dict[str, list[float]] = {'plain': [], 'first': [], 'second': []}
            for turn, runs in measure.turns(a.rounds, [['plain'], ['first', 'second']]):
                for run in runs:
                    took[run].append(seconds(sandbox, ([] if run == 'plain' else ['godwit', 'run']) + commands[turn], a.jobs))
                    results.note(f'{kind}, {run}: {took[run][-1]:.2f} s')
            for run in 'first', 'second':
                results.row(f'{a.jobs} jobs at once, {KINDS[kind]}: {run} run / without Godwit', measure.ratios(took[run], took['plain']))


if __name__ == '__main__':
    measure.main(bench)
