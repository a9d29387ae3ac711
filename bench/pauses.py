# SPDX-License-Identifier: GPL-2.0-or-later
"""Times in which a processor runs nothing at all, as that of a virtual machine which has used up its share of the real one.

A real-time process on each processor wakes every 2 ms, and notes when it is late. Long system calls give way to it.
Promise: a time counts once, however many processors have missed it. Must not: be used without root.
"""
import os
import select
import subprocess
import sys

import measure

WITNESS = '''
import os, select, sys, time
os.sched_setaffinity(0, [int(sys.argv[1])])
os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
print(flush=True)
due = time.monotonic_ns() + 2e6
while True:
    asked = select.select([0], [], [], 0.002)[0]
    now = time.monotonic_ns()
    if now > due + 3e6: print(int(due), now, end=' ')
    due = now + 2e6
    if asked and not os.read(0, 1): break
    if asked: print(flush=True)
'''
Spans = list[tuple[int, int]]


def outside(spans: Spans, begin: int, end: int) -> int:
    """How much of the time from begin to end lies in none of the spans."""
    free = 0
    for a, b in sorted(spans):
        free += max(0, min(a, end) - begin)
        begin = max(begin, b)
    return free + max(0, end - begin)


class Pauses:
    def __init__(self) -> None:
        self.late: dict[subprocess.Popen[bytes], Spans] = {
            subprocess.Popen([sys.executable, '-IS', '-c', WITNESS, str(cpu)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0): []
            for cpu in os.sched_getaffinity(0)}
        self.listen()

    def listen(self) -> None:
        for p, spans in self.late.items():
            assert p.stdout
            line = p.stdout.readline() if select.select([p.stdout], [], [], 10)[0] else b''
            if not line:
                raise measure.Failed('the real-time process that notes pauses does not answer; it needs root, and SCHED_FIFO in this control group')
            times = list(map(int, line.split()))
            spans += zip(times[::2], times[1::2])

    def so_far(self) -> Spans:
        """(begin, end) of each, by the monotonic clock in ns."""
        for p in self.late:
            assert p.stdin
            p.stdin.write(b'?')
        self.listen()
        return [span for spans in self.late.values() for span in spans]

    def close(self) -> None:
        for p in self.late:
            p.communicate(timeout=10)
