"""The records of pending entries, whose format is in `groups`, and their purge after a large XGROUP DELCONSUMER.

The detail of the marker (`removals`) is <group:4> <consumer:4>, and its progress is <has records t:1> <next ID:16>.
Until the purge has ended, a pending entry counts as absent if its consumer has no record `n`.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from itertools import islice
from struct import Struct
from typing import Final

from elastickv.kv.background.steps import Step, each
from elastickv.kv.keyspace import prefix_end, u32
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.codecs.arguments import INT64_MAX
from elastickv.redis_api.values.collections import elements
from elastickv.redis_api.values.database import Databases
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.removals import PURGERS, Removal, marker_of

PENDING: Final = Struct(">IQQ")
ORDERED: Final = Struct(">IQQQ")


class PendingEntry:
    """An entry that was delivered but not acknowledged."""

    __slots__ = ("consumer", "count", "delivered_ms", "id", "place")

    def __init__(self, id: int, consumer: int, delivered_ms: int, count: int, order: int = 0) -> None:
        self.id = id
        self.consumer = consumer
        """The number of the consumer that owns the entry; 0 if XNACK has released the entry."""
        self.delivered_ms = delivered_ms
        self.count = count
        """The number of deliveries."""
        self.place = (delivered_ms + 1 << 64 if consumer else 0) | order
        """The entry's sort key in the order of delivery, as it is stored. Released entries come first."""

    def is_idle(self, now_ms: int, at_least_ms: int) -> bool:
        return not at_least_ms or not self.consumer or now_ms - self.delivered_ms >= at_least_ms

    def count_delivery(self) -> None:
        """Increment the delivery count, unless it is at the maximum, which XNACK FATAL sets."""
        self.count = min(self.count + 1, INT64_MAX)


def read_pending(id: int, raw: bytes) -> PendingEntry:
    fields = (PENDING if len(raw) == PENDING.size else ORDERED).unpack(raw)
    return PendingEntry(id, fields[0], fields[1], fields[2], fields[3] if len(fields) > 3 else 0)


def leave_to_purge(databases: Databases, incarnation: bytes, group: int, consumer: int, *, has_places: bool) -> None:
    reached("the pending entries of a consumer are left to the purge")
    marker = marker_of(incarnation, RecordType.STREAM, u32(group) + u32(consumer))
    databases.clearing.add_removal(marker, bytes((has_places,)))


def live_records(view: View, incarnation: bytes) -> Callable[[bytes, bytes], bool] | None:
    """Return a test that tells a stream's records from those that wait for the purge; None if none waits."""
    prefix, markers = elements(incarnation), marker_of(incarnation, RecordType.STREAM)
    deleted = {marker[len(markers) :] for marker, _ in view.scan(markers, prefix_end(markers))}
    at = len(prefix) + 1

    def is_live(key: bytes, value: bytes) -> bool:
        mark, group = key[at - 1 : at], key[at : at + 4]
        if mark == b"t":
            mark, value = b"p", view.get(prefix + b"p" + group + key[-16:]) or b""
        return not (mark == b"q" and key[at : at + 8] in deleted) and not (
            mark == b"p" and group + value[:4] in deleted
        )

    return is_live if deleted else None


def _purge(view: View, removal: Removal, limit: int) -> int:
    prefix, group = removal.prefix, removal.detail[:4]
    owned, step = prefix + b"q" + removal.detail, Step(view, ahead=limit)
    most = max(1, min(limit, view.most_bytes // 1024) // 3)
    scanned = step.at_least_one(view.scan(owned + removal.progress[1:], prefix_end(owned)))
    found = [key[-16:] for key, _ in islice(scanned, most)]
    done = list(each(view, found, partial(_purge_entry, view, removal), lambda id: [prefix + b"p" + group + id]))
    if len(done) == len(found) < most and not step.is_cut_short:
        view.delete(removal.marker)
    else:
        view.put(removal.marker, removal.progress[:1] + done[-1][0])
    return 3 * len(done)


def _purge_entry(view: View, removal: Removal, id: bytes) -> bool:
    prefix, group = removal.prefix, removal.detail[:4]
    raw = view.get(prefix + b"p" + group + id)
    if raw is not None and raw[:4] == removal.detail[4:]:  # else the entry has been delivered again
        view.delete(prefix + b"p" + group + id)
        if removal.progress[0]:
            view.delete(prefix + b"t" + group + read_pending(0, raw).place.to_bytes(16) + id)
    view.delete(prefix + b"q" + removal.detail + id)
    return True


PURGERS[RecordType.STREAM] = _purge
