# SPDX-License-Identifier: GPL-2.0-or-later
"""Record locks, open files without a name and symbolic links in a directory; prints what must be the same in every one."""
import fcntl
import os
import struct
import sys
import threading


def free(name, start):
    """May another process lock this byte?"""
    pid = os.fork()
    if not pid:
        try:
            fcntl.lockf(os.open(name, os.O_RDWR), fcntl.LOCK_EX | fcntl.LOCK_NB, 1, start)
        except OSError:
            os._exit(1)
        os._exit(0)
    return os.waitpid(pid, 0)[1] == 0


os.chdir(sys.argv[1])
writer = os.open('locked', os.O_RDWR | os.O_CREAT, 0o644)
reader = os.open('locked', os.O_RDONLY)
fcntl.lockf(reader, fcntl.LOCK_SH, 5, 0)
fcntl.lockf(reader, fcntl.LOCK_SH, 0, 20)
fcntl.lockf(writer, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, 0)
print('its own locks are not in its way, and stay:', [free('locked', at) for at in (0, 4, 5, 19, 20, 1 << 40)])
os.close(reader)
print('each close ends them:', free('locked', 4))

fcntl.fcntl(writer, fcntl.F_OFD_SETLK, struct.pack('hhqqi4x', fcntl.F_WRLCK, 0, 0, 0, 0))
print('the lock of an open file:', free('locked', 0))
os.close(writer)
fcntl.lockf(os.open('locked', os.O_RDWR), fcntl.LOCK_EX)
print('ends with it')

fd = os.open('read-only', os.O_RDWR | os.O_CREAT, 0o444)
fcntl.lockf(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
os.write(fd, b'text')
os.unlink('read-only')
with open(f'/dev/fd/{fd}') as f:
    print('a file without a name:', f.read())

for target in 'a', 'longer', 'b':
    os.symlink(target, 'link')
    print(os.readlink('link'))
    os.unlink('link')
os.utime('locked', (0, 1 << 34))
print('a time far ahead stays ahead:', os.stat('locked').st_mtime > 1 << 32)


def look_on():
    while fd:
        os.listdir()


fd = os.open('grows', os.O_WRONLY | os.O_CREAT)
looker = threading.Thread(target=look_on)
looker.start()
print('a writer sees its own size while another lists:', all(os.write(fd, b'x') and os.fstat(fd).st_size == n for n in range(1, 300)))
fd = 0
looker.join()
