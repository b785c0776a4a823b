"""Bloom filters and suggestions: python -m tests.bench.bench_bloom_and_suggestions [suggestions] [rates] [errors]

suggestions  the round trip of FT.SUGGET and the leader's CPU time, beside GET, with one client and random prefixes
rates        BF.ADD and BF.EXISTS beside SET and GET, with redis-benchmark
errors       the false positives and false negatives of full filters, without a node

The first two parts use three real nodes.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from random import Random
from statistics import median

from elastickv import is_compiled
from elastickv.redis_api.values.bloom import chunks, filters, shapes
from elastickv.redis_api.values.suggestions.kind import KIND, packed
from tests.bench.comparing.loads import CLIENTS, Load, redis_benchmark
from tests.bench.comparing.measuring import Meter
from tests.bench.comparing.servers import cpu_seconds, running_cluster
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.ports import fresh_network

LETTERS = b"eeeetttaaaoooiiinnnsshhrrddllcumwfgypbvkjxqz"
KNOWN_ITEMS = 100_000
NEW_ITEMS = 2_000_000_000


def load(command, choices=KNOWN_ITEMS):
    options = ["-c", str(CLIENTS), "-r", str(choices), *command.split()]
    return Load(command.split()[0], CLIENTS, CLIENTS, lambda endpoint: partial(redis_benchmark, options, endpoint))


@contextmanager
def three_nodes(*flags):
    """Yield the cluster and its leader."""
    with (
        tempfile.TemporaryDirectory() as scratch,
        running_cluster(Path(scratch), nodes=3, base=fresh_network() + "11", flags=flags) as cluster,
    ):
        yield cluster, cluster.target(load("PING"), False)


def suggestions(options):
    rng, unique = Random(1), set()
    while len(unique) < options.suggestions:
        unique.add(bytes(rng.choices(LETTERS, k=rng.randint(4, 24))))
    texts = sorted(unique)
    payload = KIND.compact(b"", [packed(text, int(10 * rng.paretovariate(1)), b"") for text in texts], lambda: None)

    def request(letters, *more):
        return ("FT.SUGGET", "words", rng.choice(texts)[:letters], *more)

    cases = {"GET": lambda: ("GET", "key")}
    cases |= {f"FT.SUGGET, prefix of {letters}": partial(request, letters) for letters in (1, 2, 3, 6)}
    cases["FT.SUGGET, prefix of 6, FUZZY"] = partial(request, 6, "FUZZY")
    with three_nodes("--raftMaxEntryBytes=128mb") as (_, leader):
        with leader.endpoint.redis() as client:
            client.restore("words", 0, payload)
            client.set("key", "value")
        leader.settle()
        with closing(BlockingClient(*reversed(leader.endpoint.address))) as client:
            rounds = [[cost(client, leader.pids[0], draw) for draw in cases.values()] for _ in range(options.rounds)]
    print(f"{len(texts):,} suggestions")
    for column, title in enumerate(cases):
        figures = [
            f"{name} {median(row[column][part] for row in rounds) * 1e6:6.0f} µs"
            f" ({median(row[column][part] / row[0][part] for row in rounds):5.1f} times GET)"
            for part, name in enumerate(("round trip", "CPU"))
        ]
        print(f"{title:30}", *figures)


def cost(client, pid, draw):
    """The mean round trip and CPU time of the requests of half a second."""
    requests, cpu, began = 0, cpu_seconds(pid), time.perf_counter()
    while (seconds := time.perf_counter() - began) < 0.5:
        assert not client.one(*draw()).startswith((b"-", b"*0"))
        requests += 1
    return seconds / requests, (cpu_seconds(pid) - cpu) / requests


def empty_filter(*parameters):
    return filters.create_filter(DirectClient.alone().databases.numbered[0], shapes.new_shape(*parameters))


def rates(options):
    # A quarter of the bits are set at random, as in a filter that is about 40 % full. Adding items would take minutes.
    rng, bloom = Random(1), empty_filter(0.01, options.capacity, 2)
    size = bloom.shape.subfilters[0].page_bytes
    for number in range(bloom.shape.pages):
        bloom.merge_page(number, (rng.getrandbits(8 * size) & rng.getrandbits(8 * size)).to_bytes(size))
    with three_nodes() as (cluster, leader):
        with leader.endpoint.redis() as client:
            chunk = chunks.chunk_at(bloom, 0)
            while chunk[0]:
                client.execute_command("BF.LOADCHUNK", "filter", *chunk)
                chunk = chunks.chunk_at(bloom, chunk[0])
            names = [f"{number:012}" for number in range(KNOWN_ITEMS)]
            for start in range(0, KNOWN_ITEMS, 10_000):
                client.execute_command("BF.MADD", "filter", *names[start : start + 10_000])
                client.mset(dict.fromkeys(names[start : start + 10_000], "value"))
        for ours, plain in (
            (load("BF.EXISTS filter __rand_int__"), load("GET __rand_int__")),
            (load("BF.ADD filter __rand_int__", NEW_ITEMS), load("SET __rand_int__ value")),
        ):
            meters = [Meter(cluster, ours, 1), Meter(cluster, plain, 1)]
            rounds = [[meter.sample().per_second for meter in meters] for _ in range(options.rounds)]
            print(
                f"{ours.name} with a capacity of {options.capacity:,}: {median(row[0] for row in rounds):,.0f}"
                f" per second, {median(row[0] / row[1] for row in rounds):.2f} of {plain.name}"
            )


def errors(options):
    for rate, expansion in ((0.1, 0), (0.01, 0), (0.001, 0), (0.01, 2)):
        capacity = max(1, options.items // 31) if expansion else options.items
        bloom, added = empty_filter(rate, capacity, expansion), 0
        while bloom.count < capacity * (31 if expansion else 1):  # 31 fills five sub-filters
            bloom.add(b"%d" % added)
            added += 1
        lost = sum(not bloom.has(bloom.hash_values(b"%d" % number)) for number in range(added))
        probes = round(500 / rate)
        wrong = sum(bloom.has(bloom.hash_values(b"other %d" % number)) for number in range(probes))
        print(
            f"error rate {rate}, expansion {expansion}, {bloom.count:,} items: {wrong / probes / rate:.2f} of the rate,"
            f" {lost} false negatives, {8 * bloom.shape.size_bytes / bloom.count:.1f} bits per item"
        )


def main():
    parts = {part.__name__: part for part in (suggestions, rates, errors)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", help="default: all")
    parser.add_argument("--suggestions", type=int, default=1_000_000)
    parser.add_argument("--capacity", type=int, default=10_000_000, help="of the filter for rates")
    parser.add_argument("--items", type=int, default=200_000, help="in each filter for errors")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    if unknown := set(options.parts) - parts.keys():
        parser.error(f"no such parts: {', '.join(sorted(unknown))}")
    print("compiled" if is_compiled() else "not compiled")
    for name in options.parts or parts:
        parts[name](options)


if __name__ == "__main__":
    main()
