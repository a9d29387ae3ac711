# SPDX-License-Identifier: GPL-2.0-or-later
"""Prints the names of the private keys that lie in a process's memory, as bytes or as text.

  find-keys.py PID FILE...
"""
import base64
import contextlib
import os
import sys

LARGEST = 1 << 30  # of a mapping that is read; a sanitizer's shadow is larger


def forms(path: str) -> list[bytes]:
    with open(path, 'rb') as f:
        text = f.read().splitlines()[1]
    return [text[-40:], base64.b64decode(text)[-32:]]


wanted, found = {os.path.basename(path): forms(path) for path in sys.argv[2:]}, set()
with open(f'/proc/{sys.argv[1]}/maps') as maps, open(f'/proc/{sys.argv[1]}/mem', 'rb', 0) as memory:
    for line in maps:
        start, end = (int(x, 16) for x in line.split()[0].split('-'))
        with contextlib.suppress(OSError, OverflowError):
            data = os.pread(memory.fileno(), end - start, start) if end - start < LARGEST and line.split()[1].startswith('rw') else b''
            found |= {name for name, each in wanted.items() if any(form in data for form in each)}
print(*sorted(found))
