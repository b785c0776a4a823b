"""A snapshot on its way to a member. Its files are read from the state while they are sent.

Usually the state is read once, and the receiver checks the records. That is not possible while the state has a format
before 6, records without checksums, or a file that cannot be copied in its order. Then the receiver only compares a
checksum that it is told first, so the records are checked here, and the state is copied twice.
"""

from __future__ import annotations

import threading
from contextlib import closing, suppress
from pathlib import Path
from typing import Final

import xxhash

from elastickv.errors import Fault, KvError
from elastickv.formats import FileSince
from elastickv.long_work import Kind, Work
from elastickv.marks import reached
from elastickv.raft.types import SnapshotMeta
from elastickv.storage.io.bulk import BulkThrottle, Place, Scratch
from elastickv.storage.snapshot_file import MANIFEST, Snapshot, SnapshotPart, encode_manifest
from elastickv.storage.state.copy import BLOCK_BYTES
from elastickv.storage.state.environment import DATA_FILE
from elastickv.storage.state.lmdb_engine import LmdbEngine

REPEATED_BYTES: Final = 32 << 20
"""A receiver that resumes lacks less than this of what it has been sent: what was on its way, or not synced."""


class OutgoingSnapshot:
    """Implements `transport.base.SnapshotSource`."""

    def __init__(self, engine: LmdbEngine, cluster_id: str, name: str = "") -> None:
        """Take the present state of an engine that is not being written. No other snapshot may have this `name`; a
        snapshot without a name is sent with a checksum."""
        applied = engine.applied()
        self.meta = SnapshotMeta(applied.index, applied.term, applied.conf_state)
        self.work = Work(Kind.SENDING_SNAPSHOT)
        self.position = 0
        """Where the last part that was read for the receiver begins."""
        self._engine = engine
        self._conf_index = applied.conf_index
        self._cluster_id = cluster_id
        self._manifest = b""
        self._why_closed = ""
        self._size_bytes = 0
        self._records = engine.fixed_state()  # also checks the list of databases
        self._copy = engine.copy()
        can_be_checked = self._copy.is_in_file_order and not engine.lacks_checksums
        self._name = (
            name if can_be_checked and applied.conf_state.format_version >= FileSince.ONE_PASS_SNAPSHOTS else ""
        )
        if self._copy.is_in_file_order:
            self._records.close()
        self._lock = threading.Lock()
        self._scratch = Scratch(engine.directory, BulkThrottle(threading.Event()))
        self._set_aside: dict[int, Place] = {}
        """The blocks in the scratch file, by their numbers."""

    def scan(self, stop: threading.Event) -> list[tuple[str, int, bytes]]:
        size, digest = (self._copy.size_bytes(stop), b"") if self._name else self._check_and_hash(stop)
        part = SnapshotPart(DATA_FILE, size, digest.hex())
        snapshot = Snapshot(Path(), self.meta, self._conf_index, self._cluster_id, (part,), self._name)
        manifest = self._manifest = encode_manifest(snapshot)
        self._size_bytes = size
        return [(DATA_FILE, size, digest), (MANIFEST, len(manifest), xxhash.xxh3_128_digest(manifest))]

    def _check_and_hash(self, stop: threading.Event) -> tuple[int, bytes]:
        if self._copy.is_in_file_order:
            self._copy.check(stop, self.work, self._engine.directory)
            self.work.begin_step("hashing", self._copy.size_bytes(stop))
        else:
            try:
                self._records.check(stop, self.work)
            except KvError:
                self.require_open()
                raise
        total, size = xxhash.xxh3_128(), 0
        while block := self._copy.read(size, BLOCK_BYTES, stop):
            total.update(block)
            size += len(block)
            self.work.advance(len(block))
        return size, total.digest()

    def read(self, name: str, offset: int, size: int, stop: threading.Event) -> bytes:
        if name == MANIFEST:
            return self._manifest[offset : offset + size]
        number, skipped = divmod(offset, BLOCK_BYTES)
        with self._lock:
            self.require_open()
            self.position = offset
            if (place := self._set_aside.get(number)) is None:
                return self._copy.read(offset, size, stop)
            try:
                return self._scratch.read(place)[skipped : skipped + size]
            except OSError as error:
                raise KvError(Fault.INTERNAL, f"the snapshot cannot be read: {error}") from error

    def require_open(self) -> None:
        if self._why_closed:
            raise KvError(Fault.OVERLOAD, self._why_closed)

    def check_original(self, stop: threading.Event) -> None:
        reached("a leader checks its state, because a snapshot has arrived damaged")
        self._size_bytes = 0  # nothing is left to set aside
        self._copy.close()
        with closing(self._engine.copy()) as copy:
            self._copy = copy
            self.require_open()
            copy.check(stop, self.work, self._engine.directory)

    # bounding the growth of the state

    @property
    def bytes_to_set_aside(self) -> int:
        """How large the scratch file would be now; 0 if the snapshot cannot be set aside yet, or at all."""
        return self._size_bytes - self._first_needed() if self._size_bytes and self._copy.is_in_file_order else 0

    @property
    def scratch_bytes(self) -> int:
        return self._scratch.size_bytes

    def _first_needed(self) -> int:
        return max(0, self.position - REPEATED_BYTES) // BLOCK_BYTES * BLOCK_BYTES

    def set_aside(self) -> bool:
        """Move what the receiver may still need to a scratch file, at the speed of the disk, and let the state use the
        pages of the snapshot again. Return whether that has worked. Waits for the disk."""
        copy, never = self._copy, threading.Event()
        with suppress(KvError, OSError, MemoryError):  # the transfer goes on without the file, or meets the same error
            for offset in range(self._first_needed(), self._size_bytes, BLOCK_BYTES):
                block = copy.read(offset, BLOCK_BYTES, never)
                with self._lock:
                    self.require_open()
                    self._set_aside[offset // BLOCK_BYTES] = self._scratch.append(block)
            with self._lock:
                copy.close("the member has lost a part of the snapshot that it had received")
            reached("the rest of a snapshot is set aside")
            return True
        self._drop_scratch()
        return False

    def _drop_scratch(self) -> None:
        with self._lock:
            self._set_aside = {}
            self._scratch.close()

    def close(self, why: str) -> None:
        """Let the state use the pages of the snapshot again. Waits for the disk."""
        self._why_closed = why
        self._copy.close(why)
        with self._records.in_use:
            self._records.close()
        self._drop_scratch()
