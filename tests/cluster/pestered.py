#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A thread gets through its calls although each of them meets a signal on its way home.

Home makes an ordinary call at the first attempt. A change of the signal mask brings the process home in the end.
The round trip is so long that no call gets past the next signal by luck.
"""
import contextlib
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, '../lib'), os.path.join(HERE, '../../bench')]
import network  # noqa: E402
import promises  # noqa: E402

CALLS = 30  # as in the program


def run(_: list[str]) -> None:
    want = promises.unmoved(['signal-pestered'])
    with network.network(0, 10000):
        y = promises.start_yard()
        with contextlib.closing(promises.Program(['signal-pestered'], boundaries=True)) as p:
            assert promises.at_pause(y, p) and y.move(p.pid, 'h1')[0] == 0, 'it does not go to h1'
            p.go(p.pid)
            assert promises.at_pause(y, p), 'it has ended'
            assert not y.ended.get(p.pid), f'it came home: {y.ended}'
            p.go(p.pid)
            got = p.finish(y.pump, 30)
            assert got == want, f'{got} instead of {want}'
            promises.wait_until('the shepherd has told of its calls', lambda: y.ended.get(p.pid) and 'lseek' in y.made, 30, y.pump)
        print(y.made, y.ended)
        assert y.made['lseek'][0] < 1.5 * CALLS and y.made['tgkill'][0] > CALLS / 4
        promises.check_nothing_left(y)


if not os.path.exists('/dev/net/tun'):
    print('SKIP: there is no /dev/net/tun')
    sys.exit(77)
promises.main(run)
