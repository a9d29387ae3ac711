# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# A LocalCluster of dask.distributed with two workers, and tasks of about 50 ms.
# Needs: python3-distributed python3-numpy
# Kind: spreads
# Model: tasks=2 serial=0.1 memory=53M calls=400
n=$(((120 * SCALE + 99) / 100))

prepare() {
	cat >job.py <<'END'
import sys
import numpy as np
from dask import delayed
from distributed import Client, LocalCluster
def simulate(seed):
    return np.sort(np.random.default_rng(seed).normal(size=600_000)).cumsum().min()
if __name__ == '__main__':
    with LocalCluster(n_workers=2, threads_per_worker=1, dashboard_address=None) as cluster, Client(cluster):
        print(delayed(sum)([delayed(simulate)(seed) for seed in range(int(sys.argv[1]))]).compute())
END
}
job=(python3 ../job.py "$n")
