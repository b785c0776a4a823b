"""With the default settings, vector search finds the nearest documents wherever the vectors lie."""

import numpy as np
import pytest

from tests.kit.clients.searching import SearchClient
from tests.kit.search.distributions import DISTRIBUTIONS, draw, nearest_keys


@pytest.mark.parametrize("name", DISTRIBUTIONS)
async def test_recall(node, name):
    client = SearchClient(node)
    metric, vectors, queries = draw(name, 3072, 10)
    options = f"6 TYPE FLOAT32 DIM {vectors.shape[1]} DISTANCE_METRIC {metric}"
    client.do(f"FT.CREATE index SCHEMA v AS flat VECTOR FLAT {options} v AS hnsw VECTOR HNSW {options}")
    for key, vector in enumerate(vectors):
        client.run("HSET", key, "v", vector.tobytes())
    await client.upkeep()

    def recall(field, query):
        found = client.keys(f"*=>[KNN 10 @{field} $v]", "PARAMS", 2, "v", query.tobytes())
        return len(nearest_keys(metric, vectors, query) & set(map(int, found.split()))) / 10

    assert np.mean([recall("flat", query) for query in queries]) == 1
    assert np.mean([recall("hnsw", query) for query in queries]) >= 0.95
