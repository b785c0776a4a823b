"""The interface through which the Raft core reads the log.

The core never writes: it returns new entries in a `Ready`, and the caller writes them. `elastickv.storage.log.disk_log`
implements it.
"""

from __future__ import annotations

from typing import Protocol

from elastickv.raft.types import ConfState, Entry, HardState, SnapshotMeta


class StorageError(Exception):
    """The requested data is not available."""


class Compacted(StorageError):
    """The entry has been truncated from the beginning of the log."""


class Unavailable(StorageError):
    """The index is higher than that of the last entry."""


class SnapshotPending(StorageError):
    """There is no snapshot yet; try again later."""


class LogStorage(Protocol):
    """Reads a log on disk. The methods are called on the event loop's thread and must not wait for a sync."""

    def initial_state(self) -> tuple[HardState, ConfState]:
        """Return the hard state, and the configuration as of the applied index of the state on disk."""
        ...

    def entries(self, low: int, high: int, max_bytes: int) -> list[Entry]:
        """Return the entries low <= index < high that fit in `max_bytes`, but at least one.

        Raises `Compacted` when low < first_index(), `Unavailable` when high > last_index() + 1.
        """
        ...

    def term(self, index: int) -> int:
        """Return the term of an entry, or of the last truncated one, first_index() - 1. Raises like `entries`."""
        ...

    def first_index(self) -> int:
        """Return the index of the first entry; 1 for a log that was never truncated."""
        ...

    def last_index(self) -> int:
        """Return the index of the last entry, or of the last truncated one when the log is empty; 0 for a new log."""
        ...

    def snapshot(self) -> SnapshotMeta:
        """Return the newest snapshot that can be sent. Raises `SnapshotPending` when there is none yet."""
        ...
