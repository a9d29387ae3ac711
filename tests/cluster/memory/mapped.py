#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 900
"""Files that are mapped away from home: what is done on the host stays there, what cannot be done there comes home.

Each case runs unmoved, and again so that it is on h1 from its first pause on and at home from its second (if it has one).
Both say the same; and it has come home by itself as often as the case says.

  mapped.py [CASE...]      GODWIT_FULL=1: also host-is-silent and countless, which take minutes
"""
import contextlib
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

PAGE = 4096
PRELUDE = '''
import ctypes, errno, os, resource, threading, time
c = ctypes.CDLL(None, use_errno=True)
c.mmap.restype = ctypes.c_void_p
c.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long]
for f in (c.munmap, c.madvise, c.mprotect): f.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int]
c.read.argtypes = [ctypes.c_int, ctypes.c_void_p, ctypes.c_size_t]
R, RW, SHARED, PRIVATE, FIXED, ANON, PAGE = 1, 3, 1, 2, 0x10, 0x20, 4096
CODE = PRIVATE | 0x800 # MAP_DENYWRITE, as the dynamic loader maps a library: the file gets no lease
open('f', 'wb').write(b''.join(bytes([97 + i]) * PAGE for i in range(16)))
fd = os.open('f', os.O_RDONLY)
def mapped(fd, n, prot=R, flags=PRIVATE, at=None, off=0):
    p = c.mmap(at, n * PAGE, prot, flags, fd, off * PAGE)
    return p if p != 2 ** 64 - 1 else errno.errorcode[ctypes.get_errno()]
def look(p, pages, n=2): return b' '.join(ctypes.string_at(p + i * PAGE, n) for i in pages)
def numbered(name, pages):
    with open(name, 'wb') as f: f.writelines((b'%s%07d' % (name.encode(), i)).ljust(PAGE) for i in range(pages))
    return os.open(name, os.O_RDONLY)
'''

# name: (how often it comes home by itself, the agent's fault, text)
CASES = {
    'libraries': (0, None, '''
pause()
import bz2, decimal, lzma, sqlite3, ssl, zlib, _elementtree, _pickle
print(decimal.Decimal(2).sqrt(), zlib.crc32(lzma.compress(b'x')), sqlite3.connect(':memory:').execute('select 6*7').fetchone())
pause()
print(bz2.decompress(bz2.compress(b'home')), ssl.RAND_status())
'''),
    # Memory where a file was: a read() into it is not taken for one into the file's pages.
    'covered': (0, None, '''
p, q, s = mapped(fd, 16), mapped(fd, 16), mapped(fd, 4, R, SHARED)
print(look(p, [3]))
pause()
print(c.munmap(s, 4 * PAGE, 0), mapped(-1, 4, RW, PRIVATE | ANON | FIXED, s) == s, ctypes.memset(s + PAGE, 109, 2) == s + PAGE)
print(c.munmap(p, 16 * PAGE, 0), mapped(-1, 16, RW, PRIVATE | ANON | FIXED, p) == p, look(p, [3]))
print(c.read(fd, p + PAGE, 100), look(p, [0, 1, 2]))
print(mapped(fd, 4, RW, PRIVATE | FIXED, q + 2 * PAGE, 9) == q + 2 * PAGE, look(q, range(8)))
pause()
print(look(p, [0, 1, 2]), look(q, range(16)), look(s, range(4)))
'''),
    # Each step comes while pages are on their way ahead of the guest.
    'scanned': (0, None, '''
import zlib
def scan(p, first, end): return zlib.crc32(look(p, range(first, end), 8))
a, b, out = numbered('a', 3000), numbered('b', 3000), os.open('out', os.O_RDWR | os.O_CREAT)
pause()
p = mapped(a, 3000, RW)
print(ctypes.memset(p + 1500 * PAGE + 1, 120, 3) > 0, scan(p, 0, 1100), scan(p, 1100, 3000))
p = mapped(a, 3000)
print(scan(p, 0, 1020), mapped(b, 500, R, PRIVATE | FIXED, p + 1100 * PAGE) > 0, scan(p, 1020, 3000))
p = mapped(a, 3000, RW)
print(scan(p, 0, 1020), mapped(-1, 500, RW, PRIVATE | ANON | FIXED, p + 1100 * PAGE) > 0, scan(p, 1020, 3000))
p = mapped(a, 3000)
print(scan(p, 0, 1020), c.pwrite(out, ctypes.c_void_p(p + 1900 * PAGE), 900 * PAGE, 0), zlib.crc32(os.pread(out, 1 << 24, 0)))
p = mapped(a, 3000)
print(scan(p, 0, 1020), os.waitpid(os.fork() or os._exit(scan(p, 1020, 3000) % 100), 0)[1], scan(p, 1020, 3000))
p = mapped(a := numbered('c', 3000), 5000, R, CODE)
print(scan(p, 0, 3000), c.pwrite(out, ctypes.c_void_p(p + 2999 * PAGE), PAGE, 0))
with open('c', 'ab') as f: f.write(b'grown'.ljust(PAGE) * 1000)
print(scan(p, 3000, 4000))
p, sums = mapped(b, 3000), {}
threads = [threading.Thread(target=lambda i=i: sums.update({i: c.memchr(ctypes.c_void_p(p + i * 200 * PAGE), 0, 600 * PAGE)})) for i in range(12)]
print([t.start() for t in threads], [t.join() for t in threads], sorted(sums.items()), scan(p, 0, 3000))
p = mapped(b, 3000)
print(scan(p, 0, 1020))
pause()
print(scan(p, 1020, 3000))
'''),
    # As OpenBLAS does it. With a node, the call is for home.
    'local-policy': (0, None, '''
def bind(p, pages, nodes=None): return c.syscall(237, ctypes.c_void_p(p), ctypes.c_size_t(pages * PAGE), 1, nodes, ctypes.c_size_t(64), 0) and ctypes.get_errno()
p, q = mapped(-1, 8, RW, PRIVATE | ANON), mapped(fd, 8)
pause()
print(ctypes.memset(p, 120, 8 * PAGE) == p, bind(p + PAGE, 2), bind(q + PAGE, 2), bind(p + 1, 1), c.munmap(p + 6 * PAGE, PAGE, 0), bind(p, 8))
pause()
print(look(p, range(6)), look(q, range(8)))
'''),
    'policy-with-node': (1, None, '''
p = mapped(-1, 8, RW, PRIVATE | ANON)
pause()
print(c.syscall(237, ctypes.c_void_p(p), ctypes.c_size_t(PAGE), 1, ctypes.byref(ctypes.c_long(1)), ctypes.c_size_t(64), 0))
'''),
    'locked': (0, None, '''
p = mapped(fd, 2, RW)
print(c.mlock(ctypes.c_void_p(p), PAGE), ctypes.memset(p, 120, 1) == p)
pause()
print(look(p, [0, 1]), ctypes.memset(p, 121, 2) == p)
pause()
print(look(p, [0, 1]))
'''),
    # The deputy's mapping would keep the lock, and the file busy.
    'flock-outlasts-close': (1, None, '''
import fcntl
pause()
for i in range(2):
    locked = os.open('f', os.O_RDONLY)
    fcntl.flock(locked, fcntl.LOCK_EX | fcntl.LOCK_NB)
    p = mapped(locked, 4)
    print(os.close(locked), c.munmap(p, 4 * PAGE, 0))
'''),
    # The same in a child that has only just been made, and then one that empties a mapped file.
    'young-closes': (0, None, '''
import fcntl
locked, (hears, says), (waits, wakes) = os.open('f', os.O_RDONLY), os.pipe(), os.pipe()
fcntl.flock(locked, fcntl.LOCK_EX)
p = mapped(locked, 4)
pause()
if c.fork(0, 0) == 0: os.close(locked), c.munmap(p, 4 * PAGE, 0), os.write(says, b'x'), os.read(waits, 1), os._exit(0)
os.read(hears, 1), c.munmap(p, 4 * PAGE, 0), os.close(locked)
try: print(fcntl.flock(os.open('f', os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB))
finally: os.write(wakes, b'x'), os.wait()
'''),
    'young-empties': (0, None, '''
p = mapped(fd, 4, 5)
pause()
print(look(p, [0]), flush=True)
if c.fork(0, 0) == 0: os.write(os.open('f', os.O_WRONLY | os.O_TRUNC), b'new'), os._exit(ctypes.string_at(p, 1)[0])
print(os.wait()[1])
'''),
    # The rest of the shared memory keeps its place in it.
    'in-shared-memory': (1, None, '''
p = mapped(-1, 3, RW, SHARED | ANON)
for i in range(3): ctypes.memset(p + i * PAGE, 65 + i, 2)
pause()
print(mapped(fd, 1, at=p + PAGE, flags=PRIVATE | FIXED) == p + PAGE, look(p, range(3)), c.mlock(0, 0), look(p, range(3)))
'''),
    'cut-within-a-page': (1, None, '''
short = os.open('short', os.O_RDWR | os.O_CREAT)
os.write(short, b'x' * 100)
pause()
p = mapped(short, 1)
print(look(p + 70, [0]), os.ftruncate(short, 50), look(p + 70, [0]))
'''),
    'call-beyond-the-end': (1, None, '''
pause()
p = mapped(fd, 20)
print(c.syscall(202, ctypes.c_void_p(p + 17 * PAGE), 128, 1, None, None, 0), ctypes.get_errno(), look(p, [15])) # FUTEX_WAIT
os.pwrite(os.open('f', os.O_WRONLY), b'now', 17 * PAGE)
print(look(p, [17]))
'''),
    'call-beyond-the-end-covered': (1, None, '''
p = mapped(fd, 20)
look(p, [0])
def fail_and_cover():
    failed = c.syscall(202, ctypes.c_void_p(p + 17 * PAGE), 128, 1, None, None, 0)
    ctypes.memset(mapped(-1, 20, RW, PRIVATE | ANON | FIXED, p) + 17 * PAGE, 42, 2)
    return failed
pause()
print(fail_and_cover(), os.getsid(0) > 0, look(p, [17]))
'''),
    'call-beyond-the-end-in-a-child': (0, None, '''
p = mapped(fd, 20)
pause()
print(os.waitpid(os.fork() or os._exit(c.syscall(202, ctypes.c_void_p(p + 17 * PAGE), 128, 1, None, None, 0) and ctypes.get_errno()), 0)[1])
'''),
    'forked-again': (1, None, '''
p = mapped(fd, 4)
c.madvise(p, 4 * PAGE, 10) # MADV_DONTFORK
pause()
print(c.madvise(p, 4 * PAGE, 11), os.waitpid(os.fork() or os._exit(c.mlock(0, 0) + look(p, [1])[0]), 0)[1])
'''),
    'mapped-twice': (1, None, '''
p = mapped(fd, 4, flags=SHARED)
c.mremap.restype = ctypes.c_void_p
pause()
print(look(c.mremap(ctypes.c_void_p(p), ctypes.c_size_t(0), ctypes.c_size_t(4 * PAGE), 1), [2]))
'''),
    'flock': (0, None, '''
import fcntl
pause()
for i in range(2):
    locked = os.open('f', os.O_RDONLY)
    fcntl.flock(locked, fcntl.LOCK_EX | fcntl.LOCK_NB)
    print(c.munmap(mapped(locked, 4), 4 * PAGE, 0), os.close(locked))
'''),
    'executed': (0, None, '''
with open('/bin/true', 'rb') as f: text = f.read()
pause()
program = os.open('program', os.O_RDWR | os.O_CREAT, 0o755)
print(os.write(program, text) == len(text), c.munmap(mapped(program, 4, R, CODE), 4 * PAGE, 0), os.close(program))
print(os.waitpid(os.posix_spawn('program', ['program'], {}), 0)[1])
'''),
    # What it has unmapped, it may write and shorten. What it has kept stays right.
    'rewritten': (0, None, '''
p = mapped(numbered('a', 8), 8, R, SHARED)
kept = mapped(fd, 16, 5)
pause()
print(look(p, [0, 7], 8), c.munmap(p, 8 * PAGE, 0), c.munmap(kept + 2 * PAGE, 3 * PAGE, 0), c.munmap(kept + 8 * PAGE, 8 * PAGE, 0))
def rewrite(name):
    for i in range(30):
        p = mapped(numbered(name, 9 + i % 3), 9, R, (SHARED, PRIVATE)[i % 2])
        assert look(p, [i % 9], 8) == b'%s%07d' % (name.encode(), i % 9) and c.munmap(p, 9 * PAGE, 0) == 0
rewrite('a')
threads = [threading.Thread(target=rewrite, args=name) for name in 'bcde']
print([t.start() for t in threads], [t.join() for t in threads])
print(os.truncate('f', 8 * PAGE), look(kept, [0, 1, 5]))
pause()
print(look(kept, [0, 1, 5, 6, 7]))
'''),
    'rewritten-half-unmapped': (1, None, '''
pause()
p = mapped(fd, 16, R, SHARED)
print(look(p, [0]), c.munmap(p + PAGE, 15 * PAGE, 0), os.write(os.open('f', os.O_WRONLY), b'new'), look(p, [0], 4))
'''),
    'advice': (0, None, '''
p = mapped(fd, 4)
print(c.madvise(p + PAGE, PAGE, 16))
pause()
q = mapped(fd, 4)
print(c.madvise(p, PAGE, 10), c.madvise(p + PAGE, PAGE, 17), c.madvise(q, PAGE, 16), look(q, range(4)))
pause()
def flags(a):
    lines = open('/proc/self/smaps').read().split('\\n')
    for i, line in enumerate(lines):
        lo, _, hi = line.partition(' ')[0].partition('-')
        if hi and int(lo, 16) <= a < int(hi, 16):
            return sorted(set(next(x for x in lines[i:] if x.startswith('VmFlags:')).split()) & {'dc', 'dd'})
print(flags(p), flags(p + PAGE), flags(p + 2 * PAGE), flags(q), flags(q + PAGE), look(p, range(4)))
'''),
    # What a host cannot stand in for.
    'shared': (1, None, '''
w = os.open('f', os.O_RDWR)
pause()
p = mapped(w, 2, RW, SHARED)
ctypes.memmove(p, b'new', 3)
print(os.pread(fd, 4, 0), look(p, [0, 1]))
'''),
    # Opened for writing, it could become writable later.
    'shared-later': (1, None, '''
w = os.open('f', os.O_RDWR)
pause()
p = mapped(w, 2, R, SHARED)
print(c.mprotect(p, PAGE, RW))
ctypes.memmove(p, b'new', 3)
print(os.pread(fd, 4, 0), look(p, [0, 1]))
'''),
    # Its descriptor does not allow writing, whether it was mapped at home or on the host.
    **{f'shared-protected-{which}': (1, None, f'''
early = mapped(fd, 3, R, SHARED)
pause()
late = mapped(fd, 3, R, SHARED)
print(c.mprotect({which} + PAGE, PAGE, RW), errno.errorcode[ctypes.get_errno()])
''') for which in ('early', 'late')},
    'part-unmapped': (1, None, '''
c.mremap.restype, c.mremap.argtypes = ctypes.c_void_p, [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_size_t, ctypes.c_int]
p = mapped(-1, 2, RW, SHARED | ANON)
pause()
ctypes.memmove(p + PAGE, b'new', 3)
print(c.munmap(p + PAGE, PAGE, 0), look(c.mremap(p, PAGE, 2 * PAGE, 1), [1], 3))
'''),
    # A private mapping shows what the process writes, by a descriptor that it opens later or has already.
    'private-opened': (1, None, '''
pause()
p = mapped(fd, 2)
print(look(p, [0]), os.write(os.open('f', os.O_WRONLY), b'no'), look(p, [0]))
'''),
    'private-written': (1, None, '''
w = os.open('f', os.O_RDWR)
pause()
p = mapped(w, 2)
print(look(p, [0]), os.write(w, b'no'), look(p, [0]))
'''),
    'device': (1, None, '''
z = os.open('/dev/zero', os.O_RDWR)
pause()
print(look(mapped(z, 2, RW), [0, 1], 4))
'''),
    'low': (1, None, '''
pause()
p = mapped(fd, 2, R, PRIVATE | 0x40)
print(p < 1 << 31, look(p, [0, 1]))
'''),
    'limit': (1, None, '''
size = int(open('/proc/self/statm').read().split()[0]) * PAGE
resource.setrlimit(resource.RLIMIT_AS, (size + (32 << 20), size + (32 << 20)))
pause()
big = os.memfd_create('big')
os.ftruncate(big, 64 << 20)
print(mapped(big, 16384), look(mapped(fd, 2), [0, 1]))
'''),
    'memory': (1, 'guest-map', '''
pause()
p = mapped(fd, 4)
print(look(p, range(4)))
print(mapped(fd, 2, R, PRIVATE | FIXED, p + PAGE, 8) == p + PAGE, look(p, range(4)))
'''),
    'memory-covered': (1, 'guest-map', '''
p = mapped(fd, 4)
print(look(p, range(4)))
pause()
print(mapped(fd, 2, R, PRIVATE | FIXED, p + PAGE, 8) == p + PAGE, look(p, range(4)))
'''),
    # Where the deputy has the memory that it makes calls with (src/home/core/buffers.c): its own, which can go elsewhere, ...
    'scratch': (0, None, '''
at = 0x200000000000 + os.getpid() % 1024 * (64 << 20)
pause()
print(os.pread(fd, 3, 0), mapped(fd, 8, R, PRIVATE | FIXED, at) == at, look(at, range(8)), os.pread(fd, 3, PAGE), look(at, range(8)))
'''),
    # ... and another's, which is in use.
    'scratch-used': (1, None, '''
r, w = os.pipe()
got = []
t = threading.Thread(target=lambda: got.append(os.read(r, 10)))
t.start()
while open(f'/proc/self/task/{t.native_id}/wchan').read() in ('', '0') and not open(
    f'/proc/self/task/{t.native_id}/syscall').read().startswith('0 '): pass
at = 0x200000000000 + t.native_id % 1024 * (64 << 20)
pause()
p = mapped(fd, 8, R, PRIVATE | FIXED, at)
print(p == at, look(at, range(8)), os.write(w, b'through'))
t.join()
print(got)
'''),
}


def one(y, name):
    times, fault, text = CASES[name]
    promises.there_and_back(y, [sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + text], times, fault)


COUNTS = '''
import mmap
w = os.open('f', os.O_RDWR)
m, i = mmap.mmap(w, 8 * PAGE), 0
m[:8] = m[7 * PAGE:7 * PAGE + 8] = bytes(8)
while True:
    i += 1
    m[:8] = i.to_bytes(8, 'little')
    m[7 * PAGE:7 * PAGE + 8] = i.to_bytes(8, 'little')
    os.write(1, b'%d\\n' % i)
'''


def other_user(y: Yard) -> None:
    """A file that a process writes by a mapping stays at home while a process of another user has it open."""
    text = "import mmap\nm = mmap.mmap(os.open('f', os.O_RDWR), PAGE)\nos.close(fd)\npause()"
    argv = ['/usr/bin/python3', '-IS', '-c', promises.PAUSE + PRELUDE + text]
    with contextlib.closing(promises.Program(argv, boundaries=True, user=65534)) as p:
        assert promises.at_pause(y, p), f'it does not begin: {p.finish(y.pump)}'
        with open(f'{p.dir}/f', 'r+b'):
            r, _, _, _, why = y.move(p.pid, 'h1')
        assert r == 0, why
        with open(f'/proc/{p.pid}/maps') as here, open(f'/proc/{promises.guest_of(y, p.pid)}/maps') as there:
            at, = (line.split()[0] for line in here if ' rw-s ' in line and line.endswith('/f\n'))
            assert f'{at} ---' in there.read(), 'it has moved along'


def untracked(y: Yard) -> None:
    """A host with Linux before 6.7 cannot tell which pages were written. Those that never could be stay the file's."""
    text = PRELUDE + '''
import sys
def child_keeps(at):
    # What a child finds at home, after its maker has mapped the file anew.
    r, w = os.pipe()
    if not (pid := os.fork()):
        os.read(r, 1), c.msync(0, 0, 0), os._exit(ctypes.string_at(at, 1)[0])
    mapped(fd, 4, R, PRIVATE | FIXED, at), os.write(w, b'.')
    return os.waitpid(pid, 0)[1] >> 8
def store(at, byte): return c.mprotect(at, PAGE, RW) == 0 and ctypes.memset(at, byte, 1) == at and c.mprotect(at, PAGE, R) == 0
''' + asked.ANSWERS
    y.send('fault agent guest-track')
    try:
        with asked.Asked(y, [sys.executable, '-IS', '-c', text], 'home') as g:
            old, new, uncounted = g('mapped(fd, 4), mapped(fd, 4), mapped(fd, 4, R, PRIVATE | 0x4000)')
            others = g('[at for at in [mapped(fd, 4) for _ in range(10)] if store(at, 49)]')
            assert g(f'store({old + PAGE}, 49) and store({new}, 49)')
            g.move('h1')
            assert g(f'[child_keeps(at) for at in {others}]') == [49] * 10
            assert g(f'mapped(fd, 4, R, PRIVATE | FIXED, {new})') == new
            # The first store changes nothing, but parts the page from the file.
            assert g(f'store({old + 2 * PAGE}, 99) and store({new + PAGE}, 50) and store({uncounted + PAGE}, 51)')
            for host in 'h2', 'home':
                assert g(f'look({old}, range(4)), look({new}, range(4))') == (b'aa 1b cc dd', b'aa 2b cc dd') and g.has_stayed()
                g.move(host)
            with open(f'{g.dir}/f', 'r+b') as f:
                f.write(b'x' * 4 * PAGE)
            seen = g(f'look({old}, range(4)), look({new}, range(4)), look({uncounted}, [1])')
            assert seen == (b'xx 1b cc xx', b'xx 2b xx xx', b'3b'), seen
    finally:
        y.send('fault agent -')


def ahead(y: Yard) -> None:
    """A guest that goes through a file in order finds as much again on its host. One that jumps about gets little."""
    with asked.Asked(y, [sys.executable, '-IS', '-c', 'import sys\n' + PRELUDE + asked.ANSWERS], 'h1') as g:
        def present_after(pages: str) -> int:
            # The answer to each getppid() comes behind the pages that were asked for.
            g(f'globals().update(p=mapped(numbered("a", 8000), 8000)) or [(look(p, [i]), os.getppid()) for i in {pages}] and 0')
            with open(f'/proc/{promises.guest_of(y, g.p.pid)}/pagemap', 'rb') as f:
                return sum(entry >> 63 for entry in memoryview(os.pread(f.fileno(), 8000 * 8, g('p // PAGE') * 8)).cast('Q'))
        for pages, least, most in ('range(1100)', 1900, 2300), ('range(4200)', 4900, 5300), ('range(0, 8000, 100)', 80, 700):
            n = present_after(pages)
            assert least <= n <= most, f'{n} pages are on the host after it has touched {pages}'
            g('c.munmap(p, 8000 * PAGE, 0), os.unlink("a")')
        assert g.has_stayed()


def around(y: Yard) -> None:
    """A fault brings the pages before it, too."""
    with asked.Asked(y, [sys.executable, '-IS', '-c', 'import sys\n' + PRELUDE + asked.ANSWERS], 'h1') as g:
        g('globals().update(p=mapped(numbered("a", 3200), 3200))')
        before = g.waits()
        assert g('look(p, reversed(range(3200)), 8)') == b' '.join(b'a%07d' % i for i in reversed(range(3200)))
        waits = g.waits() - before
        assert waits < 3200 / 4, f'it has waited {waits} times'
        assert g.has_stayed()


def columns(y: Yard) -> None:
    """Pages come ahead for each of twenty ranges that the guest goes through side by side."""
    with asked.Asked(y, [sys.executable, '-IS', '-c', 'import sys\n' + PRELUDE + asked.ANSWERS], 'h1') as g:
        g('globals().update(p=mapped(numbered("a", 20000), 20000))')
        before, pages = g.waits(), '[k * 1000 + i for i in range(1000) for k in range(20)]'
        assert g(f'look(p, {pages}, 8)') == b' '.join(b'a%07d' % (k * 1000 + i) for i in range(1000) for k in range(20))
        waits = g.waits() - before
        assert waits < 20000 / 16, f'it has waited {waits} times'


def many(y: Yard) -> None:
    """Neither node reads all mappings for each new one. What the guest has unmapped does not pile up in the deputy."""
    def read_by_helpers() -> list[int]:
        def calls(pid: int) -> int:
            with open(f'/proc/{pid}/io') as f:
                return int(dict(line.split(':') for line in f)['syscr'])
        return [calls(pid) for pid in y.helpers(g.p.pid)]

    def in_deputy() -> int:
        with open(f'/proc/{g.p.pid}/maps') as f:
            return sum(line.endswith('/f\n') for line in f)
    with asked.Asked(y, [sys.executable, '-IS', '-c', 'import sys\n' + PRELUDE + asked.ANSWERS], 'h1') as g:
        g('globals().update(held=[mapped(fd, 1) for _ in range(2000)])')
        before = read_by_helpers()
        g('held.extend(mapped(fd, 1, off=i % 7 * 2) for i in range(700))')
        reads = [now - then for now, then in zip(read_by_helpers(), before)]
        assert g('[look(p, [0], 1) for p in held[2000:]]') == [bytes([97 + i % 7 * 2]) for i in range(700)]
        if tuple(map(int, os.uname().release.split('.')[:2])) >= (6, 11):
            assert max(reads) < 700 * 15, f'shepherd and agent read {reads} times for 700 mappings'
        g('[(held.append(mapped(fd, 1)), c.munmap(held.pop(-2), PAGE, 0)) for _ in range(2000)] and 0')
        assert in_deputy() < 3100, f'the deputy has {in_deputy()} mappings for 2700'
        g('[c.munmap(p, PAGE, 0) for p in held[::2]] and 0')
        promises.wait_until('the deputy unmaps them, too', lambda: in_deputy() < 1400, 60, y.pump)
        assert g.has_stayed()


def held_by(pid: int, name: str) -> int:
    """Mappings and descriptors of files whose path contains the name."""
    def target(fd: str) -> str:
        with contextlib.suppress(FileNotFoundError):
            return os.readlink(f'/proc/{pid}/fd/{fd}')
        return ''
    with open(f'/proc/{pid}/maps') as f:
        return sum(name in line for line in [*f, *map(target, os.listdir(f'/proc/{pid}/fd'))])


def let_go(y: Yard) -> None:
    """Deleted files that the guest has unmapped lose their space, also while it only waits; and they do not pile up."""
    once = "(n := numbered(name, 4), os.unlink(name), p := mapped(n, 4, R, SHARED), look(p, [1]), os.close(n), p)[-1]"
    with asked.Asked(y, [sys.executable, '-IS', '-c', 'import sys\n' + PRELUDE + asked.ANSWERS], 'h1') as g:
        def held() -> int:
            return sum(held_by(pid, '/gone') for pid in (g.p.pid, y.helpers(g.p.pid)[0]))
        g(f'globals().update(once=lambda name: {once})')
        g('globals().update(p=once("gone"))')
        assert held() == 2, f'the deputy and its shepherd hold the file {held()} times'
        g('c.munmap(p, 4 * PAGE, 0)')
        promises.wait_until('the file is let go', lambda: not held(), 30, y.pump)
        g.begin('[c.munmap(once(f"gone{i}"), 4 * PAGE, 0) for i in range(4000)] and 0')
        g.end(600)  # tens of thousands of trips, and no pause in which the files would be let go anyway
        assert held() < 2000, f'{held()} of 4000 files are still in use'
        assert g.has_stayed()


def others_write(y: Yard) -> None:
    """Who writes a file brings home only a guest that still maps it."""
    with asked.Asked(y, [sys.executable, '-IS', '-c', 'import sys\n' + PRELUDE + asked.ANSWERS], 'h1') as g:
        def write(text: bytes) -> None:
            with open(f'{g.p.dir}/f', 'r+b') as f:
                f.write(text)
        for i in range(5):
            assert g('(p := mapped(fd, 4, R, SHARED), look(p, [0]), c.munmap(p, 4 * PAGE, 0))[1]') == (b'%02d' % (i - 1) if i else b'aa')
            write(b'%02d' % i)
        assert g.has_stayed()
        assert g('globals().update(p=mapped(fd, 4, R, SHARED)) or look(p, [0])') == b'04'
        write(b'no')
        assert g('look(p, [0])') == b'no'


def asked_guest(y: Yard, place: str) -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-c', 'import fcntl, sys\n' + PRELUDE + asked.ANSWERS], place)


def private_written_by_others(y: Yard) -> None:
    """A private mapping shows what others write. A process stays home while they have the file open."""
    for place in 'home', 'h1':
        with asked_guest(y, place) as g:
            p = g('mapped(fd, 2)')
            g.move('h2')
            assert g(f'look({p}, [0])') == b'aa'
            with open(f'{g.dir}/f', 'r+b', buffering=0) as f:
                f.write(b'no')
                assert g(f'look({p}, [0])') == b'no'
                assert 'which others may write' in y.move(g.p.pid, 'h1')[4]


def protected_on_second_host(y: Yard) -> None:
    with asked_guest(y, 'h1') as g:
        p = g('mapped(fd, 2, R, SHARED)')
        g.move('h2')
        assert g(f'c.mprotect({p}, PAGE, RW)') == -1


def killed(y: Yard) -> None:
    """A store to a mapped file that no call has followed outlives the guest."""
    for sig in signal.SIGKILL, signal.SIGTERM:
        with asked_guest(y, 'home') as g:
            p = g('mapped(os.open("f", os.O_RDWR), 1, RW, SHARED)')
            g.move('h1')
            g.begin(f'ctypes.memmove({p}, b"new", 3), any(ctypes.memset({p} + 8, i & 255, 1) < 0 for i in range(1 << 62))')
            with open(f'/proc/{promises.guest_of(y, g.p.pid)}/mem', 'rb', buffering=0) as memory:
                promises.wait_until('it has stored', lambda: os.pread(memory.fileno(), 3, p) == b'new', 60, y.pump)
            os.kill(g.p.pid, sig)
            assert g.p.finish(y.pump)[0] == -sig
            with open(f'{g.dir}/f', 'rb') as f:
                assert f.read(3) == b'new', sig


def write_lease(y: Yard) -> None:
    """A move would break the process's own lease, also one that only its mapping keeps."""
    for then in 'None', 'os.close(fd)':
        with asked_guest(y, 'home') as g:
            p = g('mapped(fd, 1, R, SHARED)')
            assert g(f'fcntl.fcntl(fd, fcntl.F_SETLEASE, fcntl.F_WRLCK), {then}')[0] == 0
            assert 'write lease' in y.move(g.p.pid, 'h1')[4]
            assert g(f'look({p}, [0])') == b'aa'


def countless(y: Yard) -> None:
    """A guest comes home once it has mapped as many files as an image has numbers for. Each memfd is another file, and mapped as code."""
    some = 'sum(os.fchmod(m := os.memfd_create("m"), 0o600) or c.munmap(mapped(m, 1, R, CODE), PAGE, 0) or os.close(m) or 1 for _ in range(1000))'
    with asked.Asked(y, [sys.executable, '-IS', '-c', 'import sys\n' + PRELUDE + asked.ANSWERS], 'h1') as g:
        assert sum(g(some) for _ in range(261)) == 261000 and g.has_stayed()
        assert sum(g(some) for _ in range(2)) == 2000
        promises.wait_until('it comes home', lambda: promises.trips(y, g.p) == 1, 60, y.pump)


def counting(y):
    """A program that counts on h1."""
    p = promises.Program([sys.executable, '-IS', '-c', PRELUDE + COUNTS])
    promises.wait_until('it counts', lambda: os.path.getsize(p.out.name), 60, y.pump)
    moved = y.move(p.pid, 'h1')
    assert moved[0] == 0, moved
    at = os.path.getsize(p.out.name)
    promises.wait_until('it counts on h1', lambda: os.path.getsize(p.out.name) > at + 100, 60, y.pump)
    return p


def host_dies(y):
    """What a program has written by a shared mapping before anybody heard of it is in the file, whatever becomes of its host."""
    p = counting(y)
    try:
        os.kill(y.helpers(p.pid)[1], signal.SIGKILL)
        code, text = p.finish(y.pump)
        with open(f'{p.dir}/f', 'rb') as f:
            data = f.read()
        said, first, last = int(text.split()[-1]), *(int.from_bytes(data[i:i + 8], 'little') for i in (0, 7 * 4096))
        assert code == -signal.SIGKILL and said <= last <= first <= last + 1, (code, said, first, last)
    finally:
        p.close()


def host_is_silent(y):
    """Who opens such a file is refused when the program does not come home, and finds all when it has."""
    p = counting(y)
    agent = y.helpers(p.pid)[1]
    try:
        os.kill(agent, signal.SIGSTOP)
        for code in 1, 0:
            q = subprocess.Popen(['cat', f'{p.dir}/f'], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            promises.wait_until('an answer', lambda q=q: q.poll() is not None, 60, y.pump)
            assert q.returncode == code, q.returncode
            if code:  # else the program is at home, and its agent has ended
                os.kill(agent, signal.SIGCONT)
    finally:
        p.close()


def many_openers(y: Yard) -> None:
    """A pool of workers opens a file that the guest writes by a mapping, all before it can come home."""
    text = "import sys\n" + PRELUDE + "p = mapped(os.open('f', os.O_RDWR), 1, RW, SHARED)\n" + asked.ANSWERS
    with asked.Asked(y, [sys.executable, '-IS', '-c', text], 'h1') as g:
        assert g('ctypes.memmove(p, b"new", 3) == p')
        shepherd = int(promises.state(g.p.pid).split('TracerPid:')[1].split(';')[0])
        os.kill(shepherd, signal.SIGSTOP)
        try:
            pool = [subprocess.Popen(['head', '-c3', f'{g.p.dir}/f'], stdout=subprocess.PIPE) for _ in range(100)]
            promises.wait_until('all wait', lambda: all(is_opening(p.pid) for p in pool), 60, y.pump)
        finally:
            os.kill(shepherd, signal.SIGCONT)
        promises.wait_until('all have ended', lambda: all(p.poll() is not None for p in pool), 60, y.pump)
        got = [p.communicate()[0] for p in pool]
        assert got == [b'new'] * len(pool), f'{got.count(b"new")} of {len(pool)} have read it'


def is_opening(pid: int) -> bool:
    with open(f'/proc/{pid}/wchan') as f:
        return 'fanotify' in f.read()


def run(argv):
    y = promises.start_yard()
    more = {'ahead': ahead, 'around': around, 'many': many, 'host-dies': host_dies, 'host-is-silent': host_is_silent, 'other-user': other_user,
            'columns': columns, 'let-go': let_go, 'others-write': others_write, 'countless': countless, 'untracked': untracked,
            'many-openers': many_openers, 'private-written-by-others': private_written_by_others, 'killed': killed,
            'protected-on-second-host': protected_on_second_host, 'write-lease': write_lease}
    names = promises.names_of(argv) or [n for n in [*CASES, *more] if n not in ('host-is-silent', 'countless') or os.environ.get('GODWIT_FULL') == '1']
    if tuple(map(int, os.uname().release.split('.')[:2])) < (6, 6):
        names = [name for name in names if not name.startswith('call-beyond-the-end')]
        print('calls beyond the end of a file are not tried, as they need Linux 6.6')
    promises.each_case(y, [(name, lambda name=name: one(y, name) if name in CASES else more[name](y)) for name in names])


promises.main(run)
