"""What indexes cost writes, on three nodes."""

import time
from random import Random
from statistics import median

import orjson

from tests.bench.search.corpus import glosses
from tests.bench.search.measuring import cpu_seconds, running

SCHEMA = """$.name AS name TEXT $.id AS id TAG $.shop AS shop TAG $.state AS state TAG $.sold AS sold TAG
$.tags[*] AS tags TAG $.price AS price NUMERIC $.stock AS stock NUMERIC $.changed AS changed NUMERIC"""


def product(rng, number):
    """About 1 KB."""
    return orjson.dumps(
        {
            "id": f"{rng.getrandbits(96):024x}",
            "name": " ".join(rng.choice(glosses()).split()[:5]),
            "shop": f"shop{rng.randrange(1000)}",
            "state": rng.choice(["new", "used", "broken"]),
            "sold": rng.random() < 0.5,
            "tags": [f"tag{rng.randrange(100)}" for _ in range(3)],
            "price": round(rng.uniform(1, 1000), 2),
            "stock": rng.randrange(100),
            "changed": 1_700_000_000 + number,
            "reviews": [{"stars": rng.randrange(5), "text": rng.choice(glosses())[:100]} for _ in range(8)],
        }
    )


def indexed(rounds=5, count=30_000):
    """A round ends when its rows are sealed and merged. The rounds together reach the largest size of segments."""
    rng, rates = Random(1), []
    with running(3) as (_, client):
        client.ask("FT.CREATE", "products", "ON", "JSON", "PREFIX", 1, "indexed:", "SCHEMA", *SCHEMA.split())
        for round in range(rounds):
            documents = [product(rng, number) for number in range(count)]
            seconds = []
            for prefix in ("plain", "indexed"):
                began = time.perf_counter()
                client.write_all(("JSON.SET", f"{prefix}:{round}:{at}", "$", one) for at, one in enumerate(documents))
                ended = time.perf_counter() if prefix == "plain" else client.wait_for_upkeep("products")
                seconds.append(ended - began)
            rates.append(seconds)
        assert client.info("products")["num_docs"] == rounds * count
    plain, with_index = (rounds * count / sum(one) for one in zip(*rates, strict=True))
    ratios = [one / other for one, other in rates]
    print(
        f"JSON.SET of {len(documents[0])} bytes with nine indexed fields: {with_index:,.0f} per second,"
        f" {with_index / plain:.2f} of the rate without an index (rounds: {min(ratios):.2f} to {max(ratios):.2f})"
    )


def uncovered(rounds=30, count=10_000):
    """The rounds alternate between no index at all and one for other keys."""
    with running(3) as (cluster, client):
        for name, value in (("SET", ["x" * 64]), ("HSET", ["field", "x" * 32])):
            commands = [(name, f"{name}:{number}", *value) for number in range(count)]
            client.write_all(commands)
            ratios = []
            for round in range(rounds):
                seconds = {}
                for has_index in (round % 2, 1 - round % 2):
                    if has_index:
                        client.ask(
                            "FT.CREATE", "other", "PREFIX", 1, "other:", "SKIPINITIALSCAN", "SCHEMA", "tag", "TAG"
                        )
                    before = cpu_seconds(cluster)
                    client.write_all(commands)
                    seconds[has_index] = cpu_seconds(cluster) - before
                    if has_index:
                        client.ask("FT.DROPINDEX", "other")
                ratios.append(seconds[1] / seconds[0])
            print(f"{name} of keys that no index covers: {median(ratios):.3f} times the CPU time without any index")
