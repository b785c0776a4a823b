"""The implementation of `PeerTransport` and `network.nodes.Network` with TCP connections.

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
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import dataclass
from functools import partial
from math import inf
from pathlib import Path
from random import Random
from typing import Final

from elastickv.network.nodes import LinkFault
from elastickv.network.protected_mode import OFF, ProtectedMode
from elastickv.problems import NO_PROBLEM, Problem
from elastickv.process.tasks import cancel
from elastickv.raft.types import Member, Message, NodeId, SnapshotMeta
from elastickv.transport import handshake
from elastickv.transport.base import UNPROVEN, Hello, Inbox, Refusal, SnapshotSource
from elastickv.transport.channels import UNSENT_BYTES, Channels
from elastickv.transport.dialing import CHANNELS, MESSAGES, PROBE, PROMISE, SNAPSHOT, Dialer
from elastickv.transport.links import Carrier, Links
from elastickv.transport.messages import Messages
from elastickv.transport.packets import STREAM_ERRORS, PacketStream
from elastickv.transport.settings import TransportSettings
from elastickv.transport.snapshot_receiver import SnapshotReceiver
from elastickv.transport.snapshot_stream import SnapshotSender
from elastickv.transport.wire import WireError, read_probe_answer, write_probe_answer, write_refusal

logger = logging.getLogger(__name__)

_RELAY: Final = "relay"


@dataclass(frozen=True, slots=True)
class _Running:
    """The objects that exist between `start` and `stop`."""

    own_id: NodeId
    inbox: Inbox
    links: Links
    messages: Messages
    sender: SnapshotSender
    receiver: SnapshotReceiver


class TcpTransport:
    def __init__(
        self,
        incoming: Path,
        random: Random,
        settings: TransportSettings | None = None,
        protected_mode: ProtectedMode = OFF,
    ) -> None:
        """Snapshots are received in the directory `incoming`, which only the transport may use."""
        self.settings = settings or TransportSettings()
        self.settings.check()
        self._protected_mode = protected_mode
        self._incoming = incoming
        self._random = random
        self._running: _Running | None = None
        self._members: dict[NodeId, Member] = {}
        self._dialer = Dialer(self.settings)
        self._channels = Channels()
        self._watchers: list[Callable[[], None]] = []
        self._tasks: dict[asyncio.Task[None], None] = {}
        self.listen(_RELAY, self._accept_relay)
        self.serve_relay: Callable[[PacketStream, NodeId], Awaitable[None]] | None = None
        """Serves a stream that this member has opened with `open_relay`, until it ends."""

    # --- PeerTransport ---

    async def start(self, inbox: Inbox) -> None:
        own_id = inbox.hello().node_id
        messages = Messages(own_id, inbox, self.settings)
        carriers: dict[bytes, Carrier] = {MESSAGES: messages, CHANNELS: self._channels}
        self._running = _Running(
            own_id,
            inbox,
            Links(inbox, self._dialer, carriers, self.settings, self._random, self._changed),
            messages,
            SnapshotSender(inbox, self._dialer, self.settings, self._random),
            SnapshotReceiver(own_id, self._incoming, inbox, self.settings),
        )
        members, self._members = self._members, {}
        self.set_peers(members)

    def set_peers(self, members: Mapping[NodeId, Member]) -> None:
        before, self._members = self._members, dict(members)
        running = self._running
        if running is None:
            return
        running.links.set_peers(members)
        for node_id, old in before.items():
            new = self._members.get(node_id)
            if new is None or new.address != old.address:
                running.sender.cancel(node_id)

    def post(self, message: Message) -> None:
        if self._running is not None:
            self._running.messages.post(message)

    def send_snapshot(
        self, message: Message, meta: SnapshotMeta, source: SnapshotSource, done: Callable[[bool], None]
    ) -> None:
        running = self._running
        member = self._members.get(message.to)
        if running is None or member is None or not member.address:
            asyncio.get_running_loop().call_soon(done, False)
            return
        running.sender.send(message, meta, source, member.address, done)

    def snapshot_failure(self, node_id: NodeId) -> Problem:
        return self._running.sender.failures.get(node_id, NO_PROBLEM) if self._running is not None else NO_PROBLEM

    async def probe(self, address: str, timeout: float, founder: Hello | None = None) -> Hello | None:
        return await self._dialer.probe(address, timeout, founder)

    async def stop(self) -> None:
        running, self._running = self._running, None
        if running is None:
            return
        running.messages.close()
        await cancel(*self._tasks)
        await running.links.stop()
        await running.sender.close()
        await running.receiver.close()

    async def open_relay(self, node_id: NodeId) -> PacketStream:
        """Open a stream to a member for the requests of clients. Raises one of STREAM_ERRORS."""
        if self._running is None:
            raise ConnectionAbortedError("this node is not running")
        stream = PacketStream(self.settings)
        self.open(node_id, _RELAY, stream)
        return stream

    # --- Network ---

    def listen(self, service: str, accept: Callable[[str], asyncio.Protocol]) -> None:
        self._channels.services[service] = accept

    def open(self, node_id: str, service: str, protocol: asyncio.Protocol) -> None:
        self._channels.open(node_id, service, protocol)

    def hears(self, node_id: str) -> bool:
        return self._running is not None and self._running.links.hears(node_id)

    def faults(self) -> list[LinkFault]:
        return self._running.links.faults() if self._running is not None else []

    def missed_members(self, leader: str, learners: Collection[str] = ()) -> list[str]:
        return self._running.links.missed_members(leader, learners) if self._running is not None else []

    def watch(self, changed: Callable[[], None]) -> None:
        self._watchers.append(changed)

    def _changed(self) -> None:
        for watcher in self._watchers if self._running is not None else ():
            asyncio.get_running_loop().call_soon(watcher)

    # --- connections from other nodes ---

    def accept(self) -> PacketStream:
        """Return the protocol for a connection that another node has opened."""
        return self._accept(self._serve)

    def _accept_relay(self, node_id: NodeId) -> PacketStream:
        return self._accept(partial(self._serve_relay, node_id))

    def _accept(self, serve: Callable[[PacketStream], Awaitable[None]]) -> PacketStream:
        stream = PacketStream(self.settings)
        task = asyncio.create_task(self._run(serve, stream), name="connection from a node")
        self._tasks[task] = None
        task.add_done_callback(self._tasks.pop)
        # A task that is cancelled before it begins would not execute a `finally`.
        task.add_done_callback(lambda _: stream.close())
        return stream

    async def _serve(self, stream: PacketStream) -> None:
        running = self._running
        if running is None:
            return
        async with asyncio.timeout(self.settings.connect_seconds):
            purpose = await stream.read()
        if purpose is None:
            return
        if purpose == PROBE:
            await stream.write(write_probe_answer(running.inbox.hello()))
        elif not running.inbox.cluster_secret() and (
            reason := await self._protected_mode.refuses_founder(stream.transport)
        ):
            await self._refuse_founder(running.inbox, stream, purpose, reason)
        elif purpose == SNAPSHOT:
            await running.receiver.serve(stream)
        elif purpose == PROMISE:
            async with asyncio.timeout(self.settings.connect_seconds):
                founder = read_probe_answer(await stream.read() or b"").node_id
            if stream.is_node(founder):
                running.inbox.promise(founder)
            await stream.write(write_probe_answer(running.inbox.hello()))
        elif purpose in (MESSAGES, CHANNELS):
            async with asyncio.timeout(self.settings.connect_seconds):
                steps = handshake.answer(running.inbox, running.own_id, stream.is_node)
                peer = await handshake.shake_hands(stream, steps)
            if peer is not None:
                await running.links.accept(stream, peer, purpose)
        else:
            raise WireError(f"unknown purpose {purpose[:20]!r}")

    async def _refuse_founder(self, inbox: Inbox, stream: PacketStream, purpose: bytes, reason: str) -> None:
        """Give the caller no promise, and take no secret from it."""
        async with asyncio.timeout(self.settings.connect_seconds):
            await stream.read()
            refusal = write_refusal(Refusal(UNPROVEN, reason))
            await stream.write(write_probe_answer(inbox.hello()) if purpose == PROMISE else refusal)
            await stream.finish()

    async def _serve_relay(self, node_id: NodeId, stream: PacketStream) -> None:
        if self.serve_relay is not None:
            stream.limit_unsent(UNSENT_BYTES)
            await self.serve_relay(stream, node_id)

    async def _run(self, serve: Callable[[PacketStream], Awaitable[None]], stream: PacketStream) -> None:
        try:
            await serve(stream)
        except STREAM_ERRORS as error:
            logger.debug("a connection from another node ended: %s", error or type(error).__name__)
        except Exception:
            logger.exception("a connection from another node failed")

    # --- for the status and metrics ---

    def connected(self, node_id: NodeId) -> bool:
        return self._running is not None and self._running.links.works(node_id, MESSAGES)

    def round_trip(self, node_id: NodeId) -> float:
        return self._running.links.round_trip(node_id) if self._running is not None else inf

    @property
    def dropped(self) -> int:
        """Messages that were dropped because a peer's queue was full."""
        return self._running.messages.dropped if self._running is not None else 0

    @property
    def dropped_links(self) -> int:
        """Links that have ended while they were silent."""
        return self._running.links.dropped if self._running is not None else 0
