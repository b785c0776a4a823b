"""Breaks the streams of the relay at any byte. Both sides may notice it, or one, or none."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from tests.kit.sim.front_end import port_of
from tests.kit.sim.network import RELAY_PORT_OFFSET
from tests.kit.sim.streams import Break, Stream

if TYPE_CHECKING:
    from tests.kit.sim.cluster import Cluster

FIRST_RELAY_PORT = port_of("n1") + RELAY_PORT_OFFSET
OPENING_BYTES = 40
"""About what each side sends before the first request."""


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
            self.break_one()
            self.begin()

    def relay_streams(self) -> list[Stream]:
        return [end for end in self._cluster.streams.working() if end.port >= FIRST_RELAY_PORT]

    def break_one(self) -> None:
        """Let a stream break within its next bytes, and sometimes the next stream while it is opened."""
        rng = self._rng
        if ends := self.relay_streams():
            end = rng.choice(ends)
            on_its_way = end.get_write_buffer_size()
            self._plan(end, on_its_way + rng.choice([0, 40, 200]))
            self._breaks_opening = rng.random() < 0.15

    def _connected(self, end: Stream) -> None:
        if self._breaks_opening and end.port >= FIRST_RELAY_PORT:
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
