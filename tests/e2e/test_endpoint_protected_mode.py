"""HAProxy rejects public clients at an API without credentials, although the node only sees a private address.

The node and HAProxy share a network namespace without a route to the outside. The clients have another one.
"""

import os
import socket
from contextlib import ExitStack, closing
from types import SimpleNamespace

import pytest

from tests.ansible.plugins import module, module_utils
from tests.kit.certificates import Authority
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.clusters.local_endpoint import LocalEndpoint
from tests.kit.clusters.namespace import Namespace
from tests.kit.eventually import wait_until
from tests.kit.forks import elastickv
from tests.kit.ports import fresh_network

pytestmark = [pytest.mark.e2e, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]

NODE, PRIVATE, PUBLIC = "10.0.0.11", ("10.0.0.7", "100.64.0.7", "fd00::7"), ("192.0.2.7", "2001:db8::7")
PORTS = {"redis": 7000, "dynamo": 7001, "grpc": 7002}
REQUESTS = {
    "redis": b"PING\r\n",
    "dynamo": b"GET / HTTP/1.1\r\nHost: endpoint\r\n\r\n",
    "grpc": module_utils("elastickv_haproxy").health_request(""),
}


class Endpoint(LocalEndpoint):
    def settings(self):
        """Add what the module elastickv_endpoint finds out."""
        given = super().settings()
        return given | {"open_apis": self.servers.call(lambda: module("elastickv_endpoint").open_apis(given, "", ""))}


@pytest.fixture
def site(tmp_path):
    with ExitStack() as stack:
        servers, clients = (stack.enter_context(closing(Namespace())) for _ in range(2))
        servers.ip(f"link add eth0 type veth peer name eth0 netns {clients.path}")
        for machine, addresses in ((servers, (NODE, "fd00::11")), (clients, PRIVATE + PUBLIC)):
            added = [f"address add {address} dev eth0{' nodad' * (':' in address)}" for address in addresses]
            machine.ip("link set eth0 up", *added, "route add 0.0.0.0/0 dev eth0", "route add ::/0 dev eth0")
        cluster = LocalCluster(
            tmp_path, nodes=1, base=NODE, forks=True, extra_flags=["--metricsAddress=127.0.0.1:9090"]
        )
        (node,) = cluster.nodes
        node.namespaces = {"net": servers.path}
        stack.callback(cluster.kill)
        node.start()
        ports = {f"elastickv_endpoint_{api}_leader_port": port for api, port in PORTS.items()}
        ports["elastickv_endpoint_check_seconds"] = 5
        needs_credentials = module_utils("elastickv_protected_mode").needs_credentials
        wait_until(lambda: servers.call(lambda: needs_credentials("dynamo", NODE, 8000, "", "")) is False, "it runs")
        endpoint = Endpoint(cluster, tmp_path, ip="::", launcher=servers.launcher, **ports)
        endpoint.servers = servers
        stack.enter_context(endpoint).wait_for_leader(node)
        yield SimpleNamespace(node=node, endpoint=endpoint, servers=servers, clients=clients)


def answering(site, source):
    """Return the APIs from which a client at this address gets any answer."""

    def answers(api):
        address = "fd00::11" if ":" in source else NODE
        try:
            with socket.create_connection((address, PORTS[api]), 30, (source, 0)) as connection:
                connection.sendall(REQUESTS[api])
                return bool(connection.recv(1))
        except (ConnectionResetError, BrokenPipeError):
            return False

    return site.clients.call(lambda: [api for api in PORTS if answers(api)])


def test_public_clients_reach_only_the_apis_that_have_credentials(site):
    assert [answering(site, source) for source in PRIVATE] == [list(PORTS)] * len(PRIVATE)
    assert [answering(site, source) for source in PUBLIC] == [[]] * len(PUBLIC)

    def store_password():
        with site.node.redis() as client:
            client.execute_command("ACL", "SETUSER", "default", ">planted")

    site.servers.call(store_password)
    site.endpoint.reload()
    assert [answering(site, source) for source in PUBLIC] == [["redis"]] * len(PUBLIC)


@pytest.mark.parametrize("with_tls", [False, True])
def test_a_node_is_asked_for_the_credentials_that_the_cluster_stores(tmp_path, with_tls):
    cluster = LocalCluster(tmp_path, nodes=1, base=f"{fresh_network()}11", forks=True)
    (node,), authority = cluster.nodes, Authority(tmp_path / "authority")
    tls = authority.flags(node.id, node.ip)
    node.own_flags = [*tls, "--tlsAuthClients=yes"] if with_tls else []
    files = [str(file) for file in (authority.certificate, *authority.issue("client", "client"))]

    def needed():
        ask = module_utils("elastickv_protected_mode").needs_credentials
        return [ask("redis", node.ip, 6379, *files), ask("dynamo", node.ip, 8000, *files)]

    assert needed() == [None, None]
    node.start()
    try:
        wait_until(lambda: needed() == [False, False], "the node answers without credentials")
        where = ["--address", node.address, "--raftDataDir", str(node.data_dir), *(tls[1:] if with_tls else ())]
        elastickv("access-key", "set", "shop", "--permission=read", *where, check=True)
        assert needed() == [False, True]
    finally:
        cluster.kill()
