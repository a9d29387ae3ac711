#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What `godwit run` gains for real jobs that are two-way parallel, on two nodes with one processor each.

Promise: no flag and no tuning; each run with Godwit gets a new sandbox, whose daemon has learned nothing. Must not: judge a
job that fails, or whose result differs from that of the plain run.

A job is a file of bench/jobs that bash reads, with SCALE in per cent of its usual work:

  # Needs: ...   its Debian packages; without them it is left out
  prepare()      makes its input, once, in an empty directory
  before()       optional: untimed, in the empty directory of a run, whose parent has the input
  job=(...)      the timed command, with a terminal for input and error output
  result()       optional: prints what must be equal in all runs, by default the job's output
"""
import contextlib
import hashlib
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

import measure

JOBS = Path(measure.HERE, 'jobs')
READ = 'before() { :; }; result() { cat stdout; }; . "$0"; '
SECONDS_MOST = 300  # of one step
PLAIN, LOOPBACK = 'plain', 'loopback'


def needs(path: Path) -> list[str]:
    return [word for line in path.read_text().splitlines() if line.startswith('# Needs:') for word in line.split()[2:]]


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
    def __init__(self, path: Path, work: Path, user: str, scale: int) -> None:
        self.path, self.user = path, pwd.getpwnam(user)
        self.home = work / f'{path.stem}-{scale}'
        self.script = self.home / 'job.sh'  # the user may have no way to this checkout
        self.env = ['env', '-i', f'PATH={measure.BUILD}/src:/usr/bin:/bin', f'HOME={self.home}', f'USER={user}', 'SHELL=/bin/bash',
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

    def run(self, way: str, log: bool) -> tuple[float, str]:
        """Seconds, and a digest of the result."""
        directory = self.home / 'run'
        self.make_empty(directory)
        self.call('before', directory)
        line = f'{READ}exec {"" if way == PLAIN else "godwit run"} "${{job[@]}}" >stdout'
        with measure.Sandbox(1 if way == PLAIN else 2, 1, None if way in (PLAIN, LOOPBACK) else way) as box, contextlib.ExitStack() as stack:
            outer, inner = pty.openpty()
            stack.callback(os.close, outer)
            stack.callback(os.close, inner)
            os.fchown(inner, self.user.pw_uid, -1)
            if way != PLAIN:
                box.rest()
            began = time.monotonic()
            job = box.start('n1', *self.env, 'setsid', '-w', '-c', 'bash', '-c', line, str(self.script), user=self.user.pw_name,
                            cwd=directory, stdin=inner, stdout=inner, stderr=inner)
            said = drain(outer, job)
            seconds = time.monotonic() - began
            if job.wait():
                raise measure.Failed(f'exit status {job.returncode} ({way}): {said}')
            if log and way != PLAIN:
                print(f'{self.path.stem}, {way}: {seconds:.2f} s\n{box.call("godwit", "--at", "n1", "log")}', flush=True)
        return seconds, hashlib.sha256(self.call('result', directory)).hexdigest()


def gains(job: Job, networks: list[str], rounds: int, log: bool) -> dict[str, list[float]]:
    took: dict[str, list[float]] = {way: [] for way in [PLAIN, *networks]}
    results = set()
    job.prepare()
    for _, way in measure.turns(rounds, list(took)):
        seconds, result = job.run(way, log)
        took[way].append(seconds)
        results.add(result)
    if len(results) > 1:
        raise measure.Failed('its results differ')
    return {network: measure.ratios(took[PLAIN], took[network]) for network in networks}


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], jobs=('', 'names from bench/jobs; all if empty'),
                          networks=(f'{LOOPBACK} 1Gbit,0.3ms', 'as for godwit sandbox up --network'), scale=(100, 'per cent of the usual work'),
                          user=('games', 'who runs the jobs; not root'), inputs=('', 'a directory that keeps them for the next time'),
                          log=(0, '1: print godwit log after each run'))
    results, networks = measure.Results(a.out), a.networks.split()
    medians: dict[str, list[float]] = {network: [] for network in networks}
    with tempfile.TemporaryDirectory() as work:
        os.chmod(work, 0o755)
        for name, path in measure.chosen({p.stem: p for p in sorted(JOBS.glob('*.sh'))}, a.jobs, ',').items():
            if missing := [package for package in needs(path) if not is_installed(package)]:
                results.note(f'{name} is left out: apt install {" ".join(missing)}')
                continue
            try:
                found = gains(Job(path, Path(a.inputs or work).resolve(), a.user, a.scale), networks, a.rounds, bool(a.log))
            except measure.Failed as e:
                raise measure.Failed(f'{name}: {e}') from e
            for network, each in found.items():
                medians[network].append(results.row(f'{name}, {network}: plain / godwit run', each))
    for network, each in medians.items():
        if each:
            results.row(f'geometric mean of {len(each)} jobs, {network}', [statistics.geometric_mean(each)])


measure.main(bench)
