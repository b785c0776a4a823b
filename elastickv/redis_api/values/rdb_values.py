"""Converts values of every type from the plain form of `values.kinds` to the RDB format, and back.

    list  18 (quicklist of listpacks)      read: 1, 10, 14      set   2 (strings), 11 (intset)        read: 20
    hash  4 (strings), 16 (listpack)       read: 9, 13          zset  5 (binary scores), 17 (listpack)  read: 3, 12
    hash whose fields expire  22 of Valkey, read: 22 to 25 of Redis (`rdb_hashes`)
    stream  19, read: 15, 21 (`rdb_streams`)

The type that is written depends on the encoding in OBJECT ENCODING, as in Redis 7.0. All types that earlier versions of
Redis have written can be read.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from struct import Struct
from typing import Any, Final

from elastickv.redis_api.codecs import listpack, rdb, rdb_foreign, ziplist
from elastickv.redis_api.codecs.arguments import string_to_float
from elastickv.redis_api.codecs.rdb import BadFormat, Reader
from elastickv.redis_api.codecs.replies import format_double
from elastickv.redis_api.values.hash import rdb_hashes
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.stream import rdb_streams
from elastickv.redis_api.values.stream.rdb_streams import StreamReader

Parts = list[bytes | memoryview]
Pause = Callable[[], None]

_DOUBLE: Final = Struct("<d")
_PACKED_NODE: Final = 2
_PLAIN_NODE: Final = 1
_WORDS_BETWEEN_PAUSES: Final = 256
_NODE_BYTES: Final = 8192
"""The default size of a list node in Redis."""
FIRST_OF_DIALECTS: Final = 22
_LEAST_MEMBER_BYTES: Final = 16
"""Each member of a large set, hash or sorted set is a record, which takes more than this."""
_NAN, _INFINITE, _MINUS_INFINITE = 253, 254, 255


def dump(type: RecordType, encoding: bytes, value: Any, pause: Callable[[], None] = lambda: None) -> bytes:
    """Build the DUMP payload of a value from `Kind.load`. `pause` is called regularly, so that it can yield."""
    kind, parts = _WRITERS[type](encoding, value, pause)
    return rdb.framed(kind, parts, rdb.VALKEY_VERSION if kind == rdb_hashes.VALKEY_TYPE else rdb.WRITTEN_VERSION)


def restore(
    payload: bytes, pause: Callable[[], None] = lambda: None, most_bytes: int = rdb.MAX_STRING, *, by_rank: bool = True
) -> tuple[RecordType, Any]:
    """Parse a DUMP payload. Returns the type and the value, which is never empty and has no duplicates.

    `by_rank` sorts the members of a sorted set, without pauses.

    Raises WrongFooter or BadFormat. The latter is TooLarge for a value far above `most_bytes`, and may be Unsupported.
    """
    rdb.check_footer(payload)
    reader = Reader(payload, 0, pause, room=2 * most_bytes)
    kind = reader.take(1)[0]
    if kind == rdb_foreign.METADATA and not reader.valkey:
        if what := rdb_foreign.skip_metadata(reader):
            raise rdb_foreign.Unsupported(what)
        kind = reader.take(1)[0]
    if rdb_foreign.is_foreign(kind, reader):
        raise rdb_foreign.Unsupported(rdb_foreign.skip_value(kind, reader))
    type = type_of(kind, reader.valkey)
    if type is RecordType.STRING:
        return type, reader.string()
    if type is RecordType.STREAM:
        return type, _whole_stream(kind, reader, most_bytes)
    value = _whole(type, elements(kind, reader), most_bytes)
    if type is RecordType.ZSET and by_rank:
        value.sort(key=lambda pair: (pair[1], pair[0]))
    return type, value


def type_of(kind: int, valkey: bool) -> RecordType:
    """Raises BadFormat if this RDB type cannot be read."""
    if kind == rdb.TYPE_STRING:
        return RecordType.STRING
    if kind in _ELEMENTS:
        return _ELEMENTS[kind][0]
    if kind == rdb_hashes.VALKEY_TYPE if valkey else kind in rdb_hashes.REDIS_TYPES:
        return RecordType.HASH
    if kind in rdb_streams.READ and not (valkey and kind >= FIRST_OF_DIALECTS):
        return RecordType.STREAM
    raise BadFormat(f"the type {kind} is unknown")


def elements(kind: int, reader: Reader) -> Iterator[Any]:
    """Yield the elements of a list, set, hash or sorted set in their plain form, as they are stored."""
    return rdb_hashes.read_fields(reader, kind) if has_field_deadlines(kind) else _ELEMENTS[kind][1](reader)


def has_field_deadlines(kind: int) -> bool:
    """Whether the elements of this RDB type are (field, value, deadline or 0)."""
    return kind in rdb_hashes.REDIS_TYPES


# writing


def _write_list(_: bytes, elements: Sequence[bytes], pause: Pause) -> tuple[int, Parts]:
    nodes: list[list[bytes]] = [[]]
    room = _NODE_BYTES
    for element in elements:
        room -= len(element) + 11
        if room < 0 and nodes[-1]:
            nodes.append([])
            room = _NODE_BYTES - len(element) - 11
        nodes[-1].append(element)
    parts: Parts = [rdb.length(len(nodes))]
    for node in nodes:
        parts += [rdb.length(_PACKED_NODE), *rdb.string(listpack.encode(node))]
        pause()
    return 18, parts


def _write_set(encoding: bytes, members: Sequence[bytes], pause: Pause) -> tuple[int, Parts]:
    if encoding == b"intset":
        return 11, rdb.string(ziplist.encode_intset(sorted(map(int, members))))
    return 2, _strings(len(members), members, pause)


def _write_hash(encoding: bytes, pairs: Sequence[Any], pause: Pause) -> tuple[int, Parts]:
    if pairs and len(pairs[0]) > 2:
        return rdb_hashes.VALKEY_TYPE, rdb_hashes.write(pairs, pause)
    words = [word for pair in pairs for word in pair]
    if encoding == b"listpack":
        return 16, rdb.string(listpack.encode(words))
    return 4, _strings(len(pairs), words, pause)


def _write_zset(encoding: bytes, ranked: Sequence[tuple[bytes, float]], pause: Pause) -> tuple[int, Parts]:
    if encoding == b"listpack":
        return 17, rdb.string(
            listpack.encode([word for member, score in ranked for word in (member, format_double(score))])
        )
    parts: Parts = [rdb.length(len(ranked))]
    for number, (member, score) in enumerate(reversed(ranked)):
        parts += [*rdb.string(member), _DOUBLE.pack(score)]
        if not number % _WORDS_BETWEEN_PAUSES:
            pause()
    return 5, parts


def _strings(count: int, words: Iterable[bytes], pause: Pause) -> Parts:
    parts: Parts = [rdb.length(count)]
    for number, one in enumerate(words):
        parts += rdb.string(one)
        if not number % _WORDS_BETWEEN_PAUSES:
            pause()
    return parts


_WRITERS: Final[dict[RecordType, Callable[[bytes, Any, Pause], tuple[int, Parts]]]] = {
    RecordType.LIST: _write_list,
    RecordType.SET: _write_set,
    RecordType.ZSET: _write_zset,
    RecordType.HASH: _write_hash,
    RecordType.STREAM: lambda _, stream, pause: (rdb_streams.WRITTEN, rdb_streams.write(stream, pause)),
}


# reading


def _whole(type: RecordType, found: Iterator[Any], most_bytes: int) -> list[Any]:
    value: list[Any] = []
    names: set[bytes] = set()
    for element in found:
        value.append(element)
        if type is not RecordType.LIST:
            names.add(element if type is RecordType.SET else element[0])
            if len(names) != len(value):
                raise BadFormat("an element is there twice")
            if len(names) * _LEAST_MEMBER_BYTES > most_bytes:
                raise rdb.TooLarge
    if not value:
        raise BadFormat("a collection is empty")
    if type is RecordType.HASH and len(value[0]) > 2 and not any(each[2] for each in value):
        return [each[:2] for each in value]
    return value


def _whole_stream(kind: int, reader: Reader, most_bytes: int) -> Any:
    stream = StreamReader(kind)(reader)
    # The entries of a node share the names of their fields, so they can be much larger than the node.
    for number, (_, words) in enumerate(stream.entries):
        most_bytes -= sum(map(len, words))
        if most_bytes < 0:
            raise rdb.TooLarge
        if not number % _WORDS_BETWEEN_PAUSES:
            reader.pause()
    return stream


def _read_strings(reader: Reader, each: int = 1) -> Iterator[bytes]:
    for _ in range(each * reader.length()):
        yield reader.string()


def _read_intset(reader: Reader) -> Iterator[bytes]:
    return reader.packed(lambda data: map(b"%d".__mod__, ziplist.intset_items(data)))


def _read_ziplist(reader: Reader) -> Iterator[bytes]:
    return reader.packed(ziplist.ziplist_items)


def _read_quicklist(reader: Reader) -> Iterator[bytes]:
    for _ in range(reader.length()):
        yield from _read_ziplist(reader)


def _read_quicklist_2(reader: Reader) -> Iterator[bytes]:
    for _ in range(reader.length()):
        container = reader.length()
        if container == _PLAIN_NODE:
            yield reader.string()
        elif container == _PACKED_NODE:
            yield from reader.listpack()
        else:
            raise BadFormat("a node of a list has an unknown form")


def _read_zset(score: Callable[[Reader], float], reader: Reader) -> Iterator[tuple[bytes, float]]:
    for _ in range(reader.length()):
        yield reader.string(), _number(score(reader))


def _binary_score(reader: Reader) -> float:
    return float(_DOUBLE.unpack(reader.take(8))[0])


def _text_score(reader: Reader) -> float:
    size = reader.take(1)[0]
    if size >= _NAN:
        return {_NAN: float("nan"), _INFINITE: float("inf"), _MINUS_INFINITE: -float("inf")}[size]
    return _number(string_to_float(reader.take(size)))


def _number(score: float | None) -> float:
    if score is None or score != score:
        raise BadFormat("a score is not a number")
    return score


def _pairs(words: Iterator[bytes]) -> Iterator[tuple[bytes, bytes]]:
    for first in words:
        second = next(words, None)
        if second is None:
            raise BadFormat("a value is missing")
        yield first, second


def _scored(words: Iterator[bytes]) -> Iterator[tuple[bytes, float]]:
    for member, score in _pairs(words):
        yield member, _number(string_to_float(score))


_ELEMENTS: Final[dict[int, tuple[RecordType, Callable[[Reader], Iterator[Any]]]]] = {
    1: (RecordType.LIST, _read_strings),
    10: (RecordType.LIST, _read_ziplist),
    14: (RecordType.LIST, _read_quicklist),
    18: (RecordType.LIST, _read_quicklist_2),
    2: (RecordType.SET, _read_strings),
    11: (RecordType.SET, _read_intset),
    20: (RecordType.SET, Reader.listpack),
    3: (RecordType.ZSET, partial(_read_zset, _text_score)),
    5: (RecordType.ZSET, partial(_read_zset, _binary_score)),
    12: (RecordType.ZSET, lambda reader: _scored(_read_ziplist(reader))),
    17: (RecordType.ZSET, lambda reader: _scored(reader.listpack())),
    4: (RecordType.HASH, lambda reader: _pairs(_read_strings(reader, 2))),
    9: (RecordType.HASH, lambda reader: _pairs(reader.packed(ziplist.zipmap_items))),
    13: (RecordType.HASH, lambda reader: _pairs(_read_ziplist(reader))),
    16: (RecordType.HASH, lambda reader: _pairs(reader.listpack())),
}
"""RDB type -> (type of the key, function that reads the elements). Redis and Valkey agree on these."""
