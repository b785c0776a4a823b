"""Compares the public names of a checkout with the lists in recorded/, one for each kind of name."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

from tests.surface import collection, declared, running
from tests.surface.signatures import accepts

RECORDED = Path(__file__).with_name("recorded")
KINDS = {
    finder.__name__: finder
    for finder in (
        declared.codes, declared.flags, declared.grpc, declared.image, declared.make, declared.metrics,
        declared.python, running.subcommands, running.results,
        collection.playbooks, collection.roles, collection.variables, collection.filters, collection.modules,
    )
}  # fmt: skip

Surface = dict[str, set[str]]


def surface_of(checkout: Path) -> Surface:
    """Find the names in a process of their own, whose package `elastickv` is that of the checkout."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("ELASTICKV_")}
    environment["PYTHONPATH"] = str(checkout)
    start = f"import sys; sys.path.insert(0, {str(RECORDED.parents[2])!r}); import {__name__} as m; del sys.path[0]"
    command = [sys.executable, "-P", "-c", f"{start}; m.write_surface(sys.argv[1])", str(checkout)]
    found = subprocess.run(command, env=environment, stdout=subprocess.PIPE, check=True, timeout=280).stdout
    return {kind: set(names) for kind, names in json.loads(found).items()}


def write_surface(directory: str) -> None:
    import elastickv

    checkout = Path(directory)
    assert Path(elastickv.__file__).is_relative_to(checkout), elastickv.__file__
    json.dump({kind: list(finder(checkout)) for kind, finder in KINDS.items()}, sys.stdout)


def recorded(kind: str) -> set[str]:
    file = RECORDED / f"{kind}.txt"
    return set(file.read_text(encoding="utf-8").splitlines()) if file.exists() else set()


def record(surface: Surface) -> None:
    """Add names to the lists. None is ever removed."""
    for kind, names in surface.items():
        lines = sorted(recorded(kind) | names)
        (RECORDED / f"{kind}.txt").write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")


def missing(before: set[str], now: set[str]) -> list[str]:
    """Return the names that have disappeared, and the functions that no longer accept all former calls."""
    functions = {name: f"({rest}" for name, _, rest in (line.partition("(") for line in now) if rest}

    def works(line: str) -> bool:
        name, _, rest = line.partition("(")
        return name in functions and (not rest or accepts(functions[name], f"({rest}"))

    return sorted(line for line in before - now if not works(line))
