"""FT.HYBRID beside its two searches, among synthetic texts and vectors."""

import numpy as np

from tests.bench.search.measuring import compare, running

DIMENSIONS = 128
WORDS_IN_A_TEXT = 12
VOCABULARY = 20_000
WINDOW = 20


def text(rng, words):
    """The frequencies of the words follow Zipf's law."""
    return [f"w{int(rank)}" for rank in VOCABULARY ** rng.random(words)]


def vector(rng):
    return rng.standard_normal(DIMENSIONS, np.float32).tobytes()


def timed_queries(client, rng, combine):
    """Return the seconds of FT.HYBRID, and of the two searches whose results a client would fuse itself."""
    words, parameters = " | ".join(text(rng, 3)), ("PARAMS", 2, "v", vector(rng))
    window = ("LIMIT", 0, WINDOW, "DIALECT", 2)
    commands = [
        ("FT.HYBRID", "texts", "SEARCH", words, "VSIM", "@v", "$v", "KNN", 2, "K", WINDOW, *combine, *parameters),
        ("FT.SEARCH", "texts", words, "NOCONTENT", "WITHSCORES", *window),
        ("FT.SEARCH", "texts", f"*=>[KNN {WINDOW} @v $v AS d]", "RETURN", 1, "d", *parameters, *window),
    ]
    # The first command fills caches for the others, so the order is random.
    results = {at: client.timed(*commands[at]) for at in rng.permutation(3).tolist()}
    seconds, (fused, by_text, by_vector) = zip(*(results[at] for at in range(3)), strict=True)
    keys = {row[1] for row in fused[fused.index(b"results") + 1]}
    assert len(keys & {*by_text[1::2], *by_vector[1::2]}) == 10
    return seconds[0], seconds[1] + seconds[2]


def hybrid(documents=100_000, queries=400):
    rng = np.random.default_rng(1)
    with running(1) as (_, client):
        field = ("VECTOR", "HNSW", 6, "TYPE", "FLOAT32", "DIM", DIMENSIONS, "DISTANCE_METRIC", "COSINE")
        client.ask("FT.CREATE", "texts", "SCHEMA", "text", "TEXT", "v", *field)
        client.write_all(
            ("HSET", f"text:{number}", "text", " ".join(text(rng, WORDS_IN_A_TEXT)), "v", vector(rng))
            for number in range(documents)
        )
        client.wait_for_upkeep("texts")
        for method in (("RRF", 2), ("LINEAR", 6, "ALPHA", 0.3, "BETA", 0.7)):
            times = [timed_queries(client, rng, ("COMBINE", *method, "WINDOW", WINDOW)) for _ in range(queries)]
            fused, separate = zip(*times[queries // 4 :], strict=True)
            compare(f"FT.HYBRID with {method[0]} among {documents:,} documents", fused, "its two searches", separate)
