"""File operations whose results survive a power failure, and the translation of disk errors.

A rename is atomic, but it is only on disk after a sync of the directory, and the name of a file may be on disk before
its content. So the functions here write a file, sync it, rename it and sync the directory, in this order.

All errors of the disk become `DISK_FULL`: the caller keeps its data and repeats the write later. This is also correct
after a failed sync, because the caller then writes everything again. It never relies on pages that the kernel has
marked as clean although they are not on disk.
"""

from __future__ import annotations

import errno
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from elastickv.errors import Fault, KvError
from elastickv.files import sync_path, writing

DISK_ERRORS = frozenset({errno.ENOSPC, errno.EDQUOT, errno.EIO, errno.EFBIG, errno.EROFS})
"""LMDB reports EIO when the disk becomes full in the middle of a page. EFBIG is a limit for the size of files. EROFS
occurs after the kernel has made a damaged file system read-only."""


class DiskError(KvError):
    def __init__(self, what: str, number: int) -> None:
        super().__init__(Fault.DISK_FULL, f"the disk refused {what}: {os.strerror(number)}")
        self.errno = number


def disk_error(what: str, code: int) -> KvError:
    return DiskError(what, code)


def shows_broken_disk(error: Exception, *, may_be_short_write: bool = False) -> bool:
    """Return whether more space would not help against this error."""
    number = error.errno if isinstance(error, DiskError | OSError) else 0
    return number == errno.EROFS or (number == errno.EIO and not may_be_short_write)


@contextmanager
def disk_faults(what: str) -> Iterator[None]:
    """Convert errors of the disk to KvError(DISK_FULL); `what` completes the message "the disk refused …"."""
    try:
        yield
    except OSError as error:
        if error.errno in DISK_ERRORS:
            raise disk_error(what, error.errno) from error
        raise


def make_directory(path: Path) -> None:
    """Create a private directory and its missing parents, and sync them."""
    missing = []
    while not path.exists():
        missing.append(path)
        path = path.parent
    for directory in reversed(missing):
        directory.mkdir(mode=0o700, exist_ok=True)
        sync_path(directory.parent)
    if not path.is_dir():
        raise NotADirectoryError(errno.ENOTDIR, os.strerror(errno.ENOTDIR), str(path))


def write_file(path: Path, data: bytes, mode: int = 0o600) -> None:
    """Create or replace a file atomically: after a crash it has either the old or the new content."""
    with writing(path, mode) as file:
        file.write(data)


def rename(source: Path, target: Path) -> None:
    """Rename a file or directory within one file system, and sync the result."""
    source.rename(target)
    sync_path(target.parent)
    if source.parent != target.parent:
        sync_path(source.parent)


def remove_tree(path: Path) -> None:
    """Remove a file or a directory with its content, if it exists."""
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    elif path.is_symlink() or path.exists():
        path.unlink()
    else:
        return
    sync_path(path.parent)


def size_of_tree(directory: Path) -> int:
    """Return the disk usage of all files in a directory, without holes in sparse files."""
    total = 0
    for where, _, names in os.walk(directory):
        for name in names:
            try:
                total += os.stat(os.path.join(where, name)).st_blocks * 512
            except FileNotFoundError:
                continue
    return total
