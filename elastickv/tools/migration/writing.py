"""Writes the keys and functions of RDB files to the cluster, with commands that every client can use."""

from __future__ import annotations

import threading
from collections.abc import Iterable, Iterator
from typing import Any, Final

import redis

from elastickv.tools.migration.databases import ask
from elastickv.tools.migration.errors import TransferError, key_text
from elastickv.tools.migration.expiry import postponed
from elastickv.tools.migration.rdb_file import Function, Key

_KEYS_PER_BATCH: Final = 500
_BYTES_PER_BATCH: Final = 4 << 20


class KeyWriter:
    """Existing keys are only replaced if `replace` is set. Several threads may use it."""

    def __init__(self, cluster: redis.Redis, *, replace: bool, postpone_expiry: bool = False) -> None:
        self._cluster = cluster
        self._options = ["REPLACE"] if replace else []
        self._postpone_expiry = postpone_expiry
        self._lock = threading.Lock()
        self.libraries: set[bytes] = set()
        """The code that was loaded. Each shard of a Redis Cluster has the same."""

    def write(self, found: Iterable[Key | Function]) -> Iterator[int]:
        """Yield how many keys were written, after each batch. Raises TransferError and redis.RedisError."""
        batch: list[Key] = []
        size = done = database = 0
        for each in found:
            if isinstance(each, Function):
                self._load(each.code)
                continue
            if each.database != database or len(batch) >= _KEYS_PER_BATCH or size >= _BYTES_PER_BATCH:
                self._restore(database, batch)
                done += len(batch)
                batch, size = [], 0
                yield done
            if each.database != database:
                database = each.database
                ask(self._cluster, database, [])  # if it does not exist, a pipeline would change another one
            batch.append(each)
            size += len(each.payload)
        self._restore(database, batch)
        yield done + len(batch)

    def _load(self, code: bytes) -> None:
        with self._lock:
            if code not in self.libraries:
                (answer,) = ask(self._cluster, 0, [("FUNCTION", "LOAD", *self._options, code)], strict=False)
                if isinstance(answer, Exception):
                    raise TransferError(f"a library of functions cannot be written: {answer}")
                self.libraries.add(code)

    def _restore(self, database: int, keys: list[Key]) -> None:
        commands: list[tuple[Any, ...]] = []
        for key in keys:
            time = postponed(key.expires_ms) if self._postpone_expiry else key.expires_ms
            commands.append(("RESTORE", key.name, time, key.payload, *(["ABSTTL"] if time else []), *self._options))
        for key, answer in zip(keys, ask(self._cluster, database, commands, strict=False), strict=True):
            if isinstance(answer, Exception):
                raise TransferError(f"the key {key_text(key.name)} of database {database} cannot be written: {answer}")
