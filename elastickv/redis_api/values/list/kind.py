"""What commands for all types do with a list."""

from __future__ import annotations

from typing import Final

from elastickv.redis_api.codecs import listpack
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kinds import KINDS, Kind
from elastickv.redis_api.values.list.lists import List, store_list
from elastickv.redis_api.values.records import Record, RecordType

_NODE_BYTES: Final = (4096, 8192, 16384, 32768, 65536)
_SAFE_NODE_BYTES: Final = 8192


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
