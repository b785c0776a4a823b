"""Begins the transfers of the leadership, whatever their reason (section 3.10 of the Raft dissertation)."""

from __future__ import annotations

import logging
from collections.abc import Callable

from elastickv.raft.types import NodeId
from elastickv.runtime.replica import Replica

_log = logging.getLogger(__name__)


class Transfers:
    def __init__(self, replica: Replica, process_soon: Callable[[], None]) -> None:
        self._replica = replica
        self._process_soon = process_soon

    def begin(self, target: NodeId, reason: str, *, because_of_fault: bool = False) -> None:
        """Bring the target up to date, and ask it to start an election. Writes wait meanwhile.

        This node must be the leader. Raises ValueError if the target cannot lead. The Raft core gives up a transfer
        that has not succeeded after an election timeout."""
        self._replica.node.transfer_leadership(target)
        level = logging.WARNING if because_of_fault else logging.INFO
        _log.log(level, "transferring the leadership, because %s", reason, extra={"member": target})
        self._process_soon()
