"""JSON.GET, JSON.MGET, JSON.RESP, JSON.TYPE, JSON.OBJKEYS, JSON.OBJLEN and JSON.DEBUG."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from typing import Any, Final

from elastickv.kv.views.fixed_view import FixedView
from elastickv.redis_api.codecs.errors import SYNTAX
from elastickv.redis_api.codecs.pieces import Pieces
from elastickv.redis_api.codecs.replies import Simple
from elastickv.redis_api.commands.help import container
from elastickv.redis_api.commands.json.matches import (
    NO_KEY,
    answer_each,
    no_such_path,
    optional_path,
    read,
    read_command,
)
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import KeySpan, Reply
from elastickv.redis_api.values.json.document import Document, inline_text
from elastickv.redis_api.values.json.kind import KIND
from elastickv.redis_api.values.json.parts import BYTES_PER_STEP
from elastickv.redis_api.values.json.path_syntax import Path, parse_path
from elastickv.redis_api.values.json.selection import first_value, select
from elastickv.redis_api.values.json.stored import ARRAY, BOOLEAN, MISSING, OBJECT, STRING, length_of, type_of
from elastickv.redis_api.values.json.text import encode
from elastickv.redis_api.values.records import RecordType
from elastickv.thresholds import THRESHOLDS

_LAYOUT: Final = (b"INDENT", b"NEWLINE", b"SPACE")
_BRACKETS: Final = {ARRAY: (b"[", b"]"), OBJECT: (b"{", b"}")}
_ITEM_BYTES: Final = 64
"""The memory that an item of a reply takes besides its text."""


def _first(document: Document, path: Path) -> Any:
    value = first_value(document, path.query)
    if value is MISSING:
        raise no_such_path(path)
    return value


class _Text:
    """Collects the JSON text of a reply. `size` is the number of bytes that the reply already has before this text."""

    def __init__(self, call: Call, document: Document, layout: dict[bytes, bytes], size: int = 0) -> None:
        self._call = call
        self._document = document
        self._indent, self._newline, self._space = [layout.get(option, b"") for option in _LAYOUT]
        self._is_compact = not any(layout.values())
        self._pieces: list[bytes] = []
        self._piece = bytearray()
        self._earlier = self.size = size

    def emit(self, text: bytes) -> None:
        self.size += len(text)
        if len(self._piece) + len(text) > THRESHOLDS.piece_bytes:
            self._call.will_reply(self.size)
            self._call.view.pause()
            self._pieces.append(bytes(self._piece))
            self._piece.clear()
        self._piece += text

    def whole(self) -> bytes:
        return b"".join([*self._pieces, self._piece])

    def reply(self) -> Reply:
        if self._pieces and isinstance(self._call.view, FixedView):  # a job, whose reply is never copied as a whole
            return Pieces(deque((b"$%d\r\n" % (self.size - self._earlier), *self._pieces, bytes(self._piece), b"\r\n")))
        return self.whole()

    def paths(self, paths: list[Path]) -> None:
        legacy = all(path.legacy for path in paths)
        if len(paths) == 1:
            self.path(paths[0], legacy, 0)
            return
        self.emit(b"{")
        for number, path in enumerate({path.text: path for path in paths}.values()):
            self._begin_member(number, path.text.decode(), 1)
            self.path(path, legacy, 1)
        self._new_line(0)
        self.emit(b"}")

    def path(self, path: Path, legacy: bool, level: int) -> None:
        if path.is_root and self._is_compact:
            self.emit(b"" if legacy else b"[")
            self._document.write_all(self.emit)
            self.emit(b"" if legacy else b"]")
        elif not legacy:
            self._container(ARRAY, select(self._document, path.query), level)
        else:
            self.value(_first(self._document, path), level)

    def value(self, value: Any, level: int) -> None:
        kind = type_of(value)
        if self._is_compact or kind not in _BRACKETS:
            before = self.size
            self._document.write(value, self.emit)
            self._document.values.parts.work((self.size - before) // THRESHOLDS.bytes_per_unit)
        else:
            self._container(kind, self._document.values.children(value), level)

    def _container(self, kind: str, children: Iterable[tuple[Any, Any]], level: int) -> None:
        opening, closing = _BRACKETS[kind]
        self.emit(opening)
        number = 0
        for key, child in children:
            self._begin_member(number, key if kind == OBJECT else None, level + 1)
            self.value(child, level + 1)
            number += 1
        if number:
            self._new_line(level)
        self.emit(closing)

    def _begin_member(self, number: int, name: str | None, level: int) -> None:
        if number:
            self.emit(b",")
        self._new_line(level)
        if name is not None:
            self.emit(encode(name) + b":")
            self.emit(self._space)

    def _new_line(self, level: int) -> None:
        if not self._is_compact:
            self.emit(self._newline)
            for _ in range(level):
                self.emit(self._indent)


@manual("""
    JSON.GET key [INDENT indent] [NEWLINE newline] [SPACE space] [path...]
    Returns the values at one or more paths as JSON text.
    since: 8.0.0, complexity: O(N) for a reply of N bytes, and for a path that visits N values
    example: JSON.GET json $.object.m{i}
    example: JSON.GET json INDENT " " .array[{middle}] .number
    large: JSON.GET json
    large: JSON.GET json $.array[?(@=="m1")]
    many: JSON.SET json $ {{}} => JSON.GET json [$.m{j}]
""")
@read_command("json.get", arity=-2)
def json_get(call: Call) -> Reply:
    layout: dict[bytes, bytes] = {}
    paths: list[Path] = []
    words = call.view.counted(call.argv[2:])
    for word in words:
        option = word.upper() if len(word) < 10 else b""
        if option in _LAYOUT:
            value = next(words, None)
            if value is None:
                raise SYNTAX
            layout[option] = value
        elif option != b"NOESCAPE":  # an option of RedisJSON 1, which clients still send; no version escapes more now
            call.view.count(len(word))
            paths.append(parse_path(word))
    record = call.db.read_typed(call.argv[1], RecordType.JSON)
    if record is None:
        return None
    paths = paths or [parse_path(b".")]
    if len(paths) == 1 and paths[0].is_root and not layout and (inline := inline_text(record)) is not None:
        return inline if paths[0].legacy else b"[%b]" % inline
    text = _Text(call, Document(call.db, record), layout)
    text.paths(paths)
    return text.reply()


@manual("""
    JSON.MGET key... path
    Returns the values at one path in several keys as JSON text.
    since: 8.0.0, complexity: O(N) for a reply of N bytes, and for a path that visits N values
    example: JSON.MGET json nothing $.number
    large: JSON.MGET json $
    many: JSON.MGET [k{j}] $
""")
@read_command("json.mget", arity=-3, keys=KeySpan(1, -2))
def json_mget(call: Call) -> Reply:
    path = parse_path(call.argv[-1])
    replies: list[bytes | None] = []
    size = 0
    for key in call.view.counted(call.argv[1:-1]):
        record = call.db.read(key)
        if record is None or record.type is not RecordType.JSON:
            replies.append(None)
            continue
        document = Document(call.db, record)
        text = _Text(call, document, {}, size)
        if path.legacy and not path.is_root:
            value = first_value(document, path.query)
            if value is not MISSING:
                text.value(value, 0)
        else:
            text.path(path, path.legacy, 0)
        size = text.size
        call.will_reply(size)
        replies.append(text.whole() or None)
    return replies


class _Items:
    """Makes the items of a reply that may be large."""

    def __init__(self, call: Call, document: Document) -> None:
        self._call = call
        self._values = document.values
        self._size = 0

    def _count(self, size: int) -> None:
        self._size += size + _ITEM_BYTES
        self._call.will_reply(self._size)
        self._values.parts.work(size // BYTES_PER_STEP)

    def string(self, value: Any) -> bytes:
        self._count(length_of(value))
        return self._values.whole_string(value).encode()

    def names(self, value: Any) -> Reply:
        return [self.string(name) for name, _ in self._values.children(value)]

    def resp(self, value: Any) -> Reply:
        kind = type_of(value)
        if kind == STRING:
            return self.string(value)
        self._count(0)
        if kind == BOOLEAN:
            return Simple(encode(value))
        if kind not in _BRACKETS:
            return float(value) if type(value) is int and value >= 1 << 63 else value
        items: list[Reply] = [Simple(_BRACKETS[kind][0])]
        for key, child in self._values.children(value):
            if kind == OBJECT:
                items.append(self.string(key))
            items.append(self.resp(child))
        return items


@manual("""
    JSON.RESP key [path]
    Returns the values at a path as nested arrays of the Redis protocol.
    since: 8.0.0, complexity: O(N) for a reply of N bytes, and for a path that visits N values
    example: JSON.RESP json $.number
    large: JSON.RESP json
""")
@read_command("json.resp", arity=-2)
def json_resp(call: Call) -> Reply:
    path = optional_path(call, 2, 3)
    document = read(call, call.argv[1])
    if document is None:
        return None
    items = _Items(call, document)
    if path.legacy:
        return items.resp(_first(document, path))
    return [items.resp(value) for _, value in select(document, path.query)]


@manual("""
    JSON.TYPE key [path]
    Returns the types of the values at a path.
    since: 8.0.0, complexity: O(N) for a path that visits N values
    example: JSON.TYPE json $.array
    large: JSON.TYPE json $..*
""")
@read_command("json.type", arity=-2)
def json_type(call: Call) -> Reply:
    path = optional_path(call, 2, 3)
    document = read(call, call.argv[1])
    reply: Reply = None
    if document is not None:
        if not path.legacy:
            reply = [type_of(value).encode() for _, value in select(document, path.query)]
        elif (value := first_value(document, path.query)) is not MISSING:
            reply = type_of(value).encode()
    return [reply] if call.protocol == 3 else reply


@manual("""
    JSON.OBJKEYS key [path]
    Returns the names of the members of the objects at a path.
    since: 8.0.0, complexity: O(N) for N members
    example: JSON.OBJKEYS json
    large: JSON.OBJKEYS json $.object
""")
@read_command("json.objkeys", arity=-2)
def json_objkeys(call: Call) -> Reply:
    path = optional_path(call, 2, 3)
    document = read_or_refuse(call, path)
    return None if document is None else answer_each(document, path, OBJECT, _Items(call, document).names, True)


@manual("""
    JSON.OBJLEN key [path]
    Returns the number of members of the objects at a path.
    since: 8.0.0, complexity: O(N) for a path that visits N values
    example: JSON.OBJLEN json $.object
    large: JSON.OBJLEN json $..*
""")
@read_command("json.objlen", arity=-2)
def json_objlen(call: Call) -> Reply:
    return length(call, OBJECT)


def length(call: Call, wanted: str) -> Reply:
    """Execute JSON.OBJLEN, JSON.ARRLEN or JSON.STRLEN, depending on the `wanted` type."""
    path = optional_path(call, 2, 3)
    document = read_or_refuse(call, path)
    return None if document is None else answer_each(document, path, wanted, length_of, wanted == OBJECT)


def read_or_refuse(call: Call, path: Path) -> Document | None:
    """Read the command's document. A missing key is an error with JSONPath, and gives None with a legacy path."""
    document = read(call, call.argv[1])
    if document is None and not path.legacy:
        raise NO_KEY
    return document


manual("""
    JSON.DEBUG
    A container for commands that inspect documents.
    since: 8.0.0, complexity: depends on the subcommand

    JSON.DEBUG HELP
    Lists the subcommands.
    since: 8.0.0, complexity: O(1)
    help:
    MEMORY <key> [path] - reports the bytes of the JSON text at a path
    HELP                - this message
""")
container("json.debug", group="json", module=KIND.module)


@manual("""
    JSON.DEBUG MEMORY key [path]
    Returns the size in bytes of the JSON text of the values at a path.
    since: 8.0.0, complexity: O(N) for values of N bytes
    example: JSON.DEBUG MEMORY json $.number
    large: JSON.DEBUG MEMORY json
""")
@read_command("json.debug|memory", arity=-3, keys=KeySpan(2, 2))
def json_debug_memory(call: Call) -> Reply:
    path = optional_path(call, 3, 4)
    document = read(call, call.argv[2])
    if document is None:
        return 0 if path.legacy else []
    if path.legacy:
        return _size_of(document, _first(document, path))
    return [_size_of(document, value) for _, value in select(document, path.query)]


def _size_of(document: Document, value: Any) -> int:
    sizes: list[int] = []
    document.write(value, lambda text: sizes.append(len(text)))
    document.values.parts.work(sum(sizes) // THRESHOLDS.bytes_per_unit)
    return sum(sizes)
