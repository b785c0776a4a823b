"""Searches and the upkeep of indexes whose records are not in the page cache."""

import asyncio
import json
import shlex
from contextlib import closing

import pytest

from elastickv.redis_api.search.rows.layout import read_manifest
from elastickv.redis_api.search.upkeep import backfill_job
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clients.socket_client import connected
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.fakes.slow_disk import SlowDisk
from tests.kit.old_layouts import load_recorded

DOCUMENTS = 36
SCHEMA = "SCHEMA text TEXT tag TAG n NUMERIC g GEOSHAPE FLAT v VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2"


class Library:
    """A node with an index of sealed and unsealed documents."""

    def __init__(self, node, client):
        self.node, self.client, self.state = node, client, node.server.state
        self.disk = SlowDisk(node.store)

    async def do(self, line):
        return await self.client.call(*shlex.split(line))

    async def write(self, numbers):
        for n in numbers:
            shape = f"'POLYGON((0 0, {n + 1} 0, 0 {n + 1}, 0 0))'"
            await self.do(f"HSET doc:{n} text 'the word{n % 5} common' tag t{n} n {n} g {shape} v {n + 10}")

    def manifest(self):
        """Read it from the engine, so that the test does not touch the page cache."""
        return read_manifest(self.node.store.engine, self.state.indexes.all[0].prefix)

    def is_settled(self):
        manifest = self.manifest()
        return manifest.backfill_from is None and not (manifest.blocks or manifest.building)

    def evict(self):
        self.state.search_cache.clear()
        self.disk.evict()

    def evict_before_steps(self):
        """Let each step of background work begin cold, unless it follows a wait for the disk. Records that were
        fetched for other work stay."""
        execute, loaded = self.node.store.execute, len(self.disk.loaded)

        async def execute_and_evict(body):
            nonlocal loaded
            # A chore that loses the same record again and again may read it on the event loop (`DiskWaits`).
            is_fetching = any(step.waits._missed for step in self.state.scheduler._unfinished.values())
            # A job that is suspended in a scan has already looked at its next records.
            if loaded == len(self.disk.loaded) and not is_fetching and self.state.jobs.idle:
                fetched = set(self.disk.fetcher.fetched)
                self.state.search_cache.clear()
                self.disk.evict(keeps=lambda key: key.startswith(b"m") or key in fetched)
                self.disk.fetcher.fetched |= fetched
            loaded = len(self.disk.loaded) - (loaded == len(self.disk.loaded))
            return await execute(body)

        self.node.store.execute = execute_and_evict

    def reads_that_hold_up_writers(self):
        """Return a list that gets each record which is read from now on while a job that writes waits for it."""
        keys, load = [], self.disk.load

        def load_and_note(offset, size):
            writer = self.state.jobs.writer
            load(offset, size)
            if writer is not None and writer.is_asleep:
                keys.append(self.disk.loaded[-1])

        self.disk.load = load_and_note
        return keys

    def documents(self):
        return [value for key, value in self.node.store.engine.data.items() if key.startswith(b"R") and b"doc:" in key]

    def close(self):
        self.disk.close()


@pytest.fixture
async def library():
    async with RedisNode(request_timeout=20) as node, connected(node.port) as client:
        THRESHOLDS.block_rows, THRESHOLDS.segment_chunk_bytes, THRESHOLDS.idle_index_ns = 10, 200, 10**12
        await client.call(*TURN_ON_MODULES)
        with closing(Library(node, client)) as library:
            yield library
            assert library.disk.blocking == []


@pytest.fixture
async def filled(library):
    await library.do(f"FT.CREATE index {SCHEMA}")
    await library.write([*range(DOCUMENTS), 3, 14])
    await eventually(library.is_settled)
    return library


SEARCHES = [
    "FT.SEARCH index common WITHSCORES LIMIT 0 30",
    "FT.SEARCH index * NOCONTENT SORTBY tag",
    "FT.SEARCH index '@text:\"the\"' NOCONTENT DIALECT 2",
    "FT.SEARCH index '*=>[KNN 30 @v $v]' NOCONTENT PARAMS 2 v 20 DIALECT 2",
    "FT.SEARCH index '@g:[CONTAINS $p]' NOCONTENT PARAMS 2 p 'POINT(3 3)' DIALECT 2",
    "FT.AGGREGATE index * LOAD 1 @tag",
    "FT.HYBRID index SEARCH common VSIM @v $v KNN 2 K 1 LOAD 1 @tag LIMIT 0 20 PARAMS 2 v 20",
]


def without_time(reply):
    return reply[:-2] if b"execution_time" in reply else reply


@pytest.mark.parametrize("role", ["leader", "follower"])
@pytest.mark.parametrize("waits", [1, 1000], ids=["as a job", "interrupted at each read"])
async def test_a_cold_search_has_the_same_reply(filled, role, waits):
    THRESHOLDS.disk_waits = waits
    store = filled.node.store
    warm = [without_time(await filled.do(search)) for search in SEARCHES]
    if role == "follower":
        store.serving = store.view.writable = False
        store.read_locally = lambda read: asyncio.get_running_loop().call_soon(read, True)
    for search, reply in zip(SEARCHES, warm, strict=True):
        assert len(reply) > 3
        filled.evict()
        assert without_time(await filled.do(search)) == reply, search
        assert without_time(await filled.do(search)) == reply, "the cache has something incomplete"
    assert len(filled.disk.loaded) > 20 * len(SEARCHES)


@pytest.mark.parametrize("search", SEARCHES)
async def test_documents_are_fetched_together(filled, search):
    await filled.do(search)
    filled.disk.evict(keeps=lambda key: not key.startswith(b"R"))
    with filled.disk.held():
        reply = asyncio.ensure_future(filled.do(search))
        await filled.disk.until_reading(4)
    await reply


async def test_a_search_without_content_fetches_no_document(filled):
    THRESHOLDS.listed_matches = 3
    filled.evict()
    assert len(await filled.do("FT.SEARCH index * NOCONTENT LIMIT 0 99")) == 1 + DOCUMENTS
    assert [key for key in filled.disk.loaded if key.startswith(b"R")] == []


async def test_an_interrupted_aggregation_opens_one_cursor(filled):
    THRESHOLDS.listed_matches = 5
    aggregation = "FT.AGGREGATE index * LOAD 1 @tag WITHCURSOR COUNT 20"
    opened, keep = [], filled.state.cursors.keep
    filled.state.cursors.keep = lambda cursor: (opened.append(cursor), keep(cursor))
    replies = []
    for prepare in (list, filled.evict):
        prepare()
        page, cursor = await filled.do(aggregation)
        replies.append([page, await filled.do(f"FT.CURSOR READ index {cursor}")])
    assert replies[0] == replies[1]
    assert len(opened) == 2


@pytest.mark.parametrize("step_ns", [0, 10**9], ids=["every step is cut short", "long steps"])
async def test_filling_sealing_and_merging_wait_for_the_disk(library, step_ns):
    THRESHOLDS.background_step_ns = THRESHOLDS.slice_ns = step_ns
    THRESHOLDS.merged_segments, THRESHOLDS.filled_documents, THRESHOLDS.block_rows = 2, 4, 5
    await library.write(range(DOCUMENTS))
    library.evict_before_steps()
    await library.do(f"FT.CREATE index {SCHEMA}")
    await eventually(library.is_settled)
    await library.write(range(0, DOCUMENTS, 4))
    await eventually(lambda: library.is_settled() and max(entry.size for entry in library.manifest().segments) > 10)
    assert await library.do("FT.SEARCH index word1 LIMIT 0 0") == [7]
    assert await library.do("FT.SEARCH index common LIMIT 0 0") == [DOCUMENTS]


async def write_documents(library, kind):
    """Return the words of FT.CREATE for the documents."""
    THRESHOLDS.inline_bytes = 16 if kind == "large hashes" else THRESHOLDS.inline_bytes
    await library.client.call("MSET", *(word for n in range(200) for word in (f"other{n}", n)))
    if kind != "JSON":
        await library.write(range(DOCUMENTS))
        return f"PREFIX 1 doc: {SCHEMA}"
    for n in range(DOCUMENTS):
        await library.client.call("JSON.SET", f"doc:{n}", "$", json.dumps({"text": "common", "more": [n] * 5000}))
    return "ON JSON PREFIX 1 doc: SCHEMA $.text AS text TEXT"


@pytest.mark.parametrize("documents_of_step", [4, 1000])
@pytest.mark.parametrize("kind", ["small hashes", "large hashes", "JSON"])
async def test_no_writer_waits_while_an_index_is_filled_from_the_disk(library, kind, documents_of_step):
    THRESHOLDS.filled_documents = documents_of_step
    definition = await write_documents(library, kind)
    library.evict()
    holding_up = library.reads_that_hold_up_writers()
    await library.do(f"FT.CREATE index {definition}")
    await eventually(library.is_settled)
    assert len(library.disk.loaded) >= 200 + DOCUMENTS
    assert holding_up == []
    assert await library.do("FT.SEARCH index common LIMIT 0 0") == [DOCUMENTS]


@pytest.mark.parametrize("command", ["FT.CREATE other SCHEMA n NUMERIC", "FT.ALTER index SCHEMA ADD more TAG"])
async def test_writes_are_answered_while_the_disk_stands_still_during_a_backfill(filled, command):
    filled.disk.evict(keeps=lambda key: b"doc:" not in key)
    with filled.disk.held():
        created = asyncio.ensure_future(filled.do(command))
        await filled.disk.until_reading()
        async with asyncio.timeout(10), connected(filled.node.port) as writer:
            await writer.call("SET", "hot", 1)
            await created
    assert await filled.do(f"FT.SEARCH {command.split()[1]} * LIMIT 0 0") == [DOCUMENTS]


async def test_a_few_cached_keys_are_indexed_at_once_although_other_records_are_cold(library):
    await library.write(range(3))
    library.disk.evict(keeps=lambda key: True)
    assert library.state.view.cold.is_active
    for line in ("MULTI", f"FT.CREATE index {SCHEMA}", "FT.SEARCH index common LIMIT 0 0"):
        await library.do(line)
    assert (await library.do("EXEC"))[1] == [3]


async def test_the_index_of_an_empty_database_is_complete_without_a_scan(library, monkeypatch):
    await library.write([0])
    await library.do("SELECT 1")
    library.evict()
    pages = library.state.view.flushed
    of_range, [neighbour] = pages.of_range, [key for key in library.disk.cold if b"doc:" in key]

    def with_neighbour(start, *rest):
        """On a real disk, an empty range shares a page with other records."""
        extents, records = of_range(start, *rest)
        return extents + pages.of_key(neighbour) * start.startswith(b"R"), records

    monkeypatch.setattr(pages, "of_range", with_neighbour)
    for line in ("MULTI", f"FT.CREATE index {SCHEMA}", "FT.SEARCH index common"):
        await library.do(line)
    assert (await library.do("EXEC"))[1] == [0]


async def test_an_index_is_filled_although_no_fetched_record_stays_for_the_next_step(library, monkeypatch):
    await library.write(range(DOCUMENTS))
    ended = backfill_job._Rehearsal.ended
    monkeypatch.setattr(backfill_job._Rehearsal, "ended", lambda job: (library.evict(), ended(job)))
    library.evict()
    holding_up = library.reads_that_hold_up_writers()
    await library.do(f"FT.CREATE index {SCHEMA}")
    await eventually(library.is_settled)
    assert holding_up
    assert await library.do("FT.SEARCH index common LIMIT 0 0") == [DOCUMENTS]


async def test_no_writer_waits_while_outdated_segments_are_rewritten_from_the_disk(library):
    load_recorded(library, "segments-of-short-vectors")
    assert {entry.version for entry in library.manifest().segments} == {0}
    library.evict()
    holding_up = library.reads_that_hold_up_writers()
    await eventually(lambda: library.is_settled() and {entry.version for entry in library.manifest().segments} == {1})
    assert holding_up == []
    assert await library.do("FT.SEARCH index common LIMIT 0 0") == [30]


@pytest.mark.parametrize("step_ns", [0, 10**9], ids=["every step is cut short", "long steps"])
@pytest.mark.parametrize("cause", ["DD", "TEMPORARY"])
async def test_the_documents_of_a_dropped_index_are_fetched_together(library, cause, step_ns):
    await library.do(f"FT.CREATE index {'TEMPORARY 5' * (cause == 'TEMPORARY')} {SCHEMA}")
    await library.do("FT.CREATE other SCHEMA n NUMERIC")
    await library.write(range(DOCUMENTS))
    await eventually(lambda: library.is_settled() and not library.state.indexes.used)
    assert len(library.documents()) == DOCUMENTS
    THRESHOLDS.background_step_ns, library.state.indexes.max_atomic_drop = step_ns, 4
    library.disk.evict(keeps=lambda key: key.startswith(b"m") or (step_ns and b"doc:" not in key) or key[:1] == b"E")
    with library.disk.held():
        reply = asyncio.ensure_future(library.do("FT.DROPINDEX index DD" if cause == "DD" else "PING"))
        library.node.store.clock.advance(6)
        await library.disk.until_reading(20 if step_ns else 1)
        library.evict()
    await reply
    await eventually(lambda: len(library.state.indexes.all) == 1)
    assert library.documents() == []
    assert await library.do("FT.SEARCH other * LIMIT 0 0") == [0]


@pytest.mark.parametrize("command", ["PEXPIRE doc:{} 10", "HPEXPIRE doc:{} 10 FIELDS 1 text"])
async def test_expiry_fetches_the_records_of_the_index(filled, command):
    for number in range(DOCUMENTS):
        await filled.do(command.format(number))
    await eventually(filled.is_settled)
    filled.node.store.clock.advance(1)
    filled.evict()
    filled.node.server.housekeeping.expiry.wake()
    await eventually(lambda: not any(b"common" in value for value in filled.documents()))
    assert await filled.do("FT.SEARCH index common") == [0]


@pytest.mark.parametrize("is_indexed", [False, True])
async def test_expiry_fetches_the_fields_of_a_large_hash(library, is_indexed):
    THRESHOLDS.inline_bytes, THRESHOLDS.leaf_entries, THRESHOLDS.cleared_records = 16, 4, 16
    fields = [f"field{n}" for n in range(40)]
    await library.do(f"FT.CREATE index PREFIX 1 {'doc:' if is_indexed else 'other:'} SCHEMA field0 TEXT kept TEXT")
    await library.do(f"HSET doc:1 kept shoe {' '.join(f'{field} hat' for field in fields)}")
    await library.do(f"HPEXPIRE doc:1 10 FIELDS 40 {' '.join(fields)}")
    library.node.store.clock.advance(1)
    library.state.databases.trees.clear()
    library.evict()
    library.node.server.housekeeping.expiry.wake()
    await eventually(lambda: library.state.databases.expired_fields == len(fields))
    assert await library.do("HKEYS doc:1") == [b"kept"]
    assert [await library.do(f"FT.SEARCH index {word} LIMIT 0 0") for word in ("hat", "shoe")] == [[0], [is_indexed]]
