# SPDX-License-Identifier: GPL-2.0-or-later
"""A Python program that halts at each stage() until the test lets it pass. Unlike an Asked, it needs no effect for that."""
import contextlib
import os
import signal
import sys
import tempfile
from collections.abc import Callable

import promises
from yard import Yard

DISK = '(disk)'
REPEAT_OUTPUT, SPILL = 1, 2
STAGES = 20
PRELUDE = '''
import ctypes, fcntl, hashlib, mmap, os, select, signal, socket, subprocess, sys, threading, time
sys.stdout.reconfigure(line_buffering=True)
libc = ctypes.CDLL(None, use_errno=True)
reached, stages = 0, os.open('stages', os.O_WRONLY | os.O_CREAT | os.O_APPEND)
def arrive():
    global reached
    reached += 1
    os.write(stages, b'.')
def may_pass():
    return os.path.exists(f'go{reached}')
def stage():
    arrive()
    while not may_pass():
        time.sleep(0.005)
'''


class Staged(contextlib.ExitStack):
    """It waits at its first stage, on that host. files: what its directory holds at first."""

    def __init__(self, y: Yard, text: str, host: str = 'h1', files: dict[str, bytes] | None = None, prepare: Callable[[str], None] | None = None,
                 user: int | None = None, python: str = sys.executable) -> None:
        super().__init__()
        self.y, self.text, self.files, self.python = y, text, files or {}, python
        self.dir = self.enter_context(tempfile.TemporaryDirectory())
        self.fill(self.dir)
        if prepare:
            prepare(self.dir)
        self.p = promises.Program(self.argv(), cwd=self.dir, user=user)
        self.callback(self.p.close)
        self.pid, self.passed = self.p.pid, 0
        self.arrives()
        if host != 'home':
            self.move(host)

    def argv(self) -> list[str]:
        return [self.python, '-Ic', PRELUDE + self.text]

    def fill(self, directory: str) -> None:
        os.chmod(directory, 0o777)
        for name, content in self.files.items():
            with open(f'{directory}/{name}', 'wb') as f:
                f.write(content)

    def until(self, what: str, condition: Callable[[], object]) -> None:
        promises.wait_until(what, condition, 60, self.y.pump)

    def arrives(self) -> None:
        def there() -> bool:
            assert not self.p.ended(), f'it has ended: {self.p.code} {self.p.said()[-600:]!r}'
            return os.path.exists(f'{self.dir}/stages') and os.path.getsize(f'{self.dir}/stages') > self.passed
        self.until(f'stage {self.passed + 1}', there)

    def go(self) -> None:
        self.passed += 1
        os.mkdir(f'{self.dir}/go{self.passed}')

    def step(self) -> None:
        self.go()
        self.arrives()

    def move(self, host: str) -> None:
        r, _, _, _, why = self.y.move(self.pid, host)
        assert r == 0, f'it is not moved: {why}'

    def checkpoint(self) -> None:
        why = self.y.checkpoint(self.pid)
        assert not why and self.is_safe(), f'it gets no checkpoint: {why}'

    def is_safe(self) -> bool:
        while self.y.pump(0):
            pass
        return self.y.safety.get(self.pid, (False,))[0]

    def is_not_safe(self, why: str) -> None:
        self.until('it is not safe', lambda: not self.is_safe())
        assert why in self.y.safety[self.pid][2], self.y.safety[self.pid][2]

    def kill_host(self) -> None:
        os.kill(self.y.helpers(self.pid)[1], signal.SIGKILL)

    def survives(self, death: Callable[[], None] | None = None) -> None:
        """The yard grants the memory, so it goes on at home."""
        before, trips = len(self.y.went_back.get(self.pid, [])), promises.trips(self.y, self.p)
        assert self.is_safe(), f'it is not safe: {self.y.safety.get(self.pid)}'
        (death or self.kill_host)()
        self.until('it is at home', lambda: promises.trips(self.y, self.p) > trips or self.p.ended())
        assert len(self.y.went_back.get(self.pid, [])) == before + 1, 'it has not gone back'

    def is_lost(self) -> None:
        code, _ = self.p.finish(self.y.pump)
        assert code == -signal.SIGKILL and self.pid not in self.y.went_back, f'it ends with {code}'

    def finish(self) -> tuple[int, bytes]:
        while self.passed < STAGES:
            self.go()
        return self.p.finish(self.y.pump)

    def ends_as_unmoved(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            self.fill(directory)
            for i in range(STAGES):
                os.mkdir(f'{directory}/go{i + 1}')
            want = promises.unmoved(self.argv(), cwd=directory)
        got = self.finish()
        assert got == want and want[0] == 0, f'{got[0]} {got[1][-600:]!r} instead of {want[0]} {want[1][-600:]!r}'


def disk_files(shepherd: int) -> list[str]:
    found = []
    for fd in os.listdir(f'/proc/{shepherd}/fd'):
        with contextlib.suppress(FileNotFoundError):
            found += [f'/proc/{shepherd}/fd/{fd}'] * os.readlink(f'/proc/{shepherd}/fd/{fd}').startswith('/var/tmp/#')
    return found


def protect(y: Yard, percent: int = 0, options: int = 0, directory: str = '/var/tmp') -> None:
    y.send(f'checkpoints {percent} {options} {directory}')


def main(cases: dict[str, Callable[[Yard], None]]) -> None:
    def run(argv: list[str]) -> None:
        def one(case: Callable[[Yard], None]) -> None:
            protect(y)
            try:
                case(y)
            finally:
                y.send('fault shepherd -')
                y.send('fault agent -')
                y.send('room yes')
                y.send('listen 1')
        y = promises.start_yard()
        names = promises.names_of(argv)
        promises.each_case(y, [(name, lambda case=case: one(case)) for name, case in cases.items() if not names or name.split()[0] in names])
    promises.main(run, apart=True)


def named(*cases: Callable[[Yard], None]) -> dict[str, Callable[[Yard], None]]:
    return {c.__name__.replace('_', '-'): c for c in cases}
