"""Decides up to which entry the Raft log is truncated.

The log is never truncated beyond the applied index of the state on disk. Before that index, it keeps entries for slow
followers, for the receivers of snapshots and for archives, as far as the disk space allows.
"""

from __future__ import annotations

import logging
from collections import deque

from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.replica import Replica
from elastickv.storage.log_writer import LogWriter
from elastickv.thresholds import THRESHOLDS

_log = logging.getLogger(__name__)

ARCHIVE_SHARE = 0.1
ARCHIVE_BYTES = 4 << 30
ARCHIVE_ENTRIES = 1_000_000
"""The log keeps entries for an archive while it has at most this share of its disk, size and length. A node reads the
whole log when it starts, and needs memory for each record."""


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
        """The index up to which the entries exceed `log_retain_bytes`, and so are not kept for slow followers."""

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
        while marks and self.logged_bytes - marks[0][1] > settings.log_retain_bytes:
            self._too_old = marks.popleft()[0]
        kept_for_followers = 0 if scarce else settings.log_retain
        index = max(self._too_old, replica.machine.index - kept_for_followers)
        index = min(index, flushed_index, replica.log.needed_from())
        urgent = self._too_old > self._truncated_to or scarce
        due_at = self._truncated_to + (1 if urgent else settings.snapshot_entries)
        if index < due_at or (index := self._spare_for_archives(index)) < due_at:
            return False
        self._truncated_to = index
        self._writer.compact(index)
        return True

    def truncate_now(self, flushed_index: int) -> None:
        """Truncate the log, and keep no entries for slow followers, because an administrator has asked for
        a snapshot."""
        index = self._spare_for_archives(min(flushed_index, self._replica.log.needed_from()))
        if index >= self._truncated_to:
            self._truncated_to = index
            self._writer.compact(index)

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
        too_large = log.used_bytes() > min(disk_bytes * ARCHIVE_SHARE, ARCHIVE_BYTES)
        if not (self._reserve.scarce or too_large or log.last_index() - min(needed) > ARCHIVE_ENTRIES):
            return min(needed) - 1
        _log.warning(
            "the log entries from %d on are no longer kept for the archive: they need too much space", min(needed)
        )
        return index
