#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What `godwit run` gains for real jobs that are two-way parallel, on two nodes with one processor each.

Promise: no flag and no tuning; each run with Godwit gets a new sandbox, whose daemon has learned nothing. Must not: judge a
job that fails, or whose result differs from that of the plain run.

The gain by CPU time compares the processors that the job itself has kept busy. A machine's changing speed does not affect
it, but it flatters a job that spins or runs more slowly on its host. It is left out if nobody waits for the job's workers.

The nodes get their processors before any other work of the machine. If the quotas of all nodes of a round fit into half
of the machine, its runs start together, so that all meet the same speed. Otherwise they take turns.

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


def used_seconds(group: Path) -> float:
    """The CPU time of all that has run in a control group of version 2."""
    return int(dict(line.split() for line in (group / 'cpu.stat').read_text().splitlines())['usage_usec']) / 1e6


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


class Trial:
    """One run of a job in a sandbox of its own, which lasts as long as `stack`."""

    def __init__(self, job: Job, way: Way, directory: Path, logs: Path | None, stack: contextlib.ExitStack) -> None:
        self.job, self.way, self.directory, self.is_plain = job, way, directory, way.network == PLAIN
        job.make_empty(directory)
        job.call('before', directory)
        self.box = measure.Sandbox(1 if self.is_plain else 2, job.cpus, None if way.network in (PLAIN, LOOPBACK) else way.network)
        self.box.env['PATH'] = f'{way.build}/src:{os.environ["PATH"]}'
        stack.enter_context(self.box)
        if logs and not self.is_plain:
            stack.callback(keep_logs, self.box, logs)
        self.terminal, self.inner = pty.openpty()
        stack.callback(os.close, self.terminal)
        stack.callback(os.close, self.inner)
        os.fchown(self.inner, job.user.pw_uid, -1)
        if not (host := self.box.cgroup(-1)):
            raise measure.Failed('the CPU time of a node cannot be measured; mount control groups of version 2')
        self.host, self.said = host, b''
        self.box.prefer()
        if not self.is_plain:
            self.box.rest()

    def start(self) -> None:
        line = f'{READ}exec {"" if self.is_plain else "godwit run"} "${{job[@]}}" >stdout'
        self.began, self.host_before = time.monotonic(), used_seconds(self.host)
        self.process = self.box.start('n1', *self.job.env, f'PATH={self.way.build}/src:/usr/bin:/bin', 'setsid', '-w', '-c', 'bash', '-c', line,
                                      str(self.job.script), user=self.job.user.pw_name, cwd=self.directory, stdin=self.inner, stdout=self.inner,
                                      stderr=self.inner)

    def read_terminal(self) -> None:
        self.said = (self.said + os.read(self.terminal, 65536))[-2000:]

    def note_end(self) -> None:
        self.seconds, self.host_busy = time.monotonic() - self.began, used_seconds(self.host) - self.host_before
        _, status, usage = os.wait4(self.process.pid, 0)
        self.process.returncode = os.waitstatus_to_exitcode(status)
        self.home_cpu = usage.ru_utime + usage.ru_stime  # It lacks what the job has used on its host.

    def outcome(self) -> Run:
        if self.process.returncode:
            raise measure.Failed(f'exit status {self.process.returncode} ({self.way}): {self.said.decode(errors="replace")}')
        cpu = self.home_cpu + (0 if self.is_plain else host_seconds(self.box))
        idle = min(max(1 - self.host_busy / (self.seconds * self.job.cpus), 0), 1)
        return Run(self.seconds, hashlib.sha256(self.job.call('result', self.directory)).hexdigest(), 100 * idle, cpu / self.seconds)


def run_at_once(trials: list[Trial], stack: contextlib.ExitStack) -> None:
    """Starts the jobs, and reads their terminals until all have ended."""
    end, running = time.monotonic() + SECONDS_MOST, {}
    for trial in trials:
        trial.start()
        running[ended := os.pidfd_open(trial.process.pid)] = trial
        stack.callback(os.close, ended)
    while running:
        ready = select.select([*running, *(trial.terminal for trial in running.values())], [], [], max(end - time.monotonic(), 0))[0]
        if not ready:
            raise measure.Failed(f'no end after {SECONDS_MOST} s')
        for ended, trial in list(running.items()):
            if trial.terminal in ready:
                trial.read_terminal()
            elif ended in ready:
                running.pop(ended).note_end()


def run_rounds(job: Job, ways: list[Way], rounds: int, together: bool, logs: str) -> dict[Way, list[Run]]:
    runs: dict[Way, list[Run]] = {way: [] for way in ways}
    job.prepare()
    for i, group in measure.turns(rounds, [ways] if together else [[way] for way in ways]):
        with contextlib.ExitStack() as stack:
            trials = [Trial(job, way, job.home / f'run{k}', Path(logs, job.path.stem, f'{way}, {i + 1}'.replace(', ', '-')) if logs else None, stack)
                      for k, way in enumerate(group)]
            run_at_once(trials, stack)
            for trial in trials:
                runs[trial.way].append(trial.outcome())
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
    together = a.cpus < 1 and (1 + 2 * len(ways)) * a.cpus <= len(os.sched_getaffinity(0)) / 2
    failed = []
    with tempfile.TemporaryDirectory() as work:
        os.chmod(work, 0o755)
        for name, path in measure.chosen({p.stem: p for p in sorted(JOBS.glob('*.sh'))}, a.jobs, ',').items():
            kind = kind_of(path)
            if missing := [package for package in header(path, 'Needs') if not is_installed(package)]:
                results.note(f'{name} is left out: apt install {" ".join(missing)}')
                continue
            try:
                job = Job(path, Path(a.inputs or work).resolve(), a.user, a.scale, a.cpus)
                runs = run_rounds(job, [Way(PLAIN), *ways], a.rounds, together, a.logs)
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
