#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Questions about names and directories that a host answers: whoever changes what, each answer is one that home could have given.

A guest does what it is asked by a FIFO, and says what came of it. Its twin does the same at home.

  names.py [CASE...]
"""
import contextlib
import errno
import os
import random
import select
import shutil
import signal
import struct
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

FULL = 'GODWIT_FULL' in os.environ
NOBODY = 65534
GUEST = '''
import ctypes, fcntl, os, resource, sys, time, _random, _thread
libc = ctypes.CDLL(None, use_errno=True)
room = ctypes.create_string_buffer(32768)
def tried(call, *args, **more):
    try: return call(*args, **more)
    except OSError as e: return -e.errno
def raw(*args):
    n = libc.syscall(*args)
    return n if n >= 0 else -ctypes.get_errno()
def told(st):
    return st if isinstance(st, int) else (*st[:7], st.st_mtime_ns, st.st_ctime_ns, st.st_blocks, st.st_blksize, st.st_rdev)
def statx(path, mask):
    return raw(332, -100, path.encode(), 0x100, mask, room) or room.raw[:64] + room.raw[80:256]
def opens(path, flags=0):
    return os.close(os.open(path, os.O_RDONLY | flags))
def cwd(size=4096):
    n = raw(79, room, size)
    return n, ctypes.string_at(room, max(n, 0))
def look(paths):
    """Each answer but the first may come from the host."""
    return [(tried(os.readlink, p), told(tried(os.lstat, p)), told(tried(os.lstat, p)), told(tried(os.stat, p)), tried(os.readlink, p),
             statx(p, 0xfff), statx(p, 0xfff), statx(p, 0x7ff), os.access(p, os.R_OK), raw(21, p.encode(), os.F_OK),
             tried(opens, p), tried(opens, p), tried(opens, p, os.O_DIRECTORY), tried(opens, p, os.O_DIRECTORY))
            for p in paths] + [tried(scan, 'a/b')]
def scan(path):
    fd = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try: return [(name, told(tried(os.lstat, name, dir_fd=fd))) for name in os.listdir(fd)]
    finally: os.close(fd)
def wander(top, seed, steps):
    """Through a tree with the names p, q and r, by paths of any shape."""
    pick, said = lambda n, r=_random.Random(seed): int(r.random() * n), [os.chdir(top)]
    for _ in range(steps):
        path = (top + '/', '', '', './', '../')[pick(5)] + '/'.join('pqrpqrpqrx.'[pick(11)] for _ in range(1 + pick(3))) + ('', '', '/', '/.')[pick(4)]
        if path.startswith('..') and cwd()[1] == top.encode() + bytes(1): continue
        what = pick(40)
        if what < 1: got = tried(os.chdir, path)
        elif what < 3: got = tried(lambda: [(name, told(tried(os.lstat, f'{path}/{name}'))) for name in os.listdir(path)])
        elif what < 9: got = cwd()
        elif what < 15: got = tried(opens, path, os.O_DIRECTORY | os.O_NOFOLLOW * pick(2))
        elif what < 22: got = told(tried((os.stat, os.lstat)[pick(2)], path))
        elif what < 28: got = raw(21, path.encode(), os.F_OK)
        else: got = tried(os.readlink, path)
        said.append((what, path, got))
    return said
def watch(path, rounds):
    """(clock, the times of all entries in their order); every other round it first only computes for a while."""
    seen, names = [], [f'{path}/{name}' for name in os.listdir(path)]
    for i in range(rounds):
        times = [os.lstat(name).st_mtime_ns for name in names[:3]]
        end = time.monotonic_ns() + i % 2 * 3000000
        while time.monotonic_ns() < end: pass
        seen.append((end, times, [os.lstat(name).st_mtime_ns for name in names[3:]]))
    return seen
def ponder(path, rounds):
    """Asks about the name again and again, with a millisecond of work and no clock in between."""
    return [(sum(range(steps)), tried(os.readlink, path)) for _ in range(rounds)] and 0
begun = time.process_time(); sum(range(200000)); steps = int(200 / (time.process_time() - begun))
def sizes(*paths):
    return [os.stat(p).st_size for p in paths for _ in range(3)][-1]
''' + asked.ANSWERS
NAMES = ['a/b/f', 'a/b/new', 'a/b/l', 'a/b/c/f', 'a/b/new/f', 'a/b/../f', 'a/b/f/', 'a/b/f/f', 'a/b/F', 'a/b/g', 'a/b/g/']


class Guest(asked.Asked):
    """One that does what it is told, in `top`."""

    def __init__(self, y, top, host, user, python='/usr/bin/python3'):
        super().__init__(y, [*user, python, '-IS', '-c', GUEST], host, cwd=top)

    def trips(self, what, *calls):
        """How many of these calls its deputy makes for that."""
        y = self.y
        y.traces.clear()
        y.send(f'trace {self.p.pid} on')
        promises.wait_until('it is traced', lambda: self('os.getppid()') and y.helpers(self.p.pid) and y.traces, 30)
        y.traces.clear()
        self(f'{what}, os.getsid(0)')
        promises.wait_until('its last call', lambda: any(line.startswith('getsid') for line in y.traces), 30, y.pump)
        y.send(f'trace {self.p.pid} off')
        return sum(line.partition('(')[0] in calls for line in y.traces)


@contextlib.contextmanager
def scene(y, *hosts, user=()):
    """A small tree, and a guest in it for each host."""
    base = promises.tempfile.mkdtemp()
    top = f'{base}/top'
    with contextlib.ExitStack() as stack:
        stack.callback(subprocess.run, ['rm', '-rf', base], check=True)
        os.chmod(base, 0o755)
        os.makedirs(f'{top}/a/b/c')
        for name in 'a/f', 'a/b/c/f', *(f'a/b/{x}' for x in 'fghijk'):
            with open(f'{top}/{name}', 'w') as f:
                f.write(name)
        os.symlink('f', f'{top}/a/b/l')
        for name in '', 'a', 'a/b', 'a/b/c':  # reading them does not change when they were read last
            os.utime(f'{top}/{name}', (time.time() + 3600, 1e9))
        yield top, *(stack.enter_context(Guest(y, top, host, user)) for host in hosts)


def warm(g, paths):
    """Until the host answers for these directories, which it does only when they are a few ms old."""
    what = f'[tried(os.readlink, p) for p in {[f"{os.path.dirname(p)}/none" for p in paths]} for _ in range(20)] and 0'
    promises.wait_until('the host answers', lambda: g.trips(what, 'readlink') < 10 * len(paths), 30)


def same(what, got, want):
    for i, (a, b) in enumerate(zip(got, want, strict=True)):
        assert a == b, f'{what}, answer {i}: {a}, and at home {b}'


CHANGES = {  # what, and what undoes it
    'create': ('open("a/b/new", "w").close()', 'os.unlink("a/b/new")'),
    'mkdir': ('os.mkdir("a/b/new")', 'os.rmdir("a/b/new")'),
    'symlink': ('os.symlink("c", "a/b/new")', 'os.unlink("a/b/new")'),
    'rename': ('os.rename("a/b/l", "a/b/new")', 'os.rename("a/b/new", "a/b/l")'),
    'exchange': ('raw(316, -100, b"a/b/l", -100, b"a/b/c", 2)',) * 2,
    'a file becomes a directory': ('raw(316, -100, b"a/b/f", -100, b"a/b/c", 2)',) * 2,
    'link': ('os.link("a/b/f", "f")', 'os.unlink("f")'),
    'chmod': ('os.chmod("a/b/f", 0o600)', 'os.chmod("a/b/f", 0o644)'),
    'truncate': ('os.truncate("a/b/f", 9000)', 'os.truncate("a/b/f", 3)'),
    'rename above': ('os.rename("a", "z"), os.makedirs("a/b/new")', 'os.removedirs("a/b/new"), os.rename("z", "a")'),
    'mount': ('libc.mount(b"none", b"a/b/c", b"tmpfs", 0, 0)', 'libc.umount(b"a/b/c") and 1 / 0'),
    'mount a file': ('libc.mount(b"a/f", b"a/b/f", 0, 4096, 0)', 'libc.umount(b"a/b/f") and 1 / 0'),
    'mount a link': ('raw(429, raw(428, -100, b"a/b/l", 0x101), b"", -100, b"a/b/g", 4) and 1 / 0', 'libc.umount2(b"a/b/g", 10) and 1 / 0'),
}


def changes(y):
    """What a process at home, a guest on another host or the guest itself has changed is seen at once."""
    with scene(y, 'h1', 'h2', 'home') as (top, g, other, twin):
        paths = NAMES + [f'{top}/a/b/new']
        turns = [(name, who) for i, name in enumerate(CHANGES) for k, who in enumerate((twin, other, g)) if FULL or i % 3 == k]
        try:
            for name, who in turns:
                who = twin if 'mount' in name else who  # that brings a guest home
                for change in CHANGES[name]:
                    warm(g, paths[:1])
                    if who is g:
                        got = g(f'(look({paths[:3]}), {change}, look({paths}))[-1]')
                    else:
                        g(f'look({paths}) and 0')
                        who(change)
                        got = g(f'look({paths})')
                    same(change, got, twin(f'look({paths})'))
        finally:
            twin('libc.umount2(b"a/b/c", 2), libc.umount2(b"a/b/f", 2), libc.umount2(b"a/b/g", 10)')
        assert g.has_stayed()


def own_state(y):
    """Its working directory and its user are its own, from one call to the next."""
    with scene(y, 'h1', 'home') as (top, g, twin):
        os.makedirs(f'{top}/z/a/b/new')
        os.chmod(f'{top}/a/b', 0o700)
        for change, undo in ('os.chdir("z")', 'os.chdir("..")'), (f'os.seteuid({NOBODY})', 'os.seteuid(0)'), \
                            (f'libc.setfsuid({NOBODY})', 'libc.setfsuid(0)'), (f'os.setuid({NOBODY})', '0'):
            warm(g, NAMES[:1])
            what = f'(look({NAMES[:3]}), {change}, look({NAMES}), {undo})[2]'
            same(change, g(what), twin(what))
        assert g.has_stayed()


def access_list(*entries):
    return struct.pack('I', 2) + b''.join(struct.pack('HHi', *entry) for entry in entries)


def rights(y):
    """What a user may not search he does not see, also if it is a group that is denied."""
    with scene(y, 'h1', 'home', user=['/usr/bin/setpriv', f'--reuid={NOBODY}', f'--regid={NOBODY}', '--groups=77']) as (top, g, twin):
        denies = access_list((1, 7, -1), (4, 5, -1), (8, 0, 77), (16, 5, -1), (32, 5, -1))
        for name in 'a', 'a/b':
            path = f'{top}/{name}'
            os.chown(path, 0, 77 if name == 'a' else 0)
            for change in (0o700, 0o705, 0o744) if name == 'a' else (0o744, 0o711, denies):
                warm(g, NAMES[:1])
                if change is denies:
                    os.setxattr(path, 'system.posix_acl_access', denies)
                else:
                    os.chmod(path, change)
                same(f'{name}: {change}', g(f'look({NAMES})'), twin(f'look({NAMES})'))
                os.chmod(path, 0o755)


def by_group(y: Yard) -> None:
    """What only its group may search and read is as fast as anything else, until it leaves that group."""
    with scene(y, 'h1', user=['/usr/bin/setpriv', '--groups=77', '--bounding-set=-dac_override,-dac_read_search']) as (top, g):
        for name, mode in ('a', 0o750), ('a/f', 0o640):
            os.chown(f'{top}/{name}', NOBODY, 77)
            os.chmod(f'{top}/{name}', mode)
        g('os.open("a/f", os.O_RDONLY)')
        with open('/proc/locks') as locks:
            assert f':{os.stat(f"{top}/a/f").st_ino} ' in locks.read(), 'the file is not lent'
        warm(g, ['a/b/l'])
        got = g('os.setgroups([]), {tried(os.readlink, "a/b/none") for _ in range(200)}')
        assert got == (None, {g('tried(os.listdir, "a")')}), got


def two_flags(y):
    """Each of two guests makes a name or writes ahead, and then asks about the other's: one at least sees the other's news."""
    with scene(y, 'h1', 'h2') as (top, a, b):
        sides = (a, 'a', 'a/b'), (b, 'a/b', 'a')
        for g, mine, _ in sides:
            g(f'globals().update(fd=os.open("{mine}/log", os.O_WRONLY | os.O_CREAT))')
        for i in range(1, 10001 if FULL else 101):
            for g, mine, other in sides:
                g.begin(f'(tried(os.lstat, "{other}/{i}"), os.mkdir("{mine}/{i}"), os.access("{other}/{i}", 0))[2]')
            assert True in (a.end(), b.end()), f'round {i}: neither sees the name of the other'
            for g, mine, other in sides:
                os.rmdir(f'{top}/{mine}/{i}')
                g.begin(f'(sizes("{other}/log"), os.write(fd, b"x"), sizes("{other}/log"))[2]')
            assert i in (a.end(), b.end()), f'round {i}: neither sees what the other has written'


def own_writes(y):
    """A file is as long as what was written ahead has made it."""
    with scene(y, 'h1') as (_, g):
        g('globals().update(fd=os.open("a/log", os.O_WRONLY | os.O_CREAT))')
        warm(g, ['a/log'])
        got = g('[(sizes("a/log"), os.write(fd, b"x"), os.stat("a/log").st_size)[2] for _ in range(200)]')
        assert got == list(range(1, 201)), got


def one_moment(y):
    """While the times of files are set from the last to the first: none is older than one seen before, or than the guest's clock."""
    with scene(y, 'h1') as (top, g):
        names = [f'{top}/a/b/{name}' for name in os.listdir(f'{top}/a/b')]
        done, end = [], time.monotonic() + (600 if FULL else 60)
        while not done or not select.select([g.say], [], [], 0.0002 * (time.monotonic() % 0.04 < 0.02))[0]:  # with pauses and without
            assert time.monotonic() < end, f'it does not answer{promises.standing([g.p.pid], y.pump)}'
            for name in reversed(names):
                os.utime(name, ns=(0, len(done) + 1), follow_symlinks=False)
            if not done:
                g.begin(f'watch("a/b", {2000 if FULL else 100})')
            done.append(time.monotonic_ns())
        for clock, before, after in g.end():
            assert before + after == sorted(before + after), f'it sees {before + after}'
            assert after[0] >= len(done) or done[after[0]] > clock - 500000, f'it is {(clock - done[after[0]]) / 1e6:.1f} ms behind'


def no_clock(y: Yard) -> None:
    """A guest that reads no clock cannot tell how old an answer is. So answers serve it for longer, but not until the next ping."""
    with scene(y, 'h1') as (_, g):
        warm(g, NAMES[:1])
        promises.wait_until('few trips', lambda: 10 <= g.trips('ponder("a/b/none", 200)', 'readlink') < 100, 30)


def silent(y):
    """Nobody waits for a host that is silent, and afterwards its guest sees what has changed."""
    with scene(y, 'h1', 'home') as (top, g, twin):
        warm(g, NAMES[:1])
        agent = y.helpers(g.p.pid)[1]
        os.kill(agent, signal.SIGSTOP)
        try:
            g.begin(f'look({NAMES})')
            begun = time.monotonic()
            os.rename(f'{top}/a/b/c', f'{top}/a/b/new')
            os.chmod(f'{top}/a/b/f', 0o600)
            assert time.monotonic() - begun < 5
        finally:
            os.kill(agent, signal.SIGCONT)
        same('afterwards', g.end(), twin(f'look({NAMES})'))


def beyond_tables(y):
    """More directories and longer paths than a host keeps track of."""
    with scene(y, 'h1', 'home') as (top, g, twin):
        places = [f'p{i % 12}/q{i}' for i in range(100)] + ['/'.join('d' * depth) for depth in (30, 63, 64, 65, 140)]
        for place in places + ['d/' * 142]:
            os.makedirs(f'{top}/{place}', exist_ok=True)
        for place, _, _ in os.walk(top):
            os.utime(place, (time.time() + 3600, 1e9))
        rng = random.Random(1)
        for _ in range(12 if FULL else 3):
            warm(g, [f'{places[0]}/x'])
            what = f'[[tried(os.readlink, f"{{p}}/{{n % 3}}") for n in range(12)] for p in {rng.sample(places, len(places))}]'
            same('searching', g(what), twin(what))
            for place in rng.sample(places, 30):
                name = f'{top}/{place}/{rng.randrange(3)}'
                os.unlink(name) if os.path.islink(name) else os.symlink(place, name)
        assert g.has_stayed()


def full_table(y):
    """Who can open nothing more hears that first, also of a name that is not there."""
    with scene(y, 'home') as (_, g):
        g('resource.setrlimit(resource.RLIMIT_NOFILE, (20, 20))')
        g.move('h1')
        warm(g, NAMES[:1])
        got = g('[(tried(os.open, "a/f", 0) > 0, tried(os.readlink, "a/b/none"), tried(opens, "a/b/none"))[::2] for _ in range(20)]')
        assert got[0] == (True, -2) and got[-1] == (False, -24) and (True, -24) in got and (False, -2) not in got, got
        assert g('{tried(os.readlink, "a/b/none") and tried(opens, "a/b/f", os.O_DIRECTORY) for _ in range(20)}') == {-24}


def above_limit(y: Yard) -> None:
    """Who closes a descriptor beyond its limit has no number free by that."""
    with scene(y, 'home') as (_, g):
        g('[os.dup2(0, fd) for fd in range(20, 40)], resource.setrlimit(resource.RLIMIT_NOFILE, (20, 20))')
        g.move('h1')
        warm(g, NAMES[:1])
        g('[tried(os.dup, 0) for _ in range(20)], os.close(19), os.open("a", os.O_DIRECTORY)')
        got = g('[(os.close(fd), raw(32, 19)) for fd in range(20, 30)]')
        got += g('[(tried(os.readlink, "a/b/none"), os.close(fd), tried(os.readlink, "a/b/none"), tried(opens, "a/b/none"))[1::2] for fd in range(30, 40)]')
        same('with a full table', got, [(None, -24)] * 20)


def removed(y: Yard) -> None:
    """A directory that it has looked into ends when it removes it."""
    with scene(y, 'h1') as (top, g):
        os.mkdir(f'{top}/x')
        warm(g, ['x/f'])
        watch = g('libc.inotify_init1(os.O_NONBLOCK)')
        g(f'libc.inotify_add_watch({watch}, b"x", 0x400)')  # IN_DELETE_SELF
        warm(g, ['x/f'])
        assert g(f'os.rmdir("x") or raw(0, {watch}, room, 100)') > 0


def unread(y):
    """A directory was read last when the guest has read it, and not when it has opened it or looked for names in it."""
    with scene(y, 'h1') as (top, g):
        os.utime(f'{top}/a', (1e9, 1e9))
        warm(g, ['a/f'])
        g('scan("a/b"), scan("a/b"), os.close(os.open("a", os.O_RDONLY | os.O_DIRECTORY))')
        assert os.stat(f'{top}/a').st_atime == 1e9
        g('scan("a/b"), scan("a")')
        assert os.stat(f'{top}/a').st_atime > 1e9


def let_go(y):
    """A file system that it has looked into can be unmounted."""
    with scene(y, 'h1') as (top, g):
        subprocess.run(['mount', '-t', 'tmpfs', 'none', f'{top}/a/b/c'], check=True)
        try:
            warm(g, NAMES[:1])
            g('look(["a/b/c/f"] * 5), scan("a/b/c"), scan("a/b/c")')
            assert not subprocess.run(['umount', f'{top}/a/b/c']).returncode, 'it is busy'
        finally:
            subprocess.run(['umount', '-lq', f'{top}/a/b/c'])


def left(y):
    """Its working directory can be unmounted as soon as it has changed it, or has ended."""
    for what in 'os.chdir("/")', 'os._exit(0)', 'raw(60, 0)':
        with scene(y, 'h1') as (top, g):
            subprocess.run(['mount', '-t', 'tmpfs', 'none', f'{top}/a'], check=True)
            try:
                g('os.chdir("a")')
                warm(g, ['./f'])
                shepherd = y.helpers(g.p.pid)[0]
                assert f'{top}/a' in held_by(shepherd), 'it was not looked into'
                g.begin(what)
                assert select.select([g.say], [], [], 60)[0], f'it neither answers nor ends{promises.standing([g.p.pid], y.pump)}'
                g.say.readline()
                assert f'{top}/a' not in held_by(shepherd), what
            finally:
                subprocess.run(['umount', '-l', f'{top}/a'], check=True)


def held_by(pid):
    held = []
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        for fd in os.listdir(f'/proc/{pid}/fd'):
            with contextlib.suppress(FileNotFoundError):
                held.append(os.readlink(f'/proc/{pid}/fd/{fd}'))
    return held


def trips(y):
    """Names that are not there take few trips; where the node's configuration says so, all calls go home."""
    with scene(y, 'h1') as (_, g):
        what = '[tried(opens, f"a/b/{i}") for i in range(150)] and 0'
        promises.wait_until('few trips', lambda: g.trips(what, 'openat') < 80, 30)
        y.send(f'lend {g.p.pid} 0')
        y.helpers(g.p.pid)
        promises.wait_until('all calls go home', lambda: g.trips(what, 'openat') >= 150, 60)


def deep_path(y: Yard) -> None:
    """realpath() asks about each directory of a path in turn. Most answers come from the host, and it misses no new link."""
    with scene(y, 'h1') as (top, g):
        deep = top + '/d' * (14 - top.count('/'))
        os.makedirs(deep)
        what = f'[os.path.realpath("{deep}") for _ in range(20)][-1]'
        promises.wait_until('few trips', lambda: g.trips(what, 'newfstatat') < 20 * 14 // 4, 30)
        os.rename(f'{top}/d/d', f'{top}/d/e')
        os.symlink('e', f'{top}/d/d')
        same('the path', [g(what)], [os.path.realpath(deep)])


def exists(y: Yard) -> None:
    """access() of files that are there needs few trips, and misses no removal."""
    with scene(y, 'h1') as (top, g):
        for i in range(20):
            os.mknod(f'{top}/a/there{i}')
        what = f'sum(os.access("{top}/a/there%d" % (i % 20), os.F_OK) for i in range(200))'
        promises.wait_until('few trips', lambda: g.trips(what, 'access') < 50, 30)
        os.unlink(f'{top}/a/there0')
        assert g(what) == 190


def no_directory(y: Yard) -> None:
    """A shell's pattern tries to open each file as a directory, which needs few trips."""
    with scene(y, 'h1') as (_, g):
        what = '{(tried(opens, "a/b/f", os.O_DIRECTORY), tried(opens, "a/b/f/x")) for _ in range(100)}'
        promises.wait_until('few trips', lambda: g.trips(what, 'openat') < 50, 30)
        assert g(what) == {(-errno.ENOTDIR, -errno.ENOTDIR)}


def any_path(y: Yard) -> None:
    """Random questions about a random tree have home's answers, also where the user may not search or read."""
    seed = int(os.environ.get('GODWIT_SEED', random.randrange(1 << 30)))
    print(f'seed {seed}')
    rng = random.Random(seed)

    def grow(place: str, depth: int) -> None:
        os.mkdir(place, 0o755 if depth < 2 else rng.choice((0o755, 0o755, 0o755, 0o711, 0o744, 0o700)))
        for name in 'pqr':
            kind = rng.randrange(10)
            if kind < 6 and depth < 5:
                grow(f'{place}/{name}', depth + 1)
            elif kind < 8:
                os.mknod(f'{place}/{name}', rng.choice((0o644, 0o600)))
            elif kind < 9:
                os.symlink(rng.choice('pqrx.'), f'{place}/{name}')
    with scene(y, 'h1', 'home', user=['/usr/bin/setpriv', f'--reuid={NOBODY}', f'--regid={NOBODY}', '--clear-groups']) as (top, g, twin):
        for i in range(60 if FULL else 8):
            if i % 2 == 0:
                shutil.rmtree(f'{top}/w', ignore_errors=True)
                grow(f'{top}/w', 0)
            what = f'wander("{top}/w", {seed + i}, 1000)'
            same(what, g(what), twin(what))
        assert g.has_stayed()


def beside_program(y: Yard) -> None:
    """The mount of its program is as good as that of its working directory."""
    with scene(y) as (top,), contextlib.ExitStack() as stack:
        subprocess.run(['mount', '-t', 'tmpfs', '-o', 'mode=755', 'none', f'{top}/a'], check=True)
        stack.callback(subprocess.run, ['umount', '-l', f'{top}/a'], check=True)
        g = stack.enter_context(Guest(y, top, 'h1', (), shutil.copy('/usr/bin/python3', f'{top}/a')))
        warm(g, [f'{top}/a/new'])
        os.symlink('there', f'{top}/a/new')
        assert g(f'os.readlink("{top}/a/new")') == 'there'


CASES = {c.__name__.replace('_', '-'): c for c in (changes, own_state, rights, by_group, two_flags, own_writes, one_moment, no_clock, silent, beyond_tables,
                                                   full_table, above_limit, removed, unread, let_go, left, trips, deep_path, exists, no_directory, any_path,
                                                   beside_program)}


def run(argv):
    y = promises.start_yard()
    names = promises.names_of(argv) or list(CASES)
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in names])


promises.main(run)
