"""Runs the same tests for both transports, in memory and with TCP on loopback, with several nodes each."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random
from typing import Protocol

from elastickv.long_work import Kind as WorkKind
from elastickv.long_work import Work
from elastickv.raft.types import Kind, Member, Message, NodeId
from elastickv.transport.base import Hello, Refusal
from elastickv.transport.settings import TransportSettings
from elastickv.transport.shared_port import SharedPort
from elastickv.transport.tcp_transport import TcpTransport
from tests.kit.eventually import eventually
from tests.kit.fakes.chaos import ChaosProxy
from tests.kit.fakes.in_memory_transport import InMemoryNetwork, InMemoryTransport
from tests.kit.fakes.schedulers import LoopScheduler

MARKER = b"<damage here>"
"""Tests with damaged data write these bytes to the files of a snapshot. They are damaged on the way."""

SETTINGS = TransportSettings(
    max_queued_messages=1000,
    backoff_max_seconds=0.3,
    snapshot_chunk_bytes=64 << 10,
    snapshot_idle_seconds=10.0,
    snapshot_reserve_bytes=0,
)


class RecordingInbox:
    """Records all events, and accepts all nodes by default."""

    def __init__(self, own: Hello, secret: bytes = b"secret") -> None:
        self.own = own
        self.secret = secret
        self.refuse: Callable[[Hello], Refusal | None] = lambda _: None
        self.met: list[Hello] = []
        self.delivered: list[Message] = []
        self.refusals: list[tuple[NodeId, Refusal]] = []
        self.lost: list[NodeId] = []
        self.gone: list[NodeId] = []
        self.snapshots: list[tuple[Message, Path]] = []

    def hello(self) -> Hello:
        return self.own

    def stranger_called(self, peer: Hello) -> None:
        pass

    def peer_answered(self, peer: Hello) -> None:
        pass

    def check_peer(self, peer: Hello, *, calling: bool) -> Refusal | None:
        self.met.append(peer)
        return self.refuse(peer)

    def cluster_secret(self) -> bytes:
        return self.secret

    def promise(self, founder: NodeId) -> None:
        self.own = replace(self.own, promised_to=founder)

    def join_cluster(self, cluster_id: str, secret: bytes) -> None:
        self.own = replace(self.own, cluster_id=cluster_id, fresh=False)
        self.secret = secret

    def peer_refused_us(self, node_id: NodeId, refusal: Refusal) -> None:
        self.refusals.append((node_id, refusal))

    def deliver(self, message: Message) -> None:
        self.delivered.append(message)

    def unreachable(self, node_id: NodeId) -> None:
        self.lost.append(node_id)

    def disconnected(self, node_id: NodeId) -> None:
        self.gone.append(node_id)

    async def make_room(self, message: Message, lacking_bytes: int) -> str:
        return "it has nothing to delete"

    def last_index(self) -> int:
        return len(self.delivered)

    def receiving_snapshot(self, sender: NodeId) -> Work:
        return Work(WorkKind.RECEIVING_SNAPSHOT, sender)

    def deliver_snapshot(self, message: Message, directory: Path) -> None:
        self.snapshots.append((message, directory))


@dataclass(eq=False)
class Node:
    inbox: RecordingInbox
    transport: TcpTransport | InMemoryTransport
    incoming: Path

    @property
    def id(self) -> NodeId:
        return self.inbox.own.node_id

    @property
    def member(self) -> Member:
        return Member(self.id, self.inbox.own.address)

    def know(self, *nodes: Node) -> None:
        self.transport.set_peers({node.id: node.member for node in (self, *nodes)})

    def is_dialing(self, other: Node) -> bool:
        if not isinstance(self.transport, TcpTransport):
            return False
        return any(len(pair.links) < 2 for pair in self.transport._running.links._pairs_with(other.id).values())

    def say(self, to: Node, term: int = 1) -> None:
        self.transport.post(Message(Kind.HEARTBEAT, to.id, self.id, term=term))

    def heard(self) -> list[int]:
        """The terms of the messages that were delivered."""
        return [message.term for message in self.inbox.delivered]


async def until(condition: Callable[[], object], seconds: float = 30.0) -> None:
    await eventually(condition, timeout=seconds, pause=0.002)


async def connect(left: Node, right: Node) -> None:
    """Add two nodes to each other's members, and wait until both are connected."""
    left.know(right)
    right.know(left)
    await until(lambda: not left.is_dialing(right) and not right.is_dialing(left))
    await until(lambda: left.transport.connected(right.id) and right.transport.connected(left.id))


async def connect_by_one_stream(left: Node, right: Node) -> None:
    """Only `left` connects. Messages stay on one stream, so they keep their order."""
    left.know(right)
    await until(lambda: left.transport.connected(right.id) and right.transport.connected(left.id))


class World(Protocol):
    async def add(self, node_id: NodeId, settings: TransportSettings = SETTINGS) -> Node: ...

    async def restart(self, node: Node) -> None:
        """Stop the node, and start it again with a new transport on the same address."""
        ...

    def break_links(self, left: Node, right: Node) -> None: ...

    def break_during_snapshot(self, sender: Node, to: Node) -> None:
        """Break the connection once, after a part of the snapshot has arrived."""
        ...

    def damage_during_snapshot(self, to: Node) -> None: ...

    async def close(self) -> None: ...


def _hello(node_id: NodeId, address: str) -> Hello:
    return Hello("cluster", node_id, f"instance of {node_id}", address, "1.0", fresh=False)


class MemoryWorld:
    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.network = InMemoryNetwork(LoopScheduler(), Random(1))
        self._nodes: list[Node] = []
        self._tasks: set[asyncio.Task[None]] = set()

    async def add(self, node_id: NodeId, settings: TransportSettings = SETTINGS) -> Node:
        address = f"memory:{len(self._nodes)}"
        incoming = self._directory / str(len(self._nodes))
        node = Node(
            RecordingInbox(_hello(node_id, address)), self.network.transport(address, incoming, settings), incoming
        )
        self._nodes.append(node)
        await node.transport.start(node.inbox)
        return node

    async def restart(self, node: Node) -> None:
        await node.transport.stop()
        node.transport = self.network.transport(node.member.address, node.incoming, node.transport.settings)
        await node.transport.start(node.inbox)

    def break_links(self, left: Node, right: Node) -> None:
        self.network.break_links(left.id, right.id)

    def break_during_snapshot(self, sender: Node, to: Node) -> None:
        task = asyncio.create_task(self._break(sender, to))
        self._tasks.add(task)

    async def _break(self, sender: Node, to: Node) -> None:
        await until(lambda: sum(path.stat().st_size for path in to.incoming.glob("partial-*/*")) > 256 << 10)
        self.network.cut(sender.id, to.id)
        await asyncio.sleep(0.05)
        self.network.heal()

    def damage_during_snapshot(self, to: Node) -> None:
        self.network.faults.damage = 0.1

    async def close(self) -> None:
        for node in self._nodes:
            await node.transport.stop()
        await asyncio.gather(*self._tasks)


class TcpWorld:
    """Each node listens behind a proxy, to which the other nodes connect."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._nodes: list[Node] = []
        self.ports: dict[Node, SharedPort] = {}
        self.proxies: dict[Node, ChaosProxy] = {}

    async def add(self, node_id: NodeId, settings: TransportSettings = SETTINGS) -> Node:
        proxy = ChaosProxy(0)
        await proxy.start()
        incoming = self._directory / str(len(self._nodes))
        transport = TcpTransport(incoming, Random(1), settings)
        node = Node(RecordingInbox(_hello(node_id, proxy.address)), transport, incoming)
        self._nodes.append(node)
        self.proxies[node] = proxy
        await self._serve(node)
        return node

    async def _serve(self, node: Node) -> None:
        assert isinstance(node.transport, TcpTransport)
        self.ports[node] = port = SharedPort(node.transport.accept, node.transport.settings.tls)
        self.proxies[node].retarget(await port.start("127.0.0.1", 0))
        await node.transport.start(node.inbox)

    async def restart(self, node: Node) -> None:
        await self.stop(node)
        node.transport = TcpTransport(node.incoming, Random(2), node.transport.settings)
        await self._serve(node)

    async def stop(self, node: Node) -> None:
        self.ports[node].close()
        await node.transport.stop()

    def break_links(self, left: Node, right: Node) -> None:
        self.proxies[left].break_connections()
        self.proxies[right].break_connections()

    def break_during_snapshot(self, sender: Node, to: Node) -> None:
        self.proxies[to].break_after_bytes = 512 << 10

    def damage_during_snapshot(self, to: Node) -> None:
        self.proxies[to].damage = MARKER

    async def close(self) -> None:
        for node in self._nodes:
            await self.stop(node)
            await self.proxies[node].stop()
