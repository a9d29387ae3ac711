#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 3600
"""Perl's own tests of its language, the interpreter and its children moved at random: each says ok and not ok as when it was not
moved.

  perl.py [--seed N] [op/sort.t...]      GODWIT_AT_ONCE=N (3) at once

The tests come from Debian's source package. They expect a tree in which perl was just built; the installed one is laid out like
that. Some fail there, moved or not.
"""
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../lib'))
import apps
import promises
import sources

FOLDERS = ['base', 'cmd', 'comp', 'io', 'lib', 'mro', 'op', 're', 'uni']
NOBODY = 65534
PAUSE = 0.05     # seconds between two moves of a process
TIMES = 4        # a test that was too quick for a move is run again
MEAN = 1         # moves of all tests together, divided by their number
BUDGET = 600     # seconds for a test
SLOWER = 4       # a moved one gets so many times its unmoved time on top: some make thousands of threads
# Their output depends on the time, they take minutes, or they end half-way by a signal where they are not moved, too.
NOT = {'re/uniprops*', 're/fold_grind*', 're/speed*', 'op/alarm.t', 'op/magic.t', 'op/sselect.t', 'op/time.t', 'op/time_loop.t'}


def lay_out(top):
    """top/t with the tests, top/lib with the modules of the installed perl."""
    try:
        sources.unpack('perl', f'{top}/source')
    except RuntimeError as e:
        apps.skip(str(e))
    os.rename(f'{top}/source/t', f'{top}/t')
    folders = subprocess.run([apps.which('perl'), '-MConfig', '-e', 'print "$Config{privlibexp}\n$Config{archlibexp}\n"'],
                             check=True, stdout=subprocess.PIPE, text=True).stdout.split()
    for folder in folders:
        shutil.copytree(folder, f'{top}/lib', symlinks=False, dirs_exist_ok=True, ignore_dangling_symlinks=True)
    os.symlink(apps.which('perl'), f'{top}/perl')
    shutil.rmtree(f'{top}/source')
    subprocess.run(['chown', '-R', f'{NOBODY}:{NOBODY}', top], check=True)


def outcome(got):
    """(exit code, what it says of each of its cases)"""
    return got[0], re.findall(rb'^(?:not )?ok \d+|^Bail out!', got[1], re.M)


def program(top, name):
    return promises.Program([apps.which('perl'), name], cwd=f'{top}/t', user=NOBODY, more_env={'TMPDIR': f'{top}/t', 'PERL_HASH_SEED': '1'})


def one(y, top, name, rng):
    begun = time.monotonic()
    p = program(top, name)
    try:
        want = outcome(p.finish(None, BUDGET))
    finally:
        p.close()
    budget = BUDGET + round(SLOWER * (time.monotonic() - begun))
    moves, bad, told = 0, [], ''
    for i in range(TIMES):
        p = program(top, name)
        try:
            herd = apps.Herd(y, rng, lambda p=p: [p.pid], pause=PAUSE / (i + 1))
            said = p.finish(herd.pump, budget)
            herd.settle()
        finally:
            p.close()
        got, told = outcome(said), herd.told()
        moves += herd.total()
        bad = [f'{name}: {x}' for x in herd.lost]
        if got != want:
            other = [f'{b.decode()} instead of {a.decode()}' for a, b in zip(want[1], got[1]) if a != b]
            bad.append(f'{name}: code {got[0]} instead of {want[0]}, {len(got[1])} cases instead of {len(want[1])}; {other[:5]}\n{apps.end_of(said[1])}')
        if bad or moves:
            break
    return bad, moves, f'{len(want[1])} cases; {told}'


def run(argv):
    rng = promises.seed_of(argv)
    top = tempfile.mkdtemp(prefix='gp-')
    os.chmod(top, 0o755)
    try:
        lay_out(top)
        skipped = {n for pattern in NOT for n in glob.glob(pattern, root_dir=f'{top}/t')}
        there = sorted(n for folder in FOLDERS for n in glob.glob(f'{folder}/*.t', root_dir=f'{top}/t') if n not in skipped)
        names = promises.names_of(argv)
        apps.all_moved(names or there, None if names else MEAN, lambda y, name: one(y, top, name, promises.luck_of(rng, name)))
    finally:
        shutil.rmtree(top, ignore_errors=True)


promises.main(run)
