# SPDX-License-Identifier: GPL-2.0-or-later
"""Freezes a process in a control group of its own, by version 1 or 2 of the freezer."""
import contextlib
import os

import promises

# version: its controllers in /proc/PID/cgroup, where it may be mounted, the file that takes orders, the two orders, and what shows the first
VERSIONS = {
    1: ('freezer', ['/sys/fs/cgroup/freezer'], 'freezer.state', 'FROZEN', 'THAWED', ('freezer.state', 'FROZEN')),
    2: ('', ['/sys/fs/cgroup/unified', '/sys/fs/cgroup'], 'cgroup.freeze', '1', '0', ('cgroup.events', 'frozen 1')),
}


def mount_of(version):
    """None: this machine lacks it."""
    return next((m for m in VERSIONS[version][1] if os.path.exists(f'{m}/cgroup.procs')), None)


def write(path, text):
    with open(path, 'w') as f:
        f.write(text)


def removed(group):
    with contextlib.suppress(OSError):
        os.rmdir(group)
    return not os.path.exists(group)


@contextlib.contextmanager
def frozen(pid, version=1):
    """Under version 1 it takes neither signals nor its tracer's interrupt, and then the interrupt first."""
    controllers, _, orders, freeze, thaw, (shows, word) = VERSIONS[version]
    with open(f'/proc/{pid}/cgroup') as f:
        group = mount_of(version) + next(line.split(':', 2)[2].strip() for line in f if line.split(':')[1] == controllers)
    own = f'{group}/godwit-check-{pid}'

    def is_frozen():
        write(f'{own}/{orders}', freeze)  # version 1 misses a thread that it wakes, and that then stops for its tracer
        with open(f'{own}/{shows}') as f:
            return word in f.read()
    os.mkdir(own)
    try:
        write(f'{own}/cgroup.procs', str(pid))
        promises.wait_until('it is frozen', is_frozen, 60)
        yield
    finally:
        write(f'{own}/{orders}', thaw)
        with contextlib.suppress(ProcessLookupError):  # it has ended since
            write(f'{group}/cgroup.procs', str(pid))
        promises.wait_until('its group is removed', lambda: removed(own), 60)
