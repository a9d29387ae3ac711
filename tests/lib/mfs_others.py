# SPDX-License-Identifier: GPL-2.0-or-later
"""Files that others change too; prints what must be the same through /mfs as directly.

  mfs_others.py FAR NEAR    one directory, as this program uses it and as the others do
"""
import contextlib
import fcntl
import os
import pathlib
import struct
import subprocess
import sys
import time

os.chdir(sys.argv[1])
near = pathlib.Path(sys.argv[2])
RECORDS, WRITERS = 150, 4


def let_pass(seconds):
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        os.sched_yield()


def appends():
    fd = os.open('appended', os.O_WRONLY | os.O_CREAT)
    fcntl.fcntl(fd, fcntl.F_SETFL, os.O_APPEND)
    os.write(fd, b'first ')
    os.fsync(fd)
    with open(near / 'appended', 'a') as f:
        f.write('other ')
    os.write(fd, b'last')
    fcntl.fcntl(fd, fcntl.F_SETFL, 0)
    os.pwrite(fd, b'F', 0)
    os.close(fd)
    return (near / 'appended').read_text()


def replaced_directory():
    os.mkdir('out')
    out = os.open('out', os.O_PATH)
    (near / 'out').rename(near / 'old')
    (near / 'out').mkdir()
    (near / 'out/new').touch()
    let_pass(0.6)  # so long a name may have come by the path: docs/files.md
    for step in (lambda: os.unlink('new', dir_fd=out), lambda: os.mkdir('made', dir_fd=out),
                 lambda: os.open('created', os.O_CREAT, dir_fd=out), lambda: os.rename('appended', 'moved', dst_dir_fd=out)):
        with contextlib.suppress(OSError):
            step()
    os.mkdir('out/by-path')
    names = sorted(os.listdir(near / 'out'))
    (near / 'out').rename(near / 'older')
    (near / 'out').mkdir()
    subprocess.run(['touch', 'entered'], cwd='out')
    names += os.listdir(near / 'out')
    (near / 'out').rename(near / 'oldest')
    (near / 'out').mkdir()
    subprocess.run(['cp', '/etc/passwd', 'out/'])
    return names + os.listdir(near / 'out')


def removed_lock():
    """Who gets a lock checks whether its file is still the one of that name."""
    waiters = [os.open('lock', os.O_RDWR | os.O_CREAT) for _ in range(3)]
    (near / 'lock').unlink()
    found = []
    for fd in waiters:
        fcntl.flock(fd, fcntl.LOCK_EX)
        found.append((os.fstat(fd).st_nlink, os.path.exists('lock')))
        os.close(fd)
    return found


def rotate(name):
    fd = os.open(name, os.O_RDWR | os.O_CREAT)
    (near / name).rename(near / f'{name}.1')
    (near / name).write_text('new')
    return fd


def reopened_after_rotation():
    """As by >/dev/stderr."""
    fd = rotate('reopened')
    with open(f'/dev/fd/{fd}', 'w') as f:
        f.write('message')
    return (near / 'reopened').read_text(), (near / 'reopened.1').read_text()


def linked_after_rotation():
    """It may fail."""
    fd = rotate('linked')
    subprocess.run(['ln', '-L', f'/dev/fd/{fd}', 'link'], pass_fds=[fd], stderr=subprocess.DEVNULL)
    return (near / 'linked').stat().st_nlink


def watched_for_rotation():
    fd = rotate('watched')
    let_pass(0.05)  # what stat() has said is out of date
    return os.fstat(fd).st_ino == os.stat('watched').st_ino


def read_beside_another():
    """A descriptor that has seen one change sees the next, although somebody else has read the file in between."""
    (near / 'watched-by-two').write_text('1')
    fd, seen = os.open('watched-by-two', os.O_RDONLY), ''
    for text in '2345':
        (near / 'watched-by-two').write_text(text)
        fcntl.flock(fd, fcntl.LOCK_SH)
        seen += os.pread(fd, 1, 0).decode()
        pathlib.Path('watched-by-two').read_text()
    return seen


def listed_late():
    os.mkdir('listed')
    fd = os.open('listed', os.O_RDONLY)
    os.mkdir('listed/late')
    return os.listdir(fd)


def modes():
    os.umask(0o027)
    os.mkdir('plain')
    os.mkdir('shared')
    with contextlib.suppress(OSError):  # owner, group and others: acl(5)
        os.setxattr(near / 'shared', 'system.posix_acl_default', struct.pack('<I' + 'HHi' * 3, 2, 1, 7, -1, 4, 7, -1, 32, 5, -1))
    for place in 'plain', 'shared':
        os.mkdir(f'{place}/d')
        os.mkfifo(f'{place}/p')
        open(f'{place}/f', 'w').close()
    return [oct((near / place / name).stat().st_mode) for place in ('plain', 'shared') for name in 'dpf']


def late_error():
    """No file of ext4 is so long."""
    fd = os.open('huge', os.O_WRONLY | os.O_CREAT)
    try:
        os.pwrite(fd, b'x', 1 << 50)
        subprocess.run('true')
        os.fsync(fd)
    except OSError as e:
        return e.strerror
    finally:
        os.unlink('huge')


def add_records(path):
    fd = os.open(path, os.O_RDWR)
    for _ in range(RECORDS):
        while True:
            with contextlib.suppress(BlockingIOError):
                fcntl.lockf(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
        os.lseek(fd, 0, os.SEEK_END)
        os.write(fd, b'.')
        fcntl.lockf(fd, fcntl.LOCK_UN)
    os._exit(0)


def size_under_lock():
    (near / 'records').touch()
    for pid in [os.fork() or add_records(path) for path in ['records'] * WRITERS + [near / 'records']]:
        os.waitpid(pid, 0)
    return (near / 'records').stat().st_size


for case in (appends, replaced_directory, removed_lock, linked_after_rotation, watched_for_rotation, reopened_after_rotation, listed_late,
             read_beside_another, modes, late_error, size_under_lock):
    print(case.__name__, case())
