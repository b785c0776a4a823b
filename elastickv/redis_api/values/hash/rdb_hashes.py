"""The RDB formats of hashes whose fields have deadlines. Valkey and Redis have chosen different ones.

    Valkey 9   22  count, and for each field: field, value, deadline:8 (-1: none)
    Redis 7.4  24  first deadline:8, count, and for each field: deadline - first deadline + 1 (0: none), field, value
               25  first deadline:8, a listpack with field, value and deadline (0: none) of each field

The release candidates of Redis 7.4 have written 22 and 23, which are 24 and 25 without the first deadline, and with
absolute deadlines. Times are Unix milliseconds, and numbers of eight bytes are little-endian.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from struct import Struct
from typing import Final

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.codecs.arguments import INT64_MAX, string_to_integer
from elastickv.redis_api.codecs.rdb import BadFormat, Reader

TimedField = tuple[bytes, bytes, int]
"""A field, its value, and its deadline or 0."""

VALKEY_TYPE: Final = 22
REDIS_TYPES: Final = (22, 23, 24, 25)
_LISTPACKS: Final = (23, 25)
_WITH_FIRST_DEADLINE: Final = (24, 25)

_TIME: Final = Struct("<q")
_NONE: Final = -1
_FIELDS_BETWEEN_PAUSES: Final = 128


def read_fields(reader: Reader, kind: int) -> Iterator[TimedField]:
    """Read a value of this RDB type field by field, including the fields that have expired. Raises BadFormat."""
    if reader.valkey:
        for _ in range(reader.length()):
            field, value, deadline = reader.string(), reader.string(), _TIME.unpack(reader.take(8))[0]
            # For Valkey, 0 is a deadline in the past.
            yield field, value, 0 if deadline == _NONE else _checked(deadline) or 1
        return
    base = _TIME.unpack(reader.take(8))[0] - 1 if kind in _WITH_FIRST_DEADLINE else 0
    if kind in _LISTPACKS:
        words = reader.listpack()
        for field in words:
            # If the listpack ends too early, the deadline is not a number.
            yield field, next(words, b""), _checked(string_to_integer(next(words, b"")))
        return
    for _ in range(reader.length()):
        offset = reader.length()
        yield reader.string(), reader.string(), _checked(base + offset) or 1 if offset else 0


def _checked(deadline: int | None) -> int:
    if deadline is None or not 0 <= deadline <= INT64_MAX:
        raise BadFormat
    return deadline


def write(fields: Sequence[TimedField], pause: Callable[[], None]) -> list[bytes | memoryview]:
    """Encode a hash as `VALKEY_TYPE`. Returns the parts of the result."""
    parts: list[bytes | memoryview] = [rdb.length(len(fields))]
    for number, (field, value, deadline) in enumerate(fields):
        parts += [*rdb.string(field), *rdb.string(value), _TIME.pack(deadline or _NONE)]
        if not number % _FIELDS_BETWEEN_PAUSES:
            pause()
    return parts
