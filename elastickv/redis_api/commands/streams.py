"""Commands that add, read, delete and trim entries. XREAD is in `stream_reads`, XGROUP in `stream_groups`."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import Final

from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import NO_SUCH_KEY, SYNTAX, RedisError, wrong_arity
from elastickv.redis_api.codecs.options import NO_OPTIONS, Options, Syntax
from elastickv.redis_api.codecs.replies import NULL_ARRAY, OK
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.backlog import Backlog
from elastickv.redis_api.values.stream.groups import References
from elastickv.redis_api.values.stream.producers import Producers, automatic_id, message_of
from elastickv.redis_api.values.stream.streams import Entry, Stream, add_next, open_stream, read_stream

command = partial(COMMANDS.command, group="stream")

ON_REFERENCES: Final = (b"KEEPREF", b"DELREF", b"ACKED")
"""What to do with an entry that a group has not acknowledged: delete it, delete it and its references, or keep it."""
_XRANGE_SYNTAX: Final = Syntax("COUNT count")
_XSETID_SYNTAX: Final = Syntax("ENTRIESADDED count", "MAXDELETEDID id")
_MAX_LIMIT: Final = 1_000_000
_IDEMPOTENT_TWICE: Final = RedisError(b"ERR syntax error, IDMP/IDMPAUTO specified multiple times")
_IDEMPOTENT_WITH_ID: Final = RedisError(b"ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs")
_BOTH_STRATEGIES: Final = RedisError(b"ERR syntax error, MAXLEN and MINID options at the same time are not compatible")
_NEGATIVE_LENGTH: Final = RedisError(b"ERR The MAXLEN argument must be >= 0.")
_NEGATIVE_LIMIT: Final = RedisError(b"ERR The LIMIT argument must be >= 0.")
_LIMIT_ALONE: Final = RedisError(b"ERR syntax error, LIMIT cannot be used without specifying a trimming strategy")
_LIMIT_EXACT: Final = RedisError(b"ERR syntax error, LIMIT cannot be used without the special ~ option")
_NO_STRATEGY: Final = RedisError(b"ERR syntax error, XTRIM must be called with a trimming strategy")
_ZERO_ID: Final = RedisError(b"ERR The ID specified in XADD must be greater than 0-0")
_EXHAUSTED: Final = RedisError(b"ERR The stream has exhausted the last possible ID, unable to add more items")
_SMALLER_ID: Final = RedisError(b"ERR The ID specified in XADD is equal or smaller than the target stream top item")
_BAD_ADDED: Final = RedisError(b"ERR entries_added must be positive")
_SETID_BELOW_GIVEN: Final = RedisError(
    b"ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id"
)
_SETID_BELOW_DELETED: Final = RedisError(b"ERR The ID specified in XSETID is smaller than current max_deleted_entry_id")
_SETID_BELOW_TOP: Final = RedisError(b"ERR The ID specified in XSETID is smaller than the target stream top item")
_SETID_TOO_FEW: Final = RedisError(
    b"ERR The entries_added specified in XSETID is smaller than the target stream length"
)

ELEMENTS_PER_ENTRY: Final = 3
"""For `will_read`: an entry takes as long as this many elements of other collections."""
_SHORT_RANGE: Final = 512


def entry_reply(entry: Entry) -> list[object]:
    """An entry as in replies: [ID, fields]."""
    return [ids.text(entry[0]), entry[1]]


def range_reply(stream: Stream, start: int, end: int, count: int, *, reverse: bool = False) -> list[object]:
    """At most `count` entries (0: all), for a command that only reads."""
    found: list[object] = []
    for entry in stream.range(start, end, reverse=reverse):
        found.append(entry_reply(entry))
        if len(found) == count:
            break
        if len(found) == _SHORT_RANGE:
            # What has been read is lost when the command starts again as a job, so decide early.
            stream.db.view.will_read(min(count or stream.count, stream.count) * ELEMENTS_PER_ENTRY)
    return found


def parsed_ids(words: Iterable[bytes]) -> list[int]:
    return [ids.parse(word) for word in words]


class _Options:
    """The options of XADD and XTRIM."""

    def __init__(self) -> None:
        self.next = 0
        """The position of the first argument after the options."""
        self.create = True
        self.trims = False
        self.most: int | None = None
        """The value of MAXLEN; None with MINID."""
        self.min_id = 0
        self.approximate = False
        self.limit: int | None = None
        self.on_references = b""
        self.producer = b""
        self.idempotent_id = b""
        """Empty with IDMPAUTO."""

    def will_trim(self, stream: Stream) -> None:
        """Tell the database how much work `trim` may be."""
        excess = stream.count - (self.most or 0)
        if self.on_references in (b"DELREF", b"ACKED") and excess >= 0:
            stream.db.view.before_change((excess + 1) * (stream.groups + 1))
            if self.on_references == b"ACKED":
                stream.db.view.before_change((excess + References(stream).pending) * stream.groups)
        elif not self.approximate:
            stream.db.view.before_change(excess)
        elif self.limit is not None:
            stream.db.view.before_change(min(excess, self.limit or excess))

    def trim(self, call: Call, stream: Stream) -> int:
        limit = self.limit
        if limit is None:
            limit = 0
            if self.approximate:
                limit = 100 * call.databases.limits.stream_node_entries
                limit = 10_000 if limit <= 0 else min(limit, _MAX_LIMIT)
        if self.on_references in (b"DELREF", b"ACKED"):
            references = References(stream)
            removed = 0 if limit else references.trim_unreferenced(stream, self.most, self.min_id, self.on_references)
            if self.on_references == b"ACKED":
                return removed + references.trim_acknowledged(stream, self.most, self.min_id, limit)
            removed += stream.trim_if(stream.stored(0, ids.LAST), references.remove, self.most, self.min_id, limit)
            references.save()
            return removed
        return stream.trim(most=self.most, min_id=self.min_id, approximate=self.approximate, limit=limit)


def _options(argv: list[bytes], *, adding: bool) -> _Options:  # noqa: C901
    """Parse the options, which begin at the third argument. For XADD they end before the ID."""
    found = _Options()
    at = 2
    while at < len(argv):
        option = argv[at].upper()
        more = len(argv) - 1 - at
        if adding and option == b"*":
            break
        if option in (b"MAXLEN", b"MINID") and more:
            if found.trims:
                raise _BOTH_STRATEGIES
            found.trims = True
            found.approximate = False
            if more >= 2 and argv[at + 1] in (b"~", b"="):
                found.approximate = argv[at + 1] == b"~"
                at += 1
            at += 1
            if option == b"MAXLEN":
                found.most = read_integer(argv[at])
                if found.most < 0:
                    raise _NEGATIVE_LENGTH
            else:
                found.min_id = ids.parse(argv[at])
        elif option == b"LIMIT" and more:
            at += 1
            found.limit = read_integer(argv[at])
            if found.limit < 0:
                raise _NEGATIVE_LIMIT
        elif adding and option == b"NOMKSTREAM":
            found.create = False
        elif option in ON_REFERENCES and not found.on_references:
            found.on_references = option
        elif adding and ((option == b"IDMPAUTO" and more) or (option == b"IDMP" and more >= 2)):
            at = _idempotence(found, argv, at)
        elif adding:
            ids.parse_for_adding(argv[at])
            if found.producer:
                raise _IDEMPOTENT_WITH_ID
            break
        else:
            raise SYNTAX
        at += 1
    found.next = at
    if found.limit and not found.trims:
        raise _LIMIT_ALONE
    if not adding and not found.trims:
        raise _NO_STRATEGY
    if found.limit is not None and not found.approximate:
        raise _LIMIT_EXACT
    return found


def _idempotence(found: _Options, argv: list[bytes], at: int) -> int:
    """Parse IDMP or IDMPAUTO. Returns the position of its last argument."""
    option = argv[at].upper()
    if found.producer:
        raise _IDEMPOTENT_TWICE
    found.producer = argv[at + 1]
    if not found.producer:
        raise RedisError(b"ERR syntax error, %b requires a non-empty producer ID" % option)
    if option == b"IDMPAUTO":
        return at + 1
    found.idempotent_id = argv[at + 2]
    if not found.idempotent_id:
        raise RedisError(b"ERR syntax error, IDMP requires a non-empty idempotent ID")
    return at + 2


@manual("""
    XADD key [NOMKSTREAM]@6.2.0 [condition: KEEPREF | DELREF | ACKED]@8.2.0
        [idmp: IDMPAUTO pid | IDMP <idmp: pid iid>]@8.6.0
        [trim: <strategy: MAXLEN | MINID@6.2.0> [operator: =(equal) | ~(approximately)] threshold [LIMIT count]@6.2.0]
        <id-selector: *(auto-id) | id> <data: field value>...
    Appends an entry to a stream, and returns its ID.
    since: 5.0.0, complexity: O(1); O(N) when N entries are trimmed, or are pending and kept by ACKED
    history: 6.2.0 NOMKSTREAM, MINID and LIMIT.
    history: 7.0.0 IDs of the form <ms>-*.
    history: 8.2.0 KEEPREF, DELREF and ACKED.
    history: 8.6.0 IDMP and IDMPAUTO.
    key (stream): [XADD stream {j+1}-1 field v{j}]*{n+1} ; XGROUP CREATE stream group 0
        ; XREADGROUP GROUP group one COUNT {n} STREAMS stream >
    example (varies): XADD stream * f v
    example (varies): XADD stream MAXLEN {n} * f v
    example (varies): XADD stream MAXLEN ~ {n} * f v
    example (Redis 8, varies): XADD stream IDMP producer {i} * f v
    large (varies): XADD stream MAXLEN 1 * f v
    large (Redis 8, varies): XADD stream DELREF MAXLEN ~ 1 * f v
    large (Redis 8, varies): XADD stream ACKED MAXLEN ~ {n-1} * f v
    large (Redis 8, varies): XADD stream IDMPAUTO producer * [m{j} v{j}]
""")
@command(
    "xadd",
    arity=-5,
    flags=Flag.WRITE | Flag.DENYOOM | Flag.FAST | Flag.MANY_VALUES,
    key_access=("RW UPDATE",),
)
def xadd(call: Call) -> Reply:  # noqa: C901
    argv = call.argv
    added = None
    if argv[2] == b"*" and len(argv) % 2:
        added = add_next(call.db, argv[1], argv[3:])
    elif len(argv) >= 8 and not len(argv) % 2 and argv[5] == b"*" and argv[3] == b"~" and argv[2].upper() == b"MAXLEN":
        added = add_next(call.db, argv[1], argv[6:], read_integer(argv[4]))
    if added is not None:
        call.db.notify(events.STREAM, b"xadd", argv[1])
        return b"%d-%d" % (added[0], added[1])
    options = _options(argv, adding=True)
    words = argv[options.next + 1 :]
    if len(words) < 2 or len(words) % 2:
        raise wrong_arity("xadd")
    given = None if argv[options.next] == b"*" else ids.parse_for_adding(argv[options.next])
    if given == (0, False):
        raise _ZERO_ID
    stream = open_stream(call.db, argv[1])
    if stream is None:
        if not options.create:
            return None
        stream = Stream(call.db, argv[1], None)
    producers = Producers(stream) if options.producer else None
    message = b""
    if producers is not None:
        message = message_of(options.producer, options.idempotent_id or automatic_id(words, call.view.pause))
        earlier = producers.find(message)
        if earlier is not None:
            producers.duplicates += 1
            producers.save()
            return ids.text(earlier)
    if stream.last == ids.LAST:
        raise _EXHAUSTED
    if options.trims:
        options.will_trim(stream)
    id = _next_id(stream, given, call.now_ms)
    stream.append(id, words)
    if producers is not None:
        producers.remember(message, id)
        producers.save()
    trimmed = options.trim(call, stream) if options.trims else 0
    stream.save()
    call.db.notify(events.STREAM, b"xadd", argv[1])
    if trimmed:
        call.db.notify(events.STREAM, b"xtrim", argv[1])
    return ids.text(id)


def _next_id(stream: Stream, given: tuple[int, bool] | None, now_ms: int) -> int:
    last = stream.last
    if given is None:
        return max(now_ms << 64, last + 1)
    id, automatic = given
    if automatic and id >> 64 == last >> 64:
        if last & ids.SEQUENCE == ids.SEQUENCE:
            raise _SMALLER_ID
        return last + 1
    if id <= last:
        raise _SMALLER_ID
    return id


@manual("""
    XLEN key
    Returns the number of entries in a stream.
    since: 5.0.0, complexity: O(1)
    large: XLEN stream
""")
@command("xlen", arity=2, flags=Flag.READONLY | Flag.FAST, key_access=("RO",))
def xlen(call: Call) -> Reply:
    stream = read_stream(call.db, call.argv[1])
    return stream.count if stream is not None else 0


def _range(call: Call, *, reverse: bool) -> Reply:
    argv = call.argv
    first, second = (argv[3], argv[2]) if reverse else (argv[2], argv[3])
    start, end = ids.interval_start(first), ids.interval_end(second)
    count: int | None = None
    options = Options(_XRANGE_SYNTAX, argv, 4) if len(argv) > 4 else NO_OPTIONS
    while options.next():
        count = max(read_integer(options.value), 0)
    stream = read_stream(call.db, argv[1])
    if stream is None:
        return []
    if count == 0:
        return NULL_ARRAY
    return range_reply(stream, start, end, count or 0, reverse=reverse)


@manual("""
    XRANGE key start end [COUNT count]
    Returns the entries of a stream within a range of IDs.
    since: 5.0.0, complexity: O(N) for N entries returned
    history: 6.2.0 Exclusive ranges.
    example: XRANGE stream {middle} + COUNT 10
    large: XRANGE stream - +
""")
@command("xrange", arity=-4, flags=Flag.READONLY, key_access=("RO ACCESS",))
def xrange(call: Call) -> Reply:
    return _range(call, reverse=False)


@manual("""
    XREVRANGE key end start [COUNT count]
    Returns the entries of a stream within a range of IDs, in reverse order.
    since: 5.0.0, complexity: O(N) for N entries returned
    history: 6.2.0 Exclusive ranges.
    example: XREVRANGE stream + - COUNT 10
    large: XREVRANGE stream + -
""")
@command("xrevrange", arity=-4, flags=Flag.READONLY, key_access=("RO ACCESS",))
def xrevrange(call: Call) -> Reply:
    return _range(call, reverse=True)


@manual("""
    XDEL key id...
    Deletes entries of a stream, and returns how many existed.
    since: 5.0.0, complexity: O(1) for each ID
    example: XDEL stream {middle}-1
    large: XDEL stream [{j+2}-1]
""")
@command("xdel", arity=-3, flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.FAST, key_access=("RW DELETE",))
def xdel(call: Call) -> Reply:
    argv = call.argv
    stream = open_stream(call.db, argv[1])
    if stream is None:
        return 0
    deleted = sum(map(stream.delete, parsed_ids(call.view.counted(argv[2:]))))
    if deleted:
        stream.save()
        call.db.notify(events.STREAM, b"xdel", argv[1])
    return deleted


@manual("""
    XTRIM key <trim: <strategy: MAXLEN | MINID@6.2.0> [operator: =(equal) | ~(approximately)] threshold
        [LIMIT count]@6.2.0 [condition: KEEPREF | DELREF | ACKED]@8.2.0>
    Deletes the oldest entries of a stream, down to a length or up to an ID, and returns their number.
    since: 5.0.0, complexity: O(N) for N entries that are removed, or are pending and kept by ACKED
    history: 6.2.0 MINID and LIMIT.
    history: 8.2.0 KEEPREF, DELREF and ACKED.
    example: XTRIM stream MINID {i}
    large: XTRIM stream MAXLEN 10
    large: XTRIM stream MINID {n//2}
""")
@command("xtrim", arity=-4, flags=Flag.WRITE | Flag.NEVER_GROWS, key_access=("RW DELETE",))
def xtrim(call: Call) -> Reply:
    options = _options(call.argv, adding=False)
    stream = open_stream(call.db, call.argv[1])
    if stream is None:
        return 0
    removed = options.trim(call, stream)
    if removed:
        stream.save()
        call.db.notify(events.STREAM, b"xtrim", call.argv[1])
    return removed


@manual("""
    XSETID key last-id [ENTRIESADDED entries-added:integer]@7.0.0 [MAXDELETEDID max-deleted-id]@7.0.0
    Sets the last ID of a stream, for tools that copy streams.
    since: 5.0.0, complexity: O(1)
    history: 7.0.0 ENTRIESADDED and MAXDELETEDID.
    large: XSETID stream 999999999-1
""")
@command("xsetid", arity=-3, flags=Flag.WRITE | Flag.DENYOOM | Flag.FAST, key_access=("RW UPDATE",))
def xsetid(call: Call) -> Reply:
    argv = call.argv
    id = ids.parse(argv[2])
    added = -1
    max_deleted = 0
    options = Options(_XSETID_SYNTAX, argv, 3)
    while option := options.next():
        if option == b"ENTRIESADDED" and (added := read_integer(options.value)) < 0:
            raise _BAD_ADDED
        if option == b"MAXDELETEDID" and id < (max_deleted := ids.parse(options.value)):
            raise _SETID_BELOW_GIVEN
    stream = open_stream(call.db, argv[1])
    if stream is None:
        raise NO_SUCH_KEY
    if id < stream.max_deleted:
        raise _SETID_BELOW_DELETED
    if stream.count:
        if id < stream.last_entry():
            raise _SETID_BELOW_TOP
        if added != -1 and stream.count > added:
            raise _SETID_TOO_FEW
    if id < stream.last:
        Backlog(stream).forget()  # new entries may get IDs that it has passed
        stream.forget_tallies()
    stream.last = id
    if added != -1:
        stream.added = added
    if max_deleted:
        stream.max_deleted = max_deleted
    stream.save()
    call.db.notify(events.STREAM, b"xsetid", argv[1])
    return OK
