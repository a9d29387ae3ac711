#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A function of the vdso gives the right result when a signal interrupts it at home, and the handler returns on a host.

  inside-vdso.py [FUNCTION...]
"""
import errno
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import asked  # noqa: E402
import promises  # noqa: E402
from yard import BUILD, Yard  # noqa: E402

STEPS = 80 if os.environ.get('GODWIT_FULL') == '1' else 8  # instructions of each function; eight cover the bytes of a patch
GUEST = f'''
import ctypes, os, sys, time
lib, vdso = ctypes.CDLL({os.path.abspath(BUILD) + '/tests/lib/steps-vdso.so'!r}), ctypes.CDLL('linux-vdso.so.1')
lib.interrupted.restype = ctypes.c_long
out = (ctypes.c_long * 2)()
OUT = ctypes.addressof(out)
@ctypes.CFUNCTYPE(None)
def handler():
    print(repr('in the handler'), file=say, flush=True)
    ask.readline()
def is_right(name, args, steps, condition):
    out[:] = -1, -1
    before = time.time_ns()
    result = lib.interrupted(vdso[name], (ctypes.c_long * 3)(*args), ctypes.c_long(steps), handler)
    return eval(condition, globals(), dict(result=result, before=before, after=time.time_ns()))
''' + asked.ANSWERS
# name: its arguments, and what holds afterwards
FUNCTIONS = {
    'clock_gettime': ('0, OUT', 'result == 0 and before <= out[0] * 10**9 + out[1] <= after + 10**9'),
    'gettimeofday': ('OUT, 0', 'result == 0 and before // 1000 <= out[0] * 10**6 + out[1] <= after // 1000 + 10**6'),
    'time': ('OUT, 0', 'result == out[0] and before // 10**9 - 1 <= result <= after // 10**9 + 1'),
    'clock_getres': ('0, OUT', 'result == 0 and out[:] == [0, round(time.clock_getres(0) * 10**9)]'),
    'getcpu': ('OUT, 0', 'result == 0 and out[0] >> 32 == -1 and out[0] & 0xffffffff < os.cpu_count()'),
    'getrandom': ('OUT, 8', 'result == 8 and out[0] != -1 and out[1] == -1'),
}


def one(y: Yard, name: str) -> None:
    args, condition = FUNCTIONS[name]
    with asked.Asked(y, ['/usr/bin/python3', '-IS', '-c', GUEST], 'home') as g:
        if not g(f'hasattr(vdso, "__vdso_{name}")'):
            print(f'the vdso of this kernel has no {name}()')
            return
        for steps in range(STEPS):
            said = g(f'is_right("__vdso_{name}", ({args}), {steps}, {condition!r})')
            if said != 'in the handler':
                assert said is True and steps > 1, f'it is wrong, or over after {steps} instructions'
                return
            promises.wait_until('it is on a host', lambda: y.move(g.p.pid, 'h1')[0] == 0, 60, y.pump)
            assert g('return') is True, f'it is wrong after {steps} instructions'
            assert steps or g.has_stayed(), 'a return to the entry brings it home'
            promises.wait_until('it is at home', lambda: y.move(g.p.pid, 'home')[0] in (0, -errno.EALREADY), 60, y.pump)


def run(argv: list[str]) -> None:
    y = promises.start_yard()
    promises.each_case(y, [(name, lambda name=name: one(y, name)) for name in promises.names_of(argv) or FUNCTIONS])


promises.main(run)
