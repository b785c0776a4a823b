"""Filling, sealing and merging in the background, also when they are interrupted."""

import asyncio
from itertools import pairwise
from random import Random

import numpy as np
import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.free_space import Left
from elastickv.problems import Code
from elastickv.redis_api.search.rows.layout import SegmentEntry
from elastickv.redis_api.search.segments.writer import MergingWriter, SealingWriter
from elastickv.redis_api.search.upkeep import backfill_job
from elastickv.redis_api.search.upkeep.failures import LASTING_SECONDS
from elastickv.redis_api.search.upkeep.merge_policy import next_merge
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient
from tests.kit.eventually import eventually

CREATE = "FT.CREATE index SCHEMA text TEXT n NUMERIC"


@pytest.fixture
async def client(node):
    THRESHOLDS.upkeep_retry_ns, THRESHOLDS.room_retry_ns = 0, 10_000_000
    return SearchClient(node)


def write(client, numbers):
    for number in numbers:
        client.run("HSET", f"k{number}", "text", f"word{number % 7} common", "n", number)


def count(client, query="*"):
    return client.run("FT.SEARCH", "index", query, "LIMIT", 0, 0)[0]


async def test_a_search_waits_until_the_index_is_filled(client):
    write(client, range(500))
    client.store.gate = asyncio.Event()
    client.do(CREATE)
    assert (client.info("indexing"), 0 < client.info("percent_indexed") < 0.5) == (1, True)
    assert b"still being filled" in client.eval_error("return redis.call('FT.SEARCH', 'index', '*')")
    assert "only a part of the documents" in client.refusal("FT.DROPINDEX index DD")
    client.do("DEL k1 k2 k3")
    assert client.send("FT.SEARCH index common LIMIT 0 0") == b""
    client.store.gate.set()
    assert await client.later() == b"*1\r\n:497\r\n"
    assert (client.info("indexing"), client.info("percent_indexed")) == (0, 1)


async def test_a_search_fails_if_filling_takes_too_long(client):
    write(client, range(500))
    client.store.gate = asyncio.Event()
    client.do(CREATE)
    client.send("FT.SEARCH index common")
    assert (await client.later()).startswith(b"-ERR the index 'index' is still being filled (")


async def test_a_full_disk_stops_filling_and_the_merges_that_free_nothing(client):
    THRESHOLDS.block_rows, THRESHOLDS.merged_segments, THRESHOLDS.filled_documents = 1, 2, 1
    write(client, range(20))
    client.do(CREATE)
    client.store.view.full = "the disk is full"
    client.state.update_growth_refusal()
    before = client.info("num_docs")
    await client.upkeep()
    assert (client.info("num_docs"), client.info("indexing")) == (before, 1)
    client.store.view.full, client.store.view.room.disk = "", Left(100)  # enough for a row, but not for a segment
    client.state.update_growth_refusal()
    await eventually(lambda: not client.info("indexing"))
    client.store.view.full = "the disk is full"
    await client.upkeep()
    assert client.info("segments") >= 10
    client.run("DEL", *[f"k{number}" for number in range(20)])
    await client.upkeep()
    assert client.info("segments") == 0


async def test_skipinitialscan_indexes_only_later_writes(client):
    write(client, range(3))
    client.do("FT.CREATE index SKIPINITIALSCAN SCHEMA n NUMERIC", "HSET k1 other 1")
    assert client.keys() == "k1"


async def test_rewriting_the_same_keys_does_not_let_the_index_grow(client):
    THRESHOLDS.block_rows = 10
    client.do(CREATE)
    sizes = []
    for round in range(20):
        for number in range(100):
            client.run("HSET", f"k{number}", "n", round)
        await client.upkeep()
        while client.store.run(lambda _: client.databases.purge(1000)):
            pass
        sizes.append(client.stored_elements())
    assert (count(client, "@n:[19 19]"), count(client)) == (100, 100)
    assert max(sizes) < 130


async def test_a_failed_step_changes_no_answer_and_leaves_nothing_behind(client):
    THRESHOLDS.block_rows, THRESHOLDS.segment_chunk_bytes, THRESHOLDS.step_bytes = 5, 64, 64
    client.do(CREATE)
    rng, left_incomplete = Random(1), 0
    for number in range(100):
        write(client, [number])
        for _ in range(rng.randrange(8)):
            await asyncio.sleep(0)
        if number % 9 == 0:
            left_incomplete += client.info("incomplete_segments")
            client.store.fault = KvError(Fault.NO_QUORUM)
        assert count(client, "common") == number + 1
    await client.upkeep()
    assert left_incomplete
    assert (client.info("incomplete_segments"), client.info("unsealed_rows"), count(client, "word3")) == (0, 0, 14)
    client.do("FLUSHDB")
    while client.store.run(lambda _: client.databases.purge(1000)):
        pass
    assert client.stored_elements() == 0


def broken(*_, **__):
    raise IndexError("planted")


async def lasting_warning(node):
    await eventually(node.server.index_upkeep.failing_indexes)
    assert node.server.warnings() == []
    node.store.clock.advance(LASTING_SECONDS)
    await eventually(node.server.warnings)
    [warning] = node.server.warnings()
    assert warning.code is Code.SEARCH_UPKEEP_FAILS
    return warning


@pytest.mark.parametrize(
    ("task", "owner", "name"),
    [
        ("backfill", backfill_job, "backfill_step"),
        ("sealing", SealingWriter, "_switch"),
        ("merging", MergingWriter, "_switch"),
    ],
)
async def test_a_lasting_failure_is_a_warning_until_it_ends(node, client, monkeypatch, task, owner, name):
    """Each attempt to seal or merge leaves an incomplete segment. Dropping that is no success of the attempt."""
    THRESHOLDS.block_rows, THRESHOLDS.merged_segments, THRESHOLDS.filled_documents = 2, 2, 1
    THRESHOLDS.step_bytes, THRESHOLDS.segment_chunk_bytes, THRESHOLDS.upkeep_fault_retry_ns = 64, 64, 10_000_000
    write(client, range(10))
    with monkeypatch.context() as fault:
        fault.setattr(owner, name, broken)
        client.do(CREATE)
        expected = f"the {task} of the search index 'index' keeps failing: an internal error, which is in the log"
        assert await lasting_warning(node) == expected
        await eventually(lambda: not client.info("incomplete_segments"))
    await eventually(lambda: not (node.server.index_upkeep.failing_indexes() or client.info("indexing")))
    assert (node.server.warnings(), count(client, "common")) == ([], 10)


async def test_failing_indexes_are_one_warning(node, client, monkeypatch):
    THRESHOLDS.filled_documents, THRESHOLDS.upkeep_fault_retry_ns = 1, 10_000_000
    write(client, range(20))
    monkeypatch.setattr(backfill_job, "backfill_step", None)
    client.do("FT.CREATE 'two\nlines' SCHEMA n NUMERIC", CREATE)
    await eventually(lambda: node.server.index_upkeep.failing_indexes() == 2)
    await lasting_warning(node)
    expected = "the backfill of the search index 'two\\nlines' and 1 more keeps failing: an internal error"
    await eventually(lambda: node.server.warnings()[0].startswith(expected))


async def test_a_full_disk_is_one_warning_for_all_indexes_and_only_of_the_leader(node, client):
    THRESHOLDS.filled_documents, THRESHOLDS.upkeep_retry_ns = 1, 10_000_000
    write(client, range(20))
    client.do("FT.CREATE 'two\nlines' SCHEMA n NUMERIC", CREATE)
    client.store.view.full = "the disk is full"
    client.state.update_growth_refusal()
    await eventually(lambda: node.server.index_upkeep.failing_indexes() == 2)
    await eventually(lambda: [warning.code for warning in node.server.warnings()] == [Code.WORK_LACKS_ROOM])
    client.do("FT.DROPINDEX index")
    assert node.server.index_upkeep.failing_indexes() == 1
    node.store.change(serving=False, leader=None)
    assert (node.server.warnings(), node.server.index_upkeep.failing_indexes()) == ([], 0)


async def test_an_index_that_cannot_be_sealed_delays_no_other_index(client, monkeypatch):
    THRESHOLDS.block_rows, THRESHOLDS.upkeep_fault_retry_ns = 1, 60 * 10**9
    attempts, step = [], SealingWriter.step

    def fail_for_one(sealing, view):
        attempts.append(sealing.index.listing.name)
        return broken() if attempts[-1] == b"failing" else step(sealing, view)

    monkeypatch.setattr(SealingWriter, "step", fail_for_one)
    client.do("FT.CREATE failing SCHEMA n NUMERIC", CREATE)
    for number in range(3):
        write(client, [number])
        await client.upkeep()
    assert (client.info("unsealed_rows"), attempts.count(b"failing")) == (0, 1)


async def test_writes_wait_while_sealing_is_far_behind_but_reads_do_not(node, client):
    THRESHOLDS.block_rows, THRESHOLDS.unsealed_blocks = 2, 3
    reader = SearchClient(node)
    client.do(CREATE)
    client.store.gate = asyncio.Event()
    write(client, range(20))
    await eventually(lambda: client.state.sealing_is_behind)
    assert client.send("HSET late n 1") == b""
    assert reader.send("FT.SEARCH index * LIMIT 0 0") == b"*1\r\n:20\r\n"
    client.store.gate.set()
    assert await client.later() == b":1\r\n"


async def test_no_key_is_evicted_for_deleted_documents_that_a_merge_will_free(client):
    THRESHOLDS.block_rows = 100
    client.do(CREATE)
    write(client, range(100))
    await client.upkeep()
    THRESHOLDS.block_rows = 40
    client.run("DEL", *[f"k{number}" for number in range(40)])
    await client.upkeep()
    assert client.state.indexes.reclaimable_bytes() == pytest.approx(
        0.4 * client.info("total_index_memory_sz_mb") * 2**20, abs=1
    )


async def test_an_idle_index_is_merged_further(client):
    THRESHOLDS.block_rows = 1
    client.do(CREATE)
    for number in range(3):
        write(client, [number])
        await client.upkeep()
    assert client.info("segments") == 3
    await eventually(lambda: client.info("segments") == 1)
    assert client.keys("common") == "k0 k1 k2"


def entries(*sizes):
    return tuple(SegmentEntry(at, 0, 0, size, 0, 0, 0, 0, size, 0) for at, size in enumerate(sizes))


@pytest.mark.parametrize(
    ("sizes", "merged"),
    [
        ([256] * 7, []),
        ([2048] + [256] * 7, []),
        ([2048] + [256] * 8, [256] * 8),
        ([16384] * 4 + [256], [16384] * 4),
        ([65536, 60000, 256, 65536], []),
    ],
)
def test_a_merge_is_due_when_it_makes_a_much_larger_segment(sizes, merged):
    assert [entry.size for entry in next_merge(entries(*sizes))] == merged


@pytest.mark.parametrize("metric", ["L2", "IP", "COSINE"])
async def test_approximate_knn_finds_the_neighbours_while_the_data_drift(client, metric):
    """Each segment has vectors far from those of the others, and far from the origin."""
    rng, size = np.random.default_rng(1), 96
    THRESHOLDS.signed_vectors, THRESHOLDS.segment_documents = 512, 1024
    vectors = rng.normal(size=(3072, 12)) @ rng.normal(size=(12, size)) + np.repeat(
        rng.normal(size=(3, size)) * 4, 1024, 0
    )
    vectors = vectors.astype(np.float32)
    client.do(f"FT.CREATE index SCHEMA n NUMERIC v VECTOR HNSW 6 TYPE FLOAT32 DIM {size} DISTANCE_METRIC {metric}")
    for number, vector in enumerate(vectors):
        client.run("HSET", number, "n", number % 2, "v", vector.tobytes())
    await client.upkeep()
    unit, found = vectors / np.linalg.norm(vectors, axis=1, keepdims=True), 0
    for query in vectors[::150] + rng.normal(size=size).astype(np.float32):
        distances = {"L2": ((vectors - query) ** 2).sum(1), "IP": -vectors @ query, "COSINE": -unit @ query}[metric]
        keys = client.keys("@n:[1 1]=>[KNN 5 @v $v]", "PARAMS", 2, "v", query.tobytes()).split()
        assert len(keys) == 5
        found += len(set(map(int, keys)) & set(2 * distances[1::2].argsort()[:5] + 1))
    assert found >= 0.97 * 5 * 21


def test_on_a_nearly_full_disk_a_segment_is_written_in_small_steps():
    THRESHOLDS.block_rows, THRESHOLDS.segment_chunk_bytes = 64, 256
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA text TEXT", *(f"HSET {key} text 'a{key} b{key} c{key}'" for key in range(64)))
    view, (index,) = client.store.view, client.state.indexes.all
    view.spare_bytes = 4096
    writer, written = SealingWriter(client.databases, client.state.search_cache, index, lambda: 0), [0]
    while not writer.step(view):
        written.append(writer.written_bytes)
    assert len(written) > 2
    assert max(after - before for before, after in pairwise([*written, writer.written_bytes])) <= 4096 // 4
