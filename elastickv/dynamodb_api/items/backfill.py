"""Fills new indexes, also those of deadlines, and restored tables in the background.

Writes update the index as soon as it exists. Older items are added in steps, and then the index becomes ACTIVE. A new
leader begins with the first item again, because adding an item twice has no effect.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial

from elastickv.dynamodb_api.items import deadlines
from elastickv.dynamodb_api.items.items import fill
from elastickv.dynamodb_api.items.restores import restore_step
from elastickv.dynamodb_api.tables import tables
from elastickv.dynamodb_api.tables.tables import Index, Table
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS


def backfill_step(view: View, table: Table, index: Index, after: bytes) -> bytes:
    """Add the next items after the engine key `after` (b"": from the first item). Returns the last key, or b"" when the
    index has become ACTIVE."""
    reached = fill(view, table, index, after, THRESHOLDS.filled_items)
    if not reached:
        _activate(view, table, index)
    return reached


def _activate(view: View, table: Table, index: Index) -> None:
    indexes = [
        {**definition, "IndexStatus": "ACTIVE"} if definition["Id"] == index.id else definition
        for definition in table.raw["GlobalSecondaryIndexes"]
    ]
    tables.save(view, {**table.raw, "GlobalSecondaryIndexes": indexes})


def _unfinished(view: View, table: Table) -> Iterator[tuple[int, Callable[[bytes], bytes]]]:
    """Yield the IDs of the table and its indexes that are not ACTIVE yet, and the functions that fill them."""
    if table.restoring:
        yield table.id, partial(restore_step, view, table)
    for index in table.indexes.values():
        if index.status != "ACTIVE":
            yield index.id, partial(backfill_step, view, table, index)
    if deadlines.are_missing(view, table):
        # An index that does not exist yet begins with the first item in any case.
        yield table.raw.get("Deadlines", {}).get("Id", 0), partial(deadlines.backfill_step, view, table)


def count_unfinished(view: View) -> int:
    return sum(1 for table in tables.all_tables(view) for _ in _unfinished(view, table))


class Backfill:
    """Fills all indexes and restored tables that are not ACTIVE yet."""

    def __init__(self) -> None:
        self._reached: dict[int, bytes] = {}
        """The position of the last added item, by the ID of the index or table."""

    def reset(self) -> None:
        """Start from the beginning, because this node begins to serve, or executed writes were dropped."""
        self._reached.clear()

    def step(self, view: View, claim_room: Callable[[], object] = lambda: None) -> int:
        """Call `claim_room`, and add some items to one index or table. Returns 0 when there is nothing to do."""
        for table in tables.all_tables(view):
            for identity, fill_next in _unfinished(view, table):
                claim_room()
                reached = fill_next(self._reached.get(identity, b""))
                if reached:
                    self._reached[identity] = reached
                else:
                    self._reached.pop(identity, None)
                return 1
        self._reached.clear()  # an index or table may have been deleted before it was filled
        return 0
