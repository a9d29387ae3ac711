#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Files on FUSE and overlayfs, which behave otherwise than those on a disk.

  mounts.py [CASE...]
"""
import collections
import ctypes
import errno
import os
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import impatient_fs
import promises
from asked import ANSWERS, Asked
from yard import Yard

PROGRAM = '''
import ctypes, mmap, os, sys
c = ctypes.CDLL(None, use_errno=True)
def mapped(name, flags, prot):
    with open(name, 'rb') as f: globals()['m'] = mmap.mmap(f.fileno(), 0, flags, prot)
def use(name, flags, call, times):
    fd = os.open(name, flags)
    for _ in range(times): call(fd)
    os.close(fd)
'''
WORK = '''[(use("front/f", os.O_WRONLY, lambda fd: os.write(fd, b"x"), n), use("front/f", os.O_RDONLY, lambda fd: os.read(fd, 100), n))
           for n in (1, 3, 9, 21, 300)]'''.replace('\n', '')


def program(y: Yard) -> Asked:
    return Asked(y, [sys.executable, '-IS', '-c', PROGRAM + ANSWERS], 'home')


def fill(path: str) -> None:
    with open(path, 'wb') as f:
        f.write(b'a' * (1 << 20))
    os.chmod(path, 0o666)


def serve(g: Asked) -> subprocess.Popen:
    """Mounts `behind` at `front`. The server lists its requests in `requests`."""
    for name in 'behind', 'front':
        os.mkdir(f'{g.dir}/{name}')
    fill(f'{g.dir}/behind/f')
    with open(f'{g.dir}/requests', 'a') as log:
        server = g.enter_context(subprocess.Popen(['bindfs', '-d', 'behind', 'front'], cwd=g.dir, stdout=log, stderr=log))
    g.callback(server.kill)
    promises.wait_until('it is mounted', lambda: os.path.exists(f'{g.dir}/front/f'), 30, g.y.pump)
    g.callback(subprocess.run, ['umount', '-l', f'{g.dir}/front'], check=True)
    return server


def untouched(y: Yard) -> None:
    """The shepherd takes no descriptor of its own, as its close() would take the guest's write error.
    bindfs hears of no flush, but the shepherd asks statfs of each descriptor that it takes, and of the first directory."""
    def requests() -> collections.Counter:
        os.truncate(f'{g.dir}/requests', 0)
        g(WORK)
        with open(f'{g.dir}/requests') as f:
            return collections.Counter(re.findall(r'opcode: (OPEN|STATFS) ', f.read()))
    with program(y) as g:
        serve(g)
        at_home = requests()
        g.move('h1')
        away = requests()
        assert away['OPEN'] == at_home['OPEN'] == 10 and away['STATFS'] <= 1, (away, at_home)
        assert g.has_stayed()


def replaced_behind(y: Yard) -> None:
    """The mapped file gets the number of the new one."""
    with program(y) as g:
        serve(g)
        g('os.chmod("front/f", 0o444), mapped("front/f", mmap.MAP_PRIVATE, mmap.PROT_READ)')  # else it would stay home
        g.move('h1')
        fill(f'{g.dir}/behind/new')
        os.rename(f'{g.dir}/behind/new', f'{g.dir}/behind/f')
        number = os.stat(f'{g.dir}/behind/f').st_ino
        promises.wait_until('the kernel knows', lambda: os.stat(f'{g.dir}/front/f').st_ino == number, 30, y.pump)
        g.move('home')
        assert g('m[:3]') == b'aaa'


def server_dies(y: Yard) -> None:
    """A page that the guest has written cannot be put into a file that cannot be read. So the guest stays, and keeps it."""
    with program(y) as g:
        server = serve(g)
        g('os.chmod("front/f", 0o444), mapped("front/f", mmap.MAP_PRIVATE, 3), m.write(b"own")')
        g.move('h1')
        promises.wait_until('the page has come', lambda: g('m[:3]') == b'own', 30, y.pump)
        with open(f'{g.dir}/front/f') as f:
            def is_dropped() -> bool:
                os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
                with open(f'/proc/{g.p.pid}/smaps') as smaps:
                    return re.search(r'front/f\n(.*\n)*?Rss: +(\d+)', smaps.read())[2] == '0'
            promises.wait_until('home has dropped its copy', is_dropped, 30, y.pump)
            is_dropped()
        server.kill()
        server.wait()
        r, _, _, _, why = y.move(g.p.pid, 'home')
        assert r != 0 and 'cannot be read' in why, (r, why)
        assert g('m[:3]') == b'own'


def interrupted_close(y: Yard) -> None:
    """It is not made again, as the number may be another file's by then."""
    with program(y) as g, impatient_fs.mounted(f'{g.dir}/front') as server:
        g.move('h1')
        fd = g('os.open("front/f", os.O_RDONLY)')
        server.holds = impatient_fs.FLUSH
        g.begin(f'c.close({fd}), ctypes.get_errno()')
        promises.wait_until('it waits', lambda: server.held, 30, y.pump)
        g.move('home')
        got = g.end()
        assert got == (-1, errno.EINTR), got


def young_open(y: Yard) -> None:
    """The child gets its helpers while it waits for the server, and notices nothing of that."""
    with program(y) as g, impatient_fs.mounted(f'{g.dir}/front') as server:
        g.move('h1')
        server.holds = impatient_fs.OPEN
        assert g('os.waitpid(os.fork() or os._exit(c.open(b"front/f", 0) < 0), 0)[1]') == 0, 'its open fails'
        assert server.interrupted


def overlay_writer(y: Yard) -> None:
    """Overlayfs gives a lease beside a writer that has only its mapping left. In a container, that is often root."""
    libc = ctypes.CDLL(None)
    libc.mmap.restype = ctypes.c_void_p
    with program(y) as g:
        for name in 'lower', 'upper', 'work', 'both':
            os.mkdir(f'{g.dir}/{name}')
        subprocess.run('mount -t overlay overlay -o lowerdir=lower,upperdir=upper,workdir=work both'.split(), cwd=g.dir, check=True)
        g.callback(subprocess.run, ['umount', '-l', f'{g.dir}/both'], check=True)
        fill(f'{g.dir}/both/f')
        os.chmod(f'{g.dir}/both/f', 0o644)
        with open(f'{g.dir}/both/f', 'r+b') as f:
            written = ctypes.c_void_p(libc.mmap(None, 4096, 3, 1, f.fileno(), 0))
        g.callback(libc.munmap, written, 4096)
        g.move('h1')
        assert g('mapped("both/f", mmap.MAP_SHARED, 1) or m[:3]') == b'aaa'
        ctypes.memmove(written, b'new', 3)
        assert g('m[:3]') == b'new'
        g.move('h1')
        ctypes.memmove(written, b'end', 3)
        assert g('m[:3]') == b'end'


CASES = {c.__name__.replace('_', '-'): c for c in (untouched, replaced_behind, server_dies, interrupted_close, young_open, overlay_writer)}


def run(argv: list[str]) -> None:
    if not shutil.which('bindfs') or not os.path.exists('/dev/fuse'):
        print('needs bindfs and /dev/fuse; skipped')
        sys.exit(77)
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
