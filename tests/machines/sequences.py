# SPDX-License-Identifier: GPL-2.0-or-later
"""Makes calls while its last restartable sequence is described on a page that it has never read, as programs with TCMalloc
do. Linux 6.12 reads that page whenever the thread goes on after a stop. In stages as job.c has them."""
import ctypes
import os
import time
from collections.abc import Callable

ROUNDS, APART = 8, 8 << 20
c = ctypes.CDLL(None)
c.pthread_self.restype = c.mmap.restype = ctypes.c_void_p
current = ctypes.c_ulong.from_address(c.pthread_self() + ctypes.c_long.in_dll(c, '__rseq_offset').value + 8)
signature = ctypes.create_string_buffer((0x53053053).to_bytes(4, 'little'), 16)


def stage(n: int, result: object) -> None:
    print(n, result, flush=True)
    while not os.path.exists(f'go{n}'):
        time.sleep(0.2)


def mapped(size: int) -> int:
    return int(c.mmap(None, ctypes.c_size_t(size), 1, 2, fd, ctypes.c_long(0)))


def child() -> None:
    if not c.fork():
        os._exit(0)
    os.wait()


calls: list[Callable[[], object]] = [lambda: mapped(4096), child]
with open('sections', 'wb') as f:
    for i in range(ROUNDS):
        f.seek(i * APART)
        f.write(bytes((ctypes.c_ulong * 4)(0, 4096, 1, ctypes.addressof(signature) + 4)))
fd = os.open('sections', os.O_RDONLY)
sections = mapped(ROUNDS * APART)
stage(1, 'ready')
for i in range(ROUNDS):
    call = calls[i % len(calls)]
    current.value = sections + i * APART
    call()
stage(2, 'done')
