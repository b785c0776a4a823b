"""Creates and deletes data in bulk, so that the leader always has something to purge, expire or index."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from functools import partial
from itertools import count

from elastickv.drill.clients import NotExecuted, OutcomeUnknown
from elastickv.pb import rawkv_pb2
from tests.endurance.clients import Client, Clients, Command
from tests.endurance.scene import Finding, Scene, expect, insist, until
from tests.endurance.stored_data import Scans
from tests.kit.large_data import contents

_DELETED_DB, _EXPIRING_DB, _INDEXED_DB = 1, 2, 3
_ELEMENTS = 10_000
"""Of 200 bytes, in a key that is deleted."""
_ITEMS = 500
_FILLER = "x" * 200


class Churn:
    """Each round has names of its own, so that a write of unknown outcome cannot disturb a later round."""

    def __init__(self, scene: Scene, clients: Clients, scans: Scans) -> None:
        self._scene, self._clients, self._scans = scene, clients, scans
        self._rng, self._rounds = scene.rng("churn"), count()
        self._entries_left = scene.mixture.counts.long_entries

    @property
    def _client(self) -> Client:
        return self._clients.any(self._rng)

    @asynccontextmanager
    async def _round(self, remove: Callable[[str], Awaitable[object]]) -> AsyncIterator[str]:
        name = f"churn{next(self._rounds)}"
        try:
            yield name
        except (NotExecuted, OutcomeUnknown):
            await asyncio.sleep(2)
            with suppress(Finding):  # it may not exist
                await insist(f"the removal of {name}", lambda: remove(name))
            raise

    async def delete_large_key(self) -> None:
        async with self._round(lambda key: self._client.redis("DEL", key, db=_DELETED_DB)) as key:
            kind, length = self._rng.choice([("HSET", "HLEN"), ("ZADD", "ZCARD"), ("RPUSH", "LLEN"), ("XADD", "XLEN")])
            for first in range(0, _ELEMENTS, 500):
                await self._client.pipeline(_additions(kind, key, range(first, first + 500)), db=_DELETED_DB)
            expect(f"{length} {key}", await self._client.redis(length, key, db=_DELETED_DB), _ELEMENTS)
            own = {"XADD": ("XTRIM", key, "MAXLEN", 0), "ZADD": ("ZREMRANGEBYRANK", key, 0, -1)}.get(kind, ("DEL", key))
            removal = self._rng.choice([own, ("UNLINK", key), ("FLUSHDB",)])
            await self._client.redis(*removal, db=_DELETED_DB)
            expect(f"{length} after {removal}", await self._client.redis(length, key, db=_DELETED_DB), 0)
            await self._client.redis("DEL", key, db=_DELETED_DB)
        self._scene.done["large deletions"] += 1

    async def delete_cold_streams(self) -> None:
        """Trim one long stream to a tenth, delete the other one, and then trim the rest."""
        if not self._entries_left:
            return
        left = self._entries_left // 10 if self._entries_left > 10_000 else 0
        await insist("XTRIM", lambda: self._client.redis("XTRIM", "long-stream:0", "MAXLEN", left))
        await insist("DEL", lambda: self._client.redis("DEL", "long-stream:1"))
        self._entries_left, first = left, self._scene.mixture.counts.long_entries - left + 1
        entries = await insist("XRANGE", lambda: self._client.redis("XRANGE", "long-stream:0", "-", "+", "COUNT", 1))
        expect("XRANGE after XTRIM", [name for name, _ in entries], [b"%d-0" % first] if left else [])
        self._scene.done["deletions of cold streams"] += 1

    async def expire_keys(self) -> None:
        sets = [("SET", f"expiring:{number}", _FILLER, "PX", 500 + number) for number in range(1000)]
        await self._client.pipeline(sets, db=_EXPIRING_DB)

        async def is_empty() -> bool:
            return await self._client.redis("DBSIZE", db=_EXPIRING_DB) == 0

        await until("the expiry of keys", is_empty)
        self._scene.done["expiry"] += 1

    async def fill_search_index(self) -> None:
        """Most indexes are in a small database. One in database 0 reads all cold keys, which takes minutes. It is never
        the first, for which a short trial waits, and always the second."""
        filled = self._scene.done["filled search indexes"]
        db = 0 if filled == 1 or (filled and self._rng.random() < 0.1) else _INDEXED_DB
        async with self._round(lambda index: self._client.redis("FT.DROPINDEX", index, db=db)) as index:
            if db:
                numbers = range(self._scene.mixture.counts.documents)
                writes = [("HSET", f"document:{n}", "text", " ".join(contents.document_words(n))) for n in numbers]
                await self._client.pipeline(writes, db=db)
            definition = "PREFIX", 1, "document:", "SCHEMA", "text", "TEXT", "NOSTEM"
            await self._client.redis("FT.CREATE", index, *definition, db=db)

            async def has_reached(share: float) -> bool:
                words = await self._client.redis("FT.INFO", index, db=db)
                is_filled = int(words[words.index(b"indexing") + 1]) == 0 or self._scene.is_ending
                return is_filled or float(words[words.index(b"percent_indexed") + 1]) > share

            for share in (0.25, 0.5, 0.75, 1):
                await until(f"{share:.0%} of the filling of {index}", partial(has_reached, share))
            if self._scene.is_ending:
                return
            await self._scans.search(self._client, index, db)
            await self._client.redis("FT.DROPINDEX", index, *["DD"] * bool(db), db=db)
        self._scene.done["filled search indexes"] += 1

    async def fill_table_index(self) -> None:
        """The table also gets a TTL, which has passed for half of its items."""
        async with self._round(lambda table: self._client.dynamodb("DeleteTable", TableName=table)) as table:
            await self._client.dynamodb("CreateTable", **contents.table_definition(table))
            await until(f"the creation of {table}", lambda: self._is_active(table))
            for first in range(0, _ITEMS, 25):
                puts = [{"PutRequest": {"Item": _item(number)}} for number in range(first, first + 25)]
                answer = await self._client.dynamodb("BatchWriteItem", RequestItems={table: puts})
                expect("BatchWriteItem", answer["UnprocessedItems"], {})
            index = {
                "IndexName": "by-group",
                "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
                "Projection": {"ProjectionType": "ALL"},
            }
            await self._client.dynamodb(
                "UpdateTable",
                TableName=table,
                AttributeDefinitions=[{"AttributeName": "g", "AttributeType": "N"}],
                GlobalSecondaryIndexUpdates=[{"Create": index}],
            )
            await until(f"the index of {table}", lambda: self._is_active(table))

            async def indexed() -> int:
                return (await self._client.dynamodb("Scan", TableName=table, IndexName="by-group", Select="COUNT"))[
                    "Count"
                ]

            async def has_expired() -> bool:
                return await indexed() == _ITEMS // 2

            expect(f"Scan of the index of {table}", await indexed(), _ITEMS)
            self._scene.done["filled table indexes"] += 1
            ttl = {"Enabled": True, "AttributeName": "deadline"}
            await self._client.dynamodb("UpdateTimeToLive", TableName=table, TimeToLiveSpecification=ttl)
            await until(f"the expiry in {table}", has_expired)
            await self._client.dynamodb("DeleteTable", TableName=table)

    async def _is_active(self, table: str) -> bool:
        described = (await self._client.dynamodb("DescribeTable", TableName=table))["Table"]
        indexes = described.get("GlobalSecondaryIndexes", ())
        return {described["TableStatus"], *(index["IndexStatus"] for index in indexes)} == {"ACTIVE"}

    async def delete_raw_keys(self) -> None:
        prefix = b"churn%d:" % next(self._rounds)
        keys = [b"%s%03d" % (prefix, number) for number in range(300)]
        scan = rawkv_pb2.RawScanAtRequest(start_key=prefix, end_key=prefix + b"~", limit=1000, keys_only=True)
        for change, left in (({"value": _FILLER.encode()}, keys), ({"delete": True}, [])):
            batch = rawkv_pb2.RawBatchWriteRequest(mutations=[rawkv_pb2.RawMutation(key=key, **change) for key in keys])
            await self._client.grpc("RawKV/RawBatchWrite", batch, rawkv_pb2.RawBatchWriteResponse)
            found = await self._client.grpc("RawKV/RawScanAt", scan, rawkv_pb2.RawScanAtResponse)
            expect(f"RawScanAt of {prefix!r}", [pair.key for pair in found.kv], left)
        self._scene.done["deleted raw batches"] += 1


def _additions(kind: str, key: str, numbers: range) -> list[Command]:
    if kind == "XADD":
        return [(kind, key, "*", "field", _FILLER) for _ in numbers]
    words = {"HSET": lambda n: (n, _FILLER), "ZADD": lambda n: (n, f"{n}{_FILLER}"), "RPUSH": lambda n: (_FILLER,)}
    return [(kind, key, *(word for number in numbers for word in words[kind](number)))]


def _item(number: int) -> dict[str, object]:
    deadline = int(time.time()) + (-10 if number % 2 else 86_400)
    return contents.item_key(number, 0) | {"g": {"N": str(number % 7)}, "deadline": {"N": str(deadline)}}
