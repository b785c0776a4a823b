"""Provides an ext4 file system in a file, in which tests can search as the thief of a disk would."""

from __future__ import annotations

import mmap
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.kit.tools import program


class DiskImage:
    def __init__(self, path: Path) -> None:
        self.path, self.file = path, path.with_suffix(".img")

    def mount(self) -> None:
        subprocess.run([program("mount"), "-o", "loop", self.file, self.path], check=True)

    def remount(self) -> None:
        """The kernel forgets the keys of the file system, as in a reboot."""
        subprocess.run(["umount", self.path], check=True)
        self.mount()

    def flush(self) -> None:
        subprocess.run(["sync", "--file-system", self.path], check=True)

    def count(self, text: str) -> int:
        """Count the text in all blocks, including those of deleted files."""
        self.flush()
        with self.file.open("rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as blocks:
            return len(re.findall(re.escape(text.encode()), blocks))


@contextmanager
def disk_image(path: Path, mebibytes: int, features: str = "encrypt") -> Iterator[DiskImage]:
    """Mount a new file system at `path`. If this is not permitted, the test is skipped."""
    disk = DiskImage(path)
    path.mkdir()
    with disk.file.open("wb") as file:
        file.truncate(mebibytes << 20)
    subprocess.run([program("mkfs.ext4"), "-q", "-b", "4096", "-O", features, disk.file], check=True)
    try:
        disk.mount()
    except subprocess.CalledProcessError:
        pytest.skip("ext4 cannot be mounted here")
    try:
        yield disk
    finally:
        subprocess.run(["umount", "--lazy", path], check=True)
        disk.file.unlink()
