# SPDX-License-Identifier: GPL-2.0-or-later
"""Six real jobs, once confined to one node and once spread over a cluster; see ./demo, which installs what is needed.

Promise: the figures come from this very run; the exit status is 0 only if every output was equal byte for byte and
something really moved; the sandbox and all files are removed, also after an interruption. Must not: touch another
sandbox, or use a program that is not in the set "demo" of tools/install-dependencies.
"""
import argparse
import filecmp
import json
import os
import queue
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
NODES = 3
STEP_SECONDS = 300  # deadline of a step
BUILD_SECONDS = 1800
LINE_SECONDS = 2    # between two lines of the view; while nothing can move, longer
QUIET_SECONDS = 10

# Name: command, its output on standard output and in the files named OUT*. Each takes 5 to 7 s of a processor at scale 1.
# Sizes are whole numbers that {} takes from sizes(). A python3 found by PATH may be a script that starts another one.
JOBS = {
    'xz': 'xz -9 -T1 -c text',
    'python3': '''/usr/bin/python3 -c '
steps = best = 0
for start in range(2, {python}):
    n, length = start, 0
    while n != 1:
        n = 3 * n + 1 if n & 1 else n >> 1
        length += 1
    steps += length
    best = max(best, (length, start)) if best else (length, start)
print(steps, *best)' ''',
    'gawk': r'''gawk '{
        for (i = 2; i < NF; i++) { pair[last " " $i]++; last = $i }
        sum += $NF * log($NF + 1)
    }
    END {
        for (p in pair)
            print pair[p], p | "sort -k1,1nr -k2 | head -n 1000"
        close("sort -k1,1nr -k2 | head -n 1000")
        printf "%.6f\n", sum
    }' {texts}''',
    'sqlite3': 'sqlite3 OUT.db < questions.sql',
    'openssl': 'openssl enc -aes-256-cbc -pbkdf2 -iter {iterations} -S 676f64776974 -k limosa -in text',
    'perl': '''perl -e '
        my ($x, %h, $s) = (1);
        for (1 .. {perl}) { $x = ($x * 1103515245 + 12345) % 2147483648; $h{$x % 50021} += $x % 17 }
        $s = ($s * 31 + $h{$_}) % 1000003 for sort { $a <=> $b } keys %h;
        print "$s\\n"' ''',
}
QUESTIONS = '''PRAGMA cache_size = -65536;
CREATE TABLE birds(ring INTEGER PRIMARY KEY, place INTEGER, name TEXT);
WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {rows})
  INSERT INTO birds SELECT i, i * 7919 % {places}, printf('%08x', i * 2654435761 % 4294967296) FROM n;
CREATE INDEX by_place ON birds(place);
SELECT count(*), sum(length(a.name)) FROM birds a JOIN birds b ON a.place = b.place WHERE a.name < b.name;
SELECT substr(name, 1, 2) AS head, count(*), sum(place) FROM birds GROUP BY head ORDER BY head;
'''
TEXT = '''BEGIN {
    srand(7)
    for (i = 0; i < 4000; i++) {
        word[i] = ""
        for (k = 2 + int(rand() * 8); k > 0; k--)
            word[i] = word[i] sprintf("%c", 97 + int(rand() * 26))
    }
    for (line = 0; line < lines; line++) {
        s = line
        for (k = 0; k < 6; k++)
            s = s " " word[int(4000 * rand() * rand() * rand())]
        printf "%s %.3f\\n", s, rand() * 1000
    }
}'''


class Trouble(Exception):
    """A sentence for the user."""


def say(text=''):
    print(text, flush=True)


def step(text, work):
    """Does the work and prints one line about it."""
    begin = time.monotonic()
    result = work()
    say(f'  {text:<58} {time.monotonic() - begin:6.1f} s')
    return result


def call(command, seconds=STEP_SECONDS, **more):
    """Runs a command whose output is of interest only if it fails."""
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=seconds, start_new_session=True, check=False, **more)
    except OSError as e:
        raise Trouble(f'{command[0]} cannot be started: {e.strerror}') from e
    except subprocess.TimeoutExpired as e:
        raise Trouble(f'no end of "{" ".join(command)}" after {seconds} s') from e
    if done.returncode:
        raise Trouble(f'"{" ".join(command)}" failed:\n{done.stdout}')
    return done.stdout


def build():
    """Returns the directory with the programs."""
    directory = os.path.join(TOP, 'build')
    if not os.path.exists(os.path.join(directory, 'build.ninja')):
        # Without the tests, which ./check adds to the same directory when it is run.
        call(['meson', 'setup', '-Dtests=false', directory, TOP])
    call(['ninja', '-C', directory, 'programs'], BUILD_SECONDS)
    return os.path.join(directory, 'src')


def sizes(scale):
    """What stands in braces in JOBS and QUESTIONS."""
    return {'python': int(430000 * scale), 'perl': int(20000000 * scale), 'iterations': int(12000000 * scale),
            'rows': int(1600000 * scale), 'places': int(560000 * scale), 'texts': ' '.join(['text'] * 6)}


def fill(text, values):
    return re.sub(r'\{(\w+)\}', lambda m: str(values[m[1]]) if m[1] in values else m[0], text)


class Cluster:
    """The one to which this machine belongs; its jobs start here."""

    about, after = 'the cluster of this machine', 'its programs may leave this machine again'
    share = 'processors that the jobs used, of those that the node has for programs'

    def __init__(self, godwit):
        self.godwit, self.home, self.nodes = godwit, '', []

    def up(self):
        self.nodes = sorted(self.cpus())
        if len(self.nodes) < 2:
            raise Trouble('this machine sees no other node that is up; see "godwit nodes"')

    def cpus(self):
        """How many processors each node offers."""
        found = json.loads(call(self.on_home(self.godwit, 'nodes', '--json')))
        self.home = found['self']
        return {n['name']: n['cpus'] for n in found['nodes'] if n['state'] == 'up'}

    def down(self):
        self.stay(False)

    def on_home(self, *command):
        return [*command]

    def stay(self, on):
        """Whether home keeps its processes. Pinning the jobs would leave their children free to go."""
        call(self.on_home(self.godwit, 'node', 'stay' if on else 'nostay'))

    def processes(self):
        try:
            return json.loads(call(self.on_home(self.godwit, 'ps', '--json')))['processes']
        except ValueError as e:
            raise Trouble('godwit ps --json gave no JSON') from e

    def events(self, since):
        """What home remembers of processes from that time on."""
        lines = call(self.on_home(self.godwit, 'log', '--json')).splitlines()
        return [e for e in map(json.loads, lines) if e['time_us'] >= since * 1e6]

    def moves(self, since):
        """List of (pid, milliseconds that it stood still). A process that came home by itself has None."""
        return [(e['pid'], e['freeze_us'] / 1000 if e.get('freeze_us') else None) for e in self.events(since) if e['event'] in ('moved', 'home')]

    def last_words(self):
        """Of home's daemon."""
        return call(['journalctl', '-q', '-n', '15', '-u', 'godwitd']) if shutil.which('journalctl') else ''

    def seconds(self):
        """CPU seconds that all its nodes have used, if all are on this machine."""
        return None

    def meter(self):
        """What used() compares with."""
        return time.time()

    def used(self, before, jobs):
        """CPU seconds of the jobs and their children by node, which home writes down when they have ended."""
        deadline = time.monotonic() + QUIET_SECONDS
        while True:
            ended = [e for e in self.events(before) if e['event'] == 'ended']
            if {job.pid for job in jobs} <= {e['pid'] for e in ended} or time.monotonic() > deadline:
                return {node: sum(e['used'].get(node, 0) for e in ended) / 1e6 for node in self.nodes}


class Sandbox(Cluster):
    """One that is made for the jobs, on this machine."""

    about, after = f'a cluster of {NODES} nodes on this machine: n1 to n{NODES}', 'the sandbox is removed'
    share = 'processors used meanwhile, of those that the node has'

    def __init__(self, godwit):
        super().__init__(godwit)
        self.name = f'demo{os.getpid()}'

    def up(self):
        call([self.godwit, 'sandbox', 'up', str(NODES), '--name', self.name])
        self.group = self.find_group()
        self.home, self.nodes = 'n1', [f'n{i + 1}' for i in range(NODES)]

    def down(self):
        call([self.godwit, 'sandbox', 'down', '--name', self.name])

    def on_home(self, *command):
        return [self.godwit, 'sandbox', 'on', '--name', self.name, 'n1', *command]

    def last_words(self):
        return tail(f'/run/godwit-sandbox/{self.name}/n1/log')

    def find_group(self):
        """The sandbox's control group of version 2, or None."""
        status = json.loads(call([self.godwit, 'sandbox', 'status', '--name', self.name, '--json']))
        with open(f'/proc/{status["nodes"][0]["pid"]}/cgroup', encoding='utf-8') as f:
            path = re.search(r'^0::/(.*)/n1(/|$)', f.read(), re.M)
        found = [os.path.join(mount, path[1]) for mount in ('/sys/fs/cgroup', '/sys/fs/cgroup/unified')] if path else []
        return next((d for d in found if os.path.exists(f'{d}/cpu.stat')), None)

    def seconds(self, node=''):
        if not self.group:
            return None
        with open(os.path.join(self.group, node, 'cpu.stat'), encoding='ascii') as f:
            return int(re.search(r'^usage_usec (\d+)', f.read(), re.M)[1]) / 1e6

    def meter(self):
        return {node: self.seconds(node) for node in self.nodes}

    def used(self, before, jobs):
        """With all else that runs there."""
        return {node: self.seconds(node) - begun for node, begun in before.items() if begun is not None}


def foreign_seconds(cluster):
    """CPU seconds that this machine has spent on anything but the sandbox, as far as can be told; else None."""
    ours = cluster.seconds()
    with open('/proc/stat', encoding='ascii') as f:
        user, nice, system, _, _, irq, softirq, steal = map(int, f.readline().split()[1:9])
    busy = (user + nice + system + irq + softirq + steal) / os.sysconf('SC_CLK_TCK')
    return None if ours is None else busy - ours


class Job:
    def __init__(self, name, script, directory, files):
        self.name, self.script, self.directory = name, script, directory
        self.pid = self.seconds = self.status = None
        os.mkdir(directory)
        for f in files:
            os.symlink(f, os.path.join(directory, os.path.basename(f)))

    def start(self, cluster, options, ended):
        # The shell writes down its pid, which the job then has: a pid of n1, as godwit ps shows it.
        script = f'echo $$ > pid; exec {cluster.godwit} run {options} {self.script}'
        begin = time.monotonic()
        with open(os.path.join(self.directory, 'OUT'), 'wb') as out, open(os.path.join(self.directory, 'errors'), 'wb') as errors:
            child = subprocess.Popen(cluster.on_home('sh', '-c', script), cwd=self.directory, stdin=subprocess.DEVNULL, stdout=out,
                                     stderr=errors, start_new_session=True)

        def wait():
            self.status = child.wait()
            self.seconds = time.monotonic() - begin
            ended.put(self)
        threading.Thread(target=wait, daemon=True).start()

    def read_pid(self):
        with open(os.path.join(self.directory, 'pid'), encoding='ascii') as f:
            return int(f.read())

    def complaint(self):
        with open(os.path.join(self.directory, 'errors'), encoding='utf-8', errors='replace') as f:
            return f'{self.name} ended with status {self.status}: {f.read(2000).strip()}'

    def outputs(self):
        return sorted(f for f in os.listdir(self.directory) if f.startswith('OUT'))


def view(cluster, jobs, since):
    """One line: who is where."""
    where = {node: [] for node in cluster.nodes}
    names = {}
    for job in jobs:
        if job.status is None:
            try:
                names[job.read_pid()] = job.name
            except (OSError, ValueError):  # not that far yet
                pass
    for p in cluster.processes():
        if p['pid'] in names:
            where.setdefault(p['node'], []).append(names[p['pid']])
    nodes = ' | '.join(f'{n}: {" ".join(sorted(where[n])) or "-":<20}' for n in sorted(where))
    say(f'{time.time() - since:7.1f} s  {nodes} moves {len(cluster.moves(since))}')


def run_all(cluster, directory, options, values, files, every):
    """Runs all jobs at the same time, shows where they are each `every` seconds. Returns them, the seconds it took, how many
    processors other programs of this machine used meanwhile (0 if that cannot be told), and how many each node used, where that can be told."""
    ended = queue.Queue()
    os.mkdir(directory)
    jobs = [Job(name, fill(text, values), os.path.join(directory, name), files) for name, text in JOBS.items()]
    begin, since, foreign = time.monotonic(), time.time(), foreign_seconds(cluster)
    meter = cluster.meter()
    for job in jobs:
        job.start(cluster, options, ended)
    left, line = len(jobs), begin + 1
    while left:
        now = time.monotonic()
        if now - begin > STEP_SECONDS:
            raise Trouble(f'{left} jobs have not ended after {STEP_SECONDS} s; the last words of the daemon:\n' + cluster.last_words())
        if now >= line:
            view(cluster, jobs, since)
            line = max(line + every, time.monotonic())
        try:
            job = ended.get(timeout=max(0.01, line - time.monotonic()))
        except queue.Empty:
            continue
        left -= 1
        if job.status:
            raise Trouble(job.complaint() + '\nThe last words of its daemon:\n' + cluster.last_words())
    for job in jobs:
        job.pid = job.read_pid()
    took = time.monotonic() - begin
    others = foreign_seconds(cluster) - foreign if foreign is not None else 0
    used = {node: seconds / took for node, seconds in cluster.used(meter, jobs).items()}
    return jobs, max(job.seconds for job in jobs), others / took, used


def tail(path):
    try:
        with open(path, encoding='utf-8', errors='replace') as f:
            return ''.join(f.readlines()[-15:])
    except OSError as e:
        return f'({e.strerror})'


def equal(a, b):
    """Whether two runs of a job made the same, and something at all."""
    if a.outputs() != b.outputs():
        return False
    paths = [(os.path.join(a.directory, f), os.path.join(b.directory, f)) for f in a.outputs()]
    return any(os.path.getsize(x) for x, _ in paths) and all(filecmp.cmp(x, y, shallow=False) for x, y in paths)


def table(confined, spread, moves):
    """Prints it; returns how many outputs were equal."""
    say(f'  {"job":<8}  {"output":<9}  {"moves":>5}  {"stood still (ms)":>17}  {"confined":>9}  {"spread":>9}')
    say(f'  {"":<8}  {"":<9}  {"":>5}  {"median /  longest":>17}')
    good = 0
    for a, b in zip(confined, spread):
        same = equal(a, b)
        good += same
        freezes = [ms for pid, ms in moves if pid == b.pid and ms is not None]
        count = sum(pid == b.pid for pid, _ in moves)
        still = f'{statistics.median(freezes):.1f} / {max(freezes):8.1f}' if freezes else '-'
        say(f'  {a.name:<8}  {"equal" if same else "DIFFERENT":<9}  {count:>5}  {still:>17}  {a.seconds:>7.1f} s  {b.seconds:>7.1f} s')
    return good


def switch_off(cluster: Sandbox, directory: str, unmoved: Job, files: list[str]) -> bool:
    """That job once more, whose host dies under it. Is its output equal?"""
    def until(what: str, condition: Callable[[], object]) -> None:
        deadline = time.monotonic() + STEP_SECONDS
        while not condition():
            if job.status is not None or time.monotonic() > deadline:
                raise Trouble(f'{job.name} has ended, or takes too long, before {what}:\n' + cluster.last_words())
            time.sleep(0.02)

    def is_safe() -> bool:
        return subprocess.run(cluster.on_home(cluster.godwit, 'checkpoint', str(job.read_pid())), capture_output=True, check=False).returncode == 0
    ended: queue.Queue[Job] = queue.Queue()
    job, since = Job(unmoved.name, unmoved.script, directory, files), time.time()
    job.start(cluster, '--node n2 --pin', ended)
    until('it is on n2', lambda: any(p['node'] == 'n2' for p in cluster.processes()))
    step(f'{job.name} computes on n2, and gets a checkpoint', lambda: until('it is safe', is_safe))
    step('n2 is switched off', lambda: call([cluster.godwit, 'sandbox', 'kill', '--name', cluster.name, 'n2', 'all']))
    try:
        step(f'{job.name} goes back to its checkpoint, and finishes', lambda: ended.get(timeout=STEP_SECONDS))
    except queue.Empty as e:
        raise Trouble(f'{job.name} has not ended:\n' + cluster.last_words()) from e
    if job.status:
        raise Trouble(job.complaint())
    back = [e['repeated_us'] / 1e6 for e in cluster.events(since) if 'repeated_us' in e]
    same = equal(unmoved, job)
    say(f'  its output is {"equal" if same else "DIFFERENT"}; ' + (f'it has repeated {back[0]:.1f} s of work' if back else 'it had ended before n2 did'))
    return same


def show(cluster, directory, scale):
    values = sizes(scale)
    files = [os.path.join(directory, f) for f in ('text', 'questions.sql')]

    def generate():
        with open(files[0], 'wb') as f:
            subprocess.run(['gawk', '-v', f'lines={int(110000 * scale)}', TEXT], stdin=subprocess.DEVNULL, stdout=f, check=True,
                           timeout=STEP_SECONDS)
        with open(files[1], 'w', encoding='ascii') as f:
            f.write(fill(QUESTIONS, values))
    step('a text for the jobs', generate)
    step(cluster.about, cluster.up)
    say(f'\nSix jobs, confined to {cluster.home}:')
    cluster.stay(True)
    begin = time.time()
    confined, before, others_before, _ = run_all(cluster, os.path.join(directory, 'confined'), '--home', values, files, QUIET_SECONDS)
    if cluster.moves(begin):
        raise Trouble(f'{len(cluster.moves(begin))} moves were made while the jobs were to stay on {cluster.home}')
    cluster.stay(False)
    say(f'\nThe same six jobs, started on {cluster.home} and left to the cluster:')
    begin = time.time()
    spread, after, others_after, used = run_all(cluster, os.path.join(directory, 'spread'), '', values, files, LINE_SECONDS)
    moves = cluster.moves(begin)
    say()
    good = table(confined, spread, moves)
    n = len(moves)
    say(f'\n  all six: {before:.1f} s confined to {cluster.home}, {after:.1f} s spread: {before / after:.2f} times as fast on '
        f'{len(cluster.nodes)} nodes, {n} moves')
    cpus = cluster.cpus()
    shares = [f'{node} {u:.2f} of {cpus[node]:.2f}' for node, u in used.items() if node in cpus]
    if shares:
        say(f'  {cluster.share}: {", ".join(shares)}')
    if max(others_before, others_after) > 0.2:
        say(f'  (Meanwhile other programs used {others_before:.1f} and then {others_after:.1f} of the {os.cpu_count()} processors of this machine,'
            '\n   so these times say little about Godwit.)')
    if isinstance(cluster, Sandbox):
        say('\nA host dies:')
        good -= not switch_off(cluster, os.path.join(directory, 'switched-off'), next(job for job in confined if job.name == 'python3'), files)
    return good, n


def main():
    p = argparse.ArgumentParser(prog='./demo', description=__doc__.splitlines()[0])
    p.add_argument('--scale', type=float, default=1.0, metavar='F', help='size of the jobs (default 1, from 0.1 to 10)')
    p.add_argument('--programs', metavar='DIR', help='show the programs in DIR, and build nothing')
    p.add_argument('--cluster', action='store_true', help='use the Godwit that is installed, and the real cluster to which this machine belongs')
    a = p.parse_args()
    if not 0.1 <= a.scale <= 10:
        p.error('F is from 0.1 to 10')

    def interrupted(number, frame):
        raise KeyboardInterrupt
    signal.signal(signal.SIGTERM, interrupted)
    signal.signal(signal.SIGHUP, interrupted)
    say('Godwit: running programs move to the node that has room for them.\n')
    cluster = directory = None
    good = moves = status = 0
    try:
        if a.cluster:
            cluster = Cluster('godwit')
        else:
            cluster = Sandbox(os.path.join(os.path.abspath(a.programs) if a.programs else step('built, in ./build', build), 'godwit'))
        directory = tempfile.mkdtemp(prefix='godwit-demo-')
        good, moves = show(cluster, directory, a.scale)
    except Trouble as e:
        print(f'demo: {e}', file=sys.stderr)
        status = 1
    except KeyboardInterrupt:
        print('demo: interrupted; removing what was made', file=sys.stderr)
        status = 130
    finally:
        for s in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(s, signal.SIG_IGN)  # what follows is short, and must be done
        try:
            if cluster:
                step(cluster.after, cluster.down)
        except Trouble as e:
            print(f'demo: {e}', file=sys.stderr)
            status = status or 1
        if directory:
            shutil.rmtree(directory, ignore_errors=True)
    if status:
        return status
    shown = good == len(JOBS) and moves > 0
    if shown:
        say(f'\nShown: {good} unchanged programs moved {moves} times while they ran, and every output was equal byte for byte.')
    else:
        say(f'\nNOT shown: {good} of {len(JOBS)} outputs were equal, and there were {moves} moves.')
    return 0 if shown else 1


if __name__ == '__main__':
    sys.exit(main())
