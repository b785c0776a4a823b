"""Converts replies of commands to Lua values, as Redis does for RESP2 and, after redis.setresp(3), for RESP3.

int, bytes            number, string
Simple, RedisError    {ok=...}, {err=...}
None                  false           (RESP3: nil)
bool                  1 or 0          (RESP3: true, false)
float                 string          (RESP3: {double=...})
list, tuple           table
dict                  table of pairs, flat   (RESP3: {map={...}})
set, Members          table                  (RESP3: {set={[member]=true}})
Verbatim              string          (RESP3: {verbatim_string={format=, string=}})
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import chain
from typing import Any, Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import (
    Members,
    NullArray,
    Push,
    Simple,
    Verbatim,
    encode,
    format_double,
)
from elastickv.redis_api.scripting.lua_state import ARRAY, ERROR, STATUS, LuaState

_VALUE_BYTES: Final = 16
"""The size of the smallest value in Lua."""
_SMALL: Final = 256 * 1024
NO_ROOM: Final = (b"ERR not enough memory", ERROR)
_LINES: Final[dict[bytes, Callable[[bytes], object]]] = {
    b"+": Simple,
    b"-": RedisError,
    b":": int,
    b",": float,
    b"#": lambda line: line == b"t",
    b"_": lambda _: None,
}
"""The parsers of single-line RESP replies, by the first byte."""


def to_lua(reply: object, protocol: int, lua: LuaState) -> object:
    """Convert `reply` to the result of a host function: one value, or a tuple of several (see `lua/sandbox.lua`).
    Raises `Interrupted`."""
    if isinstance(reply, bytes):
        return NO_ROOM if len(reply) > _SMALL and not lua.has_room(2 * len(reply)) else reply
    if isinstance(reply, int) and not isinstance(reply, bool):
        return reply
    if isinstance(reply, Simple):
        return reply.text, STATUS
    if reply is None:
        return False if protocol == 2 else None
    flat = None
    if isinstance(reply, list):
        if (protocol == 2 or not isinstance(reply, Members)) and len(reply) <= lua.piece():
            flat = _flat(reply, protocol)
    elif isinstance(reply, dict):
        if protocol == 2 and 2 * len(reply) <= lua.piece():
            flat = _flat([item for pair in reply.items() for item in pair], protocol)
    elif isinstance(reply, RedisError):
        return reply.text, ERROR
    if flat is not None:
        return flat
    value, size = _value(reply, protocol, lua)
    if size > _SMALL and not lua.has_room(2 * size):
        return NO_ROOM
    return _in_lua(value, size, lua)


def _in_lua(value: object, size: int, lua: LuaState) -> object:
    return lua.table(value, size // _VALUE_BYTES) if isinstance(value, list | dict) else value


def _flat(items: list[Any], protocol: int) -> tuple[object, ...] | None:
    """The result for a list of plain values, which are passed on Lua's stack, because that is faster than building a
    table in Python. None for all other lists."""
    values: list[object] = [False, ARRAY]
    size = 0
    for item in items:
        if isinstance(item, bytes):
            size += len(item)
            values.append(item)
        elif isinstance(item, int) and not isinstance(item, bool):
            values.append(item)
        elif item is None and protocol == 2:
            values.append(False)
        elif isinstance(item, float) and protocol == 2:
            values.append(format_double(item))
        else:
            return None
    return tuple(values) if size < _SMALL else None


def _value(reply: object, protocol: int, lua: LuaState) -> tuple[Any, int]:  # noqa: C901
    """Convert to nested lists and dicts for `LuaState.table`. Also returns their approximate size in Lua, in bytes."""
    if isinstance(reply, bool):
        return (reply if protocol == 3 else int(reply)), 16
    if isinstance(reply, int):
        return int(reply), 16
    if isinstance(reply, bytes | bytearray | memoryview):
        return bytes(reply), len(reply) + 40
    if reply is None or isinstance(reply, NullArray):
        return (False if protocol == 2 else None), 16
    if isinstance(reply, Simple):
        return {b"ok": reply.text}, len(reply.text) + 150
    if isinstance(reply, RedisError):
        return {b"err": reply.text}, len(reply.text) + 150
    if isinstance(reply, float):
        return ({b"double": reply}, 150) if protocol == 3 else (format_double(reply), 60)
    if isinstance(reply, Verbatim):
        if protocol == 2:
            return reply.text, len(reply.text) + 40
        return {b"verbatim_string": {b"format": reply.format, b"string": reply.text}}, len(reply.text) + 300
    if isinstance(reply, dict):
        if protocol == 2:
            return _list(chain.from_iterable(reply.items()), protocol, lua)
        mapping: dict[Any, Any] = {}
        size = 150
        for key, value in reply.items():
            name, name_size = _key(key, protocol, lua)
            mapping[name], value_size = _value(value, protocol, lua)
            size += name_size + value_size + 40
        return {b"map": mapping}, size
    if isinstance(reply, set | frozenset | Members):
        if protocol == 2:
            return _list(reply, protocol, lua)
        members: dict[Any, Any] = {}
        size = 150
        for member in reply:
            name, name_size = _key(member, protocol, lua)
            members[name] = True
            size += name_size + 40
        return {b"set": members}, size
    if isinstance(reply, list | tuple):
        return _list(reply, protocol, lua)
    if isinstance(reply, Push):
        return _list(reply.items, protocol, lua)
    return _value(_decoded(encode(reply, protocol), 0)[0], protocol, lua)


def _list(items: Iterable[object], protocol: int, lua: LuaState) -> tuple[list[Any], int]:
    values: list[Any] = []
    total = 100
    for item in items:
        if isinstance(item, bytes):  # nearly all items of long lists
            values.append(item)
            total += len(item) + 40
            continue
        lua.count_value()
        value, size = _value(item, protocol, lua)
        values.append(value)
        total += size
    return values, total


def _key(reply: object, protocol: int, lua: LuaState) -> tuple[object, int]:
    """Like `_value`, for the key of a map or the member of a set, which may be a table, too."""
    lua.count_value()
    value, size = _value(reply, protocol, lua)
    return _in_lua(value, size, lua), size


def _decoded(data: bytes, at: int) -> tuple[object, int]:
    """Return the reply that is encoded at `at`, and its end. Unlike the parsers of clients, this keeps all types."""
    end = data.index(b"\r\n", at)
    mark, line, at = data[at : at + 1], data[at + 1 : end], end + 2
    if mark in _LINES:
        return _LINES[mark](line), at
    count = int(line)
    if count < 0:
        return None, at
    if mark in b"$=":
        text = data[at : at + count]
        return text if mark == b"$" else Verbatim(text[:3], text[4:]), at + count + 2
    items = []
    for _ in range(2 * count if mark == b"%" else count):
        item, at = _decoded(data, at)
        items.append(item)
    if mark == b"%":
        return dict(zip(items[::2], items[1::2], strict=True)), at
    return Members(items) if mark == b"~" else items, at
