"""Restarts nodes with another release, forwards and backwards, and finalizes the upgrade, during all other faults.
Meanwhile, it compares the digests of all nodes."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from elastickv.errors import Fault, KvError
from elastickv.formats import SUPPORTED, FormatRange
from elastickv.kv.ports import Digest
from tests.kit.sim.node import SimNode
from tests.kit.sim.violation import Violation

if TYPE_CHECKING:
    from tests.kit.sim.cluster import Cluster

OLD = FormatRange(SUPPORTED.oldest, SUPPORTED.newest - 1)
"""A node with these formats takes the paths of the previous release."""
NEW = SUPPORTED
SETTLED_SECONDS = 3.0
"""The operator does not finalize an upgrade within this time after a node went back to the old release. The leader may
not have noticed it, and then the node would stop."""


class Upgrades:
    def __init__(self, cluster: Cluster, rng: Random) -> None:
        self._cluster = cluster
        self._rng = rng
        self._forward_after = rng.uniform(1.0, 7.0)
        """From this time on, nodes only change to the new release."""
        self._went_back_at = 0.0
        self._may_go_back = True
        """False when the upgrade may have been finalized."""
        self._digests: dict[int, Digest] = {}

    def begin(self) -> None:
        self._cluster.world.after(0.1 + 0.7 * self._rng.random(), self._act)

    def _act(self) -> None:
        if self._cluster.fault_schedule.over:
            return
        if self._cluster.invariants.configurations:  # all nodes have the same release when a cluster is created
            if self._rng.random() < 0.6:
                self._change_release(self._rng.choice(list(self._cluster.nodes.values())))
            elif self._cluster.world.now - self._went_back_at > SETTLED_SECONDS:
                self._finalize()
            self._compare()
        self.begin()

    def _change_release(self, node: SimNode) -> None:
        if node.formats == NEW:
            if not self._may_go_back or self._cluster.world.now > self._forward_after:
                return
            self._went_back_at = self._cluster.world.now
        self._restart(node, OLD if node.formats == NEW else NEW)

    def _restart(self, node: SimNode, formats: FormatRange) -> None:
        self._cluster.note(node.id, "release", formats)
        node.formats = formats
        if node.running:
            node.crash()
            node.start()

    def _finalize(self) -> None:
        leader = self._cluster.leader()
        if leader is None:
            return
        members = self._cluster.members()
        for node in list(self._cluster.nodes.values()):
            if node.id not in members and node.formats == OLD:
                self._restart(node, NEW)  # it may be added later
        if not leader.up:
            return
        might_go_back, self._may_go_back = self._may_go_back, False

        async def ask() -> None:
            try:
                index = await leader.control.finalize_upgrade()
                self._cluster.note(leader.id, "finalized", index)
            except KvError as error:
                self._cluster.note(leader.id, "not finalized", error)
                if error.fault is Fault.CONFLICT and "cannot be finalized" in error.message:
                    self._may_go_back = might_go_back

        leader.loop.create_task(ask())

    def _compare(self) -> None:
        """Let all nodes calculate their digest at the same index. Some no longer have the state at an older index."""
        leader = self._cluster.leader()
        if leader is None:
            return
        index = max(1, leader.group.replica.node.commit - self._rng.choice([0, 0, 1, 2, 5, 10]))

        async def ask(node: SimNode) -> None:
            try:
                digest = await node.control.digest(index)
            except KvError as error:
                self._cluster.note(node.id, "no digest", error)
                return
            self._cluster.note(node.id, "digest", digest)
            if self._digests.setdefault(index, digest) != digest:
                self._cluster.world.fail(Violation(f"{node.id} has {digest}, others {self._digests[index]}"))

        for node in self._cluster.nodes.values():
            if node.up:
                node.loop.create_task(ask(node))

    def added(self, node: SimNode) -> None:
        """Choose the release of a new node."""
        old = node.id in self._cluster.founders or (self._may_go_back and self._rng.random() < 0.5)
        node.formats = OLD if old else NEW
