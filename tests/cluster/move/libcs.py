#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 900
"""Programs of tests/programs with the C libraries of other Debian releases, moved as by programs.py: a newer library makes threads,
processes and random numbers by other calls.

The packages come from where this machine has its own from, by apt-get, and are kept unpacked in the build directory. Nothing is installed.

  libcs.py [--seed N] [NAME...]      GODWIT_FULL=1: all programs; and those in OFTEN, with Debian 13's own python3 and xz, moved 20 times each with
                                     three C libraries, of which this machine's is one. "often" as the only name: these alone
"""
import glob
import os
import shutil
import subprocess
import sys

import programs
import promises
import yard

RELEASES = ['trixie', 'sid']
PACKAGES = ['libc6', 'libgcc-s1'] # the second for pthread_cancel()
PATIENCE = 60 # seconds for what is to be fetched
TOP = f'{yard.BUILD}/tests/libcs'
SOME = ['cancel', 'execs', 'file-small-calls', 'forks', 'id-random', 'ipc-named-semaphores', 'memory-guarded', 'process-spawn', 'process-vfork',
        'signal-frame', 'signal-restarts', 'thread-forks', 'threads', 'timers']
# What a newer library does otherwise, or did when it was new: threads and their guarded stacks, random numbers, spawned processes.
OFTEN = ['cancel', 'id-random', 'memory-guarded', 'memory-guards', 'mutexes', 'proc-maps', 'process-spawn', 'signal-frame', 'thread-ids', 'thread-stacks',
         'threads', 'timers']
OFTEN_MOVES = 20
FOR_SCRIPT = ['python3.13-minimal', 'libpython3.13-minimal', 'libpython3.13-stdlib', 'zlib1g', 'xz-utils', 'liblzma5']
# Until descriptor 102 is closed; see tests/programs/promise.h.
SCRIPT = '''#!/bin/sh
export PYTHONHOME={0}/usr XZ="{1} --argv0 xz {0}/usr/bin/xz"
exec {1} {0}/usr/bin/python3.13 -c \'
import os, random, select, subprocess, threading, zlib
def count(n): sums[n] = sum(i * i % (n + 7) for i in range(60000))
def say():
    global sums
    text = b"".join(b"%d %d\\n" % (i, i * i % 1009) for i in range(40000))
    packed = subprocess.run(os.environ["XZ"].split() + ["-T2", "-1", "--block-size=100KiB", "-c"], input=text, stdout=subprocess.PIPE, check=True).stdout
    sums = dict()
    threads = [threading.Thread(target=count, args=(n,)) for n in range(4)]
    for t in threads: t.start()
    for t in threads: t.join()
    return len(packed), zlib.crc32(packed), sorted(sums.items()), len(os.urandom(20)), os.system("exit 3")
first = now = say()
while now == first and os.path.exists("/proc/self/fd/102") and not select.select([102], [], [], 0)[0]: now = say()
print(first, "" if now == first else now)\'
'''
# This machine's settings hold (a proxy, say), but for its lists, its own packages and what it does after an update.
CONFIG = '''#clear APT::Update;
#clear APT::Default-Release;
APT::Update::Error-Mode "any";
APT::Sandbox::User "root";
Acquire::Retries "0";
Acquire::http::Timeout "10";
Acquire::https::Timeout "10";
Dir::State "{0}";
Dir::State::status "{0}/status";
Dir::Cache "{0}";
Dir::Etc::sourcelist "{0}/sources.list";
Dir::Etc::sourceparts "/dev/null";
Dir::Etc::preferences "/dev/null";
Dir::Etc::preferencesparts "/dev/null";
'''
KEYS = '/usr/share/keyrings/debian-archive-keyring.gpg'


class Missing(Exception):
    """Why a library cannot be had."""


def call(*argv, cwd=None):
    try:
        r = subprocess.run(argv, cwd=cwd, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE)
    except FileNotFoundError as e:
        raise Missing(f'there is no {argv[0]}') from e
    except subprocess.TimeoutExpired as e:
        raise Missing(f'{argv[0]} takes more than {PATIENCE} s') from e
    if r.returncode:
        raise Missing(f'{argv[0]}: {" ".join((r.stderr or r.stdout).split())[:300]}')
    return r.stdout


def server():
    """Where this machine has Debian's packages from."""
    for line in call('apt-get', 'indextargets', '--format', '$(ORIGIN) $(COMPONENT) $(REPO_URI)', 'Created-By: Packages').splitlines():
        if line.startswith('Debian main '):
            return line.split()[2]
    raise Missing('apt-get has no packages of Debian here')


def unpack(release, packages, new):
    """Fills new/root. All that apt-get writes is below `new`."""
    os.makedirs(f'{new}/lists/partial')
    os.makedirs(f'{new}/archives/partial')
    with open(f'{new}/config', 'w') as f:
        f.write(CONFIG.format(new))
    with open(f'{new}/sources.list', 'w') as f:
        keys = f' signed-by={KEYS}' if os.path.exists(KEYS) else ''
        f.write(f'deb [target=Packages lang=none{keys}] {server()} {release} main\n')
    open(f'{new}/status', 'w').close()
    call('apt-get', '-c', f'{new}/config', 'update')
    call('apt-get', '-c', f'{new}/config', 'download', *packages, cwd=new)
    for package in glob.glob(f'{new}/*.deb'):
        call('dpkg-deb', '-x', package, f'{new}/root')


def fetch(release, packages, name):
    """The folder with packages of a release. What has been fetched once is there."""
    root, new = f'{TOP}/{name}', f'{TOP}/{name}.new'
    if not os.path.isdir(root):
        shutil.rmtree(new, ignore_errors=True)
        try:
            unpack(release, packages, new)
            os.rename(f'{new}/root', root)
        finally:
            shutil.rmtree(new, ignore_errors=True)
    return root


def libraries_of(release):
    return os.path.dirname(glob.glob(f'{fetch(release, PACKAGES, release)}/usr/lib/*/libc.so.6')[0])


def script(release, libraries):
    """Programs of Debian 13 with that library."""
    root = fetch(RELEASES[0], FOR_SCRIPT, 'for-script')
    path = f'{TOP}/{release}-programs/script'
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, 'w') as f:
        f.write(SCRIPT.format(root, f'{libraries}/ld-linux-x86-64.so.2 --library-path {libraries}:{root}/usr/lib/x86_64-linux-gnu'))
    os.chmod(path, 0o755)
    return path


def link(name, release, libraries):
    """The program with that library and its loader."""
    part = f'{yard.BUILD}/tests/programs'
    path, made_of = f'{TOP}/{release}-programs/{name}', [f'{part}/{name}.p/{name}.c.o', f'{part}/libpromise.a']
    os.makedirs(os.path.dirname(path), exist_ok=True)
    if not os.path.exists(path) or any(os.path.getmtime(path) < os.path.getmtime(x) for x in made_of):
        subprocess.run(['cc', '-o', path, *made_of, '-pthread', f'-Wl,--dynamic-linker={libraries}/ld-linux-x86-64.so.2',
                        f'-Wl,--disable-new-dtags,-rpath={libraries}'], check=True)
    return path


def can_be_linked(name):
    """Some programs are static."""
    return os.path.exists(f'{yard.BUILD}/tests/programs/{name}.p/{name}.c.o') and name != 'process-exec-fresh'


def run(argv):
    rng = promises.seed_of(argv)
    names, full = promises.names_of(argv), os.environ.get('GODWIT_FULL') == '1'
    if names == ['often']:
        names, full = [], True
    elif not names:
        names = [n for n in promises.all_programs() if can_be_linked(n)] if full else SOME
    paths, missing, often = [], [], [f'{yard.BUILD}/tests/programs/{n}' for n in OFTEN if full]
    for release in RELEASES:
        try:
            libraries = libraries_of(release)
            paths += [link(n, release, libraries) for n in names]
            if full:
                often += [link(n, release, libraries) for n in OFTEN] + [script(release, libraries)]
        except Missing as e:
            missing.append(f'the C library of {release} cannot be had: {e}')
    if len(missing) == len(RELEASES):
        print(f'SKIP: {"; ".join(missing)}')
        sys.exit(77)
    print(''.join(f'left out: {text}\n' for text in missing), end='', flush=True)
    bad = []
    for programs.MOVES, some in ((3,), paths), ((OFTEN_MOVES,), often): # more is for programs.py
        bad += promises.in_parallel(some, lambda y, path: programs.one(y, path, promises.luck_of(rng, os.path.basename(path)))) if some else []
    assert not bad, f'{len(bad)} promises broken'


if __name__ == '__main__':
    promises.main(run)
