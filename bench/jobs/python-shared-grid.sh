# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# Two workers of a pool smooth their halves of a grid of 128 MB, in place in shared memory, step by step.
# Needs: python3-numpy
# Kind: stays
# Model: tasks=2 serial=0.1 confined_percent=100
n=$(((85 * SCALE + 99) / 100))

prepare() {
	cat >job.py <<'END'
import hashlib, multiprocessing, sys
from multiprocessing import shared_memory
import numpy
SIDE = 4000
def smooth(task):
    half, parity = task
    for i in range(1 + half * (SIDE // 2 - 2) + parity, (half + 1) * (SIDE // 2 - 2) + 1, 2):
        row = grid[i]
        row[1:-1] = (grid[i - 1, 1:-1] + grid[i + 1, 1:-1] + row[:-2] + row[2:]) / 4
segment = shared_memory.SharedMemory(create=True, size=SIDE * SIDE * 8)
grid = numpy.ndarray((SIDE, SIDE), buffer=segment.buf)
numpy.random.default_rng(1).random(out=grid)
with multiprocessing.get_context('fork').Pool(2) as pool:
    for step in range(2 * int(sys.argv[1])):
        pool.map(smooth, [(0, step % 2), (1, step % 2)])
print(hashlib.sha256(grid).hexdigest())
del grid
segment.close()
segment.unlink()
END
}
job=(python3 ../job.py "$n")
