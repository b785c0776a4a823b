"""The index of the items of a table by their time to live.

    D d <id:4> <deadline:8> <key of the item>     empty; the deadline is in Unix seconds, rounded up

The ID is that of `Table.deadlines`. Writes update the index as soon as it exists, and `backfill` adds older items.
See docs/decisions/0060-stored-items.md#streams-and-expiry.
"""

from __future__ import annotations

from math import ceil
from typing import Final

import orjson

from elastickv.dynamodb_api.items import positions, records
from elastickv.dynamodb_api.items.positions import START, Position
from elastickv.dynamodb_api.model.attributes import Item
from elastickv.dynamodb_api.tables import steps, tables
from elastickv.dynamodb_api.tables.tables import Table
from elastickv.kv.keyspace import prefix_end, u64
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS

_NEVER: Final = 1e11
"""A Unix time in the year 5138. Later deadlines, such as times given in milliseconds, get no index entry."""


def of_item(table: Table, item: Item) -> float:
    """Return the deadline of an item, or 0 if it has none."""
    value = item.get(table.ttl_attribute)
    return float(value["N"]) if value is not None and "N" in value else 0.0


def possible_deadline(table: Table, record: bytes) -> float:
    """Return the deadline of an item if it has one. If not, the result is 0, or the number of a nested attribute with
    the same name. This seldom needs to decode the item."""
    before = orjson.dumps(table.ttl_attribute) + b':{"N":"'
    found = record.find(before, records.BODY)
    if found < 0:
        return 0.0
    start = found + len(before)
    if record.find(before, start) >= 0:
        return of_item(table, records.decode(record))
    return float(record[start : record.find(b'"', start)])


def of_record(table: Table, record: bytes) -> float:
    """Return the deadline of a stored item, or 0 if it has none."""
    return of_item(table, records.decode(record)) if possible_deadline(table, record) else 0.0


def _entry(table: Table, engine_key: bytes, deadline: float) -> bytes:
    if not 0 < deadline < _NEVER:
        return b""
    return table.deadlines + u64(ceil(deadline)) + engine_key[len(table.prefix) :]


def possible_entry(table: Table, engine_key: bytes, record: bytes) -> bytes:
    """Return the key of the entry for `possible_deadline`, or b"" if there can be none."""
    return _entry(table, engine_key, possible_deadline(table, record))


def item_key(table: Table, entry: bytes) -> bytes:
    """Return the engine key of an entry's item."""
    return table.prefix + entry[len(table.deadlines) + 8 :]


def update(view: View, table: Table, engine_key: bytes, before: bytes | None, deadline: float) -> None:
    """Update the entry of an item whose record was `before`. A `deadline` of 0 removes it."""
    old = possible_entry(table, engine_key, before) if before is not None else b""
    new = _entry(table, engine_key, deadline)
    if old and old != new:
        view.delete(old)
    if new and (old != new or view.get(new) is None):
        view.put(new, b"")


def are_missing(table: Table) -> bool:
    """Whether the table should have a complete index, and has none."""
    return bool(table.ttl_attribute) and not table.has_all_deadlines


def backfill_step(view: View, table: Table, position: Position = START) -> None:
    """Create the index if necessary, and add the next items. After the last one, the index is complete."""
    if not table.deadlines:
        table = tables.save(view, {**table.raw, "Deadlines": {"Id": tables.fresh_id(view), "Complete": False}})
        position = START
    start = position.after + b"\0" if position.after else table.prefix
    found, ended = steps.read_batch(
        view, start, prefix_end(table.prefix), THRESHOLDS.filled_items, THRESHOLDS.housekeeping_decoded_bytes
    )
    reached = steps.work_through(
        view,
        found,
        ended,
        lambda stored: update(view, table, stored[0], None, of_record(table, stored[1])),
        lambda stored: (),
    )
    following = position.moved(reached, found, reached) if reached else None
    positions.store(view, table.raw["Deadlines"]["Id"], following)
    if following is None:
        tables.save(view, {**table.raw, "Deadlines": {**table.raw["Deadlines"], "Complete": True}})
