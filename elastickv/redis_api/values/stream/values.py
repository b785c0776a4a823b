"""A complete stream with its groups as plain objects, the plain form of its `Kind`."""

from __future__ import annotations

from dataclasses import dataclass, field

from elastickv.redis_api.values.stream.streams import Entry


@dataclass(slots=True)
class PendingValue:
    id: int
    consumer: bytes | None
    """The name of the owner; None if XNACK has released the entry."""
    delivered_ms: int
    count: int


@dataclass(slots=True)
class ConsumerValue:
    name: bytes
    seen_ms: int
    active_ms: int
    """`groups.NEVER` if the consumer has never read an entry."""


@dataclass(slots=True)
class GroupValue:
    name: bytes
    last: int
    entries_read: int | None
    """None in payloads from before Redis 7.0."""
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
    """The number of entries that were ever added; None in payloads from before Redis 7.0."""
    groups: list[GroupValue] = field(default_factory=list)
    producers: ProducersValue | None = None
    """Only in payloads of Redis 8.6 and later. `Kind.load` leaves it out, because DUMP has no place for it."""
