"""Writes and deletes items, and everything that depends on them: index entries, deadlines, item counts, stream records,
and the earlier versions for backups. All of it is in the same log entry.

The value of an index entry is the key of the item. An update of other attributes than keys therefore does not change
indexes, and reads from an index return the present item. The projection of the index is applied when it is read
(`projected`). See docs/decisions/0060-stored-items.md#indexes.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial

from elastickv.dynamodb_api.items import composite_keys, deadlines, records, versions
from elastickv.dynamodb_api.items.item_keys import partition, sort, tie
from elastickv.dynamodb_api.items.positions import Position
from elastickv.dynamodb_api.model import pacing
from elastickv.dynamodb_api.model.attributes import Item, Key, Value, equal, item_size
from elastickv.dynamodb_api.tables import steps, streams, tables
from elastickv.dynamodb_api.tables.item_checks import fits
from elastickv.dynamodb_api.tables.tables import Index, KeyAttribute, Table
from elastickv.kv.keyspace import prefix_end
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS


def item_key(table: Table, key: Key) -> bytes:
    """Return the engine key of an item. `key` is its key or the item itself, which must match the schema."""
    sort_key = table.range
    if sort_key is None:
        return table.prefix + partition(key[table.hash.name])
    return table.prefix + partition(key[table.hash.name]) + sort(key[sort_key.name])


def keys_read_by_write(table: Table, engine_key: bytes) -> list[bytes]:
    """Return the keys that a write of this item reads, apart from those that all writes to the table share."""
    kept = table.versions
    if kept is None or kept.all:
        return [engine_key]
    return [engine_key, versions.first_needed(kept, engine_key[len(table.prefix) :])]


def expect_writes(view: View, written: Iterable[tuple[Table, bytes]]) -> None:
    """Announce the tables and engine keys of the items that a request writes (`View.expect`)."""
    if view.cold.is_active:  # compiled, the keys would be computed at once
        view.expect([key for table, engine_key in written for key in keys_read_by_write(table, engine_key)])


def key_of(table: Table, item: Item) -> Key:
    """Return the primary key of an item."""
    return {attribute.name: item[attribute.name] for attribute in table.keys}


def entry_key(table: Table, index: Index, item: Item, engine_key: bytes) -> bytes | None:
    """Return the engine key of an item's entry in an index, or None if a key attribute is missing or has another type.
    `engine_key` is that of the item. The values must be valid (`item_checks.fits`)."""
    partition_values = _values(index.hashes, item)
    if partition_values is None:
        return None
    sort_values = _values(index.ranges, item)
    if sort_values is None:
        return None
    table_sort_key = table.range
    suffix = engine_key[len(table.prefix) :]
    return (
        index.prefix
        + composite_keys.partition(partition_values)
        + composite_keys.sort(sort_values)
        + tie(suffix, item[table.hash.name], item[table_sort_key.name] if table_sort_key is not None else None)
    )


def _values(attributes: Sequence[KeyAttribute], item: Item) -> list[Value] | None:
    """Return the item's values of these attributes, or None if one is missing or has another type."""
    found = []
    for attribute in attributes:
        value = item.get(attribute.name)
        if value is None or attribute.type not in value:
            return None
        found.append(value)
    return found


def projected_names(table: Table, index: Index) -> frozenset[str] | None:
    """The attributes in the projection of an index; None for all."""
    if index.projection == "ALL":
        return None
    names = [attribute.name for attribute in (*table.keys, *index.keys)]
    return frozenset((*names, *index.non_key))


def projected(table: Table, index: Index, item: Item) -> Item:
    """Apply the projection of an index to an item."""
    names = projected_names(table, index)
    if names is None:
        return item
    return {name: value for name, value in item.items() if name in names}


def in_index(index: Index, item: Item | None) -> bool:
    """Whether the index has an entry for the item. Items without the key attributes have none."""
    return item is not None and _values(index.keys, item) is not None and fits(index, item)


def store(
    view: View,
    table: Table,
    engine_key: bytes,
    before: bytes | None,
    new: Item,
    size: int,
    *,
    old: Item | None = None,
    identity: Mapping[str, str] | None = None,
) -> None:
    """Write an item. All writes of clients use this function or `remove`.

    `engine_key` and `size` belong to the new item, and `before` is the present record. If the caller has decoded
    `before`, it should pass the item as `old`. `identity` is for the stream record, if the change was not made by a
    client.
    """
    if view.full:
        view.check_space()
    if table.versions is not None:
        versions.keep(view, table, table.versions, engine_key, before)
    view.put(engine_key, records.encode(new, size))
    if size > THRESHOLDS.large_item_bytes:
        pacing.pause()
    if table.deadlines:
        deadlines.update(view, table, engine_key, before, deadlines.of_item(table, new))
    if before is None:
        tables.count(view, table.id, 1, size)
    else:
        grown = size - records.size(before)
        if grown:
            tables.count(view, table.id, 0, grown)
    if not table.indexes and not table.stream_view:
        return
    if before is not None and old is None:
        old = records.decode(before)
    if table.indexes:
        _reindex(view, table, engine_key, old, records.size(before) if before is not None else 0, new, size)
    if table.stream_view and (old is None or not same(old, new)):
        kind = streams.INSERT if old is None else streams.MODIFY
        pacing.pause()
        streams.record(view, table, kind, key_of(table, new), old, new, identity=identity)
    pacing.pause()  # freeing a large item takes milliseconds, too


def remove(
    view: View,
    table: Table,
    engine_key: bytes,
    before: bytes,
    *,
    old: Item | None = None,
    identity: Mapping[str, str] | None = None,
) -> None:
    """Delete an item. The parameters are as in `store`."""
    if table.versions is not None:
        versions.keep(view, table, table.versions, engine_key, before)
    view.delete(engine_key)
    if table.deadlines:
        deadlines.update(view, table, engine_key, before, 0.0)
    tables.count(view, table.id, -1, -records.size(before))
    if not table.indexes and not table.stream_view:
        return
    if old is None:
        old = records.decode(before)
    if table.indexes:
        _reindex(view, table, engine_key, old, records.size(before), None, 0)
    if table.stream_view:
        written_before = view.forming.size_bytes
        streams.record(view, table, streams.REMOVE, key_of(table, old), old, None, identity=identity)
        if view.reserve_is_low and view.forming.size_bytes - written_before > len(engine_key) + len(before):
            view.check_space()  # the record in the stream is larger than the item


def same(old: Item, new: Item) -> bool:
    return old == new or equal({"M": old}, {"M": new})


def _reindex(
    view: View, table: Table, engine_key: bytes, old: Item | None, old_size: int, new: Item | None, new_size: int
) -> None:
    suffix = engine_key[len(table.prefix) :]
    for index in table.indexes.values():
        old_key = entry_key(table, index, old, engine_key) if old is not None and in_index(index, old) else None
        if old_key is not None and index.status != "ACTIVE" and view.get(old_key) is None:
            old_key = None  # the item is not in the new index yet
        new_key = entry_key(table, index, new, engine_key) if new is not None else None
        # The values of the request are valid. An unchanged value can be invalid if it is older than the index.
        if new_key is not None and new is not None and old is not None and old_key is None and not fits(index, new):
            new_key = None
        entries = size = 0
        if old_key is not None and old is not None:
            entries -= 1
            size -= entry_size(table, index, old, old_size)
            if old_key != new_key:
                view.delete(old_key)
        if new_key is not None and new is not None:
            entries += 1
            size += entry_size(table, index, new, new_size)
            if old_key != new_key:
                view.put(new_key, suffix)
        if entries or size:
            tables.count(view, index.id, entries, size)


def entry_size(table: Table, index: Index, item: Item, size: int) -> int:
    """The size of an item in an index, after the projection. `size` is that of the complete item."""
    names = projected_names(table, index)
    return size if names is None else item_size({name: item[name] for name in names if name in item})


def fill(view: View, table: Table, index: Index, position: Position, limit: int) -> Position | None:
    """Add at most `limit` further items to a new index.

    Returns the new position, or None when all items are added. Writes in the meantime update the index themselves, so
    some items may already be in it.
    """
    start = position.after + b"\0" if position.after else table.prefix
    found, ended = steps.read_batch(view, start, prefix_end(table.prefix), limit, THRESHOLDS.housekeeping_decoded_bytes)
    add, entries = partial(_add_record, view, table, index), partial(entries_of, table, [index])
    reached = steps.work_through(view, found, ended, add, entries)
    return position.moved(reached, found, reached) if reached else None


def _add_record(view: View, table: Table, index: Index, stored: tuple[bytes, bytes]) -> None:
    engine_key, record = stored
    _add_entry(view, table, index, engine_key, records.decode(record), records.size(record))


def entries_of(table: Table, indexes: list[Index], stored: tuple[bytes, bytes]) -> list[bytes]:
    """Return the engine keys of the entries that an item has in these indexes."""
    engine_key, record = stored
    item = records.decode(record) if indexes else {}
    entries = [entry_key(table, index, item, engine_key) for index in indexes]
    return [entry for entry in entries if entry is not None]


def keys_read_by_restore(table: Table, stored: tuple[bytes, bytes]) -> list[bytes]:
    """`stored` has the engine key and the record of an item."""
    return [stored[0], *entries_of(table, list(table.indexes.values()), stored)]


def _add_entry(view: View, table: Table, index: Index, engine_key: bytes, item: Item, size: int) -> None:
    """Add an existing item to an index, unless it is already there. In contrast to an item in a request, its attributes
    may be invalid for the index."""
    entry = entry_key(table, index, item, engine_key)
    if entry is not None and fits(index, item) and view.get(entry) is None:
        view.put(entry, engine_key[len(table.prefix) :])
        tables.count(view, index.id, 1, entry_size(table, index, item, size))


def restore(view: View, table: Table, engine_key: bytes, record: bytes) -> None:
    """Add an item of a backup, unless it is already there."""
    if view.get(engine_key) is not None:
        return
    view.put(engine_key, record)
    if table.deadlines:
        deadlines.update(view, table, engine_key, None, deadlines.of_record(table, record))
    size = records.size(record)
    tables.count(view, table.id, 1, size)
    if table.indexes:
        item = records.decode(record)
        for index in table.indexes.values():
            _add_entry(view, table, index, engine_key, item, size)


def all_items(view: View, table: Table) -> Iterator[tuple[bytes, bytes]]:
    """Return (engine key, record) of all items of a table."""
    return view.scan(table.prefix, prefix_end(table.prefix))
