#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A stop or SIGCONT meets a move, at each of its steps.

The helper that makes the move is held at a fault point; meanwhile the process is stopped, continued, or both. Whatever becomes of the
move, the process then stands or runs as its user said last, and has handled what was sent to it before it goes on.

Then many stops at random moments of moves that never end: by kill from home, by ^Z at its terminal, and by another guest.

  stops-moves.py [--seed N] [NAME...]      GODWIT_STOPS=N: stops and continuations at random moments (300; GODWIT_FULL=1: 10000)
"""
import contextlib
import os
import pty
import signal
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises

HEARD = f'{promises.yard.BUILD}/tests/programs/heard'
EACH = 3  # signals, while it stands
STOPS = int(os.environ.get('GODWIT_STOPS', '10000' if os.environ.get('GODWIT_FULL') == '1' else '300'))
# The way, and the points that it passes; of those of an agent, whose: that which gives the process, or which gets it.
OUT, ON, BACK = ('home', 'h1'), ('h1', 'h2'), ('h1', 'home')
MEETINGS = [
    (OUT, 'shep-ahead shep-frozen shep-asked shep-image-sent shep-ready shep-go-sent shep-started shep-deputy guest-built guest-go guest-started'),
    (ON, 'shep-freeze-sent shep-settle shep-relayed shep-ready shep-go-sent guest-built guest-go guest-started'),
    (BACK, 'shep-freeze-sent shep-settle shep-rebuilt shep-kill-sent'),
    # The move fails after the meeting, and the process goes on where it was.
    (OUT, 'shep-ahead+shep-frozen shep-frozen+shep-ready shep-ready+shep-go-sent'),
    (ON, 'shep-freeze-sent+shep-settle shep-settle+shep-relayed shep-relayed+shep-ready'),
    (BACK, 'shep-freeze-sent+shep-settle shep-settle+shep-rebuilt'),
]
# What is sent at the point to a process that stands, and to one that runs.
SENT = [(True, 'cont'), (True, 'cont stop'), (False, 'stop'), (False, 'stop cont')]
SIGNALS = {'stop': signal.SIGSTOP, 'cont': signal.SIGCONT}


def state(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(f'/proc/{pid}/stat') as f:
        return f.read().rpartition(')')[2].split()[0]
    return 'X'


class Heard(promises.Program):
    """heard of tests/programs: it stands because it has stopped itself, or runs."""

    def __init__(self, y, stands):
        super().__init__(['heard'] + ['stop'] * stands, keep_running=True)
        self.y, self.stands, self.sent = y, stands, 0
        y.ended.pop(self.pid, None)
        if stands:
            self.hear_stop()
            self.send_signals()
        else:
            promises.wait_until('it is ready', lambda: os.path.getsize(f'{self.dir}.out'), 60, y.pump)

    def hear_stop(self):
        def stopped():
            pid, status = os.waitpid(self.pid, os.WUNTRACED | os.WNOHANG)
            assert not pid or os.WIFSTOPPED(status), f'it has ended: {status:#x}'
            return pid
        promises.wait_until('it has stopped', stopped, 60, self.y.pump)

    def send_signals(self):
        for _ in range(EACH):
            promises.queue(self.pid, self.sent)
            self.sent += 1

    def must_move(self, host):
        r, _, _, _, text = self.y.move(self.pid, host, 60)
        assert r == 0, f'it is not moved to {host}: {text}'

    def waiting(self):
        with open(f'/proc/{self.pid}/status') as f:
            fields = dict(line.split(':', 1) for line in f)
        return int(fields['ShdPnd'], 16) | int(fields['SigPnd'], 16)

    def stays_stopped(self):
        """It stands, and what was sent to one that ran waits, and goes on waiting."""
        self.hear_stop()
        if not self.stands:
            self.send_signals()
        seen = []

        def waits():
            seen.append((self.stands or self.waiting()) and state(self.pid) in 'Tt')
            return len(seen) > 5 and all(seen[-5:])
        promises.wait_until('it stands', waits, 60, self.y.pump)

    def at_end(self):
        """All that was sent has been heard, in order and in time."""
        def over():
            if self.stands:
                os.kill(self.pid, signal.SIGCONT)
            return self.ended() or not (self.stands or self.waiting())
        if self.stands:
            self.stop()  # no further round
        promises.wait_until('its end' if self.stands else 'nothing waits', over, 60, self.y.pump)
        got = self.finish(self.y.pump, 60)
        want = 0, b'ready\n0 plain, %d queued, 0 wrong\n' % self.sent
        assert got == want, f'{got} instead of {want}'
        assert not promises.lost(self.y, [self.pid]), promises.lost(self.y, [self.pid])


@contextlib.contextmanager
def held_at(y, kind, point):
    """That helper stands at its fault point meanwhile."""
    def held():
        return [helper for helper, name in promises.parts_of_test().items() if name == f'godwit-{kind}' and state(helper) == 'T']
    helper = promises.wait_until(f'the {kind} has come to {point}', held, 60, y.pump)[0]
    yield
    os.kill(helper, signal.SIGCONT)


def meet(y, way, point, stands, sent):
    p = Heard(y, stands)
    point, _, fails = point.partition('+')
    kind = 'agent' if point.startswith('guest') else 'shepherd'
    try:
        # The shepherd that makes the second move is there since the first, and counts on.
        first = 2 if way == ON and point in ('shep-ready', 'shep-go-sent') else 1
        again = 2 if way == ON and fails in ('shep-ready', 'shep-go-sent') else 1
        rules = f'{point}:{first}:hold' + (f',{fails}:{again}:error' if fails else '')
        if kind == 'shepherd' or way == OUT:
            y.send(f'fault {kind} {rules}')
        if way != OUT:
            p.must_move('h1')
        y.send(f'fault {kind} {rules}')
        y.lines = [line for line in y.lines if not line.startswith('moved ')]
        y.send(f'move {p.pid} {way[1]}')
        with held_at(y, kind, point):
            for word in sent.split():
                os.kill(p.pid, SIGNALS[word])
        moved = y.wait_line(f'moved {p.pid}', 60)
        # On its way to another host, a signal that meets a call brings it home instead: docs/what-moves.md.
        home = way == ON and f'a signal brings process {p.pid} home' in moved
        assert home or bool(fails) == (moved.split()[3] != '0'), f'the move: {moved}'
        if sent.endswith('stop'):
            p.stays_stopped()
            os.kill(p.pid, signal.SIGCONT)
        if stands:
            p.hear_stop()
            p.send_signals()
        p.at_end()
    finally:
        y.send(f'fault {kind} -')
        p.close()


# Nothing else may wake the first thread's deputy: it makes no call, and has too little memory for post-copy.
THREADS = '''
import _thread, posix
done = _thread.allocate_lock()
done.acquire()
for _ in range(3):
    _thread.start_new_thread(lambda: posix.read(102, 1) or posix._exit(0), ())
print('ready', flush=True)
done.acquire()
'''


def within_move(y, thread):
    """The stop begins at one step of a move and ends at another. So some threads still tell of it when it is over."""
    p = promises.Program([sys.executable, '-IS', '-c', THREADS], keep_running=True)
    try:
        promises.wait_until('it is ready', p.said, 60, y.pump)
        y.send('fault shepherd shep-frozen:hold,shep-deputy:hold')
        y.send(f'move {p.pid} h1')
        with held_at(y, 'shepherd', 'shep-frozen'):
            assert promises.LIBC.tgkill(p.pid, sorted(map(int, os.listdir(f'/proc/{p.pid}/task')))[thread], signal.SIGSTOP) == 0
        with held_at(y, 'shepherd', 'shep-deputy'):
            os.kill(p.pid, signal.SIGCONT)
        moved = y.wait_line(f'moved {p.pid}', 60)
        assert moved.split()[3] == '0', f'the move: {moved}'
        assert p.finish(y.pump, 20) == (0, b'ready\n')
    finally:
        y.send('fault shepherd -')
        p.close()


class Terminal:
    """A job in the foreground of a terminal. Whenever ^Z has stopped it, its shell continues it."""
    SCRIPT = 'stty noflsh -echo; "$0"; while [ $? -gt 128 ]; do echo stood; fg; done'

    def __init__(self, y):
        self.y, self.text, self.stops = y, b'', 0
        r, self.done = os.pipe()
        self.shell, self.master = pty.fork()
        if self.shell == 0:
            os.dup2(r, 102)
            os.execve('/bin/sh', ['sh', '-mc', self.SCRIPT, HEARD], promises.env())
        os.close(r)
        os.set_blocking(self.master, False)
        promises.wait_until('the job on a terminal', lambda: b'ready' in self.said(), 60, y.pump)
        with open(f'/proc/{self.shell}/task/{self.shell}/children') as f:
            self.pid = int(f.read())

    def said(self):
        with contextlib.suppress(BlockingIOError, OSError):  # EIO: nobody has it open any more
            self.text += os.read(self.master, 65536)
        return self.text

    def step(self, rng):
        """Returns how many stops and continuations there were since the last step."""
        new = self.said().count(b'stood') - self.stops
        self.stops += new
        if not new:  # again and again: a key is lost while the shell has the terminal
            os.write(self.master, b'\x1a')
        return 2 * new

    def at_end(self):
        os.close(self.done)
        promises.wait_until('the end of the job on a terminal', lambda: b'wrong' in self.said(), 60, self.y.pump)
        assert b'\n0 plain, 0 queued, 0 wrong' in self.text, self.text[-200:]
        promises.wait_until('the end of its shell', lambda: os.waitid(os.P_PID, self.shell, os.WEXITED | os.WNOHANG | os.WNOWAIT), 60, self.y.pump)
        assert os.waitpid(self.shell, 0)[1] == 0

    def close(self):
        with contextlib.suppress(ProcessLookupError, ChildProcessError):
            os.kill(self.shell, 0)
            os.killpg(self.pid, signal.SIGKILL)
            os.kill(self.shell, signal.SIGKILL)
            os.waitpid(self.shell, 0)
        os.close(self.master)


class Guest:
    """A shell that sends signals from where it is."""

    def __init__(self, y, host):
        self.path = f'{tempfile.gettempdir()}/orders'
        os.mkfifo(self.path)
        self.orders = os.open(self.path, os.O_RDWR)
        self.p = promises.Program(['/bin/sh', '-c', 'while read -r signal pid; do kill -"$signal" "$pid"; done <"$0"', self.path])
        self.pid = self.p.pid
        r, _, _, _, text = y.move(self.pid, host, 60)
        assert r == 0, text

    def kill(self, pid, signo):
        os.write(self.orders, f'{int(signo)} {pid}\n'.encode())

    def close(self):
        self.p.close()
        os.close(self.orders)
        os.unlink(self.path)


class Stopped:
    """A Heard that is stopped and continued, by whoever comes first."""

    def __init__(self, y, stands, killers):
        self.p, self.killers, self.stopped = Heard(y, stands), killers, stands
        self.pid = self.p.pid

    def step(self, rng):
        kill = rng.choice(self.killers)
        if self.stopped:
            kill(self.pid, signal.SIGCONT)
            self.stopped = False
            return 1
        if self.p.stands:
            pid, status = os.waitpid(self.pid, os.WUNTRACED | os.WNOHANG)
            assert not pid or os.WIFSTOPPED(status), f'it has ended: {status:#x}'
            self.stopped = pid != 0
            if self.stopped:
                self.p.send_signals()
            return int(self.stopped)
        kill(self.pid, signal.SIGSTOP)
        self.stopped = True
        if rng.random() < 0.3:
            self.p.send_signals()
        return 1

    def at_end(self):
        self.killers[-1](self.pid, signal.SIGCONT)  # after its last SIGSTOP
        self.p.at_end()

    def close(self):
        self.p.close()


def storm(y, rng):
    """None stands still, however often it is stopped while it moves, and by whom."""
    guest = Guest(y, 'h3')
    killers = [os.kill, guest.kill]
    jobs = [Terminal(y), Stopped(y, True, killers), Stopped(y, False, [os.kill]), Stopped(y, False, [guest.kill])]
    count, moves, begun = 0, 0, time.monotonic()
    last = dict.fromkeys(jobs, begun)
    try:
        y.lines.clear()
        for job in jobs:
            y.send(f'move {job.pid} h1')
        while count < STOPS or moves <= STOPS // 20 or jobs[0].stops <= STOPS // 50:
            assert count < 20 * STOPS, f'only {moves} moves, and {jobs[0].stops} stops on the terminal'
            for job in jobs:
                done = job.step(rng)
                count += done
                last[job] = time.monotonic() if done else last[job]
                assert time.monotonic() - last[job] < 60, f'{type(job).__name__} stands still after {count}: {promises.standing([job.pid], y.pump)}'
            y.pump(rng.random() * 0.01)
            for line in y.lines:
                word, pid, _, error, *_ = line.split()
                moves += word == 'moved' and error == '0'
                y.send(f'move {pid} {rng.choice(promises.HOSTS + ["home"])}')
            y.lines.clear()
        for job in jobs:
            job.at_end()
        print(f'     {count} stops and continuations, {2 * jobs[0].stops} of them on the terminal, {moves} moves in {time.monotonic() - begun:.1f} s', flush=True)
    finally:
        for x in [*jobs, guest]:
            x.close()


def raising(y, rng, moves):
    """Its threads are between a call that lets a signal in and the handler most of the time. One stop follows hard on another."""
    p = promises.Program(['thread-raises'], keep_running=True)
    try:
        y.lines.clear()
        y.send(f'move {p.pid} h1')
        for i in range(5 * STOPS):
            for signo in SIGNALS.values():
                os.kill(p.pid, signo)
                y.pump(rng.random() ** 3 / 500)
            if p.ended():
                break
            if i % (10 if moves else 100) == 0 and any(line.startswith(f'moved {p.pid} ') for line in y.lines):
                y.lines.clear()
                y.send(f'move {p.pid} {rng.choice(promises.HOSTS) if moves else "h1"}')
        got, want = p.finish(y.pump, 60), promises.unmoved([p.name])
        assert got == want, f'{got} instead of {want}'
    finally:
        p.close()


def run(argv):
    rng = promises.seed_of(argv)
    names = promises.names_of(argv)
    y = promises.start_yard()
    cases = []
    for way, points in MEETINGS:
        for point in points.split():
            for stands, sent in SENT:
                name = f'{way[0]} to {way[1]}, {point}: {"stands" if stands else "runs"}, {sent}'
                cases.append((name, lambda a=(way, point, stands, sent): meet(y, *a)))
    cases += [(f'thread {thread} takes a stop that ends within the move', lambda thread=thread: within_move(y, thread)) for thread in range(4)]
    cases += [(f'threads raise signals{" and move" * moves}', lambda moves=moves: raising(y, rng, moves)) for moves in (False, True)]
    cases.append(('at random moments', lambda: storm(y, rng)))
    promises.each_case(y, [c for c in cases if not names or any(n in c[0] for n in names)])


promises.main(run)
