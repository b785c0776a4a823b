"""The common interface of all collection types, for OBJECT, DUMP, RESTORE, SORT and MEMORY.

The module of each type adds its `Kind` to `KINDS` when it is imported. `load` and `save` use a plain form of the
complete value:

    list    [element, ...]                     set     [member, ...]
    zset    [(member, score), ...], by rank    hash    [(field, value), ...]

A hash in which any field has a deadline is [(field, value, deadline or 0), ...].
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import Record, RecordType


@dataclass(frozen=True, slots=True)
class Kind:
    encoding: Callable[[Database, Record], bytes]
    """The reply to OBJECT ENCODING, as in Redis 7.2."""
    count: Callable[[Database, Record], int]
    """The number of elements."""
    load: Callable[[Database, Record], Any]
    """The complete value."""
    save: Callable[[Database, bytes, Any, int], None]
    """Store (database, key, complete value, deadline or 0). An empty value deletes the key. The members of a sorted set
    may have any order."""


KINDS: Final[dict[RecordType, Kind]] = {}
