"""Lets the playbooks of these tests run as fast as those of the Molecule scenarios."""

from __future__ import annotations

import os
from collections.abc import Iterator

import pytest

from tests.ansible.controller import Controller
from tests.ansible.plugins import PROJECT


@pytest.fixture(scope="module", autouse=True)
def compiled_modules_are_kept() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PYTHONPATH", str(PROJECT / "molecule" / "node" / "python"), prepend=os.pathsep)
        yield


@pytest.fixture
def controller(tmp_path):
    return Controller(tmp_path)
