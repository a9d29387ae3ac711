#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest in a script shares its pipes with the shell. They are read and written ahead while that only waits for it, and the next
command of the script finds them as the guest has left them.

  scripts.py [CASE...]
"""
import os
import signal
import sys
from typing import NamedTuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../lib'))
import asked  # noqa: E402
import promises  # noqa: E402
from yard import Yard  # noqa: E402

LINES = 900000
ROW = 1000
GUEST = '''
import os, sys
def relay(n): return sum(os.write(1, os.read(0, 8)) for _ in range(n))
''' + asked.ANSWERS
# Whole lines at a time, so that no read is short.
SOURCE = f"import os\nfor i in range(0, {LINES}, 500): os.write(1, b''.join(b'%07d\\n' % k for k in range(i, i + 500)))"
RUN = 'import subprocess, sys; subprocess.run(sys.argv[1:])'


class Case(NamedTuple):
    shell: str
    script: str  # "$@" is the guest
    reads_ahead: bool
    writes_ahead: bool


CASES = {
    'sh': Case('sh', '"$@"; cat', True, True),
    'bash': Case('bash', '"$@"; cat', True, True),
    'nested': Case('bash', f'timeout --foreground 600 "$1" -c "{RUN}" sh -c \'"$@"; :\' - "$@"; cat', True, True),
    'waited-for': Case('sh', 'exec 3<&0; "$@" <&3 & wait; cat', True, True),
    'logged': Case('bash', 'exec > >(exec cat); "$@"; cat', False, True),
    # These shells could go on at any moment.
    'other-child': Case('sh', 'sleep 600 </dev/null >/dev/null & "$@"; kill $!; cat', False, False),
    'no-wait': Case('sh', 'exec 3<&0; mkfifo end; "$@" <&3 4>end & read -r x <end; wait; cat', False, False),
}
WOKEN = Case('sh', 'exec 3<&0; mkfifo end; trap : USR1; "$@" <&3 4<>end & wait; read -r x <end; wait; cat', True, True)


class InScript(asked.Asked):
    """The guest and the rest of the script copy numbers from one pipe into another."""

    def __init__(self, y: Yard, case: Case) -> None:
        line = 'source=$1 script=$2; shift 2; "$1" -c "$source" | "$0" -c "$script" - "$@" | cat >out'
        super().__init__(y, ['/bin/sh', '-c', line, case.shell, SOURCE, case.script, sys.executable, '-IS', '-c', GUEST], 'home')
        self.pid = self('os.getpid()')
        promises.wait_until('it moves', lambda: y.move(self.pid, 'h1')[0] == 0, 60, y.pump)

    def calls_at_home(self) -> list[int]:
        with open(f'/proc/{self.pid}/io') as f:
            io = dict(line.split(':') for line in f)
        return [int(io['syscr']), int(io['syscw'])]

    def ahead(self) -> list[bool]:
        """Of a row of reads, and of writes: did some need no trip?"""
        before = self.calls_at_home()
        assert self(f'relay({ROW})') == 8 * ROW
        return [now - then < ROW for now, then in zip(self.calls_at_home(), before)]

    def at_end(self) -> None:
        assert self.y.helpers(self.pid)[1], 'it has come home'
        self.ask.close()
        assert self.p.finish(self.y.pump) == (0, b'')
        with open(f'{self.dir}/out', 'rb') as f:
            assert f.read() == b''.join(b'%07d\n' % i for i in range(LINES))


def in_script(y: Yard, case: Case) -> None:
    want = [case.reads_ahead, case.writes_ahead]
    with InScript(y, case) as g:
        promises.wait_until(f'ahead are {want}', lambda: g.ahead() == want, 60, y.pump)
        for _ in range(10):
            assert all(now <= may for now, may in zip(g.ahead(), want))
        g.at_end()


def woken(y: Yard) -> None:
    with InScript(y, WOKEN) as g:
        promises.wait_until('both are ahead', lambda: all(g.ahead()), 60, y.pump)
        os.kill(g('os.getppid()'), signal.SIGUSR1)
        promises.wait_until('neither is', lambda: not any(g.ahead()), 20, y.pump)
        g.at_end()


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    cases = {name: lambda case=case: in_script(y, case) for name, case in CASES.items()} | {'woken': lambda: woken(y)}
    promises.each_case(y, [(name, cases[name]) for name in promises.names_of(argv) or cases])


promises.main(run, apart=True)
