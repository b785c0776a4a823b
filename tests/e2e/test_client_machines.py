"""Clients and endpoints on machines of their own. On loopback, no machine falls silent, and Linux reuses ports."""

import socket
import time
from contextlib import ExitStack
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.ansible.plugins import module_utils
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.clusters.local_endpoint import LocalEndpoint
from tests.kit.clusters.routed_network import RoutedNetwork, routed_base
from tests.kit.eventually import wait_until

pytestmark = pytest.mark.e2e


@pytest.fixture(scope="module")
def net(tmp_path_factory):
    cluster = LocalCluster(tmp_path_factory.mktemp("cluster"), nodes=2, base=routed_base(), forks=True)
    try:
        network = RoutedNetwork(cluster)
    except PermissionError:
        pytest.skip("this user may not create network namespaces")
    with network:
        cluster.start_steady()
        yield network


@pytest.fixture
def stack(net):
    with ExitStack() as made:
        yield made
        net.heal()


@pytest.fixture
def leader(net, stack):
    client = stack.enter_context(net.cluster.wait_for_leader().redis())
    wait_until(lambda: blocked(client) == 0, "the workers of other tests are gone")
    return client


@pytest.fixture
def start_endpoint(net, stack, tmp_path):
    def start(machine, address):
        options = {"ip": address, "launcher": machine.launcher, "elastickv_endpoint_check_seconds": 10}
        endpoint = stack.enter_context(LocalEndpoint(net.cluster, tmp_path, **options))
        endpoint.wait_for_leader(net.cluster.wait_for_leader())
        return address

    return start


@pytest.fixture
def send(stack):
    def connect_and_send(machine, address, commands):
        connection = stack.enter_context(machine.call(lambda: socket.create_connection((address, 6379), 60)))
        connection.sendall(commands)
        return connection

    return connect_and_send


def blocked(leader):
    return leader.info("clients")["blocked_clients"]


def test_workers_whose_machine_or_endpoint_is_gone_get_no_jobs(net, leader, start_endpoint, send, report_time):
    (lost, lost_address), (alive, _) = net.add_machine(), net.add_machine()
    endpoint, lost_endpoint = (start_endpoint(*net.add_machine()) for _ in range(2))
    nodes = [node.ip for node in net.cluster.nodes]
    idle = [send(lost, address, b"") for address in nodes]
    gone = [send(lost, address, b"BRPOP jobs 0\r\n") for address in (*nodes, endpoint)]
    gone.append(send(alive, lost_endpoint, b"BRPOP jobs 0\r\n"))
    # The kernel sends no keepalive probes to these, because their first reply is never acknowledged.
    gone += [send(lost, address, b"BRPOP first 0\r\nBRPOP jobs 0\r\n") for address in nodes]
    workers = [send(alive, address, b"BRPOP jobs 0\r\n") for address in (*nodes, endpoint)]
    wait_until(lambda: blocked(leader) == len(gone) + len(workers), "all workers wait")

    net.silence(lost_address, lost_endpoint)
    began = time.monotonic()
    leader.lpush("first", *nodes)
    wait_until(lambda: blocked(leader) == len(workers), "only the living workers wait", timeout=40)
    report_time(time.monotonic() - began, limit=10)
    leader.lpush("jobs", *["job"] * 20)
    assert [worker.recv(100) for worker in workers] == [b"*2\r\n$4\r\njobs\r\n$3\r\njob\r\n"] * len(workers)
    assert leader.llen("jobs") == 20 - len(workers)
    net.heal()
    for connection in idle:
        connection.sendall(b"PING\r\n")
        assert connection.recv(100) == b"+PONG\r\n"
    assert not any("Traceback" in node.log_path.read_text() for node in net.cluster.nodes)


def test_workers_survive_a_pause_of_their_network(net, leader, start_endpoint, send):
    machine, _ = net.add_machine()
    addresses = [start_endpoint(*net.add_machine()), *(node.ip for node in net.cluster.nodes)]
    workers = [send(machine, address, b"BRPOP mail 0\r\n") for address in addresses]
    wait_until(lambda: blocked(leader) == len(workers), "all workers wait")
    time.sleep(1.5)  # the worst moment is just before a probe
    # The kernel ends the pause, so that a busy machine does not make it longer.
    machine.nft(
        "add table pause",
        "add set pause ports { type inet_service; flags timeout; elements = { 6379 timeout 4s }; }",
        "add chain pause input { type filter hook input priority 0; }",
        "add rule pause input tcp sport @ports drop",
    )
    time.sleep(8)
    leader.lpush("mail", *["job"] * len(workers))
    assert [worker.recv(100) for worker in workers] == [b"*2\r\n$4\r\nmail\r\n$3\r\njob\r\n"] * len(workers)


def test_clients_that_connect_for_each_request_do_not_exhaust_the_ports(net, start_endpoint):
    machine, address = net.add_machine()
    machine.call(lambda: Path("/proc/sys/net/ipv4/ip_local_port_range").write_text("40000 40049"))
    settings = module_utils("elastickv_endpoint_machine")
    # By default, Linux reuses ports for all addresses in 127.0.0.0/8, which these machines have, and for no others.
    machine.call(lambda: Path("/proc/sys/net/ipv4/tcp_tw_reuse").write_text("0"))
    assert machine.call(lambda: settings.reuse_ports(SimpleNamespace(check_mode=False)))
    start_endpoint(machine, address)
    for number in range(100):
        with socket.create_connection((address, 6379), 60) as connection:
            connection.sendall(b"PING\r\n")
            assert connection.recv(100) == b"+PONG\r\n", number
        time.sleep(0.05)  # a port is free again after one or two seconds
