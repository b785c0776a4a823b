"""Consumer groups of streams, their consumers, and their pending entries (PEL).

All records are under the prefix of the stream's incarnation. Groups and consumers have numbers, which are never reused.

    g <name>                        group     number:4 last delivered:16 entries read:8 pending:8 floor:16
                                              next consumer:4 [released:8 indexed:16 oldest:16] name
    k <group:4> <name>              consumer  number:4 seen:8 active:8 pending:8 name
    n <group:4> <consumer:4>        name of a consumer
    p <group:4> <ID:16>             pending   consumer:4 delivered:8 deliveries:8 [order:8]
    q <group:4> <consumer:4> <ID>   the same by consumer, empty
    t <group:4> <place:16> <ID:16>  the same in the order of delivery, empty

A delivery or an acknowledgement thus writes two small records, however many entries are pending. No entry below `floor`
is pending, so scans begin there and skip deleted records. Long names are shortened in keys.

Records that were written in format 1 lack the fields in brackets. An entry that XNACK has released belongs to the
consumer number 0, which has no record. Only XREADGROUP CLAIM needs the order of delivery, so a group has the records
`t` from its first CLAIM on. The highest bit of a group's number says whether it has the further fields, and the next
bit whether it reports its acknowledgements to `backlog`. A third bit says that pending entries of deleted consumers may
wait for the purge (`pending_records`).
"""

from __future__ import annotations

from collections.abc import Iterator
from heapq import heappop, heappush
from itertools import islice
from struct import Struct
from typing import Final

from elastickv.kv.keyspace import prefix_end, read_u32, u32
from elastickv.marks import reached
from elastickv.redis_api.values.collections import folded
from elastickv.redis_api.values.removals import is_left_to_purge
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.backlog import Backlog
from elastickv.redis_api.values.stream.pending_records import (
    ORDERED,
    PendingEntry,
    leave_to_purge,
    read_pending,
)
from elastickv.redis_api.values.stream.streams import Stream
from elastickv.thresholds import THRESHOLDS

UNKNOWN: Final = -1
"""The value of `entries_read` when it cannot be determined."""
NEVER: Final = -1
"""The value of `active_ms` for a consumer that has never read an entry."""
_LONG_NAME: Final = 384
_GROUP: Final = Struct(">I16sqQ16sI")
_CONSUMER: Final = Struct(">IQqQ")
_FURTHER: Final = Struct(">Q16s16s")
_HAS_FURTHER: Final = 1 << 31
_REPORTS: Final = 1 << 30
_HAS_ORPHANS: Final = 1 << 29


class Consumer:
    """A consumer of a group. After a change, call `Group.save_consumer`."""

    __slots__ = ("active_ms", "name", "number", "pending", "seen_ms")

    def __init__(self, name: bytes, number: int, seen_ms: int, active_ms: int, pending: int) -> None:
        self.name = name
        self.number = number
        self.seen_ms = seen_ms
        self.active_ms = active_ms
        self.pending = pending


class Group:
    """A consumer group while one command uses it. Pending entries are written at once, the other fields by `save`."""

    __slots__ = (
        "_consumers",
        "_has_orphans",
        "_indexed",
        "_next_consumer",
        "_number",
        "_oldest",
        "_stream",
        "_view",
        "entries_read",
        "floor",
        "last",
        "name",
        "no_owner",
        "pending",
        "reports",
    )

    def __init__(self, stream: Stream, name: bytes, raw: bytes) -> None:
        self._stream = stream
        self._view = stream.db.view
        self.name = name
        fields = _GROUP.unpack_from(raw)
        self._number, last, self.entries_read, self.pending, floor, self._next_consumer = fields
        self.last = ids.id_of(last)
        self.floor = ids.id_of(floor)
        self._consumers: dict[int, Consumer] = {}
        """The consumers that have been read, by number."""
        self.no_owner = Consumer(b"", 0, 0, NEVER, 0)
        """The owner of the released entries."""
        self._indexed = 0
        """Pending entries up to this ID have a record `t`."""
        self._oldest = 0
        """A lower bound for the places of the records `t`, at which scans begin."""
        self.reports = bool(self._number & _REPORTS)
        """Whether the stream may have a `Backlog`."""
        self._has_orphans = bool(self._number & _HAS_ORPHANS)
        """Whether there may be records of pending entries whose consumer is deleted."""
        self._number &= ~(_REPORTS | _HAS_ORPHANS)
        if self._number & _HAS_FURTHER:
            self._number ^= _HAS_FURTHER
            self.no_owner.pending, indexed, oldest = _FURTHER.unpack_from(raw, _GROUP.size)
            self._indexed, self._oldest = int.from_bytes(indexed), int.from_bytes(oldest)

    def save(self) -> None:
        if not self.pending:
            self.floor = self.last
        number, further = self._number | (_REPORTS if self.reports else 0), b""
        if self._has_orphans:
            number |= _HAS_ORPHANS
        if self.no_owner.pending or self._indexed:
            number |= _HAS_FURTHER
            further = _FURTHER.pack(self.no_owner.pending, self._indexed.to_bytes(16), self._oldest.to_bytes(16))
        fixed = _GROUP.pack(
            number,
            ids.key_of(self.last),
            self.entries_read,
            self.pending,
            ids.key_of(self.floor),
            self._next_consumer,
        )
        self._view.put(_group_key(self._stream, self.name), fixed + further + self.name)

    def save_with_consumers(self) -> None:
        """Save the group, and all consumers that have been read."""
        for consumer in self._consumers.values():
            self.save_consumer(consumer)
        self.save()

    # consumers

    def _consumer_key(self, name: bytes) -> bytes:
        return b"%bk%b%b" % (self._stream.prefix, u32(self._number), folded(name, _LONG_NAME))

    def _name_key(self, number: int) -> bytes:
        return b"%bn%b%b" % (self._stream.prefix, u32(self._number), u32(number))

    def consumer(self, name: bytes) -> Consumer | None:
        for known in self._consumers.values():
            if known.name == name:
                return known
        raw = self._view.get(self._consumer_key(name))
        return None if raw is None else self._known(raw)

    def _known(self, raw: bytes) -> Consumer:
        number, seen, active, pending = _CONSUMER.unpack_from(raw)
        known = self._consumers.get(number)
        if known is None:
            known = self._consumers[number] = Consumer(raw[_CONSUMER.size :], number, seen, active, pending)
        return known

    def numbered(self, number: int) -> Consumer:
        """The consumer of a pending entry."""
        known = self._consumers.get(number) if number else self.no_owner
        if known is not None:
            return known
        name = self._view.get(self._name_key(number))
        assert name is not None, "a consumer with pending entries exists"
        raw = self._view.get(self._consumer_key(name))
        assert raw is not None, "every consumer has both records"
        return self._known(raw)

    def new_consumer(self, name: bytes, now_ms: int) -> Consumer:
        """Create a consumer. The caller must save the group."""
        number = self._next_consumer
        self._next_consumer += 1
        consumer = self._consumers[number] = Consumer(name, number, now_ms, NEVER, 0)
        self._view.put(self._name_key(number), name)
        self.save_consumer(consumer)
        return consumer

    def save_consumer(self, consumer: Consumer) -> None:
        if consumer is self.no_owner:
            return  # it is saved with the group
        fixed = _CONSUMER.pack(consumer.number, consumer.seen_ms, consumer.active_ms, consumer.pending)
        self._view.put(self._consumer_key(consumer.name), fixed + consumer.name)

    def consumers(self) -> list[Consumer]:
        """All consumers, sorted by name."""
        prefix = b"%bk%b" % (self._stream.prefix, u32(self._number))
        found = [self._known(raw) for _, raw in self._view.scan(prefix, prefix_end(prefix))]
        return sorted(found, key=lambda consumer: consumer.name)

    def delete_consumer(self, consumer: Consumer) -> None:
        stream = self._stream
        if consumer.pending == self.pending > THRESHOLDS.deleted_singly:
            self._delete_all_pending()
        elif is_left_to_purge(consumer.pending):
            has_places, self._has_orphans = self._indexed > 0, True
            leave_to_purge(
                stream.db.databases, stream.incarnation, self._number, consumer.number, has_places=has_places
            )
            if self.reports:
                Backlog(stream).forget()
        else:
            for id in list(self.pending_ids(consumer, 0, ids.LAST)):
                if self._indexed and (pending := self.find(id)) is not None:
                    self._unplace(pending)
                self._delete_pending(id)
                self._view.delete(self._owned_key(consumer.number, id))
        self.pending -= consumer.pending
        self._view.delete(self._consumer_key(consumer.name))
        self._view.delete(self._name_key(consumer.number))
        self._consumers.pop(consumer.number, None)

    # pending entries

    def _pending_key(self, id: int) -> bytes:
        return b"%bp%b%b" % (self._stream.prefix, u32(self._number), id.to_bytes(16))

    def _owned_key(self, consumer: int, id: int) -> bytes:
        return b"%bq%b%b%b" % (self._stream.prefix, u32(self._number), u32(consumer), id.to_bytes(16))

    def find(self, id: int) -> PendingEntry | None:
        raw = self._view.get(self._pending_key(id))
        if raw is None:
            return None
        pending = read_pending(id, raw)
        return None if self._has_orphans and self._is_deleted(pending.consumer) else pending

    def _is_deleted(self, consumer: int) -> bool:
        return consumer > 0 and consumer not in self._consumers and self._view.get(self._name_key(consumer)) is None

    def put(self, pending: PendingEntry, *, new: bool = False) -> None:
        """Store the changes to a pending entry, except a change of the consumer (`change_owner`)."""
        view = self._view
        consumer, delivered_ms, count = pending.consumer, pending.delivered_ms, pending.count
        if new and self._has_orphans and self._indexed and (orphan := view.get(self._pending_key(pending.id))):
            self._unplace(read_pending(pending.id, orphan))
        order = view.timestamp()
        view.put(self._pending_key(pending.id), ORDERED.pack(consumer, delivered_ms, count, order))
        if self._indexed and pending.id <= self._indexed:
            if not new:
                self._unplace(pending)
            pending.place = PendingEntry(pending.id, consumer, delivered_ms, count, order).place
            self._place(pending)

    def deliver(self, consumer: Consumer, id: int, now_ms: int) -> None:
        """Deliver an entry to a consumer. If it is pending for another one, it changes its owner."""
        pending = self.find(id)
        if pending is None:
            self.add(consumer, PendingEntry(id, consumer.number, now_ms, 1))
            return
        pending.delivered_ms, pending.count = now_ms, 1
        self.change_owner(pending, consumer)

    def add(self, consumer: Consumer, pending: PendingEntry) -> None:
        self.put(pending, new=True)
        self._view.put(self._owned_key(consumer.number, pending.id), b"")
        self.pending += 1
        consumer.pending += 1
        self.floor = min(self.floor, pending.id)

    def change_owner(self, pending: PendingEntry, consumer: Consumer) -> None:
        """Change the owner of a pending entry, and store its other changes. Then call `save_with_consumers`."""
        if pending.consumer != consumer.number:
            before = self.numbered(pending.consumer)
            before.pending -= 1
            self._view.delete(self._owned_key(before.number, pending.id))
            consumer.pending += 1
            self._view.put(self._owned_key(consumer.number, pending.id), b"")
            pending.consumer = consumer.number
        self.put(pending)

    def remove_pending(self, pending: PendingEntry) -> Consumer:
        """Remove an entry from the PEL. Returns the consumer that owned the entry, which the caller must save."""
        consumer = self.numbered(pending.consumer)
        self._delete_pending(pending.id)
        self._view.delete(self._owned_key(consumer.number, pending.id))
        if self._indexed:
            self._unplace(pending)
        self.pending -= 1
        consumer.pending -= 1
        return consumer

    def _delete_pending(self, id: int) -> None:
        self._view.delete(self._pending_key(id))
        if self.reports:
            Backlog(self._stream).acknowledged(id)

    def acknowledge(self, id: int) -> bool:
        """Remove an entry from the PEL, and return whether it was pending. The caller must call
        `save_with_consumers`."""
        pending = self.find(id) if self.pending else None
        if pending is not None:
            self.remove_pending(pending)
        return pending is not None

    def all_pending(self, start: int, end: int, *, reverse: bool = False) -> Iterator[PendingEntry]:
        start = max(start, self.floor)
        if not self.pending or start > end:
            return
        low, high = self._pending_key(start), self._pending_key(end) + b"\0"
        orphans = 0
        for key, raw in self._view.scan(low, high, reverse=reverse):
            id = ids.id_of(key[-16:])
            if not (self._has_orphans and self._is_deleted(read_u32(raw))):
                yield read_pending(id, raw)
            elif (orphans := orphans + 1) > THRESHOLDS.few_pending:
                yield from self._pending_by_owners(start if reverse else id, id if reverse else end, reverse)
                return

    def _pending_by_owners(self, start: int, end: int, reverse: bool) -> Iterator[PendingEntry]:
        """Merge the entries of all consumers, which leaves out the orphans. The caller may change the last entry."""
        reached("a scan of pending entries goes around those of a deleted consumer")
        heads: list[tuple[int, int]] = []
        for consumer in (self.no_owner, *self.consumers()):
            if consumer.pending:
                self._push_next(heads, consumer.number, start, end, reverse)
        while heads:
            order, number = heappop(heads)
            id = abs(order)
            self._push_next(heads, number, start if reverse else id + 1, id - 1 if reverse else end, reverse)
            if (pending := self.find(id)) is not None:
                yield pending

    def _push_next(self, heads: list[tuple[int, int]], consumer: int, start: int, end: int, reverse: bool) -> None:
        if start <= end:
            low, high = self._owned_key(consumer, start), self._owned_key(consumer, end) + b"\0"
            for key, _ in islice(self._view.scan(low, high, reverse=reverse), 1):
                id = ids.id_of(key[-16:])
                heappush(heads, (-id if reverse else id, consumer))

    def pending_ids(self, consumer: Consumer, start: int, end: int) -> Iterator[int]:
        start = max(start, self.floor)
        if not consumer.pending or start > end:
            return
        low, high = self._owned_key(consumer.number, start), self._owned_key(consumer.number, end) + b"\0"
        for key, _ in self._view.scan(low, high):
            yield ids.id_of(key[-16:])

    # the order of delivery

    def _place_key(self, place: int, id: int) -> bytes:
        return b"%bt%b%b%b" % (self._stream.prefix, u32(self._number), place.to_bytes(16), id.to_bytes(16))

    def _place(self, pending: PendingEntry) -> None:
        self._view.put(self._place_key(pending.place, pending.id), b"")
        self._oldest = min(self._oldest, pending.place)

    def _unplace(self, pending: PendingEntry) -> None:
        self._view.delete(self._place_key(pending.place, pending.id))

    @property
    def is_claimed_from(self) -> bool:
        """Whether XREADGROUP CLAIM has ever been used."""
        return self._indexed > 0

    @property
    def claim_position(self) -> tuple[int, int]:
        """The fields of the group that `prepare_claims` and `longest_idle` may change."""
        return self._indexed, self._oldest

    def prepare_claims(self, most: int) -> bool:
        """Sort the pending entries by their delivery, unless this was done before. Returns False if that takes more
        than `most` steps (0: any number); the next call continues. The caller must save the group."""
        if self._indexed == ids.LAST:
            return True
        for number, pending in enumerate(self.all_pending(self._indexed, ids.LAST), start=1):
            self._place(pending)
            if number == most:
                self._indexed = pending.id
                return False
        self._indexed = ids.LAST
        return True

    def longest_idle(self) -> Iterator[PendingEntry | None]:
        """The pending entries in the order of their delivery, after `prepare_claims`. The caller must save the group.

        An entry that the stream no longer has cannot be claimed. It is yielded as None, and only once, so that such
        entries do not slow down every later call.
        """
        found = False
        for key, _ in self._view.scan(self._place_key(self._oldest, 0), self._place_key(ids.LAST, ids.LAST)):
            id = ids.id_of(key[-16:])
            if not found:
                self._oldest = int.from_bytes(key[-32:-16])
            if self._stream.has(id) and (pending := self.find(id)) is not None:
                found = True
                yield pending
            else:
                self._view.delete(key)
                yield None
        if not found:
            self._oldest = ids.LAST

    def destroy(self) -> None:
        """Delete all records of the group. The caller must save the stream."""
        for mark in (b"k", b"n"):
            self._stream.delete_records(mark + u32(self._number))
        self._delete_all_pending()
        self._view.delete(_group_key(self._stream, self.name))
        self._stream.groups -= 1

    def _delete_all_pending(self) -> None:
        self._stream.delete_records(b"t" + u32(self._number))
        for mark in (b"p", b"q"):
            self._stream.delete_records(mark + u32(self._number), self.pending)
        self._has_orphans = False
        if self.reports:
            Backlog(self._stream).forget()


def _group_key(stream: Stream, name: bytes) -> bytes:
    return b"%bg%b" % (stream.prefix, folded(name, _LONG_NAME))


def _name_in(raw: bytes) -> bytes:
    return raw[_GROUP.size + (_FURTHER.size if int.from_bytes(raw[:4]) & _HAS_FURTHER else 0) :]


def find_group(stream: Stream, name: bytes) -> Group | None:
    if not stream.groups:
        return None
    raw = stream.db.view.get(_group_key(stream, name))
    return None if raw is None else Group(stream, name, raw)


def all_groups(stream: Stream) -> list[Group]:
    """All groups of the stream, sorted by name."""
    if not stream.groups:
        return []
    prefix = stream.prefix + b"g"
    found = [Group(stream, _name_in(raw), raw) for _, raw in stream.db.view.scan(prefix, prefix_end(prefix))]
    return sorted(found, key=lambda group: group.name)


def new_group(stream: Stream, name: bytes, last: int, entries_read: int) -> Group:
    """Create and store a group. The caller must save the stream."""
    number = stream.next_number
    stream.next_number += 1
    stream.groups += 1
    fixed = _GROUP.pack(number, ids.key_of(last), entries_read, 0, ids.key_of(last), 1)
    group = Group(stream, name, fixed)
    group.save()
    return group


class References:
    """The references of all consumer groups to a stream's entries, for the options DELREF and ACKED."""

    __slots__ = ("_changed", "_groups", "delivered")

    def __init__(self, stream: Stream, in_use: Group | None = None) -> None:
        """`in_use` is a group that the command has read already."""
        self._groups = [
            in_use if in_use is not None and group.name == in_use.name else group
            for group in stream.db.view.counted(all_groups(stream))
        ]
        self._changed: set[Group] = set()
        self.delivered = min((group.last for group in self._groups), default=ids.LAST)
        """All groups have read the entries up to this ID."""

    @property
    def pending(self) -> int:
        return sum(group.pending for group in self._groups)

    def is_acknowledged(self, id: int) -> bool:
        """Whether every group has read and acknowledged the entry."""
        return id <= self.delivered and not any(group.pending and group.find(id) for group in self._groups)

    def remove(self, id: int) -> bool:
        """Remove the entry from the PELs of all groups. Always returns True, which means that the entry may
        be deleted."""
        self._changed.update([group for group in self._groups if group.acknowledge(id)])
        return True

    def trim_unreferenced(self, stream: Stream, most: int | None, min_id: int, option: bytes) -> int:
        """Begin a large trim with the entries before the first pending one, which need not be looked at one by one."""
        if stream.count - (most or 0) <= THRESHOLDS.trimmed_singly:
            return 0
        oldest = [entry.id for group in self._groups for entry in islice(group.all_pending(0, ids.LAST), 1)]
        before = min([*oldest, (self.delivered if option == b"ACKED" else ids.LAST) + 1])
        return stream.trim(most=most, min_id=min_id, before=before)

    def trim_acknowledged(self, stream: Stream, most: int | None, min_id: int, limit: int) -> int:
        """`Stream.trim` for ACKED."""
        backlog = Backlog(stream)
        removed = stream.trim_if(backlog.candidates(most, self.delivered), self.is_acknowledged, most, min_id, limit)
        backlog.save()
        for group in self._groups:
            if backlog.checked and not group.reports:
                group.reports = True
                group.save()
        return removed

    def save(self) -> None:
        for group in self._groups:
            if group in self._changed:
                group.save_with_consumers()
