"""Decides up to which entry the Raft log is truncated.

The log is never truncated beyond the applied index of the state on disk. Before that index, it keeps entries for slow
followers, for the receivers of snapshots and for archives, as far as the disk space allows.

Some entries always stay (`least`). More stay only while a member lacks them (`most`), so the log of a healthy cluster
is short. Followers keep them too, because they may lead next; they know from `members.acknowledged` what each member
has.
"""

from __future__ import annotations

import logging
from collections import deque
from typing import NamedTuple

from elastickv.marks import reached
from elastickv.raft.types import NodeId
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.disk.space import DiskSpace
from elastickv.runtime.replica import Replica
from elastickv.storage.log.writer import LogWriter
from elastickv.thresholds import THRESHOLDS

_log = logging.getLogger(__name__)

MAX_KEPT_BYTES = 4 << 30
MAX_KEPT_ENTRIES = 2_000_000
"""The limits for what is kept for absent members and archives, because a node reads the whole log when it starts."""
ARCHIVE_SHARE = 0.1
"""The log keeps entries for an archive while it has at most this share of its disk."""
_STATE_SHARE = 2
"""A member must also apply the entries, so a snapshot is cheaper than a log of more than half the size of the data."""
_DISK_SHARE = 4
"""The entries for absent members may take a quarter of the spare disk space."""


class Amount(NamedTuple):
    """An amount of log entries."""

    entries: int
    size_bytes: int


class Truncation:
    def __init__(self, replica: Replica, writer: LogWriter, reserve: Reserve) -> None:
        self._replica = replica
        self._writer = writer
        self._reserve = reserve
        self.logged_bytes = 0
        """The size of all entries that this process has applied."""
        self._truncated_to = replica.log.first_index()
        self._marks: deque[tuple[int, int]] = deque()
        """(applied index, size of all entries up to it), about one per megabyte, to truncate the log by size."""
        self._too_old = 0
        """The index up to which the entries exceed the size of `least`."""
        settings = replica.settings
        self.least = Amount(
            settings.least_log_retain if settings.log_retain is None else settings.log_retain,
            settings.least_log_retain_bytes if settings.log_retain_bytes is None else settings.log_retain_bytes,
        )
        """What stays in the log even if no member needs it, unless the disk space is scarce."""
        self.most = Amount(MAX_KEPT_ENTRIES, MAX_KEPT_BYTES)
        """What stays in the log for a member that lacks it."""
        self.affordable_bytes = MAX_KEPT_BYTES
        """How much of the disk the log may take for entries that wait."""
        self._space: DiskSpace | None = None

    def adapt(self, space: DiskSpace) -> None:
        """Set `most` according to the size of the data, the free space and the operator's limits."""
        replica = self._replica
        entries, size_bytes = replica.settings.log_retain, replica.settings.log_retain_bytes
        self._space = space
        spare_bytes = 0 if space.scarce else max(space.spare_for_log + replica.log.used_bytes(), 0)
        self.affordable_bytes = spare_bytes // _DISK_SHARE
        self.most = Amount(
            MAX_KEPT_ENTRIES if entries is None else min(entries, MAX_KEPT_ENTRIES),
            min(
                MAX_KEPT_BYTES if size_bytes is None else min(size_bytes, MAX_KEPT_BYTES),
                replica.engine.used_bytes() // _STATE_SHARE,
                self.affordable_bytes,
            ),
        )

    def is_too_long_after(self, index: int) -> bool:
        """Whether the log after a snapshot exceeds an operator's limit, or costs more than a new snapshot."""
        replica = self._replica
        log, entries, size_bytes = replica.log, replica.settings.log_retain, replica.settings.log_retain_bytes
        if size_bytes is None:
            size_bytes = max(self.least.size_bytes, replica.engine.used_bytes() // _STATE_SHARE)
        return (entries is not None and log.last_index() - index > entries) or log.bytes_after(index) > size_bytes

    def positions(self) -> dict[NodeId, int]:
        """Return the last entry that each member is known to have."""
        replica = self._replica
        known = {member: replica.node.acknowledged.get(member, 0) for member in replica.peers.members}
        known[replica.settings.node_id] = replica.log.last_index()
        matches = {member: progress.match for member, progress in replica.node.status().progress.items()}
        return {member: matches.get(member) or index for member, index in known.items()}

    def note_applied(self, index: int, size_bytes: int) -> None:
        """Note that entries of this size were applied, up to `index`."""
        self.logged_bytes += size_bytes
        if not self._marks or self.logged_bytes - self._marks[-1][1] >= THRESHOLDS.log_mark_bytes:
            self._marks.append((index, self.logged_bytes))

    def restored(self, index: int) -> None:
        """Note that the log begins again after a snapshot."""
        self._truncated_to = index + 1

    def truncate_if_due(self, flushed_index: int) -> bool:
        """Truncate the log if it has enough entries that nobody needs. Return whether a truncation has begun."""
        replica, scarce, marks = self._replica, self._reserve.scarce, self._marks
        if replica.stopping:
            return False  # the log writer may have ended already; the log is truncated after the next start
        settings = replica.settings
        # The applied entries that stay in the log for slow followers are limited in number and in size.
        while marks and self.logged_bytes - marks[0][1] > self.least.size_bytes:
            self._too_old = marks.popleft()[0]
        kept_for_followers = 0 if scarce else self.least.entries
        index = max(self._too_old, replica.machine.index - kept_for_followers)
        index = min(index, flushed_index, self._needed_after_snapshots())
        urgent = self._too_old > self._truncated_to or scarce
        due_at = self._truncated_to + (1 if urgent else settings.snapshot_entries)
        if index < due_at or (index := self._spare_for_archives(self._spare_for_members(index))) < due_at:
            return False
        self._truncated_to = index
        self._writer.compact(index)
        return True

    def truncate_now(self, flushed_index: int) -> None:
        """Truncate the log, and keep no entries for slow followers, because an administrator has asked for
        a snapshot."""
        index = self._spare_for_archives(min(flushed_index, self._needed_after_snapshots()))
        if index >= self._truncated_to:
            self._truncated_to = index
            self._writer.compact(index)

    def remove_retired_files(self, index: int, *, spares_members: bool) -> None:
        """Truncate the log up to this flushed entry, unless it is needed, and remove the files that are then free."""
        self.truncate_now(self._spare_for_members(index) if spares_members else index)
        self._writer.discard_unreadable(0)

    def _needed_after_snapshots(self) -> int:
        """Return up to which entry the log may be truncated, so that the receivers of snapshots can continue.

        No other limit applies to these entries than the disk, because without them a snapshot was sent in vain."""
        log, space = self._replica.log, self._space
        index = log.needed_from()
        if space is None or not space.log_must_shrink or log.bytes_after(index) <= space.log_room.reserve // 4:
            return index
        if index >= self._truncated_to - 1:
            _log.warning("the log entries after the snapshot at %d are no longer kept: %s", index, space.log_room)
        return log.last_index()

    def _spare_for_members(self, index: int) -> int:
        """Return up to which entry the log may be truncated instead of `index`, so that absent members can continue.

        A member that needs a snapshot anyway counts too, because only the leader knows at which entry it gets one."""
        log, most = self._replica.log, self.most
        needed_after = min(self.positions().values())
        kept_after = max(needed_after, log.last_index() - most.entries, log.index_before(most.size_bytes))
        if kept_after >= index:
            return index
        reached("the log keeps more entries for a member that is behind")
        return kept_after

    def _spare_for_archives(self, index: int) -> int:
        """Return up to which entry the log may be truncated instead of `index`, so that archives can continue.

        As with a replication slot of PostgreSQL, an archive that lags too far behind loses its entries."""
        replica, log = self._replica, self._replica.log
        needed = [
            first_needed
            for first_needed in replica.archives.needed(replica.data_dir.cluster_id)
            if log.first_index() <= first_needed <= index
        ]
        if not needed:
            return index
        disk_bytes = replica.data_dir.space_of(replica.data_dir.log_dir)[1]
        too_large = log.used_bytes() > min(disk_bytes * ARCHIVE_SHARE, MAX_KEPT_BYTES)
        if not (self._reserve.scarce or too_large or log.last_index() - min(needed) > MAX_KEPT_ENTRIES):
            return min(needed) - 1
        _log.warning(
            "the log entries from %d on are no longer kept for the archive: they need too much space", min(needed)
        )
        return index
