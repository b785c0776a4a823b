"""Commands for pending entries, which were delivered but not acknowledged: XACK, XNACK, XPENDING and the claims."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import Final

from elastickv.redis_api.codecs.arguments import INT64_MAX, integer_between
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError, c_string
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.codecs.replies import NULL_ARRAY
from elastickv.redis_api.commands.stream_groups import no_group
from elastickv.redis_api.commands.streams import parsed_ids
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.groups import Consumer, Group, find_group
from elastickv.redis_api.values.stream.pending_records import PendingEntry
from elastickv.redis_api.values.stream.streams import Stream, open_stream, read_stream
from elastickv.thresholds import THRESHOLDS

command = partial(COMMANDS.command, group="stream")

_XNACK_SYNTAX: Final = Syntax("IDS count", "RETRYCOUNT count", "FORCE")
_XCLAIM_SYNTAX: Final = Syntax("FORCE", "JUSTID", "IDLE ms", "TIME unix-ms", "RETRYCOUNT count", "LASTID id")
_XAUTOCLAIM_SYNTAX: Final = Syntax("COUNT count", "JUSTID")
_BETWEEN_PAUSES: Final = 64
_BAD_COUNT: Final = RedisError(b"ERR COUNT must be > 0")
_ATTEMPTS: Final = 10
"""XAUTOCLAIM reads at most COUNT times this many pending entries."""
_MAX_COUNT: Final = INT64_MAX // 16


def _bad(what: bytes) -> RedisError:
    return RedisError(b"ERR Invalid %b" % what)


def _unrecognized(command: bytes, option: bytes) -> RedisError:
    return RedisError(b"ERR Unrecognized %b option '%b'" % (command, c_string(option)))


def _open_group(call: Call) -> tuple[Stream, Group] | None:
    stream = open_stream(call.db, call.argv[1])
    if stream is None:
        return None
    group = find_group(stream, call.argv[2])
    return None if group is None else (stream, group)


def _needed_group(call: Call) -> tuple[Stream, Group]:
    opened = _open_group(call)
    if opened is None:
        raise no_group(call.argv[1], call.argv[2])
    return opened


def _save_and_wake(call: Call, group: Group) -> None:
    """Save changes that may let a blocked XREADGROUP CLAIM have an entry earlier than it has expected."""
    group.save_with_consumers()
    if group.is_claimed_from:
        call.state.wake(call.db, call.argv[1])


@manual("""
    XACK key group id...
    Acknowledges entries, and returns how many of them were pending.
    since: 5.0.0, complexity: O(1) for each ID
    example: XACK stream group {middle}-1
    large: XACK stream group [{j+2}-1]
""")
@command("xack", arity=-4, flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.FAST, key_access=("RW UPDATE",))
def xack(call: Call) -> Reply:
    opened = _open_group(call)
    if opened is None:
        return 0
    _, group = opened
    acknowledged = sum(map(group.acknowledge, parsed_ids(call.view.counted(call.argv[3:]))))
    if acknowledged:
        group.save_with_consumers()
    return acknowledged


def _nack_options(argv: list[bytes]) -> tuple[list[bytes], int | None, bool]:
    """Parse the options of XNACK: (IDs, RETRYCOUNT, FORCE)."""
    words: list[bytes] = []
    retries = None
    options = Options(_XNACK_SYNTAX, argv, 4, partial(_unrecognized, b"XNACK"))
    while option := options.next():
        if option == b"IDS":
            count = integer_between(options.value, 1, 2**31 - 1, RedisError(b"ERR numids must be a positive integer"))
            words = options.take(count, RedisError(b"ERR number of IDs doesn't match numids"))
        elif option == b"RETRYCOUNT":
            retries = read_integer(options.value)
            if retries < 0:
                raise RedisError(b"ERR Invalid RETRYCOUNT value, must be >= 0")
    if not words:
        raise RedisError(b"ERR syntax error, expected IDS keyword")
    return words, retries, b"FORCE" in options.given


@manual("""
    XNACK key group <mode: SILENT | FAIL | FATAL> IDS <ids: numids id...> [RETRYCOUNT count] [FORCE]
    Takes pending entries away from their consumers, so that others can claim them at once, and returns their number.
    since: 8.8.0, complexity: O(1) for each ID
    example (Redis 8): XNACK stream group FAIL IDS 1 {middle}-1
    large (Redis 8): XNACK stream group FAIL IDS {n} [{j+2}-1]
""")
@command(
    "xnack",
    arity=-7,
    flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.FAST,
    key_access=("RW UPDATE",),
)
def xnack(call: Call) -> Reply:
    stream, group = _needed_group(call)
    mode = call.argv[3].upper()
    if mode not in (b"SILENT", b"FAIL", b"FATAL"):
        raise RedisError(b"ERR mode must be SILENT, FAIL, or FATAL")
    words, retries, force = _nack_options(call.argv)
    if retries is None and mode == b"FATAL":
        retries = INT64_MAX
    released = 0
    for id in parsed_ids(call.view.counted(words)):
        pending = group.find(id)
        if pending is not None:
            pending.count = max(pending.count - int(mode == b"SILENT"), 0) if retries is None else retries
            pending.delivered_ms = 0
            group.change_owner(pending, group.no_owner)
        elif force and stream.has(id):
            group.add(group.no_owner, PendingEntry(id, 0, 0, retries or 0))
        else:
            continue
        released += 1
    if released:
        _save_and_wake(call, group)
    return released


@manual("""
    XPENDING key group [filters: [IDLE min-idle-time:integer]@6.2.0 start end count [consumer]]
    Returns a summary of the pending entries of a consumer group, or a list of them.
    since: 5.0.0, complexity: O(N) for N entries returned or, with IDLE, compared; O(C) for C consumers in the summary
    history: 6.2.0 IDLE and exclusive intervals.
    example: XPENDING stream group
    example: XPENDING stream group - + 10
    example: XPENDING stream group - + 100 one
    example: XCLAIM stream group two 0 {n}-1 => XPENDING stream group - + 10 two
    large: XPENDING stream group
    large: XPENDING stream group - + {n}
""")
@command("xpending", arity=-3, flags=Flag.READONLY, key_access=("RO ACCESS",))
def xpending(call: Call) -> Reply:  # noqa: C901
    argv = call.argv
    if len(argv) != 3 and not 6 <= len(argv) <= 9:
        raise SYNTAX
    min_idle = start = end = count = 0
    name: bytes | None = None
    if len(argv) > 3:
        at = 3
        if argv[3].upper() == b"IDLE":
            min_idle = read_integer(argv[4])
            if len(argv) < 8:
                raise SYNTAX
            at = 5
        count = max(read_integer(argv[at + 2]), 0)
        start, end = ids.interval_start(argv[at]), ids.interval_end(argv[at + 1])
        if at + 3 < len(argv):
            name = argv[at + 3]
    stream = read_stream(call.db, argv[1])
    group = find_group(stream, argv[2]) if stream is not None else None
    if group is None:
        raise no_group(argv[1], argv[2])
    if len(argv) == 3:
        return _summary(group)
    if name is not None:
        consumer = group.consumer(name)
        if consumer is None:
            return []
        entries = _pending_of(group, consumer, start, end)
    else:
        entries = group.all_pending(start, end)
    found: list[object] = []
    if not count:
        return found
    for pending in entries:
        if not pending.is_idle(call.now_ms, min_idle):
            continue
        idle = max(call.now_ms - pending.delivered_ms, 0) if pending.consumer else -1
        owner = group.numbered(pending.consumer)
        found.append([ids.text(pending.id), owner.name, idle, pending.count])
        if len(found) == count:
            break
    return found


def _pending_of(group: Group, consumer: Consumer, start: int, end: int) -> Iterable[PendingEntry]:
    for id in group.pending_ids(consumer, start, end):
        pending = group.find(id)
        assert pending is not None, "every entry in the index of a consumer is pending"
        yield pending


def _summary(group: Group) -> Reply:
    if not group.pending:
        return [0, None, None, NULL_ARRAY]
    first = next(iter(group.all_pending(0, ids.LAST)))
    last = next(iter(group.all_pending(0, ids.LAST, reverse=True)))
    owners = [[consumer.name, b"%d" % consumer.pending] for consumer in group.consumers() if consumer.pending]
    return [group.pending, ids.text(first.id), ids.text(last.id), owners]


def _claimant(call: Call, group: Group) -> Consumer:
    name = call.argv[3]
    consumer = group.consumer(name)
    if consumer is None:
        consumer = group.new_consumer(name, call.now_ms)
        call.db.notify(events.STREAM, b"xgroup-createconsumer", call.argv[1])
    consumer.seen_ms = call.now_ms
    return consumer


@manual("""
    XCLAIM key group consumer min-idle-time id... [IDLE ms:integer] [TIME unix-time-milliseconds] [RETRYCOUNT count]
        [FORCE] [JUSTID] [LASTID lastid]
    Changes the owner of pending entries that have been idle for a minimum time.
    since: 5.0.0, complexity: O(1) for each ID
    example: XCLAIM stream group two 0 {middle}-1
    large: XCLAIM stream group two 0 [{j+2}-1]
""")
@command("xclaim", arity=-6, flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.FAST, key_access=("RW UPDATE",))
def xclaim(call: Call) -> Reply:  # noqa: C901
    argv = call.argv
    now = call.now_ms
    stream, group = _needed_group(call)
    min_idle = max(read_integer(argv[4], _bad(b"min-idle-time argument for XCLAIM")), 0)
    wanted: list[int] = []
    at = 5
    while at < len(argv):
        try:
            wanted.append(ids.parse(argv[at]))
        except RedisError:
            break
        at += 1
        if not at % _BETWEEN_PAUSES:
            call.view.pause()
    delivered = retries = -1
    last = 0
    options = Options(_XCLAIM_SYNTAX, argv, at, partial(_unrecognized, b"XCLAIM"))
    while option := options.next():
        if option in (b"IDLE", b"TIME", b"RETRYCOUNT"):
            number = read_integer(options.value, _bad(b"%b option argument for XCLAIM" % option))
            if option == b"IDLE":
                delivered = now - number
            elif option == b"TIME":
                delivered = number
            else:
                retries = number
        elif option == b"LASTID":
            last = ids.parse(options.value)
    force, just_id = b"FORCE" in options.given, b"JUSTID" in options.given
    group.last = max(group.last, last)
    if delivered < 0 or delivered > now:
        delivered = now
    consumer = _claimant(call, group)
    claimed: list[object] = []
    for id in wanted:
        pending = group.find(id)
        fields = stream.get(id)
        if fields is None:
            if pending is not None:
                group.remove_pending(pending)
            continue
        if pending is None:
            if not force:
                continue
            pending = PendingEntry(id, consumer.number, delivered, 1)
            group.add(consumer, pending)
        elif not pending.is_idle(now, min_idle):
            continue
        pending.delivered_ms = delivered
        if retries >= 0:
            pending.count = retries
        elif not just_id:
            pending.count_delivery()
        group.change_owner(pending, consumer)
        consumer.active_ms = now
        claimed.append(ids.text(id) if just_id else [ids.text(id), fields])
    _save_and_wake(call, group)
    return claimed


@manual("""
    XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID]
    Finds pending entries that have been idle for a minimum time, and changes their owner.
    since: 6.2.0, complexity: O(1) if COUNT is small
    history: 7.0.0 A third element in the reply: IDs of deleted entries.
    example: XAUTOCLAIM stream group two 0 {middle} COUNT 10
    example: XAUTOCLAIM stream group two 1000000 0 COUNT 10
    large: XAUTOCLAIM stream group two 0 0 COUNT {n}
""")
@command("xautoclaim", arity=-6, flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.FAST, key_access=("RW DELETE",))
def xautoclaim(call: Call) -> Reply:
    call.view.before_change(THRESHOLDS.many_elements + 1)  # Redis calls it fast, but it may read many large entries
    argv = call.argv
    now = call.now_ms
    min_idle = max(read_integer(argv[4], _bad(b"min-idle-time argument for XAUTOCLAIM")), 0)
    start = ids.interval_start(argv[5])
    count = 100
    options = Options(_XAUTOCLAIM_SYNTAX, argv, 6)
    while option := options.next():
        if option == b"COUNT":
            count = integer_between(options.value, 1, _MAX_COUNT, _BAD_COUNT)
    just_id = b"JUSTID" in options.given
    stream, group = _needed_group(call)
    consumer = _claimant(call, group)
    attempts = count * _ATTEMPTS
    claimed: list[object] = []
    deleted: list[object] = []
    following = 0
    chosen: list[tuple[PendingEntry, list[bytes] | None]] = []
    for pending in group.all_pending(start, ids.LAST):
        if not attempts or not count:
            following = pending.id
            break
        attempts -= 1
        fields = stream.get(pending.id)
        if fields is None or pending.is_idle(now, min_idle):
            chosen.append((pending, fields))
            count -= 1
    for pending, fields in chosen:
        if fields is None:
            group.remove_pending(pending)
            deleted.append(ids.text(pending.id))
            continue
        pending.delivered_ms = now
        if not just_id:
            pending.count_delivery()
        group.change_owner(pending, consumer)
        consumer.active_ms = now
        claimed.append(ids.text(pending.id) if just_id else [ids.text(pending.id), fields])
    group.save_with_consumers()
    return [ids.text(following), claimed, deleted]
