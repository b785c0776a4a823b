"""The `Kind` of lists. The plain form is [element, …]."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any, Final

from elastickv.redis_api.codecs import listpack, rdb
from elastickv.redis_api.codecs.rdb import BadFormat, Reader
from elastickv.redis_api.values import rdb_forms as forms
from elastickv.redis_api.values.collections import incarnation_of
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kind import RECORD_OVERHEAD, ElementCost, Kind, Sortable, measure_memory
from elastickv.redis_api.values.list import chunks
from elastickv.redis_api.values.list.lists import List, store_list
from elastickv.redis_api.values.list.removed_pages import first_free_page
from elastickv.redis_api.values.rdb_forms import Part, Pause
from elastickv.redis_api.values.records import Record

_NODE_BYTES: Final = (4096, 8192, 16384, 32768, 65536)
_SAFE_NODE_BYTES: Final = 8192
"""The default size of a list node in Redis."""
_CHUNK_KEY_BYTES: Final = 18
_PACKED_NODE: Final = 2
_PLAIN_NODE: Final = 1


class ListKind(Kind):
    element_cost = ElementCost(inline=2, split=2, copies=1)

    def encoding(self, db: Database, record: Record) -> bytes:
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

    def load(self, db: Database, record: Record) -> Any:
        return list(List(db, b"", record))

    def save(self, db: Database, key: bytes, value: Any, deadline: int) -> None:
        store_list(db, key, value, deadline)

    def copy(self, target: Database, key: bytes, record: Record) -> None:
        incarnation = incarnation_of(record.raw)
        if incarnation is not None and first_free_page(target.view, incarnation):
            store_list(target, key, iter(List(target, b"", record)), record.deadline)
        else:
            super().copy(target, key, record)

    def memory(self, db: Database, record: Record, samples: int) -> int:
        """As in Redis, a sample is a chunk, and not an element."""
        opened = List(db, b"", record)
        if not samples or samples >= opened.count:
            return measure_memory(db, record)
        sampled = size = 0
        for chunk in opened.sample(samples):
            sampled += len(chunks.lengths(chunk))
            size += len(chunk) + _CHUNK_KEY_BYTES + RECORD_OVERHEAD
        return size * opened.count // sampled

    def sortable(self, db: Database, record: Record) -> Sortable:
        opened = List(db, b"", record)
        return Sortable(opened.count, True, opened.each_between)

    def rdb_parts(self, db: Database, record: Record, dialect: str) -> tuple[int, Iterable[Part]]:
        opened = List(db, b"", record)
        return 1, forms.plain_strings(opened.count, opened)

    def compact(self, encoding: bytes, value: Any, pause: Pause) -> bytes:
        nodes: list[list[bytes]] = [[]]
        room = _SAFE_NODE_BYTES
        for element in value:
            room -= len(element) + 11
            if room < 0 and nodes[-1]:
                nodes.append([])
                room = _SAFE_NODE_BYTES - len(element) - 11
            nodes[-1].append(element)
        parts: list[Part] = [rdb.length(len(nodes))]
        for node in nodes:
            parts += [rdb.length(_PACKED_NODE), *rdb.string(listpack.encode(node))]
            pause()
        return rdb.dump_payload(18, parts)

    def dump_if_small(self, db: Database, record: Record, most_bytes: int) -> bytes | None:
        opened = List(db, b"", record)
        is_inline = incarnation_of(record.raw) is None
        few = list(opened) if is_inline else self._few_elements(db, opened.count, opened, most_bytes)
        return self.compact(b"quicklist", few, db.view.pause) if few else None


def _read_quicklist(reader: Reader) -> Iterator[bytes]:
    for _ in range(reader.length()):
        yield from forms.read_ziplist(reader)


def _read_quicklist_2(reader: Reader) -> Iterator[bytes]:
    for _ in range(reader.length()):
        container = reader.length()
        if container == _PLAIN_NODE:
            yield reader.string()
        elif container == _PACKED_NODE:
            yield from reader.listpack()
        else:
            raise BadFormat("a node of a list has an unknown form")


_FORMS: Final[forms.Forms] = {
    1: ("*s", forms.read_strings),
    10: ("s", forms.read_ziplist),
    14: ("*s", _read_quicklist),
    18: ("*ls", _read_quicklist_2),
}
KIND: Final = ListKind((b"RPUSH", b"LLEN", b"LRANGE 0 100"), _FORMS)
