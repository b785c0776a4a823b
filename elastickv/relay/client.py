"""The follower's side of the relay: it keeps a stream to the leader, and finds out the fate of every request.

| a request | until | then |
|---|---|---|
| waits | there is a stream, or this node is the leader | its caller submits it again or executes it |
| is sent | its answer arrives, over the stream or in the log | it is answered |
| | the stream is lost | a read waits again, and a write is in doubt |
| is in doubt | its receipt is applied | it is answered |
| | no entry with a receipt can come any more | it waits again |

A request fails when it waits, or is in doubt, for the request timeout, and at once if this node has long had no leader.
A request that was sent has no timeout as long as the link is not silent: the leader limits the time for a commit, and a
script or a blocking command may take long. A blocking command that was sent waits longer for a leader
(`Request.patience`).

If the stream is lost because the leader's process hangs, a request that may be the cause first waits until that process
answers again. If it does not within the request timeout, the caller is told so (`Request.leader_hung`).

Each packet has a deadline. If it arrives later, the leader asks which writes are still wanted (`frames.LATE`).
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Final, Protocol

from elastickv.errors import Fault, KvError
from elastickv.kv.clients.outages import LATE_SECONDS
from elastickv.kv.ports import Leader, Store
from elastickv.kv.replication.forwarding import FIRST_PAUSE, MAX_PAUSE
from elastickv.marks import reached
from elastickv.network.nodes import MonitoredLink
from elastickv.pb import relay_pb2 as pb
from elastickv.problems import Code
from elastickv.process.retrying import Backoff
from elastickv.relay import frames
from elastickv.relay.frames import Link, PartialFrame, size_of
from elastickv.transport.packets import STREAM_ERRORS, PacketStream

log = logging.getLogger(__name__)

Dial = Callable[[str], Awaitable[PacketStream]]
"""Opens a stream to the relay of the member with this ID. Raises one of STREAM_ERRORS."""

TICK_SECONDS: Final = 0.05
DOUBT_TICK_SECONDS: Final = 0.005
MAX_LOSSES: Final = 3
"""How many times the loss of a stream renews the timeout of a request. There is a limit because the request itself may
be what stops each leader."""
MAX_PATIENCE: Final = 60.0
"""The longest time in seconds that a blocked client waits for a leader. After that, it should try another node."""

NO_LEADER: Final = "no leader, or no majority of the members can be reached"
UNKNOWN: Final = {
    "no_majority": "the leader was lost after the request was sent, and no majority answered in time",
    "snapshot": "the leader was lost, and this node has received a snapshot instead of the log entries",
    "large_reply": (
        "the request was executed, or the first part of its pipeline, but the leader was lost, and the reply was too "
        "large for the log"
    ),
    "no_memory": frames.DROPPED,
}
"""Why the outcome of a write can remain unknown. The keys are labels of a metric."""


class Caller(Protocol):
    """Gets one call of `answered`, `again` or `failed` for each `RelayClient.submit`, in a later turn of the event
    loop."""

    def has_left(self) -> bool:
        """Whether the client has given up, so that its write must not begin any more."""

    def answered(self, head: bytes, parts: list[bytes]) -> None: ...

    def again(self) -> None:
        """The request was not executed, and now it can be: submit it again, or execute it if this node serves."""

    def failed(self, error: KvError) -> None:
        """The request was not executed, unless the fault is OUTCOME_UNKNOWN."""


class Request:
    """The state of a request. A caller may use it for one request after the other."""

    def __init__(self, caller: Caller) -> None:
        self.caller = caller
        self.write = False
        """Whether the request is a write, which must not be executed twice."""
        self.patient = False
        """Whether the request may block at the leader for any time, so that MAX_LOSSES does not apply."""
        self.patience: Callable[[], float] = float
        """Returns for how many more seconds a patient request wants to wait."""
        self.waits_until = 0.0
        """After the loss of its stream, the request does not fail for lack of a leader before this loop time."""
        self.expires_at = math.inf
        """When the client gives up, if it has said so. Like `submitted_at`, this is a time of the monotonic clock."""
        self.submitted_at = 0.0
        """When the client of this write was last known to wait."""
        self.id = 0
        """The ID with which the request was last sent."""
        self.pending = False
        self.losses = 0
        """How many streams were lost while they carried this request."""
        self.is_suspect: Callable[[], bool] = bool
        """Returns whether the request is of a kind that could make a leader hang."""
        self.hung_link: MonitoredLink | None = None
        """The link to a leader that hangs, perhaps because of this request, which waits for it to answer again."""
        self.leader_hung = False
        """That leader has not come back, so the caller must not repeat what is suspect. Kept until `submit`."""
        self.deadline = 0.0
        """The loop time until which the request may wait; 0 if it has not had to wait."""
        self.interim: tuple[bytes, list[bytes]] | None = None
        self.executed = False

    def end(self) -> None:
        self.pending = self.executed = False
        self.losses = 0
        self.deadline = self.waits_until = 0.0
        self.interim = self.hung_link = None


@dataclass(slots=True)
class _Doubt:
    """The writes that were unanswered when a stream was lost."""

    ids: list[int]
    term: int
    deadline: float
    after: int
    """The receipts of these writes can only be in entries after this index."""
    index: int = -1
    """The last entry that can have the receipts; -1 until the leader of `term` has named that entry."""


class RelayClient:
    def __init__(self, store: Store, dial: Dial, origin: bytes, request_timeout: float) -> None:
        self.index = 0
        """The index of a committed entry that is at least as new as every answer so far."""
        self.streams = 0
        self.recovered = 0
        """Writes that were answered from the log after their stream was lost."""
        self.repeated = 0
        self.unknown = dict.fromkeys(UNKNOWN, 0)
        self._store = store
        self._outages = store.outages
        self._dial = dial
        self._origin = origin
        self._timeout = request_timeout
        self._loop = asyncio.get_running_loop()
        self._link: Link | None = None
        self._leader: Leader | None = None
        """The leader of `_link` or `_opening`."""
        self._leader_known = False
        """Whether this node knows a leader. If not, nothing is sent: this node may be cut off, and could not find out
        the outcome of a write."""
        self._term = 0
        self._opening: asyncio.Task[None] | None = None
        self._answered_to = 0
        """The receipts of all entries up to this index have come over `_link`."""
        self._due_at = math.inf
        """When the most urgent write of the next packet must have reached the leader."""
        self._last_id = 0
        self._last_lost = 0
        """The last request ID when a stream was last lost. Requests with greater IDs were sent over `_link`."""
        self._sent: dict[int, Request] = {}
        """The unanswered requests by ID, including the writes in doubt."""
        self._doubts: list[_Doubt] = []
        self._waiting: dict[Request, None] = {}
        self._receipts: list[bytes] = []
        self._silent_ticks = 0
        self._timer: asyncio.TimerHandle | None = None
        self._check_scheduled = False
        self._stopped = False
        self._dropped: dict[int, Request] = {}
        """Requests whose answers were dropped while they arrived. They fail in the next turn."""
        store.budget.sources.append(self._arriving)
        store.hooks.on_receipts.append(self._applied)
        store.hooks.on_serving.append(self.check_soon)

    @property
    def is_leader(self) -> bool:
        return self._store.serving

    @property
    def works(self) -> bool:
        """Whether a request would reach the leader now."""
        link = self._link
        if link is None or not self._leader_known:
            return False
        return link.stream.link is None or not link.stream.link.silent

    # requests

    def submit(self, request: Request, api: int, head: bytes, body: bytes) -> None:
        """Before a write, the caller must have consulted `Store.outages`."""
        request.pending, request.leader_hung = True, False
        request.submitted_at = self._outages.checked_at
        link = self._link
        if link is None or not self._leader_known:
            request.deadline = request.deadline or self._loop.time() + self._timeout
            self._waiting[request] = None
            self.check_soon()
            return
        self._last_id += 1
        request.id = self._last_id
        self._sent[request.id] = request
        if request.write:
            self._due_at = min(self._due_at, request.submitted_at + LATE_SECONDS, request.expires_at)
        link.send(api + (frames.WRITE if request.write else frames.READ), request.id, head, body)
        if self._timer is None:
            self._timer = self._loop.call_later(TICK_SECONDS, self._tick)

    def _deadline_ms(self) -> int:
        clock = self._outages.clock
        due_at, self._due_at = self._due_at, math.inf
        if due_at <= self._outages.resumed_at + LATE_SECONDS:
            return 1  # a write is from before the end of a pause, which the monotonic clock may not have counted
        seconds = min(due_at - clock.monotonic(), LATE_SECONDS)
        return max(1, clock.wall_ms() + int(1000 * seconds))

    def name_of(self, request: Request) -> bytes:
        """Return the `IncomingRequest.name` of a request that was sent."""
        return frames.request_name(self._origin, request.id)

    def signal(self, request: Request, api: int, head: bytes) -> None:
        """Send a message that the leader handles after the request. Without a stream nothing is sent, because the
        leader has forgotten the request."""
        if self._link is not None:
            self._link.send(api + frames.SIGNAL, request.id, head, b"")

    def withdraw(self, request: Request) -> bool:
        """Stop notifying the request's caller. Return whether the request may have been executed."""
        self._waiting.pop(request, None)
        request.end()
        if self._link is not None:
            self._link.drop_pieces(request.id)
        return (self._sent.pop(request.id, None) or self._dropped.pop(request.id, None)) is not None

    def _arriving(self) -> list[PartialFrame]:
        link = self._link
        return (
            []
            if link is None
            else [PartialFrame(link, request_id, self._drop_answer) for request_id in link.arrived_bytes]
        )

    def _drop_answer(self, request_id: int) -> None:
        """Fail a request whose answer was dropped. This happens in the next turn, because a caller must not be called
        during the request of another client."""
        reached("the answer to a forwarded request is dropped while it arrives")
        request = self._sent.pop(request_id, None)
        if request is not None:
            self._dropped[request_id] = request
            self._loop.call_soon(self._fail_dropped, request_id)

    def _fail_dropped(self, request_id: int) -> None:
        request = self._dropped.pop(request_id, None)
        if request is not None and request.write:
            self._give_up(request, "no_memory")
        elif request is not None:
            self._fail(request, frames.dropped(Fault.OVERLOAD))

    def _answer(self, request: Request, head: bytes, parts: list[bytes]) -> None:
        request.end()
        try:
            request.caller.answered(head, parts)
        except Exception:  # must not keep other clients from getting their answers
            log.exception("the answer to a forwarded request could not be passed on")

    def _fail(self, request: Request, error: KvError) -> None:
        request.end()
        request.caller.failed(error)

    def _give_up(self, request: Request, reason: str) -> None:
        reached("the outcome of a forwarded write stays unknown")
        self.unknown[reason] += 1
        code = Code.DROPPED if reason == "no_memory" else Code.FAILED
        self._fail(request, KvError(Fault.OUTCOME_UNKNOWN, UNKNOWN[reason], code=code))

    # answers

    def _received(self, packet: bytes) -> None:
        self._silent_ticks = 0
        arrived = frames.decode(packet)
        self.index = max(self.index, arrived.index)
        if not arrived.behind:
            self._answered_to = arrived.index
        self._take(arrived, self._link)

    def _applied(self, index: int, receipts: dict[bytes, bytes]) -> None:
        """Keep this node's receipts from an applied entry for the next turn, because clients must not be served while
        entries are being applied."""
        if self._sent and self._origin in receipts:
            self.index = max(self.index, index)
            if not self._receipts:
                self._loop.call_soon(self._take_receipts)
            self._receipts.append(receipts[self._origin])

    def _take_receipts(self) -> None:
        receipts, self._receipts = self._receipts, []
        for data in receipts:
            self._take(frames.decode(data), None)

    def _take(self, arrived: frames.Frames, link: Link | None) -> None:
        """Handle the frames of a link, or of the log. Most answers come both ways, and the first one counts."""
        for position, kind in enumerate(arrived.kinds):
            request_id, body = arrived.ids[position], arrived.bodies[position]
            request = self._sent.get(request_id)
            if link is not None and kind == frames.PIECE and request is not None:
                link.keep_piece(request_id, body)
                self._store.budget.note(len(body))
                continue
            parts = [body] if link is None else link.whole_body(request_id, body)
            if request is None:
                if link is not None and kind == frames.LATE:
                    self._list_wanted(link)
                continue
            head = arrived.heads[position]
            if kind == frames.ANSWER:
                del self._sent[request_id]
                if request_id <= self._last_lost:
                    reached("a forwarded write is answered from the log")
                    self.recovered += 1
                self._answer(request, head, parts)
            elif kind == frames.INTERIM:
                if request.interim is None or size_of(parts) >= size_of(request.interim[1]):  # else it is an older one
                    request.interim = head, parts
            elif kind == frames.EXECUTED:
                reached("a reply is too large for its receipt")
                request.executed = True
            elif kind == frames.FAILURE:
                del self._sent[request_id]
                error = frames.read_failure(head, b"".join(parts))
                if error.fault is Fault.OUTCOME_UNKNOWN and request.write:
                    self.unknown["no_memory" if error.code is Code.DROPPED else "no_majority"] += 1
                self._fail(request, error)

    def _list_wanted(self, link: Link) -> None:
        writes = [request for request in self._sent.values() if request.write]
        for request in writes:
            self._note_delay(request)
        wanted = [b"%d" % request.id for request in writes if not request.caller.has_left()]
        link.send(frames.WANTED, 0, b" ".join([b"%d" % self._last_id, *wanted]), b"")

    def _note_delay(self, request: Request) -> None:
        if request.write and not request.patient:
            self._outages.note_delay(request.submitted_at)

    # the fate of requests

    def check_soon(self) -> None:
        """Call this when the leader may have changed."""
        if not self._check_scheduled:
            self._check_scheduled = True
            self._loop.call_soon(self._check)

    def _tick(self) -> None:
        self._timer = None
        link = self._link
        if link is not None and not (self._doubts and self._loop.time() < self._doubts[-1].deadline):
            self._watch(link)
        self._check()

    def _watch(self, link: Link) -> None:
        """Close a silent stream while there is still time to find out the outcome of its requests."""
        watched = link.stream.link
        if watched is None or not watched.silent_seconds or not self._sent:
            self._silent_ticks = 0
            return
        self._silent_ticks += 1  # ticks, so that a pause of this process does not count as silence
        if self._silent_ticks * TICK_SECONDS > self._timeout / 2 and watched.silent:
            self._lose(link)

    def _check(self) -> None:
        self._check_scheduled = False
        self._take_receipts()
        self._follow_leader()
        now = self._loop.time()
        for doubt in list(self._doubts):
            self._resolve(doubt, now)
        self._judge_suspects(now)
        self._continue_waiting(now)
        if self._timer is None and (self._sent or self._waiting):
            urgent = bool(self._doubts) and now < self._doubts[-1].deadline
            self._timer = self._loop.call_later(DOUBT_TICK_SECONDS if urgent else TICK_SECONDS, self._tick)

    def _lose(self, link: Link) -> None:
        """Close the stream. Its unanswered reads wait for the next stream, and its unanswered writes are in doubt."""
        if link is not self._link:
            return
        self._link = None
        link.close()
        deadline = self._loop.time() + self._timeout - self._silent_ticks * TICK_SECONDS
        self._silent_ticks = 0
        doubt = _Doubt([], self._term, deadline, self._answered_to)
        unanswered = [request for request in self._sent.values() if request.id > self._last_lost]
        self._last_lost = self._last_id
        watched = link.stream.link
        for request in unanswered:
            request.losses += 1
            if watched is not None and watched.hangs and request.is_suspect():
                request.hung_link = watched
            if request.patient or request.losses <= MAX_LOSSES:
                request.deadline = deadline
            if request.patient:
                request.waits_until = self._loop.time() + min(request.patience(), MAX_PATIENCE)
            if request.write:
                doubt.ids.append(request.id)
            else:
                self._not_executed(request)
        if doubt.ids:
            self._doubts.append(doubt)
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        self.check_soon()

    def _resolve(self, doubt: _Doubt, now: float) -> None:
        """Retry the writes in doubt once the log shows that they were not executed, or fail them if it cannot tell."""
        applied = self._store.applied
        # The terms of a log never decrease, so no entry of the stream's term follows one of a later term.
        known = applied.term > doubt.term or 0 <= doubt.index <= applied.index
        if not known and now < doubt.deadline and not self._stopped:
            return
        ids, doubt.ids = doubt.ids, []
        for request_id in ids:
            request = self._sent.get(request_id)
            if request is None:
                continue
            if not known and now < request.waits_until and not (self._stopped or self._store.exclusion):
                reached("a blocked client waits for its node to return")
                doubt.ids.append(request_id)
            elif request.executed or not known or applied.snapshot_index > doubt.after:
                del self._sent[request_id]
                self._give_up(request, "large_reply" if request.executed else "snapshot" if known else "no_majority")
            else:
                self._not_executed(request)
        if not doubt.ids:
            self._doubts.remove(doubt)

    def _not_executed(self, request: Request) -> None:
        if self._sent.pop(request.id, None) is None:
            return  # the request's client was closed while another client was answered
        self._wait_or_answer(request)

    def _wait_or_answer(self, request: Request) -> None:
        if request.interim is None or request.hung_link is not None:
            self._waiting[request] = None
        else:
            reached("a lost request is answered with its interim replies")
            waits_until = request.waits_until
            self._answer(request, request.interim[0], request.interim[1])
            if request.pending:  # a blocking command in another form
                request.waits_until = waits_until

    def _judge_suspects(self, now: float) -> None:
        """End the wait of each suspect request whose former leader has come back, or has not done so in time."""
        for request in list(self._waiting):
            link = request.hung_link
            if link is not None and (not link.late or now >= request.deadline or self._stopped):
                request.hung_link, request.leader_hung = None, link.late
                request.deadline = max(request.deadline, now + TICK_SECONDS)
                del self._waiting[request]
                self._wait_or_answer(request)

    def _continue_waiting(self, now: float) -> None:
        store = self._store
        ready = (self._link is not None and self._leader_known) or store.serving
        exclusion, leaderless = store.exclusion, store.leaderless
        for request in list(self._waiting):
            late = ((leaderless or now >= request.deadline) and now >= request.waits_until) or self._stopped
            if request not in self._waiting or request.hung_link is not None or not (ready or late or exclusion):
                continue
            del self._waiting[request]
            if exclusion:
                self._fail(request, KvError(Fault.NO_QUORUM, f"this node is excluded from its cluster: {exclusion}"))
            elif late:
                self._fail(request, KvError(Fault.NO_QUORUM, NO_LEADER))
            else:
                self.repeated += request.losses > 0
                request.pending = False
                self._note_delay(request)
                request.caller.again()
                if not request.pending:
                    request.end()

    # the stream

    def _follow_leader(self) -> None:
        """Close the stream to a former leader, and open one to the present leader."""
        store = self._store
        unwanted = store.serving or self._stopped or bool(store.exclusion)
        leader = None if unwanted else store.leader()
        self._leader_known = leader is not None
        link = self._link
        # While no leader is known, the former one may still be the leader.
        if link is not None and (unwanted or store.applied.term > self._term or _differs(leader, self._leader)):
            self._lose(link)
        if self._opening is not None and leader != self._leader:
            self._opening.cancel()
            self._opening = None
        if leader is not None:
            self._begin_opening(leader)

    def _begin_opening(self, leader: Leader) -> None:
        if self._link is None and self._opening is None:
            self._leader = leader
            self._opening = self._loop.create_task(self._keep_trying(leader), name=f"relay to {leader.id}")

    async def _keep_trying(self, leader: Leader) -> None:
        backoff = Backoff(FIRST_PAUSE, MAX_PAUSE)
        while True:
            try:
                async with asyncio.timeout(self._timeout):
                    await self._open(leader)
            except STREAM_ERRORS as error:
                log.debug("no relay to %s at %s: %s", leader.id, leader.address, error)
            else:
                return
            await asyncio.sleep(backoff.next_pause())

    async def _open(self, leader: Leader) -> None:
        stream = await self._dial(leader.id)
        link = Link(stream, int, self._deadline_ms)
        try:
            await stream.write(pb.Opening(origin=self._origin).SerializeToString())
            packet = await stream.read()
            if packet is None:
                raise ConnectionResetError("it is not the leader")
            welcome = pb.Welcome.FromString(packet)
            if welcome.term < self._store.applied.term:
                raise ConnectionResetError("it is a former leader")
        except BaseException:
            link.close()
            raise
        self._link, self._term, self._opening = link, welcome.term, None
        self.streams += 1
        self.index = max(self.index, welcome.index)
        self._answered_to = welcome.index
        for doubt in self._doubts:
            if doubt.term == welcome.term and doubt.index < 0:
                reached("a new stream to the same leader ends a doubt")
                doubt.index = welcome.index
        stream.closed.add_done_callback(lambda _: self._lose(link))
        stream.receive(self._received, link.flush_soon)
        self.check_soon()

    def stop(self) -> None:
        """Close the stream, and fail all requests."""
        self._stopped = True
        self._check()


def _differs(leader: Leader | None, known: Leader | None) -> bool:
    return leader is not None and known is not None and leader.id != known.id
