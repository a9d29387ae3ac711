#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What programs that look up many names of home take on a host, against the same at home; and how many trips they make.

Each program begins at home, where it waits for a line from a FIFO. In turn it is moved to a host or stays; then the line comes,
and the time until its end counts. What it prints must be equal.

A compiler loses a fixed time on its headers, also with direct files, so only a long compilation (--functions) meets the goal for those.
tar and find show what it costs to walk a tree. They cannot meet their goal: at home, they spend less time on a file than one trip takes.
"""
import os
import select
import statistics
import subprocess
import tempfile
import time

import measure
import network
from yard import Yard

HEADERS = '''stdio stdlib string unistd fcntl signal pthread math time errno dirent netdb locale wchar regex glob termios poll spawn pwd
sys/socket sys/stat sys/mman sys/wait sys/epoll sys/ioctl netinet/in netinet/tcp arpa/inet openssl/ssl openssl/evp openssl/x509v3'''
FUNCTION = '''
int f{0}(const char *s, struct stat *st) {{
    char b[64]; int n = 0;
    for (size_t i = 0; i < strlen(s); i++) n += s[i] % {0} ? snprintf(b, sizeof(b), "%zu", i) : stat(s + i, st);
    switch (n & 3) {{ case 0: return n * {0}; case 1: return (int)sqrt(n); default: return puts(b); }}
}}'''
IMPORTS = '''open('go').readline()
import argparse, asyncio, decimal, email.message, http.client, json, logging, sys, unittest, xml.dom.minidom
print(len(sys.modules))'''
SPLIT = '''import tempfile
place = tempfile.mkdtemp(dir='.')
open('go').readline()
for i in range(3000):
    with open(f'{place}/{i}', 'w') as f: print(i, file=f)
print(i)'''
MAPS = '''import ctypes, os
c, fd = ctypes.CDLL(None), os.open('large.c', os.O_RDONLY)
print(sum(c.mmap(None, 4096, 1, 2, fd, 0) != -1 for _ in range(int(open('go').read()))))'''

Program = tuple[list[str], str, float | None]  # what is run, what it is told, and the goal


def programs(tree: str) -> dict[str, Program]:
    cc1, system = (subprocess.check_output(['gcc', x], text=True).strip() for x in ('-print-prog-name=cc1', '-print-multiarch'))
    compiler = [cc1, '-quiet', '-imultiarch', system, '-O2', '-imacros', 'go', '-o', '-']
    files = subprocess.check_output(['find', tree, '-type', 'f', '-print0'], text=True)
    return {
        'cc1': (compiler + ['large.c'], '\n', 2),
        'cc1 of headers only': (compiler + ['headers.c'], '\n', None),
        'tar': (['tar', '-cPf', '-', '-T', 'go'], tree + '\n', 2),
        'find -name': (['find', '-files0-from', 'go', '-name', 'a*.h'], tree, 2),
        'wc -l': (['wc', '-l', '--files0-from', 'go'], files, None),
        'python3 writing small files': (['python3', '-c', SPLIT], '\n', None),
        'python3 making 1000 mappings': (['python3', '-c', MAPS], '1000', None),
        'python3 making 10000 mappings': (['python3', '-c', MAPS], '10000', None),
        'python3 imports': (['python3', '-c', IMPORTS], '\n', None),
    }


def fill(directory: str, functions: int) -> None:
    headers = '#define _GNU_SOURCE\n' + ''.join(f'#include <{name}.h>\n' for name in HEADERS.split())
    with open(f'{directory}/headers.c', 'w') as f:
        f.write(headers)
    with open(f'{directory}/large.c', 'w') as f:
        f.write(headers + ''.join(FUNCTION.format(i + 2) for i in range(functions)))
    os.mkfifo(f'{directory}/go')


def trips_of(yard: Yard, pid: int) -> dict[str, int]:
    measure.wait_until('the end of its shepherd', lambda: not yard.pump(0.1) and pid in yard.status, 30, 0)
    counts = (word.split('=') for word in yard.status[pid].split()[2:])
    return {name: int(n.partition('/')[0]) for name, n in counts}


def once(yard: Yard, directory: str, program: Program, host: str | None) -> tuple[float, int, dict[str, int]]:
    """(seconds, a hash of what it printed, trips by call)"""
    argv, line, _ = program
    with tempfile.TemporaryFile() as out:
        p = subprocess.Popen(argv, cwd=directory, stdout=out, env={'PATH': '/usr/bin:/bin', 'LC_ALL': 'C'})
        ended = os.pidfd_open(p.pid)  # wait() with a time limit looks only now and then
        try:
            with open(f'{directory}/go', 'w') as go:  # waits until somebody reads it
                if host:
                    error, _, _, _, text = yard.move(p.pid, host)
                    if error:
                        raise measure.Failed(f'{argv[0]}: {text}')
                begun = time.monotonic()
                go.write(line)
            if not select.select([ended], [], [], 600)[0] or p.wait():
                raise measure.Failed(f'{argv[0]} ends with {p.returncode}')
            took = time.monotonic() - begun
        finally:
            os.close(ended)
            if p.returncode is None:
                measure.kill(p.pid)
        out.seek(0)
        return took, hash(out.read()), trips_of(yard, p.pid) if host else {}


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], tree=('/usr/include', 'what tar, find and wc go through'),
                          programs=('', 'names, with commas between; none: all'), direct=(0, '1: the host opens the files itself'),
                          functions=(300, 'in the file for cc1, of six lines each'), **network.OPTIONS)
    results = measure.Results(a.out)
    with tempfile.TemporaryDirectory() as directory, network.network(a.mbit, a.us):
        fill(directory, a.functions)
        yard = Yard()
        if a.direct:
            yard.send('direct yes')
        try:
            for name, program in measure.chosen(programs(os.path.abspath(a.tree)), a.programs, ',').items():
                expected = once(yard, directory, program, None)[1]  # and all is in home's memory from now on
                times: dict[str | None, list[float]] = {where: [] for where in (None, 'n2')}
                trips = []
                for _, host in measure.turns(a.rounds, list(times)):
                    took, said, made = once(yard, directory, program, host)
                    if said != expected:
                        raise measure.Failed(f'{name} prints something else {"on a host" if host == "n2" else "the second time"}')
                    times[host].append(took)
                    trips += [made] if host == 'n2' else []
                results.row(f'{name}: on a host{", direct" if a.direct else ""} / at home', measure.ratios(times['n2'], times[None]),
                            target=1.05 if a.direct and program[2] else program[2])
                results.row(f'{name}, at home', times[None], 's')
                results.row(f'{name}: trips', [sum(made.values()) for made in trips])
                most = sorted(((statistics.median(made.get(call, 0) for made in trips), call) for call in trips[0]), reverse=True)
                results.note(f'{name}: ' + ', '.join(f'{call} {n:.0f}' for n, call in most[:6]))
        finally:
            yard.close()


if __name__ == '__main__':
    measure.main(bench)
