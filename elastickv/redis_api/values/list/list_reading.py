"""Reads ranges of a list and searches in it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from elastickv.redis_api.codecs import listpack
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kinds import KINDS, Kind
from elastickv.redis_api.values.list import chunks
from elastickv.redis_api.values.list.lists import ChunkPosition, List, store_list
from elastickv.redis_api.values.records import Record, RecordType

_NODE_BYTES: Final = (4096, 8192, 16384, 32768, 65536)
_SAFE_NODE_BYTES: Final = 8192


def between(opened: List, start: int, end: int) -> list[bytes]:
    """The elements from `start` to `end`, which is excluded; 0 <= start < end <= count."""
    opened.db.view.will_read(end - start)
    found: list[bytes] = []
    for position, low, high in _parts(opened, start, end):
        chunk = opened.chunk(position)
        found += chunks.part(chunk, low, high)
    return found


def _parts(opened: List, start: int, end: int) -> Iterator[tuple[ChunkPosition, int, int]]:
    """The chunks that have the elements from `start` to `end`, and the range in each."""
    left = end - start
    first, low = opened.locate(start)
    for position, count in opened.positions_from(first):
        high = min(count, low + left)
        yield position, low, high
        left -= high - low
        if not left:
            return
        low = 0


def find(opened: List, value: bytes, *, reverse: bool = False, most: int = 0) -> Iterator[int]:
    """The indexes of equal elements, beginning at one end. At most `most` elements are compared; 0: all."""
    left = most or opened.count
    opened.db.view.will_read(min(left, opened.count))
    passed = 0
    for position, count in opened.positions(reverse):
        if not count:
            continue
        chunk = opened.chunk(position)
        if value in chunk:
            values = chunks.split(chunk)
            if reverse:
                values.reverse()
            for at, one in enumerate(values[:left]):
                if one == value:
                    yield opened.count - 1 - passed - at if reverse else passed + at
        passed += count
        left -= count
        if left <= 0:
            return


# for commands that work on every type (`kinds`)


def _encoding(db: Database, record: Record) -> bytes:
    """Redis 7.2 uses a listpack as long as it fits into one node of a quicklist (list-max-listpack-size).

    Redis converts a quicklist back only when it has shrunk to half of that; we return "listpack" at once.
    """
    opened = List(db, b"", record)
    most = db.databases.limits.list_size
    if most > 0 and opened.count > most:
        return b"quicklist"
    room = _NODE_BYTES[min(max(-most, 1), 5) - 1] if most < 0 else _SAFE_NODE_BYTES
    if 2 * opened.count > room:
        return b"quicklist"
    room -= len(listpack.encode(()))
    for element in opened:
        room -= listpack.entry_size(element)
        if room < 0:
            return b"quicklist"
    return b"listpack"


KINDS[RecordType.LIST] = Kind(
    encoding=_encoding,
    count=lambda db, record: List(db, b"", record).count,
    load=lambda db, record: list(List(db, b"", record)),
    save=store_list,
)
