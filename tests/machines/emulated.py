# SPDX-License-Identifier: GPL-2.0-or-later
"""Emulated machines: QEMU with a release's own kernel and systemd, on a switch that exists in the runner's network namespace only.

    with emulated.Machines() as machines:
        d13 = machines.boot('d13', image)
        d13.run('systemctl', 'is-system-running', user='alice')

Commands go there by ssh, so each has a login session as users have them. A machine ends with the runner, whatever ends that:
the runner is the first process of a pid namespace. Must not: reach any network but its own.
"""
import contextlib
import os
import pathlib
import shlex
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable

import images

SWITCH = f'{images.NET}254'
BOOT_S = 1800
PROCESSORS = 1
KVM = ['-accel', 'kvm', '-cpu', 'host']
# Its clock counts instructions (8 ns each) while it computes: a machine that gets little of a busy processor is slow by ours, and not by
# its own, so that it misses no deadline. The clocks of two such machines may drift apart by half.
EMULATED = ['-accel', 'tcg', '-cpu', 'max', '-icount', 'shift=3,sleep=on']
# On a busy machine, an emulated one starts in many minutes: nothing there may give up before, nor do what is not needed.
PATIENT = ['mitigations=off', 'no_timer_check', 'rcupdate.rcu_cpu_stall_suppress=1', 'nowatchdog', 'cryptomgr.notests', 'systemd.condition-needs-update=0',
           'systemd.default_timeout_start_sec=3600', 'systemd.service_watchdogs=0', 'systemd.mask=serial-getty@ttyS0.service']
OPTIONS = ['-F', 'none', '-o', 'ControlMaster=auto', '-o', 'ControlPersist=yes', '-o', 'StrictHostKeyChecking=no', '-o', 'UserKnownHostsFile=/dev/null',
           '-o', 'LogLevel=ERROR', '-o', 'ConnectTimeout=300', '-o', 'ServerAliveInterval=30', '-o', 'ServerAliveCountMax=20', '-o', 'BatchMode=yes']


class Failed(Exception):
    """What a case found."""


def ip(words: str) -> None:
    subprocess.run(['ip', *words.split()], check=True)


def has_kvm() -> bool:
    """A virtual machine may have the device although its processor cannot run other machines."""
    return os.access('/dev/kvm', os.W_OK) and bool({'vmx', 'svm'} & set(pathlib.Path('/proc/cpuinfo').read_text().split()))


def low_priority() -> None:
    """Emulators have a session of their own, which gets little where others want the processors."""
    os.setsid()
    with contextlib.suppress(OSError):
        pathlib.Path('/proc/self/autogroup').write_text('10')


class Machine:
    def __init__(self, name: str, image: images.Image, folder: pathlib.Path, memory: str) -> None:
        self.name, self.folder, self.address = name, folder, f'{images.NET}{images.PLACES[name]}'
        port = f'to-{name}'
        ip(f'tuntap add dev {port} mode tap')
        ip(f'link set {port} master switch up')
        words = ['qemu-system-x86_64', '-name', name, '-nodefaults', '-display', 'none', '-machine', 'q35', *(KVM if has_kvm() else EMULATED),
                 '-smp', str(PROCESSORS), '-m', memory,
                 '-kernel', str(image.folder / 'vmlinuz'), '-initrd', str(image.folder / 'initrd.img'),
                 '-append', f'root=/dev/vda rw console=ttyS0 quiet {" ".join(PATIENT)} systemd.hostname={name}',
                 '-drive', f'file={image.disk},format=raw,if=virtio,snapshot=on,cache=unsafe',
                 '-netdev', f'tap,id=net,ifname={port},script=no,downscript=no',
                 '-device', f'virtio-net-pci,netdev=net,mac={images.MAC}{images.PLACES[name]:02d},romfile=',
                 '-device', 'virtio-rng-pci', '-serial', f'file:{folder}/{name}.console']
        with open(folder / f'{name}.emulator', 'wb') as log:
            self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=low_priority,
                                            env=dict(os.environ, TMPDIR=str(folder)))

    def ssh(self, user: str) -> list[str]:
        return ['ssh', *OPTIONS, '-i', str(images.key()), '-o', f'ControlPath={self.folder}/{self.name}.{user}', f'{user}@{self.address}']

    def ask(self, *command: str, stdin: str | bytes = '', user: str = 'root', seconds: float = 300) -> subprocess.CompletedProcess[str]:
        """Runs it there, in a session of that user; a single word is a line of the shell."""
        line = command[0] if len(command) == 1 else shlex.join(command)
        data = stdin.encode() if isinstance(stdin, str) else stdin
        try:
            p = subprocess.run([*self.ssh(user), line], input=data, stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=seconds)
        except subprocess.TimeoutExpired as e:
            raise Failed(f'{self.name}: no end of "{line}" within {seconds:.0f} s') from e
        return subprocess.CompletedProcess(p.args, p.returncode, p.stdout.decode(errors='replace'), p.stderr.decode(errors='replace'))

    def run(self, *command: str, **options: object) -> str:
        """The same; anything but success is an error."""
        p = self.ask(*command, **options)  # type: ignore[arg-type]
        if p.returncode:
            raise Failed(f'{self.name}: "{" ".join(command)}" ended with {p.returncode}\n{p.stdout}{p.stderr}')
        return p.stdout

    def wait(self, what: str, condition: Callable[[], bool], seconds: float = 180) -> None:
        end = time.monotonic() + seconds
        while not condition():
            if self.process.poll() is not None:
                raise Failed(f'{self.name}: the emulator has ended\n{(self.folder / f"{self.name}.emulator").read_text()}')
            if 'Kernel panic' in self.console():
                raise Failed(f'{self.name}: its kernel has panicked')
            if time.monotonic() > end:
                raise Failed(f'{self.name}: not within {seconds:.0f} s: {what}')

    def started(self) -> None:
        """Until it takes commands and all its units have started or failed."""
        self.wait('it takes commands', lambda: self.ask('true').returncode == 0, BOOT_S)
        self.run('systemctl is-system-running --wait || true', seconds=BOOT_S)

    def forget_sessions(self) -> None:
        for path in self.folder.glob(f'{self.name}.*'):
            if path.is_socket():
                user = path.name.partition('.')[2]
                subprocess.run([*self.ssh(user)[:-1], '-O', 'exit', f'{user}@{self.address}'], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
                path.unlink(missing_ok=True)

    def reboot(self) -> None:
        """An orderly one."""
        before = self.run('cat', '/proc/sys/kernel/random/boot_id')
        self.ask('systemctl --no-block reboot')
        self.forget_sessions()

        def again() -> bool:
            p = self.ask('cat', '/proc/sys/kernel/random/boot_id')
            if p.returncode == 0 and p.stdout == before:
                self.forget_sessions()
            return p.returncode == 0 and p.stdout != before
        self.wait('it has started again', again, BOOT_S)
        self.started()

    def off(self) -> None:
        """As a user switches it off."""
        self.ask('systemctl --no-block poweroff')
        self.forget_sessions()
        try:
            self.process.wait(BOOT_S)
        except subprocess.TimeoutExpired as e:
            raise Failed(f'{self.name} does not switch off within {BOOT_S} s') from e

    def console(self) -> str:
        """What its kernel said last."""
        path = self.folder / f'{self.name}.console'
        return '\n'.join(path.read_text(errors='replace').splitlines()[-20:]) if path.exists() else ''


class Machines:
    """Those that run."""

    def __enter__(self) -> 'Machines':
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix='machines.'))  # short: the names of sockets are
        self.there: dict[str, Machine] = {}
        ip('link set lo up')
        ip('link add switch type bridge')
        ip(f'addr add {SWITCH}/24 dev switch')
        ip('link set switch up')
        return self

    def begin(self, name: str, image: images.Image, memory: str = '1G') -> Machine:
        """Switches it on; started() waits for it."""
        self.there[name] = Machine(name, image, self.folder, memory)
        return self.there[name]

    def __exit__(self, *_: object) -> None:
        for m in self.there.values():
            m.process.kill()
            m.process.wait()
        for m in self.there.values():
            m.forget_sessions()
        shutil.rmtree(self.folder)
