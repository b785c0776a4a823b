"""Commands for single members of sorted sets: ZADD, ZREM, ZSCORE, ZRANK and others.

ZRANGE is in `sorted_set_ranges`, ZPOPMIN and ZPOPMAX in `sorted_set_pops`, ZUNION and ZINTER in `sorted_set_algebra`.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.redis_api.codecs.arguments import double, string_to_float
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError, wrong_arity
from elastickv.redis_api.codecs.replies import NULL_ARRAY
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, KeySpan, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.zset import sorted_sets
from elastickv.redis_api.values.zset.score_keys import score_key, score_of
from elastickv.redis_api.values.zset.sorted_sets import SortedSet, note_new_member

command = partial(COMMANDS.command, group="sorted-set")

_READ: Final = Flag.READONLY | Flag.FAST
_ADD: Final = Flag.WRITE | Flag.DENYOOM | Flag.FAST

NX: Final = 1
XX: Final = 2
_GT: Final = 4
_LT: Final = 8
CH: Final = 16
_INCR: Final = 32
_OPTIONS: Final = {b"NX": NX, b"XX": XX, b"GT": _GT, b"LT": _LT, b"CH": CH, b"INCR": _INCR}

_NOT_A_NUMBER: Final = RedisError(b"ERR resulting score is not a number (NaN)")


def close_set(call: Call, name: bytes, found: SortedSet, event: bytes) -> None:
    """Store a changed sorted set and publish the keyspace event."""
    found.save()
    if call.databases.listener is not None:
        call.db.notify(events.ZSET, event, name)
        if not len(found):
            call.db.notify(events.GENERIC, b"del", name)


def leading_flags(argv: list[bytes], known: dict[bytes, int], flags: int = 0) -> tuple[int, int]:
    """The options after the key, and the position of the next word. `Options` would cost these commands more."""
    at = 2
    while at < len(argv) and (option := known.get(argv[at].upper(), 0)):
        flags |= option
        at += 1
    return flags, at


def _add(call: Call, given: int) -> Reply:
    argv = call.argv
    if len(argv) == 4 and not given:
        # The fast path for a single member. The argument is not an option if it is a number.
        score = string_to_float(argv[2])
        if score is not None:
            return _add_one(call, argv[1], score, argv[3])
    flags, at = leading_flags(argv, _OPTIONS, given)
    words = len(argv) - at
    if words % 2 or not words:
        raise SYNTAX
    if flags:
        _check_options(flags, words)
    scores = list(map(double, call.view.counted(argv[at::2])))
    if flags & _INCR:
        return _increment(call, argv[1], scores[0], argv[at + 1], flags)
    return add_members(call, argv[1], scores, argv[at + 1 :: 2], flags)


def _check_options(flags: int, words: int) -> None:
    if flags & NX and flags & XX:
        raise RedisError(b"ERR XX and NX options at the same time are not compatible")
    if (flags & (_GT | _LT) and flags & NX) or (flags & _GT and flags & _LT):
        raise RedisError(b"ERR GT, LT, and/or NX options at the same time are not compatible")
    if flags & _INCR and words > 2:
        raise RedisError(b"ERR INCR option supports a single increment-element pair")


def _add_one(call: Call, name: bytes, score: float, member: bytes) -> int:
    """ZADD of a single member without options."""
    db = call.db
    found = sorted_sets.find(db, name)
    if found is None:
        found = sorted_sets.new(db, name)
    new = score_key(score)
    old = found.key_of(member)
    if old == new:
        return 0
    found.set(member, old, new)
    if old is None:
        note_new_member(db, found, member)
    close_set(call, name, found, b"zadd")
    return int(old is None)


def add_members(call: Call, name: bytes, scores: list[float], members: list[bytes], flags: int = 0) -> int:
    """ZADD without INCR. Returns the number of added members, or of added and updated members with CH."""
    db = call.db
    found = sorted_sets.find(db, name)
    if found is None:
        if flags & XX:
            return 0
        found = sorted_sets.new(db, name)
    added = updated = 0
    for at, member in enumerate(call.view.counted(members)):
        new = score_key(scores[at])
        old = found.key_of(member)
        if old is None:
            if not flags & XX:
                found.set(member, None, new)
                note_new_member(db, found, member)
                added += 1
        elif new != old and not (flags & NX or (flags & _GT and new < old) or (flags & _LT and new > old)):
            found.set(member, old, new)
            updated += 1
    if added or updated:
        close_set(call, name, found, b"zadd")
    return added + updated if flags & CH else added


def _increment(call: Call, name: bytes, step: float, member: bytes, flags: int) -> float | None:
    """ZADD with INCR. Returns the new score, or None if the options prevent the update."""
    db = call.db
    found = sorted_sets.find(db, name)
    old = None if found is None else found.key_of(member)
    if found is None or old is None:
        if flags & XX:
            return None
        found = found or sorted_sets.new(db, name)
        found.set(member, None, score_key(step))
        note_new_member(db, found, member)
        close_set(call, name, found, b"zincr")
        return step
    if flags & NX:
        return None
    score = score_of(old) + step
    if score != score:
        raise _NOT_A_NUMBER
    new = score_key(score)
    if (flags & _GT and new <= old) or (flags & _LT and new >= old):
        return None
    if new != old:
        found.set(member, old, new)
        close_set(call, name, found, b"zincr")
    return score


@manual("""
    ZADD key [condition: NX | XX]@3.0.2 [comparison: GT | LT]@6.2.0 [CH(change)]@3.0.2 [INCR(increment)]@3.0.2
        <data: score member>...
    Adds members to a sorted set or updates their scores, and returns how many are new.
    since: 1.2.0, complexity: O(log(N)) for each member, in a set of N members
    history: 2.4.0 Takes several members.
    history: 3.0.2 Options XX, NX, CH and INCR.
    history: 6.2.0 Options GT and LT.
    key (zset): ZADD zset [{j} m{j}]
    key (other-zset): ZADD other-zset [{2*j} m{2*j} {2*j} n{2*j}]*{(n+1)//2}
    example: ZADD zset {middle} new{i}
    large: ZADD new [{j} m{j}]
    large: ZADD zset INCR 1 m1
    large: ZADD other-zset [{j} m{j}]
""")
@command("zadd", arity=-4, flags=_ADD | Flag.MANY_VALUES, key_access=("RW UPDATE",))
def zadd(call: Call) -> Reply:
    return _add(call, 0)


@manual("""
    ZINCRBY key increment:integer member
    Increments the score of a member in a sorted set, and returns the new score.
    since: 1.2.0, complexity: O(log(N)) in a set of N members
    example: ZINCRBY zset 100 m{i}
    large: ZINCRBY zset 1 m1
""")
@command("zincrby", arity=4, flags=_ADD, key_access=("RW ACCESS UPDATE",))
def zincrby(call: Call) -> Reply:
    # Redis parses options here, too, so "nx" as the increment is a syntax error.
    return _add(call, _INCR)


@manual("""
    ZREM key member...
    Removes members of a sorted set, and returns how many existed. A sorted set without members is deleted.
    since: 1.2.0, complexity: O(M*log(N)) for M members of a set of N
    history: 2.4.0 Takes several members.
    example: ZREM zset m{middle}
    large: ZREM zset [m{j}]
""")
@command(
    "zrem", arity=-3, flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.FAST, key_access=("RW DELETE",), members=KeySpan(2, -1)
)
def zrem(call: Call) -> Reply:
    _, name, *members = call.argv
    found = sorted_sets.find(call.db, name)
    if found is None:
        return 0
    removed = 0
    for member in members:
        old = found.key_of(member)
        if old is not None:
            found.drop(member, old)
            removed += 1
            if not len(found):
                break
    if removed:
        close_set(call, name, found, b"zrem")
    return removed


@manual("""
    ZCARD key
    Returns the number of members in a sorted set.
    since: 1.2.0, complexity: O(1)
    large: ZCARD zset
""")
@command("zcard", arity=2, flags=_READ, key_access=("RO",))
def zcard(call: Call) -> Reply:
    found = sorted_sets.read(call.db, call.argv[1])
    return 0 if found is None else len(found)


def _score(found: SortedSet, member: bytes) -> float | None:
    stored = found.key_of(member)
    return None if stored is None else score_of(stored)


@manual("""
    ZSCORE key member
    Returns the score of a member in a sorted set.
    since: 1.2.0, complexity: O(1)
    large: ZSCORE zset m1
""")
@command("zscore", arity=3, flags=_READ, key_access=("RO ACCESS",))
def zscore(call: Call) -> Reply:
    found = sorted_sets.read(call.db, call.argv[1])
    return None if found is None else _score(found, call.argv[2])


@manual("""
    ZMSCORE key member...
    Returns the scores of members in a sorted set; null for members that do not exist.
    since: 6.2.0, complexity: O(N) for N members requested
    example: ZMSCORE zset m1 m2
    large: ZMSCORE zset [m{j}]
""")
@command("zmscore", arity=-3, flags=_READ, key_access=("RO ACCESS",), members=KeySpan(2, -1))
def zmscore(call: Call) -> Reply:
    members = call.argv[2:]
    found = sorted_sets.read(call.db, call.argv[1])
    return [None if found is None else _score(found, member) for member in members]


def _rank(call: Call, *, reverse: bool) -> Reply:
    argv = call.argv
    if len(argv) > 4:
        raise wrong_arity(argv[0].lower().decode())
    with_score = len(argv) == 4
    if with_score and argv[3].upper() != b"WITHSCORE":
        raise SYNTAX
    found = sorted_sets.read(call.db, argv[1])
    stored = None if found is None else found.key_of(argv[2])
    if found is None or stored is None:
        return NULL_ARRAY if with_score else None
    rank = found.below(stored + argv[2])
    if reverse:
        rank = len(found) - 1 - rank
    return [rank, score_of(stored)] if with_score else rank


@manual("""
    ZRANK key member [WITHSCORE]@7.2.0
    Returns the rank of a member in a sorted set, in ascending order of scores.
    since: 2.0.0, complexity: O(log(N)) in a set of N members
    history: 7.2.0 Option WITHSCORE.
    large: ZRANK zset m1
""")
@command("zrank", arity=-3, flags=_READ, key_access=("RO ACCESS",))
def zrank(call: Call) -> Reply:
    return _rank(call, reverse=False)


@manual("""
    ZREVRANK key member [WITHSCORE]@7.2.0
    Returns the rank of a member in a sorted set, in descending order of scores.
    since: 2.0.0, complexity: O(log(N)) in a set of N members
    history: 7.2.0 Option WITHSCORE.
    large: ZREVRANK zset m1
""")
@command("zrevrank", arity=-3, flags=_READ, key_access=("RO ACCESS",))
def zrevrank(call: Call) -> Reply:
    return _rank(call, reverse=True)
