"""The loads. Each runs for about the given seconds, returns its number of requests, and raises after an error."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from random import Random
from typing import Any

import grpc
import hiredis
import uvloop
from redis import TimeoutError as RedisTimeout

from elastickv.pb import rawkv_pb2
from tests.bench import dynamodb_load
from tests.kit.clients.resp import Word, words
from tests.kit.clusters.local_cluster import Node
from tests.kit.large_data import contents
from tests.kit.large_data.contents import Counts, value_key

CLIENTS = 50
EXPIRING_KEYS = 10_000
_PATIENCE_SECONDS = 900


@dataclass(frozen=True, slots=True)
class Target:
    leader: Node
    follower: Node
    counts: Counts
    seconds: float
    clients: int
    rng: Random

    def keys(self, count: int) -> list[bytes]:
        return [value_key(self.rng.randrange(self.counts.lasting_values)) for _ in range(count)]


Load = Callable[[Target], int]
Pipeline = Callable[[Target], list[list[Word]]]


def _repeat(target: Target, clients: int, connect: Callable[[], Awaitable[Callable[[], Awaitable[int]]]]) -> int:
    end = time.monotonic() + target.seconds

    async def client() -> int:
        request = await connect()
        requests = await request()
        while time.monotonic() < end:
            requests += await request()
        return requests

    async def run() -> int:
        async with asyncio.timeout(_PATIENCE_SECONDS):
            return sum(await asyncio.gather(*(client() for _ in range(min(clients, target.clients)))))

    return uvloop.run(run())


def redis(pipeline: Pipeline, clients: int = CLIENTS, *, at_follower: bool = False) -> Load:
    def load(target: Target) -> int:
        node = target.follower if at_follower else target.leader

        async def connect() -> Callable[[], Awaitable[int]]:
            reader, writer = await asyncio.open_connection(*node.redis_address.split(":"))
            asyncio.current_task().add_done_callback(lambda _: writer.close())
            parser = hiredis.Reader()

            async def request() -> int:
                commands = pipeline(target)
                writer.write(b"".join(hiredis.pack_command(tuple(words(*command))) for command in commands))
                for command in commands:
                    while (reply := parser.gets()) is False:
                        received = await reader.read(1 << 20)
                        assert received, "the node has closed the connection"
                        parser.feed(received)
                    is_lost = reply is None or (command[0] == "MGET" and None in reply)
                    assert not is_lost, f"{command[0]} has not found a key"
                    assert not isinstance(reply, Exception), reply
                return len(commands)

            return request

        return _repeat(target, clients, connect)

    return load


def dynamodb(operation: str, request: Callable[[Target], dict[str, Any]]) -> Load:
    def load(target: Target) -> int:
        def requests() -> Iterator[bytes]:
            end = time.monotonic() + target.seconds
            while time.monotonic() < end:
                yield dynamodb_load.http(operation, request(target))

        host, port = target.leader.dynamo_address.split(":")
        return len(dynamodb_load.send_all((host, int(port)), requests(), target.clients))

    return load


def _batch_get(target: Target) -> dict[str, Any]:
    items = target.rng.sample(range(target.counts.partitions * contents.ITEMS_IN_PARTITION), 100)
    keys = [contents.item_key(*divmod(item, contents.ITEMS_IN_PARTITION)) for item in items]
    return {"RequestItems": {contents.TABLE: {"Keys": keys}}}


def _query(target: Target) -> dict[str, Any]:
    values = {":p": contents.item_key(target.rng.randrange(target.counts.partitions), 0)["p"]}
    return {"TableName": contents.TABLE, "KeyConditionExpression": "p = :p", "ExpressionAttributeValues": values}


def _raw_get(target: Target) -> int:
    async def connect() -> Callable[[], Awaitable[int]]:
        channel = grpc.aio.insecure_channel(target.leader.address)
        serializers = rawkv_pb2.RawGetRequest.SerializeToString, rawkv_pb2.RawGetResponse.FromString
        get = channel.unary_unary("/RawKV/RawGet", *serializers)

        async def request() -> int:
            key = contents.raw_key(target.rng.randrange(target.counts.raw_keys))
            assert (await get(rawkv_pb2.RawGetRequest(key=key))).exists
            return 1

        return request

    return _repeat(target, CLIENTS, connect)


def _hash(target: Target) -> str:
    return f"hash:{target.rng.randrange(target.counts.large_hashes)}"


def _search(target: Target) -> list[list[Word]]:
    text = "|".join(f"word{number}" for number in target.rng.sample(range(contents.WORDS), 2))
    return [["FT.SEARCH", "documents", text, "LIMIT", 0, 1000]]


def set_deadlines(target: Target, seconds: float) -> int:
    """Let random keys expire at the same moment. Returns how many keys will be left."""
    counts = target.counts
    numbers = target.rng.sample(range(counts.lasting_values), min(EXPIRING_KEYS, counts.lasting_values // 2))
    with target.leader.redis(socket_timeout=_PATIENCE_SECONDS) as client:
        pipeline, deadline = client.pipeline(transaction=False), round((time.time() + seconds) * 1000)
        left = client.dbsize()
        for number in numbers:
            pipeline.pexpireat(value_key(number), deadline)
        return left - sum(pipeline.execute())


def _keys(target: Target) -> int:
    """The client leaves before KEYS has read everything."""
    with target.leader.redis(socket_timeout=target.seconds, retry=None) as client, suppress(RedisTimeout):
        client.keys("nothing*")
    return 1


def flush_all(target: Target) -> int:
    with target.leader.redis(socket_timeout=_PATIENCE_SECONDS) as client:
        client.pipeline().flushall().set(contents.HOT_KEY, "x" * 100).execute()
    time.sleep(target.seconds)
    return 1


GET = "GET, 50 clients"
LOADS: dict[str, Load] = {
    "GET, one client": redis(lambda target: [["GET", *target.keys(1)]], 1),
    GET: redis(lambda target: [["GET", *target.keys(1)]]),
    "GET, 50 clients of a follower": redis(lambda target: [["GET", *target.keys(1)]], at_follower=True),
    "GET, 50 clients, 16 at a time": redis(lambda target: [["GET", key] for key in target.keys(16)]),
    "MGET of 20 keys, 50 clients": redis(lambda target: [["MGET", *target.keys(20)]]),
    "MGET of 100 keys, 50 clients": redis(lambda target: [["MGET", *target.keys(100)]]),
    "MGET of 1,000 keys, one client": redis(lambda target: [["MGET", *target.keys(1000)]], 1),
    "MGET of 1,000 keys, 50 clients": redis(lambda target: [["MGET", *target.keys(1000)]]),
    "SCAN with COUNT 1000": redis(lambda target: [["SCAN", target.rng.getrandbits(31), "COUNT", 1000]], 1),
    "KEYS, stopped early": _keys,
    "HGETALL of 500 fields, 50 clients": redis(lambda target: [["HGETALL", _hash(target)]]),
    "FT.SEARCH with 1,000 results, 5 clients": redis(_search, 5),
    "BatchGetItem of 100 items, 50 clients": dynamodb("BatchGetItem", _batch_get),
    "Query of 10 items, 50 clients": dynamodb("Query", _query),
    "RawGet of 64 KB, 50 clients": _raw_get,
    "SET, one client": redis(lambda target: [["SET", *target.keys(1), target.rng.randbytes(2500)]], 1),
    "SET, 50 clients": redis(lambda target: [["SET", *target.keys(1), target.rng.randbytes(2500)]]),
    "HSET in large hashes, 50 clients": redis(
        lambda target: [["HSET", _hash(target), f"f{target.rng.randrange(contents.FIELDS)}", target.rng.randbytes(500)]]
    ),
    "BullMQ jobs of 16 KB from a backlog": lambda target: contents.backlog(target.leader, "work", target.seconds),
}
"""The loads that leave all keys in place."""
EXPIRY = "10,000 keys expire"
FLUSH_ALL = "FLUSHALL, and its purge"
