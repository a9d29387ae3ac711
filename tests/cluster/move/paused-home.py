#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Home is a virtual machine that is paused, so all its clocks lose time. The shepherd stands for it: it is stopped, and then lied to.

Afterwards files are lent again, and home's clock catches up with the guest's, which never steps back.
"""
import os
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises
from asked import Asked
from file_guest import guest, in_place
from standstill import let_pass, stopped
from yard import Yard

CLOCKS = time.CLOCK_REALTIME, time.CLOCK_MONOTONIC, time.CLOCK_BOOTTIME
PAUSE_S = 11  # longer than FILE_TERM_NS
PAGES = 2000


def pause(y: Yard, g: Asked, lie: int) -> None:
    with stopped(y, y.helpers(g.p.pid)[0]):
        let_pass(y, PAUSE_S)
        os.pwrite(lie, (-PAUSE_S * 10 ** 9).to_bytes(8, 'little', signed=True), 0)


def check_files(g: Asked) -> None:
    with open(f'{g.dir}/f', 'wb') as f:
        f.writelines(b'%07d\n' % i * 512 for i in range(PAGES))
    before = g.made_at_home()
    fd = g('os.open("f", os.O_RDONLY)')
    assert g(f'read_pages({fd}, {PAGES})') == []
    made = g.made_at_home() - before
    assert made['read'] < PAGES / 10, made
    in_place(f'{g.dir}/f', 'new')
    assert g(f'os.pread({fd}, 3, 0)') == b'new'


def check_clock(y: Yard, g: Asked) -> None:
    seen = [0]

    def has_caught_up() -> bool:
        seen.append(g('time.monotonic_ns()'))
        assert seen[-1] > seen[-2], seen[-2:]
        return bool(seen[-1] / 1e9 < time.monotonic() - PAUSE_S + 0.06)
    promises.wait_until("home's clock has caught up", has_caught_up, 6 * PAUSE_S, y.pump)


def run(argv: list[str]) -> None:
    with tempfile.NamedTemporaryFile(dir='/tmp') as lie:
        os.environ.update(GODWIT_LIE=lie.name, GODWIT_LIE_CLOCK=''.join(map(str, CLOCKS)))
        y = promises.start_yard()
        y.send(f'preload shepherd {promises.yard.BUILD}/tests/lib/clock-lies.so')
        with guest(y) as g:
            check_files(g)
            pause(y, g, lie.fileno())
            check_files(g)
            check_clock(y, g)
            assert g.has_stayed()
        promises.check_nothing_left(y)


promises.main(run)
