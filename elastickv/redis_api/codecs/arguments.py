"""Parses numbers and timeouts in the arguments of commands, as strictly as Redis."""

from __future__ import annotations

import math
import re
from typing import Final

from mypy_extensions import i64

from elastickv.redis_api.codecs import long_double
from elastickv.redis_api.codecs.errors import (
    MUST_BE_POSITIVE,
    NOT_A_FLOAT,
    NOT_AN_INTEGER,
    OUT_OF_RANGE,
    SYNTAX,
    RedisError,
)

INT64_MIN: Final = -(1 << 63)
INT64_MAX: Final = (1 << 63) - 1

_ZERO: Final = 48
_MINUS: Final = 45
"""The ASCII codes of "0" and "-"."""
_SHORT: Final = 19
"""Numbers with fewer digits always fit into 64 bits."""
_INTEGER: Final = re.compile(rb"(?:0|-?[1-9][0-9]{0,18})\Z").match
# Without possessive repeats, digits before a wrong byte would take a time in the square of their number.
_FLOAT = re.compile(rb"[+-]?(?:(?:\d++\.?\d*+|\.\d++)(?:e[+-]?\d++)?|inf(?:inity)?|nan)\Z", re.IGNORECASE).match
_HEX_FLOAT = re.compile(rb"[+-]?0x(?:[0-9a-f]++\.?[0-9a-f]*+|\.[0-9a-f]++)(?:p[+-]?\d++)?\Z", re.IGNORECASE).match


def wrap_int64(number: int) -> int:
    """Convert to a signed 64-bit integer; larger numbers wrap around."""
    return (number - INT64_MIN) % (1 << 64) + INT64_MIN


def _digits(word: bytes, start: i64) -> i64:
    """The value of the digits from `start` on, if they are few and have no leading zero; else -1. Compiled, this loop
    takes a fraction of the time of int()."""
    end: i64 = len(word)
    if not 0 < end - start < _SHORT or (word[start] == _ZERO and end - start > 1):
        return -1
    number: i64 = 0
    for at in range(start, end):
        digit: i64 = word[at] - _ZERO
        if not 0 <= digit <= 9:
            return -1
        number = 10 * number + digit
    return number


def string_to_integer(word: bytes) -> int | None:
    """Parse a 64-bit integer in canonical form, as string2ll in Redis; None for anything else."""
    if _INTEGER(word) is None:
        return None
    number = int(word)
    return number if INT64_MIN <= number <= INT64_MAX else None


def integer(word: bytes, error: RedisError = NOT_AN_INTEGER) -> int:
    """`string_to_integer` that raises an error: blanks, a plus sign and leading zeros are not allowed."""
    if (short := _digits(word, 0)) >= 0:
        return short
    if (short := _digits(word, 1)) > 0 and word[0] == _MINUS:
        return -short
    if _INTEGER(word) is not None:
        number = int(word)
        if INT64_MIN <= number <= INT64_MAX:
            return number
    raise error


def integer_between(word: bytes, low: int, high: int, error: RedisError | None = None) -> int:
    """Parse an integer from `low` to `high`, as getRangeLongFromObjectOrReply in Redis."""
    number = integer(word, error or NOT_AN_INTEGER)
    if not low <= number <= high:
        raise error or OUT_OF_RANGE
    return number


def positive(word: bytes, error: RedisError = MUST_BE_POSITIVE) -> int:
    """Parse an integer that is not negative, as getPositiveLongFromObjectOrReply in Redis. All errors have one text."""
    number = integer(word, error)
    if number < 0:
        raise error
    return number


MAX_DRAWS: Final = 10_000_000
"""Our own limit for negative counts, because the reply has that many elements, even for a small collection."""


def draw_count(word: bytes) -> int:
    """Parse the count of SRANDMEMBER, HRANDFIELD and ZRANDMEMBER. If it is negative, elements may repeat."""
    count = integer(word)
    if count == INT64_MIN:
        raise RedisError(b"ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807")
    return count


def draw_options(argv: list[bytes], option: bytes) -> tuple[int, bool]:
    """Parse the count of HRANDFIELD or ZRANDMEMBER, and whether it is followed by the option that doubles the reply."""
    count = draw_count(argv[2])
    if len(argv) > 4 or (len(argv) == 4 and argv[3].upper() != option):
        raise SYNTAX
    if len(argv) == 4 and abs(count) > INT64_MAX // 2:
        raise OUT_OF_RANGE
    return count, len(argv) == 4


def string_to_float(word: bytes) -> float | None:
    """Parse a number as strtod does. None for blanks, NaN, overflow, underflow and anything else."""
    if (short := _digits(word, 0)) >= 0:
        return float(short)  # rounds as strtod does
    if _FLOAT(word) is not None:
        number = float(word)
        if number != number or (math.isinf(number) and b"n" not in word.lower()):
            return None
        if number == 0 and any(digit in word.lower().partition(b"e")[0] for digit in b"123456789"):
            return None  # underflow: strtod returns ERANGE
        return number
    if _HEX_FLOAT(word) is not None:
        try:
            return float.fromhex(word.decode())
        except OverflowError:
            return None
    return None


def lenient_float(word: bytes) -> float | None:
    """Parse a number as strtod does, for arguments that Redis checks less strictly.

    Leading blanks are skipped, a number that is too large is infinite, and an empty argument is zero.
    """
    if (short := _digits(word, 0)) >= 0:
        return float(short)
    word = word.partition(b"\0")[0]
    if not word:
        return 0.0
    word = word.lstrip(b" \t\n\v\f\r")
    if _FLOAT(word) is not None:
        number = float(word)
        return None if number != number else number
    if _HEX_FLOAT(word) is not None:
        try:
            return float.fromhex(word.decode())
        except OverflowError:
            return -math.inf if word.startswith(b"-") else math.inf
    return None


def double(word: bytes, error: RedisError = NOT_A_FLOAT) -> float:
    number = string_to_float(word)
    if number is None:
        raise error
    return number


_TIMEOUT_NOT_FLOAT: Final = RedisError(b"ERR timeout is not a float or out of range")
_TIMEOUT_NOT_INTEGER: Final = RedisError(b"ERR timeout is not an integer or out of range")
_TIMEOUT_NEGATIVE: Final = RedisError(b"ERR timeout is negative")
_TIMEOUT_TOO_LARGE: Final = RedisError(b"ERR timeout is out of range")


def timeout_seconds(word: bytes, now_ms: int) -> int:
    """Parse the timeout of a blocking command. It is given in seconds (a `long double` in Redis).

    Returns milliseconds, rounded up.
    """
    if len(word) < 10 and word.isdigit():
        return _timeout(int(word) * 1000, now_ms)
    number = long_double.parse(word)
    if number is None:
        raise _TIMEOUT_NOT_FLOAT
    number = number.times(1000)
    if number.infinite:
        raise _TIMEOUT_NEGATIVE if word.startswith(b"-") else _TIMEOUT_TOO_LARGE
    return _timeout(number.ceiling(), now_ms)


def timeout_milliseconds(word: bytes, now_ms: int) -> int:
    return _timeout(integer(word, _TIMEOUT_NOT_INTEGER), now_ms)


def _timeout(milliseconds: int, now_ms: int) -> int:
    if milliseconds > INT64_MAX:
        raise _TIMEOUT_TOO_LARGE
    if milliseconds < 0:
        raise _TIMEOUT_NEGATIVE
    if milliseconds > INT64_MAX - now_ms:
        raise _TIMEOUT_TOO_LARGE
    return milliseconds
