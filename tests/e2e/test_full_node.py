"""A node that has no room for further clients still answers the endpoint's health checks, and operators."""

import resource
import socket
from contextlib import ExitStack, suppress

import pytest

from tests.ansible.plugins import module_utils
from tests.kit.certificates import Authority
from tests.kit.eventually import wait_until
from tests.kit.forks import elastickv

pytestmark = pytest.mark.e2e

haproxy = module_utils("elastickv_haproxy")
MAX_FILES = 256


@pytest.fixture
def connect():
    with ExitStack() as stack:
        yield lambda node, port: stack.enter_context(socket.create_connection((node.ip, port), 60))


def answers(connection, request, expected):
    received = b""
    with suppress(ConnectionError):
        connection.sendall(request)
        while expected not in received and (data := connection.recv(1000)):
            received += data
    return expected in received


def answers_ping(connection):
    return answers(connection, b"PING\r\n", b"+PONG")


def answers_check(connection):
    return answers(connection, haproxy.health_request(""), bytes.fromhex(haproxy.HEALTH_ANSWER))


def test_without_free_descriptors(make_cluster, connect):
    cluster = make_cluster(1)
    (node,) = cluster.nodes
    resource.prlimit(node.pid, resource.RLIMIT_NOFILE, (MAX_FILES, MAX_FILES))
    first = connect(node, cluster.ports.redis)
    assert not all(answers_ping(connect(node, cluster.ports.redis)) for _ in range(MAX_FILES))
    # These stay connected, as the gRPC clients of an application would.
    for number in range(30):
        wait_until(lambda: answers_check(connect(node, cluster.ports.grpc)), f"check {number} is answered", 20)
    assert node.id in elastickv("status", "--address", node.address).stdout
    assert answers(first, b"SET key value\r\n", b"+OK")


@pytest.mark.slow
def test_without_free_descriptors_and_with_tls(make_cluster, connect, tmp_path):
    cluster, authority = make_cluster(1, started=False), Authority(tmp_path)
    (node,) = cluster.nodes
    node.own_flags, node.authority = authority.flags(node.id, node.ip), authority.certificate
    cluster.start()
    cluster.wait_until_ready()
    resource.prlimit(node.pid, resource.RLIMIT_NOFILE, (MAX_FILES, MAX_FILES))
    for _ in range(MAX_FILES):
        connect(node, cluster.ports.dynamo)
    wait_until(lambda: "too few file descriptors" in node.log_path.read_text(), "clients are refused")
    assert node.http("/livez", timeout=60)[0] == 200


def test_without_memory_for_clients(make_cluster, connect):
    cluster = make_cluster(1, extra_flags=[f"--maxmemoryClients={512 << 10}"])
    (node,) = cluster.nodes
    for _ in range(100):
        answers_ping(connect(node, cluster.ports.redis))
    wait_until(lambda: "are allowed (--maxmemoryClients)" in node.log_path.read_text(), "clients are closed")
    assert all(answers_check(connect(node, cluster.ports.grpc)) for _ in range(3))
