"""The catalog of tables, and the layout of all DynamoDB keys in the engine.

    D t <name>            the record of a table, as JSON (see `Table`)
    D c <id:4>            the number of entries of a table or index, and their size
    D d <id:4> …          the entries of a table or index (see `items.item_keys`), earlier versions of the items of a
                          table (see `items.versions`), or their deadlines (see `items.deadlines`)
    D s <id:4> …          the records of a stream (see `streams`)
    D b …                 a backup (see `backups`)
    D f <id:4>            how far a table or index is filled (see `items.positions`)
    D p <id:4>            the ID of a deleted table or index whose entries must be deleted
    D k, D e              the tokens of transactions (see `items.transactions`)
    m dynamo-id           the next free ID
    m dynamo-catalog      the version of the catalog
    m dynamo-tables       the number of tables, once one has been created in format 8 or later

The IDs of tables and indexes are not used again. Deleting a table removes its record and writes one purge record for
each ID, except for items that backups still need. The entries are deleted in the background.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import islice
from struct import Struct
from typing import Any, Final

import orjson

from elastickv.dynamodb_api.model import pacing
from elastickv.dynamodb_api.model.attributes import INVALID
from elastickv.dynamodb_api.model.errors import LimitExceededException, ResourceNotFoundException, ValidationException
from elastickv.dynamodb_api.tables import steps, stored_form
from elastickv.formats import Since
from elastickv.kv.keyspace import DYNAMO, DYNAMO_PURGE, META, prefix_end, read_u32, read_u64, u32, u64
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS

CATALOG: Final = DYNAMO + b"t"
COUNTS: Final = DYNAMO + b"c"
DATA: Final = DYNAMO + b"d"
POSITIONS: Final = DYNAMO + b"f"
PURGE: Final = DYNAMO_PURGE
NEXT_ID: Final = META + b"dynamo-id"
VERSION: Final = META + b"dynamo-catalog"
NUMBER: Final = META + b"dynamo-tables"

MAX_TABLES: Final = 20_000
"""Twice the largest quota of AWS."""

_COUNTS = Struct(">QQ")
_TABLE_ARN: Final = re.compile(r"arn:aws[a-z-]*:dynamodb:[^:]*:[^:]*:table/([a-zA-Z0-9_.-]{3,255})")


@dataclass(frozen=True, slots=True)
class KeyAttribute:
    name: str
    type: str
    """S, N or B."""


@dataclass(frozen=True, slots=True)
class Index:
    """A secondary index."""

    name: str
    id: int
    prefix: bytes
    """The prefix of all its entries in the engine."""
    local: bool
    hashes: tuple[KeyAttribute, ...]
    """The attributes of the partition key. Global indexes can have up to four."""
    ranges: tuple[KeyAttribute, ...]
    """The attributes of the sort key. Global indexes can have up to four."""
    projection: str
    """ALL, KEYS_ONLY or INCLUDE."""
    non_key: tuple[str, ...]
    """The additional attributes of an INCLUDE projection."""
    status: str
    """ACTIVE, or CREATING while it is being filled and cannot be read. Writes update it in both cases."""
    raw: Mapping[str, Any]
    """The index's part of the table's record."""

    @property
    def keys(self) -> tuple[KeyAttribute, ...]:
        return self.hashes + self.ranges

    @property
    def composite(self) -> bool:
        """Whether its partition key or its sort key has several attributes."""
        return len(self.hashes) > 1 or len(self.ranges) > 1


@dataclass(frozen=True, slots=True)
class Versions:
    """Where a table keeps earlier versions of its items, for its backups and for point-in-time recovery."""

    id: int
    prefix: bytes
    """The prefix of all versions in the engine."""
    newest: int
    """The timestamp of the newest backup, which may have just been deleted; 0 if there is none."""
    all: bool
    """Every version is kept, because point-in-time recovery is enabled."""


@dataclass(frozen=True, slots=True)
class Table:
    """A table. `raw` is its stored record, which must not be changed; `save` a changed copy instead.

    The record has the members Id, TableId, TableName, AttributeDefinitions, KeySchema, CreationDateTime (Unix seconds),
    BillingMode, ProvisionedThroughput, TableClass, DeletionProtectionEnabled, SSE, Tags (a map), Ttl (the attribute of
    time to live), Stream (Id, Label, StreamViewType, Enabled), and GlobalSecondaryIndexes and LocalSecondaryIndexes as
    in CreateTable, with additional members Id and IndexStatus. These may be absent: Ttl, Deadlines (Id, Complete),
    Stream, Versions (Id, Newest, and with point-in-time recovery Since and Days), and Restore for a restored table
    (Table and Backup, which are its source, PointInTime, DateTime, InProgress).
    """

    name: str
    id: int
    prefix: bytes
    """The prefix of all its items in the engine."""
    hash: KeyAttribute
    range: KeyAttribute | None
    indexes: Mapping[str, Index]
    """The local indexes, followed by the global ones, in the order of their creation."""
    index_keys: tuple[tuple[Index, KeyAttribute, bool], ...]
    """(index, attribute, whether it belongs to the partition key) for all indexes. Global indexes are first, because
    AWS reports their errors first."""
    composite: tuple[Index, ...]
    """The indexes with several attributes in their partition key or sort key."""
    stream_view: str
    """The StreamViewType, or "" without a stream."""
    ttl_attribute: str
    """The attribute of time to live, or "" when it is disabled."""
    deadlines: bytes
    """The prefix of the index of its items by time to live; empty without one."""
    has_all_deadlines: bool
    """Whether the index by time to live is complete."""
    versions: Versions | None
    """None if the table has no backups and no point-in-time recovery."""
    restoring: bool
    """Whether the items of a backup are still being added. Meanwhile, the table cannot be read or written."""
    raw: Mapping[str, Any]

    @property
    def keys(self) -> tuple[KeyAttribute, ...]:
        return (self.hash,) if self.range is None else (self.hash, self.range)

    @property
    def ranges(self) -> tuple[KeyAttribute, ...]:
        return () if self.range is None else (self.range,)


def data_prefix(identity: int) -> bytes:
    """The prefix of all entries of a table or index."""
    return DATA + u32(identity)


def find(view: View, name: str) -> Table | None:
    raw = view.get(CATALOG + name.encode())
    if raw is None:
        return None
    known = _parsed.get(raw)
    return known if known is not None else _parse_and_keep(raw)


def find_record(view: View, name: str) -> Mapping[str, Any] | None:
    """Return `Table.raw`. Unlike `find`, this displaces no table from the cache, and may be called on any thread."""
    raw = view.get(CATALOG + name.encode())
    record: Mapping[str, Any] | None = None if raw is None else orjson.loads(raw)
    return record


def name_of(name: str) -> str:
    """Return the name of a table, which a request can also give as an ARN of any region and account. Raises
    ValidationException for the ARN of anything else, such as an index."""
    if not name.startswith("arn:"):
        return name
    parts = _TABLE_ARN.fullmatch(name)
    if parts is None:
        raise ValidationException(
            f"{INVALID}The ARN is not that of a table, which has the form arn:aws:dynamodb:REGION:ACCOUNT:table/NAME: "
            f"{name}"
        )
    return parts[1]


def table(view: View, name: str) -> Table:
    """Return the table with this name or ARN, for an operation on items. Raises ResourceNotFoundException."""
    found = find(view, name_of(name))
    if found is None or found.restoring:
        raise ResourceNotFoundException()
    return found


def described_table(view: View, name: str) -> Table:
    """Like `table`, for operations on tables. The error message has the name of the table."""
    name = name_of(name)
    found = find(view, name)
    if found is None:
        raise ResourceNotFoundException(f"Requested resource not found: Table: {name} not found")
    return found


_parsed: dict[bytes, Table] = {}
"""A cache of parsed records. When a table changes, it has another record."""
_parsed_order: Final[deque[bytes]] = deque()


def _parse_and_keep(raw: bytes) -> Table:
    found = _parsed[raw] = parse(raw)
    _parsed_order.append(raw)
    if len(_parsed_order) > THRESHOLDS.cached_tables:
        _parsed.pop(_parsed_order.popleft(), None)
    return found


def parse(raw: bytes) -> Table:
    record = orjson.loads(raw)
    types = {attribute["AttributeName"]: attribute["AttributeType"] for attribute in record["AttributeDefinitions"]}
    (partition_key,), sort_keys = _keys(record["KeySchema"], types)
    indexes: dict[str, Index] = {}
    for member, local in (("LocalSecondaryIndexes", True), ("GlobalSecondaryIndexes", False)):
        for definition in record.get(member, ()):
            hashes, ranges = _keys(definition["KeySchema"], types)
            projection = definition["Projection"]
            indexes[definition["IndexName"]] = Index(
                name=definition["IndexName"],
                id=definition["Id"],
                prefix=data_prefix(definition["Id"]),
                local=local,
                hashes=hashes,
                ranges=ranges,
                projection=projection["ProjectionType"],
                non_key=tuple(projection.get("NonKeyAttributes", ())),
                status=definition["IndexStatus"],
                raw=definition,
            )
    versions = record.get("Versions")
    return Table(
        name=record["TableName"],
        id=record["Id"],
        prefix=data_prefix(record["Id"]),
        hash=partition_key,
        range=sort_keys[0] if sort_keys else None,
        indexes=indexes,
        index_keys=tuple(_index_keys(indexes.values())),
        composite=tuple([index for index in indexes.values() if index.composite]),
        stream_view=record["Stream"]["StreamViewType"] if record.get("Stream", {}).get("Enabled") else "",
        ttl_attribute=record.get("Ttl", ""),
        deadlines=data_prefix(record["Deadlines"]["Id"]) if "Deadlines" in record else b"",
        has_all_deadlines=record.get("Deadlines", {}).get("Complete", False),
        versions=Versions(versions["Id"], data_prefix(versions["Id"]), versions["Newest"], "Since" in versions)
        if versions is not None
        else None,
        restoring=record.get("Restore", {}).get("InProgress", False),
        raw=record,
    )


def _keys(
    schema: list[dict[str, str]], types: Mapping[str, str]
) -> tuple[tuple[KeyAttribute, ...], tuple[KeyAttribute, ...]]:
    """Return the attributes of the partition key, and those of the sort key."""

    def of(kind: str) -> tuple[KeyAttribute, ...]:
        names = [element["AttributeName"] for element in schema if element["KeyType"] == kind]
        return tuple([KeyAttribute(name, types[name]) for name in names])

    return of("HASH"), of("RANGE")


def _index_keys(indexes: Iterable[Index]) -> Iterator[tuple[Index, KeyAttribute, bool]]:
    for index in sorted(indexes, key=lambda index: index.local):
        for attribute in () if index.local else index.hashes:
            yield index, attribute, True
        for attribute in index.ranges:
            yield index, attribute, False


def names(view: View, after: str, limit: int) -> list[str]:
    """Return at most `limit` table names after `after`, in alphabetical order."""
    start = CATALOG + after.encode() + b"\0" if after else CATALOG
    found = islice(view.scan(start, prefix_end(CATALOG)), limit)
    return [key[len(CATALOG) :].decode() for key, _ in found]


def records(view: View) -> Iterator[bytes]:
    """Yield the records of all tables, with the checkpoints of a request. Background work needs a `Watch` instead."""
    for _, raw in pacing.paced(view.scan(CATALOG, prefix_end(CATALOG))):
        yield raw


def all_tables(view: View) -> Iterator[Table]:
    """Yield all tables in the order of their names."""
    return map(parse, records(view))


def fresh_id(view: View) -> int:
    """Return a new ID for a table, index or stream. Raises KvError(DISK_FULL)."""
    view.check_space()
    stored = view.get(NEXT_ID)
    number = read_u32(stored) if stored else 1
    view.put(NEXT_ID, u32(number + 1))
    return number


def add(view: View, record: Mapping[str, Any]) -> Table:
    """Write the record of a new table. Raises LimitExceededException."""
    if view.format_version >= Since.DYNAMODB_TABLE_LIMIT:
        stored = view.get(NUMBER)
        number = read_u32(stored) if stored else sum(1 for _ in records(view))
        if number >= MAX_TABLES:
            raise LimitExceededException(
                f"Subscriber limit exceeded: There is a limit of {MAX_TABLES} tables per subscriber"
            )
        view.put(NUMBER, u32(number + 1))
    return save(view, record)


def save(view: View, record: Mapping[str, Any]) -> Table:
    """Write the record of a changed table."""
    raw = orjson.dumps(stored_form.normalized(record))
    view.put(CATALOG + record["TableName"].encode(), raw)
    _changed(view)
    return _parsed.get(raw) or _parse_and_keep(raw)


def remove(view: View, table: Table, *, keep_items: bool = False) -> None:
    """Delete a table and its indexes. Their entries are deleted in the background. `keep_items` is True if backups
    still need the items."""
    view.delete(CATALOG + table.name.encode())
    stored = view.get(NUMBER)
    if stored:
        view.put(NUMBER, u32(read_u32(stored) - 1))
    for index in table.indexes.values():
        drop(view, index.id)
    drop_deadlines(view, table)
    if keep_items:
        _changed(view)
    else:
        drop(view, table.id)
        if table.versions is not None:
            drop(view, table.versions.id)


def drop_deadlines(view: View, table: Table) -> None:
    if table.deadlines:
        drop(view, table.raw["Deadlines"]["Id"])


def drop(view: View, identity: int) -> None:
    """Mark the entries of a table or index for deletion in the background."""
    view.put(PURGE + u32(identity), b"")
    view.delete(COUNTS + u32(identity))
    view.delete(POSITIONS + u32(identity))
    _changed(view)


def version(view: View) -> int:
    """The version of the catalog, which changes with every table. Code that caches something from the catalog can
    compare it, but must also drop its cache when this node begins to serve."""
    stored = view.get(VERSION)
    return read_u64(stored) if stored else 0


def _changed(view: View) -> None:
    view.put(VERSION, u64(version(view) + 1))


def count(view: View, identity: int, entries: int, size_bytes: int) -> None:
    """Add to the number of entries of a table or index, and to their size. Both can be negative."""
    key = COUNTS + u32(identity)
    stored = view.get(key)
    if stored is None:
        view.put(key, _COUNTS.pack(entries, size_bytes))
    else:
        old_entries, old_bytes = _COUNTS.unpack(stored)
        view.put(key, _COUNTS.pack(old_entries + entries, old_bytes + size_bytes))


def counts(view: View, identity: int) -> tuple[int, int]:
    """Return the number of entries of a table or index, and their size."""
    stored = view.get(COUNTS + u32(identity))
    if stored is None:
        return 0, 0
    entries, size_bytes = _COUNTS.unpack(stored)
    return entries, size_bytes


class Purge:
    """Deletes the entries of deleted tables and indexes, in steps."""

    def __init__(self) -> None:
        self._reached: dict[int, bytes] = {}
        """Where the purge of an ID continues. Without this, each step would have to skip over all deleted entries."""

    def reset(self) -> None:
        """Start from the beginning, because this node begins to serve, or executed writes were dropped."""
        self._reached.clear()

    def step(self, view: View, limit: int) -> int:
        """Delete at most `limit` entries. Returns 0 when there is nothing left to delete."""
        for purge_key, _ in view.scan(PURGE, prefix_end(PURGE)):
            identity = read_u32(purge_key, len(PURGE))
            prefix = data_prefix(identity)
            start = self._reached.get(identity, prefix)
            found, ended = steps.read_batch(view, start, prefix_end(prefix), limit, THRESHOLDS.housekeeping_read_bytes)
            if found:
                end = found[-1][0] + b"\0"
                view.delete_range(start, end, sum([len(key) + len(value) for key, value in found]))
                self._reached[identity] = end
            if ended:
                view.delete(purge_key)
                self._reached.pop(identity, None)
            return max(len(found), 1)
        return 0
