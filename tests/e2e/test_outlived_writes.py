"""A client gives up a write, and writes a later value elsewhere. That value stays, with real clients of all APIs."""

import asyncio
import socket
import ssl
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, ExitStack, closing
from uuid import uuid4

import botocore.exceptions
import grpc
import orjson
import pytest
import redis
import redis.asyncio
from redis.sentinel import Sentinel

from elastickv.pb import rawkv_pb2
from tests.e2e import dynamodb
from tests.kit.certificates import Authority
from tests.kit.clients.dynamo_client import post
from tests.kit.clients.resp import pipeline
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.clusters.routed_network import RoutedNetwork, routed_base
from tests.kit.eventually import wait_until

PAUSE_SECONDS = 0.9
"""Long enough for an outage."""
TIMEOUTS = (redis.TimeoutError, botocore.exceptions.ReadTimeoutError, grpc.RpcError)


class RedisKey:
    def __init__(self, stack, cluster, node, key, timeout):
        """Clients of the leader find it in Sentinel mode."""
        self._key = key
        if node.leads():
            sentinel = Sentinel([(node.ip, cluster.ports.redis)], socket_timeout=10)
            stack.callback(sentinel.sentinels[0].close)
            client = sentinel.master_for("mymaster", socket_timeout=timeout, retry=None)
        else:
            client = node.redis(socket_timeout=timeout, retry=None)
        self._client = stack.enter_context(client)

    def write(self, value):
        self._client.set(self._key, value)

    def read(self):
        return self._client.get(self._key)


class DynamoDbKey:
    """The table has the name of the key."""

    def __init__(self, stack, cluster, node, key, timeout):
        self._table = key
        self._client = stack.enter_context(closing(dynamodb.client(node, read_timeout=timeout)))

    def write(self, value):
        self._client.put_item(TableName=self._table, Item={"a": {"S": "v"}, "value": {"B": value}})

    def read(self):
        return self._client.get_item(TableName=self._table, Key={"a": {"S": "v"}})["Item"]["value"]["B"]


class GrpcKey:
    def __init__(self, stack, cluster, node, key, timeout):
        self._key, self._timeout = key.encode(), timeout
        self._channel = stack.enter_context(grpc.insecure_channel(node.address))

    def _call(self, method, request):
        return self._channel.unary_unary(f"/RawKV/{method}")(request.SerializeToString(), timeout=self._timeout)

    def write(self, value):
        self._call("RawPut", rawkv_pb2.RawPutRequest(key=self._key, value=value))

    def read(self):
        return rawkv_pb2.RawGetResponse.FromString(self._call("RawGet", rawkv_pb2.RawGetRequest(key=self._key))).value


def keys_at(stack, cluster, node, key, timeout):
    return [api(stack, cluster, node, key, timeout) for api in (RedisKey, DynamoDbKey, GrpcKey)]


@pytest.fixture(scope="module")
def net(tmp_path_factory):
    # The election timeout is the default, and a busy machine makes no patient client fail.
    flags = ["--requestTimeout=30s"]
    cluster = LocalCluster(
        tmp_path_factory.mktemp("cluster"), nodes=3, base=routed_base(), extra_flags=flags, forks=True
    )
    try:
        network = RoutedNetwork(cluster)
    except PermissionError:
        pytest.skip("this user may not create network namespaces")
    with network, cluster:
        yield network


@pytest.fixture
def nodes(net, logs):
    """The leader, and the two followers."""
    logs.extend(node.log_tail for node in net.cluster.nodes)
    net.cluster.wait_until_ready()
    leader = net.cluster.wait_for_leader()
    yield leader, *(node for node in net.cluster.nodes if node is not leader)
    net.heal()
    for node in net.cluster.nodes:
        node.resume()


@pytest.fixture
def key():
    return uuid4().hex


@pytest.mark.parametrize(
    ("fault", "size_bytes"),
    [("paused leader", 1), ("paused follower", 1), ("paused follower", 390_000), ("follower that is cut off", 1)],
)
def test_a_write_does_not_outlive_its_client(net, nodes, key, fault, size_bytes):
    leader, follower, other = nodes
    victim = leader if "leader" in fault else follower

    def give_up_and_go_on(impatient, elsewhere):
        with pytest.raises(TIMEOUTS):
            impatient.write(b"1" * size_bytes)
        elsewhere.write(b"1" * size_bytes)
        elsewhere.write(b"2")

    with ExitStack() as stack, ThreadPoolExecutor(4) as threads:
        stack.enter_context(closing(dynamodb.client(leader))).create_table(TableName=key, **dynamodb.TABLE)
        at_victim = keys_at(stack, net.cluster, victim, key, timeout=0.8)
        at_other = keys_at(stack, net.cluster, other, key, timeout=30)
        for client in at_victim + at_other:
            client.write(b"0")
        if "paused" in fault:
            victim.pause()
        else:
            net.separate(victim)
        patient = threads.submit(
            stack.enter_context(victim.redis(retry=None, socket_timeout=60)).incr, f"{key} counter"
        )
        list(threads.map(give_up_and_go_on, at_victim, at_other))
        victim.resume()
        net.heal()
        assert patient.result() == 1
        for client in keys_at(stack, net.cluster, victim, key, timeout=30):
            client.read()
        time.sleep(0.5)  # gRPC's writes wait a little after a pause
        assert [client.read()[:5] for client in at_other] == [b"2"] * 3


def test_a_healthy_node_serves_clients_that_close_at_once(net, nodes, key):
    for node in nodes:
        for _ in range(20):
            with socket.create_connection((node.ip, net.cluster.ports.redis)) as connection:
                connection.sendall(f"INCR {key}\r\n".encode())
    with nodes[0].redis() as client:
        wait_until(lambda: client.get(key) == b"60", "all writes are executed")


@pytest.fixture(scope="module")
def with_tls(make_shared_cluster, tmp_path_factory):
    """A cluster that accepts clients with and without TLS, and the file of its authority."""
    authority = Authority(tmp_path_factory.mktemp("tls"))
    cluster = make_shared_cluster(started=False)
    for node in cluster.nodes:
        node.own_flags = authority.flags(node.id, node.ip, "prefer")
    cluster.start_steady()
    cluster.wait_until_ready()
    return cluster, authority.certificate


def put_item(table, name, value):
    item = {"a": {"S": name}, "value": {"S": value}}
    return post(orjson.dumps({"TableName": table, "Item": item}), target="DynamoDB_20120810.PutItem")


async def asyncio_writers(stack, cluster, node, key, authority):
    """Return a function for each API that writes a value with TLS. After a timeout, it closes its connection."""
    client = redis.asyncio.Redis(host=node.ip, port=cluster.ports.redis, ssl=True, ssl_ca_certs=authority, retry=None)
    stack.push_async_callback(client.aclose)
    context = ssl.create_default_context(cafile=authority)
    reader, writer = await asyncio.open_connection(node.ip, cluster.ports.dynamo, ssl=context)
    stack.callback(writer.close)  # this also keeps the writer, which warns if it is freed while it is open
    stack.callback(writer.transport.abort)
    credentials = grpc.ssl_channel_credentials(authority.read_bytes())
    channel = await stack.enter_async_context(grpc.aio.secure_channel(node.address, credentials))

    async def over_http(value):
        writer.write(put_item(key, "v", value))
        try:
            await reader.readuntil(b"\r\n\r\n{}")
        except asyncio.CancelledError:
            writer.close()  # as aiohttp does
            raise

    async def over_grpc(value):
        request = rawkv_pb2.RawPutRequest(key=key.encode(), value=value.encode())
        await channel.unary_unary("/RawKV/RawPut")(request.SerializeToString())

    return [lambda value: client.set(key, value), over_http, over_grpc]


@pytest.mark.parametrize("size_bytes", [1, 65_450, 150_000])
def test_a_write_with_tls_does_not_outlive_a_client_on_asyncio(with_tls, key, size_bytes):
    """Such a client sends close_notify, but keeps its socket. The event loop of a node reads 64 KB at a time."""
    cluster, authority = with_tls
    leader, follower = cluster.wait_for_leader(), cluster.followers()[0]

    async def give_up_and_go_on(at_leader):
        async with AsyncExitStack() as stack:
            writers = await asyncio_writers(stack, cluster, follower, key, authority)
            for write in writers:
                await write("0")
            follower.pause()
            stack.callback(follower.resume)
            attempts = [asyncio.wait_for(write("1" * size_bytes), PAUSE_SECONDS) for write in writers]
            outcomes = await asyncio.gather(*attempts, return_exceptions=True)
            assert [type(outcome) for outcome in outcomes] == [TimeoutError] * 3
            for client in at_leader:
                client.write(b"2")
            follower.resume()
            async with AsyncExitStack() as later:  # these writes reach the leader after the old ones would have
                for write in await asyncio_writers(later, cluster, follower, f"{key}-later", authority):
                    await write("3")

    with ExitStack() as stack:
        for table in (key, f"{key}-later"):
            stack.enter_context(closing(dynamodb.client(leader))).create_table(TableName=table, **dynamodb.TABLE)
        at_leader = keys_at(stack, cluster, leader, key, timeout=30)
        asyncio.run(give_up_and_go_on(at_leader))
        assert [client.read()[:5] for client in at_leader] == [b"2"] * 3


def test_a_healthy_node_serves_clients_that_close_directly_after_their_handshake(make_cluster, tmp_path, key):
    authority = Authority(tmp_path / "tls")
    rare_heartbeats = ["--heartbeatInterval=10s", "--electionTimeout=100s"]  # so a busy machine causes no outage
    cluster = make_cluster(1, started=False)
    (node,) = cluster.nodes
    node.own_flags = [*authority.flags(node.id, node.ip, "prefer"), *rare_heartbeats]
    cluster.start()
    cluster.wait_until_ready()
    context = ssl.create_default_context(cafile=authority.certificate)

    def send_and_close(port, request, resets):
        with context.wrap_socket(socket.create_connection((node.ip, port)), server_hostname=node.ip) as connection:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
            connection.sendall(request)

    with node.redis() as client, closing(dynamodb.client(node)) as tables:
        tables.create_table(TableName=key, **dynamodb.TABLE)
        for number in range(100):
            send_and_close(cluster.ports.redis, pipeline(f"INCR {key}"), resets=number % 4 > 0)
            send_and_close(cluster.ports.dynamo, put_item(key, str(number), "1"), resets=number % 4 > 0)

        def executed():
            return int(client.get(key) or 0), tables.scan(TableName=key)["Count"]

        wait_until(lambda: executed() == (100, 100), "all writes are executed")
