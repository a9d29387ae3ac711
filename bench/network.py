# SPDX-License-Identifier: GPL-2.0-or-later
"""A network between nodes that all have the address 127.0.0.1: this process and its children get a loopback that leads through bench-cable.

bench-cable itself adds about 50 us to a round trip, and needs some CPU time.
"""
import contextlib
import ctypes
import os
import select
import subprocess
from collections.abc import Iterator

import measure

CLONE_NEWNET = 0x40000000
OPTIONS = {'mbit': (0, 'the speed of the network in Mbit/s; 0: no limit'), 'us': (0, 'what the network adds to a round trip')}
ROUTES = '''link set lo up
link set cable up txqueuelen 10000
route add default dev cable src 127.0.0.1 table 1
rule add preference 2 table local
rule delete preference 0
rule add preference 1 iif lo table 1
'''


@contextlib.contextmanager
def network(mbit: int, us: int) -> Iterator[None]:
    if not mbit and not us:
        yield
        return
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        raise measure.Failed(f'no network namespace: {os.strerror(ctypes.get_errno())}')
    cable = subprocess.Popen([measure.program('bench-cable'), str(mbit), str(us)], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    try:
        if not cable.stdout or not select.select([cable.stdout], [], [], 60)[0] or not cable.stdout.readline():
            raise measure.Failed('there is no cable')
        for name, value in ('cable/route_localnet', 1), ('cable/accept_local', 1), ('cable/rp_filter', 0), ('all/rp_filter', 0):
            with open(f'/proc/sys/net/ipv4/conf/{name}', 'w') as f:
                f.write(str(value))
        subprocess.run(['ip', '-batch', '-'], input=ROUTES, text=True, check=True)
        yield
    finally:
        cable.kill()
        cable.communicate(timeout=60)
