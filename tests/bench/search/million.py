"""A million hashes with a tag and a number, on three nodes: queries, a failover and a restart."""

import time
from random import Random

import hiredis

from tests.bench.search.measuring import Client, compare, running

DOCUMENTS = 1_000_000


def query(rng, tags):
    """A tag, and a tenth of all prices."""
    low = rng.randrange(900)
    return "FT.SEARCH", "items", f"@of{tags}:{{{rng.randrange(tags)}}} @price:[{low} {low + 100}]"


def first_search(node, rng):
    """The seconds from the first GET that succeeds to the reply of a search."""
    deadline = time.monotonic() + 120
    while time.monotonic() < deadline:
        try:
            client = Client(node)
            client.ask("GET", "plain")
        except (OSError, hiredis.ReplyError):
            time.sleep(0.01)
        else:
            seconds, reply = client.timed(*query(rng, 100))
            assert 800 < reply[0] < 1200
            return seconds
    raise TimeoutError(f"{node!r} does not answer")


def million():
    rng = Random(1)
    with running(3) as (cluster, client):
        schema = ("of100", "TAG", "of10000", "TAG", "price", "NUMERIC")
        client.ask("FT.CREATE", "items", "PREFIX", 1, "item:", "SCHEMA", *schema)
        client.ask("SET", "plain", "x" * 64)
        began = time.perf_counter()
        client.write_all(
            ("HSET", f"item:{number}", "of100", rng.randrange(100), "of10000", rng.randrange(10_000), "price", price)
            for number in range(DOCUMENTS)
            for price in [round(rng.uniform(0, 1000), 2)]
        )
        seconds, info = client.wait_for_upkeep("items") - began, client.info("items")
        print(f"a million hashes: {DOCUMENTS / seconds:,.0f} per second, {info['segments']} segments", flush=True)
        for tags in (10_000, 100):
            times = [(client.timed(*query(rng, tags))[0], client.timed("GET", "plain")[0]) for _ in range(1000)]
            searches, gets = zip(*times[300:], strict=True)
            compare(f"ten results by one of {tags} tags and a range", searches, "a GET", gets)
        leader, follower = cluster.wait_for_leader(), cluster.followers()[0]
        leader.kill()
        print(f"first search after a failover: {first_search(follower, rng):.3f} s after the first GET")
        cluster.kill()
        for node in cluster.nodes:
            node.start()
        print(f"first search after a restart of all nodes: {first_search(follower, rng):.3f} s after the first GET")
