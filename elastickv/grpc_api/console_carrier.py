"""Both ends of the calls between the web consoles of the members."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Final

from elastickv.admin.client import AdminError
from elastickv.errors import Fault, KvError
from elastickv.grpc_api.admin import RaftAdmin
from elastickv.grpc_api.calls import Callers, Methods, Rpc
from elastickv.grpc_api.errors import Context, Relayed
from elastickv.grpc_api.forwarding import Forwarder, Method
from elastickv.grpc_api.leader_calls import LeaderCalls
from elastickv.kv.ports import Leader
from elastickv.kv.views.view import View
from elastickv.metadata.reports import add_report, read_report
from elastickv.pb import console_pb2 as pb
from elastickv.pb import raftadmin_pb2 as admin_pb
from elastickv.problems import Code

Figures = Callable[[pb.ObserveRequest], Awaitable[bytes]]
"""Returns the figures of this node, as JSON."""

_OBSERVE: Final = Method("/elastickv.console.v1.Console/Observe", pb.ObserveResponse, write=False, without_link=True)
_RECORD_REPORT: Final = Method("/elastickv.console.v1.Console/RecordReport", pb.RecordReportResponse, write=True)
_TRANSFER: Final = Method("/RaftAdmin/TransferLeadership", admin_pb.RaftAdminTransferLeadershipResponse, write=True)


async def no_figures(request: pb.ObserveRequest) -> bytes:
    """The `Figures` of a node without a console."""
    return b"{}"


class ConsoleCarrier:
    def __init__(self, calls: LeaderCalls, forwarder: Forwarder, admin: RaftAdmin, figures: Figures) -> None:
        self._record_report = calls.add(_RECORD_REPORT, _record_report)
        self._forwarder = forwarder
        self._admin = admin
        self._figures = figures

    def methods(self) -> Methods:
        return {
            "Observe": Rpc(self.observed, Callers.ADMINS, audited=False),
            "RecordReport": Rpc(self.record_report, Callers.MEMBERS, audited=False),
        }

    async def observed(self, request: pb.ObserveRequest, context: Context | None = None) -> pb.ObserveResponse:
        """Return the status and the figures of this node, for its own console or that of another member."""
        return pb.ObserveResponse(
            status=self._admin.status_now(),
            configuration=self._admin.configuration_now(),
            stats=self._admin.stats_now(),
            figures=await self._figures(request),
        )

    async def ask(self, member: Leader, request: pb.ObserveRequest, timeout: float) -> pb.ObserveResponse:
        """Call Observe on another member. Raises AdminError with the same message that `elastickv status` shows."""
        try:
            response: pb.ObserveResponse = await self._forwarder.send(_OBSERVE, request, member, timeout)
            return response
        except Relayed as error:
            raise AdminError(error.details) from None
        except KvError as error:
            if error.fault is Fault.NOT_LEADER:
                raise AdminError("not reachable", code=Code.UNREACHABLE) from None
            raise AdminError(error.message, code=error.code) from None

    async def transfer_leadership(self, leader: Leader, target: str, max_lag: int | None, timeout: float) -> None:
        """Let the leader, which is another node, transfer its leadership. Raises KvError."""
        request = admin_pb.RaftAdminTransferLeadershipRequest(
            target_id=target, gated=max_lag is not None, max_lag=max_lag
        )
        try:
            await self._forwarder.send(_TRANSFER, request, leader, timeout)
        except Relayed as error:
            raise KvError(Fault.PERMISSION_DENIED, error.details) from None

    async def record_report(self, request: pb.RecordReportRequest, context: Context) -> pb.RecordReportResponse:
        """Store the report of `elastickv drill`."""
        read_report(request.report)  # raises unless this is a valid report
        response: pb.RecordReportResponse = await self._record_report(request, context)
        return response


def _record_report(view: View, request: pb.RecordReportRequest) -> pb.RecordReportResponse:
    add_report(view, request.report)
    return pb.RecordReportResponse()
