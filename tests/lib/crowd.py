# SPDX-License-Identifier: GPL-2.0-or-later
"""Idle processes with open files, as a desktop or a server has them and a test machine does not."""
import contextlib
import subprocess
from collections.abc import Iterator


@contextlib.contextmanager
def crowd(processes: int, descriptors: int) -> Iterator[None]:
    """Each has so many descriptors. They end with the block, or with this process."""
    with contextlib.ExitStack() as ends:
        files = [ends.enter_context(open('/dev/null')).fileno() for _ in range(descriptors - 3)]
        first = ends.enter_context(subprocess.Popen(['cat'], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert first.stdin
        for _ in range(processes):
            ends.enter_context(subprocess.Popen(['cat'], stdin=first.stdout, stdout=subprocess.DEVNULL, pass_fds=files))
        ends.callback(first.stdin.close)
        yield
