#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 650
"""The packages on two machines with systemd, the deb on one and the rpm on the other: installed, made a cluster, upgraded, drained and rebooted under a program that is away, removed.

Promise: a program that was started before all that prints what it prints without Godwit. Both packages put the same files in place.
Without rpmbuild both machines get the deb.

    packages.py [FILE.deb]      that package instead of one of what is compiled
"""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

TOP = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(TOP / 'tests/lib'))
import machines  # noqa: E402

FIRST = '0.1.0'  # the first version that was released
STAGES = 10
STEPS = 100000
# Computes all the time; the sum after each stage is told, and the next stage begins when it may.
PROGRAM = r'''
$| = 1;
for my $stage (1 .. %d) {
	$x = ($x * 1103515245 + 12345) %% 2147483648 for 1 .. %d;
	print "$stage $x\n";
	for (my $y = 0; !-e "/tmp/go$stage"; ) { $y++ for 1 .. 30000 }
}
''' % (STAGES, STEPS)


def expected() -> str:
    x, lines = 0, []
    for stage in range(1, STAGES + 1):
        for _ in range(STEPS):
            x = (x * 1103515245 + 12345) % 2147483648
        lines.append(f'{stage} {x}\n')
    return ''.join(lines)


# Where packages put things, but for their own papers.
PLACES = '/etc /run/godwit /usr/bin /usr/lib/NetworkManager /usr/lib/systemd /usr/lib/sysusers.d /usr/lib/tmpfiles.d /usr/libexec /usr/sbin /usr/share/bash-completion ' \
    '/usr/share/fish /usr/share/godwit /usr/share/man /usr/share/zsh /var/lib/godwit'


def compiler_of(built: str) -> str:
    first = json.loads(pathlib.Path(built, 'compile_commands.json').read_text())[0]
    return first['command'].partition(' -')[0]


def build(kind: str, folder: str, version: str = '') -> pathlib.Path:
    """The package of what is compiled already; the deb with GODWIT_FULL from a clone of the sources, as users build it."""
    tree, environment = TOP, dict(os.environ, BUILT=os.environ.get('GODWIT_BUILD', str(TOP / 'build')), VERSION=version)
    if b'__asan_init' in pathlib.Path(environment['BUILT'], 'src/godwitd').read_bytes():
        print("skipped: no package can depend on a compiler's sanitizer")
        sys.exit(77)
    if os.environ.get('GODWIT_FULL') and kind == 'deb':
        tree = pathlib.Path(folder) / 'clone'
        subprocess.run(['git', 'clone', '--quiet', f'file://{TOP}', tree], check=True)
        environment['CC'] = compiler_of(environment.pop('BUILT'))  # an older one may come first in the tests' PATH
    log = pathlib.Path(folder) / 'log'
    earlier = set(pathlib.Path(folder).iterdir())
    with open(log, 'w') as f:
        p = subprocess.run([tree / 'tools/package', kind, folder], stdout=f, stderr=f, env=environment)
    if p.returncode:
        sys.exit(f'FAIL tools/package {kind}\n{log.read_text()[-3000:]}')
    made, = set(pathlib.Path(folder).glob(f'godwit[_-][0-9]*.{kind}')) - earlier
    return made


class Job:
    """The program, on the machine where it was started."""

    def __init__(self, home: machines.Machine) -> None:
        self.home, self.stage = home, 0
        home.run('tee', '/tmp/program', stdin=PROGRAM)
        home.run('systemd-run', '--quiet', '--unit=program', '--uid=nobody', '--property=StandardOutput=file:/tmp/said',
                 'godwit', 'run', '--pin', 'perl', '/tmp/program')
        self.pid = home.run('systemctl', 'show', '--property=MainPID', '--value', 'program').strip()
        self.told()

    def told(self) -> None:
        """One more stage."""
        self.stage += 1
        self.home.wait(f'the program gets to stage {self.stage}', lambda: self.said().startswith(f'{self.stage} '))

    def said(self) -> str:
        return self.home.run('tail', '-n', '1', '/tmp/said')

    def is_on(self, node: str, what: str) -> None:
        """It is there, and goes on there."""
        self.home.wait(f'{what} (the program is on {node})', lambda: self.home.ask('godwit', 'where', self.pid).stdout.strip() == node)
        self.home.run('touch', f'/tmp/go{self.stage}')
        self.told()
        print(f'ok   {what}')


def as_version(package: pathlib.Path, version: str) -> pathlib.Path:
    """The same files, in a package of that version."""
    tree = package.parent / version
    subprocess.run(['dpkg-deb', '--raw-extract', package, tree], check=True)
    control = tree / 'DEBIAN/control'
    control.write_text(re.sub(r'(?m)^Version: .*', f'Version: {version}', control.read_text()))
    made = package.parent / f'godwit_{version}_test.deb'
    subprocess.run(['dpkg-deb', '--build', '-Znone', tree, made], check=True, stdout=subprocess.DEVNULL)
    shutil.rmtree(tree)
    return made


class Deb:
    """Installs, upgrades and removes as a user does it."""
    remove, purge = ('dpkg', '--remove', 'godwit'), ('dpkg', '--purge', 'godwit')

    def __init__(self, package: pathlib.Path) -> None:
        self.first, self.package = as_version(package, FIRST), package

    def install(self, m: machines.Machine) -> None:
        shutil.copy(self.first, m.base / 'files')
        m.run('dpkg', '--install', f'/{self.first.name}')

    def upgrade(self, m: machines.Machine) -> None:
        shutil.copy(self.package, m.base / 'files')
        m.run('mv', f'/{self.package.name}', '.')
        m.run('apt-get', 'install', '--yes', f'./{self.package.name}')
        if m.run('dpkg-query', '--show', 'godwit') == f'godwit\t{FIRST}\n':
            sys.exit(f'FAIL apt installs nothing over version {FIRST}')

    def fail_to_unpack(self, m: machines.Machine) -> None:
        """The package is cut off behind its scripts, so dpkg fails after preinst has drained the node."""
        whole = self.package.read_bytes()
        (m.base / 'files/half.deb').write_bytes(whole[:len(whole) // 2])
        p = m.ask('dpkg', '--install', '/half.deb', seconds=300)
        if p.returncode == 0 or 'Unpacking godwit' not in p.stdout:
            sys.exit(f'FAIL half a package: {p}')


class Rpm:
    """The same with an rpm, on a Debian: rpm knows nothing of what is installed there."""
    remove = 'rpm', '--erase', 'godwit'
    purge = 'rm', '-r', '/var/lib/godwit'

    def __init__(self, folder: str) -> None:
        self.first, self.package = build('rpm', folder, FIRST), build('rpm', folder)

    def install(self, m: machines.Machine) -> None:
        shutil.copy(self.first, m.base / 'files')
        m.run('rpm', '--install', '--nodeps', f'/{self.first.name}')
        m.run('systemctl', 'enable', '--now', 'godwitd')

    def upgrade(self, m: machines.Machine) -> None:
        shutil.copy(self.package, m.base / 'files')
        m.run('rpm', '--upgrade', '--nodeps', f'/{self.package.name}')

    def fail_to_unpack(self, m: machines.Machine) -> None:
        """The package is cut off behind its scripts, so rpm fails after %pre has drained the node, and runs no further script."""
        whole = self.package.read_bytes()
        (m.base / 'files/half.rpm').write_bytes(whole[:len(whole) // 2])
        p = m.ask('env', 'GODWIT_UPGRADE_SECONDS=20', 'rpm', '--upgrade', '--nodeps', '--noverify', '/half.rpm', seconds=300)
        if p.returncode == 0 or 'unpacking of archive failed' not in p.stderr:
            sys.exit(f'FAIL half a package: {p}')


def installed(m: machines.Machine) -> set[str]:
    """Modes, owners and places of all that is there because of Godwit, and which units are started at boot."""
    lines = m.run('sh', '-c', f"find {PLACES} -path '*godwit*' ! -path '/run/godwit/*' ! -path '/var/lib/godwit/*' -printf '%M %u %g %p %l\\n' 2>/dev/null").splitlines()
    return {line.replace('.gz', '').replace('vendor-completions', 'site-functions').replace(' /lib/', ' /usr/lib/') for line in lines}


def nodes_up(m: machines.Machine, number: int) -> bool:
    return sum(line.split()[1:2] == ['up'] for line in m.ask('godwit', 'nodes').stdout.splitlines()) == number


def daemons(m: machines.Machine) -> set[str]:
    return set(m.run('systemctl', 'show', '--property=MainPID', '--value', 'godwitd', 'godwit-launcher').split())


def refused_upgrade(m: machines.Machine, by: Deb | Rpm) -> None:
    """Without its daemon, the machine cannot send its guest home."""
    before = m.run('stat', '--format=%i', '/usr/sbin/godwitd')
    m.run('systemctl', 'stop', 'godwitd')
    try:
        by.upgrade(m)
        sys.exit(f'FAIL {m.name} is upgraded under a guest')
    except RuntimeError as refusal:
        if 'Start godwitd' not in str(refusal) or m.run('stat', '--format=%i', '/usr/sbin/godwitd') != before:
            raise
    m.run('systemctl', 'start', 'godwitd')
    print('ok   an upgrade that would strand it changes nothing, and says what to do', flush=True)


def replace_command(m: machines.Machine, unit: str, command: str) -> None:
    """The unit runs that command, without a console."""
    m.run('mkdir', '-p', f'/run/systemd/system/{unit}.d')
    m.run('tee', f'/run/systemd/system/{unit}.d/test.conf',
          stdin=f'[Service]\nStandardInput=null\nExecStart=\nExecStart=/bin/sh -c "{command}"\n')
    m.run('systemctl', 'daemon-reload')


def suspend(m: machines.Machine, instead: str) -> None:
    """All that systemd does, but the last step: a machine in namespaces cannot sleep alone."""
    replace_command(m, 'systemd-suspend.service', instead)
    m.run('systemctl', 'start', 'suspend.target')


def rescue(m: machines.Machine) -> None:
    """Into rescue mode. Nobody can ask the machine meanwhile, so it returns to its default target by itself."""
    def started() -> str:
        return m.ask('systemctl', 'show', '--value', '--property=ActiveEnterTimestampMonotonic', 'godwit-evacuate').stdout
    replace_command(m, 'rescue.service', 'while pgrep -x godwitd; do sleep 0.1; done; kill -s RTMIN 1; exec sleep infinity')
    before = started()
    m.ask('systemctl', '--no-block', 'isolate', 'rescue.target')
    m.wait('it is back from rescue mode', lambda: started() not in ('', '0\n', before))


def change_address(m: machines.Machine, address: str) -> None:
    """As NetworkManager does it."""
    script = m.run('sh', '-c', 'ls /usr/lib/NetworkManager/dispatcher.d/godwit /etc/NetworkManager/dispatcher.d/godwit 2>/dev/null; true').strip()
    m.run(script, 'eth0', 'pre-down')
    m.run('ip', 'addr', 'del', f'{m.address}/24', 'dev', 'eth0')
    m.run('ip', 'addr', 'add', f'{address}/24', 'dev', 'eth0')
    m.run(script, 'eth0', 'down')


def main() -> None:
    folder = tempfile.mkdtemp()
    package = pathlib.Path(sys.argv[1]) if len(sys.argv) > 1 else build('deb', folder)
    deb = Deb(package)
    by = {'m1': deb, 'm2': Rpm(folder) if shutil.which('rpmbuild') else deb}

    with machines.Machines('m1', 'm2') as (m1, m2):
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda m: by[m.name].install(m), (m1, m2)))
        different = installed(m1) ^ installed(m2)
        if different:
            sys.exit('FAIL the packages differ in\n' + '\n'.join(sorted(different, key=lambda line: line.split()[3])))
        for m in m1, m2:
            m.run('sh', '-ec', 'for p in /usr/bin/godwit* /usr/sbin/godwit* /usr/libexec/godwit/godwit*; do ls -L /usr/share/man/man?/$(basename $p).?*; done')
        m1.run('godwit', 'init')
        m2.run('godwit', 'join', '-', stdin=m1.run('godwit', 'token'))
        for m in m1, m2:
            m.wait('both nodes are up', lambda m=m: nodes_up(m, 2))
        job = Job(m1)
        m1.run('godwit', 'migrate', job.pid, 'm2')
        job.is_on('m2', 'a program that was started on m1 computes on m2')
        refused_upgrade(m2, by['m2'])
        for m in m1, m2:
            by[m.name].fail_to_unpack(m)
            m1.wait(f'the program leaves again after an upgrade of {m.name} that failed', lambda: m1.ask('godwit', 'migrate', job.pid, 'm2').returncode == 0)
        for m, what in (m1, 'home'), (m2, 'host'):
            before = daemons(m)
            by[m.name].upgrade(m)
            if daemons(m) & before:
                sys.exit(f'FAIL the upgrade of {m.name} did not restart the daemons')
            job.is_on('m1', f'it is home after an upgrade of its {what}')
            m1.wait('and may leave again', lambda: m1.ask('godwit', 'migrate', job.pid, 'm2').returncode == 0)
        before = m2.run('systemctl', 'show', '--property=MainPID', 'godwit-guests')
        m2.run('pkill', '-x', 'sleep')
        m2.wait('its units sleep again', lambda: m2.ask('pgrep', '-cx', 'sleep').stdout == '2\n')
        if m2.run('systemctl', 'show', '--property=MainPID', 'godwit-guests') != before:
            sys.exit("FAIL the guests' unit has ended with its sleep")
        job.is_on('m2', 'and when every sleep on its host is killed')
        rescue(m2)
        job.is_on('m1', 'it is home after its host was in rescue mode')
        m1.wait('m2 takes it after that', lambda: m1.ask('godwit', 'migrate', job.pid, 'm2').returncode == 0)
        m2.run('godwit', 'node', 'drain', '--wait')
        job.is_on('m1', 'it is home when its host is drained')
        rescue(m2)
        m2.run('test', '-e', '/var/lib/godwit/drained')
        m2.run('godwit', 'node', 'undrain')
        m1.wait('m2 takes it again', lambda: m1.ask('godwit', 'migrate', job.pid, 'm2').returncode == 0)
        m2.reboot()
        job.is_on('m1', 'it is home after a reboot of its host')
        m1.wait('m2 is up after its reboot', lambda: nodes_up(m1, 2))
        m1.run('godwit', 'migrate', job.pid, 'm2')
        suspend(m1, f'godwit where {job.pid} >/tmp/slept')
        if m1.run('cat', '/tmp/slept') != 'm1\n':
            sys.exit('FAIL its home falls asleep before it is there')
        m1.wait('m1 takes guests again', lambda: '"blocked": true' not in m1.run('godwit', 'nodes', '--json'))
        print('ok   it is home before its home is suspended', flush=True)
        m1.run('godwit', 'migrate', job.pid, 'm2')
        change_address(m1, '10.79.0.101')
        for m in m1, m2:
            m.wait('they find each other again', lambda m=m: nodes_up(m, 2) and '"10.79.0.101"' in m.run('godwit', 'nodes', '--json'))
        m1.run('godwit', 'migrate', job.pid, 'm2')
        job.is_on('m2', 'and goes on after its home has got another address')
        m2.run(*by['m2'].remove)
        job.is_on('m1', 'and when Godwit is removed from its host')
        m1.run(*by['m1'].purge)
        m1.run('touch', f'/tmp/go{STAGES}')
        m1.wait('the program ends', lambda: m1.ask('systemctl', 'is-active', 'program').stdout != 'active\n')
        said = m1.run('cat', '/tmp/said')
        if said != expected():
            sys.exit(f'FAIL the program said {said!r} instead of {expected()!r}')
        m2.run(*by['m2'].purge)
        for m in m1, m2:
            left = m.run('sh', '-c', 'pgrep -l godwit; ls -d /var/lib/godwit /etc/godwit /run/godwit 2>/dev/null; systemctl --plain --no-legend list-units "godwit*"')
            if left:
                sys.exit(f'FAIL what a purge leaves on {m.name}: {left}')
        print('ok   its output is right, and a purge leaves nothing')
    shutil.rmtree(folder)


if __name__ == '__main__':
    machines.enter()
    for tool in 'dpkg', 'dh', 'perl':
        if not shutil.which(tool):
            print(f'skipped: there is no {tool}')
            sys.exit(77)
    main()
