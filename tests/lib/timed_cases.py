# SPDX-License-Identifier: GPL-2.0-or-later
"""Tells from its traceback whether a case of CPython's tests has failed in code that sleeps, sets a timer or reads a clock."""
import ast
import re

# A frame in a module of the tests. Those of test.support do not count: they wait with a timeout in any case.
FRAME = re.compile(r'File "([^"]*/test/\w+\.py)", line (\d+)')
CLOCK = re.compile(r'sleep|timeout|alarm|timer|monotonic|perf_counter|^time$', re.IGNORECASE)


def names_in(function: ast.AST) -> list[str]:
    """Its own name, and those of the variables, attributes and keyword arguments that it uses."""
    return [getattr(node, field, None) or '' for node in ast.walk(function) for field in ('name', 'id', 'attr', 'arg')]


def uses_clock(path: str, line: int) -> bool:
    with open(path, 'rb') as f:
        module = ast.parse(f.read())
    around = [node for node in ast.walk(module) if isinstance(node, ast.FunctionDef) and node.lineno <= line <= node.end_lineno]
    return any(CLOCK.search(name) for function in around for name in names_in(function))


def is_timed(traceback: str) -> bool:
    return any(uses_clock(path, int(line)) for path, line in FRAME.findall(traceback))
