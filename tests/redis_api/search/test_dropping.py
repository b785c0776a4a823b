"""A large FT.DROPINDEX with DD deletes the documents that its index had, and nothing that is written afterwards."""

import asyncio

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.replication.replicator import ReadRound
from elastickv.kv.views.batch import Batch
from elastickv.redis_api.search.schema.syntax import MAX_BYTES
from elastickv.redis_api.search.upkeep import dropping
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient
from tests.kit.event_loop import pass_time, until_idle
from tests.kit.eventually import eventually
from tests.kit.old_layouts import load_recorded

DOCUMENTS = 30
INTERRUPTED = (
    b"ERR FT.DROPINDEX has dropped the index, but was interrupted; the rest of its documents are deleted in the "
    b"background, so do not repeat the command"
)


def fill(client, options=""):
    THRESHOLDS.slice_ns = 0  # each step deletes one document
    client.state.indexes.max_atomic_drop = 10
    client.do(f"FT.CREATE index PREFIX 1 d: {options} SCHEMA n NUMERIC", "FT.ALIASADD alias index", "SET other 1")
    client.do(*(f"HSET d:{number} n {number}" for number in range(DOCUMENTS)))
    return client


@pytest.fixture
async def client(node):
    return fill(SearchClient(node))


@pytest.fixture
async def other(node, client):
    return SearchClient(node)


async def until_some_are_deleted(client):
    while client.state.databases.numbered[0].size > DOCUMENTS - 3:  # noqa: ASYNC110  # a timer would miss the moment
        await asyncio.sleep(0)


async def until_all_are_deleted(client):
    await eventually(lambda: all(index.listing.name for index in client.state.indexes.all))
    await until_idle()


def write_again(client):
    """Write three of the remaining documents in different ways, and a new one. Return their keys."""
    unchanged, changed, edited, *_ = client.do("KEYS d:*")
    client.run("HSET", unchanged, "n", client.run("HGET", unchanged, "n"))
    client.run("HSET", changed, "n", -1)
    client.run("HSET", edited, "unindexed", 1)
    client.do("HSET d:new n 1")
    return {unchanged, changed, edited, b"d:new"}


async def test_other_clients_are_served_meanwhile_and_their_writes_stay(client, other):
    assert client.send("FT.DROPINDEX index DD", "DBSIZE") == b""
    assert other.do("FT._LIST") == []
    await until_some_are_deleted(client)
    written = write_again(other)
    assert other.send("GET other") == b"$1\r\n1\r\n"
    await until_idle()
    assert client.wire.take() == b"+OK\r\n:5\r\n"
    assert (set(other.do("KEYS d:*")), client.state.indexes.all) == (written, [])


NEW_INDEX = ["FT.CREATE {} PREFIX 1 new: SCHEMA n NUMERIC", *(f"HSET new:{number} n 1" for number in range(20))]


@pytest.mark.parametrize(
    ("name", "commands"),
    [
        ("index", ["FT.DROPINDEX index", *NEW_INDEX]),
        ("alias", [NEW_INDEX[0].format("second"), *NEW_INDEX[1:], "FT.ALIASUPDATE alias second"]),
        ("index", ["SELECT 1", *NEW_INDEX, "SWAPDB 0 1", "SELECT 0"]),
        ("index", ["FLUSHDB", *NEW_INDEX]),
    ],
    ids=["a new index", "a moved alias", "SWAPDB", "FLUSHDB"],
)
async def test_the_index_that_gets_the_name_meanwhile_stays(client, other, name, commands):
    client.send(f"FT.DROPINDEX {name} DD")
    await until_some_are_deleted(client)
    THRESHOLDS.slice_ns = 10**9
    other.send(*(command.format(name) for command in commands))
    assert await client.later() == b"+OK\r\n"
    assert len(other.keys(index=name).split()) == 20
    assert other.do("KEYS d:*") == other.do("SELECT 1", "KEYS d:*") == []


@pytest.mark.parametrize("how", ["closed", "half-closed", "killed"])
async def test_what_is_written_after_the_client_has_left_stays(client, other, how):
    client.send("FT.DROPINDEX index DD")
    await until_some_are_deleted(client)
    if how == "killed":
        assert other.do(f"CLIENT KILL ID {client.connection.session.id}") == 1
    if how == "half-closed":
        client.connection.eof_received()
    else:
        client.connection.connection_lost(None)
    written = write_again(other)
    await until_idle()
    assert (set(other.do("KEYS d:*")), other.state.indexes.all) == (written, [])
    assert client.wire.take() == b"+OK\r\n" * (how == "half-closed")


async def test_the_deletion_goes_on_after_a_step_has_failed(client):
    client.send("FT.DROPINDEX index DD")
    await until_some_are_deleted(client)
    client.store.fault = KvError(Fault.OUTCOME_UNKNOWN)
    assert INTERRUPTED in await client.later()
    await pass_time(1)
    await until_all_are_deleted(client)
    assert client.do("KEYS *") == [b"other"]


async def test_the_deletion_waits_for_the_end_of_a_pause(client, other):
    client.send("FT.DROPINDEX index DD")
    await until_some_are_deleted(client)
    size = other.do("CLIENT PAUSE 100000 WRITE", "DBSIZE")
    await pass_time(1)
    assert other.do("DBSIZE") == size
    other.do("CLIENT UNPAUSE")
    assert await client.later() == b"+OK\r\n"


async def test_the_fault_of_the_command_itself_is_its_reply(client):
    client.store.hold = True
    assert client.send("FT.DROPINDEX index DD") == b""
    client.store.hold = False
    await until_idle()
    assert client.wire.take() == b""
    client.store.tickets[0].fail(KvError(Fault.OUTCOME_UNKNOWN))
    assert b"outcome unknown" in await client.later()


async def test_an_earlier_read_is_not_repeated_after_the_index_is_dropped(client, monkeypatch):
    store, read_round = client.store, ReadRound(0)
    settle, THRESHOLDS.slice_ns = store.settle, 10**9
    monkeypatch.setattr(store, "settle", lambda: settle() or read_round)
    assert client.send("EXISTS d:1") == b""
    batch = Batch()
    monkeypatch.setattr(store, "settle", lambda: settle() or batch)
    client.send("FT.DROPINDEX index DD")
    monkeypatch.undo()
    await until_idle()
    for waiter in read_round.waiters:
        waiter.fail(read_round, KvError(Fault.NOT_LEADER))
    for waiter in batch.waiters:
        waiter.release(batch)
    await until_idle()
    assert client.wire.take() == b":1\r\n+OK\r\n"


async def test_two_indexes_take_turns(client, other):
    other.do("FT.CREATE small PREFIX 1 s: SCHEMA n NUMERIC", *(f"HSET s:{number} n 1" for number in range(11)))
    client.send("FT.DROPINDEX index DD")
    other.send("FT.DROPINDEX small DD")
    while not other.wire.written:  # noqa: ASYNC110  # a timer would miss the moment
        await asyncio.sleep(0)
    assert other.do("KEYS d:*")
    assert (other.wire.take(), await client.later()) == (b"+OK\r\n", b"+OK\r\n")


async def test_the_expiry_of_a_field_neither_saves_a_document_nor_dooms_a_saved_key(node, client, other):
    client.do(*(f"HSETEX d:{number} PX 10 FIELDS 1 brief 1" for number in range(DOCUMENTS)))
    client.send("FT.DROPINDEX index DD")
    await until_some_are_deleted(client)
    written = write_again(other)
    node.store.clock.advance(1)
    while await node.server.housekeeping.expire(1000):
        pass
    assert await client.later() == b"+OK\r\n"
    assert set(other.do("KEYS d:*")) == written


async def test_the_rewriting_of_outdated_segments_saves_no_document(node):
    client = SearchClient(node)
    load_recorded(client, "segment-with-a-weight")
    THRESHOLDS.slice_ns, client.state.indexes.max_atomic_drop = 0, 10
    client.do("SET other 1")
    assert client.info("outdated_segments") == 1
    client.send("FT.DROPINDEX index DD")
    assert await client.later() == b"+OK\r\n"
    assert client.do("KEYS *") == [b"other"]


async def test_the_command_also_deletes_in_steps_after_its_job_was_suspended(client):
    def suspend_first(call):
        call.view.will_read(1 << 30)
        call.state.jobs.current.suspend()
        return drop(call)

    route = client.router.find([b"ft.dropindex"])
    drop, route.handler = route.handler, suspend_first
    client.send("FT.DROPINDEX index DD")
    await until_some_are_deleted(client)
    assert client.state.databases.numbered[0].size > 1
    assert await client.later() == b"+OK\r\n"
    assert (client.do("KEYS *"), client.do("FT._LIST")) == ([b"other"], [])


@pytest.mark.parametrize("cause", ["a transaction", "no room for TEMPORARY"])
async def test_all_documents_are_deleted_at_once(node, cause):
    client = fill(SearchClient(node), f"STOPWORDS 1 {'x' * (MAX_BYTES - 50)}" * (cause == "no room for TEMPORARY"))
    commands, sizes = ["FT.DROPINDEX index DD"], set()
    client.send(*(["MULTI", *commands, "EXEC"] if cause == "a transaction" else commands))
    for _ in range(1000):
        sizes.add(sum(key[:1] == b"R" for key in client.store.engine.data))
        await asyncio.sleep(0)
    assert sizes - {DOCUMENTS + 1} == {1}


async def test_a_dropped_index_is_stored_as_release_0_5_0_stores_an_expired_one(client):
    """Otherwise a leader of that release would neither delete the documents nor the index."""
    client.send("FT.DROPINDEX alias DD")
    [index] = client.state.indexes.all
    assert (index.listing.name, index.listing.aliases, index.definition.max_idle_seconds) == ((b"", (), 1))
    await client.later()


@pytest.mark.parametrize("node_id", ["n1", "n2"], ids=["at the leader", "at a follower"])
@pytest.mark.parametrize("event", ["new leader", "killed"])
async def test_the_command_is_not_repeated_and_the_next_leader_goes_on(cluster, node_id, event):
    first = fill(SearchClient(cluster.nodes["n1"]))
    async with cluster.client(node_id) as peer, cluster.client(node_id) as killer:
        id = await peer.call("CLIENT", "ID")
        peer.send("GET other", "FT.DROPINDEX index DD", "GET other")
        await until_some_are_deleted(first)
        cluster.store("n1").gate = gate = asyncio.Event()  # no further step
        THRESHOLDS.slice_ns = 10**9
        if event == "killed":
            assert await killer.call("CLIENT", "KILL", "ID", id) == 1
        written = write_again(first)
        first.do(*(command.format("index") for command in NEW_INDEX))
        cluster.lead("n3")
        gate.set()
        if event == "new leader":
            await peer.expect_only(b"$1\r\n1\r\n-%b\r\n$1\r\n1\r\n" % INTERRUPTED)
        last = SearchClient(cluster.nodes["n3"])
        await until_all_are_deleted(last)
    assert (set(last.do("KEYS d:*")), len(last.keys().split())) == (written, 20)


async def test_a_follower_passes_on_the_reply_at_the_end(cluster):
    fill(SearchClient(cluster.nodes["n1"]))
    async with cluster.client("n2") as peer:
        peer.send("SET a 1", "FT.DROPINDEX index DD", "DBSIZE")
        await peer.expect_only(b"+OK\r\n+OK\r\n:2\r\n")


async def test_a_step_has_time_to_delete_although_finding_its_keys_has_taken_a_slice(client, monkeypatch):
    THRESHOLDS.slice_ns, THRESHOLDS.background_step_ns, physical_of = 1_000_000, 10**12, dropping.physical_of
    monkeypatch.setattr(dropping, "physical_of", lambda *key: client.store.clock.advance(0.002) or physical_of(*key))
    steps_before = client.store.executions
    assert (client.ask("FT.DROPINDEX", "index", "DD") or await client.later()) == b"+OK\r\n"
    assert client.store.executions - steps_before < DOCUMENTS / 4
