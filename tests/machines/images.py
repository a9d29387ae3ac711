# SPDX-License-Identifier: GPL-2.0-or-later
"""Disks of Debian machines with all that the cases need, and Godwit's packages, built as users build them.

Promise: an image is made once for a release and kept in the cache folder (GODWIT_CACHE, else ~/.cache/godwit), whole or not
at all; another recipe makes another image. Packages come from where this machine's apt has its own. Must not: install
anything on this machine.
"""
import dataclasses
import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

TOP = pathlib.Path(__file__).resolve().parents[2]
CACHE = pathlib.Path(os.environ.get('GODWIT_CACHE') or pathlib.Path(os.environ.get('XDG_CACHE_HOME') or pathlib.Path.home() / '.cache') / 'godwit')
USERS = {'alice': 1501, 'bob': 1502}
DISK = '4G'
IMAGE_S, PACKAGE_S = 1800, 1800
# A server with login sessions, Godwit's build and what the cases call. The rest of the list is tools/install-dependencies.
PACKAGES = ['systemd-sysv', 'dbus', 'libpam-systemd', 'udev', 'procps', 'openssh-server', 'sudo', 'iputils-ping', 'nfs-kernel-server',
            'nfs-common', 'samba', 'cifs-utils', 'e2fsprogs', 'make', 'ccache', 'clang-22', 'linux-image-cloud-amd64']
QUIET = ['apt-daily.timer', 'apt-daily-upgrade.timer', 'dpkg-db-backup.timer', 'e2scrub_all.timer', 'e2scrub_reap.service', 'fstrim.timer',
         'getty@tty1.service', 'man-db.timer', 'systemd-timesyncd.service']
# The initrd finds the disk and nothing else: under emulation each of its files costs time.
EARLY = r'''set -e
mkdir -p "$1/etc/initramfs-tools/hooks" "$1/etc/initramfs-tools/conf.d"
echo 'MODULES=list' >"$1/etc/initramfs-tools/conf.d/machines"
printf '#!/bin/sh\n[ "$1" != prereqs ] || exit 0\n. /usr/share/initramfs-tools/hook-functions\nmanual_add_modules virtio_pci virtio_blk ext4\n' \
    >"$1/etc/initramfs-tools/hooks/machines"
chmod 755 "$1/etc/initramfs-tools/hooks/machines"
'''
LATE = r'''set -e
ln -sf /dev/null "$1/etc/systemd/network/99-default.link"
chroot "$1" systemctl enable systemd-networkd systemd-networkd-wait-online
chroot "$1" systemctl disable nfs-server nfs-blkmap smbd nmbd
chroot "$1" systemctl mask {quiet}
: >"$1/etc/machine-id"; : >"$1/etc/fstab"; rm -f "$1/etc/hostname"
printf '127.0.0.1 localhost\n{hosts}' >"$1/etc/hosts"
for n in {numbers}; do
    printf '[Match]\nMACAddress={mac}%02d\n[Network]\nAddress={net}%d/24\n' "$n" "$n" >"$1/etc/systemd/network/$n.network"
done
echo 'LoginGraceTime 0' >"$1/etc/ssh/sshd_config.d/machines.conf"
install -d -m 700 "$1/root/.ssh"; install -m 600 {key}.pub "$1/root/.ssh/authorized_keys"
for user in {users}; do
    chroot "$1" useradd --create-home --shell /bin/bash --uid "${{user#*:}}" "${{user%:*}}"
    cp -r "$1/root/.ssh" "$1/home/${{user%:*}}"; chroot "$1" chown -R "${{user%:*}}:" "/home/${{user%:*}}/.ssh"
done
echo 'alice ALL=(ALL) NOPASSWD: ALL' >"$1/etc/sudoers.d/alice"
'''
# By the last part of its hardware address, a machine knows its own.
NET, MAC = '10.80.0.', '52:54:00:80:00:'
PLACES = {'d12': 1, 'd13': 2, 'e13': 3}


class Missing(Exception):
    """What is not there, and how to get it."""


@dataclasses.dataclass
class Image:
    release: str
    folder: pathlib.Path

    @property
    def disk(self) -> pathlib.Path:
        return self.folder / 'disk'

    @property
    def root(self) -> pathlib.Path:
        return self.folder / 'root'


# Whatever ends us or the command ends all that it has started, and takes away what it has mounted.
APART = ['setpriv', '--pdeathsig', 'KILL', 'unshare', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc', '--propagation', 'private']


def run(command: list[str], log: pathlib.Path, seconds: float) -> None:
    """All that it says is in the log."""
    with open(log, 'ab') as f:
        p = subprocess.run([*APART, 'nice', '-n', '5', *command], stdin=subprocess.DEVNULL, stdout=f, stderr=f, timeout=seconds)
    if p.returncode:
        raise Missing(f'{command[0]} failed:\n{"".join(open(log, errors="replace").readlines()[-20:])}')


def mirror(label: str = 'Debian') -> str:
    listed = subprocess.run(['apt-get', 'indextargets', '--format', '$(LABEL) $(COMPONENT) $(REPO_URI)', 'Created-By: Packages'],
                            stdout=subprocess.PIPE, text=True, check=True).stdout
    for line in listed.splitlines():
        if line.startswith(f'{label} main '):
            return line.split()[2]
    raise Missing(f'apt has no packages of {label} on this machine')


def key() -> pathlib.Path:
    """By which the runner logs in."""
    path = CACHE / 'machines/key'
    if not path.exists():
        subprocess.run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-C', 'godwit-machines', '-f', path], check=True)
    return path


def recipe() -> tuple[list[str], str]:
    """The packages, and the last steps."""
    listed = subprocess.run([TOP / 'tools/install-dependencies', '--list', 'build', 'package', 'demo'], stdout=subprocess.PIPE, text=True, check=True).stdout
    late = LATE.format(quiet=' '.join(QUIET), key=key(), users=' '.join(f'{u}:{n}' for u, n in USERS.items()),
                       hosts=''.join(f'{NET}{n} {name}\\n' for name, n in PLACES.items()),
                       numbers=' '.join(map(str, PLACES.values())), net=NET, mac=MAC)
    return sorted({*PACKAGES, *(line.split()[1] for line in listed.splitlines())}), late


def make(release: str, new: pathlib.Path, packages: list[str], late: str) -> None:
    log = new / 'log'
    options = ['--variant=minbase', f'--include={",".join(packages)}', f'--essential-hook={EARLY}', f'--customize-hook={late}',
               '--aptopt=Acquire::Check-Valid-Until "false"', '--aptopt=Acquire::Check-Date "false"', '--dpkgopt=force-unsafe-io']
    options += [f'--dpkgopt=path-exclude=/usr/share/{part}/*' for part in ('man', 'doc', 'locale', 'info')]
    sources = [f'deb {mirror()} {release} main', f'deb {mirror("Debian-Security")} {release}-security main']  # Debian 12 has clang 22 in the second
    run(['mmdebstrap', '--mode=root', '--format=directory', *options, release, str(new / 'root'), *sources], log, IMAGE_S)
    for name in 'vmlinuz', 'initrd.img':
        shutil.copy(next((new / 'root/boot').glob(f'{name}-*')), new / name)
    run(['/sbin/mke2fs', '-q', '-t', 'ext4', '-d', str(new / 'root'), str(new / 'disk'), DISK], log, IMAGE_S)


def image(release: str) -> Image:
    top = CACHE / 'machines'
    top.mkdir(parents=True, exist_ok=True)
    with open(top / f'{release}.lock', 'w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        packages, late = recipe()
        mark = hashlib.sha256(repr((packages, EARLY, late, DISK)).encode()).hexdigest()[:12]
        found = top / f'{release}-{mark}'
        if not found.exists():
            for old in top.glob(f'{release}-*'):
                shutil.rmtree(old)
            new = pathlib.Path(tempfile.mkdtemp(prefix=f'{release}-new.', dir=top))
            new.chmod(0o755)
            try:
                make(release, new, packages, late)
                new.rename(found)
            finally:
                shutil.rmtree(new, ignore_errors=True)
    return Image(release, found)


if __name__ == '__main__':
    for word in sys.argv[1:]:
        print(image(word).folder)
