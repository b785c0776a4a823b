"""Commands and replies of Redis, as the clients of the tests write and read them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from elastickv.redis_api.codecs.resp import encode_command

OK = b"+OK\r\n"
QUEUED = b"+QUEUED\r\n"
OOM = b"-OOM command not allowed when used memory > 'maxmemory'.\r\n"
WRONG_TYPE = b"WRONGTYPE Operation against a key holding the wrong kind of value"
SYNTAX = b"ERR syntax error"
"""These two are texts, as `DirectClient.error` returns them."""

Word = bytes | str | int


def words(*argv: Word) -> list[bytes]:
    return [one if isinstance(one, bytes) else str(one).encode() for one in argv]


def pipeline(*commands: str | bytes) -> bytes:
    """Encode commands whose words are separated by spaces."""
    return b"".join(encode_command(one.split()) for one in words(*commands))


@dataclass(frozen=True, slots=True)
class ErrorLine:
    text: bytes


def decode(wire: bytes) -> Any:
    """Convert a reply to Python values: strings to bytes, and maps, sets and pushes to flat lists."""
    value, end = _decode(wire, 0)
    assert end == len(wire)
    return value


def _decode(wire: bytes, at: int) -> tuple[object, int]:
    stop = wire.index(b"\r\n", at)
    mark, rest = wire[at : at + 1], wire[at + 1 : stop]
    end = stop + 2
    if mark == b"+":
        return rest, end
    if mark == b"-":
        return ErrorLine(rest), end
    if mark == b":":
        return int(rest), end
    if mark == b"_" or rest == b"-1":
        return None, end
    if mark in b"$=":
        return wire[end : end + int(rest)], end + int(rest) + 2
    if mark in b"*~>%":
        items: list[object] = []
        for _ in range(int(rest) * (2 if mark == b"%" else 1)):
            item, end = _decode(wire, end)
            items.append(item)
        return items, end
    return rest, end
