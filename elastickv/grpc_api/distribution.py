"""The Distribution service: timestamps, and which Raft group has which keys.

There is one group with all keys, so every node can return the routes. Timestamps come from the leader. They are
committed before they are returned, so that the next leader cannot return the same or a smaller one.
"""

from __future__ import annotations

from typing import Final

from elastickv.grpc_api.calls import Methods
from elastickv.grpc_api.errors import Context
from elastickv.grpc_api.forwarding import Method
from elastickv.grpc_api.leader_calls import LeaderCalls
from elastickv.pb import distribution_pb2 as pb

GROUP_ID: Final = 1
ROUTE_ID: Final = 1
CATALOG_VERSION: Final = 1

# The call may be repeated: this only skips a timestamp.
_TIMESTAMP = Method("/Distribution/GetTimestamp", pb.GetTimestampResponse, write=False)


class Distribution:
    def __init__(self, calls: LeaderCalls) -> None:
        self._timestamp = calls.add(_TIMESTAMP, lambda view, _: pb.GetTimestampResponse(timestamp=view.timestamp()))

    def methods(self) -> Methods:
        return {"GetTimestamp": self._timestamp, "GetRoute": self.get_route, "ListRoutes": self.list_routes}

    async def get_route(self, request: pb.GetRouteRequest, _: Context) -> pb.GetRouteResponse:
        return pb.GetRouteResponse(start=b"", end=b"", raft_group_id=GROUP_ID)

    async def list_routes(self, request: pb.ListRoutesRequest, _: Context) -> pb.ListRoutesResponse:
        route = pb.RouteDescriptor(
            route_id=ROUTE_ID, start=b"", end=b"", raft_group_id=GROUP_ID, state=pb.ROUTE_STATE_ACTIVE
        )
        return pb.ListRoutesResponse(catalog_version=CATALOG_VERSION, routes=[route])
