"""Reads the source of an import and lists what would not fit into the cluster. Nothing is written."""

from __future__ import annotations

from collections.abc import Generator, Iterable
from contextlib import ExitStack, closing
from functools import cached_property
from typing import Final

import redis

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.values.records import RecordType
from elastickv.tools.frame import Show
from elastickv.tools.migration.comparison import libraries
from elastickv.tools.migration.databases import ask, most_bytes
from elastickv.tools.migration.errors import TransferError, key_text
from elastickv.tools.migration.pieces import Pieces
from elastickv.tools.migration.progress import Progress
from elastickv.tools.migration.rdb_file import Function, Key, LargeKey, RdbReader, Refused
from elastickv.tools.migration.rounding import Rounding
from elastickv.tools.migration.source import Server, Shards
from elastickv.tools.migration.source_indexes import SourceIndexes
from elastickv.tools.migration.turned_off import DisabledTypes
from elastickv.tools.migration.writing import cause_of

_DEFAULT_MAX_BYTES: Final = 32 << 20
_KEYS_PER_BATCH: Final = 500


def dry_run_of_server(cluster: redis.Redis, given: Server, show: Show, *, replace: bool, with_indexes: bool) -> None:
    with ExitStack() as stack:
        shards = Shards(stack.enter_context(closing(given)))
        for server in shards.servers:
            stack.callback(server.close)
        indexes = SourceIndexes(cluster, shards.servers if with_indexes else (), show, replace=replace)
        dry_run(cluster, stack.enter_context(closing(_readers(shards))), show, replace=replace, indexes=indexes)


def _readers(shards: Shards) -> Generator[RdbReader]:
    """Yield the data of all shards, one after the other."""
    for server in shards.servers:
        with closing(server.replication()) as replication:
            yield replication.begin()


def dry_run(
    cluster: redis.Redis,
    readers: Iterable[RdbReader],
    show: Show,
    *,
    replace: bool,
    indexes: SourceIndexes | None = None,
) -> None:
    """Read all keys and functions, and show each that would not fit into the cluster.

    Raises TransferError if anything would not fit, and redis.RedisError, OSError and ValueError.
    """
    examination, progress = _Examination(cluster, show, replace=replace), Progress(show)
    if indexes is not None and indexes.wanted:
        for problem in indexes.problems():
            examination.problem(problem)
        show(f"{len(indexes.wanted)} search indexes examined")
    for reader in readers:
        for item in reader.items():
            if isinstance(item, Function):
                examination.library(item.code)
            else:
                examination.key(item)
                progress(f"{examination.keys} keys examined")
        for warning in reader.warnings(indexes is not None and indexes.are_copied):
            show(warning)
    for warning in examination.rounding.warnings():
        show(warning)
    examination.ask_whether_keys_exist()
    if examination.problems:
        raise TransferError(f"{examination.keys} keys examined; problems: {examination.problems}; nothing was written")
    show(f"{examination.keys} keys examined, and all would fit; nothing was written")


class _Examination:
    def __init__(self, cluster: redis.Redis, show: Show, *, replace: bool) -> None:
        self._cluster, self._show, self._replace = cluster, show, replace
        self.keys = self.problems = 0
        self.rounding = Rounding()
        most = most_bytes(cluster)
        if most is None:
            show("warning: the cluster does not tell its --raftMaxEntryBytes, so the default is assumed")
        self._most_bytes = most or _DEFAULT_MAX_BYTES
        self._databases: dict[int, bool] = {}
        """Whether the cluster has each database, by number."""
        self._names: list[bytes] = []
        self._database = 0
        self._libraries: set[bytes] = set()
        self._turned_off = DisabledTypes(cluster)
        self._types: set[RecordType] = set()
        """The data types that were found so far."""

    def problem(self, text: str) -> None:
        self.problems += 1
        self._show(text)

    def library(self, code: bytes) -> None:
        if code in self._libraries:  # each shard has it
            return
        self._libraries.add(code)
        engine, name = _head(code)
        if engine.lower() != b"#!lua":
            self.problem(f"the library {key_text(name)} is not written in Lua")
        elif not self._replace and name in (_head(other)[1] for other in libraries(self._cluster)):
            self.problem(f"the library {key_text(name)} exists in the cluster; --replace would replace it")

    def key(self, key: Key | LargeKey | Refused) -> None:
        self.keys += 1
        if isinstance(key, Refused):
            self.problem(str(key))
        elif self._has_database(key.database):
            if key.type not in self._types:
                self._types.add(key.type)
                if problem := self._turned_off.problem(key.database, key.name, key.type):
                    self.problem(problem)
            self.rounding.note(key)
            if cause := self._cause(key if isinstance(key, LargeKey) else LargeKey.of(key)):
                self.problem(f"the key {key_text(key.name)} of database {key.database} would not fit: {cause}")
            if key.database != self._database or len(self._names) >= _KEYS_PER_BATCH:
                self.ask_whether_keys_exist()
            self._database = key.database
            self._names.append(key.name)

    def _has_database(self, database: int) -> bool:
        if database not in self._databases:
            self._databases[database] = True
            try:
                ask(self._cluster, database, [])
            except TransferError as error:
                self._databases[database] = False
                self.problem(str(error))
        return self._databases[database]

    def _cause(self, key: LargeKey) -> str:
        if key.type is RecordType.STRING:
            if key.size > rdb.MAX_STRING:
                return f"it has {key.size} bytes, and a string can have {rdb.MAX_STRING}"
            if len(key.name) + key.size + 32 <= self._most_bytes:
                return ""
        pieces = Pieces(key, self._most_bytes)
        try:
            for command in pieces:
                if cause := self._too_large("a part of it", sum(map(len, command))):
                    return cause
        except rdb.BadFormat as error:
            return cause_of(error, self._most_bytes)
        if pieces.needs_format_2 and self._has_format_1:
            return f"{pieces.needs_format_2}, which needs `elastickv finalize`"
        return ""

    @cached_property
    def _has_format_1(self) -> bool:
        """Whether the cluster has format 1. It announces Valkey 9 only when it can store all values of Valkey 9."""
        (info,) = ask(self._cluster, 0, [("INFO", "server")])
        return "valkey_version" not in info

    def _too_large(self, what: str, size: int) -> str:
        if size <= self._most_bytes:
            return ""
        return f"{what} needs about {size} bytes, and {self._most_bytes} are allowed (--raftMaxEntryBytes)"

    def ask_whether_keys_exist(self) -> None:
        names, self._names = self._names, []
        if names and not self._replace:
            answers = ask(self._cluster, self._database, [("EXISTS", name) for name in names])
            for name in (name for name, exists in zip(names, answers, strict=True) if exists):
                where = f"exists in database {self._database} of the cluster"
                self.problem(f"the key {key_text(name)} {where}; --replace would replace it")


def _head(code: bytes) -> tuple[bytes, bytes]:
    """Return the engine and the name from the first line of a library."""
    engine, *words = code.partition(b"\n")[0].split() or [b""]
    return engine, next((word[5:].strip(b"\"'") for word in words if word.lower().startswith(b"name=")), b"")
