"""A catalogue of products, which one release writes and indexes, and which clients search during an upgrade.

    python -m tests.kit.clients.catalogue write 10.213.67.13
    python -m tests.kit.clients.catalogue during 10.213.67.11,10.213.67.12 ansible-playbook site.yml
    python -m tests.kit.clients.catalogue index 10.213.67.13
    python -m tests.kit.clients.catalogue check 10.213.67.13

The Molecule scenario day2 uses this, with the environment of every_type.py. `index` adds an index that needs
format 5, and `check` searches all indexes.
"""

from __future__ import annotations

import itertools
import subprocess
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
NEW_INDEX = "cheap PREFIX 1 product: FILTER @price<1500 SCHEMA colour TAG"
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
    store.execute_command("JSON.SET", "review:1", "$", REVIEW)
    for definition in INDEXES:
        index(store, definition)


def index(store: redis.Redis, definition: str = NEW_INDEX) -> None:
    name, *words = definition.split()
    store.execute_command("FT.CREATE", name, *words)
    deadline = time.monotonic() + FILL_SECONDS
    while int(store.ft(name).info()["indexing"]):
        assert time.monotonic() < deadline, f"the index is not filled after {FILL_SECONDS} s"
        time.sleep(0.2)


def found(store: redis.Redis, name: str, query: str) -> set[str]:
    everything = Query(query).no_content().paging(0, PRODUCTS)
    return {document.id for document in store.ft(name).search(everything).docs}


def check_old_indexes(store: redis.Redis) -> None:
    expected = {
        "kettles": range(PRODUCTS),
        "model2000": [2000],
        "@colour:{green} @price:[990 1010]": range(991, 1010, 3),
    }
    for query, numbers in expected.items():
        assert found(store, "products", query) == {f"product:{number}" for number in numbers}, query
    assert found(store, "reviews", "boil") == {"review:1"}
    assert store.json().get("review:1", "$.stars") == [5]


def check(store: redis.Redis) -> None:
    check_old_indexes(store)
    assert found(store, "cheap", "@colour:{red}") == {f"product:{number}" for number in range(0, 1500, 3)}


def rename_and_find(store: redis.Redis, number: int) -> None:
    word = f"edition{time.time_ns()}"
    store.hset(f"product:{number}", "name", f"kettle model{number} {word}")
    assert found(store, "products", word) == {f"product:{number}"}


def search_during(command: list[str], stores: list[redis.Redis]) -> int:
    """Run the command, and meanwhile edit and search through each node in turn. Return the command's exit code.

    A node may be down, but a node that answers must answer correctly.
    """
    answered = unanswered_in_a_row = 0
    with subprocess.Popen(command) as process:
        for store in itertools.cycle(stores):
            try:
                rename_and_find(store, answered % PRODUCTS)
                check_old_indexes(store)
            except (redis.ConnectionError, redis.TimeoutError):
                unanswered_in_a_row += 1
                assert unanswered_in_a_row < len(stores), "no node answers"
            else:
                answered, unanswered_in_a_row = answered + 1, 0
                if process.poll() is not None:
                    break
                time.sleep(1)
    sys.stdout.write(f"All searches were right, in {answered} rounds.\n")
    return process.returncode


if __name__ == "__main__":
    action, host, *command = sys.argv[1:]
    if action == "during":
        sys.exit(search_during(command, [clients_of_environment(address)[0] for address in host.split(",")]))
    {"write": write, "index": index, "check": check}[action](clients_of_environment(host)[0])
