#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# On nodes without address randomization, what a guest maps on its host leaves its stack room to grow.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" stack-room.sh

setarch -R godwit sandbox up 2 >"$work/up" 2>&1 || { bad "sandbox up: $(cat "$work/up")"; exit 1; }
cat >"$work/deep.py" <<'END'
import ctypes, mmap, os, subprocess, sys
if os.environ['WHERE'] != 'n1':
    subprocess.run(['godwit', 'migrate', str(os.getpid()), os.environ['WHERE']], check=True, stdout=subprocess.DEVNULL)
maps = [mmap.mmap(-1, 4096 << i, mmap.MAP_PRIVATE) for i in range(16)]
top = ctypes.c_ulong.in_dll(ctypes.CDLL(None), '__libc_stack_end').value
places = [ctypes.addressof(ctypes.c_char.from_buffer(m)) for m in maps]
ctypes.memset(top - (1 << 30), 1, 1)  # the stack grows down to there
print(sum(top - (1 << 30) < at < top for at in places), 'in the way')
sys.stdout.flush()
os.system(f'godwit where {os.getpid()}')
END
for where in n1 n2; do
	says "a stack of 1 GiB on $where" 0 "0 in the way $where" on n1 setarch -R bash -c "ulimit -s unlimited; WHERE=$where godwit run --pin $python -IS $work/deep.py | tr '\n' ' '"
done
result
