# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads and writes a file at random, as a database does, and compares each read with a copy in its memory.

  scribble.py FILE ROUNDS     begins when `go` exists, prints the copy's checksum, and ends when `end` exists

Each round ends with a call for which home takes a direct file back. So home and host take turns at the same pages.
"""
import fcntl
import os
import random
import sys
import zlib

SIZE, STEPS = 256 << 10, 100


def wait_for(name: str) -> None:
    while not os.path.exists(name):
        pass


def compare(what: str, got: object, right: object) -> None:
    if got != right:
        sys.exit(f'round {number}: {what} is wrong')


def read() -> None:
    at, n = chance.randrange(len(copy)), chance.randrange(1, 6000)
    compare(f'what it reads at {at}', os.pread(fd, n, at), copy[at:at + n])


def write() -> None:
    at, piece = chance.randrange(len(copy)), chance.randbytes(chance.randrange(1, 6000))
    compare('what a write returns', os.pwrite(fd, piece, at), len(piece))
    copy[at:at + len(piece)] = piece


def read_all() -> None:
    compare('the whole file', os.pread(fd, 2 * SIZE, 0), copy)


def cut() -> None:
    del copy[-5000:]
    os.ftruncate(fd, len(copy))


def open_again(flags: int = os.O_RDWR) -> None:
    os.close(fd)
    compare('its descriptor', os.open(path, flags), fd)


def write_between_reads() -> None:
    """The host only reads it, and home makes the write under the lock."""
    for _ in range(3):
        open_again(os.O_RDONLY)
        read_all()
        open_again()
        fcntl.flock(fd, fcntl.LOCK_EX)
        write()
    open_again()


path, chance = sys.argv[1], random.Random(1)
copy = bytearray(chance.randbytes(SIZE))
fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_TRUNC, 0o600)
os.write(fd, copy)
print('ready', flush=True)
wait_for('go')
for number in range(int(sys.argv[2])):
    for _ in range(STEPS):
        chance.choice((read, write))()
    compare('the size', os.stat(path).st_size, len(copy))
    read_all()
    (write, cut, open_again, write_between_reads)[number % 4]()
print(zlib.crc32(copy), flush=True)
wait_for('end')
