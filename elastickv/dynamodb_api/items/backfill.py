"""Fills new indexes, also those of deadlines, and restored tables in the background.

Writes update the index as soon as it exists. Older items are added in steps, and then the index becomes ACTIVE. All
unfinished indexes and tables take turns. A new leader continues at the stored position (`positions`). In earlier
formats it begins with the first item again, because adding an item twice has no effect.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterator
from functools import partial
from operator import attrgetter
from typing import NamedTuple

from elastickv.dynamodb_api.items import deadlines, positions
from elastickv.dynamodb_api.items.items import fill
from elastickv.dynamodb_api.items.positions import START, Position
from elastickv.dynamodb_api.items.restores import backup_of, restore_step
from elastickv.dynamodb_api.tables import tables
from elastickv.dynamodb_api.tables.tables import Index, Table
from elastickv.kv.views.view import View
from elastickv.long_work import Fillings, LongWork
from elastickv.thresholds import THRESHOLDS


def backfill_step(view: View, table: Table, index: Index, position: Position = START) -> Position | None:
    """Add the next items. Returns the new position, or None when the index has become ACTIVE."""
    following = fill(view, table, index, position, THRESHOLDS.filled_items)
    positions.store(view, index.id, following)
    if following is None:
        _activate(view, table, index)
    return following


def _activate(view: View, table: Table, index: Index) -> None:
    indexes = [
        {**definition, "IndexStatus": "ACTIVE"} if definition["Id"] == index.id else definition
        for definition in table.raw["GlobalSecondaryIndexes"]
    ]
    tables.save(view, {**table.raw, "GlobalSecondaryIndexes": indexes})


class _Filling(NamedTuple):
    table: Table
    id: int
    """The ID of the table or index that is filled; 0 for an index of deadlines that does not exist yet."""
    name: str
    step: Callable[..., Position | None]
    """Takes `view` and `position` by name."""

    @property
    def turn(self) -> tuple[int, int]:
        return self.table.id, self.id


def _unfinished(view: View, table: Table) -> Iterator[_Filling]:
    if table.restoring:
        yield _Filling(table, table.id, f"restored table {table.name}", partial(restore_step, table=table))
    for index in table.indexes.values():
        if index.status != "ACTIVE":
            name = f"index {index.name} of table {table.name}"
            yield _Filling(table, index.id, name, partial(backfill_step, table=table, index=index))
    if deadlines.are_missing(view, table):
        identity, name = table.raw.get("Deadlines", {}).get("Id", 0), f"TTL index of table {table.name}"
        yield _Filling(table, identity, name, partial(deadlines.backfill_step, table=table))


def _total_bytes(view: View, table: Table) -> int:
    """The size of the items that a filling of this table reads. For a restore to a point in time, it is an estimate."""
    return backup_of(view, table).size_bytes if table.restoring else tables.counts(view, table.id)[1]


def count_unfinished(view: View) -> int:
    return sum(1 for table in tables.all_tables(view) for _ in _unfinished(view, table))


class Backfill:
    """Fills all indexes and restored tables that are not ACTIVE yet."""

    def __init__(self, long_work: LongWork | None = None) -> None:
        self._reached: dict[int, Position] = {}
        """The positions by the ID of the index or table, for formats that do not store them."""
        self._fillings: list[_Filling] = []
        self._version = (-1, 0)
        """The versions of the catalog and of the format from which `_fillings` comes."""
        self._last_turn = (0, 0)
        self._shown: Fillings[tuple[int, int]] = Fillings(long_work or LongWork())

    def reset(self) -> None:
        """Forget what is in memory, because the leadership has changed, or executed writes were dropped."""
        self._reached.clear()
        self._version = (-1, 0)
        self._shown.keep_only(())

    def step(self, view: View, claim_room: Callable[[], object] = lambda: None) -> int:
        """Call `claim_room`, and add some items to the next index or table. Returns 0 when there is nothing to do."""
        self._follow_catalog(view)
        fillings = self._fillings
        if not fillings:
            return 0
        filling = fillings[bisect_right(fillings, self._last_turn, key=attrgetter("turn")) % len(fillings)]
        self._last_turn = filling.turn  # first, so that a step that keeps failing holds up no other table
        position = positions.load(view, filling.id) or self._reached.get(filling.id, START)
        self._shown.show(filling.turn, filling.name, position.done_bytes, _total_bytes(view, filling.table))
        claim_room()
        following = filling.step(view=view, position=position)
        if following is not None and filling.id:
            self._reached[filling.id] = following
        return 1

    def _follow_catalog(self, view: View) -> None:
        version = (tables.version(view), view.format_version)
        if version == self._version:
            return
        fillings = [filling for table in tables.all_tables(view) for filling in _unfinished(view, table)]
        self._fillings, self._version = sorted(fillings, key=attrgetter("turn")), version
        self._reached = {each.id: self._reached[each.id] for each in fillings if each.id in self._reached}
        self._shown.keep_only({filling.turn for filling in fillings})
