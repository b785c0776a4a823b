"""Nodes that give prepared answers over gRPC."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent import futures
from dataclasses import dataclass, field
from typing import Any

import grpc
import pytest

from elastickv.pb import raftadmin_pb2 as pb


@dataclass
class Node:
    """A node that gives prepared answers."""

    members: list[tuple[str, str, str]] = field(default_factory=list)
    status: pb.RaftAdminStatusResponse = field(default_factory=pb.RaftAdminStatusResponse)
    stats: dict[str, str] = field(default_factory=dict)
    data: str = "c0ffee"
    """The digest of its data."""
    oldest_index: int = 0
    """The oldest log index for which it can calculate the digest."""

    def configuration(self, request: object, context: object) -> pb.RaftAdminConfigurationResponse:
        servers = [pb.RaftAdminMember(id=i, address=a, suffrage=s) for i, a, s in self.members]
        return pb.RaftAdminConfigurationResponse(servers=servers)

    def digest(self, request: pb.DigestRequest, context: grpc.ServicerContext) -> pb.DigestResponse:
        if request.index < self.oldest_index:
            context.set_trailing_metadata([("elastickv-code", "index_too_old")])
            context.abort(grpc.StatusCode.FAILED_PRECONDITION, "repeat the request with a newer index")
        return pb.DigestResponse(index=request.index, digest=self.data, keys=5)

    def finalizeupgrade(self, request: object, context: object) -> pb.FinalizeUpgradeResponse:
        self.stats["format_version"] = self.stats["next_format_version"]
        return pb.FinalizeUpgradeResponse(format_version=int(self.stats["format_version"]))


@dataclass
class Served:
    node: Node
    address: str


def serve(node: Node) -> tuple[grpc.Server, str]:
    handlers: dict[str, Any] = {
        "Configuration": grpc.unary_unary_rpc_method_handler(
            node.configuration,
            request_deserializer=pb.RaftAdminConfigurationRequest.FromString,
            response_serializer=pb.RaftAdminConfigurationResponse.SerializeToString,
        ),
        "Status": grpc.unary_unary_rpc_method_handler(
            lambda request, context: node.status,
            request_deserializer=pb.RaftAdminStatusRequest.FromString,
            response_serializer=pb.RaftAdminStatusResponse.SerializeToString,
        ),
    }
    for name, request in (("Digest", pb.DigestRequest), ("FinalizeUpgrade", pb.FinalizeUpgradeRequest)):
        handlers[name] = grpc.unary_unary_rpc_method_handler(
            getattr(node, name.lower()),
            request_deserializer=request.FromString,
            response_serializer=lambda response: response.SerializeToString(),
        )
    handlers["Stats"] = grpc.unary_unary_rpc_method_handler(
        lambda request, context: pb.StatsResponse(stats=node.stats),
        request_deserializer=pb.StatsRequest.FromString,
        response_serializer=pb.StatsResponse.SerializeToString,
    )
    server = grpc.server(futures.ThreadPoolExecutor(2))
    server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler("RaftAdmin", handlers),))
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    return server, f"127.0.0.1:{port}"


@pytest.fixture
def two_nodes() -> Iterator[tuple[Served, Served]]:
    first, second = (
        Node(stats={"node_id": "n1", "version": "1.0", "cluster_id": "c"}),
        Node(stats={"node_id": "n2", "version": "1.1", "cluster_id": "c"}),
    )
    servers = [serve(first), serve(second)]
    members = [("n1", servers[0][1], "voter"), ("n2", servers[1][1], "learner")]
    first.members = second.members = members
    common: dict[str, Any] = {"leader_id": "n1", "leader_address": servers[0][1], "term": 3, "commit_index": 12}
    first.status = pb.RaftAdminStatusResponse(
        state=pb.RAFT_ADMIN_STATE_LEADER, applied_index=12, last_log_index=13, **common
    )
    second.status = pb.RaftAdminStatusResponse(
        state=pb.RAFT_ADMIN_STATE_FOLLOWER,
        applied_index=11,
        last_log_index=12,
        last_contact_nanos=1_500_000_000,
        **common,
    )
    yield Served(first, servers[0][1]), Served(second, servers[1][1])
    for server, _ in servers:
        server.stop(None).wait()
