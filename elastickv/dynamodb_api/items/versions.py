"""Earlier versions of items, from which tables are restored.

    D d <id:4> <key of the item> <timestamp:8>     the record of an item until it was changed at this time; empty if the
                                                   item did not exist

The ID is that of `Table.versions`. An item at a given time is its first version that was replaced later, or the present
item if there is none. With point-in-time recovery, every change keeps a version. For backups alone, the first change
after each backup is enough. See docs/decisions/0060-stored-items.md#backups.
"""

from __future__ import annotations

import random
from bisect import bisect_left, insort
from collections.abc import Iterable
from functools import partial
from heapq import merge
from operator import itemgetter
from typing import Final

from elastickv.dynamodb_api.tables import backups, steps, tables
from elastickv.dynamodb_api.tables.tables import Table, Versions, data_prefix
from elastickv.dynamodb_api.tables.watch import Watch
from elastickv.kv.background.steps import Step, attempt
from elastickv.kv.keyspace import prefix_end, read_u64, u64
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS

_STAMP_BYTES: Final = 8
_PRESENT: Final = b"\xff" * _STAMP_BYTES
"""The timestamp of the present item, which no change has replaced yet."""


def keep(view: View, table: Table, versions: Versions, engine_key: bytes, before: bytes | None) -> None:
    """Keep the present version of an item, which is about to be changed. `before` is its record. Raises
    KvError(DISK_FULL), also for deletions, because they free no space."""
    item = engine_key[len(table.prefix) :]
    if versions.all or not is_kept(view, versions, item):
        view.check_space()
        view.put(versions.prefix + item + u64(view.timestamp()), before or b"")


def is_kept(view: View, versions: Versions, item: bytes) -> bool:
    """Whether the newest backup has its version of an item. `item` is as in `first_needed`."""
    return next(view.scan(first_needed(versions, item), versions.prefix + item + _PRESENT), None) is not None


def first_needed(versions: Versions, item: bytes) -> bytes:
    """Return the key at which `keep` begins to read. `item` is the engine key without the prefix of the table."""
    return versions.prefix + item + u64(versions.newest + 1)


def position_after(item: bytes) -> bytes:
    """Return the position from which `read_past` continues with the next item."""
    return item + _PRESENT


def read_past(
    view: View, table_id: int, versions_id: int, timestamp: int, after: bytes, limit: int
) -> tuple[list[tuple[bytes, bytes]], bytes]:
    """Read some items of a table as they were at a time. `limit` is the number of records to look at.

    Returns a list of (engine key without the prefix of the table, record), and the position for `after` in the next
    call, which is b"" at the beginning and at the end.
    """
    items, versions = data_prefix(table_id), data_prefix(versions_id)
    item, reached = after[:-_STAMP_BYTES], after[-_STAMP_BYTES:]
    present = view.scan(items + item + (b"\0" if reached == _PRESENT else b""), prefix_end(items))
    past = view.scan(versions + after + (b"\0" if after else b""), prefix_end(versions))
    both: Iterable[tuple[bytes, bytes]] = merge(
        ((key[len(items) :] + _PRESENT, record) for key, record in present),
        ((key[len(versions) :], record) for key, record in past),
        key=itemgetter(0),
    )
    found: list[tuple[bytes, bytes]] = []
    size = 0
    known = b""
    replaced_later = u64(timestamp + 1)
    step = Step(view)
    for seen, (position, record) in enumerate(step.at_least_one(iter(both)), 1):
        item = position[:-_STAMP_BYTES]
        size += len(record)
        if item != known and position[-_STAMP_BYTES:] >= replaced_later:
            known = item
            if record:
                found.append((item, record))
        after = position_after(item) if item == known else position
        if seen == limit or size >= THRESHOLDS.housekeeping_decoded_bytes:
            return found, after
    return found, after if step.is_cut_short else b""


def _needs_of(table: Table) -> tuple[backups.Source | tuple[str, str], ...]:
    """Return the versions that a table keeps, and the backup from which it is being restored."""
    kept = () if table.versions is None else (backups.Source(table.name, table.id, table.versions.id),)
    return (*kept, backups.restore_of(table)) if table.restoring else kept


class _Sources:
    """Finds all tables with earlier versions of items, also deleted ones, and deletes expired backups on its way."""

    def __init__(self) -> None:
        self._tables = Watch(_needs_of)
        self._began_ms: int | None = None
        self._backups: steps.Walk | None = None
        self._found: dict[int, backups.Source] = {}
        self._in_use: set[tuple[str, str]] = set()

    def reset(self) -> None:
        self._tables.reset()
        self._began_ms = self._backups = None

    def step(self, view: View, limit: int) -> list[backups.Source] | None:
        """Returns None until all are found. The next step then begins again."""
        if self._began_ms is None:
            self._began_ms = view.now_ms
        if self._backups is None:
            if not self._tables.follow(view):
                return None
            self._found = {note.versions_id: note for note in self._tables.notes if isinstance(note, backups.Source)}
            self._in_use = {note for note in self._tables.notes if isinstance(note, tuple)}
            self._backups = steps.Walk(backups.CATALOG)
        for raw in self._backups.values(view, limit):
            backup = backups.load(raw)
            # An expired backup gets no further restore, so the walk through the tables has seen all of its restores.
            is_due = backup.has_expired(min(self._began_ms, view.now_ms))
            if not is_due or (backup.table_name, backup.id) in self._in_use:
                source = backups.source_of(backup)
                self._found[source.versions_id] = source
            elif attempt(view, partial(_remove, backup)) is None:
                return None
        if not self._backups.has_ended:
            return None
        self._began_ms = self._backups = None
        return list(self._found.values())


def _remove(backup: backups.Backup, view: View) -> bool:
    backups.remove(view, backup)
    return True


class _Timestamps:
    """Reads the timestamps of a table's backups. They are valid until the catalog changes, as each new backup does."""

    def __init__(self, source: backups.Source, version: int) -> None:
        self.source, self.version = source, version
        self.found: list[int] = []
        """In ascending order."""
        self._walk = steps.Walk(backups.prefix_of(source.name))

    def complete(self, view: View, limit: int) -> bool:
        """Read some more, and return whether all are read."""
        for raw in () if self._walk.has_ended else self._walk.values(view, limit):
            backup = backups.load(raw)
            if backup.table["Id"] == self.source.table_id:
                insort(self.found, backup.timestamp)
        return self._walk.has_ended


class Trim:
    """Deletes expired backups, and the versions that neither a backup nor point-in-time recovery needs any more."""

    def __init__(self) -> None:
        self._sources = _Sources()
        self._left: list[backups.Source] = []
        """The tables whose versions are not checked yet."""
        self._timestamps: _Timestamps | None = None
        self._reached = b""
        """The last version that was checked, as <key of the item> <timestamp>."""
        self._previous = b""
        """The last version that was checked and not deleted."""
        self.feeders = steps.Feeders()

    def reset(self) -> None:
        """Start from the beginning, because this node begins to serve, or executed writes were dropped."""
        self._sources.reset()
        self._left, self._timestamps = [], None
        self._reached = self._previous = b""

    def step(self, view: View, limit: int) -> tuple[bool, int]:
        """Check up to `limit` versions. Returns whether all are checked, and how many were deleted. After the last one,
        the next step begins again."""
        if not self._left:
            sources = self._sources.step(view, limit)
            if sources is None:
                return False, 0
            first = random.randrange(len(sources) + 1)  # so that every table has its turn if the leader changes often
            self._left = sources[first:] + sources[:first]
        step, bytes_left, deleted = Step(view), THRESHOLDS.housekeeping_read_bytes, 0
        while self._left:
            batch = attempt(view, partial(self._read_batch, limit, bytes_left))
            if batch is None:
                return False, deleted
            timestamps, horizon, pairs, ended = batch
            prefix = data_prefix(self._left[-1].versions_id)
            deleted_before = deleted
            for key, record in pairs:
                bytes_left -= len(record)
                self._reached = key[len(prefix) :]
                if self._needed(timestamps, horizon):
                    self._previous = self._reached
                else:
                    view.delete(key)
                    deleted += 1
            if deleted > deleted_before:
                self.feeders.add(prefix)
            if not ended:
                return False, deleted
            limit -= len(pairs) + len(timestamps) + 1
            self._left.pop()
            self._reached, self._previous, self._timestamps = b"", b"", None
            if self._left and (limit <= 0 or step.is_over()):
                return False, deleted
        return True, deleted

    def _read_batch(
        self, limit: int, max_bytes: int, view: View
    ) -> tuple[list[int], int, list[tuple[bytes, bytes]], bool] | None:
        """Return the timestamps of the present table's backups, `backups.horizon`, and the result of
        `steps.read_batch`; None until all timestamps are read."""
        source, version = self._left[-1], tables.version(view)
        if self._timestamps is None or self._timestamps.version != version:
            self._timestamps = _Timestamps(source, version)
        if not self._timestamps.complete(view, limit):
            return None
        timestamps, record = self._timestamps.found, backups.record_of(view, source)
        if record is not None:
            backups.correct_newest(view, record, timestamps[-1] if timestamps else 0)
        prefix = data_prefix(source.versions_id)
        pairs, ended = steps.read_batch(view, prefix + self._reached + b"\0", prefix_end(prefix), limit, max_bytes)
        return timestamps, backups.horizon(view, record), pairs, ended

    def _needed(self, timestamps: list[int], horizon: int) -> bool:
        """Whether the version at `_reached` is needed. The parameters come from `_read_batch`."""
        replaced = read_u64(self._reached, -_STAMP_BYTES)
        # The version was valid from the time when the one before it was replaced.
        same_item = self._previous[:-_STAMP_BYTES] == self._reached[:-_STAMP_BYTES]
        since = read_u64(self._previous, -_STAMP_BYTES) if same_item else 0
        oldest = bisect_left(timestamps, since)
        return replaced > horizon or (oldest < len(timestamps) and timestamps[oldest] < replaced)
