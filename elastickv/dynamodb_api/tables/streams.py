"""DynamoDB Streams: the records of changed items. A record is in the same log entry as the change of its item.

    D s <stream id:4> <sequence:8>     a record, as JSON
    D l <table name> / <label>         a stream, as JSON (see `Stream`)

A stream has one shard, which is open while the stream is enabled. Sequence numbers are hybrid timestamps of the
cluster, so they always increase, and they contain the time of the change. Records are deleted after 24 hours. After a
stream was disabled or its table deleted, its records can still be read for this time.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, replace
from datetime import UTC, datetime
from typing import Any, Final

import orjson

from elastickv.dynamodb_api.model import pacing, sliced_json
from elastickv.dynamodb_api.tables import steps
from elastickv.dynamodb_api.tables.tables import Table, fresh_id
from elastickv.kv.background.steps import Step
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.keyspace import DYNAMO, prefix_end, read_u64, u32, u64
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS

RECORDS: Final = DYNAMO + b"s"
CATALOG: Final = DYNAMO + b"l"

INSERT: Final = "INSERT"
MODIFY: Final = "MODIFY"
REMOVE: Final = "REMOVE"

RETENTION_MS: Final = 24 * 3600 * 1000
_STREAM_COST: Final = 5
"""Checking a stream takes as long as deleting this many records."""

Item = Mapping[str, Any]
"""Attribute names and their values in DynamoDB JSON."""

_NEW: Final = frozenset({"NEW_IMAGE", "NEW_AND_OLD_IMAGES"})
_OLD: Final = frozenset({"OLD_IMAGE", "NEW_AND_OLD_IMAGES"})

TTL_IDENTITY: Final = {"PrincipalId": "dynamodb.amazonaws.com", "Type": "Service"}
"""The userIdentity of deletions by time to live."""


@dataclass(frozen=True, slots=True)
class Stream:
    """A stream of a table, from the time when it was enabled until it was disabled."""

    id: int
    table: str
    label: str
    view_type: str
    key_schema: list[dict[str, str]]
    created_ms: int
    first: int
    """The smallest sequence number."""
    closed: int
    """The largest sequence number; 0 while the stream is enabled."""
    closed_ms: int
    trimmed: int | None = None
    """The sequence number of the last deleted record, or 0. None if it is unknown, because the stream is from an
    earlier format and no record was deleted since."""
    tags: dict[str, str] | None = None
    leading_digit: int | None = None
    """The first digit of the sequence numbers that clients see. Streams from before format 4 have none, and begin
    with zeros."""

    @property
    def prefix(self) -> bytes:
        return stream_prefix(self.id)

    @property
    def shard(self) -> str:
        return f"shardId-{self.created_ms:020d}-{self.id:08x}"

    @property
    def status(self) -> str:
        return "DISABLED" if self.closed else "ENABLED"


def stream_prefix(identity: int) -> bytes:
    """The prefix of all records of a stream."""
    return RECORDS + u32(identity)


def keeps_old_items(table: Table) -> bool:
    return table.stream_view in _OLD


def record(
    view: View,
    table: Table,
    kind: str,
    keys: Item,
    old: Item | None,
    new: Item | None,
    *,
    identity: Mapping[str, str] | None = None,
) -> None:
    """Write the record of a change. Call this only if the table's `stream_view` is set and the item has changed.

    `kind` is INSERT, MODIFY or REMOVE. `identity` is the userIdentity if the change was not made by a client.
    """
    stamp = view.timestamp()
    shape = table.stream_view
    change: dict[str, Any] = {"eventName": kind, "Keys": keys}
    if new is not None and shape in _NEW:
        change["NewImage"] = new
    if old is not None and shape in _OLD:
        change["OldImage"] = old
    if identity is not None:
        change["userIdentity"] = identity
    view.put(stream_prefix(table.raw["Stream"]["Id"]) + u64(stamp), orjson.dumps(change))


# the catalog of streams


def _key(table: str, label: str) -> bytes:
    return CATALOG + f"{table}/{label}".encode()


def _load(raw: bytes) -> Stream:
    return Stream(**orjson.loads(raw))


def save(view: View, stream: Stream) -> None:
    fields = {name: value for name, value in asdict(stream).items() if value is not None}
    view.put(_key(stream.table, stream.label), orjson.dumps(fields))


def open_stream(view: View, table: str, view_type: str, key_schema: list[dict[str, str]]) -> dict[str, Any]:
    """Enable the stream of a table. Returns the member Stream of the table's record."""
    created_ms = view.now_ms
    # The labels of a table must increase, also within a millisecond and after the clock was set back.
    newest = next(streams_of(view, table, None), None)
    if newest is not None:
        created_ms = max(created_ms, newest.created_ms + 1)
    label = _label(created_ms)
    stream = Stream(
        fresh_id(view),
        table,
        label,
        view_type,
        key_schema,
        created_ms,
        view.timestamp(),
        closed=0,
        closed_ms=0,
        trimmed=0,
        leading_digit=1,
    )
    save(view, stream)
    return {"Id": stream.id, "Label": stream.label, "StreamViewType": view_type, "Enabled": True}


def close_stream(view: View, table: Table) -> None:
    """Disable the stream of a table, if it has one. The records can be read for another 24 hours."""
    known = table.raw.get("Stream")
    if known is None or not known["Enabled"]:
        return
    found = find_stream(view, table.name, known["Label"])
    assert found is not None
    save(view, replace(found, closed=view.timestamp(), closed_ms=view.steady_ms))


def _label(moment_ms: int) -> str:
    return datetime.fromtimestamp(moment_ms / 1000, UTC).strftime("%Y-%m-%dT%H:%M:%S.") + f"{moment_ms % 1000:03d}"


def find_stream(view: View, table: str, label: str) -> Stream | None:
    raw = view.get(_key(table, label))
    return _load(raw) if raw is not None else None


def streams_of(view: View, table: str, after: tuple[str, str] | None) -> Iterator[Stream]:
    """Yield the streams of a table, or of all tables if `table` is empty. Those of each table begin with the newest, as
    in AWS, because many programs take the first. They begin after the stream `after`, if it is given."""
    start = _key(table, "") if table else CATALOG
    end = prefix_end(start)
    if after is not None:
        start = max(start, _key(after[0], ""))
    while start < end and (first := next(view.scan(start, end), None)) is not None:
        name = _load(first[1]).table
        start = prefix_end(_key(name, ""))
        before = _key(*after) if after is not None and after[0] == name else start
        for _, raw in view.scan(first[0], max(first[0], before), reverse=True):
            yield _load(raw)


# reading


def read(
    view: View, stream: Stream, position: int, limit: int, max_bytes: int
) -> tuple[list[tuple[int, dict[str, Any]]], bool]:
    """Read records from a position. Returns a list of (sequence number, record), and whether there are no more
    records."""
    found: list[tuple[int, dict[str, Any]]] = []
    size = 0
    prefix = stream.prefix
    for key, raw in view.scan(prefix + u64(position), prefix_end(prefix)):
        if len(found) >= limit or (found and size + len(raw) > max_bytes):
            return found, False
        pacing.checkpoint(long=len(raw) > THRESHOLDS.long_record_bytes)
        size += len(raw)
        found.append((read_u64(key, len(prefix)), sliced_json.loads(raw)))
    return found, True


def latest(view: View, stream: Stream) -> int:
    """The position after the newest record. The present time could be too late, because a long request may already have
    the sequence numbers for records that it has not written yet."""
    prefix = stream.prefix
    for key, _ in view.scan(prefix, prefix_end(prefix), reverse=True):
        return read_u64(key, len(prefix)) + 1
    return stream.first


def horizon(view: View) -> int:
    """The smallest sequence number within the last 24 hours."""
    return earliest(view.steady_ms - RETENTION_MS)


def has_lost(view: View, stream: Stream, position: int) -> bool:
    """Whether a record at or after a position is known to be deleted, or is too old to be read."""
    if stream.trimmed and position <= stream.trimmed:
        return True
    start, end = stream.prefix + u64(position), stream.prefix + u64(horizon(view))
    return start < end and any(view.scan(start, end))


def trim(view: View, limit: int, start: bytes = b"") -> tuple[int, bytes]:
    """Delete at most `limit` records that are older than 24 hours, and disabled streams without records. Returns the
    number of deletions, and `start` for the next step, which is b"" after the last stream."""
    removed = size = 0
    end, step = horizon(view), Step(view)
    pairs, is_last_batch = steps.read_batch(
        view, start or CATALOG, prefix_end(CATALOG), limit // _STREAM_COST + 1, THRESHOLDS.housekeeping_decoded_bytes
    )
    batch = [(key, _load(raw)) for key, raw in pairs]
    view.expect(stream.prefix for _, stream in batch)
    for number, (key, stream) in enumerate(batch):
        if number and (removed >= limit or size >= THRESHOLDS.housekeeping_read_bytes or step.is_over()):
            return removed, key
        prefix = stream.prefix
        old, ended = steps.read_batch(
            view, prefix, prefix + u64(end), limit - removed, THRESHOLDS.housekeeping_read_bytes - size
        )
        if old:
            view.delete_range(prefix, old[-1][0] + b"\0", sum([len(key) + len(value) for key, value in old]))
            save(view, replace(stream, trimmed=read_u64(old[-1][0], len(prefix))))
            removed += len(old)
            size += sum(len(raw) for _, raw in old)
        elif stream.closed and stream.closed_ms + RETENTION_MS < view.steady_ms:
            view.delete(key)
            removed += 1
        if not ended:
            return removed, key
    return removed, b"" if is_last_batch else batch[-1][0] + b"\0"
