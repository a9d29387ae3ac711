#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What it costs to begin a program by godwit run: at home, and on another node.

Promise: both in turn, one after the other, by the same loop on the same node. The CPU time is that of the whole machine, so nothing
else may run. Must not: count what it takes to enter a node, or a program that ended before its move.

The program that computes is Perl, which reads the clock in a loop until its steps of less than 10 us add up to 130 ms. So the figure is
the time in which it could not run, whatever the processor's speed. That time goes into preparing the move, the freeze, and Perl's end,
when it asks for the actions of signals and the helpers end. `perf record -a -e sched:sched_switch` shows these phases.
"""
import json
import subprocess
import sys

import measure

LOOP = '''import subprocess, sys, time
times, command = int(sys.argv[1]), sys.argv[2:]
begin = time.monotonic()
for i in range(times): subprocess.run(command, check=True)
print((time.monotonic() - begin) / times)
'''
# It leaves home after 50 ms. A fixed number of rounds would take twice as long whenever a neighbour of this machine is busy.
COMPUTE = ['/usr/bin/perl', '-MTime::HiRes=time', '-e',
           'for ($last = time; $done < 0.13; $last = $now) { $now = time; $done += $now - $last if $now - $last < 1e-5 }']
WAYS = {'computes at home': ['godwit', 'run', '--home', *COMPUTE], 'computes away': ['godwit', 'run', '--node', 'n2', *COMPUTE],
        'home': ['godwit', 'run', '--home', 'sleep', '0.2'], 'away': ['godwit', 'run', '--node', 'n2', 'sleep', '0.2'],
        'short': ['godwit', 'run', 'true'], 'alone': ['true']}


def cpu_ms():
    with open('/proc/stat') as f:
        ticks = [int(x) for x in f.readline().split()[1:]]
    return (sum(ticks[:3]) + sum(ticks[5:7])) * 10  # without idle and waiting; USER_HZ is 100


def last_have_moved(sandbox: measure.Sandbox, times: int) -> bool:
    events = [json.loads(line) for line in sandbox.call('godwit', '--at', 'n1', 'log', '--json', '--last', '5000').splitlines()]
    begun = [e['pid'] for e in events if e['event'] == 'begun'][-times:]
    return len(set(begun) & {e['pid'] for e in events if e['event'] == 'moved'}) == times


def bench():
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], times=(40, 'programs in a round'))
    results = measure.Results(a.out)
    took, used = {way: [] for way in WAYS}, {way: [] for way in WAYS}
    with measure.Sandbox(2) as sandbox:
        for i, way in measure.turns(a.rounds + 1, list(WAYS)):
            before = cpu_ms()
            out = sandbox.call(*sandbox.on('n1', sys.executable, '-c', LOOP, str(a.times), *WAYS[way]), stdin=subprocess.DEVNULL, timeout=600)
            used[way].append((cpu_ms() - before) / a.times)
            took[way].append(float(out) * 1000)
            if i and way.endswith('away') and not last_have_moved(sandbox, a.times):
                raise measure.Failed(f'{" ".join(WAYS[way])} has ended before its move')
    took, used = ({way: v[1:] for way, v in x.items()} for x in (took, used))  # the first round warms up
    results.row('begun on another node instead of at home: CPU time of both nodes', [x - y for x, y in zip(used['away'], used['home'])], 'ms')
    results.row('the same: time until a program that sleeps has ended', [x - y for x, y in zip(took['away'], took['home'])], 'ms', target=10)
    results.row('the same: time until one that computes has ended', [x - y for x, y in zip(took['computes away'], took['computes at home'])], 'ms', target=10)
    results.row('godwit run true, one after the other', took['short'], 'ms')
    results.row('true without anything', took['alone'], 'ms')


if __name__ == '__main__':
    measure.main(bench)
