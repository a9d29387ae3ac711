# SPDX-License-Identifier: GPL-2.0-or-later
"""What must be true on machines as people have them. Each case is a function, and gets the machines by name.

Promise: a case returns a sentence with what it has measured, or nothing; or raises emulated.Failed. It leaves the cluster as it
found it. Time limits are wide, because emulated programs are some 25 times slower.
"""
import collections
import json
import pathlib
import re
from collections.abc import Callable

import images
from emulated import Failed, Machine

STAGES, STEPS = 6, 20000000
GUESTS = 'godwit-guests.service'
KSM = '/sys/kernel/mm/ksm'
GROUP = f'/sys/fs/cgroup/system.slice/{GUESTS}'
MEASURED_S, ASLEEP_S = 20, 90
SETTING = '/etc/godwit/godwit.conf.d/case.conf'
ROUNDS = 30  # of scribble.py
SAMBA = '[global]\nmap to guest = bad user\n[data]\npath = /srv/data\nread only = no\nguest ok = yes\nforce user = alice\n'
FOLDERS = '''import os, tempfile
print('ready', flush=True)
while not os.path.exists('go'): pass
for _ in range(20):
    with tempfile.TemporaryDirectory(dir='/data') as folder:
        for _ in range(2):
            with open(folder + '/f', 'wb') as f: f.write(bytes(100000))
            with open(folder + '/f', 'rb') as f: assert f.read() == bytes(100000)
            os.unlink(folder + '/f')
print('done', flush=True)
while not os.path.exists('end'): pass
'''
Nodes = dict[str, Machine]


class Job:
    """A program that alice has started by `godwit run`, in a folder of its own."""

    number = 0

    def __init__(self, home: Machine, command: str, options: str = '--pin') -> None:
        Job.number += 1
        self.home, self.folder, self.stage = home, f'/home/alice/job{Job.number}', 0
        home.run(f'set -e; mkdir {self.folder}; cd {self.folder}; cat >script; (set +e; sh script >out 2>err; echo $? >status) </dev/null >/dev/null 2>&1 &',
                 stdin=f'echo $$ >pid; exec godwit run {options} {command}\n', user='alice')
        home.wait(f'{command} begins', lambda: self.file('pid') != '')
        self.pid = self.file('pid').strip()

    def file(self, name: str) -> str:
        return self.home.ask('cat', f'{self.folder}/{name}', user='alice').stdout

    def where(self) -> str:
        return self.home.ask('godwit', 'where', self.pid, user='alice').stdout.strip()

    def to(self, node: str) -> None:
        self.home.run('godwit', 'migrate', self.pid, node, user='alice')

    def trouble(self, what: str) -> Failed:
        why = self.home.ask('godwit', 'why', self.pid, user='alice')
        return Failed(f'{self.home.name}: {what}\nout: {self.file("out")}\nerr: {self.file("err")}\nstatus: {self.file("status")}\n{why.stdout}{why.stderr}')

    def is_on(self, node: Machine) -> None:
        """It computes there, one more stage."""
        try:
            self.home.wait(f'the job is on {node.name}', lambda: self.where() == node.name)
            self.next()
        except Failed as e:
            raise self.trouble(str(e)) from e
        if self.where() != node.name:
            raise self.trouble(f'the job has left {node.name}')

    def next(self) -> None:
        if self.stage:
            self.home.run('touch', f'{self.folder}/go{self.stage}', user='alice')
        self.stage += 1
        self.home.wait(f'stage {self.stage}', lambda: f'\n{self.stage} ' in '\n' + self.file('out'))

    def end(self) -> str:
        """Lets it go on to its end; returns what it has printed."""
        self.home.run(f'cd {self.folder} && touch $(seq -f go%g {STAGES})', user='alice')
        self.ended()
        return self.file('out')

    def ended(self) -> None:
        try:
            self.home.wait('the job ends', lambda: self.file('status') != '', 1200)
        except Failed as e:
            raise self.trouble(str(e)) from e
        if self.file('status') != '0\n':
            raise self.trouble('the job failed')


class Stages(Job):
    """job.c"""

    def __init__(self, home: Machine, options: str = '--pin') -> None:
        super().__init__(home, f'job {STAGES} {STEPS}', options)
        self.is_on(home)  # the first getrandom() of a newer C library maps memory that only home can

    def is_right(self) -> None:
        """Ends it, and compares with what it prints without Godwit."""
        said = self.end()
        alone = self.home.run(f'cd {self.folder} && job {STAGES} {STEPS}', user='alice')
        if said != alone:
            raise Failed(f'{self.home.name}: the job printed\n{said}and alone it prints\n{alone}')


def nodes_up(m: Machine) -> set[str]:
    p = m.ask('godwit', 'nodes', '--json')
    return {n['name'] for n in json.loads(p.stdout)['nodes'] if n['state'] == 'up'} if p.returncode == 0 else set()


def meet(machines: list[Machine]) -> None:
    names = {m.name for m in machines}
    for m in machines:
        m.wait(f'it sees {", ".join(sorted(names))}', lambda m=m: nodes_up(m) == names)  # type: ignore[misc]


def install(m: Machine, package: pathlib.Path) -> None:
    """By the words of README.md."""
    m.run(f'cat >/root/{package.name}', stdin=package.read_bytes())
    m.run(f'apt install -y /root/{package.name}', seconds=900)
    m.run('cat >/root/job.c && cc -O1 -pthread -o /usr/local/bin/job /root/job.c', stdin=(pathlib.Path(__file__).parent / 'job.c').read_bytes())


def join(new: Machine, others: list[Machine]) -> None:
    token = others[0].run('godwit', 'token').split()[-1]
    new.run('godwit', 'join', token)
    meet([*others, new])


def used(m: Machine, *groups: str) -> list[float]:
    """What share of a processor each control group uses there, for some seconds."""
    def look() -> list[float]:
        text = m.run(f'cat /proc/uptime; for g in {" ".join(groups)}; do grep ^usage_usec $g/cpu.stat; done')
        lines = text.splitlines()
        return [float(lines[0].split()[0]), *(int(line.split()[1]) / 1e6 for line in lines[1:])]
    first = now = look()
    while now[0] < first[0] + MEASURED_S:
        now = look()
    return [(b - a) / (now[0] - first[0]) for a, b in zip(first[1:], now[1:])]


def clean(at: Nodes) -> None:
    """After a case that failed: the next one finds machines that have nothing to do."""
    for m in at.values():
        m.ask(f'pkill -KILL -x "perl|job"; systemctl set-property --runtime {GUESTS} CPUQuota= MemoryMax=; rm -f /tmp/stop; godwit sandbox down')


# ---- the cases -------------------------------------------------------------------------------------------------------

def main_job(at: Nodes) -> None:
    """A program moves to the other machine and back, from each of them, and prints what it prints alone."""
    for home, host in (at['d12'], at['d13']), (at['d13'], at['d12']):
        job = Stages(home)
        job.to(host.name)
        job.is_on(host)
        job.to('home')
        job.is_on(home)
        job.to(host.name)
        job.is_on(host)
        job.is_right()


COPY = """perl -e '1 until -e q(go); open I, q({}); open O, q(>copy); syswrite O, $_ while sysread I, $_, 100; 1 until -e q(end)'"""


def files(at: Nodes) -> None:
    """A guest copies a file of its home, and one of its host by /mfs, in small pieces; home makes next to none of these calls."""
    for home, host in (at['d12'], at['d13']), (at['d13'], at['d12']):
        for m, path in (home, '/home/alice/numbers'), (host, f'/mfs/{host.name}/home/alice/numbers'):
            right = m.run('seq 200000 | tee numbers | cksum', user='alice')
            job = Job(home, COPY.format(path))
            home.wait('perl has begun', lambda: home.run(f'cat /proc/{job.pid}/comm') == 'perl\n')
            job.to(host.name)
            home.run(f'touch {job.folder}/go', user='alice')
            home.wait('the copy is equal', lambda: home.ask(f'cksum <{job.folder}/copy').stdout == right)
            reads = int(home.run(f'grep syscr /proc/{job.pid}/io').split()[1])
            if reads > 1000 or job.where() != host.name or 'the agent answers each' in host.run("journalctl -q -u 'godwit*'"):
                raise job.trouble(f'home has made {reads} reads of {path}, or the guest has no windows')
            job.to('home')
            home.run(f'touch {job.folder}/end', user='alice')
            job.ended()


def runtime(at: Nodes) -> str:
    """A guest maps files and scans one. With the io_uring of libuv it moves too, or is told that its home's kernel is too old."""
    said = []
    for home, host in (at['d12'], at['d13']), (at['d13'], at['d12']):
        for name in 'tests/lib/ring.py', 'tests/machines/runtime.py':
            home.run(f'cat >{pathlib.Path(name).name}', stdin=(images.TOP / name).read_bytes(), user='alice')
        for argument in '', 'ring':
            job = Job(home, f'python3 ../runtime.py {argument}')
            job.next()
            moved = home.ask('godwit', 'migrate', job.pid, host.name, user='alice')
            if moved.returncode and not (argument and home.name == 'd12' and 'Linux 6.10' in moved.stderr):
                raise job.trouble(moved.stderr)
            job.is_on(home if moved.returncode else host)
            job.end()
        said.append(f'a ring {"stays on" if moved.returncode else "leaves"} Linux {home.run("uname -v").split("Debian ")[1].split()[0]}')
    return '; '.join(said)


def sparse(at: Nodes) -> str:
    """A vast reservation moves from and to Linux 6.1, which would search it for minutes. As much writable memory is refused."""
    for home, host in (at['d12'], at['d13']), (at['d13'], at['d12']):
        home.run('cat >sparse.py', stdin=(images.TOP / 'tests/machines/sparse.py').read_bytes(), user='alice')
        job = Job(home, 'python3 ../sparse.py')
        job.next()
        for node in host, home:
            job.to(node.name)
            job.is_on(node)
        job.next()
        moved = home.ask('godwit', 'migrate', job.pid, host.name, user='alice')
        if not moved.returncode or 'need Linux 6.7' not in moved.stderr:
            raise job.trouble(f'it was not refused: {moved.stdout}{moved.stderr}')
        job.end()
    return '32 TiB'


def masks(at: Nodes) -> str:
    """A guest changes its mask and a handler all the time. Few of these calls go home, and it gets its signal."""
    said = []
    for home, host in (at['d12'], at['d13']), (at['d13'], at['d12']):
        home.run('cat >masks.py', stdin=(images.TOP / 'tests/machines/masks.py').read_bytes(), user='alice')
        job = Job(home, 'python3 ../masks.py')
        job.next()
        job.to(host.name)
        job.is_on(host)
        home.run('kill', '-USR1', job.pid, user='alice')
        job.next()
        changes = 4 * int(job.file('out').split()[-1])
        calls = json.loads(home.run('godwit', 'why', '--json', job.pid, user='alice'))['calls']
        trips = sum(c['forwarded'] for c in calls if c['call'] in ('rt_sigprocmask', 'rt_sigaction'))
        if not 0 < trips < changes // 10 or job.where() != host.name:
            raise job.trouble(f'{trips} of {changes} changes went home')
        job.end()
        said.append(f'{trips} of {changes}')
    return f'{" and ".join(said)} changes went home'


def sequences(at: Nodes) -> None:
    """A guest maps files and forks while the kernel wants a page of its last restartable sequence."""
    for home, host in (at['d12'], at['d13']), (at['d13'], at['d12']):
        home.run('cat >sequences.py', stdin=(images.TOP / 'tests/machines/sequences.py').read_bytes(), user='alice')
        job = Job(home, 'python3 -IS ../sequences.py')
        job.next()
        job.to(host.name)
        job.is_on(host)
        job.end()


def pool(at: Nodes) -> None:
    """The workers of a Python pool use its semaphores from another machine."""
    for home, host in (at['d12'], at['d13']), (at['d13'], at['d12']):
        home.run('cat >pool.py', stdin=(images.TOP / 'tests/machines/pool.py').read_bytes(), user='alice')
        job = Job(home, 'python3 ../pool.py')
        job.next()
        workers = job.file('out').split()[1:]
        for pid in workers:
            home.run('godwit', 'migrate', pid, host.name, user='alice')
        job.next()
        places = [home.run('godwit', 'where', pid, user='alice').strip() for pid in workers]
        if places != [host.name] * 2 or int(job.file('out').split()[-1]) != sum(n * n for n in range(300)):
            raise job.trouble(f'the workers are on {places}')
        job.end()


def with_direct_files(home: Machine, host: Machine, script: str, least: int) -> tuple[str, int]:
    """Runs a script that behaves like scribble.py. Returns its output, and how many of its calls were direct."""
    job = Job(home, f'python3 -IS {script}')
    home.wait('it is ready', lambda: job.file('out') != '')
    job.to(host.name)
    home.run(f'touch {job.folder}/go', user='alice')
    home.wait('it is done', lambda: job.file('out').count('\n') == 2 or job.file('status') != '', 600)
    if job.file('status') or job.where() != host.name:
        raise job.trouble(f'it has not done its work on {host.name}')

    def direct() -> int:
        calls = json.loads(home.run('godwit', 'why', '--json', job.pid, user='alice'))['calls']
        return sum(c['direct'] for c in calls)
    home.wait('most of its reads and writes are direct', lambda: direct() > least, 60)
    made = direct()
    home.run(f'touch {job.folder}/end', user='alice')
    job.ended()
    return job.file('out'), made


def scribble(home: Machine, host: Machine, server: Machine) -> int:
    """How many of its reads and writes were direct."""
    said, made = with_direct_files(home, host, f'/data/scribble.py /data/file {ROUNDS}', 50 * ROUNDS)
    if server.run('python3', '-c', 'import zlib; print("ready", zlib.crc32(open("/srv/data/file", "rb").read()), sep="\\n")') != said:
        raise Failed(f'the server has other bytes than the job of {home.name} has written')
    return made


def direct_on_nfs(at: Nodes) -> str:
    """Home and host are two clients of one NFS server. A guest with a direct file reads what it has written, by either of them."""
    server, told = at['d13'], []
    # Small inodes keep whole seconds. So NFS 3 hides some changes from a client, as it does within a tick of a fast server.
    server.run('mkdir -p /srv/data && mkfs.ext4 -qF -I 128 /srv/disk 64M && mount /srv/disk /srv/data && chown alice /srv/data')
    server.run('systemctl start nfs-server && exportfs -i -o rw,no_subtree_check "*:/srv/data"')
    server.run('cat >/srv/data/scribble.py', stdin=(pathlib.Path(__file__).parent / 'scribble.py').read_bytes())
    try:
        for m in at.values():
            m.run(f'mkdir -p /data $(dirname {SETTING}) && cat >{SETTING} && godwit node reload', stdin='[files]\ndirect = /data\n')
        for version in '3,nolock', '4.2':
            for m in at.values():
                m.run(f'umount /data; mount -t nfs -o vers={version} {server.address}:/srv/data /data', seconds=600)
            told += [scribble(home, host, server) for home, host in ((at['d12'], at['d13']), (at['d13'], at['d12']))]
    finally:
        for m in at.values():
            m.ask(f'pkill -KILL -u alice -x python3; umount -l /data; rm -f {SETTING}; godwit node reload')
        server.ask('systemctl stop nfs-server; umount /srv/data')
    return f'NFS 3 and 4.2, from both machines: {min(told)} to {max(told)} of {100 * ROUNDS} reads and writes were direct'


def direct_on_smb(at: Nodes) -> str:
    """The same on SMB, whose clients close files late: a guest can remove what it has closed. Commands find the directory shared."""
    server, told = at['d13'], []
    server.run('install -d -o alice /srv/data && cat >/etc/samba/smb.conf && systemctl start smbd', stdin=SAMBA, seconds=600)
    server.run('cat >/srv/data/scribble.py', stdin=(pathlib.Path(__file__).parent / 'scribble.py').read_bytes())
    server.run('cat >/srv/data/folders.py', stdin=FOLDERS)
    try:
        for m in at.values():
            m.run(f'mkdir -p /data $(dirname {SETTING}) && cat >{SETTING} && godwit node reload', stdin='[files]\ndirect = /data\n')
            m.run(f'mount -t cifs -o guest,uid=alice,actimeo=30 //{server.address}/data /data', seconds=600)
        for home, host in (at['d12'], at['d13']), (at['d13'], at['d12']):
            told.append(scribble(home, host, server))
            with_direct_files(home, host, '/data/folders.py', 40)
            home.run(f'set -e; cd $(mktemp -dp /data); for i in 1 2 3 4; do godwit exec --node {host.name} true; mkdir $i; done', user='alice')
    finally:
        for m in at.values():
            m.ask(f'pkill -KILL -u alice -x python3; umount -l /data; rm -f {SETTING}; godwit node reload')
        server.ask('systemctl stop smbd; rm -r /srv/data')
    return f'from both machines: {min(told)} to {max(told)} of {100 * ROUNDS} reads and writes were direct'


def limits(at: Nodes) -> str:
    """CPUQuota= of the guests' unit holds for them, and the cluster knows of it."""
    home, host = at['d12'], at['d13']
    job = Job(home, "perl -e '1 while 1'")
    job.to(host.name)
    host.run('systemctl', 'set-property', '--runtime', GUESTS, 'CPUQuota=40%')
    share, = used(host, GROUP)
    told = next(n['cpus'] for n in json.loads(home.run('godwit', 'nodes', '--json'))['nodes'] if n['name'] == host.name)
    host.run('systemctl', 'set-property', '--runtime', GUESTS, 'CPUQuota=')
    home.run('kill', job.pid, user='alice')
    if not 0.25 < share < 0.45:
        raise Failed(f'with 40 % of a processor, the guests used {share:.0%}')
    return f'given 40 % of a processor, guests used {share:.0%}; the cluster was told {told}'


def killed_group(at: Nodes) -> None:
    """A host takes guests after a kill of their control group. Some kernels then kill whatever is born there."""
    home, host = at['d12'], at['d13']
    job = Job(home, "perl -e '1 while 1'")
    job.to(host.name)
    job.to(home.name)
    host.run(f'echo 1 >{GROUP}/godwit-guests/cgroup.kill')
    job.to(host.name)
    home.run('kill', job.pid, user='alice')


def job_limits(at: Nodes) -> str:
    """CPUQuota= and MemoryMax= of the job that started a guest hold for it on its host, too."""
    home, host = at['d12'], at['d13']
    unit = 'systemd-run --quiet --collect --uid=alice'
    home.run(f"{unit} --unit=slow -p CPUQuota=25% godwit run --pin perl -e '1 while 1'")
    pid = home.run('systemctl show --property=MainPID --value slow').strip()
    home.run('godwit', 'migrate', pid, host.name)
    share, = used(host, GROUP)
    home.run('systemctl stop slow')
    if not 0.15 < share < 0.30:
        raise Failed(f'the guest of a job with CPUQuota=25% used {share:.0%}')
    grows = "perl -e 'for (1 .. 200) { push @a, q(x) x (1 << 20); $n++ for 1 .. 100000 }'"
    home.run(f'{unit} --unit=large -p MemoryMax=60M -p MemorySwapMax=0 godwit run --pin {grows}')
    pid = home.run('systemctl show --property=MainPID --value large').strip()
    home.run('godwit', 'migrate', pid, host.name)
    home.wait('the guest comes home and ends there', lambda: home.ask('systemctl is-active large').stdout != 'active\n', 900)
    journal = 'journalctl -q -u large -o cat'
    home.wait('systemd has logged its result', lambda: bool(re.search('Failed with result|Deactivated successfully', home.run(journal))))
    said = home.run(journal)
    if 'oom-kill' not in said:
        raise Failed(f'the job with MemoryMax=60M did not end by that\n{said}')
    return f'given 25 % of a processor by its job, a guest used {share:.0%}; one that grew over MemoryMax= of its job ended by that'


def bounds(at: Nodes) -> str:
    """each-cpus and user-cpus hold in version 2 control groups, on both kernels, and end with a reload."""
    told = []
    for home, host in (at['d12'], at['d13']), (at['d13'], at['d12']):
        jobs = [Job(home, "perl -e '1 while 1'") for _ in range(2)]
        try:
            for settings, least, most in ('each-cpus = 0.1', 0.12, 0.26), ('each-cpus = 0.3\nuser-cpus = 0.4', 0.28, 0.46), ('', 0.5, 9):
                host.run(f'mkdir -p $(dirname {SETTING}) && cat >{SETTING} && godwit node reload', stdin=f'[guests]\n{settings}\n')
                for job in jobs if settings == 'each-cpus = 0.1' else []:
                    job.to(host.name)
                share, = used(host, GROUP)
                if not least < share < most:
                    raise Failed(f'with "{settings}", two guests of {host.name} used {share:.0%}')
                told.append(f'{share:.0%}')
        finally:
            home.ask('kill', *(job.pid for job in jobs), user='alice')
            host.ask(f'rm -f {SETTING}; godwit node reload')
    return f'given 20 %, 40 % and all, two guests used {", ".join(told)}'


def outgrown(at: Nodes) -> str:
    """A guest for which its host has too little memory goes home, and ends there as it should."""
    home, host = at['d12'], at['d13']
    host.run('systemctl', 'set-property', '--runtime', GUESTS, 'MemoryMax=160M')
    job = Job(home, "perl -e 'for my $i (1 .. 200) { push @a, chr(65 + $i % 26) x (1 << 20); $n++ for 1 .. 100000 } $s += length for @a; print qq($s $n\\n)'")
    job.to(host.name)
    try:
        job.ended()
        killed = host.run(f'cat {GROUP}/memory.events')
    finally:
        host.run('systemctl', 'set-property', '--runtime', GUESTS, 'MemoryMax=')
    events = [json.loads(line) for line in home.run('godwit', 'log', '--json', job.pid).splitlines()]
    if not any(e['event'] in ('home', 'moved') and e.get('to', home.name) == home.name for e in events):
        raise job.trouble('the guest did not go home')
    if job.file('out') != f'{200 << 20} 20000000\n' or not re.search(r'^oom_kill 0$', killed, re.M):
        raise job.trouble(f'the guest was killed, or wrong: {killed}')
    return 'it had 200 MiB in the end, its host 160 MiB for guests, and none was killed'


def waiting_perl(home: Machine, host: Machine, code: str) -> Job:
    """Runs the code on the host."""
    job = Job(home, f"perl -e '$| = 1; print qq(ready\\n); select undef, undef, undef, 0.1 until -e q(go); {code}'")
    home.wait('the job is ready', lambda: job.file('out') != '')
    job.to(host.name)
    home.run('touch', f'{job.folder}/go', user='alice')
    return job


def small_host(at: Nodes) -> str:
    """A guest gets an allocation that only its home has the memory and swap for."""
    home, host = at['d12'], at['d13']
    allocate = 'print syscall(9, 0, 1500 << 20, 3, 0x22, -1, 0) > 0 ? qq(granted\\n) : qq($!\\n)'
    if 'granted' in host.run('perl', '-e', allocate):
        raise Failed('the host is not small')
    home.run('fallocate -l 1G /swap && chmod 600 /swap && mkswap /swap && swapon /swap')
    try:
        job = waiting_perl(home, host, allocate)
        job.ended()
    finally:
        home.run('swapoff /swap; rm /swap')
    if job.file('out') != 'ready\ngranted\n':
        raise job.trouble('the guest did not get its memory')
    return '1500 MiB, of a guest on a host with 1 GiB'


def cores(at: Nodes) -> str:
    """Where a program collects cores, that of home gets a guest's memory, and that of its host does not."""
    home, host = at['d12'], at['d13']
    was = {m: m.run('sysctl kernel.core_pattern fs.suid_dumpable') for m in (home, host)}
    try:
        for m in was:
            m.run('sysctl', 'kernel.core_pattern=|/usr/bin/dd of=/tmp/core', 'fs.suid_dumpable=2')
        job = waiting_perl(home, host, '$mark = q(mark) . ($n + 42); kill ABRT => $$')
        home.wait('the job ends', lambda: job.file('status') != '')
        home.wait("the core has the guest's memory", lambda: home.ask('grep -q mark42 /tmp/core').returncode == 0)
        if host.ask('test -e /tmp/core').returncode == 0:
            raise Failed('the host has dumped the core of a guest')
    finally:
        for m, settings in was.items():
            m.run('rm -f /tmp/core; sysctl -p -', stdin=settings)
    return 'home has the core of a guest that aborted'


def warnings(m: Machine) -> set[str]:
    return {c['name'] for c in json.loads(m.ask('godwit', 'doctor', '--json').stdout)['checks'] if c['state'] != 'ok'}


def hardened(at: Nodes) -> None:
    """Processes move between machines with strict settings, and doctor names those that cost time."""
    settings = {'vm.mmap_min_addr': 1 << 20, 'kernel.randomize_va_space': 0, 'fs.leases-enable': 0, 'user.max_time_namespaces': 0}
    home, host = at['d12'], at['d13']
    was = {m: m.run('sysctl', *settings) for m in (home, host)}
    usual = warnings(host)
    try:
        for m in was:
            m.run('sysctl', *(f'{name}={value}' for name, value in settings.items()))
        if (new := warnings(host) - usual) != {'kernel.leases', 'kernel.time-namespace'}:
            raise Failed(f'doctor warns of {sorted(new)}')
        job = Stages(home)
        for place, node in (host.name, host), ('home', home), (host.name, host):
            job.to(place)
            job.is_on(node)
        job.is_right()
    finally:
        for m, text in was.items():
            m.run('sysctl -p -', stdin=text)


def commands(at: Nodes) -> str:
    """Commands by `godwit exec` have the rights that they have after a login, and users get the same, also after daemon-reload."""
    here, there = at['d12'], at['d13']
    exec_there = f'godwit exec --node {there.name}'
    # As Debian 12 has it. Debian 13 leaves it to a sysctl, which a minimal system does not set.
    there.run('python3', '-c', 'import os, struct; os.setxattr("/usr/bin/ping", "security.capability", struct.pack("<5I", 0x2000001, 1 << 13, 0, 0, 0))')
    there.run('ping -c 1 127.0.0.1', user='alice')
    here.run(f'{exec_there} ping -c 1 127.0.0.1', user='alice')
    for command, right in ('sudo -n id -u', '0\n'), ('id -un', 'alice\n'), ('uname -n', f'{there.name}\n'):
        said = here.run(f'{exec_there} --dir /tmp {command}', user='alice')
        if said != right:
            raise Failed(f'"{command}" by godwit exec prints {said!r}')
    for user, number in ('alice', 3), ('bob', 1):
        here.run(f'for i in $(seq {number}); do {exec_there} --dir /tmp perl -e "1 while !-e qq(stop)" </dev/null >/dev/null 2>&1 & done', user=user)
    told = []
    for what in 'before', 'after':
        there.wait('all commands compute', lambda: there.ask('pgrep -c -x perl').stdout == '4\n')
        alice, bob = used(there, *(f'{GROUP}/godwit-commands-{images.USERS[user]}' for user in ('alice', 'bob')))
        told.append(f'{alice:.0%} and {bob:.0%} {what}')
        if not 0.7 < alice / bob < 1.4:
            raise Failed(f'three commands of one user got {alice:.0%} of the processor and one of another {bob:.0%}, {what} daemon-reload')
        there.run('systemctl', 'daemon-reload')
    there.run('touch /tmp/stop; while pgrep -x perl; do sleep 1; done; rm /tmp/stop')
    return f'three commands of one user and one of another got {", ".join(told)} daemon-reload'


def restart(at: Nodes) -> None:
    """The daemons of home and host are restarted while programs are away."""
    home, host = at['d13'], at['d12']
    job = Stages(home)
    job.to(host.name)
    job.is_on(host)
    for m in home, host:
        before = m.run('systemctl show --property=MainPID godwitd godwit-launcher')
        m.run('systemctl restart godwit-launcher godwitd')
        if m.run('systemctl show --property=MainPID godwitd godwit-launcher') == before:
            raise Failed(f'{m.name}: the daemons were not restarted')
        if 'left-over' in m.run('journalctl -u godwit-launcher'):
            raise Failed(f'{m.name}: systemd warns of helpers as of left-over processes')
        job.is_on(host)
    meet([home, host])
    job.to('home')
    job.is_on(home)
    job.is_right()


def reboot(at: Nodes) -> None:
    """A machine is restarted that has a guest, and a program of its own away: the guest goes on at home, the other one comes home and is told to end."""
    here, other = at['d13'], at['d12']
    guest = Stages(other)
    guest.to(here.name)
    guest.is_on(here)
    # systemd sends SIGHUP to sessions, too.
    own = Job(here, "perl -e '$SIG{HUP} = q(IGNORE); $SIG{TERM} = sub { open F, q(>bye); print F q(bye); close F; exit }; 1 while 1'")
    own.to(other.name)
    own.home.wait('it is away', lambda: own.where() == other.name)
    here.reboot()
    guest.is_on(other)
    meet([here, other])
    if own.file('bye') != 'bye':
        raise own.trouble('the program that was away did not end by its own handler')
    guest.to(here.name)
    guest.is_on(here)
    guest.is_right()


def send_to_sleep(m: Machine) -> None:
    """Its alarm is set at the last moment, as Godwit may delay the sleep for longer than that is to last."""
    hook = '/usr/lib/systemd/system-sleep/alarm'
    m.run(f"mkdir -p $(dirname {hook}) && printf '#!/bin/sh\\n[ $1 = post ] || rtcwake --mode no --seconds {ASLEEP_S}\\n' >{hook} && chmod +x {hook}")
    m.run('systemctl suspend')


def suspend(at: Nodes) -> str:
    """A machine really sleeps, for longer than its program waits for a network: that program and its guest are home before."""
    here, other = at['d13'], at['d12']
    guest, own = Stages(other), Stages(here, '--pin --patience 20s')
    for job, host in (guest, here), (own, other):
        job.to(host.name)
        job.is_on(host)
    send_to_sleep(here)
    guest.is_on(other)
    here.wait('it has slept', lambda: 'the machine has slept for' in here.ask('journalctl -u godwitd').stdout, 600)
    own.is_on(here)
    meet([here, other])
    for job, host in (guest, here), (own, other):
        job.home.wait(f'{host.name} takes guests again', lambda: job.home.ask('godwit', 'migrate', job.pid, host.name).returncode == 0)
        job.is_on(host)
        job.is_right()
    return here.run('journalctl -u godwitd -o cat | grep "has slept"').strip()


def stranded(at: Nodes) -> None:
    """A machine sleeps although its guest cannot leave, and waits in a call. That goes on afterwards."""
    here, other = at['d13'], at['d12']
    guest = Stages(other, '--pin --patience 30m')
    guest.to(here.name)
    guest.is_on(here)
    sleeps = 'cat /sys/power/suspend_stats/success /sys/power/suspend_stats/fail'
    before = [int(n) for n in here.run(sleeps).split()]
    here.run(f'ip route add blackhole {other.address}')
    try:
        send_to_sleep(here)
        here.wait('it has tried to sleep', lambda: here.ask(sleeps).stdout.split() not in ([], [str(n) for n in before]), 600)
    finally:
        here.run(f'ip route del blackhole {other.address}')
    if [int(n) for n in here.run(sleeps).split()] != [before[0] + 1, before[1]]:
        raise Failed(f'it has not slept:\n{here.run("dmesg | tail -n 40")}')
    meet([here, other])
    guest.is_right()


def sandbox(at: Nodes) -> str:
    """A node of a sandbox keeps to its share of the processors."""
    m = at['d13']
    m.run('godwit sandbox up 2 --cpus-per-node 0.3')
    m.run('godwit sandbox on n1 perl -e "1 while 1" </dev/null >/dev/null 2>&1 &')
    group = m.run('ls -d /sys/fs/cgroup/godwit-default*/n1').strip()
    share, = used(m, group)
    m.run('godwit sandbox down')
    if not 0.2 < share < 0.35:
        raise Failed(f'a node with 0.3 processors used {share:.2f}')
    return f'given 0.30 processors, used {share:.2f}'


FILES = 12
MAKEFILE = '''objects = $(patsubst %.c,%.o,$(sort $(wildcard part*.c)))
all: $(objects)
\tcc -o all $(objects)
%.o: %.c
\tcc -O2 -c -o $@ $<
clean:
\trm -f *.o all
'''


# Clears a private mapping of a file at each stage, and then counts the bytes that are not zero.
CLEARS = """$| = 1; open F, q(/usr/bin/perl); open Z, q(/dev/zero); $n = 64 << 12; $at = syscall(9, 0, $n, 3, 2, fileno F, 0); syscall(28, $at, $n, 12);
for $stage (1, 2) { syscall(0, fileno Z, $at, $n); print qq($stage cleared\\n); select undef, undef, undef, 0.1 until -e qq(go$stage);
print unpack(qq(P$n), pack(q(Q), $at)) =~ tr/\\0//c, qq( wrong\\n) }"""


def merged(at: Nodes) -> None:
    """KSM replaces cleared pages of a file's mapping by the kernel's page of zeros, at home and on a host. They stay zeros in a move."""
    home, host = at['d13'], at['e13']
    try:
        job = Job(home, f"perl -e '{CLEARS}'")
        for m, to in (home, host), (host, home):
            job.next()
            m.run(f'cd {KSM} && echo 1 >use_zero_pages && echo 1 >run')
            m.wait('the pages are merged', lambda: int(m.run('cat', f'{KSM}/ksm_zero_pages')) >= 64)
            job.to(to.name)
        if (out := job.end()) != '1 cleared\n0 wrong\n2 cleared\n0 wrong\n':
            raise job.trouble(f'it prints {out!r}')
    finally:
        for m in home, host:
            m.run(f'cd {KSM} && echo 2 >run && echo 0 >use_zero_pages')


def build(at: Nodes) -> str:
    """`godwit make` in a directory that one machine exports by NFS and the other mounts makes what make makes."""
    server, client = at['d13'], at['e13']
    server.run('install -d -o alice /srv/build && echo "/srv/build *(rw,no_subtree_check)" >/etc/exports && systemctl start nfs-server && exportfs -ra')
    client.run(f'mkdir -p /srv/build && mount -t nfs4 {server.address}:/srv/build /srv/build', seconds=600)
    client.run('cat >/srv/build/Makefile', stdin=MAKEFILE, user='alice')
    functions = '\n'.join(f'int f@_{i}(int x) {{ int s = x; for (int i = 0; i < x; i++) s = s * {i + 3} + (s >> {i % 7 + 1}); return s; }}' for i in range(60))
    for i in range(FILES):
        client.run(f'cat >/srv/build/part{i}.c', stdin=functions.replace('@', str(i)) + ('\nint main(void) { return 0; }\n' if i == 0 else '\n'), user='alice')
    sums = 'cd /srv/build && sha256sum *.o all'
    client.run('make -C /srv/build', user='alice', seconds=900)
    alone = client.run(sums, user='alice')
    client.run('make -C /srv/build clean', user='alice')
    p = client.ask('godwit make -C /srv/build', user='alice', seconds=900)
    made = client.run(sums, user='alice')
    client.run('umount /srv/build')
    server.run('systemctl stop nfs-server')
    recipes = collections.Counter({name: int(n) for name, n in re.findall(r'^ +(\S+) +(\d+) recipes', p.stderr, re.M)})
    if p.returncode or made != alone:
        raise Failed(f'godwit make ended with {p.returncode}, its files are {"equal" if made == alone else "different"}\n{p.stdout}{p.stderr}')
    if not recipes[server.name]:
        raise Failed(f'godwit make used one machine only\n{p.stderr}')
    return f'files equal; recipes: {", ".join(f"{n} on {name}" for name, n in sorted(recipes.items()))}'


def demo(at: Nodes) -> str:
    """The jobs of ./demo spread over both machines, and their outputs are equal."""
    home, host = at['d13'], at['e13']
    home.run('cat >/root/demo.py', stdin=(images.TOP / 'tools/demo.py').read_bytes())
    host.run('systemctl', 'set-property', '--runtime', GUESTS, 'CPUQuota=60%')
    p = home.ask('cd /root && python3 -c "import demo, sys; demo.STEP_SECONDS = 2400; sys.exit(demo.main())" --cluster --scale 0.1', seconds=5000)
    host.run('systemctl', 'set-property', '--runtime', GUESTS, 'CPUQuota=')
    share = re.search(rf'{host.name} ([0-9.]+) of ([0-9.]+)', p.stdout)
    shown = re.search(r'^Shown: .*', p.stdout, re.M)
    if p.returncode or not shown or not share or float(share[1]) > float(share[2]) + 0.05:
        raise Failed(f'the demo ended with {p.returncode}\n{p.stdout}{p.stderr}')
    return f'given {share[2]} processors, guests used {share[1]}. {shown[0]}'


Case = tuple[str, Callable[[Nodes], str | None], int]
# Name, function, seconds. Debian 12 and 13 together; then two machines with Debian 13.
FIRST: list[Case] = [('main-job', main_job, 900), ('files', files, 900), ('runtime', runtime, 1200),
                     ('sparse', sparse, 900), ('masks', masks, 900), ('pool', pool, 900), ('sequences', sequences, 900),
                     ('direct-nfs', direct_on_nfs, 2400),
                     ('direct-smb', direct_on_smb, 2400), ('limits', limits, 600), ('killed-group', killed_group, 600),
                     ('job-limits', job_limits, 1500), ('outgrown', outgrown, 1500), ('small-host', small_host, 600), ('cores', cores, 600),
                     ('bounds', bounds, 1200), ('hardened', hardened, 900), ('exec', commands, 900),
                     ('restart', restart, 900), ('reboot', reboot, 1500), ('suspend', suspend, 1500), ('stranded', stranded, 1500),
                     ('sandbox', sandbox, 600)]
SECOND: list[Case] = [('merged', merged, 900), ('make', build, 1800), ('demo', demo, 6000)]
