"""Remembers the nodes of other clusters that try to connect, such as machines that return after a restore.

They cannot prove who they are, so what they say is only shown to operators, and changes nothing in this node.
"""

from __future__ import annotations

import logging
from typing import Final

from elastickv.observability.status import Stranger
from elastickv.transport.base import Hello

_log = logging.getLogger(__name__)

REPORT_SECONDS: Final = 10.0
"""A stranger is reported for this time after its last attempt. Nodes try again every second."""
MAX_STRANGERS: Final = 16
_LONGEST_TEXT: Final = 300


class Strangers:
    def __init__(self) -> None:
        self._called_at: dict[tuple[str, str, str], float] = {}

    def called(self, peer: Hello, now: float) -> None:
        names = peer.node_id, peer.address, peer.cluster_id
        self._called_at = {caller: at for caller, at in self._called_at.items() if now - at < REPORT_SECONDS}
        if names not in self._called_at:
            if len(self._called_at) >= MAX_STRANGERS or not all(
                len(name) <= _LONGEST_TEXT and name.isprintable() for name in names
            ):
                return
            _log.warning("node %s at %s tries to connect, but belongs to another cluster, %s", *names)
        self._called_at[names] = now

    def recent(self, now: float) -> list[Stranger]:
        return [
            {"id": node_id, "address": address, "cluster_id": cluster_id}
            for (node_id, address, cluster_id), at in sorted(self._called_at.items())
            if now - at < REPORT_SECONDS
        ]
