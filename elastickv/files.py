"""Writes files that appear whole or not at all, also after a power failure, and when several processes write them."""

from __future__ import annotations

import fcntl
import glob
import io
import os
import secrets
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, Final

from elastickv.process import system_calls

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer

_UNWRITTEN_BYTES: Final = 1 << 20
_UNSYNCED_BYTES: Final = 8 << 20


class _SyncedInSteps(io.FileIO):
    """A large file is written to the disk while it grows, and does not fill the page cache. Otherwise a sync of the
    Raft log on the same disk could have to wait for gigabytes."""

    def __init__(self, descriptor: int, path: Path) -> None:
        super().__init__(descriptor, "w")
        self._path = path
        self._unwritten_bytes = self._unsynced_bytes = 0

    def write(self, data: ReadableBuffer, /) -> int:
        with _naming(self._path):
            size = super().write(data)
            self._count(size)
        return size

    def _count(self, size: int) -> None:
        self._unwritten_bytes += size
        if self._unwritten_bytes >= _UNWRITTEN_BYTES:
            self._unsynced_bytes += self._unwritten_bytes
            self._unwritten_bytes = 0
            if self._unsynced_bytes >= _UNSYNCED_BYTES:
                self._unsynced_bytes = 0
                os.fsync(self.fileno())
            if sys.platform == "linux":  # this also starts to write the dirty pages, and does not wait for them
                system_calls.advise(self.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextmanager
def _naming(path: Path) -> Iterator[None]:
    """Let errors name this path. They would name its draft, or no file."""
    try:
        yield
    except OSError as error:
        raise OSError(error.errno, error.strerror, str(path)) from None


@contextmanager
def writing(path: Path, mode: int = 0o600, *, sync: bool = True) -> Iterator[BinaryIO]:
    """Open a new file, which is synced and replaces `path` when the block ends without an error.

    Until then it is `<name>.<random>.draft`. Drafts of processes that were killed are deleted. A symbolic link stays,
    and its target is replaced. A device or a pipe is written directly. Without `sync`, the file is only whole for
    other processes, and perhaps not after a power failure.
    """
    if path.exists() and not path.is_file():
        with path.open("wb") as stream:
            yield stream
        return
    path = path.resolve()
    _remove_abandoned_drafts(path)
    draft, file = _new_draft(path, mode)
    try:
        with file:
            yield file
            file.flush()
            if sync:
                with _naming(path):
                    os.fsync(file.fileno())
            draft.replace(path)
    except BaseException:
        draft.unlink(missing_ok=True)
        raise
    if sync:
        sync_path(path.parent)


def sync_path(path: Path) -> None:
    """Sync a file or a directory."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _new_draft(path: Path, mode: int) -> tuple[Path, BinaryIO]:
    """Create a draft that is locked until it is closed."""
    while True:
        draft = path.with_name(f"{path.name}.{secrets.token_hex(4)}.draft")
        with _naming(path):
            descriptor = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
        with suppress(OSError):  # without locks, no other process takes it for abandoned either
            fcntl.flock(descriptor, fcntl.LOCK_EX)
        if draft.exists():
            return draft, io.BufferedWriter(_SyncedInSteps(descriptor, path))
        os.close(descriptor)  # another process has deleted it before it was locked


def _remove_abandoned_drafts(path: Path) -> None:
    for draft in path.parent.glob(f"{glob.escape(path.name)}.{'[0-9a-f]' * 8}.draft"):
        with suppress(OSError), draft.open("r+b") as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            draft.unlink()
