#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What checkpoints cost a long job that never needs them: `xz -6` on a host, with the default share and with none.

Both run at the same time, each on a host with a processor of its own, and change hosts from round to round.
"""
import os
import random
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

import measure

PIECE = 8 << 20


def seconds(box: measure.Sandbox, text: str, host: str, share: str, copies: int) -> float:
    begun = time.monotonic()
    box.call(*box.on('n1', 'sh', '-c', f'exec godwit run --node {host} --pin --checkpoints {share} xz -6 -c "$@" >/dev/null', 'sh', *[text] * copies))
    return time.monotonic() - begun


def bench() -> None:
    a = measure.arguments(__doc__.split('\n', maxsplit=1)[0], seconds=(300, 'of the job'), network=('1Gbit,0.3ms', 'as for godwit sandbox up'))
    results, rng, pairs = measure.Results(a.out), random.Random(1), []
    with tempfile.NamedTemporaryFile('w') as text, measure.Sandbox(3, 1, a.network) as box, ThreadPoolExecutor() as pool:
        while os.path.getsize(text.name) < PIECE:
            text.writelines(f'{rng.randrange(99999)} {rng.randrange(99)}\n' for _ in range(10000))
        begun = time.monotonic()
        subprocess.run(['xz', '-6', '-c', text.name], stdout=subprocess.DEVNULL, check=True)
        copies = round(a.seconds / (time.monotonic() - begun))
        for i in range(a.rounds):
            runs = [pool.submit(seconds, box, text.name, f'n{2 + (i + k) % 2}', share, copies) for k, share in enumerate(('2', '0'))]
            pairs.append([run.result() for run in runs])
    results.row('job without checkpoints', [without for _, without in pairs], 's')
    results.row('with / without checkpoints', [with_them / without for with_them, without in pairs], target=1.03)


measure.main(bench)
