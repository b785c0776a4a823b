"""Requests use no more memory of a node than its limits allow, and the node frees the memory afterwards."""

from __future__ import annotations

import socket
from pathlib import Path

import grpc
import pytest

from elastickv.redis_api.codecs.resp import encode_command
from tests.e2e.conftest import ClusterFactory
from tests.kit.clients.dynamo_client import post
from tests.kit.clusters.local_cluster import Node
from tests.kit.processes import memory_mb


def peak_bytes(node: Node) -> int:
    """The most memory that the process has ever had."""
    lines = Path(f"/proc/{node.pid}/status").read_text().splitlines()
    return int(next(line for line in lines if line.startswith("VmHWM")).split()[1]) << 10


@pytest.mark.parametrize("compression", [grpc.Compression.NoCompression, grpc.Compression.Gzip])
def test_a_message_above_the_limit_is_refused_before_it_is_in_memory(
    make_cluster: ClusterFactory, compression: grpc.Compression
) -> None:
    [node] = make_cluster(1, extra_flags=["--grpcMaxMessageBytes", "20mb"]).nodes
    before = peak_bytes(node)
    with grpc.insecure_channel(node.address, options=[("grpc.max_send_message_length", -1)]) as channel:
        for path in ("/RawKV/RawGet", "/grpc.health.v1.Health/Check"):
            with pytest.raises(grpc.RpcError, match="larger than max") as caught:
                channel.unary_unary(path, None, None)(bytes(80 << 20), timeout=60, compression=compression)
            assert caught.value.code() is grpc.StatusCode.RESOURCE_EXHAUSTED
    assert peak_bytes(node) - before < 48 << 20


def test_large_requests_of_idle_and_former_clients_are_not_kept_in_memory(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(1)
    [node] = cluster.nodes
    large = bytes(5 << 20)
    before = memory_mb(node.pid)
    strlen = encode_command([b"STRLEN", large])
    list_tables = post(large, target="DynamoDB_20120810.ListTables")
    for port, complete, incomplete in (
        (cluster.ports.redis, strlen, encode_command([b"MULTI"]) + strlen + strlen[:-1]),
        (cluster.ports.dynamo, list_tables, list_tables[:-1]),
    ):
        idle = []
        for _ in range(20):
            client = socket.create_connection((node.ip, port), timeout=60)
            client.sendall(complete)
            assert client.recv(1000)
            idle.append(client)
        assert memory_mb(node.pid) - before < 50, f"port {port}, idle clients"
        for client in idle:
            client.close()
        for _ in range(20):
            with socket.create_connection((node.ip, port), timeout=60) as client:
                client.sendall(incomplete)
                client.shutdown(socket.SHUT_WR)
                while client.recv(1000):  # until the node has read everything and closes the connection
                    pass
        assert memory_mb(node.pid) - before < 50, f"port {port}, clients that left"
