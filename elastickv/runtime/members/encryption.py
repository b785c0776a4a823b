"""Replicates which members store their data encrypted, so that this stays known while a member is down.

Each node announces it when it connects, and the leader writes it to the state. A cluster without an encrypted member
has no such record.
"""

from __future__ import annotations

from typing import Final

import orjson

from elastickv.kv.keyspace import META
from elastickv.kv.replication.executor import Executor
from elastickv.raft.types import NodeId
from elastickv.runtime.replica import Replica

KEY: Final = META + b"encrypted-members"
"""The key of a JSON object: the instance ID of each encrypted member's data directory, by node ID."""


class Encryption:
    def __init__(self, replica: Replica, executor: Executor) -> None:
        self._replica = replica
        self._executor = executor
        self._recorded: dict[NodeId, str] = {}
        replica.machine.observe(KEY, self._use)

    def _use(self, record: bytes | None) -> None:
        self._recorded = orjson.loads(record or b"{}")

    def unencrypted(self) -> list[NodeId]:
        """Return the members that are not known to be encrypted."""
        return sorted(self._replica.peers.members.keys() - self._encrypted().keys())

    def _encrypted(self) -> dict[NodeId, str]:
        replica = self._replica
        heard = replica.current_hellos()
        found = {}
        for node_id, member in replica.peers.members.items():
            if node_id in heard:
                if heard[node_id].encrypted:
                    found[node_id] = heard[node_id].instance
            elif self._recorded.get(node_id) == member.instance:  # else the record is from a backup, or a former disk
                found[node_id] = member.instance
        return found

    def check(self) -> None:
        """On the leader, record what has changed."""
        replica, executor = self._replica, self._executor
        if not executor.serving or executor.refusal is not None or replica.damage:
            return
        encrypted = self._encrypted()
        if encrypted != self._recorded:
            replica.view.put(KEY, orjson.dumps(encrypted))
            executor.settle()
