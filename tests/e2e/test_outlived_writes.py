"""A client gives up a write, and writes a later value elsewhere. That value stays, with real clients of all APIs."""

import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from uuid import uuid4

import botocore.exceptions
import grpc
import pytest
import redis
from redis.sentinel import Sentinel

from elastickv.pb import rawkv_pb2
from tests.e2e import dynamodb
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.clusters.routed_network import RoutedNetwork, routed_base
from tests.kit.eventually import wait_until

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
