"""Replicates which log entries each member has acknowledged, to detect members that have lost them.

An old copy of a whole data directory, such as after resetting a virtual machine to a snapshot, looks consistent. The
leader that received the acknowledgements notices such a node (`raft.leader`). But when that leader is down, a node that
lacks committed entries could win an election with the vote of a node that has lost them.

So the leader regularly writes the last acknowledged index of each member to the replicated state. A candidate compares
that record with the logs of its voters (`raft.tracker`). The candidate does not know what was acknowledged while it was
down itself.
"""

from __future__ import annotations

import logging
from typing import Final

import orjson

from elastickv.kv.keyspace import META
from elastickv.kv.replication.executor import Executor
from elastickv.runtime.replica import Replica

_log = logging.getLogger(__name__)

KEY: Final = META + b"acknowledged"
"""The key of a JSON object: last acknowledged index by instance ID (`Member.instance`)."""
SECONDS: Final = 2.0
"""Interval between two records. Nothing is written when nothing was committed since the last one."""


class AcknowledgedIndexes:
    def __init__(self, replica: Replica, executor: Executor) -> None:
        self._replica = replica
        self._executor = executor
        self._next_at = 0.0
        self._recorded_to = 0
        """Entries up to this index need no new record; it includes the last record itself."""
        self._reported: set[str] = set()
        self._record: bytes | None = None
        replica.machine.observe(KEY, self._use, early=True)

    def _use(self, record: bytes | None) -> None:
        self._record = record

    def tick(self, now: float) -> None:
        replica, executor = self._replica, self._executor
        self._report(replica.node.doubtful_voters)
        if now < self._next_at or replica.paused or replica.damage:
            return
        self._next_at = now + SECONDS
        if replica.node.leader:
            self._reported.clear()
        known: dict[str, int] = orjson.loads(self._record or b"{}")
        members = replica.peers.members.values()
        replica.node.acknowledged = {
            member.id: known[member.instance] for member in members if member.instance in known
        }
        if not executor.serving or executor.refusal is not None or len(members) < 2:
            return
        status = replica.node.status()
        if status.commit > self._recorded_to:
            # Only committed entries count, because a log may lose uncommitted ones when the leader changes.
            reached = {
                member.instance: max(
                    known.get(member.instance, 0), min(status.progress[member.id].match, status.commit)
                )
                for member in members
                if member.instance and member.id in status.progress
            }
            replica.view.put(KEY, orjson.dumps(reached))
            executor.settle()
            self._recorded_to = status.last_index + 1

    def _report(self, doubtful: set[str]) -> None:
        members = self._replica.peers.members
        for node_id in doubtful - self._reported:
            if node_id in members and not members[node_id].instance:
                reason = "this node has no recorded instance ID for it, so its disk may have been replaced"
            else:
                reason = "it has lost acknowledged log entries; was an old copy of its data directory restored?"
            _log.error("the vote of %s only counts when all other members vote, too: %s", node_id, reason)
        self._reported |= doubtful
