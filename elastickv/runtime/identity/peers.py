"""Checks the identity of peers, and finds out whether this node is still a member of its cluster.

Every connection is checked in both directions: the cluster ID, the node ID and the *instance ID*, a random ID of each
data directory. A voter with another instance ID has lost its disk, and with it its votes and acknowledgements. If it
voted again, it could help to elect a leader without committed entries. So it is refused and reported until an operator
replaces it (remove it, add it as a learner, promote it). A learner has never voted, so its new instance ID is simply
recorded. `addresses` refuses copies of members, which have the same instance ID.

A node that was removed is refused, too. This is how it learns of its removal, because the members send it nothing after
the removal is committed. Peers that accept this node count it as a member, peers that refuse it do not. The peer with
the newest configuration is right. So a peer that lags behind cannot mislead this node, and a node that is added again
is a member as soon as the cluster contacts it.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from dataclasses import replace

from elastickv.problems import NO_PROBLEM, Code, Problem
from elastickv.raft.types import ConfChangeKind, ConfChangeStep, ConfState, Member, NodeId
from elastickv.runtime.identity.addresses import Addresses, same_address
from elastickv.runtime.identity.strangers import Strangers
from elastickv.runtime.identity.upgrades import conflict, with_both_ways
from elastickv.transport.base import (
    AMNESIAC,
    LOST_LOG,
    MOVED,
    NEW_DISK,
    REMOVED,
    UNPROVEN,
    WRONG_CLUSTER,
    WRONG_VERSION,
    Hello,
    Refusal,
)

_log = logging.getLogger(__name__)

REPLACE = "remove the member, add it again as a learner and promote it"
ACCEPT = (
    "no other member has the data, so restore the data directory from a backup, or accept the loss: "
    'stop the node, set "lost" in identity.json to "" and start it'
)
LOST_LOG_SECONDS = 10.0
"""How long a member is refused for lost log entries. By then it has chosen a new instance ID, if the loss is real."""


class Peers:
    """Checks peers, and remembers their instance IDs, the refusals and the times of their last messages."""

    def __init__(
        self, node_id: NodeId, hello: Callable[[], Hello], monotonic: Callable[[], float] = time.monotonic
    ) -> None:
        self._monotonic = monotonic
        self.addresses = Addresses()
        self.strangers = Strangers()
        self._node_id = node_id
        self._hello = hello
        self.members: dict[NodeId, Member] = {}
        self.voters: frozenset[NodeId] = frozenset()
        self.identities: dict[NodeId, Hello] = {}
        """The identity of each peer when its last connection was accepted."""
        self.refused: dict[NodeId, Refusal] = {}
        """Peers that this node refuses, or that refuse it, and why."""
        self.last_message_at: dict[NodeId, float] = {}
        """Monotonic time of the last message from each peer."""
        self._exclusion: Refusal | None = None
        self.diverged: Refusal | None = None
        """Set when the leader lacks entries that this node has committed. Peers cannot override this."""
        self.refused_by_peers = False
        """Peers have refused this node, so it does not connect to them. They connect to it when it is a member again.
        A leader that has applied its own removal still connects, because the others may not know of the commit yet."""
        self._checked_at = 0
        """Index of the newest configuration from which a node decided whether this node is a member."""
        self._new_disks: dict[NodeId, Hello] = {}
        """The identities of learners whose instance ID differs from the one in the configuration."""
        self._lost_log: dict[NodeId, tuple[str, float]] = {}
        """Members that have lost log entries which they had acknowledged to this node: the instance ID, and until when
        it is refused."""
        self.lost = ""
        """Which part of its data this node has lost; empty when none. Changed by `set_lost`."""

    @property
    def exclusion(self) -> Refusal | None:
        """Why this node is excluded from its cluster, even if it is a member in its own configuration. None when it is
        not excluded, as far as it knows."""
        return self.diverged or self._exclusion or self.addresses.displaced

    def configure(self, conf_state: ConfState) -> None:
        """Adopt a new configuration."""
        former, self.members = self.members, {member.id: member for member in conf_state.members}
        self.voters = frozenset(conf_state.voters) | frozenset(conf_state.voters_outgoing)
        for node_id, before in former.items():
            again = self.members.get(node_id)
            if again is None or (before.instance and not again.instance):
                # The member was removed, and perhaps added again with a new disk. If its former instance ID were kept,
                # it would be recorded in the configuration, and the new disk would be refused. The new disk itself may
                # have connected already.
                known = self.identities.get(node_id)
                if known is not None and before.instance in ("", known.instance):
                    del self.identities[node_id]
        self._new_disks.clear()  # a learner whose instance ID is still not recorded connects again
        for node_id in list(self.refused):
            member = self.members.get(node_id)
            known = self.identities.get(node_id)
            if member is None or not member.instance or (known is not None and member.instance == known.instance):
                del self.refused[node_id]
        self.addresses.configure(self.members, self._hello(), self.members.keys() - self.voters)
        own, hello = self.members.get(self._node_id), self._hello()
        if own is None and self._node_id in former:
            reason = f"node {self._node_id} was removed from the cluster"
            self._set_exclusion(hello.configuration_index, Refusal(REMOVED, reason))
        elif own is not None and own.instance in ("", hello.instance):
            self._set_exclusion(hello.configuration_index, None)

    def _set_exclusion(self, configuration_index: int, exclusion: Refusal | None, *, by_peer: bool = False) -> None:
        """Note whether this node is a member according to a configuration. Older configurations are ignored."""
        if configuration_index < self._checked_at:
            return
        self._checked_at = configuration_index
        self.refused_by_peers = by_peer and exclusion is not None
        if self.lost:
            return
        if exclusion is not None and (self._exclusion is None or self._exclusion.code != exclusion.code):
            _log.error("this node is excluded from its cluster: %s", exclusion.reason, extra={"code": exclusion.code})
        elif exclusion is None and self._exclusion is not None:
            _log.info("this node is a member of its cluster again")
        self._exclusion = exclusion

    def set_lost(self, lost: str) -> None:
        """Note which part of its data this node has lost; empty after it was replaced. Peers cannot override this."""
        self.lost = lost
        self._exclusion = Refusal(AMNESIAC, f"{lost}; {REPLACE}") if lost else None
        self.refused_by_peers = False

    @property
    def problem(self) -> Problem:
        """Why this node cannot take part in its cluster; empty when it can."""
        if self.lost and self.voters == {self._node_id}:
            return Problem(Code.AMNESIAC, f"{AMNESIAC}: {self.lost}; {ACCEPT}")
        foreign = [
            refusal
            for node_id, refusal in self.refused.items()
            if refusal.code in (WRONG_CLUSTER, WRONG_VERSION) and node_id in self.voters
        ]
        # A single node of another cluster or release at a member's address has the problem itself. When a majority of
        # the other voters are such nodes, this node has the problem. The data directory of another cluster is
        # displaced, too.
        displaced = self.addresses.displaced
        misplaced = foreign[0] if foreign and (displaced or len(foreign) > (len(self.voters) - 1) // 2) else None
        found = self.diverged or self._exclusion or misplaced or displaced
        return Problem(Code(found.code), f"{found.code}: {found.reason}") if found is not None else NO_PROBLEM

    def check(self, peer: Hello, *, calling: bool = False) -> Refusal | None:
        """Decide whether to accept a connection with this peer, which this node has opened if it is `calling`. Return
        None, or the reason to refuse it."""
        refusal = self._reason_to_refuse(peer)
        if refusal is None:
            if not calling:
                self.addresses.called()
            elif self.addresses.displaced is not None:
                return self.addresses.displaced  # the peer does not know the members yet, or checks no addresses
            self.identities[peer.node_id] = peer
            self.refused.pop(peer.node_id, None)
            self._new_disks.pop(peer.node_id, None)
            self._set_exclusion(peer.configuration_index, None)
        elif refusal.code == MOVED:
            self.addresses.refused(peer, refusal, self._monotonic())
        elif peer.node_id in self.members and refusal.code != NEW_DISK:
            known = self.refused.get(peer.node_id)
            self.refused[peer.node_id] = refusal
            if known is None or known.code != refusal.code:
                _log.error("peer refused: %s", refusal.reason, extra={"peer": peer.node_id, "code": refusal.code})
        return refusal

    def _reason_to_refuse(self, peer: Hello) -> Refusal | None:
        own = self._hello()
        if own.cluster_id and peer.cluster_id and own.cluster_id != peer.cluster_id:
            return Refusal(
                WRONG_CLUSTER,
                f"node {peer.node_id} at {peer.address} belongs to cluster {peer.cluster_id}, "
                f"node {own.node_id} to cluster {own.cluster_id}",
            )
        # A peer with a newer configuration may have been added or replaced by a change that this node has not received
        # yet. The peer may even be the leader that will send it, so it is accepted. A node that lost its disk has no
        # configuration, and a node that was removed or replaced has an older one.
        if self.members and (peer.fresh or peer.configuration_index <= own.configuration_index):
            refusal = self._reason_in_configuration(peer)
            if refusal is not None:
                return replace(refusal, configuration_index=own.configuration_index)
        instance, until = self._lost_log.get(peer.node_id, ("", 0.0))
        if instance == peer.instance and self._monotonic() < until:
            return Refusal(
                LOST_LOG,
                f"node {peer.node_id} no longer has log entries that it had acknowledged: "
                "its log was corrupted, truncated or lost",
            )
        reason = conflict(own, peer)
        return Refusal(WRONG_VERSION, reason) if reason else None

    def _reason_in_configuration(self, peer: Hello) -> Refusal | None:
        """Compare the peer with the member in the configuration of this node."""
        member = self.members.get(peer.node_id)
        if member is None:
            return Refusal(
                REMOVED,
                f"node {peer.node_id} at {peer.address} is not a member of the cluster: it was removed, or never added",
            )
        moved = self.addresses.check(member, peer)
        if moved is not None:
            return moved
        known = self.identities.get(peer.node_id)
        instance = member.instance or (known.instance if known is not None else "")
        if instance in ("", peer.instance):
            return None
        if member.id not in self.voters and member.instance:
            self._new_disks[peer.node_id] = peer
            return Refusal(NEW_DISK, f"the new disk of learner {peer.node_id} is not recorded yet")
        return Refusal(
            AMNESIAC,
            f"node {peer.node_id} had the instance ID {instance} but now has {peer.instance}: its data "
            f"directory, or a part of it, was lost or replaced; {REPLACE}",
        )

    def set_lost_log(self, peer: Hello) -> None:
        """Refuse the next connections of a member that has lost log entries."""
        self._lost_log[peer.node_id] = peer.instance, self._monotonic() + LOST_LOG_SECONDS

    def refused_us(self, node_id: NodeId, refusal: Refusal) -> None:
        """Note that a peer refused this node."""
        if refusal.code in (AMNESIAC, REMOVED):
            # Nodes of any cluster may connect to a node that has not joined one yet. Their refusals must not override
            # the member that accepts it later.
            index = refusal.configuration_index if self._hello().cluster_id else 0
            self._set_exclusion(index, refusal, by_peer=True)
        elif refusal.code == MOVED:
            # Only a newer configuration counts. With the same one, this node knows itself whether it is displaced, or
            # the peer has not reached it at its address yet.
            if refusal.configuration_index > self._hello().configuration_index > 0:
                self._set_exclusion(refusal.configuration_index, refusal)
        elif refusal.code in (WRONG_CLUSTER, WRONG_VERSION, UNPROVEN) and node_id not in self.refused:
            refusal = replace(refusal, reason=with_both_ways(refusal.reason, self._hello()))
            self.refused[node_id] = refusal
            _log.error("refused by a peer: %s", refusal.reason, extra={"peer": node_id, "code": refusal.code})

    @property
    def own_instance_recorded(self) -> bool:
        """Whether the configuration contains the current instance ID of this node."""
        own = self.members.get(self._node_id)
        return own is not None and own.instance == self._hello().instance

    def updates(self) -> tuple[ConfChangeStep, ...]:
        """Return changes for details of members that are new or differ from the configuration.

        These are the instance IDs of new members and of learners with a new disk, and the Redis and DynamoDB addresses.
        The leader records them. Its own instance ID can also differ: when the only voter has lost data and its operator
        has accepted the loss (`ACCEPT`). And the only member of a cluster records its own new address.
        """
        steps = []
        renewed = {**self._new_disks, self._node_id: self._hello()}
        for hello in (self.identities | renewed).values():
            member = self.members.get(hello.node_id)
            if member is None or not (member.instance in ("", hello.instance) or hello.node_id in renewed):
                continue
            updated = replace(
                member,
                instance=hello.instance,
                redis_address=hello.redis_address,
                dynamo_address=hello.dynamo_address,
            )
            moved = len(self.members) == 1 and not same_address(member.address, hello.address)
            if updated != member or moved:
                steps.append(
                    ConfChangeStep(
                        ConfChangeKind.UPDATE,
                        member.id,
                        address=hello.address if moved else "",
                        instance=updated.instance,
                        redis_address=updated.redis_address,
                        dynamo_address=updated.dynamo_address,
                    )
                )
        return tuple(steps)
