# SPDX-License-Identifier: GPL-2.0-or-later
"""Reserves 32 TiB and uses a little more of it in each stage, as job.c has them. In the last, all of it is writable."""
import ctypes
import os
import time

VAST, PART = 1 << 45, 4 << 20
libc = ctypes.CDLL(None)
libc.syscall.restype = ctypes.c_long


def call(*args: int) -> int:
    return int(libc.syscall(*map(ctypes.c_long, args)))


at = call(9, 0, VAST, 0, 0x4022, -1, 0)  # mmap() with MAP_NORESERVE
for n in 1, 2, 3, 4:
    assert call(10, at, VAST if n == 4 else n * PART, 3) == 0  # mprotect()
    ctypes.memset(at + (n - 1) * PART, n, PART)
    assert all(ctypes.string_at(at + k * PART, PART) == bytes([k + 1]) * PART for k in range(n))
    print(n, 'right', flush=True)
    while not os.path.exists(f'go{n}'):
        time.sleep(0.2)
