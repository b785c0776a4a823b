"""Tells a member from a copy of it: the member is the node that answers at the address in the configuration.

A copy of a data directory, such as that of a cloned virtual machine, has the member's instance ID and the cluster
secret. Only its address differs, so a member that was moved looks the same. Such a node is *displaced*:

- It takes no part in the cluster until a member connects to it, which shows that the cluster expects it there. Until
  then it still connects to the members, but only so that they can report it.
- Members refuse a caller whose address is not the one in the configuration.

The configuration may have another name for the address than the node's `--address`, such as a host name. So a caller
is also accepted if the node that has answered at the configured address has announced the same address.
"""

from __future__ import annotations

import logging
import shlex
from collections.abc import Collection, Mapping
from typing import Final

from elastickv.config.kinds import parse_address
from elastickv.raft.types import Member, NodeId
from elastickv.transport.base import MOVED, Hello, Refusal

_log = logging.getLogger(__name__)

_REPORT_SECONDS: Final = 5.0
"""A displaced node is reported for this time after its last attempt to connect."""


class Addresses:
    def __init__(self) -> None:
        self.displaced: Refusal | None = None
        """Why this node is displaced; None when it is not."""
        self._called = False
        self._members: Mapping[NodeId, Member] = {}
        self._learners: Collection[NodeId] = ()
        self._announced: dict[str, str] = {}
        """For an address in the configuration, the address that the member which answered there has announced."""
        self._strays: dict[NodeId, tuple[Hello, float]] = {}
        """For a member, the last node with its ID that was refused for its address, and when that was."""

    def configure(self, members: Mapping[NodeId, Member], own: Hello, learners: Collection[NodeId] = ()) -> None:
        """Adopt a new configuration. The only member of a cluster is never displaced, because it can harm no other."""
        self._members, self._learners = members, learners
        member = members.get(own.node_id)
        if self._called or member is None or len(members) == 1 or same_address(member.address, own.address):
            self.displaced = None
        elif self.displaced is None:
            self.displaced = self._moved(member, own)
            _log.error("this node takes no part in its cluster: %s", self.displaced.reason, extra={"code": MOVED})

    def called(self) -> None:
        """Note that a member has connected to this node."""
        if self.displaced is not None:
            _log.warning("the cluster reaches this node at its address, so the node takes part in it")
        self._called, self.displaced = True, None

    def answered(self, peer: Hello) -> None:
        """Note the address that a peer has announced when it answered at its configured address."""
        member = self._members.get(peer.node_id)
        if member is not None:
            self._announced[member.address] = peer.address

    def check(self, member: Member, peer: Hello) -> Refusal | None:
        """Return None if the peer is at the member's address; otherwise a refusal."""
        if same_address(member.address, peer.address) or self._announced.get(member.address) == peer.address:
            return None
        return self._moved(member, peer)

    def refused(self, peer: Hello, refusal: Refusal, now: float) -> None:
        """Note that a displaced node was refused. This says nothing about the member with its ID."""
        if refusal.reason not in self.warnings(now):
            _log.error("peer refused: %s", refusal.reason, extra={"peer": peer.node_id, "code": MOVED})
        self._strays[peer.node_id] = peer, now

    def warnings(self, now: float) -> list[str]:
        """Describe the displaced nodes that try to connect to this one."""
        refusals = [
            self.check(self._members[node_id], peer)  # its move may have been confirmed since
            for node_id, (peer, at) in self._strays.items()
            if now - at < _REPORT_SECONDS and node_id in self._members
        ]
        return [refusal.reason for refusal in refusals if refusal is not None]

    def _moved(self, member: Member, node: Hello) -> Refusal:
        """Return the refusal for a displaced node. The suggested command names the other members, because the default
        port may belong to another cluster."""
        others = ",".join(other.address for other in self._members.values() if other.id != member.id)
        role = ["--learner"] if member.id in self._learners else []
        command = shlex.join(["elastickv", "member", "add", member.id, node.address, *role, "--address", others])
        return Refusal(
            MOVED,
            f"node {member.id} runs at {node.address}, but the cluster knows it at {member.address}. If it is a copy, "
            f"stop it. If it has moved, run `{command}` on another member. If most members have moved, give them "
            "their former addresses, or use `elastickv recover`",
        )


def same_address(one: str, other: str) -> bool:
    """Whether these are spellings of one address. Names are not resolved."""
    try:
        return one == other or parse_address(one) == parse_address(other)
    except ValueError:
        return False
