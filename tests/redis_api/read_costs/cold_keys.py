"""Large keys of each type, and a count of what a command reads of them when nothing is cached."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import cache
from itertools import chain

import orjson

from elastickv.kv.views.layers import Layer
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clients.resp import Word
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.fakes.engine import DictEngine
from tests.kit.fakes.store import FakeStore

Calls = Iterable[Iterable[Word]]
_VALUE = "v" * 60
_HOUR_MS = 3_600_000


def _each(n: int, element: Callable[[int], Iterable[Word]]) -> Iterator[Word]:
    return chain.from_iterable(map(element, range(n)))


def _members(n: int) -> list[str]:
    return [f"m{j}" for j in range(n)]


def _entries(key: str, n: int) -> Calls:
    return [["XADD", key, j, "field", _VALUE] for j in range(1, n + 1)]


def _pending(key: str, n: int) -> Calls:
    """All entries are pending: the last five for the consumer "two", and the others for "one"."""
    return [
        *_entries(key, n),
        ["XGROUP", "CREATE", key, "group", 0],
        ["XREADGROUP", "GROUP", "group", "one", "COUNT", n - 5, "STREAMS", key, ">"],
        ["XREADGROUP", "GROUP", "group", "two", "STREAMS", key, ">"],
    ]


def _expiring(key: str, n: int, after_ms: int) -> Calls:
    return [["HSETEX", key, "PX", after_ms, "FIELDS", n, *_each(n, lambda j: (f"m{j}", j))]]


def _document(n: int) -> bytes:
    large = {"array": [f"m{j}-{_VALUE}" for j in range(n)], "object": dict.fromkeys(_members(n), _VALUE)}
    return orjson.dumps({"number": 1, "flag": True, "text": _VALUE * n, **large})


KEYS: dict[str, Callable[[int], Calls]] = {
    "string": lambda n: [["SET", "string", "x" * 100 * n]],
    "hash": lambda n: [["HSET", "hash", "number", 1, *_each(n, lambda j: (f"m{j}", _VALUE))]],
    "expiring": lambda n: _expiring("expiring", n, _HOUR_MS),
    "set": lambda n: [["SADD", "set", *_members(n)]],
    "zset": lambda n: [["ZADD", "zset", *_each(n, lambda j: (j, f"m{j}"))]],
    "lex": lambda n: [["ZADD", "lex", *_each(n, lambda j: (0, f"m{j}"))]],
    "geo": lambda n: [["GEOADD", "geo", *_each(n, lambda j: (j % 100 / 10, j // 100 / 10, f"m{j}"))]],
    "list": lambda n: [["RPUSH", "list", "first", *[f"{j:060}" for j in range(n)], "last"]],
    "stream": lambda n: _pending("stream", n),
    "claimed": lambda n: [
        *_pending("claimed", n // 5),
        ["XREADGROUP", "GROUP", "group", "two", "COUNT", 1, "CLAIM", 0, "STREAMS", "claimed", ">"],
    ],
    "kept": lambda n: [*_pending("kept", n // 5), ["XTRIM", "kept", "MAXLEN", "~", 10, "ACKED"]],
    "log": lambda n: _entries("log", n),
    # Each consumer has one pending entry.
    "consumers": lambda n: [
        *_entries("consumers", n // 10 + 10),
        ["XGROUP", "CREATE", "consumers", "group", 0],
        *(
            ["XREADGROUP", "GROUP", "group", name, "COUNT", 1, "STREAMS", "consumers", ">"]
            for name in _members(n // 10)
        ),
    ],
    "groups": lambda n: [
        *_entries("groups", 10),
        *(["XGROUP", "CREATE", "groups", name, 0] for name in _members(n // 10)),
    ],
    "producers": lambda n: [["XADD", "producers", "IDMP", name, "first", "*", "f", "v"] for name in _members(n // 10)],
    "bloom": lambda n: [["BF.RESERVE", "bloom", 0.01, 100 * n], ["BF.MADD", "bloom", *_members(n)]],
    "json": lambda n: [["JSON.SET", "json", "$", _document(n)]],
    "suggestions": lambda n: [["FT.SUGADD", "suggestions", f"m{j}", j % 97 + 1] for j in range(n // 2)],
    "hll": lambda n: [["PFADD", "hll", *_members(10 * n)]],
    # Most elements of these keys are gone, but the background work has not removed their records yet.
    "expired": lambda n: [*_expiring("expired", n, 1), ["HSET", "expired", *_each(10, lambda j: (j, j))]],
    "zcut": lambda n: [["ZADD", "zcut", *_each(n, lambda j: (j, f"m{j}"))], ["ZREMRANGEBYRANK", "zcut", 5, -6]],
    "orphans": lambda n: [*_pending("orphans", n // 5), ["XGROUP", "DELCONSUMER", "orphans", "group", "one"]],
    "few": lambda n: [["SADD", "few", "m1", "m2", "other"]],
    "zfew": lambda n: [["ZADD", "zfew", 1, "m1", 2, "m2", 3, "other"]],
    "short": lambda n: [["SET", "short", "text"]],
}
"""The commands that create each key with about `n` elements."""


@dataclass
class Reads:
    records: int = 0
    bytes: int = 0


class _CountingEngine(DictEngine):
    """Counts what is read, and discards what is written, so that all cases can share the records."""

    def __init__(self, data: dict[bytes, bytes], in_order: list[bytes]) -> None:
        super().__init__()
        self.data, self._in_order = data, in_order
        self.reads = Reads()

    def get(self, key: bytes) -> bytes | None:
        value = self.data.get(key)
        self.reads.records += 1
        self.reads.bytes += len(key) + len(value or b"")
        return value

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        keys = self._in_order
        places = range(bisect_left(keys, start), bisect_left(keys, end) if end else len(keys))
        for at in reversed(places) if reverse else places:
            yield keys[at], self.get(keys[at]) or b""

    def fixed_state(self) -> DictEngine:
        return self

    def flush(self, layer: Layer) -> None:
        pass


class ColdKeys:
    """The records that these commands write. Later commands do not change them."""

    def __init__(self, calls: Calls) -> None:
        redis = DirectClient(RedisNode(), batch=1 << 30)
        for call in (TURN_ON_MODULES, *calls):
            redis.run(*call)
        redis.store.settle()
        self._data = redis.store.engine.data
        self._in_order = sorted(self._data)

    def connect(self) -> tuple[DirectClient, Reads]:
        """Return a client of a new server, and its reads, which are counted from now on."""
        engine = _CountingEngine(self._data, self._in_order)
        redis = DirectClient(RedisNode(store=FakeStore(engine=engine)))
        redis.run(*TURN_ON_MODULES)
        redis.store.clock.advance(1)
        redis.sleep(1000)
        engine.reads = Reads()
        return redis, engine.reads


@cache
def cold_keys(n: int) -> ColdKeys:
    return ColdKeys(call for create in KEYS.values() for call in create(n))
