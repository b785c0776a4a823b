"""Simulates what a crash leaves of files: what was not synced may be missing or incomplete.

`CrashDisk` observes the calls with which a program changes one directory. It knows which sectors of each file, and
which names, are not synced yet. `after_crash` returns what the directory may contain after a power cut at this moment.
"""

from __future__ import annotations

import errno
import os
from collections.abc import Callable
from pathlib import Path
from random import Random
from types import SimpleNamespace

import pytest

SECTOR_BYTES = 512
"""A disk writes a sector completely or not at all."""


class _File:
    def __init__(self, content: bytes = b"") -> None:
        self.content = bytearray(content)
        self.durable = bytearray(content)
        self.unsynced: set[int] = set()
        """Numbers of the sectors that were written since the last sync."""

    def write(self, offset: int, data: bytes) -> None:
        end = offset + len(data)
        self.content.extend(bytes(max(end - len(self.content), 0)))
        self.content[offset:end] = data
        self.unsynced.update(range(offset // SECTOR_BYTES, -(-end // SECTOR_BYTES)))

    def sync(self, keep: Callable[[], bool]) -> None:
        """Make those unsynced sectors durable for which `keep` returns True."""
        self.durable = self.after_crash(keep)
        self.unsynced.clear()

    def after_crash(self, keep: Callable[[], bool]) -> bytearray:
        left = bytearray(self.durable)
        for sector in sorted(self.unsynced):
            if keep():
                begin, end = sector * SECTOR_BYTES, min((sector + 1) * SECTOR_BYTES, len(self.content))
                left.extend(bytes(max(end - len(left), 0)))
                left[begin:end] = self.content[begin:end]
        return left


class CrashDisk:
    def __init__(self, directory: Path, monkeypatch: pytest.MonkeyPatch, rng: Random) -> None:
        """Observe a directory, whose content is durable now. `monkeypatch` ends the observation."""
        self.before_change: Callable[[str], None] = lambda what: None
        """Called before each change and each sync, with its name."""
        self.fails: Callable[[], bool] = lambda: False
        """Whether the next write or sync reports an error. A part of it may have been done nevertheless."""
        self._directory = directory
        self._rng = rng
        self._names = {path.name: _File(path.read_bytes()) for path in directory.iterdir()}
        self._durable_names = dict(self._names)
        self._unsynced_names: list[tuple[str, str, _File | None]] = []
        """Changes of names: the old name, the new name, and the file if it is new."""
        self._files: dict[int, _File | None] = {}
        """The open files by their descriptors; None is the directory."""
        self._os = SimpleNamespace(**vars(os))
        monkeypatch.setattr(os, "open", self._open)
        monkeypatch.setattr(os, "pwrite", self._pwrite)
        monkeypatch.setattr(os, "fsync", self._sync)
        monkeypatch.setattr(os, "fdatasync", self._sync)
        monkeypatch.setattr(os, "rename", self._rename)
        monkeypatch.setattr(os, "unlink", self._unlink)

    def after_crash(self, keep: Callable[[], bool]) -> dict[str, bytes]:
        """Return the files that a crash leaves. `keep` decides for each unsynced change whether it is on disk."""
        names = dict(self._durable_names)
        for change in self._unsynced_names:
            if keep():
                _change_name(names, *change)
        return {name: bytes(file.after_crash(keep)) for name, file in names.items()}

    def _change_name(self, source: str, target: str, new: _File | None = None) -> None:
        _change_name(self._names, source, target, new)
        self._unsynced_names.append((source, target, new))

    def _open(self, path: Path, flags: int, mode: int = 0o777) -> int:
        if path == self._directory:
            file = None
        elif path.name in self._names:
            file = self._names[path.name]
        else:
            self.before_change("create")
            file = _File()
            self._change_name("", path.name, file)
        descriptor: int = self._os.open(path, flags, mode)
        self._files[descriptor] = file
        return descriptor

    def _pwrite(self, descriptor: int, data: memoryview, offset: int) -> int:
        self.before_change("write")
        file = self._files[descriptor]
        assert file is not None
        if self.fails():
            data = data[: self._rng.randrange(len(data) + 1)]
            if not data:
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        file.write(offset, bytes(data))
        written: int = self._os.pwrite(descriptor, data, offset)
        return written

    def _sync(self, descriptor: int) -> None:
        self.before_change("sync")
        file = self._files[descriptor]
        failed = self.fails()
        if file is None:
            if not failed:
                self._durable_names = dict(self._names)
                self._unsynced_names.clear()
        else:
            # After an error, the kernel does not write the remaining sectors again, unless the program does.
            file.sync(lambda: not failed or self._rng.random() < 0.5)
        if failed:
            raise OSError(errno.EIO, os.strerror(errno.EIO))

    def _rename(self, source: Path, target: Path) -> None:
        self.before_change("rename")
        self._os.rename(source, target)
        self._change_name(source.name, target.name)

    def _unlink(self, path: Path) -> None:
        self.before_change("remove")
        self._os.unlink(path)
        self._change_name(path.name, "")


def _change_name(names: dict[str, _File], source: str, target: str, new: _File | None) -> None:
    file = new or names.pop(source, None)
    if target and file is not None:
        names[target] = file


def write_files(directory: Path, files: dict[str, bytes]) -> None:
    directory.mkdir()
    for name, content in files.items():
        (directory / name).write_bytes(content)
