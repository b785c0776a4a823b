"""Runs `ansible-test sanity` on the built collection, without a container.

    python -m tests.ansible.sanity [OPTIONS OF ansible-test sanity, such as --test pylint]

The first run installs the tools of ansible-test from PyPI into build/sanity. sanity_ignore.txt has the exceptions.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
from importlib.metadata import version
from pathlib import Path
from xml.etree import ElementTree

from tests.ansible.plugins import PROJECT
from tests.kit.soak import thorough

PROGRAMS = Path(sys.executable).parent
HOME = PROJECT / "build" / "sanity"
"""ansible-test keeps its virtual environments in the home directory."""
PYTHON = f"{sys.version_info.major}.{sys.version_info.minor}"
MUST_RUN = ("ansible-doc", "compile", "import", "pep8", "pylint", "validate-modules", "yamllint")
"""ansible-test only warns and succeeds if it cannot create the environment of a test, or finds no files for it."""
LEFT_OUT = thorough((), otherwise=("pep8", "pylint", "runtime-metadata", "yamllint"))
"""Only `make test-slow` runs these, because ruff, mypy, ansible-lint and yamllint check the same files."""

PIP_VERSION = "24.2"
GET_PIP = f"""\
import subprocess, sys
uv = [{str(PROGRAMS / "uv")!r}, "pip", "install", "--quiet", "--system-certs", "--python", sys.executable]
sys.exit(subprocess.call([*uv, "pip=={PIP_VERSION}"]))
"""
"""Installs pip from PyPI. Without this file, ansible-test downloads such a script from a server of Ansible."""


def prepare_home() -> None:
    script = HOME / ".ansible" / "test" / "cache" / f"get_pip_{PIP_VERSION.replace('.', '_')}.py"
    script.parent.mkdir(parents=True, exist_ok=True)
    script.write_text(GET_PIP)
    for name in (".config", ".pip"):  # the user's settings of pip and uv, such as a mirror
        if (Path.home() / name).is_dir() and not (HOME / name).is_symlink():
            (HOME / name).symlink_to(Path.home() / name)


def unpack_collection(directory: Path) -> Path:
    """Return a copy of the built collection. Inside the checkout, ansible-test would see only files that git tracks."""
    build = [PROGRAMS / "ansible-galaxy", "collection", "build", "--output-path", directory, PROJECT]
    subprocess.run(list(map(str, build)), cwd=directory, stdin=subprocess.DEVNULL, check=True)
    collection = directory / "ansible_collections" / "elastickv" / "cluster"
    with tarfile.open(next(directory.glob("*.tar.gz"))) as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)  # new in Python 3.11.4
        archive.extractall(collection)
    release = ".".join(version("ansible-core").split(".")[:2])
    (collection / "tests" / "sanity").mkdir(parents=True)
    shutil.copy(Path(__file__).with_name("sanity_ignore.txt"), collection / "tests/sanity" / f"ignore-{release}.txt")
    return collection


def skipped_tests(collection: Path) -> list[str]:
    cases = [
        case
        for file in collection.glob("tests/output/junit/*.xml")
        for case in ElementTree.parse(file).iter("testcase")
    ]
    ran = {case.attrib["name"].partition("-python-")[0] for case in cases if case.find("skipped") is None}
    return [name for name in MUST_RUN if name not in (*ran, *LEFT_OUT)]


def main(options: list[str]) -> int | str:
    prepare_home()
    with tempfile.TemporaryDirectory() as directory:
        collection = unpack_collection(Path(directory))
        command = [str(PROGRAMS / "ansible-test"), "sanity", "--local", "--python", PYTHON, "--junit"]
        command += options or [f"--skip-test={name}" for name in LEFT_OUT]
        environment = os.environ | {"HOME": str(HOME), "PATH": f"{PROGRAMS}{os.pathsep}{os.environ['PATH']}"}
        code = subprocess.run(command, cwd=collection, env=environment, stdin=subprocess.DEVNULL).returncode
        if not code and not options and (skipped := skipped_tests(collection)):
            return f"These sanity tests did not run: {', '.join(skipped)}"
        return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
