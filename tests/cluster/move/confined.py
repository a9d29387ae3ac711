#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What keeps a process at home, while it lasts: each reason of src/wire/reasons.def that confines.

Each case runs three times, and says the same each time: unmoved; at home, where it is refused with the reason as long as it does what the
case says, and moves before and after; and on a host, where beginning to do it brings it home, where it is refused in the same way.

  confined.py [CASE...]
"""
import contextlib
import errno
import os
import pathlib
import re
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import freezer
import promises

LEFT = 'left-at-home'  # in the place of a reason: it moves, but its shared memory does not
PRELUDE = '''
import ctypes, mmap, os, resource, signal, struct, sys, threading, time
c = ctypes.CDLL(None, use_errno=True)
c.mmap.restype = ctypes.c_void_p
c.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long]
c.munmap.argtypes = c.mlock.argtypes = c.munlock.argtypes = [ctypes.c_void_p, ctypes.c_size_t]
R, RW, SHARED, PRIVATE, ANON, NORESERVE, HUGETLB, PAGE = 1, 3, 1, 2, 0x20, 0x4000, 0x40000, 4096
def call(nr, *args):
    v = c.syscall(ctypes.c_long(nr), *args)
    assert v >= 0, (nr, os.strerror(ctypes.get_errno()))
    return v
def mapped(n, prot, flags, fd=-1):
    p = c.mmap(None, n, prot, flags, fd, 0)
    assert p != 2 ** 64 - 1, os.strerror(ctypes.get_errno())
    return p
def say(*a): os.write(1, b' '.join(str(x).encode() for x in a) + b'\\n') # without a clock, which print() reads
held = []
'''
FLOW = '''
pause()
enter()
pause()
if 'leave' in globals():
    leave()
    pause()
say('it goes on')
os._exit(0)
'''
# What it holds is a descriptor; it is opened by `nr` with the arguments.
HOLDS = '''
def enter(): held.append(call(%s))
def leave(): os.close(held.pop())
'''
PERF_EVENT = '298, ctypes.create_string_buffer(struct.pack("IIQQQQQ", 1, 112, 0, 0, 0, 0, 0), 112), pid, -1, -1, 0'
# The process is the child, and its parent holds that descriptor.
WATCHED = '''
(r, w), (r2, w2) = os.pipe(), os.pipe()
if pid := os.fork():
    os.close(w)
    while os.read(r, 1):
        os.close(held.pop()) if held else held.append(%s)
        os.write(w2, b'.')
    sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
def enter(): os.write(w, b'+'); os.read(r2, 1)
def leave(): enter()
'''
VDSO = '''
lo, hi = [int(x, 16) for line in open('/proc/self/maps') if '[vdso]' in line for x in line.split()[0].split('-')]
'''
AT_HOME = 'at home only'  # nobody can, or may (docs/what-moves.md), begin to do it on a host
STAYS = 'stays on a host'  # where it is allowed; the process is confined when it is home again

# (reason's word, case, AT_HOME or STAYS): text that has enter() and, if it can end, leave()
CASES = {
    ('threads', 'directory'): '''
ready, over = threading.Event(), threading.Event()
def work():
    assert c.unshare(0x200) == 0 # CLONE_FS
    ready.set()
    over.wait()
def enter():
    held.append(threading.Thread(target=work))
    held[0].start()
    ready.wait()
def leave():
    over.set()
    held.pop().join()
    while len(os.listdir('/proc/self/task')) > 1: pass
''',
    ('threads', 'user', STAYS): '''
ready, over = threading.Event(), threading.Event()
def work():
    call(117, -1, 65534, 65534) # setresuid: of this thread only
    ready.set()
    over.wait()
def enter():
    held.append(threading.Thread(target=work, daemon=True))
    held[0].start()
    ready.wait()
''',
    (LEFT, 'with a child'): '''
def enter():
    held.append(mmap.mmap(-1, 4 * PAGE))
    held.append(os.fork())
    if not held[1]: signal.pause()
def leave():
    os.kill(held[1], signal.SIGKILL)
    os.waitpid(held.pop(), 0)
    held.pop().close()
''',
    # The first child has none of the memory, and is no reason to stay.
    (LEFT, 'main threads have ended'): '''
r, w = os.pipe()
def child():
    pid = os.fork()
    if not pid:
        os.close(w)
        threading.Thread(target=lambda: (os.read(r, 1), os._exit(0))).start()
        call(60, 0) # exit
    while b') Z ' not in open(f'/proc/{pid}/stat', 'rb').read(): os.sched_yield()
    return pid
def enter(): held.extend([child(), mmap.mmap(-1, 4 * PAGE), child()])
def leave():
    os.kill(held[2], signal.SIGKILL)
    os.waitpid(held.pop(), 0)
''',
    (LEFT, 'open elsewhere'): '''
def enter():
    fd = os.memfd_create('shared')
    os.ftruncate(fd, PAGE)
    held.append(c.mmap(None, PAGE, RW, SHARED, fd, 0))
    held.append(os.fork())
    if not held[1]:
        c.munmap(held[0], PAGE)
        signal.pause()
    os.close(fd)
def leave():
    os.kill(held[1], signal.SIGKILL)
    os.waitpid(held.pop(), 0)
    c.munmap(held.pop(), PAGE)
''',
    (LEFT, 'in an unread message', AT_HOME): '''
import socket
ours, theirs = socket.socketpair()
def enter():
    fd = os.memfd_create('sent')
    os.ftruncate(fd, PAGE)
    held.append(mapped(PAGE, RW, SHARED, fd))
    socket.send_fds(ours, [b'x'], [fd])
    os.close(fd)
def leave():
    theirs.recv(1) # which closes the descriptor
    ours.send(b'plain data is no reason')
''',
    (LEFT, 'file'): '''
fd = os.open('f', os.O_RDWR | os.O_CREAT)
os.ftruncate(fd, 80 * PAGE)
def enter():
    held.append(mmap.mmap(fd, 80 * PAGE))
    held[0][:5] = b'mine!'
def leave():
    say(os.pread(fd, 5, 0))
    held.pop().close()
''',
    (LEFT, 'file of others'): '''
fd = os.open('f', os.O_RDWR | os.O_CREAT)
os.ftruncate(fd, PAGE)
def enter():
    held.append(os.fork())
    if not held[0]: signal.pause()
    held.append(mmap.mmap(fd, PAGE))
def leave():
    held.pop().close()
    os.kill(held[0], signal.SIGKILL)
    os.waitpid(held.pop(), 0)
''',
    (LEFT, 'second mapping only to read'): '''
def enter():
    fd = os.memfd_create('twice')
    os.ftruncate(fd, PAGE)
    again = os.open(f'/proc/self/fd/{fd}', os.O_RDONLY)
    held.extend([mapped(PAGE, RW, SHARED, fd), mapped(PAGE, R, SHARED, again)])
    os.close(fd), os.close(again)
def leave(): c.munmap(held.pop(), PAGE)
''',
    ('shared-memory', 'robust mutex'): '''
fd, kind = os.open('f', os.O_RDWR | os.O_CREAT), ctypes.byref(ctypes.c_int())
os.ftruncate(fd, PAGE)
mutex = ctypes.c_void_p(mapped(PAGE, RW, SHARED, fd))
assert c.pthread_mutexattr_setrobust(kind, 1) == c.pthread_mutexattr_setpshared(kind, 1) == c.pthread_mutex_init(mutex, kind) == 0
def enter(): assert c.pthread_mutex_lock(mutex) == 0
def leave(): assert c.pthread_mutex_unlock(mutex) == 0
''',
    ('shared-memory', 'asynchronous'): '''
def enter():
    held.append(ctypes.c_ulong())
    call(206, 8, ctypes.byref(held[0])) # io_setup
def leave(): call(207, held.pop())
''',
    (LEFT, 'segment'): '''
c.shmat.restype = ctypes.c_void_p
c.shmat.argtypes, c.shmdt.argtypes = [ctypes.c_int, ctypes.c_void_p, ctypes.c_int], [ctypes.c_void_p]
def enter():
    n = c.shmget(0, PAGE, 0o1600)
    held.append(c.shmat(n, None, 0))
    c.shmctl(n, 0, None)
def leave(): c.shmdt(held.pop())
''',
    ('hugetlb', ''): '''
def enter(): held.append(mapped(2 << 20, RW, PRIVATE | ANON | NORESERVE | HUGETLB))
def leave(): c.munmap(held.pop(), 2 << 20)
''',
    ('locked', ''): '''
p = mapped(20 * PAGE, RW, PRIVATE | ANON)
def enter(): assert c.mlock(p, 17 * PAGE) == 0
def leave(): assert c.munlock(p, 17 * PAGE) == 0
''',
    ('locked', 'from now on'): '''
def enter(): assert c.mlockall(2) == 0 # MCL_FUTURE
def leave(): assert c.munlockall() == 0
''',
    ('locked', 'beyond its limit'): '''
p, before = mapped(PAGE, RW, PRIVATE | ANON), resource.getrlimit(resource.RLIMIT_MEMLOCK)
def enter():
    assert c.mlock(p, PAGE) == 0
    resource.setrlimit(resource.RLIMIT_MEMLOCK, (0, before[1]))
def leave(): resource.setrlimit(resource.RLIMIT_MEMLOCK, before)
''',
    ('limit', ''): '''
def enter(): resource.setrlimit(resource.RLIMIT_DATA, (PAGE, -1))
def leave(): resource.setrlimit(resource.RLIMIT_DATA, (-1, -1))
''',
    ('setting', 'no new code'): '''
def enter(): assert c.prctl(65, 1, 0, 0, 0) == 0 # PR_SET_MDWE
''',
    ('setting', 'executes what it reads'): '''
def enter(): c.personality(0x0400000) # READ_IMPLIES_EXEC
def leave(): c.personality(0)
''',
    ('setting', 'traps its calls'): '''
selector = ctypes.c_char()
def enter(): assert c.prctl(59, 1, 0, 0, ctypes.byref(selector)) == 0 # PR_SET_SYSCALL_USER_DISPATCH
def leave(): assert c.prctl(59, 0, 0, 0, 0) == 0
''',
    ('sealed', ''): '''
p = mapped(4 * PAGE, RW, PRIVATE | ANON)
def enter(): call(462, ctypes.c_void_p(p), ctypes.c_long(PAGE), 0) # mseal
''',
    ('protection-key', ''): '''
p, executable = mapped(4 * PAGE, RW, PRIVATE | ANON), mapped(PAGE, 4, PRIVATE | ANON) # the kernel's own key does not count
def guard(key): call(329, ctypes.c_void_p(p), ctypes.c_long(PAGE), ctypes.c_long(RW), key) # pkey_mprotect
def enter(): guard(call(330, ctypes.c_long(0), ctypes.c_long(0))) # pkey_alloc
def leave(): guard(0)
''',
    ('userfaultfd', ''): '''
import fcntl
p = mapped(4 * PAGE, RW, PRIVATE | ANON)
def enter():
    held.append(call(323, 0o2000001)) # userfaultfd(O_CLOEXEC | UFFD_USER_MODE_ONLY)
    fcntl.ioctl(held[0], 0xc018aa3f, struct.pack('QQQ', 0xaa, 0, 0)) # UFFDIO_API
    fcntl.ioctl(held[0], 0xc020aa00, struct.pack('QQQQ', p, PAGE, 1, 0)) # UFFDIO_REGISTER
def leave(): os.close(held.pop())
''',
    ('descriptor', 'io_uring'): HOLDS % '425, 4, ctypes.create_string_buffer(120)',
    ('descriptor', 'userfaultfd'): HOLDS % '323, 0o2000001',
    ('descriptor', 'perf_event'): HOLDS % '298, ctypes.create_string_buffer(struct.pack("IIQQQQQ", 1, 112, 0, 0, 0, 0, 0), 112), 0, -1, -1, 0',
    ('descriptor', 'fuse', STAYS): HOLDS % '2, b"/dev/fuse", os.O_RDWR',
    ('descriptor', 'memory'): '''
def enter(): held.append(os.open('/proc/self/pagemap', os.O_RDONLY))
def leave(): os.close(held.pop())
''',
    ('not-dumpable', '', STAYS): '''
def enter(): os.setuid(65534)
def leave(): assert c.prctl(4, 1, 0, 0, 0) == 0 # PR_SET_DUMPABLE
''',
    ('not-dumpable', 'it could become root again', AT_HOME): '''
def become(*ids):
    os.setresuid(*ids)
    assert c.prctl(4, 1, 0, 0, 0) == 0 # PR_SET_DUMPABLE
def enter(): become(65534, 65534, 0)
def leave(): become(65534, 65534, 65534)
''',
    # What it waits for at home, the deputy would wait for: nobody would wake it.
    ('busy', 'timed wait that was stopped', AT_HOME): '''
word = ctypes.c_uint(0)
done = []
def work(): done.append(c.syscall(202, ctypes.byref(word), 0, 0, struct.pack('qq', 1000, 0), None, 0)) # FUTEX_WAIT
def until(text):
    while open(f'/proc/self/task/{held[0].native_id}/syscall').read().split()[0] != text: pass
def enter():
    held.append(threading.Thread(target=work))
    held[0].start()
    until('202')
    if os.fork() == 0:
        os.kill(os.getppid(), signal.SIGSTOP)
        while open(f'/proc/{os.getppid()}/stat').read().rpartition(')')[2].split()[0] != 'T': pass
        os.kill(os.getppid(), signal.SIGCONT)
        os._exit(0)
    os.wait()
    until('219') # restart_syscall
def leave():
    while not c.syscall(202, ctypes.byref(word), 1, 1, None, None, 0): pass # after a stop, it waits again only when it runs
    held.pop().join()
    say(done)
''',
    ('cpu-timer', 'profile'): '''
signal.signal(signal.SIGPROF, lambda *a: None)
def enter(): signal.setitimer(signal.ITIMER_PROF, 1000)
def leave(): signal.setitimer(signal.ITIMER_PROF, 0)
''',
    ('cpu-timer', 'posix'): '''
def enter():
    held.append(ctypes.c_int())
    call(222, 2, None, ctypes.byref(held[0])) # timer_create(CLOCK_PROCESS_CPUTIME_ID)
def leave(): call(226, held.pop())
''',
    ('realtime', ''): '''
def enter(): os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
def leave(): os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
''',
    ('ldt', ''): '''
def enter(): call(154, 1, struct.pack('IIII', 0, 0, 0xfffff, 0x51), 16) # modify_ldt: a flat segment
''',
    ('seccomp', ''): '''
class Program(ctypes.Structure): _fields_ = [('n', ctypes.c_ushort), ('at', ctypes.c_void_p)]
allow = ctypes.create_string_buffer(struct.pack('HBBI', 6, 0, 0, 0x7fff0000), 8)
def enter(): assert c.prctl(22, 2, ctypes.byref(Program(1, ctypes.addressof(allow)))) == 0
''',
    ('vdso', 'unmapped'): VDSO + '''
def enter(): assert c.munmap(lo, hi - lo) == 0
''',
    ('vdso', 'covered'): VDSO + '''
def enter(): assert c.mmap(lo, hi - lo, R, PRIVATE | ANON | 0x10, -1, 0) == lo # MAP_FIXED
''',
    ('vdso', 'with what lies before it'): VDSO + '''
first = min(int(line.split('-')[0], 16) for line in open('/proc/self/maps') if '[v' in line and '[vsys' not in line)
def enter(): assert c.munmap(first, hi - first) == 0
''',
    ('vdso', 'protected'): VDSO + '''
def enter(): assert c.mprotect(ctypes.c_void_p(lo), ctypes.c_size_t(hi - lo), 7) == 0
def leave(): assert c.mprotect(ctypes.c_void_p(lo), ctypes.c_size_t(hi - lo), 5) == 0
''',
    ('traced', '', AT_HOME): '''
(r, w), (r2, w2) = os.pipe(), os.pipe()
pid = os.fork()
if pid:
    c.ptrace.argtypes = [ctypes.c_long] * 4
    os.close(w)
    while order := os.read(r, 1):
        if order == b'+':
            assert c.ptrace(0x4206, pid, 0, 0) == 0 # PTRACE_SEIZE
        else:
            assert c.ptrace(0x4207, pid, 0, 0) == 0 # PTRACE_INTERRUPT
            os.waitpid(pid, 0x40000000)
            assert c.ptrace(17, pid, 0, 0) == 0 # PTRACE_DETACH
        os.write(w2, b'.')
    sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
def enter(): os.write(w, b'+'); os.read(r2, 1)
def leave(): os.write(w, b'-'); os.read(r2, 1)
''',
    ('watched', 'by the profiler that has started it', AT_HOME): WATCHED % f'call({PERF_EVENT})',
    ('watched', 'by a parent with an old GLib', AT_HOME): '''
with open('library', 'w+b', 0) as f:
    f.write(b'pidfd_open(%i) failed with error: %s')
    mapped(PAGE, R | 4, PRIVATE, f.fileno())
''' + WATCHED % 'os.pidfd_open(pid)',
    ('watched', 'by perf -p', AT_HOME): f'''
import subprocess
PERF = """import ctypes, struct, sys
c = ctypes.CDLL(None)
assert c.prctl(15, b'perf') == 0 and c.syscall({PERF_EVENT.replace('pid', 'int(sys.argv[2])')}) >= 0
print(flush=True), sys.stdin.read()"""
def enter():
    held.append(subprocess.Popen([sys.executable, '-ISc', PERF, '-p', str(os.getpid())], stdin=-1, stdout=-1))
    held[0].stdout.readline()
def leave(): held.pop().communicate()
''',
    ('pid-namespace', '', AT_HOME): '''
def enter():
    assert c.unshare(0x20000000) == 0 # CLONE_NEWPID
    if pid := os.fork(): sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
    global pause
    before, os.getpid = pause, lambda: int(os.readlink('/proc/self'))
''',
    ('pid-namespace', 'for the children of a thread', AT_HOME): '''
ready = threading.Event()
def enter():
    threading.Thread(target=lambda: (say(c.unshare(0x20000000)), ready.set(), threading.Event().wait()), daemon=True).start()
    ready.wait()
''',
    ('time-namespace', 'for its children', AT_HOME): '''
def enter(): assert c.unshare(0x80) == 0
''',
    ('vfork', 'child'): '''
def enter():
    stack = ctypes.c_void_p(mapped(16 * PAGE, RW, PRIVATE | ANON) + 16 * PAGE)
    held.append(c.clone(c.pause, stack, 0x100 | signal.SIGCHLD, None)) # CLONE_VM, as for the check of LeakSanitizer
def leave():
    os.kill(held[0], signal.SIGKILL)
    os.waitpid(held.pop(), 0)
''',
    ('time-namespace', '', AT_HOME): '''
def enter():
    assert c.unshare(0x80) == 0 # CLONE_NEWTIME
    with open('/proc/self/timens_offsets', 'w') as f: f.write('monotonic 100000 0')
    if pid := os.fork(): sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
''',
}
# Those that have a function of their own.
OTHERS = {'zombie', '32-bit', 'device', 'frozen'}
ELSEWHERE = {
    'pinned': 'mfs.sh', 'init': 'moves.sh', 'kernel': 'the unit test of the launcher', 'aio': 'shows as shared-memory',
    'disk-wait': 'the parent in the program process-vfork', 'shadow-stack': 'needs a CPU that has them',
    'shared-pages': 'shares.sh', 'address-space': 'sparse.py',
}
# pause() for ever in 32-bit code: mov eax, 29; int 0x80; jmp back.
CODE = bytes.fromhex('b81d000000cd80ebf7')
ELF32 = (b'\x7fELF\x01\x01\x01' + bytes(9) + b'\x02\0\x03\0\x01\0\0\0' + (0x8048054).to_bytes(4, 'little') + (52).to_bytes(4, 'little')
         + bytes(8) + b'\x34\0\x20\0\x01\0' + bytes(6)
         + b''.join(n.to_bytes(4, 'little') for n in (1, 0, 0x8048000, 0x8048000, 84 + len(CODE), 84 + len(CODE), 5, 4096)) + CODE)


def refused(y, pid, reason, errors=(errno.EBUSY, errno.EAGAIN)):
    r, _, _, _, why = y.move(pid, 'h1')
    assert -r in errors and reason in y.refused[pid], f'it is not refused as "{reason}" but: {r} {y.refused[pid]} {why}'
    return why


def moves(y, pid):
    r, _, _, _, why = y.move(pid, 'h1')
    assert r == 0, f'it is not moved: {why}'


def leaves_memory(y, pid):
    moves(y, pid)
    here, there = (pathlib.Path(f'/proc/{x}/maps').read_text() for x in (pid, promises.guest_of(y, pid)))
    shared = re.findall(r'^(\S+) rw-s .* (?:/dev/zero|/SYSV|/memfd:(?!godwit)|.*/f$)', here, re.M)
    assert shared and all(f'{at} ---' in there for at in shared), (here, there)
    assert y.move(pid, 'home')[0] == 0, 'it does not come home'


def one(y, reason, text, on_host, where):
    if reason == 'protection-key' and ' ospke' not in pathlib.Path('/proc/cpuinfo').read_text():
        print('not tried, as this machine has no protection keys:')
        return
    flow = text + FLOW
    argv = [sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + flow]
    want = promises.unmoved(argv)
    assert want[0] == 0, f'fails without being moved: {want}'
    p = promises.Program(argv, boundaries=True)
    y.ended.clear()
    try:
        pid = promises.at_pause(y, p)
        assert pid, f'it does not begin: {p.finish(y.pump)}'
        if on_host:
            moves(y, pid)
        elif where != AT_HOME:
            moves(y, pid)
            assert y.move(pid, 'home')[0] == 0, 'it does not come home'
        p.go(pid)
        pid = promises.at_pause(y, p)
        assert pid, f'it does not go on: {p.finish(y.pump)}'
        if on_host and where == STAYS:
            assert not y.ended.get(pid), f'it does not stay: {y.ended[pid]}'
            assert y.move(pid, 'home')[0] == 0, 'it does not come home'
        elif on_host:
            promises.wait_until('it has come home', lambda: any(e[0] == 'home' for e in y.ended.get(pid, [])), 60, y.pump)
        if reason == LEFT:
            leaves_memory(y, pid)
        else:
            refused(y, pid, reason)
        p.go(pid)
        if 'def leave' in text:
            pid = promises.at_pause(y, p)
            assert pid, f'it does not go on: {p.finish(y.pump)}'
            moves(y, pid)
            p.go(pid)
        got = p.finish(y.pump)
        assert got == want, f'code {got[0]}: {got[1].decode()}--- instead of {want[0]}: {want[1].decode()}'
        assert not promises.lost(y, list(y.ended)), promises.lost(y, list(y.ended))
    finally:
        p.close()


def zombie(y):
    with subprocess.Popen(['/bin/true'], env=promises.env()) as p:
        os.waitid(os.P_PID, p.pid, os.WEXITED | os.WNOWAIT)
        refused(y, p.pid, 'zombie', [errno.ESRCH])


def old(y):
    with open('/proc/self/fd/' + str(fd := os.memfd_create('elf32')), 'wb') as f:
        f.write(ELF32)
    try:
        p = subprocess.Popen([f'/proc/self/fd/{fd}'], pass_fds=[fd], env=promises.env())
    except OSError as e:
        if e.errno != errno.ENOEXEC:
            raise
        print('not tried, as this kernel executes no 32-bit programs:')
        return
    finally:
        os.close(fd)
    try:
        promises.wait_until('it waits', lambda: open(f'/proc/{p.pid}/syscall', 'rb').read()[:3] == b'29 ', 60, y.pump)
        refused(y, p.pid, '32-bit')
    finally:
        p.kill()
        p.wait()


def device(y):
    """A small machine has no device that can be mapped, but newer kernels map the ring of a perf event as one."""
    text = '''
fd = call(298, ctypes.create_string_buffer(struct.pack('IIQQQQQ', 1, 112, 0, 0, 0, 0, 0), 112), 0, -1, -1, 0)
p = mapped(2 * PAGE, R, SHARED, fd)
os.close(fd)
pause()
c.munmap(p, 2 * PAGE)
pause()
os._exit(0)'''
    p = promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + text], boundaries=True)
    try:
        pid = promises.at_pause(y, p)
        assert pid, f'it does not begin: {p.finish(y.pump)}'
        with open(f'/proc/{pid}/smaps') as f:
            flags = re.search(r'perf_event.*?VmFlags:([^\n]*)', f.read(), re.S)[1].split()
        if 'pf' not in flags:
            print('not tried, as this kernel maps that ring as memory:')
            return
        refused(y, pid, 'device')
        p.go(pid)
        moves(y, promises.at_pause(y, p))
        p.go(pid)
        assert p.finish(y.pump) == (0, b''), 'it does not end as it should'
    finally:
        p.close()


UPROBES = '/sys/bus/event_source/devices/uprobe/type'
PROBED = f'''
at = ctypes.cast(c.getppid, ctypes.c_void_p).value
maps = [(*(int(x, 16) for x in w[0].split('-')), int(w[2], 16), w[-1]) for w in map(str.split, open('/proc/self/maps'))]
offset, path = next((at - lo + offset, ctypes.create_string_buffer(name.encode())) for lo, hi, offset, name in maps if lo <= at < hi)
def enter():
    attr = struct.pack('IIQQQQQIIQQ', int(open('{UPROBES}').read()), 112, 0, 0, 0, 0, 0, 0, 0, ctypes.addressof(path), offset)
    fd = call(298, ctypes.create_string_buffer(attr, 112), 0, -1, -1, 0)
    if not (pid := os.fork()): signal.pause() # the child holds the probe
    os.close(fd)
    held.append(pid)
def leave(): os.kill(held[0], signal.SIGKILL); os.waitpid(held[0], 0); assert c.getppid() > 0
'''


def uprobe(y):
    if os.path.exists(UPROBES):
        one(y, 'traced', PROBED, False, '')
    else:
        print('not tried, as this kernel has no uprobes:')


def timed_waits(y):
    """A refusal for one thread's interrupted wait interrupts no other's, which would be the reason of the next refusal."""
    text = CASES['busy', 'timed wait that was stopped', AT_HOME] + '''
enter()
held.insert(0, threading.Thread(target=work))
held[0].start()
until('202')
say(held[0].native_id)
signal.pause()'''
    with subprocess.Popen([sys.executable, '-IS', '-c', PRELUDE + text], stdout=subprocess.PIPE, env=promises.env()) as p, contextlib.ExitStack() as ends:
        ends.callback(p.kill)
        status = pathlib.Path(f'/proc/{p.pid}/task/{int(p.stdout.readline())}/status')
        switches = re.search(r'^voluntary.*', status.read_text(), re.M)[0]
        assert 'timed wait' in refused(y, p.pid, 'busy')
        assert switches in status.read_text(), 'the other thread was woken'


def guarded(y, on_host):
    """A process with guarded pages moves, wherever it has made them."""
    text = 'pause()\np = mapped(PAGE, RW, PRIVATE | ANON)\nsay(c.madvise(ctypes.c_void_p(p), ctypes.c_size_t(PAGE), 102))\npause()\nos._exit(0)'
    p = promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + PRELUDE + text], boundaries=True)
    try:
        pid = promises.at_pause(y, p)
        if on_host:
            assert y.move(pid, 'h2')[0] == 0, 'it does not leave'
        p.go(pid)
        pid = promises.at_pause(y, p)
        if tuple(map(int, os.uname().release.split('.')[:2])) < (6, 13):
            print('not tried, as this kernel guards no pages:')
            return
        moves(y, pid)
        p.go(pid)
        assert p.finish(y.pump) == (0, b'0\n'), 'it does not end as it should'
    finally:
        p.close()


def frozen(y, version):
    """A process whose control group is frozen is refused at once, and is told why. frozen.sh has one that is away."""
    if not freezer.mount_of(version):
        print('not tried, as this machine has no freezer of that version:')
        return
    with subprocess.Popen(['sleep', '600'], env=promises.env()) as p, contextlib.ExitStack() as ends:
        ends.callback(p.kill)
        with freezer.frozen(p.pid, version):
            r, _, _, _, why = y.move(p.pid, 'h1')
            assert r != 0 and 'control group is frozen' in why, (r, why)
        moves(y, p.pid)
        p.terminate()
        promises.wait_until('it takes signals after the thaw', lambda: p.poll() is not None, 30, y.pump)


def reasons():
    with open(os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../../src/wire/reasons.def'), encoding='utf-8') as f:
        return set(re.findall(r'^REASON\(\d+, \w+, confine, "([\w-]+)"', f.read(), re.M))


def run(argv):
    tried = {key[0] for key in CASES if key[0] not in ('busy', LEFT)} | OTHERS
    assert tried | set(ELSEWHERE) == reasons(), f'without a case, or no reason: {(tried | set(ELSEWHERE)) ^ reasons()}'
    y = promises.start_yard()
    cases = [('zombie', lambda: zombie(y)), ('32-bit', lambda: old(y)), ('device', lambda: device(y)), ('guarded', lambda: guarded(y, False)),
             ('guarded on a host', lambda: guarded(y, True)), ('frozen 1', lambda: frozen(y, 1)), ('frozen 2', lambda: frozen(y, 2)),
             ('uprobe', lambda: uprobe(y)), ('timed-waits', lambda: timed_waits(y))]
    for (reason, case, *where), text in CASES.items():
        for on_host in (False, True)[:1 if AT_HOME in where else 2]:
            cases.append((' '.join(filter(None, (reason, case, 'on a host' if on_host else ''))),
                          lambda r=reason, t=text, h=on_host, w=''.join(where): one(y, r, t, h, w)))
    names = promises.names_of(argv)
    promises.each_case(y, [c for c in cases if not names or c[0] in names or c[0].split()[0] in names])


promises.main(run)
