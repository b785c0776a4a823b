"""How collections (lists, sets, sorted sets, hashes, streams) are stored, whatever their type.

The payload of a collection's record begins with a layout byte:

    INLINE  <packed elements, in the format of the type>
    SPLIT   <incarnation:8> <count:8> <type-specific fields>      elements at  E <incarnation:8> <subkey>

A small collection is one record. A large collection has a header record and one record per element, so changing one
element never rewrites the others, and deleting the key writes one record whatever its size (`Clearing.drop`). An
incarnation is never reused, so elements of a deleted collection are never mistaken for those of its successor.

Members of sets, hashes and sorted sets are ordered by a 64-bit hash, for the same reason as keys
(docs/decisions/0010): the cursor of SSCAN, HSCAN and ZSCAN is a position in that order. Long members are shortened in
keys, as long keys are.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from hashlib import blake2b
from random import Random
from struct import Struct
from typing import Final

from xxhash import xxh3_64_digest

from elastickv.kv.keyspace import ELEMENT, LONG_KEY, prefix_end, read_u32, u32
from elastickv.kv.views.view import View
from elastickv.redis_api.values.records import (
    EXTENDED,
    FIELD_DEADLINES,
    HAS_DEADLINE,
    LONG_KEY_FLAG,
    PLAIN,
    Record,
    RecordType,
    parse,
)

INLINE: Final = 0
SPLIT: Final = 1

SPLIT_FIELDS: Final = "B8sQ"
"""Layout, incarnation and count, with which the header of every split collection begins."""
_HEADER: Final = Struct(">" + SPLIT_FIELDS)
_INCARNATION_END: Final = 9
MEMBERS_HEADER: Final = Struct(f">{SPLIT_FIELDS}BQ")
"""Sets, hashes and sorted sets continue with their encoding and a stamp, which is random after every change."""
SECOND_INCARNATION_AT: Final = MEMBERS_HEADER.size
"""The position of a second incarnation in the payload of a split collection with FIELD_DEADLINES."""
_TYPE_MASK: Final = 0x0F
"""Includes `records.CHUNKED`: a string in chunks is stored like a split collection."""
_PREFIX_LENGTH: Final = len(ELEMENT) + 8


@dataclass(slots=True)
class EncodingLimits:
    """Limits of Redis' compact encodings, as set by CONFIG SET."""

    hash_entries: int = 512
    hash_value: int = 64
    set_intset_entries: int = 512
    set_entries: int = 128
    set_value: int = 64
    zset_entries: int = 128
    zset_value: int = 64
    list_size: int = -2
    """Positive: entries per node; -1 to -5: 4, 8, 16, 32, 64 KB per node."""
    list_compress_depth: int = 0
    stream_node_bytes: int = 4096
    stream_node_entries: int = 100
    stream_idmp_seconds: int = 100
    stream_idmp_size: int = 100
    hll_sparse_bytes: int = 3000


def elements(incarnation: bytes) -> bytes:
    """The key prefix of a split collection's elements."""
    return ELEMENT + incarnation


def members_header(incarnation: bytes, count: int, encoding: int, rng: Random) -> bytes:
    return MEMBERS_HEADER.pack(SPLIT, incarnation, count, encoding, rng.getrandbits(64))


def read_split(payload: bytes) -> tuple[bytes, int, bytes]:
    """Read (incarnation, count, type-specific fields) from a split collection's payload."""
    _, incarnation, count = _HEADER.unpack_from(payload)
    return incarnation, count, payload[_HEADER.size :]


def incarnation_of(raw: bytes) -> bytes | None:
    """The incarnation in a complete record; None when it is not a split collection."""
    head = raw[0]
    if head in PLAIN or head & _TYPE_MASK == RecordType.STRING:
        return None
    start = 9 if head & HAS_DEADLINE else 1
    if head & LONG_KEY_FLAG:
        start += 4 + read_u32(raw, start)
    if head & _TYPE_MASK == EXTENDED:
        start += 1
    if raw[start] != SPLIT:
        return None
    return raw[start + 1 : start + _INCARNATION_END]


def incarnations_of(raw: bytes) -> list[bytes]:
    """All incarnations that a complete record refers to."""
    incarnation = incarnation_of(raw)
    if incarnation is None:
        return []
    if not raw[0] & FIELD_DEADLINES:
        return [incarnation]
    at = parse(b"", raw).start + SECOND_INCARNATION_AT
    return [incarnation, raw[at : at + 8]]


def copy_elements(
    view: View,
    record: Record,
    new_incarnation: Callable[[], bytes],
    keeps: Callable[[bytes, bytes], bool] | None = None,
) -> bytes:
    """Copy the elements of a split collection. Returns the payload of the record that refers to the copies."""
    payload = record.payload
    for at, incarnation in zip((1, SECOND_INCARNATION_AT), incarnations_of(record.raw), strict=False):
        copy = new_incarnation()
        source, target = elements(incarnation), elements(copy)
        for physical, value in view.scan(source, prefix_end(source)):
            if keeps is None or keeps(physical, value):
                view.put(target + physical[_PREFIX_LENGTH:], value)
        payload = payload[:at] + copy + payload[at + len(copy) :]
    return payload


def size_between(view: View, start: bytes, end: bytes, most: int = 0) -> tuple[int, int]:
    """Count the records in a range, or the first `most`, and the bytes of their keys and values."""
    count = size = 0
    for physical, value in view.scan(start, end):
        count += 1
        size += len(physical) + len(value)
        if count == most:
            break
    return count, size


# members in hash order


def folded(name: bytes, most: int = LONG_KEY) -> bytes:
    """Return a name in the form that physical keys contain. A long name is shortened to its beginning and a digest.

    The result is one byte longer than the longest complete name, so the two never collide. The digest is cryptographic,
    so that nobody can construct names that collide.
    """
    return name if len(name) <= most else name[: most - 15] + blake2b(name, digest_size=16).digest()


def member_key(view: View, prefix: bytes, member: bytes) -> bytes:
    """The key of a member under `elements`."""
    return prefix + xxh3_64_digest(member, view.hash_seed) + (member if len(member) <= LONG_KEY else folded(member))


def member_value(member: bytes, value: bytes) -> bytes:
    """The stored value of a member, preceded by the member itself when the key cannot hold it."""
    if len(member) <= LONG_KEY:
        return value
    return u32(len(member)) + member + value


def member_of(physical: bytes, stored: bytes, prefix_length: int = _PREFIX_LENGTH) -> tuple[bytes, bytes]:
    """Read (member, value) from a stored element."""
    start = prefix_length + 8
    if len(physical) <= start + LONG_KEY:
        return physical[start:], stored
    end = 4 + read_u32(stored)
    return stored[4:end], stored[end:]


# inline form

LISTPACK: Final = 0
HASHTABLE: Final = 1
INTSET: Final = 2
ENCODINGS: Final = {LISTPACK: b"listpack", HASHTABLE: b"hashtable", INTSET: b"intset"}
"""The encoding that Redis would use. It is stored, because Redis does not convert back when a collection shrinks."""

MAX_ITEM_BYTES: Final = (1 << 16) - 1
"""In bytes. A collection with a longer element is split whatever `THRESHOLDS.inline_bytes` says."""
_LENGTH: Final = Struct("<H")
_SHORT_LENGTHS: Final = [_LENGTH.pack(length) for length in range(256)]
_HEADS: Final = {encoding: bytes((INLINE, encoding)) for encoding in ENCODINGS}


def packed_item(item: bytes) -> bytes:
    """An item as an inline payload stores it: its length, then the item. struct.error when it is too long."""
    length = len(item)
    return (_SHORT_LENGTHS[length] if length < 256 else _LENGTH.pack(length)) + item


def pack(encoding: int, packed: Iterable[bytes]) -> bytes:
    """Build an inline payload: layout, encoding, packed items."""
    return _HEADS[encoding] + b"".join(packed)


def unpack(payload: bytes) -> list[bytes]:
    """Read the items of an inline payload."""
    items = []
    at, end = 2, len(payload)
    while at < end:
        start = at + 2
        at = start + (payload[at] | payload[at + 1] << 8)
        items.append(payload[start:at])
    return items


def encoding_of(record: Record) -> int:
    """The encoding of a hash or set in either layout: LISTPACK, HASHTABLE or INTSET."""
    raw, start = record.raw, record.start
    return raw[start + 1] if raw[start] == INLINE else raw[start + _HEADER.size]
