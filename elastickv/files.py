"""Writes files that appear whole or not at all, also after a power failure, and when several processes write them."""

from __future__ import annotations

import fcntl
import glob
import os
import secrets
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO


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
        try:
            descriptor = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
        except OSError as error:
            raise OSError(error.errno, error.strerror, str(path)) from None
        with suppress(OSError):  # without locks, no other process takes it for abandoned either
            fcntl.flock(descriptor, fcntl.LOCK_EX)
        if draft.exists():
            return draft, open(descriptor, "wb")
        os.close(descriptor)  # another process has deleted it before it was locked


def _remove_abandoned_drafts(path: Path) -> None:
    for draft in path.parent.glob(f"{glob.escape(path.name)}.{'[0-9a-f]' * 8}.draft"):
        with suppress(OSError), draft.open("r+b") as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            draft.unlink()
