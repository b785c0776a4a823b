"""The releases and the working tree, compiled and not. Releases stay in build/releases, so each is compiled once."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Collection
from dataclasses import dataclass
from pathlib import Path

from tests.bench.compiled_nodes import BUILD, compile_in_place, compile_nodes, nodes_of
from tests.formats.released import COMMITS, check_out
from tests.kit.clusters.local_cluster import REPOSITORY

RELEASES = REPOSITORY / "build" / "releases"
WORKING_TREE = "working tree"
PINNED_FORMAT = 4
"""The baselines are ratios to the release of this format. It stays when later ones appear, so that the losses of
several releases add up."""
_FIRST_COMPILED, _FIRST_WITH_SAVE = 1, 2


class UnusableBuild(Exception):
    """A directory has no package `elastickv` that this Python can import."""


@dataclass(frozen=True, slots=True)
class Build:
    name: str
    source: Path
    """The directory with the package `elastickv`."""
    has_save: bool = True
    """Without SAVE, a node is restarted to flush its changes."""

    @property
    def has_watchdog(self) -> bool:
        return any(self.source.glob("elastickv/**/watchdog.py"))

    @property
    def has_batches(self) -> bool:
        """Whether RawKV has RawBatchGet and RawBatchWrite."""
        return any("RawBatchGet" in file.read_text() for file in self.source.glob("elastickv/**/rawkv_pb2.py"))


def builds_of(formats: Collection[int], *, compiled: bool) -> list[Build]:
    """Return the releases of these format versions, and then the working tree."""
    versions = [version for version in formats if not compiled or version >= _FIRST_COMPILED]
    releases = [release_of(version, compiled=compiled) for version in versions]
    if compiled:
        compile_nodes()
    return [*releases, Build(WORKING_TREE, BUILD if compiled else REPOSITORY)]


def release_of(version: int, *, compiled: bool) -> Build:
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


def in_directories(release: Path, tree: Path) -> tuple[Build, Build]:
    return Build(release.resolve().name, release), Build(WORKING_TREE, tree)


def kind_of(source: Path) -> str:
    """Return whether nodes of this directory are "compiled" or "uncompiled". Raises UnusableBuild."""
    if not (source / "elastickv/__init__.py").exists():
        raise UnusableBuild(f"{source} has no package elastickv")
    (python, *_), environment = nodes_of(source)
    command = [python, "-P", "-c", "import elastickv.redis_api.codecs.resp as hot; print(hot.__file__)"]
    done = subprocess.run(command, env={**os.environ, **environment}, capture_output=True, text=True)
    if done.returncode:
        raise UnusableBuild(f"{python} cannot import the package in {source}:\n{done.stderr[-2000:]}")
    return "uncompiled" if done.stdout.strip().endswith(".py") else "compiled"


def is_pinned_release(build: Build) -> bool:
    pinned = release_of(PINNED_FORMAT, compiled=False).source
    copies = {file: build.source / file.relative_to(pinned) for file in pinned.glob("elastickv/**/*.py")}
    return all(copy.exists() and copy.read_bytes() == file.read_bytes() for file, copy in copies.items())
