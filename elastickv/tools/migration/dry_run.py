"""Reads the source of an import and lists what would not fit into the cluster. Nothing is written."""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterable
from contextlib import ExitStack, closing
from typing import Final

import redis

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.records import RecordType
from elastickv.tools.frame import Show
from elastickv.tools.losses import Losses
from elastickv.tools.migration.comparison import libraries
from elastickv.tools.migration.databases import ask, most_bytes
from elastickv.tools.migration.errors import TransferError, key_text
from elastickv.tools.migration.expiry import obstacle_to_suspension
from elastickv.tools.migration.from_server import checked_shards
from elastickv.tools.migration.pieces import Pieces
from elastickv.tools.migration.progress import Progress
from elastickv.tools.migration.rdb_file import Function, Item, Key, LargeKey, Refused
from elastickv.tools.migration.rounding import Rounding
from elastickv.tools.migration.source import Server, Shards
from elastickv.tools.migration.source_indexes import SourceIndexes
from elastickv.tools.migration.turned_off import DisabledTypes
from elastickv.tools.migration.writing import cause_of, library_head

_DEFAULT_MAX_BYTES: Final = 32 << 20
_KEYS_PER_BATCH: Final = 500


def dry_run_of_server(
    cluster: redis.Redis, given: Server, show: Show, losses: Losses, *, replace: bool, with_indexes: bool
) -> None:
    with ExitStack() as stack:
        shards = checked_shards(stack, given, losses)
        indexes = SourceIndexes(cluster, shards.servers if with_indexes else (), show, losses, replace=replace)
        problems = [*indexes.problems(), *filter(None, [obstacle_to_suspension(cluster, str(given))])]
        if indexes.wanted:
            show(f"{len(indexes.wanted)} search indexes examined")
        items = stack.enter_context(closing(_items(shards, losses, indexes.are_copied)))
        dry_run(cluster, items, show, losses, replace=replace, problems=problems)


def _items(shards: Shards, losses: Losses, has_indexes: bool) -> Generator[Item]:
    """Yield the data of all shards, one after the other."""
    for server in shards.servers:
        with closing(server.replication()) as replication:
            reader = replication.begin()
            yield from reader.items()
            reader.report(losses, has_indexes)


def dry_run(
    cluster: redis.Redis,
    items: Iterable[Item],
    show: Show,
    losses: Losses,
    *,
    replace: bool,
    problems: Iterable[str] = (),
) -> None:
    """Read all keys and functions, and show each that would not fit into the cluster, after the known `problems`.

    Raises TransferError if the import would fail, and redis.RedisError, OSError and ValueError.
    """
    examination, progress = _Examination(cluster, show, replace=replace), Progress(show)
    for problem in problems:
        examination.problem(problem)
    for item in items:
        if isinstance(item, Function):
            examination.library(item.code)
        else:
            examination.key(item)
            progress(f"{examination.keys} keys examined")
    examination.ask_whether_keys_exist()
    examination.rounding.report(losses)
    for kind, count in examination.left_out.items():
        losses.note(kind, f"{count} would be left out")
    found = examination.problems + examination.left_out.total()
    outcome = f"; problems: {found}" if found else "" if losses.lines() else ", and all would fit"
    summary = f"{examination.keys} keys examined{outcome}; nothing was written"
    if examination.problems or losses.objection():
        raise TransferError("; ".join(filter(None, [summary, losses.objection()])))
    show(summary)


class _Examination:
    def __init__(self, cluster: redis.Redis, show: Show, *, replace: bool) -> None:
        self._cluster, self._show, self._replace = cluster, show, replace
        self.keys = self.problems = 0
        """`problems` counts those that end an import."""
        self.left_out: Counter[str] = Counter()
        """How many keys and libraries the import would go on without, by the kind of the loss."""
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

    def _leave_out(self, kind: str, text: str) -> None:
        self.left_out[kind] += 1
        self._show(text)

    def library(self, code: bytes) -> None:
        if code in self._libraries:  # each shard has it
            return
        self._libraries.add(code)
        engine, name = library_head(code)
        if engine.lower() != b"#!lua":
            self._leave_out("functions", f"the library {key_text(name)} is not written in Lua")
        elif not self._replace and name in (library_head(other)[1] for other in libraries(self._cluster)):
            self._leave_out(
                "functions", f"the library {key_text(name)} exists in the cluster; --replace would replace it"
            )

    def key(self, key: Key | LargeKey | Refused) -> None:
        self.keys += 1
        if isinstance(key, Refused):
            self._leave_out("keys", str(key))
        elif self._has_database(key.database):
            if key.type not in self._types:
                self._types.add(key.type)
                if problem := self._turned_off.problem(key.database, key.name, key.type):
                    self.problem(problem)
            self.rounding.note(key)
            if cause := self._cause(key if isinstance(key, LargeKey) else LargeKey.of(key)):
                self._leave_out(
                    "keys", f"the key {key_text(key.name)} of database {key.database} would not fit: {cause}"
                )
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
        pieces, copies = Pieces(key, self._most_bytes), KINDS[key.type].element_cost.copies
        try:
            for command in pieces:
                size = len(key.name) + copies * (sum(map(len, command)) - len(key.name))
                if cause := self._too_large("a part of it", size):
                    return cause
        except rdb.BadFormat as error:
            return cause_of(error, self._most_bytes)
        return ""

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
                self._leave_out("keys", f"the key {key_text(name)} {where}; --replace would replace it")
