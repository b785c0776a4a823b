"""ZPOPMIN, ZPOPMAX, ZMPOP and their blocking variants; ZRANDMEMBER and ZSCAN."""

from __future__ import annotations

from functools import partial

from elastickv.redis_api.codecs.arguments import MAX_DRAWS, draw_options, positive, timeout_seconds
from elastickv.redis_api.codecs.errors import OUT_OF_RANGE, SYNTAX
from elastickv.redis_api.codecs.replies import format_double
from elastickv.redis_api.commands import counted_pops, scan_options
from elastickv.redis_api.commands.sorted_set_ranges import reply_with_scores
from elastickv.redis_api.commands.sorted_sets import close_set
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, KeySpan, Reply, timeout_at
from elastickv.redis_api.values import paced_draws
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.zset import sorted_sets
from elastickv.redis_api.values.zset.score_keys import SCORE_BYTES, member_of, score_of
from elastickv.redis_api.values.zset.sorted_sets import SKIPLIST, SortedSet

command = partial(COMMANDS.command, group="sorted-set")


def pop(call: Call, name: bytes, found: SortedSet, count: int, *, highest: bool) -> list[bytes]:
    """Remove up to `count` entries with the lowest or highest scores, and return them in this order."""
    size = len(found)
    count = min(count, size)
    if count == 1:
        rank = size - 1 if highest else 0
        entries = found.slice(rank, rank + 1)
        found.drop(member_of(entries[0]), entries[0][:SCORE_BYTES])
    elif highest:
        entries = found.cut(size - count, size)
        entries.reverse()
    else:
        entries = found.cut(0, count)
    close_set(call, name, found, b"zpopmax" if highest else b"zpopmin")
    return entries


def _pop(highest: bool, call: Call) -> Reply:
    argv = call.argv
    if len(argv) > 3:
        raise SYNTAX
    count = positive(argv[2]) if len(argv) == 3 else 1
    found = sorted_sets.find(call.db, argv[1])
    if found is None or not count:
        return []
    call.view.before_change(min(count, len(found)))
    entries = pop(call, argv[1], found, count, highest=highest)
    if len(argv) == 2:
        return [member_of(entries[0]), score_of(entries[0])]
    return reply_with_scores(call, entries)


manual("""
    ZPOPMIN key [count]
    Removes the members of a sorted set that have the lowest scores, and returns them with their scores.
    since: 5.0.0, complexity: O(log(N)*M) for M members of a set of N
    example: ZPOPMIN zset
    large: ZPOPMIN zset {n}

    ZPOPMAX key [count]
    Removes the members of a sorted set that have the highest scores, and returns them with their scores.
    since: 5.0.0, complexity: O(log(N)*M) for M members of a set of N
    example: ZPOPMAX zset
    large: ZPOPMAX zset {n}
""")
for _name, _highest in (("zpopmin", False), ("zpopmax", True)):
    command(
        _name,
        arity=-2,
        flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.FAST,
        key_access=("RW ACCESS DELETE",),
    )(partial(_pop, _highest))


def _pop_first(call: Call, names: list[bytes], count: int, *, highest: bool) -> tuple[bytes, list[bytes]] | None:
    """Pop from the first key that exists; None when none exists."""
    for name in names:
        found = sorted_sets.find(call.db, name)
        if found is not None:
            call.view.before_change(min(count, len(found)))
            return name, pop(call, name, found, count, highest=highest)
    return None


def _blocking_pop(highest: bool, call: Call) -> Reply:
    argv = call.argv
    timeout = timeout_seconds(argv[-1], call.now_ms)
    names = argv[1:-1]
    popped = _pop_first(call, names, 1, highest=highest)
    if popped is None:
        return call.block(names, RecordType.ZSET, timeout)
    name, [entry] = popped
    return [name, member_of(entry), score_of(entry)]


manual("""
    BZPOPMIN key... timeout:double
    Removes the member with the lowest score from the first sorted set that has one; waits if none has.
    since: 5.0.0, complexity: O(log(N)) in a set of N members
    history: 6.0.0 The timeout may be a fraction.
    large: BZPOPMIN zset 0
    many: BZPOPMIN [k{j}] 0.001

    BZPOPMAX key... timeout:double
    Removes the member with the highest score from the first sorted set that has one; waits if none has.
    since: 5.0.0, complexity: O(log(N)) in a set of N members
    history: 6.0.0 The timeout may be a fraction.
    large: BZPOPMAX zset 0
    many: BZPOPMAX [k{j}] 0.001
""")
for _name, _highest in (("bzpopmin", False), ("bzpopmax", True)):
    command(
        _name,
        arity=-3,
        flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.BLOCKING | Flag.FAST,
        keys=KeySpan(1, -2, 1),
        key_access=("RW ACCESS DELETE",),
        wait_seconds=timeout_at(-1),
    )(partial(_blocking_pop, _highest))


def _pop_counted(call: Call, names: list[bytes], count: int, highest: bool) -> Reply:
    popped = _pop_first(call, names, count, highest=highest)
    if popped is None:
        return None
    name, entries = popped
    return [name, [[member_of(entry), score_of(entry)] for entry in call.view.counted(entries)]]


manual("""
    ZMPOP numkeys key... <where: MIN | MAX> [COUNT count]
    Removes members with the lowest or highest scores from the first sorted set that has any.
    since: 7.0.0, complexity: O(K) + O(M*log(N)) for K keys, and M members of a set of N
    example: ZMPOP 1 zset MIN
    large: ZMPOP 1 zset MIN COUNT {n}
    many: ZMPOP {n} [k{j}] MIN

    BZMPOP timeout:double numkeys key... <where: MIN | MAX> [COUNT count]
    Removes members with the lowest or highest scores from the first sorted set that has any; waits if none has.
    since: 7.0.0, complexity: O(K) + O(M*log(N)) for K keys, and M members of a set of N
    example: BZMPOP 0 1 zset MIN
    large: BZMPOP 0 1 zset MIN COUNT {n}
    many: BZMPOP 0.001 {n} [k{j}] MIN
""")
counted_pops.declare("zmpop", "sorted-set", RecordType.ZSET, {b"MIN": False, b"MAX": True}, _pop_counted)


@manual("""
    ZRANDMEMBER key [options: count [WITHSCORES]]
    Returns random members of a sorted set; with a negative count, members may repeat.
    since: 6.2.0, complexity: O(N*log(M)) for N members in the reply, of a set of M
    example: ZRANDMEMBER zset 10
    large: ZRANDMEMBER zset <{n//2}|{n-1}|-{n}>
""")
@command("zrandmember", arity=-2, flags=Flag.READONLY, key_access=("RO ACCESS",))
def zrandmember(call: Call) -> Reply:
    argv = call.argv
    rng = call.databases.rng
    if len(argv) == 2:
        found = sorted_sets.read(call.db, argv[1])
        if found is None:
            return None
        _before_draw(call, found)
        rank = rng.randrange(len(found))
        return member_of(found.slice(rank, rank + 1)[0])
    count, with_scores = draw_options(argv, b"WITHSCORES")
    found = sorted_sets.read(call.db, argv[1])
    if found is None or not count:
        return []
    if count < -MAX_DRAWS:
        raise OUT_OF_RANGE
    size = len(found)
    call.view.will_read(min(count, size) if count > 0 else -count)
    if count >= size:
        entries = found.slice(0, size)
    else:
        _before_draw(call, found)
        if count > 0:
            ranks = paced_draws.sample(call.view, range(size), count, rng)
        else:
            ranks = paced_draws.choices(call.view, range(size), -count, rng)
        if 2 * len(ranks) >= size:  # reading all members costs less
            every = found.slice(0, size)
            entries = [every[rank] for rank in call.view.counted(ranks)]
        else:
            entries = [found.slice(rank, rank + 1)[0] for rank in call.view.counted(ranks)]
    call.will_reply(sum(map(len, entries)))
    return reply_with_scores(call, entries) if with_scores else list(map(member_of, call.view.counted(entries)))


def _before_draw(call: Call, sorted_set: sorted_sets.SortedSet) -> None:
    if isinstance(sorted_set, sorted_sets.SplitSet):
        call.view.before_draw()


@manual("""
    ZSCAN key cursor:integer [MATCH pattern] [COUNT count] [NOSCORES]@8.0.0
    Iterates over the members and scores of a sorted set; the cursor 0 begins and ends the iteration.
    since: 2.8.0, complexity: O(1) for a call, O(N) for a complete iteration over N members
    history: 8.0.0 Option NOSCORES.
    example: ZSCAN zset 0
    large (varies): ZSCAN zset 0 COUNT {n}
""")
@command("zscan", arity=-3, flags=Flag.READONLY, key_access=("RO ACCESS",))
def zscan(call: Call) -> Reply:
    argv = call.argv
    at = scan_options.cursor(argv[2])
    found = sorted_sets.read(call.db, argv[1])
    if found is None:
        return [b"0", []]
    options = scan_options.scan_options(argv[3:], names_option=b"NOSCORES")
    following, entries = found.scan_step(at, options.count)
    # Only here does Redis print the scores of skiplists with all digits.
    text = _all_digits if found.encoding == SKIPLIST else format_double
    words: list[bytes] = []
    for entry in call.view.counted(entries):
        member = member_of(entry)
        if options.matches is None or options.matches(member):
            words += (member,) if options.names_only else (member, text(score_of(entry)))
    return [b"%d" % following, words]


def _all_digits(score: float) -> bytes:
    return b"%.17g" % score
