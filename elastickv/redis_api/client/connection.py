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
"""

from __future__ import annotations

import asyncio
from collections import deque
from functools import partial
from itertools import islice
from typing import Any, Final, cast

from elastickv.kv.ports import Ticket
from elastickv.network.closing import end_output
from elastickv.process.descriptors import are_scarce
from elastickv.redis_api.client.commits import Commits
from elastickv.redis_api.client.format_1.forwarder import Format1Forwarder
from elastickv.redis_api.client.forwarding.forwarder import Forwarder
from elastickv.redis_api.client.forwarding.relay import RelayForwarder
from elastickv.redis_api.client.forwarding.rules import ForwardingRules
from elastickv.redis_api.client.general_loop import GeneralLoop
from elastickv.redis_api.client.hot_loop import HotLoop
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.input import Input
from elastickv.redis_api.client.local_reads import ClientReads
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.pauses import passes_pause
from elastickv.redis_api.client.sockets import address_of, set_socket_options
from elastickv.redis_api.codecs.errors import MAX_CLIENTS, RedisError
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.announcements import Announcements
from elastickv.redis_api.execution.blocking import ROLE_CHANGED, Blocked
from elastickv.redis_api.execution.link import ConnectionStats
from elastickv.redis_api.execution.pending import Fixed, PendingReplies, SelectAgain
from elastickv.redis_api.execution.session import Block, Session
from elastickv.thresholds import THRESHOLDS

TURN_COMMANDS: Final = 1000
"""Commands that the hot loop is given at a time."""
CLOSE_CHECK_SECONDS: Final = 0.1
"""How often a connection that is being closed checks whether its last replies have been sent."""
SOCKET_BUFFER_HIGH: Final = 256 * 1024


class Connection(asyncio.Protocol):
    """The connection of one client. It is the `Link` of its session."""

    def __init__(self, hub: Hub) -> None:
        self.hub = hub
        self.session = session = Session(hub.state, hub.clients, self, hub.router.perform)
        self._state = hub.state
        self._stats = hub.state.stats
        self._store = hub.state.store
        self.transport: asyncio.Transport | None = None
        self.backlog: deque[Words] = deque()
        """Commands that were not executed yet."""
        self.output = output = Output(hub.sender, self)
        self.push_out = output.push_out
        self.push_after_replies = output.push_after_replies
        self.write_last = output.write_last
        self.check_output = output.check_output
        self._commits = commits = Commits(self, output)
        announcements = Announcements(hub.state, partial(hub.state.tracking.origin, session))
        self._general_loop = GeneralLoop(hub, self, output, commits, announcements)
        self._rules = ForwardingRules(hub.router, session)
        self.forwarder: Forwarder = RelayForwarder(hub, self, output, self._rules, self._general_loop)
        self.input = Input(hub, self, output, self.forwarder)
        self._hot_loop = HotLoop(hub, session, output, commits, announcements, self.input.adjust_reading)
        self._reads = ClientReads(hub, self, self._hot_loop)
        self._fast_path = True
        """New commands may go to the hot loop at once, because nothing is waiting before them. Set by `advance`."""
        self._closed_by_peer = False
        """The node that forwards commands here was told that this one is not the leader, and closes the connection.

        If this node closed it, commands that are still on their way would reset the connection. The other node might
        then lose the last replies, and could not tell whether its commands were executed."""
        self._continuing = False
        self.created_at = session.last_active_at

    # asyncio.Protocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        transport = cast(asyncio.Transport, transport)  # uvloop's has the methods but not the base class
        hub = self.hub
        state = self._state
        stats = self._stats
        self.transport = transport
        if len(hub.clients) >= state.max_clients or are_scarce(transport):
            stats.connections_rejected += 1
            transport.write(encode(MAX_CLIENTS))
            transport.close()
            self.input.closed = True
            return
        stats.connections_received += 1
        self.input.transport = self.output.transport = transport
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
        self._stop()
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
        self.input.parser.clear()
        self.input.held.clear()
        session.last_command = []
        self._general_loop.close()

    def eof_received(self) -> bool:
        """The client has closed its side: answer its commands, but end a blocking command, whose element would be
        lost."""
        self.input.ended = True
        self.output.send_unsent()
        if type(self.session.blocked) is Blocked:
            self.abort()
            return False
        if self.forwarder.waits_for_keys:
            self.forwarder.end_wait()
        waits = self.owes_replies()
        return waits and self.transport is not None and self.transport.can_write_eof()  # TLS always closes both sides

    def data_received(self, data: bytes) -> None:
        size = len(data)
        self._stats.bytes_in += size
        self.session.bytes_in += size
        parser = self.input.parser
        fast = self._fast_path and self._store.serving and not self._state.paused_until
        if fast and size <= self._state.single_command_bytes:
            argv = parser.parse_single(data)
            if argv is not None:
                if not self._hot_loop.run_single(argv):
                    self.session.arrived_at = self._state.stopwatch_ns()
                    self.backlog.append(argv)
                    self._fast_path = False
                    self.advance()
                return
        if not fast:
            if self.input.closed or self.session.closing:
                return
            if self.input.hold(data):
                self._fast_path = False
                return
        commands = self.input.parse(data)
        if fast and commands:
            # The usual case: the hot loop runs all commands now.
            done = self._hot_loop.run(commands)
            if done != len(commands):
                session = self.session
                session.arrived_at = session.last_active_at
                self.backlog.extend(islice(commands, done, None))
                self._fast_path = False
                if self._state.stopwatch_ns() - session.last_active_at > THRESHOLDS.slice_ns:
                    self.wake()
                    self.input.adjust_reading()
                else:
                    self.advance()
            if self.input.unfinished:
                self.input.unfinished = 0
                if done == len(commands):
                    # The first command came in several reads and may be large. An idle client must not keep it.
                    session = self.session
                    session.call.argv = session.last_command = session.last_command[:1]
            if parser.missing or parser.rest or parser.error is not None:
                self._receive(data, [])
        else:
            self._receive(data, commands)

    def _receive(self, data: bytes, commands: list[Words]) -> None:
        """Handle the commands that were parsed from `data` and that the hot loop has not run."""
        if self.input.closed or self.session.closing:
            return  # also after NOTLEADER, which promises that no later command was executed
        self.session.last_active_at = self.session.arrived_at = self._state.stopwatch_ns()
        self._general_loop.refused_bytes = 0
        if self.session.peer is not None:
            self.session.peer.handle(commands)
            return
        if self.input.add(data, commands):
            self.advance()
        if self.input.check_rest(len(data)):
            self.advance()

    # the backlog

    def advance(self) -> None:
        """Execute or forward the commands of the backlog, as far as that is possible now."""
        output = self.output
        if output.has_pushes:
            output.release_pushes()
        backlog = self.backlog
        turn_end = 0
        while not (self.input.closed or output.paused or self.session.blocked) and (backlog or self.input.parse_rest()):
            if self._state.paused_until and not passes_pause(self.hub, self):
                break
            # The first step is always taken: the relay counts the losses of a request only if it is repeated at once.
            if not turn_end:
                turn_end = self._state.stopwatch_ns() + THRESHOLDS.slice_ns
            elif self._state.stopwatch_ns() > turn_end:
                self.wake()
                break
            if not self._store.serving:
                if not self._step_as_follower():
                    break
                continue
            self._reads.waiting = 0
            if not self.forwarder.leave():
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
            if self.input.ended and not self.owes_replies():
                self.close_after_replies()
        session = self.session
        self._fast_path = (
            session.plain
            and session.blocked is None
            and self._store.serving
            and self.forwarder.leave()
            and not (backlog or self.input.held.size or output.paused or self.input.closed or session.closing)
        )
        self.input.adjust_reading()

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
                if isinstance(forwarder, Format1Forwarder):
                    forwarder.stop_clock()
                self._general_loop.take_marker()
            else:
                self._general_loop.run_local(self.backlog.popleft())
            return True
        if self.output.outbox:
            return False  # replies from the time when this node was the leader are still waiting
        if self.session.forwarded_from:
            self.refuse_forwarded()
            return False
        if not forwarder.unanswered and self._reads.begin():
            return False
        if isinstance(forwarder, RelayForwarder) != self.hub.relay.usable:
            if not forwarder.leave():
                return False
            forwarder.close()
            kind = RelayForwarder if self.hub.relay.usable else Format1Forwarder
            self.forwarder = self.input.forwarder = kind(self.hub, self, self.output, self._rules, self._general_loop)
            return True
        if not forwarder.forward():
            return False
        self._reads.must_forward = False
        if self.input.ended and forwarder.waits_for_keys:
            forwarder.end_wait()
        return True

    def wake(self) -> None:
        if not self._continuing:
            self._continuing = True
            self.hub.loop.call_soon(self._continue)

    def _continue(self) -> None:
        self._continuing = False
        if not self.input.closed:
            if data := self.input.take_held():
                self._receive(data, self.input.parse(data))
            self.advance()

    def outbox_changed(self) -> None:
        if self.backlog:
            self.advance()
        elif self.input.ended and not self.owes_replies():
            self.close_after_replies()
        elif self.input.held.size or not self.input.reading:
            self.input.adjust_reading()

    # waiting for keys

    def block(self, block: Block) -> None:
        if self.input.ended:
            self.abort()  # the client has closed its side, and an element sent to it would be lost
        elif not self.input.closed:
            self.hub.blocking.add(self, block)
            self.input.apply_early_unblock()

    def served(self, reply: object) -> None:
        """Only replies to the clients of other nodes are logged."""

    def leader_lost(self, blocked: Blocked) -> None:
        if self.session.forwarded_from:
            blocked.unblock(ROLE_CHANGED)  # a node of format 1 would repeat the command with its whole timeout
        else:
            self.stop_waiting()
            self._commits.repeat(blocked.to_repeat())

    def unblocked(self, argv: Words, reply: object, ticket: Ticket | None) -> None:
        """Send the reply of a blocking command, and continue with the client's later commands in a later turn."""
        if self.input.closed or self.session.closing:
            return
        parts: list[bytes] = []
        output = self.output
        output.take_reply(argv, reply, parts)
        pending = PendingReplies(ticket, parts, [argv], self.session.call.db.number)
        pending.watched = bool(self.session.watched)
        self._commits.add(pending)
        output.flush()
        if self.backlog or self.input.parser.waiting:
            self.wake()
        else:
            self.advance()  # has nothing to execute

    def stop_waiting(self) -> None:
        blocked = self.session.blocked
        if type(blocked) is Blocked:
            self.hub.blocking.remove(blocked)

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
        if self.input.closed:
            self.hub.forget(self)
            return
        forwarder = self.forwarder
        if isinstance(forwarder, Format1Forwarder):
            forwarder.check(now)
        self.advance()
        if not (forwarder.unanswered and isinstance(forwarder, Format1Forwarder)):
            if not self.backlog:
                self.hub.forget(self)
        elif forwarder.waits_long:
            self.hub.wait_long(self)
        else:
            self.hub.wait(self)

    # flow

    def pause_writing(self) -> None:
        self.output.paused = True
        self._fast_path = False
        if isinstance(self.forwarder, Format1Forwarder):
            self.forwarder.pause()
        self.input.adjust_reading()

    def resume_writing(self) -> None:
        self.output.resume()
        if isinstance(self.forwarder, Format1Forwarder):
            self.forwarder.resume()
        self.wake()

    def authentication_changed(self) -> None:
        self.input.parser.limited = not self.session.authenticated
        self._fast_path = self._fast_path and self.session.plain

    # the end

    def may_be_node(self) -> bool:
        tls = self._state.facts.tls
        return tls is None or self.transport is None or tls.is_node(self.transport)

    def refuse_forwarded(self) -> None:
        self._closed_by_peer = True
        self.output.send_replies([encode(RedisError(b"NOTLEADER " + self.session.refusal))])
        self.close_after_replies()

    def end_without_reply(self) -> None:
        """Send the end of the connection after all replies so far, and ignore what the client still sends. A blocking
        command gets no reply, as when a Redis server shuts down; nothing was removed for the client."""
        self.stop_waiting()
        transport = self.transport
        if transport is None or transport.is_closing():
            return
        self._stop()
        self.output.close()
        if self.input.ended:
            transport.close()
        else:
            end_output(transport)
        if not transport.is_closing():
            self.input.resume()

    def _stop(self) -> None:
        self.input.closed = True
        self._fast_path = False

    def owes_replies(self) -> bool:
        return bool(
            self.backlog
            or self.input.held.size
            or self.output.outbox
            or self.session.blocked
            or self.forwarder.unanswered
        )

    def close_after_replies(self) -> None:
        if self.input.closed:
            return
        self.session.closing = True
        self._fast_path = False
        self.backlog.clear()
        self.input.held.clear()
        if not self.output.outbox:
            self.close()

    def close(self) -> None:
        self._stop()
        self.stop_waiting()
        self.output.close()
        transport = self.transport
        if transport is None or transport.is_closing():
            return
        if not self._closed_by_peer:
            if self.input.ended or self.session.forwarded_from or not transport.get_write_buffer_size():
                transport.close()
                return
            self.hub.loop.call_later(CLOSE_CHECK_SECONDS, self.close)
        # To notice when the other node closes the connection, or because the client may read its last replies only
        # after it has written everything.
        self.input.resume()

    def abort(self) -> None:
        self._stop()
        self.stop_waiting()
        self.output.discard()
        if self.transport is not None:
            self.transport.abort()

    def stats(self) -> ConnectionStats:
        now = self._state.stopwatch_ns()
        transport = self.transport
        raw_socket: Any = transport.get_extra_info("socket") if transport is not None else None
        return ConnectionStats(
            input_bytes=self.input.unfinished + self.input.held.size,
            output_bytes=self.output.output_bytes(),
            output_parts=len(self.output.outbox),
            age_seconds=(now - self.created_at) // 1_000_000_000,
            idle_seconds=(now - self.session.last_active_at) // 1_000_000_000,
            descriptor=raw_socket.fileno() if raw_socket is not None else -1,
            last_command=self.session.last_command[:2],
        )
