"""Commands for ranges of sorted sets, by rank, score or member: ZRANGE, ZCOUNT, ZREMRANGEBYSCORE and others."""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError
from elastickv.redis_api.codecs.options import NO_OPTIONS, Options, Syntax
from elastickv.redis_api.commands.score_ranges import Range, RankRange, lex_range, score_range
from elastickv.redis_api.commands.sorted_sets import close_set
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, KeySpan, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.result_size import ResultSize
from elastickv.redis_api.values.zset import sorted_sets
from elastickv.redis_api.values.zset.score_keys import SCORE_BYTES, member_of, score_of

command = partial(COMMANDS.command, group="sorted-set")

_TWO_KEYS: Final = KeySpan(1, 2, 1)
_LIMIT_NEEDS_BOUNDS: Final = RedisError(
    b"ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
)
_NO_SCORES_BY_LEX: Final = RedisError(b"ERR syntax error, WITHSCORES not supported in combination with BYLEX")

_SYNTAX: Final = Syntax("WITHSCORES", "LIMIT offset count", "REV", "BYSCORE", "BYLEX")
_RANK: Final = b"BYRANK"
"""Not an option of Redis: ZRANGE selects by rank when neither BYSCORE nor BYLEX is given."""
_SCORE: Final = b"BYSCORE"
_LEX: Final = b"BYLEX"


class _Query:
    """The parsed arguments of ZRANGE and its variants."""

    def __init__(self, bounds: Range, reverse: bool, offset: int, limit: int, with_scores: bool) -> None:
        self.range = bounds
        self.reverse = reverse
        self.offset = offset
        self.limit = limit
        """Negative: no limit."""
        self.with_scores = with_scores

    def ranks(self, found: sorted_sets.SortedSet) -> tuple[int, int]:
        """The ranks within LIMIT. The range is empty unless the first is lower."""
        start, stop = self.range.ranks(found, reverse=self.reverse)
        # A negative offset returns no members, as in Redis.
        if self.offset:
            if self.offset < 0:
                return 0, 0
            if self.reverse:
                stop -= self.offset
            else:
                start += self.offset
        if 0 <= self.limit < stop - start:
            if self.reverse:
                start = stop - self.limit
            else:
                stop = start + self.limit
        return start, stop

    def entries(self, found: sorted_sets.SortedSet) -> list[bytes]:
        start, stop = self.ranks(found)
        if start >= stop:
            return []
        entries = found.slice(start, stop)
        if self.reverse:
            entries.reverse()
        return entries


def _query(words: list[bytes], *, by: bytes = b"", reverse: bool | None = None, store: bool = False) -> _Query:
    """Parse `min max [options]`. `by` and `reverse` are given if the name of the command determines them."""
    low, high = words[0], words[1]
    with_scores = False
    offset, limit = 0, -1
    options = Options(_SYNTAX, words, 2) if len(words) > 2 else NO_OPTIONS
    while option := options.next():
        if option == b"WITHSCORES" and not store:
            with_scores = True
        elif option == b"LIMIT":
            offset, limit = read_integer(options.value), read_integer(options.values()[1])
        elif option == b"REV" and reverse is None:
            reverse = True
        elif option in (_SCORE, _LEX) and not by:
            by = option
        else:
            raise SYNTAX
    if by in (b"", _RANK):
        if limit != -1:
            raise _LIMIT_NEEDS_BOUNDS
        return _Query(RankRange(read_integer(low), read_integer(high)), bool(reverse), 0, -1, with_scores)
    if by == _LEX and with_scores:
        raise _NO_SCORES_BY_LEX
    if reverse:
        low, high = high, low
    bounds = score_range(low, high) if by == _SCORE else lex_range(low, high)
    return _Query(bounds, bool(reverse), offset, limit, with_scores)


def reply_with_scores(call: Call, entries: list[bytes]) -> Reply:
    """Members with their scores: an array of pairs in RESP3, a flat array in RESP2."""
    if call.protocol == 3:
        return [[member_of(entry), score_of(entry)] for entry in call.view.counted(entries)]
    flat: list[object] = []
    for entry in call.view.counted(entries):
        flat.append(member_of(entry))
        flat.append(score_of(entry))
    return flat


def members_of(call: Call, entries: list[bytes]) -> list[bytes]:
    return [member_of(entry) for entry in call.view.counted(entries)]


def _range(by: bytes, reverse: bool | None, call: Call) -> Reply:
    query = _query(call.argv[2:], by=by, reverse=reverse)
    found = sorted_sets.read(call.db, call.argv[1])
    if found is None:
        return []
    entries = query.entries(found)
    return reply_with_scores(call, entries) if query.with_scores else members_of(call, entries)


manual("""
    ZRANGE key start stop [sortby: BYSCORE | BYLEX]@6.2.0 [REV]@6.2.0 [LIMIT <limit: offset count>]@6.2.0 [WITHSCORES]
    Returns the members of a sorted set within a range of ranks, scores or members.
    since: 1.2.0, complexity: O(log(N)+M) for M members of a set of N
    history: 6.2.0 Options REV, BYSCORE, BYLEX and LIMIT.
    example: ZRANGE zset {middle} {middle}
    example: ZRANGE zset 0 99 WITHSCORES
    example: ZRANGE zset -inf +inf BYSCORE LIMIT {middle} 10
    large: ZRANGE zset 0 -1 WITHSCORES

    ZREVRANGE key start:integer stop:integer [WITHSCORES]
    Returns the members of a sorted set within a range of ranks, in descending order of scores.
    since: 1.2.0, complexity: O(log(N)+M) for M members of a set of N
    example: ZREVRANGE zset 0 9
    large: ZREVRANGE zset 0 -1

    ZRANGEBYSCORE key min:double max:double [WITHSCORES]@2.0.0 [LIMIT <limit: offset count>]
    Returns the members of a sorted set within a range of scores.
    since: 1.0.5, complexity: O(log(N)+M) for M members of a set of N
    history: 2.0.0 Option WITHSCORES.
    example: ZRANGEBYSCORE zset {middle} +inf LIMIT 0 10
    large: ZRANGEBYSCORE zset -inf +inf

    ZREVRANGEBYSCORE key max:double min:double [WITHSCORES] [LIMIT <limit: offset count>]
    Returns the members of a sorted set within a range of scores, in descending order.
    since: 2.2.0, complexity: O(log(N)+M) for M members of a set of N
    history: 2.1.6 Exclusive bounds.
    example: ZREVRANGEBYSCORE zset {middle} -inf LIMIT 0 10
    large: ZREVRANGEBYSCORE zset +inf -inf

    ZRANGEBYLEX key min max [LIMIT <limit: offset count>]
    Returns the members of a sorted set within a lexicographical range. All members must have the same score.
    since: 2.8.9, complexity: O(log(N)+M) for M members of a set of N
    example: ZRANGEBYLEX zset - + LIMIT 0 10
    large: ZRANGEBYLEX zset - +

    ZREVRANGEBYLEX key max min [LIMIT <limit: offset count>]
    Returns the members of a sorted set within a lexicographical range, in reverse order. All members must have the same
        score.
    since: 2.8.9, complexity: O(log(N)+M) for M members of a set of N
    example: ZREVRANGEBYLEX zset + - LIMIT 0 10
    large: ZREVRANGEBYLEX zset + -
""")
for _name, _by, _reverse in (
    ("zrange", b"", None),
    ("zrevrange", _RANK, True),
    ("zrangebyscore", _SCORE, False),
    ("zrevrangebyscore", _SCORE, True),
    ("zrangebylex", _LEX, False),
    ("zrevrangebylex", _LEX, True),
):
    command(_name, arity=-4, flags=Flag.READONLY, key_access=("RO ACCESS",))(partial(_range, _by, _reverse))


@manual("""
    ZRANGESTORE dst:key src:key#1 min max [sortby: BYSCORE | BYLEX] [REV] [LIMIT <limit: offset count>]
    Stores a range of a sorted set at another key, and returns its number of members.
    since: 6.2.0, complexity: O(log(N)+M) for M members of a set of N
    example: ZRANGESTORE new zset 0 9
    large: ZRANGESTORE new zset 0 -1
""")
@command(
    "zrangestore",
    arity=-5,
    flags=Flag.WRITE | Flag.DENYOOM,
    keys=_TWO_KEYS,
    key_access=("OW UPDATE", "RO ACCESS"),
)
def zrangestore(call: Call) -> Reply:
    _, destination, source, *words = call.argv
    query = _query(words, store=True)
    found = sorted_sets.read(call.db, source)
    entries: list[bytes] = []
    if found is not None:
        start, stop = query.ranks(found)
        stored = ResultSize(call.view, RecordType.ZSET)
        stored.expect(stop - start)
        entries = list(stored.adding(call.view.counted(found.between(start, stop)), SCORE_BYTES))
    return store_result(call, destination, entries, b"zrangestore")


def store_result(call: Call, destination: bytes, entries: list[bytes], event: bytes) -> int:
    """Store sorted entries at the destination, and return their number. If there are none, delete the destination."""
    db = call.db
    if entries:
        sorted_sets.store(db, destination, entries)
        db.notify(events.ZSET, event, destination)
    elif db.delete(destination):
        db.notify(events.GENERIC, b"del", destination)
    return len(entries)


@manual("""
    ZCOUNT key min:double max:double
    Returns the number of members in a sorted set within a range of scores.
    since: 2.0.0, complexity: O(log(N)) in a set of N members
    large: ZCOUNT zset -inf +inf
""")
@command("zcount", arity=4, flags=Flag.READONLY | Flag.FAST, key_access=("RO ACCESS",))
def zcount(call: Call) -> Reply:
    return _count(call, score_range(call.argv[2], call.argv[3]))


@manual("""
    ZLEXCOUNT key min max
    Returns the number of members in a sorted set within a lexicographical range. All members must have the same score.
    since: 2.8.9, complexity: O(log(N)) in a set of N members
    large: ZLEXCOUNT zset - +
""")
@command("zlexcount", arity=4, flags=Flag.READONLY | Flag.FAST, key_access=("RO ACCESS",))
def zlexcount(call: Call) -> Reply:
    return _count(call, lex_range(*call.argv[2:]))


def _count(call: Call, bounds: Range) -> Reply:
    found = sorted_sets.read(call.db, call.argv[1])
    if found is None:
        return 0
    start, stop = bounds.ranks(found)
    return max(stop - start, 0)


@manual("""
    ZREMRANGEBYRANK key start:integer stop:integer
    Removes the members of a sorted set within a range of ranks, and returns their number.
    since: 2.0.0, complexity: O(log(N)+M) for M members of a set of N
    example: ZREMRANGEBYRANK zset 100 101
    large: ZREMRANGEBYRANK zset 1 -1
""")
@command("zremrangebyrank", arity=4, flags=Flag.WRITE | Flag.NEVER_GROWS, key_access=("RW DELETE",))
def zremrangebyrank(call: Call) -> Reply:
    first, last = read_integer(call.argv[2]), read_integer(call.argv[3])
    return _remove(call, RankRange(first, last), b"zremrangebyrank")


@manual("""
    ZREMRANGEBYSCORE key min:double max:double
    Removes the members of a sorted set within a range of scores, and returns their number.
    since: 1.2.0, complexity: O(log(N)+M) for M members of a set of N
    example: ZREMRANGEBYSCORE zset {middle} {middle}
    large: ZREMRANGEBYSCORE zset 1 +inf
""")
@command("zremrangebyscore", arity=4, flags=Flag.WRITE | Flag.NEVER_GROWS, key_access=("RW DELETE",))
def zremrangebyscore(call: Call) -> Reply:
    return _remove(call, score_range(*call.argv[2:]), b"zremrangebyscore")


@manual("""
    ZREMRANGEBYLEX key min max
    Removes the members of a sorted set within a lexicographical range, and returns their number. All members must have
        the same score.
    since: 2.8.9, complexity: O(log(N)+M) for M members of a set of N
    example: ZUNIONSTORE zset 1 zset WEIGHTS 0 => ZREMRANGEBYLEX zset "[m{i}" "[m{i}"
    large: ZREMRANGEBYLEX zset - +
    large (varies): ZREMRANGEBYLEX zset "[m2" +
""")
@command("zremrangebylex", arity=4, flags=Flag.WRITE | Flag.NEVER_GROWS, key_access=("RW DELETE",))
def zremrangebylex(call: Call) -> Reply:
    return _remove(call, lex_range(*call.argv[2:]), b"zremrangebylex")


def _remove(call: Call, bounds: Range, event: bytes) -> Reply:
    name = call.argv[1]
    found = sorted_sets.find(call.db, name)
    if found is None:
        return 0
    start, stop = bounds.ranks(found)
    if start >= stop:
        return 0
    found.remove(start, stop)
    close_set(call, name, found, event)
    return stop - start
