# SPDX-License-Identifier: GPL-2.0-or-later
"""An emulated arm64 machine with Debian's kernel and programs, which runs one line of the shell as root and switches itself off.

Promise: what is downloaded is kept in the cache folder; all else lies in the folder that the caller names.
Must not: give a machine any network but the tap device that the caller names.
"""
import lzma
import os
import pathlib
import shlex
import shutil
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[2]
CACHE = pathlib.Path(os.environ.get('GODWIT_CACHE') or pathlib.Path.home() / '.cache/godwit') / 'arm64'
# With SVE and pointer authentication. The architecture's own cipher for pointers is emulated very slowly.
RICH = 'max,pauth-impdef=on,sme=off'
# Release and package of the kernel, and the processor.
MACHINES = {
    '6.1': ('bookworm', 'linux-image-cloud-arm64', RICH),
    '6.12': ('trixie', 'linux-image-cloud-arm64', RICH),
    '6.12-a76': ('trixie', 'linux-image-cloud-arm64', 'cortex-a76'),
    '6.12-16k': ('trixie', 'linux-image-arm64-16k', RICH),
}
MODULES = ['virtio_pci', 'virtio_blk', 'virtio_net', 'crc32c_generic', 'ext4', 'veth', 'bridge', 'fuse']
PACKAGES = ['base-files', 'base-passwd', 'bash', 'coreutils', 'dash', 'diffutils', 'findutils', 'grep', 'iproute2', 'libc-bin', 'libcap-ng0', 'libinih1',
            'libjansson4', 'libncursesw6', 'libpam0g', 'libseccomp2', 'make', 'mount', 'procps', 'python3', 'sed', 'util-linux', 'xz-utils']
ENDED = 'The job has ended with '
FIRST_STEPS = '''#!/busybox sh
/busybox mount -t devtmpfs none /dev
for module in /modules/*; do /busybox insmod $module; done
until [ -e /dev/vda ]; do /busybox usleep 10000; done
/busybox mount -t ext4 /dev/vda /disk && /busybox cp /job /disk && exec /busybox switch_root /disk /bin/bash /job
'''
JOB = '''export PATH=/godwit/build/src:/usr/sbin:/usr/bin HOME=/root LC_ALL=C.UTF-8 GODWIT_BUILD=/godwit/build GODWIT_CONFIG=/dev/null
mount -t devtmpfs none /dev && mount -t proc none /proc && mount -t sysfs none /sys && mount -t cgroup2 none /sys/fs/cgroup
mkdir -p /dev/pts /dev/shm /dev/mqueue && mount -t devpts -o gid=5,ptmxmode=666 none /dev/pts && mount -t tmpfs none /dev/shm
mount -t mqueue none /dev/mqueue && mount -t tmpfs -o mode=755 none /run && chmod 666 /dev/fuse
ln -s /proc/self/fd /dev/fd && ln -s fd/0 /dev/stdin && ln -s fd/1 /dev/stdout && ln -s fd/2 /dev/stderr
ip link set lo up && echo arm >/proc/sys/kernel/hostname && cd /godwit
setsid -w bash -c {line} </dev/null > >(cat) 2>&1
echo "{ended}$?"
stty -F /dev/console -echo # returns when all is sent
echo o >/proc/sysrq-trigger
read -r
'''


def fetch(name: str, release: str, *packages: str) -> pathlib.Path:
    subprocess.run([TOP / 'tools/arm64-root', CACHE / name, release, *packages], check=True)
    return CACHE / name


def make_disk(build: pathlib.Path, folder: pathlib.Path) -> pathlib.Path:
    """Debian 12 with the tests and this build in /godwit. No package's scripts have run, so what they would make is made here."""
    root, disk = folder / 'root', folder / 'disk'
    shutil.copytree(fetch('programs', 'bookworm', *PACKAGES), root, symlinks=True)
    for name in 'passwd', 'group':
        shutil.copy(root / f'usr/share/base-passwd/{name}.master', root / 'etc' / name)
    (root / 'etc/hosts').write_text('127.0.0.1 localhost arm\n')
    shutil.copytree(TOP / 'tests', root / 'godwit/tests')
    for part in 'src', 'tests':
        shutil.copytree(build / part, root / 'godwit/build' / part, ignore=shutil.ignore_patterns('*.p', '*.a'))
    subprocess.run(['/sbin/mke2fs', '-q', '-t', 'ext4', '-d', root, disk, '6G'], check=True, stdout=subprocess.DEVNULL)
    shutil.rmtree(root)
    return disk


def make_initrd(kernel: pathlib.Path, line: str, folder: pathlib.Path) -> pathlib.Path:
    root, initrd = folder / 'first', folder / 'initrd'
    version = next((kernel / 'lib/modules').iterdir()).name
    if not (kernel / 'lib/modules' / version / 'modules.dep').exists():
        subprocess.run(['/sbin/depmod', '-b', kernel, version], check=True)
    needed = subprocess.run(['/sbin/modprobe', '-C', '/dev/null', '-d', kernel, '-S', version, '-a', '--show-depends', *MODULES],
                            check=True, stdout=subprocess.PIPE, text=True).stdout
    for name in 'dev', 'disk', 'modules':
        (root / name).mkdir(parents=True)
    for i, path in enumerate(dict.fromkeys(row.split()[1] for row in needed.splitlines() if row.startswith('insmod '))):
        module = pathlib.Path(path).read_bytes()
        (root / f'modules/{i:02}.ko').write_bytes(lzma.decompress(module) if path.endswith('.xz') else module)
    shutil.copy(kernel / 'bin/busybox', root)
    (root / 'job').write_text(JOB.format(line=shlex.quote(line), ended=ENDED))
    (root / 'init').write_text(FIRST_STEPS)
    (root / 'init').chmod(0o755)
    with open(initrd, 'wb') as f:
        subprocess.run('find . | cpio --quiet -o -H newc', shell=True, cwd=root, check=True, stdout=f)
    shutil.rmtree(root)
    return initrd


def command(machine: str, disk: pathlib.Path, line: str, folder: pathlib.Path, tap: str | None = None) -> list[str]:
    """What boots the machine. Its console is the standard output."""
    release, package, cpu = MACHINES[machine]
    kernel = fetch(f'{release}-{package}', release, package, 'busybox-static')
    network = ['-netdev', f'tap,id=net,ifname={tap},script=no,downscript=no', '-device', 'virtio-net-pci,netdev=net,romfile='] if tap else []
    return ['qemu-system-aarch64', '-M', 'virt', '-cpu', cpu, '-smp', '2', '-m', '3G', '-nodefaults', '-display', 'none',
            '-serial', 'stdio', '-no-reboot', '-kernel', str(next(kernel.glob('boot/vmlinuz-*'))), '-initrd', str(make_initrd(kernel, line, folder)),
            '-append', 'quiet loglevel=1 console=ttyAMA0 panic=-1 mitigations=off nowatchdog cryptomgr.notests',
            '-drive', f'file={disk},format=raw,if=virtio,snapshot=on,cache=unsafe', *network]
