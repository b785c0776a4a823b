"""Converts values of every type from their plain form (`kind`) to payloads of DUMP, and back."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from elastickv.redis_api.codecs import rdb, rdb_foreign
from elastickv.redis_api.codecs.rdb import BadFormat, Reader
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.rdb_forms import Pause
from elastickv.redis_api.values.records import RecordType

FIRST_OF_DIALECTS: Final = 22
"""From this RDB type on, Redis and Valkey give the numbers different meanings."""


def dump(type: RecordType, encoding: bytes, value: Any, pause: Pause = lambda: None) -> bytes:
    """Build the DUMP payload of a value from `Kind.load`."""
    return KINDS[type].compact(encoding, value, pause)


def restore(payload: bytes, pause: Pause = lambda: None, most_bytes: int = rdb.MAX_STRING) -> tuple[RecordType, Any]:
    """Parse a DUMP payload. Returns the type and the value, which is never empty and has no duplicates.

    Raises WrongFooter or BadFormat. The latter is TooLarge for a value far above `most_bytes`, and may be Unsupported.
    """
    rdb.check_footer(payload)
    reader = Reader(payload, 0, pause, room=2 * most_bytes)
    kind = reader.take(1)[0]
    if kind == rdb_foreign.METADATA and not reader.valkey:
        if what := rdb_foreign.skip_metadata(reader):
            raise rdb_foreign.Unsupported(what)
        kind = reader.take(1)[0]
    if rdb_foreign.is_foreign(kind, reader):
        raise rdb_foreign.Unsupported(rdb_foreign.skip_value(kind, reader))
    type = type_of(kind, reader.valkey)
    return type, KINDS[type].restore(kind, reader, most_bytes)


def type_of(kind: int, valkey: bool) -> RecordType:
    """Return the record type for an RDB type. Raises BadFormat if the RDB type cannot be read."""
    for type, value_kind in KINDS.items():
        if kind in value_kind.forms(valkey):
            return type
    raise BadFormat(f"the type {kind} is unknown")


def elements(kind: int, reader: Reader) -> Iterator[Any]:
    """Yield the elements of a collection in their plain form, as they are stored."""
    return KINDS[type_of(kind, reader.valkey)].elements(kind, reader)


def has_field_deadlines(kind: int) -> bool:
    """Whether the elements of this RDB type are (field, value, deadline or 0)."""
    return any(value_kind.has_deadlines(kind) for value_kind in KINDS.values())
