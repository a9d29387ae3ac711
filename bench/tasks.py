#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Short tasks that one program starts, two at a time: by godwit run on one of two one-processor nodes, against the same without Godwit.

Promise: both ways in turn, on the same node. Must not: judge a run that has failed. Two nodes give about 0.5 at best.
"""
import os
import random
import sys
import tempfile
import time

import burst
import measure

SECONDS = 6  # of CPU time for all tasks of a run
THREADS = '''import concurrent.futures, subprocess, sys
with concurrent.futures.ThreadPoolExecutor(2) as pool:
    list(pool.map(lambda _: subprocess.run(sys.argv[2:], check=True), range(int(sys.argv[1]))))
'''
XARGS = ['sh', '-c', 'seq "$0" | xargs -P 2 -n 1 "$@"']
# Loses by moving, and shows that only in opens, which home cannot count.
OPENS = 'import os\nfor _ in range({}): os.close(os.open("/usr/include", os.O_PATH)), os.close(os.open("/dev/null", os.O_RDONLY))'
OPENS_ROUNDS = 550000  # in about a second
XZ_BYTES = 1250000  # of random ones, in about a second once they are hexadecimal
# starter: the program of its tasks, and the words that come before their number and their command
STARTERS = {
    'xargs': ('perl', XARGS),
    'threads': ('perl', [sys.executable, '-IS', '-c', THREADS]),
    'compilers': ('gcc', ['sh', '-c', 'seq "$0" | xargs -P 2 -I @@ "$@"']),
    'openers': ('opens', XARGS),
    'compressors': ('xz', XARGS),
}


def task(work: str, kind: str, seconds: float) -> list[str]:
    if kind == 'opens':
        return [sys.executable, '-IS', '-c', OPENS.format(round(seconds * OPENS_ROUNDS))]
    if kind == 'xz':  # its first thread only waits for the others
        with open(f'{work}/text', 'w') as f:
            f.write(random.Random(1).randbytes(round(seconds * XZ_BYTES)).hex())
        return ['sh', '-c', 'exec xz -T2 -4 --block-size=256K -c "$0" >/dev/null', f.name]
    return burst.command(work, kind, burst.calibrate(work, kind, seconds), False)


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], lengths=('0.02,0.3', 'seconds of CPU time that a task takes'),
                          starters=(','.join(STARTERS), 'what starts them'))
    results = measure.Results(a.out)
    with tempfile.TemporaryDirectory() as work, measure.Sandbox(2, 1) as two:
        os.chmod(work, 0o755)
        for starter in a.starters.split(','):
            kind, words = STARTERS[starter]
            for length in map(float, a.lengths.split(',')):
                job = [*words, str(round(SECONDS / length)), *task(work, kind, length)]
                took: dict[str, list[float]] = {'spread': [], 'alone': []}
                for _, where in measure.turns(a.rounds, list(took)):
                    two.rest()
                    begun = time.monotonic()
                    two.call(*two.on('n1', *(['godwit', 'run'] if where == 'spread' else []), *job), timeout=600)
                    took[where].append(time.monotonic() - begun)
                    results.note(f'{starter}, {length:g} s, {where}: {took[where][-1]:.2f} s')
                results.row(f'{starter}, tasks of {length:g} s: two nodes / one', measure.ratios(took['spread'], took['alone']))


if __name__ == '__main__':
    measure.main(bench)
