"""Chooses the compiled nodes of a run. The wheel of the image saves a compilation."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path
from zipfile import ZipFile

from tests.bench.compiled_nodes import BUILD, compile_nodes, nodes_of, source_files
from tests.kit.clusters.local_cluster import REPOSITORY

OUTPUT = REPOSITORY / "build" / "bench-page"


@dataclass(frozen=True, slots=True)
class Build:
    directory: Path
    """Contains the package `elastickv`."""
    executable: list[str]
    environment: dict[str, str]

    @classmethod
    def in_directory(cls, directory: Path) -> Build:
        return cls(directory, *nodes_of(directory))

    def version(self) -> str:
        command = [*self.executable, "version"]
        return subprocess.check_output(command, env=os.environ | self.environment, text=True).strip()


def differing_sources(wheel: Path, project: Path) -> list[str]:
    """Return the source files of the package that are not the same in the wheel and in the project."""
    ours = {
        str(file.relative_to(project)): file.read_bytes() for file in source_files(project) if file.parent != project
    }
    with ZipFile(wheel) as archive:
        packed = {name: archive.read(name) for name in archive.namelist() if name.endswith((".py", ".lua"))}
    return sorted(name for name in ours | packed if ours.get(name) != packed.get(name))


def _unpack(wheel: Path) -> Build:
    tag = re.search(r"-cp3(\d+)-", wheel.name)
    if tag is None:
        raise SystemExit(f"{wheel} is not a wheel with compiled modules")
    # A wheel in build/compiled may have its environment beside it, also in another checkout.
    venv = (wheel / f"../../../python-3.{tag[1]}/venv").resolve()
    if not (venv / ".complete").exists():
        venv = REPOSITORY / subprocess.check_output([REPOSITORY / ".ci/environment", f"3.{tag[1]}"], text=True).strip()
    directory = OUTPUT / "wheel"
    shutil.rmtree(directory, ignore_errors=True)
    with ZipFile(wheel) as archive:
        archive.extractall(directory)
    print(f"The nodes run {wheel} in {venv}.")
    return Build(directory, [str(venv / "bin/python"), "-P", "-m", "elastickv"], {"PYTHONPATH": str(directory)})


def compiled_build() -> Build:
    """Return the wheel that COMPILED_WHEEL names, or a wheel of these sources in build/compiled, or else compile."""
    if named := os.environ.get("COMPILED_WHEEL"):
        if not Path(named).is_file():
            raise SystemExit(f"COMPILED_WHEEL names {named}, which is not a file")
        if differing := differing_sources(Path(named), REPOSITORY):
            print(f"WARNING: {len(differing)} files of the wheel differ from this checkout, such as {differing[0]}.")
        return _unpack(Path(named))
    for wheel in sorted(REPOSITORY.glob("build/compiled/*/*.whl"), reverse=True):
        if not differing_sources(wheel, REPOSITORY):
            return _unpack(wheel)
    return Build(BUILD, *compile_nodes())
