"""mypyc can compile the modules in the list `compiled` of pyproject.toml. docs/optimizing.md lists the traps."""

from __future__ import annotations

import ast
import asyncio
import tomllib
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path

import pytest

from elastickv.kv.views.layers import Layer
from elastickv.kv.views.merging import merged
from elastickv.transport.packets import PacketStream
from elastickv.transport.settings import TransportSettings
from tests.kit.compiled import IS_COMPILED

ROOT = Path(__file__).resolve().parent.parent
MODULES: list[str] = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["tool"]["elastickv"][
    "compiled"
]


@pytest.mark.parametrize("path", MODULES)
def test_the_module_is_compiled_when_that_is_wanted(path: str) -> None:
    """Without this test, a mistake in the build would make the tests of the compiled modules test Python."""
    module = import_module(path.removesuffix(".py").replace("/", "."))
    suffixes = EXTENSION_SUFFIXES if IS_COMPILED else [".py"]
    assert str(module.__file__).endswith(tuple(suffixes))


async def test_a_compiled_coroutine_can_be_cancelled() -> None:
    """Without the filter in pyproject.toml, it ends with a DeprecationWarning, and tests that stop nodes hang."""
    stream = PacketStream(TransportSettings())
    stream.pause_writing()
    writing = asyncio.create_task(stream.write(b"packet"))
    await asyncio.sleep(0)
    writing.cancel()
    with pytest.raises(asyncio.CancelledError):
        await writing


def test_a_scan_that_begins_while_another_thread_abandons_one_is_whole() -> None:
    """tests/test_compiled_threads.py has the other cases. This one shows that the build under test has the repair."""
    pairs, scans = [(b"%03d" % number, b"value") for number in range(100)], []

    def begin_scan(flushed):
        scan = merged([Layer()], flushed, b"", b"", lambda _: None, reverse=False)
        assert next(scan) == pairs[0]
        return scan

    def from_file():
        try:
            yield from pairs
        finally:
            with ThreadPoolExecutor(1) as other_thread:
                scans.append(other_thread.submit(begin_scan, iter(pairs)).result())

    begin_scan(from_file())
    assert list(scans[0]) == pairs[1:]


def outdated_types(tree: ast.AST) -> list[int]:
    """Return the lines where mypy may know an outdated type, with which the compiled code raises TypeError.

    - `queue[0].ticket is None`: mypy does not notice that `queue.popleft()` replaces the element.
    - `self.timer = None; self.check(); if self.timer is None`: mypy does not notice that `check` may set it again.
    """
    lines = []
    for node in ast.walk(tree):
        match node:
            case ast.Compare(left=tested, ops=[ast.Is() | ast.IsNot()], comparators=[ast.Constant(None)]):
                lines += [node.lineno] * _is_in_element(tested)
            case ast.Call(func=ast.Name("isinstance"), args=[tested, _]):
                lines += [node.lineno] * _is_in_element(tested)
            case ast.FunctionDef() | ast.AsyncFunctionDef():
                lines += _read_after_none(node)
    return sorted(lines)


def _is_in_element(tested: ast.expr) -> bool:
    while isinstance(tested, ast.Attribute):
        tested = tested.value
    return isinstance(tested, ast.Subscript)


def _read_after_none(function: ast.FunctionDef | ast.AsyncFunctionDef) -> list[int]:
    emptied = {
        ast.unparse(target): node.lineno
        for node in ast.walk(function)
        if isinstance(node, ast.Assign) and isinstance(node.value, ast.Constant) and node.value.value is None
        for target in node.targets
        if isinstance(target, ast.Attribute)
    }
    return [
        node.lineno
        for node in ast.walk(function)
        if isinstance(node, ast.Attribute)
        and isinstance(node.ctx, ast.Load)
        and node.lineno > emptied.get(ast.unparse(node), node.lineno)
    ]


@pytest.mark.parametrize("path", MODULES)
def test_no_type_is_outdated(path: str) -> None:
    """To avoid it, put the element into a variable, or the test of the attribute into a method."""
    assert outdated_types(ast.parse((ROOT / path).read_text(encoding="utf-8"))) == []


@pytest.mark.parametrize("path", MODULES)
def test_no_generator_is_defined_in_a_function(path: str) -> None:
    """Compiled, it raises AttributeError instead of StopIteration when it is asked again after its end."""
    source = (ROOT / path).read_text(encoding="utf-8")
    nested = [
        inner.name
        for outer in (ast.walk(ast.parse(source)) if "yield" in source else ())
        if isinstance(outer, ast.FunctionDef | ast.AsyncFunctionDef)
        for inner in ast.walk(outer)
        if inner is not outer
        and isinstance(inner, ast.FunctionDef)
        and any(isinstance(node, ast.Yield | ast.YieldFrom) for node in ast.walk(inner))
    ]
    assert nested == []


def test_outdated_types_are_found() -> None:
    source = """
while queue and queue[0].ticket is None:
    queue.popleft()
if isinstance(queue[0], int) or queue is None:
    pass

def check(self):
    self.timer = None
    self.run()
    if self.timer is None:
        self.timer = start()
"""
    assert outdated_types(ast.parse(source)) == [2, 4, 10]
