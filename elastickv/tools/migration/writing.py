"""Writes the keys and functions of RDB files to the cluster, with commands that every client can use."""

from __future__ import annotations

import secrets
import threading
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from typing import Any, Final

import redis

from elastickv.redis_api.codecs import rdb, rdb_foreign
from elastickv.redis_api.search.rows.writing import DRAFT_MARK
from elastickv.redis_api.values import rdb_values
from elastickv.redis_api.values.pieces import PIECE_BYTES
from elastickv.redis_api.values.records import RecordType
from elastickv.tools.migration.databases import ask, most_bytes
from elastickv.tools.migration.errors import KeyRefused, TransferError, key_text
from elastickv.tools.migration.lost_keys import LostKeys
from elastickv.tools.migration.pieces import Command, Pieces
from elastickv.tools.migration.rdb_file import Function, Item, Key, LargeKey, Refused
from elastickv.tools.migration.rounding import Rounding

_COMMANDS_PER_BATCH: Final = 500
_BYTES_PER_BATCH: Final = 4 << 20
_LIMIT: Final = "--raftMaxEntryBytes"
_EXISTS: Final = "BUSYKEY Target key name already exists."
_DRAFT_MS: Final = 3_600_000
"""The draft of a run that was killed expires after this time."""
_OF_ONE_KEY: Final = (_LIMIT, "already exists", "Bad data format", "DUMP payload version")
"""Parts of the cluster's errors after which other keys can still be written, unlike after a full disk."""


class KeyWriter:
    """Writes keys and functions to the cluster.

    Existing keys are only replaced if `replace` is set. Several threads may use it.

    With `lifetime_ms`, the keys are the caller's own drafts, and expire so long after their last batch began.
    With `lost`, a key or library that cannot be written is noted there. Otherwise it ends the writing.
    """

    def __init__(
        self, cluster: redis.Redis, *, replace: bool, lost: LostKeys | None = None, lifetime_ms: int = 0
    ) -> None:
        self._cluster = cluster
        self._options = ["REPLACE"] if replace else []
        self._lost = lost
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
                self._leave_out(item, KeyRefused(str(item)))
                continue
            self.rounding.note(item)
            if item.database != database or len(batch) >= _COMMANDS_PER_BATCH or size >= _BYTES_PER_BATCH:
                done += self._restore(database, batch)
                batch, size = [], 0
                yield done
            if item.database != database:
                database = item.database
                ask(self._cluster, database, [])  # if it does not exist, a pipeline would change another one
            if isinstance(item, LargeKey) and (item.type is not RecordType.STRING or item.size > self._most_bytes):
                try:
                    yield from (done for _ in self._write_pieces(item))
                    done += 1
                except KeyRefused as error:
                    self._leave_out(item, error)
                continue
            batch.append(item.whole() if isinstance(item, LargeKey) else item)
            size += len(batch[-1].payload)
        yield done + self._restore(database, batch)

    def _leave_out(self, key: Key | LargeKey | Refused, error: KeyRefused) -> None:
        if self._lost is None:
            raise error
        self._lost.note(key.database, key.name, str(error))

    def _load(self, code: bytes) -> None:
        with self._lock:
            if code not in self.libraries:
                (answer,) = ask(self._cluster, 0, [("FUNCTION", "LOAD", *self._options, code)], strict=False)
                if not isinstance(answer, Exception):
                    self.libraries.add(code)
                    return
                text = f"the library {key_text(library_head(code)[1])} cannot be written: {_advised(answer)}"
                if self._lost is None or type(answer) is not redis.ResponseError:  # such as OOM or CLUSTERDOWN
                    raise TransferError(text)
                self._lost.note_library(code, text)

    def _restore(self, database: int, keys: list[Key]) -> int:
        """Return how many of the keys were written."""
        commands: list[tuple[Any, ...]] = []
        for key in keys:
            options = [*(["ABSTTL"] if key.expires_ms else []), *self._options]
            commands.append(("RESTORE", key.name, key.expires_ms or self._lifetime_ms, key.payload, *options))
        written = len(keys)
        for key, answer in zip(keys, ask(self._cluster, database, commands, strict=False), strict=True):
            if not isinstance(answer, Exception):
                continue
            try:
                if _LIMIT not in str(answer):
                    raise not_written(key, self._damage_of(key) or answer) from answer
                for _ in self._write_pieces(LargeKey.of(key)):  # it is much larger in the cluster than in the file
                    pass
            except KeyRefused as error:
                self._leave_out(key, error)
                written -= 1
        return written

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

        It is written as a *draft* under another name, so that no client sees a part of it, or sees it after its time.
        """
        if not self._options and self._execute(key, [[b"EXISTS", key.name]]) == [1]:
            raise not_written(key, _EXISTS)
        draft = key.name if self._lifetime_ms else key.name + DRAFT_MARK + secrets.token_hex(8).encode()
        pieces = Pieces(key._replace(name=draft), self._most_bytes)
        renewal = [[b"PEXPIRE", draft, b"%d" % (self._lifetime_ms or _DRAFT_MS)]]
        try:
            for batch in _batches(pieces):
                self._execute(key, batch[:1] + renewal + batch[1:])  # the first command may create the key
                yield
            (length,) = self._execute(key, [pieces.length_command])
            if not pieces.elements - pieces.expiring <= length <= pieces.elements:
                causes = "the source has an element twice, or the key was changed or evicted meanwhile"
                raise not_written(key, f"it has {length} elements instead of {pieces.elements}: {causes}")
            if draft != key.name:
                self._rename(draft, key, may_expire=bool(key.expires_ms or pieces.expiring))
        except BaseException as error:
            with suppress(redis.RedisError):
                ask(self._cluster, key.database, [("UNLINK", draft)])
            if isinstance(error, rdb.BadFormat):
                raise not_written(key, cause_of(error, self._most_bytes)) from None
            raise

    def _rename(self, draft: bytes, key: LargeKey, *, may_expire: bool) -> None:
        deadline = [b"PEXPIREAT", draft, b"%d" % key.expires_ms] if key.expires_ms else [b"PERSIST", draft]
        removal = [[b"UNLINK", key.name]] if self._options else []
        commands = [[b"MULTI"], deadline, *removal, [b"RENAMENX", draft, key.name], [b"EXEC"]]
        renamed = self._execute(key, commands)[-1][-1]
        if isinstance(renamed, Exception) and not (may_expire and "no such key" in str(renamed)):
            raise not_written(key, renamed) from renamed
        if renamed == 0:
            raise not_written(key, _EXISTS)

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


def library_head(code: bytes) -> tuple[bytes, bytes]:
    """Return the engine and the name from the first line of a library."""
    engine, *words = code.partition(b"\n")[0].split() or [b""]
    return engine, next((word[5:].strip(b"\"'") for word in words if word.lower().startswith(b"name=")), b"")


def cause_of(error: rdb.BadFormat, most: int) -> str:
    """Say why a value cannot be decoded."""
    if isinstance(error, rdb.TooLarge):
        return f"an element has more than the {most} bytes that are allowed ({_LIMIT})"
    if isinstance(error, rdb_foreign.Unsupported):
        return f"it is {error}, which is not supported"
    return f"its value is damaged{f': {error}' if str(error) else ''}"


def not_written(key: Key | LargeKey, cause: object) -> TransferError:
    """The cause is an error of the cluster, or a text about the key."""
    where = f"the key {key_text(key.name)} of database {key.database}"
    is_of_one_key = not isinstance(cause, Exception) or any(text in str(cause) for text in _OF_ONE_KEY)
    return (KeyRefused if is_of_one_key else TransferError)(f"{where} cannot be written: {_advised(cause)}")


def _advised(cause: object) -> str:
    text = str(cause)
    if _LIMIT in text:  # the cluster advises to split the request, which is done already
        return text.partition("; split it")[0]
    return f"{text.rstrip('.')}; --replace would replace it" if "already exists" in text else text
