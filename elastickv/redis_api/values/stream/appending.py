"""The fast path of XADD, which changes the record of a stream without opening it. `streams` describes the record."""

from __future__ import annotations

from struct import Struct
from typing import Final

from elastickv.kv.keyspace import ELEMENT, LONG_KEY, read_u64, u64
from elastickv.redis_api.values.collections import SPLIT, EncodingLimits
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.entries import ENTRY, packed_entry

_YOUNG: Final = Struct(">B8sQQQQQI")
"""The payload of a young stream: layout, incarnation, count, both halves of the last and of the first ID, bytes."""
_HALVES: Final = Struct(">QQ")
_OLD: Final = Struct(">2s8sQQQ32sQIIQII16s8s")
"""The record with a long payload, for `_add_to_old`: the last ID in halves, unchanged fields as one piece."""
_OldFields = tuple[bytes, bytes, int, int, int, bytes, int, int, int, int, int, int, bytes, bytes]
_TYPE: Final = int(RecordType.STREAM)
_HEAD: Final = bytes((_TYPE,))
_YOUNG_LENGTH: Final = 1 + _YOUNG.size
_OLD_LENGTH: Final = _OLD.size
_TOTAL_LENGTH: Final = 8
_UNLIMITED: Final = 1 << 61


def is_full(limits: EncodingLimits, entries: int, node_bytes: int) -> bool:
    """Whether a node is full: it has this many entries, and another one would bring it to this many bytes."""
    return 0 < limits.stream_node_entries <= entries or 0 < limits.stream_node_bytes <= node_bytes


def add_next(db: Database, key: bytes, words: list[bytes], most: int = _UNLIMITED) -> tuple[int, int] | None:
    """Add an entry with a generated ID, without decoding the whole header. This is the hot path of XADD.

    Returns both halves of the ID. None, without a change, when the case is not simple enough, or when MAXLEN ~ `most`
    would remove entries.
    """
    if len(key) > LONG_KEY or most <= 0:
        return None
    physical = db.physical(key)
    view = db.view
    limits = db.databases.limits
    old = view.get(physical)
    size = sum(len(word) for word in words)
    if old is None:
        count = last_ms = last_sequence = 0
        if is_full(limits, 0, size):
            return None
        incarnation = db.databases.new_incarnation()
    elif len(old) == _YOUNG_LENGTH and old[0] == _TYPE:
        _, incarnation, count, last_ms, last_sequence, first_ms, first_sequence, node_bytes = _YOUNG.unpack_from(old, 1)
        size += node_bytes
        if last_sequence == ids.SEQUENCE or is_full(limits, count, size):
            return None
    elif len(old) in (_OLD_LENGTH + _TOTAL_LENGTH, _OLD_LENGTH) and old[0] == _TYPE:
        return _add_to_old(db, physical, key, old, words, size, most)
    else:
        return None
    ms, sequence = (view.now_ms, 0) if view.now_ms > last_ms else (last_ms, last_sequence + 1)
    if old is None:
        first_ms, first_sequence = ms, sequence
    view.put(b"%b%b%b%b" % (ELEMENT, incarnation, ENTRY, _HALVES.pack(ms, sequence)), packed_entry(0, words))
    raw = _HEAD + _YOUNG.pack(SPLIT, incarnation, count + 1, ms, sequence, first_ms, first_sequence, size)
    db.put_plain(physical, key, old, raw)
    return ms, sequence


def _add_to_old(
    db: Database, physical: bytes, key: bytes, old: bytes, words: list[bytes], size: int, most: int
) -> tuple[int, int] | None:
    """`add_next` for a stream with a long header. `size` is that of the words."""
    fields: _OldFields = _OLD.unpack_from(old)
    head, incarnation, count, last_ms, last_sequence, start, added = fields[:7]
    number, entries, node_bytes, first_number, first_entries, first_last, end = fields[7:]
    if not count or last_sequence == ids.SEQUENCE:
        return None
    view = db.view
    limits = db.databases.limits
    ms, sequence = (view.now_ms, 0) if view.now_ms > last_ms else (last_ms, last_sequence + 1)
    id: bytes = _HALVES.pack(ms, sequence)
    if is_full(limits, entries, node_bytes + size):
        number += 1
        entries = node_bytes = 0
    if number == first_number:
        first_entries += 1
        first_last = id
    if count + 1 - first_entries >= most:
        return None
    view.put(b"%b%b%b%b" % (ELEMENT, incarnation, ENTRY, id), packed_entry(number, words))
    raw = _OLD.pack(
        head, incarnation, count + 1, ms, sequence, start, added + 1,
        number, entries + 1, node_bytes + size, first_number, first_entries, first_last, end,
    )  # fmt: skip
    if len(old) > _OLD_LENGTH:
        raw += u64(read_u64(old, _OLD_LENGTH) + size)
    db.put_plain(physical, key, old, raw)
    return ms, sequence
