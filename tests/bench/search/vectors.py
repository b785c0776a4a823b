"""KNN among real embeddings on one node, beside numpy and pgvector; and a million vectors in 1 GB of memory."""

import multiprocessing
import tempfile
import time
from statistics import mean, median, quantiles

import numpy as np

from tests.bench.search.corpus import DIMENSIONS, DOCUMENTS, embeddings
from tests.bench.search.measuring import Client, compare, leader_client, new_cluster, running, stopwatch
from tests.bench.search.postgres import running_pgvector
from tests.kit.clusters.cgroups import limited_memory
from tests.kit.processes import own_memory_mb
from tests.kit.search.distributions import DISTRIBUTIONS, draw, nearest_keys

K = 10
GROUPS = 100
"""A filter selects one of them."""


def create(client, name, algorithm):
    vector = ("VECTOR", algorithm, 6, "TYPE", "FLOAT32", "DIM", DIMENSIONS, "DISTANCE_METRIC", "COSINE")
    client.ask("FT.CREATE", name, "SCHEMA", "group", "TAG", "vector", *vector)


def insertions(vectors, first=0):
    for number, vector in enumerate(vectors, first):
        yield "HSET", number, "group", number % GROUPS, "vector", vector.tobytes()


def knn(client, index, query, filter="*", options=""):
    """The seconds, and the numbers of the nearest."""
    text = f"({filter})=>[KNN {K} @vector $vector {options} AS distance]"
    seconds, reply = client.timed(
        "FT.SEARCH", index, text, "RETURN", 1, "distance", "PARAMS", 2, "vector", query.tobytes()
    )
    return seconds, set(map(int, reply[1::2]))


def recall(found, products):
    """Duplicates make some neighbours equally good."""
    return sum(products[one] >= np.partition(products, -K)[-K] - 1e-6 for one in found) / K


def report(what, results, all_products):
    share = mean(recall(found, products) for (_, found), products in zip(results, all_products, strict=True))
    print(f"{what}: {median(seconds for seconds, _ in results) * 1000:.2f} ms, recall {share:.3f}", flush=True)


def _search_without_pause(node, query, seconds):
    client, end = Client(node), time.monotonic() + seconds
    while time.monotonic() < end:
        knn(client, "flat", query)


def _gets_beside_searches(node, query, searchers=4, seconds=5):
    processes = [
        multiprocessing.Process(target=_search_without_pause, args=(node, query, seconds + 1)) for _ in range(searchers)
    ]
    for process in processes:
        process.start()
    client, times, end = Client(node), [], time.monotonic() + seconds
    while time.monotonic() < end:
        time.sleep(0.001)
        times.append(client.timed("GET", "plain")[0])
    for process in processes:
        process.join()
        assert process.exitcode == 0
    print(
        f"GET beside {searchers} clients that search without a pause: p99 {quantiles(times, n=100)[98] * 1000:.1f} ms"
    )


def vectors():
    matrix, queries = embeddings()
    products = queries @ matrix.T
    in_group = np.where(np.arange(DOCUMENTS) % GROUPS == 7, products, -2)
    with running(1) as (cluster, client):
        create(client, "hnsw", "HNSW")
        began = time.perf_counter()
        client.write_all(insertions(matrix))
        print(f"inserts with HNSW: {DOCUMENTS / (client.wait_for_upkeep('hnsw') - began):,.0f} per second")
        began = time.perf_counter()
        create(client, "flat", "FLAT")
        print(f"filling a FLAT index: {DOCUMENTS / (client.wait_for_upkeep('flat') - began):,.0f} per second")
        for name, index, options in (("FLAT", "flat", ""), ("HNSW", "hnsw", ""), ("HNSW", "hnsw", "EF_RUNTIME 1000")):
            knn(client, index, queries[0])
            pairs = [(knn(client, index, one, "*", options), stopwatch(np.matmul, matrix, one)[0]) for one in queries]
            results, of_numpy = zip(*pairs, strict=True)
            compare(f"{name} {options}".strip(), [one for one, _ in results], "one product of numpy", of_numpy)
            report("  the same", results, products)
        report("HNSW behind a filter of 1 %", [knn(client, "hnsw", one, "@group:{7}") for one in queries], in_group)
        _gets_beside_searches(cluster.nodes[0], queries[0])


def distributions():
    with running(1) as (_, client):
        for name in DISTRIBUTIONS:
            metric, matrix, queries = draw(name, 16_384, 40)
            options = (6, "TYPE", "FLOAT32", "DIM", matrix.shape[1], "DISTANCE_METRIC", metric)
            client.ask("FLUSHALL")
            for algorithm in ("FLAT", "HNSW"):
                client.ask("FT.CREATE", algorithm, "SCHEMA", "vector", "VECTOR", algorithm, *options)
            client.write_all(insertions(matrix))
            figures = []
            for index in ("FLAT", "HNSW"):
                client.wait_for_upkeep(index)
                results = [(*knn(client, index, query), nearest_keys(metric, matrix, query)) for query in queries]
                share = mean(len(found & nearest) / K for _, found, nearest in results)
                figures.append(f"{index} {median(result[0] for result in results) * 1000:.1f} ms, recall {share:.3f}")
            print(f"{name}: {'; '.join(figures)}", flush=True)


def pgvector():
    matrix, queries = embeddings()
    products = queries @ matrix.T
    with running_pgvector(DIMENSIONS) as postgres:
        seconds, _ = stopwatch(postgres.insert, [(number, number % GROUPS, one) for number, one in enumerate(matrix)])
        print(f"pgvector, inserts with HNSW: {DOCUMENTS / seconds:,.0f} per second")
        for effort in (40, 100):
            report(f"pgvector, ef_search {effort}", postgres.nearest(queries, K, effort), products)
        in_group = np.where(np.arange(DOCUMENTS) % GROUPS == 7, products, -2)
        report("pgvector behind a filter of 1 %", postgres.nearest(queries, K, 40, group=7), in_group)


def memory(copies=10):
    """The million consists of the real embeddings, and of nine sums of each with half of another one."""
    matrix, queries = embeddings()
    queries, rng, products = queries[:50], np.random.default_rng(1), []
    with tempfile.TemporaryDirectory() as directory, limited_memory(cluster := new_cluster(directory, 1), 1 << 30):
        cluster.start()
        client, began = leader_client(cluster), time.perf_counter()
        create(client, "hnsw", "HNSW")
        for copy in range(copies):
            mixed = matrix + bool(copy) * 0.5 * rng.permutation(matrix)
            mixed = (mixed / np.linalg.norm(mixed, axis=1, keepdims=True)).astype(np.float32)
            products.append(queries @ mixed.T)
            client.write_all(insertions(mixed, copy * DOCUMENTS))
        seconds = client.wait_for_upkeep("hnsw") - began
        print(f"a million vectors in 1 GB: {copies * DOCUMENTS / seconds:,.0f} per second")
        products = np.concatenate(products, axis=1)
        report("  HNSW", [knn(client, "hnsw", one) for one in queries], products)
        exact = [knn(client, "hnsw", one, "*", "EF_RUNTIME 1000000") for one in queries[:5]]
        report("  exact", exact, products[:5])
        print(f"  the process has {own_memory_mb(cluster.nodes[0].pid):.0f} MB of its own")
