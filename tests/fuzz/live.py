#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Fuzzes the handlers that need real processes around them: those of shepherd and agent, of both ends of /mfs, and of
greeting and joining. Real programs do real work, while mutator.c changes what one of them receives.

  live.py TARGET SECONDS     first the cases of live-cases, which have failed once; then random ones for that long

Must hold: no program of Godwit crashes. The work may fail or hang, as a peer that lies can always cause that.
It is done as a user without rights, in namespaces of its own, because a changed call is really made.
"""
import contextlib
import glob
import mmap
import os
import random
import re
import shutil
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, '../lib'))
import promises  # noqa: E402
import yard  # noqa: E402

PROGRAMS = f'{yard.BUILD.removesuffix("-fuzz")}/tests/programs'  # a guest cannot have libFuzzer's instruments
USER = 61111
CASE_SECONDS = 1.0
# Not the end of an empty array, NULL + 0, to which only clang objects.
CRASH = re.compile('FUZZ: a program has crashed|ERROR: AddressSanitizer|runtime error: (?!applying zero offset)')
FILE_WORK = """cd /run/mfs/.n2$0 && mkdir d && echo text >d/a && cat d/a && ls -l d && ln -s a d/s && ln d/a d/h && readlink d/s
head -c 300000 /dev/zero >>d/a; cp d/a d/b; mv d/b d/c; chmod 600 d/c; truncate -s 9 d/c; flock d/c df .; fallocate -l 9999 d/f; sync d/f
$1 -ISc 'import fcntl, os; f = open("d/a", "r+"); fcntl.lockf(f, 2); os.lseek(f.fileno(), 0, 4); os.setxattr("d/a", "user.x", b"y"); os.listxattr("d/a")'
cat d/a d/c; rm -r d"""


class Plan:
    """The directory of programs, and struct plan of mutator.c."""

    def __init__(self) -> None:
        self.dir = tempfile.mkdtemp()
        os.chmod(self.dir, 0o755)
        for path in glob.glob(f'{yard.BUILD}/src/godwit*'):
            lied_to = f'{yard.BUILD}/tests/fuzz/lied-to-{os.path.basename(path)}'
            if os.path.isfile(path):
                shutil.copy(lied_to if os.path.exists(lied_to) else path, f'{self.dir}/{os.path.basename(path)}')
        with open(f'{self.dir}/plan', 'w+b') as f:
            os.fchmod(f.fileno(), 0o666)
            f.truncate(48)
            self.shared = mmap.mmap(f.fileno(), 0)

    def set(self, program: str, seed: int) -> None:
        struct.pack_into('24sQ', self.shared, 0, program.encode(), seed)

    def counts(self) -> tuple[int, ...]:
        return struct.unpack_from('QQ', self.shared, 32)


class Moves:
    """A test program goes to a host, works there, and moves on or comes home."""
    programs = {'shepherd': ['godwit-shepherd'], 'agent': ['godwit-agent']}

    def __init__(self, plan: Plan) -> None:
        promises.own_network()
        self.plan, self.y, self.read = plan, promises.start_yard(plan.dir), 0
        self.y.send(f'checkpoints 2 0 {os.environ.get("TMPDIR", "/var/tmp")}')
        self.works = sorted(name for name in os.listdir(PROGRAMS) if '.' not in name)

    def pump(self, until: float, done: Callable[[], bool]) -> None:
        while time.monotonic() < until and not done():
            with contextlib.suppress(ValueError):  # the yard repeats lies, in which a name may have any letters
                self.y.pump(0.005)

    def run(self, work: str, rng: random.Random) -> None:
        y, end = self.y, time.monotonic() + CASE_SECONDS
        copy = shutil.copy(f'{PROGRAMS}/{work}', self.plan.dir)  # where that user reaches it
        p = promises.Program([copy], keep_running=True, user=USER)
        try:
            self.pump(end, lambda: promises.state(p.pid).startswith(f'Name:\t{work[:15]};'))
            for host in 'h1', rng.choice(['h2', 'home', '(disk)']), 'home':
                y.lines.clear()
                y.send(f'move {p.pid} {host}')
                self.pump(end, lambda: p.ended() or any(line.startswith(f'moved {p.pid} ') for line in y.lines))
                self.pump(min(end, time.monotonic() + rng.random() ** 2 / 5), p.ended)
                if rng.random() < 0.2:
                    y.send(f'checkpoint {p.pid}')
        finally:
            subprocess.run(['pkill', '-KILL', '-u', str(USER)])
            subprocess.run(['pkill', '-KILL', '-f', '^[^ ]*/godwit-agent --run'])
            p.close()
            os.unlink(copy)

    def works_again(self) -> bool:
        return True

    def logged(self) -> str:
        text, self.read = self.y.logged(self.read), self.y.log_size()
        return text

    def close(self) -> None:
        self.y.close()


class Cluster:
    """Files are used through /mfs, or a node joins, is greeted, renews its key and leaves."""
    programs = {'files': ['godwit-files', 'godwit-executor'], 'joining': ['godwitd', 'godwit-courier']}

    def __init__(self, plan: Plan, work: str) -> None:
        self.plan, self.works, self.read = plan, [work], {}
        self.env = dict(os.environ, PATH=f'{plan.dir}:{os.environ["PATH"]}', GODWIT_SANDBOX=f't{os.getpid()}')
        subprocess.run([f'{plan.dir}/godwit', 'sandbox', 'up', '2'], env=self.env, check=True, capture_output=True)

    def godwit(self, *words: str, seconds: float = 5) -> str:
        with tempfile.TemporaryFile('w+') as out:
            subprocess.run(['timeout', '-sKILL', '--foreground', str(seconds), f'{self.plan.dir}/godwit', *words], env=self.env,
                           stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.DEVNULL)
            out.seek(0)
            return out.read().strip()

    def run(self, work: str, rng: random.Random) -> None:
        if work == 'joining':
            self.godwit('--at', 'n2', 'join', '--name', f'n{rng.randrange(10 ** 9)}', self.godwit('--at', 'n1', 'token'))
            self.godwit('--at', 'n1', 'token', '--withdraw')
            self.godwit('--at', 'n2', 'node', 'renew-key', seconds=rng.choice([0.05, 0.05, 3]))
            return
        with tempfile.TemporaryDirectory() as directory:
            shutil.chown(directory, 'games')
            self.godwit('sandbox', 'on', '-u', 'games', 'n1', 'sh', '-c', FILE_WORK, directory, '/usr/bin/python3', seconds=2 * CASE_SECONDS)
            self.godwit('sandbox', 'on', 'n1', 'pkill', '-KILL', '-u', 'games')

    def works_again(self) -> bool:
        """A lie may have ended a link, or left a call without an answer."""
        if self.works == ['joining']:
            self.godwit('--at', 'n2', 'leave')
            return '"cluster": ""' in self.godwit('--at', 'n2', 'nodes', '--json').replace('":"', '": "')
        if self.godwit('sandbox', 'on', '-u', 'games', 'n1', 'stat', '-fc', 'yes', '/run/mfs/.n2/etc', seconds=CASE_SECONDS):
            return True
        self.godwit('sandbox', 'on', 'n1', 'pkill', '-KILL', '--older', '3', '-x', 'godwit-files')
        return False

    def logged(self) -> str:
        text = ''
        for path in glob.glob(f'/run/godwit-sandbox/{self.env["GODWIT_SANDBOX"]}/n*/log'):
            with open(path, errors='replace') as f:
                f.seek(self.read.get(path, 0))
                text += f.read()
                self.read[path] = f.tell()
        return text

    def close(self) -> None:
        self.godwit('sandbox', 'down', seconds=60)


def cases(programs: list[str], works: list[str], seconds: float, plan: Plan) -> Iterator[tuple[str, str, int]]:
    with open(f'{HERE}/live-cases') as f:
        for program, work, seed, *_ in (line.split() for line in f if not line.startswith('#')):
            if program in programs and work in works:
                yield program, work, int(seed)
    rng, end = random.Random(os.environ.get('GODWIT_SEED')), time.monotonic() + seconds
    while time.monotonic() < end + (0 if plan.counts()[1] else 60):
        yield rng.choice(programs), rng.choice(works), rng.randrange(1, 1 << 32)


def fuzz(argv: list[str]) -> None:
    target, plan, done, failed = argv[1], Plan(), 0, 0
    # A program whose link ends frees nothing.
    os.environ.update(ASAN_OPTIONS='detect_leaks=0:verify_asan_link_order=0', UBSAN_OPTIONS='halt_on_error=0')
    with contextlib.closing(Moves(plan) if target in Moves.programs else Cluster(plan, target)) as stage:
        for program, work, seed in cases(stage.programs[target], stage.works, float(argv[2]), plan):
            promises.wait_until('all is ready for the next case', stage.works_again)
            plan.set(program, seed)
            stage.run(work, random.Random(seed))
            plan.set('', 0)
            done, text = done + 1, stage.logged()
            if crash := CRASH.search(text):
                failed += 1
                print(f'FAIL: {program} {work} {seed}\n{text[max(crash.start() - 300, 0):][:2000]}', flush=True)
    print(f'{done} cases, {plan.counts()[0]} frames, {plan.counts()[1]} lies')
    assert not failed, f'{failed} cases crash; mend them, and add them to tests/fuzz/live-cases'
    assert plan.counts()[1], 'the mutator has changed nothing'


promises.main(fuzz, apart=sys.argv[1] in Moves.programs)
