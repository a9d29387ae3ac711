# SPDX-License-Identifier: GPL-2.0-or-later
"""Which program of tests/programs proves which row of the table of system calls.

Promise: reads the opening comments ("Promise: ..." and "Proves: CALL..."), src/syscalls/syscalls.tbl and PAGES, and nothing else.
Must not: need a build or root; tests/programs/PROOFS.md is made from it by tests/lint/proofs.
"""
import functools
import os
import re

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAMS = os.path.join(TOP, 'tests/programs')
# Classes whose rows need a program each; rows that only come home, or do not exist, may have one.
USED = ('forward', 'native', 'native_if', 'agent', 'exit')
# calls.c says so, and its output names what it has made.
ALL_FORWARDED = 'all-that-are-forwarded'
# Said by programs whose promise is about the processor alone.
NONE = 'no-call'
# They name the programs that test what a host does differently.
PAGES = ('docs/guarantees.md', 'docs/what-moves.md', 'docs/differences.md')


@functools.cache
def rows():
    """{name of a call: class}, in the order of the table."""
    found = {}
    with open(os.path.join(TOP, 'src/syscalls/syscalls.tbl'), encoding='utf-8') as f:
        for line in f:
            if line[:1].isdigit():
                w = line.split()
                found[w[2]] = w[3].split('/')[0]
    return found


@functools.cache
def programs():
    """{name: (promise, calls that it proves)}; without the comment: ('', [])."""
    found = {}
    for file in sorted(os.listdir(PROGRAMS)):
        if not file.endswith('.c') or file == 'promise.c':
            continue
        with open(os.path.join(PROGRAMS, file), encoding='utf-8') as f:
            text = f.read()
        comment = re.search(r'/\*((?:(?!\*/).)*?Promise: .*?)\*/', text, re.S)
        words = ' '.join(re.sub(r'^[ \t]*\*', '', comment.group(1), flags=re.M).split()) if comment else ''
        m = re.match(r'Promise: (.*?)(?: Proves: (.*))?$', words)
        found[file[:-2]] = (m.group(1), m.group(2).split()) if m and m.group(2) else ('', [])
    return found


def spells_out(name: str, call: str) -> bool:
    """Then a boundary stands before the call."""
    with open(os.path.join(PROGRAMS, f'{name}.c'), encoding='utf-8') as f:
        return bool(re.search(rf'\b{call}\(|SYS_{call}\b', f.read()))


@functools.cache
def always_away() -> set[str]:
    """Programs that need a run in which they leave home before every call, as nobody can count what they do on a host: for each call
    that the host serves, the program that proves the fewest others; and those that the pages of PAGES name."""
    found = set()
    for page in PAGES:
        with open(os.path.join(TOP, page), encoding='utf-8') as f:
            found |= set(re.findall(r'`([\w-]+)`', f.read())) & set(programs())
    for call, where in rows().items():
        proving = [name for name, (_, calls) in programs().items() if call in calls]
        if proving and where in USED and where != 'forward':
            found.add(min(proving, key=lambda name: (not spells_out(name, call), len(programs()[name][1]))))
    return found


def proved(name, output):
    """The calls of a program that its driver can count while it is away: those that come home in one way or the other."""
    table = rows()
    calls = programs().get(name, ('', []))[1]
    if ALL_FORWARDED in calls:
        made_by_calls = set(re.findall(r'^(\w+): ', output.decode(), re.M))
        missing = [c for c, where in table.items() if where == 'forward' and c not in made_by_calls]
        assert not missing, f'{name} does not make: {missing}'
        calls = [c for c in calls if c != ALL_FORWARDED] + [c for c, where in table.items() if where == 'forward']
    return [c for c in calls if table.get(c) in ('forward', 'home')]
