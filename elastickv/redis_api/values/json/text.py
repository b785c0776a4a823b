"""Parses and encodes JSON of a few KB. In memory, a value consists of dict, list, str, int, float, bool and None.

A value that is stored in parts is replaced by a *reference*, which has a letter for its kind and its ID:

    in memory    {"name": "Ada", "notes": MARK + "a17"}
    stored       {"name":"Ada","notes":\\x01a17"}

Clients cannot know the random MARK, and JSON has no byte 1. So orjson reads and writes references like any string, and
JSON.GET finds them without parsing.
"""

from __future__ import annotations

import codecs
import re
import secrets
from typing import Any, Final

import orjson

from elastickv.redis_api.codecs.errors import RedisError

MAX_DEPTH: Final = 128
"""The maximum depth of nested arrays and objects, as in Redis."""
TOO_DEEP: Final = RedisError(b"ERR the document would be nested more than %d levels deep" % MAX_DEPTH)

MARK: Final = secrets.token_hex(16)
QUOTED_MARK: Final = b'"' + MARK.encode()
STORED_MARK: Final = b"\x01"

STRING: Final = rb'"(?>(?:[^"\\]++|\\.)*)"'
"""The regular expression that matches a JSON string."""
_has_exponent: Final = re.compile(rb"e\+[0-9]+(?:[,\]}]|$)").search
_STRING_OR_EXPONENT: Final = re.compile(rb"(%b|e)\+?" % STRING)
_UTF_16_MARKS: Final = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
_ONE_KIND_OF_BRACKETS: Final = bytes.maketrans(b"{}", b"[]")
_OTHER_BYTES: Final = bytes(set(range(256)) - set(b'"[]{}'))


def invalid(reason: str, position: int) -> RedisError:
    return RedisError(b"ERR invalid JSON at byte %d: %b" % (position + 1, reason.encode()))


def parse(text: bytes, depth: int = 0, position: int = 0) -> Any:
    """Parse a value that is going to be inside `depth` arrays and objects. It begins at `position` of a client's text.

    Raises RedisError.
    """
    try:
        value = orjson.loads(text)
    except orjson.JSONDecodeError as error:
        if _is_deeper(text, MAX_DEPTH - depth):
            raise TOO_DEEP from None
        raise _explained(text, error, position) from None
    if _is_deeper(text, MAX_DEPTH - depth):
        raise TOO_DEEP
    return value


def _explained(text: bytes, error: orjson.JSONDecodeError, position: int) -> RedisError:
    try:
        decoded = text.decode()
    except UnicodeDecodeError as wrong:
        reason = "the text is UTF-16" if text.startswith(_UTF_16_MARKS) else "the text has another encoding"
        return invalid(f"{reason}, but must be UTF-8", position + wrong.start)
    reason, rest = error.msg, decoded[error.pos : error.pos + 20]
    if rest.startswith(("NaN", "Infinity", "-Infinity")):
        reason = "JSON has no NaN or Infinity"
    elif reason.startswith(("unexpected character", "invalid literal")) and (rest[:1].isalpha() or rest[:1] == "'"):
        reason += "; strings need double quotes"
    return invalid(reason, position + len(decoded[: error.pos].encode()))


def _is_deeper(text: bytes, levels: int) -> bool:
    if text.count(b"[") + text.count(b"{") <= levels:
        return False
    unescaped = text.replace(b"\\\\", b"").replace(b'\\"', b"")
    brackets = b"".join(unescaped.translate(_ONE_KIND_OF_BRACKETS, _OTHER_BYTES).split(b'"')[::2])
    for _ in range(levels):
        if b"[]" not in brackets:
            return False
        brackets = brackets.replace(b"[]", b"")
    return levels < 0 or b"[]" in brackets


def encode(value: Any) -> bytes:
    """Encode a value as Redis does: without spaces, and with 1e20 where orjson writes 1e+20."""
    text = orjson.dumps(value)
    if b"e+" in text and _has_exponent(text):
        return _STRING_OR_EXPONENT.sub(rb"\1", text)
    return text


def to_stored(text: bytes) -> bytes:
    """Convert the references in the result of `encode` to their stored form."""
    return text.replace(QUOTED_MARK, STORED_MARK)


def from_stored(stored: bytes) -> Any:
    return orjson.loads(stored.replace(STORED_MARK, QUOTED_MARK))
