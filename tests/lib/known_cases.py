# SPDX-License-Identifier: GPL-2.0-or-later
"""For the tests which show that the exceptions of docs/guarantees.md are as that page says.

Promise: a case whose effect no longer occurs fails, and asks for the removal of its row. Must not: judge by time.
"""
import time
from collections.abc import Callable

import asked
import promises
from yard import Yard

MENDED = 'if that is mended, remove the case and its row in docs/guarantees.md'
PATIENCE = 20  # seconds of attempts


class Skipped(Exception):
    """The case cannot run on this machine, for this reason."""


def guest(y: Yard, functions: str, place: str, lend: bool = True, **more) -> asked.Asked:
    """A process in Python that calls these functions when it is asked. more: as for a Program."""
    g = asked.Asked(y, ['/usr/bin/python3', '-IS', '-c', 'import os, sys\n' + functions + asked.ANSWERS], place, **more)
    if not lend:
        g.lend(False)
    return g


def as_at_home(got: object, want: object) -> None:
    assert got == want, f'{got!r:.200} instead of {want!r:.200}'


def as_documented(got: object, want: object) -> None:
    assert got == want, f'{got!r:.200} instead of {want!r:.200}; {MENDED}'


def occurs(attempt: Callable[[], object], want: object) -> None:
    """For an effect that needs a loan or a heartbeat's gap, which may end at any time: the attempt is repeated until it has that result."""
    end = time.monotonic() + PATIENCE
    while (got := attempt()) != want and time.monotonic() < end:
        pass
    as_documented(got, want)


def waits_in(tid: int, *calls: int) -> bool:
    """That thread sleeps in a call with one of these numbers."""
    with open(f'/proc/{tid}/syscall') as f:
        return f.read().split()[0] in map(str, calls) and '(sleeping)' in promises.state(tid)


def main(*cases: Callable[[Yard], None]) -> None:
    """Runs those that the command line names, or all."""
    def one(y: Yard, name: str) -> None:
        try:
            named[name](y)
        except Skipped as why:
            print(f'{name} is not tried: {why}', flush=True)

    def run(argv: list[str]) -> None:
        y = promises.start_yard()
        promises.each_case(y, [(name, lambda name=name: one(y, name)) for name in promises.names_of(argv) or named])

    named = {case.__name__.replace('_', '-'): case for case in cases}
    promises.main(run, apart=True)
