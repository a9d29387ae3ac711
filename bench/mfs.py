#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""/mfs between two nodes of a sandbox: against sshfs, a TLS stream and the page cache; and a search that is drawn to its data.

A second read comes from the page cache, but up to Linux 7.3 FUSE caches in pages of 4 KiB, while ext4 uses large folios. So that read
is also compared with one from tmpfs.
"""
import os
import random
import shlex
import shutil
import subprocess
import tempfile

import measure

ADDRESS = '10.77.0.2'  # of n2
TIMED = 'a=$EPOCHREALTIME; {{ {}; }} >/run/said || exit; echo $a $EPOCHREALTIME'
SEARCH = 'grep -rc needle'


def seconds(box: measure.Sandbox, line: str) -> float:
    begun, ended = box.call(*box.on('n1', 'env', 'LC_ALL=C', 'bash', '-c', TIMED.format(line))).split()
    return float(ended) - float(begun)


def fill_small(top: str, files: int) -> None:
    rng = random.Random(1)
    for i in range(files):
        os.makedirs(f'{top}/small/{i % 100}', exist_ok=True)
        with open(f'{top}/small/{i % 100}/{i}', 'wb') as f:
            f.write(rng.randbytes(512) * (1 + i % 16))


def fill_data(top: str, files: int, mib: int) -> None:
    rng = random.Random(1)
    text = b'needle \n' + b''.join(rng.randbytes(32).hex().encode()[:63] + b'\n' for _ in range(1 << 14))[8:]
    os.mkdir(f'{top}/data')
    for i in range(files):
        with open(f'{top}/data/{i}', 'wb') as f:
            f.writelines([text] * mib)


def forget(top: str) -> None:
    """n1 keeps what it has read only as long as the file's times are the same."""
    for name in os.listdir(f'{top}/data'):
        os.utime(f'{top}/data/{name}')


def mount_sshfs(box: measure.Sandbox, top: str) -> None:
    for name in 'host', 'key':
        subprocess.run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', f'{top}/{name}'], check=True)
    with open(f'{top}/sshd', 'w') as f:
        f.write(f'HostKey {top}/host\nAuthorizedKeysFile {top}/key.pub\nStrictModes no\nPermitRootLogin yes\nPidFile none\nSubsystem sftp internal-sftp\n')
    box.call(*box.on('n2', 'sh', '-c', f'mkdir -p /run/sshd && /usr/sbin/sshd -f {top}/sshd'))
    options = f'StrictHostKeyChecking=no,UserKnownHostsFile=/dev/null,LogLevel=ERROR,IdentityFile={top}/key'
    seconds(box, f'mkdir /run/sshfs && sshfs -o {options} root@{ADDRESS}:/ /run/sshfs')


def small(box: measure.Sandbox, top: str, rounds: int, results: measure.Results) -> None:
    lines = {'cp -a from there': 'cp -a {0}/small /run/here', 'cp -a to there': 'cp -a /run/here {0}/there',
             'tar': 'tar -cC {0} small | cksum', 'rm -r': 'rm -r {0}/there'}
    times: dict[tuple[str, str], list[float]] = {}
    mount_sshfs(box, top)
    for _, way in measure.turns(rounds, ['mfs/n2', 'sshfs']):
        for what, line in lines.items():
            seconds(box, f'tar -cC {top} small | cksum')  # or the first to read would pay for the disk
            times.setdefault((what, way), []).append(seconds(box, line.format(f'/run/{way}{top}')))
        seconds(box, 'rm -r /run/here')
    seconds(box, 'umount /run/sshfs')
    for what in lines:
        results.row(f'small files, {what}: /mfs / sshfs', measure.ratios(times[what, 'mfs/n2'], times[what, 'sshfs']), target=0.5)
        results.row(f'small files, {what}: /mfs', times[what, 'mfs/n2'], 's')


def large(box: measure.Sandbox, top: str, rounds: int, results: measure.Results) -> None:
    subprocess.run(shlex.split(f'openssl req -x509 -newkey ed25519 -nodes -subj /CN=n2 -keyout {top}/tls -out {top}/tls'),
                   check=True, stderr=subprocess.DEVNULL)
    serve = f'cd {top} && exec openssl s_server -WWW -cert tls -ciphersuites TLS_AES_128_GCM_SHA256 -naccept {rounds} 2>&1'
    lines = {'first': f'cat /run/mfs/n2{top}/data/0', 'again': f'cat /run/mfs/n2{top}/data/0',
             'third': f'cat /run/mfs/n2{top}/data/0', 'local': f'cat {top}/data/0',
             'small pages': 'cat /run/copy', 'stream': f'echo GET /data/0 HTTP/1.0 | openssl s_client -quiet -connect {ADDRESS}:4433 2>/dev/null'}
    times: dict[str, list[float]] = {what: [] for what in lines}
    server = box.start('n2', 'sh', '-c', serve)
    next(line for line in server.stdout if 'ACCEPT' in line)
    for _ in range(rounds):
        seconds(box, f'{lines["local"]} >/dev/null')
        forget(top)
        # FUSE caches in pages of 4 KiB, as tmpfs does, and the kernel moves each to another list at its second use.
        seconds(box, f'cp {top}/data/0 /run/copy')
        for what in 'local', 'small pages', 'stream', 'first', 'again', 'third':
            times[what].append(seconds(box, f'{lines[what]} >/dev/null'))
        seconds(box, 'rm /run/copy')
    server.wait(60)
    results.row('a large file: /mfs / a TLS stream', measure.ratios(times['first'], times['stream']), target=1.25)
    results.row('a large file, read again / from the page cache of its node', measure.ratios(times['again'], times['local']), target=1.1)
    results.row('a large file, read again / the second use of one in tmpfs', measure.ratios(times['again'], times['small pages']), target=1.1)
    results.row('a large file, read a third time / from the page cache of its node', measure.ratios(times['third'], times['local']), target=1.1)
    results.row('a large file: /mfs', times['first'], 's')


def search(box: measure.Sandbox, top: str, rounds: int, results: measure.Results) -> None:
    far = f'/run/mfs/n2{top}/data'
    lines = {'drawn to its data': f'godwit run --home {SEARCH} {far}', 'at home': f'{SEARCH} {far}',
             'after a copy': f'cp -r {far} {top}/copy && {SEARCH} {top}/copy', 'of local files': f'{SEARCH} {top}/data'}
    times: dict[str, list[float]] = {what: [] for what in lines}
    for _, what in measure.turns(rounds, list(lines)):
        forget(top)
        times[what].append(seconds(box, lines[what]))
        shutil.rmtree(f'{top}/copy', ignore_errors=True)
    drawn, *others = lines
    for what in others:
        results.row(f'a search {drawn} / {what}', measure.ratios(times[drawn], times[what]))
    results.row(f'a search {drawn}', times[drawn], 's')


def many(box: measure.Sandbox, names: int, rounds: int, results: measure.Results) -> None:
    """du looks at each name."""
    times: dict[int, list[float]] = {names // 10: [], names: []}
    box.call(*box.on('n2', 'sh', '-c', 'mkdir /run/many && mount -t tmpfs -o nr_inodes=0 many /run/many'))
    for n in times:
        box.call(*box.on('n2', 'sh', '-c', f'mkdir /run/many/{n} && cd /run/many/{n} && seq {n} | xargs touch'))
    for _, n in measure.turns(rounds, list(times)):
        times[n].append(seconds(box, f'du -s /run/mfs/n2/run/many/{n}') / n * 1e6)
    for n in times:
        results.row(f'a stat of each of {n} files in a directory, per file', times[n], 'us')


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], files=(10000, 'small files'), mib=(2048, 'to search; the large file is a quarter'),
                          names=(100000, 'in one directory'), parts=('small,large,search,many', 'with commas between'))
    parts = a.parts.split(',')
    if 'small' in parts and not shutil.which('sshfs'):
        raise measure.Failed('there is no sshfs: tools/install-dependencies bench')
    results = measure.Results(a.out)
    with tempfile.TemporaryDirectory() as top, measure.Sandbox(2, os.cpu_count()) as box:
        fill_small(top, a.files if 'small' in parts else 0)
        fill_data(top, 4 if 'search' in parts else int('large' in parts), a.mib // 4)
        os.sync()
        for part in small, large, search:
            if part.__name__ in parts:
                part(box, top, a.rounds, results)
        if 'many' in parts:
            many(box, a.names, a.rounds, results)


if __name__ == '__main__':
    measure.main(bench)
