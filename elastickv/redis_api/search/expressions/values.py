"""The values in a row: numbers, texts, arrays of these two, and null."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from elastickv.redis_api.codecs.arguments import lenient_float
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.schema.arguments import shown

Single = float | bytes
Value = Single | tuple[Single, ...] | None
Row = dict[bytes, Value]
"""Values by property name. A property for which the document has no value is absent."""
Work = Callable[[int], None]
"""Counts so many steps."""

MAX_NAME_BYTES: Final = 4096
_LONGEST_NUMBER: Final = 1024
_EXACT_DIGITS: Final = 15
_INTEGERS_BELOW: Final = 2.0**63


class StoredNumber(float):
    """A number of a document. A reply has its stored text, which may have more digits than a computed number gets."""

    __slots__ = ("text",)

    text: bytes


def property_name(word: bytes) -> bytes:
    """Return the name of a property without its optional `@`. Raises RedisError if the name is too long."""
    if len(word) > MAX_NAME_BYTES:
        raise RedisError(b"ERR the name of a property may have at most %d bytes" % MAX_NAME_BYTES)
    return word.removeprefix(b"@")


def stored_number(text: bytes) -> Single:
    """Parse a number of a document. Any other text, such as a JSON array, is returned unchanged."""
    if len(text) <= _EXACT_DIGITS and text.isdigit() and not text.startswith(b"0"):
        return float(text)
    number = lenient_float(text.strip()) if 0 < len(text) <= _LONGEST_NUMBER else None
    if number is None:
        return text
    stored = StoredNumber(number)
    stored.text = text
    return stored


def as_number(value: Value) -> float | None:
    """Convert a value to a number, or return None if that is impossible. An empty text is 0, as in Redis."""
    if isinstance(value, float):
        return value
    if isinstance(value, bytes) and len(value) <= _LONGEST_NUMBER and b"\0" not in value:
        return lenient_float(value)
    return None


def needed_number(value: Value, needed_by: bytes) -> float:
    number = as_number(value)
    if number is None:
        raise wrong_type(needed_by, b"a number", value)
    return number


def as_text(value: Single) -> bytes:
    if isinstance(value, bytes):
        return value
    if isinstance(value, StoredNumber):
        return value.text
    return b"%d" % value if value.is_integer() and abs(value) < _INTEGERS_BELOW else b"%.12g" % value


def elements_of(value: Value) -> tuple[Single, ...]:
    return () if value is None else value if isinstance(value, tuple) else (value,)


def wrong_type(needed_by: bytes, needed: bytes, value: Value) -> RedisError:
    if value is None or isinstance(value, tuple):
        found = b"null" if value is None else b"an array"
    else:
        found = b"the text %b" % shown(value) if isinstance(value, bytes) else b"the number %b" % as_text(value)
    return RedisError(b"ERR %b needs %b, not %b" % (needed_by, needed, found))
