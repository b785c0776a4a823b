"""The numbers of DynamoDB. They have up to 38 significant digits, and magnitudes from 1E-130 to 9.99…E+125.

Requests have numbers as text, and they are stored as text in a canonical form: without an exponent, without unnecessary
zeros, and without a minus before zero. Equal numbers are therefore equal texts. `Decimal` is used for order and
arithmetic.
"""

from __future__ import annotations

import re
from decimal import Context, Decimal, DecimalException
from typing import Final

from elastickv.dynamodb_api.model.errors import InvalidValue, ValidationException

MAX_DIGITS: Final = 38
MAX_EXPONENT: Final = 125
MIN_EXPONENT: Final = -130

_NUMBER: Final = re.compile(r"([+-]?)([0-9]++(?:\.[0-9]*+)?|\.[0-9]++)(?:[eE]([+-]?[0-9]++))?", re.ASCII)
"""The quantifiers are possessive, so that the match fails at the first invalid character without backtracking, also
when the text has megabytes."""
_INT32: Final = 1 << 31
_INT64: Final = 1 << 63

_EXACT: Final = Context(prec=600)
"""With this precision, the sum of any two valid numbers is exact."""

NOT_A_NUMBER: Final = "The parameter cannot be converted to a numeric value"
OVERFLOW: Final = "Number overflow. Attempting to store a number with magnitude larger than supported range"
UNDERFLOW: Final = "Number underflow. Attempting to store a number with magnitude smaller than supported range"
TOO_PRECISE: Final = "Attempting to store more than 38 significant digits in a Number"


def _is_plain(text: str) -> bool:
    """Whether the text is a non-negative integer in canonical form, like most numbers."""
    return len(text) <= MAX_DIGITS and text.isdecimal() and text.isascii() and (text[0] != "0" or text == "0")


def is_canonical(text: str) -> bool:
    """Whether the text is a valid number in canonical form."""
    if _is_plain(text):
        return True
    try:
        return canonical(text) == text
    except ValidationException:
        return False


def canonical(text: str) -> str:
    """Return the canonical form of a number. Raises ValidationException when it is invalid or out of range."""
    if _is_plain(text):
        return text
    if not text:
        raise InvalidValue(NOT_A_NUMBER, f"{NOT_A_NUMBER}: ")
    match = _NUMBER.fullmatch(text)
    if match is None:
        raise ValidationException(f"{NOT_A_NUMBER}: {text}")
    sign, mantissa, power = match.groups()
    whole, _, fraction = mantissa.partition(".")
    exponent = -len(fraction)
    digits = (whole + fraction).lstrip("0")
    significant = digits.rstrip("0")
    if power is not None:
        # The older validation of AWS uses Java's BigDecimal, whose exponents have 32 bits and overflow.
        negative = power[0] == "-"
        power = power.lstrip("+-").lstrip("0") or "0"
        if len(power) > 10 or int(power) >= _INT32:
            message = f"{NOT_A_NUMBER}: {text}"
            exceeds_int64 = len(power) > 19 or int(power) >= _INT64 + negative
            raise InvalidValue(message, message if exceeds_int64 else UNDERFLOW if negative else OVERFLOW)
        exponent += -int(power) if negative else int(power)
        if not significant:
            _check_range(1, exponent)  # AWS also refuses a zero whose exponent is out of range
        if significant and len(digits) + exponent >= _INT32:
            raise InvalidValue(UNDERFLOW, OVERFLOW)
    if not significant:
        return "0"
    exponent += len(digits) - len(significant)
    _check_range(len(significant), exponent)
    return _plain("-" if sign == "-" else "", significant, exponent)


def _check_range(digits: int, exponent: int) -> None:
    magnitude = digits - 1 + exponent
    if magnitude > MAX_EXPONENT:
        raise ValidationException(OVERFLOW)
    if magnitude < MIN_EXPONENT:
        raise ValidationException(UNDERFLOW)
    if digits > MAX_DIGITS:
        raise ValidationException(TOO_PRECISE)


def _plain(sign: str, digits: str, exponent: int) -> str:
    if exponent >= 0:
        return sign + digits + "0" * exponent
    point = len(digits) + exponent
    if point > 0:
        return f"{sign}{digits[:point]}.{digits[point:]}"
    return f"{sign}0.{'0' * -point}{digits}"


def add(left: str, right: str, *, negate: bool = False) -> str:
    """Return left + right (or left - right) in canonical form.

    Like AWS, this reports an overflow when the result has more than 38 digits.
    """
    left_number, right_number = Decimal(left), Decimal(right)
    total = _EXACT.subtract(left_number, right_number) if negate else _EXACT.add(left_number, right_number)
    if not total:
        return "0"
    sign, places, exponent = total.as_tuple()
    assert isinstance(exponent, int)
    digits = "".join(map(str, places))
    significant = digits.rstrip("0")
    exponent += len(digits) - len(significant)
    if len(significant) > MAX_DIGITS:
        raise ValidationException(OVERFLOW)
    _check_range(len(significant), exponent)
    return _plain("-" if sign else "", significant, exponent)


def order(text: str) -> Decimal:
    """A sort key for canonical numbers."""
    try:
        return Decimal(text)
    except DecimalException as error:  # the caller has not validated the number
        raise AssertionError(text) from error


def size(text: str) -> int:
    """The size of a canonical number in bytes, which counts for the size of its item.

    This is one byte, plus one for every two digits before the point, one for every two digits after it, and one for a
    minus. Zeros at the end of an integer, and after the point of a number below 1, do not count. This was measured with
    AWS, whose documentation only mentions about one byte for two digits.
    """
    if text == "0":
        return 1
    total = 1
    if text[0] == "-":
        total = 2
        text = text[1:]
    whole, _, fraction = text.partition(".")
    if not fraction:
        return total + (len(whole.rstrip("0")) + 1) // 2
    if whole == "0":
        return total + (len(fraction.lstrip("0")) + 1) // 2
    return total + (len(whole) + 1) // 2 + (len(fraction) + 1) // 2


_FIRST: Final = tuple([bytes((byte,)) for byte in range(256)])
_PLUS_ONE: Final = bytes([(byte >> 4) * 10 + (byte & 15) + 1 for byte in range(256)])
"""Translates two decimal digits in one byte to a base-100 digit plus one."""
_COMPLEMENT: Final = bytes([(101 - ((byte >> 4) * 10 + (byte & 15))) & 0xFF for byte in range(256)])


_MAX_CACHED_DIGITS: Final = 4
_cache: dict[str, bytes] = {}
"""The results of `sortable` for short numbers. There are about twenty thousand of them."""


def sortable(text: str) -> bytes:
    """Encode a canonical number as bytes that are ordered like the numbers. With 00 at the end, no encoding is a prefix
    of another.

    The format is that of Oracle's NUMBER: a byte with the exponent to the base of 100, and then the base-100 digits
    plus one. Negative numbers are complements with 66 at the end. AWS hashes keys in this format, too.
    """
    if len(text) <= _MAX_CACHED_DIGITS:
        encoded = _cache.get(text)
        if encoded is None:
            encoded = _cache[text] = _sortable(text)
        return encoded
    return _sortable(text)


def _sortable(text: str) -> bytes:
    if text == "0":
        return b"\x80"
    negative = text[0] == "-"
    if negative:
        text = text[1:]
    whole, _, fraction = text.partition(".")
    if whole == "0":
        digits = fraction.lstrip("0")
        exponent = len(digits) - len(fraction)
    else:
        digits = whole + fraction
        exponent = len(whole)
    digits = digits.rstrip("0")
    if exponent % 2:
        digits = "0" + digits
        exponent += 1
    if len(digits) % 2:
        digits += "0"
    first = (exponent // 2 - 64) & 0xFF
    # Reading the digits as hexadecimal puts two of them into each byte.
    pairs = bytes.fromhex(digits)
    if not negative:
        return _FIRST[first] + pairs.translate(_PLUS_ONE)
    tail = b"\x66" if len(pairs) < 20 else b""
    return _FIRST[first ^ 0xFF] + pairs.translate(_COMPLEMENT) + tail
