"""XRESTORE, which only this server has: what no RDB type and no other command can write to a stream."""

from __future__ import annotations

import re
from typing import Final

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import NO_SUCH_KEY, SYNTAX, RedisError
from elastickv.redis_api.codecs.replies import OK
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply
from elastickv.redis_api.values import rdb_values
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.groups import NEVER, Group, find_group
from elastickv.redis_api.values.stream.parts import add_part
from elastickv.redis_api.values.stream.producers import MESSAGE_BYTES, Producers
from elastickv.redis_api.values.stream.streams import Stream, open_stream
from elastickv.redis_api.values.stream.values import StreamValue

_MESSAGE: Final = re.compile(rb"[0-9a-f]{%d}" % (2 * MESSAGE_BYTES))


@manual("""
    XRESTORE key <detail: PENDING <pending: group id> | IDMP <idmp: hash id> | PART serialized-value
        | CONSUMER <consumer: group consumer seen-time:integer active-time:integer>>
    Writes a detail of a stream that RESTORE cannot, for `elastickv import` and `undo`.
    since: 0.0.0, complexity: O(1)
    example: XRESTORE stream CONSUMER group one {i} {i}
    large: XRESTORE stream PENDING group 1-1
""")
@COMMANDS.command(
    "xrestore",
    arity=-4,
    flags=Flag.WRITE | Flag.DENYOOM,
    group="stream",
    key_access=("RW UPDATE",),
)
def xrestore(call: Call) -> Reply:
    _, key, detail, *words = call.argv
    write = _DETAILS.get((detail.upper(), len(words)))
    if write is None:
        raise SYNTAX
    stream = open_stream(call.db, key)
    if stream is None:
        raise NO_SUCH_KEY
    write(stream, words)
    return OK


def _message(stream: Stream, words: list[bytes]) -> None:
    """Remember an idempotent ID by its hash. The entry may be deleted, and the restored counter includes it."""
    if not _MESSAGE.fullmatch(words[0]):
        raise RedisError(b"ERR the hash must have %d hexadecimal digits" % (2 * MESSAGE_BYTES))
    id, producers = ids.parse(words[1]), Producers(stream)
    producers.remember(bytes.fromhex(words[0].decode()), id)
    producers.added -= 1
    producers.save()


def _pending(stream: Stream, words: list[bytes]) -> None:
    """Make an entry the last one that was delivered in its millisecond."""
    group = _group(stream, words[0])
    pending = group.find(ids.parse(words[1]))
    if pending is None:
        raise RedisError(b"ERR the entry is not pending")
    group.put(pending)
    group.save()


def _consumer(stream: Stream, words: list[bytes]) -> None:
    group, seen_ms, active_ms = _group(stream, words[0]), read_integer(words[2]), read_integer(words[3])
    if seen_ms < 0 or active_ms < NEVER:
        raise RedisError(b"ERR the times must not be negative, except for an active time of -1")
    consumer = group.consumer(words[1])
    if consumer is None:
        raise RedisError(b"ERR no such consumer")
    consumer.seen_ms, consumer.active_ms = seen_ms, active_ms
    group.save_consumer(consumer)


def _part(stream: Stream, words: list[bytes]) -> None:
    """Add the groups and idempotent IDs of a stream without entries, which is given as a payload of DUMP."""
    view = stream.db.view
    try:
        _, value = rdb_values.restore(words[0], view.pause, view.most_bytes)
    except (rdb.BadFormat, rdb.WrongFooter):
        value = None
    if not isinstance(value, StreamValue) or value.entries:
        raise RedisError(b"ERR Bad data format: the payload must be a stream without entries")
    add_part(stream, value)
    stream.save()


def _group(stream: Stream, name: bytes) -> Group:
    group = find_group(stream, name)
    if group is None:
        raise RedisError(b"NOGROUP No such consumer group")
    return group


_DETAILS: Final = {(b"PART", 1): _part, (b"IDMP", 2): _message, (b"PENDING", 2): _pending, (b"CONSUMER", 4): _consumer}
"""The function that writes each detail, by the detail's name and its number of further arguments."""
