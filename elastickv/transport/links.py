"""Keeps the links with all members open, and judges who is alive.

Both nodes of a pair dial each other, once for each *carrier*: the messages of Raft, and the channels. Every link works
in both directions, so it is enough that one of the two can dial.

A link that has been silent for an election timeout is dialled again, but stays open until another link with the same
node works. So a connection that a firewall has forgotten is replaced, and a node that was only busy loses nothing.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Collection, Mapping
from functools import partial
from math import inf
from random import Random
from typing import Final, Protocol

from elastickv.marks import reached
from elastickv.network.nodes import Cause, LinkFault
from elastickv.pb.peer_pb2 import Ping
from elastickv.process.retrying import Backoff
from elastickv.process.tasks import cancel
from elastickv.raft.types import Member, NodeId
from elastickv.transport.base import Hello, Inbox
from elastickv.transport.dialing import (
    CHANNELS,
    MESSAGES,
    Dialer,
    Unreachable,
    connection_backoff,
    explain,
    try_large_packets,
)
from elastickv.transport.echo import SAMPLES, RoundTripMeter
from elastickv.transport.link import TICKS, Link
from elastickv.transport.packets import STREAM_ERRORS, PacketStream
from elastickv.transport.settings import TransportSettings
from elastickv.transport.wire import PADDING

logger = logging.getLogger(__name__)

PADDED_TICKS: Final = 5 * TICKS
"""The ticks between two large pings to a member, with which an idle cluster notices that large packets vanish."""
LOG_TICKS: Final = 3 * TICKS
"""A fault is logged when it has lasted this long, so that an ordinary restart causes no warning."""


class Carrier(Protocol):
    """Sends and receives on the links of one purpose."""

    def opened(self, link: Link) -> None: ...

    def closed(self, link: Link) -> None: ...

    def choose(self, node_id: NodeId, links: list[Link]) -> None:
        """Choose among the current links with the node. Also called when a link has fallen silent or recovered."""


class _Pair:
    """The links with one node for one purpose: at most one that each side has opened."""

    def __init__(self, node_id: NodeId, purpose: bytes, carrier: Carrier, backoff: Backoff) -> None:
        self.node_id = node_id
        self.purpose = purpose
        self.carrier = carrier
        self.backoff = backoff
        self.links: list[Link] = []
        self.dialing: asyncio.Task[None] | None = None
        self.pausing = False
        self.failure: Unreachable | None = None
        """Why the last attempt has failed."""
        self.round_trips: deque[float] = deque(maxlen=SAMPLES)

    @property
    def works(self) -> bool:
        return any(not link.silent for link in self.links)

    def stop_dialing(self) -> None:
        if self.dialing is not None:
            self.dialing.cancel()
        self.dialing, self.pausing = None, False


class Links:
    def __init__(
        self,
        inbox: Inbox,
        dialer: Dialer,
        carriers: Mapping[bytes, Carrier],
        settings: TransportSettings,
        random: Random,
        changed: Callable[[], None],
    ) -> None:
        """`carriers` has the carrier for each purpose. See `Network.watch` for `changed`."""
        self._own = inbox.hello()
        self._inbox = inbox
        self._dialer = dialer
        self._carriers = carriers
        self._settings = settings
        self._random = random
        self._changed = changed
        self._loop = asyncio.get_running_loop()
        self._members: dict[NodeId, Member] = {}
        self._pairs: dict[NodeId, dict[bytes, _Pair]] = {}
        self._tasks: dict[asyncio.Task[None], None] = {}
        self._fault_ticks: dict[tuple[NodeId, NodeId, Cause], int] = {}
        """The ticks for which each fault has lasted."""
        self._ticks = 0
        self._tick_seconds = settings.silence_seconds / TICKS
        self._tick_ms = max(1, round(1000 * self._tick_seconds))
        self._ping = Ping(tick_ms=self._tick_ms).SerializeToString()
        self._timer = self._loop.call_later(self._tick_seconds, self._tick)
        self.dropped = 0
        """How many links were ended for their silence."""

    def set_peers(self, members: Mapping[NodeId, Member]) -> None:
        """See `PeerTransport`. Links with nodes that were never members stay open, because a new node knows
        no members."""
        before = self._members
        self._members = {key: member for key, member in members.items() if key != self._own.node_id}
        for node_id in sorted(before.keys() | self._members.keys()):
            old, new = before.get(node_id), self._members.get(node_id)
            if new is None:
                self._dialer.joined.pop(node_id, None)
            moved = old is not None and (new is None or new.address != old.address)
            for pair in self._pairs_with(node_id).values():
                if moved:
                    pair.stop_dialing()
                    pair.failure = None
                for link in pair.links:
                    if new is None or new.instance not in ("", link.hello.instance) or (moved and link.opened_by_us):
                        link.ignore()
                        self._loop.call_soon(self._close, pair, link)  # the caller may still send a last message
                self._dial_if_needed(pair)

    async def stop(self) -> None:
        self._timer.cancel()
        self._members = {}
        for pair in self._all():
            for link in list(pair.links):
                self._close(pair, link)
        await cancel(*self._tasks)

    def _pairs_with(self, node_id: NodeId) -> dict[bytes, _Pair]:
        if node_id not in self._pairs:
            self._pairs[node_id] = {
                purpose: _Pair(node_id, purpose, carrier, connection_backoff(self._settings, self._random))
                for purpose, carrier in self._carriers.items()
            }
        return self._pairs[node_id]

    def _all(self) -> list[_Pair]:
        return [pair for pairs in self._pairs.values() for pair in pairs.values()]

    # --- opening and closing ---

    def _dial_if_needed(self, pair: _Pair, *, pause: bool = False) -> None:
        member = self._members.get(pair.node_id)
        if (
            member is None
            or not member.address
            or any(link.opened_by_us and link.silent_ticks < TICKS for link in pair.links)
        ):
            pair.stop_dialing()
            pair.failure = None
        elif pair.dialing is None:
            pair.dialing = self._loop.create_task(self._dial(pair, member.address, pause), name=f"dial {member.id}")
            self._tasks[pair.dialing] = None
            pair.dialing.add_done_callback(self._tasks.pop)

    async def _dial(self, pair: _Pair, address: str, pause: bool) -> None:
        """Dial the member again and again, until there is a link."""
        while True:
            if pause:
                pair.pausing = True
                await asyncio.sleep(pair.backoff.next_pause())
            pause, pair.pausing = True, False
            try:
                stream, peer = await self._dialer.call(self._inbox, pair.node_id, address, pair.purpose)
                await self._try(stream, peer, calling=True)
                break
            except STREAM_ERRORS as error:
                pair.failure = explain(address, error)
            except Exception:
                logger.exception("connecting to %s at %s failed", pair.node_id, address)
        pair.dialing = None
        pair.backoff.reset()
        self._add(pair, stream, peer, opened_by_us=True)

    async def accept(self, stream: PacketStream, peer: Hello, purpose: bytes) -> None:
        """Keep a connection that another node has opened, after its handshake, until it ends."""
        await self._try(stream, peer, calling=False)
        pair = self._pairs_with(peer.node_id)[purpose]
        if pair.pausing:
            pair.stop_dialing()  # the node is back, so begin at once
        self._add(pair, stream, peer, opened_by_us=False)
        await asyncio.wait((stream.closed,))

    async def _try(self, stream: PacketStream, peer: Hello, *, calling: bool) -> None:
        """Test a new connection with large packets, and abort it if the test fails."""
        self._dialer.joined[peer.node_id] = peer.instance
        try:
            await try_large_packets(stream, self._inbox, peer, self._settings.connect_seconds, calling=calling)
            if self._inbox.check_peer(peer, calling=calling) is not None:
                raise ConnectionAbortedError("the members have changed since the handshake")
        except BaseException:
            stream.abort()
            raise

    def _add(self, pair: _Pair, stream: PacketStream, peer: Hello, *, opened_by_us: bool) -> None:
        link = Link(stream, peer, opened_by_us, self._tick_seconds)
        link.on_recovered = partial(self._review, pair)
        if pair.purpose == MESSAGES:
            link.echo = RoundTripMeter(self._loop.time, pair.round_trips)
        replaced = [older for older in pair.links if older.opened_by_us == opened_by_us]
        pair.links.append(link)
        stream.closed.add_done_callback(lambda _: self._close(pair, link))
        pair.carrier.opened(link)
        link.tick(self._ping)
        for older in replaced:
            reached("a new link replaces one that has not ended")
            older.stream.abort()
            self._close(pair, older)
        self._review(pair)

    def _close(self, pair: _Pair, link: Link) -> None:
        if link not in pair.links:
            return
        pair.links.remove(link)
        stream = link.stream
        error = stream.closed.result() if stream.closed.done() else None
        if link.silent:
            self.dropped += 1
            logger.info("a connection with %s is given up after %.1f s of silence", pair.node_id, link.silent_seconds)
            stream.abort()
        elif isinstance(error, STREAM_ERRORS):
            logger.info("the connection with %s broke: %s", pair.node_id, error)
        elif error is not None:
            logger.error("the connection with %s failed", pair.node_id, exc_info=error)
        stream.close()
        self._dial_if_needed(pair, pause=True)
        self._review(pair)
        pair.carrier.closed(link)

    def _review(self, pair: _Pair) -> None:
        pair.carrier.choose(pair.node_id, pair.links)
        self._dial_if_needed(pair)
        self._changed()

    # --- watching ---

    def _tick(self) -> None:
        self._timer = self._loop.call_later(self._tick_seconds, self._tick)
        self._ticks += 1
        faults = self.faults()
        self._log(faults)
        report = self._report(faults)
        for pair in self._all():
            before = [link.silent for link in pair.links]
            for link in pair.links:
                if not self._ticks % max(1, link.ping.tick_ms // self._tick_ms):  # the peer's ticks may be longer
                    link.tick(self._ping + (report if pair.purpose == CHANNELS else b"") + self._padding(pair, link))
            if before != [link.silent for link in pair.links]:
                self._review(pair)
            for link in list(pair.links):
                link.outlived_ticks = link.outlived_ticks + 1 if link.silent and pair.works else 0
                if link.outlived_ticks >= TICKS:
                    reached("a silent link ends because the other one works")
                    self._close(pair, link)
            self._dial_if_needed(pair)

    def _padding(self, pair: _Pair, link: Link) -> bytes:
        """Return the padding for the next ping on this link. Usually only the channel link that this node has dialled
        carries large pings. While that link does not work, all other links carry them. Otherwise heartbeats would keep
        a leader in office that has lost its channels, and so gets no more writes."""
        if self._ticks % TICKS or link.silent:
            return b""
        for usual in self._pairs[pair.node_id][CHANNELS].links:
            if usual.opened_by_us and not usual.silent:
                return PADDING if link is usual and not self._ticks % PADDED_TICKS else b""
        return PADDING

    def _report(self, faults: list[LinkFault]) -> bytes:
        """Return a ping that lists the members which this node cannot hear, and passes on the same list from each
        member that it hears."""
        ping = Ping()
        for node_id in self._members:
            if missed := self._reported_by(node_id).get(node_id):
                ping.missed.add(node_id=node_id, members=missed)
        ends = {end for fault in faults for end in (fault.source, fault.target)}
        if own := [node_id for node_id in self._members if node_id in ends and not self.hears(node_id)]:
            ping.missed.add(node_id=self._own.node_id, members=own)
        return ping.SerializeToString()

    def _reported_by(self, node_id: NodeId) -> dict[NodeId, list[NodeId]]:
        for link in self._pairs_with(node_id)[CHANNELS].links:
            if not link.silent:
                return {missed.node_id: list(missed.members) for missed in link.ping.missed}
        return {}

    def _log(self, faults: list[LinkFault]) -> None:
        before, self._fault_ticks = self._fault_ticks, {}
        for fault in faults:
            key = fault.source, fault.target, fault.cause
            self._fault_ticks[key] = before.get(key, 0) + 1
            if self._fault_ticks[key] == LOG_TICKS:
                logger.warning("%s", fault, extra={"cause": fault.cause.value})

    # --- the judgement: see `network.nodes.Network` ---

    def works(self, node_id: NodeId, purpose: bytes) -> bool:
        pair = self._pairs.get(node_id, {}).get(purpose)
        return pair is not None and pair.works

    def hears(self, node_id: NodeId) -> bool:
        return self.works(node_id, CHANNELS)

    def round_trip(self, node_id: NodeId) -> float:
        pair = self._pairs_with(node_id)[MESSAGES]
        return min(pair.round_trips, default=inf) if pair.works else inf

    def faults(self) -> list[LinkFault]:
        found = []
        for node_id in self._members:
            if (failure := self._failure(node_id)) is not None:
                ends = (node_id, self._own.node_id) if failure.inbound else (self._own.node_id, node_id)
                found.append(LinkFault(*ends, failure.cause, str(failure)))
        return found

    def _failure(self, node_id: NodeId) -> Unreachable | None:
        pairs = self._pairs_with(node_id).values()
        failure = next((pair.failure for pair in pairs if pair.failure is not None), None)
        if failure is None and any(pair.links and not pair.works for pair in pairs):
            return Unreachable(Cause.NO_ANSWER, f"no answer from {self._members[node_id].address}")
        return failure

    def missed_members(self, leader: NodeId, learners: Collection[NodeId]) -> list[NodeId]:
        own_id, missed = self._own.node_id, self._reported_by(leader)
        own = missed.get(own_id, [])
        return [
            other
            for other in own
            if own_id in missed.get(other, ())
            and not self.hears(other)
            and (own_id in learners, len(own), own_id) > (other in learners, len(missed[other]), other)
        ]
