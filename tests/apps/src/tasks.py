# SPDX-License-Identifier: GPL-2.0-or-later
"""A local cluster of dask whose workers pass results to each other, until the file `stop` exists."""
import hashlib
import logging
import os

from distributed import Client, LocalCluster


def make(i: int) -> bytes:
    return hashlib.sha256(b'%d' % i).digest() * 4 ** (i % 8)


def join(*parts: bytes) -> str:
    return hashlib.sha256(b''.join(parts)).hexdigest()


if __name__ == '__main__':
    with LocalCluster(n_workers=2, threads_per_worker=1, dashboard_address=None, silence_logs=logging.CRITICAL) as cluster, Client(cluster) as client:
        results: set[str] = set()
        while not (results and os.path.exists('stop')):
            results.add(client.submit(join, *client.map(make, range(24), pure=False)).result())
            open('begun', 'w').close()
        print(results)
