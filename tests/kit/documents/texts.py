"""Reads and writes JSON. Values are those of the module `json`."""

import json
import math
from itertools import chain

MAX_DEPTH = 128


class Refused(Exception):
    """The reply is an error."""


def require(condition, complaint):
    if not condition:
        raise Refused(complaint)


def is_number(value):
    return type(value) in (int, float)


def depth_of(value):
    if isinstance(value, dict):
        value = list(value.values())
    return 1 + max(map(depth_of, value), default=0) if isinstance(value, list) else 0


def _float(text):
    require(math.isfinite(float(text)), "the number is out of range")
    return float(text)


def _integer(text):
    fits = len(text) <= 20 and -(2**63) <= int(text) < 2**64
    return int(text) if fits and text != "-0" else _float(text)


def loads(text):
    """Unlike `json.loads`, this refuses NaN, infinity and half of a surrogate pair, and rounds huge integers."""
    try:
        # A member that a later one of the same name replaces must be valid, too.
        unmerged = json.loads(
            text.decode("utf-8-sig"), parse_int=str, object_pairs_hook=lambda pairs: list(chain(*pairs))
        )
        json.dumps(unmerged, ensure_ascii=False).encode()
        require(depth_of(unmerged) <= MAX_DEPTH, "the value is nested too deeply")
        return json.loads(text.decode("utf-8-sig"), parse_int=_integer, parse_float=_float, parse_constant=_float)
    except (ValueError, RecursionError) as error:
        raise Refused(f"this is not JSON: {error}") from None


def _float_text(number):
    digits, _, exponent = repr(number).partition("e")
    if exponent == "-05":
        return "-" * (number < 0) + "0.0000" + digits.lstrip("-").replace(".", "")
    return f"{digits}e{int(exponent)}" if exponent else digits


def dumps(value, indent=b"", newline=b"", space=b""):
    def text(value, level):
        if isinstance(value, dict) and value:
            return lines(b"{%b}", [text(k, 0) + b":" + space + text(v, level + 1) for k, v in value.items()], level)
        if isinstance(value, list) and value:
            return lines(b"[%b]", [text(one, level + 1) for one in value], level)
        return (_float_text(value) if isinstance(value, float) else json.dumps(value, ensure_ascii=False)).encode()

    def lines(brackets, members, level):
        return brackets % (
            b",".join(newline + indent * (level + 1) + one for one in members) + newline + indent * level
        )

    return text(value, 0)


def equal(left, right, *, exactly):
    """`exactly` tells 3 from 3.0. The order of the members of an object does not count."""
    if type(left) is not type(right):
        return not exactly and is_number(left) and is_number(right) and left == right
    if isinstance(left, dict):
        return left.keys() == right.keys() and all(equal(left[name], right[name], exactly=exactly) for name in left)
    if isinstance(left, list):
        return len(left) == len(right) and all(equal(*pair, exactly=exactly) for pair in zip(left, right, strict=True))
    return left == right
