# SPDX-License-Identifier: GPL-2.0-or-later
"""Configures, builds, and runs every test; see ./check, which installs what is needed first.

Promise: one line for each test, everything that a test printed in <build>/check/NAME.log, a deadline for each test, the
line of totals last, exit status 0 only when nothing failed. Nothing stays behind: what a test leaves is reported as a
failure, and its processes are ended. What a sanitizer reports, in whatever process below a test, fails that test. With
CI=true a test that fails is repeated twice, alone; when it passes both times, the run passes and names it as unsteady. Must
not: know what a test is about.

A test is
  - what `meson introspect --tests` lists (named unit/NAME),
  - every executable file in tests/lint (lint/NAME); they use the processors that the last cluster tests leave idle,
  - every executable *.sh or *.py below tests/cluster (cluster/FOLDER/NAME), some at once: each looks only at what is its own, and judges
    no speed that others can take from it. Among its first 40 lines, `# check: timeout SECONDS` replaces the usual one; who may
    take longest begins first. `# check: alone` has it run after all others, by itself,
  - likewise in tests/apps (apps/NAME), for `./check apps` and `./check full` only.
It gets GODWIT_BUILD (absolute build directory), an own TMPDIR and no standard input; a *.sh of tests/cluster gets the
directory of the programs as its argument besides. It ends with 0, or 77 when it cannot run here: its last line then says why.
"""
import argparse
import concurrent.futures
import contextlib
import ctypes
import glob
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterable

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
UNIT_TIMEOUT = 120   # at least: a deadline is for a test that hangs, and a busy machine makes some ten times slower
LINT_TIMEOUT = 300
CLUSTER_TIMEOUT = 600
BUILD_TIMEOUT = 900
TOTAL = {'quick': 15 * 60, 'ci': 85 * 60, 'apps': 3 * 3600, 'full': 7 * 3600}
GRACE = 5            # seconds between SIGTERM and SIGKILL, and for processes that are just ending
LEFT_GRACE = 15      # for namespaces and cgroups, which the kernel takes down later
BESIDE_AT_ONCE = 3   # cluster tests; most of them wait for half of their time
MOST_AT_ONCE = 8     # while those that run leave the processors idle, others join them
IDLE_LOOK, IDLE_SHARE = 0.5, 0.15  # seconds, and the share of them that counts as idle
PROGRESS = {'apps': 120, 'full': 120}  # seconds between two words about what runs; the other kinds are soon over
HEAD_LINES, TAIL_LINES = 15, 30  # of a failed test's log: the first complaint stands early, the logs of daemons at the end
REPORT_LINES = 60
# LeakSanitizer tries ptrace in a child, whose status it cannot get where SIGCHLD is ignored. It then looks for leaks as usual.
NO_FINDING = re.compile(r'==\d+==(WARNING: ptrace appears to be blocked|Child exited with signal)')
LAST_LINES = 5       # of a failed test that does not say itself what is wrong
COMPLAINT = re.compile(r'FAIL|\S+: FAIL')  # how the tests themselves begin a line that says what is wrong
SLOWEST = 10         # tests that the end names
AGAIN = 2            # times that a failed test must pass alone to count as unsteady
AGAIN_MOST = 5       # that many failures have another reason than bad luck
SKIP = 77
FULL = {'GODWIT_FULL': '1'}
LINTS_THAT_WAIT = {'driver'}  # the others only compute, and need no processor to be free
LONG = {'lint/driver', 'lint/shell', 'lint/headers', 'unit/sim-run'}  # they begin before their like
# In their long form these take many minutes, much of it by the clock, and begin before all others.
LONGEST = {'apps/torture', 'cluster/move/mover', 'cluster/move/frozen', 'cluster/balance/ushering', 'cluster/node/events'}
PR_SET_CHILD_SUBREAPER = 36


class Test:
    def __init__(self, name, command, timeout, directory=TOP, environment=None, stage='parallel'):
        self.name, self.command, self.timeout = name, command, timeout
        self.directory, self.environment, self.stage = directory, environment or {}, stage


# ---- processes -------------------------------------------------------------------------------------------------------

class Processes:
    """Starts programs in a process group of their own, and sees to it that none outlives its test."""

    def __init__(self):
        self.lock = threading.Lock()
        self.ours = set()
        # Orphans of tests become our children, so that we see them, whatever their name is.
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        forget_the_caller()

    def run(self, command, log, timeout, directory, environment):
        """Returns (exit status, complaint or None); -N: ended by signal N."""
        with self.lock:  # reap() must not see the child before it is known
            try:
                p = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT, cwd=directory,
                                     env=environment, start_new_session=True)
            except OSError as e:
                return 127, f'cannot be started: {e.strerror}'
            self.ours.add(p.pid)
        complaint = None
        try:
            p.wait(timeout)
        except subprocess.TimeoutExpired:
            complaint = f'no end after {timeout:.0f} s'
            self.end(p.pid)
            p.wait()
        if not complaint and self.alive(p.pid, GRACE):
            complaint = 'left processes behind: ' + ', '.join(self.alive(p.pid, 0))
        self.end(p.pid)
        with self.lock:
            self.ours.discard(p.pid)
        return p.returncode, complaint

    def alive(self, group, seconds):
        """Names of the members of a process group that still run after so many seconds."""
        deadline = time.monotonic() + seconds
        while True:
            self.reap()
            names = [f'{f["comm"]}[{pid}]' for pid, f in processes() if f['group'] == group and f['state'] not in 'ZX']
            if not names or time.monotonic() >= deadline:
                return names
            time.sleep(0.05)

    def end(self, group):
        for number in (signal.SIGTERM, signal.SIGKILL):
            try:
                os.killpg(group, number)
            except ProcessLookupError:
                return
            if not self.alive(group, GRACE):
                return

    def end_all(self):
        """Somebody has interrupted us: nothing below us goes on, nor what was just being started."""
        with self.lock:
            groups = list(self.ours)
        for group in groups:
            self.end(group)
        deadline = time.monotonic() + GRACE
        while (strays := self.reap()) and time.monotonic() < deadline:
            for pid in strays:
                os.kill(pid, signal.SIGKILL)
            time.sleep(0.05)

    def collect(self, done):
        """Collects orphans as soon as they end, until `done` is set: a test that looks at processes sees no zombie of ours."""
        while not done.is_set():
            try:
                # WNOWAIT: the ends of tests are for those who wait for them.
                ended = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
            except ChildProcessError:
                ended = None
            if ended:
                with self.lock:
                    if ended.si_pid not in self.ours:
                        with contextlib.suppress(ChildProcessError):
                            os.waitpid(ended.si_pid, os.WNOHANG)
                            continue
            done.wait(0.02)

    def reap(self):
        """Collects orphans that have ended; returns those that run, by pid."""
        running = {}
        with self.lock:
            for pid, f in processes():
                if f['parent'] != os.getpid() or pid in self.ours:
                    continue
                try:
                    if os.waitpid(pid, os.WNOHANG)[0] == 0:
                        running[pid] = f['comm']
                except ChildProcessError:
                    pass
        return running


def forget_the_caller() -> None:
    """Tests inherit no ignored or blocked signal and no umask from nohup, perf or a shell that runs us in the background."""
    for number in signal.valid_signals() - {signal.SIGPIPE, signal.SIGXFSZ}:  # subprocess resets these two
        if signal.getsignal(number) == signal.SIG_IGN:
            signal.signal(number, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    os.umask(0o022)
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, signal.default_int_handler)  # what was begun is ended and removed


def processes():
    for entry in os.listdir('/proc'):
        if not entry.isdigit():
            continue
        try:
            with open(f'/proc/{entry}/stat', errors='replace') as f:
                text = f.read()
        except OSError:
            continue
        head, _, rest = text.rpartition(')')
        fields = rest.split()
        yield int(entry), {'comm': head.partition('(')[2], 'state': fields[0], 'parent': int(fields[1]),
                           'group': int(fields[2]), 'start': fields[19]}


# ---- what is on the machine ------------------------------------------------------------------------------------------

def listing(path):
    try:
        return os.listdir(path)
    except OSError:
        return []


def cpu_ticks() -> tuple[int, int]:
    """(idle, all) of this machine's processors: proc_stat(5)."""
    with open('/proc/stat') as f:
        ticks = [int(word) for word in f.readline().split()[1:9]]
    return ticks[3] + ticks[4], sum(ticks)


def wait_for_turn(running: set[concurrent.futures.Future[bool]], least: int) -> None:
    """Until another test may begin beside these; takes out those that have ended."""
    while len(running) >= least:
        before = cpu_ticks()
        ended, _ = concurrent.futures.wait(running, IDLE_LOOK, concurrent.futures.FIRST_COMPLETED)
        idle, ticks = (now - then for now, then in zip(cpu_ticks(), before))
        for test in ended:
            running.remove(test)
            test.result()
        if not ended and len(running) < MOST_AT_ONCE and idle > IDLE_SHARE * ticks:
            return


def snapshot():
    """Everything on this machine that carries our name, but processes: those of tests are found as our descendants."""
    found = set()
    found |= {f'network namespace {n}' for n in listing('/run/netns') if 'godwit' in n}
    found |= {f'network interface {n}' for n in listing('/sys/class/net') if 'godwit' in n}
    with open('/proc/self/mountinfo') as f:
        for fields in (line.split() for line in f):
            if 'godwit' in fields[4] or 'godwit' in ' '.join(fields[5:]):
                found.add(f'mount {fields[4]}')
    for folder, names, _ in os.walk('/sys/fs/cgroup'):
        found |= {f'cgroup {folder}/{n}' for n in names if 'godwit' in n}
    for folder in ('/tmp', '/var/tmp', '/dev/shm', '/run'):
        found |= {f'file {folder}/{n}' for n in listing(folder) if 'godwit' in n}
    found |= {f'file /run/godwit-sandbox/{n}' for n in listing('/run/godwit-sandbox')}
    return found


def has_content(path: str) -> bool:
    with contextlib.suppress(OSError), open(path, 'rb') as f:
        return bool(f.read(1))
    return False


def launcher_of_a_run_lives() -> bool:
    for pid in filter(str.isdigit, os.listdir('/proc')):
        with contextlib.suppress(OSError), open(f'/proc/{pid}/cmdline', 'rb') as f:
            if re.match(rb'[^\0]*godwit-launcher\0.*/godwit-check\.', f.read(), re.DOTALL):
                return True
    return False


def is_of_another_run(thing: str) -> bool:
    """Tests name things by their pid. Ours have all ended when we look, so what is still in use is somebody else's."""
    if thing.startswith('file /tmp/godwit-check.') or (thing == 'file /run/godwit-sandbox' and listing('/run/godwit-sandbox')):
        return True
    if thing.startswith('cgroup ') and has_content(f'{thing.removeprefix("cgroup ")}/cgroup.procs'):
        return True
    if re.search(r'/godwit-(guests|commands)-', thing) and launcher_of_a_run_lives():  # it keeps its groups while they are empty
        return True
    # The numbers of a launcher's groups are no pids, and a kernel thread is no test.
    pid = re.search(r'godwit-(?!guests|commands)[a-z/-]*(\d+)\b', thing)
    return pid is not None and int(pid[1]) not in (1, os.getpid()) and has_content(f'/proc/{pid[1]}/cmdline')


class Leftovers:
    """What was not there before; each is told once, after the test at which it was first seen."""

    def __init__(self):
        self.before = snapshot()
        self.told = []
        self.of_failed = []  # of tests that have failed anyway

    def look(self, seconds, after, failed):
        deadline = time.monotonic() + seconds
        new = self.new()
        while new and time.monotonic() < deadline:
            time.sleep(0.2)
            new = self.new()
        self.tell([f'{thing} (first seen after {after})' for thing in sorted(new)], failed)
        self.before |= new

    def tell(self, things, failed):
        if failed:
            self.of_failed += things
        else:
            self.told += things

    def new(self):
        return {thing for thing in snapshot() - self.before if not is_of_another_run(thing)}


# ---- finding tests ---------------------------------------------------------------------------------------------------

def meson_tests(build, prefix, full=False):
    listed = json.loads(subprocess.run(['meson', 'introspect', '--tests', build], check=True, stdout=subprocess.PIPE,
                                       stdin=subprocess.DEVNULL).stdout)
    for t in listed:
        scale = 1 if prefix == 'unit' and not full else 10  # sanitizers and valgrind are slow
        yield Test(f'{prefix}/{t["name"]}', t['cmd'], max(t['timeout'] or 600, UNIT_TIMEOUT) * scale, t['workdir'] or build,
                   dict(t['env'], GODWIT_BUILD=build, **FULL if full else {}))


def lint_tests():
    folder = os.path.join(TOP, 'tests/lint')
    for name in sorted(listing(folder)):
        path = os.path.join(folder, name)
        if os.path.isfile(path) and os.access(path, os.X_OK):
            yield Test(f'lint/{name}', [path], LINT_TIMEOUT, stage='parallel' if name in LINTS_THAT_WAIT else 'last')


def cluster_tests(build, prefix='cluster', full=False, folder='cluster', slow=1):
    """slow: times the usual time limits."""
    folder = os.path.join(TOP, 'tests', folder)
    for name in sorted(glob.glob('*/*' if folder.endswith('cluster') else '*', root_dir=folder)):
        path = os.path.join(folder, name)
        if not name.endswith(('.sh', '.py')) or not os.access(path, os.X_OK):
            continue
        with open(path) as f:
            head = ''.join(f.readlines()[:40])
        said = re.search(r'^# check: timeout (\d+)$', head, re.M)
        timeout = int(said.group(1)) if said else CLUSTER_TIMEOUT
        stage = 'cluster' if re.search(r'^# check: alone$', head, re.M) else 'beside'
        command = [path, os.path.join(build, 'src')] if name.endswith('.sh') else [path]
        yield Test(f'{prefix}/{os.path.splitext(name)[0]}', command, timeout * slow,
                   environment=dict(FULL if full else {}, GODWIT_BUILD=build), stage=stage)


def apps_tests(build):
    """Unmodified programs, for long; the time limits in these tests are for a machine that does nothing else."""
    return list(cluster_tests(build, 'apps', full=True, folder='apps', slow=BESIDE_AT_ONCE))


def tidy_tests(build):
    with open(os.path.join(build, 'compile_commands.json')) as f:  # not what is for other systems
        built = {os.path.realpath(os.path.join(c['directory'], c['file'])) for c in json.load(f)}
    for folder in sorted(listing(os.path.join(TOP, 'src'))):
        files = [f for f in built if f.startswith(os.path.join(os.path.realpath(TOP), 'src', folder, '')) and f.endswith('.c')]
        if files:
            yield Test(f'tidy/{folder}', ['clang-tidy-22', '--quiet', '-p', build] + sorted(files), 1800, stage='last')


NOT_UNDER_VALGRIND = {
    'base-file': '/proc/self tells of valgrind, which this test compares with itself',
    'fuzz-control': 'valgrind does not know the clone() it makes',
    'image-detour': 'it goes through its own code in single steps',
    'image-inspect': '/proc/self/exe is valgrind',
    'image-maps': '/proc/self tells of valgrind',
    'image-vdso': 'valgrind hides the vdso',
    'image-tracee': 'valgrind does not let it trace',
    'launch': 'a child shows the descriptors of valgrind as its own',
    'node-fault': '/proc/self/exe is valgrind',
    'node-lives': 'valgrind 3.19 does not know pidfd_open()',
    'syscalls-calls': 'gives system calls addresses that are wrong on purpose',
    'syscalls-filter': 'valgrind does not know the clone() it makes',
}


def valgrind_tests(build):
    for t in meson_tests(build, 'valgrind'):
        if t.name.partition('/')[2] not in NOT_UNDER_VALGRIND and 'python3' not in t.command[0]:
            t.command = ['valgrind', '--quiet', '--error-exitcode=99', '--leak-check=full', '--errors-for-leak-kinds=definite',
                         '--trace-children=no'] + t.command
            yield t


def complaints(path, most=5):
    """The lines of a log in which a test says what is wrong."""
    with open(path, errors='replace') as f:
        return [printable(line) for line in f if COMPLAINT.match(line)][:most]


def printable(line):
    return re.sub(r'[^\t -~\u00a0-\uffff]', '?', line.rstrip('\n'))


# ---- running ---------------------------------------------------------------------------------------------------------

class Run:
    def __init__(self, kind, build):
        self.kind, self.build = kind, build
        self.logs = os.path.join(build, 'check')
        self.deadline = time.monotonic() + TOTAL[kind]
        self.passed, self.skipped = 0, 0
        self.failures = []   # [(Test, what is wrong)]: said once more at the end, as long output is often cut in its middle
        self.unsteady = []   # names of those that have failed, and then passed
        self.seconds = {}    # name of a test -> how long it took
        self.stages = []     # [(what, seconds)]
        self.print_lock = threading.Lock()
        self.processes = Processes()
        self.tmp = tempfile.mkdtemp(prefix='godwit-check.', dir='/tmp')
        os.chmod(self.tmp, 0o755)
        self.leftovers = Leftovers()
        self.number = 0
        self.built = []
        self.under_way = {}  # name of a test that runs -> (when it began, its log)

    @property
    def failed(self):
        return len(self.failures)

    @contextlib.contextmanager
    def stage(self, name):
        began = time.monotonic()
        try:
            yield
        finally:
            self.stages.append((name, time.monotonic() - began))

    def environment(self, test):
        e = {k: v for k, v in os.environ.items() if not k.startswith('GODWIT_') or k == 'GODWIT_SEED'}
        e.update(GODWIT_BUILD=self.build, GODWIT_CONFIG='/dev/null', LC_ALL='C.UTF-8', PYTHONDONTWRITEBYTECODE='1', NO_COLOR='1')
        # The python3 that runs this, and not the script of a version manager that looks for it: that takes ten times as long.
        e['PATH'] = f'{os.path.dirname(sys.executable)}:{e.get("PATH", "/usr/bin:/bin")}:/usr/sbin:/sbin'
        with self.print_lock:
            self.number += 1
            e['TMPDIR'] = os.path.join(self.tmp, str(self.number))
        # Helpers write their reports as the users they have become, and with their standard error who knows where.
        reports = e['TMPDIR'] + '.reports'
        for path in (e['TMPDIR'], reports):
            os.mkdir(path)
            os.chmod(path, 0o1777)
        e['ASAN_OPTIONS'] = f'abort_on_error=1:detect_leaks=1:verify_asan_link_order=0:log_path={reports}/report'
        e['UBSAN_OPTIONS'] = f'halt_on_error=1:print_stacktrace=1:log_path={reports}/report'
        e.update(test.environment)
        return e, reports

    def run(self, test):
        """True when it passed or was skipped."""
        began = time.monotonic()
        path = os.path.join(self.logs, test.name + '.log')
        os.makedirs(os.path.dirname(path), exist_ok=True)
        left = self.deadline - began
        if left <= 0:
            return self.tell('FAIL', test, 0, f'not run: the {TOTAL[self.kind] // 60} minutes for all tests are over')
        environment, reports = self.environment(test)
        with open(path, 'wb') as log:
            self.under_way[test.name] = began, path
            status, complaint = self.processes.run(test.command, log, min(test.timeout, left), test.directory, environment)
        del self.under_way[test.name]
        seconds = time.monotonic() - began
        stray = listing(environment['TMPDIR'])
        lines = self.excerpt(path)
        reported = self.reported(reports, path)
        if reported:
            lines += reported
            complaint = complaint or 'a sanitizer reports something'
        if status == SKIP and not complaint:
            return self.tell('skip', test, seconds, lines[-1] if lines else 'no reason given')
        if status < 0 and not complaint:
            complaint = f'ended by {signal.Signals(-status).name}'
        if status == 0 and not complaint and stray:
            complaint = 'left files behind in TMPDIR: ' + ', '.join(sorted(stray)[:5])
        if status == 0 and not complaint:
            return self.tell('ok', test, seconds)
        return self.tell('FAIL', test, seconds, complaint or f'exit status {status}', lines, path)

    def excerpt(self, path, head=HEAD_LINES, tail=TAIL_LINES):
        with open(path, errors='replace') as f:
            lines = [printable(line) for line in f]
        between = len(lines) - head - tail
        return lines if between <= 0 else lines[:head] + [f'... {between} lines ...'] + lines[len(lines) - tail:]

    def reported(self, folder, log):
        """The beginning of what sanitizers wrote while a test ran; all of it is added to the test's log."""
        lines = []
        for name in sorted(listing(folder)):
            lines += [line for line in self.excerpt(os.path.join(folder, name), REPORT_LINES, 0) if not NO_FINDING.match(line)]
            with open(os.path.join(folder, name), 'rb') as report, open(log, 'ab') as f:
                shutil.copyfileobj(report, f)
        return lines[:REPORT_LINES]

    def tell(self, verdict, test, seconds, reason='', lines=(), path=''):
        with self.print_lock:
            if test.command:
                self.seconds[test.name] = seconds
            if verdict == 'ok':
                self.passed += 1
            elif verdict == 'skip':
                self.skipped += 1
            else:
                said = complaints(path) if path else lines
                self.failures.append((test, [text[:300] for text in said or [reason, *lines[-LAST_LINES:]]]))
            print(f'{verdict:4} {test.name} {seconds:.1f} s' + (f' [{reason}]' if reason else ''))
            for line in lines:
                print('     | ' + line)
            if path:
                print(f'     all of it: {path}')
                print(f'     again:     ./check {f"{self.kind} " if self.kind in ("apps", "full") else ""}{test.name.partition(",")[0]}')
            sys.stdout.flush()
        return verdict != 'FAIL'

    def compile(self, build, compiler, *options):
        """Configures and builds; a test itself, because warnings are errors."""
        known = os.path.exists(os.path.join(build, 'build.ninja'))
        setup = ['meson', 'setup', '--reconfigure'] if known else ['meson', 'setup']
        script = '"$@" > "$GODWIT_BUILD.log" 2>&1 || { cat "$GODWIT_BUILD.log"; exit 1; }; rm -f "$GODWIT_BUILD.log"; exec ninja -C "$GODWIT_BUILD"'
        command = ['sh', '-c', script, 'sh'] + setup + [build, TOP, '-Ddeveloper=true', '-Dtests=true', *options]
        compiler = shutil.which(compiler) or compiler  # the user's, and not an older one that comes first in the tests' PATH
        if shutil.which('ccache'):  # meson uses it by itself only where no compiler is named
            compiler = f'ccache {compiler}'
        self.built.append(f'build/{os.path.basename(build)}')
        with self.stage(self.built[-1]):
            return self.run(Test(self.built[-1], command, BUILD_TIMEOUT, stage='build', environment={'CC': compiler, 'GODWIT_BUILD': build}))

    def tell_progress(self, tests, done):
        """What runs, for how long, and what it said last: a test that takes an hour is not taken for one that hangs."""
        before = self.passed + self.failed + self.skipped
        while not done.wait(PROGRESS[self.kind]):
            for name, (began, path) in list(self.under_way.items()):
                last = self.excerpt(path, 0, 1)[-1:]
                with self.print_lock:
                    over = self.passed + self.failed + self.skipped - before
                    print(f'...  {name} {time.monotonic() - began:.0f} s, {over} of {tests} tests are over: {"".join(last)[:100]}', flush=True)

    def all(self, tests):
        done = threading.Event()
        threads = [threading.Thread(target=self.processes.collect, args=[done])]
        if self.kind in PROGRESS:
            threads.append(threading.Thread(target=self.tell_progress, args=[len(tests), done]))
        for t in threads:
            t.start()
        try:
            with self.stage('unit'):
                self.at_once(max(2, os.cpu_count() or 2), [t for t in tests if t.stage == 'parallel'])
            beside = sorted((t for t in tests if t.stage == 'beside'), key=lambda t: (self.kind == 'ci' or t.name not in LONGEST, -t.timeout))
            with self.stage('cluster and lint' if beside else 'lint'):
                self.at_once(BESIDE_AT_ONCE, beside + [t for t in tests if t.stage == 'last'])
                if beside:
                    # What is still needed is known when all have ended.
                    self.look('one of ' + ', '.join(t.name for t in beside), any(t in beside for t, _ in self.failures))
            with self.stage('cluster alone'):
                for t in tests:
                    if t.stage == 'cluster':
                        self.alone(t)
                if os.environ.get('CI') == 'true':
                    self.again()
        except BaseException:
            self.processes.end_all()
            raise
        finally:
            done.set()
            for t in threads:
                t.join()

    def alone(self, test):
        passed = self.run(test)
        self.look(test.name, not passed)
        return passed

    def again(self):
        """A test that fails now and then does not cost a day: those who read of it mend it."""
        failures = [f for f in self.failures if f[0].stage != 'build']
        if len(failures) > AGAIN_MOST:
            return
        for failure in failures:
            first, passed = failure[0], self.passed
            name = f'{first.name}, again'
            test = Test(name, first.command, first.timeout, first.directory, first.environment, first.stage)
            if all(self.alone(test) for _ in range(AGAIN)) and self.passed == passed + AGAIN:
                self.failures.remove(failure)
                self.unsteady.append(first.name)
                passed += 1
            # It is one test, however often it was run, and one failure.
            self.passed, self.failures = passed, [f for f in self.failures if f[0] is not test]

    def at_once(self, least, tests):
        running = set()
        with concurrent.futures.ThreadPoolExecutor(max_workers=max(least, MOST_AT_ONCE)) as pool:
            try:
                for test in tests:
                    wait_for_turn(running, least)
                    running.add(pool.submit(self.run, test))
                for future in running:
                    future.result()
            except BaseException:
                pool.shutdown(wait=False, cancel_futures=True)
                self.processes.end_all()
                raise

    def look(self, after, failed=False):
        """Notes what a test has left behind; its processes are ended, so that they do not disturb the next one."""
        strays, deadline = self.processes.reap(), time.monotonic() + GRACE
        while strays and time.monotonic() < deadline:
            time.sleep(0.05)
            strays = self.processes.reap()
        for _ in range(10):  # what has lost its parent only now comes to us in the next round
            self.leftovers.tell([f'process {comm}[{pid}], now ended (first seen after {after})' for pid, comm in strays.items()], failed)
            for pid in strays:
                os.kill(pid, signal.SIGKILL)
            deadline = time.monotonic() + GRACE
            while self.processes.reap().keys() & strays.keys() and time.monotonic() < deadline:
                time.sleep(0.05)
            strays = self.processes.reap()
        self.leftovers.look(LEFT_GRACE, after, failed)

    def finish(self):
        """Nothing may be left of what the tests started and made."""
        began = time.monotonic()
        test = Test('nothing-left-behind', [], 0)
        self.look('the tests')
        shutil.rmtree(self.tmp, ignore_errors=True)
        told = self.leftovers.told
        if os.path.exists(self.tmp):
            told.append(f'file {self.tmp}, which cannot be removed')
        for thing in self.leftovers.of_failed:
            print(f'     left behind by a failed test: {thing}')
        self.tell('FAIL' if told else 'ok', test, time.monotonic() - began, f'{len(told)} things' if told else '', told)

    def summary(self):
        """Returns our exit code."""
        slowest = sorted(self.seconds.items(), key=lambda t: -t[1])[:SLOWEST]
        print('Stages: ' + ', '.join(f'{name} {seconds:.0f} s' for name, seconds in self.stages if seconds >= 0.5))
        print('Slowest: ' + ', '.join(f'{name} {seconds:.0f} s' for name, seconds in slowest))
        if self.failures:
            print('Failed:')
        for test, said in self.failures:
            print('\n'.join(f'  {test.name}: {text}' for text in said))
        for name in self.unsteady:
            print(f'unsteady: {name}')
        print(f'{self.passed} passed, {self.failed} failed, {self.skipped} skipped')
        return 1 if self.failed else 0


def chosen(tests, words):
    """A word that is a test's whole name means that test only."""
    names = {t.name for t in tests}
    return [t for t in tests if not words or any(w == t.name or (w not in names and w in t.name) for w in words)]


def repeated(tests: list[Test], times: int) -> list[Test]:
    """Each run has a name, and so a log, of its own."""
    return [Test(f'{t.name}, run {i + 1}', t.command, t.timeout, t.directory, t.environment, 'cluster')
            for i in range(times) for t in tests]


def compile_for_arm64(run: Run) -> None:
    """So that the port cannot rot. The libraries are fetched once."""
    cross, build = run.build + '-cross', run.build + '-arm64'
    if run.run(Test('build/arm64-libraries', [os.path.join(TOP, 'tools/arm64-cross'), cross], BUILD_TIMEOUT, stage='build')):
        run.compile(build, 'gcc', '--cross-file', os.path.join(cross, 'cross.ini'), '-Dbuildtype=plain', '-Doptimization=1')


def portable_tests(build: str) -> list[Test]:
    return [t for t in cluster_tests(build, 'portable') if t.name in ('portable/move/programs', 'portable/move/boundaries')]


def sanitized_tests(build: str) -> list[Test]:
    return [*meson_tests(build, 'asan'), *cluster_tests(build, 'asan-cluster', slow=10)]


# The further builds of `full`: how the directory's name ends, compiler, options, the tests of such a build.
VARIANTS: list[tuple[str, str, list[str], Callable[[str], Iterable[Test]]]] = [
    ('-portable', 'gcc', ['-Dmachine_code=false'], portable_tests),
    ('-clang', 'clang-22', [], tidy_tests),
    ('-asan', 'gcc', ['-Db_sanitize=address,undefined'], sanitized_tests),
]


def variant_tests(run: Run, words: list[str], others: list[Test]) -> list[Test]:
    """Compiles only what the words need. The usual build tells what the tests of a variant will be called."""
    tests: list[Test] = []
    for ending, compiler, options, tests_of in VARIANTS:
        build = run.build + ending
        promised = {Test(f'build/{os.path.basename(build)}', [], 0), *tests_of(run.build)}
        if promised.intersection(chosen([*others, *promised], words)) and run.compile(build, compiler, *options):
            tests += tests_of(build)
    return tests


def gather(run, kind, words):
    if kind == 'apps':
        return apps_tests(run.build)
    # What takes longest first, so that no processor has nothing to do at the end.
    tests = sorted([*lint_tests(), *meson_tests(run.build, 'unit', kind == 'full')], key=lambda t: t.name not in LONG)
    if kind != 'quick':
        tests += cluster_tests(run.build, full=kind == 'full', slow=10 if kind == 'full' else 1)
        if not words or any(w in 'build/build-arm64' for w in words):
            compile_for_arm64(run)
    if kind == 'full':
        tests += apps_tests(run.build)
        tests += variant_tests(run, words, tests)
        tests += valgrind_tests(run.build)
        tests.append(Test('windows/client', [os.path.join(TOP, 'tools/build-windows-client'), '--check'], BUILD_TIMEOUT))
    return tests


def parse():
    p = argparse.ArgumentParser(prog='./check', description='Builds Godwit and runs its tests.', epilog='quick: without the cluster '
                                'tests; apps: unmodified programs for long, and nothing else; full: also these, clang, clang-tidy, sanitizers, '
                                'valgrind, and longer cluster tests.')
    p.add_argument('words', nargs='*', metavar='quick|apps|full|NAME', help='NAME: only tests whose name contains it')
    p.add_argument('--build', default=os.path.join(TOP, 'build'), metavar='DIRECTORY', help='default: build')
    p.add_argument('--times', type=int, default=1, metavar='N', help='run each test N times, alone')
    p.add_argument('--list', action='store_true', help='build, and print the names of the tests')
    a = p.parse_intermixed_args()
    kinds = [w for w in a.words if w in TOTAL]
    return os.path.abspath(a.build), kinds[-1] if kinds else 'ci', [w for w in a.words if w not in TOTAL], a.list, a.times


def main():
    build, kind, words, only_list, times = parse()
    run = Run(kind, build)
    run.deadline += (times - 1) * TOTAL[kind]
    try:
        if run.compile(build, 'gcc'):
            tests = gather(run, kind, words)
            wanted = chosen(tests, words)
            unknown = [w for w in words if not chosen(tests, [w]) and not any(w in b for b in run.built)]
            if only_list:
                print('\n'.join(t.name for t in wanted))
            elif unknown:
                run.tell('FAIL', Test('selection', [], 0), 0, f'no test is called {" or ".join(unknown)}; see ./check --list')
            else:
                run.all(wanted if times == 1 else repeated(wanted, times))
    except (OSError, subprocess.SubprocessError, ValueError, KeyError) as e:
        run.tell('FAIL', Test('check', [], 0), 0, f'{type(e).__name__}: {e}')
    except KeyboardInterrupt:
        run.tell('FAIL', Test('check', [], 0), 0, 'interrupted')
    finally:
        run.finish()
    return run.summary()


if __name__ == '__main__':
    sys.exit(main())
