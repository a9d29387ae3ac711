#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What godwit exec costs: an empty command against ssh over a connection that is open already, and cat against a TLS stream.

Promise: all go between the same two nodes of a sandbox, in turn. Must not: count what it takes to enter a node.

Each empty command runs many times in a row, after one run that is not timed. ssh uses ControlMaster.
"""
import os
import shutil
import subprocess
import sys
import tempfile

import measure

ADDRESS = '10.77.0.2'

# Within one `sandbox on`: how many seconds the command takes, once it has run. Its output is read: what goes to /dev/null need not come.
LOOP = '''import subprocess, sys, time
times, command, buf = int(sys.argv[1]), sys.argv[2:], bytearray(65536)
def once():
    p = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, bufsize=0)
    while p.stdout.readinto(buf): pass
    p.stdout.close()
    if p.wait(): sys.exit(f'{command} has ended with {p.returncode}')
once()
t = time.monotonic()
for i in range(times): once()
print((time.monotonic() - t) / times)
'''

# One TLS 1.3 connection: a file from n2 to n1. Both ends say what cipher suite that is.
SERVE = '''import socket, ssl, sys
c = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
c.minimum_version = ssl.TLSVersion.TLSv1_3
c.load_cert_chain(sys.argv[2] + '/certificate', sys.argv[2] + '/key')
s = socket.create_server((sys.argv[1], 4433))
print('ready', flush=True)
s.settimeout(60)
k = c.wrap_socket(s.accept()[0], server_side=True)
with open(sys.argv[2] + '/big', 'rb') as f:
    while data := f.read(65536): k.sendall(data)
k.unwrap()
'''
READ = '''import socket, ssl, sys, time
c = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
c.check_hostname, c.verify_mode = False, ssl.CERT_NONE
t = time.monotonic()
k = c.wrap_socket(socket.create_connection((sys.argv[1], 4433), 60))
buf, size = bytearray(65536), 0
while n := k.recv_into(buf): size += n
t = time.monotonic() - t
k.unwrap()
if size != int(sys.argv[2]): sys.exit(f'{size} bytes have come')
print(t)
'''


class Bench:
    def __init__(self, sandbox, work, times, size):
        self.sandbox, self.work, self.times, self.size = sandbox, work, times, size
        self.ssh = None
        self.least = sandbox.start('n2', measure.program('bench-least'), 'serve', ADDRESS)
        if self.least.stdout.readline() != 'ready\n':
            raise measure.Failed('bench-least does not start')

    def on(self, node, *command):
        return self.sandbox.call(*self.sandbox.on(node, *command), stdin=subprocess.DEVNULL, timeout=600)

    def loop(self, times, *command):
        return float(self.on('n1', sys.executable, '-c', LOOP, str(times), *command))

    def start_sshd(self):
        """An sshd on n2, which ends with the sandbox, and a master connection of n1; False where there is none."""
        sshd = os.environ.get('SSHD') or shutil.which('sshd', path='/usr/sbin:/usr/local/sbin')
        if not sshd or not shutil.which('ssh'):
            return False
        w = self.work
        for key in ('host', 'user'):
            subprocess.run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', f'{w}/{key}'], check=True)
        # Only that node sees these users: root with a shell that reads no files at its start, and whom sshd needs.
        with open(f'{w}/passwd', 'w') as f:
            f.write('root:x:0:0::/:/bin/sh\nsshd:x:64999:65534::/run/sshd:/bin/false\n')
        self.on('n2', 'mount', '--bind', f'{w}/passwd', '/etc/passwd')
        self.on('n2', 'mkdir', '-p', '/run/sshd')
        options = {'AuthorizedKeysFile': f'{w}/user.pub', 'StrictModes': 'no', 'UsePAM': 'no', 'PermitRootLogin': 'yes', 'PidFile': 'none'}
        self.on('n2', sshd, '-f', '/dev/null', '-p', '2222', '-h', f'{w}/host', *(x for o in options.items() for x in ('-o', '='.join(o))))
        self.ssh = ['ssh', '-F', '/dev/null', '-p', '2222', '-i', f'{w}/user', '-o', 'StrictHostKeyChecking=no', '-o', f'UserKnownHostsFile={w}/known',
                    '-o', f'ControlPath={w}/master', '-o', 'LogLevel=ERROR']
        # Its errors would keep the pipe of the call open.
        self.on('n1', 'sh', '-c', 'exec "$@" >/dev/null 2>&1', 'sh', *self.ssh, '-o', 'ControlMaster=yes', '-o', 'ControlPersist=600', '-fN', ADDRESS)
        self.on('n1', 'sh', '-c', 'exec "$@" 2>/dev/null', 'sh', *self.ssh, '-O', 'check', ADDRESS)
        return True

    def tls(self):
        server = self.sandbox.start('n2', sys.executable, '-c', SERVE, ADDRESS, self.work)
        try:
            if server.stdout.readline() != 'ready\n':
                raise measure.Failed('the TLS server does not start')
            return float(self.on('n1', sys.executable, '-c', READ, ADDRESS, str(self.size << 20)))
        finally:
            server.terminate()
            server.wait()

    def ways(self):
        exec_, file = ['godwit', 'exec', '--node', 'n2'], f'{self.work}/big'
        ways = {'godwit exec true': lambda: self.loop(self.times, *exec_, 'true'),
                'true without anything': lambda: self.loop(self.times, 'true'),
                'the least for true on another node': lambda: self.loop(self.times, measure.program('bench-least'), ADDRESS),
                'TLS stream': self.tls,
                'godwit exec cat': lambda: self.loop(1, *exec_, 'cat', file),
                'godwit exec cat <': lambda: self.loop(1, 'sh', '-c', f'exec godwit exec --node n2 cat <{file}')}
        if self.ssh:
            ways['ssh true'] = lambda: self.loop(self.times, *self.ssh, ADDRESS, 'true')
            ways['ssh cat'] = lambda: self.loop(1, *self.ssh, ADDRESS, 'cat', file)
        return ways


def tell(results, took, size):
    ms = {name: [s * 1000 for s in values] for name, values in took.items()}
    if 'ssh true' in took:
        results.row('an empty command: godwit exec / ssh over an open connection', measure.ratios(took['godwit exec true'], took['ssh true']),
                    target=0.25)
        results.row('the same for the least there can be', measure.ratios(took['the least for true on another node'], took['ssh true']))
    results.row(f'{size} MiB by cat: godwit exec / a TLS stream, in time', measure.ratios(took['godwit exec cat'], took['TLS stream']), target=2)
    for name in sorted(n for n in took if 'true' in n):
        results.row(name, ms[name], 'ms')
    for name in sorted(n for n in took if 'true' not in n):
        results.row(name, [size / s for s in took[name]], 'MiB/s')


def bench():
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], times=(100, 'empty commands in a round'), size=(256, 'MiB of a stream'))
    results = measure.Results(a.out)
    with measure.Sandbox(2) as sandbox, tempfile.TemporaryDirectory() as work:
        b = Bench(sandbox, work, a.times, a.size)
        with open(f'{work}/big', 'wb') as f:
            for _ in range(a.size):
                f.write(os.urandom(1 << 20))
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=x', '-keyout', f'{work}/key', '-out', f'{work}/certificate'],
                       check=True, stderr=subprocess.DEVNULL)
        if not b.start_sshd():
            results.note('ssh left out: there is no sshd (tools/install-dependencies bench, or $SSHD)')
        ways = b.ways()
        took = {name: [] for name in ways}
        for _, name in measure.turns(a.rounds, list(ways)):
            took[name].append(ways[name]())
            results.note(f'{name}: {took[name][-1] * 1000:.2f} ms')
    tell(results, took, a.size)


if __name__ == '__main__':
    measure.main(bench)
