#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What programs that read and write files of home take on a host, against the same at home.

Each program begins at home, where it waits for a line from a FIFO. In turn it is moved to a host or stays; then the line comes,
and the time until its end counts. What it prints must be equal.

Home and host behave as two machines without a shared file system, so only temporary files live on the host.
With --direct 1 the host opens all files itself, as on a coherent shared file system that [files] direct names.
Each program then has its output to itself, as after `>`: a descriptor that another process has too is never direct.

The input is 70 MB of text, its first 60,000 lines, a table of 600,000 lines, a database of three times those rows, or one large file.
What limits some of the programs:

- Shepherd and agent need CPU time to encrypt and copy each MiB. For grep they just fit on a second processor.
- sort sends 400 MB over the link, for which the helpers need more CPU time than sort itself. With direct files it still makes trips to
  open, close and remove its files and to block signals meanwhile; FLOORS shows the least that those cost.
- Of a file without a lease, the host drops the content at each write and each trip. SQLite makes a trip about every 400 pages of a
  table, to read an inner page, and each read at a random place takes one.
- Each call on a direct file passes the seccomp filter. For dash, which reads byte by byte, that alone exceeds the goal. A guest also
  loses a fixed time on its opener, its first pages and home's search for other users of its output.
"""
import contextlib
import os
import random
import select
import sqlite3
import subprocess
import tempfile
import time

import measure
import network
from crowd import crowd
from promises import descendants
from yard import Yard

PYTHON = '''
import csv
open('go').readline()
with open('table.csv') as f, open('out.csv', 'w') as out:
    w = csv.writer(out)
    for row in csv.reader(f):
        w.writerow(row[::-1])
print(sum(len(line) for line in open('out.csv')))
'''
SQLITE = '''
import os, sqlite3
open('go').readline()
if os.path.exists('base'): os.unlink('base')
db = sqlite3.connect('base')
db.execute('create table t (a, b, c)')
with open('table.csv') as f:
    db.executemany('insert into t values (?, ?, ?)', (line.rstrip().split(',') for line in f))
db.execute('create index i on t (b)')
db.commit()
print(db.execute('select count(*), min(b), max(b) from t').fetchone())
'''
QUERIES = '''
import sqlite3, sys
open('go').readline()
db = sqlite3.connect(f'file:table.db?mode={sys.argv[1]}', uri=True)
for part in 'abc', 'xy', 'q', 'ee':
    print(db.execute('select count(*), sum(b) from t where c like ?', [f'%{part}%']).fetchone())
'''
UPDATABLE = '''
open('go').readline()
with open('text', 'r+') as f:  # as Fortran opens its input
    print(sum(len(line.split()) for line in f))
'''
ARCHIVE = '''
import zipfile
open('go').readline()
with open('text', 'rb') as f, zipfile.ZipFile('archive', 'w', zipfile.ZIP_DEFLATED) as z:
    for i in range(2000):
        z.writestr(str(i), f.read(10000))
    print(sum(member.CRC for member in z.infolist()))
'''
TEMPORARY = '''
import tempfile, zlib
open('go').readline()
with open('text', 'rb') as f, tempfile.TemporaryFile(dir='.') as spool:
    spool.writelines(f)
    spool.seek(0)
    print(sum(map(zlib.crc32, spool)))
'''
MAPPED = '''
import mmap, re
open('go').readline()
with open('text') as f, mmap.mmap(f.fileno(), 0, prot=mmap.PROT_READ) as text:
    print(len(re.findall(rb'e\\w*z ', text)))
'''
RECORDS = '''
import os, zlib
open('go').readline()
fd = os.open('records', os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
for i in range(10000):
    os.lseek(fd, i * 37 % 1000 * 8000, os.SEEK_SET)
    os.write(fd, b'%7d\\n' % sum(range(i, i + 2000)) * 800)
os.close(fd)
print(zlib.crc32(open('records', 'rb').read()))
'''
COLUMNS = '''
import os, zlib
open('go').readline()
fds = [os.open(name, os.O_WRONLY | os.O_CREAT | os.O_TRUNC) for name in ('left', 'right')]
for i in range(40000):
    os.lseek(fds[i % 2], i * 37 % 999 * 500, os.SEEK_SET)
    os.write(fds[i % 2], b'%9d\\n' % sum(range(i, i + 300)) * 50)
print([zlib.crc32(open(name, 'rb').read()) for name in ('left', 'right')])
'''
ARRAYS = '''
import os, random, zlib
open('go').readline()
for seed in range(4):
    array = random.Random(seed).randbytes(64 << 20)
    with open('array', 'w+b') as f, open(os.dup(f.fileno()), 'r+b') as same:  # as NumPy does
        same.write(array)
        same.seek(0)
        print(zlib.crc32(same.read()))
'''
LOOKUPS = '''
import random, sqlite3
open('go').readline()
db, rng = sqlite3.connect('file:table.db?mode=ro', uri=True), random.Random(1)
db.execute('begin')
print(sum(db.execute('select b from t where rowid = ?', [rng.randrange(1, 1800000)]).fetchone()[0] for _ in range(200000)))
'''
PASSES = '''
import re
open('go').readline()
for word in b'ab', b'cd', b'ef', b'gh', b'ij', b'kl':
    with open('text', 'rb') as f:
        print(sum(len(re.findall(word, part)) for part in iter(lambda: f.read(65536), b'')))
'''
LOGGING = '''
import logging
open('go').readline()
logging.basicConfig(level=logging.INFO, handlers=[logging.FileHandler(name, 'w') for name in ('log', 'copy')])
for i in range(100000):
    logging.info('step %d', i)
print(open('log').read() == open('copy').read())
'''
CONSOLE = '''
import logging, sys
open('go').readline()
logging.basicConfig(level=logging.INFO, handlers=[logging.FileHandler('log', 'w'), logging.StreamHandler(sys.stdout)])
for i in range(100000):
    logging.info('step %d', i)
'''
BOTH = '''
import logging, os
os.dup2(1, 2)
open('go').readline()
for i in range(100000):
    logging.warning('step %d', i)
    print(i, flush=True)
'''
THREADED = '''
import sys, threading
threading.Thread(target=threading.Event().wait, daemon=True).start()
open('go').readline()
for line in sys.stdin:
    sys.stdout.write(line.upper())
'''
# At home, by these modes of bench-filtered: no direct file can be faster.
FLOORS = {'under a filter that allows all': 'allow', 'with a TLS echo for each open and unlink as well': 'echo',
          'and one for each unblocking of signals': 'masks'}
# name: (argv, goal)
PROGRAMS = {
    'gawk': (['gawk', '{n += NF} END {print n}', 'go', 'text'], 1.1),
    'perl': (['perl', '-ne', '$n += split; END {print "$n\\n"}', 'go', 'text'], 1.1),
    'grep': (['grep', '-c', 'e.*e.*e.*z', 'go', 'text'], 1.1),
    'cut': (['cut', '-d ', '-f3', 'go', 'text'], 1.1),
    'cat -n': (['cat', '-n', 'go', 'text'], None),
    'gawk into eight files': (['gawk', '{print > ("part" NR % 8)} END {print NR}', 'go', 'text'], None),
    'gawk into 96 files': (['gawk', '{print > ("part" NR % 96)} END {print NR}', 'go', 'text'], None),
    'cut into a pipe': (['cut', '-d ', '-f3-6', 'go', 'text'], 1.1),
    'gawk from a pipe': (['gawk', '{n += NF} END {print n}', 'go', '-'], None),
    'gawk from a pipe of another user': (['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups', 'gawk', '{n += NF} END {print n}', 'go', '-'], None),
    'gawk behind <(...)': (['bash', '-c', 'gawk "{n += NF} END {print n}" go <(cat text); echo done'], None),
    'gawk by a copy of its descriptor': (['sh', '-c', 'exec gawk "{n += NF} END {print n}" go - 3<text <&3'], None),
    'cut from a pipe into a pipe': (['cut', '-d ', '-f3-6', 'go', '-'], None),
    'cut in a script, from its standard input': (['sh', '-c', 'cut -d" " -f3 go - <text; echo done'], 1.1),
    'cut in a script, from a pipe into a pipe': (['sh', '-c', 'cut -d" " -f3-6 go -; echo done'], None),
    'python3 in a script, logging into a pipe': (['sh', '-c', 'python3 -c "$0"; echo done', CONSOLE], None),
    'python3 with a thread, from a pipe into a pipe': (['python3', '-c', THREADED], None),
    'bash: while read from a pipe': (['bash', '-c', 'read x <go; n=0; while read a b; do n=$((n + 1)); done; echo $n'], None),
    'while read': (['sh', '-c', 'read x <go; n=0; while read a b; do n=$((n + 1)); done <short; echo $n'], 1.1),
    'bash: while read': (['bash', '-c', 'read x <go; n=0; while read a b; do n=$((n + 1)); done <short; echo $n'], 1.1),
    'sha256sum': (['sha256sum', 'go', 'big'], 1.1),
    'sort': (['sort', '-S', '2M', '-T', '.', 'go', 'text'], 1.25),
    'python3, csv to csv': (['python3', '-c', PYTHON], 1.25),
    'gzip': (['gzip', '-cnf', 'go', 'text'], 1.25),
    'sqlite3, insert and index': (['python3', '-c', SQLITE], 1.25),
    'sqlite3, queries': (['python3', '-c', QUERIES, 'rw'], None),
    'sqlite3, queries in read-only mode': (['python3', '-c', QUERIES, 'ro'], None),
    'sqlite3, lookups in read-only mode': (['python3', '-c', LOOKUPS], None),
    'python3 reading a file that is open for writing': (['python3', '-c', UPDATABLE], None),
    'python3 writing a zip archive': (['python3', '-c', ARCHIVE], None),
    'python3 with a temporary file': (['python3', '-c', TEMPORARY], 1.25),
    'python3 logging to two files': (['python3', '-c', LOGGING], None),
    'python3 logging to a file and into a pipe': (['python3', '-c', CONSOLE], None),
    'python3 with stdout and stderr into a pipe': (['python3', '-c', BOTH], None),
    'python3 writing records': (['python3', '-c', RECORDS], None),
    'python3 writing records into two files': (['python3', '-c', COLUMNS], None),
    'python3 saving and loading arrays': (['python3', '-c', ARRAYS], None),
    'grep, twice': (['grep', '-c', 'e.*e.*e.*z', 'go', 'text', 'text'], None),
    'python3 going through a file six times': (['python3', '-c', PASSES], None),
    'python3 searching a mapped file': (['python3', '-c', MAPPED], None),
}


def fill(directory, mib, copies=60):
    rng = random.Random(1)
    words = [''.join(rng.choices('abcdefghijklmnopqrstuvwxyz', k=rng.randint(2, 9))) for _ in range(5000)]
    line = [' '.join(rng.choices(words, k=9)) for _ in range(20000)]
    text = '\n'.join(line) + '\n'
    with open(f'{directory}/text', 'w') as f:
        for _ in range(copies):
            f.write(text)
    with open(f'{directory}/short', 'w') as f:
        f.write(text * 3)
    with open(f'{directory}/table.csv', 'w') as f:
        for i in range(600000):
            f.write(f'{i},{rng.randrange(1 << 30)},{rng.choice(words)}\n')
    with open(f'{directory}/table.csv') as f, contextlib.closing(sqlite3.connect(f'{directory}/table.db')) as db, db:
        db.execute('create table t (a int, b int, c)')
        db.executemany('insert into t values (?, ?, ?)', 3 * [row.rstrip().split(',') for row in f])
    with open(f'{directory}/big', 'wb') as f:
        for _ in range(mib):
            f.write(rng.randbytes(1 << 20))
    os.mkfifo(f'{directory}/go')
    os.chmod(directory, 0o755)  # for another user


def wait_until_open(p: subprocess.Popen[bytes], path: str) -> int:
    """Returns who has opened it: the process, or a descendant if it is a script or a listener."""
    deadline = time.monotonic() + 60
    while p.poll() is None and time.monotonic() < deadline:
        with contextlib.suppress(FileNotFoundError):
            for pid in descendants([p.pid]):
                if any(os.path.samefile(link, path) for link in os.scandir(f'/proc/{pid}/fd')):
                    return pid
        time.sleep(0.005)
    raise measure.Failed(f'{p.args!r} does not open {path}')


def start_source(directory: str, name: str) -> subprocess.Popen[bytes] | None:
    """What writes the program's input, at home; None: it reads files."""
    if 'from a pipe' not in name:
        return None
    return subprocess.Popen(['head', '-n10000', 'short'] if 'while read' in name else ['cat', 'text'], cwd=directory, stdout=subprocess.PIPE)


def once(yard, directory, name, host, direct=False):
    """(seconds, what it printed)"""
    # The FIFO has its writer first: gzip does not wait for one, and would find the end.
    with open(f'{directory}/printed', 'wb') as out, open(f'{directory}/go', 'r+b', buffering=0) as go:
        argv, source = PROGRAMS[name][0], start_source(directory, name)
        sink = os.pipe() if name.endswith('into a pipe') else None
        if host in FLOORS:
            argv, host = [measure.program('bench-filtered'), FLOORS[host], *argv], None
        p = subprocess.Popen(argv, cwd=directory, stdin=source and source.stdout, stdout=sink[1] if sink else out,
                             env={'PATH': '/usr/bin:/bin', 'LC_ALL': 'C'})
        if source:
            source.stdout.close()
        reader = sink and subprocess.Popen(['cat'], stdin=sink[0], stdout=out)  # it stays at home
        for end in sink or ():
            os.close(end)
        if direct:
            out.close()
        ended = os.pidfd_open(p.pid)  # wait() with a time limit looks only now and then
        try:
            pid = wait_until_open(p, go.name)
            if host:
                error, _, _, _, text = yard.move(pid, host)
                if error:
                    raise measure.Failed(f'{argv[0]}: {text}')
            begun = time.monotonic()
            go.write(b'go on\n')
            go.close()
            if not select.select([ended], [], [], 600)[0] or p.wait():
                raise measure.Failed(f'{argv[0]} ends with {p.returncode}')
            took = time.monotonic() - begun
        finally:
            os.close(ended)
            if p.returncode is None:
                measure.kill(p.pid)
            for other in filter(None, (source, reader)):
                other.wait(60)
    with open(f'{directory}/printed', 'rb') as out:
        os.unlink(out.name)
        return took, out.read()


def bench():
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], mib=(1024, 'size of the file for sha256sum'), dir=('', 'where the files are'),
                          programs=('', 'names, with semicolons between; none: all'), direct=(0, '1: the host opens the files itself'),
                          copies=(60, 'of 1.2 MB that make up the text'),
                          crowd=(0, 'idle processes at home, with 40 descriptors each'),
                          leases=(1, '0: the input is open for writing elsewhere, and gets none'), **network.OPTIONS)
    results = measure.Results(a.out)
    with tempfile.TemporaryDirectory(dir=a.dir or None) as directory, crowd(a.crowd, 40), network.network(a.mbit, a.us), \
            contextlib.ExitStack() as writers:
        fill(directory, a.mib, a.copies)
        for name in () if a.leases else ('text', 'short', 'big', 'table.csv', 'table.db'):
            writers.enter_context(open(f'{directory}/{name}', 'r+b'))
        yard = Yard()
        yard.send('direct yes')
        yard.send('fault shepherd shep-unwatched' if a.direct else 'fault agent guest-boot')
        try:
            for name, (_, goal) in measure.chosen(PROGRAMS, a.programs, ';').items():
                floors = list(FLOORS) if a.direct else []
                times = {where: [] for where in (None, 'n2', *floors)}
                outputs = set()
                for _, host in measure.turns(a.rounds, list(times)):
                    took, said = once(yard, directory, name, host, a.direct)
                    times[host].append(took)
                    outputs.add(said)
                if len(outputs) != 1:
                    raise measure.Failed(f'{name} prints something else on a host')
                results.row(f'{name}: on a host{", direct" if a.direct else ""} / at home', measure.ratios(times['n2'], times[None]), target=1.05 if a.direct and goal else goal)
                for floor in floors:
                    results.row(f'{name}: {floor} / at home', measure.ratios(times[floor], times[None]))
                results.row(f'{name}, at home', times[None], 's')
        finally:
            yard.close()


if __name__ == '__main__':
    measure.main(bench)
