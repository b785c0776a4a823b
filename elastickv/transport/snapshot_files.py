"""The files of a snapshot transfer: reads them in chunks on the sender, and writes them on the receiver.

Unless their docstrings say otherwise, the methods wait for the disk and must be called on a thread (`on_thread`).

Each chunk has a checksum, so that a damaged chunk is detected immediately and sent again. A file may have one, too,
which the sender calculates first, and which verifies the parts that an earlier attempt or process has written. The
records of a file without a checksum are checked when the snapshot is complete. The checksums are a part of the
snapshot's ID, so that a transfer is only resumed with exactly the same files.

A partial snapshot is a directory `partial-<id>`, whose files are written in order and from beginning to end. A file is
synced before it grows beyond a multiple of `snapshot_sync_bytes`. So after a crash, its length shows where to resume.
"""

from __future__ import annotations

import errno
import os
import re
import shutil
import threading
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import xxhash

from elastickv.process import system_calls
from elastickv.raft.types import SnapshotMeta
from elastickv.thresholds import THRESHOLDS
from elastickv.transport.base import SnapshotCheck, SnapshotSource
from elastickv.transport.wire import FileInfo, SnapshotChunk, WireError, read_snapshot, write_snapshot_chunk

PARTIAL_PREFIX: Final = "partial-"
COMPLETE_PREFIX: Final = "complete-"

_HASH_BLOCK_BYTES: Final = 1 << 20
_LARGE_BYTES: Final = 128 << 20
_CHECK_SHARE: Final = 50
"""Checking the records of a large file needs a temporary file, usually of less than a fiftieth of its size."""
_FILE_NAME: Final = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,199}")


class Damaged(Exception):
    """A checksum does not match. The transfer should be repeated."""


class NoRoom(OSError):
    """A snapshot does not fit on the disk."""

    def __init__(self, lacking_bytes: int, reason: str) -> None:
        super().__init__(errno.ENOSPC, reason)
        self.lacking_bytes = lacking_bytes


class Stopped(Exception):
    """The work on the thread was cancelled."""


def is_disk_full(error: OSError) -> bool:
    return error.errno in (errno.ENOSPC, errno.EDQUOT)


def snapshot_id(meta: SnapshotMeta, files: Sequence[FileInfo]) -> str:
    """Return the ID of a snapshot. Two snapshots with the same ID have the same content."""
    identity = xxhash.xxh3_128()
    for part in (meta.index, meta.term, *((file.name, file.size, file.digest.hex()) for file in files)):
        identity.update(repr(part).encode() + b"\n")
    return f"{meta.index}-{meta.term}-{identity.hexdigest()}"


def check_files(files: Sequence[FileInfo]) -> None:
    """Raise WireError when the name of a file is not valid."""
    if len({file.name for file in files}) != len(files):
        raise WireError("two files of the same name in a snapshot")
    for file in files:
        if not _FILE_NAME.fullmatch(file.name):
            raise WireError(f"{file.name!r} is not a valid name for a file of a snapshot")


def partial_snapshots(root: Path) -> list[Path]:
    return sorted(root.glob(PARTIAL_PREFIX + "*"))


def discard_partial_snapshots(root: Path) -> None:
    for directory in partial_snapshots(root):
        shutil.rmtree(directory, ignore_errors=True)


class OutgoingFiles:
    """Reads the files of a snapshot. The methods raise the errors of the source."""

    def __init__(self, source: SnapshotSource) -> None:
        self.source = source
        self.stop = threading.Event()
        """Setting this, on any thread, cancels the current work."""
        self.files: tuple[FileInfo, ...] = ()

    def scan(self) -> None:
        """Calculate the sizes and checksums of the files, and set `files`."""
        self.files = tuple(FileInfo(*file) for file in self.source.scan(self.stop))
        check_files(self.files)

    def chunk(self, file: int, offset: int, limit_bytes: int) -> tuple[bytes, int]:
        """Read the next chunk from `offset` on. Return its packet and its length."""
        info = self.files[file]
        data = self.source.read(info.name, offset, min(limit_bytes, info.size - offset), self.stop)
        if not data:
            raise ValueError(f"{info.name} became shorter while it was being sent")
        return write_snapshot_chunk(file, offset, xxhash.xxh3_64_intdigest(data), data), len(data)

    def chunks(self, file: int, offset: int, limit_bytes: int, count: int) -> list[tuple[bytes, int]]:
        """Like `chunk`, for up to `count` chunks. At the end of the file there are none."""
        chunks: list[tuple[bytes, int]] = []
        while len(chunks) < count and offset < self.files[file].size:
            chunks.append(self.chunk(file, offset, limit_bytes))
            offset += chunks[-1][1]
        return chunks


class IncomingFiles:
    """Writes the files of a received snapshot."""

    def __init__(self, root: Path, identity: str, files: tuple[FileInfo, ...], reserve_bytes: int) -> None:
        check_files(files)
        self._root = root
        self._identity = identity
        self._files = files
        self._reserve_bytes = reserve_bytes
        self.directory = root / (PARTIAL_PREFIX + identity)
        self.stop = threading.Event()
        """Setting this, on any thread, cancels the current work."""
        self._descriptor = -1
        self._file = 0
        """The position of the current file. All files before it are complete and synced."""
        self._offset = 0
        self._digest = xxhash.xxh3_128()
        self.check: SnapshotCheck | None = None
        """Is shown the chunks of the file that has no checksum."""
        self.was_written_here = False
        """Whether this process has written the partial files, so that a power cut cannot have torn their ends."""

    @property
    def needs_check(self) -> bool:
        return not all(file.digest for file in self._files)

    @property
    def complete(self) -> bool:
        return self._file == len(self._files)

    def open(self) -> tuple[int, ...]:
        """Prepare the transfer and return how many bytes of each file an earlier attempt has already written.

        Partial files of other snapshots are deleted. Raises NoRoom when there is not enough disk space.
        """
        self._root.mkdir(parents=True, exist_ok=True)
        for other in partial_snapshots(self._root):
            if other != self.directory:
                shutil.rmtree(other)
        written = [self._intact_prefix(position) for position in range(len(self._files))]
        # Files are written in order, so files after the first incomplete one are not valid.
        first = next((i for i, file in enumerate(self._files) if written[i] < file.size), len(self._files))
        written[first + 1 :] = [0] * len(written[first + 1 :])
        missing = sum(file.size for file in self._files) - sum(written)
        unchecked_bytes = sum(file.size for file in self._files if not file.digest)
        missing += unchecked_bytes // _CHECK_SHARE if unchecked_bytes > _LARGE_BYTES else 0
        free = shutil.disk_usage(self._root).free
        if missing + self._reserve_bytes > free:
            raise NoRoom(
                missing + self._reserve_bytes - free,
                f"{missing / 2**20:.0f} MiB are needed, {free >> 20} MiB are free, "
                f"{self._reserve_bytes >> 20} MiB are reserved",
            )
        self.directory.mkdir(exist_ok=True)  # only now, because a full disk refuses even this
        self._file = 0
        self._offset = 0
        while not self.complete and written[self._file] == self._files[self._file].size:
            self._begin_file(0, resume=True)
            self._end_file()
        if not self.complete:
            self._begin_file(written[self._file], resume=written[self._file] > 0)
        return tuple(written)

    def write(self, packet: bytes) -> int:
        """Verify a chunk, write it, and return its length."""
        chunk = read_snapshot(packet)
        if not isinstance(chunk, SnapshotChunk):
            raise WireError("a chunk was expected")
        if self.complete or (chunk.file, chunk.offset) != (self._file, self._offset):
            raise WireError(f"unexpected chunk of file {chunk.file} at {chunk.offset}")
        info = self._files[self._file]
        if not 0 < len(chunk.data) <= info.size - chunk.offset:
            raise WireError(f"a chunk of {len(chunk.data)} bytes does not fit into {info.name}")
        if xxhash.xxh3_64_intdigest(chunk.data) != chunk.checksum:
            raise Damaged(f"a chunk of {info.name} at {chunk.offset} was damaged during the transfer")
        self._append(memoryview(chunk.data))
        if info.digest:
            self._digest.update(chunk.data)
        elif self.check is not None:
            self.check.feed(chunk.offset, bytes(chunk.data))
        if self._offset == info.size:
            self._next_file(info)
        return len(chunk.data)

    def _next_file(self, info: FileInfo) -> None:
        if info.digest and self._digest.digest() != info.digest:
            self.close()
            (self.directory / info.name).unlink()
            raise Damaged(
                f"the checksum of {info.name} does not match, although each chunk has arrived intact; "
                "if this happens again, the disk or the memory of the leader is faulty"
            )
        self._end_file()
        while not self.complete and self._files[self._file].size == 0:
            self._begin_file(0, resume=False)
            self._end_file()
        if not self.complete:
            self._begin_file(0, resume=False)

    def _append(self, data: memoryview) -> None:
        step = THRESHOLDS.snapshot_sync_bytes
        while data:
            if self._offset and not self._offset % step:
                self._sync_file()
            written = os.pwrite(self._descriptor, data[: step - self._offset % step], self._offset)
            # This makes the kernel begin to write, so that the next sync has less to wait for.
            system_calls.advise(self._descriptor, self._offset, written, os.POSIX_FADV_DONTNEED)
            data = data[written:]
            self._offset += written

    def _sync_file(self) -> None:
        try:
            os.fsync(self._descriptor)
        except OSError:
            self.discard()  # the kernel may have dropped the data, and would not report that again
            raise

    def sync(self) -> None:
        """Sync the directory. The files are synced already."""
        descriptor = os.open(self.directory, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)

    def hand_over(self) -> Path:
        """Rename the complete directory, so that later transfers do not change it, and return its path.

        This is fast enough for the event loop's thread.
        """
        number = 0
        while (target := self._root / f"{COMPLETE_PREFIX}{self._identity}-{number}").exists():
            number += 1
        return self.directory.rename(target)

    def discard(self) -> None:
        self.close()
        shutil.rmtree(self.directory, ignore_errors=True)

    def close(self) -> None:
        if self._descriptor >= 0:
            os.close(self._descriptor)
        self._descriptor = -1

    def _intact_prefix(self, position: int) -> int:
        """Return how many bytes of a file can be kept. A complete file with a wrong checksum is deleted."""
        info = self._files[position]
        path = self.directory / info.name
        try:
            size = path.stat().st_size
        except FileNotFoundError:
            return 0
        if not info.digest and size <= info.size:
            is_synced = any((self.directory / later.name).exists() for later in self._files[position + 1 :])
            step = THRESHOLDS.snapshot_sync_bytes
            return size if is_synced or self.was_written_here else max(size - 1, 0) // step * step
        if size < info.size:
            return size
        if size == info.size and self._hash(path, size).digest() == info.digest:
            return size
        path.unlink()
        return 0

    def _hash(self, path: Path, limit_bytes: int) -> xxhash.xxh3_128:
        digest = xxhash.xxh3_128()
        with path.open("rb", buffering=0) as file:
            while limit_bytes and (block := file.read(min(_HASH_BLOCK_BYTES, limit_bytes))):
                if self.stop.is_set():
                    raise Stopped
                digest.update(block)
                limit_bytes -= len(block)
        return digest

    def _begin_file(self, offset: int, resume: bool) -> None:
        path = self.directory / self._files[self._file].name
        flags = os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC | (0 if resume else os.O_TRUNC)
        self._descriptor = os.open(path, flags, 0o600)
        self._offset = offset
        self._digest = self._hash(path, offset if self._files[self._file].digest else 0)
        if offset:
            os.ftruncate(self._descriptor, offset)

    def _end_file(self) -> None:
        self._sync_file()
        self.close()
        self._file += 1
        self._offset = 0
