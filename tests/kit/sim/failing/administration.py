"""Calls the methods of RaftAdmin while an operation fails."""

from __future__ import annotations

from contextlib import suppress
from random import Random
from typing import TYPE_CHECKING, Any

from elastickv.errors import Fault, KvError
from elastickv.pb import raftadmin_pb2 as pb
from tests.kit.sim.node import SimNode
from tests.kit.sim.server.grpc_calls import finished_call
from tests.kit.sim.violation import InjectedMemoryError, expect

if TYPE_CHECKING:
    from tests.kit.sim.failing.cluster import FailingCluster

REQUESTS = {
    "Status": pb.RaftAdminStatusRequest(),
    "Stats": pb.StatsRequest(),
    "GetConfiguration": pb.GetConfigurationRequest(),
    "Barrier": pb.BarrierRequest(),
    "Snapshot": pb.SnapshotRequest(),
    "VerifyLeader": pb.VerifyLeaderRequest(),
    "Defragment": pb.DefragmentRequest(),
    "TransferLeadership": pb.RaftAdminTransferLeadershipRequest(),
}
UNCERTAIN = ("unknown", "may still happen")
"""An error with neither of these says that nothing was done."""


class Administration:
    def __init__(self, cluster: FailingCluster, rng: Random) -> None:
        self._cluster = cluster
        self._rng = rng
        self._voter: SimNode | None = None
        """The member whose demotion was refused."""

    async def call_any(self, node: SimNode) -> None:
        await self._call(node, *self._rng.choice(list(REQUESTS.items())))

    async def demote_and_promote(self, member: SimNode) -> None:
        """Take the vote from the node that fails, as an operator might, and give it back."""
        cluster = self._cluster
        try:
            await self._call(await cluster.serving(), "DemoteVoter", pb.DemoteVoterRequest(id=member.id))
        except KvError as error:
            cluster.counts["demotions: failed"] += 1
            if error.fault is not Fault.OUTCOME_UNKNOWN and not any(words in error.message for words in UNCERTAIN):
                self._voter = member
            return
        cluster.counts["demotions: done"] += 1
        expect(member.id not in cluster.invariants.newest_configuration.voters, f"{member.id} is not demoted")
        promotion = pb.RaftAdminPromoteLearnerRequest(id=member.id, skip_min_applied_check=True)
        with suppress(KvError):
            await self._call(await cluster.serving(), "PromoteLearner", promotion)

    def check(self) -> None:
        voters = self._cluster.invariants.newest_configuration.voters
        expect(self._voter is None or self._voter.id in voters, "a demotion was refused, but has taken effect")

    async def _call(self, node: SimNode, method: str, request: object) -> Any:
        """Return the response, or that of Await if the response is a token. Raises KvError."""
        try:
            response = (await finished_call(self._cluster, node, f"RaftAdmin/{method}", request)).result()
        except InjectedMemoryError:
            raise KvError(Fault.INTERNAL) from None  # the status of the call
        if isinstance(response, pb.Future):
            response = await self._call(node, "Await", response)
            if response.error:
                raise KvError(Fault.CONFLICT, response.error)
        return response
