#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest in a script shares its pipes and its input file with the shell. They are read and written ahead while that only waits for it, and
the next command of the script finds them as the guest has left them.

  scripts.py [CASE...]
"""
import os
import signal
import sys
from typing import NamedTuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import promises  # noqa: E402
from crowd import crowd  # noqa: E402
from yard import Yard  # noqa: E402

LINES = 900000
ROW = 1000
GUEST = '''
import ctypes, os, sys
INPUT = int(os.environ.get('INPUT', 0))
def relay(n): return sum(os.write(1, os.read(INPUT, 8)) for _ in range(n))
def spin():
    while True: pass
''' + asked.ANSWERS
# Whole lines at a time, so that no read is short.
SOURCE = f"import os\nfor i in range(0, {LINES}, 500): os.write(1, b''.join(b'%07d\\n' % k for k in range(i, i + 500)))"
USER = 4321
AS_USER = f'setpriv --reuid={USER} --regid={USER} --clear-groups'
RUN = 'import subprocess, sys; subprocess.run(sys.argv[1:])'


class Case(NamedTuple):
    shell: str
    script: str  # "$@" is the guest
    reads_ahead: bool
    writes_ahead: bool
    from_file: bool = False
    user: int = USER  # of the script


CASES = {
    'sh': Case('sh', '"$@"; cat', True, True),
    'bash': Case('bash', '"$@"; cat', True, True),
    'nested': Case('bash', f'timeout --foreground 600 "$1" -c "{RUN}" sh -c \'"$@"; :\' - "$@"; cat', True, True),
    'waited-for': Case('sh', 'exec 3<&0; "$@" <&3 3<&- & wait; cat', True, True),
    'logged': Case('bash', 'exec > >(exec cat); "$@"; cat', True, True),
    'first-stage': Case('sh', '"$@" | cat | cat; cat', True, True),
    'last-stage': Case('bash', 'cat | { "$@"; cat; }', True, True),
    'substituted': Case('bash', 'INPUT=63 sh -c \'"$@"; cat "$0"\' <(cat) "$@"; :', True, True),
    'other-user': Case('sh', f'{AS_USER} "$@"; cat', True, True, user=0),
    'other-user-file': Case('sh', f'{AS_USER} "$@"; cat', True, True, True, user=0),
    # These shells could go on at any moment.
    'other-child': Case('sh', 'sleep 600 </dev/null >/dev/null & "$@"; kill $!; cat', False, False),
    'other-pipeline': Case('sh', 'sleep 600 | sleep 600 >/dev/null & "$@"; pkill -P $$ sleep; cat', False, False),
    'substituted-function': Case('bash', 'f() { "${@:2}" <&0 4>end & cat end </dev/null >/dev/null; }; mkfifo end; f <(exec cat <end) "$@"; wait; cat',
                                 False, False),
    'no-wait': Case('sh', 'exec 3<&0; mkfifo end; "$@" <&3 3<&- 4>end & read -r x <end; wait; cat', False, False),
    'other-user-opens': Case('sh', f'exec 3<&0; mkfifo end; (cat end 4</dev/fd/3 5>/dev/stdout 3<&- >/dev/null &); {AS_USER} "$@"; : >end; cat',
                             False, False, user=0),
    'file': Case('sh', '"$@"; cat', True, True, True),
    'file-no-wait': Case('sh', 'exec 3<&0; mkfifo end; "$@" <&3 3<&- 4>end & read -r x <end; wait; cat', False, False, True),
}
WOKEN = Case('sh', 'exec 3<&0; mkfifo end; trap : USR1; "$@" <&3 3<&- 4<>end & wait; read -r x <end; wait; cat', True, True)
TAKES_TURN = Case('sh', f'exec 3<&0; trap "head -c {8 * ROW}" USR1; "$@" <&3 3<&- & wait; wait; cat', True, True, True)
# The shell waits for its only child. But an orphan has the same input and output.
ORPHAN = Case('sh', 'exec 3<&0; mkfifo end; (cat end 4<&3 &); "$@" 3<&-; : >end; cat', False, False)
QUIET = Case('sh', 'exec 2>/dev/null; "$@"; cat', True, True, True)


class InScript(asked.Asked):
    """The guest and the rest of the script copy numbers from a pipe or a file into a pipe."""

    def __init__(self, y: Yard, case: Case) -> None:
        line = f'source=$1 script=$2; shift 2; "$1" -c "$source" {">in; <in" if case.from_file else "|"} "$0" -c "$script" - "$@" | cat >out'
        super().__init__(y, ['/bin/sh', '-c', line, case.shell, SOURCE, case.script, '/usr/bin/python3', '-IS', '-c', GUEST], 'home', user=case.user)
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

    def until_ahead(self) -> None:
        promises.wait_until('both are ahead', lambda: all(self.ahead()), 60, self.y.pump)

    def await_output(self, size: int) -> None:
        promises.wait_until(f'{size} bytes have come out', lambda: os.path.getsize(f'{self.dir}/out') == size, 60, self.y.pump)

    def position(self) -> int:
        with open(f'/proc/{self.pid}/fdinfo/0') as f:
            return int(f.readline().split()[1])

    def at_end(self) -> None:
        self.ask.close()
        assert self.p.finish(self.y.pump) == (0, b'')
        with open(f'{self.dir}/out', 'rb') as f:
            assert f.read() == b''.join(b'%07d\n' % i for i in range(LINES))


def in_script(y: Yard, case: Case, rows: int = 10) -> None:
    want = [case.reads_ahead, case.writes_ahead]
    with InScript(y, case) as g:
        promises.wait_until(f'ahead are {want}', lambda: g.ahead() == want, 60, y.pump)
        for _ in range(rows):
            assert all(now <= may for now, may in zip(g.ahead(), want))
        assert y.helpers(g.pid)[1], 'it has come home'
        g.at_end()


def woken(y: Yard, case: Case = WOKEN) -> None:
    with InScript(y, case) as g:
        g.until_ahead()
        os.kill(g('os.getppid()'), signal.SIGUSR1)
        promises.wait_until('neither is', lambda: not any(g.ahead()), 20, y.pump)
        g.at_end()


def woken_with_file(y: Yard) -> None:
    woken(y, WOKEN._replace(from_file=True))


def closes(y: Yard) -> None:
    with InScript(y, QUIET) as g:
        g.until_ahead()
        g(f'relay({ROW}), os.close(0)')
        g.at_end()


def killed(y: Yard) -> None:
    """Home has the position of the file as soon as it has the output, although the guest has made no call there."""
    with InScript(y, QUIET) as g:
        g.until_ahead()
        end = g.position() + 8 * ROW
        g.begin(f'relay({ROW}), spin()')
        g.await_output(end)
        assert g.position() == end, 'the next reader would get input again'
        os.kill(g.pid, signal.SIGKILL)
        g.at_end()


def crashes(y: Yard) -> None:
    """Right after a read."""
    for from_file in False, True:
        with InScript(y, QUIET._replace(from_file=from_file)) as g:
            g.until_ahead()
            g.begin(f'relay({ROW}), ctypes.string_at(8)')
            g.at_end()


def takes_turn(y: Yard) -> None:
    """The shell is woken, and reads on. The guest goes on behind that."""
    with InScript(y, TAKES_TURN) as g:
        g.until_ahead()
        shell, end = g('os.getppid()'), g.position() + 8 * ROW
        os.kill(shell, signal.SIGUSR1)
        g.await_output(end)
        g.ahead()
        g.at_end()


def crowded(y: Yard) -> None:
    """Home searches all descriptors for others who read. Those are younger than the crowd, and so come last."""
    with crowd(40, 1000):
        for name in 'sh', 'file':
            in_script(y, CASES[name])
        for from_file in False, True:
            in_script(y, ORPHAN._replace(from_file=from_file), rows=30)


def overcrowded(y: Yard) -> None:
    with crowd(210, 1000), InScript(y, CASES['file']) as g:
        promises.wait_until('home gives up', lambda: any(g.ahead()) or 'descriptors are open on this node' in y.logged(), 100, y.pump)
        assert not any(g.ahead())
        g.at_end()


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    cases = {name: lambda case=case: in_script(y, case) for name, case in CASES.items()}
    cases |= {f.__name__.replace('_', '-'): lambda f=f: f(y) for f in (woken, woken_with_file, closes, killed, crashes, takes_turn, crowded, overcrowded)}
    promises.each_case(y, [(name, cases[name]) for name in promises.names_of(argv) or cases])


promises.main(run, apart=True)
