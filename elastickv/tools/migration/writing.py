"""Writes the keys and functions of RDB files to the cluster, with commands that every client can use."""

from __future__ import annotations

import threading
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from typing import Any, Final

import redis

from elastickv.redis_api.codecs import rdb, rdb_foreign
from elastickv.redis_api.values import rdb_values
from elastickv.redis_api.values.pieces import PIECE_BYTES
from elastickv.redis_api.values.records import RecordType
from elastickv.tools.migration.databases import ask, most_bytes
from elastickv.tools.migration.errors import TransferError, key_text
from elastickv.tools.migration.expiry import postponed, with_postponed_fields
from elastickv.tools.migration.pieces import Command, Pieces
from elastickv.tools.migration.rdb_file import Function, Item, Key, LargeKey, Refused
from elastickv.tools.migration.rounding import Rounding

_COMMANDS_PER_BATCH: Final = 500
_BYTES_PER_BATCH: Final = 4 << 20
_LIMIT: Final = "--raftMaxEntryBytes"


class KeyWriter:
    """Writes keys and functions to the cluster.

    Existing keys are only replaced if `replace` is set. Several threads may use it.

    With `lifetime_ms`, a key without an expiry time expires so long after the last batch of its pieces began.
    """

    def __init__(
        self, cluster: redis.Redis, *, replace: bool, postpone_expiry: bool = False, lifetime_ms: int = 0
    ) -> None:
        self._cluster = cluster
        self._options = ["REPLACE"] if replace else []
        self.postpones_expiry = postpone_expiry
        self._lifetime_ms = lifetime_ms
        self._lock = threading.Lock()
        self.rounding = Rounding()
        self.libraries: set[bytes] = set()
        """The code that was loaded. Each shard of a Redis Cluster has the same."""

    @cached_property
    def _most_bytes(self) -> int:
        return most_bytes(self._cluster) or rdb.MAX_STRING

    def write(self, found: Iterable[Item]) -> Iterator[int]:
        """Write the keys and functions in batches.

        Yield how many keys were written, after each batch. Raises TransferError and redis.RedisError.
        """
        batch: list[Key] = []
        size = done = database = 0
        for item in found:
            if isinstance(item, Function):
                self._load(item.code)
                continue
            if isinstance(item, Refused):
                raise TransferError(str(item))
            self.rounding.note(item)
            if item.database != database or len(batch) >= _COMMANDS_PER_BATCH or size >= _BYTES_PER_BATCH:
                self._restore(database, batch)
                done += len(batch)
                batch, size = [], 0
                yield done
            if item.database != database:
                database = item.database
                ask(self._cluster, database, [])  # if it does not exist, a pipeline would change another one
            if isinstance(item, LargeKey) and (item.type is not RecordType.STRING or item.size > self._most_bytes):
                yield from (done for _ in self._write_pieces(item))
                done += 1
                continue
            batch.append(item.whole() if isinstance(item, LargeKey) else item)
            size += len(batch[-1].payload)
        self._restore(database, batch)
        yield done + len(batch)

    def _load(self, code: bytes) -> None:
        with self._lock:
            if code not in self.libraries:
                (answer,) = ask(self._cluster, 0, [("FUNCTION", "LOAD", *self._options, code)], strict=False)
                if isinstance(answer, Exception):
                    raise TransferError(f"a library of functions cannot be written: {_advised(answer)}")
                self.libraries.add(code)

    def _time(self, key: Key | LargeKey) -> int:
        return postponed(key.expires_ms) if self.postpones_expiry else key.expires_ms

    def _restore(self, database: int, keys: list[Key]) -> None:
        commands: list[tuple[Any, ...]] = []
        for key in keys:
            time = self._time(key)
            payload = with_postponed_fields(key.payload) if self.postpones_expiry else key.payload
            options = [*(["ABSTTL"] if time else []), *self._options]
            commands.append(("RESTORE", key.name, time or self._lifetime_ms, payload, *options))
        for key, answer in zip(keys, ask(self._cluster, database, commands, strict=False), strict=True):
            if not isinstance(answer, Exception):
                continue
            if _LIMIT not in str(answer):
                raise not_written(key, self._damage_of(key) or answer) from answer
            for _ in self._write_pieces(LargeKey.of(key)):  # it is much larger in the cluster than in the file
                pass

    def _damage_of(self, key: Key) -> str:
        """Return what is wrong with a value, of which RESTORE says only "Bad data format"; or ""."""
        try:
            rdb_values.restore(key.payload)
        except rdb.BadFormat as error:
            return cause_of(error, self._most_bytes) if str(error) else ""
        except rdb.WrongFooter:  # a newer version, which the cluster's own error explains
            pass
        return ""

    def _write_pieces(self, key: LargeKey) -> Iterator[None]:
        """Write a large value in pieces, and yield after each batch.

        The expiry time comes last, or later pieces could create the key again without it.
        """
        if self._options:
            self._execute(key, [[b"UNLINK", key.name]])
        elif self._execute(key, [[b"EXISTS", key.name]]) == [1]:
            raise not_written(key, "BUSYKEY Target key name already exists.")
        pieces = Pieces(key, self._most_bytes, postpone_expiry=self.postpones_expiry)
        renewal = [[b"PEXPIRE", key.name, b"%d" % self._lifetime_ms]] if self._lifetime_ms else []
        try:
            for batch in _batches(pieces):
                self._execute(key, batch[:1] + renewal + batch[1:])  # the first command may create the key
                yield
            (length,) = self._execute(key, [pieces.length_command])
            if not pieces.elements - pieces.expiring <= length <= pieces.elements:
                causes = "the source has an element twice, or the key was changed or evicted meanwhile"
                raise not_written(key, f"it has {length} elements instead of {pieces.elements}: {causes}")
            if key.expires_ms:
                self._execute(key, [[b"PEXPIREAT", key.name, b"%d" % self._time(key)]])
        except BaseException as error:
            with suppress(redis.RedisError):  # a part of a value must not look like the value
                ask(self._cluster, key.database, [("UNLINK", key.name)])
            if isinstance(error, rdb.BadFormat):
                raise not_written(key, cause_of(error, self._most_bytes)) from None
            raise

    def _execute(self, key: LargeKey, commands: Sequence[Command]) -> list[Any]:
        answers = ask(self._cluster, key.database, commands, strict=False)
        for answer in answers:
            if isinstance(answer, Exception):
                raise not_written(key, answer) from answer
        return answers


def _batches(commands: Iterable[Command]) -> Iterator[list[Command]]:
    batch: list[Command] = []
    size = words = 0
    for command in commands:
        batch.append(command)
        size += sum(map(len, command))
        words += len(command)
        if size >= 4 * PIECE_BYTES or words >= 20 * _COMMANDS_PER_BATCH or len(batch) >= _COMMANDS_PER_BATCH:
            yield batch
            batch, size, words = [], 0, 0
    yield batch


def cause_of(error: rdb.BadFormat, most: int) -> str:
    """Say why a value cannot be decoded."""
    if isinstance(error, rdb.TooLarge):
        return f"an element has more than the {most} bytes that are allowed ({_LIMIT})"
    if isinstance(error, rdb_foreign.Unsupported):
        return f"it is {error}, which is not supported"
    return f"its value is damaged{f': {error}' if str(error) else ''}"


def not_written(key: Key | LargeKey, cause: object) -> TransferError:
    where = f"the key {key_text(key.name)} of database {key.database}"
    return TransferError(f"{where} cannot be written: {_advised(cause)}")


def _advised(cause: object) -> str:
    text = str(cause)
    if text.startswith("DUMP payload version"):
        return f"{text}; if a node runs an older release, upgrade the cluster first"
    return f"{text.rstrip('.')}; --replace would replace it" if "already exists" in text else text
