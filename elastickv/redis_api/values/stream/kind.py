"""The `Kind` of streams. The plain form is `StreamValue`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import partial
from itertools import chain, groupby
from typing import Any, Final

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.codecs.rdb import Reader
from elastickv.redis_api.values import rdb_forms as forms
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kind import RECORD_OVERHEAD, Kind, measure_memory
from elastickv.redis_api.values.pieces import Piece, RdbValue, Undumped
from elastickv.redis_api.values.rdb_forms import Part, Pause
from elastickv.redis_api.values.records import Record
from elastickv.redis_api.values.stream import ids, rdb_streams
from elastickv.redis_api.values.stream.following import REPLICATION_RULES
from elastickv.redis_api.values.stream.groups import Group, all_groups
from elastickv.redis_api.values.stream.parts import add_part, is_large, parts_of
from elastickv.redis_api.values.stream.pending_records import live_records
from elastickv.redis_api.values.stream.producers import Producers
from elastickv.redis_api.values.stream.streams import Stream
from elastickv.redis_api.values.stream.values import (
    ConsumerValue,
    GroupValue,
    PendingValue,
    StreamValue,
)

PENDING_AT_ONCE = 5000
"""Up to this many pending entries of a stream are restored together with its groups."""
_NODES: Final = "*ss"
"""The layout of the entries, with which all RDB types of streams begin."""
_LEAST_ENTRY_BYTES: Final = 46
"""What an entry with an empty field and value takes in a log entry."""
_PENDING_BYTES: Final = 92 + 2 * RECORD_OVERHEAD
"""The memory of the two records of a pending entry."""


class StreamKind(Kind):
    undumped = Undumped(
        "idempotent-ids",
        "the idempotent IDs and the settings of XCFGSET",
        (b"XINFO", b"STREAM"),
        {
            b"idmp-duration": rdb_streams.NO_PRODUCERS.duration,
            b"idmp-maxsize": rdb_streams.NO_PRODUCERS.max_size,
            b"iids-tracked": 0,
        },
    )

    def encoding(self, db: Database, record: Record) -> bytes:
        return b"stream"

    def load(self, db: Database, record: Record) -> StreamValue:
        stream = Stream(db, b"", record)
        groups = [_loaded(db, group) for group in all_groups(stream)]
        entries = list(db.view.counted(stream.range(0, ids.LAST)))
        return StreamValue(entries, stream.last, stream.max_deleted, stream.added, groups)

    def save(self, db: Database, key: bytes, value: StreamValue, deadline: int) -> None:
        stream = Stream(db, key, None)
        for id, words in value.entries:
            stream.append(id, words)
        stream.last = value.last
        stream.max_deleted = value.max_deleted
        stream.added = len(value.entries) if value.added is None else value.added
        add_part(stream, value)
        stream.save()
        if deadline:
            record = db.lookup(key)
            assert record is not None, "it was just stored"
            db.set_deadline(record, deadline)

    def copy(self, target: Database, key: bytes, record: Record) -> None:
        stream = Stream(target, b"", record)
        target.view.check_size(stream.count * _LEAST_ENTRY_BYTES)
        target.copy_record(key, record, live_records(target.view, stream.incarnation))

    def memory(self, db: Database, record: Record, samples: int) -> int:
        if samples:
            return super().memory(db, record, samples)
        # The records "p" and "q" of pending entries need not be read, because their size is known.
        stream, size = Stream(db, b"", record), partial(measure_memory, db, record)
        pending: int = sum(group.pending for group in all_groups(stream))
        entries = stream.size_of_entries()
        entries = size(b"e", b"f") if entries is None else entries + stream.count * RECORD_OVERHEAD
        return size(b"", b"e") + entries + size(b"f", b"p") + size(b"r") + pending * _PENDING_BYTES

    def rdb_parts(self, db: Database, record: Record, dialect: str) -> tuple[int, Iterable[Part]]:
        return rdb_streams.WRITTEN, rdb_streams.stored_parts(Stream(db, b"", record))

    def compact(self, encoding: bytes, value: Any, pause: Pause) -> bytes:
        return rdb.dump_payload(rdb_streams.WRITTEN, rdb_streams.write(value, pause))

    def skip(self, kind: int, reader: Reader) -> None:
        _after_nodes(kind, reader)

    def restore(self, kind: int, reader: Reader, most_bytes: int) -> Any:
        return rdb_streams.read(reader, kind, most_bytes)

    def pieces(self, value: RdbValue) -> Iterator[Piece]:
        """Yield the commands that write the stream. The groups come first, with RESTORE or XRESTORE, because no other
        command can make a deleted entry pending."""
        name = value.name
        count, stream = _after_nodes(value.kind, value.reader())
        claims = _take_claims(value, stream)
        in_parts = is_large(stream, PENDING_AT_ONCE)
        restore = [b"RESTORE", name, b"0", _payload(StreamValue([], 0) if in_parts else stream)]
        yield Piece(restore)
        for part in parts_of(stream) if in_parts else ():
            yield Piece([b"XRESTORE", name, b"PART", _payload(part)])
        found = 0
        for id, words in _entries(value):
            found += 1
            yield Piece([b"XADD", name, ids.text(id), *words], 1)
        rdb_streams.check_length(count, found)
        added = b"%d" % (found if stream.added is None else stream.added)
        counters = [b"ENTRIESADDED", added, b"MAXDELETEDID", ids.text(stream.max_deleted)]
        yield Piece([b"XSETID", name, ids.text(stream.last), *counters])
        for group, entry in claims:
            details = [b"TIME", b"%d" % entry.delivered_ms, b"RETRYCOUNT", b"%d" % entry.count, b"FORCE", b"JUSTID"]
            yield Piece([b"XCLAIM", name, group, entry.consumer, b"0", ids.text(entry.id), *details])

    def same(self, one: Any, other: Any, now_ms: int) -> bool:
        return _without_times(one) == _without_times(other)

    def exact_parts(self, db: Database, record: Record) -> tuple[int, int, Iterable[Part]]:
        parts = rdb_streams.stored_parts(Stream(db, b"", record), rdb_streams.NEWEST)
        return rdb.NEWEST_VERSION, rdb_streams.NEWEST, parts

    def details(self, db: Database, record: Record, now_ms: int) -> Iterator[list[bytes]]:
        stream = Stream(db, b"", record)
        producers = Producers(stream)
        if producers.in_use and rdb_streams.settings_of(producers) == rdb_streams.NO_PRODUCERS:
            yield [
                b"XCFGSET",
                b"IDMP-DURATION",
                b"%d" % producers.duration,
                b"IDMP-MAXSIZE",
                b"%d" % producers.max_size,
            ]
        first = producers.first_remembered_at(now_ms)
        for message, id in producers.messages():
            if id >= first:
                yield [b"XRESTORE", b"IDMP", message.hex().encode(), ids.text(id)]
        groups = all_groups(stream)
        are_claimed = sum(group.pending for group in groups) > PENDING_AT_ONCE
        for group in groups:
            for id in _delivered_out_of_order(group):
                yield [b"XRESTORE", b"PENDING", group.name, ids.text(id)]
            for consumer in group.consumers() if are_claimed else ():  # the XCLAIM of `pieces` changes their times
                yield [
                    b"XRESTORE",
                    b"CONSUMER",
                    group.name,
                    consumer.name,
                    b"%d" % consumer.seen_ms,
                    b"%d" % consumer.active_ms,
                ]


def _delivered_out_of_order(group: Group) -> Iterator[int]:
    """Yield the pending IDs of each millisecond in which entries were not delivered in the order of their IDs.

    A DUMP payload loses that order, because it has only the millisecond of a delivery.
    """
    delivered = sorted((entry.place, entry.id) for entry in group.all_pending(0, ids.LAST) if entry.consumer)
    for _, same_millisecond in groupby(delivered, lambda delivery: delivery[0] >> 64):
        found = [id for _, id in same_millisecond]
        if found != sorted(found):
            yield from found


def _loaded(db: Database, group: Group) -> GroupValue:
    consumers = [ConsumerValue(consumer.name, consumer.seen_ms, consumer.active_ms) for consumer in group.consumers()]
    pending = []
    places = {}
    for entry in db.view.counted(group.all_pending(0, ids.LAST)):
        owner = group.numbered(entry.consumer).name if entry.consumer else None
        pending.append(PendingValue(entry.id, owner, entry.delivered_ms, entry.count))
        if owner is None:
            places[entry.id] = entry.place
    released = sorted(places, key=places.__getitem__)
    return GroupValue(group.name, group.last, group.entries_read, consumers, pending, released)


def _payload(stream: StreamValue) -> bytes:
    parts = rdb_streams.write(replace(stream, last=0, max_deleted=0, added=0), kind=rdb_streams.NEWEST)
    return rdb.dump_payload(rdb_streams.NEWEST, parts, rdb.NEWEST_VERSION)


def _without_times(stream: StreamValue) -> object:
    groups = {
        group.name: (group.last, {(entry.id, entry.consumer) for entry in group.pending}) for group in stream.groups
    }
    return stream.entries, stream.last, groups


def _after_nodes(kind: int, reader: Reader) -> tuple[int, StreamValue]:
    forms.skip(_NODES, reader)
    return rdb_streams.read_rest(reader, kind)


def _take_claims(value: RdbValue, stream: StreamValue) -> list[tuple[bytes, Any]]:
    """If there are many pending entries, remove those that XCLAIM can add later. Return them with their groups."""
    if sum(len(group.pending) for group in stream.groups) <= PENDING_AT_ONCE:
        return []
    deleted = {pending_entry.id for group in stream.groups for pending_entry in group.pending}
    for id, _ in _entries(value):
        deleted.discard(id)
    claims = []
    for group in stream.groups:
        pending, group.pending = group.pending, []
        for entry in pending:
            if entry.consumer is None or entry.id in deleted:
                group.pending.append(entry)
            else:
                claims.append((group.name, entry))
    return claims


def _entries(value: RdbValue) -> Iterator[Any]:
    return chain.from_iterable(value.each(rdb_streams.read_nodes))


_FORMS: Final[forms.Forms] = dict.fromkeys(rdb_streams.READ, (_NODES, None))
_OF_VALKEY: Final = {kind: _FORMS[kind] for kind in _FORMS if kind <= rdb_streams.NEW}
KIND: Final = StreamKind((b"XADD", b"XLEN", b"XREVRANGE + - COUNT 1"), _FORMS, _OF_VALKEY, REPLICATION_RULES)
