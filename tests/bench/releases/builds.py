"""The releases and the working tree, compiled and not. Releases stay in build/releases, so each is compiled once."""

from __future__ import annotations

import shutil
from collections.abc import Collection
from dataclasses import dataclass
from pathlib import Path

from tests.bench.compiled_nodes import BUILD, compile_in_place, compile_nodes
from tests.formats.released import COMMITS, check_out
from tests.kit.clusters.local_cluster import REPOSITORY

RELEASES = REPOSITORY / "build" / "releases"
WORKING_TREE = "working tree"
_FIRST_COMPILED, _FIRST_WITH_SAVE = 1, 2


@dataclass(frozen=True, slots=True)
class Build:
    name: str
    source: Path
    """The directory with the package `elastickv`."""
    has_save: bool = True
    """Without SAVE, a node is restarted to flush its changes."""


def builds_of(formats: Collection[int], *, compiled: bool) -> list[Build]:
    """Return the releases of these format versions, and then the working tree."""
    releases = [_release(version, compiled) for version in formats if not compiled or version >= _FIRST_COMPILED]
    if compiled:
        compile_nodes()
    return [*releases, Build(WORKING_TREE, BUILD if compiled else REPOSITORY)]


def _release(version: int, compiled: bool) -> Build:
    source = RELEASES / (COMMITS[version] + "-compiled" * compiled)
    complete = source / ".complete"
    if not complete.exists():
        shutil.rmtree(source, ignore_errors=True)
        RELEASES.mkdir(parents=True, exist_ok=True)
        check_out(version, source)
        if compiled:
            compile_in_place(source)
        complete.touch()
    number = (source / "elastickv/__init__.py").read_text().partition('__version__ = "')[2].partition('"')[0]
    return Build(number if version else "format 0", source, version >= _FIRST_WITH_SAVE)
