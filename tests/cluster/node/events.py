#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What happens to machines, at random, among five of them with work on them: power-off in order, suspension, a cable out, a firewall,
another address, and a power cut.

Promise: an orderly event loses nothing: each program goes on, ends by its own handler when its home is switched off, and has computed what
it computes undisturbed. So does a safe guest whose host loses its power. What a power cut ends is told on its terminal, and by `godwit why`.
GODWIT_FULL=1: 200 events; else one of each kind.
"""
import argparse
import contextlib
import json
import os
import random
import select
import signal
import subprocess
import sys
import time

BIN = os.path.join(os.environ.get('GODWIT_BUILD', os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../../build')), 'src')
FULL = os.environ.get('GODWIT_FULL') == '1'
KINDS = ['off', 'suspend', 'cable', 'firewall', 'cut'] + ['address'] * FULL  # the quick set has addresses.py
WAIT = 60
PATIENCE = 70  # a host that dies just after it has got another address is silent, and is waited for so long
# Mostly asleep, so that many of them leave a small machine its time. What it ends with can be computed at once.
WORK = '''$SIG{TERM} = sub { $end = 1 }; ($i, $x) = (0, 1); $| = 1; print "began\\n";
until ($end) { for (1..500) { $x = ($x * 1103515245 + 12345) & 0x7fffffff; $i++ } select undef, undef, undef, 0.02 } print "$i $x\\n";'''


def right(line):
    """Is "i x" what the loop has after i steps?"""
    i, x = (int(w) for w in line.split())
    a, c, power, sum_ = 1103515245, 12345, 1, 0  # x -> power * x + sum_
    while i:
        if i & 1:
            power, sum_ = power * a % 2**31, (sum_ * a + c) % 2**31
        a, c, i = a * a % 2**31, (a * c + c) % 2**31, i >> 1
    return x == (power + sum_) % 2**31


class Trouble(Exception):
    pass


def godwit(*argv, ok=True):
    p = subprocess.run([os.path.join(BIN, 'godwit'), *argv], capture_output=True, text=True, timeout=2 * WAIT, check=False)
    if ok and p.returncode:
        raise Trouble(f'godwit {" ".join(argv)}: {p.returncode}: {p.stderr.strip()}')
    return p


def on(node, *argv, ok=True):
    return godwit('sandbox', 'on', node, *argv, ok=ok)


def until(what, test, seconds=WAIT):
    end = time.monotonic() + seconds
    while not test():
        if time.monotonic() > end:
            raise Trouble(f'not in time: {what}')
        select.select([], [], [], 0.05)


def nodes(seen_from):
    p = on(seen_from, 'godwit', 'nodes', '--json', ok=False)
    return {n['name']: n for n in json.loads(p.stdout)['nodes']} if p.returncode == 0 else {}


class Program:
    def __init__(self, home):
        self.home, self.shown = home, ''
        self.terminal, errors = os.openpty()
        # The number that it has on its node: it tells by itself.
        self.run = subprocess.Popen([os.path.join(BIN, 'godwit'), 'sandbox', 'on', home, 'sh', '-c', 'echo $$; exec "$@"', 'sh', 'godwit', 'run',
                                     '--pin', '--patience', f'{PATIENCE}s', 'perl', '-e', WORK],
                                    stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors, text=True)
        os.close(errors)
        self.pid = self.run.stdout.readline().strip()
        if self.run.stdout.readline() != 'began\n':
            raise Trouble(f'a program does not begin on {home}: {self.screen()}')

    def __del__(self):
        os.close(self.terminal)

    def screen(self):
        """What its terminal has shown so far."""
        with contextlib.suppress(OSError):  # nobody has it open any more
            while select.select([self.terminal], [], [], 0)[0]:
                self.shown += os.read(self.terminal, 4096).decode()
        return self.shown

    def why(self):
        return on(self.home, 'godwit', 'why', self.pid, ok=False).stdout

    def where(self):
        return on(self.home, 'godwit', 'where', self.pid).stdout.strip()

    def is_safe(self):
        return json.loads(on(self.home, 'godwit', 'why', '--json', self.pid).stdout).get('safe', False)

    def went_back(self):
        """How often its terminal has said so."""
        return self.screen().count(f'(process {self.pid}) goes back to its checkpoint, and repeats')

    def end(self):
        """Ends it in order. Says what is wrong with it."""
        on(self.home, 'kill', self.pid, ok=False)
        try:
            out, _ = self.run.communicate(timeout=WAIT)
        except subprocess.TimeoutExpired:
            return f'{self.pid} of {self.home} does not end: {self.why()}'
        if self.run.returncode or not out or not right(out):
            return f'{self.pid} of {self.home} ended with {self.run.returncode} and said {out!r} {self.screen()!r}'
        return None


class Machines:
    def __init__(self, names, dice):
        self.names, self.dice = names, dice
        self.programs, self.lost, self.saved, self.moves = [], 0, 0, 0
        self.fill()

    def fill(self):
        """Two programs on each."""
        for name in self.names:
            while sum(p.home == name for p in self.programs) < 2:
                self.programs.append(Program(name))

    def spread(self):
        """Some of them go somewhere. What a busy machine has no time for is not done, and ends nobody."""
        for p in self.dice.sample(self.programs, 4):
            to = self.dice.choice(self.names)
            self.moves += on(p.home, 'godwit', 'migrate', p.pid, to, ok=False).returncode == 0

    def settle(self):
        """All see all, and take guests."""
        def fine():
            return all(len(seen) == len(self.names) and all(n['state'] == 'up' and not n['blocked'] for n in seen.values())
                       for seen in map(nodes, self.names))
        until('all see each other', fine)

    def unheard(self, name, ms):
        """Until another one has not heard of it for so long."""
        other = next(n for n in self.names if n != name)
        until(f'{name} is missed', lambda: nodes(other)[name]['age_ms'] > ms)

    def finish(self, programs):
        wrong = [w for w in [p.end() for p in programs] if w]
        self.programs = [p for p in self.programs if p not in programs]
        if wrong:
            raise Trouble('; '.join(wrong))

    def off(self, name):
        """As godwit-evacuate.service and systemd do it: the node is drained, then its sessions end, then it goes."""
        on(name, 'godwit', 'node', 'drain', '--wait')
        self.finish([p for p in self.programs if p.home == name])
        godwit('sandbox', 'kill', name, 'all')
        godwit('sandbox', 'start', name)
        until(f'{name} is there', lambda: on(name, 'godwit', 'node', 'undrain', ok=False).returncode == 0)

    def suspend(self, name):
        on(name, 'godwit', 'node', 'sleep')
        godwit('sandbox', 'net', 'cut', name)
        godwit('sandbox', 'stall', name, 'on')
        self.unheard(name, self.dice.choice([1500, 3000, 15000]) if FULL else 1500)
        godwit('sandbox', 'stall', name, 'off')
        godwit('sandbox', 'net', 'heal', name)
        on(name, 'godwit', 'node', 'wake')

    def cable(self, name):
        """NetworkManager takes the address away with the carrier, and brings it back."""
        address = [f'10.77.0.{name[1:]}/16', 'dev', 'eth0']
        godwit('sandbox', 'net', 'cut', name)
        on(name, 'ip', 'addr', 'del', *address)
        self.unheard(name, self.dice.choice([1500, 3000, 20000]) if FULL else 1500)
        on(name, 'ip', 'addr', 'add', *address)
        godwit('sandbox', 'net', 'heal', name)

    def address(self, name):
        """It gets another one without a warning, and later its old one."""
        def known(address):
            return all(nodes(n).get(name, {}).get('address') == address for n in self.names)
        old, new = f'10.77.0.{name[1:]}', f'10.77.9.{self.dice.randrange(1, 250)}'
        for gone, address in (old, new), (new, old):
            on(name, 'ip', 'addr', 'del', f'{gone}/16', 'dev', 'eth0')
            on(name, 'ip', 'addr', 'add', f'{address}/16', 'dev', 'eth0')
            until(f'all know {name} at {address}', lambda address=address: known(address))
            self.settle()
            self.spread()

    def firewall(self, name):
        """Nobody gets in any more; who is there stays, and those who are away from there get home."""
        on(name, 'nft', 'add table inet wall; add chain inet wall in { type filter hook input priority 0; };'
                        'add rule inet wall in tcp dport 7117 tcp flags & (syn | ack) == syn drop')
        for p in self.programs:
            if p.home == name:
                on(name, 'godwit', 'migrate', p.pid, 'home', ok=False)
                if p.where() != name:
                    raise Trouble(f'{p.pid} does not come home to {name} behind a firewall')
        on(name, 'nft', 'delete table inet wall')

    def cut(self, name):
        """The only one that may lose something: what was there without a checkpoint, and what is of there."""
        guests = [(p, p.is_safe(), p.went_back()) for p in self.programs if p.home != name and p.where() == name]
        godwit('sandbox', 'kill', name, 'all')
        there = []
        for p, safe, times in guests:  # one that is not safe may have become so just now
            until(f'{p.pid} of {p.home} ends or goes back', lambda p=p, times=times: p.run.poll() is not None or p.went_back() > times, PATIENCE + WAIT)
            if p.went_back() > times:
                self.saved += 1
            elif safe:
                raise Trouble(f'{p.pid} of {p.home} was safe, and has ended with {name}: {p.screen()!r}')
            else:
                there.append(p)
        gone = there + [p for p in self.programs if p.home == name]
        for p in gone:
            p.run.communicate(timeout=PATIENCE + WAIT)
            if p.run.returncode != -signal.SIGKILL and p.run.returncode != 128 + signal.SIGKILL:
                raise Trouble(f'{p.pid} of {p.home} ended with {p.run.returncode} when {name} lost its power')
        for p in there:
            until(f'the terminal of {p.pid} of {p.home} tells of it', lambda p=p: f'(process {p.pid}) was lost with {name}' in p.screen())
            until(f'{p.home} knows why {p.pid} has ended', lambda p=p: f'lost with {name}' in p.why())
        self.lost += len(there)
        self.programs = [p for p in self.programs if p not in gone]
        godwit('sandbox', 'start', name)


def log(node):
    with open(f'/run/godwit-sandbox/{os.environ["GODWIT_SANDBOX"]}/{node}/log', encoding='utf-8', errors='replace') as f:
        return f.read()


def play(count, machines, dice):
    for number in range(count):
        kind = KINDS[number] if number < len(KINDS) else dice.choice(KINDS)
        name = dice.choice(machines.names)
        machines.spread()
        begun = time.monotonic()
        getattr(machines, kind)(name)
        dead = [f'{p.pid} of {p.home}: {p.run.communicate()[0]!r} {p.screen()!r}' for p in machines.programs if p.run.poll() is not None]
        if dead:
            raise Trouble(f'{kind} of {name} has ended {"; ".join(dead)}')
        machines.settle()
        machines.fill()
        print(f'ok   {number + 1}: {kind} of {name}, {time.monotonic() - begun:.1f} s', flush=True)
    machines.finish(list(machines.programs))
    if machines.moves < count:
        raise Trouble(f'only {machines.moves} moves: nothing was at stake')


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--seed', type=int, default=int(os.environ.get('GODWIT_SEED', random.randrange(10**6))))
    parser.add_argument('--events', type=int, default=200 if FULL else len(KINDS))
    args = parser.parse_args()
    if os.geteuid() or subprocess.run(['unshare', '--net', '--pid', '--fork', 'true'], capture_output=True, check=False).returncode:
        print('needs root and new namespaces; skipped')
        return 77
    os.environ['GODWIT_SANDBOX'] = f't{os.getpid() % 1000000}'
    os.environ['PATH'] = BIN + ':' + os.environ['PATH']
    for name in ('GODWIT_SOCKET', 'GODWIT_RUN', 'GODWIT_FAULT'):
        os.environ.pop(name, None)
    print(f'seed {args.seed}', flush=True)
    dice, count = random.Random(args.seed), 5 if FULL else 3
    status = 1
    try:
        godwit('sandbox', 'up', str(count))
        machines = Machines([f'n{i + 1}' for i in range(count)], dice)
        play(args.events, machines, dice)
        print(f'{args.events} events, {machines.moves} moves ordered: orderly ones lost nothing, power cuts {machines.lost} guests, each told; '
              f'{machines.saved} went back to their checkpoints')
        status = 0
    except (Trouble, subprocess.TimeoutExpired) as e:
        print(f'FAIL {e}')
        for i in range(count):
            print(f'--- n{i + 1}\n' + '\n'.join(log(f'n{i + 1}').splitlines()[-40:]))
    finally:
        godwit('sandbox', 'down', ok=False)
    return status


sys.exit(main())
