"""The keys that one client watches (WATCH)."""

from __future__ import annotations

from typing import Final

from elastickv.marks import reached
from elastickv.redis_api.execution.footprint import WATCH_BYTES
from elastickv.redis_api.values.database import Database, Databases, KeySet
from elastickv.redis_api.values.field_expiry import expired_since
from elastickv.redis_api.values.records import FIELD_DEADLINES, has_expired, key_of
from elastickv.thresholds import THRESHOLDS

_EXPIRED: Final = -1
"""The key had already expired when it was watched, so its deletion does not count as a change."""


class Watches:
    """Registers a few watched keys one by one, and many as one `KeySet`, so that `end` never takes long."""

    __slots__ = ("_databases", "_key_set", "_single", "changed", "ended", "held_bytes", "since_ms")

    def __init__(self, databases: Databases) -> None:
        self._databases = databases
        self.since_ms: dict[bytes, int] = {}
        """When each key was watched, by `Database.watch_name`."""
        self._single: list[bytes] = []
        self._key_set: KeySet | None = None
        self.held_bytes = 0
        self.changed = False
        self.ended = False

    def add(self, database: Database, key: bytes) -> None:
        physical = database.physical(key)
        name = database.watch_name(physical)
        raw = database.view.get(physical)
        if name in self.since_ms or self.ended:  # the client may have gone while its job was suspended
            return
        due_ms = database.view.due_ms
        self.since_ms[name] = _EXPIRED if raw is not None and has_expired(raw, due_ms) else due_ms
        self.held_bytes += WATCH_BYTES + 2 * len(key)
        if self._key_set is not None:
            return
        if len(self._single) < THRESHOLDS.watched_singly:
            self._single.append(name)
            self._databases.watch_by_name(name, self)
        else:
            reached("a client watches so many keys that they are one set")
            for single in self._single:
                self._databases.unwatch(single, self)
            self._single.clear()
            self._key_set = KeySet(self.since_ms, self)
            self._databases.key_sets[self._key_set] = None

    def __call__(self, name: bytes) -> None:
        """A key has changed."""
        if self.since_ms.get(name) != _EXPIRED or self._record(name) is not None:
            self.changed = True
            return
        self.since_ms[name] = self._databases.view.due_ms
        if self._key_set is None:
            self._databases.watch_by_name(name, self)
        else:
            self._databases.key_sets[self._key_set] = None

    def _record(self, name: bytes) -> bytes | None:
        return self._databases.view.get(self._databases.named(name)[1])

    def have_expired(self) -> bool:
        """Return whether a key, or a field of it, has expired since it was watched. This also works after `end`."""
        view = self._databases.view
        for name, since_ms in view.counted(self.since_ms.items()):
            database, physical = self._databases.named(name)
            raw = None if since_ms == _EXPIRED else view.get(physical)
            if raw is not None and (
                has_expired(raw, view.due_ms)
                or (raw[0] & FIELD_DEADLINES and expired_since(database, key_of(physical, raw), since_ms))
            ):
                return True
        return False

    def end(self) -> None:
        self.ended = True
        for name in self._single:
            self._databases.unwatch(name, self)
        if self._key_set is not None:
            self._databases.key_sets.pop(self._key_set, None)
            self._key_set = None  # it refers to this object, which would then wait for the garbage collector
