#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What home cannot take back ends a checkpoint. The guest is then called unsafe, with the cause, and is lost with its host.

  effects.py [CASE...]
"""
import contextlib
import ctypes
import functools
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), '../../lib'))
import asked  # noqa: E402
import promises  # noqa: E402
import staged  # noqa: E402
from staged import Staged  # noqa: E402
from yard import Yard  # noqa: E402


FILES = {'in': b''.join(b'%07d\n' % i for i in range(20000))}
# before the checkpoint, after it, and what `why` says
EFFECTS = {
    'pipe-write': ('r, w = os.pipe()', "os.write(w, b'x')", 'pipe'),
    'pipe-read': ("r, w = os.pipe(); os.write(w, b'x')", 'os.read(r, 1)', 'pipe'),
    'socket': ('a, b = socket.socketpair()', "a.send(b'x')", ''),
    'overwrite': ("f = os.open('in', os.O_WRONLY)", "os.write(f, b'x')", 'overwritten'),
    'create': ('', "open('new', 'w')", 'open'),
    'rename': ('', "os.rename('in', 'out')", 'rename'),
    'truncate': ("f = open('in', 'a')", 'f.truncate(1)', 'ftruncate'),
    'chdir': ('here = os.getcwd()', 'os.chdir(here)', 'chdir'),
    'lock': ("f = open('in')", 'fcntl.flock(f, fcntl.LOCK_SH)', 'flock'),
    'alarm': ('', 'signal.alarm(1000)', 'alarm'),
    'handler': ('signal.signal(signal.SIGUSR1, lambda *_: 0)', 'signal.raise_signal(signal.SIGUSR1)', ''),
    'map': ("f = open('in')", 'm = mmap.mmap(f.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)', ''),
    'unmap': ("f = open('in'); m = mmap.mmap(f.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)", 'm.close()', ''),
    'thread': ('', 'threading.Thread(target=time.sleep, args=(1000,), daemon=True).start()', ''),
    'reap': ("c = subprocess.Popen(['true'])", 'c.wait()', 'wait'),
    'timed-out-socket': ('''
l = socket.create_server(('127.0.0.1', 0)); l.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1); a = socket.create_connection(l.getsockname())
a.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 100); a.send(bytes(1 << 20), socket.MSG_DONTWAIT); select.select([a], [], [])''',
                         'assert libc.recv(a.fileno(), bytes(9), 9, 0) < 0 and ctypes.get_errno() == 110', 'recv'),
    'sample': ('', "print(open('/proc/loadavg').read())", 'sampling'),
    'old-sample': ("f = os.open('/proc/uptime', os.O_RDONLY)", 'print(os.pread(f, 99, 0))', 'sampling'),
    'free-space': ('', "print(os.statvfs('.'))", 'sampling'),
    'own-reader': ('', "print(1); open('/proc/self/fd/1').read()", ''),
}


def effect(y: Yard, before: str, after: str, why: str) -> None:
    with Staged(y, f'{before}\nstage()\n{after}\nos.getsid(0); stage()', files=FILES) as g:
        g.checkpoint()
        g.step()
        g.is_not_safe(why)
        g.kill_host()
        g.is_lost()


def overwrite(path: str) -> None:
    with open(path, 'r+b') as f:
        f.write(b'x')


def populate(directory: str) -> None:
    os.mkdir(f'{directory}/dir')
    os.symlink('../in', f'{directory}/dir/link')
    for i in range(3):
        os.mkdir(f'{directory}/dir/{i}')


MANY_LOOKUPS = "for _ in range(5000): os.path.exists('dir/0'), os.path.exists('dir/absent')\n"
# what the process does before the checkpoint and after it, and what then happens to which name
INPUTS = {
    'removed': ('', "print(len(open('in').read()))", os.remove, 'in'),
    'rotated': ('', "print(len(open('in').read()))", lambda p: (os.rename(p, p + '.1'), os.mkdir(p)), 'in'),
    'overwritten': ('', "print(open(os.path.abspath('in')).read(9))", overwrite, 'in'),
    'open-before': ("f = open('in', 'rb', 0); [f.read(8) for _ in range(99)]", 'print([f.read(8) for _ in range(99)])', overwrite, 'in'),
    'closed-since': ("f = open('in', 'rb', 0)", 'print(len(f.read())); f.close()', overwrite, 'in'),
    'mapped': ("f = open('in'); m = mmap.mmap(f.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)", 'print(m[:9])', overwrite, 'in'),
    'listed': ('', "print(os.listdir('dir'))", os.rmdir, 'dir/1'),
    'asked': ('', "print(os.path.getsize('in'))", lambda p: os.truncate(p, 1), 'in'),
    'by-link': ('', "print(os.path.getsize('dir/link'))", overwrite, 'in'),
    'by-directory': ("d = os.open('dir', os.O_PATH)", "print(os.access('2', os.R_OK, dir_fd=d))", os.rmdir, 'dir/2'),
    'from-above': ('', "print(os.path.getsize(f'../{os.path.basename(os.getcwd())}/in'))", os.remove, 'in'),
    'appeared': ('', "print(os.path.exists('stop'))", os.mkdir, 'stop'),
    'cached': ('', MANY_LOOKUPS + "print([os.path.exists(f'dir/{i}') for i in range(9)])", os.mkdir, 'dir/7'),
}


def changed_input(y: Yard, name: str, noticed: bool) -> None:
    '''The output stays whole, whether home notices the change before the host dies or only afterwards.'''
    before, after, change, path = INPUTS[name]
    with Staged(y, f'{before}\nstage()\n{after}\nos.getsid(0); stage()', files=FILES, prepare=populate) as g:
        g.checkpoint()
        g.step()
        assert g.is_safe(), y.safety[g.pid]
        shepherd, size = y.helpers(g.pid)[0], os.fstat(g.p.out.fileno()).st_size
        if noticed:
            change(f'{g.dir}/{path}')
            g.is_not_safe('changed or gone')
            g.kill_host()
        else:
            os.kill(shepherd, signal.SIGSTOP)
            g.kill_host()
            change(f'{g.dir}/{path}')
            os.kill(shepherd, signal.SIGCONT)
        g.is_lost()
        assert len(g.p.said()) == size > 0


PRINTS = 'stage(); print(1); os.getsid(0); stage(); print(2)'


def read_output(g: Staged) -> None:
    with open(f'{g.p.dir}.out') as f:
        f.read()


def write_output(g: Staged) -> None:
    os.write(g.p.out.fileno(), b'other\n')


NEIGHBOURS = {'reader': (read_output, 'opened or read'), 'writer': (write_output, 'another process')}


def neighbour(y: Yard, who: str) -> None:
    with Staged(y, PRINTS) as g:
        g.checkpoint()
        g.step()
        NEIGHBOURS[who][0](g)
        g.is_not_safe(NEIGHBOURS[who][1])
        g.kill_host()
        g.is_lost()
        assert g.p.said().startswith(b'1\n')


def late_neighbour(y: Yard, who: str, fault: str) -> None:
    '''It comes while the process is going back.'''
    y.send(f'fault shepherd {fault}:1:hold')
    with Staged(y, PRINTS) as g:
        g.checkpoint()
        g.step()
        shepherd = y.helpers(g.pid)[0]
        g.kill_host()
        g.until('the shepherd stands', lambda: asked.is_stopped(shepherd, 'godwit-shepherd'))
        NEIGHBOURS[who][0](g)
        os.kill(shepherd, signal.SIGCONT)
        g.is_lost()
        assert who == 'reader' or b'other\n' in g.p.said()


INTO_CAT = "cat = subprocess.Popen('cat', stdin=-1); os.dup2(cat.stdin.fileno(), 1); "


def inner_output(y: Yard) -> None:
    '''Only the job's own output may repeat, not what it has put in its place since.'''
    staged.protect(y, options=staged.REPEAT_OUTPUT)
    for redirect, why in (INTO_CAT, 'pipe'), ("os.dup2(os.open('in', os.O_WRONLY), 1); ", 'overwritten'):
        with Staged(y, 'stage(); ' + redirect + PRINTS, files=FILES) as g:
            g.until('its shepherd has the settings', lambda: g.pid in y.safety)
            g.step()
            g.checkpoint()
            g.step()
            g.is_not_safe(why)
            g.kill_host()
            g.is_lost()


def broken_output(y: Yard) -> None:
    '''An error is reported only once, also by a stream that may repeat.'''
    staged.protect(y, options=staged.REPEAT_OUTPUT)
    with Staged(y, "a, b = socket.socketpair(); os.dup2(a.fileno(), 1); b.close(); stage(); libc.write(1, b'x', 1); stage()") as g:
        g.checkpoint()
        g.step()
        g.is_not_safe('')


def repeat_output(y: Yard) -> None:
    staged.protect(y, options=staged.REPEAT_OUTPUT)
    with Staged(y, INTO_CAT + PRINTS) as g:
        g.checkpoint()
        g.step()
        g.until('the line has come', lambda: g.p.said() == b'1\n')
        g.survives()
        assert g.finish()[0] == 0
        g.until('the line repeats', lambda: g.p.said() == b'1\n1\n2\n')


def late_read(y: Yard) -> None:
    '''A read of a pipe has its bytes just as the host dies.'''
    y.send('fault shepherd shep-reply:1:hold')
    text = "r = os.open('fifo', os.O_RDWR); stage(); arrive(); print(os.read(r, 1))"
    with Staged(y, text, prepare=lambda d: os.mkfifo(f'{d}/fifo')) as g:
        shepherd, agent = y.helpers(g.pid)

        def go_on(condition):
            if asked.is_stopped(shepherd, 'godwit-shepherd'):
                os.kill(shepherd, signal.SIGCONT)
            return condition()
        g.go()
        g.until('it reads', lambda: go_on(lambda: os.path.getsize(f'{g.dir}/stages') == 2))
        g.checkpoint()
        os.kill(agent, signal.SIGSTOP)
        with open(f'{g.dir}/fifo', 'wb', 0) as f:
            f.write(b'ab')
            os.kill(agent, signal.SIGKILL)
            g.until('its end', lambda: go_on(g.p.ended))
        assert g.p.finish(y.pump) in ((0, b"b'a'\n"), (-signal.SIGKILL, b''))


def shared_position(y: Yard) -> None:
    '''Two readers of one descriptor get no byte twice.'''
    text = '''
f = os.open('in', os.O_RDONLY)
if not os.fork():
    while not os.path.exists('go2'): time.sleep(0.01)
    os._exit(0)
stage(); os.read(f, 8); os.getsid(0); stage()'''
    with Staged(y, text, files=FILES) as g:
        other = g.p.descendants()[1]
        g.checkpoint()
        g.step()
        g.is_not_safe('another process has')
        g.kill_host()
        g.is_lost()
        g.go()
        g.until('the other has ended', lambda: not promises.lives(other))


def no_inotify(y: Yard) -> None:
    '''A guest that logs needs none of its user's inotify instances.'''
    with Staged(y, PRINTS, user=54321) as g:
        ready, done = os.pipe(), os.pipe()
        hog = os.fork()
        if not hog:
            os.setuid(54321)
            list(iter(ctypes.CDLL(None).inotify_init, -1))
            os.close(done[1])
            os.write(ready[1], b'.')
            os._exit(len(os.read(done[0], 1)))
        with contextlib.ExitStack() as stack:
            stack.callback(os.waitpid, hog, 0)
            for fd in *ready, *done:
                stack.callback(os.close, fd)
            os.read(ready[0], 1)
            g.checkpoint()
            g.step()
            g.survives()
        g.ends_as_unmoved()


def two_logs(y: Yard) -> None:
    '''Two guests share an inotify instance. A reader of one log ends only that guest's checkpoint.'''
    with Staged(y, PRINTS) as a, Staged(y, PRINTS) as b:
        for g in a, b:
            g.checkpoint()
            g.step()
        read_output(a)
        a.is_not_safe('opened or read')
        b.survives()
        b.ends_as_unmoved()


staged.main({**{f'effect {name}': functools.partial(effect, before=row[0], after=row[1], why=row[2]) for name, row in EFFECTS.items()},
             **{f'neighbour {who}': functools.partial(neighbour, who=who) for who in NEIGHBOURS},
             **{f'late-neighbour {who} {fault}': functools.partial(late_neighbour, who=who, fault=fault)
                for who in NEIGHBOURS for fault in ('shep-go-back', 'shep-cut')},
             **{f'input {name}': functools.partial(changed_input, name=name, noticed=False) for name in INPUTS},
             'input noticed': functools.partial(changed_input, name='removed', noticed=True),
             **staged.named(repeat_output, inner_output, broken_output, late_read, shared_position, no_inotify, two_logs)})
