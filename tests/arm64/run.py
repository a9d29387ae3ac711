# SPDX-License-Identifier: GPL-2.0-or-later
"""Boots emulated arm64 machines with Linux 6.1 and 6.12, and moves processes there; see ./check arm64.

Promise: one line for each case, what went wrong in one that failed, the line of totals last, exit status 0 only when nothing failed.
Must not: leave anything but the cache folder (emulator.py) and the logs in the build directory.
"""
import argparse
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

import emulator

NATIVE, BUILD = emulator.TOP / 'build', emulator.TOP / 'build-arm64'
BOTH = '6.1', '6.12'
PROGRAMS = 'GODWIT_MOVES=20 tests/cluster/move/programs.py'
# Name, machines, what the machine runs, seconds. With @ it runs beside tests/arm64/mixed.sh.
CASES = [
    ('cluster', BOTH, 'tests/arm64/cluster.sh', 1800),
    ('mixed', ['6.12'], '@tests/arm64/node.sh 10.81.0.2 serve', 900),
    ('large-pages', ['6.12-16k'], 'tests/arm64/large-pages.sh', 600),
    ('checkpoints', BOTH, 'tests/cluster/checkpoint/going-back.py guest-killed restart-block child signalled', 1800),
    ('registers', ['6.12'], f'{PROGRAMS} call-registers signed-pointers vectors signal-nested threads forks', 1800),
    ('programs', ['6.1'], PROGRAMS, 4 * 3600),
    # On this kernel a call may end early: docs/arm64.md.
    ('programs', ['6.12-a76'], f'GODWIT_WITHOUT="ipc-semaphores masks socket-timeouts wait-ignored whole-counts" {PROGRAMS}', 4 * 3600),
]
# Whatever ends us ends the machine, and its network.
APART = ['setpriv', '--pdeathsig', 'KILL', 'unshare', '--net', '--mount', '--pid', '--uts', '--fork', '--kill-child', '--mount-proc']


def run_case(machine: str, disk: pathlib.Path, line: str, seconds: int, log: pathlib.Path) -> str:
    """Returns what is wrong."""
    beside = [str(emulator.TOP / 'tests/arm64/mixed.sh')] if line.startswith('@') else []
    command = emulator.command(machine, disk, line.lstrip('@'), disk.parent, tap='arm' if beside else None)
    with open(log, 'wb') as f:
        try:
            code = subprocess.run([*APART, *beside, *command], stdin=subprocess.DEVNULL, stdout=f, stderr=f, timeout=seconds,
                                  env=dict(os.environ, GODWIT_BUILD=str(NATIVE), GODWIT_CONFIG='/dev/null', TMPDIR=str(disk.parent))).returncode
        except subprocess.TimeoutExpired:
            return f'no end after {seconds} s'
    ended = re.search(rf'^{emulator.ENDED}(\d+)', log.read_text(errors='replace'), re.M)
    if code or not ended:
        return f'exit status {code}' if code else 'the machine has stopped early'
    return f'exit status {ended[1]}' if int(ended[1]) else ''


def main() -> int:
    cases = {f'{name}-{machine}': (machine, line, seconds) for name, machines, line, seconds in CASES for machine in machines}
    p = argparse.ArgumentParser(prog='./check arm64', description=__doc__.splitlines()[0])
    p.add_argument('words', nargs='*', metavar='CASE', help=f'only those whose name begins like this: {" ".join(cases)}')
    words = p.parse_args().words
    wanted = [name for name in cases if not words or any(name == w or (w not in cases and name.startswith(w)) for w in words)]
    if not wanted or os.geteuid() != 0:
        p.error('it needs root, for disks and a network of its own' if wanted else 'there is no such case')
    failed = 0
    (BUILD / 'check').mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(prefix='godwit-arm64.') as folder:
        os.chmod(folder, 0o755)
        disk = emulator.make_disk(BUILD, pathlib.Path(folder))
        for name in wanted:
            (machine, line, seconds), log, began = cases[name], BUILD / f'check/{name}.log', time.monotonic()
            wrong = run_case(machine, disk, line, seconds, log)
            print(f'{"FAIL" if wrong else "ok":4} arm64/{name} {time.monotonic() - began:.0f} s' + (f' [{wrong}]' if wrong else ''), flush=True)
            if wrong:
                failed += 1
                said = [row for row in log.read_text(errors='replace').splitlines() if not re.match(r'ok |\S+: ok ', row)]
                print(*('     | ' + re.sub(r'[^\t -~]', '?', row) for row in said[:40]), f'     all of it: {log}', sep='\n', flush=True)
    print(f'{len(wanted) - failed} passed, {failed} failed, 0 skipped')
    return 1 if failed else 0


if __name__ == '__main__':
    sys.exit(main())
