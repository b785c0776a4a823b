"""Recognises and skips what the RDB format can hold and this server cannot: arrays, and the data of most modules.

module value  7   ID, fields                    a field: its kind, and a number or string; kind 0 is the end
array         28  count, 0 or 1 and the next index, each element: index, kind, value
metadata      243 count, each: class:4, fields. Redis 8 writes it before the type of a key.
"""

from __future__ import annotations

from string import ascii_lowercase, ascii_uppercase, digits
from typing import Final

from elastickv.redis_api.codecs.rdb import BadFormat, Reader

METADATA: Final = 243
_MODULE_WITHOUT_FIELDS: Final = 6
MODULE: Final = 7
STRING_FIELD: Final = 5
_ARRAY: Final = 28
_LETTERS: Final = ascii_uppercase + ascii_lowercase + digits + "-_"
_SHIFTS: Final = range(58, 9, -6)
_KNOWN: Final = {
    "vectorset": "a vector set",
    "MBbloom--": "a Bloom filter of Redis (module type MBbloom--)",
    "bloomfltr": "a Bloom filter of Valkey (module type bloomfltr)",
    "trietype0": "a dictionary of suggestions of Redis (module type trietype0)",
}


class Unsupported(BadFormat):
    """The message says what the value is, such as "an array"."""


def is_foreign(kind: int, reader: Reader) -> bool:
    """Whether no `Kind` reads this RDB type. The kind that reads MODULE raises Unsupported for other modules."""
    return kind == _MODULE_WITHOUT_FIELDS or (kind == _ARRAY and not reader.valkey)


def skip_value(kind: int, reader: Reader) -> str:
    """Read a foreign value to its end, and say what it is. Raises Unsupported if only its module knows the end."""
    if kind == _ARRAY:
        _skip_array(reader)
        return "an array"
    what = described(module_name(reader))
    if kind == _MODULE_WITHOUT_FIELDS:
        raise Unsupported(what)
    skip_fields(reader)
    return what


def skip_metadata(reader: Reader) -> str:
    """Return "" if a server without the modules may ignore the metadata of a key, and otherwise what the key is."""
    needed = False
    for _ in range(reader.length()):
        reader.pause()
        needed |= not reader.take(4)[0] & 1
        skip_fields(reader)
    return "a value with metadata of a module" if needed else ""


def described(module_type: str) -> str:
    return _KNOWN.get(module_type, f"a value of the module type {module_type}")


def module_name(reader: Reader) -> str:
    return module_of(reader)[0]


def module_of(reader: Reader) -> tuple[str, int]:
    """Read an ID, which consists of nine letters of six bits, and a version of ten bits."""
    id = reader.length()
    return "".join(_LETTERS[id >> shift & 63] for shift in _SHIFTS), id & 1023


def module_id(name: str, version: int) -> int:
    return sum(_LETTERS.index(letter) << shift for letter, shift in zip(name, _SHIFTS, strict=True)) | version


def skip_fields(reader: Reader) -> None:
    while kind := reader.length():
        reader.pause()
        match kind:
            case 1 | 2:
                reader.length()
            case 3 | 4:
                reader.take(4 if kind == 3 else 8)
            case 5:
                reader.skip_string()
            case _:
                raise BadFormat


def _skip_array(reader: Reader) -> None:
    count = reader.length()
    if reader.length():
        reader.length()
    for _ in range(count):
        reader.pause()
        reader.length()
        match reader.length():
            case 0 | 3:
                reader.skip_string()
            case 1 | 2:
                reader.take(8)
            case _:
                raise BadFormat
