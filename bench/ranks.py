#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Two ranks of Open MPI on nodes with one processor each: their round trip, and the speed-up of a stencil.

The ranks are placed by hand. A speed-up is the time of one rank divided by that of two. "Hostfile" is mpirun with a rank on each
of two nodes, and nothing moved.
"""
import os
import subprocess
import tempfile

import measure

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'ranks.c')
USER = 'games'
# Starts mpirun's daemon on the other node. The sandbox has no ssh, and only root may enter a node.
AGENT = '''#!/bin/sh
shift
printf '%s\\n' "$*" >{work}/order
'''


def step_us(box: measure.Sandbox, work: str, nodes: tuple[str, ...], side: int, steps: int) -> float:
    """nodes: where each rank computes."""
    with tempfile.TemporaryDirectory(dir=work) as d:
        os.chmod(d, 0o777)
        job = box.start('n1', 'env', f'HOME={d}', 'godwit', 'run', '--home', '--pin', '--mpi', 'mpirun.openmpi', '-n', str(len(nodes)),
                        f'{work}/ranks', str(side), str(steps), f'{d}/go', user=USER, stderr=subprocess.DEVNULL)
        for rank, node in enumerate(nodes):
            measure.wait_until(f'rank {rank}', lambda: os.path.exists(f'{d}/go.{rank}') and os.path.getsize(f'{d}/go.{rank}'))
            with open(f'{d}/go.{rank}') as f:
                if node != 'n1':
                    box.call(*box.on('n1', 'godwit', 'migrate', f.read().strip(), node))
        open(f'{d}/go', 'w').close()
        return float(job.communicate(timeout=120)[0])


def hostfile_us(box: measure.Sandbox, work: str, side: int, steps: int) -> float:
    settings = {'plm_rsh_agent': f'{work}/agent', 'btl': 'self,tcp', 'pml': 'ob1', 'hwloc_base_binding_policy': 'none', 'rtc': '^hwloc',
                'plm_rsh_no_tree_spawn': '1'}
    env = ['env', f'HOME={work}', *(f'OMPI_MCA_{name}={value}' for name, value in settings.items())]
    job = box.start('n1', *env, 'mpirun.openmpi', '-H', '10.77.0.1,10.77.0.2', '-n', '2', f'{work}/ranks', str(side), str(steps), user=USER)
    measure.wait_until('the order for n2', lambda: os.path.exists(f'{work}/order') and os.path.getsize(f'{work}/order'))
    with box.start('n2', *env, 'sh', f'{work}/order', user=USER, stdout=subprocess.DEVNULL):
        said = job.communicate(timeout=120)[0]
    os.unlink(f'{work}/order')
    return float(said)


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], sides=('1500 3000', 'of the squares'), network=('1Gbit,0.3ms', 'as for godwit sandbox up'))
    results = measure.Results(a.out)
    with tempfile.TemporaryDirectory() as work:
        os.chmod(work, 0o777)
        subprocess.run(['mpicc.openmpi', '-O2', '-o', f'{work}/ranks', SOURCE], check=True)
        with open(f'{work}/agent', 'w') as f:
            f.write(AGENT.format(work=work))
        os.chmod(f'{work}/agent', 0o755)
        with measure.Sandbox(3, 1) as box:
            for what, nodes in ('one away', ('n1', 'n2')), ('both away', ('n2', 'n3')):
                results.row(f'round trip, {what}', [step_us(box, work, nodes, 0, 5000) for _ in range(a.rounds)], 'us')
        for network in None, a.network:
            with measure.Sandbox(2, 1, network) as box:
                for side in map(int, a.sides.split()):
                    steps = 10 ** 9 // side ** 2
                    alone, moved, hosts = zip(*((step_us(box, work, ('n1',), side, steps), step_us(box, work, ('n1', 'n2'), side, steps),
                                                 hostfile_us(box, work, side, steps)) for _ in range(a.rounds)))
                    results.row(f'side {side}, {network or "loopback"}: step of one rank', alone, 'us')
                    results.row(f'side {side}, {network or "loopback"}: speed-up', measure.ratios(alone, moved))
                    results.row(f'side {side}, {network or "loopback"}: moved / hostfile', measure.ratios(moved, hosts))


measure.main(bench)
