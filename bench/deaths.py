#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Hosts die under real jobs at random moments. No result may be wrong, and no guest that was called safe may be lost.

All jobs run at once, and are sent to n2 again and again. The agents are stopped for a moment before they, their guests or the whole node
are killed, so that what `godwit ps` says then is its last word. A job that has lost a process begins again.
"""
import collections
import os
import random
import subprocess
import tempfile
import time

import measure

PYTHON = '/usr/bin/python3 -c'
JOBS = {
    'xz': 'xz -3 -T2 --block-size=1MiB <text',
    'gawk': """gawk '{ for (i = 1; i < NF; i++) n[$i " " $(i + 1)]++ } ENDFILE { print length(n) }' text text text""",
    'numpy': f'{PYTHON} "import numpy\na = numpy.arange(2e6)\nfor i in range(400): a[1:] = (a[1:] + a[:-1]) / 2; print(a.sum(), flush=True)"',
    'threads': f'{PYTHON} "import hashlib, concurrent.futures as c\nf = lambda i: hashlib.pbkdf2_hmac(\'md5\', bytes(i), bytes(1), 2000000).hex()\n'
               'print(*c.ThreadPoolExecutor(2).map(f, range(4)))"',
}
WAYS = {'guest': 8, 'agent': 8, 'node': 3, 'cable': 1}  # how often, in proportion


class Job:
    def __init__(self, box: measure.Sandbox, directory: str, command: str) -> None:
        self.box, self.directory, self.command = box, directory, command
        self.want = subprocess.run(['bash', '-c', command], cwd=directory, stdout=subprocess.PIPE, check=True).stdout
        self.begin()

    def begin(self) -> None:
        self.out, self.has_lost = tempfile.TemporaryFile(), False
        with tempfile.NamedTemporaryFile('r') as pid:
            script = f'cd "$0" && echo $$ >{pid.name} && exec godwit run --home --pin --checkpoints 50 --patience 10s bash -c "$1"'
            self.p = self.box.start('n1', 'setsid', '-w', 'sh', '-c', script, self.directory, self.command, stdout=self.out, stderr=subprocess.DEVNULL)
            measure.wait_until('a job begins', lambda: os.path.getsize(pid.name))
            self.family = int(pid.read())

    def end(self) -> None:
        subprocess.run(self.box.on('n1', 'kill', '-KILL', '--', f'-{self.family}'), env=self.box.env, stderr=subprocess.DEVNULL)
        self.p.wait()
        self.out.close()

    def look(self, counts: collections.Counter[str]) -> None:
        if self.p.poll() is None and not self.has_lost:
            return
        if not self.has_lost:
            self.out.seek(0)
            right = (self.p.returncode, self.out.read()) == (0, self.want)
            counts['results that are right' if right else 'results that are wrong'] += 1
            if not right:
                print(f'wrong, with status {self.p.returncode}: {self.command}')
        self.end()
        self.begin()


def processes(box: measure.Sandbox) -> list[dict]:
    return box.json('n1', 'ps')['processes']


def order(box: measure.Sandbox, verb: str, pids: list[int], *more: str) -> None:
    for p in [box.start('n1', 'godwit', verb, str(pid), *more, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for pid in pids]:
        p.wait()


def kill(box: measure.Sandbox, way: str) -> list[dict]:
    """Returns the guests, as home saw them last."""
    def sandbox(*words: str) -> None:
        box.call('godwit', 'sandbox', *words, stderr=subprocess.DEVNULL)
    rows = [row.split(None, 3) for row in box.call(*box.on('n2', 'ps', '-eo', 'pid=,uid=,ppid=,comm=')).splitlines()]
    victims = [row[0 if way == 'guest' else 2] for row in rows if int(row[1]) % 2 ** 32 > 65535]
    if way == 'cable':
        sandbox('net', 'cut', 'n2')
    else:
        subprocess.run(box.on('n2', 'kill', '-STOP', *(row[0] for row in rows if row[3] == 'godwit-agent')), env=box.env, stderr=subprocess.DEVNULL)
    time.sleep(0.2)
    guests = [p for p in processes(box) if p['node'] == 'n2']
    if way == 'node':
        sandbox('kill', 'n2', 'all')
        sandbox('start', 'n2')
    elif way != 'cable':
        subprocess.run(box.on('n2', 'sh', '-c', f'kill -KILL {" ".join(victims)}; pkill -CONT godwit-agent'), env=box.env, stderr=subprocess.DEVNULL)
    measure.wait_until('they have left n2', lambda: all(p['node'] != 'n2' for p in processes(box)), 90, 0.1)
    if way == 'cable':
        sandbox('net', 'heal', 'n2')
    return guests


def one_death(box: measure.Sandbox, jobs: list[Job], rng: random.Random, counts: collections.Counter[str]) -> None:
    way, = rng.choices(list(WAYS), list(WAYS.values()))
    order(box, 'migrate', [p['pid'] for p in processes(box) if p['node'] == 'n1' and p['comm'] != 'bash' and p['cpu_us']], 'n2')
    time.sleep(rng.random() * 2)
    order(box, 'checkpoint', [p['pid'] for p in processes(box) if p['node'] == 'n2' and rng.random() < 0.9])
    time.sleep(rng.random() / 2)
    since = time.time()
    for guest in kill(box, way):
        fates = [e for e in box.json_lines('n1', 'log', str(guest['pid'])) if e['time_us'] > since * 1e6]
        lost, back = any(e['event'] == 'lost' for e in fates), any('repeated_us' in e for e in fates)
        counts[f'deaths: {way}'] += lost or back
        counts[f'{"safe" if guest.get("safe") else "not safe"}, {"lost" if lost else "went back"}'] += lost or back
        if lost and guest.get('safe'):
            print(f'lost, though safe ({way}): {guest["command"][:60]}: {fates[-1]["why"]}')
        for job in jobs:
            job.has_lost |= lost and job.family == guest['family']
    for job in jobs:
        job.look(counts)


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], deaths=(100, 'of guests'), seed=(1, 'of the moments'),
                          jobs=('', 'a file with other jobs, a command in each line, which run in its directory'))
    counts: collections.Counter[str] = collections.Counter()
    rng, results = random.Random(a.seed), measure.Results(a.out)
    with tempfile.TemporaryDirectory() as work, measure.Sandbox(2, 2) as box:
        if a.jobs:
            with open(a.jobs) as f:
                work, commands = os.path.dirname(os.path.abspath(a.jobs)), f.read().splitlines()
        else:
            commands = list(JOBS.values())
            with open(f'{work}/text', 'w') as f:
                f.writelines(f'{rng.randrange(999)} {rng.randrange(99)} {rng.random()}\n' for _ in range(500000))
        jobs = [Job(box, work, command) for command in commands]
        while sum(n for what, n in counts.items() if what.startswith('deaths')) < a.deaths:
            one_death(box, jobs, rng, counts)
        for job in jobs:
            job.end()
    for what in sorted({*counts, 'safe, lost', 'results that are wrong'}):
        results.row(what, [counts[what]], target=0 if what in ('safe, lost', 'results that are wrong') else None)


measure.main(bench)
