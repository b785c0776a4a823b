"""A catalogue of products, which one release writes as hashes, and a later release indexes.

    python -m tests.kit.clients.catalogue write 10.213.67.13
    python -m tests.kit.clients.catalogue index 10.213.67.13
    python -m tests.kit.clients.catalogue check 10.213.67.13

The Molecule scenario day2 uses this, with the environment of every_type.py. `index` also adds a JSON document.
"""

from __future__ import annotations

import sys
import time

import redis
from redis.commands.search.query import Query

from tests.kit.clients.every_type import clients_of_environment

PRODUCTS = 3000
"""So many that the leader fills the index in the background."""
COLOURS = ("red", "green", "blue")
INDEXES = (
    "products PREFIX 1 product: SCHEMA name TEXT colour TAG price NUMERIC",
    "reviews ON JSON PREFIX 1 review: SCHEMA $.text AS text TEXT",
)
FILL_SECONDS = 300
REVIEW = b'{"text":"The kettles are boiling","stars":5}'


def write(store: redis.Redis) -> None:
    with store.pipeline(transaction=False) as pipeline:
        for number in range(PRODUCTS):
            fields = {"name": f"kettle model{number}", "colour": COLOURS[number % 3], "price": number}
            if number % 1000 == 0:  # a large hash is stored in several records
                fields |= {f"detail{i}": "x" * 100 for i in range(1000)}
            pipeline.hset(f"product:{number}", mapping=fields)
        pipeline.execute()


def index(store: redis.Redis) -> None:
    run = store.execute_command
    for definition in INDEXES:
        run("FT.CREATE", *definition.split())
    run("JSON.SET", "review:1", "$", REVIEW)
    deadline = time.monotonic() + FILL_SECONDS
    while int(store.ft("products").info()["indexing"]):
        assert time.monotonic() < deadline, f"the index is not filled after {FILL_SECONDS} s"
        time.sleep(0.2)


def found(store: redis.Redis, name: str, query: str) -> set[str]:
    everything = Query(query).no_content().paging(0, PRODUCTS)
    return {document.id for document in store.ft(name).search(everything).docs}


def check(store: redis.Redis) -> None:
    expected = {
        "kettles": range(PRODUCTS),
        "model2000": [2000],
        "@colour:{green} @price:[990 1010]": range(991, 1010, 3),
    }
    for query, numbers in expected.items():
        assert found(store, "products", query) == {f"product:{number}" for number in numbers}, query
    assert found(store, "reviews", "boil") == {"review:1"}
    assert store.json().get("review:1", "$.stars") == [5]


if __name__ == "__main__":
    action, host = sys.argv[1:]
    {"write": write, "index": index, "check": check}[action](clients_of_environment(host)[0])
