"""Compares the public names of a checkout with those of the last release, which recorded/ lists by their kind."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

from tests.surface import collection, declared, running

RECORDED = Path(__file__).with_name("recorded")
KINDS = {
    finder.__name__: finder
    for finder in (
        declared.codes, declared.flags, declared.grpc, declared.image, declared.make, declared.metrics,
        declared.requests, running.subcommands, running.results,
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
    return set((RECORDED / f"{kind}.txt").read_text(encoding="utf-8").splitlines())


def record(surface: Surface) -> None:
    """Replace the lists."""
    for kind, names in surface.items():
        (RECORDED / f"{kind}.txt").write_text("".join(f"{line}\n" for line in sorted(names)), encoding="utf-8")


def lost(surface: Surface) -> list[str]:
    return [f"{kind}: {name}" for kind in KINDS for name in sorted(recorded(kind) - surface[kind])]
