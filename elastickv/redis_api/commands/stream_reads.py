"""XREAD and XREADGROUP: read entries of several streams, or wait for new ones."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice
from math import inf
from typing import Final

from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.arguments import timeout_milliseconds, wrap_int64
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError, c_string
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.codecs.replies import NULL_ARRAY, Raw, encode
from elastickv.redis_api.commands.streams import ELEMENTS_PER_ENTRY, entry_reply, range_reply
from elastickv.redis_api.execution.session import Block, Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, KeySpec, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.groups import UNKNOWN, Consumer, Group, find_group
from elastickv.redis_api.values.stream.pending_records import PendingEntry
from elastickv.redis_api.values.stream.streams import Stream, open_stream, read_stream

_SYNTAX: Final = Syntax("BLOCK ms", "COUNT count", "CLAIM ms", "GROUP group consumer", "NOACK", "STREAMS key")
_ONLY_GROUPED: Final = b"ERR The %b option is only supported by XREADGROUP. You called XREAD instead."
_NO_GROUP: Final = RedisError(b"ERR Missing GROUP option for XREADGROUP")
_BAD_IDLE: Final = RedisError(b"ERR min-idle-time is not an integer or out of range")
_NEGATIVE_IDLE: Final = RedisError(b"ERR min-idle-time must be a positive integer")
_NOT_IN_GROUP: Final = (
    b"ERR The %b ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by"
    b" specifying a proper ID, or use the > ID to get new messages. The %b ID would just return an empty result set."
)
_ELEMENTS_PER_DELIVERY: Final = 2 * ELEMENTS_PER_ENTRY
_STEPS = 1000
"""A command that waits cannot be a job. So CLAIM then reads at most this many pending entries at a time."""
_NEW_IN_XREAD: Final = RedisError(
    b"ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."
)


class _Request:
    def __init__(self) -> None:
        self.keys: list[bytes] = []
        self.ids: list[bytes] = []
        self.first_id = 0
        """The position of the first ID in argv."""
        self.count = 0
        """The value of COUNT; 0 for no limit."""
        self.timeout_ms = -1
        """The value of BLOCK; -1 without it."""
        self.group: bytes | None = None
        self.consumer = b""
        self.acknowledges = True
        """Whether delivered entries must be acknowledged (without NOACK)."""
        self.min_idle_ms = -1
        """The value of CLAIM; -1 without it."""


def _parse(call: Call, *, grouped: bool) -> _Request:
    argv = call.argv
    request = _Request()
    options = Options(_SYNTAX, argv, 1)
    while (option := options.next()) and option != b"STREAMS":
        if option == b"BLOCK":
            request.timeout_ms = timeout_milliseconds(options.value, call.now_ms)
        elif option == b"COUNT":
            request.count = max(read_integer(options.value), 0)
        elif not grouped:
            raise RedisError(_ONLY_GROUPED % option)
        elif option == b"CLAIM":
            request.min_idle_ms = read_integer(options.value, _BAD_IDLE)
            if request.min_idle_ms < 0:
                raise _NEGATIVE_IDLE
        elif option == b"GROUP":
            request.group, request.consumer = options.values()
        else:
            request.acknowledges = False
    if not option:
        raise SYNTAX
    first_key = options.at - 1
    if (len(argv) - first_key) % 2:
        name, symbol = (b"xreadgroup", b">") if grouped else (b"xread", b"$")
        raise RedisError(
            b"ERR Unbalanced '%b' list of streams: for each stream key an ID or '%b' must be specified."
            % (name, symbol)
        )
    request.first_id = (first_key + len(argv)) // 2
    request.keys, request.ids = argv[first_key : request.first_id], argv[request.first_id :]
    if grouped and request.group is None:
        raise _NO_GROUP
    return request


def find_streams(argv: Sequence[bytes]) -> list[bytes]:
    """The keys of XREAD and XREADGROUP."""
    at = 1
    while at < len(argv):
        option = argv[at].upper()
        if option == b"STREAMS":
            return list(argv[at + 1 : at + 1 + (len(argv) - at - 1) // 2])
        at += {b"BLOCK": 2, b"CLAIM": 2, b"COUNT": 2, b"GROUP": 3}.get(option, 1)
    return []


def _wait_seconds(argv: Sequence[bytes]) -> float | None:
    """The value of BLOCK. Groups, consumers and keys may have the names of options."""
    found: bytes | None = None
    at = 1
    while at + 1 < len(argv) and (option := argv[at].upper()) != b"STREAMS":
        if option == b"BLOCK":
            found = argv[at + 1]
        at += {b"NOACK": 1, b"GROUP": 3}.get(option, 2)
    try:
        return None if found is None else int(found) / 1000 or inf
    except (ValueError, OverflowError):
        return 0.0


def _by_stream(found: list[tuple[bytes, list[object]]], protocol: int) -> Reply:
    """The reply: a map in RESP3, an array in RESP2."""
    if protocol == 2:
        return [[name, entries] for name, entries in found]
    by_name = dict(found)
    if len(by_name) == len(found):
        return by_name
    # A stream that was requested twice occurs twice, which a dict cannot express.
    return Raw(b"%%%d\r\n" % len(found) + b"".join([encode(name, 3) + encode(entries, 3) for name, entries in found]))


@manual("""
    XREAD [COUNT count] [BLOCK milliseconds] STREAMS <streams: key... id...>
    Returns entries with greater IDs than the given ones, from one or more streams. With BLOCK, it waits for them.
    since: 5.0.0, complexity: O(N) for N entries returned
    history: 7.4.0 The ID + for the last entry.
    example: XREAD COUNT 10 STREAMS stream {middle}
    large: XREAD STREAMS stream 0
    many: [XADD s{j} 1 f v] => XREAD STREAMS [s{j}] [0]
""")
@COMMANDS.command(
    "xread",
    arity=-4,
    flags=Flag.READONLY | Flag.BLOCKING,
    find_keys=find_streams,
    wait_seconds=_wait_seconds,
    group="stream",
    key_specs=(KeySpec("RO ACCESS", keyword="STREAMS", start_from=1, last=-1, limit=2),),
)
def xread(call: Call) -> Reply:
    request = _parse(call, grouped=False)
    streams: list[Stream | None] = []
    after: list[int] = []
    for name, text in zip(request.keys, request.ids, strict=True):
        stream = read_stream(call.db, name)
        if text == b"$":
            after.append(stream.last if stream is not None else 0)
        elif text == b"+":
            after.append(max(stream.last - 1, 0) if stream is not None else 0)
        elif text == b">":
            raise _NEW_IN_XREAD
        else:
            after.append(ids.parse(text))
        streams.append(stream)
    found: list[tuple[bytes, list[object]]] = []
    for name, stream, last in zip(request.keys, streams, after, strict=True):
        if stream is None or last >= stream.last:
            continue
        entries = range_reply(stream, last + 1, ids.LAST, request.count)
        if entries:
            found.append((name, entries))
    if found:
        return _by_stream(found, call.protocol)
    if request.timeout_ms < 0:
        return NULL_ARRAY
    given_and_last = call.view.counted(zip(request.ids, after, strict=True))
    fixed = [text if text == b"+" else ids.text(last) for text, last in given_and_last]
    argv = [*call.argv[: request.first_id], *fixed]
    return call.block(request.keys, RecordType.STREAM, request.timeout_ms, argv=argv)


@manual("""
    XREADGROUP GROUP <group-block: group consumer> [COUNT count] [BLOCK milliseconds]
        [CLAIM min-idle-time:integer]@8.4.0 [NOACK] STREAMS <streams: key... id...>
    Delivers new entries to a consumer of a group, or returns its pending entries. With BLOCK, it waits for new entries.
    since: 5.0.0, complexity: O(N) for N entries returned
    history: 8.4.0 CLAIM.
    example: XCLAIM stream group two 0 {n}-1 => XREADGROUP GROUP group two STREAMS stream 0
    example: XGROUP SETID stream group 0 => XREADGROUP GROUP group two COUNT 10 STREAMS stream >
    large: XREADGROUP GROUP group one STREAMS stream 0
    large (Redis 8): XREADGROUP GROUP group two CLAIM 0 STREAMS stream >
    large: XGROUP SETID stream group 0 ; XREADGROUP GROUP group one COUNT {n} STREAMS stream >
    many: [XGROUP CREATE s{j} g 0 MKSTREAM] => XREADGROUP GROUP g c STREAMS [s{j}] [>]
""")
@COMMANDS.command(
    "xreadgroup",
    arity=-7,
    flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.BLOCKING | Flag.AT_ONCE,
    find_keys=find_streams,
    wait_seconds=_wait_seconds,
    group="stream",
    key_specs=(KeySpec("RO ACCESS", keyword="STREAMS", start_from=4, last=-1, limit=2),),
)
def xreadgroup(call: Call) -> Reply:  # noqa: C901
    request = _parse(call, grouped=True)
    wanted: list[tuple[bytes, Stream, Group, int | None]] = []
    opened: dict[bytes, tuple[Stream, Group]] = {}
    assert request.group is not None
    for name, text in zip(request.keys, request.ids, strict=True):
        stream = open_stream(call.db, name)
        group = find_group(stream, request.group) if stream is not None else None
        if stream is None or group is None:
            raise RedisError(
                b"NOGROUP No such key '%b' or consumer group '%b' in XREADGROUP with GROUP option"
                % (c_string(name), c_string(request.group))
            )
        if text in (b"$", b"+"):
            raise RedisError(_NOT_IN_GROUP % (text, text))
        last = ids.LAST if text == b">" else ids.parse(text)
        # Streams that are requested twice must share one object.
        stream, group = opened.setdefault(name, (stream, group))
        wanted.append((name, stream, group, None if last == ids.LAST else last))
        if last != ids.LAST or group.last < stream.last:
            call.view.before_change(min(request.count or stream.count, stream.count) * _ELEMENTS_PER_DELIVERY)
    waits: dict[bytes, int | None] = {}
    if request.min_idle_ms >= 0:
        waits = {name: _next_claim(call, group, request) for name, _, group, after in wanted if after is None}
    found: list[tuple[bytes, list[object]]] = []
    for name, stream, group, after in wanted:
        consumer = group.consumer(request.consumer)
        is_new = consumer is None
        if consumer is None:
            consumer = group.new_consumer(request.consumer, call.now_ms)
            call.db.notify(events.STREAM, b"xgroup-createconsumer", name)
        if after is not None:
            found.append((name, _history(call, stream, group, consumer, after, request.count)))
        else:
            entries = _claim(call, stream, group, consumer, request) if waits.get(name) == 0 else []
            _deliver(call, stream, group, consumer, request, entries)
            if entries:
                found.append((name, entries))
                if group.is_claimed_from and call.resumed is None:
                    call.state.wake(call.db, name)
            elif call.resumed and not is_new:
                continue  # the consumer's time was already updated when the command began to wait
        consumer.seen_ms = call.now_ms
        group.save_with_consumers()
    if found:
        return _by_stream(found, call.protocol)
    if request.timeout_ms < 0:
        return NULL_ARRAY
    reply = call.block(request.keys, None, request.timeout_ms)
    if waits and isinstance(reply, Block):
        reply.again_ms = min((max(wait_ms, 1) for wait_ms in waits.values() if wait_ms is not None), default=0)
    return reply


def _next_claim(call: Call, group: Group, request: _Request) -> int | None:
    """In how many milliseconds an entry can be claimed; None if there is none.

    What this writes does not change any reply, so the command may still be interrupted afterwards.
    """
    may_wait = request.timeout_ms >= 0 and not call.session.in_exec
    if not may_wait:
        call.view.before_change(group.pending * _ELEMENTS_PER_DELIVERY)
    before = group.claim_position
    wait_ms: int | None = 1
    if group.prepare_claims(_STEPS if may_wait else 0):
        for number, pending in enumerate(group.longest_idle(), start=1):
            if pending is not None:
                ready = pending.is_idle(call.now_ms, request.min_idle_ms)
                wait_ms = 0 if ready else pending.delivered_ms + request.min_idle_ms - call.now_ms
                break
            if may_wait and number == _STEPS:
                break
        else:
            wait_ms = None
    if group.claim_position != before:
        group.save()
    if wait_ms == 0:
        call.view.before_change(group.pending * _ELEMENTS_PER_DELIVERY)
    return wait_ms


def _claim(call: Call, stream: Stream, group: Group, consumer: Consumer, request: _Request) -> list[object]:
    """Deliver the pending entries that have been idle long enough to this consumer."""
    now = call.now_ms
    chosen: list[PendingEntry] = []
    for pending in islice(group.longest_idle(), _STEPS if call.resumed else None):
        if pending is None:
            continue
        if not pending.is_idle(now, request.min_idle_ms):
            break
        chosen.append(pending)
        if len(chosen) == request.count:
            break
    entries: list[object] = []
    for pending in chosen:
        idle = max(now - pending.delivered_ms, 0)
        entries.append([ids.text(pending.id), stream.get(pending.id), idle, pending.count])
        pending.delivered_ms = consumer.active_ms = now
        pending.count_delivery()
        group.change_owner(pending, consumer)
    return entries


def _deliver(
    call: Call, stream: Stream, group: Group, consumer: Consumer, request: _Request, entries: list[object]
) -> None:
    """Deliver entries that are new to the group to this consumer, and append them to `entries`."""
    if group.last >= stream.last or 0 < request.count == len(entries):
        return
    for entry in stream.range(group.last + 1, ids.LAST):
        id = entry[0]
        if group.entries_read != UNKNOWN and group.last >= stream.first and not stream.has_tombstones(group.last):
            group.entries_read = wrap_int64(
                group.entries_read + 1
            )  # it may overflow, because XGROUP accepts any number
        elif stream.added:
            group.entries_read = stream.distance(id)
        group.last = id
        if request.acknowledges:
            group.deliver(consumer, id, call.now_ms)
            consumer.active_ms = call.now_ms
        entries.append(entry_reply(entry) if request.min_idle_ms < 0 else [*entry_reply(entry), 0, 0])
        if len(entries) == request.count:
            break


def _history(call: Call, stream: Stream, group: Group, consumer: Consumer, after: int, count: int) -> list[object]:
    """The pending entries of the consumer. Entries that have been deleted have no fields."""
    entries: list[object] = []
    delivered = []
    for id in group.pending_ids(consumer, after + 1, ids.LAST):
        fields = stream.get(id)
        if fields is None:
            entries.append([ids.text(id), NULL_ARRAY])
        else:
            entries.append([ids.text(id), fields])
            delivered.append(id)
        if len(entries) == count:
            break
    for id in delivered:
        pending = group.find(id)
        assert pending is not None, "every entry in the index of a consumer is pending"
        pending.delivered_ms = call.now_ms
        pending.count_delivery()
        group.put(pending)
    return entries
