"""Nodes with compiled modules, as in the container image."""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
import sys
import sysconfig
from collections.abc import Iterable
from pathlib import Path

from tests.kit.clusters.local_cluster import REPOSITORY

BUILD = REPOSITORY / "build" / "bench"


def nodes_of(build: Path) -> tuple[list[str], dict[str, str]]:
    """Return the command and the environment of nodes whose package `elastickv` is in this directory.

    Nodes run with Debian's Python, as in the image, because others are up to a fifth slower. It uses the packages in
    .venv, so it must have the same version.
    """
    debian = Path(f"/usr/bin/python3.{sys.version_info.minor}")
    python = str(debian) if debian.exists() else sys.executable
    # With -P, Python does not import the modules in the current directory, which are not compiled.
    return [python, "-P", "-m", "elastickv"], {"PYTHONPATH": f"{build.resolve()}:{sysconfig.get_path('purelib')}"}


def source_files(project: Path) -> list[Path]:
    """Return the files that decide what the nodes of a project do."""
    package = [file for file in (project / "elastickv").rglob("*") if file.suffix in (".py", ".lua")]
    return [*sorted(package), *project.glob("setup.py"), *project.glob("pyproject.toml")]


def digest_of(files: Iterable[Path]) -> str:
    """Return a hash of the files, and of the Python and the packages with which they run."""
    contents = [file.read_bytes() for file in (*files, REPOSITORY / "requirements.lock")]
    return hashlib.sha256(b"\0".join([sys.version.encode(), *contents])).hexdigest()


def compile_in_place(source: Path) -> None:
    """Compile the hot modules of the project in this directory."""
    executable, environment = nodes_of(source)
    print(f"Compiling the hot modules in {source}, which takes several minutes if they have changed.", flush=True)
    command = [executable[0], "setup.py", "--quiet", "build_ext", "--inplace"]
    done = subprocess.run(
        command, cwd=source, env={**os.environ, **environment, "USE_MYPYC": "1"}, capture_output=True, text=True
    )
    if done.returncode:
        raise RuntimeError(f"the modules in {source} cannot be compiled:\n{done.stderr[-2000:]}")


def compile_nodes() -> tuple[list[str], dict[str, str]]:
    """Compile the hot modules of the working tree into BUILD. Return the command and the environment of the nodes."""
    complete, sources = BUILD / ".complete", digest_of(source_files(REPOSITORY))
    if complete.exists() and complete.read_text() == sources:
        return nodes_of(BUILD)
    complete.unlink(missing_ok=True)
    shutil.rmtree(BUILD / "elastickv", ignore_errors=True)
    shutil.copytree(REPOSITORY / "elastickv", BUILD / "elastickv", ignore=shutil.ignore_patterns("__pycache__"))
    for name in ("setup.py", "pyproject.toml", "README.md", "LICENSE"):
        shutil.copy2(REPOSITORY / name, BUILD / name)
    compile_in_place(BUILD)
    complete.write_text(sources)
    return nodes_of(BUILD)
