"""Writes and searches JSON documents, texts and vectors, each kind on a new node."""

from __future__ import annotations

import time
from collections.abc import Iterable, Sequence
from random import Random
from statistics import mean

import numpy as np

from tests.bench.comparing.loads import Latency
from tests.bench.comparing.report import Table, number
from tests.bench.page.parts import Run, Tables
from tests.bench.search import texts, vectors, writes
from tests.bench.search.corpus import DIMENSIONS, DOCUMENTS, QUERIES, glosses
from tests.bench.search.measuring import Client, leader_client
from tests.kit.processes import own_memory_mb

INDEX = "index"
LATENT_DIMENSIONS = 48


def _fill(client: Client, commands: Iterable[tuple]) -> float:
    """Return the documents per second, including the time for sealing and merging."""
    prepared, began = list(commands), time.perf_counter()
    client.write_all(prepared)
    seconds = client.wait_for_upkeep(INDEX) - began
    assert client.info(INDEX)["num_docs"] == len(prepared)
    return len(prepared) / seconds


def _row(name: str, seconds: Sequence[float], recall: str = "") -> list[str]:
    return [name, *map(number, Latency.of(seconds)), recall]


def _search(client: Client, name: str, queries: Iterable[str]) -> list[str]:
    results = [client.timed("FT.SEARCH", INDEX, query, "DIALECT", 2) for query in queries]
    assert any(reply[0] for _, reply in results), f"nothing is found: {name}"
    return _row(name, [seconds for seconds, _ in results])


def _products(client: Client, count: int) -> tuple[float, Table]:
    rng = Random(1)
    client.ask("FT.CREATE", INDEX, "ON", "JSON", "SCHEMA", *writes.SCHEMA.split())
    rate = _fill(client, (("JSON.SET", key, "$", writes.product(rng, key)) for key in range(count)))
    queries = [
        f"@tags:{{tag{rng.randrange(100)}}} @price:[{low} {low + 100}]" for low in rng.sample(range(900), QUERIES)
    ]
    return rate, [_search(client, "JSON documents, by a tag and a range", queries)]


def _texts(client: Client, count: int) -> tuple[float, Table]:
    rng = Random(1)
    bodies = [" ".join(rng.choices(glosses(), k=5)) for _ in range(count)]
    client.ask("FT.CREATE", INDEX, "SCHEMA", "body", "TEXT")
    rate = _fill(client, (("HSET", key, "body", body) for key, body in enumerate(bodies)))
    rows = []
    for name, operator in (("any", " | "), ("all", " ")):
        queries = [operator.join(texts.three_words(rng, body)) for body in rng.sample(bodies, QUERIES)]
        rows.append(_search(client, f"Texts with {name} of three words, by BM25", queries))
    return rate, rows


def _synthetic_vectors(count: int) -> np.ndarray:
    """Return unit vectors near a subspace. Real embeddings would take ten minutes to compute."""
    normal = np.random.default_rng(1).standard_normal
    matrix = normal((count, LATENT_DIMENSIONS), np.float32) @ normal((LATENT_DIMENSIONS, DIMENSIONS), np.float32)
    matrix += 2 * normal(matrix.shape, np.float32)
    return matrix / np.linalg.norm(matrix, axis=1, keepdims=True)


def _vectors(client: Client, count: int) -> tuple[float, Table]:
    matrix, queries = np.split(_synthetic_vectors(count + QUERIES), [count])
    similarities = queries @ matrix.T
    in_group = np.where(np.arange(count) % vectors.GROUPS == 7, similarities, -2)
    vectors.create(client, INDEX, "HNSW")
    rate, rows = _fill(client, vectors.insertions(matrix)), []
    vectors.create(client, "flat", "FLAT")
    client.wait_for_upkeep("flat")
    for name, index, condition, truth in (
        ("Vectors, with HNSW", INDEX, "*", similarities),
        ("The same behind a filter of 1 %", INDEX, "@group:{7}", in_group),
        ("Vectors, with FLAT", "flat", "*", similarities),
    ):
        seconds, found = zip(*(vectors.knn(client, index, query, condition) for query in queries), strict=True)
        rows.append(_row(name, seconds, f"{mean(map(vectors.recall, found, truth)):.3f}"))
    return rate, rows


def searches(run: Run) -> Tables:
    count = run.count(DOCUMENTS)
    indexing = [[f"{count:,} documents", "writes per second", "bytes of index per document", "memory of the node"]]
    queries = [[f"ten results among {count:,}", "median, ms", "p99, ms", "recall"]]
    for name, measure in (
        ("JSON of 1 KB with nine indexed fields", _products),
        ("Texts", _texts),
        (f"Vectors of {DIMENSIONS} numbers, with HNSW", _vectors),
    ):
        with run.cluster(1) as cluster:
            client = leader_client(cluster)
            rate, rows = measure(client, count)
            size = float(client.info(INDEX)["total_index_memory_sz_mb"]) * 2**20 / count
            indexing.append([name, number(rate), number(size), f"{own_memory_mb(cluster.nodes[0].pid)} MiB"])
            queries += rows
    return {"indexing": indexing, "queries": queries}
