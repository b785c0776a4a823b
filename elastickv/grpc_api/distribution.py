"""The Distribution service: timestamps, and which Raft group has which keys.

There is one group with all keys, so every node can return the routes, which are the ranges of its --shardRanges.
Timestamps come from the leader. They are committed before they are returned, so that the next leader cannot return the
same or a smaller one. Where writes need a token, timestamps are reserved in advance, many at once: everybody may ask
for a timestamp, but must not cause a log entry with each call.
"""

from __future__ import annotations

from typing import Final

from elastickv.config import GrpcSettings
from elastickv.grpc_api.calls import Callers, Methods, Rpc
from elastickv.grpc_api.errors import Context
from elastickv.grpc_api.forwarding import Method
from elastickv.grpc_api.leader_calls import LeaderCalls
from elastickv.kv.raw_kv import reserved_timestamps
from elastickv.kv.views.view import View
from elastickv.pb import distribution_pb2 as pb

CATALOG_VERSION: Final = 1
MAX_AGE_MS: Final = 500

# The call may be repeated: this only skips a timestamp.
_TIMESTAMP = Method("/Distribution/GetTimestamp", pb.GetTimestampResponse, write=False)


class Distribution:
    def __init__(self, calls: LeaderCalls, settings: GrpcSettings) -> None:
        self._timestamp = calls.add(_TIMESTAMP, self._get_timestamp)
        self._ranges = settings.routes
        self._reserves = settings.tokens_file is not None
        self._max_age_ms = min(MAX_AGE_MS, int(settings.raw_retention * 1000) // 10)

    def _get_timestamp(self, view: View, _: pb.GetTimestampRequest) -> pb.GetTimestampResponse:
        stamp = reserved_timestamps.take(view, self._max_age_ms) if self._reserves else view.timestamp()
        return pb.GetTimestampResponse(timestamp=stamp)

    def methods(self) -> Methods:
        return {
            "GetTimestamp": Rpc(self._timestamp, Callers.CLIENTS),
            "GetRoute": Rpc(self.get_route, Callers.CLIENTS),
            "ListRoutes": Rpc(self.list_routes, Callers.CLIENTS),
        }

    async def get_route(self, request: pb.GetRouteRequest, _: Context) -> pb.GetRouteResponse:
        key = request.key
        found = next(route for route in reversed(self._ranges) if route.start <= key)
        return pb.GetRouteResponse(start=found.start, end=found.end, raft_group_id=found.group_id)

    async def list_routes(self, request: pb.ListRoutesRequest, _: Context) -> pb.ListRoutesResponse:
        routes = [
            pb.RouteDescriptor(
                route_id=number,
                start=route.start,
                end=route.end,
                raft_group_id=route.group_id,
                state=pb.ROUTE_STATE_ACTIVE,
            )
            for number, route in enumerate(self._ranges, 1)
        ]
        return pb.ListRoutesResponse(catalog_version=CATALOG_VERSION, routes=routes)
