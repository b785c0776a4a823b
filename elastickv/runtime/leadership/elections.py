"""Logs why this node does not vote for a candidate, or does not become one, whenever the reason changes."""

from __future__ import annotations

import logging

from elastickv.raft.types import NodeId
from elastickv.runtime.replica import Replica

_log = logging.getLogger(__name__)


class ElectionLog:
    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._logged: dict[NodeId, str] = {}
        self._term = 0

    def tick(self) -> None:
        node = self._replica.node
        if node.term != self._term:
            self._term = node.term
            self._logged.clear()
        for candidate, reason in node.take_declined().items():
            if reason == self._logged.get(candidate):
                continue
            self._logged[candidate] = reason
            if candidate == node.id:
                _log.warning("this node starts no election, because %s", reason, extra={"term": node.term})
            else:
                _log.info("%s", reason, extra={"term": node.term, "candidate": candidate})
