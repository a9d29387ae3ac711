#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 900
"""`godwit enrol` makes a cluster of machines with systemd, sshd and sudo; it can be repeated, upgrades, keeps settings, and names what has failed."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / 'tests/lib'))
import machines  # noqa: E402

SETTINGS = '/etc/godwit/godwit.conf'
OWN = '[guests]\nusers = * !root\n'
NEW_DEFAULT = '# a new remark\n'
PREPARE = '''useradd -m -p '*' anna && useradd -m -p '*' bob && echo 'anna ALL=(ALL) NOPASSWD: ALL
Defaults logfile=/var/log/sudo.log, !fqdn' >/etc/sudoers.d/anna
printf '10.79.0.%s m%s\\n' 1 1 2 2 3 3 >>/etc/hosts
for user in anna bob; do install -d -o $user /home/$user/.ssh && install -m 600 -o $user /key.pub /home/$user/.ssh/authorized_keys; done
install -m 600 -o anna /key /home/anna/.ssh/id_ed25519 && echo 'StrictHostKeyChecking no' >/home/anna/.ssh/config
ssh-keygen -A && systemctl start ssh'''


def package(folder: str, version: str) -> pathlib.Path:
    environment = dict(os.environ, BUILT=os.environ.get('GODWIT_BUILD', str(TOP / 'build')), VERSION=version)
    p = subprocess.run([TOP / 'tools/package', 'deb', folder], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment)
    assert p.returncode == 0, p.stdout[-3000:]
    return next(pathlib.Path(folder).glob(f'godwit_{version}_*.deb'))


def with_other_defaults(deb: pathlib.Path, version: str) -> pathlib.Path:
    tree, made = deb.parent / 'tree', deb.parent / 'other.deb'
    subprocess.run(['dpkg-deb', '--raw-extract', deb, tree], check=True)
    subprocess.run(['sed', '-i', f's/^Version: .*/Version: {version}/', tree / 'DEBIAN/control'], check=True)
    with open(f'{tree}{SETTINGS}', 'a') as settings:
        settings.write(NEW_DEFAULT)
    subprocess.run(['dpkg-deb', '--build', '-Znone', tree, made], check=True, stdout=subprocess.DEVNULL)
    return made


def forget_conffiles(m: machines.Machine) -> None:
    """Release 0.1.1 has enrolled machines with a package in which the settings are an ordinary file."""
    m.run('rm', '/var/lib/dpkg/info/godwit.conffiles')
    m.run('sed', '-i', r'/^Package: godwit$/,/^$/{/^Conffiles:/d; \,^ /etc/godwit/,d}', '/var/lib/dpkg/status')


def install(m: machines.Machine, deb: pathlib.Path) -> None:
    shutil.copy(deb, m.base / 'files')
    m.run('dpkg', '--install', f'/{deb.name}', seconds=600)
    m.run('rm', f'/{deb.name}')
    m.wait('its daemon answers', lambda: m.ask('godwit', 'nodes').returncode == 0)


def enrol(m: machines.Machine, what: str, status: int, *lines: str, options: tuple[str, ...] = ()) -> None:
    """lines: how the last ones begin, each with a machine's name."""
    p = m.ask('godwit', 'enrol', *options, *(line.partition(':')[0] for line in lines), user='anna', seconds=600)
    said = p.stdout.splitlines()[-len(lines):]
    if p.returncode != status or len(said) != len(lines) or not all(map(str.startswith, said, lines)):
        sys.exit(f'FAIL {what}: exit status {p.returncode}\n{p.stdout}{p.stderr}')
    print(f'ok   {what}', flush=True)


def main(folder: str) -> None:
    subprocess.run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', f'{folder}/key'], check=True)
    with machines.Machines('m1', 'm2', 'm3') as (m1, m2, m3):
        for m in m1, m2, m3:
            for name in 'key', 'key.pub':
                shutil.copy(f'{folder}/{name}', m.base / 'files')
            m.run('sh', '-e', stdin=PREPARE)
        install(m1, package(folder, '0.2.0'))
        enrol(m1, 'each failure is named, and stops no other machine', 1, '10.79.0.9: FAILED: ssh cannot', 'bob@m3: FAILED: sudo does not', 'm2: enrolled')
        m1.wait('both are up', lambda: m1.run('godwit', 'nodes').count(' up ') == 2)
        m2.run('dpkg', '--verify', 'godwit')

        m1.run('tee', SETTINGS, stdin='[node]\nadvertise = 10.79.0.1\n')
        m2.run('tee', SETTINGS, stdin=OWN)
        forget_conffiles(m2)
        newer = package(folder, '0.2.1')
        install(m1, newer)
        install(m3, newer)
        m3.run('godwit', 'init')
        enrol(m1, 'a member stays one, and that of another cluster is left alone', 1, 'm2: enrolled', 'm3: FAILED: it belongs to another cluster')
        assert m2.run('dpkg-query', '--show', 'godwit') == 'godwit\t0.2.1\n', 'm2 is not upgraded'
        assert m2.run('cat', SETTINGS) == OWN, 'm2 has lost its settings'
        assert m2.run('cat', f'{SETTINGS}.dpkg-dist') == (TOP / 'docs/godwit.conf').read_text(), "m1's settings were sent"
        m3.run('godwit', 'leave')
        enrol(m1, 'it is repeated for what has failed', 0, 'm3: enrolled')
        m1.wait('all are up', lambda: m1.run('godwit', 'nodes').count(' up ') == 3)

        shutil.copy(with_other_defaults(newer, '0.2.2'), m1.base / 'files/other.deb')
        enrol(m1, 'a named package has other defaults', 0, 'm2: enrolled', 'm3: enrolled', options=('--package', '/other.deb'))
        assert m2.run('cat', SETTINGS) == OWN, 'm2 has lost its settings'
        assert m3.run('cat', SETTINGS).endswith(NEW_DEFAULT), 'm3 has kept defaults that nobody has edited'

        assert 'no token of this node is valid' in m1.run('godwit', 'token', '--withdraw')
        for m in m1, m2, m3:
            assert 'gw1.' not in m.run('cat', '/var/log/sudo.log'), f'{m.name}: a token was on a command line'
            assert not m.run('find', '/tmp', '-name', 'godwit-enrol.*', '-o', '-name', 'token'), f'{m.name}: files are left'
        print('ok   no token is left, and none was on a command line')


if __name__ == '__main__':
    if missing := [name for name in ('sudo', 'sshd', 'dh') if not shutil.which(name, path='/usr/bin:/usr/sbin')]:
        print(f'skipped: {" and ".join(missing)} not installed')
        sys.exit(77)
    machines.enter()
    with tempfile.TemporaryDirectory() as made:
        main(made)
