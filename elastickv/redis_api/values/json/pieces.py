"""The commands with which `elastickv import` and `undo` write a document of any size, and follow another server.

A large array, object or string is first written empty, and then gets its content a piece at a time.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any, Final

from elastickv.redis_api.codecs import rdb, rdb_foreign
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.values.json import path_syntax
from elastickv.redis_api.values.json.text import MOST_DEPTH, TOO_DEEP, encode, parse
from elastickv.redis_api.values.pieces import PIECE_BYTES, PIECE_ELEMENTS, Following, Piece

Command = list[bytes]

_LONGEST_ESCAPE: Final = len(rb"\u0000")
_LONGEST_INDEX: Final = len(b"[%d]" % (1 << 32))

_DELETE_BUT_KEEP_ROOT: Final = b"""
local key = KEYS[1]
local root, expires = redis.call('JSON.TYPE', key), redis.call('PEXPIRETIME', key)
if redis.call('JSON.DEL', key, ARGV[1]) > 0 and redis.call('EXISTS', key) == 0 then
    redis.call('JSON.SET', key, '$', root == 'array' and '[]' or '{}')
    if expires > 0 then
        redis.call('PEXPIREAT', key, string.format('%.0f', expires))
    end
end
"""


def document_pieces(key: bytes, text: bytes) -> Iterator[Piece]:
    """The bytes of the text, as this server writes it, count as elements. Raises BadFormat."""
    try:
        root = parse(text)
    except RedisError as error:
        if error is TOO_DEEP:
            raise rdb_foreign.Unsupported(f"a JSON document of more than {MOST_DEPTH} levels") from None
        raise rdb.BadFormat(error.text.decode().removeprefix("ERR ")) from None
    size = len(encode(root))
    beginning, is_complete = _beginning(b"$", root)
    yield Piece([b"JSON.SET", key, b"$", beginning], size)
    if not is_complete:
        yield from map(Piece, _fill(key, b"$", root))


def _beginning(path: bytes, value: Any) -> tuple[bytes, bool]:
    """The text with which a value is created, and whether it is all of it."""
    text = encode(value)
    if len(text) <= PIECE_BYTES or not _has_paths(path, value):
        return text, True
    return encode(type(value)()), False


def _has_paths(path: bytes, value: Any) -> bool:
    """Whether the paths that `_fill` needs are short enough."""
    room = path_syntax.MOST_BYTES - len(path)
    if isinstance(value, dict):
        return all(len(_step(name)) <= room for name in value)
    return room >= _LONGEST_INDEX


def _step(name_or_index: str | int) -> bytes:
    return b"[%b]" % encode(name_or_index)


def _fill(key: bytes, path: bytes, value: Any) -> Iterator[Command]:
    """Add the content to the empty value at this path."""
    if isinstance(value, str):
        length = PIECE_BYTES // _LONGEST_ESCAPE
        for at in range(0, len(value), length):
            yield [b"JSON.STRAPPEND", key, path, encode(value[at : at + length])]
        return
    is_object = isinstance(value, dict)
    incomplete: list[tuple[bytes, Any]] = []

    def arguments() -> Iterator[list[bytes]]:
        for name_or_index, child in value.items() if is_object else enumerate(value):
            inner = path + _step(name_or_index)
            text, is_complete = _beginning(inner, child)
            if not is_complete:
                incomplete.append((inner, child))
            yield [key, inner, text] if is_object else [text]

    # JSON.MERGE would need no paths, but it leaves out members that are null.
    yield from _batched([b"JSON.MSET"] if is_object else [b"JSON.ARRAPPEND", key, path], arguments())
    for inner, child in incomplete:
        yield from _fill(key, inner, child)


def _batched(head: Command, arguments: Iterable[list[bytes]]) -> Iterator[Command]:
    command, size, count = list(head), 0, 0
    for words in arguments:
        more = sum(map(len, words))
        if count and (size + more > PIECE_BYTES or count == PIECE_ELEMENTS):
            yield command
            command, size, count = list(head), 0, 0
        command += words
        size, count = size + more, count + 1
    yield command


def _delete_as_valkey(words: Command) -> list[Command]:
    """Valkey keeps a document whose last member is deleted, and later commands may add to it."""
    if words[2:] in ([], [b"$"], [b"."]):
        return [words]
    return [[b"EVAL", _DELETE_BUT_KEEP_ROOT, b"1", *words[1:]]]


FOLLOWING: Final = Following(rewritten_from_valkey=dict.fromkeys((b"JSON.DEL", b"JSON.FORGET"), _delete_as_valkey))
