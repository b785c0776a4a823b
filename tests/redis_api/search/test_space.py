"""The upkeep of indexes takes no space that clients need, and gives back what it can while space is short."""

import asyncio
from functools import partial

import pytest

from elastickv.kv.free_space import Left
from elastickv.kv.keyspace import u64
from elastickv.problems import Code
from elastickv.redis_api.values.clearing import DROP_PREFIX
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.resp import OK, OOM
from tests.kit.clients.searching import SearchClient, floats
from tests.kit.event_loop import pass_time
from tests.kit.eventually import turns
from tests.kit.old_layouts import load_recorded

CREATE = "FT.CREATE index PREFIX 1 doc SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 64 DISTANCE_METRIC L2"
DOCUMENTS = 128


@pytest.fixture
async def client(node):
    THRESHOLDS.block_rows, THRESHOLDS.room_retry_ns = 64, 10**8
    node.server.housekeeping.idle_seconds = 0.1
    node.server.housekeeping.purge.wake()
    return SearchClient(node)


def write(client):
    for number in range(DOCUMENTS):
        client.run("HSET", f"doc{number}", "v", floats(*range(number, number + 64)))


def limit_memory(client, policy, share):
    client.run("CONFIG", "SET", "maxmemory-policy", policy)
    client.run("CONFIG", "SET", "maxmemory", int(client.state.memory.used() * share))


def fill_disk(client, *, can_lend):
    view = client.store.view
    view.full, view.reserve_is_low, view.room.can_lend, view.room.disk = "0 MiB free", True, can_lend, Left(0, 100)
    view.room.notice()
    client.state.update_growth_refusal()


async def expect_that_writes_work(client):
    for _ in range(25):
        assert client.ask("SET", "small", "value") == OK
        await pass_time(0.1)


def warnings(node):
    return [warning.code for warning in node.server.warnings()]


@pytest.mark.parametrize("policy", ["noeviction", "allkeys-lru"])
async def test_rewriting_waits_for_room_and_evicts_nothing(node, client, policy):
    load_recorded(client, "segments-of-long-vectors")
    limit_memory(client, policy, 1.04)
    await expect_that_writes_work(client)
    assert (client.run("DBSIZE"), warnings(node)) == (DOCUMENTS + 1, [Code.WORK_LACKS_ROOM])
    assert client.info("outdated_segments")
    limit_memory(client, policy, 1.6)
    await expect_that_writes_work(client)
    await pass_time(30)
    assert (client.run("DBSIZE"), warnings(node), client.info("outdated_segments")) == (DOCUMENTS + 1, [], 0)


@pytest.mark.parametrize(("policy", "is_completed"), [("noeviction", False), ("allkeys-lru", True)])
async def test_a_backfill_evicts_like_a_write_but_is_no_reason_for_a_refusal(node, client, policy, is_completed):
    THRESHOLDS.filled_documents = 4
    write(client)
    limit_memory(client, policy, 1.2)
    client.do(CREATE)
    for _ in range(3):
        await expect_that_writes_work(client)
    assert (client.info("indexing"), warnings(node)) == ((0, []) if is_completed else (1, [Code.WORK_LACKS_ROOM]))


async def test_a_backfill_leaves_room_although_its_segments_are_larger_than_its_rows(client):
    THRESHOLDS.filled_documents = 4
    for number in range(300):
        client.run("HSET", f"doc{number}", "text", " ".join(f"{word}x{number}" for word in range(30)))
    limit_memory(client, "noeviction", 2)
    client.do("FT.CREATE index SCHEMA text TEXT")
    await expect_that_writes_work(client)
    assert (client.info("indexing"), client.info("num_docs") > 30) == (1, True)
    assert client.state.memory.peak < client.state.memory.maximum


async def test_a_small_index_is_filled_near_the_limit(client):
    THRESHOLDS.filled_documents = 1
    write(client)
    limit_memory(client, "noeviction", 1.04)
    client.do("FT.CREATE index PREFIX 1 doc100 SCHEMA n NUMERIC")
    await expect_that_writes_work(client)
    assert client.keys() == "doc100"


async def test_deleted_documents_are_given_up_before_a_write_is_refused(client):
    client.do(CREATE)
    write(client)
    await pass_time(1)
    client.run("DEL", *[f"doc{number}" for number in range(0, DOCUMENTS, 8)])
    await pass_time(15)
    before = client.state.memory.used()
    limit_memory(client, "noeviction", 0.999)
    await expect_that_writes_work(client)
    assert (client.state.memory.used() < 0.99 * before, client.state.indexes.reclaimable_bytes()) == (True, 0)
    limit_memory(client, "noeviction", 0.999)
    assert client.ask("SET", "small", "value") == OOM


async def test_the_limit_holds_although_indexes_are_merged_and_the_purge_is_never_idle(node, client):
    write(client)
    limit_memory(client, "noeviction", 0.9)
    memory, view = client.state.memory, client.store.view
    node.server.housekeeping.purge.step = partial(asyncio.sleep, 0, 3600)
    client.store.run(lambda _: client.databases.clearing.drop(u64(1)))
    for _ in range(1000):
        memory.note_segment(memory.maximum // 100, 1)
    assert memory._excused_bytes() < memory.maximum // 4
    client.store.run(lambda _: view.delete(DROP_PREFIX + u64(1)))
    await pass_time(0.3)
    assert client.databases.clearing.purgeable
    assert client.ask("SET", "small", "value") == OOM


@pytest.mark.parametrize("can_lend", [True, False])
async def test_expired_fields_leave_a_full_disk(client, can_lend):
    client.do("FT.CREATE index PREFIX 1 doc SCHEMA n NUMERIC")
    for key in ("doc-partly", "doc-later", "doc-wholly", "other-partly"):
        client.do(f"HSET {key} n 1 large value", f"HPEXPIRE {key} 1000 FIELDS 1 large")
    client.do("HPEXPIRE doc-wholly 1000 FIELDS 1 n", "HPEXPIRE doc-later 5000 FIELDS 1 n")
    fill_disk(client, can_lend=can_lend)

    async def stored_after(seconds):
        client.store.clock.advance(seconds)
        await pass_time(1)
        return client.run("DBSIZE"), client.databases.expired_fields

    assert await stored_after(2) == (3, 5 if can_lend else 3)
    assert await stored_after(4) == (2, 6 if can_lend else 5)
    client.store.view.room.can_lend = True
    assert await stored_after(1) == (2, 6)
    assert client.keys() == "doc-partly"


@pytest.mark.parametrize("deletion", ["FT.DROPINDEX index DD", "FLUSHALL"])
async def test_a_long_deletion_does_not_hold_up_other_writes(node, client, deletion):
    THRESHOLDS.lagging_ns, THRESHOLDS.debt_records, THRESHOLDS.cleared_records = 0, 0, 2
    client.state.indexes.max_atomic_drop = 4
    client.do(CREATE)
    write(client)
    await client.upkeep()
    SearchClient(node).send(deletion)
    chore = next(
        one for one in client.state.scheduler.chores if one.name == ("dropping" if "DD" in deletion else "purge")
    )
    chore.wake()
    await turns()
    assert chore.busy_since is not None
    client.run("MSET", *[f"other{number}" for number in range(200)])
    assert not client.state.jobs.writes_wait
