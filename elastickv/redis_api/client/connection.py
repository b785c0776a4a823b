"""The connection of one client: it reads commands, has them executed, and sends the replies in order.

A command is executed in one of three places:

- On this node with the store, when this node is the leader: by `HotLoop` if possible, otherwise by `GeneralLoop`.
  `settle()` then says whether the replies may be sent at once or wait for a ticket. Replies that wait are in
  `Output.outbox`, in order, with the commands that they answer, and `Commits` handles the result of the ticket.
- On this node without the store, by `GeneralLoop`: commands with Flag.LOCAL, refused commands, and commands that MULTI
  queues.
- On the leader, by `Forwarder`, when another node is the leader. But if all commands are reads, `ClientReads` has them
  executed here after a ReadIndex request.

Commands that cannot be executed yet wait in `backlog`: the client has used up its turn, an earlier command takes time,
there is no leader, or the users must be confirmed (`Access`). Commands are forwarded only when `outbox` is empty, and
executed here only when the leader has answered everything. So replies stay in order without sequence numbers.
"""

from __future__ import annotations

import asyncio
from collections import deque
from enum import Enum, auto
from functools import partial
from itertools import islice
from typing import Any, Final, cast

from elastickv.kv.clients.outages import Presence
from elastickv.network.closing import end_output
from elastickv.process.budget import connection_bytes
from elastickv.process.descriptors import are_scarce
from elastickv.redis_api.client.commits import Commits
from elastickv.redis_api.client.forwarding.forwarder import Forwarder
from elastickv.redis_api.client.forwarding.rules import ForwardingRules
from elastickv.redis_api.client.general_loop import GeneralLoop
from elastickv.redis_api.client.hot_loop import HotLoop
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.input import Input
from elastickv.redis_api.client.local_reads import ClientReads
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.pauses import admit
from elastickv.redis_api.client.pending import Answered, Entry, Transaction, bytes_of, first_commands
from elastickv.redis_api.client.sockets import address_of, set_blocked, set_socket_options
from elastickv.redis_api.codecs.errors import MAX_CLIENTS, from_fault
from elastickv.redis_api.codecs.replies import Raw, encode
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.announcements import Announcements
from elastickv.redis_api.execution.blocking import BlockedClient
from elastickv.redis_api.execution.footprint import MAX_GROWTH
from elastickv.redis_api.execution.jobs import Suspended
from elastickv.redis_api.execution.link import ConnectionStats
from elastickv.redis_api.execution.session import AsyncReply, AwaitsDisk, Session
from elastickv.thresholds import THRESHOLDS

CLOSE_CHECK_SECONDS: Final = 0.1
"""How often a connection that is being closed checks whether its last replies have been sent."""
_NAME_BYTES: Final = 64
"""No command or subcommand has a longer name."""


class State(Enum):
    """The state of a connection. It takes commands from its backlog only while EXECUTING or FOLLOWING."""

    EXECUTING = auto()
    """This node is the leader."""
    FOLLOWING = auto()
    """Commands are forwarded, or executed without the store."""
    WAITING = auto()
    """A request waits for keys, its job or a coroutine, until `resume`."""
    REPLYING = auto()
    """A reply is completed after its commit, or written in pieces, until `wake`."""
    STALLED = auto()
    """The client does not read, until `resume_writing`."""
    CLOSING = auto()
    """Only the last replies are sent."""


class Connection(asyncio.Protocol):
    """The connection of one client. It is the `Link` of its session."""

    def __init__(self, hub: Hub) -> None:
        self.hub = hub
        self.session = session = Session(hub.state, hub.clients, self, hub.router.perform)
        self._state = hub.state
        self._stats = hub.state.stats
        self._store = hub.state.store
        self.transport: asyncio.Transport | None = None
        self.backlog: deque[Entry] = deque()
        """Commands that were not executed yet."""
        self.output = output = Output(hub.sender, self)
        self.push_out = output.push_out
        self.push_unheld = output.push_unheld
        self.write_last = output.write_last
        self.check_output = output.check_output
        self.cut_off = output.cut_off
        self._commits = commits = Commits(self, output)
        announcements = Announcements(hub.state, partial(hub.state.tracking.origin, session))
        self._general_loop = GeneralLoop(hub, self, output, commits, announcements)
        self._access = self._general_loop.access
        self._rules = ForwardingRules(hub.router, session)
        self.forwarder = Forwarder(hub, self, output, self._rules, self._general_loop)
        self.input = Input(hub, self, output, self.forwarder)
        self._presence = Presence(self._store.outages, self.input.held, self._input_was_held)
        self._hot_loop = HotLoop(hub, session, output, commits, announcements, self.input.adjust_reading)
        self._reads = ClientReads(hub, self, self._hot_loop, self._general_loop)
        self._fast_path = True
        """New commands may go to the hot loop at once, because nothing is waiting before them. Set by `advance`."""
        self._continuing = False
        self._own_bytes = 0
        """The memory of the idle connection; 0 once it is closed."""
        self._keepalive_seconds = 0
        self._has_short_keepalive = False
        self.created_at = session.last_active_at

    # asyncio.Protocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        transport = cast(asyncio.Transport, transport)  # uvloop's has the methods but not the base class
        hub = self.hub
        state = self._state
        stats = self._stats
        self.transport = transport
        if len(hub.clients) >= state.limits.max_clients or are_scarce(transport):
            stats.connections_rejected += 1
            transport.write(encode(MAX_CLIENTS))
            transport.close()
            self.input.closed = True
            return
        stats.connections_received += 1
        self.input.transport = self.output.transport = transport
        self._presence.attach(transport)
        session = self.session
        session.address = address_of(transport.get_extra_info("peername"))
        session.local_address = address_of(transport.get_extra_info("sockname"))
        hub.clients[session.id] = session
        transport.set_write_buffer_limits(high=THRESHOLDS.socket_buffer_bytes)
        raw_socket = transport.get_extra_info("socket")
        if raw_socket is not None:
            self._keepalive_seconds = state.limits.keepalive_seconds
            set_socket_options(raw_socket, self._keepalive_seconds)
        self._access.connected()
        self.authentication_changed()
        self._own_bytes = connection_bytes(transport)
        state.budget.note(self._own_bytes)

    def connection_lost(self, error: Exception | None) -> None:
        if not self._goes_on_without_client():
            self._end()

    def _goes_on_without_client(self) -> bool:
        """If writes must still be executed (`outages`), go on as after the end of the input, and return True."""
        if self.input.closed or self.session.closing:
            return False
        transport = self._presence.replace_client(self, self._has_waiting_write)
        if transport is None:
            return False
        self.transport = self.input.transport = self.output.transport = transport
        self.resume_writing()
        if not self.input.ended:
            self.eof_received()
        return True

    def _has_waiting_write(self) -> bool:
        """Return whether a command that is more than a read may still have to be executed. Blocking commands do not
        count, because their elements would be lost. Nor does the pipeline of a client that has stopped reading."""
        blocked, rules = self.session.blocked, self._rules
        if self.output.paused or type(blocked) is BlockedClient or self.forwarder.waits_for_keys:
            return False
        if self.input.held.size or self.input.parser.waiting or self.forwarder.has_unanswered_write:
            return True
        if isinstance(blocked, (AwaitsDisk, Suspended)) and rules.outlives_client(blocked.original):
            return True
        if any(replies.wrote or replies.retry for replies in self.output.outbox):
            return True  # a new leader may have to repeat them
        for entry in self.backlog:
            if isinstance(entry, Transaction) or (isinstance(entry, list) and rules.outlives_client(entry)):
                return True
        return False

    def _drop_needless_commands(self) -> None:
        """The client has gone: drop what follows its last write, and end the connection if no write is left."""
        backlog = self.backlog
        if not self._has_waiting_write():
            self.abort()
        elif not (self.input.held.size or self.input.parser.waiting):
            while backlog and isinstance(last := backlog[-1], list) and not self._rules.outlives_client(last):
                backlog.pop()

    def _end(self) -> None:
        self._stop()
        self._own_bytes = 0
        session = self.session
        self.hub.clients.pop(session.id, None)
        self.hub.forget(self)
        self.stop_waiting()
        session.end_transaction()
        self._state.pubsub.forget_in_steps(session)
        self._state.tracking.stop(session)
        self._state.monitors.pop(session, None)
        self.backlog.clear()
        self._access.rest()
        self.output.discard()
        self._commits.close()
        self.forwarder.close()
        # This object and its session refer to each other, so the garbage collector frees the rest much later.
        self.input.parser.clear()
        self.input.held.clear()
        self._presence.close()
        session.last_command = []
        self._general_loop.close()

    def eof_received(self) -> bool:
        """The client has closed its side: answer its commands, but end a blocking command, whose element would be
        lost."""
        self.input.ended = True
        self.output.send_unsent()
        if type(self.session.blocked) is BlockedClient:
            self.close_after_replies()
        if self.forwarder.waits_for_keys:
            self.forwarder.end_wait()
        waits = self.owes_replies()
        if waits:
            self.hub.loop.call_later(THRESHOLDS.half_closed_ns / 1e9, self._cancel_read)
        return waits and self.transport is not None and self.transport.can_write_eof()  # TLS always closes both sides

    def _cancel_read(self, earlier_wait: AsyncReply | None = None) -> None:
        """Cancel the long read of a client that has closed its side, and a WAIT that has lasted since the last call.
        This is called after a delay, because a client that has gone looks like `nc`, which closes its side and still
        waits for replies."""
        if self._own_bytes:
            blocked = self.session.blocked
            wait = blocked if isinstance(blocked, AsyncReply) and blocked.route.blocking else None
            if wait is not None and wait is earlier_wait:
                self.close_after_replies()
            self._general_loop.cancel_read()
            self.forwarder.cancel_read()
            self.hub.loop.call_later(THRESHOLDS.half_closed_ns / 1e9, self._cancel_read, wait)

    def data_received(self, data: bytes) -> None:  # noqa: C901
        size = len(data)
        self._stats.bytes_in += size
        self.session.bytes_in += size
        parser = self.input.parser
        is_present = self._presence.note_input(size, self.input.unfinished)
        fast = is_present and self._fast_path and self._store.serving and not self._state.some_wait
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
        if fast and commands and self._hot_loop.is_search(commands[0]) and not self.input.unfinished:
            self._begin_with_search(data, commands)
        elif fast and commands:
            # The usual case: the hot loop runs all commands now.
            done = self._hot_loop.run(commands, 0, self.input.unfinished + size)
            if done != len(commands):
                session = self.session
                session.arrived_at = session.last_active_at
                self.backlog.extend(islice(commands, done, None))
                self._fast_path = False
                if done and self._state.stopwatch_ns() - session.last_active_at > self._slice_ns():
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
        self._state.budget.note(MAX_GROWTH * size)

    def _input_was_held(self) -> None:
        self._fast_path = False
        self.wake()

    def _begin_with_search(self, data: bytes, commands: list[Words]) -> None:
        """Run the first command by itself, so that it may overtake other clients' writes, and then the others."""
        done = int(self._hot_loop.run_single(commands[0]))
        self._receive(data, commands[done:])
        self.output.send_unsent()

    def _receive(self, data: bytes, commands: list[Words]) -> None:
        """Handle the commands that were parsed from `data` and that the hot loop has not run."""
        if self.input.closed or self.session.closing:
            return
        self.session.last_active_at = self.session.arrived_at = self._state.stopwatch_ns()
        self._general_loop.refused_bytes = 0
        if self.input.add(data, commands):
            self.advance()
        if self.input.check_rest(len(data)):
            self.advance()

    # the backlog

    @property
    def state(self) -> State:
        if self.input.closed or self.session.closing:
            return State.CLOSING
        if self.session.blocked is not None:
            return State.WAITING
        if self.output.reply_owed:
            return State.REPLYING
        if self.output.paused:
            return State.STALLED
        return State.EXECUTING if self._store.serving else State.FOLLOWING

    def advance(self) -> None:
        """Execute or forward the commands of the backlog, as far as that is possible now."""
        if self._presence.transport is None and not self.input.closed:
            self._drop_needless_commands()
        if self.output.has_pushes:
            self.output.release_pushes()
        backlog = self.backlog
        turn_end = 0
        if backlog:
            self._drop_outlived_writes()
        while True:
            state = self.state
            if (state is not State.EXECUTING and state is not State.FOLLOWING) or not (backlog or self._parse_rest()):
                break
            entry = backlog[0]
            # The first command is always taken: the relay counts a lost request only if it is repeated at once.
            if isinstance(entry, list):
                now = self._state.stopwatch_ns()
                turn_end = turn_end or now + self._slice_ns()
                if now > turn_end:
                    self.wake()
                    break
            if not self._step(entry, state is State.EXECUTING):
                break
        if self.session.queue is not None:
            self.input.within_limit()
        if self.session.closing and not (self.input.closed or self.forwarder.unanswered):
            self.output.flush()  # closes the connection after the last reply
        elif not backlog:
            self.hub.forget(self)
            self._access.rest()
            self._rest()
        idle = state is State.EXECUTING and not (backlog or self.input.held.size or self.session.closing)
        self._fast_path = idle and self.session.plain and not self.forwarder.unanswered
        self.input.adjust_reading()

    def _parse_rest(self) -> bool:
        if not self.input.parse_rest():
            return False
        self._drop_outlived_writes()
        return True

    def has_left(self) -> bool:
        return self._presence.has_left()

    def _drop_outlived_writes(self) -> None:
        """If the client has left during an outage, end the connection with an error in place of its first write."""
        if not self._presence.has_left():
            return
        backlog, harmless = self.backlog, 0
        for entry in backlog:
            if isinstance(entry, Transaction) or (isinstance(entry, list) and not self._rules.only_reads(entry)):
                break
            harmless += 1
        if harmless < len(backlog):
            while len(backlog) > harmless:
                backlog.pop()
            error = from_fault(self._store.outages.refuse_write())
            self._stats.error(error.text)
            backlog.append(Answered(encode(error), last=True))

    def _slice_ns(self) -> int:
        state = self._state
        return THRESHOLDS.slice_ns // (state.scheduler.slice_divisor if state.databases.indexing.prefixes else 1)

    def _rest(self) -> None:
        """When all commands are answered, close a half-closed connection, and free the last request, which may be
        large."""
        if not (self.input.ended or self.input.recent_bytes > THRESHOLDS.idle_command_bytes) or self.owes_replies():
            return
        if self.input.ended:
            self.close_after_replies()
        session = self.session
        session.call.argv = session.last_command = [word[:_NAME_BYTES] for word in session.last_command[:2]]
        session.waiting_in = self.forwarder.raw = self.forwarder.encoded = None
        self.input.recent_bytes = 0
        self._general_loop.forget_request()

    def _step(self, entry: Entry, leading: bool) -> bool:
        """Handle the first entry of the backlog, and maybe more. Return False when it must wait."""
        if leading:
            self._reads.waiting = 0
        if self._reads.waiting or (leading and self.forwarder.unanswered):
            return False
        if not isinstance(entry, list):
            if self.forwarder.unanswered:
                return False
            self._commits.take_entry()
            return True
        if self._state.some_wait and leading and self._passes_job(entry):
            return True
        admitted = admit(self.hub, self, entry) if self._state.some_wait else True
        if isinstance(admitted, bytes):
            self.backlog[0] = Answered(self.output.take_reply([b""], Raw(admitted)))
            return True
        if not admitted or (self.output.outbox and self._general_loop.is_irreversible(entry)):
            return False
        return self._execute(entry) if leading else self._follow(entry)

    def _passes_job(self, argv: Words) -> bool:
        """Execute the first command of the backlog although a job writes, if it may (`beside_job`)."""
        if not self.hub.beside_job.may_pass(self.session, argv):
            return False
        self.backlog.popleft()
        if self._hot_loop.run_single(argv):
            return True
        self.backlog.appendleft(argv)
        return False

    def _execute(self, argv: Words) -> bool:
        done = 0
        if self.session.plain and self.session.call.interrupted is None and self.hub.router.is_plain(argv):
            commands = first_commands(self.backlog, 1 if self._state.some_wait else THRESHOLDS.turn_commands)
            done = self._hot_loop.run(commands, self.session.arrived_at)
            for _ in range(done):
                self.backlog.popleft()
        if not done:
            if not self._access.admits(argv):
                return self._was_refused(argv)
            self._general_loop.run(argv)
        return True

    def _follow(self, argv: Words) -> bool:
        session = self.session
        is_for_leader = self._rules.is_for_leader(argv)
        if is_for_leader and session.provisional is None and session.queue is None:
            return self._forward()
        if self.forwarder.unanswered:
            return False
        if not self._access.admits(argv):
            return self._was_refused(argv)
        if is_for_leader:
            return self._forward()
        self._general_loop.run(argv)
        return True

    def _was_refused(self, argv: Words) -> bool:
        return bool(self.backlog) and self.backlog[0] is not argv

    def _forward(self) -> bool:
        forwarder = self.forwarder
        if self.output.outbox:
            return False  # replies from the time when this node was the leader are still waiting
        if not forwarder.unanswered and self._reads.begin():
            return False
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
            if self.output.outbox and self.output.outbox[0].retry:
                self._commits.proceed()
            if data := self.input.take_held():
                self._receive(data, self.input.parse(data))
                self._state.budget.note(MAX_GROWTH * len(data))
            self.advance()

    def outbox_changed(self) -> None:
        if self.backlog:
            self.advance()
            return
        self._rest()
        if self.input.held.size or not self.input.reading:
            self.input.adjust_reading()

    # waiting for keys

    def began_to_block(self) -> None:
        if self.input.ended or self.input.closed:
            self.stop_waiting()  # an element that is sent to the client would be lost
            self.close_after_replies()

    def adjust_keepalive(self) -> None:
        """Use a short TCP keepalive while the client is blocked, because an element that is sent to a dead machine is
        lost. This is called once a second, and not for each blocking command, which thus needs no system call."""
        blocked = type(self.session.blocked) is BlockedClient or self.forwarder.waits_for_keys
        transport = self.transport
        if blocked == self._has_short_keepalive or not self._keepalive_seconds or transport is None:
            return
        raw_socket: Any = None if transport.is_closing() else transport.get_extra_info("socket")
        if raw_socket is not None and raw_socket.fileno() >= 0:  # TLS reports a closed socket a little later
            self._has_short_keepalive = blocked
            set_blocked(raw_socket, self._keepalive_seconds, blocked)

    def resume(self) -> None:
        outbox = self.output.outbox
        if self.backlog or self.input.parser.waiting or (outbox and outbox[0].retry):
            self.wake()
        else:
            self.advance()  # has nothing to execute

    def stop_waiting(self) -> None:
        blocked = self.session.blocked
        if type(blocked) is BlockedClient:
            self.hub.blocking.remove(blocked)

    @property
    def is_paused(self) -> bool:
        return bool(self.backlog) and self._state.pause.active

    @property
    def waits_at_leader(self) -> bool:
        return self.forwarder.waits_for_keys

    def unblock_at_leader(self, how: bytes) -> None:
        self.forwarder.unblock(how)

    # waiting in `Hub`

    def continue_waiting(self, now: float) -> None:
        if self.input.closed:
            self.hub.forget(self)
        else:
            self.advance()

    # flow

    def pause_writing(self) -> None:
        self.output.paused = True
        self._fast_path = False
        self.input.adjust_reading()

    def resume_writing(self) -> None:
        self.output.resume()
        self.wake()

    def authentication_changed(self) -> None:
        self.input.parser.limited = not self.session.authenticated
        self._fast_path = self._fast_path and self.session.plain

    # the budget

    def held_bytes(self) -> int:
        if not self._own_bytes:
            return 0
        size = self._own_bytes + self.input.held_bytes() + bytes_of(self.backlog) + self.output.held_bytes()
        return size + self.session.held_bytes() + self._general_loop.held_bytes() + self.forwarder.held_bytes()

    def is_protected(self) -> bool:
        return self.session.no_evict

    def shed(self) -> str:
        self._stats.evicted_clients += self._own_bytes > 0
        self.abort()
        self.input.parser.clear()
        self.input.held.clear()
        return f"Redis client {self.session.id} at {self.session.who()[0]} was closed"

    @property
    def reply_limit(self) -> int:
        return 0 if self.session.muted or self.session.skipping else self.output.limit.hard_bytes

    # the end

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
            or self.output.reply_owed
            or self.forwarder.unanswered
        )

    def close_after_replies(self) -> None:
        if self.input.closed:
            return
        self.session.closing = True
        self._fast_path = False
        self.backlog.clear()
        self.input.held.clear()
        self.stop_waiting()
        if not self.output.outbox:
            self.close()

    def close(self) -> None:
        self._stop()
        self.stop_waiting()
        self.output.close()
        transport = self.transport
        if transport is None or transport.is_closing():
            return
        if self.input.ended or not transport.get_write_buffer_size():
            transport.close()
            return
        self.hub.loop.call_later(CLOSE_CHECK_SECONDS, self.close)
        self.input.resume()  # the client may read its last replies only after it has written everything

    def abort(self) -> None:
        self._stop()
        self._own_bytes = 0
        self.stop_waiting()
        self.output.discard()
        assert self.transport is not None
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
