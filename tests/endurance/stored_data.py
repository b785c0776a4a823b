"""Reads the data with which the nodes have started, and overwrites some. Most of these records are cold."""

from __future__ import annotations

from functools import cache, partial

from elastickv.drill.clients import NotExecuted
from elastickv.pb import rawkv_pb2
from tests.endurance.clients import Client, Clients
from tests.endurance.scene import Scene, expect, insist
from tests.kit.large_data import contents
from tests.kit.large_data.contents import ITEMS_IN_PARTITION, TABLE, value_key

_MANY_SCANS = """
local lengths = {}
for i = 1, 200 do lengths[i] = #redis.call('XRANGE', KEYS[1], i, '+', 'COUNT', 5) end
return lengths
"""
_members = cache(contents.members)


def third(count: int, which: int) -> range:
    """The first third of the values and partitions is only read. `Overwrites` has the next, `Leavers` the last."""
    return range(count * which // 3, count * (which + 1) // 3)


class Scans:
    def __init__(self, scene: Scene, clients: Clients) -> None:
        self._scene, self._clients = scene, clients
        self._rng, self._counts = scene.rng("scans"), scene.mixture.counts
        self._words = [contents.document_words(number) for number in range(self._counts.documents)]

    async def step(self) -> None:
        kinds = [self._values, self._hash, self._collections, self.search, self._query, self._raw_scan]
        (scan,) = self._rng.choices(kinds, [2, 0.3, 4, 1, 1, 0.5])
        await scan(self._clients.any(self._rng))
        self._scene.done["scans"] += 1

    async def _values(self, client: Client) -> None:
        numbers = self._rng.sample(third(self._counts.lasting_values, 0), 10)
        values = await client.redis("MGET", *map(value_key, numbers))
        expect(f"MGET of the values {numbers}", values, list(map(self._counts.value, numbers)))

    async def _hash(self, client: Client) -> None:
        number = self._rng.randrange(self._counts.large_hashes)
        words = await client.redis("HGETALL", f"hash:{number}")
        expect(f"HGETALL hash:{number}", dict(zip(words[::2], words[1::2], strict=True)), contents.large_hash(number))

    async def _collections(self, client: Client) -> None:
        first, second = self._rng.sample(range(self._counts.collections), 2)
        union, entries, ranked, elements = await client.pipeline(
            [
                ("SUNION", f"set:{first}", f"set:{second}"),
                ("XRANGE", f"stream:{first}", "-", "+"),
                ("ZRANGE", f"zset:{first}", 0, -1),
                ("LRANGE", f"list:{first}", 0, -1),
            ]
        )
        expect(f"SUNION set:{first} set:{second}", sorted(union), sorted(_members(first) + _members(second)))
        expect(f"XRANGE stream:{first}", [fields[1] for _, fields in entries], _members(first))
        expect(f"ZRANGE zset:{first}", ranked, _members(first))
        expect(f"LRANGE list:{first}", elements, _members(first))

    async def many_in_script(self) -> None:
        """A scan begins every few microseconds, and so also at the moment at which another thread ends one."""
        client = self._clients.any(self._rng)
        key = f"stream:{self._rng.randrange(self._counts.collections)}"
        expect(f"a script that scans {key}", await client.redis("EVAL_RO", _MANY_SCANS, 1, key), [5] * 200)
        self._scene.done["scripts with many scans"] += 1

    def documents_with(self, word: str) -> list[bytes]:
        return sorted(b"document:%d" % number for number, words in enumerate(self._words) if word in words)

    async def search(self, client: Client, index: str = "documents", db: int = 0) -> None:
        word = f"word{self._rng.randrange(contents.WORDS)}"
        _, *keys = await client.redis("FT.SEARCH", index, word, "NOCONTENT", "LIMIT", 0, 1000, db=db)
        expect(f"FT.SEARCH {index} {word}", sorted(keys), self.documents_with(word))

    async def _query(self, client: Client) -> None:
        partition = self._rng.choice(third(self._counts.partitions, 0))
        items = [contents.item(partition, position) for position in range(ITEMS_IN_PARTITION)]
        condition = {"KeyConditionExpression": "p = :p", "ExpressionAttributeValues": {":p": items[0]["p"]}}
        expect(f"Query of p{partition}", (await client.dynamodb("Query", TableName=TABLE, **condition))["Items"], items)

    async def _raw_scan(self, client: Client) -> None:
        first = self._rng.randrange(self._counts.raw_keys - 4)
        request = rawkv_pb2.RawScanAtRequest(start_key=contents.raw_key(first), limit=4)
        pairs = (await client.grpc("RawKV/RawScanAt", request, rawkv_pb2.RawScanAtResponse)).kv
        right = [(contents.raw_key(number), contents.raw_value(number)) for number in range(first, first + 4)]
        expect(f"RawScanAt from {first}", [(pair.key, pair.value) for pair in pairs], right)


class Overwrites:
    """Keeps the write buffer and the flushes busy. Each step has other keys than the steps beside it."""

    _KEYS_IN_STEP = 10

    def __init__(self, scene: Scene, clients: Clients) -> None:
        self._scene, self._clients = scene, clients
        self._rng, self._counts = scene.rng("overwrites"), scene.mixture.counts
        self._groups = third(self._counts.lasting_values // self._KEYS_IN_STEP, 1)[1:]
        self._versions: dict[int, set[int]] = {}
        """The versions that each group of keys may have. There are several after an unknown outcome."""
        self._unknown: dict[int, set[int]] = {}
        self._last_version = 0

    def _numbers(self, group: int) -> range:
        return range(group * self._KEYS_IN_STEP, (group + 1) * self._KEYS_IN_STEP)

    async def step(self) -> None:
        group = self._rng.choice(self._groups)
        await self._check(group)
        version = self._last_version = self._last_version + 1
        words = [word for n in self._numbers(group) for word in (value_key(n), self._counts.value(n, version))]
        unknown = self._unknown.setdefault(group, set())
        unknown.add(version)
        try:
            await self._clients.any(self._rng).redis("MSET", *words)
        except NotExecuted:
            unknown.remove(version)
            raise
        unknown.remove(version)
        self._versions[group] = {version}
        self._scene.done["overwritten values"] += self._KEYS_IN_STEP

    async def _check(self, group: int) -> None:
        numbers = self._numbers(group)
        values = await self._clients.any(self._rng).redis("MGET", *map(value_key, numbers))
        versions = self._versions.get(group, {0}) | self._unknown.get(group, set())
        possible = [[self._counts.value(number, version) for number in numbers] for version in versions]
        if values not in possible:
            expect(f"MGET of the values {numbers}, with the versions {versions}", values, possible[0])

    async def judge(self) -> None:
        for group in self._unknown:
            await insist("a value", partial(self._check, group))
