"""Manages the connections to the members, and the exclusion of nodes that were removed or have lost data.

`peers` finds out which peers to refuse and whether this node is excluded; this module acts on it.
This node connects to all members, or to none after they have refused it. After it has lost a part of its data, it does
not vote and does not become a candidate until it has been replaced. The leader records the instance IDs and addresses
of members in the configuration, raises a format version that is too old, and disconnects members that have lost log
entries.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import replace
from typing import Final

from elastickv.kv.replication.executor import Executor
from elastickv.marks import reached
from elastickv.raft.node import ProposalDropped
from elastickv.raft.types import ConfChange, NodeId, Role
from elastickv.runtime.replica import Replica
from elastickv.storage.codec import encode_conf_change
from elastickv.transport.base import DIVERGED, LOST_LOG, Hello, PeerTransport, Refusal

_log = logging.getLogger(__name__)

_RECORD_SECONDS: Final = 0.2


class Membership:
    def __init__(
        self, replica: Replica, executor: Executor, transport: PeerTransport, process_soon: Callable[[], None]
    ) -> None:
        self._replica = replica
        self._executor = executor
        self._transport = transport
        self._process_soon = process_soon
        self._record_at = 0.0
        self._refusing: set[NodeId] = set()
        """Members for which `_refuse` is scheduled."""
        self._wrongly_blamed = ""
        """The last peer that has claimed that this intact node has lost log entries."""
        self._excluded: tuple[bool, bool] | None = (False, False)
        """Whether `Peers.exclusion` and `Peers.refused_by_peers` were set when `_follow_exclusion` last ran. None makes
        the next tick call it again."""
        self._set_abstaining()
        self._adopt_configuration()
        replica.node.dismissed = replica.peers.exclusion is not None
        if replica.node.dismissed:
            self._excluded = None  # the first tick must also notice an exclusion that has ended before it

    def tick(self, now: float) -> None:
        replica = self._replica
        peers = replica.peers
        if replica.node.diverged and peers.diverged is None:
            peers.diverged = Refusal(
                DIVERGED,
                f"the leader {replica.node.leader} lacks entries that this node has committed, up to index "
                f"{replica.node.commit}; was an old copy of another member's data directory restored?",
            )
            _log.critical("this node is excluded from its cluster: %s", peers.diverged.reason, extra={"code": DIVERGED})
        if self._excluded != (peers.exclusion is not None, peers.refused_by_peers):
            self._follow_exclusion()
        for node_id in replica.node.lost_peers if replica.node.role is Role.LEADER else ():
            if node_id not in self._refusing and node_id in peers.identities and self._transport.connected(node_id):
                self._refusing.add(node_id)
                # The member first needs a heartbeat that names the entry which it has lost.
                replica.loop.call_later(
                    2 * replica.settings.heartbeat_interval, self._refuse, peers.identities[node_id]
                )
        if self._executor.serving and now >= self._record_at:
            self.record(now)

    def configured(self) -> None:
        """Adopt the configuration of an entry or a snapshot."""
        self._adopt_configuration()
        self.set_peers()
        self._replica.notify()

    def set_peers(self) -> None:
        peers = self._replica.peers
        if self._excluded != (peers.exclusion is not None, peers.refused_by_peers):
            self._excluded = None  # the next tick must follow, even if this state has ended by then
        self._transport.set_peers({} if peers.refused_by_peers else peers.members)

    def refused_us(self, node_id: NodeId, refusal: Refusal) -> None:
        """Handle that a peer refused this node."""
        replica = self._replica
        replica.peers.refused_us(node_id, refusal)
        if refusal.code == LOST_LOG and not replica.data_dir.lost:
            self._check_loss(node_id, refusal)
        replica.notify()

    def _check_loss(self, node_id: NodeId, refusal: Refusal) -> None:
        """Record a loss only if this node's own log shows it. The peer may have mistaken another machine
        for this node."""
        replica = self._replica
        if replica.node.lacks_acknowledged_entry:
            replica.node.abstaining = True  # set first, because a full disk may prevent recording the loss
            replica.data_dir.set_lost(refusal.reason)
            self._set_abstaining()
            self.set_peers()
        elif node_id != self._wrongly_blamed:
            self._wrongly_blamed = node_id
            _log.error(
                "%s claims that this node has lost log entries, but its log does not show that; "
                "is a copy of this node running?",
                node_id,
            )

    def record(self, now: float) -> None:
        """On the leader, record new instance IDs and addresses of members in the configuration."""
        self._record_at = now + _RECORD_SECONDS
        replica = self._replica
        updates = replica.peers.updates()
        if updates and replica.node.leader_ready:
            try:
                replica.node.propose_config(encode_conf_change(ConfChange(updates)))
            except ProposalDropped:
                return
            self._process_soon()
            for step in updates:
                if step.address:
                    former = replica.peers.members[step.node].address
                    _log.warning("the only member has moved from %s to %s, which is recorded", former, step.address)

    def raise_format(self) -> None:
        """On a leader that does not serve yet, propose the oldest format version that this release runs with.

        It needs no consent: a majority has elected this node, and only nodes that know that version accept it
        (`identity.upgrades`). Archives and the other members learn of the version from the entry."""
        replica = self._replica
        present, version = replica.conf_state.format_version, replica.settings.formats.oldest
        try:
            replica.node.propose_config(encode_conf_change(ConfChange(format_version=version)))
        except ProposalDropped:
            return  # usually, the entry is on its way
        reached("a leader raises the format version of older data")
        _log.warning("raising the format version from %d to %d; older releases cannot run with it", present, version)
        self._process_soon()

    def _adopt_configuration(self) -> None:
        """Use the format version of the configuration and its members, and check whether this node has been replaced
        after a loss of data."""
        replica = self._replica
        replica.use_format()
        conf_state, index = replica.members
        replica.peers.configure(conf_state)
        if replica.data_dir.lost and replica.peers.own_instance_recorded:
            _log.warning("this node has been replaced and takes part in the cluster again")
            replica.replaced_at = index
            replica.data_dir.clear_lost()
            self._set_abstaining()

    def _set_abstaining(self) -> None:
        """Make the node abstain from elections while it has lost a part of its data and has not been replaced."""
        replica = self._replica
        lost = replica.data_dir.lost
        if lost and not replica.peers.lost:
            _log.critical("this node has lost data and does not vote until it has been replaced: %s", lost)
        replica.node.abstaining = bool(lost)
        replica.peers.set_lost(lost)

    def _refuse(self, peer: Hello) -> None:
        """Close the streams with a member that has lost log entries, so that it is refused when it reconnects."""
        node_id, members = peer.node_id, self._replica.peers.members
        self._refusing.discard(node_id)
        if node_id not in members or self._replica.stopping:
            return
        self._replica.peers.set_lost_log(peer)
        self._transport.set_peers({**members, node_id: replace(members[node_id], instance="not this one")})
        self.set_peers()

    def _follow_exclusion(self) -> None:
        """Adapt to the exclusion of this node from its cluster, or to its end."""
        replica = self._replica
        self._excluded = (replica.peers.exclusion is not None, replica.peers.refused_by_peers)
        replica.node.dismissed = replica.peers.exclusion is not None
        self.set_peers()
        self._process_soon()
        replica.notify()
