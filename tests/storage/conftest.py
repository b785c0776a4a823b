"""Fixtures for a small disk and for programs in separate processes."""

from __future__ import annotations

import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from random import Random

import pytest

from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.kit.cold_state import BUILD, KEYS, ColdState
from tests.kit.small_disk import SmallDisk, mounted

ROOT = Path(__file__).parents[2]


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[SmallDisk]:
    with mounted(tmp_path / "small-disk", mebibytes=8) as disk:
        yield disk


@pytest.fixture
def python() -> Callable[..., subprocess.Popen[str]]:
    """Start a program, given as text, with arguments."""

    def start(program: str, *arguments: object) -> subprocess.Popen[str]:
        return subprocess.Popen(
            [sys.executable, "-c", program, *map(str, arguments)],
            cwd=ROOT,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    return start


@pytest.fixture(scope="module")
def state():
    """The directory of a state. It is not below /tmp, which may be in memory."""
    BUILD.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=BUILD) as name:
        rng = Random(1)
        puts = {key: b"v" * rng.choice([10, 10, 10, 300, 3000, 9000]) for key in KEYS}
        puts[KEYS[77]] = b"v" * 700_000
        with closing(LmdbEngine(Path(name))) as engine:
            engine.write(WriteBatch(Applied(), puts, format_version=3))
        yield Path(name)


@pytest.fixture
def cold(state):
    with closing(ColdState(state)) as cold:
        assert len(cold.cached()) < 200, "the file system keeps the file in memory"
        yield cold
