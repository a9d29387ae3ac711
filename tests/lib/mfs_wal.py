# SPDX-License-Identifier: GPL-2.0-or-later
"""Processes that count together in an SQLite database with a write-ahead log; others may do so on another node.

  mfs_wal.py DATABASE PROCESSES CONNECTIONS TRANSACTIONS
  mfs_wal.py FAR NEAR    one directory through /mfs and directly: prints who may use an index when
"""
import contextlib
import fcntl
import mmap
import os
import sqlite3
import sys
import time

END = time.monotonic() + 300


def use(index):
    fd = os.open(index, os.O_RDWR | os.O_CREAT)
    try:
        fcntl.lockf(fd, fcntl.LOCK_SH | fcntl.LOCK_NB, 1, 128)
    except BlockingIOError:
        os.close(fd)
        return None
    return fd


def take_turns(far, near):
    log = os.open(f'{far}/x-wal', os.O_RDWR | os.O_CREAT)
    fd = use(f'{near}/x-shm')
    print('busy' if use(f'{far}/x-shm') is None else 'free')
    os.fstat(log)
    os.truncate(f'{near}/x-wal', 7)
    os.close(fd)
    fd = use(f'{far}/x-shm')
    print(os.fstat(log).st_size)
    os.ftruncate(fd, 4096)
    with mmap.mmap(fd, 4096) as one, mmap.mmap(use(f'{far}/x-shm'), 4096) as other:
        one[:6] = b'shared'
        print(other[:6].decode())
        print('busy' if use(f'{near}/x-shm') is None else 'free')


def connect(name):
    """Waits while another node has the database."""
    while True:
        db = sqlite3.connect(name, timeout=300, isolation_level=None)
        try:
            assert db.execute('pragma journal_mode').fetchone() == ('wal',)
            db.execute('pragma synchronous = off')
            return db
        except sqlite3.OperationalError as e:
            db.close()
            if str(e) != 'locking protocol' or time.monotonic() > END:
                raise


def count(name, connections, transactions):
    for _ in range(connections):
        with contextlib.closing(connect(name)) as db:
            for _ in range(transactions):
                db.execute('insert into t select count(*), randomblob(3000) from t')
                rows, last = db.execute('select count(*), max(n) from t').fetchone()
                assert rows == last + 1, (rows, last)


if len(sys.argv) == 3:
    sys.exit(take_turns(*sys.argv[1:]))
processes = range(int(sys.argv[2]))
for _ in processes:
    if not os.fork():
        sys.exit(count(sys.argv[1], *map(int, sys.argv[3:])))
sys.exit(any([os.wait()[1] for _ in processes]))
