# SPDX-License-Identifier: GPL-2.0-or-later
"""A program that evaluates each line of the FIFO `ask`, wherever it runs, and writes the value to the FIFO `say`."""
import collections
import contextlib
import os
import select
import signal
import tempfile
from collections.abc import Iterator

import promises
from yard import Yard

# For such a program: writes lines of eight bytes.
NUMBERS = '''
def numbers(fd, first, end):
    # the first that cannot be written
    for i in range(first, end):
        try: os.write(fd, b'%07d\\n' % i)
        except BrokenPipeError: return i
    return end
'''
# The end of such a program in Python.
ANSWERS = '''
ask = open(sys.argv[1] + '/ask')
with open(sys.argv[1] + '/say', 'w') as say:
    for line in ask:
        say.write(repr(eval(line)) + '\\n')
        say.flush()
'''


def open_if_read(fifo):
    """None: it has no reader yet."""
    try:
        fd = os.open(fifo, os.O_WRONLY | os.O_NONBLOCK)
    except OSError:
        return None
    os.set_blocking(fd, True)
    return open(fd, 'w')


class Asked(contextlib.ExitStack):
    """guest('1 + 1') is 2; begin() and end() are the two halves of that. The program ends with close()."""

    def __init__(self, y, argv, host, **more):
        """Its last argument will be the directory of the FIFOs, which it opens in that order. more: as for a Program."""
        super().__init__()
        fifos = self.enter_context(tempfile.TemporaryDirectory())
        os.chmod(fifos, 0o755)
        for name in 'ask', 'say':
            os.mkfifo(f'{fifos}/{name}')
            os.chmod(f'{fifos}/{name}', 0o666)
        self.y, self.p = y, promises.Program([*argv, fifos], **more)
        self.callback(self.p.close)
        self.marks = 0
        self.dir = more.get('cwd') or self.p.dir
        self.ask = self.enter_context(promises.wait_until('it has begun', lambda: open_if_read(f'{fifos}/ask'), 60, y.pump))
        self.say = self.enter_context(open(f'{fifos}/say'))
        if host != 'home':
            self.move(host)

    def move(self, host):
        r, _, _, _, why = self.y.move(self.p.pid, host)
        assert r == 0, f'it is not moved: {why}'

    def has_stayed(self) -> bool:
        """It is still a guest, and has never come home by itself."""
        return bool(self.y.helpers(self.p.pid)[1] and promises.guest_of(self.y, self.p.pid)) and not promises.trips(self.y, self.p)

    def begin(self, what):
        self.ask.write(what + '\n')
        self.ask.flush()

    def end(self, deadline: float = 60):
        assert select.select([self.say], [], [], deadline)[0], f'it does not answer{promises.standing([self.p.pid], self.y.pump)}'
        line = self.say.readline()
        assert line, f'it has ended: {self.p.finish(self.y.pump)}'
        return eval(line)

    def __call__(self, what):
        self.begin(what)
        return self.end()

    def made_at_home(self):
        """How many calls of each name its present deputy has made."""
        def figures():
            self.y.send(f'status {self.p.pid}')
            self.y.pump(0.1)
            words = (w.partition('=') for w in self.y.status.get(self.p.pid, '').split()[2:])
            made = collections.Counter({name: int(counts.partition('/')[0]) for name, _, counts in words})
            return made['getsid'] >= self.marks and made
        self('os.getsid(0)')  # figures that have this one are not older
        self.marks += 1
        return promises.wait_until('its figures', figures, 30, self.y.pump)

    def lend(self, allowed: bool) -> None:
        """Sets [files] lend, and waits until the shepherd has read the order: its figures come from the same loop."""
        self.y.send(f'lend {self.p.pid} {allowed:d}')
        self.y.helpers(self.p.pid)
        self.made_at_home()

    def waits(self):
        """How often the guest has waited on its host: once for each call that reaches the agent."""
        with open(f'/proc/{promises.guest_of(self.y, self.p.pid)}/status') as f:
            return int(dict(line.split(':', 1) for line in f)['voluntary_ctxt_switches'])


def is_stopped(pid: int, name: str) -> bool:
    with contextlib.suppress(OSError), open(f'/proc/{pid}/stat') as f:
        return f.read().split()[1:3] == [f'({name})', 'T']
    return False


def stopped_agent() -> int:
    return next((pid for pid in promises.descendants([os.getpid()]) if is_stopped(pid, 'godwit-agent')), 0)


@contextlib.contextmanager
def laying_out(y: Yard, g: Asked, host: str) -> Iterator[int]:
    """Its move to that host, which has laid out its mappings, goes on when the block ends."""
    y.send('fault agent guest-ahead:1:hold')
    y.send(f'move {g.p.pid} {host}')
    agent = promises.wait_until('the next agent stands', stopped_agent, 60, y.pump)
    y.send('fault agent -')
    try:
        yield agent
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(agent, signal.SIGCONT)
