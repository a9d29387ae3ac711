#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""godwit make on two nodes of one CPU, against make -j2 on one node with both CPUs.

The same C files are compiled and linked, with the same compiler. In turn, in fresh sandboxes.
Nodes of a sandbox share /usr, so a further row gives the second node another boot id. Then no mount counts as shared,
as between real machines, and the compiler, its headers and libraries all come through /mfs.
"""
import os
import shutil
import subprocess
import tempfile
import time

import measure

COMPILER = '/usr/bin/gcc'  # A wrapper script in its place would keep every recipe local.
USER = 'games'  # Root can change system files, so nothing about them is cached for its commands.
MAKEFILE = '''objects = $(patsubst %.c,%.o,$(wildcard *.c))
all: $(objects)
\t$(CC) -r -o $@.o $(objects)
'''


def project(files, functions):
    """A directory with so many C files of so many functions each."""
    path = tempfile.mkdtemp()
    os.chmod(path, 0o777)
    with open(os.path.join(path, 'Makefile'), 'w') as f:
        f.write(MAKEFILE)
    for i in range(files):
        with open(os.path.join(path, f'f{i}.c'), 'w') as f:
            f.write('#include <stdio.h>\n#include <stdlib.h>\n#include <string.h>\n')
            for k in range(functions):
                f.write(f'int f{i}_{k}(int *p, int n);\nint f{i}_{k}(int *p, int n) {{ int s = {k}; '
                        f'for (int i = 0; i < n; i++) {{ s += p[i] * (s ^ {i}); if (s & 1) p[i] = s / 3; }} return s; }}\n')
    return path


def hide(sandbox, path):
    """A copy of the project that only the first node has."""
    sandbox.call(*sandbox.on('n1', 'sh', '-c', 'mkdir -p "$1/own" && mount -t tmpfs none "$1/own" && cp "$1/Makefile" "$1"/*.c "$1/own"', 'sh', path))
    return os.path.join(path, 'own')


def separate(sandbox: measure.Sandbox) -> None:
    """Makes the second node count as another machine."""
    sandbox.call(*sandbox.on('n2', 'sh', '-c', 'echo another >/run/boot_id && mount --bind /run/boot_id /proc/sys/kernel/random/boot_id'))


def build(nodes, cpus, path, limit, apart, machines):
    """Seconds from the start of make to its end."""
    for name in os.listdir(path):
        if name.endswith('.o'):
            os.unlink(os.path.join(path, name))
    command = ['godwit', 'make', '--quiet'] if nodes > 1 else ['make', '-j2']
    with measure.Sandbox(nodes, cpus) as sandbox:
        if apart:
            path = hide(sandbox, path)
        if machines:
            separate(sandbox)
        begin = time.monotonic()
        job = sandbox.start('n1', *command, '-s', f'CC={COMPILER}', 'CFLAGS=-O2', '-C', path, user=USER)
        try:
            if job.wait(limit):
                raise measure.Failed(f'the build failed: exit code {job.returncode}')
        except subprocess.TimeoutExpired as e:
            raise measure.Failed(f'no end after {limit} s') from e
        finally:
            job.kill()
        return time.monotonic() - begin


def bench():
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], files=(60, 'C files'), functions=(60, 'functions in each'),
                          apart=(0, '1: the nodes do not share the directory'))
    if len(os.sched_getaffinity(0)) < 2:
        raise measure.Failed('needs two processors')
    results = measure.Results(a.out)
    path = project(a.files, a.functions)
    spans = {'one node': [], 'two nodes': [], 'two machines': []}
    try:
        for _, kind in measure.turns(a.rounds, list(spans)):
            nodes = 1 if kind == 'one node' else 2
            spans[kind].append(build(nodes, 2 // nodes, path, 600, a.apart, kind == 'two machines'))
            results.note(f'{kind}: {spans[kind][-1]:.2f} s')
    finally:
        shutil.rmtree(path)
    shared = ' that share nothing' if a.apart else ''
    results.row(f'a build: two nodes of one CPU{shared} / one node of two', measure.ratios(spans['two nodes'], spans['one node']),
                target=1.3 if a.apart else 1.05)
    results.row('a build: two nodes of one CPU, each with its own /usr / one node of two', measure.ratios(spans['two machines'], spans['one node']),
                target=1.3)
    results.row('a build on two nodes of one CPU', spans['two nodes'], 's')
    results.row('a build on one node of two CPUs', spans['one node'], 's')


if __name__ == '__main__':
    measure.main(bench)
