"""A complete stream with its groups as plain objects, for DUMP, RESTORE and `kinds`."""

from __future__ import annotations

from dataclasses import dataclass, field

from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kinds import KINDS, Kind
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.groups import UNKNOWN, Group, Pending, all_groups, new_group
from elastickv.redis_api.values.stream.producers import Producers, message_of
from elastickv.redis_api.values.stream.streams import Entry, Stream, require_format_2


@dataclass(slots=True)
class PendingValue:
    id: int
    consumer: bytes | None
    """None when XNACK has released it."""
    delivered_ms: int
    count: int


@dataclass(slots=True)
class ConsumerValue:
    name: bytes
    seen_ms: int
    active_ms: int
    """`groups.NEVER` if it has never read an entry."""


@dataclass(slots=True)
class GroupValue:
    name: bytes
    last: int
    entries_read: int | None
    """None in payloads of Redis versions that do not have it."""
    consumers: list[ConsumerValue] = field(default_factory=list)
    pending: list[PendingValue] = field(default_factory=list)
    """Sorted by ID."""
    released: list[int] = field(default_factory=list)
    """The IDs of the pending entries without a consumer, in the order in which they were released."""


@dataclass(slots=True)
class ProducersValue:
    """The settings and counters of `producers`, and (producer ID, idempotent ID, entry ID) of each message."""

    duration: int
    max_size: int
    messages: list[tuple[bytes, bytes, int]]
    added: int
    duplicates: int


@dataclass(slots=True)
class StreamValue:
    entries: list[Entry]
    last: int
    max_deleted: int = 0
    added: int | None = None
    """None in payloads of Redis versions that do not have it."""
    groups: list[GroupValue] = field(default_factory=list)
    producers: ProducersValue | None = None
    """Only in payloads of Redis 8.6 and later. `load` leaves it out, because DUMP has no place for it."""


def load(db: Database, record: Record) -> StreamValue:
    stream = Stream(db, b"", record)
    groups = [_loaded(db, one) for one in all_groups(stream)]
    entries = list(db.view.paced(stream.range(0, ids.LAST)))
    return StreamValue(entries, stream.last, stream.max_deleted, stream.added, groups)


def _loaded(db: Database, group: Group) -> GroupValue:
    consumers = [ConsumerValue(one.name, one.seen_ms, one.active_ms) for one in group.consumers()]
    pending = []
    places = {}
    for one in db.view.paced(group.all_pending(0, ids.LAST)):
        owner = group.numbered(one.consumer).name if one.consumer else None
        pending.append(PendingValue(one.id, owner, one.delivered_ms, one.count))
        if owner is None:
            places[one.id] = one.place
    released = sorted(places, key=places.__getitem__)
    return GroupValue(group.name, group.last, group.entries_read, consumers, pending, released)


def save(db: Database, key: bytes, value: StreamValue, deadline: int) -> None:
    if value.producers is not None or any(group.released for group in value.groups):
        require_format_2(db, b"a stream with idempotent IDs or released entries")
    stream = Stream(db, key, None)
    for id, words in value.entries:
        stream.append(id, words)
    stream.last = value.last
    stream.max_deleted = value.max_deleted
    stream.added = len(value.entries) if value.added is None else value.added
    for group in value.groups:
        _save_group(stream, group)
    if value.producers is not None:
        _save_producers(stream, value.producers)
    stream.save()
    if deadline:
        record = db.lookup(key)
        assert record is not None, "it was just stored"
        db.set_deadline(record, deadline)


def _save_group(stream: Stream, value: GroupValue) -> None:
    read = stream.distance(value.last) if value.entries_read is None else value.entries_read
    group = new_group(stream, value.name, value.last, max(read, UNKNOWN))
    consumers = {}
    for one in value.consumers:
        consumer = consumers[one.name] = group.new_consumer(one.name, one.seen_ms)
        consumer.active_ms = one.active_ms
    counts = {}
    for pending in value.pending:
        if pending.consumer is None:
            counts[pending.id] = pending.count
        else:
            owner = consumers[pending.consumer]
            group.add(owner, Pending(pending.id, owner.number, pending.delivered_ms, pending.count))
    for id in value.released:
        group.add(group.no_owner, Pending(id, 0, 0, counts[id]))
    group.save_with_consumers()


def _save_producers(stream: Stream, value: ProducersValue) -> None:
    producers = Producers(stream)
    producers.duration, producers.max_size = value.duration, value.max_size
    for producer, idempotent_id, id in value.messages:
        producers.remember(message_of(producer, idempotent_id), id)
    producers.added, producers.duplicates = value.added, value.duplicates
    producers.save()


KINDS[RecordType.STREAM] = Kind(
    encoding=lambda db, record: b"stream",
    count=lambda db, record: Stream(db, b"", record).count,
    load=load,
    save=save,
)
