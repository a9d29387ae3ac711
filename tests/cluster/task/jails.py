#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A process in a chroot or in a user namespace sees on a host what it sees at home, and is about as fast as others there.

  jails.py [CASE...]
"""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

GUEST = '''
import _multiprocessing, ctypes, mmap, os, sys
libc = ctypes.CDLL(None)
def put(name, content, flags=os.O_CREAT):
    os.write(fd := os.open(name, os.O_WRONLY | os.O_TRUNC | flags, 0o644), content), os.close(fd)
def owner(st):
    return st.st_uid, st.st_gid
def owners_after_use(name, flags):
    fd = os.open(name, os.O_RDWR | flags)
    return {owner(os.fstat(fd)) for _ in range(5) if all(os.pwrite(fd, b'x', i) and os.pread(fd, 1, i) for i in range(100))}, os.close(fd)
def owner_by_statx(name):
    fd, x = os.open(name, os.O_RDONLY), (ctypes.c_uint32 * 64)()
    return libc.statx(fd, b'', 0x1000, 0x7ff, x), x[5], x[6], os.close(fd)
def ids_in(name):
    with open(name) as f: return [line for line in f if line.startswith(('Uid', 'Gid', 'Groups'))]
def by_memory():
    cell, fd = ctypes.c_char(b'a'), os.open('/proc/self/mem', os.O_RDWR)
    return os.pwrite(fd, b'b', ctypes.addressof(cell)), cell.value, os.close(fd)
def is_listed():
    with mmap.mmap(-1, 4096, mmap.MAP_PRIVATE, 7) as m, open('/proc/self/maps') as f:
        return '%x-' % ctypes.addressof(ctypes.c_char.from_buffer(m)) in f.read()
def peek(pid, at):
    word, vector, one = ctypes.c_uint64(), ctypes.c_uint64 * 2, ctypes.c_uint64(1)
    return libc.process_vm_readv(pid, vector(ctypes.addressof(word), 8), one, vector(at, 8), one, None), word.value
def mapped(name):
    with open(name) as f: return mmap.mmap(f.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)
''' + asked.ANSWERS
CLONE_NEWUSER = 0x10000000
OUTSIDE = 4000
OF_INIT = os.open('/bin/bash', os.O_RDONLY)  # opened before the pid namespace of this test is made


def guest(y: Yard) -> asked.Asked:
    return asked.Asked(y, ['/usr/bin/python3', '-IS', '-c', GUEST], 'home')


def with_other_ids(y: Yard) -> asked.Asked:
    """To it, root is user 7 and group 8. A third of the files in `d` belong to each of root, user 1 and an id that is not mapped."""
    g = guest(y)
    assert g(f'libc.unshare({CLONE_NEWUSER})') == 0
    for kind, root in ('uid', 7), ('gid', 8):
        with open(f'/proc/{g.p.pid}/{kind}_map', 'w') as f:
            f.write(f'{root} 0 1\n0 {OUTSIDE} 5\n')
    os.mkdir(f'{g.dir}/d')
    for i in range(300):
        with open(f'{g.dir}/d/{i}', 'w') as f:
            f.write('text')
            os.fchown(f.fileno(), *[(0, OUTSIDE + 1, OUTSIDE + 5)[i % 3]] * 2)
    return g


def owners(y: Yard) -> None:
    """Of lent, direct and temporary files, of cached names, and in the status of itself."""
    asks = ('[(owner(os.fstat(fd := os.open(f"d/{i}", 0))), os.close(fd)) for i in range(30)]', '[owner_by_statx(f"d/{i}") for i in range(30)]',
            '[owner(os.lstat(f"d/{name}")) for name in sorted(os.listdir("d") * 3)]', 'ids_in("/proc/self/status")',
            'owners_after_use("d/0", 0)', 'owners_after_use("d", os.O_TMPFILE)')
    with with_other_ids(y) as g:
        at_home = [g(ask) for ask in asks]
        assert at_home[0][:3] == [((7, 8), None), ((1, 1), None), ((65534, 65534), None)], at_home[0]
        g.move('h1')
        for ask, want in zip(asks, at_home):
            assert g(ask) == want, f'{ask}: {g(ask)!r:.200} instead of {want!r:.200}'
        assert g.has_stayed()


def few_trips(y: Yard) -> None:
    with with_other_ids(y) as g:
        def are_few() -> bool:
            before = g.made_at_home()
            g('[os.lstat("d/0") for _ in range(300)] and 0')
            return (g.made_at_home() - before)['newfstatat'] < 100
        g.move('h1')
        promises.wait_until('few trips', are_few, 20, y.pump)


def read_by_its_maker(y: Yard) -> None:
    """The maker of a user namespace may read the memory of another user there, who must come home for that."""
    with asked.Asked(y, ['/usr/bin/python3', '-IS', '-c', GUEST], 'home', user=4321) as maker, \
            asked.Asked(y, ['/usr/bin/python3', '-IS', '-c', GUEST], 'home', user=4321) as other:
        assert other(f'libc.unshare({CLONE_NEWUSER})') == 0
        for kind in 'uid', 'gid':
            with open(f'/proc/{other.p.pid}/{kind}_map', 'w') as f:
                f.write(f'1 {OUTSIDE} 1\n')
        other('os.setresgid(1, 1, 1), os.setresuid(1, 1, 1), libc.prctl(4, 1)')  # PR_SET_DUMPABLE
        maker.move('h1'), other.move('h2')
        at = other('globals().update(word=ctypes.c_uint64(7)) or ctypes.addressof(word)')
        assert maker(f'peek({other.p.pid}, {at})') == (8, 7)


def in_chroot(y: Yard) -> asked.Asked:
    g = guest(y)
    for name, kind in ('/proc', 'proc'), ('/dev', 'tmpfs'):
        os.mkdir(g.dir + name)
        subprocess.run(['mount', '-t', kind, kind, g.dir + name], check=True)
        g.callback(subprocess.run, ['umount', '-l', g.dir + name], check=True)
    g('os.chroot("."), os.mkdir("/dev/shm")')
    return g


def own_files(y: Yard) -> None:
    """/proc/self is not the deputy's."""
    with in_chroot(y) as g:
        g.move('h1')
        assert g('is_listed()') and g.has_stayed()
        assert g('by_memory()') == (1, b'b', None)


def devices(y: Yard) -> None:
    """It moves with a named semaphore, and stays with /dev/fuse."""
    with in_chroot(y) as g:
        g(f'globals().update(lock=_multiprocessing.SemLock(1, 1, 1, "/jail{g.p.pid}", True))')
        g.move('h1')
        assert g('lock.acquire(False), lock.acquire(False)') == (True, False) and g.has_stayed()
        g.move('home')
        if not os.path.exists('/dev/fuse'):
            return print('skipped: there is no /dev/fuse')
        g(f'os.mknod("/dev/fuse", 0o20600, {os.stat("/dev/fuse").st_rdev}), os.open("/dev/fuse", os.O_RDWR)')
        assert '/dev/fuse' in y.move(g.p.pid, 'h1')[4]


def truncated(y: Yard) -> None:
    """It empties a file that it has mapped, by names that lead elsewhere outside of the chroot."""
    with in_chroot(y) as g:
        g('os.mkdir("/real"), os.symlink("/real", "/link")')
        for name in '/link/f', 'link/f', '/../real/f':
            g('put("/real/f", b"a" * 8192), globals().update(m=mapped("/real/f"))')
            g.move('h1')
            got = g(f'm[0:1], put({name!r}, b"b" * 8192, 0), m[0:1], m.close()')
            assert got == (b'a', None, b'b', None), f'{name}: {got}'


def shared_with_init(y: Yard) -> None:
    """The first process of a container may be a script, with the same input and output as its commands."""
    os.close(OF_INIT)
    with asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'home') as g:
        fd = g(f'libc.syscall(438, os.pidfd_open(1), {OF_INIT}, 0)')  # pidfd_getfd()
        g.move('h1')
        assert g(f'sum(len(os.read({fd}, 8)) for _ in range(1000))') == 8000
        with open(f'/proc/1/fdinfo/{OF_INIT}') as f:
            assert f.readline().split() == ['pos:', '8000']


CASES = {c.__name__.replace('_', '-'): c for c in (owners, few_trips, read_by_its_maker, own_files, devices, truncated, shared_with_init)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    y.send('direct yes')
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
