"""The output of one client: replies in the order of the commands, pushes between them, and the limits on both.

Replies that wait for a commit are in `outbox`; those of one pipeline are sent together. Replies that wait for nothing
are sent at the end of the turn, together with those to other clients (`Sender.send_later`); all other output is sent at
once, after them. Pushes are written at the end of the turn, and never into the middle of a reply.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Iterable
from typing import Final

from elastickv.config import OutputLimit
from elastickv.network.writing import write_or_abort
from elastickv.process import allocator
from elastickv.redis_api.client.owner import Owner
from elastickv.redis_api.client.pending import PendingReplies, bytes_of
from elastickv.redis_api.codecs.errors import REPLY_LOST
from elastickv.redis_api.codecs.pieces import Pieces
from elastickv.redis_api.codecs.replies import NO_REPLY, QUEUED, Raw, encode
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.footprint import WORD_BYTES, length_of
from elastickv.redis_api.execution.large_commands import log_reply
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

PAUSE_SECONDS: Final = 0.002
"""How long a long reply pauses while the client does not read."""
_TRIM_BYTES: Final = 48 << 20
"""The memory of a longer reply is returned in steps. Otherwise the allocator would return all of it at the end."""


class Sender:
    """Writes the output of all clients that waits for the end of the turn."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self._pushing: list[Output] = []
        self._sending: list[Output] = []
        self._sending_since = 0

    def send_later(self, output: Output, now: int) -> None:
        """Call `output.send_unsent` at the end of the turn, with those of other clients. `now` is in
        `stopwatch_ns()`.

        Replies that are sent one right after the other cost less CPU, because the clients do not fall asleep in
        between (docs/decisions/0041). After `gather_ns` they are sent in any case, so that none waits for slow commands
        of other clients.
        """
        sending = self._sending
        if not sending:
            self.loop.call_soon(self.send_all)
            self._sending_since = now
        elif now - self._sending_since > THRESHOLDS.gather_ns:
            self.send_all()
            self._sending_since = now
        self._sending.append(output)

    def send_all(self) -> None:
        """Send the replies of all clients for which `send_later` was called."""
        sending, self._sending = self._sending, []
        for output in sending:
            output.send_unsent()

    def push_later(self, output: Output) -> None:
        """Call `output.write_pushes` at the end of this turn of the loop."""
        if not self._pushing:
            self.loop.call_soon(self._write_pushes)
        self._pushing.append(output)

    def _write_pushes(self) -> None:
        pushing, self._pushing = self._pushing, []
        for output in pushing:
            output.write_pushes()


class Output:
    __slots__ = (
        "_call",
        "_held_bytes",
        "_mid_reply",
        "_owner",
        "_push_bytes",
        "_pushes",
        "_sender",
        "_session",
        "_soft_since",
        "_state",
        "_stats",
        "_unsent",
        "on_resume",
        "outbox",
        "owed",
        "paused",
        "reply_owed",
        "transport",
    )

    def __init__(self, sender: Sender, owner: Owner) -> None:
        self._sender = sender
        self._session = session = owner.session
        self._owner = owner
        self._state = session.state
        self._stats = session.state.stats
        self._call = session.call
        self.transport: asyncio.Transport | None = None
        """None before the client has connected, and after the connection was closed on this side."""
        self.on_resume: Callable[[], None] | None = None
        """Called once, when the client reads again."""
        self.paused = False
        """The client does not read its replies."""
        self.outbox: deque[PendingReplies] = deque()
        """Replies that may not be sent yet."""
        self.reply_owed = False
        """The reply to the last request is not in the outbox, or not as a whole. Later requests wait."""
        self.owed: Iterable[bytes] = ()
        """The unsent parts of the owed reply, if they are known."""
        self._unsent: list[bytes] = []
        """Replies that are sent at the end of the turn."""
        self._held_bytes = 0
        """The size of `Session.held_pushes`."""
        self._pushes: list[bytes] = []
        """Pushes that are written at the end of the turn, or after the reply that is being written."""
        self._push_bytes = 0
        self._mid_reply = False
        """A long reply is being written."""
        self._soft_since = 0.0
        """Loop time since which the output has been above the soft limit; 0 when it is below."""

    def take_reply(self, argv: Words, reply: object) -> bytes:
        """Encode the reply to a command, unless CLIENT REPLY has turned it off."""
        session = self._session
        if session.plain:
            return b"" if reply is NO_REPLY else self.encode(argv, reply)
        silent = session.muted or session.skipping
        if silent and type(reply) is Raw and argv[0].lower().endswith(b"subscribe"):
            silent = False  # confirmations of subscriptions are pushes, which CLIENT REPLY does not turn off
        session.skipping = session.skip_next
        session.skip_next = False
        session.update_mode()
        return b"" if silent or reply is NO_REPLY else self.encode(argv, reply)

    def encode(self, argv: Words, reply: object) -> bytes:
        try:
            part = encode(reply, self._call.protocol)
        except Exception as error:
            log.error("a reply to client %d could not be encoded", self._session.id, exc_info=error)
            return encode(REPLY_LOST)
        if len(part) >= self._state.logs.large_replies.least and reply is not QUEUED:
            log_reply(self._session, argv, len(part))
        return part

    def send_reply(self, part: bytes, arrived_at: int = 0, wrote: bool = False) -> None:
        """Send a reply that only waits for the replies before it."""
        self.outbox.append(PendingReplies([part], arrived_at, wrote))
        self.flush()

    def push_out(self, data: bytes) -> None:
        held = self._session.held_pushes
        if held is None:
            self.push_unheld(data)
            return
        self._held_bytes = len(data) + (self._held_bytes if held else 0)
        held.append(data)
        self._state.budget.note(len(data))
        if self._held_bytes > self._state.limits.push_hard_bytes:
            self.cut_off()

    def push_unheld(self, data: bytes) -> None:
        pushes = self._pushes
        if not pushes:
            self._sender.push_later(self)
        pushes.append(data)
        self._push_bytes += len(data)
        self._state.budget.note(len(data) + WORD_BYTES)
        if self._push_bytes > self._state.limits.push_hard_bytes:
            self.cut_off()

    @property
    def has_pushes(self) -> bool:
        """Whether pushes wait, or invalidations would have to."""
        reads = self._session.unsent_reads
        return bool(self._pushes) or (reads is not None and bool(reads.requests))

    def release_pushes(self) -> None:
        """Write the pushes that had to wait for replies, if these have been sent. Call this between requests."""
        reads = self._session.unsent_reads
        if reads is not None:
            if not (self.reply_owed or self._owner.forwarder.unanswered):
                reads.end_request()
            reads.release()
        self.write_pushes()

    def has_sent(self, replies: PendingReplies) -> bool:
        """Whether the replies of a turn have entered the outbox and left it."""
        return replies.before is not None and replies not in self.outbox

    def write_pushes(self) -> None:
        """Write the pushes of this turn, or keep them while a reply has been sent only in part."""
        pushes = self._pushes
        transport = self.transport
        if transport is None:
            pushes.clear()
            self._push_bytes = 0
            return
        if not pushes or self._mid_reply:
            return
        data = pushes[0] if len(pushes) == 1 else b"".join(pushes)
        pushes.clear()
        self._push_bytes = 0
        self._stats.bytes_out += len(data)
        self._session.bytes_out += len(data)
        self._send(data)
        if transport.get_write_buffer_size() > self._state.limits.push_hard_bytes:
            self.cut_off()

    def count_replies(self, number: int, ns: int, wrote: bool) -> None:
        """Note how long the client has waited for replies."""
        if self._session.measured:
            stats = self._stats
            (stats.writes if wrote else stats.reads).observe(ns, number)

    def write(self, parts: list[bytes], now: int = 0) -> int:
        """Send replies at once or, if `now` is given in `stopwatch_ns()`, at the end of the turn. Return their
        size."""
        if self._pushes:
            self.write_pushes()
        data = parts[0] if len(parts) == 1 else b"".join(parts)
        size = len(data)
        if not size:
            return 0
        self._stats.bytes_out += size
        self._session.bytes_out += size
        if self._state.limits.output_limited:
            self.check_output(size)
        unsent = self._unsent
        if not now or size > THRESHOLDS.unsent_bytes or len(unsent) >= THRESHOLDS.unsent_writes:
            self._send(data)
        else:
            if not unsent:
                self._sender.send_later(self, now)
            unsent.append(data)
        self._state.budget.note(size)
        return size

    def _send(self, data: bytes) -> None:
        """Write to the transport, after everything that waits for the end of the turn."""
        if self._unsent:
            self._unsent.append(data)
            self.send_unsent()
        elif self.transport is not None:
            write_or_abort(self.transport, data)

    def send_unsent(self) -> None:
        unsent = self._unsent
        if unsent and self.transport is not None:
            data = unsent[0] if len(unsent) == 1 else b"".join(unsent)
            unsent.clear()
            write_or_abort(self.transport, data)

    def pass_through(self, data: bytes) -> None:
        """Send replies of the leader as they came. `data` may end in the middle of a reply, so no push is added."""
        self._stats.bytes_out += len(data)
        self._session.bytes_out += len(data)
        self._send(data)
        self._state.budget.note(len(data))
        if self._state.limits.output_limited:
            self.check_output()

    def write_last(self, data: bytes) -> None:
        self._mid_reply = True
        self._stats.bytes_out += len(data)
        self._send(data)

    async def write_in_pieces(self, reply: Pieces) -> None:
        """Write a long reply as fast as the client reads it, with turns for other clients in between."""
        self.owed = left = reply.parts
        freed = 0
        if self._state.limits.output_limited:
            self.check_output(sum(map(len, left)))
        while left and self.transport is not None:
            if self.paused:
                await asyncio.sleep(PAUSE_SECONDS)
                continue
            self._mid_reply = True
            piece: list[bytes] = []
            size = 0
            while left and size < THRESHOLDS.piece_bytes:
                size += len(left[0])
                piece.append(left.popleft())
            self.pass_through(b"".join(piece))
            freed += size
            if freed >= _TRIM_BYTES:
                freed = 0
                await asyncio.to_thread(allocator.trim)
            await asyncio.sleep(0)
        self._mid_reply, self.owed = False, ()
        self.write_pushes()

    def flush(self) -> None:
        """Send the replies at the head of the outbox that wait for nothing."""
        outbox = self.outbox
        parts: list[bytes] = []
        now = self._state.stopwatch_ns()
        while outbox:
            first = outbox[0]
            if first.ticket is not None or first.retry:
                break
            parts += first.parts
            if first.arrived_at:
                self.count_replies(len(first.parts), now - first.arrived_at, first.wrote)
            outbox.popleft()
        if parts:
            self.write(parts, now if self._owner.backlog else 0)
        if self._session.unsent_reads is not None:
            self._session.unsent_reads.release()
        if self._session.closing and not outbox and not self.reply_owed:
            self._owner.close()

    def close(self) -> None:
        """Send what waits for the end of the turn, and ignore all later output."""
        self.send_unsent()
        self.transport = None

    def discard(self) -> None:
        """Drop what has not been sent, and ignore all later output."""
        self.transport = None
        self._unsent.clear()
        if isinstance(self.owed, deque):
            self.owed.clear()
        self.owed = ()

    # limits

    def output_bytes(self) -> int:
        transport = self.transport
        waiting = self._push_bytes + length_of(self._unsent)
        for pending in self.outbox:
            waiting += length_of(pending.parts)
        return waiting + (transport.get_write_buffer_size() if transport is not None else 0)

    def held_bytes(self) -> int:
        """Return the memory of all output, and of the requests whose replies wait."""
        size = self.output_bytes() + WORD_BYTES * len(self._pushes)
        for pending in self.outbox:
            size += bytes_of(pending.requests) + WORD_BYTES * len(pending.parts)
        for part in self.owed:
            size += len(part)
        return size + (self._held_bytes if self._session.held_pushes else 0)

    @property
    def limit(self) -> OutputLimit:
        limits = self._state.limits.output
        return limits.pubsub if self._session.subscriptions else limits.normal

    def check_output(self, more: int = 0) -> None:
        """Disconnect a client whose unread replies, with `more` bytes, exceed client-output-buffer-limit."""
        limit = self.limit
        held = self.output_bytes() + more
        now = self._sender.loop.time()
        over = 0 < limit.hard_bytes < held
        if 0 < limit.soft_bytes < held:
            self._soft_since = self._soft_since or now
            over = over or now - self._soft_since >= limit.soft_seconds
        else:
            self._soft_since = 0.0
        if over:
            self.cut_off()

    def cut_off(self) -> None:
        if self.transport is not None:
            log.warning(
                "client %d at %s closed: its replies exceed client-output-buffer-limit",
                self._session.id,
                self._session.who()[0],
            )
            self._stats.output_limit_disconnections += 1
            self._owner.abort()

    def resume(self) -> None:
        """Note that the client reads its replies again."""
        self.paused = False
        self._soft_since = 0.0
        then, self.on_resume = self.on_resume, None
        if then is not None:
            then()
