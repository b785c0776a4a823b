"""Faults that are aimed at transactions and scripts, so that they happen while these are suspended."""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING

from elastickv.config import OutputLimit
from elastickv.dynamodb_api.http.connection import Connection as DynamoConnection
from elastickv.kv.long_requests.jobs import Job
from elastickv.process.budget import Holder
from elastickv.redis_api.client.connection import Connection as RedisConnection
from elastickv.relay.server import _Reply
from tests.kit.sim.node import SimNode
from tests.kit.sim.server.connection import Connection
from tests.kit.sim.streams import Break

if TYPE_CHECKING:
    from tests.kit.sim.server.cluster import ServerCluster

FAULTS = {
    "transfer": 8,
    "reset_stream": 5,
    "break_stream": 1,
    "kill_its_node": 2,
    "kill": 1,
    "power_loss": 0.5,
    "forget": 0.5,
    "pause": 1,
    "pause_follower": 1,
    "isolate": 1,
    "leave_behind": 1,
}
"""With their weights. Those after which the nodes wait for a timeout take most of the time, so they are rarer."""


class AimedFaults:
    def __init__(self, cluster: ServerCluster) -> None:
        self._cluster = cluster
        self._rng = cluster.rng
        self.left = list(cluster.profile.faults)
        """The faults that have not been caused yet."""
        self._memory = Random(f"memory/{cluster.seed}")
        self.lacks_memory = self._memory.random() < 0.15

    def _soon(self) -> float:
        """Return a time at which a request that is sent now may be on its way, running or waiting for its commit."""
        cluster = self._cluster
        turns = self._rng.choice([10, 30, 60])
        return self._rng.random() * (cluster.profile.delay_seconds + turns * cluster.world.turn_seconds)

    def aim_at(self, connection: Connection, long: bool) -> None:
        """Called before each pipeline. It is `long` if it has a transaction or a script."""
        if "disconnects" in self._cluster.features and self._rng.random() < (0.4 if long else 0.08):
            self._cluster.world.after(self._soon() * self._rng.choice([1, 4]), connection.close)
        if self.lacks_memory and self._memory.random() < 0.4:
            self._run_short(self._memory.choice([connection.node, self._cluster.leader() or connection.node]))
        if long and self.left and self._rng.random() < 0.35:
            kind = self.left.pop()
            self._cluster.world.after(self._soon(), lambda: self._cause(kind, connection.node))

    def _run_short(self, node: SimNode) -> None:
        """Let the node shed one holder when it next takes memory, or a little later. Connections would always be the
        largest, so the budget is shown only one holder, preferably another kind. Replies may have a limit, too."""
        cluster, rng = self._cluster, self._memory
        if not node.running or cluster.fault_schedule.over or node.process.budget.setting:
            return
        budget, state = node.process.budget, node.process.redis.state
        sources, chances = budget.sources, [True] + [False] * rng.randrange(12)

        def one_holder() -> list[Holder]:
            holders = [one for source in sources for one in source() if one.held_bytes()]
            rare = [one for one in holders if not isinstance(one, RedisConnection | DynamoConnection)]
            brief = [one for one in rare if isinstance(one, Job | _Reply)]
            if not (chances and holders and (chances.pop() or brief or (rare and rng.random() < 0.2))):
                return []
            chances.clear()
            holder = rng.choice(brief or rare or holders)
            cluster.note(node.id, "sheds", type(holder).__name__)
            cluster.counts[f"fault: shed {type(holder).__name__}"] += 1
            return [holder]

        def limit_output(size: int) -> None:
            state.limits.output = replace(state.limits.output, normal=OutputLimit(size, 0, 0))
            state.settings_changed()

        def restore() -> None:
            budget.sources = sources
            budget.set_limit(0)
            limit_output(0)

        budget.set_limit(1)
        budget.sources, budget.limit = [one_holder], 1
        limit_output(rng.choice([0, 0, 60]))
        cluster.world.after(0.03, restore)

    def _cause(self, kind: str, node: SimNode) -> None:
        cluster, leader = self._cluster, self._cluster.leader()
        if leader is None or cluster.fault_schedule.over:
            return
        cluster.note("", "fault", kind)
        cluster.counts[f"fault: {kind}"] += 1
        seconds = self._rng.choice([0.05, 0.5, 2.5]) * self._rng.random()
        if kind == "reset_stream":
            for end in cluster.stream_faults.relay_streams():
                if end.loop is node.loop:
                    end.break_now(Break(0, sender_notices=True, receiver_notices=True))
        elif kind == "break_stream":
            cluster.stream_faults.break_one()
        elif kind == "kill_its_node":
            cluster.faults.kill(node, seconds)
        else:
            getattr(cluster.faults, kind)(leader, seconds)
