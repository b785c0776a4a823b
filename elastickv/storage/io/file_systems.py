"""What differs between file systems: where they end, which space they set aside, and what overwriting costs."""

from __future__ import annotations

import ctypes
import errno
import fcntl
import os
import sys
from contextlib import suppress
from pathlib import Path

from elastickv.process import system_calls

_XFS = 0x58465342
_BTRFS = 0x9123683E
_ZFS = 0x2FC12FC1
_GET_FLAGS = 0x80086601
"""FS_IOC_GETFLAGS, which `lsattr` uses."""
_NO_COPY_ON_WRITE = 0x00800000
_libc = ctypes.CDLL(None)


def space(path: Path) -> tuple[int, int]:
    """Return the free space and the size of the file system in bytes, as `df` shows them."""
    figures = os.statvfs(path)
    return figures.f_bavail * figures.f_frsize, figures.f_blocks * figures.f_frsize


def same_mount(one: Path, other: Path) -> bool:
    """Report whether files can be renamed from one directory to the other."""
    try:
        # Two bind mounts of one file system have the same device. Linux compares the mounts before it looks for a file.
        (one / "no such file").rename(other / "no such file")
    except OSError as error:
        if error.errno == errno.EXDEV:
            return False
    return one.stat().st_dev == other.stat().st_dev


def allocated_ahead(directory: Path) -> int:
    """Return how many bytes XFS has allocated beyond the ends of the files in a directory.

    `df` shows them as used, but XFS takes them back as soon as any file needs them.
    """
    total = 0
    for file in directory.iterdir() if _kind(directory) == _XFS else ():
        with suppress(FileNotFoundError):  # the log writer has renamed or removed it
            figures = file.stat()
            total += max(figures.st_blocks * 512 - figures.st_size, 0)
    return total


def overwrites_in_place(path: Path) -> bool:
    """Report whether a file, or the files of a directory, can be overwritten without using up free space.

    btrfs writes to a new place, and frees the old extent of up to 128 MiB only when all of it has been overwritten,
    unless the file has the attribute C. ZFS writes to a new place, too, but frees each old block.
    """
    if _kind(path) != _BTRFS:
        return True
    descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        flags = fcntl.ioctl(descriptor, _GET_FLAGS, bytes(8))
    finally:
        os.close(descriptor)
    return bool(int.from_bytes(flags[:4], sys.byteorder) & _NO_COPY_ON_WRITE)


def is_zfs(path: Path) -> bool:
    return _kind(path) == _ZFS


def release_deleted(directory: Path) -> None:
    """Make the space of deleted files free now. Otherwise btrfs takes up to half a minute. Waits for the disk."""
    if "syncfs" in system_calls.forbidden():
        return
    descriptor = os.open(directory, os.O_RDONLY | os.O_CLOEXEC)
    try:
        _libc.syncfs(descriptor)
    finally:
        os.close(descriptor)


def _kind(path: Path) -> int:
    """Return the type of the file system, which `os.statvfs` does not tell; 0 when it is not known."""
    figures = (ctypes.c_ulong * 512)()  # larger than `struct statfs`, which begins with the type
    _libc.statfs(os.fsencode(path), figures)
    return int(figures[0])
