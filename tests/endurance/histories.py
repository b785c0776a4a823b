"""Registers and counters that all clients use at once. The drill's checker judges their history.

A counter has several copies, which each update changes in one transaction or script.
"""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable
from functools import partial
from itertools import count
from random import Random

from elastickv.drill.checker import Verdict, check
from elastickv.drill.clients import NotExecuted, OutcomeUnknown
from elastickv.drill.history import Value
from elastickv.pb import distribution_pb2, rawkv_pb2
from elastickv.pb import transactionalkv_pb2 as txn
from tests.endurance.clients import Client, Clients, Refused
from tests.endurance.scene import PATIENCE_SECONDS, Scene, expect, insist
from tests.kit.large_data.contents import TABLE

COPIES = 3
_EPOCH_SECONDS = 5
"""The keys change this often, so that their histories stay short."""
_ADD_TO_ALL = "local totals = {} for i, key in ipairs(KEYS) do totals[i] = redis.call('INCR', key) end return totals"


def _copies(key: str) -> list[str]:
    return [f"{key}:{copy}" for copy in range(COPIES)]


def _total(key: str, copies: list[bytes | str | int | None]) -> int:
    totals = [int(copy or 0) for copy in copies]
    expect(f"a transaction on {key}", totals, totals[:1] * COPIES)
    return totals[0]


class RedisKeys:
    name = "redis"

    async def get(self, client: Client, key: str) -> Value:
        value = await client.redis("GET", key)
        return value and value.decode()

    async def set(self, client: Client, key: str, value: str) -> None:
        await client.redis("SET", key, value)

    async def total(self, client: Client, key: str) -> int:
        return _total(key, await client.redis("MGET", *_copies(key)))

    async def add(self, client: Client, key: str, rng: Random) -> Value:
        if rng.random() < 0.5:
            return _total(key, await client.redis("EVAL", _ADD_TO_ALL, COPIES, *_copies(key)))
        return _total(key, await client.pipeline([("INCR", copy) for copy in _copies(key)], is_transaction=True))


class DynamoDbKeys:
    name = "dynamodb"

    def _item(self, key: str) -> dict[str, object]:
        return {"TableName": TABLE, "Key": {"p": {"S": key}, "s": {"N": "0"}}}

    async def get(self, client: Client, key: str) -> Value:
        item = (await client.dynamodb("GetItem", **self._item(key))).get("Item")
        return item and item["v"]["S"]

    async def set(self, client: Client, key: str, value: str) -> None:
        await client.dynamodb("PutItem", TableName=TABLE, Item=self._item(key)["Key"] | {"v": {"S": value}})

    async def total(self, client: Client, key: str) -> int:
        gets = [{"Get": self._item(copy)} for copy in _copies(key)]
        responses = (await client.dynamodb("TransactGetItems", TransactItems=gets))["Responses"]
        return _total(key, [response.get("Item", {}).get("v", {}).get("N") for response in responses])

    async def add(self, client: Client, key: str, rng: Random) -> Value:
        change = {"UpdateExpression": "ADD v :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
        updates = [{"Update": self._item(copy) | change} for copy in _copies(key)]
        await client.dynamodb("TransactWriteItems", TransactItems=updates)
        return None


class GrpcKeys:
    name = "grpc"

    async def get(self, client: Client, key: str) -> Value:
        found = await client.grpc("RawKV/RawGet", rawkv_pb2.RawGetRequest(key=key.encode()), rawkv_pb2.RawGetResponse)
        return found.value.decode() if found.exists else None

    async def set(self, client: Client, key: str, value: str) -> None:
        request = rawkv_pb2.RawPutRequest(key=key.encode(), value=value.encode())
        await client.grpc("RawKV/RawPut", request, rawkv_pb2.RawPutResponse)

    async def total(self, client: Client, key: str, timestamp: int = 0) -> int:
        request = rawkv_pb2.RawBatchGetRequest(keys=[copy.encode() for copy in _copies(key)], ts=timestamp)
        found = await client.grpc("RawKV/RawBatchGet", request, rawkv_pb2.RawBatchGetResponse)
        return _total(key, [value.value for value in found.values])

    async def add(self, client: Client, key: str, rng: Random) -> Value:
        try:
            request, response = distribution_pb2.GetTimestampRequest(), distribution_pb2.GetTimestampResponse
            start = (await client.grpc("Distribution/GetTimestamp", request, response)).timestamp
            total = await self.total(client, key, start) + 1
            mutations = [txn.Kv(key=copy.encode(), value=b"%d" % total) for copy in _copies(key)]
            prewrite = txn.PreWriteRequest(mutations=mutations, start_ts=start, lock_ttl=2000)
            errors = (await client.grpc("TransactionalKV/PreWrite", prewrite, txn.PreCommitResponse)).errors
        except OutcomeUnknown as error:
            raise NotExecuted(str(error)) from None
        except Refused as error:
            if error.code != "FAILED_PRECONDITION":  # a pause was longer than --rawRetention
                raise
            raise NotExecuted(str(error)) from None
        commit = txn.CommitRequest(start_ts=start)
        if errors or not (await client.grpc("TransactionalKV/Commit", commit, txn.CommitResponse)).success:
            raise NotExecuted("a conflict")
        return total


Keys = RedisKeys | DynamoDbKeys | GrpcKeys
APIS = RedisKeys(), DynamoDbKeys(), GrpcKeys()


class Histories:
    def __init__(self, scene: Scene, clients: Clients) -> None:
        self._scene, self._clients = scene, clients
        self._rng, self._numbers = scene.rng("histories"), count()
        self._reads: dict[str, tuple[Keys, str]] = {}
        """The API and the kind of read of each key that was used."""

    async def step(self) -> None:
        rng = self._rng
        api, client, read = rng.choice(APIS), self._clients.any(rng), rng.choice(["get", "total"])
        key = f"{api.name}:{int(time.monotonic() - self._scene.began) // _EPOCH_SECONDS}:{read}"
        self._reads[key] = api, read
        if rng.random() < 0.5:
            await self._read(client, key)
        elif read == "get":
            value = f"v{next(self._numbers)}"
            await self._record(client, "set", key, value, partial(api.set, client, key, value))
        else:
            await self._record(client, "add", key, 1, partial(api.add, client, key, rng))
            self._scene.done[f"{api.name} transactions"] += 1

    async def _read(self, client: Client, key: str) -> None:
        api, read = self._reads[key]
        await self._record(client, read, key, None, partial(getattr(api, read), client, key))

    async def _record(
        self, client: Client, kind: str, key: str, argument: Value, request: Callable[[], Awaitable[Value]]
    ) -> None:
        pending = self._scene.recorder.invoke(str(client), kind, key, argument)
        try:
            pending.ok(await request())
        except NotExecuted:
            pending.fail()
            raise
        finally:
            pending.unknown()

    async def judge(self) -> None:
        """The last read of each key shows whether a write was lost."""
        for key in self._reads:
            await insist(key, lambda key=key: self._read(self._clients.any(self._rng), key))
        report = check(self._scene.recorder.history(), timeout_seconds=PATIENCE_SECONDS)
        self._scene.done["operations in histories"] = report.operations
        if report.verdict is not Verdict.LINEARIZABLE:
            self._scene.found(str(report))
