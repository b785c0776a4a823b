"""The lock files of the image must have the same versions as the one of the project, which is tested."""

import re
from pathlib import Path

import pytest

from tests.kit.lock_files import pins

ROOT = Path(__file__).resolve().parent.parent.parent


@pytest.mark.parametrize("lock", ["requirements.lock", "compiler.lock"])
def test_every_version_is_that_of_the_project(lock: str) -> None:
    whole, image = pins(ROOT / "requirements.lock"), pins(ROOT / "images" / lock)
    assert image
    assert all(hashes for _, hashes in image.values())
    assert {name: pin for name, pin in image.items() if whole.get(name) != pin} == {}


def test_every_dependency_is_in_the_lock_file() -> None:
    text = (ROOT / "pyproject.toml").read_text(encoding="utf-8")
    declared = re.findall(
        r'^    "([a-z0-9-]+)', text.partition("\ndependencies = [")[2].partition("]")[0], re.MULTILINE
    )
    assert declared
    assert set(declared) <= pins(ROOT / "images" / "requirements.lock").keys()


def test_the_lock_file_has_no_development_tools() -> None:
    assert (
        not {"pytest", "mypy", "ruff", "ansible-core", "grpcio-tools"}
        & pins(ROOT / "images" / "requirements.lock").keys()
    )
