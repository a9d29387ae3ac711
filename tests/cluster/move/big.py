#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A big process runs on its host before it has its memory there, and until its memory is at home again, and never notices.

Each case runs unmoved, and again so that it is on h1 from its first pause on and at home from its second (if it has one).
Both say the same; and it has come home by itself as often as the case says. It does so twice: as always, and so that
no page comes to the host that nothing has asked for.

  big.py [CASE...]
"""
import contextlib
import errno
import os
import re
import signal
import sys
from collections.abc import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises
from yard import Yard

# Page i of `big` is full of the number i, and the whole is more than what is sent while a process stands still.
PRELUDE = '''
import ctypes, errno, hashlib, mmap, os, select, signal, sys, threading, time
c = ctypes.CDLL(None, use_errno=True)
PAGE, N = 4096, 7000
P, S, I, L = ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_long
c.mmap.restype = c.mremap.restype = P
c.mmap.argtypes = [P, S, I, I, I, L]
c.mremap.argtypes = [P, S, S, I, P]
for f in (c.munmap, c.madvise, c.mprotect, c.msync): f.argtypes = [P, S, I]
for f in (c.read, c.write): f.argtypes = [I, P, S]
RW, PRIVATE, ANON, FIXED, NORESERVE = 3, 2, 0x20, 0x10, 0x4000
def new(pages, at=None, flags=0): return c.mmap(at, pages * PAGE, RW, PRIVATE | ANON | flags | (FIXED if at else 0), -1, 0)
def put(at, number, pages=1):
    for i in range(pages): ctypes.memmove(at + i * PAGE, (number + i).to_bytes(8, 'little') * 512, PAGE)
def page(at): return ctypes.string_at(at, PAGE)
def number(at):
    p = page(at)
    return int.from_bytes(p[:8], 'little') if p == p[:8] * 512 else p[:8] + b'...' + p[-8:]
def all_of(at, pages=N): return hashlib.sha256((ctypes.c_char * (pages * PAGE)).from_address(at)).hexdigest()[:16]
big = new(N)
put(big, 0, N)
at = lambda i: big + i * PAGE
'''

# name: (how often it comes home by itself, text)
CASES = {
    'touched': (0, '''
pause()
print([number(at(i * 7919 % N)) for i in range(100)])
put(at(100), 7)
pause()
print(number(at(100)), all_of(big))
'''),
    'whole': (0, '''
pause()
print(all_of(big))
'''),
    # Freed pages are zero, also those that the host never had.
    'dropped': (0, '''
pause()
print(c.madvise(at(100), 3000 * PAGE, 4), [number(at(i)) for i in (99, 100, 2000, 3099, 3100)])
put(at(200), 1)
print(all_of(big))
pause()
print(all_of(big))
'''),
    # Freed pages of a file are the file's again, not what the deputy still has of them.
    'dropped-of-a-file': (0, '''
with open('f', 'wb') as f: f.write(b'file' * 2048)
m = c.mmap(None, 2 * PAGE, RW, PRIVATE, os.open('f', os.O_RDONLY), 0)
put(m, 7, 2)
c.mprotect(m + PAGE, PAGE, 1)
pause()
print(number(m), c.madvise(m, 2 * PAGE, 4), page(m)[:4])
pause()
print(page(m + PAGE)[:4])
'''),
    # On a host, such a page leaves a marker that looks like a page in swap.
    'dropped-and-passed': (0, '''
with open('f', 'wb') as f: f.write(b'file' * 2048)
m = c.mmap(None, 2 * PAGE, RW, PRIVATE, os.open('f', os.O_RDONLY), 0)
r, w = os.pipe()
pause()
print(page(m)[:4], c.madvise(m, 2 * PAGE, 4), c.write(w, m, 8), c.read(r, m + PAGE + 1, 8), page(m + PAGE)[:12])
'''),
    # The host's kernel lets the stack grow for the agent, but gives it no page that is missing.
    'stack-grows': (0, '''
def lowest(): return int(next(line for line in open('/proc/self/maps') if '[stack]' in line).split('-')[0], 16)
for low in range(lowest(), lowest() - 600 * PAGE, -PAGE): ctypes.memset(low, 1, PAGE)
r, w = os.pipe()
pause()
print(os.write(w, b'deep'), c.read(r, low - 2 * PAGE, 4), ctypes.string_at(low - 2 * PAGE, 5))
'''),
    # The deputy still has the file there.
    'grown-over-a-file': (0, '''
with open('f', 'wb') as f: f.write(b'file' * 20480)
c.mmap(at(N - 20), 20 * PAGE, 1, PRIVATE | FIXED, os.open('f', os.O_RDONLY), 0)
r, w = os.pipe()
pause()
print(c.munmap(at(N - 20), 20 * PAGE, 0), c.mremap(big, (N - 20) * PAGE, N * PAGE, 0, None) == big)
print(c.write(w, at(N - 10), 8), os.read(r, 8), all_of(big))
'''),
    # A page at another address is still the page that home has.
    'moved-to': (1, '''
to = new(2 * N)
pause()
print(c.mremap(at(1000), 3000 * PAGE, 3000 * PAGE, 3, to + PAGE) == to + PAGE, [number(to + i * PAGE) for i in (0, 1, 2, 1500, 3000, 3001)])
print(new(3000, at(1000)) == at(1000), [number(at(i)) for i in (999, 1000, 3999, 4000)])
r, w = os.pipe()
os.write(w, b'x')
fds = (ctypes.c_int * 2).from_address(at(2000))  # the deputy has it at the same address
fds[0], fds[1] = r, 1
print(c.poll(P(at(2000)), 1, 1000), fds[1] >> 16, number(to + 1001 * PAGE), number(to + 1002 * PAGE))
print(all_of(big), all_of(to, 2 * N))
'''),
    'moved-away': (0, '''
c.mmap(at(N), PAGE, RW, PRIVATE | ANON, -1, 0)  # a wall, unless something else lies there
pause()
q = c.mremap(at(0), N * PAGE, 2 * N * PAGE, 1, None)
print(q != big, [number(q + i * PAGE) for i in (0, 1, N - 1, N, 2 * N - 1)], new(N, big) == big)
r, w = os.pipe()
os.write(w, b'x')
fds = (ctypes.c_int * 2).from_address(at(2000))  # the deputy has it at the same address
fds[0], fds[1] = r, 1
print(c.poll(P(at(2000)), 1, 1000), fds[1] >> 16, [number(q + i * PAGE) for i in (1999, 2000, 2001)])
print(c.mremap(q, 2 * N * PAGE, 100 * PAGE, 0, None) == q, number(q + 99 * PAGE))
pause()
print(all_of(q, 100))
'''),
    'moved-twice': (1, '''
pause()
q = c.mremap(at(0), 100 * PAGE, 100 * PAGE, 5, None)  # MREMAP_DONTUNMAP
print([number(at(i)) for i in (0, 99, 100)], [number(q + i * PAGE) for i in (0, 99)])
print(all_of(big), all_of(q, 100))
'''),
    'unmapped': (0, '''
pause()
print(c.munmap(at(500), 1000 * PAGE, 0), new(400, at(600)) == at(600), [number(at(i)) for i in (499, 600, 999, 1500)])
put(at(700), 5)
pause()
print(number(at(700)), all_of(big, 500), all_of(at(600), 400), all_of(at(1500), N - 1500))
'''),
    # What is given up and then grown over is new memory, in place and after a move.
    'regrown': (0, '''
pause()
print(c.mremap(big, N * PAGE, 1000 * PAGE, 0, None) == big, c.mremap(big, 1000 * PAGE, 3000 * PAGE, 0, None) == big)
print([number(at(i)) for i in (999, 1000, 2999)], c.munmap(at(1000), 1000 * PAGE, 0))
print(c.mremap(big, 1000 * PAGE, 1500 * PAGE, 0, None) == big, all_of(big, 1500))
'''),
    # Each gets the place that another has just left.
    'moved-by-threads': (0, '''
def work(k):
    p, n = at(k * 800), 100
    for _ in range(40):
        p, n = c.mremap(p, n * PAGE, (n + 50) * PAGE, 1, None), n + 50
        new(1)
    out.append((k, all_of(p, n)))
go, out = threading.Event(), []
all = [threading.Thread(target=lambda k=k: (go.wait(), work(k))) for k in range(8)]
for t in all: t.start()
pause()
go.set()
for t in all: t.join()
print(sorted(out))
'''),
    'protected': (1, '''
pause()
print(c.mprotect(at(10), 4 * PAGE, 0), c.write(1, at(11), 1), errno.errorcode[ctypes.get_errno()], c.mprotect(at(10), 4 * PAGE, 1), number(at(12)))
print(c.mprotect(at(10), 4 * PAGE, RW))
print(all_of(big))
'''),
    # A file takes the place of memory: whoever has it, the rest stays.
    'covered': (0, '''
open('f', 'wb').write(bytes(range(97, 101)) * 4096)
fd = os.open('f', os.O_RDONLY)
pause()
print(c.mmap(at(300), 4 * PAGE, RW, PRIVATE | FIXED, fd, 0) == at(300), page(at(301))[:8], number(at(299)), number(at(304)))
c.munmap(at(1000), 4 * PAGE, 0)
q = c.mmap(at(1000), 4 * PAGE, 1, PRIVATE, fd, 0)
print(q == at(1000), page(q)[:8], number(at(999)), number(at(1004)))
pause()
print(page(at(303))[:8], all_of(big, 300), all_of(at(304), 600))
'''),
    # The same where the host has all that the file covers, or knows it to be zero.
    'covered-later': (0, '''
open('f', 'wb').write(bytes(range(97, 101)) * 4096)
fd = os.open('f', os.O_RDONLY)
pause()
print(c.madvise(at(300), 4 * PAGE, 4), c.mmap(at(300), 4 * PAGE, RW, PRIVATE | FIXED, fd, 0) == at(300), page(at(301))[:8])
print(all_of(big))
'''),
    # What the kernel at home reads and writes.
    'calls': (0, '''
f = os.open('f', os.O_RDWR | os.O_CREAT)
pause()
print(c.write(f, at(50), 300 * PAGE), hashlib.sha256(os.pread(f, 300 * PAGE, 0)).hexdigest()[:16])
os.pwrite(f, b'from the file', 0)
os.lseek(f, 0, 0)
print(c.read(f, at(2000) + 100, 13), ctypes.string_at(at(2000) + 92, 29), c.read(f, at(3000) - 6, 12), ctypes.string_at(at(3000) - 8, 16))
print(c.getcwd(P(at(4000) + 8), 4000) != 0, page(at(4000))[:8], page(at(4000))[-8:])
pause()
print(all_of(at(2001), 900), all_of(at(4001), 100))
'''),
    'threads': (0, '''
def work(k, out): out.append((k, [number(at((i * 8 + k) * 251 % N)) for i in range(200)]))
go, out = threading.Event(), []
waits = threading.Thread(target=lambda: (go.wait(), work(0, out)))
waits.start()
pause()
more = [threading.Thread(target=work, args=(k, out)) for k in range(1, 8)]
for t in more: t.start()
go.set()
for t in more + [waits]: t.join()
print(sorted(out))
'''),
    # The child's memory is a copy of what its parent has not seen yet.
    'forked': (0, '''
pause()
sys.stdout.flush()
pid = os.fork()
put(at(5), 1 if pid else 2)
print(all_of(big), flush=True) if not pid else os.waitpid(pid, 0)
if not pid: os._exit(0)
print(all_of(big))
'''),
    # Handlers whose stack is in such memory.
    'signals': (0, '''
class Stack(ctypes.Structure): _fields_ = [('sp', P), ('flags', I), ('size', S)]
class Action(ctypes.Structure): _fields_ = [('handler', P), ('mask', ctypes.c_ulong * 16), ('flags', I), ('restorer', P)]
seen = []
handler = ctypes.CFUNCTYPE(None, I)(lambda s: seen.append(s))
print(c.sigaltstack(ctypes.byref(Stack(at(3000), 0, 256 * PAGE)), None))
print(c.sigaction(signal.SIGUSR1, ctypes.byref(Action(ctypes.cast(handler, P), flags=0x08000000)), None))
pause()
for i in range(3): os.kill(os.getpid(), signal.SIGUSR1)
print(seen, all_of(big, 3000), all_of(at(3256), N - 3256))
'''),
    'another-program': (1, '''
pause()
sys.stdout.flush()
try: os.execv('/no/such/program', ['x'])
except OSError as e: print(e.errno, number(at(77)), flush=True)
os.execv('/bin/echo', ['echo', 'another program'])
'''),
    # Much room, in which little is.
    'sparse': (0, '''
room = new(4 << 18, flags=NORESERVE)
for i in range(0, 4 << 18, 997): put(room + i * PAGE, i)
put(room + (1000 << 8) * PAGE, 9, 1000)
pause()
print([number(room + i * PAGE) for i in (0, 1, 997, 998, 1 << 18, 1000 << 8, (1000 << 8) + 999, (4 << 18) - 1)])
pause()
print([number(room + i * PAGE) for i in range(0, 4 << 18, 997 * 20)], number(room + ((1000 << 8) + 500) * PAGE), all_of(big))
'''),
    # Thousands of mappings side by side, some of which are others at home than on the way there.
    'many': (0, '''
def protect(at, pages, k):
    for i in range(0, pages, 2): c.mprotect(at + i * PAGE, PAGE, k)
def protection(at, pages):  # of each page
    said = hashlib.sha256()
    for line in open('/proc/self/maps'):
        a, b = (max(at, min(int(x, 16), at + pages * PAGE)) for x in line.split()[0].split('-'))
        said.update(line.split()[1].encode() * ((b - a) // PAGE))
    return said.hexdigest()[:16]
many, more = new(N), new(N)
put(many, 0, N)
protect(many, N, 1)
handled = signal.signal(signal.SIGILL, signal.SIG_IGN)
pause()
print(protection(many, N), all_of(many))
protect(many, 1000, RW)
put(many, 7, 500)
protect(many + 500 * PAGE, 400, 0)
print(c.munmap(many + 3000 * PAGE, 500 * PAGE, 0), new(100, many + 3100 * PAGE) == many + 3100 * PAGE)
put(more, 5, N)
protect(more + PAGE, N - 1, 1)
pause()
print(protection(many, N), protection(more, N), all_of(more), all_of(many, 500), all_of(many + 3500 * PAGE, 3000), number(many + 3150 * PAGE))
print(signal.getsignal(signal.SIGILL) == signal.SIG_IGN, 'SigIgn:\t0000000001001008' in open('/proc/self/status').read())
protect(many, N - 4000, RW)
print(all_of(many, 3000), [number(many + i * PAGE) for i in (501, 899, 2999, 3500)])
'''),
    'grows': (0, '''
words = [str(i) * 3 for i in range(300000)]
pause()
words += [str(i) * 5 for i in range(300000)]
print(hashlib.sha256(''.join(words).encode()).hexdigest())
pause()
print(hashlib.sha256(''.join(words).encode()).hexdigest(), ' um' in open('/proc/self/smaps').read())
'''),
    'seen': (0, '''
pause()
t = open('/proc/self/smaps').read()
print([w for w in ('um', 'uw') if f' {w}' in t], open('/proc/self/cmdline').read()[-20:])
'''),
}


JOURNEY = (('h1', 'guest-postcopy'), ('h2', None), ('h3', 'guest-postcopy'), ('home', None), ('h2', None))


def journey(y, _):
    """From place to place, also before all memory has come."""
    text = """
for i in range(5):
    pause()
    put(at(i * 900 + 5), i, 10)
    print([number(at(i * 7919 % N)) for i in range(50)])
print(all_of(big))
"""
    argv = [sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + text]
    want = promises.unmoved(argv)
    p = promises.Program(argv, boundaries=True)
    try:
        for host, fault in JOURNEY:
            assert promises.at_pause(y, p), 'it has ended'
            y.send(f'fault agent {fault or "-"}')
            r, _, _, _, why = y.move(p.pid, host)
            assert r == 0, f'it does not go to {host}: {why}'
            p.go(p.pid)
        got = p.finish(y.pump)
        assert got == want, f'{got} instead of {want}'
        return [], ''
    finally:
        y.send('fault agent -')
        p.close()


# What travels when a process comes home is next to nothing while it stands still, whatever it does at that time.
BUSY_WITH = {
    'running': '''
while away():
    for i in range(0, N, 37): number(at(i))
    put(at(100), 100, 10)
''',
    # Faster than it travels, so it is slowed down; meanwhile its threads take signals and wait for each other.
    'rewrites': '''
view = memoryview((ctypes.c_char * (N * PAGE)).from_address(big)).cast("B")
firsts, turn, ticks = bytes(view[::PAGE]), threading.Lock(), []
def rewrite():
    while away():
        with turn:
            for i in range(100): view[::PAGE] = firsts
signal.signal(signal.SIGALRM, lambda *a: ticks.append(1))
signal.setitimer(signal.ITIMER_REAL, 0.02, 0.02)
other = threading.Thread(target=rewrite)
other.start()
rewrite()
other.join()
seen = len(ticks)
while len(ticks) == seen: signal.pause()
signal.setitimer(signal.ITIMER_REAL, 0)
''',
    # Most of its time it waits for a call, in which the host cannot hold it.
    'calls': '''
view, n = memoryview((ctypes.c_char * (N * PAGE)).from_address(big)).cast("B"), 0
while away():
    part = slice(n * PAGE, (n + 500) * PAGE, PAGE)
    view[part], n = bytes(view[part]), (n + 500) % N
    select.select([], [], [], 0.0005)
''',
    # A page may be gone between the look at it and its copy.
    'drops': '''
while away():
    for i in range(100):
        ctypes.memset(at(100), 1, 64 * PAGE)
        c.madvise(at(100), 64 * PAGE, 4)
put(at(100), 100, 64)
''',
    # Files take the place of memory that is being sent ahead.
    'maps': '''
with open('f', 'wb') as f: f.write(bytes(PAGE))
fd, view, n = os.open('f', os.O_RDONLY), memoryview((ctypes.c_char * (N * PAGE)).from_address(big)).cast("B"), 0
firsts = bytes(view[1000 * PAGE::PAGE])
while away():
    if n < 1000 and c.mmap(at(n), PAGE, RW, PRIVATE | FIXED, fd, 0) == at(n): put(at(n), n); n += 1
    view[1000 * PAGE::PAGE] = firsts
''',
    'asleep': '''
if away():
    e = select.epoll()
    e.register(os.open('news', os.O_RDONLY))
    e.poll()
''',
    # With a signal mask of its own.
    'masked': '''
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
if away(): c.ppoll((ctypes.c_int * 2)(os.open('news', os.O_RDONLY), 1), L(1), None, (ctypes.c_ulong * 1)(0))
print(signal.pthread_sigmask(signal.SIG_BLOCK, []))
''',
    # What poll() looks at and answers lies at home where the guest has it: among the memory that comes.
    'polls': '''
r, w = os.pipe()
fds = (ctypes.c_int * 2).from_address(at(2000))
def write():
    while not select.select([], [], [], 0.003)[0] and away(): os.write(w, b'x')
other = threading.Thread(target=write)
other.start()
while away():
    fds[0], fds[1] = r, 1
    said = c.poll(P(at(2000)), 1, 500)
    if said and (said, fds[1], os.read(r, 1)) != (1, 0x10001, b'x'): print(said, fds[:])
other.join()
put(at(2000), 2000)
'''}


def resident(pid):
    """Bytes."""
    with open(f'/proc/{pid}/statm') as f:
        return int(f.read().split()[1]) * 4096


def coming(y, name, was_early=False):
    """was_early: called home before the host has its memory, which home still has."""
    text = f"""
def away(): return 'GODWIT_GO' in os.environ and not os.path.exists('home')
pause()
if away(): os.mkdir('begun')
{BUSY_WITH[name]}
print(all_of(big))
"""
    argv = [sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + text]
    want = promises.unmoved(argv)
    p = promises.Program(argv, boundaries=True)
    os.mkfifo(f'{p.dir}/news')
    news = os.open(f'{p.dir}/news', os.O_RDWR)
    try:
        assert promises.at_pause(y, p), 'it has ended'
        y.send(f'fault agent {"guest-postcopy" if was_early else "-"}')
        r, _, _, _, why = y.move(p.pid, 'h1')
        assert r == 0, f'it does not go to h1: {why}'
        p.go(p.pid)
        promises.wait_until('it has begun', lambda: os.path.isdir(f'{p.dir}/begun'), 30, y.pump)
        if not was_early:
            promises.wait_until('home has its memory free', lambda: resident(p.pid) < 5e6, 10, y.pump)
        r, _, _, _, why = y.move(p.pid, 'home')
        assert r == 0, f'it does not come home: {why}'
        with open(f'{p.dir}/home', 'w'):
            os.write(news, b'x')
        got = p.finish(y.pump)
        assert got == want, f'{got} instead of {want}'
    finally:
        y.send('fault agent -')
        os.close(news)
        p.close()
    early = re.search(rf'process {p.pid}: (\d+)\.\d MB came before it stood still, (\d+)', y.logged())
    assert early and (int(early[1]) > 20) != was_early and int(early[2]) < 20, f'its memory came home with it: {early}'
    return [], ''


@contextlib.contextmanager
def without_its_memory(y: Yard, text: str, at_home: str = '') -> Iterator[promises.Program]:
    """It runs on h1 and gets only the pages that it touches. In the end it says what it says unmoved."""
    prelude = "def waits(name): return 'GODWIT_GO' in os.environ and not os.path.exists(name)\npause()\nos.mkdir('begun')\n"
    argv = [sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + at_home + prelude + text]
    want = promises.unmoved(argv)
    with contextlib.closing(promises.Program(argv, boundaries=True)) as p:
        assert promises.at_pause(y, p), 'it has ended'
        y.send('fault agent guest-postcopy')
        r, _, _, _, why = y.move(p.pid, 'h1')
        y.send('fault agent -')
        assert r == 0, f'it does not go to h1: {why}'
        p.go(p.pid)
        promises.wait_until('it has begun', lambda: os.path.isdir(f'{p.dir}/begun'), 30, y.pump)
        yield p
        got = p.finish(y.pump)
        assert got == want, f'{got} instead of {want}'


def child_drops(y: Yard, _: str) -> tuple[list[str], str]:
    """It forks before its deputy has dropped its memory. The child's deputy drops its copy, too."""
    text = '''
if not (pid := os.fork()):
    while waits('dropped'): pass
    print(all_of(big), flush=True)
    os._exit(0)
os.waitpid(pid, 0)
'''
    with without_its_memory(y, text) as p:
        child, = promises.wait_until('it has a child', lambda: p.descendants()[1:], 30, y.pump)
        promises.wait_until('home has the memory free', lambda: resident(p.pid) + resident(child) < 10e6, 20, y.pump)
        os.mkdir(f'{p.dir}/dropped')
    return [], ''


def moved_while_coming(y: Yard, _: str) -> tuple[list[str], str]:
    """It moves memory that home still has, and writes at the old address, while its pages go ahead of it."""
    text = '''
view = memoryview((ctypes.c_char * (3000 * PAGE)).from_address(big)).cast('B')
firsts = bytes(view[::PAGE])
def rewrite(seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end: view[::PAGE] = firsts
rewrite(0.001)
os.mkdir('rewrites')
while waits('ordered'): rewrite(0.001)
rewrite(0.03)
q = c.mremap(at(5000), 100 * PAGE, 200 * PAGE, 1, None)
assert c.mremap(big, 5000 * PAGE, 5100 * PAGE, 0, None) == big
put(at(5000), 7, 100)
rewrite(0.3)
while waits('home'): rewrite(0.001)
print(all_of(q, 100), all_of(big))
'''
    with without_its_memory(y, text) as p:
        promises.wait_until('it rewrites', lambda: os.path.isdir(f'{p.dir}/rewrites'), 30, y.pump)
        os.mkdir(f'{p.dir}/ordered')
        r, _, _, _, why = y.move(p.pid, 'home')
        assert r == 0, f'it does not come home: {why}'
        os.mkdir(f'{p.dir}/home')
    return [], ''


def grown_over_another(y: Yard, _: str) -> tuple[list[str], str]:
    """Mappings grow over the places of a larger and of a smaller one, while home has all their pages. There each is one again."""
    at_home = '''
pairs = [(new(5002) + PAGE, low, 4999 - low) for low in (1500, 3500, 2000)]
for base, low, high in pairs:  # each is made apart from all others, or the kernel would merge them again by itself
    c.munmap(base - PAGE, 5002 * PAGE, 0), put(new(low, base), 1, low), put(new(high, base + (low + 1) * PAGE), 9, high)
    c.madvise(base + 101 * PAGE, PAGE, 4), c.madvise(base + 117 * PAGE, PAGE, 4)  # these travel with their neighbours, as zeros
'''
    text = '''
for base, low, high in pairs:
    print(c.munmap(base + (low + 1) * PAGE, high * PAGE, 0), c.mremap(base, low * PAGE, 5000 * PAGE, 0, None) == base)
    put(base + 4000 * PAGE, 7, 9), print([number(base + i * PAGE) for i in range(90, 130)])
c.mprotect(base, 5000 * PAGE, 0)
os.mkdir('grown')
while waits('home'): pass
c.mprotect(base, 5000 * PAGE, RW)
for base, _, _ in pairs: print(all_of(base, 5000), c.mremap(base, 5000 * PAGE, 5001 * PAGE, 1, None) != 2 ** 64 - 1)
'''
    with without_its_memory(y, text, at_home) as p:
        promises.wait_until('they have grown', lambda: os.path.isdir(f'{p.dir}/grown'), 30, y.pump)
        r, _, _, _, why = y.move(p.pid, 'home')
        assert r == 0, f'it does not come home: {why}'
        os.mkdir(f'{p.dir}/home')
    assert copied_mb(y, p.pid) > 2, 'the log does not tell of it'
    return [], ''


# At home, and then on the host. Its kernel makes one mapping of what the deputy has as two.
MERGED = {'side-by-side': ('''
base, other = new(4002) + PAGE, new(2002) + PAGE
put(base, 1, 2000), put(other, 9, 2000), c.mremap(other, 2000 * PAGE, 2000 * PAGE, 3, base + 2000 * PAGE)  # as realloc() does
''', ''), 'reservation-opened': ('''
base = c.mmap(None, 4 << 30, 0, PRIVATE | ANON, -1, 0)
c.mprotect(base, 2000 * PAGE, RW), put(base, 1, 2000)
''', 'c.mprotect(base + 2000 * PAGE, 2000 * PAGE, RW), put(base + 2000 * PAGE, 9, 2000)\n')}


def copied_mb(y: Yard, pid: int) -> float:
    return sum(map(float, re.findall(rf'process {pid}: ([\d.]+) MB were copied in the freeze', y.logged())))


def merged(y: Yard, name: str) -> tuple[list[str], str]:
    """Home copies neither part to join them, whether or not it still has the memory."""
    at_home, away = MERGED[name]
    for early in True, False:
        with without_its_memory(y, away + "os.mkdir('merged')\nwhile waits('home'): pass\nprint(all_of(base, 4000))\n", at_home) as p:
            promises.wait_until('they are merged', lambda: os.path.isdir(f'{p.dir}/merged'), 30, y.pump)
            promises.wait_until('home has its memory free', lambda: early or resident(p.pid) < 5e6, 30, y.pump)
            r, _, _, _, why = y.move(p.pid, 'home')
            assert r == 0, f'it does not come home: {why}'
            os.mkdir(f'{p.dir}/home')
        assert copied_mb(y, p.pid) < 2, f'{copied_mb(y, p.pid)} MB were copied'
    return [], ''


def released_in_parts(y: Yard, _: str) -> tuple[list[str], str]:
    """When all has come, big mappings stop being watched part by part. They end up whole, and a file in one of them is still served."""
    text = '''
with open('f', 'wb') as f: f.write(b'file' * 1024)
c.mmap(wide + 40000 * PAGE, PAGE, 1, PRIVATE | FIXED, os.open('f', os.O_RDONLY), 0)
os.mkdir('mapped')
while waits('end'): select.select([], [], [], 0.01)
print(page(wide + 40000 * PAGE)[:8], number(wide + 20000 * PAGE), number(wide + 39000 * PAGE))
print(number(c.mremap(wide, 40000 * PAGE, 50000 * PAGE, 1, None) + 1000 * PAGE))
'''
    with without_its_memory(y, text, 'wide = new(80000)\nput(wide, 1, 2000)\nput(wide + 39000 * PAGE, 5)\n') as p:
        promises.wait_until('it has mapped the file', lambda: os.path.isdir(f'{p.dir}/mapped'), 30, y.pump)
        promises.wait_until('home has its memory free', lambda: resident(p.pid) < 5e6, 30, y.pump)
        with open(f'/proc/{promises.guest_of(y, p.pid)}/maps') as f:
            ranges = [[int(x, 16) for x in line.split()[0].split('-')] for line in f]
        assert sum(end - start >= 39999 * 4096 for start, end in ranges) == 2, 'a mapping stays split'
        os.mkdir(f'{p.dir}/end')
    return [], ''


def stays_shared(y: Yard, _: str) -> tuple[list[str], str]:
    """A process leaves pages that it shares with its child. The node does not copy them, which would count as faults of the reader."""
    text = '''
waits, wakes = os.pipe()
if not os.fork(): os._exit(os.close(wakes) or len(os.read(waits, 1)))
pause()
print(all_of(big), os.close(wakes), os.wait()[1])
'''
    argv = [sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + text]
    want = promises.unmoved(argv)
    with contextlib.closing(promises.Program(argv, boundaries=True)) as p:
        assert promises.at_pause(y, p), 'it has ended'
        r, _, _, _, why = y.move(p.pid, 'h1')
        assert r == 0, f'it does not go to h1: {why}'
        promises.wait_until('its memory has come', lambda: resident(promises.guest_of(y, p.pid)) > 7000 * 4096, 30, y.pump)
        with open(f'/proc/{y.helpers(p.pid)[0]}/stat') as f:
            faults = int(f.read().rpartition(')')[2].split()[7])
        assert faults < 3500, f'{faults} pages were copied'
        p.go(p.pid)
        got = p.finish(y.pump)
        assert got == want, f'{got} instead of {want}'
    return [], ''


HALF_DROPPED = {'half-dropped-home': 'home', 'half-dropped-on': 'h2', 'half-dropped-forks': 'os.waitpid(os.fork() or os._exit(0), 0)',
                'half-dropped-needs-home': 'c.msync(at(0), PAGE, 4)'}


def half_dropped(y: Yard, name: str) -> tuple[list[str], str]:
    """Home serves calls while it drops its copy of the memory, and anything may come in between."""
    what, pages = HALF_DROPPED[name], 16000
    moves = what in ('home', 'h2')
    text = f'''
while waits('go'): select.select([], [], [], 0.005)
put(more, 9, 100)
os.mkdir('served')
{'' if moves else what}
while waits('end'): select.select([], [], [], 0.005)
print(all_of(big), all_of(more, {pages}))
'''
    y.send(f'fault shepherd {",".join(f"shep-drop:{i}" for i in (1, 2, 3))}')
    with without_its_memory(y, text, f'more = new({pages})\nput(more, 1, {pages})\n') as p:
        y.send('fault shepherd -')
        assert y.move(p.pid, 'h1')[0] == -errno.EALREADY  # answered when all has come
        assert resident(p.pid) > 20e6, 'home drops all at once'
        os.mkdir(f'{p.dir}/go')
        promises.wait_until('its calls are served', lambda: os.path.isdir(f'{p.dir}/served'), 30, y.pump)
        if moves:
            r, _, _, _, why = y.move(p.pid, what)
            assert r == 0, f'it does not go to {what}: {why}'
        if not name.endswith('home'):
            promises.wait_until('home has its memory free', lambda: resident(p.pid) < 5e6, 30, y.pump)
        os.mkdir(f'{p.dir}/end')
    return [], ''


def maps_before_room(y: Yard, _: str) -> tuple[list[str], str]:
    """It maps files into memory that its host has chosen to send ahead, while home cannot make room for that yet."""
    text = '''
with open('f', 'wb') as f: f.write(bytes(PAGE))
fd = os.open('f', os.O_RDONLY)
def cover(n): put(c.mmap(more + (8000 + 2 * n) * PAGE, PAGE, RW, PRIVATE | FIXED, fd, 0), n)
for n in range(300):
    cover(n)
    if waits('end'): select.select([], [], [], 0.01)
while waits('end'): select.select([], [], [], 0.01)
print(all_of(big), all_of(more, 16000))
'''
    y.send(f'fault shepherd {",".join(f"shep-drop:{i}" for i in (1, 2, 3))}')
    with without_its_memory(y, text, 'more = new(16000)\nput(more, 1, 16000)\n') as p:
        y.send('fault shepherd -')
        assert y.move(p.pid, 'h1')[0] == -errno.EALREADY  # answered when all has come
        r, _, _, _, why = y.move(p.pid, 'home')
        assert r == 0, f'it does not come home: {why}'
        os.mkdir(f'{p.dir}/end')
    early = re.search(rf'process {p.pid}: (\d+)\.\d MB came before it stood still', y.logged())
    assert early and int(early[1]) > 60, f'its memory came home with it: {early}'
    return [], ''


def order_fails_early(y: Yard, _: str) -> tuple[list[str], str]:
    """An order to come home that has failed during post-copy is not carried out after it."""
    y.send('fault shepherd shep-rebuilt:1')
    with without_its_memory(y, "while waits('end'): sum(range(100000))\nprint(all_of(big))") as p:
        y.send('fault shepherd -')
        assert y.move(p.pid, 'home')[0] != 0, 'the fault was not met'
        promises.wait_until('home has its memory free', lambda: resident(p.pid) < 5e6, 30, y.pump)
        for host in 'h2', 'home':
            r, _, _, _, why = y.move(p.pid, host)
            assert r == 0, f'it does not go to {host}: {why}'
        os.mkdir(f'{p.dir}/end')
    return [], ''


def sleeps_in_loop(pid: int) -> bool:
    with open(f'/proc/{pid}/syscall') as f:
        return f.read().split()[0] == '232'  # epoll_wait


def crosses_order(y: Yard, _: str) -> tuple[list[str], str]:
    """Home asks for pages ahead while it still has the memory; but the host fetches all of that before it reads the request."""
    text = '''
def after(seconds, number):
    end = time.monotonic() + seconds
    while time.monotonic() < end: pass
    return c.syscall(number)
made = new(1100, 0x200000000)
put(made, 1, 1100)
for i in range(100): after(0, 39)
if 'GODWIT_GO' in os.environ:
    after(0, 110), os.mkdir('spins')
    if not after(0.5, 57): os._exit(0)
while waits('end'): select.select([], [], [], 0.005)
print(all_of(big), all_of(made, 1100))
'''
    with without_its_memory(y, text) as p:
        promises.wait_until('it spins', lambda: os.path.isdir(f'{p.dir}/spins'), 30, y.pump)
        (shepherd, agent), guest = y.helpers(p.pid), promises.guest_of(y, p.pid)

        def call() -> str:
            with open(f'/proc/{guest}/syscall') as f:
                return f.read().split()[0]
        promises.wait_until('it computes', lambda: call() not in ('83', '-1'), 30, y.pump)
        os.kill(agent, signal.SIGSTOP)
        try:
            promises.wait_until('it waits for its agent', lambda: call() != 'running', 30, y.pump)
            y.send(f'move {p.pid} home')
            y.helpers(p.pid)  # the yard answers in order
            promises.wait_until('the shepherd has read the order', lambda: sleeps_in_loop(shepherd), 30, y.pump)
        finally:
            os.kill(agent, signal.SIGCONT)
        said = y.wait_line(f'moved {p.pid}')
        assert said.split()[3] == '0', said
        os.mkdir(f'{p.dir}/end')
    return [], ''


def ends_while_ordered(y: Yard, _: str) -> tuple[list[str], str]:
    """An order that waits for the host is answered with the end of the process, which is no fault of Godwit."""
    argv = [sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + 'pause()']
    with contextlib.closing(promises.Program(argv, boundaries=True)) as p:
        assert promises.at_pause(y, p) and y.move(p.pid, 'h1')[0] == 0, 'it does not go to h1'
        shepherd, agent = y.helpers(p.pid)
        os.kill(agent, signal.SIGSTOP)
        try:
            y.send(f'move {p.pid} home')
            y.helpers(p.pid)  # the yard answers in order
            promises.wait_until('the shepherd has read the order', lambda: sleeps_in_loop(shepherd), 30, y.pump)
            os.kill(p.pid, signal.SIGKILL)
        finally:
            os.kill(agent, signal.SIGCONT)
        said = y.wait_line(f'moved {p.pid}')
        assert y.refused[p.pid] == ['no-process'], f'{y.refused[p.pid]}: {said}'
    return [], ''


# What a guest has done to its memory before it has all of it, and a call that only home can make.
NEEDS_HOME = """
pause()
print([number(at(i * 53 % N)) for i in range(100)])
put(at(100), 7, 300)
print(c.madvise(at(1000), 500 * PAGE, 4), c.munmap(at(2000), 700 * PAGE, 0), new(300, at(2100)) == at(2100))
put(at(2150), 1, 20)
print(c.mprotect(at(3000), 50 * PAGE, 1), c.mprotect(at(3100), 50 * PAGE, 0), c.madvise(at(4000), 100 * PAGE, 10))
kept = new(64)
put(kept, 9, 32)
print(c.msync(at(0), PAGE, 4))
print(c.mprotect(at(3100), 50 * PAGE, RW), [number(at(i)) for i in (99, 100, 399, 400, 999, 1000, 1499, 1500, 1999, 2100, 2150, 2169, 2170, 3049, 3149, 4050)])
print(all_of(at(0), 2000), all_of(at(2100), 300), all_of(at(2700), N - 2700), all_of(kept, 64))
"""


def needs_home(y, name):
    """Home still has most of its memory then, and takes only what was written; also when that fails the first time."""
    y.send(f'fault shepherd {"shep-rebuilt:1" if name == "needs-home-again" else "-"}')
    argv = [sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + NEEDS_HOME]
    promises.there_and_back(y, argv, 1, 'guest-postcopy')
    y.send('fault shepherd -')
    if name == 'needs-home-again':
        return [], ''
    came = re.findall(r'home still had its memory, but for (\d+)\.', y.logged())
    assert came and min(map(int, came)) < 10, f'all of its memory came home with it: {came}'
    return [], ''


def one(y, name):
    """A case, in both ways."""
    times, text = CASES[name]
    argv = [sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + text]
    for fault in (None, 'guest-postcopy'):
        promises.there_and_back(y, argv, times, fault)
    return [], ''


def run(argv):
    journeys = {'journey': journey, 'needs-home': needs_home, 'needs-home-again': needs_home, **dict.fromkeys(BUSY_WITH, coming),
                'called-early': lambda y, _: coming(y, 'running', True), 'drops-early': lambda y, _: coming(y, 'drops', True),
                'moved-while-coming': moved_while_coming, 'released-in-parts': released_in_parts, **dict.fromkeys(HALF_DROPPED, half_dropped),
                'order-fails-early': order_fails_early, 'ends-while-ordered': ends_while_ordered, 'crosses-order': crosses_order,
                'maps-before-room': maps_before_room, 'grown-over-another': grown_over_another, 'stays-shared': stays_shared,
                'child-drops': child_drops, **dict.fromkeys(MERGED, merged)}
    names = promises.names_of(argv) or [*journeys, *CASES]
    bad = promises.in_parallel(names, lambda y, name: journeys.get(name, one)(y, name))
    assert not bad, f'{len(bad)} of {len(names)} are wrong'


promises.main(run)
