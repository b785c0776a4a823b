"""A small search index with every kind of record, and queries that read each part of it."""

from elastickv.redis_api.search import loading
from elastickv.redis_api.search.rows.layout import read_manifest
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.thresholds import thresholds

SCHEMA = (
    "text TEXT SORTABLE tags TAG INDEXMISSING number NUMERIC place GEO "
    "vector VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2"
)
DOCUMENTS = {
    # Each vector has a 127, and a segment has four of them, so that no CPU rounds their codes and signs differently.
    "d:1": ("Running machines", "red,Blue", 1.5, "13.4,52.5", b"\x7f\x00"),
    "d:2": ("a machine runs", "red", -2, "2.35,48.85", b"\x00\x7f"),
    "d:3": ("replaced", "green", 3, "0,0", b"\x81\x00"),
    "d:4": ("Zoë", None, 4, "13.5,52.5", b"\x00\x81"),
}
QUERIES = (
    ("*", "SORTBY", "text", "NOCONTENT"),
    ("run", "NOCONTENT"),
    ('"machine runs"', "NOCONTENT"),
    ("replaced | zo*", "NOCONTENT"),
    ("@tags:{blue}", "NOCONTENT"),
    ("ismissing(@tags)", "NOCONTENT"),
    ("@number:[-2 2]", "SORTBY", "number", "NOCONTENT"),
    ("@place:[13.4 52.5 50 km]", "NOCONTENT"),
    ("*=>[KNN 1 @vector $v AS d]", "PARAMS", 2, "v", "z!", "RETURN", 1, "d"),
    ("@vector:[VECTOR_RANGE 20000 $v]", "PARAMS", 2, "v", "zz", "NOCONTENT"),
)
READS = tuple(("FT.SEARCH", "alias", *query, "DIALECT", 2) for query in QUERIES)
WITH_SIGNS = {"signed_vectors": 4, "candidates_per_result": 1}


def seal(redis):
    loading.load()
    from elastickv.redis_api.search.segments.writer import SealingWriter

    (index,) = redis.state.indexes.all
    assert read_manifest(redis.store.view, index.prefix).blocks
    sealing = SealingWriter(redis.databases, redis.state.search_cache, index, lambda: 0)
    while not sealing.step(redis.store.view):
        pass
    redis.run("SET", "commits the segment", 1)


@thresholds(block_rows=4, segment_chunk_bytes=512, **WITH_SIGNS)
def with_index(version):
    """Return the client of a store with two segments, a deleted document, a closed block, an open one and a failure."""
    redis = DirectClient.alone()
    redis.store.view.format_version = version
    redis.run(*TURN_ON_MODULES)
    redis.run("FT.CREATE", "index", "PREFIX", 1, "d:", "SCHEMA", *SCHEMA.split())
    redis.run("FT.ALIASADD", "alias", "index")
    for key, values in DOCUMENTS.items():
        pairs = zip(("text", "tags", "number", "place", "vector"), values, strict=True)
        redis.run("HSET", key, *(word for pair in pairs if pair[1] is not None for word in pair))
    seal(redis)
    redis.run("DEL", "d:3")
    redis.run("HSET", "d:5", "text", "expires", "number", 0)
    redis.run("HPEXPIREAT", "d:5", 1_900_000_000_000, "FIELDS", 1, "number")
    redis.run("PEXPIREAT", "d:5", 1_900_000_000_001)
    redis.run("HSET", "d:5", "tags", "green")  # the deadlines have added no rows to the block
    redis.run("HDEL", "d:5", "tags")
    seal(redis)
    redis.run("HSET", "d:wrong", "number", "none")
    for number in range(4):
        redis.run("HSET", "d:6", "text", "ran, runs", "tags", "blue", "number", number, "vector", b"\x01\x02")
    redis.run("DEL", "d:4")
    return redis
