"""The log of a group, with the snapshot that can be sent instead of truncated entries."""

from __future__ import annotations

from elastickv.raft.storage import Compacted, SnapshotPending
from elastickv.raft.types import Entry, SnapshotMeta
from elastickv.storage.codec import Corruption
from elastickv.storage.log.disk_log import DiskLog


class GroupLog(DiskLog):
    """Provides snapshots to the Raft core. When there is none, `snapshot_wanted` asks the runtime to create one."""

    snapshot_wanted = False

    def entries(self, low: int, high: int, max_bytes: int) -> list[Entry]:
        """Like `DiskLog.entries`, but a record that cannot be read counts as truncated, so a follower gets a snapshot
        instead, and an archive a new backup. `repair.damaged_log` then removes the record.

        The Raft core reads entries in the middle of its steps, and expects no other error."""
        try:
            return super().entries(low, high, max_bytes)
        except Corruption as error:
            raise Compacted(f"the log cannot be read: {error}") from error
        except MemoryError as error:
            raise Compacted("there is no memory to read the log") from error

    def snapshot(self) -> SnapshotMeta:
        meta = super().snapshot() if self.has_snapshot else None
        if meta is None or meta.index + 1 < self.first_index():
            # There is no snapshot, or entries that follow it have been truncated.
            self.snapshot_wanted = True
            raise SnapshotPending("there is no snapshot to send yet")
        return meta

    has_snapshot = False

    kept_after: int | None = None
    """The index of the oldest snapshot whose receiver still needs the entries after it."""
    kept_for_draft: int | None = None
    """The index after which a defragmentation still needs the entries."""

    caught_up_to: int | None = None
    """The last entry of the slowest member that has installed a snapshot, and is getting the entries after it."""

    def needed_from(self) -> int:
        """Return the index up to which the log may be truncated without making a snapshot or a draft useless."""
        needed = (self.last_index(), self.kept_after, self.caught_up_to, self.kept_for_draft)
        return min(index for index in needed if index is not None)

    def set_snapshot(self, meta: SnapshotMeta | None) -> None:
        super().set_snapshot(meta)
        self.has_snapshot = meta is not None
        self.snapshot_wanted = False
