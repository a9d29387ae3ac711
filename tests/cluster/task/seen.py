#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A process that is away, seen at home by the tools that everybody uses: ps, top, lsof, renice, kill, /proc/PID.

Promise: they show of it what they show of it at home, but for memory and CPU time; and what they do to it takes effect.

  seen.py [CASE...]
"""
import os
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import known_cases
import promises

TEXT = '''
import os, signal, socket, threading
signal.signal(signal.SIGUSR1, lambda *a: print('got it', flush=True))
os.mkdir('there')
os.chdir('there')
f = open('a file', 'w')
r, w = os.pipe()
s = socket.socket()
s.bind(('127.0.0.1', 0))
s.listen()
threading.Thread(target=lambda: os.read(r, 1), daemon=True).start()
pause()
print(os.nice(2))
pause()
'''


def tool(*argv):
    p = subprocess.run(argv, capture_output=True, text=True, timeout=60, env=promises.env(COLUMNS='300'))
    assert p.returncode == 0, f'{argv}: {p.stderr}'
    return p.stdout


def listed(pid):
    fields = 'pid,ppid,pgid,sid,tty,ruser,euser,rgroup,egroup,comm,nlwp,ni,cls,lstart,blocked,caught,ignored,args'
    return tool('ps', '-ww', '-o', fields, '-p', str(pid)), tool('ps', 'eww', '-o', 'args', '-p', str(pid)), \
        tool('ps', '-L', '-o', 'lwp,comm', '-p', str(pid))


def topmost(pid):
    """Its line but for PR, memory, state and CPU time: PID USER NI COMMAND."""
    w = tool('top', '-b', '-n1', '-p', str(pid)).strip().splitlines()[-1].split(None, 11)
    return w[0], w[1], w[3], w[11]


def opened(pid):
    return [line for line in tool('lsof', '-nP', '-p', str(pid)).splitlines() if line.split()[3] != 'mem'] if shutil.which('lsof') else []


def entries(pid):
    d = f'/proc/{pid}'
    links = [os.readlink(f'{d}/{n}') for n in ('exe', 'cwd', 'root')] + [os.readlink(f'{d}/fd/{n}') for n in sorted(os.listdir(f'{d}/fd'))]
    files = []
    for n in ('cmdline', 'environ', 'comm', 'limits', 'cgroup', 'loginuid', 'oom_score_adj', 'auxv'):
        with open(f'{d}/{n}', 'rb') as f:
            files.append(f.read())
    with open(f'{d}/status') as f:
        status = [line for line in f if re.match('(Name|Umask|Tgid|Pid|PPid|Uid|Gid|Groups|Threads|Sig...|Cap...|Cpus_allowed_list):', line)]
    return links, files, [line for line in status if not line.startswith('SigQ')], sorted(os.listdir(f'{d}/task'))


def away(y):
    p = promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + TEXT], boundaries=True)
    assert promises.at_pause(y, p), f'it does not begin: {p.finish(y.pump)}'
    return p


def move(y, p, host):
    r, _, _, _, why = y.move(p.pid, host)
    assert r == 0, f'no move to {host}: {why}'


def looks(y, look):
    p = away(y)
    try:
        before = look(p.pid)
        assert before, 'nothing is seen'
        for host in ('h1', 'h2'):
            move(y, p, host)
            now = []

            def same(now=now):  # not in the moment in which the shepherd has the deputy do something
                now[:] = [look(p.pid)]
                return now[0] == before
            try:
                promises.wait_until('it looks as before', same, 10, y.pump)
            except AssertionError:
                raise AssertionError(f'on {host}: {now[0]} instead of {before}') from None
        assert not [e for e in y.ended.get(p.pid, []) if e[0] == 'home'], 'it has come home meanwhile'
    finally:
        p.close()


def nice_of(pid):
    return {os.getpriority(os.PRIO_PROCESS, int(t)) for t in os.listdir(f'/proc/{pid}/task')}


def reniced(y):
    p = away(y)
    try:
        os.setpriority(os.PRIO_PROCESS, p.pid, 3)
        move(y, p, 'h1')
        promises.wait_until('the value from home', lambda: os.getpriority(os.PRIO_PROCESS, promises.guest_of(y, p.pid)) == 3, 20, y.pump)
        for t in os.listdir(f'/proc/{p.pid}/task'):
            tool('renice', '-n', '7', '-p', t)
        assert topmost(p.pid)[2] == '7' and nice_of(p.pid) == {7}
        promises.wait_until('the new one', lambda: nice_of(promises.guest_of(y, p.pid)) == {7}, 20, y.pump)
        p.go(p.pid)
        assert promises.at_pause(y, p), 'it has ended'
        promises.wait_until('its own', lambda: os.getpriority(os.PRIO_PROCESS, promises.guest_of(y, p.pid)) == 9, 20, y.pump)
        move(y, p, 'h2')
        promises.wait_until('the same on another host', lambda: nice_of(promises.guest_of(y, p.pid)) == {7, 9}, 20, y.pump)
        os.setpriority(os.PRIO_PROCESS, p.pid, -4)
        promises.wait_until('none that is negative', lambda: nice_of(promises.guest_of(y, p.pid)) == {7, 0}, 20, y.pump)
        move(y, p, 'home')
        assert nice_of(p.pid) == {7, -4}, f'at home: {nice_of(p.pid)}'
        p.go(p.pid)
        assert p.finish(y.pump) == (0, b'9\n')
    finally:
        p.close()


def killed(y):
    p = away(y)
    try:
        move(y, p, 'h1')
        tool('kill', '-USR1', str(p.pid))
        promises.wait_until('its handler', lambda: b'got it' in open(f'{p.dir}.out', 'rb').read(), 20, y.pump)
        tool('kill', str(p.pid))
        assert p.finish(y.pump)[0] == -15, f'ended with {p.code}'
        assert not promises.lost(y, [p.pid]), promises.lost(y, [p.pid])
    finally:
        p.close()


def user(pid):
    with open(f'/proc/{pid}/status') as f:
        return {int(i) for line in f if line.startswith('Uid:') for i in line.split()[1:]}


def user_of_its_own(y):
    """Guests of several homes may have the same pid there; here each is another user, who is none of the machine's."""
    p = away(y)
    try:
        users = []
        for host in ('h1', 'h2'):
            move(y, p, host)
            users.append(user(promises.guest_of(y, p.pid)))
        assert all(len(u) == 1 and min(u) >= 0x80000000 for u in users) and users[0] != users[1], users
        tool('kill', str(p.pid))
        assert p.finish(y.pump)[0] == -15, f'ended with {p.code}'
    finally:
        p.close()


TITLES = '''
import ctypes, signal
def own_line(): return open('/proc/self/cmdline', 'rb').read()
def set_title():
    """As setproctitle() does with a long title, it overwrites the last NUL of the arguments."""
    start, end = map(int, open('/proc/self/stat').read().rpartition(')')[2].split()[45:47])
    ctypes.memset(start, ord('x'), end - start)
def make_child():
    return os.fork() or signal.pause()
'''


def command_line(pid):
    with open(f'/proc/{pid}/cmdline', 'rb') as f:
        return f.read()


def arguments(y):
    """Every user of a host could read them. The process and its home still can."""
    with known_cases.guest(y, TITLES, 'home') as g:
        line = command_line(g.p.pid)
        with asked.laying_out(y, g, 'h1') as agent:
            with open(f'/proc/{agent}/task/{agent}/children') as f:
                assert b'' in map(command_line, f.read().split()), 'the task that it arrives in has arguments'
        y.wait_line(f'moved {g.p.pid}')
        guest = promises.guest_of(y, g.p.pid)
        assert (command_line(guest), command_line(g.p.pid), g('own_line()')) == (b'', line, line)
        child = g('make_child()')
        try:
            with open(f'/proc/{guest}/task/{guest}/children') as f:
                assert (command_line(int(f.read())), command_line(child)) == (b'', line)
        finally:
            g(f'os.kill({child}, 9), os.waitpid({child}, 0)')
        title = g('set_title() or own_line()')
        assert title.startswith(b'xxx') and command_line(guest) == b''
        g.move('h2')
        assert (command_line(promises.guest_of(y, g.p.pid)), g('own_line()')) == (b'', title)
        g.move('home')
        assert command_line(g.p.pid) == title


COMPUTES = '''
import signal
told = []
signal.signal(signal.SIGUSR1, lambda *a: told.append(True))
pause()
while not told:
    pass
print('heard')
'''


def computed(pid):
    """Seconds of CPU time."""
    with open(f'/proc/{pid}/schedstat') as f:
        return int(f.read().split()[0]) / 1e9


def left_alone(y):
    """Home speaks less often to a guest that has done nothing but to compute for ten seconds."""
    p = promises.Program([sys.executable, '-IS', '-c', promises.PAUSE + COMPUTES], boundaries=True)
    try:
        assert promises.at_pause(y, p), f'it does not begin: {p.finish(y.pump)}'
        move(y, p, 'h1')
        p.go(p.pid)
        guest = promises.guest_of(y, p.pid)
        promises.wait_until('it has computed for long', lambda: computed(guest) > 13, 120, y.pump)
        os.setpriority(os.PRIO_PROCESS, p.pid, 4)
        promises.wait_until('the new nice value', lambda: os.getpriority(os.PRIO_PROCESS, guest) == 4, 20, y.pump)
        tool('kill', '-USR1', str(p.pid))
        assert p.finish(y.pump, 20) == (0, b'heard\n'), f'ended with {p.code}'
    finally:
        p.close()


CASES = {
    'ps': lambda y: looks(y, listed),
    'top': lambda y: looks(y, topmost),
    'lsof': lambda y: looks(y, lambda pid: opened(pid) or ['no lsof here']),
    'proc': lambda y: looks(y, entries),
    'renice': reniced,
    'kill': killed,
    'user': user_of_its_own,
    'arguments': arguments,
    'left-alone': left_alone,
}


def run(argv):
    y = promises.start_yard()
    names = promises.names_of(argv) or list(CASES)
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in names])


promises.main(run)
