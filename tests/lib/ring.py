# SPDX-License-Identifier: GPL-2.0-or-later
"""An io_uring as libuv has one beside each epoll descriptor, for the programs that tests move."""
import ctypes
import os
import select
import struct

LIBC = ctypes.CDLL(None, use_errno=True)
LIBC.mmap.restype = ctypes.c_void_p
SETUP, ENTER, REGISTER = 425, 426, 427
POLL_ADD, EPOLL_CTL = 6, 29
SQPOLL, SQES_AT, ASYNC = 2, 0x10000000, 16


def call(nr: int, *args: object) -> int:
    result = LIBC.syscall(ctypes.c_long(nr), *args)
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


class Ring:
    def __init__(self, entries: int = 256, flags: int = 0) -> None:
        params = ctypes.create_string_buffer(struct.pack('III', 0, 0, flags), 120)
        self.epoll, self.fd = select.epoll(), call(SETUP, entries, params)
        self.entries, self.events = entries, ctypes.create_string_buffer(struct.pack('=IQ', select.EPOLLIN, 0))
        _, sq_tail, _, _, _, _, self.array = struct.unpack_from('7I', params, 40)
        cq_head, cq_tail, _, _, _, self.cqes = struct.unpack_from('6I', params, 80)
        self.sizes = max(self.array + entries * 4, self.cqes + entries * 32), entries * 64
        self.queues, self.sqes = (LIBC.mmap(None, n, 3, 0x8001, self.fd, at) for n, at in zip(self.sizes, (0, SQES_AT)))
        self.sq_tail, self.cq_head, self.cq_tail = (ctypes.c_uint.from_address(self.queues + at) for at in (sq_tail, cq_head, cq_tail))
        self.waiting = 0

    def prepare(self, opcode: int, fd: int, off: int = 0, addr: int = 0, length: int = 0, more: int = 0, flags: int = 0) -> None:
        slot = self.sq_tail.value % self.entries
        ctypes.memmove(self.sqes + slot * 64, struct.pack('BBHiQQIIQ24x', opcode, flags, 0, fd, off, addr, length, more, self.sq_tail.value), 64)
        ctypes.c_uint.from_address(self.queues + self.array + slot * 4).value = slot
        self.sq_tail.value += 1
        self.waiting += 1

    def watch(self, fd: int, flags: int = 0) -> None:
        self.prepare(EPOLL_CTL, self.epoll.fileno(), fd, ctypes.addressof(self.events), 1, flags=flags)

    def submit(self, wait: bool = True) -> int:
        n, self.waiting = self.waiting, 0
        return call(ENTER, self.fd, n, n * wait, 1, None, ctypes.c_size_t(0))

    def results(self) -> list[tuple[int, ...]]:
        """(number of the request, its result)"""
        first, self.cq_head.value = self.cq_head.value, self.cq_tail.value
        return [struct.unpack('Qi', ctypes.string_at(self.queues + self.cqes + i % (2 * self.entries) * 16, 12)) for i in range(first, self.cq_head.value)]

    def close(self) -> None:
        for at, n in zip((self.queues, self.sqes), self.sizes):
            LIBC.munmap(ctypes.c_void_p(at), n)
        os.close(self.fd)
        self.epoll.close()
