"""Compares the hit ratio of a node as a cache with Valkey, when both evict keys.

    python -m tests.bench.bench_eviction [--keys 50000] [--kept 5000] [--requests 300000] [--policies allkeys-lru ...]

Both can store the same number of keys and receive the same requests: GET, and SET of missing keys. The popularity of
the keys has a Zipf distribution. This prints the hit ratio of the second half of the requests.
"""

from __future__ import annotations

import argparse
import tempfile
from collections.abc import Iterator
from itertools import accumulate, islice
from pathlib import Path
from random import Random

import redis

from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.references.redis_server import running_redis_server

VALUE = b"x" * 100
PIPELINE = 100
POLICIES = ("allkeys-lru", "allkeys-lfu", "allkeys-random")


def requests(keys: int, count: int, *, exponent: float = 0.9, seed: int = 1) -> Iterator[bytes]:
    rng = Random(seed)
    names = [b"key:%08d" % number for number in range(keys)]
    rng.shuffle(names)
    popularity = list(accumulate(1 / rank**exponent for rank in range(1, keys + 1)))
    return iter(rng.choices(names, cum_weights=popularity, k=count))


def hit_ratio(client: redis.Redis, keys: int, count: int) -> float:
    """Return the hit ratio of the second half of the requests."""
    hits = seen = 0
    stream = requests(keys, count)
    for number in range(count // PIPELINE):
        names = list(islice(stream, PIPELINE))
        pipeline = client.pipeline(transaction=False)
        for name in names:
            pipeline.get(name)
        found = pipeline.execute()
        missing = {name for name, value in zip(names, found, strict=True) if value is None}
        for name in missing:
            pipeline.set(name, VALUE)
        pipeline.execute()
        if 2 * number * PIPELINE >= count:
            seen += len(names)
            hits += sum(value is not None for value in found)
    return hits / seen


def run(client: redis.Redis, policy: str, maximum: int, keys: int, count: int) -> tuple[float, int]:
    """Return the hit ratio and the number of stored keys."""
    client.flushall()
    client.config_set("maxmemory-policy", policy)
    # Both servers lower all LFU counters when a minute begins. A run is so short that only some runs would meet that.
    client.config_set("lfu-decay-time", 0)
    client.config_set("maxmemory", maximum)
    ratio = hit_ratio(client, keys, count)
    kept = client.dbsize()
    client.config_set("maxmemory", 0)
    return ratio, kept


def redis_maximum(client: redis.Redis, kept: int) -> int:
    """Return the memory that Valkey needs for this number of keys."""
    client.mset({b"key:%08d" % number: VALUE for number in range(kept)})
    return int(client.info("memory")["used_memory"])


def own_maximum(kept: int) -> int:
    """Return the memory that a node needs. A record has 14 bytes in addition to key and value."""
    return kept * (14 + len(b"key:00000000") + len(VALUE))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=50_000)
    parser.add_argument("--kept", type=int, default=5_000)
    parser.add_argument("--requests", type=int, default=300_000)
    parser.add_argument("--policies", nargs="*", default=POLICIES)
    arguments = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as root,
        LocalCluster(Path(root), nodes=1, base="127.0.84.11") as cluster,
        running_redis_server() as reference,
    ):
        node = cluster.wait_for_leader()
        cluster.wait_until_ready()
        with node.redis() as ours, redis.Redis(reference.host, reference.port) as theirs:
            maximum = redis_maximum(theirs, arguments.kept)
            for policy in arguments.policies:
                ratio, kept = run(theirs, policy, maximum, arguments.keys, arguments.requests)
                print(f"{policy:<16}Valkey {ratio:7.1%} hits with {kept} keys", flush=True)
                ratio, kept = run(ours, policy, own_maximum(kept), arguments.keys, arguments.requests)
                print(f"{policy:<16}here   {ratio:7.1%} hits with {kept} keys", flush=True)


if __name__ == "__main__":
    main()
