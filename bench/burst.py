#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Short jobs that begin at once: on one of two one-processor nodes by godwit run, against one node with both processors and no Godwit.

Four jobs of one kind at a time, of about as much CPU time as --lengths says: python3, perl, and gcc -c of a generated file; directly, and by a
wrapper as pyenv, conda and nvm install them: a script that executes a second one, which executes the program. Promise: all ways in turn, by the
same loop. Must not: judge a job that has failed.

The one node also runs them with two jobs held on each processor. That is the best that placement can do, if it costs nothing.

A burst of gcc loses its first moments on the host, until the compilers have moved. Each agent then needs some of the host's only
processor, partly to copy the compiler's pages, which guests do not share.
"""
import json
import os
import resource
import subprocess
import sys
import tempfile

import measure

JOBS = 4
START = '''import json, subprocess, sys, time
begin = time.monotonic()
jobs = [subprocess.Popen(command) for command in json.loads(sys.argv[1])]
codes = [job.wait() for job in jobs]
print(time.monotonic() - begin if not any(codes) else codes)
'''
WRAPPER = '''#!/usr/bin/env bash
# finds out which version of the program is meant, as version managers do
set -e
program=${0##*/}
IFS=: read -ra places <<<"$PATH"
for place in "${places[@]}"; do
    [ -x "$place/$program" ] || continue
done
export WRAPPED_VERSION=system
exec "${0%/*}/choose" "$program" "$@"
'''
CHOOSE = '''#!/usr/bin/env bash
set -e
program=$1
shift
exec "/usr/bin/$program" "$@"
'''
# Runs a command on the first or the last of the processors that it may use.
HOLD = '''while read -r key cpus; do [ "$key" = Cpus_allowed_list: ] && break; done </proc/self/status
[ "$1" = 0 ] && cpu=${cpus%%[,-]*} || cpu=${cpus##*[,-]}
shift
exec taskset -c "$cpu" "$@"
'''
LOOP = {'python3': 'n = 0\nfor i in range({}): n += i * i % 7', 'perl': '$n += $_ * $_ % 7 for 1 .. {}'}
FUNCTION = '''static int f{0}(int *a, int n) {{ int s = 0; for (int i = 0; i < n; i++) {{ if (a[i] % {1}) s += a[i] * {0}; else s ^= a[n - i - 1] << (i & 7); }}
    switch (s & 7) {{ case 0: return s + {0}; case 1: return s * 3; case 5: return a[s & 3] + f(s); default: return s - n; }} }}
'''


def write(path, text, mode=0o644):
    with open(path, 'w') as f:
        f.write(text)
    os.chmod(path, mode)


def command(work, kind, size, wrapped):
    """One job; size: what calibrate() has found."""
    program = f'{work}/shims/{kind}' if wrapped else f'/usr/bin/{kind}'
    if kind != 'gcc':
        return [program, '-c' if kind == 'python3' else '-e', LOOP[kind].format(size)]
    source = f'{work}/{size}.c'
    if not os.path.exists(source):
        write(source, 'int f(int);\n' + ''.join(FUNCTION.format(i, i % 13 + 2) for i in range(size)) +
              'int (*all[])(int *, int) = {' + ', '.join(f'f{i}' for i in range(size)) + '};\n')
    return [program, '-O2', '-c', source, '-o', '/dev/null']


def calibrate(work, kind, seconds):
    """The size with which a job takes so much CPU time."""
    size = 50 if kind == 'gcc' else 200000
    while True:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run(command(work, kind, size, False), check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        took = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
        if took > 0.3:
            return max(1, round(size * seconds / took))
        size *= 2


def commands(job: list[str], where: str) -> list[list[str]]:
    if where != 'held':
        return [(['godwit', 'run'] if where == 'spread' else []) + job] * JOBS
    return [['sh', '-c', HOLD, 'sh', str(i % 2), *job] for i in range(JOBS)]


def bench():
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], lengths=('1,5', 'seconds of CPU time that a job takes'),
                          kinds=('python3,perl,gcc', 'programs'), ways=('direct,wrapped', 'how they begin'))
    results = measure.Results(a.out)
    with tempfile.TemporaryDirectory() as work, measure.Sandbox(2, 1) as two, measure.Sandbox(1, 2) as one:
        os.chmod(work, 0o755)
        os.mkdir(f'{work}/shims')
        for kind in a.kinds.split(','):
            write(f'{work}/shims/{kind}', WRAPPER, 0o755)
        write(f'{work}/shims/choose', CHOOSE, 0o755)
        for kind in a.kinds.split(','):
            for length in map(float, a.lengths.split(',')):
                size = calibrate(work, kind, length)
                for way in a.ways.split(','):
                    job = command(work, kind, size, way == 'wrapped')
                    took = {'spread': [], 'alone': [], 'held': []}
                    for _, where in measure.turns(a.rounds, list(took)):
                        sandbox = two if where == 'spread' else one
                        sandbox.rest()
                        out = json.loads(sandbox.call(*sandbox.on('n1', sys.executable, '-c', START, json.dumps(commands(job, where))), timeout=600))
                        if isinstance(out, list):
                            raise measure.Failed(f'{kind}: exit codes {out}')
                        took[where].append(out)
                        results.note(f'{kind} {length:g} s, {way}, {where}: {out:.2f} s')
                    results.row(f'{JOBS} jobs at once, {kind} of {length:g} s, {way}: two nodes / one with both processors',
                                measure.ratios(took['spread'], took['alone']), target=1.1)
                    results.row('the same held two by two, without Godwit / free', measure.ratios(took['held'], took['alone']))


if __name__ == '__main__':
    measure.main(bench)
