#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest that is safe survives its host at any moment, and ends as if nothing had happened.

  going-back.py [CASE...]
"""
import contextlib
import functools
import os
import random
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(__file__), '../../lib'))
import asked  # noqa: E402
import promises  # noqa: E402
import staged  # noqa: E402
from staged import Staged  # noqa: E402
from yard import Yard  # noqa: E402


WORDS = {f'in{i}': b''.join(b'%d %d\n' % (i, k) for k in range(20000)) for i in range(8)}
# What home can take back: between the first two stages.
HARMLESS = {
    'computes': 'x = [1]; stage(); x += [sum(range(10 ** 6))]; stage(); print(x)',
    'prints': 'print(1); stage(); print(2); print(3, file=sys.stderr); stage(); print(4)',
    'appends': '''
f = open('log', 'ab', 0); f.write(b'a' * 10); stage()
for i in range(3000): f.write(b'%d\\n' % i)
os.fsync(f.fileno()); stage(); f.close(); print(hashlib.md5(open('log', 'rb').read()).hexdigest())''',
    'reads': '''
f = open('in0', 'rb', 0); a = f.read(100); stage()
b = [f.read(1000) for _ in range(90)]; stage(); print(hashlib.md5(a + b''.join(b) + f.read()).hexdigest())''',
    'many-files': '''
old = [open(f'in{i}', 'rb', 0) for i in range(4)]; h = hashlib.md5(old[0].read(7)); os.set_inheritable(old[1].fileno(), True); stage()
for f in old: h.update(f.read(5000) + b'%d' % os.get_inheritable(f.fileno())); f.close()
new = [open(f'in{i}', 'rb', 0) for i in range(8)]
for f in new: h.update(f.read(3000) + b'%d' % f.fileno())
stage(); print(h.hexdigest(), sorted(os.listdir('/proc/self/fd')))''',
    'masks': '''
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1]); stage()
print(signal.pthread_sigmask(signal.SIG_SETMASK, [signal.SIGUSR2])); os.getsid(0); stage(); print(signal.pthread_sigmask(signal.SIG_BLOCK, []))''',
    'threads': '''
def work(i):
    while not os.path.exists('go2'): sums[i] += 1; copies[i] += 1; time.sleep(0.001)
sums, copies = [0] * 3, [0] * 3
threads = [threading.Thread(target=work, args=(i,)) for i in range(3)]
for t in threads: t.start()
stage(); stage()
for t in threads: t.join()
print(sums == copies)''',
    'waits-for-child': '''
child = subprocess.Popen(['sh', '-c', 'until [ -e go2 ]; do sleep 0.1; done; exit 7']); stage(); arrive(); print(child.wait())''',
    'own-figures': "stage(); print(len(open('/proc/self/status').read()) > 0, os.fstat(1).st_size); print(os.path.getsize('stages')); stage()",
    'null': "null = open('/dev/null', 'wb', 0); stage(); null.write(os.urandom(9) + open('/dev/urandom', 'rb', 0).read(9)); stage()",
    'maps': '''
f = open('in0', 'r+b'); m = mmap.mmap(f.fileno(), 0); stage(); m[0] += 1; m[9000] += 1; stage(); m.close(); print(hashlib.md5(f.read()).hexdigest())''',
}


def harmless(y: Yard, text: str) -> None:
    with Staged(y, text, files=WORDS) as g:
        g.checkpoint()
        g.step()
        g.survives()
        g.ends_as_unmoved()


def guest_killed(y: Yard) -> None:
    with Staged(y, HARMLESS['prints']) as g:
        g.checkpoint()
        g.step()
        g.survives(lambda: os.kill(promises.guest_of(y, g.pid), signal.SIGKILL))
        g.ends_as_unmoved()


def unprotected(y: Yard) -> None:
    with Staged(y, HARMLESS['prints']) as g:
        g.kill_host()
        g.is_lost()


def killed_at_home(y: Yard) -> None:
    with Staged(y, HARMLESS['prints']) as g:
        g.checkpoint()
        os.kill(g.pid, signal.SIGKILL)
        g.is_lost()


def busy_printer(y: Yard) -> None:
    '''Appends are no reason to wait with the first checkpoint.'''
    staged.protect(y, 50)
    with Staged(y, 'arrive()\nn = 0\nwhile not may_pass(): n += 1; print(n); time.sleep(0.001)') as g:
        g.until('it is safe', g.is_safe)
        size = os.fstat(g.p.out.fileno()).st_size
        g.until('it prints on', lambda: os.fstat(g.p.out.fileno()).st_size > size + 1000)
        g.survives()
        code, out = g.finish()
        assert code == 0 and out.split() == [b'%d' % (i + 1) for i in range(len(out.split()))], out[-200:]


def many_lookups(y: Yard) -> None:
    '''The host of a safe guest still answers most lookups by itself.'''
    text = "stage(); print(sum(os.path.exists(f'in{i % 20}') for i in range(20000))); os.getsid(0); stage()"
    with Staged(y, text, files=WORDS) as g:
        g.checkpoint()
        g.step()

        def forwarded() -> dict[str, int]:
            y.send(f'status {g.pid}')
            y.pump(0.01)
            words = (w.partition('=') for w in y.status.get(g.pid, '').split()[2:])
            return {name: int(counts.split('/')[0]) for name, _, counts in words if counts}
        g.until('the counts have come', lambda: 'getsid' in forwarded())
        lookups = sum(n for name, n in forwarded().items() if 'stat' in name)
        assert lookups < 10000, lookups
        g.survives()
        g.ends_as_unmoved()


def restart_block(y: Yard) -> None:
    '''The checkpoint finds it in a sleep, and the death in a poll that has a restart block of its own.'''
    text = '''
r, w = os.pipe(); stage(); arrive(); begun = time.monotonic()
print(libc.nanosleep((ctypes.c_long * 2)(3, 0), None), time.monotonic() - begun >= 3)
arrive()
while not may_pass(): libc.poll(None, 0, 500)'''
    with Staged(y, text) as g:
        g.step()
        g.checkpoint()
        g.step()
        g.survives()
        g.ends_as_unmoved()


BIG = 'x = bytearray(random.Random(1).randbytes(1 << 20)) * 120; stage(); x[::4096] = bytes(len(x) // 4096); stage(); print(hashlib.md5(x).hexdigest())'


def previous_host(y: Yard) -> None:
    '''It dies while the guest's memory still follows.'''
    with Staged(y, 'import random; ' + BIG) as g:
        g.checkpoint()
        g.step()
        first = y.helpers(g.pid)[1]
        y.send('fault agent guest-postcopy')
        g.move('h2')
        g.survives(lambda: os.kill(first, signal.SIGKILL))
        g.ends_as_unmoved()


def on_the_way(y: Yard, to: str) -> None:
    '''The host dies at some moment of a move.'''
    rng = random.Random(to)
    with Staged(y, 'import random; ' + BIG) as g:
        for i in range(6):
            g.checkpoint()
            if i == 0:
                g.step()
            agent = y.helpers(g.pid)[1]
            y.send(f'move {g.pid} {to}')
            y.pump(rng.random() * 0.3)
            with contextlib.suppress(ProcessLookupError):
                os.kill(agent, signal.SIGKILL)
            y.wait_line(f'moved {g.pid}')
            g.until('it is at home', lambda: y.move(g.pid, 'home') and not y.helpers(g.pid)[0])
            g.move('h1')
        assert g.pid in y.went_back, 'no death came in time'
        g.ends_as_unmoved()


def child(y: Yard) -> None:
    '''A child that is born on the host has not its maker's checkpoint.'''
    with Staged(y, 'stage()\nif not os.fork(): stage(); os._exit(0)\nprint(os.waitstatus_to_exitcode(os.wait()[1]))') as g:
        g.checkpoint()
        g.step()
        g.is_not_safe('clone')
        young = g.p.descendants()[1]
        g.until('the child has an agent', lambda: y.helpers(young)[1])
        os.kill(y.helpers(young)[1], signal.SIGKILL)
        assert g.p.finish(y.pump) == (0, b'-9\n') and young not in y.went_back


def mapper(y: Yard) -> None:
    '''The image relies on the deputy's mappings. So it is lost, or right; and it is never lost while it is called safe.'''
    text = '''
f = open('in0', 'rb'); arrive()
while not may_pass():
    with mmap.mmap(f.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ) as m:
        time.sleep(0.04); assert m[-8:] == b'0 19999\\n'
    time.sleep(0.04)'''
    for i in range(8):
        with Staged(y, text, files=WORDS) as g:
            y.checkpoint(g.pid)
            y.pump(0.01 * i)
            g.kill_host()
            g.until('its fate', lambda: promises.trips(y, g.p) or promises.lost(y, [g.pid]))
            if g.pid in y.went_back:
                g.ends_as_unmoved()
            else:
                assert not g.is_safe(), 'it was called safe'


def semaphore(y: Yard) -> None:
    '''A wait is woken while the host is silent. That takes nothing: the process looks at the word again.'''
    text = '''
import multiprocessing
s = multiprocessing.Semaphore(0)
if not os.fork():
    while not os.path.exists('post'): time.sleep(0.01)
    s.release(); os._exit(0)
stage(); arrive(); print(s.acquire())'''
    with Staged(y, text) as g:
        other = g.p.descendants()[1]
        g.step()
        g.until('it waits, and is safe', lambda: not y.checkpoint(g.pid) and not y.pump(0.2) and g.is_safe())
        os.kill(y.helpers(g.pid)[1], signal.SIGSTOP)
        os.mkdir(f'{g.dir}/post')
        g.until('the other has posted', lambda: not promises.lives(other))
        g.survives()
        assert g.finish() == (0, b'True\n')


def signalled(y: Yard) -> None:
    '''A signal that meets a checkpoint is handled once, and on the host.'''
    with Staged(y, 'seen = iter(range(99)); signal.signal(signal.SIGUSR1, lambda *_: os.mkdir(f"seen{next(seen)}")); stage(); print(next(seen))') as g:
        for i in range(60):
            y.send(f'checkpoint {g.pid}')
            y.pump(i % 10 / 10000)
            os.kill(g.pid, signal.SIGUSR1)
            y.wait_line(f'checkpoint {g.pid}')
            g.until('its handler has run', lambda: os.path.exists(f'{g.dir}/seen{i}'))
        assert not promises.trips(y, g.p) and g.finish() == (0, b'60\n')


def is_pending(pid: int) -> bool:
    with open(f'/proc/{pid}/status') as f:
        return any(int(line.split()[1], 16) for line in f if line.startswith(('SigPnd', 'ShdPnd')))


def waits_for_events(pid: int) -> bool:
    with open(f'/proc/{pid}/wchan') as f:
        return f.read() in ('ep_poll', 'do_epoll_wait')


def signalled_in_silence(y: Yard) -> None:
    '''Signals that were sent to a dead host are handled once, after going back.'''
    text = 'seen = []; [signal.signal(n, lambda n, _: seen.append(n)) for n in (10, 28)]; stage(); print(sorted(seen))'
    for silence in 'heals', 'lasts':
        with Staged(y, text) as g:
            g.checkpoint()
            shepherd, agent = y.helpers(g.pid)
            os.kill(agent, signal.SIGSTOP)
            g.until('home has read all', lambda: asked.is_stopped(agent, 'godwit-agent') and waits_for_events(shepherd))
            for number in signal.SIGUSR1, signal.SIGWINCH:
                os.kill(g.pid, number)
                g.until('the deputy has taken it', lambda: not is_pending(g.pid))
            if silence == 'heals':
                os.kill(agent, signal.SIGCONT)
                g.is_not_safe('signal')
            else:
                g.survives()
            assert g.finish() == (0, b'[10, 28]\n')


def lock(y: Yard) -> None:
    '''No copy of a descriptor keeps a lock.'''
    with Staged(y, "f = open('in0'); fcntl.flock(f, fcntl.LOCK_EX); stage(); f.close(); os.getsid(0); stage()", files=WORDS) as g:
        g.checkpoint()
        g.step()
        assert subprocess.run(['flock', '-n', f'{g.dir}/in0', 'true']).returncode == 0
        g.is_not_safe('close')


def unmount(y: Yard) -> None:
    '''The copy of a closed file goes as soon as the share allows another checkpoint.'''
    with tempfile.TemporaryDirectory() as place:
        subprocess.run(['mount', '-t', 'tmpfs', 'none', place], check=True)
        with open(f'{place}/file', 'w') as f:
            f.write('text')
        with Staged(y, f"f = open('{place}/file'); stage(); f.close(); os.getsid(0); stage()") as g:
            g.checkpoint()
            g.step()
            staged.protect(y, 2)
            g.until('umount', lambda: subprocess.run(['umount', place], stderr=subprocess.DEVNULL).returncode == 0)
            g.survives()
            assert g.finish() == (0, b'')


def interrupt(y: Yard) -> None:
    '''SIGINT does not wait for the end of a checkpoint.'''
    with Staged(y, 'import random; signal.signal(signal.SIGINT, signal.SIG_DFL); ' + BIG) as g:
        g.checkpoint()
        shepherd, agent = y.helpers(g.pid)
        y.send(f'checkpoint {g.pid}')
        g.until('the next one begins', lambda: len(staged.disk_files(shepherd)) == 2)
        os.kill(agent, signal.SIGSTOP)
        os.kill(g.pid, signal.SIGINT)
        g.until('it ends', g.p.ended)
        os.kill(agent, signal.SIGCONT)
        assert g.p.code == -signal.SIGINT


def private(y: Yard) -> None:
    '''The file is the user's, and has no name that could outlast the process.'''
    with Staged(y, HARMLESS['computes'], user=65534) as g:
        g.checkpoint()
        g.checkpoint()
        st, = map(os.stat, staged.disk_files(y.helpers(g.pid)[0]))
        assert (st.st_uid, st.st_mode & 0o777, st.st_nlink) == (65534, 0o600, 0), st


def encrypted(y: Yard) -> None:
    '''The file shows nothing of the memory, and no output is cut for one that is damaged.'''
    secret = random.Random(1).randbytes(1 << 16)
    with Staged(y, 'import random; x = random.Random(1).randbytes(1 << 20); stage(); print(1); stage()') as g:
        g.checkpoint()
        g.step()
        path, = staged.disk_files(y.helpers(g.pid)[0])
        with open(path, 'r+b', 0) as f:
            content = f.read()
            assert len(content) > 1 << 20 and not any(secret[at:at + 16] in content for at in range(0, len(secret), 4096))
            os.pwrite(f.fileno(), bytes([content[len(content) // 2] ^ 1]), len(content) // 2)
        g.kill_host()
        g.is_lost()
        assert g.p.said() == b'1\n'


def share_of_disk(y: Yard) -> None:
    '''The checkpoints of all users take a tenth of the free space together, and give it up when others need it.'''
    with contextlib.ExitStack() as stack:
        place = stack.enter_context(tempfile.TemporaryDirectory())
        with tempfile.NamedTemporaryFile() as image:
            image.truncate(700 << 20)
            subprocess.run(['mkfs.ext4', '-q', '-m0', image.name], check=True)
            subprocess.run(['mount', '-o', 'loop', image.name, place], check=True)
        stack.callback(subprocess.run, ['umount', '-l', place])
        os.chmod(place, 0o1777)
        staged.protect(y, directory=place)
        guests = [stack.enter_context(Staged(y, 'x = os.urandom(24 << 20); stage()', user=user)) for user in (None, 65534, None)]
        guests[0].checkpoint()
        guests[1].checkpoint()
        assert 'share' in y.checkpoint(guests[2].pid) and not guests[2].is_safe()
        with open(f'{place}/other', 'wb') as f:
            os.posix_fallocate(f.fileno(), 0, 400 << 20)
        guests[0].is_not_safe('short of space')
        guests[1].is_not_safe('short of space')
        os.remove(f'{place}/other')
        guests[2].checkpoint()
        guests[2].survives()


def full_disk(y: Yard) -> None:
    y.send('fault shepherd shep-checkpoint:3')
    with Staged(y, HARMLESS['prints']) as g:
        assert 'No space left' in y.checkpoint(g.pid) and not g.is_safe()
        assert not staged.disk_files(y.helpers(g.pid)[0])
        g.checkpoint()
        for place, why in ('/dev/shm', 'is in memory'), ('/nowhere', 'no file can be made'):
            staged.protect(y, directory=place)
            assert why in y.checkpoint(g.pid)
        g.step()
        g.survives()
        g.ends_as_unmoved()


def cannot_go_back(y: Yard) -> None:
    y.send('fault shepherd shep-go-back')
    with Staged(y, HARMLESS['prints']) as g:
        g.checkpoint()
        g.kill_host()
        g.is_lost()


staged.main({**{f'harmless {name}': functools.partial(harmless, text=text) for name, text in HARMLESS.items()},
             **{f'on-the-way {to}': functools.partial(on_the_way, to=to) for to in ('home', 'h2')},
             **staged.named(guest_killed, unprotected, killed_at_home, busy_printer, many_lookups,
                            restart_block, previous_host, child, mapper, semaphore, signalled,
                            signalled_in_silence, lock, unmount, interrupt, private, encrypted, share_of_disk, full_disk, cannot_go_back)})
