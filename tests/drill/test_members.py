"""How a drill finds the members of a cluster."""

from dataclasses import replace

from elastickv.config.kinds import parse_address
from elastickv.drill.runner import members
from tests.kit.clusters.grpc_node import grpc_node


async def test_nodes_report_their_redis_addresses() -> None:
    async with grpc_node() as node:
        (first, *_) = node.control.status().members
        silent = "127.0.0.1:1"
        node.control.become(
            node_id=first.id,
            members=(
                replace(first, address=node.address, redis_address="10.0.0.11:7000"),
                replace(first, id="n9", address=silent, redis_address=""),
            ),
        )
        found = await members(parse_address(node.address), {})
        assert [one.redis for one in found] == ["10.0.0.11:7000", "127.0.0.1:6379"]
        found = await members(parse_address(node.address), {node.address: "10.0.0.99:1"})
        assert found[0].redis == "10.0.0.99:1", "the map knows better"
