"""setup.py makes compiled code safe with threads: no other thread reaches an object that is being freed.

Each case frees a value whose finalizer lets another thread run, as the end of a scan does when it closes a file.
"""

import os
import subprocess
import sys

import pytest

from tests.ansible.plugins import PROJECT
from tests.kit.tools import program

COMPILED = """
from collections.abc import Callable, Iterator

def numbers(kept: object) -> Iterator[object]:
    for number in range(100):
        yield number
    yield kept

async def waiting(kept: object) -> object:
    return kept

def closure(kept: object) -> Callable[[], object]:
    return lambda: kept

def variable(kept: object) -> tuple[Callable[[], object], Callable[[object], None]]:
    def replace(new: object) -> None:
        nonlocal kept
        kept = new
    return lambda: kept, replace

class Holder:
    def __init__(self, kept: object) -> None:
        self.kept = kept

    def replace(self, new: object) -> None:
        self.kept = new

class PairHolder:
    def __init__(self, kept: object) -> None:
        self.pair = (1, kept)

    def replace(self, new: object) -> None:
        self.pair = (2, new)

def replace_item(items: list[object], new: object) -> None:
    items[len(items) - 1] = new
"""
PRELUDE = """
import asyncio, threading
from elastickv import probe
assert probe.__file__.endswith(".so")
seen = []

class Switch:
    def __del__(self):
        thread = threading.Thread(target=lambda: seen.append(meanwhile()))
        thread.start()
        thread.join()
"""
CASES = {
    "generator": """
def meanwhile(): scan = probe.numbers("new"); next(scan); return scan
other = probe.numbers(0), probe.numbers(0)
abandoned = probe.numbers(Switch()); next(abandoned); del abandoned
assert list(seen[0]) == [*range(1, 100), "new"]
""",
    "coroutine": """
def meanwhile(): return probe.waiting("new")
abandoned = probe.waiting(Switch()); del abandoned
assert asyncio.run(seen[0]) == "new"
""",
    "closure": """
def meanwhile(): return probe.closure("new")
abandoned = probe.closure(Switch()); address = id(abandoned); del abandoned
assert seen[0]() == "new" and id(seen[0]) != address
""",
    "variable of a closure": """
def meanwhile(): return repr(read())
read, replace = probe.variable(Switch()); replace("new")
assert seen == ["'new'"]
""",
    "attribute": """
def meanwhile(): return repr(holder.kept)
holder = probe.Holder(Switch()); holder.replace("new")
assert seen == ["'new'"]
""",
    "attribute that Python sets": """
def meanwhile(): return repr(holder.kept)
holder = probe.Holder(Switch()); holder.kept = "new"
assert seen == ["'new'"]
""",
    "tuple in an attribute": """
def meanwhile(): return repr(holder.pair)
holder = probe.PairHolder(Switch()); holder.replace("new")
assert seen == ["(2, 'new')"]
""",
    "item of a list": """
def meanwhile(): return repr(items)
items = [Switch()]; probe.replace_item(items, "new")
assert seen == ["['new']"]
""",
}


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """A project of two modules, which the real setup.py has compiled. Only with two does mypyc make a library."""
    program("gcc")
    project = tmp_path_factory.mktemp("compiled")
    (project / "elastickv").mkdir()
    for name, code in {"__init__": "", "probe": COMPILED, "other": ""}.items():
        (project / f"elastickv/{name}.py").write_text(code)
    (project / "pyproject.toml").write_text('[tool.elastickv]\ncompiled = ["elastickv/probe.py", "elastickv/other.py"]')
    environment = os.environ | {"USE_MYPYC": "1", "MYPYC_OPT_LEVEL": "0", "MYPYC_REWRITE": "0", "PYTHONPATH": ""}
    command = [sys.executable, PROJECT / "setup.py", "--quiet", "build_ext", "--inplace"]
    subprocess.run(command, cwd=project, env=environment, check=True)
    return project


@pytest.mark.parametrize("case", CASES)
def test_another_thread_does_not_reach_what_is_being_freed(project, case):
    done = subprocess.run([sys.executable, "-c", PRELUDE + CASES[case]], cwd=project, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")
