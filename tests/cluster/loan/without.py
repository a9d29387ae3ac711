#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""An agent works without its loans, without its cache, and without both: random programs say the same as at home.

  without.py [--seed N]
"""
import os
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../lib'))
import promises  # noqa: E402
import yard  # noqa: E402

STEPS = {'random-io': 400, 'random-signals': 300}


def one(y: yard.Yard, argv: list[str], agent: str) -> None:
    want = promises.unmoved(argv)
    p = promises.Program(argv, keep_running=True)
    try:
        promises.wait_until('it is on a host', lambda: y.move(p.pid, 'h1')[0] == 0, 60, y.pump)
        assert os.path.samefile(f'/proc/{y.helpers(p.pid)[1]}/exe', agent), 'it has the usual agent'
        trips = promises.trips(y, p)

        def keep_away(timeout: float) -> None:
            nonlocal trips
            y.pump(timeout)
            if promises.trips(y, p) > trips:
                trips = promises.trips(y, p)
                y.move(p.pid, 'h1')
        got = p.finish(keep_away)
    finally:
        p.close()
    assert want[0] == 0 and got == want, f'exit code {got[0]}: {got[1][-200:]!r} instead of {want[1][-200:]!r}'


def run(argv: list[str]) -> None:
    rng = promises.seed_of(argv)
    for without in 'loans', 'cache', 'both':
        agent = os.path.abspath(f'{yard.BUILD}/tests/lib/agent-without-{without}')
        with tempfile.TemporaryDirectory() as programs:
            os.chmod(programs, 0o755)
            for name in os.listdir(f'{yard.BUILD}/src'):
                os.symlink(agent if name == 'godwit-agent' else os.path.abspath(f'{yard.BUILD}/src/{name}'), f'{programs}/{name}')
            y = promises.start_yard(programs)
            y.send('direct yes')
            argvs = {name: [f'{yard.BUILD}/tests/lib/{name}', str(rng.randrange(1 << 30)), str(steps)] for name, steps in STEPS.items()}
            promises.each_case(y, [(f'{name} without {without}', lambda a=a: one(y, a, agent)) for name, a in argvs.items()])


promises.main(run)
