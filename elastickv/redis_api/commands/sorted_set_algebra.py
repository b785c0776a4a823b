"""Union, intersection and difference of sorted sets. Sources may also be sets, whose members have the score 1."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import Final

from elastickv.redis_api.codecs.arguments import double, positive
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import SYNTAX, WRONG_TYPE, RedisError
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.commands.sorted_set_ranges import members_of, reply_with_scores, store_result
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, ONE_KEY, Flag, KeySpec, Reply, counted_keys
from elastickv.redis_api.values.paced_sorting import paced_sorted
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.result_size import ResultSize
from elastickv.redis_api.values.set import sets
from elastickv.redis_api.values.zset import sorted_sets
from elastickv.redis_api.values.zset.score_keys import member_of, score_key, score_of
from elastickv.redis_api.values.zset.sorted_sets import SortedSet
from elastickv.thresholds import THRESHOLDS

command = partial(COMMANDS.command, group="sorted-set")

Scores = Mapping[bytes, float]

_SPECS: Final = (KeySpec("RO ACCESS", index=1, counted=(0, 1, 1)),)
_STORE_SPECS: Final = (KeySpec("OW UPDATE", index=1), KeySpec("RO ACCESS", index=2, counted=(0, 1, 1)))
_SCANNED_PER_LOOKUP: Final = 2
"""Reading this many members in order costs less than looking one up."""
_SYNTAX: Final = Syntax("WEIGHTS", "AGGREGATE function", "WITHSCORES", "LIMIT limit")
_NOT_A_WEIGHT: Final = RedisError(b"ERR weight value is not a float")
_NEGATIVE_LIMIT: Final = RedisError(b"ERR LIMIT can't be negative")


def _sum(score: float, other: float) -> float:
    total = score + other
    return total if total == total else 0.0


def _lower(score: float, other: float) -> float:
    return other if other < score else score


def _higher(score: float, other: float) -> float:
    return other if other > score else score


_AGGREGATES: Final = {b"SUM": _sum, b"MIN": _lower, b"MAX": _higher, b"COUNT": _sum}
"""COUNT is the sum with all scores taken as 1."""


class _Source:
    """A set or sorted set, which is only read as far as necessary."""

    def __init__(self, call: Call, name: bytes) -> None:
        self.name = name
        self._sorted: SortedSet | None = None
        self._set: sets.Set | None = None
        self.counts = False
        """Whether all scores are taken as 1."""
        self.loaded: Scores | None = None
        """All scores, if they were read in order."""
        self.size = 0
        record = call.db.read(name)
        if record is None:
            return
        if record.type is RecordType.ZSET:
            self._sorted = sorted_sets.opened(call.db, name, record)
            self.size = len(self._sorted)
        elif record.type is RecordType.SET:
            self._set = sets.opened(call.db, record)
            self.size = len(self._set)
        else:
            raise WRONG_TYPE

    def score(self, member: bytes) -> float | None:
        if self.loaded is not None:
            return self.loaded.get(member)
        if self._sorted is None:
            return 1.0 if self._set is not None and member in self._set else None
        key = self._sorted.key_of(member)
        return None if key is None else 1.0 if self.counts else score_of(key)

    def items(self) -> Iterator[tuple[bytes, float]]:
        if self._set is not None:
            for member in self._set.members():
                yield member, 1.0
        elif self._sorted is not None:
            for start in range(0, self.size, THRESHOLDS.combined_at_once):
                for entry in self._sorted.slice(start, min(start + THRESHOLDS.combined_at_once, self.size)):
                    yield member_of(entry), 1.0 if self.counts else score_of(entry)


class _Request:
    """The parsed arguments."""

    def __init__(self, sources: list[_Source], weights: list[float]) -> None:
        self.sources = sources
        self.weights = weights
        self.aggregate: Callable[[float, float], float] = _sum
        self.with_scores = False
        self.limit = 0
        """The LIMIT of ZINTERCARD; 0: no limit."""
        self.stored: ResultSize | None = None
        """The size of the result, if it will be stored."""


def _request(call: Call, name: str, at: int, *, weighted: bool, store: bool, card: bool = False) -> _Request:
    """Parse the arguments from numkeys on, which is at position `at`. As in Redis, sources are read before options."""
    argv = call.argv
    count = read_integer(argv[at])
    if count < 1:
        raise RedisError(b"ERR at least 1 input key is needed for '%b' command" % name.encode())
    at += 1
    if count > len(argv) - at:
        raise SYNTAX
    request = _Request([_Source(call, key) for key in argv[at : at + count]], [1.0] * count)
    if store:
        request.stored = ResultSize(call.view, RecordType.ZSET)
    counts = False
    options = Options(_SYNTAX, argv, at + count)
    while option := options.next():
        if option == b"WEIGHTS" and weighted:
            request.weights = [double(word, _NOT_A_WEIGHT) for word in options.take(count)]
        elif option == b"AGGREGATE" and weighted and (function := options.value.upper()) in _AGGREGATES:
            request.aggregate, counts = _AGGREGATES[function], function == b"COUNT"
        elif option == b"WITHSCORES" and not store and not card:
            request.with_scores = True
        elif option == b"LIMIT" and card:
            request.limit = positive(options.value, _NEGATIVE_LIMIT)
        else:
            raise SYNTAX
    for source in request.sources:
        source.counts = counts
    return request


def _by_size(request: _Request) -> list[tuple[_Source, float]]:
    """The sources in the order of Redis, smallest first, because the order affects the rounding of summed scores."""
    return sorted(zip(request.sources, request.weights, strict=True), key=lambda pair: pair[0].size)


def _weighted(score: float, weight: float) -> float:
    product = score * weight
    return product if product == product else 0.0


def _union(call: Call, request: _Request) -> Scores:
    stored = request.stored
    if stored is not None:
        stored.expect(max([source.size for source in request.sources]))
    call.view.will_read(sum([source.size for source in request.sources]))
    result: dict[bytes, float] = {}
    aggregate = request.aggregate
    for source, weight in _by_size(request):
        for member, score in call.view.counted(source.items()):
            product = _weighted(score, weight)
            if member in result:
                product = aggregate(result[member], product)
            elif stored is not None:
                stored.add(len(member))
            result[member] = product
    return result


def _intersection(call: Call, request: _Request) -> Scores:
    ordered = _by_size(request)
    (first, first_weight), others = ordered[0], ordered[1:]
    aggregate, stored = request.aggregate, request.stored
    result: dict[bytes, float] = {}
    if stored is not None and all(source.name == first.name for source, _ in others):
        stored.expect(first.size)
    if not request.limit:
        call.view.will_read(first.size * len(ordered))
    for member, score in _candidates(call, request, first, others[0][0] if others else None):
        call.view.count(len(ordered))
        total = _weighted(score, first_weight)
        for source, weight in others:
            other = source.score(member)
            if other is None:
                break
            total = aggregate(total, other * weight)
        else:
            result[member] = total
            if stored is not None:
                stored.add(len(member))
            if len(result) == request.limit:
                break
    return result


def _candidates(call: Call, request: _Request, first: _Source, second: _Source | None) -> Iterator[tuple[bytes, float]]:
    """The items of the smallest source. Each is looked up in the second, which is loaded if that is cheaper.

    A large one is not loaded as long as the result so far suggests that it cannot be stored."""
    items = first.items()
    if second is not None and not request.limit and second.size <= _SCANNED_PER_LOOKUP * first.size:
        if request.stored is not None and second.size > THRESHOLDS.combined_at_once:
            for seen, item in enumerate(items, start=1):
                yield item
                if seen >= THRESHOLDS.combined_at_once and request.stored.may_fit(first.size / seen):
                    break
            else:
                return
        second.loaded = dict(call.view.counted(second.items()))
    yield from items


def _difference(call: Call, request: _Request) -> Scores:
    first, others, stored = request.sources[0], request.sources[1:], request.stored
    if any(other.name == first.name for other in others):
        return {}
    call.view.will_read(first.size + sum([min(first.size, other.size) for other in others]))
    items = call.view.counted(first.items())
    if stored is None:
        return _without(call, items, others)
    stored.expect(first.size - sum([other.size for other in others]))
    result: dict[bytes, float] = {}
    for batch in stored.batches(items, lambda item: len(item[0])):
        for member, score in call.view.counted(_without(call, call.view.counted(batch), others).items()):
            stored.add(len(member))
            result[member] = score
    return result


def _without(call: Call, items: Iterable[tuple[bytes, float]], others: list[_Source]) -> Scores:
    result = dict(items)
    for other in others:
        if other.size <= len(result):
            for member, _ in call.view.counted(other.items()):
                result.pop(member, None)
        else:
            for member in call.view.counted(list(result)):
                if other.score(member) is not None:
                    del result[member]
    return result


def _entries(call: Call, scores: Scores) -> list[bytes]:
    return paced_sorted(call.view, [score_key(score) + member for member, score in call.view.counted(scores.items())])


def _combined(call: Call, *, name: str, combine: Callable[[Call, _Request], Scores], weighted: bool) -> Reply:
    request = _request(call, name, 1, weighted=weighted, store=False)
    entries = _entries(call, combine(call, request))
    return reply_with_scores(call, entries) if request.with_scores else members_of(call, entries)


def _stored(call: Call, *, name: str, combine: Callable[[Call, _Request], Scores], weighted: bool) -> Reply:
    request = _request(call, name, 2, weighted=weighted, store=True)
    return store_result(call, call.argv[1], _entries(call, combine(call, request)), name.encode())


manual("""
    ZUNION numkeys key... [WEIGHTS weight...] [AGGREGATE <aggregate: SUM | MIN | MAX | COUNT@8.8.0>] [WITHSCORES]
    Returns the union of sorted sets.
    since: 6.2.0, complexity: O(N)+O(M*log(M)) for N members in all and M in the result
    history: 8.8.0 AGGREGATE COUNT.
    large: ZUNION 2 zset other-zset WITHSCORES
    many: [ZADD k{j} 1 a] => ZUNION {n} [k{j}] WEIGHTS [2]

    ZUNIONSTORE destination numkeys key#1... [WEIGHTS weight...] [AGGREGATE <aggregate: SUM | MIN | MAX | COUNT@8.8.0>]
    Stores the union of sorted sets at a key, and returns its number of members.
    since: 2.0.0, complexity: O(N)+O(M*log(M)) for N members in all and M in the result
    history: 8.8.0 AGGREGATE COUNT.
    large: ZUNIONSTORE new 2 zset other-zset
    many: [ZADD k{j} 1 a] => ZUNIONSTORE new {n} [k{j}] WEIGHTS [2]

    ZINTER numkeys key... [WEIGHTS weight...] [AGGREGATE <aggregate: SUM | MIN | MAX | COUNT@8.8.0>] [WITHSCORES]
    Returns the intersection of sorted sets.
    since: 6.2.0, complexity: O(N*K)+O(M*log(M)) for K sets, the smallest of N members, and M members in the result
    history: 8.8.0 AGGREGATE COUNT.
    example: ZADD few 1 m1 2 x => ZINTER 2 zset few
    large: ZINTER 2 zset other-zset
    many: [ZADD k{j} 1 a] => ZINTER {n} [k{j}] WEIGHTS [2]

    ZINTERSTORE destination numkeys key#1... [WEIGHTS weight...] [AGGREGATE <aggregate: SUM | MIN | MAX | COUNT@8.8.0>]
    Stores the intersection of sorted sets at a key, and returns its number of members.
    since: 2.0.0, complexity: O(N*K)+O(M*log(M)) for K sets, the smallest of N members, and M members in the result
    history: 8.8.0 AGGREGATE COUNT.
    example: ZADD few 1 m1 2 x => ZINTERSTORE new 2 zset few
    large: ZINTERSTORE new 2 zset other-zset
    many: [ZADD k{j} 1 a] => ZINTERSTORE new {n} [k{j}] WEIGHTS [2]

    ZDIFF numkeys key... [WITHSCORES]
    Returns the difference of sorted sets: the members of the first one that are in no other one.
    since: 6.2.0, complexity: O(N*K)+O(M*log(M)) for K sets, the first of N members, and M members in the result
    example: ZADD few 1 m1 2 x => ZDIFF 2 few zset
    large: ZDIFF 2 zset other-zset
    many: [ZADD k{j} 1 a] => ZDIFF {n} [k{j}]

    ZDIFFSTORE destination numkeys key#1...
    Stores the difference of sorted sets at a key, and returns its number of members.
    since: 6.2.0, complexity: O(N*K)+O(M*log(M)) for K sets, the first of N members, and M members in the result
    example: ZADD few 1 m1 2 x => ZDIFFSTORE new 2 few zset
    large: ZDIFFSTORE new 2 zset other-zset
    many: [ZADD k{j} 1 a] => ZDIFFSTORE new {n} [k{j}]
""")
_reads = partial(command, arity=-3, flags=Flag.READONLY, find_keys=counted_keys(1), key_specs=_SPECS)
_stores = partial(
    command,
    arity=-4,
    flags=Flag.WRITE | Flag.DENYOOM,
    keys=ONE_KEY,
    find_keys=counted_keys(2, 1),
    key_specs=_STORE_SPECS,
)
for _name, _combine, _is_weighted in (
    ("zunion", _union, True),
    ("zinter", _intersection, True),
    ("zdiff", _difference, False),
):
    _reads(_name)(partial(_combined, name=_name, combine=_combine, weighted=_is_weighted))
    _stores(f"{_name}store")(partial(_stored, name=f"{_name}store", combine=_combine, weighted=_is_weighted))


@manual("""
    ZINTERCARD numkeys key... [LIMIT limit]
    Returns the number of members in the intersection of sorted sets, up to a limit.
    since: 7.0.0, complexity: O(N*K) at most, for K sets, the smallest of N members
    example: ZADD few 1 m1 2 x => ZINTERCARD 2 zset few
    example: ZINTERCARD 2 zset other-zset LIMIT 10
    large: ZINTERCARD 2 zset other-zset
    many: [ZADD k{j} 1 a] => ZINTERCARD {n} [k{j}]
""")
@_reads("zintercard")
def zintercard(call: Call) -> Reply:
    request = _request(call, "zintercard", 1, weighted=False, store=False, card=True)
    for source in request.sources:
        source.counts = True  # this saves decoding the scores
    return len(_intersection(call, request))
