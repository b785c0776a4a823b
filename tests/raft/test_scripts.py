"""Runs the scripts in tests/raft/scripts, one test each."""

from pathlib import Path

import pytest

from tests.kit.clusters.raft_script import RaftScript
from tests.kit.scripts import run_script

SCRIPTS = sorted((Path(__file__).parent / "scripts").glob("*.txt"))


@pytest.mark.parametrize("path", SCRIPTS, ids=lambda path: path.stem)
def test_script(path: Path) -> None:
    run_script(path, RaftScript())


def test_there_are_scripts() -> None:
    """With a wrong path, `test_script` would have no cases and pass."""
    assert len(SCRIPTS) >= 12
