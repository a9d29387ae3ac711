# SPDX-License-Identifier: GPL-2.0-or-later
"""Several processes open a changed file at the same moment; prints how often one of them read the old content.

  mfs_crowd.py FAR NEAR ROUNDS    one file through /mfs and directly
"""
import os
import sys
import time

far, near, rounds = sys.argv[1], sys.argv[2], int(sys.argv[3])
READERS, FILES = 4, 20
go, said = os.pipe(), os.pipe()
for _ in range(READERS):
    if not os.fork():
        os.close(go[1])
        while job := os.read(go[0], 2):
            fd = os.open(f'{far}{job[0]}', os.O_RDONLY)
            got = os.read(fd, 9)
            os.close(fd)
            os.write(said[1], b'.' if got == job[1:] * (1 + job[1] // 2 % 2) else b'!')
        os._exit(0)
os.close(said[1])
old = 0
for i in range(rounds):
    for n in range(FILES):
        with open(f'{near}{n}', 'wb') as f:
            f.write(bytes([i % 256]) * (1 + i // 2 % 2))
    while time.time() < os.stat(f.name).st_ctime + 0.025:  # until then its content is not kept from one open to the next
        os.sched_yield()
    for n in range(FILES):
        os.write(go[1], bytes([n, i % 256]) * READERS)
        old += sum(os.read(said[0], 1) != b'.' for _ in range(READERS))
os.close(go[1])
for _ in range(READERS):
    os.wait()
print(old)
