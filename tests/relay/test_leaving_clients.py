"""The rule for a client that leaves (`clients.outages`): for each API, node, way of leaving, and wait of its write."""

import asyncio
import socket
import ssl
import struct
from contextlib import AsyncExitStack, asynccontextmanager, closing, suppress
from functools import partial
from typing import ClassVar

import orjson
import pytest

from elastickv.dynamodb_api.http.connection import Connection as DynamoConnection
from elastickv.network.listener import Listener
from elastickv.network.tls import Port, Tls, TlsFiles
from elastickv.redis_api.client.connection import Connection as RedisConnection
from elastickv.thresholds import THRESHOLDS
from tests.dynamodb_api.definitions import PLAIN
from tests.dynamodb_api.long_requests import ADD, FIRST, Client, server_of
from tests.kit.certificates import NODE_NAME, Authority
from tests.kit.clients.dynamo_client import post
from tests.kit.clients.resp import pipeline
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually
from tests.kit.fakes.slow_disk import SlowDisk

NODES = {"leader": "n1", "follower": "n2"}
WAYS = ["close", "reset", "TLS close", "TLS reset"]


class Redis:
    """Each of the `writes` raises a counter from 1 to 2."""

    writes: ClassVar = {
        "command": pipeline("INCR n"),
        "transaction": pipeline("MULTI", "INCR n", "EXEC"),
        "script": pipeline("EVAL return(redis.call('incr',KEYS[1])) 1 n"),
    }

    def __init__(self, cluster, name):
        self.cluster = cluster
        self.protocol = partial(RedisConnection, cluster.nodes[name].server.hub)
        self.connections = cluster.nodes[name].server.hub.clients
        self.leader = cluster.nodes["n1"].server

    async def call(self, *command):
        async with self.cluster.client("n3") as client:
            return await client.call(*command)

    async def prepare(self):
        await self.call("SET", "n", 1)

    async def counter(self):
        return int(await self.call("GET", "n"))

    def only_connection(self):
        (session,) = self.connections.values()
        return session.link

    def hold_writes(self, must_wait):
        self.leader.state.jobs.hold_writes(must_wait)
        self.leader.on_overload()


class DynamoDb:
    writes: ClassVar = {"command": post(orjson.dumps(FIRST | ADD), target="DynamoDB_20120810.UpdateItem")}

    def __init__(self, cluster, name):
        servers = {one: server_of(node.store, node.relay) for one, node in cluster.nodes.items()}
        self.protocol = partial(DynamoConnection, servers[name].context)
        self.connections = servers[name].context.connections
        self.leader = servers["n1"]
        self.hold_writes = self.leader.context.long_requests.jobs.hold_writes

    def only_connection(self):
        (connection,) = self.connections
        return connection

    async def call(self, operation, request):
        client = Client(self.leader)
        response = await client.send(operation, request).response()
        client.connection.connection_lost(None)
        return response

    async def prepare(self):
        await self.call("CreateTable", PLAIN)
        await self.call("UpdateItem", FIRST | ADD)

    async def counter(self):
        return int((await self.call("GetItem", FIRST))["Item"]["n"]["N"])


@asynccontextmanager
async def nothing(cluster, api):
    yield


@asynccontextmanager
async def disk(cluster, api):
    with closing(SlowDisk(cluster.store("n1"))) as slow:
        slow.evict()
        with slow.held():
            yield
            assert slow.fetcher.waiting
        await eventually(lambda: not slow.fetcher.waiting, pause=0.001)
        await eventually(lambda: not api.connections, pause=0.001)
        slow.cold.clear()


@asynccontextmanager
async def turn(cluster, api):
    turns = cluster.store("n1").turns
    turns.is_over = True
    for hook in turns.on_over:
        hook()
    yield
    turns._next_turn()


@asynccontextmanager
async def background_work(cluster, api):
    api.hold_writes(True)
    yield
    api.hold_writes(False)


@asynccontextmanager
async def new_leader(cluster, api):
    for node in cluster.nodes.values():  # as in a real store, the confirmation of a login waits for the election
        node.store.read_barrier = node.store.wait_for_leader
    cluster.lead(None)
    await until_idle()
    yield
    cluster.lead("n1")


@asynccontextmanager
async def job(cluster, api):
    begun, go_on = cluster.suspend("n1", b"append")
    other = asyncio.create_task(api.call("APPEND", "other", "x"))
    await begun.wait()
    yield
    go_on.set()
    await other


@asynccontextmanager
async def client_pause(cluster, api):
    async with cluster.client("n1") as operator:
        await operator.ask("CLIENT PAUSE 1000000 WRITE", "+OK")
        yield
        await operator.ask("CLIENT UNPAUSE", "+OK")


WAITS = [(api, wait) for api in (Redis, DynamoDb) for wait in (disk, turn, background_work, new_leader)]
WAITS += [(Redis, job), (Redis, client_pause)]


@pytest.fixture(scope="module")
def tls(tmp_path_factory):
    """The settings of the server and of the client."""
    authority = Authority(tmp_path_factory.mktemp("tls"))
    files = TlsFiles(*authority.node("n1", "127.0.0.1"), authority.certificate)
    server = Tls(files, node_name=NODE_NAME, node_id="n1", required=False)
    return server, ssl.create_default_context(cafile=authority.certificate)


@pytest.fixture
async def cluster():
    cluster = RedisCluster(request_timeout=60)
    await cluster.start()
    yield cluster
    await cluster.stop()


@pytest.fixture
async def connect(cluster, tls):
    """Return an API at a node, and the writer of a client."""
    async with AsyncExitStack() as stack:

        async def connect(api_class, node, way):
            api = api_class(cluster, NODES[node])
            await api.prepare()
            listener = Listener(api.protocol, tls[0], Port.REDIS)
            port = await listener.start("127.0.0.1", 0)
            stack.callback(listener.close)
            _, writer = await asyncio.open_connection("127.0.0.1", port, ssl=tls[1] if "TLS" in way else None)
            stack.push_async_callback(closed, writer)
            await until_idle()
            return api, writer

        yield connect


async def closed(writer):
    writer.transport.abort()
    with suppress(OSError):
        await writer.wait_closed()


def leave(writer, way):
    """After this, the node's kernel has all that the client will send."""
    connection = writer.get_extra_info("socket")
    if "reset" in way:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        writer.transport.abort()
        return
    if "TLS" not in way:
        connection.shutdown(socket.SHUT_WR)
    writer.close()


def cut_off(store):
    store.outages.watch(lambda: 0.0, heartbeat_seconds=0.1)
    store.clock.advance(1)
    store.outages.look(store.clock.monotonic())


async def final_counter(api):
    await until_idle()
    await eventually(lambda: not api.connections, pause=0.001)
    await until_idle()
    return await api.counter()


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("node", NODES)
@pytest.mark.parametrize(("api_class", "wait"), [*WAITS, (Redis, nothing), (DynamoDb, nothing)])
async def test_without_an_outage_the_write_is_executed(cluster, connect, api_class, wait, node, way):
    api, writer = await connect(api_class, node, way)
    async with wait(cluster, api):
        writer.write(api.writes["command"])
        leave(writer, way)
        await until_idle()
    assert await final_counter(api) == 2


@pytest.mark.parametrize("write", ["transaction", "script"])
@pytest.mark.parametrize("node", NODES)
@pytest.mark.parametrize("wait", [disk, job, client_pause])
async def test_transactions_and_scripts_are_executed_too(cluster, connect, wait, node, write):
    api, writer = await connect(Redis, node, "TLS close")
    async with wait(cluster, api):
        writer.write(api.writes[write])
        leave(writer, "TLS close")
        await until_idle()
    assert await final_counter(api) == 2


@pytest.mark.parametrize("node", NODES)
@pytest.mark.parametrize("command", ["GET n", "BLPOP jobs 0"])
async def test_reads_and_blocking_commands_end_with_the_connection(cluster, connect, node, command):
    api, writer = await connect(Redis, node, "reset")
    await api.call("RPUSH", "jobs", "job")
    async with job(cluster, api):
        writer.write(pipeline(command))
        await until_idle()
        leave(writer, "reset")
        await eventually(lambda: not any(one.link.backlog for one in api.connections.values()), pause=0.001)
        await until_idle()
    assert await api.call("LLEN", "jobs") == 1


@pytest.mark.parametrize("way", ["close", "TLS close"])
@pytest.mark.parametrize("node", NODES)
@pytest.mark.parametrize("api_class", [Redis, DynamoDb])
@pytest.mark.parametrize("later_bytes", [0, 40_000])
async def test_after_an_outage_a_write_in_the_socket_is_dropped(cluster, connect, api_class, node, way, later_bytes):
    api, writer = await connect(api_class, node, way)
    writer.write(api.writes["command"] * (1 + later_bytes // len(api.writes["command"])))
    leave(writer, way)
    cut_off(cluster.store(NODES[node]))
    assert await final_counter(api) == 1


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize(
    ("api_class", "wait", "node"),
    [*((*case, "leader") for case in WAITS), (Redis, new_leader, "follower"), (DynamoDb, new_leader, "follower")],
)
async def test_after_an_outage_a_write_that_has_waited_is_dropped(cluster, connect, api_class, wait, node, way):
    api, writer = await connect(api_class, node, way)
    async with wait(cluster, api):
        writer.write(api.writes["command"])
        await until_idle()
        cut_off(cluster.store(NODES[node]))
        leave(writer, way)
        if "reset" in way:
            await asyncio.sleep(0)  # the client closes its socket in the next turn
    assert await final_counter(api) == 1


@pytest.mark.parametrize("node", NODES)
@pytest.mark.parametrize("api_class", [Redis, DynamoDb])
async def test_a_tls_client_that_stays_gets_all_that_was_read_ahead_executed(cluster, connect, api_class, node):
    api, writer = await connect(api_class, node, "TLS close")
    write = api.writes["command"]
    async with new_leader(cluster, api):
        writer.write(write + write[:9])
        await until_idle()
        cut_off(cluster.store(NODES[node]))
        writer.write(write[9:] + write[:9])
        assert not api.only_connection().has_left()
        writer.write(write[9:])

    async def all_are_executed():
        return await api.counter() == 4

    await eventually(all_are_executed, pause=0.001)


@pytest.mark.parametrize("api_class", [Redis, DynamoDb])
async def test_a_write_is_executed_that_the_event_loop_has_not_decrypted(connect, api_class):
    api, writer = await connect(api_class, "leader", "TLS reset")
    api.only_connection()._presence.transport.pause_reading()
    writer.write(api.writes["command"])
    await until_idle()
    leave(writer, "TLS reset")
    assert await final_counter(api) == 2


async def test_a_connection_reads_ahead_only_so_far(cluster, connect):
    api, writer = await connect(Redis, "leader", "TLS close")
    connection = api.only_connection()
    cut_off(cluster.store("n1"))
    connection.input.held.add(bytes(1 << 20))
    writer.write(api.writes["command"])
    assert (connection.has_left(), connection.input.held.size) == (False, 1 << 20)
    connection.abort()


@pytest.mark.parametrize("node", NODES)
async def test_a_blocking_command_behind_the_last_write_takes_no_element(cluster, connect, node):
    api, writer = await connect(Redis, node, "reset")
    await api.call("RPUSH", "jobs", "job")
    async with client_pause(cluster, api):
        writer.write(pipeline("INCR n", "BLPOP jobs 0"))
        leave(writer, "reset")
        await until_idle()
    assert (await final_counter(api), await api.call("LLEN", "jobs")) == (2, 1)


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("node", NODES)
@pytest.mark.parametrize("command", ["WAIT 9 0", "WAITAOF 0 9 0"])
async def test_a_wait_for_members_does_not_keep_the_connection(connect, monkeypatch, command, node, way):
    monkeypatch.setattr(THRESHOLDS, "half_closed_ns", 10_000_000)
    api, writer = await connect(Redis, node, way)
    writer.write(pipeline("INCR n", command, "INCR n"))
    await until_idle()
    leave(writer, way)
    assert await final_counter(api) == 2
