"""The commands with which `elastickv import` and `undo` write a document of any size, and follow another server.

A large array, object or string is first written empty, and then gets its content a piece at a time.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from decimal import Decimal
from typing import Any, Final

from elastickv.redis_api.codecs import rdb, rdb_foreign
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.values.json import path_syntax
from elastickv.redis_api.values.json.text import MAX_DEPTH, TOO_DEEP, encode, parse
from elastickv.redis_api.values.pieces import PIECE_BYTES, PIECE_ELEMENTS, Edit, Piece, ReplicationRules

Command = list[bytes]

_LONGEST_ESCAPE: Final = len(rb"\u0000")
_LONGEST_INDEX: Final = len(b"[%d]" % (1 << 32))

_EXACT_DIGITS: Final = 15
_MANY_DIGITS: Final = re.compile(rb"\d[\d.]{%d}" % _EXACT_DIGITS)
_PLAIN_COMMANDS: Final = (b"JSON.SET", b"JSON.DEL", b"JSON.FORGET", b"JSON.ARRAPPEND")
_SIMPLE_PATH: Final = re.compile(rb"\$?(?:\.[A-Za-z_]\w*|\[\d+\])+")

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
    """Yield the commands that write a document. Raises BadFormat.

    Each byte of the text, as this server encodes it, counts as one element.
    """
    try:
        root = parse(text)
    except RedisError as error:
        if error is TOO_DEEP:
            raise rdb_foreign.Unsupported(f"a JSON document of more than {MAX_DEPTH} levels") from None
        raise rdb.BadFormat(error.text.decode().removeprefix("ERR ")) from None
    size = len(encode(root))
    beginning, is_complete = _beginning(b"$", root)
    yield Piece([b"JSON.SET", key, b"$", beginning], size)
    if not is_complete:
        yield from map(Piece, _fill(key, b"$", root))


def _beginning(path: bytes, value: Any) -> tuple[bytes, bool]:
    """Return the JSON text with which a value is created, and whether that text is the complete value."""
    text = encode(value)
    if len(text) <= PIECE_BYTES or not _has_paths(path, value):
        return text, True
    return encode(type(value)()), False


def _has_paths(path: bytes, value: Any) -> bool:
    """Whether the paths that `_fill` needs are short enough."""
    room = path_syntax.MAX_BYTES - len(path)
    if isinstance(value, dict):
        return all(len(_step(name)) <= room for name in value)
    return room >= _LONGEST_INDEX


def _step(name_or_index: str | int) -> bytes:
    return b"[%b]" % encode(name_or_index)


def _fill(key: bytes, path: bytes, value: Any) -> Iterator[Command]:
    """Yield the commands that add the content of `value` to the empty value at this path."""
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
    """Rewrite a JSON.DEL from Valkey, which keeps a document whose last member is deleted. Later commands may add to
    that document."""
    if words[2:] in ([], [b"$"], [b"."]):
        return [words]
    return [[b"EVAL", _DELETE_BUT_KEEP_ROOT, b"1", *words[1:]]]


def rounded_number(text: bytes) -> str:
    """Return the first number in a JSON text that has more digits than this server keeps, or ""."""
    found: list[str] = []

    def check(digits: str) -> None:
        if (
            len(digits) > _EXACT_DIGITS
            and not found
            and Decimal(digits) != Decimal(encode(parse(digits.encode())).decode())
        ):
            found.append(digits)

    if _MANY_DIGITS.search(text):
        with suppress(ValueError, RecursionError, RedisError):  # writing the text will say what is wrong
            json.loads(text, parse_int=check, parse_float=check)
    return "".join(found)


def _edits(words: Command) -> list[Edit]:
    """Return the edits that a replicated JSON command makes.

    Only commands that set, delete or append at one simple path are plain, because servers differ in many other
    commands.
    """
    name = words[0].upper()
    if not name.startswith(b"JSON.") or len(words) < 2:
        return []
    if name == b"JSON.MSET":
        return [edit for at in range(1, len(words), 3) for edit in _edits([b"JSON.SET", *words[at : at + 3]])]
    path, values = words[2] if len(words) > 2 else b"$", words[3:]
    is_root = path in (b"$", b".")
    is_plain = name in _PLAIN_COMMANDS and (is_root or _SIMPLE_PATH.fullmatch(path) is not None)
    if name == b"JSON.SET":
        is_plain &= all(option.upper() in (b"NX", b"XX") for option in values[1:])
    is_plain &= not any(map(rounded_number, values))
    replaces = is_root and name != b"JSON.ARRAPPEND" and len(values) <= 1
    may_create = is_root and name in (b"JSON.SET", b"JSON.MERGE")
    return [Edit(words, is_plain, replaces, [b"JSON.SET", words[1], b"$", b"null", b"NX"] if may_create else None)]


REPLICATION_RULES: Final = ReplicationRules(
    rewritten_from_valkey=dict.fromkeys((b"JSON.DEL", b"JSON.FORGET"), _delete_as_valkey), edits=_edits
)
