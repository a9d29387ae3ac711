#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 400
"""The package on a machine that has the units of version 0.1.0 in /etc/systemd/system, and other ways to lose what acts at a shutdown.

Promise: processes go home at a shutdown and before a suspend, or godwit doctor fails, and the command that it names mends it.
"""
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile

import packages
from packages import machines

RELEASE = '054a9ba'  # version 0.1.0
OLD = 'godwitd.service', 'godwit-launcher.service'
OWN = '/etc/systemd/system'
FINISH = '/usr/libexec/godwit/finish-install'
PROFILE = '/etc/apparmor.d/godwit-executor'


def must(what, condition, seen=''):
    if not condition:
        sys.exit(f'FAIL {what}\n{seen}')
    print(f'ok   {what}', flush=True)


def doctor(m):
    """The checks by their names, once the daemon and the launcher answer."""
    found = {}

    def answers():
        p = m.ask('/usr/bin/godwit', 'doctor', '--json')
        found.clear()
        found.update({c['name']: c for c in json.loads(p.stdout or '{"checks": []}')['checks']})
        if p.returncode == 0 and any(c['state'] == 'fail' for c in found.values()):
            sys.exit(f'FAIL doctor ends with 0 in spite of {found}')
        return found.get('launcher', {}).get('state') == 'ok'
    m.wait('daemon and launcher answer', answers)
    return found


def protected(m, what):
    found = doctor(m)
    must(what, all(found[name]['state'] == 'ok' for name in ('units', 'units.shutdown', 'units.sleep', 'version', 'daemon'))
         and m.ask('systemctl', 'is-active', 'godwit-evacuate', 'godwit-guests').stdout == 'active\n' * 2, found)


def fails(m, what, name, words):
    """Returns the command that is to mend it."""
    check = doctor(m)[name]
    must(what, check['state'] == 'fail' and words in check['text'], check)
    return check['mend'].split(';')[0]


def start_old(m, units):
    """As the manual of 0.1.0 has it; the programs in /usr/local are this version's."""
    for name, text in units.items():
        m.run('tee', f'{OWN}/{name}', stdin=text)
    m.run('systemctl', 'reenable', *OLD)
    m.run('systemctl', 'restart', *OLD)


def profiles(m):
    m.run('mkdir', '-p', '/etc/apparmor.d')
    m.run('ln', '-sf', '/usr/share/godwit/apparmor/godwit-executor', PROFILE)
    m.run(FINISH)
    must('the AppArmor profile of earlier versions is removed', m.ask('test', '-L', PROFILE).returncode == 1)


def main(units, folder):
    package = packages.build('deb', folder)
    with machines.Machines('m1') as (m,):
        shutil.copy(package, m.base / 'files')
        m.run('sh', '-ec', f'dpkg-deb -x /{package.name} /tmp/old; cp -a /tmp/old/usr/bin /tmp/old/usr/sbin /tmp/old/usr/libexec /usr/local')
        start_old(m, units)
        p = m.ask('dpkg', '--install', f'/{package.name}')
        must('the package names the old programs', p.returncode == 0 and '/usr/local/sbin/godwitd' in p.stderr, p)
        mend = fails(m, 'and so does doctor', 'daemon', 'another installation')
        m.run('sh', '-c', 'cp -a /usr/local /tmp/local; ' + mend)
        protected(m, 'the package has put the old units aside')
        must('and the new ones start at a boot', m.run('sh', '-c', f'readlink -e {OWN}/multi-user.target.wants/godwit*').count('/lib/systemd/') == 2)

        m.run('cp', '-a', '/tmp/local', '/usr')
        m.run('systemctl', 'stop', 'godwit-evacuate')
        start_old(m, {name: text + '# changed\n' for name, text in units.items()})
        p = m.ask('dpkg', '--install', f'/{package.name}')
        must('over changed ones the package fails, and names them', p.returncode != 0 and f'{OWN}/godwitd.service' in p.stderr, p)
        mend = fails(m, 'doctor fails, too', 'units', f'{OWN}/godwit-launcher.service')
        fails(m, 'and says what it costs', 'units.shutdown', 'a shutdown kills')
        check = doctor(m)['kernel.ptrace']
        must('CAP_LEASE is laid to the unit', 'CAP_LEASE' in check['text'] and 'container' not in check['mend'], check)
        m.run('sh', '-ec', f'{mend}; rm -r /usr/local/bin/godwit* /usr/local/sbin/godwitd /usr/local/libexec/godwit; dpkg --configure godwit')
        protected(m, 'its command mends it')

        m.run('systemctl', 'stop', 'godwit-evacuate')
        m.run('sh', '-c', fails(m, 'a stopped unit is seen', 'units.shutdown', 'not active'))
        m.run('sh', '-ec', 'rm /lib/systemd/system/sleep.target.wants/godwit-sleep.service; systemctl daemon-reload')
        m.run('sh', '-c', fails(m, 'and one that a suspend does not start', 'units.sleep', 'does not want'))
        protected(m, 'both are mended')
        m.run('sh', '-ec', 'rm /lib/systemd/system/user@.service.d/godwit.conf; systemctl daemon-reload')
        fails(m, 'sessions that end too early are seen', 'units.shutdown', 'sessions')
        m.run('systemctl', 'mask', 'godwit-evacuate')
        fails(m, 'and a mask', 'units', 'godwit-evacuate.service is missing or masked')

        profiles(m)


if __name__ == '__main__':
    machines.enter()
    if not shutil.which('dh'):
        print('skipped: there is no dh')
        sys.exit(77)
    shown = {name: subprocess.run(['git', '-C', pathlib.Path(__file__).parent, 'show', f'{RELEASE}:packaging/systemd/{name}'], stdout=subprocess.PIPE,
                                  text=True).stdout for name in OLD}
    if not all(shown.values()):
        print(f'skipped: git does not have commit {RELEASE}')
        sys.exit(77)
    with tempfile.TemporaryDirectory() as tmp:
        main(shown, tmp)
