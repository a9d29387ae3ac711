#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""On a network with a long round trip, much memory is under way at once, and none travels twice.

The guest reads its pages in no order after each move, and finds what it had.
"""
import contextlib
import os
import sys
import threading
import time
from collections.abc import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, '../../lib'), os.path.join(HERE, '../../../bench')]
import asked  # noqa: E402
import network  # noqa: E402
import promises  # noqa: E402

MIB = 96
TRIP_S = 0.01
GUEST = f'''
import os, random, sys, zlib
memory = memoryview(os.urandom({MIB} << 20))
places = random.sample(range(0, len(memory), 4096), len(memory) // 4096)
def check(): return hash(tuple(zlib.crc32(memory[at:at + 4096]) for at in places))
''' + asked.ANSWERS


def sample() -> tuple[float, int]:
    with open('/proc/self/net/dev') as f:
        return time.monotonic(), next(int(line.split(':')[1].split()[0]) for line in f if 'cable:' in line)


@contextlib.contextmanager
def watched(links: int) -> Iterator[None]:
    """The best stretch counts, as the machine may be busy. Two requests at a time bring half a MiB in a trip."""
    samples, over = [sample()], threading.Event()

    def watch() -> None:
        while not over.wait(8 * TRIP_S):
            samples.append(sample())
    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        yield
    finally:
        over.set()
        watcher.join()
    total = (sample()[1] - samples[0][1]) / links / 2 ** 20
    best = max((b[1] - a[1]) / (b[0] - a[0]) for a, b in zip(samples, samples[1:])) * TRIP_S / 2 ** 20
    print(f'{total:.0f} MiB, up to {best:.1f} in a trip', flush=True)
    assert MIB < total < 1.25 * MIB and best > 0.75


def run(argv: list[str]) -> None:
    with network.network(0, int(TRIP_S * 1e6)):
        y = promises.start_yard()
        with asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'home') as g:
            right = g('check()')
            for host, links in ('h1', 1), ('h2', 2), ('home', 1):
                with watched(links):
                    assert y.move(g.p.pid, host)[0] == 0
                    assert g('check()') == right
        promises.check_nothing_left(y)


if not os.path.exists('/dev/net/tun'):
    print('SKIP: there is no /dev/net/tun')
    sys.exit(77)
promises.main(run)
