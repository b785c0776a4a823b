"""Provides a small file system, for tests with a full disk."""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.kit.tools import program


class SmallDisk:
    """A file system of a few MiB. `fill` uses all but some of the free space, and `empty` frees it again."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._ballast = path / "ballast"

    def free_bytes(self) -> int:
        state = os.statvfs(self.path)
        return state.f_bavail * state.f_frsize

    def fill(self, leave_bytes: int = 0) -> None:
        with self._ballast.open("ab", buffering=0) as file:
            while (room := self.free_bytes() - leave_bytes) > 0:
                try:
                    file.write(b"\0" * min(room, 1 << 20))
                except OSError:
                    return

    def empty(self) -> None:
        self._ballast.unlink(missing_ok=True)


@contextmanager
def mounted(path: Path, mebibytes: int, kind: str = "tmpfs") -> Iterator[SmallDisk]:
    """Mount a small file system at `path`. If this is not permitted, the test is skipped.

    The kinds ext4, xfs (from 300 MiB) and btrfs (from 128 MiB) are on a loop device.
    """
    path.mkdir(parents=True, exist_ok=True)
    with tempfile.NamedTemporaryFile(suffix=".img") as image:
        source = ["-o", f"size={mebibytes}m", "elastickv-test"]
        if kind != "tmpfs":
            image.truncate(mebibytes << 20)
            subprocess.run([program(f"mkfs.{kind}"), "-q", image.name], check=True, capture_output=True)
            source = ["-o", "loop", image.name]
        done = subprocess.run([program("mount"), "-t", kind, *source, str(path)], capture_output=True, text=True)
    if done.returncode != 0:
        pytest.skip(f"{kind} cannot be mounted here: {' '.join(done.stderr.replace(str(path), 'PATH').split())}")
    try:
        yield SmallDisk(path)
    finally:
        subprocess.run(["umount", "--lazy", str(path)], check=True)
