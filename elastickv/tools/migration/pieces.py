"""Turns a collection or a string of any size into commands that each write a small piece of it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any, Final, NamedTuple

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.values import rdb_values
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.stream import rdb_streams
from elastickv.redis_api.values.stream.values import StreamValue
from elastickv.redis_api.values.string_chunks import without_zeros
from elastickv.tools.migration.expiry import postponed
from elastickv.tools.migration.rdb_file import LargeKey
from elastickv.tools.migration.rdb_input import skip_nodes

Command = list[bytes]

PIECE_BYTES: Final = 256 << 10
PIECE_ELEMENTS: Final = 1000
PENDING_AT_ONCE = 5000
"""So many pending entries of a stream are restored together with its groups."""


class _Commands(NamedTuple):
    add: bytes
    length: bytes


_COMMANDS: Final = {
    RecordType.STRING: _Commands(b"SETRANGE", b"STRLEN"),
    RecordType.LIST: _Commands(b"RPUSH", b"LLEN"),
    RecordType.SET: _Commands(b"SADD", b"SCARD"),
    RecordType.ZSET: _Commands(b"ZADD", b"ZCARD"),
    RecordType.HASH: _Commands(b"HSET", b"HLEN"),
    RecordType.STREAM: _Commands(b"XADD", b"XLEN"),
}


class Pieces:
    """The commands for a key that does not exist, without its expiry time. Iteration raises rdb.BadFormat, which is
    TooLarge for an element that is far above `most_bytes`."""

    def __init__(self, key: LargeKey, most_bytes: int, *, postpone_expiry: bool = False) -> None:
        self._key = key
        self._room = 2 * most_bytes
        self._postpone_expiry = postpone_expiry
        self.length_command = [_COMMANDS[key.type].length, key.name]
        self.elements = 0
        """How many the commands so far have added."""
        self.expiring = 0
        """How many of them may have expired."""
        self.needs_format_2 = ""
        """Why, if the commands so far do."""

    def __iter__(self) -> Iterator[Command]:
        reader = self._key.reader()
        if self._key.type is RecordType.STRING:
            return self._string(reader)
        if self._key.type is RecordType.STREAM:
            return self._stream(reader)
        return self._collection(self._each(reader, rdb_values.elements(self._key.kind, reader)))

    def _each(self, reader: rdb.Reader, found: Iterator[Any]) -> Iterator[Any]:
        """The memory is limited for each part, not for all together."""
        reader.room = self._room
        for part in found:
            yield part
            reader.room = self._room

    def _string(self, reader: rdb.Reader) -> Iterator[Command]:
        """Its bytes count as elements. It gets its length first, so that zeros need not be written."""
        self.needs_format_2 = "it is larger than --raftMaxEntryBytes"
        name, self.elements = self._key.name, self._key.size
        yield [b"SETRANGE", name, b"%d" % (self.elements - 1), b"\0"]
        reader.room = 2 * self.elements
        for offset, part in without_zeros(reader.string()):
            yield [b"SETRANGE", name, b"%d" % offset, part]

    def _collection(self, elements: Iterable[Any]) -> Iterator[Command]:
        type = self._key.type
        by_deadline: dict[int, list[bytes]] = defaultdict(list)
        size = count = 0
        for element in elements:
            deadline = 0
            if type is RecordType.ZSET:
                words = [b"%r" % element[1], element[0]]
            elif type is RecordType.HASH:
                words, deadline = [element[0], element[1]], element[2] if len(element) > 2 else 0
            else:
                words = [element]
            more = sum(map(len, words))
            if size + more > PIECE_BYTES or count == PIECE_ELEMENTS:
                yield from self._adding(by_deadline)
                by_deadline.clear()
                size = count = 0
            by_deadline[deadline] += words
            size += more
            count += 1
            self.elements += 1
            self.expiring += bool(deadline) and not self._postpone_expiry
        yield from self._adding(by_deadline)

    def _adding(self, by_deadline: dict[int, list[bytes]]) -> Iterator[Command]:
        for deadline, words in by_deadline.items():
            if deadline:
                self.needs_format_2 = "its fields expire"
                time = b"%d" % (postponed(deadline) if self._postpone_expiry else deadline)
                yield [b"HSETEX", self._key.name, b"PXAT", time, b"FIELDS", b"%d" % (len(words) // 2), *words]
            else:
                yield [_COMMANDS[self._key.type].add, self._key.name, *words]

    def _stream(self, reader: rdb.Reader) -> Iterator[Command]:
        """The groups come first, with RESTORE: no other command can make an entry pending that was deleted."""
        name = self._key.name
        skip_nodes(reader)
        count, stream = rdb_streams.read_rest(reader, self._key.kind)
        if stream.producers or any(group.released for group in stream.groups):
            self.needs_format_2 = "it has released entries or idempotent producers"
        claims = self._take_claims(stream)
        empty = rdb_streams.write(replace(stream, last=0, max_deleted=0, added=0), kind=rdb_streams.NEWEST)
        yield [b"RESTORE", name, b"0", rdb.framed(rdb_streams.NEWEST, empty, rdb.NEWEST_VERSION)]
        for id, words in self._entries():
            self.elements += 1
            yield [b"XADD", name, _text(id), *words]
        if count != self.elements:
            raise rdb.BadFormat("a stream has another length than it says")
        added = b"%d" % (count if stream.added is None else stream.added)
        yield [b"XSETID", name, _text(stream.last), b"ENTRIESADDED", added, b"MAXDELETEDID", _text(stream.max_deleted)]
        for group, one in claims:
            details = [b"TIME", b"%d" % one.delivered_ms, b"RETRYCOUNT", b"%d" % one.count, b"FORCE", b"JUSTID"]
            yield [b"XCLAIM", name, group, one.consumer, b"0", _text(one.id), *details]

    def _take_claims(self, stream: StreamValue) -> list[tuple[bytes, Any]]:
        """If there are many pending entries, remove those that XCLAIM can add later. Return them with their groups."""
        if sum(len(group.pending) for group in stream.groups) <= PENDING_AT_ONCE:
            return []
        deleted = {one.id for group in stream.groups for one in group.pending}
        for id, _ in self._entries():
            deleted.discard(id)
        claims = []
        for group in stream.groups:
            pending, group.pending = group.pending, []
            for one in pending:
                if one.consumer is None or one.id in deleted:
                    group.pending.append(one)
                else:
                    claims.append((group.name, one))
        return claims

    def _entries(self) -> Iterator[Any]:
        reader = self._key.reader()
        for node in self._each(reader, rdb_streams.read_nodes(reader)):
            yield from node


def _text(id: int) -> bytes:
    return b"%d-%d" % divmod(id, 1 << 64)
