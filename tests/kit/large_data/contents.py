"""The keys and values, and the requests that write them. Each value follows from its name, so readers can check it."""

from __future__ import annotations

import subprocess
from base64 import b64encode
from collections.abc import Iterator
from contextlib import closing
from dataclasses import asdict, dataclass, replace
from hashlib import shake_128
from pathlib import Path
from random import Random
from zlib import crc32

import grpc

from elastickv.pb import rawkv_pb2
from tests.kit import tools
from tests.kit.clients import dynamo_client
from tests.kit.clusters.local_cluster import Node

BULLMQ = Path(__file__).parents[2] / "e2e/bullmq"
HOT_KEY = "hot"
TABLE = "bench"
FIELDS = 500
MEMBERS = 300
ITEMS_IN_PARTITION = 10
WORDS = 200
JOB_BYTES = 16_000
LONG_BYTES = 1280
_PIPELINE_BYTES = 2 << 20


@dataclass(frozen=True, slots=True)
class Counts:
    lasting_values: int
    """Strings of 1 KB to `largest_value_bytes`."""
    largest_value_bytes: int = 4000
    expiring_values: int = 0
    small_keys: int = 0
    small_hashes: int = 0
    """With 20 values of 100 bytes."""
    large_hashes: int = 0
    """With FIELDS values of 500 bytes."""
    collections: int = 0
    """As many sets, sorted sets, lists and streams, with MEMBERS elements each."""
    documents: int = 0
    """Hashes in the search index `documents`."""
    partitions: int = 0
    """Of DynamoDB, with ITEMS_IN_PARTITION items of 4 KB."""
    raw_keys: int = 0
    """With values of 64 KB."""
    jobs: int = 0
    """In a queue of BullMQ, with JOB_BYTES each."""
    long_entries: int = 0
    """In each of two streams, with LONG_BYTES each."""
    other_keys: int = 0
    """Strings of LONG_BYTES in database 1."""
    scored_members: int = 0
    """Of the sorted set `long-zset`, with the scores from 0 on."""

    def times(self, factor: float) -> Counts:
        scaled = {name: count and max(1, round(count * factor)) for name, count in asdict(self).items()}
        return replace(Counts(**scaled), largest_value_bytes=self.largest_value_bytes)

    def value(self, number: int, version: int = 0) -> bytes:
        name = f"value:{number}:{version}"
        size = 1000 + crc32(name.encode()) % (self.largest_value_bytes - 1000)
        # Later versions have a part in common, which changes now and then, so that they need new dictionaries.
        common = noise(f"kind:{version // 50}", 600) if version else b""
        return common + noise(name, size - len(common))


def noise(name: str, size: int) -> bytes:
    return shake_128(name.encode()).digest(size)


def value_key(number: int) -> bytes:
    return b"value:%d" % number


def small_key(number: int) -> bytes:
    return b"small:%d" % number


def random_overwrite(counts: Counts, rng: Random) -> tuple[bytes, bytes]:
    """Return the key of a lasting value, and a new value of another size."""
    size = rng.randrange(1000, counts.largest_value_bytes)
    return value_key(rng.randrange(counts.lasting_values)), rng.randbytes(size)


def large_hash(number: int) -> dict[bytes, bytes]:
    return {b"f%d" % field: noise(f"hash:{number}:{field}", 500) for field in range(FIELDS)}


def members(number: int) -> list[bytes]:
    """Return the elements of the collections with this number, in their order."""
    return [b"%04d of %d" % (position, number) + b"." * 50 for position in range(MEMBERS)]


def document_words(number: int) -> list[str]:
    return [f"word{word}" for word in Random(number).sample(range(WORDS), 10)]


def item_key(partition: int, position: int) -> dict[str, dict[str, str]]:
    return {"p": {"S": f"p{partition}"}, "s": {"N": str(position)}}


def item(partition: int, position: int) -> dict[str, dict[str, str]]:
    return item_key(partition, position) | {"v": {"S": b64encode(noise(f"item:{partition}:{position}", 3000)).decode()}}


def table_definition(name: str) -> dict[str, object]:
    return {
        "TableName": name,
        "AttributeDefinitions": [
            {"AttributeName": "p", "AttributeType": "S"},
            {"AttributeName": "s", "AttributeType": "N"},
        ],
        "KeySchema": [{"AttributeName": "p", "KeyType": "HASH"}, {"AttributeName": "s", "KeyType": "RANGE"}],
        "BillingMode": "PAY_PER_REQUEST",
    }


def raw_key(number: int) -> bytes:
    return b"raw:%08d" % number


def raw_value(number: int) -> bytes:
    return noise(f"raw:{number}", 64_000)


def _commands(counts: Counts) -> Iterator[list[bytes | str]]:
    yield ["SET", HOT_KEY, "x" * 100]
    yield ["CONFIG", "SET", "json-and-search", "yes"]
    yield ["FT.CREATE", "documents", "PREFIX", "1", "document:", "SCHEMA", "text", "TEXT", "NOSTEM"]
    for number in range(counts.documents):
        key = f"document:{number}"
        yield ["HSET", key, "text", " ".join(document_words(number)), "body", b64encode(noise(key, 1500))]
    for number in range(counts.small_hashes):
        key = f"small-hash:{number}"
        yield ["HSET", key, *(word for field in range(20) for word in (f"f{field}", noise(f"{key}:{field}", 100)))]
    for number in range(counts.large_hashes):
        yield ["HSET", f"hash:{number}", *(word for pair in large_hash(number).items() for word in pair)]
    for number in range(counts.collections):
        elements = members(number)
        yield ["SADD", f"set:{number}", *elements]
        yield ["RPUSH", f"list:{number}", *elements]
        yield ["ZADD", f"zset:{number}", *(word for rank, one in enumerate(elements) for word in (str(rank), one))]
        for position, element in enumerate(elements, 1):
            yield ["XADD", f"stream:{number}", f"{position}-0", "element", element]
    for position in range(1, counts.long_entries + 1):
        for number in range(2):
            yield [
                "XADD",
                f"long-stream:{number}",
                f"{position}-0",
                "v",
                noise(f"long:{number}:{position}", LONG_BYTES),
            ]
    for first in range(0, counts.scored_members, 5000):
        scores = range(first, min(first + 5000, counts.scored_members))
        yield ["ZADD", "long-zset", *(word for score in scores for word in (b"%d" % score, b"member:%d" % score))]
    yield ["SELECT", "1"]
    for number in range(counts.other_keys):
        yield ["SET", f"other:{number}", noise(f"other:{number}", LONG_BYTES)]


def _write_redis(node: Node, counts: Counts) -> None:
    with node.redis(socket_timeout=600) as client:
        pipeline, size = client.pipeline(transaction=False), 0
        for command in _commands(counts):
            pipeline.execute_command(*command)
            size += sum(map(len, command))
            if size > _PIPELINE_BYTES:
                pipeline.execute()
                size = 0
        pipeline.execute()


def _write_items(node: Node, counts: Counts) -> None:
    with closing(dynamo_client.client(f"http://{node.dynamo_address}", read_timeout=600)) as client:
        client.create_table(**table_definition(TABLE))
        client.get_waiter("table_exists").wait(TableName=TABLE, WaiterConfig={"Delay": 1})
        for partition in range(counts.partitions):
            puts = [{"PutRequest": {"Item": item(partition, position)}} for position in range(ITEMS_IN_PARTITION)]
            assert not client.batch_write_item(RequestItems={TABLE: puts})["UnprocessedItems"]


def _write_raw(node: Node, counts: Counts) -> None:
    with grpc.insecure_channel(node.address) as channel:
        put = channel.unary_unary("/RawKV/RawPut", rawkv_pb2.RawPutRequest.SerializeToString)
        for first in range(0, counts.raw_keys, 16):
            numbers = range(first, min(first + 16, counts.raw_keys))
            for call in [put.future(rawkv_pb2.RawPutRequest(key=raw_key(n), value=raw_value(n))) for n in numbers]:
                call.result()


def backlog(node: Node, action: str, amount: float) -> int:
    """Run backlog.mjs, and return the number of jobs that it has added or completed."""
    tools.npm_ci(BULLMQ)
    command = [
        tools.node(),
        BULLMQ / "backlog.mjs",
        *node.redis_address.split(":"),
        action,
        str(amount),
        str(JOB_BYTES),
    ]
    return int(subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, check=True).stdout)


def write_collections(node: Node, counts: Counts) -> None:
    """Write all but the strings, which `states` puts directly into the database file, because that is much faster."""
    if counts.jobs:
        backlog(node, "add", counts.jobs)
    if counts.partitions:
        _write_items(node, counts)
    _write_raw(node, counts)
    _write_redis(node, counts)
