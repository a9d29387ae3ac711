# SPDX-License-Identifier: GPL-2.0-or-later
"""usage: refusing_fs.py DIRECTORY. Mounts an empty FUSE file system there that answers ENOSYS to every creation, until it is killed."""
import errno
import signal
import struct
import sys

import impatient_fs


def take(server, request, usual=impatient_fs.Server.take):
    opcode, number = struct.unpack_from('4xIQ', request)
    if opcode == impatient_fs.LOOKUP:
        server.answer(number, errno.ENOENT)
    else:
        usual(server, request)


impatient_fs.Server.take = take
with impatient_fs.mounted(sys.argv[1]):
    print('mounted', flush=True)
    signal.pause()
