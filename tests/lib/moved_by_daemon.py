# SPDX-License-Identifier: GPL-2.0-or-later
"""tests/cluster/move/programs.py on a node of a sandbox: its daemon moves the programs, among all nodes.

  moved_by_daemon.py [--released-home] [--seed N] [NAME...]

Promise: every wait has a deadline. Must not: use more of the control interface than the first release had.
"""
import errno
import json
import os
import select
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../cluster/move'))
import control
import programs
import promises

SOCKET = '/run/godwit/control.sock'
# A fault of the first release: a process that comes home has this nice value for up to 5 ms, and loses one that it sets meanwhile.
NICE_OF_A_MOVE = -15
READ_NICE, SET_NICE = {'calls', 'identity'}, {'id-scheduler'}


class Daemon:
    """As much of a yard as programs.one() needs. A process that is lost shows by its exit code."""
    ended: dict[int, list[tuple[str, str]]] = {}

    def move(self, pid: int, host: str) -> tuple[int, int, int, int, str]:
        reply, error = control.call(SOCKET, 'Migrate', json.dumps({'pid': pid, 'to': host}))
        if not error:
            return 0, 0, 0, 0, ''
        code = errno.EALREADY if reply.get('reason') in ('already-there', 'no-process') else errno.EBUSY
        return -code, 0, 0, 0, reply.get('sentence', error)

    def pump(self, timeout: float) -> None:
        select.select([], [], [], timeout)

    def helpers(self, pid: int) -> list[int]:
        return []


def run(argv: list[str]) -> None:
    rng, bad = promises.seed_of(argv), []
    promises.HOSTS = [x['name'] for x in control.call(SOCKET, 'Nodes', '{}')[0]['nodes'] if x['name'] != os.uname().nodename]
    programs.MOVES = (8,)
    released, usual = '--released-home' in argv, os.getpriority(os.PRIO_PROCESS, 0)
    for name in promises.names_of(argv) or promises.all_programs():
        if released and name in SET_NICE:
            print(f'{name}: SKIPPED, the released version may undo its setpriority()', flush=True)
            continue
        os.setpriority(os.PRIO_PROCESS, 0, NICE_OF_A_MOVE if released and name in READ_NICE else usual)
        complaints, told = programs.one(Daemon(), name, promises.luck_of(rng, name))
        print(f'{name}: {"FAILED" if complaints else "ok"} {told}'.rstrip(), *complaints, sep='\n   ', flush=True)
        bad += complaints
    assert not bad, f'{len(bad)} promises broken'


if __name__ == '__main__':
    promises.main(run)
