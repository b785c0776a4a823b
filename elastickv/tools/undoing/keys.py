"""Gives Redis keys the values of an earlier time, and then their search indexes and spelling dictionaries.

Whether a key exists is decided by the command that writes it. A value that needs several commands is written under
another name, as a *draft*, and then renamed, so that no client sees a part of it.
"""

from __future__ import annotations

import secrets
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain, islice
from typing import IO, Any, Final

import redis

from elastickv.redis_api.codecs import glob, rdb
from elastickv.redis_api.search.rows.writing import DRAFT_MARK
from elastickv.redis_api.values import rdb_saving
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.records import Record, RecordType, has_expired
from elastickv.redis_api.values.string import strings
from elastickv.tools.migration.databases import ask, counts_in, most_bytes
from elastickv.tools.migration.errors import TransferError, key_text
from elastickv.tools.migration.evictions import Evictions
from elastickv.tools.migration.pieces import Pieces
from elastickv.tools.migration.rdb_file import Key, LargeKey
from elastickv.tools.migration.turned_off import DisabledTypes
from elastickv.tools.migration.writing import KeyWriter, cause_of, not_written
from elastickv.tools.undoing.dictionaries import selected_dictionaries, undo_dictionary
from elastickv.tools.undoing.indexes import selected_indexes, undo_indexes
from elastickv.tools.undoing.past import Past, matching_records
from elastickv.tools.undoing.report import Outcome, Report
from elastickv.tools.undoing.retry import is_temporary, retry_request

KEYS_AT_ONCE: Final = 100
LARGE_BYTES: Final = 32 << 10
"""A larger value is written as a draft.

Less than for an import, because the writes of other clients wait while RESTORE runs. Smaller values always fit into a
log entry.
"""
_DRAFT_MS: Final = 3_600_000
"""The draft of a run that was killed expires after this time."""


@dataclass(frozen=True, slots=True)
class Selection:
    database: int | None
    """None selects all databases."""
    pattern: bytes
    into_database: int | None = None
    prefix: bytes = b""


def undo_keys(cluster: redis.Redis, past: Past, selection: Selection, report: Report, *, replace: bool) -> None:
    """Restore the selected keys, indexes and dictionaries. Raises TransferError and redis.RedisError."""
    pattern = selection.pattern
    then = {db.number: db for db in rdb_saving.databases_with_keys(past.view)}
    numbers = sorted(then) if selection.database is None else [selection.database]
    chosen = [number for number in numbers if number in then and any(matching_records(then[number], pattern))]
    indexes = selected_indexes(past.view, selection.database, None if pattern == b"*" else pattern)
    dictionaries = selected_dictionaries(past.view, selection.database)
    if dictionaries and (selection.pattern != b"*" or selection.prefix):
        report.show("spelling dictionaries are restored only with all keys of their database, and without --prefix")
        dictionaries = []
    if not chosen and not dictionaries and (not indexes or selection.prefix):
        where = "" if selection.database is None else f" in database {selection.database}"
        what = "" if selection.pattern == b"*" else f" that matches {key_text(selection.pattern)}"
        others = ", ".join(map(str, then)) or "none"
        raise TransferError(f"{past} had no key{where}{what}; the databases with keys were: {others}")
    if replace and selection.database is None:
        info: Any = retry_request(partial(cluster.info, "keyspace"))
        chosen = sorted({*chosen, *counts_in(info)})
    targets = {number: _Target(cluster, past, number, selection, report, replace=replace) for number in chosen}
    evictions = None if report.dry_run else retry_request(partial(Evictions, cluster))
    for number, target in targets.items():
        if number in then:
            target.write(then[number], matching_records(then[number], pattern))
        if replace:
            target.delete_others(then.get(number), selection.pattern)
    if indexes and selection.prefix:
        report.show("search indexes are not restored with --prefix, because they would not cover the new names")
    elif indexes:
        undo_indexes(cluster, indexes, selection.into_database, report, replace=replace)
    for number, dictionary in dictionaries:
        database = number if selection.into_database is None else selection.into_database
        undo_dictionary(cluster, database, dictionary.name, set(dictionary.terms(past.view)), report, replace=replace)
    if evictions and report.changes:
        retry_request(partial(evictions.report, report.losses))


class _Target:
    """The database of the cluster that gets the keys of one database of the past."""

    def __init__(
        self, cluster: redis.Redis, past: Past, number: int, selection: Selection, report: Report, *, replace: bool
    ) -> None:
        self._cluster, self._past, self._report, self._replace = cluster, past, report, replace
        self._number = number if selection.into_database is None else selection.into_database
        self._place, self._prefix = f"keys of database {self._number}", selection.prefix
        self._writer = KeyWriter(cluster, replace=True, lifetime_ms=_DRAFT_MS)
        retry_request(self._now_ms)  # a database that cannot be selected is found before anything is written
        self._disabled = retry_request(partial(DisabledTypes, cluster))
        self._most_bytes = retry_request(partial(most_bytes, cluster)) or rdb.MAX_STRING

    def _ask(self, commands: Iterable[Sequence[Any]], *, strict: bool = True) -> list[Any]:
        return ask(self._cluster, self._number, commands, strict=strict)

    def _now_ms(self) -> int:
        ((seconds, microseconds),) = self._ask([("TIME",)])
        return int(seconds * 1000 + microseconds // 1000)

    def _note(self, name: bytes, outcome: Outcome) -> None:
        self._report.note(self._place, outcome, partial(key_text, name))

    def write(self, db: Database, records: Iterator[tuple[bytes, Record]]) -> None:
        while pending := {self._prefix + name: record for name, record in islice(records, KEYS_AT_ONCE)}:
            retry_request(partial(self._write_pending, db, pending))

    def _refuse(self, error: Exception, text: str = "") -> Outcome:
        """Note that the cluster has refused one key, or raise the error if a retry may succeed."""
        if is_temporary(error):
            raise error
        self._report.losses.note("keys", text or str(error))
        return Outcome.REFUSED

    def _key_text(self, name: bytes) -> str:
        return f"the key {key_text(name)} of database {self._number}"

    def _write_pending(self, db: Database, pending: dict[bytes, Record]) -> None:
        """Write the keys, and remove each from `pending` when it is done, so that a retry continues with the others."""

        def done(name: bytes, outcome: Outcome) -> None:
            del pending[name]
            self._note(name, outcome)

        exists = dict(zip(pending, self._ask([("EXISTS", name) for name in pending], strict=False), strict=True))
        written = {name: Outcome.REPLACED if exists[name] and self._replace else Outcome.RESTORED for name in pending}
        now_ms = self._now_ms()
        small: list[Key] = []
        for name, record in list(pending.items()):
            try:
                if isinstance(exists[name], Exception):
                    raise exists[name]
                if exists[name] and not self._replace:
                    done(name, Outcome.KEPT)
                elif has_expired(record.raw, now_ms):
                    done(name, Outcome.EXPIRED)
                elif isinstance(result := self._write_if_large(db, name, record, now_ms, written[name]), Key):
                    small.append(result)
                else:
                    done(name, result)
            except TransferError as error:
                done(name, self._refuse(error))
            except redis.ResponseError as error:
                done(name, self._refuse(error, f"{self._key_text(name)} cannot be written: {error}"))
        for key, answer in self._write_small(small):
            if not isinstance(answer, Exception):
                done(key.name, written[key.name])
            elif str(answer).startswith("BUSYKEY"):
                done(key.name, Outcome.KEPT)
            else:
                done(key.name, self._refuse(answer, str(not_written(key, answer))))

    def _write_if_large(
        self, db: Database, name: bytes, record: Record, now_ms: int, success: Outcome
    ) -> Key | Outcome:
        """Return a small value, so that it is written together with others. Raises TransferError."""
        if problem := self._disabled.problem(self._number, name, record.type):
            raise TransferError(problem)
        with tempfile.SpooledTemporaryFile(LARGE_BYTES, dir=str(self._past.scratch)) as file:
            key = self._value(db, name, record, file)
            # A node closes the connection at a request that is far too large, which would look like its failure.
            if key.size > LARGE_BYTES and (self._report.dry_run or key.size > self._most_bytes):
                self._check_pieces(key)
            if self._report.dry_run:
                return success
            details = KINDS[record.type].details(db, record, now_ms)
            first = list(islice(details, 1))
            if key.size <= LARGE_BYTES and not first:
                return key.whole()
            return self._write_draft(key, chain(first, details), success)

    def _check_pieces(self, key: LargeKey) -> None:
        """Raise TransferError if a part of the value cannot be split to fit into a log entry."""
        cost = KINDS[key.type].element_cost
        sizes = (sum(map(len, command)) * (cost.copies if cost else 1) for command in Pieces(key, self._most_bytes))
        try:
            if any(size > self._most_bytes for size in sizes):
                raise not_written(key, f"a part of it needs more than {self._most_bytes} bytes (--raftMaxEntryBytes)")
        except rdb.BadFormat as error:
            raise not_written(key, cause_of(error, self._most_bytes)) from None

    def _value(self, db: Database, name: bytes, record: Record, file: IO[bytes]) -> LargeKey:
        version, kind, parts = KINDS[record.type].exact_parts(db, record)
        size = sum(map(file.write, parts))
        if record.type is RecordType.STRING:
            size = strings.length_of(record)
        return LargeKey(self._number, name, record.deadline, kind, version, file, size)

    def _write_small(self, keys: list[Key]) -> list[tuple[Key, Any]]:
        """RESTORE the keys, and return each with its reply. Temporary errors come last: they end the attempt."""
        options = ("ABSTTL", "REPLACE") if self._replace else ("ABSTTL",)
        answers = self._ask(
            [("RESTORE", key.name, key.expires_ms, key.payload, *options) for key in keys], strict=False
        )
        return sorted(zip(keys, answers, strict=True), key=lambda pair: is_temporary(pair[1]))

    def _write_draft(self, key: LargeKey, details: Iterator[list[bytes]], success: Outcome) -> Outcome:
        """Write a value as a draft and rename it. Each attempt has its own draft, because requests may arrive late."""
        draft = key.name + DRAFT_MARK + secrets.token_hex(8).encode()
        try:
            for _ in self._writer.write([key._replace(name=draft, expires_ms=0)]):
                self._report.show_progress(self._place)
            self._add_details(key, draft, details)
            deadline = ("PEXPIREAT", draft, key.expires_ms) if key.expires_ms else ("PERSIST", draft)
            rename = ("RENAME" if self._replace else "RENAMENX", draft, key.name)
            _, renamed = self._ask([("MULTI",), deadline, rename, ("EXEC",)])[-1]
            if isinstance(renamed, Exception):
                raise not_written(key, renamed) from renamed
            return success if renamed else Outcome.KEPT
        finally:
            retry_request(partial(self._ask, [("UNLINK", draft)]))

    def _add_details(self, key: LargeKey, draft: bytes, details: Iterator[list[bytes]]) -> None:
        """Apply the commands in `details` to the draft."""
        while batch := [(name, draft, *words) for name, *words in islice(details, KEYS_AT_ONCE)]:
            for answer in self._ask([*batch, ("PEXPIRE", draft, _DRAFT_MS)], strict=False):
                if isinstance(answer, Exception):
                    raise not_written(key, answer) from answer
            self._report.show_progress(self._place)

    def delete_others(self, db: Database | None, pattern: bytes) -> None:
        """Delete the selected keys that did not exist then, or that would have expired by now."""
        prefixed = b"".join(b"\\%c" % byte for byte in self._prefix) + pattern

        def belongs(name: bytes, now_ms: int) -> bool:
            raw = None if db is None else db.view.get(db.physical(name.removeprefix(self._prefix)))
            return raw is not None and not has_expired(raw, now_ms)

        def present(cursor: int) -> tuple[int, list[bytes]]:
            if (name := glob.literal(prefixed)) is not None:
                return 0, [name] if self._ask([("EXISTS", name)]) == [1] else []
            ((following, names),) = self._ask([("SCAN", cursor, "MATCH", prefixed, "COUNT", KEYS_AT_ONCE)])
            return int(following), names

        def step(cursor: int) -> int:
            following, names = present(cursor)
            now_ms = self._now_ms() if names else 0
            others = [name for name in names if not belongs(name, now_ms)]
            command = "EXISTS" if self._report.dry_run else "UNLINK"
            answers = self._ask([(command, name) for name in others], strict=False) if others else []
            for name, answer in zip(others, answers, strict=True):
                if isinstance(answer, Exception):
                    self._note(name, self._refuse(answer, f"{self._key_text(name)} cannot be deleted: {answer}"))
                else:
                    self._note(name, Outcome.DELETED)
            return following

        cursor = 0
        while cursor := retry_request(partial(step, cursor)):
            self._report.show_progress(self._place)
