#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The freeze of a process whose threads only wait, as `godwit migrate` reports it, on the way to a host and home."""
import subprocess

import measure

JOB = """import os, sys, threading
threading.stack_size(1 << 16)
for _ in range(int(sys.argv[1])): threading.Thread(target=threading.Event().wait, daemon=True).start()
print(os.getpid(), flush=True)
sys.stdin.read()"""


def bench() -> None:
    a = measure.arguments(__doc__, threads=('100,1000', 'how many'))
    results = measure.Results(a.out)
    with measure.Sandbox(2, 1) as box:
        for n in a.threads.split(','):
            with box.start('n1', 'godwit', 'run', '--home', '--pin', '/usr/bin/python3', '-c', JOB, n, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as p:
                assert p.stdout
                pid = str(int(p.stdout.readline()))
                rounds = [[box.json('n1', 'migrate', pid, to)['freeze_us'] / 1000 for to in ('n2', 'home')] for _ in range(a.rounds)]
            results.row(f'{n} threads: to a host', [out for out, _ in rounds], 'ms')
            results.row(f'{n} threads: home', [home for _, home in rounds], 'ms')


measure.main(bench)
