#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 3600
# check: alone
"""CPython's own regression tests, the interpreter and its children moved several times a second: each test case ends as in
a run that was not moved.

  cpython.py [--seed N] [MODULE...]      GODWIT_AT_ONCE=N (3) at once. Perl's and Tcl's own tests are in no package of Debian

Each module runs twice in an interpreter of its own, as an unprivileged user. Where the two differ, the names of the cases are
printed.

Some cases race against the clock, and lose if a process is late, moved or not. So a case that fails in code that uses a clock
is repeated by itself, from host to host and never sent home, and must pass once in TRIES runs. For all other cases the
first result stands.
"""
import glob
import os
import re
import shutil
import socket
import sys
import tempfile
import xml.etree.ElementTree

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../lib'))
import apps
import promises
import timed_cases

NOBODY = 65534
PAUSE = 0.2      # seconds between two moves of a process
TIMES = 100      # a module that was too quick for LEAST moves is run again, and moved more often
LEAST = 2        # moves of each module
MEAN = 8         # moves of all modules together, divided by their number
TRIES = 10       # moved runs of a timed case that has failed
BUDGET = 1800    # seconds for one run of a module; test_multiprocessing_fork takes several minutes
# `python -m test`, once it has been moved.
AFTER_PAUSE = promises.PAUSE + "pause(); import runpy; runpy.run_module('test', run_name='__main__', alter_sys=True)"
MODULES = '''
test_array test_asyncore test_atexit test_binascii test_builtin test_bytes test_bz2 test_cmd_line test_codecs test_concurrent_futures test_contextlib
test_coroutines test_csv test_ctypes test_datetime test_dbm_dumb test_decimal test_deque test_dict test_eintr test_epoll
test_exceptions test_faulthandler test_fcntl test_file test_file_eintr test_fileinput test_fileio test_float test_fork1 test_ftplib
test_gc test_generators test_getpass test_glob test_grp test_gzip test_hashlib test_heapq test_httpservers test_io
test_ioctl test_itertools test_json test_list test_locale test_long test_lzma test_mailbox test_marshal test_math
test_memoryview test_mmap test_multiprocessing_fork test_multiprocessing_main_handling test_openpty test_os test_pathlib test_pickle
test_pipes test_poll test_popen test_posix test_posixpath test_pty test_pwd test_pyexpat test_queue test_random test_re test_readline
test_resource test_sched test_select test_selectors test_shelve test_shutil test_signal test_site test_socket test_socketserver
test_sort test_stat test_statistics test_struct test_subprocess test_sys test_syslog test_tarfile test_telnetlib test_tempfile
test_thread test_threadedtempfile test_threading test_threading_local test_threadsignals test_time test_timeout test_tokenize
test_tracemalloc test_unicode test_unicodedata test_urllib2_localnet test_uuid test_wait3 test_wait4 test_weakref test_xml_etree
test_zipfile test_zipimport test_zlib
'''.split()


def tests_of_python():
    """(interpreter, its tests) of Debian's Python."""
    found = sorted(glob.glob('/usr/lib/python3.*/test/test_zlib.py'))  # the interpreter's own package has regrtest.py, but no test
    if not found:
        apps.skip('libpython3.11-testsuite is not installed')
    return '/usr/bin/' + found[-1].split('/')[3]


def lacking() -> list[str]:
    """Options that leave out what this kernel lacks, and the tests take for granted."""
    try:
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM, socket.IPPROTO_UDPLITE).close()
    except OSError:
        return ['--ignore', '*UDPLITE*']
    return []


def command(python, module, only=None):
    # -u none: nothing that wants a network, a sound card or gigabytes. -v: where it hangs, when it does.
    which = ['-c', AFTER_PAUSE, '--match', only] if only else ['-m', 'test', *lacking()]
    return [python, '-B', *which, '-u', 'none', '--junit-xml', 'cases.xml', '--tempdir', 't', '-v', module]


def cases(path):
    """name of a case -> (outcome, what it says, its name for --match)"""
    found = {}
    for case in xml.etree.ElementTree.parse(path).iter('testcase'):
        outcome, text = 'passed', ''
        for tag in ('skipped', 'failure', 'error'):
            for e in case.findall(tag):
                outcome, text = tag, (e.text or e.get('message') or '').strip()
        # Sub-tests carry values in their names, such as pids and names of temporary files.
        name = re.sub(r'\d{4,}|0x[0-9a-f]+|tmp\w+', 'N', re.sub(r'^test\.', '', case.get('name')))
        if outcome != 'passed' or name not in found:
            found[name] = (outcome, text, case.get('name').split()[0])
    return found


def place():
    """A directory for one run. Its name is short: the path of a socket has 107 bytes."""
    top = tempfile.mkdtemp(prefix='ga-')
    os.mkdir(f'{top}/t')
    for d in (top, f'{top}/t'):
        os.chmod(d, 0o777)
    return top, {'user': NOBODY, 'cwd': top, 'more_env': {'TMPDIR': f'{top}/t', 'HOME': top, 'PYTHONHASHSEED': '1'}}


def result(top, got):
    """(exit code, cases, what is left in the temporary directory)"""
    there = os.path.exists(f'{top}/cases.xml')
    return got[0], cases(f'{top}/cases.xml') if there else {}, sorted(re.sub(r'\d+', 'N', n) for n in os.listdir(f'{top}/t'))


def told_of(output):
    """Where a case has a script of its own, only the output says what went wrong there."""
    text = output.decode(errors='replace')
    at = text.find('Traceback')
    return text[max(0, at - 600):at + 2400] if at >= 0 else ''


def compare(module, want, got, output, passes_again):
    bad = []
    for name in sorted(want[1].keys() | got[1].keys()):
        before, after = want[1].get(name, ('absent', '')), got[1].get(name, ('absent', ''))
        if before[0] == after[0]:
            continue
        if after[0] == 'passed' and before[0] in ('failure', 'error'):
            print(f'{name}: fails where it is not moved, on a busy machine: {before[1][-200:]}', flush=True)
        elif before[0] == 'passed' and timed_cases.is_timed(after[1] if len(got[1]) > 1 else told_of(output)) and passes_again(name, after[2]):
            print(f'{name}: uses a clock, and passes when it is repeated; at first it said\n{after[1][-3000:]}', flush=True)
        else:
            bad.append(f'{name}: {after[0]} instead of {before[0]}\n{after[1][-3000:]}\n{told_of(output)}')
    if not bad and want[0] != got[0] and all(want[1].get(n, ('',))[0] == got[1].get(n, ('',))[0] for n in want[1]):
        bad.append(f'{module}: code {got[0]} instead of {want[0]}\n{apps.end_of(output)}')
    if not bad and want[2] != got[2]:
        bad.append(f'{module}: leaves {got[2]} instead of {want[2]}')
    return bad


def unmoved(python, module):
    top, options = place()
    try:
        p = promises.Program(command(python, module), **options)
        try:
            got = p.finish(None, BUDGET)
        finally:
            p.close()
        want = result(top, got)
        assert want[1] or want[0] in (0, 4), f'{module} cannot be run: {got[0]} {apps.end_of(got[1])}'
        return want
    finally:
        shutil.rmtree(top, ignore_errors=True)


def moved(y, argv, rng, pause, only_hosts=False):
    """Returns (its result, its output, the herd)."""
    top, options = place()
    p = None
    try:
        p = promises.Program(argv, boundaries=only_hosts, **options)
        herd = apps.Herd(y, rng, lambda: [p.pid], pause=pause, where=promises.HOSTS if only_hosts else None)
        if only_hosts:
            assert promises.at_pause(y, p), f'it does not begin: {apps.end_of(p.said())}'
            herd.move(p.pid, 'h1')
            herd.keep[p.pid] = 'h1'
            p.go(p.pid)
        got = p.finish(herd.pump, BUDGET)
        herd.settle()
        return result(top, got), got[1], herd
    finally:
        if p:
            p.close()
        shutil.rmtree(top, ignore_errors=True)


def one(y, python, module, rng):
    def passes_again(name: str, only: str) -> bool:
        for _ in range(TRIES):
            (code, found, _), output, herd = moved(y, command(python, module, only), rng, PAUSE, only_hosts=True)
            assert not herd.lost, herd.lost
            assert name in found, f'{name} has no result when it runs by itself: {code} {apps.end_of(output)}'
            if code == 0 and found[name][0] == 'passed':
                return True
        return False
    want = unmoved(python, module)
    outcomes = [o for o, *_ in want[1].values()]
    word = f'{len(outcomes)} cases, {outcomes.count("skipped")} skipped, {outcomes.count("failure") + outcomes.count("error")} failed;'
    moves, told = 0, ''
    for i in range(TIMES):
        got, output, herd = moved(y, command(python, module), rng, PAUSE / (i + 1))
        moves, told = moves + herd.total(), herd.told()
        bad = compare(module, want, got, output, passes_again) + [f'{module}: {x}' for x in herd.lost]
        if bad or moves >= LEAST:
            break
    if moves < LEAST and not bad:
        bad.append(f'{module}: only {moves} of {LEAST} moves were possible')
    return bad, moves, f'{word} {told}'


def shrink_sockets() -> None:
    """test_socket fills sockets against the clock, once within a second. The usual 4 MB take a guest thousands of trips."""
    promises.own_network()
    with open('/proc/sys/net/ipv4/tcp_wmem', 'w') as f:
        f.write('4096 16384 131072')


def run(argv):
    rng = promises.seed_of(argv)
    python = tests_of_python()
    names = promises.names_of(argv)

    def all_moved(modules: list[str]) -> None:
        apps.all_moved(modules, None if names else MEAN, lambda y, name: one(y, python, name, promises.luck_of(rng, name)))
    all_moved([module for module in names or MODULES if module != 'test_socket'])
    if 'test_socket' in (names or MODULES):
        shrink_sockets()
        all_moved(['test_socket'])


promises.main(run)
