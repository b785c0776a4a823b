"""The option FPHA of JSON.SET, which rounds arrays of floats, such as embeddings, to a smaller type.

With FP16, `[1, 0.123456789]` becomes `[1.0, 0.1235]`: the shortest number that has the same value in that type.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from struct import Struct
from typing import Any, Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.values.json.document import Document
from elastickv.redis_api.values.json.stored import ARRAY, INTEGER, NUMBER, OBJECT, type_of
from elastickv.redis_api.values.json.text import encode

_HALF: Final = Struct(">e")
_SINGLE: Final = Struct(">f")
_DOUBLE_DIGITS: Final = 17


def _brain_float(number: float) -> float:
    """Round to bfloat16, which is the upper half of a 32-bit float. Ties are rounded to even."""
    bits = int.from_bytes(_SINGLE.pack(number))
    return float(_SINGLE.unpack(((bits + 0x7FFF + (bits >> 16 & 1)) & 0xFFFF0000).to_bytes(4))[0])


ROUNDINGS: Final[dict[bytes, Callable[[float], float]]] = {
    b"FP16": lambda number: _HALF.unpack(_HALF.pack(number))[0],
    b"BF16": _brain_float,
    b"FP32": lambda number: _SINGLE.unpack(_SINGLE.pack(number))[0],
    b"FP64": float,
}


def _rounded(number: float, type_name: bytes) -> float:
    try:
        return ROUNDINGS[type_name](number)
    except OverflowError:
        return math.inf


def _shortest(number: float, type_name: bytes) -> float:
    exact = _rounded(number, type_name)
    if math.isinf(exact):
        raise RedisError(b"ERR value out of range for %b" % type_name)
    for digits in range(1, _DOUBLE_DIGITS) if exact != number else ():
        short = float(f"{exact:.{digits}g}")
        if _rounded(short, type_name) == exact:
            return short
    return exact


def with_precision(document: Document, type_name: bytes) -> bytes:
    """Return the text of a document whose arrays of numbers are rounded, unless they have only integers."""
    text = bytearray()
    _write(document, document.root(), type_name, text)
    return bytes(text)


def _write(document: Document, value: Any, type_name: bytes, text: bytearray) -> None:
    kind, children = type_of(value), document.values.children
    if kind not in (ARRAY, OBJECT):
        document.write(value, text.extend)
        return
    kinds = {type_of(child) for _, child in children(value)} if kind == ARRAY else set()
    has_floats = kinds - {INTEGER} == {NUMBER}
    text += b"[" if kind == ARRAY else b"{"
    for number, (key, child) in enumerate(children(value)):
        text += (b"," if number else b"") + (encode(key) + b":" if kind == OBJECT else b"")
        _write(document, _shortest(float(child), type_name) if has_floats else child, type_name, text)
    text += b"]" if kind == ARRAY else b"}"
