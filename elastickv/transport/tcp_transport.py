"""The implementation of `PeerTransport` with TCP connections.

Other nodes connect to the port that gRPC clients use, too (`shared_port`):

    transport = TcpTransport(incoming=data / "incoming", random=Random())
    port = SharedPort(transport.accept)
    await port.start(host, port)
    await transport.start(inbox)
    ...
    port.close()
    await transport.stop()

Connections before `start` and after `stop` are closed.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from dataclasses import dataclass
from pathlib import Path
from random import Random

from elastickv.process.tasks import cancel
from elastickv.raft.types import Member, Message, NodeId, SnapshotMeta
from elastickv.transport import handshake, peer_client
from elastickv.transport.base import Hello, Inbox, SnapshotSource
from elastickv.transport.links import Links
from elastickv.transport.packets import STREAM_ERRORS, PacketStream, connect
from elastickv.transport.peer_client import MESSAGES, PROBE, RELAY, SNAPSHOT, PeerClient
from elastickv.transport.settings import TransportSettings
from elastickv.transport.snapshot_stream import SnapshotReceiver, SnapshotSender
from elastickv.transport.wire import WireError, write_probe_answer

logger = logging.getLogger(__name__)

RELAY_UNSENT_BYTES = 256 << 10


@dataclass(frozen=True, slots=True)
class _Running:
    """The objects that exist between `start` and `stop`."""

    own_id: NodeId
    inbox: Inbox
    links: Links
    sender: SnapshotSender
    receiver: SnapshotReceiver


class TcpTransport:
    def __init__(self, incoming: Path, random: Random, settings: TransportSettings | None = None) -> None:
        """Snapshots are received in the directory `incoming`, which only the transport may use."""
        self.settings = settings or TransportSettings()
        self.settings.check()
        self._incoming = incoming
        self._random = random
        self._running: _Running | None = None
        self._members: dict[NodeId, Member] = {}
        self._clients: dict[NodeId, tuple[PeerClient, asyncio.Task[None]]] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self.serve_relay: Callable[[PacketStream, NodeId], Awaitable[None]] | None = None
        """Serves a stream that this member has opened with `open_relay`, until it ends."""

    # --- PeerTransport ---

    async def start(self, inbox: Inbox) -> None:
        own_id = inbox.hello().node_id
        links = Links(own_id, inbox, self.settings)
        self._running = _Running(
            own_id,
            inbox,
            links,
            SnapshotSender(inbox, self.settings, self._random),
            SnapshotReceiver(own_id, self._incoming, inbox, self.settings),
        )
        members, self._members = self._members, {}
        self.set_peers(members)

    def set_peers(self, members: Mapping[NodeId, Member]) -> None:
        before, self._members = self._members, dict(members)
        running = self._running
        if running is None:
            return
        running.links.close_misfits(before, self._members)
        for node_id, old in before.items():
            new = self._members.get(node_id)
            if new is None or new.address != old.address:
                running.sender.cancel(node_id)
        wanted = {
            node_id: member.address
            for node_id, member in self._members.items()
            if node_id != running.own_id and member.address
        }
        for node_id, (client, task) in list(self._clients.items()):
            if wanted.get(node_id) != client.address:
                task.cancel()
                del self._clients[node_id]
        for node_id in sorted(wanted.keys() - self._clients.keys()):
            self._connect(running, node_id, wanted[node_id])

    def post(self, message: Message) -> None:
        if self._running is not None:
            self._running.links.post(message)

    def send_snapshot(
        self, message: Message, meta: SnapshotMeta, source: SnapshotSource, done: Callable[[bool], None]
    ) -> None:
        running = self._running
        member = self._members.get(message.to)
        if running is None or member is None or not member.address:
            asyncio.get_running_loop().call_soon(done, False)
            return
        running.sender.send(message, meta, source, member.address, done)

    def snapshot_failure(self, node_id: NodeId) -> str:
        return self._running.sender.failures.get(node_id, "") if self._running is not None else ""

    async def probe(self, address: str, timeout: float) -> Hello | None:
        return await peer_client.probe(address, timeout, self.settings)

    async def stop(self) -> None:
        running, self._running = self._running, None
        if running is None:
            return
        running.links.close()
        self._clients.clear()
        await cancel(*self._tasks)
        await running.sender.close()
        await running.receiver.close()

    async def open_relay(self, node_id: NodeId, address: str) -> PacketStream:
        """Open a stream to a member for the requests of clients. Raises one of STREAM_ERRORS."""
        running = self._running
        if running is None:
            raise ConnectionAbortedError("this node is not running")
        stream = await connect(address, self.settings)
        try:
            async with asyncio.timeout(self.settings.connect_seconds):
                await stream.write(RELAY)
                if await handshake.shake_hands(stream, handshake.call(running.inbox, node_id, stream.is_node)) is None:
                    raise ConnectionRefusedError("one node has refused the other")
            stream.limit_unsent(RELAY_UNSENT_BYTES)
        except BaseException:
            stream.close()
            raise
        return stream

    # --- connections from other nodes ---

    def accept(self) -> PacketStream:
        """Return the protocol for a connection that another node has opened."""
        stream = PacketStream(self.settings)
        task = self._start_task(self._serve(stream), "connection from a node")
        # A task that is cancelled before it begins would not execute a `finally`.
        task.add_done_callback(lambda _: stream.close())
        return stream

    async def _serve(self, stream: PacketStream) -> None:
        running = self._running
        try:
            if running is None:
                return
            async with asyncio.timeout(self.settings.connect_seconds):
                purpose = await stream.read()
            if purpose in (MESSAGES, RELAY):
                async with asyncio.timeout(self.settings.connect_seconds):
                    steps = handshake.answer(running.inbox, running.own_id, stream.is_node)
                    peer = await handshake.shake_hands(stream, steps)
                if peer is not None and purpose == MESSAGES:
                    await running.links.carry(stream, peer, opened_by_us=False)
                elif peer is not None and self.serve_relay is not None:
                    stream.limit_unsent(RELAY_UNSENT_BYTES)
                    await self.serve_relay(stream, peer.node_id)
            elif purpose == SNAPSHOT:
                await running.receiver.serve(stream)
            elif purpose == PROBE:
                await stream.write(write_probe_answer(running.inbox.hello()))
            elif purpose is not None:
                raise WireError(f"unknown purpose {purpose[:20]!r}")
        except STREAM_ERRORS as error:
            logger.debug("a connection from another node ended: %s", error or type(error).__name__)
        except Exception:
            logger.exception("a connection from another node failed")

    # --- for the status and metrics ---

    def connected(self, node_id: NodeId) -> bool:
        """Report whether there is a stream with the node."""
        return self._running is not None and self._running.links.connected(node_id)

    @property
    def dropped(self) -> int:
        """Messages that were dropped because a peer's queue was full."""
        return self._running.links.dropped if self._running is not None else 0

    def _connect(self, running: _Running, node_id: NodeId, address: str) -> None:
        client = PeerClient(node_id, address, running.links, running.inbox, self.settings, self._random)
        self._clients[node_id] = (client, self._start_task(client.run(), f"peer {node_id}"))

    def _start_task(self, work: Coroutine[None, None, None], name: str) -> asyncio.Task[None]:
        task = asyncio.create_task(work, name=name)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task
