"""Fills new indexes, also those of deadlines, and restored tables in the background.

Writes update the index as soon as it exists. Older items are added in steps, and then the index becomes ACTIVE. All
unfinished indexes and tables take turns. A new leader continues at the stored position (`positions`).
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterator
from functools import partial
from typing import Final, NamedTuple

from elastickv.dynamodb_api.items import deadlines, positions
from elastickv.dynamodb_api.items.items import fill
from elastickv.dynamodb_api.items.positions import START, Position
from elastickv.dynamodb_api.items.restores import backup_of, restore_step
from elastickv.dynamodb_api.tables import tables
from elastickv.dynamodb_api.tables.tables import Index, Table
from elastickv.dynamodb_api.tables.watch import Watch
from elastickv.kv.views.view import View
from elastickv.long_work import Fillings, LongWork
from elastickv.thresholds import THRESHOLDS

_MAX_SHOWN: Final = 100
"""The status lists this many fillings."""

Turn = tuple[str, int]
"""The name of a table, and the ID of what is filled."""


def backfill_step(view: View, table: Table, index: Index, position: Position = START) -> None:
    """Add the next items. After the last one, the index becomes ACTIVE."""
    following = fill(view, table, index, position, THRESHOLDS.filled_items)
    positions.store(view, index.id, following)
    if following is None:
        _activate(view, table, index)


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
    step: Callable[..., None]
    """Takes `view` and `position` by name."""


def _unfinished(table: Table) -> Iterator[_Filling]:
    if table.restoring:
        yield _Filling(table, table.id, f"restored table {table.name}", partial(restore_step, table=table))
    for index in table.indexes.values():
        if index.status != "ACTIVE":
            name = f"index {index.name} of table {table.name}"
            yield _Filling(table, index.id, name, partial(backfill_step, table=table, index=index))
    if deadlines.are_missing(table):
        identity, name = table.raw.get("Deadlines", {}).get("Id", 0), f"TTL index of table {table.name}"
        yield _Filling(table, identity, name, partial(deadlines.backfill_step, table=table))


def _total_bytes(view: View, table: Table) -> int:
    """The size of the items that a filling of this table reads. For a restore to a point in time, it is an estimate."""
    return backup_of(view, table).size_bytes if table.restoring else tables.counts(view, table.id)[1]


def _turns_of(table: Table) -> tuple[Turn, ...]:
    return tuple(sorted((table.name, filling.id) for filling in _unfinished(table)))


class Backfill:
    """Fills all indexes and restored tables that are not ACTIVE yet."""

    def __init__(self, long_work: LongWork | None = None) -> None:
        self._tables = Watch(_turns_of)
        self._turns: list[Turn] = []
        self._last_turn = ("", 0)
        self._shown: Fillings[Turn] = Fillings(long_work or LongWork())

    @property
    def unfinished(self) -> int:
        """The number of fillings when the catalog was last read."""
        return len(self._turns)

    def reset(self) -> None:
        """Forget what is in memory, because the leadership has changed, or executed writes were dropped."""
        self._tables.reset()
        self._turns = []
        self._shown.keep_only(())

    def step(self, view: View, claim_room: Callable[[], object] = lambda: None) -> int:
        """Call `claim_room`, and add some items to the next index or table. Returns 0 when there is nothing to do."""
        is_known = self._follow_catalog(view)
        if not self._turns:
            return int(not is_known)
        number = bisect_right(self._turns, self._last_turn) % len(self._turns)
        turn = self._last_turn = self._turns[number]  # first, so that a step that keeps failing holds up no other table
        table = tables.find(view, turn[0])
        filling = next((one for one in _unfinished(table) if one.id == turn[1]), None) if table else None
        if filling is None:  # it has ended since the catalog was read
            return 1
        position = positions.load(view, filling.id)
        if number < _MAX_SHOWN:
            self._shown.show(turn, filling.name, position.done_bytes, _total_bytes(view, filling.table))
        claim_room()
        filling.step(view=view, position=position)
        return 1

    def _follow_catalog(self, view: View) -> bool:
        is_known = self._tables.follow(view)
        if is_known and self._turns is not self._tables.notes:
            self._turns = self._tables.notes
            self._shown.keep_only(self._turns[:_MAX_SHOWN])
        return is_known
