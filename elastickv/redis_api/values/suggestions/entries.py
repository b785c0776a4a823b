r"""The sort keys and scores of suggestions, and their limits.

The sort key of "Oslo" is "oslo\0Oslo", and that of "oslo" is "oslo". So all suggestions with a prefix are neighbours
whatever their case, and those that equal the prefix come first.
"""

from __future__ import annotations

from struct import Struct
from typing import Final

from elastickv.redis_api.codecs.errors import RedisError

MAX_TEXT_BYTES: Final = 1024
MAX_PAYLOAD_BYTES: Final = 1 << 20
SEPARATOR: Final = "\0"
FIRST_CHARACTER: Final = "\1"
AFTER_ALL: Final = "\U0010ffff"
"""Sorts after every character of a suggestion."""

_FLOAT: Final = Struct(">f")
_LARGEST_SCORE: Final = 3.4028234663852886e38


def decoded(text: bytes) -> str:
    """Decode a suggestion or a prefix. Raises RedisError."""
    if len(text) > MAX_TEXT_BYTES:
        raise RedisError(b"ERR a suggestion or prefix can have at most %d bytes" % MAX_TEXT_BYTES)
    try:
        string = text.decode()
    except UnicodeDecodeError:
        raise RedisError(b"ERR a suggestion or prefix must be valid UTF-8") from None
    if SEPARATOR in string or AFTER_ALL in string:
        raise RedisError(b"ERR a suggestion or prefix cannot contain U+0000 or U+10FFFF")
    return string


def sort_key(text: bytes) -> str:
    string = decoded(text)
    folded = string.casefold()
    return string if folded == string else folded + SEPARATOR + string


def text_of(key: str) -> bytes:
    return key.rpartition(SEPARATOR)[2].encode()


def lengths_of(keys: list[str]) -> list[int]:
    return [key.index(SEPARATOR) if SEPARATOR in key else len(key) for key in keys]


def rounded(score: float) -> float:
    """Round a score to 32 bits, the precision of Redis' replies. Raises RedisError."""
    if not abs(score) <= _LARGEST_SCORE:
        raise RedisError(b"ERR invalid score: it must be between -3.4e38 and 3.4e38")
    return float(_FLOAT.unpack(_FLOAT.pack(score))[0])


def check_payload(payload: bytes) -> None:
    if len(payload) > MAX_PAYLOAD_BYTES:
        raise RedisError(b"ERR the payload of a suggestion can have at most %d bytes" % MAX_PAYLOAD_BYTES)
