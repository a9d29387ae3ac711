#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What it takes to see the cluster: how long until the first answer, and what those cost who keep looking.

First a sandbox of many nodes: each time another one is asked, by each verb, and again while one stands still, which the answers must name.
Then two nodes, with guests on n2: what godwit top, ten of them, the page, metrics and the history cost, beside what the daemon takes alone.
"""
import argparse
import itertools
import os
import pty
import re
import select
import subprocess
import sys
import time
from collections.abc import Callable

import measure

sys.path.append(os.path.join(measure.HERE, '../tests/cluster/cli'))
import web
from idle import child, cpu_ns, rss_kib

VERBS = ('nodes', 'ps --cluster', 'top --once')


class Top:
    """godwit top in a terminal of 80 columns."""

    def __init__(self, sandbox: measure.Sandbox, node: str) -> None:
        self.sent, self.begin = 0, time.monotonic()
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.environ.update(sandbox.env, TERM='xterm', COLUMNS='80', LINES='24')
            os.execvp('godwit', ['godwit', '--at', node, 'top'])

    def read(self, seconds: float, until: bytes = b'') -> bool:
        """Takes what comes for so long, or until the text is there."""
        end, seen = time.monotonic() + seconds, b''
        while (left := end - time.monotonic()) > 0 and not (until and until in seen):
            if select.select([self.fd], [], [], left)[0]:
                part = os.read(self.fd, 65536)
                self.sent += len(part)
                seen = seen[-100:] + part
        return bool(until) and until in seen

    def end(self) -> float:
        """CPU seconds that it has used."""
        os.write(self.fd, b'q')
        used = os.wait4(self.pid, 0)[2]
        os.close(self.fd)
        return used.ru_utime + used.ru_stime


def ask(sandbox: measure.Sandbox, node: str, verb: str) -> float:
    begin = time.monotonic()
    sandbox.call('godwit', '--at', node, *verb.split(), stderr=subprocess.DEVNULL)
    return (time.monotonic() - begin) * 1000


def many(a: argparse.Namespace, results: measure.Results) -> None:
    with measure.Sandbox(a.nodes) as sandbox:
        for i in range(a.nodes):  # as real nodes have: with a hundredth of one, each answer would be throttled
            sandbox.call('godwit', 'sandbox', 'cpu', f'n{i + 1}', '1')
        asked = itertools.cycle(range(2, a.nodes + 1))
        for state in '', ', one stands still':
            if state:
                sandbox.call('godwit', 'sandbox', 'stall', 'n1', 'on')
            for verb in VERBS:
                results.row(f'godwit {verb}, {a.nodes} nodes{state}', [ask(sandbox, f'n{next(asked)}', verb) for _ in range(a.rounds)], 'ms', 1000)
            times = []
            for _ in range(a.rounds):
                top = Top(sandbox, f'n{next(asked)}')
                if not top.read(10, b'Quit'):
                    raise measure.Failed('godwit top shows nothing')
                times.append((time.monotonic() - top.begin) * 1000)
                top.end()
            results.row(f'first screen of godwit top, {a.nodes} nodes{state}', times, 'ms', 1000)
        measure.wait_until('n1 is named', lambda: [m['node'] for m in sandbox.json('n2', 'ps', '--cluster')['missing']] == ['n1'], 20, 0.5)


def traffic(sandbox: measure.Sandbox) -> int:
    """Bytes that n2 has sent and received."""
    lines = [re.split(r'[:\s]+', line.strip()) for line in sandbox.call(*sandbox.on('n2', 'cat', '/proc/net/dev')).splitlines()[2:]]
    return sum(int(f[1]) + int(f[9]) for f in lines if f[0] != 'lo')


def look(sandbox: measure.Sandbox, daemon: int, seconds: float, during: Callable[[float], None]) -> tuple[float, float]:
    """What the daemon uses and n2 sends while during() goes on: % of a processor, and KiB in a second."""
    cpu, sent, begin = cpu_ns(daemon), traffic(sandbox), time.monotonic()
    during(seconds)
    passed = time.monotonic() - begin
    return (cpu_ns(daemon) - cpu) / passed / 1e7, (traffic(sandbox) - sent) / passed / 1024


def tops(sandbox: measure.Sandbox, daemon: int, seconds: int, count: int, results: measure.Results) -> None:
    all_of = [Top(sandbox, 'n2') for _ in range(count)]

    def read(s: float) -> None:
        end = time.monotonic() + s
        while time.monotonic() < end:
            for top in all_of:
                top.read(0.02)
    read(3)
    before, rss = sum(t.sent for t in all_of), [rss_kib(t.pid) / 1024 for t in all_of]
    cpu, net = look(sandbox, daemon, seconds, read)
    sent = (sum(t.sent for t in all_of) - before) / seconds / 1024
    used = [t.end() / (seconds + 3) * 100 for t in all_of]
    name = f'{count} godwit top' if count > 1 else 'godwit top'
    results.row(f'{name}: CPU of each', used, '%', 1)
    results.row(f'{name}: memory of each (RSS)', rss, 'MiB')
    results.row(f'{name}: to all terminals in a second', [sent], 'KiB')
    results.row(f'{name}: CPU of the daemon', [cpu], '%')
    results.row(f'{name}: memory of the daemon (RSS)', [rss_kib(daemon) / 1024], 'MiB')
    results.row(f'{name}: between the nodes in a second', [net], 'KiB')


def page(sandbox: measure.Sandbox, daemon: int, seconds: int, results: measure.Results) -> None:
    """Asks as the page does."""
    server = subprocess.Popen(['godwit', '--at', 'n2', 'web'], env=sandbox.env, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    assert server.stdout
    browser = web.Page(server.stdout.readline())
    browser.enter()
    size: list[float] = []

    def read(s: float) -> None:
        for _ in range(int(s)):
            begin = time.monotonic()
            size.append(sum(len(browser.ask('POST', browser.folder + method, b'{}')[2]) for method in ('Cluster', 'History')) / 1024)
            time.sleep(max(0, begin + 1 - time.monotonic()))
    cpu, net = look(sandbox, daemon, seconds, read)
    results.row('the page: memory of godwit web (RSS)', [rss_kib(server.pid) / 1024], 'MiB')
    server.terminate()
    used = os.wait4(server.pid, 0)[2]
    server.returncode = 0  # wait4 has taken it
    results.row('the page: CPU of godwit web', [(used.ru_utime + used.ru_stime) / seconds * 100], '%')
    results.row('the page: to the browser in a second', [sum(size) / len(size)], 'KiB')
    results.row('the page: CPU of the daemon', [cpu], '%')
    results.row('the page: between the nodes in a second', [net], 'KiB')


def daemon_of(sandbox: measure.Sandbox, node: str) -> int:
    return child(next(n['pid'] for n in sandbox.nodes() if n['name'] == node), 'godwitd')


def answer(sandbox: measure.Sandbox, node: str, verb: str, results: measure.Results) -> None:
    daemon = daemon_of(sandbox, node)
    before = cpu_ns(daemon)
    sizes = [len(sandbox.call('godwit', '--at', node, verb)) / 1024 for _ in range(20)]
    results.row(f'godwit {verb}: CPU time of the daemon for one answer', [(cpu_ns(daemon) - before) / 20e6], 'ms')
    results.row(f'godwit {verb}: one answer', sizes[:1], 'KiB')


def cost(a: argparse.Namespace, results: measure.Results) -> None:
    with measure.Sandbox(2) as sandbox:
        running = [sandbox.start('n1', 'godwit', 'run', '--node', 'n2', 'sleep', '10000') for _ in range(a.guests)]
        try:
            measure.wait_until('all are on n2', lambda: sum(p['node'] == 'n2' for p in sandbox.json('n1', 'ps')['processes']) == a.guests, 60, 0.5)
            daemon = daemon_of(sandbox, 'n2')
            time.sleep(12)  # until the guests count as calm
            cpu, net = look(sandbox, daemon, a.seconds, time.sleep)
            results.row(f'nobody looks, {a.guests} guests: CPU of the daemon', [cpu], '%')
            results.row(f'nobody looks, {a.guests} guests: memory of the daemon (RSS)', [rss_kib(daemon) / 1024], 'MiB')
            results.row(f'nobody looks, {a.guests} guests: between the nodes in a second', [net], 'KiB')
            for count in 1, 10:
                tops(sandbox, daemon, a.seconds, count, results)
            page(sandbox, daemon, a.seconds, results)
            answer(sandbox, 'n2', 'metrics', results)
            answer(sandbox, 'n1', 'log', results)
            size = int(sandbox.call(*sandbox.on('n1', 'stat', '-c', '%s', '/run/godwit-state/history')))
            results.row('the history: an event in the file', [size / (2 * a.guests)], 'bytes')  # each has begun, and moved
        finally:
            for p in running:
                p.kill()


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], rounds=3, nodes=(30, 'how many nodes there are; 0: none, and no times'),
                          seconds=(20, 'how long each cost is looked at'), guests=(50, 'how many guests; 0: no costs'))
    results = measure.Results(a.out)
    if a.nodes:
        many(a, results)
    if a.guests:
        cost(a, results)


if __name__ == '__main__':
    measure.main(bench)
