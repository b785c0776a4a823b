"""The state of the network, and the in-memory transport between processes that each have their own loop."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

from elastickv.raft.types import Message, NodeId, SnapshotMeta
from elastickv.transport.base import Hello, Inbox, Refusal, SnapshotSource
from elastickv.transport.settings import TransportSettings
from tests.kit.fakes.in_memory_transport import Faults, InMemoryNetwork, InMemoryTransport, Link
from tests.kit.fakes.schedulers import run_now
from tests.kit.sim.loop import World
from tests.kit.sim.streams import Rule

if TYPE_CHECKING:
    from tests.kit.sim.node import SimNode

SETTINGS = TransportSettings(
    backoff_min_seconds=0.02, backoff_max_seconds=0.3, snapshot_reserve_bytes=0, snapshot_chunk_bytes=16 << 10
)
ANY_STATE_IS_ENOUGH = -(1 << 30)
"""What a snapshot lacks on a tight disk. The simulated states are much smaller than the reserve."""


class _Scheduler:
    def __init__(self, world: World) -> None:
        self._world = world

    def now(self) -> float:
        return self._world.now

    def call_at(self, at: float, callback: Callable[[], None]) -> None:
        self._world.after(max(0.0, at - self._world.now), callback)


class SimNetwork(InMemoryNetwork):
    """A network in which several cuts can overlap."""

    def __init__(self, world: World, random: Random, faults: Faults) -> None:
        super().__init__(_Scheduler(world), random, faults)
        self._count: dict[tuple[NodeId, NodeId], int] = {}
        self.largest_entry_bytes = 64 << 10
        self.rules: Counter[tuple[Rule, NodeId, NodeId]] = Counter()
        self.without_power: set[NodeId] = set()

    def impose(self, rule: Rule, links: Sequence[tuple[NodeId, NodeId]]) -> Callable[[], None]:
        """Like `cut_links`."""
        added = Counter((rule, *link) for link in links)
        self.rules += added

        def repair() -> None:
            self.rules -= added

        return repair

    def admits(self, message: Message) -> bool:
        return all(len(entry.data) <= self.largest_entry_bytes for entry in message.entries)

    def cut_links(self, links: Sequence[tuple[NodeId, NodeId]]) -> Callable[[], None]:
        """Cut links in one direction each. Returns a function that repairs them."""
        for link in links:
            self._count[link] = self._count.get(link, 0) + 1
            self.cut(*link)

        def repair() -> None:
            for link in links:
                left = self._count.get(link, 0) - 1
                if left > 0:
                    self._count[link] = left
                elif self._count.pop(link, None) is not None:
                    self._cuts.discard(link)

        return repair

    def heal(self) -> None:
        self._count.clear()
        self.rules.clear()
        super().heal()

    def send(self, link: Link, message: Message, to: InMemoryTransport) -> None:
        if self.admits(message):
            super().send(link, message, to)
        else:
            self.close_link(link)

    def _report_closed(self, to: InMemoryTransport, peer: NodeId) -> None:
        if peer not in self.without_power:
            super()._report_closed(to, peer)

    def find(self, address: str, caller: InMemoryTransport) -> InMemoryTransport | None:
        found = super().find(address, caller)
        return None if isinstance(found, SimTransport) and found.node.paused else found


class _Mailbox:
    """The `Inbox` of a process. Messages wait for its loop. Handshakes are answered immediately."""

    def __init__(self, node: SimNode, inbox: Inbox) -> None:
        self._inbox = inbox
        self._loop = node.loop

    def hello(self) -> Hello:
        return self._inbox.hello()

    def stranger_called(self, peer: Hello) -> None:
        self._inbox.stranger_called(peer)

    def peer_answered(self, peer: Hello) -> None:
        self._inbox.peer_answered(peer)

    def check_peer(self, peer: Hello, *, calling: bool) -> Refusal | None:
        with self._loop.inside():
            return self._inbox.check_peer(peer, calling=calling)

    def cluster_secret(self) -> bytes:
        return self._inbox.cluster_secret()

    def promise(self, founder: NodeId) -> None:
        with self._loop.inside():
            self._inbox.promise(founder)

    def join_cluster(self, cluster_id: str, secret: bytes) -> None:
        with self._loop.inside():
            self._inbox.join_cluster(cluster_id, secret)

    def peer_refused_us(self, node_id: NodeId, refusal: Refusal) -> None:
        self._loop.call_soon(self._inbox.peer_refused_us, node_id, refusal)

    def deliver(self, message: Message) -> None:
        self._loop.call_soon(self._inbox.deliver, message)

    def unreachable(self, node_id: NodeId) -> None:
        self._loop.call_soon(self._inbox.unreachable, node_id)

    def disconnected(self, node_id: NodeId) -> None:
        self._loop.call_soon(self._inbox.disconnected, node_id)

    def check_snapshot(self, directory: Path):
        return self._inbox.check_snapshot(directory)

    def deliver_snapshot(self, message: Message, directory: Path) -> None:
        self._loop.call_soon(self._inbox.deliver_snapshot, message, directory)


class SimTransport(InMemoryTransport):
    """For runs without Redis clients. It carries only Raft, and no channels."""

    dropped = dropped_links = 0

    def __init__(self, node: SimNode, network: SimNetwork, address: str, incoming: Path) -> None:
        super().__init__(network, address, incoming, SETTINGS)
        self.node = node
        self._loop = node.loop
        self._has_made_room = False

    async def open_relay(self, node_id: NodeId) -> None:
        raise ConnectionRefusedError(node_id)

    def open(self, node_id: NodeId, service: str, protocol: object) -> None:
        raise ConnectionRefusedError(node_id)

    def listen(self, service: str, accept: object) -> None:
        """No channel is ever opened."""

    def watch(self, changed: object) -> None:
        """No channel ever becomes possible."""

    def hears(self, node_id: NodeId) -> bool:
        return self.connected(node_id)

    def faults(self) -> list[object]:
        return []

    def missed_members(self, leader: NodeId, learners: object = ()) -> list[NodeId]:
        return []

    async def start(self, inbox: Inbox) -> None:
        await super().start(_Mailbox(self.node, inbox))

    def accept(self) -> None:
        raise AssertionError("simulated nodes have no sockets")

    def post(self, message: Message) -> None:
        self.node.invariants.sent(self.node, message)
        super().post(message)

    def send_snapshot(
        self, message: Message, meta: SnapshotMeta, source: SnapshotSource, done: Callable[[bool], None]
    ) -> None:
        def sent(ok: bool) -> None:
            self._loop.call_soon(done, ok)

        super().send_snapshot(message, meta, source, sent)

    def has_room(self, message: Message) -> bool:
        node = self.node
        if not node.is_too_tight_for(message):
            return True
        if self._has_made_room and node.group.replica.awaits_snapshot:
            return True

        async def make_room() -> None:
            obstacle = await node.group.make_room(message, ANY_STATE_IS_ENOUGH)
            node.cluster.note(node.id, "make room", obstacle)
            self._has_made_room = not obstacle

        self._loop.create_task(make_room())
        node.cluster.fault_schedule.making_room(node)
        return False

    def kill(self) -> None:
        """Reset the connections of a killed process, as the kernel does."""
        run_now(self.stop())
