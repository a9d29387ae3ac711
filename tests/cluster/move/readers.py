#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Whoever reads a lost process fails, unless it serves others. retry.sh loses real hosts; here the writer acts the loss."""
import os
import pty
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / 'lib'))
import promises  # noqa: E402
from yard import BUILD  # noqa: E402

DEADLINE = 60
WRITER = f'{BUILD}/tests/lib/lost-writer'
LOOP = f'for i in $({WRITER} $$); do :; done'
POPEN = f'os.popen("exec {WRITER}").read()'
CAPTURE = f'subprocess.run("{WRITER}", stdout=subprocess.PIPE, %s)'
FAMILY_MARK = (0x1d7 << 22 | 1) << 22  # The root is pid 1: src/base/family_mark.c.
TCP_CLIENT = 'c = socket.create_connection(("127.0.0.1", int(os.environ["PORT"])))'
UNIX_CLIENT = 'c = socket.socket(socket.AF_UNIX); c.connect("database")'
# The child keeps only the connection that it has accepted.
WORKER = ('s = socket.socket(%s); s.bind(%r); s.listen(); c = socket.socket(s.family); c.connect(s.getsockname()); a = s.accept()\n'
          'if os.fork(): os._exit(os.wait()[1] != 0)\n'
          f's.close(); c.close(); {POPEN}')


def job(argv):
    return ['prlimit', f'--locks={FAMILY_MARK}:', *argv]


def python(code):
    return [sys.executable, '-IS', '-c', f'import asyncio, os, socket, subprocess\n{code}']


def scripts(shell):
    """Each of these gets one socket as its standard descriptors, as from systemd or sshd."""
    return {f'{shell}: {name}': [shell, '-c', f'{code}; exit 0'] for name, code in {
        'a loop': LOOP,
        'under timeout': f'x=$(timeout 60 {WRITER} $$ 2>&1)',
        'in another session': f'x=$(setsid -w {WRITER} $$)',
        'a copy of its socket': f'exec 3>&1 >/dev/null 2>&1 </dev/null; {LOOP}',
        'a saved socket': f'{{ {LOOP}; }} >/dev/null 2>&1 </dev/null',
        'saved pipes': f'mkfifo $$a $$b; : >$$a & : >$$b & {{ {{ {{ {LOOP}; }} </dev/null; }} <$$b; }} <$$a',
    }.items()}


FAIL = scripts('bash') | scripts('dash') | {
    'a descriptor of the script': ['bash', '-c', f'exec 3< <({WRITER} $$); read -ru 3; read -ru 3; exit 0'],
    'a writer of another user': ['bash', '-c', f'x=$(setpriv --ruid 1 {WRITER} $$); exit 0'],
    'popen': python(POPEN),
    'both streams': python(CAPTURE % 'stderr=subprocess.PIPE'),
    'both streams in one pipe': python(CAPTURE % 'stderr=subprocess.STDOUT'),
    'a new session': python(CAPTURE % 'start_new_session=True'),
    'further pipes': python(f'pipes = os.pipe(), os.pipe(); {POPEN}'),
    'an event loop': python(f'loop = asyncio.new_event_loop(); {POPEN}'),
    'a socket for the log': python(f'log = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM); {POPEN}'),
    'a job with a TCP connection': job(python(f'{TCP_CLIENT}; {POPEN}')),
    'a job with a Unix connection': job(python(f'{UNIX_CLIENT}; {POPEN}')),
}
SURVIVE = {
    'a worker that has called its master': python(f'{TCP_CLIENT}; {POPEN}'),
    'a job that serves by TCP': job(python(WORKER % ('socket.AF_INET', ('127.0.0.1', 0)))),
    'a job that serves by a Unix socket': job(python(WORKER % ('socket.AF_UNIX', 'service'))),
    'a listener': python(f's = socket.create_server(("127.0.0.1", 0)); {POPEN}'),
    'a listener with many files': python(f's = socket.create_server(("127.0.0.1", 0)); files = [open("/dev/null") for _ in range(9)]\n'
                                         f'r, w = os.pipe(); os.set_inheritable(r, True); subprocess.Popen("{WRITER}", stdout=w); os.close(w); os.wait()'),
    'a connection, like sshd': python(f'with socket.create_server(("127.0.0.1", 0)) as s:\n'
                                      f' c = socket.create_connection(s.getsockname()); a = s.accept()\n{POPEN}'),
    'a terminal': python(f'ends = os.openpty(); {POPEN}'),
    'a pool': python(f'pipes = os.pipe(), os.pipe(); r, w = os.pipe()\n'
                     f'p = subprocess.Popen("{WRITER}", pass_fds=[w], stdout=subprocess.DEVNULL); os.close(w); p.wait()'),
    'a log, like cron': python(CAPTURE % 'stderr=subprocess.STDOUT, start_new_session=True'),
    'a forked worker, like cron': python(f'if os.fork(): os._exit(os.wait()[1] != 0)\n{CAPTURE % "start_new_session=True"}'),
    'ninja': ['sh', '-c', f'printf "rule r\\n command = exec {WRITER}\\nbuild a: r\\n" >build.ninja; ninja >/dev/null; test $? != 137'],
}


def status(argv):
    ours, theirs = socket.socketpair()
    with ours, theirs, subprocess.Popen(argv, stdin=theirs, stdout=theirs, stderr=theirs, start_new_session=True) as p:
        return p.wait(DEADLINE)


def at_prompt(shell, line, prompt=b'ready> ', second=b'echo ali""ve'):
    """Types a line and then a second one, which the shell must live to run. Returns what the terminal has shown."""
    pid, master = pty.fork()
    if pid == 0:
        os.execvpe(shell[0], shell, os.environ | {'PS1': 'ready> ', 'TERM': 'dumb', 'HISTFILE': '/dev/null'})

    def read_until(text):
        shown = b''
        while text not in shown:
            assert select.select([master], [], [], DEADLINE)[0], shown
            shown += os.read(master, 4096)
        return shown

    read_until(prompt)
    os.write(master, f'{line}\n'.encode())
    shown = read_until(prompt)
    os.write(master, second + b'\n')
    shown += read_until(b'alive')
    os.kill(pid, signal.SIGKILL)
    os.waitpid(pid, 0)
    os.close(master)
    return shown


def run(argv):
    os.chdir(tempfile.gettempdir())
    databases = socket.create_server(('127.0.0.1', 0)), socket.create_server('database', family=socket.AF_UNIX)
    os.environ['PORT'] = str(databases[0].getsockname()[1])
    wrong = [name for name, command in FAIL.items() if status(command) != -signal.SIGKILL]
    wrong += [name for name, command in SURVIVE.items() if status(command) != 0]
    for shell in ['bash', '--norc'], ['dash'], ['zsh', '-f']:
        lines = [f'for i in $({WRITER} $$); do echo go""es on; done', f'x=$(timeout 60 {WRITER} $$); echo go""es on',
                 f'/bin/echo go""es on $({WRITER} $$)', f'timeout 60 {WRITER} | sed -n \'$s/.*/go\'\'es on/p\'']
        if shell != ['dash']:
            lines.append(f'while read -r; do :; done < <({WRITER} $$); echo go""es on')
        if shutil.which(shell[0]):
            wrong += [f'{shell[0]}: {line}' for line in lines if b'goes on' in at_prompt(shell, line)]
    if b'goes on' in at_prompt([sys.executable], f'import os; {POPEN}; print("go" "es on")', b'>>> ', b'print("ali" "ve")'):
        wrong.append("Python's prompt")
    assert not wrong, '\n'.join(wrong)


promises.main(run, apart=True)
