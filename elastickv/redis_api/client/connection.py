"""The connection of one client: it reads commands, has them executed, and sends the replies in order.

A command is executed in one of three places:

- On this node with the store, when this node is the leader: by `HotLoop` if possible, otherwise by `GeneralLoop`.
  `settle()` then says whether the replies may be sent at once or wait for a ticket. Replies that wait are in
  `Output.outbox`, in order, with the commands that they answer, and `Commits` handles the result of the ticket.
- On this node without the store, by `GeneralLoop`: commands with Flag.LOCAL, refused commands, and commands that MULTI
  queues.
- On the leader, by `Forwarder`, when another node is the leader. But if all commands are reads, `ClientReads` has them
  executed here after a question to the leader.

Commands that cannot be executed yet wait in `backlog`: the client has used up its turn, an earlier command takes time,
or there is no leader. Commands are forwarded only when `outbox` is empty, and executed here only when the leader has
answered everything. So replies stay in order without sequence numbers.

While too many commands wait for this node, the socket is not read, which slows the client down. But if they wait for
something that the client may do only after it has written everything, its further input is read and held unparsed.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from functools import partial
from itertools import islice
from time import perf_counter_ns
from typing import Any, Final, cast

from elastickv.kv.ports import Ticket
from elastickv.network.closing import IDLE_SECONDS, end_output, has_unread_input, hold_back_output
from elastickv.network.held_input import HeldInput
from elastickv.process.descriptors import are_scarce
from elastickv.redis_api.client.commits import Commits
from elastickv.redis_api.client.forwarded_commands import ForwardingRules
from elastickv.redis_api.client.forwarding import UNBLOCK, Forwarder
from elastickv.redis_api.client.general_loop import GeneralLoop
from elastickv.redis_api.client.hot_loop import MAX_OUTBOX, TURN_NS, HotLoop
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.local_reads import ClientReads
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.pauses import passes_pause
from elastickv.redis_api.client.sockets import address_of, set_socket_options
from elastickv.redis_api.codecs.errors import MAX_CLIENTS, UNBLOCKED, RedisError
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.codecs.resp import Parser, Words
from elastickv.redis_api.execution.announcements import Announcements
from elastickv.redis_api.execution.blocking import Blocked
from elastickv.redis_api.execution.pending import Fixed, PendingReplies, SelectAgain
from elastickv.redis_api.execution.session import Block, ConnectionStats, Session

log = logging.getLogger(__name__)

TURN_COMMANDS: Final = 1000
"""Commands that the hot loop is given at a time."""
SINGLE_COMMAND_BYTES: Final = 512
"""Input up to this size is first parsed as one command, which is faster than the general parser."""
LARGE_READ: Final = 64 << 10
"""After this many bytes of an incomplete command, other clients get a turn."""
MAX_BACKLOG: Final = 1024
"""With more commands than this in the backlog, no more input is parsed."""
CLOSE_CHECK_SECONDS: Final = 0.1
"""How often a connection that is being closed checks whether its last replies have been sent."""
SOCKET_BUFFER_HIGH: Final = 256 * 1024
IDLE_NS = int(IDLE_SECONDS * 1e9)
PIPELINE_GAP_NS: Final = 10_000_000
"""The parts of a pipeline arrive faster than this, one after the other."""


class Connection(asyncio.Protocol):
    """The connection of one client. It is the `Link` of its session."""

    # Slots save time as well as memory: CPython finds the methods of an object with more than thirty attributes in a
    # `__dict__` more slowly, which cost an unpipelined GET 0.3 µs.
    __slots__ = (
        "_closed_by_peer",
        "_closing",
        "_closing_since",
        "_commits",
        "_continuing",
        "_ended",
        "_fast_path",
        "_general_loop",
        "_held",
        "_hot_loop",
        "_parser",
        "_parsing_held",
        "_reading",
        "_reads",
        "_rules",
        "_state",
        "_stats",
        "_store",
        "_transport",
        "_unfinished",
        "backlog",
        "check_output",
        "created_at",
        "forwarder",
        "hub",
        "output",
        "push_after_replies",
        "push_out",
        "session",
    )

    def __init__(self, hub: Hub) -> None:
        self.hub = hub
        self.session: Session = Session(hub.state, hub.clients, self, hub.router.perform)
        session = self.session
        self._state = hub.state
        self._stats = hub.state.stats
        self._store = hub.state.store
        self._transport: asyncio.Transport | None = None
        self._parser = Parser(hub.state.max_bulk_bytes, hub.state.view.most_bytes, hub.refuse_large)
        self._held = HeldInput()
        self._parsing_held = False
        """`_parse_held` will be called in the next turn."""
        self.backlog: deque[Words] = deque()
        """Commands that were not executed yet."""
        self.output = output = Output(hub.sender, self)
        self.push_out = output.push_out
        self.push_after_replies = output.push_after_replies
        self.check_output = output.check_output
        self._commits = commits = Commits(self, output)
        announcements = Announcements(hub.state, partial(hub.state.tracking.origin, session))
        self._hot_loop = hot_loop = HotLoop(hub, session, output, commits, announcements, self.adjust_reading)
        self._general_loop = GeneralLoop(hub, self, output, commits, announcements)
        self._reads = ClientReads(hub, self, hot_loop)
        self._rules = ForwardingRules(hub.router, session)
        self.forwarder: Forwarder = Forwarder(hub, self, output, self._rules, self._general_loop)
        self._fast_path = True
        """New commands may go to the hot loop at once, because nothing is waiting before them. Set by `advance`."""
        self._closing = False
        self._closed_by_peer = False
        """The node that forwards commands here was told that this one is not the leader, and closes the connection.

        If this node closed it, commands that are still on their way would reset the connection. The other node might
        then lose the last replies, and could not tell whether its commands were executed."""
        self._closing_since = 0
        """When `close_between_commands` was called first, in `perf_counter_ns()`; else 0."""
        self._ended = False
        """The client will send nothing more."""
        self._reading = True
        self._continuing = False
        self._unfinished = 0
        """Bytes that were received of an incomplete command."""
        self.created_at = session.last_active_at

    # asyncio.Protocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        transport = cast(asyncio.Transport, transport)  # uvloop's has the methods but not the base class
        hub = self.hub
        state = self._state
        stats = self._stats
        self._transport = transport
        if len(hub.clients) >= state.max_clients or are_scarce(transport):
            stats.connections_rejected += 1
            transport.write(encode(MAX_CLIENTS))
            transport.close()
            self._closing = True
            return
        stats.connections_received += 1
        self.output.transport = transport
        session = self.session
        session.address = address_of(transport.get_extra_info("peername"))
        session.local_address = address_of(transport.get_extra_info("sockname"))
        hub.clients[session.id] = session
        transport.set_write_buffer_limits(high=SOCKET_BUFFER_HIGH)
        raw_socket = transport.get_extra_info("socket")
        if raw_socket is not None:
            set_socket_options(raw_socket, state.keepalive_seconds)
        self.authentication_changed()

    def connection_lost(self, error: Exception | None) -> None:
        self._closing = True
        self._fast_path = False
        session = self.session
        self.hub.clients.pop(session.id, None)
        self.hub.forget(self)
        self.stop_waiting()
        session.end_transaction()
        self._state.pubsub.forget(session)
        self._state.tracking.stop(session)
        self._state.monitors.pop(session, None)
        if session.peer is not None:
            session.peer.close()
        self.backlog.clear()
        self.output.discard()
        self.output.outbox.clear()
        self.forwarder.close()
        # This object and its session refer to each other, so the garbage collector frees the rest much later.
        self._parser.clear()
        self._held.clear()
        session.last_command = []
        self._general_loop.close()

    def eof_received(self) -> bool:
        """The client has closed its side: answer its commands, but end a blocking command, whose element would be
        lost."""
        self._ended = True
        self.output.send_unsent()
        if type(self.session.blocked) is Blocked or self.forwarder.waits_for_keys:
            self.abort()
            return False
        waits = self._owes_replies()
        return waits and self._transport is not None and self._transport.can_write_eof()  # TLS always closes both sides

    def data_received(self, data: bytes) -> None:
        size = len(data)
        self._stats.bytes_in += size
        fast = self._fast_path and self._store.serving and not self._state.paused_until
        if fast and size <= SINGLE_COMMAND_BYTES:
            argv = self._parser.parse_single(data)
            if argv is not None:
                if not self._hot_loop.run_single(argv):
                    self.session.arrived_at = perf_counter_ns()
                    self.backlog.append(argv)
                    self._fast_path = False
                    self.advance()
                return
        if not fast:
            if self._closing or self.session.closing:
                return
            if self._held.size or ((self.backlog or self._parser.waiting) and self._waits_for_client()):
                self._hold(data)
                return
        commands = self._parser.feed(data)
        if fast and commands:
            # The usual case: the hot loop runs all commands now.
            done = self._hot_loop.run(commands)
            if done != len(commands):
                session = self.session
                session.arrived_at = session.last_active_at
                self.backlog.extend(islice(commands, done, None))
                self._fast_path = False
                if perf_counter_ns() - session.last_active_at > TURN_NS:
                    self.wake()
                    self.adjust_reading()
                else:
                    self.advance()
            if self._unfinished:
                self._unfinished = 0
                if done == len(commands):
                    # The first command came in several reads and may be large. An idle client must not keep it.
                    session = self.session
                    session.call.argv = session.last_command = session.last_command[:1]
            parser = self._parser
            if parser.missing or parser.rest or parser.error is not None:
                self._receive(data, [])
        else:
            self._receive(data, commands)

    def _hold(self, data: bytes) -> None:
        """Keep input for later, and close the connection when it exceeds the limit."""
        self._fast_path = False
        self.session.last_active_at = perf_counter_ns()
        self._held.add(data)
        if self._within_input_limit():
            self.adjust_reading()

    def _parse_held(self) -> None:
        """Continue with one piece of the held input, as if it had been read now."""
        self._parsing_held = False
        if self._held.size and not self._closing and self._takes_commands():
            data = self._held.take()
            self._receive(data, self._parser.feed(data))
            self.advance()

    def _receive(self, data: bytes, commands: list[Words]) -> None:
        """Put commands into the backlog, and handle incomplete and malformed input."""
        if self._closing or self.session.closing:
            return  # also after NOTLEADER, which promises that no later command was executed
        parser = self._parser
        self.session.last_active_at = self.session.arrived_at = perf_counter_ns()
        self._general_loop.refused_bytes = 0
        if self.session.peer is not None:
            self.session.peer.handle(commands)
            return
        if type(self.session.blocked) is Blocked and self.session.forwarded_from:
            commands = self._take_unblock(commands, self.session.blocked)
        if commands:
            complete = not self._unfinished and parser.idle
            self._unfinished = 0
            if complete and not self.backlog:
                self.forwarder.raw = (data, len(commands))
            self.backlog.extend(commands)
            self.advance()
        if parser.error:
            self._refuse_malformed()
            self.advance()
        elif not parser.idle:
            self._count_unfinished(len(data))
        else:
            self._unfinished = 0  # the rest of a refused command may have ended

    def _parse_rest(self) -> bool:
        """Parse the input after a command that may have authenticated the client; return whether there are commands."""
        parser = self._parser
        if not parser.waiting:
            return False
        commands = parser.resume()
        if self.session.peer is not None:
            self.session.peer.handle(commands)
            return False
        self.backlog.extend(commands)
        if parser.error:
            self._refuse_malformed()
        return bool(self.backlog)

    def _refuse_malformed(self) -> None:
        """Answer malformed input with an error, after all other replies, and close the connection."""
        error = RedisError(b"ERR " + (self._parser.error or b""))
        self._parser.error = b""
        self._stats.error(error.text)
        self.backlog.append(Fixed(encode(error), last=True))

    def _count_unfinished(self, received: int) -> None:
        """Count the bytes of an incomplete command, and close the connection when they exceed the limit."""
        self._unfinished += received
        if self._within_input_limit() and received >= LARGE_READ and self._reading and self._transport is not None:
            # libuv reads up to 32 times before other clients get a turn, and many small arguments take long to parse.
            self._reading = False
            self._transport.pause_reading()
            self.hub.loop.call_soon(self.adjust_reading)

    def _within_input_limit(self) -> bool:
        """Return False, and close the connection, if too much input has not become commands yet."""
        if self._unfinished + self._held.size <= self._state.query_buffer_limit:
            return True
        log.warning("client %d closed: it exceeded the limit of its input buffer", self.session.id)
        self._stats.input_limit_disconnections += 1
        self.abort()
        return False

    # the backlog

    def advance(self) -> None:
        """Execute or forward the commands of the backlog, as far as that is possible now."""
        output = self.output
        if output.has_pushes:
            output.release_pushes()
        backlog = self.backlog
        turn_end = perf_counter_ns() + TURN_NS
        while not (self._closing or output.paused or self.session.blocked) and (backlog or self._parse_rest()):
            if self._state.paused_until and not passes_pause(self.hub, self):
                break
            if perf_counter_ns() > turn_end:
                self.wake()
                break
            if not self._store.serving:
                if not self._step_as_follower():
                    break
                continue
            self._reads.waiting = 0
            if not self.forwarder.close_upstream():
                break
            if self.session.plain and self.hub.router.is_plain(backlog[0]):
                done = self._hot_loop.run(list(islice(backlog, TURN_COMMANDS)), self.session.arrived_at)
                for _ in range(done):
                    backlog.popleft()
                if not done:
                    self._general_loop.run()
            else:
                self._general_loop.run()
        if not backlog:
            if not self.forwarder.unanswered:
                self.hub.forget(self)
            if self._ended and not self._owes_replies():
                self.close_after_replies()
        session = self.session
        self._fast_path = (
            session.plain
            and session.blocked is None
            and self.forwarder.upstream is None
            and not (backlog or self._held.size or output.paused or self._closing or session.closing)
        )
        self.adjust_reading()

    def _step_as_follower(self) -> bool:
        """Execute or forward the first command of the backlog, and maybe more. Return False when it must wait."""
        if self._reads.waiting:
            return False
        forwarder = self.forwarder
        argv = self.backlog[0]
        is_marker = type(argv) is Fixed or type(argv) is SelectAgain
        if is_marker or (type(argv) is list and not self._rules.is_for_leader(argv)):
            if forwarder.unanswered:
                return False
            if is_marker:
                forwarder.stop_clock()
                self._general_loop.take_marker()
            else:
                forwarder.raw = None
                self._general_loop.run_local(self.backlog.popleft())
            return True
        if self.output.outbox:
            return False  # replies from the time when this node was the leader are still waiting
        if self.session.forwarded_from:
            self.refuse_forwarded()
            return False
        if not forwarder.unanswered and self._reads.begin():
            forwarder.raw = None
            return False
        upstream = forwarder.ready_upstream()
        if upstream is None:
            return False
        self._reads.must_forward = False
        return forwarder.send(upstream)

    def wake(self) -> None:
        if not self._continuing:
            self._continuing = True
            self.hub.loop.call_soon(self._continue)

    def _continue(self) -> None:
        self._continuing = False
        if not self._closing:
            self.advance()

    def outbox_changed(self) -> None:
        if self.backlog:
            self.advance()
        elif self._ended and not self._owes_replies():
            self.close_after_replies()
        elif self._held.size or not self._reading:
            self.adjust_reading()

    # waiting for keys

    def block(self, block: Block) -> None:
        if self._ended:
            self.abort()  # the client has closed its side, and an element sent to it would be lost
        elif not self._closing:
            self.hub.blocking.add(self, block)
            self._apply_early_unblock()

    def unblocked(self, argv: Words, reply: object, ticket: Ticket | None) -> None:
        """Send the reply of a blocking command, and continue with the client's later commands in a later turn."""
        if self._closing or self.session.closing:
            return
        parts: list[bytes] = []
        output = self.output
        output.take_reply(reply, parts)
        retryable = ticket is not None and not self.session.watched
        self._commits.add(PendingReplies(ticket, parts, [argv], self.session.call.db.number, retryable))
        output.flush()
        self.wake()

    def stop_waiting(self) -> None:
        blocked = self.session.blocked
        if type(blocked) is Blocked:
            self.hub.blocking.remove(blocked)

    def _take_unblock(self, commands: list[Words], blocked: Blocked) -> list[Words]:
        """Execute an ELASTICKV.UNBLOCK among the commands of a blocked client, and return the other commands."""
        others = [argv for argv in commands if argv[0] != UNBLOCK]
        if len(others) != len(commands):
            how = next(argv[1] for argv in commands if argv[0] == UNBLOCK)
            blocked.unblock(UNBLOCKED if how == b"ERROR" else None)
        return others

    def _apply_early_unblock(self) -> None:
        """Execute an ELASTICKV.UNBLOCK that arrived together with the blocking command that it ends."""
        blocked = self.session.blocked
        if self.session.forwarded_from and self.backlog and type(blocked) is Blocked:
            others = self._take_unblock(list(self.backlog), blocked)
            self.backlog.clear()
            self.backlog.extend(others)

    @property
    def is_paused(self) -> bool:
        return bool(self.backlog) and self._state.paused

    @property
    def waits_at_leader(self) -> bool:
        return self.forwarder.waits_for_keys

    def unblock_at_leader(self, how: bytes) -> None:
        self.forwarder.unblock(how)

    # waiting for the leader

    def continue_waiting(self, now: float) -> None:
        if self._closing:
            self.hub.forget(self)
            return
        forwarder = self.forwarder
        if self._ended and forwarder.waits_for_keys:
            self.abort()
            return
        forwarder.check(now)
        self.advance()
        if not forwarder.unanswered:
            if not self.backlog:
                self.hub.forget(self)
        elif forwarder.waits_long:
            self.hub.wait_long(self)
        else:
            self.hub.wait(self)

    # flow

    def adjust_reading(self) -> None:
        """Stop reading from the socket while too many commands or replies are waiting, and resume afterwards."""
        transport = self._transport
        if transport is None or self._closing:
            return
        wanted = self._takes_commands()
        if self._held.size:
            if wanted and not self._parsing_held:
                self._parsing_held = True
                self.hub.loop.call_soon(self._parse_held)
            wanted = False
        wanted = wanted or self._waits_for_client()
        if wanted != self._reading and not self._ended:
            self._reading = wanted
            if wanted:
                transport.resume_reading()
            else:
                transport.pause_reading()

    def _takes_commands(self) -> bool:
        """Return whether so little waits that more input may be parsed."""
        session = self.session
        if session.forwarded_from and type(session.blocked) is Blocked:
            return True  # ELASTICKV.UNBLOCK or the end may follow, and the other node limits what comes before
        return not (
            self.output.paused
            or self._parser.waiting
            or len(self.backlog) > MAX_BACKLOG
            or len(self.output.outbox) > MAX_OUTBOX
            or (self.backlog and ((self._state.view.overloaded and not session.blocked) or self._waits_for_client()))
        )

    def _waits_for_client(self) -> bool:
        """Return whether the next command waits for something that the client may do only after it has written
        everything: read its replies, add the element that it waits for, or end CLIENT PAUSE.

        A node that forwards commands holds the input of its client itself. Clients that have not authenticated get no
        memory for this."""
        session = self.session
        if session.forwarded_from or not session.authenticated:
            return False
        return self.output.paused or type(session.blocked) is Blocked or self.is_paused or self.forwarder.waits_for_keys

    def pause_writing(self) -> None:
        self.output.paused = True
        self._fast_path = False
        self.forwarder.pause()
        self.adjust_reading()

    def resume_writing(self) -> None:
        self.output.resume()
        self.forwarder.resume()
        self.wake()

    def authentication_changed(self) -> None:
        self._parser.limited = not self.session.authenticated
        self._fast_path = self._fast_path and self.session.plain

    # the end

    def may_be_node(self) -> bool:
        tls = self._state.facts.tls
        return tls is None or self._transport is None or tls.is_node(self._transport)

    def refuse_forwarded(self) -> None:
        self._closed_by_peer = True
        self.output.send_replies([encode(RedisError(b"NOTLEADER " + self.session.refusal))])
        self.close_after_replies()

    def close_between_commands(self) -> bool:
        transport = self._transport
        if transport is None or transport.is_closing():
            return True
        if self._closing:
            return not transport.get_write_buffer_size()
        now = perf_counter_ns()
        if not self._closing_since:
            self._closing_since = now
            hold_back_output(transport)
        last_active_at = self.session.last_active_at
        # If the client has sent a command since the first call, it has not got the reply yet (`hold_back_output`).
        gap_ns = PIPELINE_GAP_NS if last_active_at > self._closing_since else IDLE_NS
        if self.forwarder.waits_for_keys:
            self.forwarder.end_wait()
        elif type(self.session.blocked) is Blocked and not self.output.outbox:
            self.end_without_reply()
        elif now - last_active_at > gap_ns and not self._is_in_command() and not has_unread_input(transport):
            self._end(transport)
        return False

    def end_without_reply(self) -> None:
        """End the connection of a client that waits in a blocking command, as when a Redis server shuts down.

        Nothing was removed for the client."""
        self.stop_waiting()
        if self._transport is not None and not self._transport.is_closing():
            self._end(self._transport)

    def _end(self, transport: asyncio.Transport) -> None:
        """Send the end of the connection after all replies, and ignore what the client still sends."""
        self._closing = True
        self._fast_path = False
        self.output.close()
        end_output(transport)
        if not self._reading and not transport.is_closing():
            self._reading = True
            transport.resume_reading()

    def _owes_replies(self) -> bool:
        return bool(
            self.backlog or self._held.size or self.output.outbox or self.session.blocked or self.forwarder.unanswered
        )

    def _is_in_command(self) -> bool:
        """Return whether the client waits for a reply, has sent a part of a command, or is in a transaction."""
        session = self.session
        return bool(
            self._owes_replies()
            or not self._parser.idle
            or session.queue is not None
            or session.watched
            or session.remote_watch
            or session.dirty
        )

    def close_after_replies(self) -> None:
        if self._closing:
            return
        self.session.closing = True
        self._fast_path = False
        self.backlog.clear()
        self._held.clear()
        if not self.output.outbox:
            self.close()

    def close(self) -> None:
        self._closing = True
        self._fast_path = False
        self.stop_waiting()
        self.output.close()
        transport = self._transport
        if transport is None or transport.is_closing():
            return
        if not self._closed_by_peer:
            if self._ended or self.session.forwarded_from or not transport.get_write_buffer_size():
                transport.close()
                return
            self.hub.loop.call_later(CLOSE_CHECK_SECONDS, self.close)
        if not self._reading:
            # To notice when the other node closes the connection, or because the client may read its last replies only
            # after it has written everything.
            self._reading = True
            transport.resume_reading()

    def abort(self) -> None:
        self._closing = True
        self._fast_path = False
        self.stop_waiting()
        self.output.discard()
        if self._transport is not None:
            self._transport.abort()

    def stats(self) -> ConnectionStats:
        now = perf_counter_ns()
        transport = self._transport
        raw_socket: Any = transport.get_extra_info("socket") if transport is not None else None
        return ConnectionStats(
            input_bytes=self._unfinished + self._held.size,
            output_bytes=self.output.output_bytes(),
            output_parts=len(self.output.outbox),
            age_seconds=(now - self.created_at) // 1_000_000_000,
            idle_seconds=(now - self.session.last_active_at) // 1_000_000_000,
            descriptor=raw_socket.fileno() if raw_socket is not None else -1,
            last_command=self.session.last_command[:2],
        )
