# SPDX-License-Identifier: GPL-2.0-or-later
"""One of two nodes that change a file in turn, each time in another way; the other must find the news at its next open().

  mfs_rounds.py FILE MY_FIFO OTHER_FIFO 0|1 ROUNDS
"""
import os
import sys

name, side, rounds = sys.argv[1], int(sys.argv[4]), int(sys.argv[5])
mine, other = (os.open(path, os.O_RDWR) for path in sys.argv[2:4])
WAYS = ['anew', 'in place', 'renamed', 'removed', 'renamed', 'anew', 'in place', 'linked', 'linked']


def content(i):
    way = WAYS[i % len(WAYS)]
    return None if way == 'removed' else b'%07d\n' % i * (1, 700, 9000)[(i - (way == 'in place')) % 3]


def write(i):
    way = WAYS[i % len(WAYS)]
    if way == 'removed':
        os.unlink(name)
        return
    path = name + {'renamed': '.new', 'linked': f'.{i % 2}'}.get(way, '')
    with open(path, 'r+b' if way == 'in place' else 'wb') as f:
        f.write(content(i))
    if way == 'linked':
        os.symlink(os.path.basename(path), name + '.new')
    if way in ('renamed', 'linked'):
        os.rename(name + '.new', name)


def check(i):
    try:
        with open(name, 'rb') as f:
            got = f.read()
    except FileNotFoundError:
        got = None
    assert got == content(i), f'round {i} ({WAYS[i % len(WAYS)]}): {got and (got[:8], len(got))}'


try:
    for i in range(rounds):
        if i % 2 == side:
            write(i)
            check(i)
            os.write(other, b'.')
        else:
            assert os.read(mine, 1) == b'.', 'the other node has given up'
            check(i)
    print(rounds)
finally:
    os.write(other, b'!')
