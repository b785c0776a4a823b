"""Starts a copy of a node's data directory at another address, as when a virtual machine is cloned."""

from __future__ import annotations

import shutil

from elastickv.raft.types import Message
from tests.kit.sim.loop import NodeClock
from tests.kit.sim.node import SimNode
from tests.kit.sim.violation import Violation


class _Isolation:
    """The invariants of a copy. It may do with its own data what it wants, but no member may hear of it."""

    def sent(self, copy: SimNode, message: Message) -> None:
        if copy.transport.connected(message.to):
            raise Violation(f"the copy of {copy.id} at {copy.address} takes part in the cluster: {message}")

    def __getattr__(self, name: str):
        return lambda *arguments: None


class Copy(SimNode):
    def __init__(self, original: SimNode, number: int) -> None:
        """Copy the disk now. `start` runs the copy."""
        cluster = original.cluster
        super().__init__(cluster, original.id, NodeClock(cluster.world, 0.0, 1.0, 0.0))
        self.address = f"copy{number}:1"
        self.redis_port = 7100 + number
        self.invariants = _Isolation()
        self.formats = original.formats
        self.directory = cluster.root / f"copy-{number}"
        shutil.copytree(original.directory, self.directory)
