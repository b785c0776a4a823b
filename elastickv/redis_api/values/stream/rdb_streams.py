"""Reads and writes streams in the RDB format: nodes as listpacks, then counters, then groups.

    19  number of nodes, each: ID of its first entry, listpack; entries, last ID, first ID, greatest deleted ID, added;
        number of groups, each: name, last ID, entries read, pending (ID, delivered, deliveries), consumers
    15  the same without first ID, greatest deleted ID, added and entries read (before Redis 7.0)
    21  the same as 19, and the active time of consumers (Redis 7.2)
    26  the same as 21, and at the end: IDMP-DURATION, IDMP-MAXSIZE, number of producers, each: name, number of
        messages, each: idempotent ID, entry ID; then the numbers of added and of duplicate messages (Redis 8.6)
    27  the same as 26, and after the consumers of each group the IDs of its released entries (Redis 8.8)

A node begins with a master entry. The IDs of the other entries are relative to it, and entries with the same fields do
not repeat them. DUMP writes type 19, which Valkey and Redis from 7.0 on can read. It has no place for producers, and
each pending entry needs a consumer. So released entries get the consumer with the empty name, and the time 0, by which
they are recognised when they are read again.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, TypeVar

from elastickv.redis_api.codecs import listpack, rdb
from elastickv.redis_api.codecs.arguments import INT64_MAX
from elastickv.redis_api.codecs.rdb import BadFormat, Reader
from elastickv.redis_api.values.rdb_forms import WORDS_BETWEEN_PAUSES, Part, Pause
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.entries import size_of_words, words_of
from elastickv.redis_api.values.stream.groups import NEVER, UNKNOWN, Consumer, Group, all_groups
from elastickv.redis_api.values.stream.producers import MAX_DURATION, MAX_SIZE, Producers
from elastickv.redis_api.values.stream.streams import Entry, Stream
from elastickv.redis_api.values.stream.values import (
    ConsumerValue,
    GroupValue,
    PendingValue,
    ProducersValue,
    StreamValue,
)

T = TypeVar("T")
Parts = list[Part]

WRITTEN: Final = 19
OLD: Final = 15
NEW: Final = 21
WITH_PRODUCERS: Final = 26
NEWEST: Final = 27
READ: Final = (OLD, WRITTEN, NEW, WITH_PRODUCERS, NEWEST)

NO_PRODUCERS: Final = ProducersValue(100, 100, [], 0, 0)
"""The settings that Redis writes for a stream without idempotent producers."""

_NODE_ENTRIES: Final = 100
_NODE_BYTES: Final = 4096
_DELETED: Final = 1
_SAME_FIELDS: Final = 2
_64_BITS: Final = (1 << 64) - 1
_IDS_PER_MS: Final = 1 << 64


# writing


def write(stream: StreamValue, pause: Pause = lambda: None, kind: int = WRITTEN) -> Parts:
    """Encode a stream as type WRITTEN, or as NEWEST, which can hold everything."""
    nodes = list(_nodes(stream.entries, lambda words: sum(map(len, words))))
    parts: Parts = [rdb.length(len(nodes))]
    for node in nodes:
        parts += [*rdb.string(ids.key_of(node[0][0])), *rdb.string(_listpack(node))]
        pause()
    first = stream.entries[0][0] if stream.entries else 0
    added = len(stream.entries) if stream.added is None else stream.added
    parts += [rdb.length(len(stream.entries)), *_id(stream.last), *_id(first), *_id(stream.max_deleted)]
    parts += [rdb.length(added), rdb.length(len(stream.groups))]
    for group in stream.groups:
        parts += _group(group, pause, kind)
    if kind == NEWEST:
        parts += _producers(stream.producers or NO_PRODUCERS)
    return parts


def _producers(value: ProducersValue) -> Parts:
    by_producer: dict[bytes, list[tuple[bytes, int]]] = {}
    for producer, idempotent_id, id in value.messages:
        by_producer.setdefault(producer, []).append((idempotent_id, id))
    parts: Parts = [rdb.length(value.duration), rdb.length(value.max_size), rdb.length(len(by_producer))]
    for producer, messages in by_producer.items():
        parts += [*rdb.string(producer), rdb.length(len(messages))]
        for idempotent_id, id in messages:
            parts += [*rdb.string(idempotent_id), *_id(id)]
    return [*parts, rdb.length(value.added), rdb.length(value.duplicates)]


def stored_parts(stream: Stream, kind: int = WRITTEN) -> Iterator[bytes]:
    """Like `write`, for a stream of any size: it is read while the parts are taken, and nothing is compressed.

    NEWEST has no idempotent IDs here, because only their hashes are stored.
    """
    stream.db.view.will_read(stream.count)
    yield rdb.length(sum(1 for _ in _stored_nodes(stream)))
    first = 0
    for stored in _stored_nodes(stream):
        node = [(id, words_of(entry)) for id, entry in stored]
        first = first or node[0][0]
        packed = _listpack(node)
        yield b"".join((*rdb.string(ids.key_of(node[0][0])), rdb.length(len(packed)), packed))
    yield b"".join((rdb.length(stream.count), *_id(stream.last), *_id(first), *_id(stream.max_deleted)))
    yield rdb.length(stream.added) + rdb.length(stream.groups)
    for group in all_groups(stream):
        yield b"".join((*rdb.string(group.name), *_id(group.last), rdb.length(group.entries_read & _64_BITS)))
        yield rdb.length(group.pending)
        for pending in group.all_pending(0, ids.LAST):
            yield ids.key_of(pending.id) + _time(pending.delivered_ms) + rdb.length(pending.count)
        yield from _newest_consumers(group) if kind == NEWEST else _common_consumers(group)
    if kind == NEWEST:
        yield b"".join(_producers(settings_of(Producers(stream))))


def settings_of(producers: Producers) -> ProducersValue:
    """The settings and counters, without the messages."""
    if not producers.in_use:
        return NO_PRODUCERS
    return ProducersValue(producers.duration, producers.max_size, [], producers.added, producers.duplicates)


def _common_consumers(group: Group) -> Iterator[bytes]:
    consumers = group.consumers()
    if group.no_owner.pending and (not consumers or consumers[0].name):
        consumers.insert(0, Consumer(b"", -1, 0, NEVER, 0))
    yield rdb.length(len(consumers))
    for consumer in consumers:
        owners = [consumer] if consumer.name else [consumer, group.no_owner]
        count = sum(owner.pending for owner in owners)
        yield b"".join((*rdb.string(consumer.name), _time(consumer.seen_ms), rdb.length(count)))
        for owner in owners:
            yield from map(ids.key_of, group.pending_ids(owner, 0, ids.LAST))


def _newest_consumers(group: Group) -> Iterator[bytes]:
    consumers = group.consumers()
    yield rdb.length(len(consumers))
    for consumer in consumers:
        yield b"".join((*rdb.string(consumer.name), _time(consumer.seen_ms), _time(consumer.active_ms)))
        yield rdb.length(consumer.pending)
        yield from map(ids.key_of, group.pending_ids(consumer, 0, ids.LAST))
    yield rdb.length(group.no_owner.pending)
    if group.no_owner.pending:
        for _, id in sorted(
            [(entry.place, entry.id) for entry in group.all_pending(0, ids.LAST) if not entry.consumer]
        ):
            yield ids.key_of(id)


def _nodes(entries: Iterable[tuple[int, T]], size_of: Callable[[T], int]) -> Iterator[list[tuple[int, T]]]:
    node: list[tuple[int, T]] = []
    size = 0
    for entry in entries:
        more = size_of(entry[1])
        if node and (len(node) >= _NODE_ENTRIES or size + more > _NODE_BYTES):
            yield node
            node, size = [], 0
        node.append(entry)
        size += more
    if node:
        yield node


def _stored_nodes(stream: Stream) -> Iterator[list[tuple[int, bytes]]]:
    return _nodes(stream.stored(0, ids.LAST), size_of_words)


def _listpack(node: Sequence[Entry]) -> bytes:
    master, words = node[0]
    fields = words[::2]
    first_ms, first_sequence = divmod(master, _IDS_PER_MS)
    items: list[bytes | int] = [len(node), 0, len(fields), *fields, 0]
    for id, words in node:
        same = words[::2] == fields
        body: Sequence[bytes | int] = words[1::2] if same else [len(words) // 2, *words]
        ms, sequence = divmod(id, _IDS_PER_MS)
        items += [_SAME_FIELDS if same else 0, _signed(ms - first_ms), _signed(sequence - first_sequence)]
        items += body
        items.append(len(body) + 3)
    return listpack.encode(items)


def _signed(number: int) -> int:
    """Convert an unsigned 64-bit integer to a signed one."""
    if 0 <= number < 1 << 31:
        return number
    number &= _64_BITS
    return number - (1 << 64) if number >= 1 << 63 else number


def _id(id: int) -> Parts:
    return [rdb.length(id >> 64), rdb.length(id & _64_BITS)]


def _group(group: GroupValue, pause: Pause, kind: int) -> Parts:
    read = UNKNOWN if group.entries_read is None else group.entries_read
    parts: Parts = [*rdb.string(group.name), *_id(group.last), rdb.length(read & _64_BITS)]
    parts.append(rdb.length(len(group.pending)))
    owned: dict[bytes, list[bytes]] = {consumer.name: [] for consumer in group.consumers}
    for number, entry in enumerate(group.pending):
        parts += [ids.key_of(entry.id), _time(entry.delivered_ms), rdb.length(entry.count)]
        if entry.consumer is not None:
            owned[entry.consumer].append(ids.key_of(entry.id))
        if not number % WORDS_BETWEEN_PAUSES:
            pause()
    consumers = group.consumers
    released = [ids.key_of(id) for id in group.released]
    if released and kind != NEWEST:
        if b"" not in owned:
            consumers = [ConsumerValue(b"", 0, NEVER), *consumers]
        owned.setdefault(b"", []).extend(released)
    parts.append(rdb.length(len(consumers)))
    for consumer in consumers:
        owned_ids = owned[consumer.name]
        times = (consumer.seen_ms, consumer.active_ms) if kind == NEWEST else (consumer.seen_ms,)
        parts += [*rdb.string(consumer.name), *map(_time, times), rdb.length(len(owned_ids)), *owned_ids]
    return [*parts, rdb.length(len(released)), *released] if kind == NEWEST else parts


def _time(milliseconds: int) -> bytes:
    return milliseconds.to_bytes(8, "little", signed=True)


# reading


def read(reader: Reader, kind: int, most_bytes: int) -> StreamValue:
    """Read a stream of one of the types in READ."""
    entries = [entry for node in read_nodes(reader) for entry in node]
    count, stream = read_rest(reader, kind)
    check_length(count, len(entries))
    if entries and stream.last < entries[-1][0]:
        raise BadFormat("a stream has an entry after its last ID")
    stream.entries = entries
    # The entries of a node share the names of their fields, so they can be much larger than the node.
    for number, (_, words) in enumerate(entries):
        most_bytes -= sum(map(len, words))
        if most_bytes < 0:
            raise rdb.TooLarge
        if not number % WORDS_BETWEEN_PAUSES:
            reader.pause()
    return stream


def check_length(stated: int, entries: int) -> None:
    """Refuse a stream that states a length but has no entries.

    Like Valkey, this accepts a wrong length of a stream that has entries, because old servers have written such
    lengths.
    """
    if stated and not entries:
        raise BadFormat(f"a stream has the length {stated}, but no entries")


def read_nodes(reader: Reader) -> Iterator[list[Entry]]:
    """Read the entries of a stream, one node at a time."""
    last = -1
    for _ in range(reader.length()):
        key = reader.string()
        if len(key) != 16:
            raise BadFormat("a node of a stream has an invalid ID")
        node = _read_node(ids.id_of(key), list(reader.listpack()))
        for id, _ in node:
            if id <= last:
                raise BadFormat("the IDs of a stream do not ascend")
            last = id
        yield node


def read_rest(reader: Reader, kind: int) -> tuple[int, StreamValue]:
    """Read what follows the nodes: the number of entries, and the stream without them."""
    count = reader.length()
    stream = StreamValue([], _read_id(reader))
    if kind != OLD:
        _read_id(reader)  # the ID of the first entry, which is known already
        stream.max_deleted = _read_id(reader)
        stream.added = reader.length()
    stream.groups = [_read_group(reader, kind) for _ in range(reader.length())]
    if len({group.name for group in stream.groups}) != len(stream.groups):
        raise BadFormat("a stream has two groups with the same name")
    if kind >= WITH_PRODUCERS:
        stream.producers = _read_producers(reader)
    return count, stream


def _read_group(reader: Reader, kind: int) -> GroupValue:
    group = GroupValue(reader.string(), _read_id(reader), None)
    if kind != OLD:
        group.entries_read = _signed(reader.length())
    pending: dict[int, PendingValue] = {}
    for number in range(reader.length()):
        if not number % WORDS_BETWEEN_PAUSES:
            reader.pause()
        id = ids.id_of(reader.take(16))
        pending[id] = PendingValue(id, None, max(_read_time(reader), 0), reader.length())
    group.pending = [pending[id] for id in sorted(pending)]
    for _ in range(reader.length()):
        name, seen = reader.string(), max(_read_time(reader), 0)
        active = _read_time(reader) if kind >= NEW else seen
        if name or seen:
            group.consumers.append(ConsumerValue(name, seen, max(active, NEVER)))
        for entry in _read_owned(reader, pending):
            if name or (seen and entry.delivered_ms):
                entry.consumer = name
            else:
                group.released.append(entry.id)
    if kind >= NEWEST:
        group.released += [owned.id for owned in _read_owned(reader, pending)]
    if pending or len({consumer.name for consumer in group.consumers}) != len(group.consumers):
        raise BadFormat("a group has a pending entry without a consumer, or two consumers with the same name")
    return group


def _read_owned(reader: Reader, pending: dict[int, PendingValue]) -> Iterator[PendingValue]:
    """Read a list of IDs, and take their entries out of `pending`, so that each has one owner."""
    for number in range(reader.length()):
        if not number % WORDS_BETWEEN_PAUSES:
            reader.pause()
        entry = pending.pop(ids.id_of(reader.take(16)), None)
        if entry is None:
            raise BadFormat("a consumer has an entry that is not pending in its group")
        yield entry


def _read_producers(reader: Reader) -> ProducersValue | None:
    duration, max_size = reader.length(), reader.length()
    if not (0 < duration <= MAX_DURATION and 0 < max_size <= MAX_SIZE):
        raise BadFormat("a stream has invalid settings for idempotent IDs")
    messages = []
    for _ in range(reader.length()):
        producer = reader.string()
        messages += [(producer, reader.string(), _read_id(reader)) for _ in range(reader.length())]
    found = ProducersValue(duration, max_size, messages, reader.length() & INT64_MAX, reader.length() & INT64_MAX)
    return None if found == NO_PRODUCERS else found


def _read_id(reader: Reader) -> int:
    return reader.length() << 64 | reader.length()


def _read_time(reader: Reader) -> int:
    return int.from_bytes(reader.take(8), "little", signed=True)


def _read_node(master: int, items: Sequence[bytes]) -> list[Entry]:
    """The entries of a node without the deleted ones. Raises BadFormat."""
    try:
        return _entries(master, items)
    except (IndexError, ValueError, BadFormat):
        raise BadFormat("a node of a stream is invalid") from None


def _entries(master: int, items: Sequence[bytes]) -> list[Entry]:
    live, deleted, field_count = int(items[0]), int(items[1]), int(items[2])
    if field_count < 0 or items[3 + field_count] != b"0":
        raise BadFormat
    fields = items[3 : 3 + field_count]
    at = 4 + field_count
    entries: list[Entry] = []
    seen = 0
    while at < len(items):
        flags = int(items[at])
        milliseconds = (master >> 64) + int(items[at + 1]) & _64_BITS
        sequence = (master & _64_BITS) + int(items[at + 2]) & _64_BITS
        start = at + 3
        if flags & _SAME_FIELDS:
            at = start + field_count
            words = [word for pair in zip(fields, items[start:at], strict=True) for word in pair]
        else:
            at = start + 1 + 2 * int(items[start])
            words = list(items[start + 1 : at])
        if at < start or int(items[at]) != at - start + 3:
            raise BadFormat
        at += 1
        seen += 1
        if not flags & _DELETED:
            entries.append((milliseconds << 64 | sequence, words))
    if len(entries) != live or seen != live + deleted:
        raise BadFormat
    return entries
