"""How many keys one write evicts from a cache of large values, and whether eviction keeps up with writers."""

from __future__ import annotations

import time
from itertools import count

import redis

from elastickv.redis_api.codecs.resp import encode_command
from tests.bench.upkeep.setup import Rows, Setup
from tests.kit.clients.split_values import SPLIT_VALUES
from tests.kit.eventually import wait_until

FURTHER_KINDS = ["stream with a group", "JSON", "Bloom filter", "suggestions"]
BASIC_KINDS = [kind for kind in SPLIT_VALUES if kind not in FURTHER_KINDS]
_VALUE_BYTES = 200_000
_MAXMEMORY = 10 << 20
_WRITES_WHEN_FULL = 6
_MOST_WRITES = 200
_MEDIUM_BYTES = 10_000
_PIPELINE = 50
_WRITING_SECONDS = 5


def _write(client: redis.Redis, kind: str, key: str) -> None:
    with client.pipeline(transaction=True) as transaction:
        for command in SPLIT_VALUES[kind](key, _VALUE_BYTES):
            transaction.execute_command(*command)
        transaction.execute()


def _has_settled(client: redis.Redis, most_bytes: float = _MAXMEMORY) -> bool:
    memory = client.info("memory")
    return not memory["lazyfree_pending_objects"] and memory["used_memory"] <= most_bytes


def _measure(client: redis.Redis, kind: str, most_bytes: float = _MAXMEMORY) -> str:
    """Fill the cache with one value and its copies, which is faster, and then write some more values."""
    _write(client, kind, "first")
    evictions: list[int] = []
    most_keys = 0
    for number in range(_MOST_WRITES):
        keys = client.dbsize()
        most_keys = max(most_keys, keys)
        if evictions or client.info("memory")["used_memory"] > _MAXMEMORY - 3 * _VALUE_BYTES:
            _write(client, kind, f"key:{number}")
        else:
            client.copy("first", f"key:{number}")
        wait_until(lambda: _has_settled(client, most_bytes))
        if (evicted := keys + 1 - client.dbsize()) or evictions:
            evictions.append(evicted)
        if len(evictions) == _WRITES_WHEN_FULL:
            break
    return f"{max(evictions, default=0)} of {most_keys}"


def large_values(setup: Setup, kinds: list[str]) -> Rows:
    with setup.node() as node, node.redis(retry=None) as client:
        client.config_set("maxmemory-policy", "allkeys-lru", "maxmemory", _MAXMEMORY)
        for kind in kinds:
            yield f"Most keys evicted by one write of 200 KB: {kind}", _measure(client, kind)
            client.flushall()
            wait_until(lambda: _has_settled(client))


def indexed_values(setup: Setup) -> Rows:
    with setup.node() as node, node.redis(retry=None) as client:
        client.config_set("maxmemory-policy", "allkeys-lru", "maxmemory", _MAXMEMORY, "json-and-search", "yes")
        client.execute_command("FT.CREATE index ON JSON SCHEMA $.* AS item TAG")
        # The deleted documents in an index may exceed the limit.
        yield "Most keys evicted by one write of 200 KB: JSON with an index", _measure(client, "JSON", 1.2 * _MAXMEMORY)


def medium_values(setup: Setup) -> Rows:
    [(name, _, *fields)] = SPLIT_VALUES["hash"]("", _MEDIUM_BYTES)
    request, numbers = encode_command([word.encode() for word in (name, "key:00000000", *fields)]), count()
    with setup.node() as node, node.redis(retry=None, single_connection_client=True) as client:

        def write() -> None:
            requests = [request.replace(b"00000000", b"%08d" % next(numbers), 1) for _ in range(_PIPELINE)]
            client.connection.send_packed_command(requests)
            for _ in requests:
                client.connection.read_response()

        client.config_set("maxmemory-policy", "allkeys-lru", "maxmemory", _MAXMEMORY)
        while not client.info("stats")["evicted_keys"]:
            write()
        began, written, fewest_keys = time.monotonic(), 0, client.dbsize()
        while time.monotonic() < began + _WRITING_SECONDS:
            write()
            written += _PIPELINE
            fewest_keys = min(fewest_keys, client.dbsize())
        what = "A pipeline writes hashes of 10 KB to a full cache"
        yield f"{what}: writes a second", f"{written / (time.monotonic() - began):.0f}"
        yield f"{what}: fewest keys", str(fewest_keys)
        yield (
            f"{what}: peak of `used_memory`",
            f"{client.info('memory')['used_memory_peak'] / _MAXMEMORY:.0%} of the limit",
        )
