"""IDs of stream entries: <milliseconds>-<sequence>, each of 64 bits. Here an ID is one integer of 128 bits.

In keys, IDs are 16 bytes in big-endian order, so that keys are sorted by ID.
"""

from __future__ import annotations

import re
from typing import Final

from elastickv.redis_api.codecs.errors import RedisError

LAST: Final = (1 << 128) - 1
SEQUENCE: Final = (1 << 64) - 1
"""The largest sequence number, also used as a mask."""
_MAX_WORD: Final = 127
_NUMBER: Final = re.compile(rb"[ \t\n\v\f\r]*([+-]?)(\d+)\Z").match
_CANONICAL: Final = re.compile(rb"(?:0|-?[1-9]\d*)\Z").match

INVALID_ID: Final = RedisError(b"ERR Invalid stream ID specified as stream command argument")


def key_of(id: int) -> bytes:
    return id.to_bytes(16)


def id_of(key: bytes) -> int:
    return int.from_bytes(key)


def text(id: int) -> bytes:
    return b"%d-%d" % (id >> 64, id & SEQUENCE)


def parse(word: bytes, missing: int = 0, *, strict: bool = True) -> int:
    """Parse an ID from a client. `missing` is the default sequence number. Unless `strict`, "-" and "+" are allowed as
    the lowest and highest ID."""
    id, automatic = _parse(word, missing, strict=strict)
    if automatic:
        raise INVALID_ID
    return id


def parse_for_adding(word: bytes) -> tuple[int, bool]:
    """Parse the ID of XADD. Returns (ID, whether its sequence number is "*" and must be generated)."""
    return _parse(word, 0, strict=True)


def _parse(word: bytes, missing: int, *, strict: bool) -> tuple[int, bool]:
    if len(word) > _MAX_WORD:
        raise INVALID_ID
    if word in (b"-", b"+"):
        if strict:
            raise INVALID_ID
        return (0 if word == b"-" else LAST), False
    word = word.split(b"\0", 1)[0]  # as a C string in Redis
    first, dash, second = word.partition(b"-")
    milliseconds = _number(first)
    if not dash:
        return milliseconds << 64 | missing, False
    if second == b"*":
        return milliseconds << 64, True
    return milliseconds << 64 | _number(second), False


def _number(word: bytes) -> int:
    """Parse a 64-bit integer as Redis' string2ull does, which also accepts the formats of strtoull."""
    match = _NUMBER(word)
    if match is None:
        raise INVALID_ID
    number = int(match[2])
    if match[1] == b"-":
        if _CANONICAL(word) is not None and number <= 1 << 63:
            raise INVALID_ID
        number = -number & SEQUENCE if number <= SEQUENCE else SEQUENCE + 1
    if number > SEQUENCE:
        raise INVALID_ID
    return number


def interval_start(word: bytes) -> int:
    """Parse the start of a range; an ID after "(" is excluded."""
    if len(word) > 1 and word.startswith(b"("):
        id = parse(word[1:], 0)
        if id == LAST:
            raise RedisError(b"ERR invalid start ID for the interval")
        return id + 1
    return parse(word, 0, strict=False)


def interval_end(word: bytes) -> int:
    if len(word) > 1 and word.startswith(b"("):
        id = parse(word[1:], SEQUENCE)
        if id == 0:
            raise RedisError(b"ERR invalid end ID for the interval")
        return id - 1
    return parse(word, SEQUENCE, strict=False)
