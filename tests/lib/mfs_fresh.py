# SPDX-License-Identifier: GPL-2.0-or-later
"""The steps of tests/cluster/files/mfs-fresh.sh, which run in its nodes. A step prints what is wrong."""
import contextlib
import fcntl
import itertools
import os
import pty
import signal
import subprocess
import sys
import threading

ROUNDS = 40


def partner(node, *step):
    """Another step on that node, which answers each line with one."""
    p = subprocess.Popen(['godwit', 'exec', '--node', node, sys.executable, '-IS', __file__, *step],
                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def ask(line):
        print(line, file=p.stdin, flush=True)
        return p.stdout.readline().strip()
    return ask


def obey(top):
    os.chdir(top)
    for line in sys.stdin:
        exec(line)
        print(flush=True)


def changes(far, node, top):
    do = partner(node, 'obey', top)
    os.chdir(far)
    for size in range(1, ROUNDS):
        do('open("f", "w").close()')
        os.listdir()
        do(f'open("f", "w").write("x" * {size})')
        assert os.stat('f').st_size == size, 'an old size by the name'
        with open('f') as f:
            os.fstat(f.fileno())
            do('open("f", "a").write("x")')
            assert os.fstat(f.fileno()).st_size == size + 1, 'an old size of a file that is read'
        with open('f', 'a') as f:
            os.fstat(f.fileno())
            do('open("f", "a").write("x")')
            assert os.fstat(f.fileno()).st_size == size + 2, 'an old size of a file that is written'
        os.listdir()
        do('os.unlink("f")')
        assert not os.path.exists('f'), 'a removed name'
        os.mkdir('f')
        os.listdir()
        do('os.rmdir("f")')
        os.mkdir('f')
        os.rmdir('f')


def contention(far, near):
    done = threading.Event()

    def replace():
        while not done.is_set():
            open(near + '/new', 'w').close()
            os.rename(near + '/new', near + '/name')
    threading.Thread(target=replace).start()
    try:
        for flags in [os.O_RDWR | os.O_CREAT, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, os.O_RDONLY] * 200:
            os.close(os.open(far + '/name', flags))
    finally:
        done.set()


def lock(path):
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        os.close(fd)
        return None
    return fd


def is_locked(path):
    fd = lock(path)
    return fd is None or os.close(fd)


def copies(far, near):
    fd = lock(far)
    os.close(os.dup(fd))
    assert is_locked(near), 'a duplicate has ended it'
    subprocess.run(['godwit', 'exec', '--node', 'n2', 'true'], pass_fds=[fd], check=True)
    assert is_locked(near), 'a child has ended it'


def tries(path):
    for _ in sys.stdin:
        print('locked' if is_locked(path) else 'free', flush=True)


def closes_here(far, near):
    ask = partner('n2', 'tries', near)
    for _ in range(5 * ROUNDS):
        os.close(lock(far))
        assert ask('') == 'free'


def closes_there(far, near):
    ask = partner('n3', 'tries', far)
    for _ in range(5 * ROUNDS):
        assert ask('') == 'free' and not is_locked(near)


def tells_by_fifo(far):
    with open('turn', 'w', buffering=1) as turn, open('back') as back:
        for _ in range(5 * ROUNDS):
            os.close(lock(far))
            print(file=turn)
            assert back.readline() == 'free\n'


def busy(far, near):
    """The executor that has the file open stands still for a while."""
    do = partner('n2', 'obey', '/')
    fd = os.open(far, os.O_WRONLY)
    find = ['godwit', 'exec', '--node', 'n2', 'find', '/proc', '-maxdepth', '3', '-lname', near]
    holder = int(subprocess.run(find, capture_output=True, text=True).stdout.split('/')[2])
    do(f'os.kill({holder}, signal.SIGSTOP); threading.Timer(2, os.kill, [{holder}, signal.SIGCONT]).start()')
    os.close(fd)
    print(subprocess.run(['godwit', 'exec', '--node', 'n2', near]).returncode)


def meet_full_disk():
    with open('opened', 'w') as f:
        print(os.getpid(), file=f)
    with open('full') as f:
        f.read()


def writer(path):
    """Writes again when the disk is full, and ignores the result of close()."""
    fd = 1 if path == '-' else os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    for _ in range(20):
        os.write(fd, b'head')
    meet_full_disk()
    os.write(fd, b'x' * os.write(fd, b'x' * 8000))
    os._exit(0)


def streams(far, near):
    """Prints how much is missing of what write() has accepted, when the disk fills up between two writes."""
    def fill():
        with contextlib.suppress(OSError):  # The writer takes some of the space meanwhile.
            while (space := os.fstatvfs(other)).f_bavail:
                os.posix_fallocate(other, os.fstat(other).st_size, (space.f_bavail + 1) // 2 * space.f_bsize)

    fd, other, accepted = os.open(far, os.O_WRONLY | os.O_CREAT | os.O_TRUNC), os.open(near, os.O_WRONLY | os.O_CREAT), 0
    filler = threading.Thread(target=fill)
    with contextlib.suppress(OSError):
        for n in itertools.count():
            accepted += os.write(fd, bytes(4096))
            if n == 100:
                filler.start()
    filler.join()
    print(accepted - os.stat(far).st_size)


def late(path):
    """Ends when an append has been answered ahead, although the file has become as large as a file can be."""
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    other = os.open(path.replace('/n2/', '/..n2/'), os.O_WRONLY)
    meet_full_disk()
    while True:
        os.ftruncate(fd, 0)
        for _ in range(300):
            os.write(fd, b'x')
        os.ftruncate(other, (1 << 63) - 1)
        with contextlib.suppress(OSError):
            os.write(fd, b'x')
            os._exit(0)


def terminal(*argv):
    """Prints the first line on the terminal of a session in which the command runs."""
    pid, master = pty.fork()
    if not pid:
        os.execvp('sh', ['sh', '-c', '"$@"; read -r never', 'sh', *argv])
    signal.alarm(50)
    print(next(line for line in open(master) if line.strip()))


def root(top, kept):
    fd = os.open(kept, os.O_RDONLY)
    by_name = [os.lstat, os.stat, os.statvfs, os.listdir, os.readlink, os.listxattr, os.utime, os.mkdir, os.mkfifo,
               lambda p: os.access(p, os.W_OK), lambda p: os.getxattr(p, 'user.x', follow_symlinks=False),
               lambda p: os.setxattr(p, 'user.x', b'', follow_symlinks=False), lambda p: os.removexattr(p, 'user.x', follow_symlinks=False),
               lambda p: os.lchown(p, -1, -1), lambda p: os.utime(p, follow_symlinks=False), lambda p: os.chmod(p, 0o755),
               lambda p: os.truncate(p, 0), lambda p: os.link(p, top + '/x', follow_symlinks=False), lambda p: os.link(kept, p),
               lambda p: os.link(p, kept + '.x', follow_symlinks=False), lambda p: os.symlink('x', p), lambda p: os.rename(p, top + '/x'),
               lambda p: os.rename(p, kept + '.x'), lambda p: os.rename(kept, p), os.unlink, os.rmdir,
               lambda p: os.open(p, os.O_WRONLY | os.O_CREAT), lambda p: os.open(p, os.O_WRONLY | os.O_TMPFILE)]
    by_descriptor = [os.fsync, os.fdatasync, os.fstat, os.fstatvfs, os.listdir, os.listxattr, lambda d: os.read(d, 1),
                     lambda d: (os.lseek(d, 1 << 62, os.SEEK_SET), os.listdir(d)), lambda d: os.lseek(d, 0, os.SEEK_DATA),
                     lambda d: fcntl.ioctl(d, 0x80086601, bytes(8)), lambda d: fcntl.ioctl(d, 0x1234), lambda d: fcntl.flock(d, fcntl.LOCK_SH),
                     lambda d: fcntl.lockf(d, fcntl.LOCK_SH), lambda d: os.posix_fallocate(d, 0, 1), lambda d: os.ftruncate(d, 0)]
    for path in [f'{top}/{name}' for name in ('', 'here', 'home', 'n1', 'n2', '.n1', '.n2', 'none', 'x' * 300)]:
        for call in by_name:
            with contextlib.suppress(OSError):
                call(path)
        for call in by_descriptor:
            with contextlib.suppress(OSError):
                call(os.open(path, os.O_RDONLY))
    os.fsync(os.open(top, os.O_RDONLY))
    os.fsync(fd)  # fails if the server is another one


globals()[sys.argv[1].replace('-', '_')](*sys.argv[2:])
