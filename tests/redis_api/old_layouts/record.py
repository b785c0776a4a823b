"""Has made the files of this directory, which `tests.kit.old_layouts` loads. Each has all records of one node.

Today's program cannot write these layouts. Run this in a checkout of release 0.7.0:

    PYTHONPATH=. python PATH/record.py
"""

import asyncio
import json
import lzma
from pathlib import Path
from random import Random

from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient, floats
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.store import FakeStore

FIELDS = {
    "price": "NUMERIC",
    "title": "TEXT WEIGHT 3",
    "body": "TEXT",
    "point": "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
}
WORDS = ("kettle", "kettles", "red", "ΟΔΟΣ", "οδοσήμανση", "filler", "filler")


async def whole_strings(client):
    value = bytes(range(251)) * 8000
    client.run("SET", "k", value, "EX", 100)
    client.run("SET", "plain", value)


async def pending_entries(client):
    client.do(*(f"XADD s {number} f v" for number in (1, 2, 3)))
    client.do("XGROUP CREATE s g 0", "XREADGROUP GROUP g first STREAMS s >")
    client.sleep(10)
    client.do("XCLAIM s g other 0 1")


async def stream_without_size(client):
    for number in range(150):
        client.run("XADD", "s", "*", "field", "v" * number)


async def synonyms(client):
    client.do("FT.CREATE index SCHEMA t TEXT", "FT.SYNUPDATE index g δρόμος \u017fo")


async def rows_with_deadlines(client, expire, words):
    client.do("FT.CREATE index SCHEMA text TEXT")
    for key in "abc":
        client.run("HSET", key, "text", "shoe " * words, "other", 1)
    client.do(expire.format("a"), expire.format("b"))


async def segments(client, block_rows, schema, documents):
    THRESHOLDS.block_rows, THRESHOLDS.merged_segments = block_rows, 100
    client.do(f"FT.CREATE index {schema}")
    for document in documents:
        client.run("HSET", *document)
        await client.upkeep()


def products():
    for number in range(64):
        rng = Random(number)
        title, body = (" ".join(rng.choices(WORDS, k=rng.randint(1, 6))) for _ in range(2))
        point = floats(rng.gauss(52.5, 0.03), rng.gauss(13.4, 0.03))
        yield number, "price", number, "title", title, "body", body, "point", point


def schema_of(*names):
    return "SCHEMA " + " ".join(f"{name} {FIELDS[name]}" for name in names)


async def record(name, format_version, write, *arguments):
    """The time is a millisecond before that of the tests, so that they do not use the same timestamps again."""
    store = FakeStore(ManualClock(wall_ms=ManualClock().wall_ms() - 1))
    async with RedisNode(store=store) as node:
        client = SearchClient(node)
        if format_version < 4:
            client.do("CONFIG SET json-and-search no")
        store.view.format_version = format_version
        await write(client, *arguments)
        text = json.dumps({key.hex(): value.hex() for key, value in sorted(store.engine.data.items())}, indent=0)
    (Path(__file__).parent / f"{name}.json.xz").write_bytes(lzma.compress(text.encode()))


async def main():
    await record("whole-strings", 1, whole_strings)
    await record("pending-entries", 1, pending_entries)
    await record("stream-without-size", 1, stream_without_size)
    await record("synonyms", 5, synonyms)
    await record("large-rows", 4, rows_with_deadlines, "PEXPIRE {} 100", 1000)
    await record("small-rows", 5, rows_with_deadlines, "PEXPIRE {} 100", 1)
    await record("rows-with-field-deadlines", 5, rows_with_deadlines, "HPEXPIRE {} 100 FIELDS 1 text", 1)
    await record("segment-of-a-word", 4, segments, 1, "SCHEMA t TEXT t AS tag TAG", [("old", "t", "δρόμος")])
    await record("segments-of-all-types", 4, segments, 8, schema_of(*FIELDS), products())
    await record("segments-without-weights", 4, segments, 8, schema_of("price", "body"), products())
    numbered = [(f"d:{number}", "n", number) for number in range(30)]
    await record("segment-with-a-weight", 4, segments, 30, "PREFIX 1 d: SCHEMA n NUMERIC text TEXT WEIGHT 2", numbered)
    vector = "v VECTOR FLAT 6 TYPE FLOAT32 DIM {} DISTANCE_METRIC L2"
    short = [(f"doc:{number}", "text", "common", "v", 1000 + number) for number in range(30)]
    await record("segments-of-short-vectors", 4, segments, 10, f"SCHEMA text TEXT {vector.format(1)}", short)
    long = [(f"doc{number}", "v", floats(*range(number, number + 64))) for number in range(128)]
    await record("segments-of-long-vectors", 4, segments, 64, f"PREFIX 1 doc SCHEMA {vector.format(64)}", long)


if __name__ == "__main__":
    asyncio.run(main())
