#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""How slow a guest is that has half its memory: its time on a small host with --spill, divided by that on a large one."""
import hashlib
import subprocess
import tempfile
import time

import measure

HOST_MIB = 200  # of which a guest gets about 140
FILL = 'import hashlib, random\nm = [random.Random(i).randbytes(1 << 20) for i in range(280)]\n'
PROGRAMS = {
    'tenth': ['/usr/bin/python3', '-c', FILL + 'print([hashlib.md5(c).digest() for _ in range(100) for c in m[:28]][-1])'],
    'sweeps': ['/usr/bin/python3', '-c', 'import numpy\na = numpy.ones(35 << 20)\nfor _ in range(5): a += 1\nprint(a.sum())'],
    'sort': ['sort', '-S1G', '--parallel=1', 'text'],
}


def run(box: measure.Sandbox, work: str, host: str, command: list[str]) -> tuple[float, bytes]:
    begun = time.monotonic()
    with tempfile.TemporaryFile() as out:
        if box.start('n1', 'env', '-C', work, 'LC_ALL=C', 'godwit', 'run', '--spill', '--node', host, *command, stdout=out).wait():
            raise measure.Failed(f'{command[0]} has failed on {host}')
        seconds = time.monotonic() - begun
        out.seek(0)
        return seconds, hashlib.md5(out.read()).digest()


def bench() -> None:
    a = measure.arguments(__doc__, programs=(','.join(PROGRAMS), 'which'), network=('1Gbit,0.3ms', 'as for godwit sandbox up'))
    results = measure.Results(a.out)
    with tempfile.TemporaryDirectory() as work, measure.Sandbox(3, 2, a.network) as box:
        subprocess.run('seq 5000000 | rev >text', shell=True, cwd=work, check=True)
        box.call('godwit', 'sandbox', 'memory', 'n2', f'{HOST_MIB}M')
        measure.wait_until('n2 is small', lambda: any(n['memory'] == HOST_MIB << 20 for n in box.json('n1', 'nodes')['nodes']))
        for name in a.programs.split(','):
            rounds = [[run(box, work, host, PROGRAMS[name]) for host in ('n2', 'n3')] for _ in range(a.rounds)]
            if any(small[1] != large[1] for small, large in rounds):
                raise measure.Failed(f'{name} has another output when it spills')
            results.row(f'{name}: on a large host', [large[0] for _, large in rounds], 's')
            results.row(f'{name}: with half its memory / with all', [small[0] / large[0] for small, large in rounds])


measure.main(bench)
