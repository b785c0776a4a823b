"""IDs of clients in a cluster, and CLIENT LIST, KILL and UNBLOCK for the clients of all nodes."""

import asyncio
import re
from contextlib import AsyncExitStack

import pytest

from elastickv.config import RedisSettings
from elastickv.network.nodes import Cause, LinkFault
from elastickv.redis_api.cluster.member_questions import SERVICE
from tests.kit.clients.socket_client import connected
from tests.kit.clusters.redis_cluster import RAFT, RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import pass_time
from tests.kit.eventually import eventually

ON_EACH_NODE = pytest.mark.parametrize("asked", RAFT)


@pytest.fixture
def cluster_wide():
    return RedisSettings().cluster_wide_clients


@pytest.fixture
async def cluster(cluster_wide, request_timeout):
    cluster = RedisCluster(RedisSettings(cluster_wide_clients=cluster_wide), request_timeout)
    await cluster.start()
    yield cluster
    await cluster.stop()


@pytest.fixture
async def workers(cluster):
    """The first client of each node, with its ID as an attribute."""
    async with AsyncExitStack() as stack:
        clients = {name: await stack.enter_async_context(cluster.client(name)) for name in RAFT}
        for name, client in clients.items():
            await client.ask(f"CLIENT SETNAME worker-of-{name}", "+OK")
            client.id = await client.call("CLIENT", "ID")
        yield clients


@pytest.fixture
def asked():
    return "n2"


@pytest.fixture
async def admin(cluster, workers, asked):
    async with cluster.client(asked) as client:
        yield client


async def names(client, *filters):
    return sorted(re.findall(r" name=worker-of-(\S+)", (await client.call("CLIENT", "LIST", *filters)).decode()))


async def block(cluster, client):
    client.send("BLPOP jobs 0")
    await eventually(lambda: any(one.blocked for one in cluster.nodes["n1"].server.hub.clients.with_remote()))


async def is_closed(client):
    return await client.reader.read() == b""


@pytest.mark.parametrize("cluster_wide", [False])
@pytest.mark.parametrize("asked", ["n1", "n2"])
async def test_the_id_of_another_node_names_no_client(cluster, workers, admin, asked):
    foreign = workers["n3"].id
    await block(cluster, workers[asked])
    assert await admin.call("CLIENT", "UNBLOCK", foreign) == 0
    assert await admin.call("CLIENT", "KILL", "ID", foreign) == 0
    assert await names(admin, "ID", foreign) == []
    assert "does not exist" in str(await admin.call("CLIENT", "TRACKING", "ON", "REDIRECT", foreign))
    assert await names(admin) == [asked]
    assert await workers[asked].silent()


async def test_ids_are_exact_in_floats_and_differ_after_a_restart(cluster, workers):
    cluster.store("n3").clock.advance(0.001)
    await cluster.restart("n3")
    async with cluster.client("n3") as client:
        ids = {await client.call("CLIENT", "ID"), *(worker.id for worker in workers.values())}
    assert len(ids) == 4
    assert all(f"{float(id):.14g}" == str(id) and id > 2**32 for id in ids)


@ON_EACH_NODE
async def test_every_node_lists_the_clients_of_all(workers, admin):
    assert await names(admin) == ["n1", "n2", "n3"]
    assert await names(admin, "ID", workers["n1"].id, workers["n3"].id) == ["n1", "n3"]
    assert await names(admin, "not-name", "worker-of-n3", "TYPE", "normal") == ["n1", "n2"]
    assert await names(admin, "TYPE", "pubsub") == []
    assert (await admin.call("client", "list")).count(b"\n") == 4
    assert "Unknown client type" in str(await admin.call("CLIENT", "LIST", "TYPE", "nobody"))


@ON_EACH_NODE
async def test_every_node_closes_the_client_of_an_id_and_no_other(workers, admin):
    assert await admin.call("CLIENT", "KILL", "ID", workers["n3"].id) == 1
    assert await is_closed(workers["n3"])
    assert await admin.call("CLIENT", "KILL", "ID", workers["n3"].id) == 0
    assert await names(admin) == ["n1", "n2"]


@ON_EACH_NODE
async def test_the_old_form_of_kill_finds_an_address_on_any_node(workers, admin):
    address = "{}:{}".format(*workers["n1"].writer.get_extra_info("sockname"))
    assert await admin.call("CLIENT", "KILL", address) == b"OK"
    assert await is_closed(workers["n1"])
    assert str(await admin.call("CLIENT", "KILL", address)) == "ERR No such client"


async def test_a_client_that_closes_all_gets_its_reply_first(workers, admin):
    admin.send("CLIENT KILL USER default SKIPME no", "PING")
    assert await admin.reader.read() == b":4\r\n"
    assert all([await is_closed(worker) for worker in workers.values()])


@ON_EACH_NODE
@pytest.mark.parametrize("blocked", ["n1", "n3"])
async def test_every_node_unblocks_a_client_of_any(cluster, workers, admin, blocked):
    worker = workers[blocked]
    assert await admin.call("CLIENT", "UNBLOCK", worker.id) == 0
    await block(cluster, worker)
    assert await admin.call("CLIENT", "UNBLOCK", worker.id, "error") == 1
    assert await worker.reader.readline() == b"-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"


async def test_replies_of_a_pipeline_stay_in_order(workers, admin):
    admin.send("INCR a", f"CLIENT KILL ID {workers['n3'].id}", "INCR a", "CLIENT UNBLOCK 7", "PING")
    await admin.expect(":1 :1 :2 :0 +PONG")


async def transaction(client, *commands):
    await client.ask("MULTI", "+OK")
    for command in commands:
        await client.ask(command, "+QUEUED")
    return await client.call("EXEC")


@pytest.mark.parametrize("asked", ["n1", "n2"])
@pytest.mark.parametrize("write", ["SET k v", "ACL SETUSER new"])
async def test_a_transaction_covers_all_nodes_in_its_order(cluster, workers, admin, write):
    await block(cluster, workers["n3"])
    unblock, kill = f"CLIENT UNBLOCK {workers['n3'].id}", "CLIENT KILL NOT-NAME worker-of-n3"
    replies = await transaction(admin, unblock, write, kill, "CLIENT KILL 10.0.0.1:1", "CLIENT LIST", "INCR n")
    assert [*replies[:3], str(replies[3]), replies[5]] == [1, b"OK", 2, "ERR No such client", 1]
    assert re.findall(rb"name=worker-of-(\S+)", replies[4]) == [b"n3"]
    await workers["n3"].expect("*-1")
    assert await is_closed(workers["n1"])
    assert await is_closed(workers["n2"])


@pytest.mark.parametrize("asked", ["n1", "n2"])
async def test_commands_behind_such_a_transaction_wait_for_it(workers, admin):
    kill = f"CLIENT KILL ID {workers['n3'].id}"
    admin.send("INCR a", "MULTI", kill, "EXEC", "INCR a", "CLIENT REPLY OFF", "MULTI", "CLIENT LIST", "EXEC")
    admin.send("CLIENT REPLY ON", "MULTI", "CLIENT KILL USER default SKIPME no", "EXEC", "PING")
    assert (await admin.reader.read()).split() == b":1 +OK +QUEUED *1 :1 :2 +OK +OK +QUEUED *1 :3".split()


@pytest.mark.parametrize("asked", ["n1", "n2"])
async def test_a_transaction_that_is_refused_closes_no_client_of_any_node(cluster, workers, admin):
    cluster.store("n1").view.most_bytes = 1000
    refusal = await transaction(admin, "CLIENT KILL TYPE normal", *[f"SET {key} {'x' * 600}" for key in "ab"])
    assert "--raftMaxEntryBytes" in str(refusal)
    assert await names(admin) == ["n1", "n2", "n3"]


@pytest.mark.parametrize("fault", ["silence", "disconnect"])
async def test_a_node_that_is_cut_off_is_named_if_it_may_have_a_client_to_close(cluster, workers, admin, fault):
    cluster.link(fault, "n2", "n3")
    await pass_time(0)
    assert await admin.call("CLIENT", "KILL", "ID", workers["n1"].id) == 1
    for command in (f"KILL ID {workers['n3'].id}", f"UNBLOCK {workers['n3'].id}", "KILL USER default"):
        assert str(await admin.call("CLIENT", *command.split())).startswith("ERR no answer from n3 ")
    assert await is_closed(workers["n2"])


async def test_a_node_that_has_stopped_has_no_client_to_close(cluster, workers, admin):
    await cluster.stop("n3")
    cluster.nodes["n2"].network.link_faults = [LinkFault("n2", "n3", Cause.REFUSED, "the connection is refused")]
    assert await admin.call("CLIENT", "KILL", "USER", "default") == 2


async def test_a_user_needs_the_permission_on_its_own_node(workers, admin):
    await admin.ask("ACL SETUSER reader on nopass +get", "+OK")
    await admin.ask("AUTH reader any", "+OK")
    assert "NOPERM" in str(await admin.call("CLIENT", "KILL", "ID", workers["n3"].id))
    assert await workers["n3"].call("PING") == b"PONG"


async def test_a_node_that_lacks_the_user_of_a_filter_has_no_such_client(cluster, workers, admin, monkeypatch):
    monkeypatch.setattr(cluster.nodes["n3"].server.state, "users", {})
    assert await names(admin, "USER", "default") == ["n1", "n2"]
    assert await admin.call("CLIENT", "KILL", "USER", "default") == 2
    monkeypatch.undo()


async def test_a_node_that_is_down_is_left_out(cluster, admin):
    await cluster.stop("n3")
    assert await names(admin) == ["n1", "n2"]


@pytest.mark.parametrize("fault", ["silence", "disconnect"])
async def test_a_node_that_fails_while_it_is_asked_is_left_out(cluster, admin, fault):
    cluster.link("silence", "n2", "n3", seconds=0)
    listing = asyncio.ensure_future(names(admin))
    await pass_time(0)
    assert not listing.done()
    cluster.link(fault, "n2", "n3")
    assert await listing == ["n1", "n2"]


async def test_a_node_that_is_heard_but_does_not_answer_is_named(cluster, admin):
    cluster.nodes["n3"].network.listen(SERVICE, lambda _: asyncio.Protocol())
    admin.send("CLIENT LIST")
    await pass_time(61)
    assert (await admin.reader.readline()).startswith(b"-ERR no answer from n3 ")


async def test_a_client_that_is_closed_ends_its_questions(cluster, workers, admin):
    id = await admin.call("CLIENT", "ID")
    cluster.link("silence", "n2", "n3", seconds=0)
    members = cluster.nodes["n2"].server.state.members
    admin.send("CLIENT LIST")
    await eventually(lambda: members._open)
    assert await workers["n2"].call("CLIENT", "KILL", "ID", id) == 1
    await eventually(lambda: not members._open)


async def test_a_single_node_asks_nobody():
    async with RedisNode() as node, connected(node.port) as client:
        assert (await client.call("CLIENT", "LIST")).count(b"\n") == 1
