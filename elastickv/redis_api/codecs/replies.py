"""Encodes the results of commands as RESP2 or RESP3.

    int          :1                         float        ,1.5          (RESP2: bulk string)
    bytes        $1 a                       bool         #t            (RESP2: :1)
    None         _      (RESP2: $-1)        NULL_ARRAY   _             (RESP2: *-1)
    list, tuple  *n                         dict         %n            (RESP2: flat array)
    set, Members ~n     (RESP2: *n)         Verbatim     =n txt:...    (RESP2: bulk string)
    Simple       +OK                        Push         >n            (RESP2: *n)
    RedisError   -ERR ...   (also inside arrays, as EXEC needs it)     Raw   bytes that are RESP already

The encoder is found by the exact type. Subclasses (IntEnum, OrderedDict) are added to the table at their first use.
Most replies of 0 or 1 in Redis are integers in both protocols, so a command must convert a Python bool with `int(...)`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any, Final

from mypy_extensions import mypyc_attr

from elastickv.redis_api.codecs.errors import RedisError

Encoder = Callable[[Any], bytes]


class Simple:
    """A simple string: `+OK`. The text must not contain CR or LF."""

    __slots__ = ("encoded", "text")

    def __init__(self, text: bytes) -> None:
        self.text = text
        self.encoded = b"+%b\r\n" % text

    def __repr__(self) -> str:
        return f"Simple({self.text!r})"

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Simple) and other.text == self.text

    def __hash__(self) -> int:
        return hash(self.text)


class Verbatim:
    """A verbatim string: text with a three-letter format (`txt`, `mkd`)."""

    __slots__ = ("format", "text")

    def __init__(self, format: bytes, text: bytes) -> None:
        self.format = format
        self.text = text

    def __repr__(self) -> str:
        return f"Verbatim({self.format!r}, {self.text!r})"


class Push:
    """A push message; an array for RESP2 clients."""

    __slots__ = ("items",)

    def __init__(self, items: Iterable[object]) -> None:
        self.items = list(items)


@mypyc_attr(native_class=False)
class Members(list[object]):
    """A set whose members are sent in this order."""

    __slots__ = ()


class Raw:
    """A reply that is already encoded."""

    __slots__ = ("encoded",)

    def __init__(self, encoded: bytes) -> None:
        self.encoded = encoded


class NullArray:
    """The null reply of commands that otherwise return an array: `*-1` in RESP2."""

    __slots__ = ()

    def __repr__(self) -> str:
        return "NULL_ARRAY"


class NoReply:
    """No reply is sent (CLIENT REPLY OFF and SKIP)."""

    __slots__ = ()

    def __repr__(self) -> str:
        return "NO_REPLY"


NULL_ARRAY: Final = NullArray()
NO_REPLY: Final = NoReply()
OK: Final = Simple(b"OK")
QUEUED: Final = Simple(b"QUEUED")
PONG: Final = Simple(b"PONG")

SMALL_INTEGERS: Final = tuple(b":%d\r\n" % number for number in range(1024))


def format_double(number: float) -> bytes:
    """A double as Redis 7.2 prints it: the shortest form that is parsed to the same number, formatted as by fpconv."""
    if -(2.0**62) <= number <= 2.0**62 and number.is_integer():
        return b"%d" % number if number or str(number)[0] != "-" else b"-0"
    if 0.001 <= abs(number) < 10_000:
        return repr(number).encode()
    if number != number:
        return b"nan"
    if number in (float("inf"), float("-inf")):
        return b"inf" if number > 0 else b"-inf"
    sign = "-" if number < 0 else ""
    mantissa, _, exponent_text = repr(abs(number)).partition("e")
    whole, _, fraction = mantissa.partition(".")
    digits = whole + (fraction if fraction != "0" else "")
    shift = int(exponent_text or 0) - (len(digits) - len(whole))
    stripped = digits.lstrip("0")
    digits = stripped.rstrip("0")
    shift += len(stripped) - len(digits)
    exponent = shift + len(digits) - 1
    size = abs(exponent)
    if shift >= 0 and size < len(digits) + 7:
        text = digits + "0" * shift
    elif shift < 0 and (shift > -7 or size < 4):
        point = len(digits) + shift
        text = f"{digits[:point]}.{digits[point:]}" if point > 0 else f"0.{'0' * -point}{digits}"
    else:
        tail = f".{digits[1:]}" if len(digits) > 1 else ""
        text = f"{digits[0]}{tail}e{'-' if exponent < 0 else '+'}{size}"
    return (sign + text).encode()


class _Table(dict[type, Encoder]):
    """Encoders by exact type. Subclasses are added at their first use."""

    def __missing__(self, kind: type) -> Encoder:
        for base in kind.__mro__[1:]:
            if base in self:
                self[kind] = self[base]
                return self[base]
        raise TypeError(f"a command returned a {kind.__name__}, which cannot be encoded")


def _integer(number: int) -> bytes:
    return SMALL_INTEGERS[number] if 0 <= number < 1024 else b":%d\r\n" % number


def _bulk(data: Any) -> bytes:  # bytes, bytearray or memoryview
    return b"$%d\r\n%b\r\n" % (len(data), data)


def _encoded(reply: Simple | Raw) -> bytes:
    return reply.encoded


def _error(error: RedisError) -> bytes:
    return b"-%b\r\n" % error.text


def _nothing(_: object) -> bytes:
    return b""


def _table(protocol: int) -> _Table:
    table = _Table()
    # RESP2 has only arrays. A map is an array of twice its length there.
    map_mark, set_mark, push_mark = (b"%", b"~", b">") if protocol == 3 else (b"*", b"*", b"*")
    per_pair = 1 if protocol == 3 else 2

    def items(mark: bytes, sequence: Iterable[object], count: int) -> bytes:
        parts = [b"%b%d\r\n" % (mark, count)]
        # Most items are bytes, which are encoded here without a function call.
        parts += [
            b"$%d\r\n%b\r\n" % (len(item), item) if type(item) is bytes else table[type(item)](item)
            for item in sequence
        ]
        return b"".join(parts)

    def array(sequence: list[object] | tuple[object, ...]) -> bytes:
        return items(b"*", sequence, len(sequence))

    def members(found: Collection[object]) -> bytes:
        return items(set_mark, found, len(found))

    def pairs(mapping: Mapping[object, object]) -> bytes:
        return items(map_mark, [part for pair in mapping.items() for part in pair], per_pair * len(mapping))

    table.update(
        {
            int: _integer,
            bytes: _bulk,
            bytearray: _bulk,
            memoryview: _bulk,
            list: array,
            tuple: array,
            set: members,
            frozenset: members,
            Members: members,
            dict: pairs,
            Push: lambda push: items(push_mark, push.items, len(push.items)),
            Simple: _encoded,
            Raw: _encoded,
            RedisError: _error,
            NoReply: _nothing,
        }
    )
    if protocol == 3:
        table.update(
            {
                type(None): lambda _: b"_\r\n",
                NullArray: lambda _: b"_\r\n",
                bool: lambda flag: b"#t\r\n" if flag else b"#f\r\n",
                float: lambda number: b",%b\r\n" % format_double(number),
                Verbatim: lambda text: b"=%d\r\n%b:%b\r\n" % (len(text.text) + 4, text.format, text.text),
            }
        )
    else:
        table.update(
            {
                type(None): lambda _: b"$-1\r\n",
                NullArray: lambda _: b"*-1\r\n",
                bool: lambda flag: b":1\r\n" if flag else b":0\r\n",
                float: lambda number: _bulk(format_double(number)),
                Verbatim: lambda text: _bulk(text.text),
            }
        )
    return table


RESP2: Final = _table(2)
RESP3: Final = _table(3)


def encoders(protocol: int) -> Mapping[type, Encoder]:
    """The encoders of a protocol version, for loops that call them directly."""
    return RESP3 if protocol == 3 else RESP2


def encode(reply: object, protocol: int = 2) -> bytes:
    return (RESP3 if protocol == 3 else RESP2)[type(reply)](reply)


def reply_end(data: bytes, at: int) -> int:
    """Return the end of the RESP value that begins at `at`."""
    open_items = 1
    while open_items:
        open_items -= 1
        line_end = data.index(b"\r\n", at)
        mark = data[at : at + 1]
        after = line_end + 2
        if mark in b"$=!":
            length = int(data[at + 1 : line_end])
            if length >= 0:
                after += length + 2
        elif mark in b"*~>":
            open_items += max(0, int(data[at + 1 : line_end]))
        elif mark == b"%":
            open_items += 2 * int(data[at + 1 : line_end])
        at = after
    return at
