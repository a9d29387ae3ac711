# SPDX-License-Identifier: GPL-2.0-or-later
"""Machines for tests: each has systemd as its process 1, a network, a host name, and files over those of this machine.

    with machines.Machines('m1', 'm2') as (m1, m2):
        m1.run('systemctl', 'is-system-running')

They hang on one switch, as 10.79.0.1 and so on, in a network that nobody else sees. What one writes stays through a reboot and is
gone at the end. The script that uses this calls machines.enter() first. Must not: change anything of this machine.
"""
import contextlib
import ctypes
import os
import pathlib
import shutil
import signal
import socket
import stat
import subprocess
import sys
import tempfile
import uuid
from collections.abc import Callable

from promises import wait_until

SYSTEMD = '/lib/systemd/systemd'
GROUPS = pathlib.Path('/sys/fs/cgroup')
PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
WAIT_S = 90
MS_RDONLY, MS_NOSUID, MS_REMOUNT, MS_BIND, MNT_DETACH = 1, 2, 32, 4096, 2
SYS_PIVOT_ROOT = 155
DEVICES = 'null', 'zero', 'full', 'random', 'urandom', 'tty', 'userfaultfd'
# Of this machine's services, none is started there.
QUIET = 'getty.target', 'systemd-logind.service', 'systemd-networkd.service', 'systemd-timesyncd.service', 'e2scrub_reap.service'
# Containers forbid packages to start services; manual pages need no index.
HIDDEN = 'usr/sbin/policy-rc.d', 'var/lib/man-db/auto-update'

libc = ctypes.CDLL(None, use_errno=True)


def why_not() -> str:
    """What is missing here; empty: nothing."""
    if os.geteuid() != 0:
        return 'needs root'
    if not os.path.exists(SYSTEMD) or not shutil.which('systemctl'):
        return 'systemd is not installed'
    if not os.access(GROUPS, os.W_OK):
        return 'control groups cannot be made here'
    version = int(subprocess.run(['systemctl', '--version'], stdout=subprocess.PIPE, text=True, check=True).stdout.split()[1].split('.')[0].split('~')[0])
    if version >= 256 and hierarchies():
        return f'systemd {version} does not start with control groups of version 1'
    return ''


def enter() -> None:
    """Begins this script again in mounts and a network of its own; ends it with 77 where machines cannot be had."""
    if os.environ.get('GODWIT_MACHINES') == str(os.getpid()):
        return
    reason = why_not()
    if reason:
        print(f'skipped: {reason}')
        sys.exit(77)
    os.environ['GODWIT_MACHINES'] = str(os.getpid())
    os.execvp('unshare', ['unshare', '--mount', '--net', '--propagation', 'private', sys.executable, *sys.argv])


def hierarchies() -> list[str]:
    """Control groups of version 1, by controller; empty where there is only version 2."""
    if (GROUPS / 'cgroup.controllers').exists():
        return []
    return [d.name for d in GROUPS.iterdir() if d.is_dir() and not d.is_symlink() and (d / 'cgroup.procs').exists()]


def mount(source: str, target: object, kind: str = '', flags: int = 0, data: str = '') -> None:
    if libc.mount(source.encode(), str(target).encode(), kind.encode() or None, flags, data.encode() or None) < 0:
        raise OSError(ctypes.get_errno(), f'mount {kind or source} at {target}: {os.strerror(ctypes.get_errno())}')


def bind(source: object, target: pathlib.Path) -> None:
    if not target.exists():
        target.touch()
    mount(str(source), target, flags=MS_BIND)


def make_groups(root: pathlib.Path) -> None:
    """/sys/fs/cgroup as the real one, from the machine's own group on."""
    if not hierarchies():
        mount('cgroup2', root, 'cgroup2')
        return
    found = hierarchies()
    mount('tmpfs', root, 'tmpfs', data='mode=755')
    for name in found:
        (root / name).mkdir()
        if name == 'unified':
            mount('cgroup2', root / name, 'cgroup2')
        else:
            mount('cgroup', root / name, 'cgroup', data='none,name=systemd' if name == 'systemd' else name)


def boot(name: str, address: str, base: str) -> None:
    """In the namespaces of a machine, as its first process: becomes systemd."""
    top = pathlib.Path(base)
    root = top / 'root'
    socket.sethostname(name)
    mount('overlay', root, 'overlay', data=f'lowerdir=/,upperdir={top}/files,workdir={top}/work')
    mount('proc', root / 'proc', 'proc')
    last_pid = os.open(root / 'proc/sys/kernel/ns_last_pid', os.O_RDONLY)
    (top / 'boot_id').write_text(f'{uuid.uuid4()}\n')
    # systemd-sysctl would change this machine.
    mount(str(root / 'proc/sys'), root / 'proc/sys', flags=MS_BIND)
    mount('', root / 'proc/sys', flags=MS_BIND | MS_REMOUNT | MS_RDONLY)
    mount(f'/proc/self/fd/{last_pid}', root / 'proc/sys/kernel/ns_last_pid', flags=MS_BIND)
    os.close(last_pid)
    mount(str(top / 'boot_id'), root / 'proc/sys/kernel/random/boot_id', flags=MS_BIND)
    mount('sysfs', root / 'sys', 'sysfs', MS_RDONLY)
    make_groups(root / 'sys/fs/cgroup')
    for place, mode in ('run', 755), ('tmp', 1777), ('dev', 755):
        mount('tmpfs', root / place, 'tmpfs', MS_NOSUID, f'mode={mode}')
    for device in DEVICES:
        if os.path.exists(f'/dev/{device}'):
            bind(f'/dev/{device}', root / 'dev' / device)
    for place in 'pts', 'shm':
        (root / 'dev' / place).mkdir()
    mount('devpts', root / 'dev/pts', 'devpts', data='newinstance,ptmxmode=0666,mode=620,gid=5')
    mount('tmpfs', root / 'dev/shm', 'tmpfs', data='mode=1777')
    for link, target in ('ptmx', 'pts/ptmx'), ('fd', '/proc/self/fd'), ('stdin', 'fd/0'), ('stdout', 'fd/1'), ('stderr', 'fd/2'):
        (root / 'dev' / link).symlink_to(target)

    wait_until('the cable is plugged in', lambda: 'eth0' in {n for _, n in socket.if_nameindex()})
    for words in ('link set lo up', f'addr add {address}/24 dev eth0', 'link set eth0 up', 'route add default via 10.79.0.254'):
        subprocess.run(['ip', *words.split()], check=True)

    os.chdir(root)
    (root / 'run/old').mkdir()
    if libc.syscall(SYS_PIVOT_ROOT, b'.', b'run/old') < 0 or libc.umount2(b'/run/old', MNT_DETACH) < 0:
        sys.exit(f'pivot_root: {os.strerror(ctypes.get_errno())}')
    os.chdir('/')
    os.execve(SYSTEMD, [SYSTEMD, '--unit=multi-user.target', '--log-target=console', '--log-level=notice', '--show-status=no'],
              {'PATH': PATH, 'container': 'godwit-test', 'LANG': 'C.UTF-8'})


class Machine:
    def __init__(self, name: str, address: str, base: pathlib.Path, group: str) -> None:
        self.name, self.address, self.base, self.group = name, address, base, group
        self.process: subprocess.Popen[bytes] | None = None
        self.pid = 0
        for folder in 'files/etc/systemd/system', 'work', 'root':
            (base / folder).mkdir(parents=True)
        os.setxattr(base / 'files/etc/systemd/system', 'trusted.overlay.opaque', b'y')
        for unit in QUIET:
            (base / 'files/etc/systemd/system' / unit).symlink_to('/dev/null')
        for path in HIDDEN:
            (base / 'files' / path).parent.mkdir(parents=True, exist_ok=True)
            os.mknod(base / 'files' / path, stat.S_IFCHR, os.makedev(0, 0))
        (base / 'files/etc/hostname').write_text(f'{name}\n')

    def groups(self) -> list[pathlib.Path]:
        return [GROUPS / h / self.group / self.name for h in hierarchies() or ['']]

    def join_groups(self) -> None:
        for group in self.groups():
            (group / 'cgroup.procs').write_text(str(os.getpid()))

    def start(self) -> None:
        for group in self.groups():
            for part in group.parent, group:
                part.mkdir(exist_ok=True)
                for file in 'cpuset.cpus', 'cpuset.mems':  # version 1 takes no process before they are there
                    if (part / file).exists():
                        (part / file).write_text((part.parent / file).read_text())
        with open(self.base / 'console', 'ab') as console:
            self.process = subprocess.Popen(['unshare', '--mount', '--uts', '--ipc', '--net', '--pid', '--cgroup', '--fork', '--kill-child',
                                             '--propagation', 'private', sys.executable, __file__, self.name, self.address, str(self.base)],
                                            stdin=subprocess.DEVNULL, stdout=console, stderr=console, preexec_fn=self.join_groups)
        children = pathlib.Path(f'/proc/{self.process.pid}/task/{self.process.pid}/children')
        self.wait('it has a first process', lambda: bool(children.read_text()))
        self.pid = int(children.read_text())
        port = f'to-{self.name}'
        self.wait('it has a network of its own', lambda: os.readlink(f'/proc/{self.pid}/ns/net') != os.readlink('/proc/self/ns/net'))
        ip(f'link add {port} type veth peer name eth0 netns {self.pid}')
        ip(f'link set {port} master switch up')
        self.wait('it has started', lambda: self.ask('systemctl', 'is-system-running').stdout.strip() in ('running', 'degraded'))

    def wait(self, what: str, condition: Callable[[], bool]) -> None:
        """Until the condition is true, for as long as the machine runs."""
        wait_until(f'{self.name}: {what}', lambda: self.process is not None and self.process.poll() is not None or condition(), WAIT_S)
        if self.process and self.process.poll() is not None:
            raise RuntimeError(f'{self.name} has ended:\n{(self.base / "console").read_text(errors="replace")[-3000:]}')

    def ask(self, *command: str, stdin: str = '', user: str = 'root', seconds: float = 120) -> subprocess.CompletedProcess[str]:
        """Executes it there, as a service of its own."""
        return subprocess.run(['nsenter', '-t', str(self.pid), '--all', 'systemd-run', '--quiet', '--pipe', '--wait', '--collect', f'--uid={user}',
                               '--working-directory=/tmp', '--', *command], input=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                              timeout=seconds, env=dict(os.environ, PATH=PATH))  # systemd-run looks the command up in its caller's PATH

    def run(self, *command: str, **options: object) -> str:
        """The same; anything but success is an error."""
        p = self.ask(*command, **options)  # type: ignore[arg-type]
        if p.returncode:
            raise RuntimeError(f'{self.name}: {" ".join(command)}: exit status {p.returncode}\n{p.stdout}{p.stderr}')
        return p.stdout

    def reboot(self) -> None:
        """An orderly one."""
        assert self.process
        self.ask('systemctl', '--no-block', 'reboot')
        self.process.wait(WAIT_S)
        self.start()

    def end(self) -> None:
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.process.pid, signal.SIGKILL)  # and by that, all that runs there
            self.process.wait()


def remove_groups(top: pathlib.Path) -> bool:
    for folder, _, _ in os.walk(top, topdown=False):
        with contextlib.suppress(OSError):  # a process in it is just ending
            os.rmdir(folder)
    return not top.exists()


def ip(words: str) -> None:
    subprocess.run(['ip', *words.split()], check=True)


class Machines:
    def __init__(self, *names: str) -> None:
        self.names, self.group = names, f'godwit-machines-{os.getpid()}'
        self.machines: list[Machine] = []

    def __enter__(self) -> list[Machine]:
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix='machines.'))
        mount('tmpfs', self.folder, 'tmpfs')
        ip('link add switch type bridge')
        ip('link set switch up')
        try:
            for number, name in enumerate(self.names, 1):
                self.machines.append(Machine(name, f'10.79.0.{number}', self.folder / name, self.group))
                self.machines[-1].start()
        except BaseException:
            self.__exit__()
            raise
        return self.machines

    def __exit__(self, *_: object) -> None:
        for m in self.machines:
            m.end()
        for h in hierarchies() or ['']:
            wait_until('its control groups are removed', lambda top=GROUPS / h / self.group: remove_groups(top))
        libc.umount2(str(self.folder).encode(), MNT_DETACH)
        self.folder.rmdir()


if __name__ == '__main__':
    boot(*sys.argv[1:])
