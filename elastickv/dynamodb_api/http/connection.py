"""The connection of a client. The responses are sent in the order of the requests.

All requests that arrive together are executed together. Their writes are in one log entry, and their responses wait for
one ticket.

A connection has three independent states. `phase` only moves down:

    OPEN       It accepts requests.
    STOPPING   The node stops. The next response says "Connection: close".
    ENDED      The client has closed its side, but some of its input is still held.
    CLOSING    Input is ignored, and the connection is closed after the last response. If that refuses a request, the
               client gets time to close it first.
    FINISHING  The same, without waiting for the client.

`_input` says whether the socket is read (`_adjust_reading`):

    READING    Yes. While the client does not read its responses, its input is only held.
    PAUSED     Not until the connection takes requests again.
    RESTING    Not until the next turn of the event loop, which first continues with the held input.

`_backlog` is about requests that were received, but not executed in their turn:

    EMPTY      There are none. Only then further ones are taken.
    SCHEDULED  They continue in the next turn.
    STALLED    They wait until some responses have been sent and read.
"""

from __future__ import annotations

import asyncio
import socket
from collections import deque
from functools import partial
from typing import Any, Final, cast

from elastickv.dynamodb_api.http.context import Context, LongRequest
from elastickv.dynamodb_api.http.dispatch import Exchange, Verify, set_error
from elastickv.dynamodb_api.http.http1 import CONTINUE, MAX_BODY_BYTES, RequestReader
from elastickv.dynamodb_api.http.relaying import RelayedRequest
from elastickv.dynamodb_api.model.request import Request
from elastickv.errors import Fault, KvError
from elastickv.kv.clients.outages import Presence
from elastickv.kv.ports import Ticket
from elastickv.network.closing import IDLE_SECONDS, end_output, has_unread_input
from elastickv.network.held_input import HeldInput
from elastickv.network.writing import write_or_abort
from elastickv.process.budget import FREEING_SECONDS, connection_bytes
from elastickv.thresholds import THRESHOLDS

REFUSED_KEYS: Final = frozenset({"UnrecognizedClientException", "InvalidSignatureException"})
"""The exceptions for an unknown access key and a wrong secret."""
MAX_DISCARDED: Final = 64 << 20
"""The server reads and ignores up to this many bytes after it has refused a request. If it closed the connection while
the client is sending, the client would not read the response but repeat the request."""
_REQUEST_BYTES: Final = 2048
"""The approximate memory of a request's objects, including its headers."""

# Numbers, because the members of an enum are slow in code that is not compiled.
OPEN: Final = 0
STOPPING: Final = 1
ENDED: Final = 2
CLOSING: Final = 3
FINISHING: Final = 4

READING: Final = 5
PAUSED: Final = 6
RESTING: Final = 7

EMPTY: Final = 8
SCHEDULED: Final = 9
STALLED: Final = 10


class Connection(asyncio.Protocol):
    def __init__(self, context: Context) -> None:
        self._context = context
        self.phase = OPEN
        self._input = READING
        self._backlog = EMPTY
        self._client = ""
        self._reader = RequestReader()
        self._outbox: deque[Exchange] = deque()
        """Requests whose responses are not sent yet, oldest first."""
        self._postponed: list[Request] = []
        """Postponed requests that are parsed already. The others are in the reader."""
        self._long = 0
        """The number of requests that wait for `LongRequests`. Later requests wait there, too, to keep their order."""
        self._transport: asyncio.Transport | None = None
        self._congested = False
        """The client does not read its responses fast enough."""
        self.held = HeldInput()
        """Unparsed input that arrived while the client did not read its responses. Some clients only read after they
        have written everything."""
        self._presence = Presence(context.store.outages, self.held, self._rest)
        self._discarded = 0
        self._buffered_bytes = 0
        """The bytes of incomplete requests, and of large requests that wait for their responses, for the memory
        budget."""
        self._own_bytes = 0
        """The memory of the idle connection; 0 once it is closed."""
        self.last_active = 0.0
        self.receiving_since = 0.0
        """When the client began to send the incomplete request; 0 when there is none."""

    # the transport

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)  # uvloop's class does not inherit from asyncio.Transport
        self._presence.attach(transport)
        if peer := transport.get_extra_info("peername"):
            self._client = f"{peer[0]}:{peer[1]}"
        raw_socket = transport.get_extra_info("socket")
        if raw_socket is not None:
            raw_socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.last_active = self._context.loop.time()
        if not self._context.admit(self, transport):
            self._transport.abort()
            return
        self._own_bytes = connection_bytes(transport)
        self._context.budget.note(self._own_bytes)

    def connection_lost(self, error: Exception | None) -> None:
        transport = self._presence.replace_client(self, self._has_waiting_write) if self.is_open else None
        if transport is None:
            self._end()
            return
        self._transport = transport
        self.eof_received()
        self.resume_writing()

    def _has_waiting_write(self) -> bool:
        """Return whether a write may still have to be executed. The pipeline of a client that has stopped reading does
        not count."""
        if self._congested:
            return False
        if self._backlog != EMPTY or (self.held.size and self.phase < CLOSING):
            return True
        return any(exchange.route is None or exchange.route.write for exchange in self._outbox)

    def _end(self) -> None:
        self._own_bytes = 0
        self._postponed = []
        self._context.connections.discard(self)
        self._context.unfinished.update(self, 0)
        self._buffered_bytes = 0
        self._reader.close()
        self.held.clear()
        self._transport = None
        self._presence.close()
        for caller in self._long_callers():
            self._context.long_requests.abandon(caller)
        self._outbox.clear()

    def _long_callers(self) -> list[LongRequest]:
        return [exchange.ticket for exchange in self._outbox if isinstance(exchange.ticket, LongRequest)]

    def _watch_cold_reads(self) -> None:
        if self._long and self.is_open:
            self._context.loop.call_later(THRESHOLDS.half_closed_ns / 1e9, self._drop_cold_reads)

    def _drop_cold_reads(self) -> None:
        """A client that has closed its side has most likely left, so its reads must not keep the disk busy."""
        waits_for_disk = any(self._context.long_requests.waits_for_disk(caller) for caller in self._long_callers())
        if waits_for_disk and not self._has_waiting_write():
            self.abort()
        else:
            self._watch_cold_reads()

    def eof_received(self) -> bool:
        self._watch_cold_reads()
        if self.held.size and self.phase < CLOSING:
            self.phase = ENDED
        else:
            self.finish()
        # Keep the connection open for outstanding responses. TLS always closes both sides.
        return self._transport is not None and self._transport.can_write_eof()

    def pause_writing(self) -> None:
        self._congested = True
        self._adjust_reading()

    def resume_writing(self) -> None:
        self._congested = False
        if self._backlog == STALLED:
            self._resume()
        self._adjust_reading()

    def _resume(self) -> None:
        """Continue with the postponed requests, because the client has read some responses."""
        self._backlog = SCHEDULED
        self._context.loop.call_soon(self._execute_postponed)

    def _adjust_reading(self) -> None:
        transport = self._transport
        if transport is None or transport.is_closing():
            return
        if self.phase >= CLOSING:
            self.held.clear()
        if self._input == RESTING:
            return
        wanted = self._takes_requests()
        if wanted and self.held.size:
            self._rest()
        else:
            self._set_input(READING if (wanted or self._congested) and self.phase != ENDED else PAUSED)

    def _set_input(self, state: int) -> None:
        before, self._input, transport = self._input, state, self._transport
        if state == before or transport is None or transport.is_closing():
            return
        if state == READING:
            transport.resume_reading()
        elif before == READING:
            transport.pause_reading()

    def _takes_requests(self) -> bool:
        outbox = self._outbox
        return not (
            self._backlog != EMPTY
            or self._congested
            or len(outbox) >= THRESHOLDS.http_pipelined
            or (outbox and self._buffered_bytes > MAX_BODY_BYTES)
        )

    def _rest(self) -> None:
        if self._input != RESTING:
            self._set_input(RESTING)
            self._context.loop.call_soon(self._end_rest)

    def _end_rest(self) -> None:
        """Continue with one piece of the held input, as if it had been read now."""
        self._input = PAUSED
        if self.held.size and self.phase < CLOSING and self._takes_requests():
            self.last_active = self._context.loop.time()
            self._parse(self.held.take())
            self._update_budget()
            if self.phase == ENDED and not self.held.size:
                self.finish()
        self._adjust_reading()

    @property
    def busy(self) -> bool:
        """Whether some responses are not sent yet."""
        return bool(self._outbox)

    def finish(self) -> None:
        """Accept no more requests, and close the connection when all responses are sent."""
        self.phase = FINISHING
        self._close_if_done()

    def _refuse_input(self) -> None:
        self.phase = FINISHING if self.phase in (ENDED, FINISHING) else CLOSING

    def close_between_requests(self) -> bool:
        """Close the connection after the next request, whose response says so, or because the client sends none. Return
        whether the connection is closed; if not, call this again."""
        transport = self._transport
        if transport is None or transport.is_closing():
            return transport is None or not transport.get_write_buffer_size()
        is_busy = bool(self._outbox or self._backlog != EMPTY or self._reader.buffered_bytes or self.held.size)
        if is_busy:
            self.last_active = self._context.loop.time()
        if self.phase >= CLOSING:
            return not (is_busy or transport.get_write_buffer_size())
        self.phase = max(self.phase, STOPPING)
        is_idle = self._context.loop.time() - self.last_active > IDLE_SECONDS
        if is_idle and not is_busy and not has_unread_input(transport):
            self._refuse_input()
            end_output(transport)
        return False

    def abort(self) -> None:
        self._own_bytes = 0
        if self._transport is not None:
            self._transport.abort()

    def held_bytes(self) -> int:
        transport = self._transport
        if not self._own_bytes or transport is None:
            return 0
        size = self._own_bytes + self.held.size + self._reader.buffered_bytes + len(self._reader.unparsed)
        for request in self._postponed:
            size += _REQUEST_BYTES + len(request.encoded_body)
        for exchange in self._outbox:
            size += _REQUEST_BYTES + len(exchange.request.encoded_body) + len(exchange.response)
        return size + transport.get_write_buffer_size()

    def is_protected(self) -> bool:
        return False

    def shed(self) -> str:
        self.abort()
        return f"DynamoDB client {self._client} was closed"

    def _close_if_done(self) -> None:
        transport = self._transport
        if self.phase >= CLOSING and not self._outbox and self._backlog == EMPTY and transport is not None:
            if self._reader.failed and self.phase == CLOSING:
                # The client may still be sending. It gets time to read the response and to close the connection.
                self.receiving_since = self._context.loop.time()
                end_output(transport)
            else:
                transport.close()

    # requests

    def data_received(self, data: bytes) -> None:
        if self.phase >= CLOSING:
            self._discarded += len(data)
            if self._discarded > MAX_DISCARDED:
                self.abort()
            return
        self._presence.note_input(len(data), self._reader.buffered_bytes)
        self.last_active = self._context.loop.time()
        if self._congested or self.held.size:
            self.receiving_since = 0.0
            self.held.add(data)
            self._update_budget()
        else:
            self._parse(data)
        self._context.budget.note(_REQUEST_BYTES + 2 * len(data))

    def _parse(self, data: bytes) -> None:
        reader = self._reader
        requests = reader.feed(data)
        if reader.wants_continue:
            reader.wants_continue = False
            if self._transport is not None and not self._outbox:
                self._transport.write(CONTINUE)
        if requests:
            self._serve(requests)
        if reader.buffered_bytes or self._buffered_bytes:
            self._count_bytes(len(data), new_request=bool(requests))
            if reader.buffered_bytes > THRESHOLDS.copied_bytes and len(data) > THRESHOLDS.http_piece_bytes:
                self._rest()  # the event loop would read up to 8 MB in one turn

    def _serve(self, requests: list[Request]) -> None:
        """Execute the requests together, but postpone the rest when they take long, so that other clients need not
        wait."""
        executed: list[Exchange] = []
        turn_end = 0
        turns = self._context.store.turns
        if self.phase == STOPPING and requests and not self._reader.unparsed:
            requests[-1].keep_alive = False
        for position, request in enumerate(requests):
            if self._context.budget.crowded or turns.is_over:
                self._postponed = requests[position:]
                break
            if position:
                now = self._context.clock.stopwatch_ns()
                turn_end = turn_end or now + THRESHOLDS.slice_ns
                if now > turn_end:
                    self._postponed = requests[position:]
                    break
            self._handle(request, executed)
            if not request.keep_alive:
                self._refuse_input()
                self._reader.unparsed = b""
                break
        if executed:
            self._settle(executed)
        if self._postponed or self._reader.unparsed:
            self._backlog = SCHEDULED
            if turns.is_over:
                turns.wait(self._execute_postponed)
            else:
                self._context.loop.call_soon(self._execute_postponed)
            self._adjust_reading()
        self._flush()
        turns.worked_until(self._context.clock.stopwatch_ns())

    def _execute_postponed(self) -> None:
        if self._congested or len(self._outbox) >= THRESHOLDS.http_pipelined:
            self._backlog = STALLED
        elif self._context.budget.crowded:
            self._context.loop.call_later(FREEING_SECONDS, self._execute_postponed)
        elif self.is_open:
            self._backlog = EMPTY
            requests, self._postponed = self._postponed, []
            self._serve(requests or self._reader.feed(b""))
            if self._reader.buffered_bytes:
                self._count_bytes(0, new_request=True)

    def _count_bytes(self, received: int, *, new_request: bool) -> None:
        """Update the memory budget and the time since when the client has been sending a request."""
        incomplete = self._reader.buffered_bytes
        if not incomplete or self._backlog != EMPTY:
            self.receiving_since = 0.0
        elif new_request or not self.receiving_since:
            self.receiving_since = self.last_active
        self._buffered_bytes = self._buffered_bytes + received if self._outbox else incomplete
        self._update_budget()

    def _update_budget(self) -> None:
        self._context.unfinished.update(self, self._buffered_bytes + self.held.size)

    def refuse_incomplete(self) -> None:
        """Refuse the incomplete request, because the memory budget is exhausted."""
        if self.held.size:  # the client would not read the response
            self.held.clear()
            self.abort()
            return
        exchange = Exchange(self._reader.refuse_incomplete())
        set_error(exchange, KvError(Fault.OVERLOAD))
        self._outbox.append(exchange)
        self._refuse_input()
        self._buffered_bytes = 0
        self._flush()

    def _handle(self, request: Request, executed: list[Exchange]) -> None:
        """Execute or forward a request. Executed ones are added to `executed`."""
        context = self._context
        request.client = self._client
        exchange = Exchange(request)
        self._outbox.append(exchange)
        parsed = context.router.find(exchange)
        if parsed is None and exchange.outcome not in REFUSED_KEYS:
            return
        if context.store.serving:
            if parsed is None:
                executed.append(exchange)  # it waits like a read, because a newer leader may know the access key
                return
            if self.refuses_outlived(exchange):
                return
            view = context.view
            if not executed:
                view.now_ms = context.clock.wall_ms()
            if self._run(exchange, parsed):
                executed.append(exchange)
        elif context.local_reads.allowed and (parsed is None or not (exchange.route and exchange.route.write)):
            exchange.forwarding = True
            context.local_reads.join(partial(self._read_here, exchange, parsed, context.router.verify))
        else:
            self._forward(exchange)

    def has_left(self) -> bool:
        return self._presence.has_left()

    def refuses_outlived(self, exchange: Exchange) -> bool:
        if exchange.route is None or not exchange.route.write or not self._presence.has_left():
            return False
        set_error(exchange, self._context.store.outages.refuse_write())
        return True

    def _read_here(
        self, exchange: Exchange, parsed: dict[str, Any] | None, verify: Verify | None, confirmed: bool
    ) -> None:
        """Execute a read on a follower. Without the leader's confirmation, it is forwarded.

        `verify` has checked the signature. If access keys have changed since then, it is checked again. If `parsed` is
        None, the access key was refused, but it may be so new that this node did not know it."""
        if not self.is_open:
            return
        context = self._context
        confirmed = confirmed and not context.budget.crowded
        if confirmed and verify is not context.router.verify:
            exchange.outcome = "ok"
            parsed = context.router.find(exchange)
        if not confirmed or (parsed is not None and exchange.route is not None and exchange.route.write):
            self._forward(exchange)
            return
        if parsed is not None:
            context.view.now_ms = context.clock.wall_ms()
            if self._run(exchange, parsed, on_follower=True):
                self._settle([exchange])
        exchange.forwarding = False
        self._flush()
        context.store.turns.worked_until(context.clock.stopwatch_ns())

    def _run(self, exchange: Exchange, parsed: dict[str, Any], *, on_follower: bool = False) -> bool:
        """Execute a request, or return False if this is done later."""
        context = self._context
        if not self._long and context.run(exchange, parsed):
            context.budget.note(len(exchange.response))
            return True
        self._long += 1
        exchange.ticket = caller = LongRequest(self, exchange, on_follower)
        context.long_requests.postpone(exchange, caller, on_follower=on_follower, line=self)
        return False

    def long_request_ended(self, exchange: Exchange, result: bytes | Exception | None, on_follower: bool) -> None:
        """Handle the end of a long request. `result` is the HTTP response, an error, or None if it was not executed."""
        self._long -= 1
        exchange.ticket = None
        if result is None:
            self._forward(exchange)
        else:
            if isinstance(result, bytes):
                exchange.response = result
                self._context.budget.note(len(result))
            else:
                set_error(exchange, result)
            if not on_follower:
                self._settle([exchange])
        self._flush()

    @property
    def is_open(self) -> bool:
        return self._own_bytes > 0

    def _settle(self, executed: list[Exchange]) -> None:
        ticket = self._context.store.settle()
        if ticket is not None:
            for exchange in executed:
                exchange.ticket = ticket
            ticket.wait(self)

    def release(self, ticket: Ticket) -> None:
        for exchange in self._outbox:
            if exchange.ticket is ticket:
                exchange.ticket = None
        self._flush()

    def fail(self, ticket: Ticket, fault: Exception) -> None:
        error = fault if isinstance(fault, KvError) else KvError(Fault.INTERNAL)
        for exchange in self._outbox:
            if exchange.ticket is not ticket:
                continue
            exchange.ticket = None
            if error.fault is not Fault.NOT_LEADER:
                set_error(exchange, error)
            else:
                self._forward(exchange)
        self._flush()

    def _forward(self, exchange: Exchange) -> None:
        """Have the leader execute a request that is not in the log."""
        exchange.forwarding = True
        exchange.response = b""
        exchange.outcome = "ok"
        context = self._context
        if self.refuses_outlived(exchange):
            context.loop.call_soon(self.forwarded, exchange)  # the caller may be walking through the outbox
        else:
            RelayedRequest(context.relay, self, exchange).submit()

    def execute_here(self, exchange: Exchange) -> None:
        context = self._context
        parsed = context.router.find(exchange)
        if parsed is not None and not self.refuses_outlived(exchange):
            context.view.now_ms = context.clock.wall_ms()
            if self._run(exchange, parsed):
                self._settle([exchange])
        self.forwarded(exchange)

    def forwarded(self, exchange: Exchange) -> None:
        exchange.forwarding = False
        self._context.budget.note(len(exchange.response))
        self._flush()

    # responses

    def _respond(self, exchange: Exchange) -> None:
        exchange.finished()
        if self._transport is not None and self.is_open:
            write_or_abort(self._transport, exchange.response)

    def _flush(self) -> None:
        """Send all responses up to the first that is not ready."""
        outbox = self._outbox
        if outbox:
            exchange = outbox[0]
            if exchange.ticket is not None or exchange.forwarding:
                if len(outbox) >= THRESHOLDS.http_pipelined:
                    self._adjust_reading()
                return
            if len(outbox) == 1:
                self._respond(outbox.popleft())
            else:
                self._respond_to_several()
        if self._buffered_bytes and not outbox:
            self._count_bytes(0, new_request=False)
        if self._backlog == STALLED:
            self._resume()
        if self._input == PAUSED:
            self._adjust_reading()
        if self.phase >= CLOSING:
            self._close_if_done()

    def _respond_to_several(self) -> None:
        outbox = self._outbox
        parts: list[bytes] = []
        while outbox:
            exchange = outbox[0]
            if exchange.forwarding or exchange.ticket is not None:
                break
            outbox.popleft()
            parts.append(exchange.response)
            exchange.finished()
        if self._transport is not None and self.is_open:
            write_or_abort(self._transport, b"".join(parts))
