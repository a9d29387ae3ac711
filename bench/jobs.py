#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What `godwit run` gains for real jobs that are two-way parallel, on two nodes with one processor each.

Promise: no flag and no tuning; each run with Godwit gets a new sandbox, whose daemon has learned nothing. Must not: judge a
job that fails, or whose result differs from that of the plain run.

The gain by CPU time compares the processors that the job itself has kept busy. A machine's changing speed does not affect
it, but it flatters a job that spins or runs more slowly on its host. It is left out if nobody waits for the job's workers.

A job is a file of bench/jobs that bash reads, with SCALE in per cent of its usual work:

  # Needs: ...   its Debian packages; without them it is left out
  # Kind: ...    spreads; cannot, as it has threads or shared memory; or stays, as every move would slow it
  # Model: ...   optional: keys of a simulator's [jobs]. serial is a share of the time, and more than two tasks follow SCALE
  prepare()      makes its input, once, in an empty directory
  before()       optional: untimed, in the empty directory of a run, whose parent has the input
  job=(...)      the timed command, with a terminal for input and error output
  result()       optional: prints what must be equal in all runs, by default the job's output
"""
import contextlib
import hashlib
import json
import os
import pty
import pwd
import resource
import select
import shutil
import statistics
import subprocess
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

import measure

JOBS = Path(measure.HERE, 'jobs')
READ = 'before() { :; }; result() { cat stdout; }; . "$0"; '
SECONDS_MOST = 300  # of one step
PLAIN, LOOPBACK = 'plain', 'loopback'
KINDS = {'spreads': 'that can be spread', 'cannot': 'that cannot be spread', 'stays': 'that ought to stay'}
LINKS = {LOOPBACK: 'bandwidth_mib = 1000\ntrip_us = 30', '1Gbit,0.3ms': 'bandwidth_mib = 110\ntrip_us = 300'}
SANDBOXES = Path('/run/godwit-sandbox')


class Way(NamedTuple):
    network: str
    build: str = measure.BUILD
    label: str = ''  # It tells two builds apart.

    def __str__(self) -> str:
        return f'{self.network}, {self.label}' if self.label else self.network


class Run(NamedTuple):
    seconds: float
    result: str  # This is a digest.
    host_idle: float  # This is a share of the whole run, in per cent.
    processors: float  # This is the job's own CPU time on all nodes, divided by `seconds`.


def header(path: Path, name: str) -> list[str]:
    return [word for line in path.read_text().splitlines() if line.startswith(f'# {name}:') for word in line.split()[2:]]


def kind_of(path: Path) -> str:
    kind = ' '.join(header(path, 'Kind'))
    if kind not in KINDS:
        raise measure.Failed(f'{path} needs a line "# Kind:" with one of {", ".join(KINDS)}')
    return kind


def busy_seconds(cpus: set[int]) -> float:
    """A clock that runs while these processors work, for whomever. The kernel measures idle time more exactly than the rest."""
    names = {f'cpu{cpu}' for cpu in cpus}
    rows = [line.split() for line in Path('/proc/stat').read_text().splitlines()]
    idle_ticks = sum(int(row[4]) + int(row[5]) for row in rows if row[0] in names)
    return len(cpus) * time.monotonic() - idle_ticks / os.sysconf('SC_CLK_TCK')


def children_seconds() -> float:
    """The CPU time of our descendants that have ended. It lacks what they have used on a host."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def host_seconds(box: measure.Sandbox) -> float:
    events = box.json_lines('n1', 'log', '--last', '5000')
    return sum(float(event['used'].get('n2', 0)) for event in events if event['event'] == 'ended') / 1e6


def keep_logs(box: measure.Sandbox, directory: Path) -> None:
    directory.mkdir(parents=True, exist_ok=True)
    for log in (SANDBOXES / box.name).glob('n*/log'):
        shutil.copyfile(log, directory / f'{log.parent.name}.log')
    with open(directory / 'godwit.log', 'w') as out:
        subprocess.run(['godwit', '--at', 'n1', 'log', '--last', '5000'], env=box.env, stdout=out, stderr=out, timeout=60, check=False)


def is_installed(package: str) -> bool:
    asked = subprocess.run(['dpkg-query', '-Wf', '${db:Status-Status}', package], capture_output=True, text=True, check=False)
    return asked.stdout.startswith('installed')


def drain(terminal: int, job: 'subprocess.Popen[str]') -> str:
    """What the job prints on its terminal, until it ends."""
    said, end = b'', time.monotonic() + SECONDS_MOST
    ended = os.pidfd_open(job.pid)
    try:
        while (ready := select.select([terminal, ended], [], [], max(end - time.monotonic(), 0))[0]) and terminal in ready:
            said = (said + os.read(terminal, 65536))[-2000:]
    finally:
        os.close(ended)
    if not ready:
        raise measure.Failed(f'no end after {SECONDS_MOST} s')
    return said.decode(errors='replace')


class Job:
    def __init__(self, path: Path, work: Path, user: str, scale: int, cpus: float) -> None:
        self.path, self.user, self.cpus = path, pwd.getpwnam(user), cpus
        self.home = work / f'{path.stem}-{scale}'
        self.script = self.home / 'job.sh'  # the user may have no way to this checkout
        self.env = ['env', '-i', 'PATH=/usr/bin:/bin', f'HOME={self.home}', f'USER={user}', 'SHELL=/bin/bash',
                    'LANG=C.UTF-8', 'TERM=xterm', f'SCALE={scale}']

    def make_empty(self, directory: Path) -> None:
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        os.chown(directory, self.user.pw_uid, self.user.pw_gid)

    def call(self, function: str, directory: Path) -> bytes:
        done = subprocess.run([*self.env, 'bash', '-ec', READ + function, self.script], cwd=directory, stdin=subprocess.DEVNULL,
                              capture_output=True, user=self.user.pw_uid, group=self.user.pw_gid, extra_groups=[], timeout=SECONDS_MOST,
                              check=False)
        if done.returncode:
            raise measure.Failed(f'{function}() has failed: {done.stderr[-500:].decode(errors="replace")}')
        return done.stdout

    def prepare(self) -> None:
        ready, text = self.home / 'ready', self.path.read_text()
        if ready.exists() and self.script.read_text() == text:
            return
        self.make_empty(self.home)
        self.script.write_text(text)
        self.call('prepare', self.home)
        ready.touch()

    def run(self, way: Way, logs: Path | None) -> Run:
        directory, plain = self.home / 'run', way.network == PLAIN
        self.make_empty(directory)
        self.call('before', directory)
        line = f'{READ}exec {"" if plain else "godwit run"} "${{job[@]}}" >stdout'
        box = measure.Sandbox(1 if plain else 2, self.cpus, None if way.network in (PLAIN, LOOPBACK) else way.network)
        box.env['PATH'] = f'{way.build}/src:{os.environ["PATH"]}'
        with box, contextlib.ExitStack() as stack:
            if logs and not plain:
                stack.callback(keep_logs, box, logs)
            outer, inner = pty.openpty()
            stack.callback(os.close, outer)
            stack.callback(os.close, inner)
            os.fchown(inner, self.user.pw_uid, -1)
            host_cpus = os.sched_getaffinity(box.nodes()[-1]['pid'])
            if not plain:
                box.rest()
            began, busy_before, cpu_before = time.monotonic(), busy_seconds(host_cpus), children_seconds()
            job = box.start('n1', *self.env, f'PATH={way.build}/src:/usr/bin:/bin', 'setsid', '-w', '-c', 'bash', '-c', line, str(self.script),
                            user=self.user.pw_name, cwd=directory, stdin=inner, stdout=inner, stderr=inner)
            said = drain(outer, job)
            seconds, busy = time.monotonic() - began, busy_seconds(host_cpus) - busy_before
            if job.wait():
                raise measure.Failed(f'exit status {job.returncode} ({way}): {said}')
            cpu = children_seconds() - cpu_before
            cpu += 0 if plain else host_seconds(box)
        idle = min(max(1 - busy / (seconds * self.cpus), 0), 1)
        return Run(seconds, hashlib.sha256(self.call('result', directory)).hexdigest(), 100 * idle, cpu / seconds)


def run_in_turn(job: Job, ways: list[Way], rounds: int, logs: str) -> dict[Way, list[Run]]:
    runs: dict[Way, list[Run]] = {way: [] for way in ways}
    job.prepare()
    for i, way in measure.turns(rounds, ways):
        runs[way].append(job.run(way, Path(logs, job.path.stem, f'{way}, {i + 1}'.replace(', ', '-')) if logs else None))
    if len({run.result for each in runs.values() for run in each}) > 1:
        raise measure.Failed('its results differ')
    return runs


def simulated_gain(path: Path, plain_seconds: float, scale: int, way: Way) -> float | None:
    keys = dict(word.split('=') for word in header(path, 'Model'))
    if not keys or way.network not in LINKS or way.build != measure.BUILD:
        return None
    tasks, serial = int(keys['tasks']), max(float(keys.get('serial', 0)) * plain_seconds, 0.001)
    tasks = -(-tasks * scale // 100) if tasks > 2 else tasks
    keys |= {'home': '1', 'tasks': str(tasks), 'serial': str(serial), 'work': str((plain_seconds - serial) / tasks)}
    with tempfile.NamedTemporaryFile('w') as scenario:
        print(f'[nodes]\ncount = 2\n[model]\n{LINKS[way.network]}\n[jobs]', *(f'{key} = {value}' for key, value in keys.items()),
              sep='\n', file=scenario, flush=True)
        said = subprocess.check_output([f'{way.build}/src/godwit', 'sim', '--json', '--strategy', 'policy', scenario.name], timeout=60)
    return plain_seconds / float(json.loads(said)['strategies'][0]['makespan_s'])


def chosen_ways(networks: list[str], before: str) -> list[Way]:
    if not before:
        return [Way(network) for network in networks]
    if not Path(before, 'src/godwit').exists():
        raise measure.Failed(f'{before} has no src/godwit; --before names a build directory')
    return [Way(network, build, label) for network in networks for label, build in (('before', os.path.abspath(before)), ('after', measure.BUILD))]


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], jobs=('', 'names from bench/jobs; all if empty'),
                          networks=(f'{LOOPBACK} 1Gbit,0.3ms', 'as for godwit sandbox up --network'), scale=(100, 'per cent of the usual work'),
                          cpus=(1.0, 'of each node, also in the plain run; at most 1'), before=('', 'another build directory, measured in turn'),
                          user=('games', 'who runs the jobs; not root'), inputs=('', 'a directory that keeps them for the next time'),
                          logs=('', "a directory for each run's godwit log and the logs of its daemons"))
    results, ways = measure.Results(a.out), chosen_ways(a.networks.split(), a.before)
    medians: dict[tuple[str, Way], list[float]] = {(kind, way): [] for kind in KINDS for way in ways}
    failed = []
    with tempfile.TemporaryDirectory() as work:
        os.chmod(work, 0o755)
        for name, path in measure.chosen({p.stem: p for p in sorted(JOBS.glob('*.sh'))}, a.jobs, ',').items():
            kind = kind_of(path)
            if missing := [package for package in header(path, 'Needs') if not is_installed(package)]:
                results.note(f'{name} is left out: apt install {" ".join(missing)}')
                continue
            try:
                runs = run_in_turn(Job(path, Path(a.inputs or work).resolve(), a.user, a.scale, a.cpus), [Way(PLAIN), *ways], a.rounds, a.logs)
            except measure.Failed as e:
                results.note(f'{name}: {e}')
                failed.append(name)
                continue
            plain = [run.seconds for run in runs[Way(PLAIN)]]
            results.row(f'{name}: plain', plain, 's')
            for way in ways:
                gains = measure.ratios(plain, [run.seconds for run in runs[way]])
                medians[kind, way].append(results.row(f'{name}, {way}: plain / godwit run', gains))
                shares = measure.ratios([run.processors for run in runs[way]], [run.processors for run in runs[Way(PLAIN)]])
                if all(run.processors > 0.8 * a.cpus for run in runs[Way(PLAIN)]):
                    results.row(f'{name}, {way}: the same by CPU time', shares)
                if simulated := simulated_gain(path, statistics.median(plain), a.scale, way):
                    results.row(f'{name}, {way}: the same in the simulator', [simulated])
                results.row(f'{name}, {way}: the host idles', [run.host_idle for run in runs[way]], '%')
    for (kind, way), each in medians.items():
        if each:
            results.row(f'geometric mean of {len(each)} jobs {KINDS[kind]}, {way}', [statistics.geometric_mean(each)])
    if failed:
        raise measure.Failed(f'these jobs have failed, and are in no mean: {" ".join(failed)}')


measure.main(bench)
