"""Clients without credentials can neither crash a node nor prevent it from serving other clients."""

import asyncio
from pathlib import Path

from tests.kit.clients.hostile import addresses_of, assault, normal_clients, protected_node


def test_random_requests_at_every_listener(tmp_path: Path, network: str) -> None:
    with protected_node(tmp_path, f"{network}11") as cluster:
        node = cluster.wait_for_leader()
        cluster.wait_until_ready()
        clients = normal_clients(node)
        done = asyncio.run(assault(addresses_of(node), seed=1, count=150))
        assert done == {"redis": 150, "dynamodb": 150, "grpc": 150, "metrics": 150}
        for client in clients:
            client.ask()
        assert node.running
        assert "Traceback" not in node.log_text()
