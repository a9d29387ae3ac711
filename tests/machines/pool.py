# SPDX-License-Identifier: GPL-2.0-or-later
"""Shares the semaphores of a pool with its two workers; in stages as job.c has them."""
import multiprocessing
import os
import time


def stage(n: int, result: object) -> None:
    print(n, result, flush=True)
    while not os.path.exists(f'go{n}'):
        time.sleep(0.2)


def square(n: int) -> int:
    return n * n


with multiprocessing.get_context('fork').Pool(2) as pool:
    stage(1, ' '.join(str(worker.pid) for worker in multiprocessing.active_children()))
    stage(2, sum(pool.map(square, range(300), chunksize=1)))
