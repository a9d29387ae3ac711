#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Each system call that a program's machine code can reach is in its filter, or is named here as one of its set-up.

A call that is missing would fail only where it is needed, which may be after a fault. Those within shared libraries are not seen.

  test_own_calls.py SOURCES PROGRAMS
"""
import glob
import os
import re
import subprocess
import sys

TOP, BUILT = sys.argv[1:]
ENTERING = 'capget memfd_create prctl seccomp'
# Name in own_calls.def: the program, its objects besides its own, and the calls that it makes only before its filter, or never.
PROGRAMS = {
    'DAEMON': ('godwitd', 'node/libnode.a.p/*.o', 'fchown lchown quotactl_fd sched_getattr sched_setattr setresgid setresuid sync_file_range umask'),
    'KEYS': ('godwit-keys', 'keys/libkeys.a.p/requests*.o', 'getsid sched_getattr sched_setattr'),
    'COURIER': ('godwit-courier', '', 'access connect dup3 eventfd2 ioctl socket socketpair '  # its links look for no new connection,
                                      'fstatfs open quotactl_fd readlink sync_file_range'),  # and lead into no file
    'METRICS': ('godwit-metrics', '', ''),
    'FILES': ('godwit-files', '', 'execve quotactl_fd sched_getattr sched_setattr setreuid setuid sync_file_range'),
    'SHEPHERD': ('godwit-shepherd', '', 'clone3 fanotify_init setgroups setresgid setresuid'),
    'AGENT': ('godwit-agent', '', 'chdir clone3 fsconfig fsmount fsopen futex_wake mkdir mount pivot_root rmdir setgroups setns setresgid setresuid '
                                  'umount2 unshare userfaultfd'),
    'GATE': ('godwit-gate', '', 'epoll_create1 fanotify_init getrlimit prlimit64 signalfd4'),
    'WATCHER': ('godwit-watcher', '', 'clone3 epoll_create1 fanotify_init getrlimit prlimit64 setgroups setresgid setresuid'),
    'OPENER': ('godwit-opener', '', 'setresgid setresuid'),
}
GROUPS = {'TRACERS': 'SHEPHERD AGENT', 'SERVERS': 'DAEMON FILES SHEPHERD AGENT', 'ALL': ' '.join(PROGRAMS)}
CALL_OF = {'eventfd': 'eventfd2', 'fork': 'clone', 'getdents': 'getdents64', 'setrlimit': 'prlimit64', 'signalfd': 'signalfd4'}


def read(path: str) -> str:
    with open(os.path.join(TOP, path)) as f:
        return f.read()


def output(*command: str) -> list[str]:
    return subprocess.run(command, cwd=BUILT, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()


NAMES = {int(nr): name for nr, name in re.findall(r'^(\d+) \S+ (\w+)', read('src/syscalls/syscalls.tbl'), re.M)}


def allowed(program: str) -> set[str]:
    rows = re.findall(r'CALL(?:S|_IF)\(([A-Z |]+), "([^"]+)"', read('src/privilege/own_calls.def').partition('#ifdef')[0])
    return {name for who, names in rows if any(program in GROUPS.get(w, w).split() for w in who.split(' | ')) for name in names.split()}


def references(path: str) -> dict[str, set[str]]:
    """What each function calls, or takes the address of. The number for syscall(3) is the last one that was put into its register."""
    found: dict[str, set[str]] = {}
    uses: set[str] = set()
    number = -1
    for line in output('objdump', '-d', '--no-show-raw-insn', path):
        if begins := re.match(r'[0-9a-f]+ <(.+)>:', line):
            uses, number = found.setdefault(begins[1], set()), -1
        elif loads := re.search(r'mov +\$0x([0-9a-f]+),%edi', line):
            number = int(loads[1], 16)
        elif named := re.search(r'<([^>+]+)>', line):
            uses.add(f'{NAMES.get(number)}@plt' if named[1] == 'syscall@plt' else named[1])
    return found


def reached(path: str, more: str) -> dict[str, str]:
    """Call -> a function that makes it."""
    objects = glob.glob(f'{path}.p/*.o', root_dir=BUILT) + glob.glob(more, root_dir=BUILT)
    functions, uses, calls = [w[2] for w in map(str.split, output('nm', *objects)) if len(w) == 3 and w[1] in 'tT'], references(path), {}
    seen = set(functions)
    for function in functions:
        for used in uses.get(function, set()) - seen:
            name = re.sub(r'64|^__|_chk', '', used.removesuffix('@plt'))
            if not used.endswith('@plt'):
                seen.add(used)
                functions.append(used)
            elif name in NAMES.values():
                calls[CALL_OF.get(name, name)] = function
    return calls


def main() -> int:
    missing = []
    for program, (path, more, set_up) in PROGRAMS.items():
        calls = reached(path, more)
        assert 'close' in calls, f'the code of {path} is not understood'
        missing += [f'FAIL {path} makes {call} in {calls[call]}()' for call in sorted(set(calls) - allowed(program) - {*set_up.split(), *ENTERING.split()})]
    print(*missing, sep='\n')
    return bool(missing)


sys.exit(main())
