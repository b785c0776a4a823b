"""The record of a key: one value in the keyspace, with the same format for every type.

    head:1  [deadline ms:8]  [length:4 key]  [subtype:1]  payload

The low three bits of `head` are the type; HAS_DEADLINE and LONG_KEY_FLAG show which optional parts follow. The payload
of a string is the string, unless it is CHUNKED. For other types, see their modules. With FIELD_DEADLINES, the payload
ends with a SUMMARY.

All further types share the bits EXTENDED, and differ in `subtype`, which only their records have.
"""

from __future__ import annotations

from enum import IntEnum
from struct import Struct
from typing import Final

from elastickv.kv.keyspace import LONG_KEY, read_u32, read_u64, redis_prefix, u32, u64

PREFIX_LENGTH: Final = len(redis_prefix(0))
HASH_END: Final = PREFIX_LENGTH + 8


class RecordType(IntEnum):
    """The numbers of the types, which are stored on disk. Each type has a package with its name (`kinds`).

    Up to 6, these are the object types of Redis. The number of a further type is `subtype << 8 | EXTENDED`.
    """

    STRING = 0
    LIST = 1
    SET = 2
    ZSET = 3
    HASH = 4
    JSON = 5
    STREAM = 6
    BLOOM = 0x107
    SUGGESTIONS = 0x207


TYPE_NAMES: Final = {record_type: record_type.name.lower().encode() for record_type in RecordType}
"""The names of the packages. TYPE replies with `Kind.type_name`."""

Data = bytes | bytearray | memoryview

HAS_DEADLINE: Final = 0x80
LONG_KEY_FLAG: Final = 0x40
EDITED: Final = 0x20
"""The string was changed in place (APPEND, SETRANGE): as in Redis, its encoding is "raw", however short it is."""
FIELD_DEADLINES: Final = 0x10
"""Some elements have deadlines, as fields of hashes may. The SUMMARY and `Kind.due` tell general code which."""
SUMMARY: Final = Struct(">QQQ")
"""The number of fields with a deadline, the first of these deadlines, and the time at which no field is left."""
NEVER: Final = (1 << 64) - 1
"""The last number of a SUMMARY if some field has no deadline."""
CHUNKED: Final = 0x08
"""The key is a large string, and the payload refers to its chunks (`string_chunks`). Read strings with `strings`."""
EXTENDED: Final = 0x07
"""In place of the type: the record has a subtype, from 1 to 255."""
_TYPE_MASK: Final = 0x07
_TYPES: Final = {int(record_type): record_type for record_type in RecordType}
PLAIN: Final = frozenset((0, EDITED))
"""The heads of strings without optional parts."""


class Record:
    """A parsed record. It is not a dataclass, whose `__init__` would not be compiled."""

    __slots__ = ("deadline", "physical", "raw", "start", "type")

    def __init__(self, physical: bytes, raw: bytes, type: RecordType, deadline: int, start: int) -> None:
        self.physical = physical
        self.raw = raw
        self.type = type
        self.deadline = deadline
        """Unix milliseconds; 0 when the key does not expire."""
        self.start = start
        """The position of the payload in `raw`."""

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Record) and other.physical == self.physical and other.raw == self.raw

    def __hash__(self) -> int:
        return hash(self.physical)

    @property
    def payload(self) -> bytes:
        """A copy of the payload. Use `view` to avoid the copy."""
        return self.raw[self.start :]

    @property
    def view(self) -> memoryview:
        return memoryview(self.raw)[self.start :]

    @property
    def length(self) -> int:
        """The length of the payload in bytes."""
        return len(self.raw) - self.start

    @property
    def edited(self) -> bool:
        return bool(self.raw[0] & EDITED)

    @property
    def chunked(self) -> bool:
        return bool(self.raw[0] & CHUNKED)

    @property
    def field_deadlines(self) -> bool:
        return bool(self.raw[0] & FIELD_DEADLINES)


def parse(physical: bytes, raw: bytes) -> Record:
    """Parse the record that is stored at `physical`."""
    head = raw[0]
    start = 1
    deadline = 0
    if head & HAS_DEADLINE:
        deadline = read_u64(raw, 1)
        start = 9
    if head & LONG_KEY_FLAG:
        start += 4 + read_u32(raw, start)
    number = head & _TYPE_MASK
    if number == EXTENDED:
        number |= raw[start] << 8
        start += 1
    return Record(physical, raw, _TYPES[number], deadline, start)


def build(key: bytes, head: int, payload: Data, deadline: int) -> bytes:
    """Build a record. `head` is the type, possibly with EDITED, CHUNKED or FIELD_DEADLINES."""
    parts: list[Data] = []
    if deadline:
        head |= HAS_DEADLINE
        parts.append(u64(deadline))
    if len(key) > LONG_KEY:
        head |= LONG_KEY_FLAG
        parts += [u32(len(key)), key]
    if head > 0xFF:
        parts.append(bytes((head >> 8,)))
        head &= 0xFF
    return b"".join((bytes((head,)), *parts, payload))


def summary_of(raw: bytes) -> tuple[int, int, int]:
    """The SUMMARY at the end of a record with FIELD_DEADLINES, or of its payload."""
    timed, first, last = SUMMARY.unpack_from(raw, len(raw) - SUMMARY.size)
    return timed, first, last


def has_expired(raw: bytes, now_ms: int) -> bool:
    """Whether the deadline of the key has passed, or the deadlines of all its fields have."""
    head = raw[0]
    if head & HAS_DEADLINE and read_u64(raw, 1) <= now_ms:
        return True
    return bool(head & FIELD_DEADLINES) and read_u64(raw, len(raw) - 8) <= now_ms


def key_of(physical: bytes, raw: bytes) -> bytes:
    """The key as the client knows it."""
    if not raw[0] & LONG_KEY_FLAG:
        return physical[HASH_END:]
    at = 9 if raw[0] & HAS_DEADLINE else 1
    return raw[at + 4 : at + 4 + read_u32(raw, at)]
