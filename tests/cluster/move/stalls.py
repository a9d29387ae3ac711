#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A helper that stands still for a moment does no lasting harm.

  stalls.py [CASE...]
"""
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import promises  # noqa: E402
from standstill import let_pass, stopped  # noqa: E402
from yard import Yard  # noqa: E402

THREADS = 400  # more calls than a socket holds
GUEST = f'''
import os, sys, threading, time
threading.stack_size(1 << 18)
def poll_for(name):
    while not os.path.exists(name): threading.Event().wait(0.2)
def crowd():
    """A child whose threads all make a call two seconds after `go` is there."""
    def work():
        begun.wait()
        threading.Event().wait(at[0] - time.monotonic())
        os.getcwd()
    if pid := os.fork(): return pid
    at = []
    begun = threading.Barrier({THREADS} + 1, lambda: at.append(time.monotonic() + 2))
    threads = [threading.Thread(target=work) for _ in range({THREADS})]
    for t in threads: t.start()
    os.mkdir('begun%d' % os.getpid()), poll_for('go'), begun.wait(), os.mkdir('armed%d' % os.getpid())
    for t in threads: t.join()
    poll_for('stop'), os._exit(0)
def thread():
    (t := threading.Thread()).start() or t.join()
def late_threads():
    """A child that makes threads when it is told to."""
    if pid := os.fork(): return pid
    os.mkfifo('go')
    open('go').close()
    for _ in range(20): thread()
    open('go').close()
    os._exit(0)
def busy_then_end():
    """Many calls, a child that lives on, and the end."""
    for _ in range(1000): os.getcwd()
    if not os.fork(): threading.Event().wait(0.2), os.getcwd(), os._exit(3)
    os._exit(os.waitstatus_to_exitcode(os.wait()[1]))
''' + asked.ANSWERS


def guest(y: Yard) -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'h1')


def agent_of_child(y: Yard, parent: int, child: int) -> int:
    """The tracer of the task that has this pid in the namespace of the parent's guest."""
    namespace = os.readlink(f'/proc/{promises.guest_of(y, parent)}/ns/pid')
    return next(int(status['TracerPid']) for status in tasks_in(namespace) if int(status['NSpid'].split()[-1]) == child)


def tasks_in(namespace: str) -> list[dict[str, str]]:
    found = []
    for task in pathlib.Path('/proc').glob('[0-9]*'):
        try:
            if os.readlink(task / 'ns/pid') == namespace:
                found.append(dict(line.split(':', 1) for line in (task / 'status').read_text().splitlines()))
        except OSError:  # it has ended
            continue
    return found


def full_routes(y: Yard) -> None:
    """The parent's agent takes the calls of two children whose own agents stand, and still serves the parent."""
    def await_both(state: str) -> None:
        promises.wait_until(f'both have {state}', lambda: all(os.path.exists(f'{g.dir}/{state}{pid}') for pid in children), 120, y.pump)

    with guest(y) as g:
        children = g('crowd(), crowd()')
        await_both('begun')
        first, second = (agent_of_child(y, g.p.pid, pid) for pid in children)
        os.mkdir(f'{g.dir}/go')
        await_both('armed')
        with stopped(y, first), stopped(y, second):
            let_pass(y, 3.5)
            g('os.mkdir("stop")')
        assert g(f'[os.waitpid(pid, 0)[1] for pid in {children}]') == [0, 0] and g.has_stayed()


def late_init(y: Yard) -> None:
    """The parent goes home for its thread. What init then answers is not taken for the child's."""
    with guest(y) as g:
        child = g('late_threads()')
        promises.wait_until('the child waits', lambda: os.path.exists(f'{g.dir}/go'), 60, y.pump)
        namespace = os.readlink(f'/proc/{promises.guest_of(y, g.p.pid)}/ns/pid')
        init, = (int(status['Pid']) for status in tasks_in(namespace) if status['NSpid'].split()[-1] == '1')
        with stopped(y, init):
            g('thread()')
        promises.wait_until('the parent is home', lambda: promises.trips(y, g.p), 60, y.pump)
        with stopped(y, init):  # a stale answer would let the thread begin now, with another id
            promises.wait_until('the child goes on', lambda: asked.open_if_read(f'{g.dir}/go'), 60, y.pump).close()
            let_pass(y, 1)
        promises.wait_until('the child is done', lambda: asked.open_if_read(f'{g.dir}/go') or y.ended.get(child), 60, y.pump)
        assert not promises.lost(y, [child]), y.ended[child]


def dearest_after_stall(y: Yard, pid: int) -> int:
    with stopped(y, y.helpers(pid)[0]):
        let_pass(y, 3)
    reports = len(y.costs[pid])
    promises.wait_until('two reports', lambda: len(y.costs[pid]) >= reports + 2, 60, y.pump)
    return int(max(y.costs[pid][reports:]))


def one_slow_call(y: Yard) -> None:
    """The balancer does not hear of it, but of a second one. A busy machine may add one of its own."""
    def only_second_counts() -> bool:
        with guest(y) as g:
            g.begin('poll_for("stop")')
            promises.wait_until('a report', lambda: y.costs.get(g.p.pid), 60, y.pump)
            costs = [dearest_after_stall(y, g.p.pid) for _ in range(2)]
            print(f'a call is said to take {costs} us')
            return costs[0] < 100000 < costs[1]
    promises.wait_until('only the second counts', only_second_counts, 60)


def deaf_daemon(y: Yard) -> None:
    """A trace leaves room in the daemon's connection for the news of a child, and of an end."""
    with guest(y) as g:
        y.send(f'trace {g.p.pid} on')
        promises.wait_until('it is traced', lambda: g('os.getcwd()') and y.pump(0.1) and y.traces, 60)
        with stopped(y, y.p.pid):
            g.begin('busy_then_end()')
            let_pass(y, 3)
        assert g.p.finish(y.pump)[0] == 3
    with guest(y) as g:
        y.send(f'trace {g.p.pid} on')
        y.helpers(g.p.pid)
        with stopped(y, y.p.pid):
            g.begin('[os.getcwd() for _ in range(1000)], os._exit(0)')
            promises.wait_until('it has ended', g.p.ended, 60)
        assert promises.wait_until('its end is known', lambda: y.ended.get(g.p.pid), 60, y.pump)[0][0] == 'done'


def slow_birth(y: Yard) -> None:
    """The host's daemon stands while a child's shepherd connects, for longer than a move would wait."""
    with guest(y) as g:
        with stopped(y, y.p.pid):
            g.begin('os.waitpid(os.fork() or (threading.Event().wait(0.2), os.getcwd(), os._exit(3)), 0)[1]')
            let_pass(y, 12)
        assert os.waitstatus_to_exitcode(g.end()) == 3


CASES = {c.__name__.replace('_', '-'): c for c in (full_routes, late_init, one_slow_call, deaf_daemon, slow_birth)}


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
