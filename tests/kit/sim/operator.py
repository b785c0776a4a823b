"""Changes the membership during faults, as operators do.

Refused changes are not repeated, except for the replacement of members that have lost their data. These are stored in a
list and replaced one after the other.
"""

from __future__ import annotations

from collections.abc import Coroutine
from random import Random
from typing import TYPE_CHECKING, Any

from elastickv.errors import KvError
from elastickv.raft.node import ProposalDropped
from elastickv.raft.types import ConfChange, ConfChangeKind, ConfChangeStep, ConfState, NodeId, Transition
from elastickv.storage.codec import encode_conf_change
from tests.kit.sim.invariants import holds
from tests.kit.sim.node import SimNode

if TYPE_CHECKING:
    from tests.kit.sim.cluster import Cluster

UNIVERSE = 7
"""Maximum number of node IDs in one run."""


class Operator:
    def __init__(self, cluster: Cluster, rng: Random) -> None:
        self._cluster = cluster
        self._rng = rng
        self._amnesiac: list[NodeId] = []
        """Members that restarted without their data, or at another address, and must be replaced."""
        self._to_promote: list[NodeId] = []
        self._busy: tuple[SimNode, int] | None = None
        """The node that executes the current request, and the number of its process."""

    def begin(self) -> None:
        self._amnesiac += self._cluster.learners  # they are added in the same way
        self._look()

    @property
    def done(self) -> bool:
        """Whether all members without data were replaced."""
        return not self._amnesiac and not self._to_promote

    def _look(self) -> None:
        self._cluster.world.after(0.2 + self._rng.random() * 0.3, self._look)
        leader = self._cluster.leader()
        if self._busy is not None and (not self._busy[0].running or self._busy[0].life != self._busy[1]):
            self._busy = None
        if leader is None or self._busy is not None:
            return
        state = leader.group.replica.conf_state
        if state.voters_outgoing:
            if not state.auto_leave:
                self._propose(leader, ConfChange())
            return
        members = {member.id: member for member in state.members}
        for id in list(self._amnesiac):
            node = self._cluster.nodes[id]
            if id not in members:
                self._ask(leader, "add", leader.control.add_learner(id, node.address, 0))
                return
            if (members[id].instance, members[id].address) == (node.group.replica.data_dir.instance, node.address):
                self._amnesiac.remove(id)
                self._to_promote.append(id)
            elif members[id].instance or members[id].address != node.address:
                self._ask(leader, "remove", leader.control.remove_member(id, 0))
                return
        for id in list(self._to_promote):
            if id in state.voters or id not in members or id in self._cluster.learners:
                self._to_promote.remove(id)
            else:
                self._ask(leader, "promote", leader.control.add_voter(id, self._cluster.nodes[id].address, 0))
                return

    def _ask(self, leader: SimNode, what: str, request: Coroutine[Any, Any, object]) -> None:
        """Send an administrative request to the leader. There is only one request at a time."""

        async def work() -> None:
            try:
                await request
                self._cluster.note(leader.id, what, "done")
            except KvError as error:
                self._cluster.note(leader.id, what, error)
            except Exception as error:
                self._cluster.world.fail(error)
            self._busy = None

        self._busy = leader, leader.life
        leader.loop.create_task(work())

    def _propose(self, leader: SimNode, change: ConfChange) -> None:
        """Propose a change of several members, for which `RaftAdmin` has no method."""
        core = leader.group.replica.node
        try:
            core.validate_conf_change(change)
            core.propose_config(encode_conf_change(change))
        except (ValueError, ProposalDropped) as error:
            self._cluster.note(leader.id, "no change", error)
            return
        self._cluster.note(leader.id, "change", change)
        leader.group.schedule_processing()

    # -- lost disks ---------------------------------------------------------------------------------------------------

    def lose(self, part: str = "") -> None:
        """Remove the data of a member, or a part of it, and restart it with the same ID. Only one member loses its data
        at a time, because a cluster of three cannot survive the loss of two disks."""
        node = self._dispensable_member()
        if node is None:
            return
        self._cluster.note(node.id, "loses", part or "everything")
        node.crash()
        if part:
            node.lose(part)
        else:
            node.new_disk()
        node.start()
        self._amnesiac.append(node.id)

    def move(self) -> None:
        """Restart a member at another address. It is removed and added again, as `elastickv member add` does it."""
        node = self._dispensable_member()
        if node is not None:
            node.crash()
            node.move()
            self._cluster.note(node.id, "moves", node.address)
            node.start()
            self._amnesiac.append(node.id)

    def can_do_without_a_member(self) -> bool:
        cluster = self._cluster
        leader = cluster.leader()
        if not self.done or leader is None or cluster.change_in_flight():
            return False
        state = cluster.invariants.newest_configuration
        return len(state.voters) >= 3 and self._can_lose_another_disk(leader, state)

    def _dispensable_member(self) -> SimNode | None:
        if not self.can_do_without_a_member():
            return None
        member = self._rng.choice(self._cluster.invariants.newest_configuration.members)
        node = self._cluster.nodes[member.id]
        # With another disk, the other nodes could not distinguish it from the previous one.
        return node if member.instance == node.group.replica.data_dir.instance else None

    def _can_lose_another_disk(self, leader: SimNode, state: ConfState) -> bool:
        """Whether a majority of the voters would still have the applied entries of the leader after the loss of another
        disk. A new voter does not count until it has caught up. Voters that still use an older configuration do not
        count either, because they may need the vote of the lost disk."""
        machine, newest = leader.group.replica.machine, max(self._cluster.invariants.configurations)
        replicas = [self._cluster.nodes[voter].group.replica for voter in state.voters]
        healthy = sum(
            holds(replica.log, machine.index, machine.term) and replica.conf_index >= newest for replica in replicas
        )
        return (healthy - 1) * 2 > len(state.voters)

    # -- random changes -----------------------------------------------------------------------------------------------

    def change_something(self) -> None:
        cluster, rng = self._cluster, self._rng
        leader = cluster.leader()
        if leader is None or not self.done:
            return  # operators do not remove voters while a disk is lost
        state = leader.group.replica.conf_state
        steps = [self._some_step(state) for _ in range(rng.choice([1, 1, 1, 2, 3]))]
        taken: dict[NodeId, ConfChangeStep] = {}
        for step in steps:
            if step is not None and step.node not in cluster.learners:
                taken[step.node] = step  # the last member has the current disk of the node
        voters = set(state.voters)
        for step in taken.values():
            if step.kind is ConfChangeKind.ADD_VOTER:
                voters.add(step.node)
            else:
                voters.discard(step.node)
        if taken and len(voters) >= 2:
            self._propose(leader, ConfChange(tuple(taken.values()), rng.choice(list(Transition))))

    def _some_step(self, state: ConfState) -> ConfChangeStep | None:
        cluster, rng = self._cluster, self._rng
        members = [member.id for member in state.members]
        draw = rng.random()
        if draw < 0.3:
            outside = [node for node in cluster.nodes if node not in members]
            if outside:
                # The node may have been a member before, and it may still have its data.
                id = rng.choice(outside)
                if id in cluster.members():
                    return None
                if not cluster.nodes[id].group.replica.fresh and rng.random() < 0.5:
                    if cluster.change_in_flight():
                        return None
                    cluster.nodes[id].crash()
                    cluster.nodes[id].new_disk()
                    cluster.nodes[id].start()
            elif len(cluster.nodes) < UNIVERSE:
                id = f"n{len(cluster.nodes) + 1}"
                cluster.add_node(id).start()
            else:
                return None
            return self._add(rng.choice([ConfChangeKind.ADD_LEARNER, ConfChangeKind.ADD_VOTER]), id)
        if draw < 0.6 and state.learners:
            return self._add(ConfChangeKind.ADD_VOTER, rng.choice(state.learners))
        if draw < 0.75 and len(state.voters) > 2:
            return self._add(ConfChangeKind.ADD_LEARNER, rng.choice(state.voters))
        if len(state.voters) > 2 or state.learners:
            return ConfChangeStep(ConfChangeKind.REMOVE, rng.choice(members))
        return None

    def _add(self, kind: ConfChangeKind, id: NodeId) -> ConfChangeStep:
        node = self._cluster.nodes[id]
        return ConfChangeStep(kind, id, address=node.address, instance=node.group.replica.data_dir.instance)
