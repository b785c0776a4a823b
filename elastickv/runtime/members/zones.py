"""Replicates the zones of the members, so that a member's zone stays known while the member is down.

Each node announces its `--zone` and `--leaderZones` when it connects, and the leader writes them to the state. A
cluster without zones has no such record.
"""

from __future__ import annotations

from typing import Final

import orjson

from elastickv.kv.keyspace import META
from elastickv.kv.replication.executor import Executor
from elastickv.observability.status import Placement
from elastickv.raft.types import NodeId
from elastickv.runtime.replica import Replica

KEY: Final = META + b"zones"
"""The key of a JSON object: a `Placement` by node ID."""


class Zones:
    def __init__(self, replica: Replica, executor: Executor) -> None:
        self._replica = replica
        self._executor = executor
        self.recorded: dict[NodeId, Placement] = {}
        replica.machine.observe(KEY, self._use)

    def _use(self, record: bytes | None) -> None:
        self.recorded = orjson.loads(record or b"{}")

    def check(self) -> None:
        """On the leader, record the zones that have changed."""
        replica, executor = self._replica, self._executor
        if not executor.serving or executor.refusal is not None or replica.damage:
            return
        heard = replica.current_hellos()
        places: dict[NodeId, Placement] = {}
        for node_id in replica.peers.members:
            hello = heard.get(node_id)
            if hello is None and node_id in self.recorded:
                places[node_id] = self.recorded[node_id]
            elif hello is not None and (hello.zone or hello.leader_zones):
                places[node_id] = {"zone": hello.zone, "leader_zones": list(hello.leader_zones)}
        if places != self.recorded:
            replica.view.put(KEY, orjson.dumps(places))
            executor.settle()
