#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The file systems whose files home lends, each made anew: a full disk and a quota end a guest's writes as they do at home, and files
of two Btrfs subvolumes that have one inode number are not taken for one file. A host reads its own system files where they equal home's.

All is mounted in a namespace of the test's own. Its /usr is on Btrfs, with the machine's directories in it.

  disks.py [CASE...]
"""
import contextlib
import ctypes
import errno
import fcntl
import functools
import os
import random
import select
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import time
import zlib
from collections.abc import Callable, Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import promises  # noqa: E402
import standstill  # noqa: E402
from yard import Yard  # noqa: E402

MIB, PAGE = 1 << 20, 4096
CLONE_NEWNS = 0x20000
EXT4_IOC_SHUTDOWN, FS_IOC_ADD_ENCRYPTION_KEY, FS_IOC_SET_ENCRYPTION_POLICY = 0x8004587d, 0xc0506617, 0x800c6613
SIZE = 400 * MIB  # home lets a host answer writes while 256 MiB are free
MAKE = {'ext4': ['mkfs.ext4', '-q', '-m0'], 'xfs': ['mkfs.xfs', '-q'], 'btrfs': ['mkfs.btrfs', '-q', '-msingle'], 'tmpfs': None}
TEXTS = [random.Random(seed).randbytes(900000) for seed in (1, 2)]
SYSTEM_FILES = {'text': TEXTS[0], 'other': TEXTS[1], 'at-home': TEXTS[0], 'on-host': TEXTS[0], 'code': TEXTS[0], 'for-both': TEXTS[0]}
SUM_OF_CODE = f'zlib.crc32(ctypes.string_at(code, {len(TEXTS[0])}))'
# Version, and then tag, permissions and id for the owner, a user, the group, the mask and others: linux/posix_acl_xattr.h
USER_77_WRITES = struct.pack('<I' + 5 * 'HHi', 2, 1, 6, -1, 2, 6, 77, 4, 4, -1, 16, 6, -1, 32, 4, -1)
GUEST = '''
import ctypes, os, resource, sys, zlib
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
c = ctypes.CDLL(None, use_errno=True)
c.mmap.restype = ctypes.c_void_p
def mapped(name, pages, how='private'):
    fd = os.open(name, os.O_RDWR if how == 'written' else os.O_RDONLY)
    at = c.mmap(None, pages * 4096, 3 if how == 'written' else 1, 2 if how == 'private' else 1, fd, 0)
    os.close(fd)
    return at
def look(at, page=0): return ctypes.string_at(at + page * 4096, 4)
def sum_of(fd, most): return zlib.crc32(b''.join(os.read(fd, 1000) for _ in range(most // 1000)))
def fill(fd, size, most):
    """(bytes that were taken, errno)"""
    done = 0
    try:
        while done < most: done += os.write(fd, b'x' * size)
    except OSError as e: return done, e.errno
    return done, 0
def scatter(fd, size, step):
    """(the end of the last write that was taken, errno)"""
    end = 0
    try:
        for at in range(0, 1 << 32, step): end = at + os.pwrite(fd, b'x' * size, at)
    except OSError as e: return end, e.errno
''' + asked.ANSWERS


def guest(y, host='h1'):
    return asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], host)


def tool(*argv):
    done = subprocess.run(argv, capture_output=True, text=True, timeout=120)
    assert not done.returncode, f'{argv}: {done.stderr}'


def put(name, content):
    with open(name, 'wb') as f:
        f.write(content)


def why_not(kind):
    with open('/proc/filesystems') as f:
        if kind not in f.read().split() and not os.path.exists(f'/lib/modules/{os.uname().release}/kernel/fs/{kind}'):
            return f'this kernel has no {kind}'
    return MAKE[kind] and not shutil.which(MAKE[kind][0]) and f'{MAKE[kind][0]} is not installed'


@contextlib.contextmanager
def disk(kind, size=SIZE, options=()):
    with tempfile.TemporaryDirectory() as place:
        if MAKE[kind]:
            with tempfile.NamedTemporaryFile() as image:
                image.truncate(size)
                tool(*MAKE[kind], *options, image.name)
                tool('mount', '-o', 'loop', image.name, place)
        else:
            tool('mount', '-t', kind, '-o', f'size={size}', kind, place)
        try:
            yield place
        finally:
            tool('umount', '-l', place)


def namesakes(place, name, *contents):
    """Files of that name and of one inode number: one in the place, and the others in snapshots of it."""
    names = [f'{place}/{name}']
    put(names[0], contents[0])
    for i, content in enumerate(contents[1:]):
        tool('btrfs', 'subvolume', 'snapshot', place, f'{place}/{name}-{i}')
        names.append(f'{place}/{name}-{i}/{name}')
        put(names[-1], content)
    assert len({os.stat(n).st_ino for n in names}) == 1
    return names


def assert_all_there(g, fd, taken):
    size, _ = g(f'os.fstat({fd}).st_size, os.close({fd})')
    assert size == taken, f'writes took {taken} bytes, and the file has {size}'


def hole_on_full_disk(y):
    """At home the store raises SIGBUS. Nobody may hear that it has succeeded."""
    with disk('ext4', 16 * MIB) as place, guest(y, 'home') as g:
        put(f'{place}/f', b'')
        os.truncate(f'{place}/f', 4 * PAGE)
        at = g(f'mapped("{place}/f", 4, "written")')
        g.move('h1')
        with open(f'{place}/ballast', 'wb') as f, contextlib.suppress(OSError):
            for end in range(0, 16 * MIB, PAGE):
                os.posix_fallocate(f.fileno(), end, PAGE)
        g.begin(f'ctypes.memset({at}, 1, {4 * PAGE}) and "stored"')
        code, said = g.p.finish(y.pump)
        assert code in (-signal.SIGKILL, -signal.SIGBUS) and b'stored' not in said, (code, said)


def fills_up(kind, y):
    """The host answers writes. Then somebody else takes most of the room: no write that succeeds is lost."""
    with disk(kind) as place, guest(y) as g:
        fd = g(f'os.open("{place}/f", os.O_WRONLY | os.O_CREAT)')
        assert g(f'fill({fd}, 100, 100000)') == (100000, 0)
        assert g.made_at_home()['write'] < 100, 'its writes were not answered ahead'
        room = os.statvfs(place)
        with open(f'{place}/ballast', 'wb') as f:
            os.posix_fallocate(f.fileno(), 0, room.f_bavail * room.f_bsize - 48 * MIB)
        taken, error = g(f'fill({fd}, 100000, {SIZE})')
        assert error == errno.ENOSPC and taken > 16 * MIB, (taken, error)
        assert_all_there(g, fd, 100000 + taken)


def take_all(fd: int) -> None:
    """Fills the disk to its last block."""
    for size in 16 * MIB, MIB, PAGE:
        with contextlib.suppress(OSError):
            while True:
                os.posix_fallocate(fd, os.fstat(fd).st_size, size)


def fills_at_once(kind: str, y: Yard) -> None:
    """Somebody takes all the room before home hears of it. What the host answers meanwhile still arrives, however it is placed."""
    for first, then in (100, 'fill({}, 3000, 1 << 30)'), (100000, 'fill({}, 3000, 1 << 30)'), (100000, 'scatter({}, 10, 20000)'):
        with disk(kind) as place, guest(y) as g, open(f'{place}/ballast', 'wb') as f:
            fd = g(f'os.open("{place}/f", os.O_WRONLY | os.O_CREAT)')
            assert g(f'fill({fd}, 20, {first}), os.ftruncate({fd}, 0), os.lseek({fd}, 0, 0)')[0] == (first, 0)
            with standstill.stopped(y, y.helpers(g.p.pid)[0]):
                take_all(f.fileno())
                g.begin(then.format(fd))
            end, error = g.end()
            assert error == errno.ENOSPC, (end, error)
            size = g(f'os.fstat({fd}).st_size, os.close({fd})')[0]
            assert end <= size < end + 3000, f'writes took {end} bytes, and the file has {size}'


def small_files_only(y: Yard) -> None:
    """Without extents a file ends at 16 GiB, and a seek beyond that fails at once."""
    with disk('ext4', options=('-b1024', '-O^extent,^64bit')) as place, guest(y) as g:
        fd = g(f'os.open("{place}/f", os.O_RDWR | os.O_CREAT)')
        assert g(f'fill({fd}, 100, 1000), c.lseek({fd}, ctypes.c_long(1 << 38), 0), ctypes.get_errno()') == ((1000, 0), -1, errno.EINVAL)


def fills_by_itself(kind: str, options: str, size: int, step: int, y: Yard) -> None:
    """The guest alone fills the disk, by writes of that size, one for each step. Btrfs counts unflushed data as free."""
    with disk(kind, options=options.split()) as place, guest(y) as g:
        fd = g(f'os.open("{place}/f", os.O_WRONLY | os.O_CREAT)')
        end, error = g(f'scatter({fd}, {size}, {step})')
        assert error == errno.ENOSPC
        assert_all_there(g, fd, end)
        exact = g.made_at_home()['pwrite64'] * step
        assert 64 * MIB < exact < end * 0.95, f'the writes of the last {exact} bytes of {end} went home'


@contextlib.contextmanager
def temporary_on_host(y: Yard, place: str):
    """(guest, descriptor, does the file live on the host?)"""
    y.send('direct yes')
    with guest(y) as g:
        g.callback(y.send, 'direct no')
        fd = g(f'os.open("{place}", os.O_RDWR | os.O_TMPFILE)')
        assert g(f'fill({fd}, {PAGE}, {MIB})') == (MIB, 0)
        yield g, fd, os.stat(f'/proc/{g.p.pid}/fd/{fd}').st_size < MIB


def shuts_down(y: Yard) -> None:
    """A temporary file comes back to a file system that has shut down. It fails as at home, and shows no zeros."""
    for how in 'move', 'call':
        with disk('ext4', 4 * SIZE) as place, temporary_on_host(y, place) as (g, fd, there):
            assert there
            root = os.open(place, os.O_RDONLY)
            fcntl.ioctl(root, EXT4_IOC_SHUTDOWN, struct.pack('I', 2))
            os.close(root)
            if how == 'move':
                g.move('home')
            assert g(f'c.ftruncate({fd}, {MIB}), ctypes.get_errno()') == (-1, errno.EIO)
            assert g(f'c.pread({fd}, ctypes.create_string_buffer(9), 9, 0), ctypes.get_errno()') == (-1, errno.EIO)


@contextlib.contextmanager
def host_disk(kind: str) -> Iterator[None]:
    """Where hosts keep temporary files."""
    with disk(kind, 2 * SIZE + 100 * MIB) as place:
        tool('mount', '--bind', place, '/var/tmp')
        try:
            yield
        finally:
            tool('umount', '-l', '/var/tmp')


def host_fills_up(y: Yard) -> None:
    """The host's disk gives out in the midst of a write to a temporary file. Home has room, so the write takes all."""
    for write in 'os.write({}, big)', f'os.pwrite({{}}, big, {MIB})', 'os.writev({}, [memoryview(big)[:5], memoryview(big)[5:]])':
        with host_disk('ext4'), disk('ext4', 4 * SIZE) as place, temporary_on_host(y, place) as (g, fd, there):
            assert there
            g(f'globals().update(big=b"12"), {write.format(fd)}, os.lseek({fd}, {MIB}, 0)')  # the first call from a place is asked for
            g(f'globals().update(big=b"0123456789" * {30 * MIB})')
            room = os.statvfs('/var/tmp')
            with open('/var/tmp/ballast', 'wb') as f:
                os.posix_fallocate(f.fileno(), 0, room.f_bavail * room.f_bsize - 270 * MIB)
            assert g(write.format(fd)) == 300 * MIB
            assert g(f'os.pread({fd}, 1 << 30, {MIB}) == big, os.lseek({fd}, 0, 1)') == (True, MIB if 'pwrite' in write else 301 * MIB)


def host_shuts_down(y: Yard) -> None:
    """The owner learns that the host's disk has failed under a temporary file."""
    with host_disk('xfs'), disk('ext4', 4 * SIZE) as place, temporary_on_host(y, place) as (g, _, there):
        assert there
        tool('xfs_io', '-x', '-c', 'shutdown', '/var/tmp')
        told = promises.wait_until('its loss', lambda: promises.lost(y, [g.p.pid]), 30, y.pump)
        assert 'temporary file in /var/tmp there has failed' in told[0], told


def host_loses_pages(y: Yard) -> None:
    """The host's disk is thinly provisioned, and drops what is written back. The guest does not get to read that."""
    with disk('tmpfs') as pool, open(f'{pool}/image', 'wb') as image, disk('ext4', 4 * SIZE) as place:
        image.truncate(4 * SIZE)
        tool(*MAKE['xfs'], image.name)
        tool('mount', '-o', 'loop', image.name, '/var/tmp')
        with contextlib.ExitStack() as stack:
            stack.callback(tool, 'umount', '-l', '/var/tmp')
            g, fd, there = stack.enter_context(temporary_on_host(y, place))
            room = os.statvfs(pool)
            with open(f'{pool}/ballast', 'wb') as f:
                os.posix_fallocate(f.fileno(), 0, room.f_bavail * room.f_bsize - 8 * MIB)
            assert there and g(f'fill({fd}, {MIB}, {32 * MIB})') == (32 * MIB, 0)
            subprocess.run(['sync', '-f', '/var/tmp'], capture_output=True, timeout=60)
            told = promises.wait_until('its loss', lambda: promises.lost(y, [g.p.pid]), 30, y.pump)
            assert 'temporary file in /var/tmp there has failed' in told[0], told


def host_in_memory(y: Yard) -> None:
    """A host keeps no temporary file in a tmpfs."""
    with host_disk('tmpfs'), disk('ext4', 4 * SIZE) as place, temporary_on_host(y, place) as (_, _, there):
        assert not there


def encrypted(y: Yard) -> None:
    """A temporary file under fscrypt does not lie on the host's disk."""
    with disk('ext4', 4 * SIZE, ('-Oencrypt',)) as place:
        os.mkdir(f'{place}/secret')
        secret = os.open(f'{place}/secret', os.O_RDONLY)
        key = bytearray(struct.pack('<I36xI36x', 2, 64) + os.urandom(64))  # struct fscrypt_add_key_arg, linux/fscrypt.h
        try:
            fcntl.ioctl(secret, FS_IOC_ADD_ENCRYPTION_KEY, key)
            fcntl.ioctl(secret, FS_IOC_SET_ENCRYPTION_POLICY, bytes([2, 1, 4, 0, 0, 0, 0, 0]) + key[8:24])
        except OSError as e:
            print(f'encrypted is skipped: this kernel has no fscrypt: {e.strerror}')
            return
        finally:
            os.close(secret)
        for where, leaves in (place, True), (f'{place}/secret', False):
            with temporary_on_host(y, where) as (_, _, there):
                assert there == leaves, where


def on_dm_crypt(y: Yard) -> None:
    """Nor does one on a partition of a logical volume on dm-crypt. Only sysfs pretends that, as the kernel may lack the module."""
    with disk('ext4', 4 * SIZE) as place, contextlib.ExitStack() as stack:
        tool('mount', '-t', 'tmpfs', 'none', '/sys/dev/block')
        stack.callback(tool, 'umount', '/sys/dev/block')
        device, volume = os.stat(place).st_dev, '/sys/dev/block/volume'
        os.makedirs(f'{volume}/part/partition')
        os.makedirs(f'{volume}/slaves/below/dm')
        os.symlink('volume/part', f'/sys/dev/block/{os.major(device)}:{os.minor(device)}')
        for uuid, leaves in ('LVM-1', True), ('CRYPT-LUKS2-1', False):
            with open(f'{volume}/slaves/below/dm/uuid', 'w') as f:
                f.write(uuid)
            with temporary_on_host(y, place) as (_, _, there):
                assert there == leaves, uuid


def full_before_write(y: Yard) -> None:
    """Home lends a file at its open(), but not for long: the first write to a disk that has filled up meanwhile fails."""
    with disk('tmpfs') as place, guest(y) as g:
        fd = g(f'os.open("{place}/f", os.O_WRONLY | os.O_CREAT)')
        trial_ends = time.monotonic() + 0.025
        with open(f'{place}/ballast', 'wb') as f:
            take_all(f.fileno())
        promises.wait_until('the trial is over', lambda: time.monotonic() > trial_ends, 30, y.pump)
        assert g(f'fill({fd}, 100, 100)') == (0, errno.ENOSPC)


def far(kind, y):
    """A write beyond the largest size of a file fails, also among writes that the host answers."""
    with disk(kind) as place, guest(y) as g:
        fd = g(f'os.open("{place}/f", os.O_WRONLY | os.O_CREAT)')
        ask = f'[fill({fd}, 100, 1000) and c.pwrite({fd}, b"xx", 2, ctypes.c_long(at)) for at in (1 << 50, (1 << 63) - 1)]'
        got = g(ask)
        g.move('home')
        assert got == g(ask), got


@contextlib.contextmanager
def failed_ahead(y: Yard):
    """(guest, descriptor) with a late error. Unlike new files, one without extents ends at 16 GiB, and a seek beyond that is answered ahead."""
    with disk('ext4', options=('-b1024', '-O^64bit')) as place, guest(y) as g:
        put(f'{place}/f', b'')
        tool('chattr', '-e', f'{place}/f')
        fd = g(f'os.open("{place}/f", os.O_RDWR | os.O_CREAT)')
        assert g(f'fill({fd}, 100, 1000), os.lseek({fd}, 1 << 38, 0)') == ((1000, 0), 1 << 38)
        yield g, fd


def fills_while_idle(y: Yard) -> None:
    """The disk fills up while the guest does not write. Home takes the file back, and frees its reserve."""
    def is_lent() -> bool:
        with contextlib.suppress(FileNotFoundError):
            return any(os.readlink(link) == f'{place}/f' for link in os.scandir(f'/proc/{y.helpers(g.p.pid)[0]}/fd'))
        return True
    with disk('tmpfs') as place, guest(y) as g:
        fd = g(f'os.open("{place}/f", os.O_RDWR | os.O_CREAT)')
        assert g(f'fill({fd}, {PAGE}, {9 * PAGE})') == (9 * PAGE, 0) and is_lent()
        room = os.statvfs(place)
        with open(f'{place}/ballast', 'wb') as f:
            os.posix_fallocate(f.fileno(), 0, room.f_bavail * room.f_bsize)
        promises.wait_until('home has the file back', lambda: not is_lent(), 20, y.pump)
        taken, error = g(f'fill({fd}, {MIB}, {SIZE})')
        assert error == errno.ENOSPC
        assert_all_there(g, fd, 9 * PAGE + taken)


def late_error(y: Yard) -> None:
    """It is told once, and the write that tells it writes nothing."""
    for call in 'write({}, b"xx", 2)', 'pwrite({}, b"xx", 2, 1000)', 'fsync({})', 'close({})':
        with failed_ahead(y) as (g, fd):
            name = os.readlink(f'/proc/{g.p.pid}/fd/{fd}')
            g.lend(False)
            assert g(f'c.{call.format(fd)}, ctypes.get_errno()') == (-1, errno.EINVAL), call
            assert os.path.getsize(name) == 1000, call
            assert 'close' in call or g(f'os.write({fd}, b"xx")') == 2


def late_error_read_on(y: Yard) -> None:
    """The host does not get the file again before the error is told."""
    for direct in 'yes', 'no':
        with failed_ahead(y) as (g, fd):
            y.send(f'direct {direct}')
            g.callback(y.send, 'direct no')
            y.helpers(g.p.pid)
            g(f'len([os.pread({fd}, 1, 0) for _ in range(600)])')
            assert g(f'c.pwrite({fd}, b"xx", 2, 1000), ctypes.get_errno()') == (-1, errno.EINVAL), direct


def late_error_untold(y: Yard) -> None:
    """No call can report it any more: the terminal does, and another file of that number is written."""
    for how in 'os.dup2(os.open("g", os.O_WRONLY | os.O_CREAT), {0})', 'c.syscall(436, {0}, {0}, 0), os.open("g", os.O_WRONLY | os.O_CREAT)', 'os._exit(0)':
        with failed_ahead(y) as (g, fd), contextlib.ExitStack() as ends:
            master, slave = (ends.enter_context(open(end, 'rb', 0)) for end in os.openpty())
            g(f'os.dup2(os.open("{os.ttyname(slave.fileno())}", os.O_WRONLY | os.O_NOCTTY), 2)')
            g.begin(how.format(fd))
            said = b''
            while b'is lost: Invalid argument' not in said:
                assert select.select([master], [], [], 60)[0], f'{how}: the terminal shows only {said!r}'
                said += master.read(999)
            if 'exit' not in how:
                g.end()
                assert g(f'os.write({fd}, b"xx"), os.close({fd})') == (2, None)


def quota(flags, y):
    """The disk has room, but the subvolume has not. A file without a name must not escape that by living on the host."""
    y.send('direct ' + ('yes' if flags == os.O_TMPFILE else 'no'))
    with disk('btrfs', 8 * SIZE) as place, guest(y) as g:
        g.callback(y.send, 'direct no')
        tool('btrfs', 'quota', 'enable', place)
        tool('btrfs', 'quota', 'rescan', '-W', place)
        tool('btrfs', 'qgroup', 'limit', '2M', place)
        fd = g(f'os.open("{place}/{"f" if flags == os.O_CREAT else ""}", os.O_RDWR | {flags})')
        taken, error = g(f'fill({fd}, 30000, {16 * MIB})')
        assert error == errno.EDQUOT, (taken, error)
        assert_all_there(g, fd, taken)


def cut(kind, y):
    """What a guest has cut off a file is gone from its mapping."""
    with disk(kind) as place, guest(y) as g:
        put(f'{place}/f', b'x' * 2 * PAGE)
        at = g(f'mapped("{place}/f", 2)')
        assert g(f'look({at}, 1)') == b'xxxx'
        assert g.has_stayed()
        g(f'os.truncate("{place}/f", {PAGE})')
        g.begin(f'look({at}, 1) and os._exit(0)')
        assert g.p.finish(y.pump)[0] == -signal.SIGBUS, 'it still has the page'


def wait_for_age(y: Yard, name: str) -> None:
    promises.wait_until('the file is old enough for a twin', lambda: os.stat(name).st_ctime < time.time() - 4, 30, y.pump)


def reader(y: Yard, name: str, at_home: str | None = None, host: str = 'h1') -> asked.Asked:
    """A guest that has that system file open as `fd`. At home, another one may be in its place."""
    apart = ['/usr/bin/unshare', '-m', 'sh', '-c', f'mount --bind /usr/{at_home} /usr/{name} && exec "$@"', 'sh'] if at_home else []
    wait_for_age(y, '/usr/for-both')
    g = asked.Asked(y, [*apart, sys.executable, '-IS', '-c', GUEST], host)
    g('zlib.crc32(bytes(100))')  # home reads a library once, for its digest
    g(f'globals().update(fd=os.open("/usr/{name}", os.O_RDONLY))')
    return g


def read_by(pid: int) -> int:
    with open(f'/proc/{pid}/io') as f:
        return int(dict(line.split(':') for line in f)['rchar'])


def read_by_shepherd(y: Yard, g: asked.Asked) -> int:
    return read_by(y.helpers(g.p.pid)[0])


def assert_from_twin(y: Yard, g: asked.Asked, first: int, most: int) -> None:
    before = read_by_shepherd(y, g)
    assert g(f'os.lseek(fd, {first}, 0), sum_of(fd, {most})') == (first, zlib.crc32(TEXTS[0][first:first + most]))
    sent = read_by_shepherd(y, g) - before
    assert sent < 10000, f'from {first} on, home has read {sent} bytes'


def twin_read(y: Yard) -> None:
    """Nothing of a system file travels, in whatever order it is read."""
    with reader(y, 'text') as g:
        for first, most in (0, 1000000), (700000, 50000), (5, 100000):
            assert_from_twin(y, g, first, most)
        places = [800000, 3, 899990, 400000]
        assert g(f'[os.pread(fd, 20, at) for at in {places}]') == [TEXTS[0][at:at + 20] for at in places]


def twin_after_many(y: Yard) -> None:
    """Files without a twin do not use up the host's room for those that have one."""
    with disk('tmpfs') as place, reader(y, 'text') as g:
        for i in range(300):
            put(f'{place}/{i}', b'data')
        assert g(f'{{look(mapped(f"{place}/{{i}}", 1)) for i in range(300)}}') == {b'data'}
        agent = y.helpers(g.p.pid)[1]
        before = read_by(agent)
        assert g('zlib.crc32(ctypes.string_at(mapped("/usr/twin", 1024), 4 << 20))') == zlib.crc32(b'usr_' * MIB)
        assert (n := read_by(agent) - before) > 3 * MIB, f'the host has read only {n} bytes of its own files'


def twin_in_opt(y: Yard) -> None:
    """As conda installs it, root's group may write the file. No other group may, nor a user whom an ACL names."""
    kind = subprocess.run(['findmnt', '-no', 'TARGET,FSTYPE', '-T', '/opt'], capture_output=True, text=True).stdout.split()
    if kind not in (['/', 'ext4'], ['/', 'xfs'], ['/', 'btrfs']):
        print(f'twin-in-opt is skipped: /opt is no directory of a root on ext4, XFS or Btrfs, but {kind}')
        return
    with tempfile.TemporaryDirectory(dir='/opt') as place:
        for name, group in ('roots', 0), ('groups', 77), ('named', 0):
            put(f'{place}/{name}', TEXTS[0])
            os.chown(f'{place}/{name}', 0, group)
            os.chmod(f'{place}/{name}', 0o664)
        os.setxattr(f'{place}/named', 'system.posix_acl_access', USER_77_WRITES)
        wait_for_age(y, f'{place}/named')
        with reader(y, f'..{place}/roots') as g:
            assert_from_twin(y, g, 0, 1000000)
        for name in 'groups', 'named':
            with reader(y, f'..{place}/{name}') as g:
                before = read_by_shepherd(y, g)
                assert g('sum_of(fd, 1000000)') == zlib.crc32(TEXTS[0])
                assert read_by_shepherd(y, g) - before > len(TEXTS[0]) / 2, f'the host has read "{name}", which others may write'


def twin_differs(y: Yard) -> None:
    """The host's file has the same path and size, and other bytes."""
    with reader(y, 'text', 'other') as g:
        assert g('sum_of(fd, 1000000)') == zlib.crc32(TEXTS[1])
        assert g.made_at_home()['read'] < 100, 'it was not lent'


def twin_changes(name: str, at_home: str | None, y: Yard) -> None:
    """The host's file is written while the guest reads. That shows only if it is home's file, too."""
    with reader(y, name, at_home) as g:
        assert_from_twin(y, g, 0, 20000)
        with open(f'/usr/{name}', 'r+b') as f:
            f.write(TEXTS[1])
        assert g('sum_of(fd, 1000000)') == zlib.crc32(TEXTS[not at_home][20000:])


def with_code(y: Yard, name: str, at_home: str | None = None) -> asked.Asked:
    """A process at home that has used that file as `code`. Both nodes know their digests."""
    for known in None, at_home:
        with reader(y, name, known) as first:
            first('sum_of(fd, 1000)')
    g = reader(y, name, at_home, 'home')
    g(f'globals().update(code=c.mmap(None, {len(TEXTS[0])}, 5, 2, fd, 0))')
    assert g(SUM_OF_CODE) == zlib.crc32(TEXTS[at_home == 'other'])
    return g


def move_around(y: Yard, g: asked.Asked, change: Callable[[], object]) -> int:
    """The change comes when the host has laid out the process and copied its pages. Returns the error of the move."""
    with asked.laying_out(y, g, 'h1'):
        change()
    return int(y.wait_line(f'moved {g.p.pid}').split()[3])


def twin_ahead(y: Yard) -> None:
    """A guest has the code that it has used at home before it touches that again."""
    with with_code(y, 'text') as g:
        g.move('h1')
        with open(f'/proc/{promises.guest_of(y, g.p.pid)}/smaps') as f:
            kib = int(f.read().partition(f'\n{g("code"):x}-')[2].partition('Rss:')[2].split()[0])
        assert kib * 1024 >= len(TEXTS[0]), f'it has only {kib} KiB of it'
        assert g(SUM_OF_CODE) == zlib.crc32(TEXTS[0])


def twin_ahead_differs(y: Yard) -> None:
    with with_code(y, 'text', 'other') as g:
        g.move('h1')
        assert g(SUM_OF_CODE) == zlib.crc32(TEXTS[1])


def twin_ahead_patched(y: Yard) -> None:
    """The process changes pages that the host has already."""
    protect = f'c.mprotect(ctypes.c_void_p(code), {len(TEXTS[0])}, %d)'  # a part would become a mapping of its own
    patch = f'{protect % 3}, ctypes.memset(code + {PAGE}, 97, 4), {protect % 5}'
    with with_code(y, 'text') as g:
        assert move_around(y, g, lambda: g(patch)) == 0
        for place in 'h2', 'home':
            assert g(SUM_OF_CODE) == zlib.crc32(TEXTS[0][:PAGE] + b'aaaa' + TEXTS[0][PAGE + 4:])
            g.move(place)
        assert g('look(code, 1)') == b'aaaa'


def twin_ahead_written(y: Yard) -> None:
    """The file gets other bytes before the process leaves."""
    def write() -> None:
        with open('/usr/code', 'r+b') as f:
            f.write(TEXTS[1])
    with with_code(y, 'code') as g:
        move_around(y, g, write)  # it may stay
        assert g(SUM_OF_CODE) == zlib.crc32(TEXTS[1])


def twin_ahead_namesake(y: Yard) -> None:
    """Before it leaves, the process maps another file with the inode number of one that the host has."""
    wait_for_age(y, '/usr/twin')
    with guest(y) as first:
        first('look(mapped("/usr/twin", 1024))')
    with guest(y, 'home') as g:
        assert g('look(c.mmap(None, 4096, 5, 2, os.open("/usr/twin", os.O_RDONLY), 0))') == b'usr_'
        move_around(y, g, lambda: g('globals().update(other=mapped("/usr/twin-0/twin", 1024))'))  # it may stay
        assert g('look(other, 500)') == b'home'


def one_inode_twin(y):
    """The host has a twin of one of the files."""
    names = ['/usr/twin', '/usr/twin-0/twin']
    wait_for_age(y, names[0])
    for begins in 'home', 'h1':
        with guest(y, begins) as g:
            places = g(f'[mapped(name, 1024) for name in {names}]')
            if begins == 'home':
                g.move('h1')
            got = g(f'[look(at, page) for at in {places} for page in (0, 500, 1000)]')
            assert got == [b'usr_'] * 3 + [b'home'] * 3, got


def one_inode_shared(y):
    """A process may take along a small file that it maps shared. The other one does not become the same memory."""
    with disk('btrfs') as place:
        first, second = namesakes(place, 'f', b'1111' * 1024, b'2222' * 1024)
        with guest(y, 'home') as g:
            a, b = g(f'mapped("{first}", 1, "written"), mapped("{second}", 1, "written")')
            y.move(g.p.pid, 'h1')  # it may stay
            got = g(f'ctypes.memset({a}, 97, 4) and look({a}), look({b})')
            assert got == (b'aaaa', b'2222'), f'both mapped at home: {got}'
        with guest(y, 'home') as g:
            a = g(f'mapped("{first}", 1, "written")')
            g.move('h1')
            got = g(f'ctypes.memset({a}, 98, 4) and look({a}), look(b := mapped("{second}", 1, "shared")), b')
            assert got[:2] == (b'bbbb', b'2222'), f'one mapped on the host: {got}'
            for place in 'h2', 'home':
                y.move(g.p.pid, place)
                assert g(f'look({a}), look({got[2]})') == got[:2], f'after a move to {place}'


def put_usr_on_btrfs():
    with disk('btrfs') as place:
        os.chmod(place, 0o755)
        namesakes(place, 'twin', b'usr_' * MIB, b'home' * MIB)
        for name, content in SYSTEM_FILES.items():
            put(f'{place}/{name}', content)
        for name in os.listdir('/usr'):
            if os.path.isdir(f'/usr/{name}'):
                os.mkdir(f'{place}/{name}')
                tool('mount', '--rbind', f'/usr/{name}', f'{place}/{name}')
        tool('mount', '--rbind', place, '/usr')


# name: (file system, function)
CASES = {
    'hole-on-full-disk': ('ext4', hole_on_full_disk),
    **{f'{kind}-fills-up': (kind, functools.partial(fills_up, kind)) for kind in MAKE},
    **{f'{kind}-fills-at-once': (kind, functools.partial(fills_at_once, kind)) for kind in MAKE},
    'small-files-only': ('ext4', small_files_only),
    **{f'{kind}-cut': (kind, functools.partial(cut, kind)) for kind in MAKE},
    'btrfs-fills-by-itself': ('btrfs', functools.partial(fills_by_itself, 'btrfs', '-mdup', 30000, 30000)),
    'xfs-fills-by-holes': ('xfs', functools.partial(fills_by_itself, 'xfs', '-bsize=4096', 16, 65536)),
    'shuts-down': ('ext4', shuts_down), 'encrypted': ('ext4', encrypted), 'on-dm-crypt': ('ext4', on_dm_crypt),
    'host-fills-up': ('ext4', host_fills_up), 'host-shuts-down': ('xfs', host_shuts_down),
    'host-loses-pages': ('xfs', host_loses_pages), 'host-in-memory': ('ext4', host_in_memory),
    'full-before-write': ('tmpfs', full_before_write),
    **{f'{kind}-far': (kind, functools.partial(far, kind)) for kind in ('ext4', 'tmpfs')},
    'late-error': ('ext4', late_error), 'late-error-untold': ('ext4', late_error_untold),
    'late-error-read-on': ('ext4', late_error_read_on),
    'quota': ('btrfs', functools.partial(quota, os.O_CREAT)), 'quota-temporary': ('btrfs', functools.partial(quota, os.O_TMPFILE)),
    'one-inode-shared': ('btrfs', one_inode_shared), 'one-inode-twin': ('btrfs', one_inode_twin),
    'twin-read': ('btrfs', twin_read), 'twin-differs': ('btrfs', twin_differs),
    'twin-in-opt': ('btrfs', twin_in_opt), 'twin-after-many': ('btrfs', twin_after_many),
    'twin-ahead': ('btrfs', twin_ahead), 'twin-ahead-differs': ('btrfs', twin_ahead_differs),
    'twin-ahead-patched': ('btrfs', twin_ahead_patched), 'twin-ahead-written': ('btrfs', twin_ahead_written),
    'twin-ahead-namesake': ('btrfs', twin_ahead_namesake),
    'fills-while-idle': ('tmpfs', fills_while_idle),
    'twin-changes': ('btrfs', functools.partial(twin_changes, 'on-host', 'at-home')),
    'twin-written': ('btrfs', functools.partial(twin_changes, 'for-both', None)),
}


def run(argv):
    assert promises.LIBC.unshare(CLONE_NEWNS) == 0, os.strerror(ctypes.get_errno())
    tool('mount', '--make-rprivate', '/')
    cases = []
    for name in promises.names_of(argv) or CASES:
        kind, case = CASES[name]
        if why_not(kind):
            print(f'{name} is skipped: {why_not(kind)}')
        elif name.startswith('host-') and any(os.path.realpath(x).startswith('/var/tmp') for x in (__file__, tempfile.gettempdir())):
            print(f'{name} is skipped: it covers /var/tmp, where the test itself lies')
        else:
            cases.append((name, lambda case=case: case(y)))
    if not why_not('btrfs'):
        put_usr_on_btrfs()
    y = promises.start_yard()
    promises.each_case(y, cases)


promises.main(run)
