# SPDX-License-Identifier: GPL-2.0-or-later
"""A FUSE file system in which every name is an empty file. It can leave a request unanswered until the kernel interrupts it, and
then fails it with EINTR. The formats are those of include/uapi/linux/fuse.h."""
import contextlib
import ctypes
import errno
import os
import select
import stat
import struct
import threading
from collections.abc import Iterator

LOOKUP, FORGET, GETATTR, OPEN, RELEASE, FLUSH, INIT, INTERRUPT, BATCH_FORGET = 1, 2, 3, 14, 18, 25, 26, 36, 42
ROOT, FILE = 1, 2
HEADER_BYTES = 40
MNT_DETACH = 2
LIBC = ctypes.CDLL(None, use_errno=True)


def attributes(node: int) -> bytes:
    return struct.pack('Q52xI24x', node, 0o777 | (stat.S_IFDIR if node == ROOT else stat.S_IFREG))


class Server:
    def __init__(self, fd: int):
        self.fd = fd
        self.holds = 0  # the next request with this opcode
        self.held = 0  # its number
        self.interrupted = False
        self.ends = False

    def answer(self, number: int, error: int, body: bytes = b'') -> None:
        os.write(self.fd, struct.pack('IiQ', 16 + len(body), -error, number) + body)

    def take(self, request: bytes) -> None:
        opcode, number, node = struct.unpack_from('4xIQQ', request)
        bodies = {INIT: struct.pack('II12xI', 7, 22, 4096), LOOKUP: struct.pack('Q32x', FILE) + attributes(FILE),
                  GETATTR: bytes(16) + attributes(node), OPEN: bytes(16), FLUSH: b'', RELEASE: b''}
        if opcode == self.holds:
            self.holds, self.held = 0, number
        elif opcode == INTERRUPT and struct.unpack_from('Q', request, HEADER_BYTES)[0] == self.held:
            self.interrupted = True
            self.answer(self.held, errno.EINTR)
        elif opcode not in (INTERRUPT, FORGET, BATCH_FORGET):
            self.answer(number, 0 if opcode in bodies else errno.ENOSYS, bodies.get(opcode, b''))

    def serve(self) -> None:
        with contextlib.suppress(OSError):  # it is unmounted
            while not self.ends:
                with contextlib.suppress(BlockingIOError):
                    if select.select([self.fd], [], [], 0.1)[0]:
                        self.take(os.read(self.fd, 1 << 16))


@contextlib.contextmanager
def mounted(path: str) -> Iterator[Server]:
    os.mkdir(path)
    server = Server(os.open('/dev/fuse', os.O_RDWR | os.O_NONBLOCK))
    options = f'fd={server.fd},rootmode=40000,user_id=0,group_id=0,allow_other'
    assert LIBC.mount(b'impatient', path.encode(), b'fuse', 0, options.encode()) == 0, os.strerror(ctypes.get_errno())
    thread = threading.Thread(target=server.serve)
    thread.start()
    try:
        yield server
    finally:
        server.ends = True
        thread.join()
        os.close(server.fd)
        LIBC.umount2(path.encode(), MNT_DETACH)
