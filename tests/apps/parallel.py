#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 900
"""Programs whose processes talk by pipes and sockets, moved at random: the result of a run that was not moved.

  parallel.py [--seed N] [NAME...]      openmpi mpich dask r go pipeline; GODWIT_AT_ONCE=N (3) at once

Each makes the file `begun` once its processes talk, and goes on until there is a file `stop`.
For MPICH: micromamba create -p /opt/mpich mpich
"""
import contextlib
import os
import random
import re
import socket
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../lib'))
import apps  # noqa: E402
import promises  # noqa: E402
from yard import Yard  # noqa: E402

MOVES = 200 if apps.FULL else 60
BUDGET = 300
MPICH = os.environ.get('GODWIT_MPICH', '/opt/mpich')  # Debian 12's may hang in MPI_Finalize: docs/variables.conf
NEEDED = {
    'openmpi': [('mpicc.openmpi', 'libopenmpi-dev')],
    'mpich': [(f'{MPICH}/bin/mpicc', 'MPICH 4.2 or newer, under the prefix in GODWIT_MPICH')],
    'dask': [('/usr/lib/python3/dist-packages/distributed', 'python3-distributed')],
    'r': [('Rscript', 'r-base-core')],
    'go': [('go', 'golang-go')],
    'pipeline': [('awk', 'mawk')],
}
PIPELINE = '''awk 'BEGIN { printf "" >"begun"; do { for (i = 0; i < 50000; i++) print ++n } while ((getline x <"stop") < 0) }' | tr 0-9 a-j |
    awk '{ n = NR; s = ""; do s = substr("abcdefghij", n % 10 + 1, 1) s; while (n = int(n / 10)); wrong += $0 != s } END { print wrong, NR % 50000 }' '''
VARIABLES = os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../docs/variables.conf')
AS_ROOT = {'OMPI_ALLOW_RUN_AS_ROOT': '1', 'OMPI_ALLOW_RUN_AS_ROOT_CONFIRM': '1'}


def mpi_variables() -> dict[str, str]:
    """Those that `godwit run` sets."""
    with open(VARIABLES) as f:
        return dict(re.findall(r'^mpi\s+(\w+)=(\S+)', f.read(), re.M))


def command_of(name: str, d: str) -> list[str]:
    def make(*command: str, **env: str) -> None:
        subprocess.run(command, env=dict(os.environ, PATH=apps.PATH, **env), check=True, timeout=300)

    if name in ('openmpi', 'mpich'):
        compiler, launcher = (f'{MPICH}/bin/{x}' if name == 'mpich' else apps.which(f'{x}.openmpi') for x in ('mpicc', 'mpirun'))
        make(compiler, '-O2', '-o', f'{d}/messages', f'{apps.SOURCES}/messages.c', *[f'-Wl,-rpath,{MPICH}/lib'] * (name == 'mpich'),
             OMPI_CC='cc', MPICH_CC='cc')
        return [launcher, '-n', '3', f'{d}/messages']
    if name == 'go':
        make('go', 'build', '-o', f'{d}/echo', f'{apps.SOURCES}/echo.go', CGO_ENABLED='0', GO111MODULE='off', GOCACHE=f'{d}/cache')
        return [f'{d}/echo']
    if name == 'r':
        with socket.create_server(('127.0.0.1', 0)) as free:
            return [apps.which('Rscript'), f'{apps.SOURCES}/cluster.R', str(free.getsockname()[1])]
    return [apps.which('python3'), f'{apps.SOURCES}/tasks.py'] if name == 'dask' else ['/bin/sh', '-c', PIPELINE]


def one(y: Yard, name: str, rng: random.Random) -> tuple[list[str], str]:
    with tempfile.TemporaryDirectory() as d:
        command, env = command_of(name, d), {**mpi_variables(), **AS_ROOT, 'HOME': d}
        open(f'{d}/stop', 'w').close()
        want = promises.unmoved(command, cwd=d, more_env=env)
        assert want[0] == 0, f'{name} fails without being moved: {want}'
        for mark in 'stop', 'begun':
            os.unlink(f'{d}/{mark}')
        with contextlib.closing(promises.Program(command, cwd=d, more_env=env)) as p:
            promises.wait_until('it has begun', lambda: os.path.exists(f'{d}/begun') or p.ended(), BUDGET, y.pump)
            herd = apps.Herd(y, rng, lambda: [p.pid], pause=0.6)
            for move in range(1, MOVES + 1):  # a deadline for all of them would rest on the machine's speed
                herd.until(f'move {move} of {name}', lambda: herd.total() >= move or p.ended(), apps.MOVE_DEADLINE)
            open(f'{d}/stop', 'w').close()
            bad = apps.difference(name, want, p.finish(herd.pump, BUDGET)) + [f'{name}: {x}' for x in herd.lost]
            if herd.total() < MOVES and not bad:
                bad.append(f'{name}: only {herd.total()} of {MOVES} moves were possible')
            herd.settle()
            return bad, herd.told()


def run(argv: list[str]) -> None:
    rng = promises.seed_of(argv)
    names = apps.present(NEEDED, promises.names_of(argv) or list(NEEDED))
    bad = promises.in_parallel(names, lambda y, name: one(y, name, promises.luck_of(rng, name)))
    assert not bad, f'{len(bad)} programs went wrong'


promises.main(run)
