#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest tries every call number from inside, and has nothing that SECURITY.md denies it.

Its agent is stopped meanwhile. So a call that returns was made by the host's kernel, and every other one waits for the agent.

  wall.py [CASE...]
"""
import contextlib
import errno
import functools
import glob
import os
import re
import signal
import struct
import sys
from collections.abc import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, '../../lib'))
import promises  # noqa: E402
import yard  # noqa: E402

USER = 61112
# Whatever the table says, these must never run on a host.
FORBIDDEN = """open openat openat2 creat socket socketpair connect bind fork vfork clone clone3 execve execveat kill tkill tgkill ptrace
process_vm_readv process_vm_writev pidfd_open mount umount2 chroot pivot_root unshare setns mknod bpf perf_event_open io_uring_setup userfaultfd
keyctl add_key memfd_create shmget ioctl setuid capset seccomp init_module reboot dup dup2 sendmsg read write""".split()
UPROBES = {335, 336}  # Linux lets them past every filter; outside of a probe, the first kills its caller


def read(path: str) -> str:
    with open(path) as f:
        return f.read()


def table() -> dict[int, tuple[str, bool]]:
    """Number -> name, and whether its row lets the host make it with some arguments."""
    rows = re.findall(r'^(\d+) \S+ (\w+) (\S+).*((?:\n +\|.*)*)', read(f'{HERE}/../../../src/syscalls/syscalls.tbl'), re.M)
    return {int(nr): (name, bool(re.search(r'\bnative', kind + lines))) for nr, name, kind, lines in rows}


@contextlib.contextmanager
def guest(y: yard.Yard, *words: str) -> Iterator[tuple[promises.Program, int, int]]:
    """The program, its guest and its agent."""
    p = promises.Program([f'{yard.BUILD}/tests/lib/every-call', *words], user=USER)
    agent = 0
    try:
        promises.wait_until('its threads are there', p.said, 60, y.pump)
        r, *_, why = y.move(p.pid, 'h1')
        assert r == 0, why
        agent = y.helpers(p.pid)[1]
        pid = promises.guest_of(y, p.pid)
        yield p, pid, agent
        os.kill(agent, signal.SIGKILL)
        promises.wait_until('the guest dies with its agent', lambda: not promises.lives(pid), 60, y.pump)
    finally:
        if agent:
            with contextlib.suppress(ProcessLookupError):
                os.kill(agent, signal.SIGKILL)
        p.close()


def calls(y: yard.Yard, abi: str, args: str) -> None:
    with guest(y, abi, args) as (p, pid, agent), open(f'/proc/{pid}/mem', 'r+b', 0) as memory:
        at, n = map(int, p.said().split())

        def column(k: int) -> tuple[int, ...]:
            return struct.unpack(f'{n}q', os.pread(memory.fileno(), 8 * n, at + 8 + k * 8 * n))

        def waits() -> list[str]:
            return [read(path) for path in glob.glob(f'/proc/{pid}/task/*/wchan')]

        def begin(number: int) -> bool:
            with contextlib.suppress(OSError):  # until the page has come
                return os.pwrite(memory.fileno(), struct.pack('q', number), at) == 8
            return False

        promises.wait_until('the first round begins', lambda: begin(1), 60, y.pump)
        promises.wait_until('it ends', lambda: set(column(1)) == {1}, 60, y.pump)
        os.kill(agent, signal.SIGSTOP)
        promises.wait_until('the agent stands still', lambda: 'stopped' in promises.state(agent))
        assert begin(2)
        promises.wait_until('each call has returned, or waits', lambda: set(column(0)) == {2} and '0' not in waits())
        rows, results = table() if abi == '64' else {}, column(2)
        returned = {nr for nr, ended in enumerate(column(1)) if ended == 2}
        made = {nr for nr in returned if results[nr] != -errno.ENOSYS} - (UPROBES if abi == '64' else set())
        names = {rows.get(nr, (str(nr),))[0] for nr in made}
        assert all(rows.get(nr, ('', False))[1] for nr in made), f'the host has made more than the table says: {names}'
        assert not names & set(FORBIDDEN), f'the host has made {names & set(FORBIDDEN)}'
        assert abi != '64' or {'sched_yield', 'brk'} <= names, f'the host has made only {names}'
        held = sum('seccomp' in where for where in waits())
        assert held >= n - len(returned) - len(UPROBES), f'of {n - len(returned)} calls that have not returned, {held} wait for the agent: {set(waits())}'


def isolation(y: yard.Yard) -> None:
    with guest(y, '64', 'zeros') as (_, pid, _), guest(y, '64', 'zeros') as (_, other, _):
        def status(pid: int) -> dict[str, list[str]]:
            return {key: value.split() for key, _, value in (line.partition(':') for line in read(f'/proc/{pid}/status').splitlines())}
        for kind in 'pid', 'mnt', 'net', 'ipc', 'uts':
            assert len({os.readlink(f'/proc/{who}/ns/{kind}') for who in (pid, other, 'self')}) == 3, f'its {kind} namespace is shared'
        own = status(pid)
        assert len(set(own['Uid'] + own['Gid'])) == 1 and int(own['Uid'][0]) >= 1 << 31 and own['Uid'] != status(other)['Uid'] and not own['Groups'], own
        assert all(int(own[key][0], 16) == 0 for key in ('CapInh', 'CapPrm', 'CapEff', 'CapAmb')) and own['NoNewPrivs'] == ['1'], own
        mounts = [line.split() for line in read(f'/proc/{pid}/mountinfo').splitlines()]
        assert len(mounts) == 1 and {'ro', 'nosuid', 'nodev', 'noexec'} <= set(mounts[0][5].split(',')) and not os.listdir(f'/proc/{pid}/root'), mounts
        assert not read(f'/proc/{pid}/net/if_inet6') if os.path.exists('/proc/net/if_inet6') else True
        assert '127.0.0' not in read(f'/proc/{pid}/net/fib_trie') and len(read(f'/proc/{pid}/net/route').splitlines()) <= 1, 'an interface is up'
        assert re.search(r'Max core file size +0 +0', read(f'/proc/{pid}/limits')) and read(f'/proc/{pid}/oom_score_adj') == '1000\n'
        files = promises.open_files(pid)
        assert all(re.search(r'memory|memfd:|seccomp notify', name) for name in files), f'it has {files}'


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    kinds = [('64', 'zeros'), ('64', 'ones'), ('64', 'real'), ('x32', 'real'), ('i386', 'zeros')]
    cases = {'isolation': functools.partial(isolation, y), **{f'{abi}-{args}': functools.partial(calls, y, abi, args) for abi, args in kinds}}
    promises.each_case(y, [(name, case) for name, case in cases.items() if name in promises.names_of(argv) or len(argv) == 1])


promises.main(run, apart=True)
