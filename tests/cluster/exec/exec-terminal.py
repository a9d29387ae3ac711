#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""godwit exec at a terminal: the command has one there, with the size and settings of the one here; keys, job control and a
change of size reach it, and the terminal here is left as it was.

Promise: each case has a terminal of its own, and every wait a deadline.
"""
import fcntl
import os
import pty
import select
import signal
import struct
import subprocess
import sys
import tempfile
import termios
import time

BIN = os.path.join(os.environ.get('GODWIT_BUILD', os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../../build')), 'src')
NAME = f't{os.getpid() % 1000000}'
WAIT = 90
failures = 0


def check(what, ok, said=''):
    global failures
    failures += not ok
    print(f'ok   {what}' if ok else f'FAIL {what}: {said}', flush=True)


class Terminal:
    """A command at a terminal of its own. script: for a shell around it, in which it is "$@"."""

    def __init__(self, *command, rows=33, cols=77, script=None, by=('godwit', 'exec')):
        self.text, self.status = b'', None
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            self.size(rows, cols, 0)
            os.execv(os.path.join(BIN, 'godwit'), ['godwit', 'sandbox', 'on', '--name', NAME, 'n1',
                                                   *(['bash', '-c', script, 'bash'] if script else []), *by, '--node', 'n2', *command])

    def size(self, rows, cols, fd=None):
        fcntl.ioctl(self.fd if fd is None else fd, termios.TIOCSWINSZ, struct.pack('HHHH', rows, cols, 0, 0))

    def until(self, word, seconds=WAIT):
        """Waits until the word has been written; forgets what came up to it."""
        end = time.monotonic() + seconds
        while word not in self.text:
            if not select.select([self.fd], [], [], max(0, end - time.monotonic()))[0]:
                return False
            try:
                got = os.read(self.fd, 4096)
            except OSError:
                return False
            if not got:
                return False
            self.text += got
        self.text = self.text[self.text.index(word) + len(word):]
        return True

    def key(self, keys):
        os.write(self.fd, keys)

    def waits(self, flags=0):
        """The status of wait(2), within the deadline."""
        end = time.monotonic() + WAIT
        while time.monotonic() < end:
            pid, status = os.waitpid(self.pid, os.WNOHANG | flags)
            if pid:
                return status
            # Nobody else reads what is written; without a reader the command would stand still.
            if select.select([self.fd], [], [], 0.05)[0]:
                try:
                    self.text += os.read(self.fd, 4096)
                except OSError:
                    pass
        os.kill(self.pid, signal.SIGKILL)
        return None


def a_terminal_there():
    t = Terminal('sh', '-c', 'tty; stty size; echo name=$(uname -n); [ -t 0 ] && [ -t 1 ] && [ -t 2 ] && echo all')
    for word in (b'/dev/pts/', b'33 77', b'name=n2', b'all'):
        check(f'it says {word.decode()}', t.until(word), t.text)
    status = t.waits()
    check('it ends', status == 0, status)


def keys():
    t = Terminal('sh', '-c', 'stty -echo; echo ready; read x; echo "got $x"; stty echo; echo now; cat; echo end')
    check('it begins', t.until(b'ready'), t.text)
    t.key(b'secret\r')
    check('a line', t.until(b'got secret') and t.until(b'now'), t.text)
    t.key(b'seen\r')
    check('a line with its echo', t.until(b'seen') and t.until(b'seen'), t.text)
    t.key(b'\x04')
    check('the end of input', t.until(b'end'), t.text)
    check('it ends', t.waits() == 0)


def interrupt():
    t = Terminal('sh', '-c', 'echo ready; exec sleep 1000')
    check('it begins', t.until(b'ready'), t.text)
    t.key(b'\x03')
    status = t.waits()
    check('^C ends it, as it would here', status is not None and os.WIFSIGNALED(status) and os.WTERMSIG(status) == signal.SIGINT, status)


def size_changes():
    # A ^C while bash waits for stty would be for stty: bash goes on when that ends well.
    t = Terminal('bash', '-c', 'trap "stty size; echo told" WINCH; echo ready; while :; do read -r -t 1 x; done')
    check('it begins', t.until(b'ready'), t.text)
    t.size(44, 111)
    check('the new size', t.until(b'44 111') and t.until(b'told'), t.text)
    t.key(b'\x03')
    status = t.waits()
    check('^C ends it', status is not None and os.WIFSIGNALED(status) and os.WTERMSIG(status) == signal.SIGINT, status)


def job_control():
    t = Terminal('cat')
    before = termios.tcgetattr(t.fd)
    t.key(b'one\r')
    check('it runs', t.until(b'one') and t.until(b'one'), t.text)
    check('keys go there as they are', not termios.tcgetattr(t.fd)[3] & termios.ICANON)
    t.key(b'\x1a')
    status = t.waits(os.WUNTRACED)
    check('^Z stops it here, too', status is not None and os.WIFSTOPPED(status), status)
    check('the terminal is as it was', termios.tcgetattr(t.fd)[:4] == before[:4])
    os.kill(t.pid, signal.SIGCONT)
    end = time.monotonic() + WAIT
    while termios.tcgetattr(t.fd)[3] & termios.ICANON and time.monotonic() < end:
        select.select([], [], [], 0.02)
    t.key(b'two\r')
    check('it goes on', t.until(b'two') and t.until(b'two'), t.text)
    t.key(b'\x04')
    check('it ends', t.waits() == 0)
    check('the terminal is as it was at the end', termios.tcgetattr(t.fd)[:4] == before[:4])


def output_elsewhere():
    """Only what is a terminal here is one there."""
    t = Terminal('sh', '-c', '[ -t 2 ] || echo "no terminal" ; exit 3')
    check('with a terminal', (t.waits() or 0) >> 8 == 3 and b'no terminal' not in t.text, t.text)
    t = Terminal('--no-tty', 'sh', '-c', '[ -t 0 ] || [ -t 1 ] || echo "no terminal"')
    check('without', t.until(b'no terminal'), t.text)
    check('it ends', t.waits() == 0)


def in_a_script(by=('godwit', 'exec')):
    t = Terminal('sh', '-c', 'echo ready; exec sleep 1000', script='"$@"; echo went on', by=by)
    check('it begins', t.until(b'ready'), t.text)
    t.key(b'\x03')
    check('^C ends the script', t.waits() and b'went on' not in t.text, t.text)
    t = Terminal('sh', '-c', 'echo ready; read x', script='set -m; bash -c \'"$@"; echo went on\' bash "$@"; echo stopped $?; fg', by=by)
    check('it begins', t.until(b'ready'), t.text)
    t.key(b'\x1a')
    check('^Z stops the script', t.until(b'stopped 148'), t.text)
    t.key(b'\r')
    check('it goes on', t.until(b'went on') and t.waits() == 0, t.text)


def in_another_session():
    """As under su -c."""
    t = Terminal('sh', '-c', 'echo ready; read x; echo "got $x"', script='setsid -w "$@"; :')
    check('it begins', t.until(b'ready'), t.text)
    t.key(b'line\r')
    check('it reads the terminal', t.until(b'got line') and t.waits() == 0, t.text)
    t = Terminal('sh', '-c', 'echo ready; read x', script='setsid -fw "$@"; echo went on')
    check('it begins', t.until(b'ready'), t.text)
    t.key(b'\x03')
    check('^C ends the script', t.waits() and b'went on' not in t.text, t.text)


def from_the_background(by=('godwit', 'exec')):
    """It begins while the terminal is set for a shell that edits its line."""
    with tempfile.TemporaryDirectory(dir='/var/tmp') as d:
        os.chmod(d, 0o755)
        os.mkfifo(f'{d}/begun', 0o644)
        script = f'set -m; stty -icanon -icrnl -echo; "$@" & echo >{d}/begun; stty sane; echo front; fg; stty -a'
        t = Terminal('sh', '-c', f'read x <{d}/begun; read x; echo "got $x"', script=script, by=by)
        check('it comes to the front', t.until(b'front'), t.text)
    t.key(b'line\r')
    check('it gets a line', t.until(b'got line'), t.text)
    check('the terminal is left as it was in front', t.waits() == 0 and b' icanon' in t.text, t.text)


def left_in_the_background():
    with tempfile.TemporaryDirectory() as d:
        os.mkfifo(f'{d}/go')
        t = Terminal('sh', '-c', f'(read x <{d}/go; echo late) &', script=f'"$@"; echo >{d}/go; read -r')
        check('what holds the terminal outlives the command', t.until(b'late'), t.text)
        t.key(b'\r')
        t.waits()
    t = Terminal('bash', '-c', 'set -m; sh -c "kill -STOP \\$\\$" ' + NAME + ' & wait $!; disown', script='"$@"; echo ended; read -r')
    check('a shell leaves a stopped job', t.until(b'ended'), t.text)
    end = time.monotonic() + WAIT
    while (left := subprocess.run(['pgrep', '-f', f'^sh -c kill .* {NAME}$'], capture_output=True).stdout) and time.monotonic() < end:
        select.select([], [], [], 0.02)
    check('which is ended', not left, left)
    t.key(b'\r')
    t.waits()


def typed_ahead():
    """Both lines are typed at once, and the command reads only the first."""
    script = '"$@"; echo ended; read -r x; echo "next: $x"'
    t = Terminal('sh', '-c', 'echo ready; read x', script=script)
    check('it begins', t.until(b'ready'), t.text)
    t.key(b'one\rtwo\r')
    check('it ends', t.until(b'ended'), t.text)
    check('what it has not read is for the next program', t.until(b'next: two') and t.waits() == 0, t.text)
    t = Terminal('--no-tty', 'sh', '-c', 'echo ready; read x', script=script)
    check('it begins', t.until(b'ready'), t.text)
    t.key(b'one\rtwo\r')
    check('also without a terminal there', t.until(b'next: two') and t.waits() == 0, t.text)
    t = Terminal('sh', '-c', 'echo ready; read x', script='setsid -w setpriv --reuid games --regid games --clear-groups "$@"; :')
    check('it begins', t.until(b'ready'), t.text)
    t.key(b'one\rtwo\r')
    check('keys that the kernel does not take back are shown', t.until(b'program): two') and t.waits() == 0, t.text)
    t = Terminal('--no-stdin', 'true', script='echo ready; read -r x; ' + script)
    check('the script begins', t.until(b'ready'), t.text)
    t.key(b'one\rtwo\r')
    check('--no-stdin leaves it', t.until(b'next: two') and t.waits() == 0, t.text)


def reader_left_behind():
    t = Terminal('bash', '-c', 'trap "" HUP; { cat; cat; echo no more input; } <&0 &', script='"$@"; echo ended $?; read -r x; echo "next: $x"; read -r')
    check('the reader gets the end of input', t.until(b'no more input'), t.text)
    t.key(b'line\r')
    check('what is typed goes to the caller', t.until(b'next: line'), t.text)
    t.key(b'\r')
    t.waits()


def behind_a_pager(by=('godwit', 'exec')):
    """The command has ended, and its output waits for the reader: all of it here, or a part there. A ^Z that crosses the news of that end is lost."""
    script = 'set -m; "$@" | (head -c1 >/dev/null; echo shown; read -r <&2; wc -c); echo stopped; fg'
    for size in 300001, 700001:
        t = Terminal('head', '-c', str(size), '/dev/zero', script=script, by=by)
        check('it begins', t.until(b'shown'), t.text)
        end = time.monotonic() + WAIT
        while subprocess.run(['pgrep', '-xf', f'head -c {size} /dev/zero'], capture_output=True).stdout and time.monotonic() < end:
            select.select([], [], [], 0.02)
        for _ in range(3):
            t.key(b'\x1a')
            if stopped := t.until(b'stopped', 10):
                break
        check('^Z stops the pipeline', stopped, t.text)
        t.key(b'\r' if stopped else b'\x03')
        check('it goes on', stopped and t.until(b'%d' % (size - 1)) and t.waits() == 0, t.text)


def last_words(by=('godwit', 'exec')):
    """An editor gives the screen back before it stops."""
    t = Terminal('sh', '-c', 'for i in $(seq 20); do printf "%2000s(" ""; kill -STOP $$; done', by=by,
                 script='set -m; "$@"; ' + 20 * 'printf ")"; fg >/dev/null; ')
    status = t.waits()
    order = bytes(c for c in t.text if c in b'()')
    check('they come before the prompt', status == 0 and order == b'()' * 20, (status, order))


def stalled_terminal(by):
    """For longer than the node waits for a word."""
    t = Terminal('--no-tty', 'sh', '-c', 'yes $(seq -s "" 20) | head -n 50000; echo END', by=by)
    select.select([], [], [], 14)  # this is how slow the terminal is
    check('the command lives on', t.until(b'END') and t.waits() == 0, t.text[-200:])


def by_the_client():
    with tempfile.NamedTemporaryFile() as key:
        subprocess.run([os.path.join(BIN, 'godwit'), 'sandbox', 'on', '--name', NAME, 'n1', 'godwit', 'client', 'add', '--user', 'games'],
                       check=True, stdout=key, stderr=subprocess.DEVNULL)
        for case in in_a_script, from_the_background, behind_a_pager, last_words, stalled_terminal:
            case(('godwit-client', '--config', key.name, '--dir', '/'))


def two_at_once():
    """One of them reads the key. As here, it reaches all that the other's script has started."""
    script = '"$@" </dev/null | cat | "${@:1:4}" sh -c "echo ready >&2; exec sleep 1000" 0<&2'
    t = Terminal('bash', '-c', 'trap "echo it has ended >&2; exit" INT; sh -c "echo ready >&2; exec sleep 1000"; :', script=script)
    check('both begin', t.until(b'ready') and t.until(b'ready'), t.text)
    t.key(b'\x03')
    check('^C ends both', t.until(b'it has ended') and t.waits() is not None, t.text)


def slow_terminal():
    """The last words wait behind a full window, while the command has long ended."""
    with tempfile.TemporaryDirectory() as d:
        t = Terminal('sh', '-c', f'head -c 526000 /dev/zero; echo END; : >{d}/written')
        end = time.monotonic() + WAIT
        while not os.path.exists(f'{d}/written') and time.monotonic() < end:
            select.select([], [], [], 0.02)
        select.select([], [], [], 0.5)  # this is how slow the terminal is
        check('nothing is lost', t.until(b'END') and t.waits() == 0, len(t.text))


def errors_held():
    t = Terminal('sh', '-c', 'trap "" HUP; sleep 1000 >/dev/null & echo begun', script='"$@" 2> >(cat >/dev/null); echo status $?')
    check('a process that holds the errors is not waited for', t.until(b'status 0') and t.waits() == 0, t.text)


def main():
    if os.geteuid() != 0:
        print('exec-terminal.py: needs root; skipped')
        return 77
    if subprocess.run(['unshare', '--net', '--pid', '--fork', 'true'], stderr=subprocess.DEVNULL).returncode != 0:
        print('exec-terminal.py: new namespaces are not allowed here; skipped')
        return 77
    for name in ('GODWIT_SOCKET', 'GODWIT_RUN', 'GODWIT_FAULT', 'GODWIT_SANDBOX'):
        os.environ.pop(name, None)
    sandbox = [os.path.join(BIN, 'godwit'), 'sandbox']
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        subprocess.run([*sandbox, 'up', '--name', NAME, '2'], check=True, stdout=subprocess.DEVNULL)
        os.chdir('/')
        for case in (a_terminal_there, keys, interrupt, size_changes, job_control, output_elsewhere, in_a_script, two_at_once, slow_terminal, errors_held,
                     in_another_session, from_the_background, left_in_the_background, typed_ahead, reader_left_behind, behind_a_pager, last_words,
                     by_the_client):
            print(f'# {case.__name__.replace("_", " ")}', flush=True)
            case()
    finally:
        subprocess.run([*sandbox, 'down', '--name', NAME], check=False, stderr=subprocess.DEVNULL)
    print(f'{failures} failures' if failures else 'exec-terminal.py: all is well')
    return 1 if failures else 0


if __name__ == '__main__':
    sys.exit(main())
