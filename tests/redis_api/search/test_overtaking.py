"""A search on the leader does not wait for other clients' uncommitted writes, unless its answer may depend on them."""

import pytest

from elastickv.kv.views.batch import Batch
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.resp import pipeline
from tests.kit.clients.searching import SearchClient
from tests.kit.event_loop import pass_time, until_idle
from tests.kit.eventually import eventually

SEARCH = "FT.SEARCH index shoe LIMIT 0 0"


def total(number):
    return b"*1\r\n:%d\r\n" % number


@pytest.fixture
async def client(node):
    client = SearchClient(node)
    client.do("FT.CREATE index SCHEMA text TEXT", "FT.CREATE brief TEMPORARY 99 SCHEMA text TEXT")
    client.do("HSET a text shoe", "PEXPIRE a 100")
    await client.upkeep()
    return client


@pytest.fixture(params=["forming", "in flight"])
async def writer(node, client, request):
    """From now on, writes stay uncommitted until `commit`."""
    writer, view = SearchClient(node), node.store.view
    view.pinned = None  # of CONFIG SET

    def settle():
        batch, view.dependency = view.dependency, None
        if request.param == "in flight" and view.forming:
            view.write_out()
            view.inflight.append(view.forming)
            view.forming = Batch(view.forming.sequence + 1)
        return view.pinned if batch is None else batch

    node.store.settle = settle
    return writer


def commit(client):
    """Return what the client receives after the commit of all writes."""
    view = client.store.view
    view.write_out()
    batches, view.inflight, view.forming, view.pinned = [*view.inflight, view.forming], [], Batch(1000), None
    for batch in batches:
        view.applied.merge(batch)
        for waiter in batch.waiters:
            waiter.release(batch)
    return client.wire.take()


async def test_a_search_sees_a_write_of_another_client_only_after_its_commit(client, writer):
    assert writer.send("HSET a text hat") == b""
    assert client.send("FT.SEARCH index shoe").endswith(b"text\r\n$4\r\nshoe\r\n")
    assert commit(writer) == b":0\r\n"
    assert client.send(SEARCH) == total(0)


@pytest.mark.parametrize("pings", [0, 2])
async def test_the_replies_do_not_wait_for_the_end_of_the_turn(client, writer, pings):
    writer.send("HSET b text shoe")
    client.connection.data_received(pipeline(SEARCH, *["PING"] * pings))
    assert client.wire.take() == total(1) + b"+PONG\r\n" * pings


@pytest.mark.parametrize("first", ["HSET c text hat", "EXISTS b"])
@pytest.mark.parametrize("together", [False, True])
async def test_a_search_follows_what_its_client_has_written_or_read(client, writer, first, together):
    writer.send("HSET b text shoe")
    assert (client.send(first, SEARCH) if together else client.send(first) + client.send(SEARCH)) == b""
    assert commit(client) == b":1\r\n" + total(2)


async def test_a_write_may_follow_a_search_that_has_failed(client, writer):
    writer.send("HSET b text shoe")
    assert client.send("FT.SEARCH other shoe", "HSET c text shoe", SEARCH) == b"-other: no such index\r\n"
    assert commit(client) == b":1\r\n" + total(3)


async def test_a_search_waits_for_the_renewal_of_an_expired_document(client, writer):
    writer.send("PERSIST a")
    client.store.clock.advance(1)
    assert client.send(SEARCH) == b""
    assert commit(client) == total(1)


async def test_a_search_waits_for_a_write_that_has_changed_the_databases(client, writer):
    writer.send("HSET b text shoe", "SWAPDB 0 1", "SWAPDB 0 1")
    assert client.send(SEARCH) == b""
    assert commit(client) == total(2)


@pytest.mark.parametrize(("index", "has_lease"), [("brief", True), ("index", False)])
async def test_a_search_waits_in_a_temporary_index_and_without_a_lease(client, writer, index, has_lease):
    client.store.hold = not has_lease
    writer.send("HSET b text shoe")
    assert client.send(SEARCH.replace("index", index)) == b""
    assert commit(client) == total(2)


async def test_a_search_that_becomes_a_job_holds_up_the_load(client, writer):
    writer.send("HSET b text shoe")
    THRESHOLDS.many_elements, THRESHOLDS.bulk_writes, THRESHOLDS.precedence_ns = 0, 1, 10**12
    assert client.send(SEARCH, "PING") == b""
    await until_idle()
    assert client.state.jobs.writes_wait
    assert commit(client) == b""
    await eventually(lambda: not client.state.jobs.writes_wait)
    await until_idle()
    assert client.wire.take() == total(2) + b"+PONG\r\n"


async def test_a_load_has_short_slices_while_searches_arrive(client, writer):
    async def writes_in_first_turn():
        writer.send(*[f"HSET k{number} text hat" for number in range(100)])
        done = 100 - len(writer.connection.backlog)
        await until_idle()
        return done

    client.store.clock.step_ns = THRESHOLDS.slice_ns // 50
    usual = await writes_in_first_turn()
    assert client.send(SEARCH) == total(1)
    assert await writes_in_first_turn() < usual / 3
    await pass_time(1.1)
    assert await writes_in_first_turn() == usual
