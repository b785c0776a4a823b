"""Builds the site of the documentation in build/site: `python -m tests.docs.website`."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.docs.pages import PROJECT, copy_project
from tests.kit.tools import program

SITE = Path("build", "site")


def build_site(empty_directory: Path) -> Path:
    """Return the site, which is built in a copy of the project. Raises SystemExit.

    Zensical visits every file below its configuration, also those in .venv and build, and can hang while they change.
    """
    clone = copy_project(empty_directory)
    done = subprocess.run([program("zensical"), "build", "--strict"], cwd=clone, capture_output=True, text=True)
    if done.returncode:
        sys.exit(re.sub(r"\x1b\[[\d;]*m", "", done.stdout + done.stderr))
    return clone / SITE


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        site = build_site(Path(directory))
        shutil.rmtree(PROJECT / SITE, ignore_errors=True)
        shutil.copytree(site, PROJECT / SITE)
