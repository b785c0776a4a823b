"""Parses the cursor and options of SCAN, SSCAN, HSCAN and ZSCAN."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from elastickv.redis_api.codecs import glob
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import INVALID_CURSOR, SYNTAX, RedisError
from elastickv.redis_api.codecs.options import Options, Syntax

_DEFAULT_COUNT: Final = 10
_MAX_CURSOR: Final = (1 << 64) - 1
_SYNTAX: Final = Syntax("COUNT count", "MATCH pattern", "TYPE type", "NOVALUES", "NOSCORES")
_NAMES_ONLY: Final = {b"NOVALUES": b"HSCAN", b"NOSCORES": b"ZSCAN"}
"""Option -> the command that has it."""


@dataclass(frozen=True, slots=True)
class ScanOptions:
    count: int = _DEFAULT_COUNT
    """The approximate number of elements to read."""
    matches: glob.Matcher | None = None
    """Whether an element matches MATCH; None without that option."""
    type: bytes | None = None
    """The TYPE option in lower case."""
    names_only: bool = False
    """NOVALUES or NOSCORES: the reply has only the fields or the members."""


def cursor(text: bytes) -> int:
    """Parse a cursor as strtoul does: negative numbers wrap around."""
    text = text.lstrip()
    digits = text[1:] if text[:1] in (b"+", b"-") else text
    if text == b"":
        return 0
    if not digits.isdigit() or len(digits) > 40 or int(digits) > _MAX_CURSOR:
        raise INVALID_CURSOR
    return -int(digits) & _MAX_CURSOR if text.startswith(b"-") else int(digits)


def scan_options(words: list[bytes], *, with_type: bool = False, names_option: bytes = b"") -> ScanOptions:
    """Parse the options after the cursor. `names_option` is NOVALUES or NOSCORES, if the command has one of them."""
    count = _DEFAULT_COUNT
    options = Options(_SYNTAX, words, 0)
    while option := options.next():
        if option in _NAMES_ONLY and option != names_option:
            raise RedisError(b"ERR %b option can only be used in %b" % (option, _NAMES_ONLY[option]))
        if (option == b"COUNT" and (count := read_integer(options.value)) < 1) or (option == b"TYPE" and not with_type):
            raise SYNTAX
    given = options.given
    pattern, wanted = given.get(b"MATCH", b"*"), given[b"TYPE"].lower() if b"TYPE" in given else None
    return ScanOptions(
        count, None if pattern == b"*" else glob.matcher(glob.checked(pattern)), wanted, names_option in given
    )
