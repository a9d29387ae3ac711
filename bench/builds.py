#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Real programs built by godwit make, make -j2, distcc and icecream, on the same two processors.

Promise: all ways build the same files at the same place in each round, one after the other, each checked for an exit code of 0;
a competitor that has sent nothing to the other node is not quoted. Must not: keep anything of others in the tree: the sources
come from Debian when they are needed, into the build directory.

An ordinary user builds unmodified Lua and Redis from fresh copies, after one warm-up build of each kind. All output files are compared
byte by byte. distcc (without pump mode) and icecream follow their manuals: `make -j4`, and one local compilation at a time.
On eight nodes of a quarter of a processor, the serial steps of a build take four times as long. That alone exceeds the goal.
"""
import contextlib
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
import time

import measure

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../tests/lib'))
import sources

USER = 'games'
LIMIT = 900  # seconds for one build
KEPT = os.path.join(measure.BUILD, 'bench-sources')

# name: (Debian's source package, arguments of make). They are built as their authors ship them, without Debian's patches.
SOURCES = {
    'lua': ('lua5.4', ['-C', 'src', 'linux']),
    'redis': ('redis', ['MALLOC=libc']),
}

GODWIT = ['godwit', 'make', '--quiet']
# what is measured: (sandbox, command, directory of compilers that stands before the others, goal against make -j2)
WAYS = {
    'make -j2': ('one', ['make', '-j2'], None, None),
    'godwit make': ('two', GODWIT, None, 1.05),
    'godwit make on eight': ('eight', GODWIT, None, 1.10),
    'make -j8 on eight': ('eight', ['make', '-j8'], None, None),
    'distcc': ('two', ['make', '-j4'], '/usr/lib/distcc', None),
    'icecream': ('two', ['make', '-j4'], '/usr/lib/icecc/bin', None),
}
LOCAL, OURS, OTHERS = 'make -j2', 'godwit make', ('distcc', 'icecream')
# What eight nodes could do at best: make on the first of them gives each recipe the processor time of a free one, and nothing goes over
# a network. The lock is open as long as the recipe runs.
BEST = 'make -j8 on eight'
FREE_ONE = '''#!/bin/sh
while :; do
	for i in 8 7 6 5 4 3 2 1; do
		exec 9>"$LOCKS/$i"
		if flock -n 9; then
			echo $$ >"$GROUPS_OF/n$i/cgroup.procs"
			exec /bin/sh "$@"
		fi
	done
	sleep 0.01
done
'''
SANDBOXES = {'one': (1, 2), 'two': (2, 1), 'eight': (8, 0.25)}  # nodes, CPUs of each


def source(name):
    """The directory with the unpacked sources of this name, which are fetched if they are not there."""
    package = SOURCES[name][0]
    path = os.path.join(KEPT, name)
    if os.path.isdir(path):
        return path
    os.makedirs(KEPT, exist_ok=True)
    shutil.rmtree(path + '.new', ignore_errors=True)
    try:
        sources.unpack(package, path + '.new')
    except RuntimeError as e:
        raise measure.Failed(str(e)) from e
    os.rename(path + '.new', path)
    return path


def lay(name, path, user):
    """The sources as if they had just been unpacked there, for this user."""
    shutil.rmtree(path, ignore_errors=True)
    subprocess.run(['cp', '-a', source(name), path], check=True)
    subprocess.run(['chown', '-R', f'{user}:', path], check=True)


def sums(path):
    """What a build has left, file by file."""
    found = {}
    for folder, _, names in os.walk(path):
        for name in names:
            file = os.path.join(folder, name)
            if os.path.isfile(file) and not os.path.islink(file):
                with open(file, 'rb') as f:
                    found[os.path.relpath(file, path)] = hashlib.sha256(f.read()).hexdigest()
    return found


class Others:
    """The daemons of distcc and icecream on the two nodes; none outlives the `with`."""

    def __init__(self, sandbox, work, wanted):
        programs = {'distcc': '/usr/bin/distccd', 'icecream': '/usr/sbin/iceccd'}
        self.sandbox, self.work, self.daemons = sandbox, work, []
        self.missing = [name for name in wanted if not os.path.exists(programs[name])]
        self.there = [name for name in wanted if name not in self.missing]

    def daemon(self, node, *command):
        self.daemons.append(self.sandbox.start(node, *command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))

    def read(self, log):
        with contextlib.suppress(FileNotFoundError), open(f'{self.work}/{log}', errors='replace') as f:
            return f.read()
        return ''

    def __enter__(self):
        try:
            if 'distcc' in self.there:
                self.daemon('n2', 'distccd', '--daemon', '--no-detach', '--allow', '10.77.0.0/16', '--jobs', '2', '--log-level', 'info',
                            '--log-file', f'{self.work}/distccd.log')
                measure.wait_until('distccd', lambda: self.listens('n2', 3632), 20, 0.1)
            if 'icecream' in self.there:
                self.icecream()
        except BaseException:
            self.__exit__()
            raise
        return self

    def icecream(self):
        self.daemon('n1', '/usr/sbin/icecc-scheduler', '-n', 'godwit', '-vvv', '-l', f'{self.work}/scheduler.log')
        for node in ('n1', 'n2'):
            base = f'{self.work}/icecc-{node}'
            os.mkdir(base)
            shutil.chown(base, 'icecc')
            self.sandbox.call(*self.sandbox.on(node, 'install', '-d', '-o', 'icecc', '/run/icecc'))
            self.daemon(node, '/usr/sbin/iceccd', '-n', 'godwit', '-s', '10.77.0.1', '-N', node, '-m', '1', '-b', base, '-l', f'{self.work}/{node}.log')
        measure.wait_until('the daemons of icecream', lambda: all(f'login {n} ' in self.read('scheduler.log') for n in ('n1', 'n2')), 60, 0.1)

    def listens(self, node, port):
        return f':{port:04X} ' in self.sandbox.call(*self.sandbox.on(node, 'cat', '/proc/net/tcp', '/proc/net/tcp6'))

    def sent(self, name):
        """How many compilations it has sent to the other node until now."""
        return self.read('distccd.log').count('COMPILE_OK') if name == 'distcc' else self.read('scheduler.log').count('in joblist of n2')

    def __exit__(self, *why):
        for p in reversed(self.daemons):
            p.terminate()
        for p in self.daemons:
            try:
                p.wait(10)
            except subprocess.TimeoutExpired:
                p.kill()
                p.wait()


class Bench:
    def __init__(self, work, sandboxes, others, results):
        self.work, self.sandboxes, self.others, self.results = work, sandboxes, others, results

    def build(self, name, way):
        """Seconds, and what the build has left."""
        sandbox, command, compilers, _ = WAYS[way]
        path = f'{self.work}/build'
        lay(name, path, USER)
        self.sandboxes[sandbox].rest()
        if way == BEST:
            command = command + self.best(self.sandboxes[sandbox])
        before = self.others.sent(way) if way in OTHERS else 0
        # n2 has room for two, so that one comes while the other is compiled; n1 preprocesses for it.
        env = ['env', 'SOURCE_DATE_EPOCH=1', 'LC_ALL=C', f'DISTCC_DIR={self.work}/distcc', 'DISTCC_HOSTS=localhost/1 10.77.0.2/2',
               f'PATH={compilers + ":" if compilers else ""}{self.sandboxes[sandbox].env["PATH"]}']
        with open(f'{self.work}/log', 'w+') as log:
            begin = time.monotonic()
            job = self.sandboxes[sandbox].start('n1', *env, *command, '-s', '-C', path, *SOURCES[name][1], user=USER, stdout=log, stderr=log)
            try:
                code = job.wait(LIMIT)
            except subprocess.TimeoutExpired as e:
                raise measure.Failed(f'{name} by {way}: no end after {LIMIT} s') from e
            finally:
                job.kill()  # if it is still there: what it has started ends with the sandbox
                job.wait()
            seconds = time.monotonic() - begin
            log.seek(0)
            said = log.read()
        if code:
            raise measure.Failed(f'{name} by {way}: exit code {code}: {said[-1000:]}')
        if way in OTHERS and self.others.sent(way) == before:
            return None, None
        # With --quiet, godwit make only tells what went wrong.
        self.results.note('\n'.join([f'{name} by {way}: {seconds:.2f} s', *(w for w in said.splitlines() if w.startswith('godwit make: '))]))
        return seconds, sums(path)

    def best(self, sandbox):
        """Arguments of make with which its recipes run as FREE_ONE says."""
        shell, locks = f'{self.work}/free-one', f'{self.work}/locks'
        groups = [d for d, _, _ in os.walk('/sys/fs/cgroup/cpu') if d.endswith(f'-{sandbox.name}')]
        if not groups:
            raise measure.Failed(f'{BEST}: needs control groups of version 1')
        os.makedirs(locks, exist_ok=True)
        for path in [locks, *(f'{groups[0]}/n{i}/cgroup.procs' for i in range(1, 9))]:
            shutil.chown(path, USER)
        with open(shell, 'w') as f:
            f.write(FREE_ONE.replace('$LOCKS', locks).replace('$GROUPS_OF', groups[0]))
        os.chmod(shell, 0o755)
        return [f'SHELL={shell}']

    def program(self, name, ways, rounds):
        """One program by these ways; the first build of each is not counted: it brings caches and compilers where they are wanted."""
        local, spans, left = [], {w: [] for w in ways}, {w: [] for w in ways}
        for i, way in measure.turns(rounds + 1, ways):
            if way not in spans:
                continue
            seconds, files = self.build(name, way)
            if seconds is None:
                self.results.note(f'{name} by {way} left out: it has sent nothing to the other node')
                del spans[way]
                continue
            if way == LOCAL:
                local.append(files)
            if i:
                spans[way].append(seconds)
                left[way].append(files)
        self.tell(name, spans, left, local)

    def tell(self, name, spans, left, local):
        def row(above, below, target):
            self.results.row(f'{name}: {above} / {below}', measure.ratios(spans[above], spans[below]), target=target)
        for way in spans:
            if way != LOCAL:
                row(way, LOCAL, WAYS[way][3])
        for way in OTHERS:
            if way in spans and OURS in spans:
                row(OURS, way, 1)
        for way, values in spans.items():
            self.results.row(f'{name}: {way}', values, 's')
        # Only files that the local build makes the same each time can tell anything.
        same = {f for f in local[0] if all(files.get(f) == local[0][f] for files in local)}
        self.results.note(f'{name}: {len(same)} of {len(local[0])} files are the same in each local build')
        for way in spans:
            if way != LOCAL:
                wrong = [sum(files.get(f) != local[0][f] for f in same) + len(files.keys() - local[0].keys()) for files in left[way]]
                self.results.row(f'{name}: files that are not those of {LOCAL}, {way}', wrong, target=None if way in OTHERS else 0)


def bench():
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], programs=(','.join(SOURCES), 'what is built'),
                          ways=(','.join(w for w in WAYS if w != BEST), f'by what; {LOCAL} always; there is also {BEST}, for lua'))
    if len(os.sched_getaffinity(0)) < 2:
        raise measure.Failed('needs two processors')
    names, ways = a.programs.split(','), [LOCAL] + [w for w in a.ways.split(',') if w != LOCAL]
    for word in set(names + ways) - set(SOURCES) - set(WAYS):
        raise measure.Failed(f'"{word}" is unknown; there are {", ".join([*SOURCES, *WAYS])}')
    results = measure.Results(a.out)
    for name in names:
        source(name)
    with contextlib.ExitStack() as stack:
        work = stack.enter_context(tempfile.TemporaryDirectory())
        os.chmod(work, 0o1777)
        os.mkdir(f'{work}/distcc')
        shutil.chown(f'{work}/distcc', USER)
        sandboxes = {what: stack.enter_context(measure.Sandbox(*SANDBOXES[what])) for what in {WAYS[w][0] for w in ways}}
        others = Others(sandboxes.get('two'), work, [w for w in OTHERS if w in ways])
        for name in others.missing:
            results.note(f'{name} left out: it is not installed (tools/install-dependencies bench)')
            ways.remove(name)
        stack.enter_context(others)
        for name in names:
            Bench(work, sandboxes, others, results).program(name, ways, a.rounds)


if __name__ == '__main__':
    measure.main(bench)
