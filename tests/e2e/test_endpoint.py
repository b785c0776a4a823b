"""HAProxy with the configuration of the role elastickv_endpoint, in front of real nodes. Molecule tests keepalived."""

import socket
from contextlib import ExitStack
from types import SimpleNamespace

import grpc
import pytest
import redis
from grpc_health.v1 import health_pb2, health_pb2_grpc
from redis.backoff import NoBackoff
from redis.retry import Retry

from tests.ansible.plugins import module
from tests.kit.clients.every_type import clients
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.clusters.local_endpoint import LocalEndpoint
from tests.kit.eventually import wait_until
from tests.kit.forks import elastickv
from tests.kit.ports import fresh_network

pytestmark = pytest.mark.e2e

LEADER, READY = 6379, 6380


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    cluster = LocalCluster(tmp_path_factory.mktemp("endpoint"), nodes=3, base=f"{fresh_network()}11", forks=True)
    try:
        cluster.start_steady()
        yield cluster
    finally:
        cluster.kill()


@pytest.fixture
def cluster(shared):
    for node in shared.nodes:
        if not node.running:
            node.start()
    shared.wait_until_ready()
    return shared


@pytest.fixture
def stack():
    with ExitStack() as made:
        yield made


@pytest.fixture
def start(cluster, tmp_path, stack):
    def started(**options):
        # By default, the checks are so patient that a busy machine does not make a node silent.
        options = {"elastickv_endpoint_check_seconds": 2} | options
        endpoint = stack.enter_context(LocalEndpoint(cluster, tmp_path, **options))
        endpoint.wait_for_leader(cluster.wait_for_leader())
        wait_until(lambda: all(", ready" in state for state in endpoint.states().values()), "all nodes are checked")
        return endpoint

    return started


@pytest.fixture
def connect(stack):
    def connected(endpoint, port):
        """Return one connection, which never connects again."""
        connection = redis.Connection(
            host=endpoint.ip, port=port, protocol=2, socket_timeout=60, retry=Retry(NoBackoff(), 0)
        )
        stack.callback(connection.disconnect)
        connection.connect()
        return connection

    return connected


def call(connection, *words):
    connection.send_command(*words)
    return connection.read_response()


def node_of(connection, cluster):
    info = call(connection, "INFO", "server").decode()
    (node,) = (node for node in cluster.running if f"process_id:{node.pid}\r\n" in info)
    return node


def test_each_api_has_a_port_to_the_leader_and_one_to_any_node(cluster, start, connect, monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    endpoint = start()
    assert {node_of(connect(endpoint, LEADER), cluster) for _ in range(3)} == {cluster.leader()}
    assert {node_of(connect(endpoint, READY), cluster) for _ in range(3)} == set(cluster.nodes)
    for port in (8000, 8001):
        assert clients(f"{endpoint.ip}:{LEADER}", f"{endpoint.ip}:{port}")[1].list_tables()["TableNames"] == []
    for port, service in ((50051, "RawKV"), (50052, "")):
        with grpc.insecure_channel(f"{endpoint.ip}:{port}", [("grpc.enable_http_proxy", 0)]) as channel:
            answer = health_pb2_grpc.HealthStub(channel).Check(health_pb2.HealthCheckRequest(service=service), 60)
        assert answer.status == answer.SERVING


def test_the_verification_uses_each_port_and_notices_a_follower(cluster, start, connect):
    endpoint, verify = start(), module("elastickv_endpoint_verify")
    settings = endpoint.settings()
    task = SimpleNamespace(params={"key": "verified", "password": None}, check_mode=False)
    for port in settings["ports"]:
        verify.check_port(task, settings, "", port)
    assert call(connect(endpoint, READY), "GET", "verified") == b"ok"
    redis_port, grpc_port = (port for port in settings["ports"] if port["number"] in (LEADER, 50051))
    follower = settings | {"names": [cluster.followers()[0].ip]}
    for port, problem in ((redis_port, "not the leader"), (grpc_port, "the answer is")):
        with pytest.raises(verify.Problem, match=problem):
            verify.check_port(task, follower, "", port)


def test_the_own_zone_comes_first_until_its_node_is_gone(cluster, start, connect):
    near = cluster.followers()[0]
    endpoint = start(zones={near.id: "a"}, elastickv_zone="a")
    assert {node_of(connect(endpoint, READY), cluster) for _ in range(3)} == {near}
    near.kill()
    # The first of these are made before the checks have noticed it.
    assert {node_of(connect(endpoint, READY), cluster) for _ in range(4)} <= set(cluster.running)


def test_a_change_of_the_leader_and_a_reload_cut_no_connection(cluster, start, connect):
    endpoint, former = start(), cluster.leader()
    idle, blocked, subscriber = (connect(endpoint, LEADER) for _ in range(3))
    blocked.send_command("BLPOP", "jobs", 0)
    call(subscriber, "SUBSCRIBE", "news")

    def hand_over(leader):
        elastickv("leader", "--address", leader.address, "--from", leader.id, check=True)
        endpoint.wait_for_leader(successor := cluster.wait_for_leader(unlike=leader))
        return successor

    leader = hand_over(former)
    assert node_of(connect(endpoint, LEADER), cluster) is leader
    endpoint.reload()
    hand_over(leader)
    assert node_of(idle, cluster) is former
    call(idle, "RPUSH", "jobs", "one")
    call(idle, "PUBLISH", "news", "two")
    assert blocked.read_response() == [b"jobs", b"one"]
    assert subscriber.read_response() == [b"message", b"news", b"two"]


def test_the_connections_of_a_silent_node_are_closed_also_those_from_before_a_reload(cluster, start, connect):
    silent = cluster.followers()[0]
    endpoint = start(zones={silent.id: "a"}, elastickv_zone="a", elastickv_endpoint_check_seconds=1)
    older = connect(endpoint, READY)
    endpoint.reload()
    newer = connect(endpoint, READY)
    assert node_of(older, cluster) is node_of(newer, cluster) is silent
    silent.pause()
    try:
        for connection in (older, newer):
            with pytest.raises(redis.ConnectionError):
                call(connection, "PING")
        endpoint.wait_for(silent, "silent")
        wait_until(lambda: len(endpoint.workers()) == 1, "the former process ends")
    finally:
        silent.resume()


def test_a_reload_keeps_what_is_known_and_trusts_no_unchecked_node(cluster, start, connect):
    endpoint, leader, silent = start(), cluster.leader(), cluster.followers()[0]
    silent.pause()
    try:
        endpoint.wait_for(silent, "silent")
        endpoint.reload()
        assert endpoint.states()[silent.id].startswith("silent")
        assert {node_of(connect(endpoint, LEADER), cluster) for _ in range(6)} == {leader}
        assert silent not in {node_of(connect(endpoint, READY), cluster) for _ in range(6)}
        endpoint.nodes.remove(silent)
        endpoint.reload()
        endpoint.nodes.append(silent)
        endpoint.reload()
        assert endpoint.states()[silent.id].startswith(("follower, not ready", "silent"))
    finally:
        silent.resume()
    endpoint.wait_for(silent, "follower, ready")


def test_a_node_that_leaves_the_inventory_loses_its_connections(cluster, start, connect):
    leaving = cluster.followers()[0]
    endpoint = start(zones={leaving.id: "a"}, elastickv_zone="a")
    connection = connect(endpoint, READY)
    connection.send_command("BLPOP", "nothing", 0)
    endpoint.nodes.remove(leaving)
    endpoint.reload()
    with pytest.raises(redis.ConnectionError):
        connection.read_response()


def test_without_a_majority_connections_stay_and_new_ones_wait_for_the_leader(cluster, start, connect, stack):
    endpoint = start(elastickv_endpoint_check_seconds=1)
    survivor, others = cluster.leader(), cluster.followers()
    connection = connect(endpoint, LEADER)
    for node in others:
        node.kill()
    endpoint.wait_for(survivor, "follower, not ready")
    assert node_of(connection, cluster) is survivor
    waiting = stack.enter_context(socket.create_connection((endpoint.ip, LEADER), 60))
    waiting.sendall(b"PING\r\n")
    waiting.settimeout(1)
    with pytest.raises(TimeoutError):
        waiting.recv(100)
    waiting.settimeout(60)
    assert waiting.recv(100) == b"+PONG\r\n", "at last, any node answers"
    assert endpoint.status().returncode == 0
    survivor.kill()
    wait_until(lambda: endpoint.status().returncode == 1, "keepalived would give up the address")
