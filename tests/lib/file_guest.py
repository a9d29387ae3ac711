# SPDX-License-Identifier: GPL-2.0-or-later
"""The guest of tests/cluster/loan/files.py, file-questions.py, writes.py and scans.py, and two ways to change a file at home."""
import os
import sys

import asked

FULL = 'GODWIT_FULL' in os.environ
GUEST = '''
import ctypes, fcntl, mmap, os, resource, signal, socket, subprocess, sys, threading, time, zlib
def code():
    line, = (x for x in open('/proc/self/maps') if 'r-xp' in x and '/libc.so' in x)
    start, end = (int(x, 16) for x in line.split()[0].split('-'))
    return zlib.crc32(ctypes.string_at(start, end - start))
def text(name):
    with open(name) as f: return f.read()
def put(name, text):
    with open(name, 'w') as f: f.write(text)
def fill(name):
    """(bytes that fit, errno)"""
    fd, done = os.open(name, os.O_WRONLY | os.O_CREAT), 0
    try:
        while done < 1 << 26: done += os.write(fd, b'x' * 3000)
    except OSError as e: return done, e.errno
    finally: os.close(fd)
def limit_size():
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1000000, resource.RLIM_INFINITY))
def numbers_with_handler(fd, n):
    """The real handler writes the signal's number. Python's own comes later, and notes the size."""
    handled = []
    signal.signal(signal.SIGALRM, lambda *_: handled.append(os.fstat(fd).st_size))
    signal.set_wakeup_fd(fd)
    signal.setitimer(signal.ITIMER_REAL, 0.002, 0.002)
    while len(handled) < n: numbers(fd, 0, 1000)
    signal.setitimer(signal.ITIMER_REAL, 0)
    return handled
def numbers_until_signal(fd):
    heard, n = [], 0
    signal.signal(signal.SIGUSR1, lambda *_: heard.append(1))
    while not heard: n = numbers(fd, n, n + 10); sum(range(2000))
    return n
def last_read(fd, old):
    """When it was about to read that for the last time. Calls of this size get no window, so each reaches the agent."""
    last = 0
    while True:
        now = time.monotonic()
        if os.pread(fd, 1 << 20, 0) != old: return last
        last = now
def copy_slowly(name, seed):
    """Now and then it goes back, and reads the same again."""
    r, w = os.open('f', os.O_RDONLY), os.open(name, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    while True:
        seed = zlib.crc32(b'%d' % seed)
        piece = os.read(r, 1 + (seed >> 8) % (1 << seed % 17))
        if seed % 7 == 0:
            os.lseek(r, -len(piece), 1)
            piece = os.read(r, len(piece))
        if not piece: return os.close(r), os.close(w)
        os.write(w, piece); sum(range(len(piece) // 32))
def copy_twice(seed):
    t = threading.Thread(target=copy_slowly, args=('b', seed + 1)); t.start()
    return copy_slowly('a', seed), t.join()
def scan(fd, first, end):
    """The numbers that are not at their places."""
    return [i for i in range(first, end) if os.pread(fd, 8, i * 8) != b'%07d\\n' % i]
def walk_tree(fd, pages):
    """The pages that are wrong. Now and then it looks ahead, as SQLite does for an inner page."""
    order = (k for i in range(pages) for k in ([i + 170, i] if i % 400 == 399 and i + 170 < pages else [i]))
    return [i for i in order if os.pread(fd, 4096, i * 4096) != b'%07d\\n' % i * 512]
def slowly(fd, pages):
    """The pages that are wrong. It takes 3 ms for each."""
    def wait(until):
        while time.monotonic() < until: pass
    return [i for i in range(pages) if wait(time.monotonic() + 0.003) or os.pread(fd, 4096, i * 4096) != b'%07d\\n' % i * 512]
def error_of(call, *arguments):
    try: call(*arguments)
    except OSError as e: return e.errno
def behind(fd, far, n):
    """How often the counter at 0, which is written first, was lower than the one that it had just read at `far`."""
    seen = ([int.from_bytes(os.pread(fd, 8, at), 'little') for at in (0, far, 0)] for _ in range(n))
    return sum(last < other for _, other, last in seen)
def jump(fd, pages, n, read=lambda fd, at: os.pread(fd, 4096, at)):
    """The pages that are wrong, of n in no order."""
    order = (zlib.crc32(b'%d' % i) % pages for i in range(n))
    return [i for i in order if read(fd, i * 4096) != b'%07d\\n' % i * 512]
def backwards(fd, pages):
    return [i for i in reversed(range(pages)) if seek_and_read(fd, i * 4096) != b'%07d\\n' % i * 512]
def seek_and_read(fd, at):
    return os.lseek(fd, at, 0) == at and os.read(fd, 4096)
def read_pages(fd, pages):
    return [i for i in range(pages) if os.read(fd, 4096) != b'%07d\\n' % i * 512]
def in_threads(*works):
    said = []
    threads = [threading.Thread(target=lambda work=work: said.append(work())) for work in works]
    for t in threads: t.start()
    for t in threads: t.join()
    return said
def last_seen(fd, n):
    """For each of n numbers at the file's beginning, the last time before it read that."""
    seen = {}
    while len(seen) < n:
        now = time.monotonic_ns()
        for _ in range(20): seen[int(os.pread(fd, 8, 0))] = now
    return seen
def mapped_and_read(fd, name, places):
    with open(name) as f, mmap.mmap(f.fileno(), 0, mmap.MAP_PRIVATE | mmap.MAP_DENYWRITE, mmap.PROT_READ) as m: # as a library
        return [(int(m[at:at + 8]), int(os.pread(fd, 8, 0))) for at in range(places - 1 << 17, 0, -1 << 17)
                if all(os.pread(fd, 8, 0) for _ in range(1000))]
def place_numbers(fd, end):
    return sum(os.pwrite(fd, b'%07d\\n' % i, i * 8) for i in range(end))
def numbers_in_turns(fds, end):
    return sum(os.write(fds[i % len(fds)], b'%07d\\n' % i) for i in range(end))
def copy_by_vectors(r, w):
    a, b = bytearray(5), bytearray(11)
    while os.readv(r, [a, b]): os.writev(w, [a, b'', b])
def ticking(seconds, f):
    """With a signal so often, which has a handler without SA_RESTART."""
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, seconds, seconds)
    try: return f()
    finally: signal.setitimer(signal.ITIMER_REAL, 0)
def one_tick(seconds, f):
    """With one such signal, which is no flood however busy the machine is."""
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, seconds)
    return f()
def undefer(libc=ctypes.CDLL(None)):
    action = (ctypes.c_ulong * 19)()
    libc.sigaction(signal.SIGALRM, None, action)
    action[17] |= 0x40000000  # SA_NODEFER
    return libc.sigaction(signal.SIGALRM, action, None)
def open_twice(name, libc=ctypes.CDLL(None, use_errno=True)):
    """The errno of the second open(), which Python itself would repeat."""
    r, w = os.open(name, os.O_RDONLY), libc.open(name, os.O_WRONLY)
    os.close(r)
    return ctypes.get_errno() if w < 0 else libc.close(w)
def impatient_beside_readers(n):
    """How many opens fail. The host refuses each loan, as a sendmsg() that is under way might pass the descriptor on."""
    ends, over, failed = socket.socketpair(), threading.Event(), 0
    def read():
        while not over.is_set(): os.close(os.open('f', os.O_RDONLY))
    threads = [threading.Thread(target=f) for f in (lambda: ends[0].sendmsg([bytes(1 << 20)]), read, read)]
    for t in threads: t.start()
    for _ in range(n):
        try: os.close(os.open('f', os.O_WRONLY | os.O_NONBLOCK))
        except BlockingIOError: failed += 1
        os.utime('f')  # or it is not lent again
    over.set(); ends[1].recv(1 << 20, socket.MSG_WAITALL)
    for t in threads: t.join()
    return failed
def told_by_futex(n):
    w, r, seen = os.open('f', os.O_WRONLY), os.open('f', os.O_RDONLY), []
    written, read = threading.Semaphore(0), threading.Semaphore(0)
    def reader():
        for i in range(n):
            written.acquire(); seen.append(os.pread(r, 8, i * 160 + 152)); read.release()
    t = threading.Thread(target=reader); t.start()
    for i in range(n):
        numbers(w, i * 20, i * 20 + 20); written.release(); read.acquire()
    t.join()
    return [i for i in range(n) if seen[i] != b'%07d\\n' % (i * 20 + 19)]
''' + asked.NUMBERS + asked.ANSWERS


def guest(y, host='h1', user=None):
    return asked.Asked(y, ['/usr/bin/python3' if user else sys.executable, '-IS', '-c', GUEST], host, user=user)


def in_place(name, text):
    with open(name, 'r+') as f:
        f.write(text)


def is_leased(name):
    """Found out without breaking the lease."""
    st = os.stat(name)
    with open('/proc/locks') as f:
        return any('LEASE' in line and f' {os.major(st.st_dev):02x}:{os.minor(st.st_dev):02x}:{st.st_ino} ' in line for line in f)


def anew(name, text):
    with open(name, 'w') as f:
        f.write(text)
