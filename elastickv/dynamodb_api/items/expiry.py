"""Time to live: deletes expired items in the background.

As in AWS, clients can read an expired item until it is deleted. The index of `deadlines` tells which have expired.
Tables whose index cannot be filled, because the disk is full, are scanned.

An item is expired when the attribute is a number of Unix seconds in the past, but not more than five years ago. AWS has
this limit because such a number is probably not a timestamp.
"""

from __future__ import annotations

from functools import partial
from typing import Final, NamedTuple

from elastickv.dynamodb_api.items import deadlines, items, records
from elastickv.dynamodb_api.tables import steps, streams, tables
from elastickv.dynamodb_api.tables.tables import Table
from elastickv.dynamodb_api.tables.watch import Watch
from elastickv.errors import Fault, KvError
from elastickv.kv.background.steps import Step, each
from elastickv.kv.keyspace import prefix_end, u64
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS

OLDEST_SECONDS: Final = 5 * 365 * 24 * 3600
_WORTHWHILE: Final = 10
"""A scan is not slowed down while it deletes at least one item in this many."""
_TABLE_COST: Final = 5
"""Checking the index of one table takes as long as deleting this many items."""


class _Note(NamedTuple):
    name: str
    deadlines: bytes
    """The prefix of the table's index if that is complete."""


def _notes_of(table: Table) -> tuple[_Note, ...]:
    return (_Note(table.name, table.deadlines if table.has_all_deadlines else b""),) if table.ttl_attribute else ()


def _due(view: View, index: bytes) -> tuple[bytes, bytes]:
    """The range of the expired entries in the index with this prefix."""
    now = view.now_ms // 1000
    return index + u64(max(0, now - OLDEST_SECONDS)), index + u64(now + 1)


class Expiry:
    def __init__(self) -> None:
        self._tables = Watch(_notes_of)
        self._position = 0
        """The position of the present table in the notes of `_tables`."""
        self._reached = b""
        """The last key that was read in the present table: the key of an item or of an index entry."""
        self.feeders = steps.Feeders()
        self.expired = 0
        """How many items were deleted since the start."""
        self.overdue_seconds = 0.0
        """How long ago the item that was deleted last had expired; 0 once all expired items are deleted."""
        self.searching = False
        """The last step has scanned items, of which few had expired. The next one is not urgent."""

    @property
    def table_count(self) -> int:
        return len(self._tables.notes)

    def reset(self) -> None:
        """Start from the beginning, because this node begins to serve, or executed writes were dropped."""
        self._position = 0
        self._reached = b""
        self._tables.reset()

    def step(self, view: View, limit: int) -> bool:
        """Look at up to `limit` items. Returns True after the last table; the next step then begins again."""
        self.searching = False
        if not (self._position or self._reached or self._tables.follow(view)):
            return False
        notes, first, step = self._tables.notes, self._position, Step(view)
        for position in range(first, min(len(notes), first + limit // _TABLE_COST + 1)):
            if position > first and step.is_over():
                break
            expired = self.expired
            self._reached = self._continue(view, notes[position], limit)
            self._position = position if self._reached else position + 1
            if self._reached or self.searching or self.expired > expired:
                break
        if self._position < len(notes):
            return False
        self._position, self.overdue_seconds = 0, 0.0
        return True

    def _continue(self, view: View, note: _Note, limit: int) -> bytes:
        """Delete the next expired items of a table, and return the new value of `_reached`."""
        if note.deadlines and not any(view.scan(*_due(view, note.deadlines))):
            return b""
        table = tables.find(view, note.name)
        if table is None or not table.ttl_attribute:
            return b""
        # A backup or the stream would keep the items, so each deletion would be refused.
        if (view.full and table.versions is not None) or (view.reserve_is_low and streams.keeps_old_items(table)):
            return b""
        if deadlines.are_missing(table) and not view.full:
            return b""  # the index is being filled, which is faster than a scan
        self.feeders.add(table.deadlines or table.prefix)
        return self._follow_index(view, table, limit) if table.has_all_deadlines else self._scan(view, table, limit)

    def _start(self, prefix: bytes, first: bytes) -> bytes:
        return self._reached + b"\0" if self._reached.startswith(prefix) else first

    def _follow_index(self, view: View, table: Table, limit: int) -> bytes:
        """Delete the next expired items. Returns the last entry, or b"" if no more have expired."""
        first, end = _due(view, table.deadlines)
        entries, ended = steps.read_batch(
            view, self._start(table.deadlines, first), end, _most_deletions(table, limit), 1
        )
        size = done = 0
        for _, record_bytes in each(
            view,
            [deadlines.item_key(table, entry) for entry, _ in entries],
            lambda engine_key: self._remove_if_expired(view, table, engine_key, view.get(engine_key)),
            partial(items.keys_read_by_write, table),
        ):
            done += 1
            size += record_bytes
            if size >= THRESHOLDS.expired_bytes:
                return entries[done - 1][0]
        return b"" if ended and done == len(entries) else entries[done - 1][0]

    def _scan(self, view: View, table: Table, limit: int) -> bytes:
        """Look at the next items. Returns the key of the last one, or b"" at the end of the table."""
        start = self._start(table.prefix, table.prefix)
        found, ended = steps.read_batch(
            view, start, prefix_end(table.prefix), limit, THRESHOLDS.housekeeping_read_bytes
        )
        now = view.now_ms // 1000
        due = [pair for pair in found if now - OLDEST_SECONDS <= deadlines.possible_deadline(table, pair[1]) <= now]
        expired, size, done = self.expired, 0, 0
        for (engine_key, _), record_bytes in each(
            view,
            due,
            lambda pair: self._remove_if_expired(view, table, *pair),
            lambda pair: items.keys_read_by_write(table, pair[0]),
        ):
            done += 1
            size += record_bytes
            if size >= THRESHOLDS.expired_bytes or self.expired - expired >= _most_deletions(table, limit):
                return engine_key
        if done < len(due):
            return due[done - 1][0]
        self.searching = (self.expired - expired) * _WORTHWHILE < len(found)
        return b"" if ended else found[-1][0]

    def _remove_if_expired(self, view: View, table: Table, engine_key: bytes, record: bytes | None) -> int:
        """Returns the size of the record."""
        if record is None:
            return 0
        item = records.decode(record)
        now = view.now_ms // 1000
        deadline = deadlines.of_item(table, item)
        if now - OLDEST_SECONDS <= deadline <= now:
            self.overdue_seconds = now - deadline
            remove = partial(
                items.remove, table=table, engine_key=engine_key, before=record, old=item, identity=streams.TTL_IDENTITY
            )
            try:
                view.atomically(remove) if view.reserve_is_low else remove(view)
            except KvError as error:
                if not (view.reserve_is_low and error.fault is Fault.DISK_FULL):
                    raise
                self.searching = True  # the item is smaller than its record in the stream, and stays for now
            else:
                self.expired += 1
        return len(record)


def _most_deletions(table: Table, limit: int) -> int:
    """Return how many items one step may delete. Each index, the stream and backups make a deletion more expensive."""
    return max(1, limit // (2 + 2 * len(table.indexes) + bool(table.stream_view) + (table.versions is not None)))
