#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes find their addresses, keep them up to date, and know who reaches whom: real daemons in networks without a gateway.

Each node has a network namespace of its own on one bridge; all of it ends with the processes that live there.
Promise: the machine's own network is not touched, every wait ends. Must not: need a network, or leave anything behind.
"""
import concurrent.futures
import contextlib
import hashlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
from promises import wait_until as until  # noqa: E402

BUILD = os.path.join(os.environ.get('GODWIT_BUILD', 'build'), 'src')
LIMIT = 60


def run(*argv, **kw):
    return subprocess.run(argv, check=True, capture_output=True, text=True, timeout=LIMIT, **kw).stdout


class Place:
    """A network namespace, which lives until close() ends its processes."""

    def __init__(self):
        self.keeper = subprocess.Popen(['unshare', '-n', 'sh', '-c', 'ip link set lo up && echo && exec cat'],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.keeper.stdout.readline()
        self.enter = ['nsenter', '-t', str(self.keeper.pid), '-n']

    def ip(self, *words):
        run(*self.enter, 'ip', *words)

    def processes(self):
        """Their names by their pids, without the keeper."""
        own, found = f'/proc/{self.keeper.pid}/ns/net', {}
        for pid in filter(str.isdigit, os.listdir('/proc')):
            with contextlib.suppress(OSError):
                if int(pid) != self.keeper.pid and os.path.samefile(f'/proc/{pid}/ns/net', own) and not os.path.samefile('/proc/self/ns/net', own):
                    with open(f'/proc/{pid}/comm') as f:
                        found[int(pid)] = f.read().strip()
        return found

    def kill(self, spared=()):
        def has_none():
            left = self.processes().keys() - spared
            for pid in left:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return not left
        until('its processes end', has_none)

    def close(self):
        self.kill()
        self.keeper.kill()
        self.keeper.wait()
        self.keeper.stdin.close()
        self.keeper.stdout.close()


class Node(Place):
    def __init__(self, wire, top, name, *addresses):
        super().__init__()
        self.name, self.wire, self.dir, self.parts = name, wire, os.path.join(top, name), []
        wire.ip('link', 'add', name, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', str(self.keeper.pid))
        wire.ip('link', 'set', name, 'master', 'br0', 'up')
        self.ip('link', 'set', 'eth0', 'up')
        for address in addresses:
            self.address('add', address)

    def address(self, what, address):
        self.ip('addr', what, address, 'dev', 'eth0', *(['nodad'] if ':' in address and what == 'add' else []))

    def nft(self, rules):
        run(*self.enter, 'nft', '-f', '-', input=rules)

    def reset(self):
        """Connections to other nodes, as by a router that has forgotten them."""
        self.nft('table inet r { chain c { type filter hook output priority 0; tcp dport 7117 ct state established counter reject with tcp reset; }; }\n')
        until('a connection is reset', lambda: 'packets 0' not in run(*self.enter, 'nft', 'list', 'table', 'inet', 'r'))
        self.nft('delete table inet r\n')

    def start(self, hosts='', names=''):
        """What it finds in /etc/hosts and /etc/resolv.conf."""
        os.makedirs(self.dir, exist_ok=True)
        with open(self.dir + '/conf', 'a'):
            pass  # not that of this machine
        with open(self.dir + '/log', 'a') as log:
            for argv in (['godwit-launcher'], ['godwitd', '--name', self.name, '--state', self.dir + '/state', '--config', self.dir + '/conf']):
                argv = [os.path.join(BUILD, argv[0]), *argv[1:], '--run', self.dir + '/run', '--user', 'root']
                for text, file in (hosts, 'hosts'), (names, 'resolv.conf'):
                    if text:
                        with open(f'{self.dir}/{file}', 'w') as f:
                            f.write(text)
                        argv = ['unshare', '-m', 'sh', '-c', f'mount --bind "$0" /etc/{file} && exec "$@"', f'{self.dir}/{file}', *argv]
                self.parts.append(subprocess.Popen(self.enter + argv, stderr=log, stdout=log))
        until(f'{self.name} answers', lambda: self.answers() and self.call('Status')['launcher'])

    def answers(self):
        with contextlib.suppress(OSError):
            return self.call('Status')
        return None

    def stop(self):
        for p in reversed(self.parts):
            p.terminate()
            p.wait(LIMIT)
        self.parts.clear()

    def close(self):
        """Helpers outlive their launcher, which can remove the guests' control group only when that is empty."""
        try:
            self.kill(spared={p.pid for p in self.parts})
            until('the guests have left their control group', lambda: not self.in_group())
            self.stop()
        finally:
            super().close()

    def in_group(self):
        """A process that ends leaves its namespaces first."""
        name = f'godwit-guests-{os.stat(self.dir + "/run").st_ino:x}*'
        return subprocess.run(['find', '/sys/fs/cgroup', '-name', name, '-exec', 'cat', '{}/cgroup.procs', ';'], capture_output=True, timeout=LIMIT).stdout

    def call(self, method, /, **parameters):
        """The reply; of a refusal its parameters."""
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(LIMIT)
            s.connect(self.dir + '/run/control.sock')
            s.sendall(json.dumps({'method': 'org.godwit.' + method, 'parameters': parameters}).encode() + b'\0')
            data = b''
            while not data.endswith(b'\0'):
                data += s.recv(65536) or b'{}\0'
        return json.loads(data[:-1]).get('parameters', {})

    def godwit(self, *words):
        """Exit status and all that it says."""
        p = subprocess.run([*self.enter, os.path.join(BUILD, 'godwit'), *words], env=os.environ | {'GODWIT_SOCKET': self.dir + '/run/control.sock'},
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=LIMIT, stdin=subprocess.DEVNULL)
        return p.returncode, p.stdout

    def sees(self, name):
        return next((n for n in self.call('Nodes')['nodes'] if n['name'] == name), {})


def says(got, code, *texts):
    assert got[0] == code and all(t in got[1] for t in texts), f'wanted {code} {texts}, got {got}'


def join(node, to, *words):
    said = node.godwit('join', to.call('Token')['token'], *words)
    assert said[0] == 0, said
    return said[1]


@contextlib.contextmanager
def job(node):
    """A process of that node, which may be moved."""
    p = subprocess.Popen(['sha256sum', '/dev/zero'], stdout=subprocess.DEVNULL)
    try:
        yield p.pid
        assert p.poll() is None, 'the job has ended'
    finally:
        p.kill()
        p.wait()


def goes(node, pid, to):
    return node.call('Migrate', pid=pid, to=to).get('where') == to


def answers_meanwhile(node, *words):
    """While the verb waits for a name server that is silent."""
    with subprocess.Popen([os.path.join(BUILD, 'godwit'), '--at', node.dir + '/run/control.sock', *words, 'slow.example'],
                          stderr=subprocess.PIPE, text=True) as p:
        until('the name is asked for', lambda: p.poll() is not None or node.call('Status')['clients'] > 1)
        assert all(node.answers() for _ in range(6)) and p.poll() is None, f'{words}: no answers while a name server was silent'
        assert 'slow.example' in p.stderr.read()


def addresses(m1, m2):
    print('an address is looked for when it is needed, and what is typed is looked at')
    for typed, why in (('foo bar', 'neither an address nor the name'), ('999.1.1.1', 'no IPv4 address'), ('0.0.0.0', 'nobody can connect'),
                       ('10.78.0.9', 'belongs to another machine of this network; this one has 10.78.0.1'), ('fd78::zz', 'no IPv6 address'), ('fe80::1%eth0', 'on one link only'),
                       ('no.such.host.invalid', 'leads to no address')):
        says(m1.godwit('init', '--address', typed), 3, why)
    m1.stop()
    m1.start(names='nameserver 10.78.0.9\noptions timeout:2 attempts:1\n')  # nobody is there
    answers_meanwhile(m1, 'init', '--address')
    says(m1.godwit('init'), 0, 'node m1 at 10.78.0.1 port 7117')
    answers_meanwhile(m1, 'node', 'meet')
    says(m1.godwit('init'), 3, 'in a cluster already')
    said = join(m2, m1)
    assert 'node m2 at 10.78.0.2 port 7117' in said and '2 nodes' in said, said
    until('m1 knows m2', lambda: m1.sees('m2').get('state') == 'up')


READER = """
import hashlib, os, sys, time
sum = hashlib.sha256()
while True:
    with open(sys.argv[1], 'rb', buffering=0) as f:
        while data := f.read(3 << 20):
            sum.update(data)
    print(sum.hexdigest(), flush=True)
    if os.path.exists(sys.argv[1] + '.fork'):
        os.fork() or os._exit(time.sleep(0.2) or 0)
        assert os.wait()[1] == 0
        os.unlink(sys.argv[1] + '.fork')
"""


@contextlib.contextmanager
def reader(home, host):
    """A guest that reads much and writes; gives a function that waits until it goes on. Its output is right."""
    data, out = home.dir + '/data', home.dir + '/out'
    whole = os.urandom(20 << 20)
    with open(data, 'wb') as f:
        f.write(whole)
    with open(out, 'w') as f:
        p = subprocess.Popen(['python3', '-c', READER, data], stdout=f)

    def lines():
        with open(out) as f:
            return f.read().splitlines()

    def goes_on(why, forks_on=host):
        began, at = time.monotonic(), len(lines())
        until('the guest goes on after ' + why, lambda: p.poll() is not None or len(lines()) > at + 2)
        assert p.poll() is None and home.call('Where', pid=p.pid)['node'] == host.name, (why, home.godwit('why', str(p.pid)))
        open(data + '.fork', 'w').close()
        until('and has a child', lambda: p.poll() is not None or not os.path.exists(data + '.fork'))
        assert p.poll() is None and home.call('Where', pid=p.pid)['node'] == forks_on.name, (why, home.godwit('why', str(p.pid)))
        print(f'  after {why} it goes on in {time.monotonic() - began:.1f} s')

    try:
        until('it has begun', lambda: len(lines()) > 1)
        until(f'it goes to {host.name}', lambda: goes(home, p.pid, host.name))
        yield goes_on
    finally:
        p.kill()
        p.wait()
    right = hashlib.sha256()
    for line in lines():
        right.update(whole)
        assert line == right.hexdigest(), 'its output is wrong'


def moves_house(m1, m2):
    print('a new address is noticed by both sides, and a guest goes on; so it does when a router has forgotten its connection')
    with job(m1) as pid, reader(m1, m2) as goes_on:
        until('it goes to m2', lambda: goes(m1, pid, 'm2'))
        m1.reset()
        goes_on('a reset')
        m2.address('del', '10.78.0.2/24')
        m2.address('add', '10.78.0.33/24')
        began = time.monotonic()
        until('an order that went to the old address is obeyed', lambda: goes(m1, pid, 'm1'))
        until('m2 takes guests again', lambda: goes(m1, pid, 'm2'))
        print(f'  a guest has left m2 and come back after {time.monotonic() - began:.1f} s')
        assert m1.sees('m2')['address'] == '10.78.0.33' and goes(m1, pid, 'm1')
        goes_on('another address of its host')
        if os.environ.get('GODWIT_FULL') == '1':
            for what, address in (('del', '10.78.0.1/24'), ('add', '10.78.0.11/24')):
                m1.address(what, address)
            goes_on('another address of its home')
            m2.nft('table inet t { chain c { type filter hook input priority 0; tcp dport 7117 ct state new reject; }; }\n')
            m1.reset()
            goes_on('a reset, where only its host can open connections', forks_on=m1)
            m2.nft('flush ruleset')


def given(m1, m2):
    print('an address is given, and taken back')
    m2.address('add', '10.78.0.34/24')
    says(m2.godwit('node', 'address'), 0, '10.78.0.33')
    says(m2.godwit('node', 'address', '10.78.0.34'), 0, '10.78.0.34')
    until('m1 hears of it', lambda: m1.sees('m2')['address'] == '10.78.0.34')
    m2.stop()
    m2.start()
    assert m2.call('Status')['address'] == '10.78.0.34'
    says(m2.godwit('node', 'address', '192.0.2.7'), 0, 'only if a router passes the port on')
    says(m2.godwit('node', 'address', 'auto'), 0, '10.78.0.3')
    until('both have seen it', lambda: m1.sees('m2').get('address', '').startswith('10.78.0.3') and m1.sees('m2').get('reachable') and
          m2.sees('m1').get('reachable'))
    says(m2.godwit('leave'), 0)
    with job(m1) as pid:
        m1.call('Register', pid=pid)
        until('m1 hears of it', lambda: not m1.sees('m2'))
        assert 'm2' not in m1.godwit('why', str(pid))[1]
    state = m2.call('Status')
    assert not state['cluster'] and state['address'].startswith('10.78.0.3'), state


def firewall(m1, m2):
    print('a laptop behind a firewall sends programs, and everybody says so')
    m2.nft('table inet t { chain c { type filter hook input priority 0; tcp dport 7117 ct state new reject; }; }\n')
    said = join(m2, m1)
    assert 'm1 cannot reach m2 at 10.78.0.3' in said and 'it can send programs, but gets none' in said, said
    says(m2.godwit('nodes'), 0, 'm2    sends only')
    until('m1 knows it', lambda: m1.sees('m2').get('reachable') is False)
    says(m1.godwit('nodes'), 0, 'm2    sends only', 'm1 cannot reach m2 at 10.78.0.3')
    says(m1.godwit('doctor'), 0, 'node.m2', 'no connection can be opened to 10.78.0.3')
    says(m2.godwit('doctor'), 0, 'node.m1', 'it cannot open connections to this node at 10.78.0.3')
    with job(m2) as pid:
        assert goes(m2, pid, 'm1') and goes(m2, pid, 'm2')
    with job(m1) as pid:
        m1.call('Register', pid=pid)
        until('the balancer leaves it out', lambda: any(r['reason'] == 'unreachable' for r in m1.call('Why', pid=pid)['reasons']))
        began = time.monotonic()
        says(m1.godwit('migrate', str(pid), 'm2'), 4, 'm2 can only send')
        says(m1.godwit('exec', '--node', 'm2', 'true'), 125, 'm2 can only send')
        assert time.monotonic() - began < 2
        assert {m1.call('Place', nodes=['m1', 'm2'])['node'] for _ in range(20)} == {'m1'}
        m2.nft('flush ruleset')
        until('m2 takes guests', lambda: goes(m1, pid, 'm2'))
    until('and says so', lambda: m1.sees('m2')['reachable'] and m2.sees('m2')['reachable'])


def removed(m3, m4, m5):
    print('a node that was removed stays out, also with a certificate that it makes itself, and of one that was off meanwhile')
    join(m5, m3)
    until('all see each other', lambda: all(m.sees(o).get('reachable') for m, o in ((m3, 'm5'), (m4, 'm5'), (m5, 'm4'))))
    m4.stop()
    away, guest = (subprocess.Popen(['sha256sum', '/dev/zero'], stdout=subprocess.DEVNULL) for _ in range(2))
    try:
        assert goes(m3, away.pid, 'm5') and goes(m5, guest.pid, 'm3')
        says(m3.godwit('node', 'forget', 'm9'), 3, 'no node named m9')
        says(m3.godwit('node', 'forget', 'm5'), 0, 'm5 belongs to the cluster no longer', 'm3', 'm4')
        assert away.wait(LIMIT) == guest.wait(LIMIT) == -signal.SIGKILL
    finally:
        away.kill()
        guest.kill()
    assert not m3.sees('m5')
    until('m5 is told', lambda: 'was removed from the cluster' in m5.sees('m3').get('why', ''))
    m4.start()
    until('m4 has heard of it', lambda: 'was removed' in m5.sees('m4').get('why', '') and not m4.sees('m5'))
    m5.stop()
    state = m5.dir + '/state/'
    os.unlink(state + 'members.json')
    asked = run('openssl', 'req', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=m6', '-keyout', state + 'node.key')
    run('openssl', 'x509', '-req', '-CA', state + 'ca.crt', '-CAkey', state + 'ca.key', '-set_serial', '9', '-out', state + 'node.crt', input=asked)
    with open(state + 'peers.json', 'w') as f:
        json.dump({'nodes': [{'name': m, 'address': a, 'port': 7117} for m, a in (('m3', 'fd78::33'), ('m4', 'fd78::44'))]}, f)
    m5.name = 'm6'
    m5.start()
    until('nobody vouches for m6', lambda: all('has not heard that this node has joined' in m5.sees(m).get('why', '') for m in ('m3', 'm4')))
    assert not m3.sees('m6') and not m4.sees('m6')
    says(m5.godwit('leave'), 0)
    join(m5, m4)
    until('a token lets it in again', lambda: m3.sees('m6').get('reachable') and m5.sees('m3').get('reachable'))
    says(m4.godwit('leave'), 0)
    join(m4, m3)
    until('who has vouched for others may leave', lambda: m4.sees('m6').get('reachable') and m5.sees('m4').get('reachable'))


def long_apart(m7, m8):
    print('nodes meet again that were apart until they have forgotten each other, also after a restart')
    for m in m7, m8:
        m.stop()
        with open(m.dir + '/conf', 'w') as f:
            f.write('[policy]\nforget_ms = 10000\n')
        m.start()
    says(m7.godwit('init'), 0)
    join(m8, m7)
    until('m7 knows m8', lambda: m7.sees('m8').get('reachable'))
    m8.wire.ip('link', 'set', 'm8', 'nomaster')
    until('each is alone', lambda: not m7.sees('m8') and not m8.sees('m7'))
    for m in m7, m8:
        m.stop()
        m.start()
    assert not m7.sees('m8')
    m8.wire.ip('link', 'set', 'm8', 'master', 'br0')
    until('they meet', lambda: m7.sees('m8').get('reachable') and m8.sees('m7').get('reachable'))


def remover_leaves(m7, m8, m9, m10):
    print('a removal is heard of although its author has left; it ends guests that this launcher has not started')
    join(m9, m7)
    join(m10, m7)
    until('all see each other', lambda: all(m.sees('m10').get('reachable') and m10.sees(m.name).get('reachable') for m in (m7, m8, m9)))
    m9.stop()
    guest = subprocess.Popen(['sleep', '600'])
    try:
        until('it goes to m8', lambda: goes(m10, guest.pid, 'm8'))
        m8.stop()
        says(m7.godwit('node', 'forget', 'm10'), 0)
        m8.start()
        assert guest.wait(LIMIT) == -signal.SIGKILL
    finally:
        guest.kill()
    says(m7.godwit('leave'), 0)
    m9.start()
    until('m9 has heard of it', lambda: 'was removed' in m10.sees('m9').get('why', '') and not m9.sees('m10'))


def busy_port(m7, m8):
    print('who cannot listen is in no cluster')
    with subprocess.Popen([*m7.enter, 'python3', '-c', 'import socket; s = socket.create_server(("", 7000)); print(flush=True); input()'],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as other:
        other.stdout.readline()
        for words in ['init'], ['join', m8.call('Token')['token']]:
            code, said = m7.godwit(*words, '--port', '7000')
            assert code and 'in use' in said and not m7.call('Status')['cluster'], said
    says(m7.godwit('init'), 0, 'port 7117')


def six(m3, m4):
    print('a network with IPv6 only')
    says(m3.godwit('init', '--address', '[fd78::3]'), 0, 'node m3 at fd78::3')
    assert 'node m4 at fd78::4' in join(m4, m3)
    with job(m3) as pid:
        until('m4 takes a guest', lambda: goes(m3, pid, 'm4'))
        assert goes(m3, pid, 'm3')
    until('both are on disk', lambda: all(os.path.exists(m.dir + '/state/peers.json') for m in (m3, m4)))
    for m, number in ((m3, 3), (m4, 4)):  # a power failure, after which both have other addresses
        m.stop()
        m.address('del', f'fd78::{number}/64')
        m.address('add', f'fd78::{number}{number}/64')
    m3.start(hosts='fd78::44 four.example\n')
    m4.start(hosts='fd78::44 four.example\n')
    until('m3 has lost m4', lambda: m3.sees('m4')['state'] == 'unreachable')
    says(m3.godwit('node', 'meet', 'fd78::33'), 4, 'm3, which is this node itself, answers there')
    says(m3.godwit('node', 'meet', '[fd78::44]'), 0, 'm4 is at fd78::44')
    says(m3.godwit('node', 'meet', '[fd78::44]:7200'), 4, 'refused')
    until('both see each other', lambda: all(m.sees(o).get('reachable') for m, o in ((m3, 'm4'), (m4, 'm3'))))
    says(m4.godwit('node', 'address', 'four.example'), 0, 'four.example')
    until('m3 reaches m4 by its name', lambda: m3.sees('m4')['address'] == 'four.example' and m3.sees('m4').get('reachable'))
    orphan(m3, m4)
    says(m4.godwit('node', 'address', 'auto'), 0, 'fd78::44')
    if os.environ.get('GODWIT_FULL') == '1':
        by_name(m3, m4)


def orphan(home, host):
    print('a guest ends whose home has lost it without a word, as by a power cut, and has other processes away')

    def ports():
        """Of links, by the pids of their shepherds."""
        lines = run(*home.enter, 'ss', '-Htnp', 'state', 'established', 'dport', '7117')
        return {int(pid): port for port, pid in re.findall(r':(\d+) .*"godwit-shepherd",pid=(\d+)', lines)}

    def guests():
        return {p['pid'] for p in host.call('Processes')['processes']}
    lost, other = (subprocess.Popen(argv) for argv in (['sleep', '600'], ['perl', '-e', 'stat("/"), select undef, undef, undef, 0.05 while 1']))
    try:
        until('the first one goes', lambda: goes(home, lost.pid, host.name))
        (shepherd, port), = ports().items()
        until('the other one goes', lambda: goes(home, other.pid, host.name))
        home.nft(f'table inet o {{ chain c {{ type filter hook output priority 0; tcp sport {port} tcp flags & rst == 0 drop; }}; }}\n')
        os.kill(shepherd, signal.SIGKILL)
        lost.wait(LIMIT)
        home.nft(f'table inet o {{ chain d {{ type filter hook input priority 0; tcp dport {port} reject with tcp reset; }}; }}\n')
        until('its guest ends', lambda: guests() == {other.pid})
        print('a guest whose last call is lost with its connection comes home')
        port, = ports().values()
        home.nft(f'table inet o {{ chain d {{ tcp dport {port} meta length > 150 counter drop; }}; }}\n')
        until('the call is lost', lambda: 'packets 0' not in run(*home.enter, 'nft', 'list', 'table', 'inet', 'o'))
        assert goes(home, other.pid, home.name)
    finally:
        for p in lost, other:
            p.kill()
            p.wait()
    home.nft('delete table inet o\n')


def falls_silent(home, host, target):
    print('a target that falls silent in the freeze holds the process for seconds only')
    program = 'open my $f, "<", "/dev/urandom"; read $f, $m, 1e6; $| = 1; print "ready\\n"; print while <STDIN>'
    with subprocess.Popen(['perl', '-e', program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1) as p:
        p.stdout.readline()
        for node in home, host:
            until(f'it is on {node.name}', lambda: node is home or goes(home, p.pid, node.name))
            # Only the image comes in packets that large.
            target.nft('table inet s { set cut { type inet_service; flags dynamic; }; chain c { type filter hook input priority 0;\n'
                       'tcp dport 7117 meta length > 10000 add @cut { tcp sport }; tcp sport @cut drop; }; }\n')
            begun = time.monotonic()
            said = home.call('Migrate', pid=p.pid, to=target.name)
            assert said.get('reason') == 'timeout' and time.monotonic() - begun < 25, (said, time.monotonic() - begun)
            print('still there', file=p.stdin)
            assert p.stdout.readline() == 'still there\n'
            target.nft('delete table inet s\n')
    if os.environ.get('GODWIT_FULL') == '1':  # after a minute
        until('the target gives up, too', lambda: 'godwit-agent' not in target.processes().values(), 2 * LIMIT)


def by_name(m3, m4):
    print('a node that has moved while nobody could hear of it is found by its name')
    m4.nft('table inet t { chain c { type filter hook input priority 0; tcp dport 7117 ct state new drop; }; }\n')
    m4.stop()
    m4.start(hosts='fd78::35 m3\n')
    until('they meet', lambda: m3.sees('m4').get('reachable') is False)
    m3.address('del', 'fd78::33/64')
    m3.address('add', 'fd78::35/64')
    until('m4 has found m3', lambda: m4.sees('m3').get('address') == 'fd78::35' and m4.sees('m3').get('reachable'))
    m3.address('add', 'fd78::33/64')
    m4.nft('flush ruleset')
    m4.stop()
    m4.start()


def four(node):
    m1, m2 = node('m1', '10.78.0.1/24'), node('m2', '10.78.0.2/24')
    addresses(m1, m2)
    moves_house(m1, m2)
    given(m1, m2)
    firewall(m1, m2)


def more(node):
    m3, m4 = node('m3', 'fd78::3/64'), node('m4', 'fd78::4/64')
    six(m3, m4)
    removed(m3, m4, node('m5', 'fd78::5/64'))


def silent(node):
    m11, m12, m13 = (node(f'm{i}', f'10.80.0.{i}/24') for i in range(11, 14))
    says(m11.godwit('init'), 0)
    for m in m12, m13:
        join(m, m11)
    until('all see each other', lambda: all(m11.sees(m.name).get('reachable') for m in (m12, m13)))
    falls_silent(m11, m12, m13)


def outage(host, verdict):
    """For all that comes, instead of any earlier one. Gives a function that counts the attempts to connect."""
    host.nft('flush ruleset\ntable inet t { chain c { type filter hook input priority 0;\n'
             f'tcp flags syn / syn,ack counter; meta l4proto tcp {verdict}; }}; }}\n')
    return lambda: int(re.search(r'packets (\d+)', run(*host.enter, 'nft', 'list', 'table', 'inet', 't'))[1])


def refusals(node):
    print('a guest outlives a time in which its host is silent, and then something else refuses connections at its address')
    home, host = node('m14', '10.81.0.14/24'), node('m15', '10.81.0.15/24')
    says(home.godwit('init'), 0)
    join(host, home)
    with reader(home, host) as goes_on:
        attempts = outage(host, 'drop')
        until('the host is missed', lambda: home.sees('m15')['state'] != 'up' and attempts() > 8)
        attempts = outage(host, 'reject with tcp reset')
        until('many are refused', lambda: attempts() > 40)
        host.nft('flush ruleset')
        goes_on('refusals')


def other_network(node):
    print('nodes with two networks lose the first one, and meet by the second')
    home, host = node('m16', '10.82.0.16/24'), node('m17', '10.82.0.17/24')
    says(home.godwit('init'), 0)
    join(host, home)
    home.address('add', '10.83.0.16/24')
    host.address('add', '10.83.0.17/24')
    with reader(home, host) as goes_on:
        host.address('del', '10.82.0.17/24')
        says(host.godwit('node', 'meet', '10.83.0.16'), 0)
        until('home hears of the other address', lambda: home.sees('m17')['address'] == '10.83.0.17')
        goes_on('the loss of a network')
    print('an address that version 0.1.0 has stored is not fixed because its network is down at the first start')
    host.stop()
    with open(host.dir + '/state/node.json', 'w') as f:
        json.dump({'name': 'm17', 'address': '10.82.0.17', 'port': 7117}, f)
    host.start()
    assert host.call('Status')['address'] == '10.82.0.17'  # a router might pass it on
    host.address('add', '10.82.0.18/24')
    until('it takes one of its own', lambda: host.call('Status')['address'] != '10.82.0.17')


def black_hole(node):
    """It gets no packet of more than 1400 bytes, and nobody is told."""
    node.nft('table inet t { chain c { type filter hook input priority 0; meta length > 1400 drop; }; }\n')


@contextlib.contextmanager
def writer(home, host):
    """A guest, and a function by which it begins to write. Afterwards all its output comes."""
    with subprocess.Popen(['perl', '-e', '<STDIN>; print "$_\\n" for 1 .. 300000'], bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as p:
        try:
            until('a writer leaves', lambda: goes(home, p.pid, host.name))
            yield lambda: p.stdin.write(b'\n')
            assert p.communicate(timeout=LIMIT)[0].decode() == run('seq', '300000'), 'its output is wrong'
        finally:
            p.kill()


def pair_by_cable(node, number):
    home, host = (node(f'm{i}', f'10.84.{number}.{i}/24') for i in (number, number + 1))
    for m in home, host:
        m.ip('link', 'set', 'eth0', 'gso_max_segs', '1')  # no packet is larger than the MTU
    says(home.godwit('init'), 0)
    join(host, home)
    return home, host


def no_other_connection(node):
    print('a connection that loses large packets is kept while no other one can be made')
    home, host = pair_by_cable(node, 24)
    with writer(home, host) as begin:
        for m in home, host:
            m.nft('table inet f { chain c { type filter hook input priority 0; tcp flags == syn drop; }; }\n')
        black_hole(home)
        begin()
        until('the guest looks for another', lambda: 'godwit-agent' in run(*host.enter, 'ss', '-Htnp', 'state', 'syn-sent'))
        home.nft('delete table inet t\n')


def small_packets(node):
    print('guests go on when the network begins to drop large packets, and doctor names the cause')
    home, host = pair_by_cable(node, 18)
    with reader(home, host) as goes_on:
        black_hole(host)
        goes_on('the loss of large packets from home')
    until('doctor says why', lambda: 'the MTU may be too high' in home.godwit('doctor')[1])
    says(host.godwit('doctor'), 0, 'the MTU may be too high', 'tcp_mtu_probing')
    host.nft('flush ruleset')
    with writer(home, host) as begin:
        black_hole(home)
        begin()


def swapped(node):
    print('the only two nodes swap their addresses')
    home, host = node('m20', '10.85.0.20/24'), node('m21', '10.85.0.21/24')
    says(home.godwit('init'), 0)
    join(host, home)
    with reader(home, host) as goes_on:
        for what, numbers in ('del', (20, 21)), ('add', (21, 20)):
            for m, number in zip((home, host), numbers):
                m.address(what, f'10.85.0.{number}/24')
        goes_on('a swap')


def lasting(node):
    print("neither a container bridge's address nor a temporary one is used")
    first, second = node('m22'), node('m23', 'fd86::23/64')
    first.ip('link', 'add', 'docker0', 'type', 'veth', 'peer', 'name', 'inside')
    first.ip('addr', 'add', '172.17.0.1/16', 'dev', 'docker0')
    for name in 'docker0', 'inside':
        first.ip('link', 'set', name, 'up')
    run(*first.enter, 'sh', '-c', 'cd /proc/sys/net/ipv6/conf/eth0 && echo 2 >use_tempaddr && echo 0 >accept_dad')
    first.ip('addr', 'add', 'fd86::22/64', 'dev', 'eth0', 'nodad', 'mngtmpaddr')
    until('others take the temporary one', lambda: 'src fd86::22 ' not in run(*first.enter, 'ip', 'route', 'get', 'fd86::23'))
    says(second.godwit('init'), 0)
    until('it has chosen', lambda: first.call('Status')['address'].startswith('fd86:'))
    says(first.godwit('join', second.call('Token')['token']), 0, 'node m22 at fd86::22 ')
    with job(first) as pid:
        until('it leaves', lambda: goes(first, pid, 'm23'))
        sources = {line.split()[2].rsplit(':', 1)[0] for line in run(*first.enter, 'ss', '-Htn', 'state', 'established').splitlines()}
        assert sources == {'[fd86::22]'}, sources


def clones(node):
    print('of two machines that join at once under one name, one is refused')
    first, *twins = (node(f'm{i}', f'10.97.0.{i}/24') for i in (40, 41, 42))
    says(first.godwit('init'), 0)
    for twin in twins:
        twin.stop()
        twin.name = 'twin'
        twin.start()
    token = first.call('Token', uses=2)['token']
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        won, lost = sorted(pool.map(lambda twin: twin.godwit('join', token), twins))
    says(won, 0)
    says(lost, 3, 'has a node named twin already')


def apart(node):
    m7, m8, m9, m10 = (node(f'm{i}', f'10.79.0.{i}/24') for i in range(7, 11))
    long_apart(m7, m8)
    remover_leaves(m7, m8, m9, m10)
    busy_port(m7, m8)


CLUSTERS = four, more, silent, apart, refusals, other_network, small_packets, no_other_connection, swapped, lasting, clones


def main():
    if os.geteuid() != 0 or not all(map(shutil.which, ('ip', 'nft', 'openssl'))):
        print('needs root, ip, nft and openssl; skipped')
        return 77
    with tempfile.TemporaryDirectory() as top, contextlib.ExitStack() as ends:
        wire = ends.enter_context(contextlib.closing(Place()))
        wire.ip('link', 'add', 'br0', 'type', 'bridge')
        wire.ip('link', 'set', 'br0', 'up')
        nodes = []

        def node(name, *own):
            n = Node(wire, top, name, *own)
            nodes.append(n)
            ends.callback(n.close)
            n.start()
            return n
        try:
            # Clusters that know nothing of each other, at once: most of the time they wait.
            with concurrent.futures.ThreadPoolExecutor(len(CLUSTERS)) as pool:
                for part in [pool.submit(cluster, node) for cluster in CLUSTERS]:
                    part.result()
        except BaseException:
            for n in nodes:
                with open(n.dir + '/log') as log:
                    print(f'--- {n.name}', *log.readlines()[-25:], sep='\n', file=sys.stderr)
            raise
    print('addresses.py: all is well')
    return 0


signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
sys.exit(main())
