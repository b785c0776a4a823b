"""The input of one client on its way to the backlog, the limits on it, and when the socket is read.

While too many commands wait for this node, the socket is not read, which slows the client down. But if they wait for
something that the client may do only after it has written everything, its further input is read and held unparsed.
"""

from __future__ import annotations

import asyncio
import logging

from elastickv.network.held_input import HeldInput
from elastickv.redis_api.client.forwarding.forwarder import Forwarder
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.owner import Owner
from elastickv.redis_api.client.pending import Answered
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.codecs.resp import Parser, Words
from elastickv.redis_api.execution.blocking import BlockedClient
from elastickv.redis_api.execution.footprint import WORD_BYTES
from elastickv.redis_api.execution.large_commands import log_requests
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)


class Input:
    def __init__(self, hub: Hub, owner: Owner, output: Output, forwarder: Forwarder) -> None:
        self._loop = hub.loop
        self._state = hub.state
        self._owner = owner
        self._session = owner.session
        self._backlog = owner.backlog
        self._output = output
        self._forwarder = forwarder
        self.transport: asyncio.Transport | None = None
        self.parser = Parser(hub.state.limits.max_bulk_bytes, hub.state.view.most_bytes, hub.refuse_large)
        self.held = HeldInput()
        self.unfinished = 0
        """Bytes that were received of an incomplete command."""
        self.recent_bytes = 0
        """Bytes that were parsed since the connection has forgotten its last command."""
        self._backlog_bytes = 0
        """Bytes of the commands that have entered the backlog since it was empty."""
        self.reading = True
        self.ended = False
        """The client will send nothing more."""
        self.closed = False
        """The connection is being closed on this side, and nothing more is executed."""

    def hold(self, data: bytes) -> bool:
        """Keep input for later if it must not be parsed now, and return whether that is so."""
        if not (self.held.size or ((self._backlog or self.parser.waiting) and self._waits_for_client())):
            return False
        self._session.last_active_at = self._state.stopwatch_ns()
        self.held.add(data)
        self._state.budget.note(len(data))
        if self.within_limit():
            self.adjust_reading()
        return True

    def take_held(self) -> bytes:
        """Remove and return the next piece of the held input; b"" if none may be parsed now."""
        return self.held.take() if self.held.size and self._takes_commands() else b""

    def parse(self, data: bytes) -> list[Words]:
        """Return the commands that `data` completes."""
        self.recent_bytes += len(data)
        commands = self.parser.feed(data)
        if self.unfinished + len(data) >= self._state.logs.large_requests.least:
            log_requests(self._session, commands)
        return commands

    def add(self, data: bytes, commands: list[Words]) -> bool:
        """Append the commands that were parsed from `data` to the backlog, and return whether there are any."""
        if not commands:
            return False
        whole = not self.unfinished and self.parser.idle and self.parser.error is None
        if whole and not self._backlog and not self._state.store.serving:
            self._forwarder.raw = (data, commands)
        self._backlog_bytes = self.unfinished + len(data) + (self._backlog_bytes if self._backlog else 0)
        self.unfinished = 0
        self._backlog.extend(commands)
        return True

    def check_rest(self, received: int) -> bool:
        """Handle incomplete and malformed input after a read. Return whether an error was added to the backlog."""
        if self.parser.error:
            self._refuse_malformed()
            return True
        if self.parser.idle:
            self.unfinished = 0  # the rest of a refused command may have ended
        else:
            self._count_unfinished(received)
        return False

    def parse_rest(self) -> bool:
        """Parse the input after a command that may have authenticated the client; return whether there are commands."""
        parser = self.parser
        if not parser.waiting:
            return False
        commands = parser.resume()
        log_requests(self._session, commands)
        self._backlog.extend(commands)
        if parser.error:
            self._refuse_malformed()
        return bool(self._backlog)

    def _refuse_malformed(self) -> None:
        """Answer malformed input with an error, after all other replies, and close the connection."""
        error = RedisError(b"ERR " + (self.parser.error or b""))
        self.parser.error = b""
        self._state.stats.error(error.text)
        self._backlog.append(Answered(encode(error), last=True))

    def _count_unfinished(self, received: int) -> None:
        """Count the bytes of an incomplete command, and close the connection when they exceed the limit."""
        self.unfinished += received
        if (
            self.within_limit()
            and received >= THRESHOLDS.large_input_bytes
            and self.reading
            and self.transport is not None
        ):
            # libuv reads up to 32 times before other clients get a turn, and many small arguments take long to parse.
            self.reading = False
            self.transport.pause_reading()
            self._loop.call_soon(self.adjust_reading)

    def within_limit(self) -> bool:
        """Return False, and close the connection, if too much input has not been executed. As in Valkey, this
        includes what MULTI has queued."""
        session = self._session
        queued = 0 if session.queue is None else session.queue_bytes
        if self.unfinished + self.held.size + queued > self._state.limits.query_buffer_limit and not self.closed:
            log.warning(
                "client %d at %s closed: its input exceeds client-query-buffer-limit", session.id, session.who()[0]
            )
            self._state.stats.input_limit_disconnections += 1
            self._owner.abort()
        return not self.closed

    def held_bytes(self) -> int:
        """Return the memory of the input that has not become commands yet."""
        parser = self.parser
        unfinished = 0 if parser.discards else max(self.unfinished, len(parser.rest))
        return self.held.size + unfinished + WORD_BYTES * parser.words

    # flow

    def adjust_reading(self) -> None:
        """Stop reading from the socket while too many commands or replies are waiting, and resume afterwards."""
        transport = self.transport
        if transport is None or self.closed:
            return
        wanted = self._takes_commands()
        if self.held.size:
            if wanted:
                self._owner.wake()
            wanted = False
        wanted = wanted or self._waits_for_client()
        if wanted != self.reading and not self.ended:
            self.reading = wanted
            if wanted:
                transport.resume_reading()
            else:
                transport.pause_reading()

    def resume(self) -> None:
        """Read again, whatever waits, because the connection is being closed."""
        if not self.reading and self.transport is not None:
            self.reading = True
            self.transport.resume_reading()

    def _takes_commands(self) -> bool:
        """Return whether so little waits that more input may be parsed."""
        session = self._session
        return not (
            self._output.paused
            or self.parser.waiting
            or len(self._backlog) > THRESHOLDS.backlog_commands
            or (self._backlog and self._backlog_bytes > THRESHOLDS.backlog_bytes)
            or len(self._output.outbox) > THRESHOLDS.outbox_turns
            or (self._backlog and ((self._state.view.overloaded and not session.blocked) or self._waits_for_client()))
        )

    def _waits_for_client(self) -> bool:
        """Return whether the next command waits for something that the client may do only after it has written
        everything: read its replies, add the element that it waits for, or end CLIENT PAUSE.

        Clients that have not authenticated get no memory for this."""
        session = self._session
        if not session.authenticated:
            return False
        paused = bool(self._backlog) and self._state.pause.active
        return self._output.paused or type(session.blocked) is BlockedClient or paused or self._forwarder.waits_for_keys
