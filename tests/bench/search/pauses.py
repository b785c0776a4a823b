"""How long the largest documents and queries hold the event loop of a node."""

import time
from types import SimpleNamespace

import orjson

from tests.bench.growth.servers import running_node
from tests.bench.search.measuring import Client

SIZE = (4 << 20) - 100
HASHES = {
    "distinct words": ("text", b" ".join(b"w%x" % number for number in range(SIZE // 7))),
    "one word again and again": ("text", b"x " * (SIZE // 2)),
    "one long word": ("text", b"y" * SIZE),
    "escapes": ("text", b"\\-" * (SIZE // 2)),
    "distinct tags": ("tag", b",".join(b"t%x" % number for number in range(SIZE // 7))),
}
DOCUMENTS = {
    "numbers": {"n": list(range(SIZE // 9))},
    "strings": {"text": ["é"] * (SIZE // 8)},
    "vectors": {"v": [[number % 100] for number in range(SIZE // 16)]},
}
ORIGIN = ("PARAMS", 2, "v", b"\0")
QUERIES = {
    "16,384 words": ("hashes", "|".join(f"w{number:x}" for number in range(16_384))),
    "a phrase of 16 words": ("hashes", '"' + "x " * 16 + '"'),
    "words near each other": ("hashes", "x x* x", "SLOP", 5),
    "a prefix of all words": ("hashes", "w*"),
    "fuzzy terms": ("hashes", f"%%%w1234%%% | %%%{'y' * 256}%%%"),
    "wildcards": ("hashes", f"w'{'*y' * 100}?z' | w'*{'y?' * 100}z*' | *{'y' * 255}z*"),
    "1 MB of escapes": ("hashes", "\\-" * (1 << 19)),
    "1 MB of tags": ("hashes", "@tag:{" + "|".join(["\\-* " * 16_000] * 16) + "}"),
    "a range": ("documents", "@n:[5 inf]"),
    "KNN": ("documents", "*=>[KNN 10 @v $v]", *ORIGIN),
    "300,000 results in order": ("small", "*", "SORTBY", "n", "LIMIT", 0, 300_000),
    "the same by a text": ("small", "*", "SORTBY", "tag", "DESC", "LIMIT", 0, 300_000),
}


def pauses():
    with running_node() as node:
        client = Client(SimpleNamespace(ip=node.host))

        def measure(title, work, *arguments):
            node.counters(settle=True)
            began = time.perf_counter()
            work(*arguments)
            print(
                f"{title:45} {time.perf_counter() - began:6.2f} s, longest pause {node.counters()[1] * 1000:4.0f} ms",
                flush=True,
            )

        def write(index, *commands):
            client.write_all(commands)
            client.wait_for_upkeep(index)

        client.ask("FT.CREATE", "hashes", "PREFIX", 1, "h:", "SCHEMA", "text", "TEXT", "tag", "TAG")
        vector = "$.v AS v VECTOR HNSW 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2"
        client.ask(*f"FT.CREATE documents ON JSON SCHEMA $.n AS n NUMERIC $.text AS text TEXT {vector}".split())
        client.ask("FT.CREATE", "small", "PREFIX", 1, "s:", "SCHEMA", "n", "NUMERIC", "tag", "TAG", "SORTABLE")
        for name, (field, value) in HASHES.items():
            measure(f"indexing 4 MB: {name}", write, "hashes", ("HSET", f"h:{name}", field, value))
        for name, document in DOCUMENTS.items():
            measure(f"indexing JSON: {name}", write, "documents", ("JSON.SET", name, "$", orjson.dumps(document)))
        small = [("HSET", f"s:{number}", "n", number * 7919 % 10_007, "tag", number) for number in range(300_000)]
        measure("indexing 300,000 hashes", write, "small", *small)
        for name, (index, *query) in QUERIES.items():
            measure(f"searching: {name}", client.ask, "FT.SEARCH", index, *query, "NOCONTENT", "DIALECT", 2)
