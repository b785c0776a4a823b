"""The leader's side of the relay: it passes requests to the APIs, and logs the replies to writes with their writes.

Followers rely on three rules:

- A stream ends with the term in which it was opened, and when the same node opens another one. Nothing of it is
  executed afterwards.
- A new stream is welcomed when everything that was executed before it is committed.
- The receipt of a request is in the same entry as its writes.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable
from typing import Final, Protocol

from elastickv.clock import Clock
from elastickv.errors import Fault, KvError
from elastickv.kv.clients.outages import LATE_SECONDS
from elastickv.kv.ports import Store, Ticket
from elastickv.kv.views.batch import Batch
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.pb import relay_pb2 as pb
from elastickv.process.budget import Holder
from elastickv.relay import frames
from elastickv.relay.frames import Frames, Link, PartialFrame, size_of
from elastickv.thresholds import THRESHOLDS
from elastickv.transport.packets import PacketStream

log = logging.getLogger(__name__)

CLOCK_NS: Final = 250_000
"""How long requests may share one reading of the clock."""
OPENING_SECONDS: Final = 2.0
PARKED_SECONDS: Final = 0.002
_UNORDERED_READS: Final = (frames.DYNAMODB + frames.READ, frames.GRPC + frames.READ)
SMALL_REPLY_BYTES: Final = 1024
"""Larger replies are only logged while they fit into the entry, and all its replies take at most half of that."""
RECEIPT_BYTES: Final = 16
"""The size of a receipt without its reply, approximately."""


class Service(Protocol):
    """Executes the forwarded requests of one API. It is only called while this node serves."""

    def execute(self, incoming: IncomingRequest) -> None:
        """Answer or refuse the request, now or later. `View.now_ms` is set."""

    def signal(self, head: bytes) -> None: ...

    def closed(self, follower: Follower) -> None:
        """Make sure that no request of this stream writes anything from now on."""


class Follower:
    """The stream of one follower."""

    def __init__(self, server: RelayServer, node_id: str, origin: bytes, stream: PacketStream) -> None:
        self.server = server
        self.node_id = node_id
        self.origin = origin
        self.link = Link(stream, server.applied_index)
        self.dropped: set[int] = set()
        """Requests that were dropped while they arrived."""
        self.replies: list[_Reply] = []
        """The large replies, which count against the memory budget. Some may have been sent already."""
        self.parked: deque[IncomingRequest] = deque()
        self._held: list[IncomingRequest] | None = None
        """The requests since a late packet, until the follower has said which writes are still wanted."""
        self._asked_at = self._patience_seconds = 0.0
        self._last_listed = 0
        self._wanted: set[int] = set()
        """The writes up to the ID `_last_listed` that may be executed."""

    @property
    def late(self) -> bool:
        """Whether the link to the follower is late, so that an answer may never arrive."""
        watched = self.link.stream.link
        return watched is not None and watched.late

    def count(self, reply: _Reply) -> None:
        """Count a large reply against the memory budget."""
        self.replies = [earlier for earlier in self.replies if earlier.held_bytes()]
        self.replies.append(reply)
        self.server.store.budget.note(reply.size)

    def park(self, incoming: IncomingRequest) -> bool:
        """Queue a read while too many earlier replies are unsent, and return whether it was queued. Redis reads are
        never queued, because each Redis client has one request at a time."""
        if incoming.kind not in _UNORDERED_READS or not (self.parked or self._is_congested()):
            return False
        reached("a forwarded read waits until earlier replies are sent")
        if not self.parked:
            asyncio.get_running_loop().call_later(PARKED_SECONDS, self._unpark)
        self.parked.append(incoming)
        return True

    def _is_congested(self) -> bool:
        waiting = [reply.held_bytes() for reply in self.replies if reply.request.kind in _UNORDERED_READS]
        return sum(waiting) > THRESHOLDS.relay_reply_bytes

    def _unpark(self) -> None:
        if self._is_congested() and not self.link.closed:
            asyncio.get_running_loop().call_later(PARKED_SECONDS, self._unpark)
            return
        parked, self.parked = self.parked, deque()
        self.server.queue.extendleft(reversed(parked))
        self.server.work_unless_scheduled()

    def received(self, packet: bytes) -> None:
        arrived, link = frames.decode(packet), self.link
        if self._held is None and 0 < arrived.deadline_ms < self.server.clock.wall_ms():
            reached("the leader holds the requests of a late packet")
            self._held = []
            self._ask(LATE_SECONDS)
        for position, kind in enumerate(arrived.kinds):
            request_id, body = arrived.ids[position], arrived.bodies[position]
            if kind == frames.WANTED:
                self._release(arrived.heads[position])
            elif self.dropped and request_id in self.dropped:
                if kind != frames.PIECE:
                    self.dropped.remove(request_id)
                    IncomingRequest(self, kind, request_id, b"", b"").fail(frames.dropped(Fault.OVERLOAD))
            elif kind == frames.PIECE:
                link.keep_piece(request_id, body)
                self.server.store.budget.note(len(body))
            else:
                body = body or b"".join(link.whole_body(request_id, body))
                self._take(IncomingRequest(self, kind, request_id, arrived.heads[position], body))
        self.server.work_unless_scheduled()

    def _take(self, incoming: IncomingRequest) -> None:
        if self._held is not None:
            self._held.append(incoming)
        elif (
            incoming.id > self._last_listed
            or incoming.id in self._wanted
            or incoming.kind & frames.KIND_BITS != frames.WRITE
        ):
            self.server.queue.append(incoming)
        else:
            reached("the leader refuses a write whose client has left")
            incoming.fail(self.server.store.outages.refuse_write())

    def _ask(self, patience_seconds: float) -> None:
        self._asked_at, self._patience_seconds = self.server.clock.monotonic(), patience_seconds
        self.link.send(frames.LATE, 0, b"", b"")

    def _release(self, listed: bytes) -> None:
        """Continue with the held requests, unless the follower's answer is late, too. The patience grows, so that a
        link which is always slow still works."""
        if self.server.clock.monotonic() - self._asked_at > self._patience_seconds:
            self._ask(2 * self._patience_seconds)
            return
        ids = [int(word) for word in listed.split()]
        self._last_listed, self._wanted = ids[0], set(ids[1:])
        held, self._held = self._held or [], None
        for incoming in held:
            self._take(incoming)

    def close(self) -> None:
        if not self.link.closed:
            self.link.close()
            self.server.closed(self)


class IncomingRequest:
    """A request of a follower. Its reply consists of a head and the parts of a body."""

    def __init__(self, follower: Follower, kind: int, request_id: int, head: bytes, body: bytes) -> None:
        self.follower = follower
        self.kind = kind
        self.id = request_id
        self.head = head
        self.body = body
        self.rest: Callable[[], None] | None = None
        self._begun = False
        """Whether a part of the request may have taken effect. Then the follower must learn the outcome
        from the log."""

    @property
    def name(self) -> bytes:
        """With this, a signal can name the request."""
        return frames.request_name(self.follower.origin, self.id)

    def answer(self, head: bytes, parts: list[bytes]) -> None:
        """Reply to the request that was just executed. Calls `Store.settle`."""
        recorded = self.record(head, parts)
        ticket = self.follower.server.store.settle()
        if not recorded:
            self.send_after(ticket, head, parts)

    def record(self, head: bytes, parts: list[bytes], *, effect: bool = False, kind: int = frames.ANSWER) -> bool:
        """Add a receipt to the forming batch if the request may have written. Call this before `Store.settle`.

        `effect` says that the request must not be repeated, even if it has not written anything. The `kind` INTERIM is
        for what was executed so far: the answer follows later, and replaces it.

        Returns True if the reply is sent when the batch is committed. Otherwise the caller must send it."""
        follower = self.follower
        view = follower.server.view
        batch = view.forming
        begun, self._begun = self._begun, self._begun or kind == frames.INTERIM
        if self.kind & frames.KIND_BITS != frames.WRITE or not (effect or view.dependency is batch):
            if begun:
                view.depend_on_all()
            return False
        if batch.receipts is None:
            batch.receipts = {}
        receipts = batch.receipts.get(follower)
        if not isinstance(receipts, _Receipts):
            receipts = batch.receipts[follower] = _Receipts(follower)
            batch.wait(receipts)
            batch.must_log = True
        else:
            batch.further_clients += 1
        view.dependency = batch
        receipts.requests.append(self)
        size = size_of(parts)
        if size > SMALL_REPLY_BYTES and not _has_room(batch, size, view.most_bytes):
            self._begun = True
            receipts.frames.add(frames.EXECUTED, self.id, b"", b"")
            return False
        receipts.frames.add(kind, self.id, head, parts[0] if len(parts) == 1 else b"".join(parts))
        batch.receipt_bytes += size
        batch.size_bytes += size + RECEIPT_BYTES
        return True

    def send_after(self, ticket: Ticket | None, head: bytes, parts: list[bytes], kind: int = frames.ANSWER) -> None:
        """Send a reply that is not in the log, when the ticket is released."""
        if ticket is None and len(parts) == 1 and len(parts[0]) <= THRESHOLDS.relay_piece_bytes:
            self.follower.link.send(kind, self.id, head, parts[0])
            return
        reply = _Reply(self, kind, head, parts)
        if ticket is None:
            reply.send()
        else:
            ticket.wait(reply)
        if reply.size > THRESHOLDS.relay_piece_bytes and kind == frames.ANSWER:
            self.follower.count(reply)

    def continue_later(self, rest: Callable[[], None]) -> None:
        """Call `rest` after the requests that wait, unless the stream ends before."""
        self.rest = rest
        self.follower.server.queue.append(self)
        self.follower.server.work_soon()

    def continue_first(self, rest: Callable[[], None]) -> None:
        """Call `rest` before any other request, unless the stream ends first. If this turn's time is used up, the call
        comes in the next turn. Only `Service.execute` and such a `rest` may use this method."""
        self.rest = rest
        self.follower.server.queue.appendleft(self)

    def refuse(self, fault: Exception) -> None:
        """Report that the request has failed. If the follower must learn the outcome from the log or find another
        leader, end the stream instead."""
        error = fault if isinstance(fault, KvError) else KvError(Fault.INTERNAL)
        if self._begun or error.fault is Fault.NOT_LEADER:
            self.follower.close()
        else:
            self.fail(error)

    def fail(self, error: KvError, ticket: Ticket | None = None) -> None:
        """Send an error, when the ticket is released."""
        self.send_after(ticket, frames.failure_head(error), [error.message.encode()], frames.FAILURE)


def _has_room(batch: Batch, reply_bytes: int, most_bytes: int) -> bool:
    if batch.receipt_bytes + reply_bytes > most_bytes // 2:
        return False
    return batch.most_entry_bytes() + reply_bytes + SMALL_REPLY_BYTES <= most_bytes


class _Reply:
    """A reply that waits for a ticket, or for the network. Implements `process.budget.Holder`."""

    def __init__(self, request: IncomingRequest, kind: int, head: bytes, parts: list[bytes]) -> None:
        self.request = request
        self._kind = kind
        self._head = head
        self._parts: list[bytes] | None = parts
        """The body of the reply; None once the reply no longer waits for a ticket."""
        self.size = size_of(parts)

    def send(self) -> None:
        parts, self._parts = self._parts, None
        if parts is not None:
            self.request.follower.link.send_parts(self._kind, self.request.id, self._head, parts)

    def release(self, ticket: Ticket) -> None:
        self.send()

    def fail(self, ticket: Ticket, fault: Exception) -> None:
        if self._parts is not None:
            self._parts = None
            self.request.refuse(fault)

    def held_bytes(self) -> int:
        waits = self._parts is not None or self.request.follower.link.is_sending(self.request.id)
        return self.size if waits else 0

    def is_protected(self) -> bool:
        return False

    def shed(self) -> str:
        reached("the answer to a forwarded request is dropped before it is sent")
        request = self.request
        self._parts, self.size = None, 0
        request.follower.link.stop_sending(request.id)
        wrote = request.kind & frames.KIND_BITS == frames.WRITE
        request.fail(frames.dropped(Fault.OUTCOME_UNKNOWN if wrote else Fault.OVERLOAD))
        return f"the reply to a client of {request.follower.node_id} was dropped"


class _Receipts:
    """The receipts of one batch for one follower. They are also sent over the stream, because the
    follower's log may lag."""

    def __init__(self, follower: Follower) -> None:
        self.origin = follower.origin
        self.frames = Frames()
        self.requests: list[IncomingRequest] = []
        self._link = follower.link

    def encode(self) -> bytes:
        return self.frames.encode()

    def release(self, ticket: Ticket) -> None:
        logged = self.frames
        for position, kind in enumerate(logged.kinds):
            self._link.send(kind, logged.ids[position], logged.heads[position], logged.bodies[position])

    def fail(self, ticket: Ticket, fault: Exception) -> None:
        for request in self.requests:
            request.refuse(fault)


class RelayServer:
    def __init__(self, store: Store, clock: Clock) -> None:
        self.store = store
        self.view = store.view
        self.services: dict[int, Service] = {}
        """The services by the number of their API. Each API registers its own service."""
        self.followers: dict[str, Follower] = {}
        self.queue: deque[IncomingRequest] = deque()
        self.clock = clock
        self._loop = asyncio.get_running_loop()
        self._scheduled = False
        self._stopped = False
        store.budget.sources.append(self._holders)
        store.hooks.on_not_serving.append(self.close_all)

    def _holders(self) -> list[Holder]:
        holders: list[Holder] = []
        for follower in self.followers.values():
            holders += follower.replies
            holders += [
                PartialFrame(follower.link, request_id, follower.dropped.add)
                for request_id in follower.link.arrived_bytes
            ]
        return holders

    def applied_index(self) -> int:
        return self.store.applied.index

    async def serve(self, stream: PacketStream, node_id: str) -> None:
        """Serve a stream that this member has opened, until it ends. The caller must then close the stream."""
        store = self.store
        async with asyncio.timeout(OPENING_SECONDS):
            opening = await stream.read()
        follower = None
        try:
            await store.wait_for_leader(timeout=OPENING_SECONDS)  # followers know a new leader before it serves
            if opening is None or not store.serving or self._stopped:
                return
            follower = Follower(self, node_id, pb.Opening.FromString(opening).origin, stream)
            earlier = self.followers.get(node_id)
            if earlier is not None:
                earlier.close()
            self.followers[node_id] = follower
            await store.execute(View.depend_on_all)
            if not follower.link.closed:
                stream.send(pb.Welcome(term=store.applied.term, index=store.applied.index).SerializeToString())
                stream.receive(follower.received, follower.link.flush_soon)
                if error := await asyncio.shield(stream.closed):
                    raise error
        except KvError as error:
            log.debug("the relay of %s is refused: %s", node_id, error)
        finally:
            if follower is not None:
                follower.close()

    def closed(self, follower: Follower) -> None:
        self.followers.pop(follower.node_id, None)  # a stream is closed before the next one takes its place
        for service in self.services.values():
            service.closed(follower)

    def close_all(self) -> None:
        for follower in list(self.followers.values()):
            follower.close()

    def stop(self) -> None:
        self._stopped = True
        self.close_all()

    def work_unless_scheduled(self) -> None:
        if not self._scheduled:
            self._work()

    def work_soon(self) -> None:
        if not self._scheduled:
            self._scheduled = True
            self._loop.call_soon(self._work)

    def _work(self) -> None:
        """Execute requests in the order of arrival. Each client has only a few requests in the queue, so no client can
        delay the others for long."""
        self._scheduled = False
        queue, turns = self.queue, self.store.turns
        if turns.is_over:
            self._scheduled = True
            turns.wait(self._work)
            return
        now = self.clock.stopwatch_ns()
        turn_end = now + THRESHOLDS.slice_ns
        clock_due = 0
        while queue:
            if clock_due and now > turn_end:
                self.work_soon()
                break
            if now > clock_due:
                clock_due = now + CLOCK_NS
                self.view.now_ms = self.clock.wall_ms()
            incoming = queue.popleft()
            if not (incoming.follower.link.closed or incoming.follower.park(incoming)):
                self._execute(incoming)
            now = self.clock.stopwatch_ns()
        turns.worked_until(now)

    def _execute(self, incoming: IncomingRequest) -> None:
        try:
            service = self.services[incoming.kind & ~frames.KIND_BITS]
            if incoming.rest is not None:
                rest, incoming.rest = incoming.rest, None
                rest()
            elif incoming.kind & frames.KIND_BITS == frames.SIGNAL:
                service.signal(incoming.head)
            else:
                service.execute(incoming)
        except Exception:
            log.exception("a request of node %s failed", incoming.follower.node_id)
            self.view.spoil_all()
            self.store.settle()
            # Some of the request's commands may be in an earlier batch.
            incoming.refuse(KvError(Fault.OUTCOME_UNKNOWN, "internal error at the leader; outcome unknown"))
