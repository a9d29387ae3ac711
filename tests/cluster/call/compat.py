#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A 64-bit program may make 32-bit calls by `int 0x80`, and may jump into 32-bit code. It notices no move.

  compat.py [CASE...]
"""
import errno
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked
import promises
from yard import Yard

READ, WRITE, GETPID = 3, 4, 20  # 64-bit code means close, stat and writev by these
GUEST = '''
import ctypes, os, signal, struct, sys, threading
libc = ctypes.CDLL(None)
libc.syscall.restype = ctypes.c_long
low = libc.syscall(*map(ctypes.c_long, (9, 0, 4096, 7, 0x62, -1, 0)))  # mmap with MAP_32BIT
words, data = (ctypes.c_int * 2).from_address(low + 2048), low + 3072
def code(at, text):
    ctypes.memmove(low + at, bytes.fromhex(text), len(bytes.fromhex(text)))
    return ctypes.CFUNCTYPE(ctypes.c_int, *[ctypes.c_long] * 4)(low + at)
def address(at): return struct.pack('I', low + at).hex()
# push rbx; mov eax, edi; mov ebx, esi; xchg ecx, edx; int 0x80; pop rbx; ret
old = code(0, '53 89f8 89f3 87ca cd80 5b c3')
# mov r8, rsp; push 0x23; push 128; retfq                  at 192: mov rsp, r8; ret
jump = code(64, f'4989e0 6a23 68{address(128)} 48cb'); code(192, '4c89c4 c3')
# In 32-bit code: mov esp, 4096; mov words[0], 1; until words[1] is set; xor eax, eax; inc eax; nop; jmp far 0x33:192
# 64-bit code takes that `inc` for a prefix, and returns 0.
code(128, f'bc{address(4096)} 36c705{address(2048)}01000000 36833d{address(2052)}00 74f6 31c0 40 90 ea{address(192)}3300')
# A handler: mov rax, 1 << 32; shr rax, 32; mov words[1], eax; ret
code(256, f'48b80000000001000000 48c1e820 890425{address(2052)} c3')
stack = ctypes.create_string_buffer(1 << 16)
libc.sigaltstack(struct.pack('QQQ', ctypes.addressof(stack), 0, len(stack)), None)
libc.sigaction(signal.SIGUSR1, struct.pack('Q128xQQ', low + 256, 0x08000000, 0), None)  # SA_ONSTACK
r, w = os.pipe()
def in_32_bit_code(then):
    def other():
        while not words[0]: os.sched_yield()
        then()
    threading.Thread(target=other).start()
    return jump(0, 0, 0, 0)
def in_a_child():
    if pid := os.fork(): return os.waitpid(pid, 0)[1] >> 8
    os._exit(7 if old(20, 0, 0, 0) == os.getpid() else 1)
'''


def guest(y: Yard, host: str) -> asked.Asked:
    return asked.Asked(y, [sys.executable, '-IS', '-c', GUEST + asked.ANSWERS], host)


def has_come_home(y: Yard, g: asked.Asked, why: str) -> None:
    promises.wait_until('it has come home', lambda: promises.trips(y, g.p), 30, y.pump)
    assert y.ended[g.p.pid][-1][1].endswith(why), y.ended[g.p.pid]


def call(y: Yard) -> None:
    with guest(y, 'h1') as g:
        assert g('old(-1, 0, 0, 0)') == -errno.ENOSYS
        assert g(f'old({GETPID}, 0, 0, 0)') == g.p.pid
        has_come_home(y, g, 'it runs 32-bit code')
        assert y.move(g.p.pid, 'h1')[0] == 0
        assert g(f'old({WRITE}, w, data, 5), len(os.read(r, 9))') == (5, 5)


def call_of_a_child(y: Yard) -> None:
    with guest(y, 'h1') as g:
        assert g('in_a_child()') == 7


def waits(y: Yard) -> None:
    def reads() -> bool:
        with open(f'/proc/{g.p.pid}/syscall') as f:
            return f.read().startswith(f'{READ} ')
    with guest(y, 'home') as g:
        w = g('w')
        g.begin(f'old({READ}, r, data, 9), ctypes.string_at(data)')
        promises.wait_until('it waits', reads, 30, y.pump)
        assert y.move(g.p.pid, 'h1')[0] == -errno.EBUSY and '32-bit' in y.refused[g.p.pid], y.refused
        with open(f'/proc/{g.p.pid}/fd/{w}', 'wb') as f:
            f.write(b'word')
        assert g.end() == (4, b'word')


def calls_all_the_time(y: Yard) -> None:
    """Some moves find it at the end of a call."""
    with guest(y, 'home') as g:
        g.begin(f'{{old({GETPID}, 0, 0, 0) for _ in iter(lambda: words[1], 1)}}')
        for _ in range(200):
            y.move(g.p.pid, 'h1')
        os.kill(g.p.pid, signal.SIGUSR1)
        assert g.end() == {g.p.pid}


def code_comes_home(y: Yard) -> None:
    with guest(y, 'h1') as g:
        assert g('in_32_bit_code(lambda: (old(20, 0, 0, 0), words.__setitem__(1, 1)))') == 1
        has_come_home(y, g, 'it runs 32-bit code')


def code_gets_a_signal(y: Yard) -> None:
    with guest(y, 'h1') as g:
        assert g('in_32_bit_code(lambda: signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)), words[1]') == (1, 1)
        has_come_home(y, g, 'rt_sigreturn')  # so the handler has run on the host


CASES = {c.__name__.replace('_', '-'): c for c in (call, call_of_a_child, waits, calls_all_the_time, code_comes_home, code_gets_a_signal)}


def run(argv: list[str]) -> None:
    if subprocess.run([sys.executable, '-IS', '-c', f'{GUEST}old({GETPID}, 0, 0, 0)'], check=False).returncode == -signal.SIGSEGV:
        print('this kernel takes no 32-bit calls')
        sys.exit(77)
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: CASES[name](y)) for name in promises.names_of(argv) or CASES])


promises.main(run)
