#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Memory that has transparent huge pages gets them again on each host, and at home. Memory that is nearly empty does not grow."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises

MIB = 32
# Each lies beside the next, so that they travel together.
GUEST = f'''
import ctypes, mmap, os, sys, zlib
SIZE, BLOCK = {MIB} << 20, 2 << 20
memory = mmap.mmap(-1, 3 * SIZE + BLOCK, mmap.MAP_PRIVATE)
base = ctypes.addressof(ctypes.c_char.from_buffer(memory))
sparse, small, full = (-base % BLOCK + i * SIZE for i in range(3))
for at in range(sparse, sparse + SIZE, BLOCK): memory[at] = 1
for at, advice in (sparse, mmap.MADV_HUGEPAGE), (small, mmap.MADV_NOHUGEPAGE), (full, mmap.MADV_HUGEPAGE): memory.madvise(advice, at, SIZE)
memory[small:full + SIZE] = os.urandom(2 * SIZE)
''' + asked.ANSWERS


def huge_mib(pid: int, start: int) -> int:
    with open(f'/proc/{pid}/smaps') as f:
        entry = f.read().partition(f'\n{start:x}-')[2]
    return int(entry.partition('AnonHugePages:')[2].split()[0]) >> 10


def run(_: list[str]) -> None:
    y = promises.start_yard()
    with asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'home') as g:
        sparse, small, full = g('base + sparse, base + small, base + full')
        check = 'zlib.crc32(memory[sparse:small:BLOCK]), zlib.crc32(memoryview(memory)[small:full + SIZE])'
        right = g(check)
        if huge_mib(g.p.pid, full) < MIB:
            print('SKIP: this machine gives no transparent huge pages')
            sys.exit(77)
        for host in 'h1', 'h2':
            g.move(host)
            guest = promises.guest_of(y, g.p.pid)
            promises.wait_until(f'huge pages on {host}', lambda guest=guest: huge_mib(guest, full) == MIB, 30, y.pump)
            assert huge_mib(guest, small) == 0 and huge_mib(guest, sparse) < MIB  # khugepaged may have begun with it
            assert g(check) == right
        g.move('home')
        assert huge_mib(g.p.pid, full) >= MIB / 2 and g(check) == right
    promises.check_nothing_left(y)


if tuple(map(int, os.uname().release.split('.')[:2])) < (6, 7):
    print('SKIP: before Linux 6.7, no memory goes home ahead')
    sys.exit(77)
promises.main(run)
