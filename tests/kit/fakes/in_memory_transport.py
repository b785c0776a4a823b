"""A `PeerTransport` for tests that delays, loses, duplicates and reorders messages and simulates partitions.

A seed determines all faults. The coroutines in this module never suspend, so `schedulers.run_now` can execute them
without a loop.

For its callers, this transport behaves like the gRPC transport: nodes connect to the addresses of their members and
identify themselves, both sides can refuse, a link carries messages in both directions, queues are limited, and a broken
link is reported and opened again. When the network is cut, messages are lost, and the link breaks only after
`detection_seconds`. Snapshots are sent in chunks, with the same code for disk and checksums.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random

from elastickv.errors import KvError
from elastickv.long_work import Kind as WorkKind
from elastickv.long_work import Work
from elastickv.problems import NO_PROBLEM, Problem
from elastickv.raft.types import Member, Message, NodeId, SnapshotMeta
from elastickv.transport import handshake
from elastickv.transport.base import Hello, Inbox, Refusal, SnapshotSource
from elastickv.transport.settings import TransportSettings
from elastickv.transport.snapshot_files import Damaged, IncomingFiles, OutgoingFiles, is_disk_full, snapshot_id
from elastickv.transport.wire import WireError, message_bytes, read_opening
from tests.kit.fakes.schedulers import Scheduler

logger = logging.getLogger(__name__)


@dataclass(slots=True)
class Faults:
    """Faults of the network, which can be changed at any time. Probabilities are between 0 and 1, for each message or
    chunk."""

    min_delay_seconds: float = 0.0002
    max_delay_seconds: float = 0.001
    drop: float = 0.0
    duplicate: float = 0.0
    reorder: float = 0.0
    """Probability that a message is delayed up to ten times as long, so that later ones arrive first."""
    damage: float = 0.0
    """Probability that one bit in a chunk of a snapshot is changed."""
    detection_seconds: float = 2.0
    """How long it takes until a link breaks after its network was cut."""


class Link:
    """A connection between two running transports."""

    def __init__(self, opener: InMemoryTransport, callee: InMemoryTransport) -> None:
        self.opener = opener
        self.callee = callee
        self.is_up = True
        self.last_at = {opener.node_id: 0.0, callee.node_id: 0.0}
        """For each receiver, when the latest message that was not reordered arrives."""
        self.queued = {opener.node_id: [0, 0], callee.node_id: [0, 0]}
        """For each receiver, the number of messages and bytes that have not arrived yet."""

    def other(self, transport: InMemoryTransport) -> InMemoryTransport:
        return self.callee if transport is self.opener else self.opener


class InMemoryNetwork:
    def __init__(self, scheduler: Scheduler, random: Random, faults: Faults | None = None) -> None:
        self.scheduler = scheduler
        self.random = random
        self.faults = faults or Faults()
        self._at: dict[str, InMemoryTransport] = {}
        self._cuts: set[tuple[NodeId, NodeId]] = set()

    def transport(
        self, address: str, incoming: Path | None = None, settings: TransportSettings | None = None
    ) -> InMemoryTransport:
        """Create a transport that will listen on `address`. Without `incoming`, it cannot receive snapshots."""
        return InMemoryTransport(self, address, incoming, settings or TransportSettings())

    # --- faults ---

    def cut(self, sender: NodeId, to: NodeId) -> None:
        """Drop all messages from `sender` to `to`, but not those in the other direction."""
        self._cuts.add((sender, to))
        for transport in list(self._at.values()):
            for link in transport.links:
                ends = (link.opener.node_id, link.callee.node_id)
                if ends in ((sender, to), (to, sender)):
                    self.call_later(self.faults.detection_seconds, lambda link=link: self._detect(link))

    def isolate(self, node_id: NodeId) -> None:
        """Cut a node off from all others, in both directions."""
        self.partition({node_id}, {transport.node_id for transport in self._at.values()} - {node_id})

    def partition(self, *groups: Collection[NodeId]) -> None:
        """Cut the network between nodes of different groups, in both directions."""
        for number, group in enumerate(groups):
            for other in groups[number + 1 :]:
                for left in sorted(group):
                    for right in sorted(other):
                        self.cut(left, right)
                        self.cut(right, left)

    def heal(self) -> None:
        self._cuts.clear()

    def break_links(self, left: NodeId, right: NodeId) -> None:
        """Reset the connections between two nodes, which then connect again."""
        for transport in list(self._at.values()):
            for link in list(transport.links):
                if {link.opener.node_id, link.callee.node_id} == {left, right}:
                    self.close_link(link, informed=(link.opener, link.callee))

    def call_later(self, delay_seconds: float, callback: Callable[[], None]) -> None:
        self.scheduler.call_at(self.scheduler.now() + delay_seconds, callback)

    def is_cut(self, sender: NodeId, to: NodeId) -> bool:
        return (sender, to) in self._cuts

    # --- for the transports ---

    def listen(self, transport: InMemoryTransport) -> None:
        if transport.address in self._at:
            raise OSError(f"{transport.address} is taken")
        self._at[transport.address] = transport

    def forget(self, transport: InMemoryTransport) -> None:
        del self._at[transport.address]

    def find(self, address: str, caller: InMemoryTransport) -> InMemoryTransport | None:
        """Return the transport that listens on `address`, if the network is open in both directions."""
        found = self._at.get(address)
        if found is None or self.is_cut(caller.node_id, found.node_id) or self.is_cut(found.node_id, caller.node_id):
            return None
        return found

    def close_link(self, link: Link, informed: Collection[InMemoryTransport] = ()) -> None:
        """Close a link. If it was the last one with that node, the transports in `informed` learn that the other node
        has closed it, unless the network is cut."""
        if not link.is_up:
            return
        link.is_up = False
        for end in (link.opener, link.callee):
            end.links.remove(link)
            end.report_lost(link.other(end).node_id)
        for end in informed:
            peer = link.other(end).node_id
            if end.connected(peer):
                continue
            delay = self.random.uniform(self.faults.min_delay_seconds, self.faults.max_delay_seconds)
            self.call_later(delay, lambda end=end, peer=peer: self._report_closed(end, peer))

    def _report_closed(self, to: InMemoryTransport, peer: NodeId) -> None:
        if to.inbox is not None and not to.connected(peer) and not self.is_cut(peer, to.node_id):
            to.inbox.disconnected(peer)

    def send(self, link: Link, message: Message, to: InMemoryTransport) -> None:
        """Send a message. This is where random faults are applied."""
        faults, random, now = self.faults, self.random, self.scheduler.now()
        copies = 2 if random.random() < faults.duplicate else 1
        for copy in range(copies):
            delay = random.uniform(faults.min_delay_seconds, faults.max_delay_seconds)
            at = now + delay
            if random.random() < faults.reorder:
                at = now + delay * random.uniform(1.0, 10.0)
            elif copy == 0:
                at = link.last_at[to.node_id] = max(at, link.last_at[to.node_id])
            lost = random.random() < faults.drop
            size = message_bytes(message)
            queued = link.queued[to.node_id]
            queued[0] += 1
            queued[1] += size
            self.scheduler.call_at(at, _Arrival(self, link, message, to, size, lost))

    def _detect(self, link: Link) -> None:
        left, right = link.opener.node_id, link.callee.node_id
        if self.is_cut(left, right) or self.is_cut(right, left):
            self.close_link(link)


@dataclass(slots=True)
class _Arrival:
    """A message that arrives at the other end of a link."""

    network: InMemoryNetwork
    link: Link
    message: Message
    to: InMemoryTransport
    size: int
    lost: bool

    def __call__(self) -> None:
        queued = self.link.queued[self.to.node_id]
        queued[0] -= 1
        queued[1] -= self.size
        if self.lost or not self.link.is_up or self.network.is_cut(self.message.sender, self.to.node_id):
            return
        if self.to.inbox is not None:
            self.to.inbox.deliver(self.message)


class InMemoryTransport:
    def __init__(
        self, network: InMemoryNetwork, address: str, incoming: Path | None, settings: TransportSettings
    ) -> None:
        self.network = network
        self.address = address
        self.incoming = incoming
        self.settings = settings
        self.node_id: NodeId = ""
        self.inbox: Inbox | None = None
        """This is None before `start` and after `stop`."""
        self.links: list[Link] = []
        self.receiving: _Transfer | None = None
        self._members: dict[NodeId, Member] = {}
        self._dialling: set[NodeId] = set()
        self._transfers: dict[NodeId, _Transfer] = {}
        self._lost: set[NodeId] = set()

    # --- PeerTransport ---

    async def start(self, inbox: Inbox) -> None:
        self.node_id = inbox.hello().node_id
        self.inbox = inbox
        self.network.listen(self)
        members, self._members = self._members, {}
        self.set_peers(members)

    def set_peers(self, members: Mapping[NodeId, Member]) -> None:
        before, self._members = self._members, dict(members)
        if self.inbox is None:
            return
        for link in list(self.links):
            peer = link.other(self)
            member = self._members.get(peer.node_id)
            old = before.get(peer.node_id)
            if member is None:
                fits = old is None
            else:
                instance = peer.inbox.hello().instance if peer.inbox is not None else ""
                moved = link.opener is self and old is not None and old.address != member.address
                fits = member.instance in ("", instance) and not moved
            if not fits:
                self.network.close_link(link, informed=(peer,))
        for node_id, transfer in list(self._transfers.items()):
            if transfer.address != getattr(self._members.get(node_id), "address", ""):
                transfer.end(False)
        for node_id in sorted(self._members):
            self._dial_later(node_id, 0.0)

    def post(self, message: Message) -> None:
        link = self._link_to(message.to)
        if link is None:
            self.report_lost(message.to)
            return
        count, size = link.queued[message.to]
        if count and (
            count >= self.settings.max_queued_messages or size + message_bytes(message) > self.settings.max_queued_bytes
        ):
            self.report_lost(message.to)
            return
        if message.sender != self.node_id:
            message = replace(message, sender=self.node_id)  # a node only sends its own messages
        self.network.send(link, message, link.other(self))

    def send_snapshot(
        self, message: Message, meta: SnapshotMeta, source: SnapshotSource, done: Callable[[bool], None]
    ) -> None:
        member = self._members.get(message.to)
        if self.inbox is None or member is None or not member.address:
            self.network.call_later(0.0, lambda: done(False))
            return
        older = self._transfers.get(message.to)
        if older is not None:
            older.end(False)
        transfer = _Transfer(self, replace(message, snapshot=meta), source, member.address, done)
        self._transfers[message.to] = transfer
        self.network.call_later(0.0, transfer.begin)

    def snapshot_failure(self, node_id: NodeId) -> Problem:
        return NO_PROBLEM

    async def probe(self, address: str, timeout: float, founder: Hello | None = None) -> Hello | None:
        found = self.network.find(address, self)
        if found is None or found.inbox is None:
            return None
        if founder is not None:
            found.inbox.promise(founder.node_id)
        return found.inbox.hello()

    async def stop(self) -> None:
        if self.inbox is None:
            return
        for transfer in list(self._transfers.values()):
            transfer.end(False)
        if self.receiving is not None:
            self.receiving.break_off("the receiver stopped")
        self.inbox = None
        for link in list(self.links):
            self.network.close_link(link, informed=(link.other(self),))
        self.network.forget(self)

    def round_trip(self, node_id: NodeId) -> float:
        """All nodes are equally far from each other."""
        return 0.0

    def connected(self, node_id: NodeId) -> bool:
        return self._link_to(node_id) is not None

    # --- inside ---

    def has_room(self, message: Message) -> bool:
        """The simulation decides this in addition to the real disk."""
        return True

    def report_lost(self, node_id: NodeId) -> None:
        if not self._lost:
            self.network.call_later(0.0, self._tell_lost)
        self._lost.add(node_id)
        if node_id in self._members:
            self._dial_later(node_id, self._pause())

    def _tell_lost(self) -> None:
        lost, self._lost = self._lost, set()
        for node_id in sorted(lost):
            if self.inbox is not None:
                self.inbox.unreachable(node_id)

    def forget_transfer(self, transfer: _Transfer) -> None:
        if self._transfers.get(transfer.message.to) is transfer:
            del self._transfers[transfer.message.to]

    def _link_to(self, node_id: NodeId) -> Link | None:
        """Return the link for messages to a node. If there are two, it is the one that the node with the smaller ID
        opened."""
        links = [link for link in self.links if link.other(self).node_id == node_id]
        first = min(self.node_id, node_id)
        return next((link for link in links if link.opener.node_id == first), links[0] if links else None)

    def _pause(self) -> float:
        return self.network.random.uniform(self.settings.backoff_min_seconds, self.settings.backoff_max_seconds)

    def _dial_later(self, node_id: NodeId, pause_seconds: float) -> None:
        if node_id == self.node_id or node_id in self._dialling:
            return
        self._dialling.add(node_id)
        faults = self.network.faults
        travel = self.network.random.uniform(faults.min_delay_seconds, faults.max_delay_seconds)
        self.network.call_later(pause_seconds + travel, lambda: self._dial(node_id))

    def _dial(self, node_id: NodeId) -> None:
        self._dialling.discard(node_id)
        member = self._members.get(node_id)
        if self.inbox is None or member is None or not member.address:
            return
        if any(link.opener is self and link.other(self).node_id == node_id for link in self.links):
            return
        callee = self.network.find(member.address, self)
        if callee is not None and self.may_talk(callee, node_id):
            link = Link(self, callee)
            self.links.append(link)
            callee.links.append(link)
        else:
            self._dial_later(node_id, self._pause())

    def may_talk(self, callee: InMemoryTransport, node_id: NodeId) -> bool:
        """Let both nodes accept or refuse each other, and report a refusal to the refused node."""
        if self.inbox is None or callee.inbox is None:
            return False
        caller = handshake.call(self.inbox, node_id)
        answerer = handshake.answer(callee.inbox, callee.node_id)
        next(answerer)
        packet = next(caller)
        peers: list[Hello | None] = []
        listens, speaks = answerer, caller
        while True:
            try:
                packet = listens.send(packet)
            except StopIteration as stop:
                outcome: handshake.Outcome = stop.value
                packet = outcome.last
                peers.append(outcome.peer)
                if len(peers) == 2 or not packet:
                    break
            listens, speaks = speaks, listens
        if len(peers) == 2 and packet:
            refusal = read_opening(packet)  # report the refusal to the caller
            if isinstance(refusal, Refusal):
                callee.inbox.peer_refused_us(self.node_id, refusal)
        return len(peers) == 2 and None not in peers


class _Transfer:
    """Sends one snapshot in chunks, and continues after a broken link."""

    def __init__(
        self,
        sender: InMemoryTransport,
        message: Message,
        source: SnapshotSource,
        address: str,
        done: Callable[[bool], None],
    ) -> None:
        self.sender = sender
        self.message = message
        self.address = address
        self._outgoing = OutgoingFiles(source)
        self._done = done
        self._has_ended = False
        self._receiver: InMemoryTransport | None = None
        self._incoming: IncomingFiles | None = None
        self._offsets: list[int] = []
        self._best = -1
        self._attempts = 0

    def begin(self) -> None:
        if self._has_ended:
            return
        try:
            self._outgoing.scan()
        except KvError:
            self.end(False)
            return
        except (OSError, ValueError):
            logger.exception("the snapshot for %s cannot be read", self.message.to)
            self.end(False)
            return
        self._attempt()

    def end(self, ok: bool) -> None:
        if self._has_ended:
            return
        self._has_ended = True
        self._disconnect()
        self.sender.forget_transfer(self)
        self.sender.network.call_later(0.0, lambda: self._done(ok))

    def break_off(self, why: str) -> None:
        """End this attempt. The next one continues after the chunks that have arrived."""
        self._disconnect()
        if self._has_ended:
            return
        logger.debug("sending a snapshot to %s broke: %s", self.message.to, why)
        if sum(self._offsets) > self._best:
            self._best = sum(self._offsets)
            self._attempts = 0
        self._attempts += 1
        if self._attempts >= self.sender.settings.snapshot_attempts:
            self.end(False)
            return
        settings = self.sender.settings
        pause = self.sender.network.random.uniform(settings.backoff_min_seconds, settings.backoff_max_seconds)
        self.sender.network.call_later(pause, self._attempt)

    def _disconnect(self) -> None:
        if self._incoming is not None:
            self._incoming.close()
            if self._incoming.check is not None:
                self._incoming.check.close()
            self._incoming = None
        if self._receiver is not None and self._receiver.receiving is self:
            self._receiver.receiving = None
        self._receiver = None

    def _attempt(self) -> None:
        if self._has_ended:
            return
        receiver = self.sender.network.find(self.address, self.sender)
        if receiver is None:
            self.break_off("nobody answers")
            return
        if not self.sender.may_talk(receiver, self.message.to) or receiver.incoming is None:
            self.end(False)
            return
        rival = receiver.receiving
        if rival is not None:
            if self.message.term < rival.message.term:
                self.end(False)
                return
            rival.break_off("another snapshot took its place")
        if not receiver.has_room(self.message):
            self.break_off("it makes room")
            return
        receiver.receiving = self
        self._receiver = receiver
        identity = snapshot_id(self.message.snapshot or SnapshotMeta(), self._outgoing.files)
        reserve = receiver.settings.snapshot_reserve_bytes
        try:
            self._incoming = IncomingFiles(receiver.incoming, identity, self._outgoing.files, reserve)
            self._offsets = list(self._incoming.open())
            if self._incoming.needs_check:
                self._incoming.check = receiver.inbox.check_snapshot(self._incoming.directory)
        except (OSError, WireError) as error:
            logger.warning("%s cannot take a snapshot: %s", self.message.to, error)
            if self._incoming is not None:
                self._incoming.discard()
            self.end(False)
            return
        self._next()

    def _next(self) -> None:
        faults, random = self.sender.network.faults, self.sender.network.random
        delay = random.uniform(faults.min_delay_seconds, faults.max_delay_seconds)
        incoming = self._incoming
        self.sender.network.call_later(delay, lambda: self._chunk(incoming))

    def _chunk(self, incoming: IncomingFiles | None) -> None:
        receiver = self._receiver
        if self._has_ended or incoming is None or incoming is not self._incoming or receiver is None:
            return  # this chunk belongs to a previous attempt
        network = self.sender.network
        if network.find(self.address, self.sender) is not receiver or receiver.inbox is None:
            self.break_off("the connection is gone")
            return
        if incoming.complete:
            incoming.sync()
            work = Work(WorkKind.RECEIVING_SNAPSHOT)
            if incoming.check is not None and incoming.check.finish(incoming.stop, work):
                incoming.discard()
                with suppress(KvError):
                    self._outgoing.source.check_original(self._outgoing.stop)
                self.end(False)
                return
            directory = incoming.hand_over()
            inbox = receiver.inbox
            self._disconnect()
            inbox.deliver_snapshot(self.message, directory)
            self.end(True)
            return
        files = self._outgoing.files
        position = next(i for i, file in enumerate(files) if self._offsets[i] < file.size)
        offset = self._offsets[position]
        try:
            packet, size = self._outgoing.chunk(position, offset, self.sender.settings.snapshot_chunk_bytes)
            if network.random.random() < network.faults.damage:
                packet = packet[:-1] + bytes((packet[-1] ^ 1,))
            self._outgoing.source.work.advance(incoming.write(packet))
        except Damaged as error:
            self.break_off(str(error))
            return
        except KvError:
            self.end(False)
            return
        except OSError as error:
            if is_disk_full(error):
                incoming.discard()
            logger.warning("the snapshot for %s failed: %s", self.message.to, error)
            self.end(False)
            return
        self._offsets[position] += size
        self._next()
