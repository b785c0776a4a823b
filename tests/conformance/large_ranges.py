"""Random commands that remove large ranges, write into them again, and read the result in every way.

With THRESHOLDS, a few dozen elements are a large range."""

from __future__ import annotations

from itertools import count
from random import Random

from tests.conformance.words import Words
from tests.kit.clients.resp import words
from tests.kit.thresholds import SMALL_TREES

THRESHOLDS = SMALL_TREES | {
    "inline_sorted_set_bytes": 0,
    "chunk_elements": 2,
    "page_chunks": 2,
    "deleted_singly": 2,
    "trimmed_singly": 2,
    "uncounted_units": 1,
    "few_pending": 2,
    "cleared_records": 4,
    "draw_cost": 3,
}
SIZE = 40
SETTINGS = [words("CONFIG", "SET", "stream-node-max-entries", 4, "stream-node-max-bytes", 0)]
KINDS = ("zset", "list", "stream")


class RangeCommands:
    """Each kind has the keys KIND1 and KIND2. The second one only gets its data from the first."""

    def __init__(self, rng: Random, kinds=KINDS, *, of_redis=False):
        self._rng, self._kinds, self._of_redis = rng, kinds, of_redis
        self._numbers = count(1)
        self._last_id = 0
        self._has_equal_scores = rng.random() < 0.25
        self._deletes_entries = rng.random() < 0.6
        """If so, `MINID ~` is left out: Valkey also compares the IDs of deleted entries (docs/redis.md)."""

    def preparation(self) -> list[Words]:
        commands = list(SETTINGS)
        if "zset" in self._kinds:
            commands.append(words("ZADD", "zset1", *self._scored(SIZE)))
        if "list" in self._kinds:
            commands.append(words("RPUSH", "list1", *range(SIZE)))
        if "stream" in self._kinds:
            commands += [words("XGROUP", "CREATE", "stream1", "g", 0, "MKSTREAM"), *self.additions(SIZE)]
            commands += [words(*self._read_group("stream1", name, 6 + at)) for at, name in enumerate("abab")]
        return commands

    def additions(self, entries) -> list[Words]:
        return [words("XADD", "stream1", self._next_id(), "f", "v" * self._rng.randint(0, 3)) for _ in range(entries)]

    def deletions(self, key) -> list[Words]:
        """Return commands that delete entries all over a stream, if this run deletes entries."""
        return [words("XDEL", key, *[self._id() for _ in range(4)]) for _ in range(3 * self._deletes_entries)]

    def draw(self) -> Words:
        rng = self._rng
        kind = rng.choice(self._kinds)
        key = f"{kind}{rng.choice([1, 1, 1, 2])}"
        if rng.random() < 0.06:
            return words(
                *rng.choice(
                    [["COPY", f"{kind}1", f"{kind}2", "REPLACE"]] * 6
                    + [["DEL", f"{kind}2"]] * 2
                    + [["RENAME", f"{kind}2", f"{kind}1"]]
                )
            )
        return words(*rng.choice(getattr(self, f"_for_{kind}")(key)))

    def _member(self):
        return f"m{self._rng.randrange(2 * SIZE):02}"

    def _score(self):
        return 0 if self._has_equal_scores else self._rng.randrange(SIZE)

    def _scored(self, members):
        return [word for _ in range(members) for word in (self._score(), self._member())]

    def _for_zset(self, key):
        rng = self._rng
        low, high = sorted(rng.sample(range(SIZE), 2))
        first, last = sorted([self._member(), self._member()])
        by_value = (
            ["ZREMRANGEBYLEX", key, rng.choice(["-", f"[{first}", f"({first}"]), rng.choice(["+", f"[{last}"])]
            if self._has_equal_scores
            else ["ZREMRANGEBYSCORE", key, rng.choice(["-inf", low, f"({low}"]), rng.choice(["+inf", high, high])]
        )
        return [
            by_value,
            ["ZREMRANGEBYRANK", key, rng.choice([0, low // 2]), rng.choice([high, high // 2, -2])],
            [rng.choice(["ZPOPMIN", "ZPOPMAX"]), key, rng.randint(1, 12)],
            *[["ZADD", key, *rng.choice([[], [], ["NX"], ["XX", "CH"]]), *self._scored(rng.choice([3, SIZE]))]] * 3,
            ["ZINCRBY", key, self._score(), self._member()],
            ["ZREM", key, self._member(), self._member()],
            ["ZMSCORE", key, *[self._member() for _ in range(SIZE)]],
            ["ZRANK", key, self._member()],
            ["ZRANGE", key, 0, -1, "WITHSCORES"],
            ["ZSCAN", key, 0, "COUNT", 1000],
            [rng.choice(["ZUNION", "ZINTER", "ZDIFF"]), 2, "zset1", "zset2", "WITHSCORES"],
        ]

    def _for_list(self, key):
        rng = self._rng
        added = [next(self._numbers) for _ in range(rng.choice([3, SIZE]))]
        return [
            *[["LTRIM", key, rng.choice([0, rng.randrange(SIZE)]), rng.choice([-1, -1 - rng.randrange(SIZE)])]] * 2,
            ["LTRIM", key, -rng.randint(1, 6), -1],
            *[[rng.choice(["LPUSH", "RPUSH"]), key, *added]] * 3,
            [rng.choice(["LPOP", "RPOP"]), key, rng.randint(1, 6)],
            ["LINSERT", key, "AFTER", added[0] - rng.randrange(SIZE), "new"],
            ["LINDEX", key, rng.randrange(SIZE)],
            ["LRANGE", key, 0, -1],
        ]

    def _next_id(self):
        self._last_id += self._rng.choice([1, 1, 1, 3])
        return f"{self._last_id}-1"

    def _id(self):
        return f"{max(1, self._last_id - self._rng.randrange(3 * SIZE // 2))}-1"

    def _read_group(self, key, consumer, entries, *options):
        return ["XREADGROUP", "GROUP", "g", consumer, "COUNT", entries, *options, "STREAMS", key, ">"]

    def _for_stream(self, key):
        rng = self._rng
        consumer = rng.choice("abc")
        threshold = rng.choice([["MINID", self._id()], ["MAXLEN", rng.randrange(2 * SIZE)]])
        trim = rng.choice([threshold] * 2 + [[threshold[0], "~", threshold[1], "LIMIT", rng.choice([0, 0, 14])]])
        trim = threshold if self._deletes_entries and threshold[0] == "MINID" else trim
        commands = [
            ["XTRIM", key, *trim],
            ["XADD", key, *rng.choice([[], trim]), self._next_id(), "f", "v"],
            *[["XDEL", key, self._id(), self._id()]] * (2 * self._deletes_entries),
            *[self._read_group(key, consumer, rng.randint(1, 10))] * 2,
            ["XGROUP", "DELCONSUMER", key, "g", consumer],
            ["XGROUP", "SETID", key, "g", self._id()],
            ["XACK", key, "g", self._id(), self._id()],
            ["XCLAIM", key, "g", consumer, 0, self._id(), self._id(), "FORCE", "JUSTID"],
            ["XAUTOCLAIM", key, "g", consumer, 0, 0, "COUNT", 3, "JUSTID"],
            ["XPENDING", key, "g"],
            ["XINFO", "STREAM", key, "FULL", "COUNT", 0],
        ]
        if self._of_redis:
            commands += [
                ["XTRIM", key, *threshold, rng.choice(["DELREF", "ACKED"])],
                self._read_group(key, consumer, 1000, "CLAIM", 0),
            ]
        return commands
