"""Breaks streams between nodes at any byte, mostly those of the relay. Both sides may notice it, or one, or none."""

from __future__ import annotations

from itertools import permutations
from random import Random
from typing import TYPE_CHECKING

from tests.kit.sim.streams import Break, Rule, Stream

if TYPE_CHECKING:
    from tests.kit.sim.cluster import Cluster

OPENING_BYTES = 300
"""About what each side sends in the handshake."""


class StreamFaults:
    def __init__(self, cluster: Cluster, rng: Random) -> None:
        self._cluster = cluster
        self._rng = rng
        self._breaks_opening = False
        cluster.streams.on_connection = self._connected

    def begin(self) -> None:
        if mean := self._cluster.profile.break_seconds:
            self._cluster.world.after(self._rng.expovariate(1.0) * mean, self._go_on)

    def _go_on(self) -> None:
        if not self._cluster.fault_schedule.over:
            self._rng.choice([self.break_one] * 6 + [self._forget_some, self._impose_rule])()
            self.begin()

    def _forget_some(self) -> None:
        node_id = self._rng.choice(["", *self._cluster.nodes])
        self._cluster.note(node_id, "connections are forgotten", None)
        self.forget(node_id)

    def _impose_rule(self) -> None:
        cluster, rng = self._cluster, self._rng
        rule, links = rng.choice(list(Rule)), [link for link in permutations(cluster.nodes, 2) if rng.random() < 0.4]
        cluster.note("", rule.value, links)
        cluster.world.after(rng.expovariate(0.5), cluster.network.impose(rule, links))

    def relay_streams(self) -> list[Stream]:
        """Return both sides of the working connections that carry forwarded requests."""
        used = []
        for node in self._cluster.nodes.values():
            if node.running and (relay := node.relay.client._link) is not None:
                used.append((relay.stream.link or relay).stream._transport)
        return [end for end in self._cluster.streams.working() if end in used or end.peer in used]

    def reset(self, left: str, right: str) -> None:
        """Reset all connections between two nodes, with either transport."""
        self._cluster.network.break_links(left, right)
        for end in self._cluster.streams.between(left, right):
            end.break_now(Break(0, sender_notices=True, receiver_notices=True))

    def forget(self, node_id: str = "") -> None:
        """Let a firewall forget the connections of this node, or of all. New ones work."""
        for end in self._cluster.streams.working():
            if node_id in ("", end.loop.name) and not end.broken:
                end.fall_silent()

    def break_one(self) -> None:
        """Let a stream break within its next bytes, and sometimes the next stream while it is opened."""
        rng = self._rng
        if ends := (rng.random() < 0.8 and self.relay_streams()) or self._cluster.streams.working():
            end = rng.choice(ends)
            on_its_way = end.get_write_buffer_size()
            self._plan(end, on_its_way + rng.choice([0, 40, 200]))
            self._breaks_opening = rng.random() < 0.15

    def _connected(self, end: Stream) -> None:
        if self._breaks_opening and end.between_nodes:
            self._breaks_opening = False
            self._plan(self._rng.choice([end, end.peer]), OPENING_BYTES)

    def _plan(self, end: Stream, most_bytes: int) -> None:
        rng = self._rng
        end.planned = Break(
            after_bytes=int(rng.random() * (most_bytes + 1)),
            sender_notices=rng.random() < 0.75,
            receiver_notices=rng.random() < 0.75,
            late_seconds=rng.choice([0.0, 0.0, 30 * rng.random() * self._cluster.profile.delay_seconds]),
        )
        self._cluster.note(end.loop.name, f"stream to {end.peer.loop.name}", str(end.planned))
