"""Forwards the commands of a follower's client over the relay (`elastickv.relay`); `relay_service` executes them.

A client has one request at a time: the commands that it has sent so far, as RESP. So replies stay in order, and a
client that does not read them sends nothing more. The head of a request has these fields, separated by zero bytes:

    node:id  address  database  protocol  modes  milliseconds waited  name  user

The leader may execute only some of the commands. The head of the answer is their number, and the body has their
replies. If the number is 0, the body is the command to send instead of a blocking one: XREAD with an ID in place of $.
This is also the answer that a blocked client gets in place of an element while its node is silent.
With the mode FENCED, a space and the name of a fence (`messages.unsent_reads`) may follow the number.

A signal is `node:id`, a zero byte, and TIMEOUT, ERROR (as in CLIENT UNBLOCK) or CLOSE.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from functools import partial
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.marks import reached
from elastickv.problems import Code
from elastickv.redis_api.client.forwarding.rules import ForwardingRules, watches
from elastickv.redis_api.client.forwarding.transactions import (
    PackedTransaction,
    Queued,
    answered,
    queued_replies,
    take_transaction,
    unfinished_of,
)
from elastickv.redis_api.client.general_loop import GeneralLoop
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.owner import Owner
from elastickv.redis_api.client.pending import Answered, Entry, Restore, Transaction
from elastickv.redis_api.codecs.errors import NO_LEADER, UNBLOCKED, RedisError, from_fault
from elastickv.redis_api.codecs.pieces import Pieces
from elastickv.redis_api.codecs.replies import NULL_ARRAY, encode
from elastickv.redis_api.codecs.resp import INT_MAX, Parser, Words, encode_command, encode_in_steps
from elastickv.redis_api.execution.dispatch import finish, remember_reads
from elastickv.redis_api.execution.footprint import of_commands
from elastickv.redis_api.execution.monitor import feed
from elastickv.relay.client import Request
from elastickv.relay.frames import DROPPED, REDIS
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

WATCHING: Final = 1
"""A mode: the leader was asked to watch keys. If it does not, EXEC must answer nil."""
NO_TOUCH: Final = 2
TRACKING: Final = 4
NO_EVICT: Final = 8
USES_GLIDE: Final = 16
"""A mode: the client uses GLIDE. Sent only while search is turned on."""
USES_VALKEY_CLIENT: Final = 32
"""A mode: the client uses a library of Valkey."""
FENCED: Final = 64
"""A mode: the reply waits for the invalidations of the request."""
LIMIT_SHIFT: Final = 8
"""The higher bits of the modes are the client's limit for replies."""

COPY_SECONDS: Final = 1.0
"""How long a client waits until its own node has applied a change of users or settings."""

LEADER_SILENT: Final = RedisError(b"CLUSTERDOWN the leader did not answer in time; nothing was changed")
LEADER_HUNG: Final = RedisError(
    b"CLUSTERDOWN the leader hung, and this command may be the cause, so it was not sent to the next leader; "
    b"nothing was done"
)
MIN_COMMANDS: Final = 16
OVER_OUTPUT_LIMIT: Final = "the reply exceeds client-output-buffer-limit"
"""After a failure with this message, or with `DROPPED`, the client is disconnected."""


class Forwarder:
    """Forwards the commands of one client."""

    def __init__(
        self, hub: Hub, owner: Owner, output: Output, rules: ForwardingRules, general_loop: GeneralLoop
    ) -> None:
        self.hub = hub
        self.owner = owner
        self.session = owner.session
        self.backlog = owner.backlog
        self.output = output
        self.rules = rules
        self.general_loop = general_loop
        self.raw: tuple[bytes, list[Words]] | None = None
        """The last input that consisted of whole commands, and these commands."""
        self.encoded: tuple[Words, bytes] | None = None
        """A long command at the head of the backlog, and its encoding."""
        self._drop_replies = False
        """CLIENT REPLY OFF or SKIP was used: the replies to the unanswered commands are dropped."""
        self._relay = hub.relay
        self._request = Request(self)
        self._request.patience = self._patience
        self._request.is_suspect = self._has_program
        self._name = b""
        """The cluster-wide name of the client; empty before its first request."""
        self._commands: list[Words] = []
        """The commands of the request in flight."""
        self._max_commands = THRESHOLDS.forwarded_commands
        """The limit of commands for a request. It follows what the leader executes at once."""
        self._plain = True
        """Whether the replies to `_commands` can be passed on without further work."""
        self._caching = False
        """`TrackingOptions.caching` before the request."""
        self._arrived_at = 0
        self._has_watched = False
        self._unblock = b""
        """How the blocking command was ended; empty if it was not."""
        self._wait_ended = False
        self._task: asyncio.Task[None] | None = None
        """Passes on a reply that is large, waits for a copy, or encodes or parses a long command."""

    @property
    def unanswered(self) -> bool:
        return bool(self._commands) or self._task is not None

    @property
    def waits_for_keys(self) -> bool:
        """The next reply is to a blocking command."""
        return bool(self._commands) and self._request.patient

    @property
    def has_unanswered_write(self) -> bool:
        return bool(self._commands) and self._request.write

    def held_bytes(self) -> int:
        """Return the memory used by the commands that the leader has not answered."""
        return of_commands(self._commands) + (0 if self.encoded is None else len(self.encoded[1]))

    # sending

    def forward(self) -> bool:
        """Send commands from the head of the backlog. Return False if they must wait."""
        if self.unanswered or self._begin_encoding():
            return False
        session, request, rules = self.session, self._request, self.rules
        watching = session.remote_watch
        commands = self._take_commands()
        body = self._raw_input(commands) or self._encode(commands)
        self.encoded = None
        self._commands = commands
        self._arrived_at = session.arrived_at
        request.patient = not self._plain and rules.blocks(commands[0])
        waited_ms = self._begin_waiting(commands[0]) if request.patient else 0
        modes = watching * WATCHING + session.no_touch * NO_TOUCH
        state = self.hub.state
        if session.no_evict or state.limits.output_limited:
            limit = 0 if self._drop_replies else min(self.owner.reply_limit, INT_MAX << 16)
            modes += session.no_evict * NO_EVICT + (limit << LIMIT_SHIFT)
        if session.library_name and self.hub.router.has_modules and session.uses_valkey_client:
            modes += session.uses_glide * USES_GLIDE + USES_VALKEY_CLIENT
        if session.tracking is not None:
            modes += TRACKING
            self._caching = session.tracking.caching
            self._track(commands)
            if request.write:
                modes += state.tracking.expect_fence(session) * FENCED
        if not self._name:
            self._name = self.hub.state.tracking.origin(session)
        head = b"%b\0%b\0%d\0%d\0%d\0%d\0%b\0%b" % (
            self._name,
            session.address,
            session.call.db.number,
            session.call.protocol,
            modes,
            waited_ms,
            session.name,
            session.user_identity,
        )
        self._relay.submit(request, REDIS, head, body)
        return True

    def _begin_encoding(self) -> bool:
        """Return True if the first command of the backlog is so long that it must first be encoded in steps."""
        argv = self.backlog[0]
        if not isinstance(argv, list) or len(argv) <= THRESHOLDS.step_command_words or self._encoding_of(argv):
            return False
        if self._request.losses or self._request.deadline:
            return False  # the relay keeps the losses and the deadline of a request only if it is repeated at once
        reached("a follower encodes a long command in steps")
        self._task = self.hub.loop.create_task(self._encode_in_steps(argv))
        return True

    def _encoding_of(self, argv: Words) -> bytes:
        encoded = self.encoded
        return encoded[1] if encoded is not None and encoded[0] is argv else b""

    async def _encode_in_steps(self, argv: Words) -> None:
        parts: list[bytes] = []
        for part in encode_in_steps(argv):
            parts.append(part)
            await asyncio.sleep(0)
        self.encoded, self._task = (argv, b"".join(parts)), None
        self.owner.advance()

    def _take_commands(self) -> list[Words]:
        """Remove the commands of the next request from the backlog."""
        session, request, rules = self.session, self._request, self.rules
        self._drop_replies = False
        commands, request.write, self._plain = rules.take_run(
            self.backlog, self._max_commands if session.ordinary else 0
        )
        if commands:
            return commands
        argv = self._take_alone()
        if type(argv) is PackedTransaction and not argv.needs_this_node and session.ordinary and not self._drop_replies:
            commands, request.write, _ = rules.take_run(self.backlog, self._max_commands - 1, follows=True)
        request.write, self._plain = request.write or not rules.only_reads(argv), False
        return [argv, *commands]

    def _take_alone(self) -> Words:
        """Remove the first command of the backlog, whose reply cannot simply be passed on. EXEC becomes its
        transaction."""
        session = self.session
        argv = self.backlog.popleft()
        assert isinstance(argv, list)
        self._drop_replies = session.muted or session.skipping
        if self._drop_replies:
            session.skipping = False
            session.update_mode()
        return take_transaction(session) if argv[0].lower() == b"exec" else argv

    def _track(self, commands: list[Words]) -> None:
        """Remember the keys that a client with a cache reads, before its commands are sent."""
        mode = self.session.tracking
        assert mode is not None
        for request in commands:
            for argv in _executed_commands([request]):
                route = self.hub.router.find(argv)
                mode.caching = mode.caching or (mode.optin and route.name == "client|caching")
                remember_reads(self.session, route, argv)
                if route.write and not route.blocking:
                    self.hub.state.tracking.expect_changes(self.session, route.command, argv)
            mode.caching = False

    def _raw_input(self, run: list[Words]) -> bytes:
        """Return the bytes in which exactly these commands came; b"" if there are none."""
        raw, self.raw = self.raw, None
        if raw is None or len(raw[1]) != len(run):
            return b""
        return raw[0] if raw[1][0] is run[0] and raw[1][-1] is run[-1] else b""

    def _encode(self, commands: list[Words]) -> bytes:
        """Encode the commands. Those beyond `forwarded_bytes` return to the backlog, and so does a long one after the
        first, which is then encoded in steps."""
        parts: list[bytes] = []
        size = 0
        for argv in commands:
            if (
                parts
                and len(argv) > THRESHOLDS.step_command_words
                and not isinstance(argv, (PackedTransaction, Queued))
            ):
                break
            parts.append(self._encoding_of(argv) or encode_command(argv))
            size += len(parts[-1])
            if size >= THRESHOLDS.forwarded_bytes and type(argv) is not Queued:
                break
        self._put_back(commands, len(parts))
        return b"".join(parts)

    def _put_back(self, commands: list[Words], kept: int, *, leader_hung: bool = False) -> None:
        """Move all but the first `kept` commands to the backlog. They have not been executed. A command that may have
        made the leader hang gets an error instead, so that it does not do the same to the next leader."""
        while len(commands) > kept:
            argv = commands.pop()
            before = commands[-1] if len(commands) > kept else None
            if leader_hung and self.rules.has_program(argv):
                reached("a command under which the leader hung is not repeated")
                self.backlog.appendleft(self._error_reply(argv, LEADER_HUNG))
                if type(before) is Queued:
                    self.backlog.appendleft(self._error_reply(commands.pop(), LEADER_HUNG))
            elif type(before) is Queued:
                commands.pop()
                self.backlog.extendleft(reversed(before.original))
            else:
                self.backlog.appendleft(self._to_repeat(argv))

    def _to_repeat(self, argv: Words) -> Entry:
        """Return the entry of the backlog for a command that was sent, but not executed."""
        session = self.session
        if type(argv) is PackedTransaction and argv.depends_on_watch:
            return Answered(b"" if self._drop_replies else encode(NULL_ARRAY, session.call.protocol), wrote=True)
        if self._drop_replies and not session.muted:
            session.skipping = True
            session.update_mode()
        return Transaction(argv.queue) if type(argv) is PackedTransaction else argv

    def _begin_waiting(self, argv: Words) -> int:
        """Note that a blocking command is sent. Return for how many milliseconds it has waited at former leaders."""
        session = self.session
        if session.waiting_in is not argv:
            self._show([argv])
        return session.begin_waiting(argv, argv)

    def _has_program(self) -> bool:
        return any(self.rules.has_program(argv) for argv in self._commands)

    def _patience(self) -> float:
        if self._unblock or not self._commands:
            return 0.0
        waited = self.hub.state.clock.monotonic() - self.session.waiting_since
        return self.rules.waiting_seconds(self._commands[0]) - waited

    def _show(self, commands: list[Words]) -> None:
        state, session, count = self.hub.state, self.session, len(commands)
        if not self._plain:
            for argv in commands:
                if type(argv) is Queued:
                    finish(session, self.hub.router.find(argv.original[0]), argv.original[0], 0)
                    count -= 1
        state.stats.forwarded += count
        session.commands += count
        session.last_command = commands[-1]
        if state.monitors:
            feed(session, _executed_commands(commands))

    def unblock(self, how: bytes) -> None:
        """End the wait of a blocking command at the leader. `how` is TIMEOUT or ERROR, as in CLIENT UNBLOCK."""
        if not self._unblock:
            self._unblock, self._request.waits_until = how, 0.0
            self._relay.signal(self._request, REDIS, b"%b\0%b" % (self._name, how))

    def end_wait(self) -> None:
        """End the wait of a blocking command at the leader, because the client or this node is going.

        If the command has got an element meanwhile, the client gets it. Otherwise it gets no reply, as when a Redis
        server shuts down, because queue workers handle a lost connection better than an error."""
        self._wait_ended = True
        self.unblock(b"ERROR")

    def cancel_read(self) -> None:
        """Let the leader end a long read with an error, because the client has probably gone."""
        if any(self.rules.only_reads(argv) for argv in self._commands):
            self.end_wait()

    def close(self) -> None:
        """Stop forwarding, because the client has disconnected."""
        if self._has_watched or self._commands:
            self._relay.signal(self._request, REDIS, b"%b\0CLOSE" % self._name)
        self._relay.withdraw(self._request)
        self._commands, self.encoded = [], None
        if self._task is not None:
            self._task.cancel()

    # relay.client.Caller

    def has_left(self) -> bool:
        return self.owner.has_left()

    def answered(self, head: bytes, parts: list[bytes]) -> None:
        if b" " in head:
            self._answer_after_fence(head, parts)
            return
        done = int(head)
        commands = self._commands
        if not done:
            body = b"".join(parts)
            if len(body) <= THRESHOLDS.step_command_bytes:
                self._send_instead(Parser().feed(body)[0], body)
            else:
                reached("a follower parses the command that it must send again in steps")
                self._request.pending = True  # as if it had been submitted again already
                self._task = self.hub.loop.create_task(self._parse_in_steps(body))
            return
        self._commands = []
        self._unblock = b""
        if done < len(commands) or self._max_commands < THRESHOLDS.forwarded_commands:
            self._max_commands = min(
                max(MIN_COMMANDS, 2 * (done if done < len(commands) else self._max_commands)),
                THRESHOLDS.forwarded_commands,
            )
            self._put_back(commands, done, leader_hung=self._request.leader_hung)
        if not self._request.patient:
            self._show(commands)
            self.output.count_replies(done, self.hub.state.stopwatch_ns() - self._arrived_at, self._request.write)
        if self._plain and len(parts) == 1:
            self.output.pass_through(parts[0])
        else:
            self._pass_on(commands, parts)
        self.owner.advance()

    def _answer_after_fence(self, head: bytes, parts: list[bytes]) -> None:
        count, _, fence = head.partition(b" ")
        unsent = self.session.unsent_reads
        if unsent is not None and unsent.wait_for(fence, partial(self._fence_has_come, count, parts)):
            reached("a reply waits for its invalidations")
            self.output.owed = parts
        else:
            self.answered(count, parts)

    def _fence_has_come(self, count: bytes, parts: list[bytes]) -> None:
        if self._commands:  # else the connection has ended
            self.output.owed = ()
            self.answered(count, parts)

    async def _parse_in_steps(self, body: bytes) -> None:
        parser, step = Parser(), THRESHOLDS.step_command_bytes
        commands: list[Words] = []
        for start in range(0, len(body), step):
            commands += parser.feed(body[start : start + step])
            await asyncio.sleep(0)
        request = self._request
        self._task, request.pending = None, False
        self._send_instead(commands[0], body)
        if not request.pending:
            request.end()

    def _send_instead(self, instead: Words, body: bytes) -> None:
        """Replace the blocking command that was sent with the one that the leader has returned."""
        self.session.begin_waiting(self._commands[0], instead)
        self._commands = [instead]
        self.encoded = None if self._unblock else (instead, body)
        self.again()

    def _pass_on(self, commands: list[Words], parts: list[bytes]) -> None:
        first = commands[0]
        if self._wait_ended and parts == [encode(UNBLOCKED)]:
            self.owner.end_without_reply()
            return
        if watches(commands):
            self.session.remote_watch = self._has_watched = True
        if self.rules.awaits_copy(first):
            self.output.owed = parts
            self._task = self.hub.loop.create_task(self._pass_on_after_copy(first, parts))
            return
        parts = self._completed(first, parts)
        if len(parts) > 1 or unfinished_of(first) is not None:
            self.output.owed = owed = deque(parts)
            self._task = self.hub.loop.create_task(self._finish_reply(first, owed))
        elif parts:
            self.output.pass_through(parts[0])
        self.general_loop.announce()

    async def _pass_on_after_copy(self, argv: Words, parts: list[bytes]) -> None:
        await self._wait_for_copy()
        self.output.owed = owed = deque(self._completed(argv, parts))
        self.general_loop.announce()
        await self._finish_reply(argv, owed)

    async def _wait_for_copy(self) -> None:
        """Wait until this node has applied the change of users or settings that a command has made."""
        try:
            await self.hub.state.store.read_barrier(timeout=COPY_SECONDS)
        except KvError:
            log.debug("the client gets its reply before this node has applied the change")
        await self.hub.state.users.wait_until_parsed()

    def _completed(self, argv: Words, parts: list[bytes]) -> list[bytes]:
        """Return the reply for the client, given the leader's reply. Executes what a transaction has postponed."""
        if type(argv) is PackedTransaction and argv.needs_this_node:
            parts = [answered(self.session, argv, b"".join(parts))]
        return [] if self._drop_replies else parts

    async def _finish_reply(self, argv: Words, parts: deque[bytes]) -> None:
        unfinished = unfinished_of(argv)
        if unfinished is not None:
            reply = await unfinished.ask_members(self.session)
            if parts:  # else the client wants no replies
                parts[0] = reply.encoded
        await self.output.write_in_pieces(Pieces(parts))
        self._task = None
        self.owner.advance()

    def again(self) -> None:
        session = self.session
        commands, self._commands = self._commands, []
        how, self._unblock = self._unblock, b""
        if self._request.losses:
            self.hub.state.stats.forward_retries += len(commands)
        if session.tracking is not None:
            session.tracking.caching = self._caching
        if self._wait_ended and how:
            self.owner.end_without_reply()
            return
        if how:
            reply = encode(UNBLOCKED if how == b"ERROR" else NULL_ARRAY, session.call.protocol)
            self._continue_with([Answered(b"" if self._drop_replies else reply, wrote=True)])
        else:
            self._put_back(commands, 0, leader_hung=self._request.leader_hung)
            self.owner.advance()

    def failed(self, error: KvError) -> None:
        commands, self._commands = self._commands, []
        self._unblock = b""
        self._has_watched = self._has_watched or watches(commands)
        unknown = error.fault is Fault.OUTCOME_UNKNOWN
        if error.code is Code.OVER_OUTPUT_LIMIT:
            self.owner.cut_off()
            return
        if error.code is Code.DROPPED:
            log.warning("%s: %s", self.owner.shed(), DROPPED)
            return
        if error.fault is Fault.PERMISSION_DENIED or (unknown and self.rules.may_wait(commands[0])):
            # The user was deleted, or an element may be lost. Queue workers connect again, but stop after an error.
            self.owner.abort()
            return
        if error.fault is Fault.NO_QUORUM:
            self._fail_backlog()
        replies: list[Entry] = []
        for argv in commands:
            harmless = unknown and self.rules.only_reads(argv)
            self.hub.state.stats.outcome_unknown += unknown and not harmless
            replies.append(self._error_reply(argv, LEADER_SILENT if harmless else from_fault(error)))
        self._continue_with(replies)

    def _continue_with(self, commands: list[Entry]) -> None:
        self.backlog.extendleft(reversed(commands))
        self.owner.advance()

    def _error_reply(self, argv: Words, error: RedisError) -> Answered:
        """Return the marker that answers an unanswered command with an error."""
        if type(argv) is Queued:
            return Answered(queued_replies(int(argv[1])))
        self.hub.state.stats.error(error.text)
        return Answered(b"" if self._drop_replies else encode(error), wrote=not self.rules.only_reads(argv))

    def refuse(self, place: int, error: RedisError) -> None:
        """Replace a command of the backlog with an error reply."""
        entry = self.backlog[place]
        argv = entry if isinstance(entry, list) else [b"exec"]
        if argv[0].lower() == b"exec":
            self.session.end_transaction()
        self.backlog[place] = Answered(self.output.take_reply(argv, error), wrote=not self.rules.only_reads(argv))
        self.hub.state.stats.error(error.text)

    def _fail_backlog(self) -> None:
        """There was no leader within the request timeout: refuse the commands that need one."""
        for place in range(len(self.backlog)):
            entry = self.backlog[place]
            if isinstance(entry, Transaction) or (isinstance(entry, list) and self.rules.is_for_leader(entry)):
                self.refuse(place, NO_LEADER)
            elif isinstance(entry, list) or (
                isinstance(entry, Restore) and (entry.open is not None or entry.saved.silent or self.session.muted)
            ):
                break  # it may change the meaning of later commands (MULTI, SELECT)


def _executed_commands(commands: list[Words]) -> list[Words]:
    """Return the commands, with each transaction replaced by its queued commands."""
    executed: list[Words] = []
    for argv in commands:
        if type(argv) is PackedTransaction:
            executed += argv.queue
        elif type(argv) is not Queued:
            executed.append(argv)
    return executed
