"""Chooses some Redis keys of each type while all records of a state pass by."""

from __future__ import annotations

from typing import Final

from elastickv.kv.views.view import View
from elastickv.redis_api.values.rdb_saving import databases_with_keys
from elastickv.redis_api.values.records import EXTENDED, PREFIX_LENGTH, RecordType, has_expired, key_of, parse

_KEYS_OF_EACH_TYPE: Final = 100
"""More than are needed, because some may expire before they are read."""


class KeySample:
    def __init__(self, view: View, now_ms: int) -> None:
        self.keys: dict[RecordType, list[tuple[int, bytes]]] = {}
        """The number of the database and the name of each key."""
        self._databases = {db.prefix: db.number for db in databases_with_keys(view)}
        self._now_ms = now_ms
        self._complete: set[int] = set()

    def offer(self, physical: bytes, raw: bytes) -> None:
        database = self._databases.get(physical[:PREFIX_LENGTH])
        if database is None or raw[0] & EXTENDED in self._complete or has_expired(raw, self._now_ms):
            return
        type = parse(physical, raw).type
        keys = self.keys.setdefault(type, [])
        if len(keys) < _KEYS_OF_EACH_TYPE:
            keys.append((database, key_of(physical, raw)))
        else:
            self._complete.add(type)
