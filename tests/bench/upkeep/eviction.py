"""How many keys one write evicts from a cache of large values."""

from __future__ import annotations

import redis

from tests.bench.upkeep.setup import Rows, Setup
from tests.kit.clients.split_values import SPLIT_VALUES
from tests.kit.eventually import wait_until

_VALUE_BYTES = 200_000
_MAXMEMORY = 10 << 20
_WRITES_WHEN_FULL = 6
_MOST_WRITES = 200


def _write(client: redis.Redis, kind: str, key: str) -> None:
    with client.pipeline(transaction=True) as transaction:
        for command in SPLIT_VALUES[kind](key, _VALUE_BYTES):
            transaction.execute_command(*command)
        transaction.execute()


def _has_settled(client: redis.Redis) -> bool:
    memory = client.info("memory")
    return memory["used_memory"] <= _MAXMEMORY and not memory["lazyfree_pending_objects"]


def _measure(client: redis.Redis, kind: str) -> str:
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
        wait_until(lambda: _has_settled(client))
        if (evicted := keys + 1 - client.dbsize()) or evictions:
            evictions.append(evicted)
        if len(evictions) == _WRITES_WHEN_FULL:
            break
    return f"{max(evictions, default=0)} of {most_keys}"


def large_values(setup: Setup) -> Rows:
    with setup.node() as node, node.redis(retry=None) as client:
        client.config_set("maxmemory-policy", "allkeys-lru", "maxmemory", _MAXMEMORY)
        for kind in SPLIT_VALUES:
            yield f"Most keys evicted by one write of 200 KB: {kind}", _measure(client, kind)
            client.flushall()
            wait_until(lambda: _has_settled(client))
