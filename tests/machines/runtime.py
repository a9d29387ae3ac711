# SPDX-License-Identifier: GPL-2.0-or-later
"""Does with mappings and rings what a language's runtime does, in stages as job.c has them. With an argument it has a ring."""
import mmap
import os
import sys
import time
import zlib

import ring


def stage(n: int, result: object) -> None:
    print(n, result, flush=True)
    while not os.path.exists(f'go{n}'):
        time.sleep(0.2)


content = os.urandom(12 << 20)
with open('data', 'wb') as out:
    out.write(content)
loop = ring.Ring() if sys.argv[1:] else None
if loop:
    loop.watch(os.eventfd(1))
    loop.submit()
stage(1, 'ready')
with open('data', 'rb') as f:
    whole, *pages = (mmap.mmap(f.fileno(), n, mmap.MAP_PRIVATE, mmap.PROT_READ, offset=i * 8192) for i, n in enumerate([0] + [4096] * 100))
assert zlib.crc32(whole) == zlib.crc32(content) and all(p[:] == content[i * 8192:][:4096] for i, p in enumerate(pages, 1))
if loop:
    loop.watch(os.eventfd(1))
stage(2, 'mapped')
assert not loop or (loop.submit(), loop.results(), len(loop.epoll.poll(0))) == (1, [(0, 0), (1, 0)], 2)
