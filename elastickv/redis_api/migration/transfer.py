"""Copies keys into a cluster and out of it, with commands that every client can use."""

from __future__ import annotations

import queue
import threading
from collections.abc import Iterable, Iterator
from typing import Any, Final

import redis
from redis.connection import Connection

from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.migration.expiry import postponed, with_postponed_expiry
from elastickv.redis_api.migration.rdb_file import Function, Key, RdbWriter

_KEYS_PER_BATCH: Final = 500
_BYTES_PER_BATCH: Final = 4 << 20
_NOT_FORWARDED: Final = (b"PING", b"REPLCONF")
"""These are for replicas. The cluster gets a PING instead, so that every command has a reply."""
_PING: Final = b"*1\r\n$4\r\nPING\r\n"
_IN_PROGRESS: Final = 10_000


_GONE: Final = -2
"""The reply of PEXPIRETIME for a key that does not exist."""


class TransferError(Exception):
    """The message says which key or command failed, and why."""


# -- into the cluster -------------------------------------------------------------------------------------------------


def write_keys(
    client: redis.Redis, found: Iterable[Key | Function], *, replace: bool, postpone_expiry: bool = False
) -> Iterator[int]:
    """Write keys and functions to the cluster. Yield how many keys were written, after each batch.

    Existing keys are only replaced if `replace` is set. Raises TransferError and redis.RedisError.
    """
    batch: list[Key] = []
    size = done = 0
    for each in found:
        if isinstance(each, Function):
            _execute(client, [("FUNCTION LOAD", "FUNCTION", "LOAD", *(["REPLACE"] if replace else []), each.code)])
            continue
        batch.append(each._replace(expires_ms=postponed(each.expires_ms)) if postpone_expiry else each)
        size += len(each.payload)
        if len(batch) >= _KEYS_PER_BATCH or size >= _BYTES_PER_BATCH:
            _write(client, batch, replace)
            done += len(batch)
            batch, size = [], 0
            yield done
    _write(client, batch, replace)
    yield done + len(batch)


def _write(client: redis.Redis, keys: Iterable[Key], replace: bool) -> None:
    commands: list[tuple[Any, ...]] = []
    database = 0
    for key in keys:
        if key.database != database:
            database = key.database
            commands.append((f"database {database}", "SELECT", database))
        options = (["ABSTTL"] if key.expires_ms else []) + (["REPLACE"] if replace else [])
        commands.append((f"the key {key.name!r}", "RESTORE", key.name, key.expires_ms, key.payload, *options))
    _execute(client, [*commands, ("database 0", "SELECT", 0)])


def _execute(client: redis.Redis, commands: Iterable[tuple[Any, ...]]) -> None:
    """Execute commands, which come after their descriptions."""
    pipeline = client.pipeline(transaction=False)
    names = []
    for name, *words in commands:
        names.append(name)
        pipeline.execute_command(*words)  # type: ignore[no-untyped-call]
    for name, answer in zip(names, pipeline.execute(raise_on_error=False), strict=True):
        if isinstance(answer, Exception):
            raise TransferError(f"{name} cannot be written: {answer}")


class Forwarding:
    """Sends the commands of another server to the cluster, with postponed expiry times."""

    def __init__(self, connection: Connection, offset: int) -> None:
        self._connection = connection
        self._sent: queue.Queue[tuple[bytes, int]] = queue.Queue(_IN_PROGRESS)
        self._failure = ""
        self.offset = offset
        """The position in the replication stream up to which the cluster has executed all commands."""

    def run(self, commands: Iterable[tuple[list[bytes], int]]) -> None:
        """Send all commands, and wait for their replies. Raises TransferError when one fails, because the data would
        differ from then on."""
        reader = threading.Thread(target=self._read_replies, name="replies", daemon=True)
        reader.start()
        try:
            for words, size in commands:
                name = words[0].upper()
                sent = _PING if name in _NOT_FORWARDED else encode_command(with_postponed_expiry(words))
                self._sent.put((name, size))
                self._connection.send_packed_command([sent])  # type: ignore[no-untyped-call]
                if self._failure:
                    break
        finally:
            self._sent.put((b"", 0))
            reader.join()
            if self._failure:
                raise TransferError(self._failure)

    def _read_replies(self) -> None:
        while True:
            name, size = self._sent.get()
            if not name:
                return
            if self._failure:
                continue
            try:
                answer = self._connection.read_response()
            except (redis.RedisError, OSError) as error:
                answer = error
            # EXEC returns the errors of its commands in a list.
            for each in answer if isinstance(answer, list) else [answer]:
                if isinstance(each, Exception):
                    self._failure = f"{name.decode(errors='replace')} failed: {each}"
            self.offset += size


# -- out of the cluster -----------------------------------------------------------------------------------------------


def export(client: redis.Redis, writer: RdbWriter) -> Iterator[int]:
    """Write all functions and keys to an RDB file. Yield how many keys were written, after each batch."""
    for library in client.function_list(withcode=True):
        writer.function(_fields(library)[b"library_code"])
    done = 0
    for database in sorted(int(name.removeprefix("db")) for name in client.info("keyspace")):
        client.execute_command("SELECT", database)  # type: ignore[no-untyped-call]
        cursor = -1
        while cursor:
            cursor, names = client.scan(max(cursor, 0), count=_KEYS_PER_BATCH)
            pipeline: Any = client.pipeline(transaction=False)
            pipeline.select(database)  # a pipeline has a connection of its own
            for name in names:
                pipeline.dump(name)
                pipeline.pexpiretime(name)
            answers = pipeline.execute()[1:]
            for name, payload, expires_ms in zip(names, answers[::2], answers[1::2], strict=True):
                if payload is not None and expires_ms != _GONE:  # otherwise deleted or expired meanwhile
                    writer.key(Key(database, bytes(name), payload, max(expires_ms, 0)))  # type: ignore[arg-type]
                    done += 1
            yield done
    writer.end()
    yield done


def _fields(library: Any) -> dict[bytes, Any]:
    return library if isinstance(library, dict) else dict(zip(library[::2], library[1::2], strict=True))
