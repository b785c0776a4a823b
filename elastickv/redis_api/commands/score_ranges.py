"""Ranges of sorted sets by score, by member (BYLEX) and by rank.

Each range is parsed from two arguments. `ranks` returns its first rank in a given set and the rank after its last.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from elastickv.redis_api.codecs.arguments import lenient_float
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.values.zset.score_keys import SCORE_BYTES, above, score_key
from elastickv.redis_api.values.zset.sorted_sets import LISTPACK, SortedSet

NOT_A_FLOAT_RANGE: Final = RedisError(b"ERR min or max is not a float")
NOT_A_LEX_RANGE: Final = RedisError(b"ERR min or max not valid string range item")

Ranks = tuple[int, int]


class ScoreRange:
    """A range of entries: `low` is included, `high` is excluded."""

    def __init__(self, low: bytes, high: bytes) -> None:
        self.low = low
        self.high = high

    def ranks(self, found: SortedSet, *, reverse: bool = False) -> Ranks:
        return found.below(self.low), found.below(self.high)


def score_range(low: bytes, high: bytes) -> ScoreRange:
    """Parse a range of scores; a score after `(` is excluded. RedisError when a score is not a number."""
    lower, exclusive = _score(low)
    upper, below = _score(high)
    return ScoreRange(above(lower) if exclusive else score_key(lower), score_key(upper) if below else above(upper))


def _score(word: bytes) -> tuple[float, bool]:
    """Parse one bound: (score, excluded). Redis uses strtod here, which accepts more formats than ZADD."""
    exclusive = word[:1] == b"("
    score = lenient_float(word[1:] if exclusive else word)
    if score is None:
        raise NOT_A_FLOAT_RANGE
    return score, exclusive


@dataclass(frozen=True, slots=True)
class LexRange:
    """A range of members that all have the same score. `low` is included, `high` is excluded; None is "+"."""

    low: bytes
    high: bytes | None

    def ranks(self, found: SortedSet, *, reverse: bool = False) -> Ranks:
        size = len(found)
        if self.high is not None and self.low >= self.high:
            return 0, 0
        if found.encoding == LISTPACK:
            members = [entry[SCORE_BYTES:] for entry in found.slice(0, size)]
            return self._found_by_iteration(members, reverse)
        first = found.slice(0, 1)[0][:SCORE_BYTES]
        start = found.below(first + self.low)
        if self.high is None:
            return start, size
        last = found.slice(size - 1, size)[0][:SCORE_BYTES]
        return start, found.below(last + self.high)

    def _found_by_iteration(self, members: list[bytes], reverse: bool) -> Ranks:
        """The range in a small set, found by iteration as in Redis, because its result differs if the scores differ."""
        high = self.high
        if not members or members[-1] < self.low or (high is not None and members[0] >= high):
            return 0, 0
        if reverse:
            stop = len(members)
            while stop and high is not None and members[stop - 1] >= high:
                stop -= 1
            start = stop
            while start and members[start - 1] >= self.low:
                start -= 1
            return start, stop
        start = 0
        while start < len(members) and members[start] < self.low:
            start += 1
        stop = start
        while stop < len(members) and (high is None or members[stop] < high):
            stop += 1
        return start, stop


_EMPTY: Final = LexRange(b"\0", b"")


def lex_range(low: bytes, high: bytes) -> LexRange:
    """Parse a range of members: each bound begins with `[` or `(`, or is `-` or `+`."""
    lower, low_end = _member(low)
    upper, high_end = _member(high)
    if low_end == b"+" or high_end == b"-":
        return _EMPTY
    return LexRange(
        lower + b"\0" if low_end == b"(" else lower,
        None if high_end == b"+" else upper if high_end == b"(" else upper + b"\0",
    )


def _member(word: bytes) -> tuple[bytes, bytes]:
    """Parse one bound: (member, first character)."""
    kind = word[:1]
    if kind in (b"[", b"("):
        return word[1:], kind
    # Redis treats the bound as a C string here, which ends at a NUL byte.
    if kind in (b"-", b"+") and word[1:2] in (b"", b"\0"):
        return b"", kind
    raise NOT_A_LEX_RANGE


class RankRange:
    """A range of ranks, both included. Negative ranks count from the end."""

    def __init__(self, first: int, last: int) -> None:
        self.first = first
        self.last = last

    def ranks(self, found: SortedSet, *, reverse: bool = False) -> Ranks:
        size = len(found)
        start = max(self.first + size if self.first < 0 else self.first, 0)
        stop = min(self.last + size if self.last < 0 else self.last, size - 1) + 1
        if start >= stop:
            return 0, 0
        return (size - stop, size - start) if reverse else (start, stop)


Range = ScoreRange | LexRange | RankRange
