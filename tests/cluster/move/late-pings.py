#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Pings that were long on their way do not let a host go on reading a lent file: home may have let a writer in by then.

They wait in the socket of an agent that is stopped. Home is silent afterwards, so only the host could answer a read.
"""
import contextlib
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from standstill import let_pass, stopped
from yard import Yard

TERM_S = 10  # FILE_TERM_NS
READY, GO, DONE = b'r', b'g', b'd'
GUEST = f'''
import ctypes, os, sys
state = ctypes.c_char()
def read_when_told():
    fd = os.open('f', os.O_RDONLY)
    os.pread(fd, 3, 0)
    state.value = {READY}
    while state.value != {GO}: pass
    content = os.pread(fd, 3, 0)
    state.value = {DONE}
    return content
''' + asked.ANSWERS


def unread(pid: int) -> int:
    """Bytes in its TCP sockets."""
    own = set()
    for link in os.scandir(f'/proc/{pid}/fd'):
        with contextlib.suppress(FileNotFoundError):  # it has closed that one meanwhile
            own.add(os.readlink(link))
    with open('/proc/self/net/tcp') as f:
        return sum(int(row[4].split(':')[1], 16) for row in map(str.split, f) if f'socket:[{row[9]}]' in own)


def host_answers(y: Yard, late_s: float) -> bool:
    with asked.Asked(y, [sys.executable, '-IS', '-c', GUEST], 'h1') as g, open(f'/proc/{promises.guest_of(y, g.p.pid)}/mem', 'r+b') as memory:
        with open(f'{g.dir}/f', 'w') as f:
            f.write('old')
        shepherd, agent = y.helpers(g.p.pid)
        state = g('ctypes.addressof(state)')
        g.begin('read_when_told()')
        promises.wait_until('it has the file', lambda: os.pread(memory.fileno(), 1, state) == READY, 60, y.pump)
        with contextlib.ExitStack() as home:
            with stopped(y, agent):
                promises.wait_until('a ping waits', lambda: unread(agent), 60, y.pump)
                home.enter_context(stopped(y, shepherd))
                let_pass(y, late_s)
            promises.wait_until('the host has the ping', lambda: not unread(agent) and '(sleeping)' in promises.state(agent), 60, y.pump)
            before = unread(shepherd)
            os.pwrite(memory.fileno(), GO, state)
            promises.wait_until('it is answered, or home is asked',
                                lambda: os.pread(memory.fileno(), 1, state) == DONE or unread(shepherd) > before, 60, y.pump)
            answered = os.pread(memory.fileno(), 1, state) == DONE
        assert g.end() == b'old' and g.has_stayed()
        return answered


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    assert host_answers(y, 0)
    assert not host_answers(y, TERM_S + 0.5)
    assert y.logged().count('uses no lent or direct file') == 1
    promises.check_nothing_left(y)


promises.main(run)
