"""Replicated records of which every node keeps a decoded copy: shared settings and users (`acl`).

The leader changes such a record in the view, as a command changes a key, and updates its own copy at once, because the
following commands are executed on the view, too. All other nodes update their copy when the change is committed. The
copy is read again when proposals are dropped and when this node gains or loses leadership.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from elastickv.kv.keyspace import META
from elastickv.kv.ports import Store
from elastickv.kv.views.view import View
from elastickv.redis_api.table import modules

SETTINGS_KEY: Final = META + b"redis-settings"
SETTINGS_OF_NEW_CLUSTERS: Final = (SETTINGS_KEY, modules.SETTING.encode() + b" yes")
"""The record with which a cluster begins. A default would also change the clusters that are upgraded."""


class SharedRecord:
    """One replicated record. `changed` is called with its content after each change."""

    def __init__(self, store: Store, key: bytes, changed: Callable[[bytes], None]) -> None:
        self.raw = b""
        self._store = store
        self._key = key
        self._changed = changed
        self.last_committed = b""
        store.observe(key, self._committed, early=True)

    def _committed(self, raw: bytes | None) -> None:
        self.last_committed = raw or b""
        if not self._store.serving:
            self._take(self.last_committed)

    def write(self, raw: bytes) -> None:
        """Change the record. Only the serving leader may call this, within a command."""
        self._store.view.put(self._key, raw)
        self._store.view.pin()  # later commands use the copy, so the view cannot know that they depend on it
        self._take(raw)

    def reload(self) -> None:
        """This node gained or lost leadership, or proposals were dropped: read the record again."""
        self._take((self._store.view.get(self._key) or b"") if self._store.serving else self.last_committed)

    def _take(self, raw: bytes) -> None:
        if raw != self.raw:
            self.raw = raw
            self._changed(raw)


Apply = Callable[[Mapping[str, bytes], Mapping[str, bytes]], None]
"""Called with the values that were set, and with the defaults."""


def read_settings(view: View) -> dict[str, bytes]:
    """Return the parameters that are set in this view. The fixed view of a job may be older than `SharedSettings`."""
    return _decode_settings(view.get_often(SETTINGS_KEY) or b"")


def _decode_settings(raw: bytes) -> dict[str, bytes]:
    pairs = (line.partition(b" ") for line in raw.split(b"\n") if line)
    return {name.decode("latin-1"): text for name, _, text in pairs}


class SharedSettings:
    """The CONFIG parameters of the whole cluster, stored as "name value" lines in one record."""

    def __init__(self, store: Store) -> None:
        self.values: dict[str, bytes] = {}
        self._store = store
        self._record: SharedRecord | None = None

    def start(self, apply: Apply, defaults: Mapping[str, bytes]) -> None:
        def changed(raw: bytes) -> None:
            self.values = _decode_settings(raw)
            apply(self.values, defaults)

        self._record = SharedRecord(self._store, SETTINGS_KEY, changed)

    def write(self, changes: Mapping[str, bytes]) -> None:
        """Change parameters. Only the leader may call this, within a command. Values must not contain newlines."""
        assert self._record is not None
        values = {name: text for name, text in self.values.items() if name not in changes} | dict(changes)
        self._record.write(b"\n".join([b"%b %b" % (name.encode("latin-1"), text) for name, text in values.items()]))

    def reload(self) -> None:
        assert self._record is not None
        self._record.reload()
