#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A process that has mapped a cache of nscd moves, and its lookups are never old: on a host, and at home again.

The client is the real C library. The daemon is a stand-in with one user, in the test's own mount namespace.

  nscd.py [CASE...]
"""
import contextlib
import mmap
import os
import socket
import struct
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import promises  # noqa: E402
from yard import Yard  # noqa: E402

NOBODY = 65534
GETPWBYNAME, GETFDPW = 0, 11
NAME = b'godwit-cached\0'
SIZE, HEAD, DATA = 16384, 120, 136  # the table between head and data has one bucket
END = 0xffffffff
GUEST = '''
import os, pwd, sys
def uid(): return pwd.getpwnam('godwit-cached').pw_uid
def child():
    pid = os.fork()
    if not pid: os._exit(uid())
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
''' + asked.ANSWERS


class Daemon(contextlib.ExitStack):
    """The formats are those of glibc's nscd/nscd-client.h."""

    def __init__(self, place: str, version: int = 2) -> None:
        super().__init__()
        self.asked, self.version = 0, version
        fd = os.open(place, os.O_RDWR | os.O_CREAT | os.O_EXCL, 0o600)
        self.callback(os.close, fd)
        os.ftruncate(fd, SIZE)
        self.cache, self.for_readers = self.enter_context(mmap.mmap(fd, SIZE)), self.enter_context(open(place, 'rb'))
        self.callback(os.unlink, place)
        self.set_uid(1)
        self.listener = self.enter_context(socket.create_server('/run/nscd/socket', family=socket.AF_UNIX))
        self.callback(os.unlink, '/run/nscd/socket')
        os.chmod('/run/nscd/socket', 0o666)
        server = threading.Thread(target=self.serve)
        server.start()
        self.callback(server.join)
        self.callback(self.listener.shutdown, socket.SHUT_RDWR)

    def set_uid(self, uid: int) -> None:
        texts = NAME, b'x\0', b'\0', b'/\0', b'/bin/sh\0'
        self.answer = struct.pack('9i', 2, 1, len(NAME), 2, uid, uid, *map(len, texts[2:])) + b''.join(texts)
        record = struct.pack('iiqBBBBI', 24 + len(self.answer), 24 + len(self.answer), 0, 0, 0, 1, 0, 0) + self.answer
        entry = struct.pack('BBxxiIiIIQ', GETPWBYNAME, 1, len(NAME), 32 + 24 + 36, -1, END, 32, 0)
        head = struct.pack('4iq4I2i', self.version, HEAD, 0, 1, 0, 0, 0, 0, 0, 1, SIZE - DATA)
        content = head.ljust(DATA, b'\0') + entry + record
        self.cache[:len(content)] = content

    def serve(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                with self.listener.accept()[0] as peer:
                    _, kind, n = struct.unpack('3i', peer.recv(12, socket.MSG_WAITALL))
                    key = peer.recv(n, socket.MSG_WAITALL)
                    if kind == GETFDPW and self.is_guest(peer):
                        socket.send_fds(peer, [key + struct.pack('Q', SIZE)], [self.for_readers.fileno()])
                    elif (kind, key) == (GETPWBYNAME, NAME):
                        self.asked += 1
                        peer.sendall(self.answer)

    @staticmethod
    def is_guest(peer: socket.socket) -> bool:
        """Not setpriv, nor a helper."""
        return struct.unpack('3i', peer.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[1] == NOBODY


def guest(y: Yard, host: str) -> asked.Asked:
    return asked.Asked(y, ['/usr/bin/python3', '-IS', '-c', GUEST], host, user=NOBODY)


def follows(y: Yard, place: str, first: str) -> None:
    with Daemon(place) as d, guest(y, first) as g:
        assert g('uid()') == 1
        assert g(f'{place!r} in open("/proc/self/maps").read()'), 'it has not mapped the cache'
        for uid, host in enumerate(['h1', 'h2', 'home', 'h1', 'home'][first != 'home':], 1):
            g.move(host)
            trips, before = promises.trips(y, g.p), d.asked
            for now in 10 * uid, 10 * uid + 1:
                d.set_uid(now)
                assert g('uid(), child()') == (now, now), f'an old answer at {host}'
            if host == 'home':
                assert d.asked == before, 'it does not use the cache at home'
            else:
                assert promises.guest_of(y, g.p.pid) and (uid > 2 or not trips), 'it has come home'


def other_format(y: Yard) -> None:
    """Any other file of nscd's stays at home, where its reader sees each change."""
    with Daemon('/run/nscd/passwd', version=3) as d, guest(y, 'home') as g:
        os.chmod('/run/nscd/passwd', 0o644)
        g('globals().update(m=__import__("mmap").mmap(os.open("/run/nscd/passwd", os.O_RDONLY), 0, prot=1))')
        g.move('h1')
        for value in 1, 2:
            d.cache[SIZE - 1] = value
            assert g('m[-1]') == value


CASES = {
    'mapped-at-home': lambda y: follows(y, '/run/nscd/passwd', 'home'),
    'mapped-on-a-host': lambda y: follows(y, '/run/nscd/passwd', 'h1'),
    'other-format': other_format,
}


def run(argv: list[str]) -> None:
    subprocess.run(['mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', '/run'], check=True)
    os.mkdir('/run/nscd')
    with Daemon('/run/nscd/passwd'):
        if subprocess.run(['getent', 'passwd', NAME[:-1]], stdout=subprocess.DEVNULL).returncode:
            print('SKIP: this C library does not ask nscd')
            sys.exit(77)
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run, apart=True)
