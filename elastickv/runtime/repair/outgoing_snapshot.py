"""A snapshot on its way to a member. Its files exist on no disk of the sender: they are read from the state.

The records are checked first. Then the state is copied twice, because a transfer begins with the size and the checksum
of each file.
"""

from __future__ import annotations

import threading
from pathlib import Path

import xxhash

from elastickv.errors import Fault, KvError
from elastickv.raft.types import SnapshotMeta
from elastickv.storage.lmdb_copy import BLOCK_BYTES
from elastickv.storage.lmdb_engine import LmdbEngine
from elastickv.storage.lmdb_env import DATA_FILE
from elastickv.storage.snapshot_file import MANIFEST, Snapshot, SnapshotPart, encode_manifest


class OutgoingSnapshot:
    """Implements `transport.base.SnapshotSource`."""

    def __init__(self, engine: LmdbEngine, cluster_id: str) -> None:
        """Take the present state of an engine that is not being written."""
        applied = engine.applied()
        self.meta = SnapshotMeta(applied.index, applied.term, applied.conf_state)
        self._conf_index = applied.conf_index
        self._cluster_id = cluster_id
        self._manifest = b""
        self._why_closed = ""
        self._reading = self._has_read = False
        self._records = engine.snapshot()
        self._copy = engine.copy()

    def scan(self, stop: threading.Event) -> list[tuple[str, int, bytes]]:
        self._reading = True
        try:
            self._records.check(stop)
        except KvError as error:
            raise (KvError(Fault.OVERLOAD, self._why_closed) if self._why_closed else error) from None
        total, size = xxhash.xxh3_128(), 0
        while block := self.read(DATA_FILE, size, BLOCK_BYTES, stop):
            total.update(block)
            size += len(block)
        part = SnapshotPart(DATA_FILE, size, total.hexdigest())
        manifest = encode_manifest(Snapshot(Path(), self.meta, self._conf_index, self._cluster_id, (part,)))
        self._manifest = manifest
        return [(DATA_FILE, size, total.digest()), (MANIFEST, len(manifest), xxhash.xxh3_128_digest(manifest))]

    def read(self, name: str, offset: int, size: int, stop: threading.Event) -> bytes:
        if name == MANIFEST:
            return self._manifest[offset : offset + size]
        self._reading = True
        try:
            return self._copy.read(offset, size, stop)
        finally:
            self._has_read, self._reading = True, False

    def is_active(self) -> bool:
        """Report whether the state has been read since the last call. Resuming a transfer is one long read."""
        active, self._has_read = self._reading or self._has_read, False
        return active

    def close(self, why: str) -> None:
        """Let the state use the pages of the snapshot again. Waits for the disk."""
        self._why_closed = why
        self._copy.close(why)
        with self._records.in_use:
            self._records.close()
