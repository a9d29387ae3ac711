#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest with only a part of its memory gives the same results, whatever it does with that memory.

  spill.py [CASE...]
"""
import functools
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises  # noqa: E402
import staged  # noqa: E402
from staged import DISK, Staged  # noqa: E402
from yard import Yard  # noqa: E402

BUDGET = 48 << 20
FILL = """
import random
def filled(mib, seed=1):
    m = mmap.mmap(-1, mib << 20, mmap.MAP_PRIVATE)
    piece = random.Random(seed).randbytes(1 << 20)
    for i in range(mib): m.write(piece[i:] + piece[:i])
    return m
def show(*parts): print([hashlib.md5(p).hexdigest() for p in parts])
"""
# Each has about twice the budget.
PROGRAMS = {
    'python': """
graph = {i: [(i * k) % 300000 for k in (3, 7)] for i in range(300000)}; stage()
for v in graph.values(): v[0] += len(graph[v[1] % 1000])
print(sum(map(sum, graph.values())))""",
    'numpy': """
import numpy
a = numpy.arange(5000000, dtype=float).reshape(2000, -1); stage()
for _ in range(3): a[1:-1] = (a[:-2] + a[2:]) / 2 + 1
show(a.tobytes())""",
    'threads': """
m = filled(96); base = ctypes.addressof(ctypes.c_char.from_buffer(m)); stage()
def work(i):
    for turn in range(6):
        for mib in range(i, 92, 4): ctypes.memmove(base + (mib << 20), base + (mib << 20) + 1, 900000)
threads = [threading.Thread(target=work, args=(i,)) for i in range(4)]
[t.start() for t in threads]; [t.join() for t in threads]; show(m)""",
    'frees': """
parts = [filled(4, i) for i in range(24)]; stage(); rng = random.Random(2)
def work(first):
    rng = random.Random(first)
    for turn in range(60):
        i, at = rng.randrange(first, 24, 2), rng.randrange(500) << 12
        if turn % 3 == 0: parts[i] = filled(4, turn)
        elif turn % 3 == 1: parts[i].madvise(mmap.MADV_DONTNEED, at, 300 << 12)
        else: parts[i][at] = turn
other = threading.Thread(target=work, args=(1,)); other.start(); work(0); other.join(); show(*parts)""",
    'remaps': """
a, b = filled(48), filled(48, 2); stage()
for mib in 60, 30, 70: a.resize(mib << 20); a[-1] = mib; show(b)
show(a)""",
    'two-mappings': """
m = filled(96); stage()
for at in range(0, 96 << 20, 1 << 20): m.madvise(mmap.MADV_DONTDUMP, at + 8192, 20480)
show(m); show(m)""",
    'calls': """
m = filled(96); stage(); view = memoryview(m)
with open('copy', 'w+b', 0) as f:
    for at in range(0, 96 << 20, 1 << 20): f.write(view[at:at + (1 << 20)])
    f.seek(5)
    for at in range(0, 95 << 20, 1 << 20): f.readinto(view[at:at + (1 << 20)])
show(m)""",
    'signals': """
m = filled(96); signal.signal(signal.SIGALRM, lambda *_: signal.setitimer(signal.ITIMER_REAL, 0.002)); stage(); signal.setitimer(signal.ITIMER_REAL, 0.002)
for _ in range(4): show(m)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])""",
    'system': """
m = filled(96); stage(); print(os.system('exit 3'), subprocess.run(['echo', 'child']).returncode); show(m)""",
    'robust': """
m = filled(96); lock, kind = ctypes.create_string_buffer(64), ctypes.create_string_buffer(16)
libc.pthread_mutexattr_init(kind); libc.pthread_mutexattr_setrobust(kind, 1); libc.pthread_mutex_init(lock, kind); stage()
t = threading.Thread(target=lambda: (libc.pthread_mutex_lock(lock), show(m), show(m))); t.start(); t.join()
print(libc.pthread_mutex_lock(lock))""",
}


def size(y: Yard, pid: int, field: str = 'VmRSS') -> int:
    with open(f'/proc/{promises.guest_of(y, pid)}/status') as f:
        return int(dict(line.split(':', 1) for line in f)[field].split()[0]) << 10


def squeeze(y: Yard, pid: int, budget: int = BUDGET) -> None:
    def small() -> bool:
        y.send(f'budget {pid} {budget}')
        return size(y, pid) <= budget
    y.send(f'evict {pid}')
    promises.wait_until('it spills', lambda: pid in y.spill, 60, y.pump)
    promises.wait_until('it keeps its budget', small, 60, y.pump)


def spilled(y: Yard, text: str, budget: int = BUDGET) -> Staged:
    staged.protect(y, options=staged.SPILL)
    g = Staged(y, FILL + text, python='/usr/bin/python3')
    squeeze(y, g.pid, budget)
    return g


def equal(y: Yard, text: str) -> None:
    if 'numpy' in text and subprocess.run(['/usr/bin/python3', '-c', 'import numpy']).returncode:
        print('skipped: there is no NumPy')
        return
    with spilled(y, text + '\nstage()', BUDGET // 2 if 'numpy' in text else BUDGET) as g:
        g.step()
        assert not promises.trips(y, g.p) and y.spill[g.pid][0], 'it has not stayed'
        g.ends_as_unmoved()


def encrypted(y: Yard) -> None:
    """The store shows nothing of the pages, and the process never gets one that is damaged."""
    with spilled(y, "m = bytearray(b'a secret') * (12 << 20); stage(); show(m)") as g:
        path, = staged.disk_files(y.helpers(g.pid)[0])
        with open(path, 'r+b', 0) as f:
            content = f.read()
            assert len(content) > BUDGET // 2 and b'a secret' not in content
            os.pwrite(f.fileno(), bytes(len(content)), 0)
        assert g.finish() == (-signal.SIGKILL, b'')


def sort(y: Yard) -> None:
    staged.protect(y, options=staged.SPILL)
    lines = 'seq 1000000 | rev; : >fed; until [ -e go1 ]; do sleep 0.1; done'
    text = f"""
os.dup2(subprocess.Popen(['sh', '-c', '{lines}'], stdout=-1).stdout.fileno(), 0)
arrive(); os.execlp('sort', 'sort', '-S1G', '--parallel=2')"""
    with Staged(y, text, 'home') as g:
        g.until('sort has its input', lambda: os.path.exists(f'{g.dir}/fed'))
        g.move('h1')
        squeeze(y, g.pid, 40 << 20)  # of 100 MB at its peak
        g.ends_as_unmoved()


def grower(y: Yard) -> None:
    """It stands while its pages leave."""
    text = """
m = filled(60); stage(); m = mmap.mmap(-1, 1 << 30, mmap.MAP_PRIVATE)
libc.memset(ctypes.byref(ctypes.c_char.from_buffer(m)), 1, len(m)); stage()"""
    with spilled(y, text) as g:
        g.step()
        assert size(y, g.pid, 'VmHWM') < 512 << 20
        assert g.finish() == (0, b'')


def fork(y: Yard) -> None:
    text = """
m = filled(96); stage()
try: os.fork()
except OSError as e: print(e.strerror)
stage()
if not os.fork(): show(m); os._exit(0)
os.wait(); show(m)"""
    with spilled(y, text) as g:
        g.step()
        y.send(f'budget {g.pid} {1 << 30}')
        g.y.checkpoint(g.pid)
        code, out = g.finish()
        refusal, childs, own = out.splitlines()
        assert (code, refusal) == (0, b'Cannot allocate memory') and childs == own, out


def way(y: Yard, places: tuple[str, ...]) -> None:
    with spilled(y, 'm = filled(96); stage(); m[::5000] = bytes(len(m[::5000])); stage(); show(m)') as g:
        g.step()
        for place in places:
            g.move(place)
            assert place in ('home', DISK) or size(y, g.pid) < BUDGET, 'it has taken all its memory along'
        g.ends_as_unmoved()


def keeper(y: Yard, death: signal.Signals) -> None:
    """Pages come from a keeper on another host, and from the disk when that has gone."""
    with spilled(y, 'm = filled(96); stage(); m[::5000] = bytes(len(m[::5000])); show(m); stage(); show(m); stage()') as g:
        y.send(f'keeper {g.pid} 0 0')
        g.until('there is a keeper', lambda: y.spill[g.pid][2])
        pid, = y.spill[g.pid][2]
        with open(f'/proc/{pid}/oom_score_adj') as f:
            assert f.read() == '1000\n', "it has its shepherd's protection"
        assert y.move(pid, 'h2')[0] == 0
        y.send(f'keeper {g.pid} {pid} {32 << 20}')
        g.until('it has its share', lambda: y.spill[g.pid][2].get(pid) == 32 << 20)
        g.step()
        assert size(y, pid) >= 32 << 20 and not y.ended.get(pid)
        agent = y.helpers(pid)[1]
        os.kill(agent, death)
        g.step()
        g.until('it is given up', lambda: not y.spill[g.pid][2])
        if death == signal.SIGSTOP:
            os.kill(agent, signal.SIGCONT)
        g.ends_as_unmoved()


def full_store(y: Yard) -> None:
    """No page is dropped that the store has refused. Without a daemon, the process then comes home."""
    y.send('fault shepherd shep-spill:2')
    staged.protect(y, options=staged.SPILL)
    with Staged(y, FILL + 'm = filled(96); stage(); show(m)') as g:
        y.send(f'evict {g.pid}')
        g.until('it spills', lambda: g.pid in y.spill)
        y.send(f'evict {g.pid}')
        g.until('it is at home', lambda: promises.trips(y, g.p))
        g.ends_as_unmoved()


staged.main({**{f'equal {name}': functools.partial(equal, text=text) for name, text in PROGRAMS.items()},
             **{f'way {" ".join(p)}': functools.partial(way, places=p) for p in (('home',), ('h2', 'h3'), (DISK, 'h2'), ('h2', DISK, 'home'))},
             **{f'keeper {death.name}': functools.partial(keeper, death=death) for death in (signal.SIGKILL, signal.SIGSTOP)},
             **staged.named(encrypted, sort, grower, fork, full_store)})
