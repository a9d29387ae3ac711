# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# A Monte Carlo integral by mpi4py. The two ranks talk only at the start and at the end.
# Needs: python3-mpi4py python3-numpy openmpi-bin
# Kind: spreads
# Model: tasks=2 memory=20M
n=$(((1800 * SCALE + 99) / 100))

prepare() {
	cat >job.py <<'END'
import sys
import numpy as np
from mpi4py import MPI
world = MPI.COMM_WORLD
rounds = world.bcast(int(sys.argv[1]))
random = np.random.default_rng(world.rank)
part = sum(np.exp(-np.sin(random.random(200_000) * 9) ** 2).mean() for _ in range(rounds))
total = world.reduce(part)
if world.rank == 0:
    print(total / rounds / world.size)
END
}
job=(mpirun.openmpi --oversubscribe -np 2 python3 ../job.py "$n")
