#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What compression gains on a slow network: the same work with it and without, in turn.

Programs of files.py run on a host. A Python with large dictionaries moves from home to a host, to another, and home; each
time it then reads all its memory. The libraries alone show what compressing the programs' input costs and saves.

At 1 Gbit/s the guest, both helpers and bench-cable need more than two processors, so on such a machine the gain varies.
"""
import argparse
import ctypes
import os
import select
import subprocess
import tempfile
import time

import files
import measure
import network
from yard import Yard

HEAP = '''
import sys
d = {str(i): [i, float(i), f'x{i}'] for i in range(700000)}
for line in sys.stdin:
    print(sum(len(k) + v[0] + int(v[1]) + len(v[2]) for k, v in d.items()), flush=True)
'''
PART = 1 << 16
WAYS = {'n2': 'home -> host', 'n3': 'host -> host', 'home': 'host -> home'}


def tour(yard: Yard) -> list[float]:
    """For each way, the seconds from the order until the sum is there."""
    times = []
    with subprocess.Popen(['python3', '-ISc', HEAP], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, start_new_session=True) as p:
        def add() -> bytes:
            assert p.stdin and p.stdout
            p.stdin.write(b'\n')
            if not select.select([p.stdout], [], [], 600)[0]:
                raise measure.Failed('python3 has no sum after ten minutes')
            return p.stdout.readline()
        try:
            right = add()
            for host in WAYS:
                begun = time.monotonic()
                error, _, _, _, text = yard.move(p.pid, host)
                if error or add() != right:
                    raise measure.Failed(f'{WAYS[host]}: {text if error else "another sum"}')
                times.append(time.monotonic() - begun)
        finally:
            measure.kill(p.pid)
    return times


def report(results: measure.Results, name: str, without: list[float], with_it: list[float]) -> None:
    results.row(f'{name}: with compression / without', measure.ratios(with_it, without))
    results.row(f'{name}, without', without, 's')


def libraries(results: measure.Results, rounds: int, path: str) -> None:
    """On the first 16 MiB of the file, in parts as a link has them."""
    zstd, lz4, size = ctypes.CDLL('libzstd.so.1'), ctypes.CDLL('liblz4.so.1'), ctypes.c_size_t
    out = ctypes.create_string_buffer(2 * PART)
    with open(path, 'rb') as f:
        parts = [part for _ in range(256) if (part := f.read(PART))]
    total = sum(map(len, parts))
    for name, shrink in (('Zstandard', lambda p: zstd.ZSTD_compress(out, size(len(out)), p, size(len(p)), 1)),
                         ('LZ4', lambda p: lz4.LZ4_compress_default(p, out, len(p), len(out)))):
        times = []
        for _ in range(rounds):
            begun = time.process_time()
            left = sum(map(shrink, parts))
            times.append((time.process_time() - begun) * 1000 / (total / (1 << 20)))
        results.row(f'{name} on {os.path.basename(path)}: CPU time per MiB', times, 'ms')
        results.row(f'{name} on {os.path.basename(path)}: what is left', [left / total])


def compare(a: argparse.Namespace, yard: Yard, directory: str) -> None:
    results = measure.Results(a.out)
    for name in 'text', 'table.csv':
        libraries(results, a.rounds, f'{directory}/{name}')
    tours: tuple[list[list[float]], ...] = [], []
    for _, on in measure.turns(a.rounds, [0, 1]):
        yard.send(f'compress {on}')
        tours[on].append(tour(yard))
    for k, way in enumerate(WAYS.values()):
        report(results, f'python3, {way}', *([t[k] for t in side] for side in tours))
    for name in a.programs.split(';'):
        times: tuple[list[float], ...] = [], []
        outputs = {files.once(yard, directory, name, None)[1]}
        for _, on in measure.turns(a.rounds, [0, 1]):
            yard.send(f'compress {on}')
            took, said = files.once(yard, directory, name, 'n2')
            times[on].append(took)
            outputs.add(said)
        if len(outputs) != 1:
            raise measure.Failed(f'{name} prints something else on a host')
        report(results, name, *times)


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], mbit=(1000, network.OPTIONS['mbit'][1]), us=(200, network.OPTIONS['us'][1]),
                          programs=('grep;cut;gawk;sort;gzip;sha256sum', 'of files.py, with semicolons between'))
    with tempfile.TemporaryDirectory() as directory, network.network(a.mbit, a.us):
        files.fill(directory, 64)
        yard = Yard()
        try:
            yard.send('direct yes')
            yard.send('fault agent guest-boot')
            compare(a, yard, directory)
        finally:
            yard.close()


if __name__ == '__main__':
    measure.main(bench)
