"""The general loop runs the commands of one client that the hot loop cannot run.

These are commands with special flags, transactions, long reads, and all commands of a session in an unusual mode. Most
of them need the store, so this node must be the leader. `run_local` runs those that do not.
"""

from __future__ import annotations

import asyncio
import logging
from typing import Final

from elastickv.errors import KvError
from elastickv.redis_api.client.commits import Commits
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.owner import Owner
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import QUEUED, Raw
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.announcements import Announcements
from elastickv.redis_api.execution.dispatch import failure, finish
from elastickv.redis_api.execution.large_commands import log_reply
from elastickv.redis_api.execution.login import would_refuse
from elastickv.redis_api.execution.long_reads import RETRY_AT_LEADER, Pieces
from elastickv.redis_api.execution.pending import Fixed, PendingReplies, SelectAgain, Transaction
from elastickv.redis_api.execution.policy import CLIENT
from elastickv.redis_api.execution.session import Block, Later
from elastickv.redis_api.scripting.slices import LEADER_CHANGED
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

REFRESH_SECONDS: Final = 1.0
"""How long to wait for the newest users before a command is refused."""
MAX_REFUSED_BYTES: Final = 16 * 1024
"""Error replies to a client that has not authenticated, before it is disconnected."""


class GeneralLoop:
    __slots__ = (
        "_announcements",
        "_blocking",
        "_call",
        "_commits",
        "_hub",
        "_output",
        "_owner",
        "_refreshed_for",
        "_router",
        "_session",
        "_state",
        "_task",
        "refused_bytes",
    )

    def __init__(self, hub: Hub, owner: Owner, output: Output, commits: Commits, announcements: Announcements) -> None:
        self._hub = hub
        self._session = session = owner.session
        self._output = output
        self._commits = commits
        self._announcements = announcements
        self._owner = owner
        self._call = session.call
        self._state = hub.state
        self._router = hub.router
        self._blocking = hub.blocking
        self._task: asyncio.Task[None] | None = None
        """Runs the command that the client is blocked by, if it takes time."""
        self._refreshed_for: Words | None = None
        """The command for which this node has just fetched the newest users; None for all others."""
        self.refused_bytes = 0
        """Bytes of replies since the last read, while the client has not authenticated."""

    def run(self) -> None:
        """Run commands from the head of the backlog until the hot loop can take over, one blocks, or the turn ends."""
        session = self._session
        call = self._call
        backlog = self._owner.backlog
        router = self._router
        parts: list[bytes] = []
        commands: list[Words] = []
        database = call.db.number
        watched = session.has_watched
        continues = session.queue is not None
        opened = 0  # how many commands and replies came before the transaction that is open
        replied = 0
        queue: list[Words] | None = None
        depends_on_watch = False
        call.view.now_ms = self._state.clock.wall_ms()
        later: Later | Block | None = None
        ready, output = self._blocking.ready, self._output
        used = False
        reply: object = None
        turn_end = self._state.stopwatch_ns() + THRESHOLDS.slice_ns
        session.wrote = False
        while backlog:
            argv = backlog[0]
            kind = type(argv)
            if kind is not list:
                if commands:
                    break
                if kind is Fixed or kind is SelectAgain:
                    self.take_marker()
                    return
            backlog.popleft()
            queue = session.queue
            if queue is None:
                opened, replied = len(commands), len(parts)
            else:
                depends_on_watch = session.has_watched
            commands.append(argv)
            # A transaction that is executed again does not belong to a MULTI that the client sent later.
            reply = router.perform(call, argv, CLIENT) if kind is Transaction else router.execute(call, argv)
            used = used or not (reply is QUEUED or self._is_local(argv))
            if type(reply) is Later or type(reply) is Block:
                later = reply
                break
            if ready:
                self._blocking.serve()
            output.take_reply(argv, reply, parts)
            if output.transport is None or session.closing or self._state.stopwatch_ns() > turn_end:
                break
            if self._state.paused_until:
                break  # each command must pass `passes_pause`: MULTI need not wait for a script, but EXEC must
            if (continues and session.queue is None) or (session.plain and backlog and router.is_plain(backlog[0])):
                break
        session.last_command = commands[-1] if commands else []
        if not session.authenticated:
            self._count_refusals(parts)
        if session.closing:
            backlog.clear()
        # Replies that do not depend on the store only wait for the replies before them.
        ticket = self._state.store.settle() if used else None
        depends_on = ticket
        last = commands[-1] if commands else []
        if queue is not None and session.queue is None and (continues or later is not None):
            # EXEC can only be repeated together with its queue.
            last = Transaction(queue, depends_on_watch)
        if continues or later is not None or session.queue is not None:
            # Commands that were queued, and the one that has not ended, are not repeated with these.
            commands[opened:] = [Fixed(part) for part in parts[replied:]]
            if continues and later is None and session.queue is None:
                if type(reply) is Raw:
                    commands[max(0, len(commands) - 1) :] = [last]
                    watched = False
                else:
                    ticket = None  # nothing was executed
        if parts or ticket is not None:
            pending = PendingReplies(ticket, parts, commands, database, session.arrived_at, session.wrote)
            pending.watched = watched
            pending.watches = not watched and bool(session.watched)
            self._commits.add(pending)
        if self._blocking.served:
            self._blocking.deliver(depends_on)
        if later is not None:
            if type(later) is Later and later.depends_on is not None:
                later.depends_on(depends_on)
            elif type(later) is Block and later.argv is not later.original:
                if depends_on is None:
                    later.confirmed = True
                else:
                    depends_on.wait(later)
            self._start(later, last)
        output.flush()
        if self._state.outgoing:
            self._announcements.after(depends_on)

    def _is_local(self, argv: Words) -> bool:
        if not self._router.knows(argv[0]):
            return True
        try:
            return self._router.find(argv).is_local(argv)
        except RedisError:
            return True

    def _count_refusals(self, parts: list[bytes]) -> None:
        """Disconnect a client that sends many commands without authenticating, as Redis 7.2.8 does."""
        self.refused_bytes += sum(map(len, parts))
        if self.refused_bytes > MAX_REFUSED_BYTES:
            self._session.closing = True

    def run_local(self, argv: Words) -> None:
        """Run a command that does not need the store. All earlier commands have been answered."""
        session = self._session
        if argv is not self._refreshed_for and would_refuse(session, argv):
            self._refresh_users(argv)
            return
        self._refreshed_for = None
        self._call.view.now_ms = self._state.clock.wall_ms()
        reply = self._router.execute(self._call, argv)
        session.last_command = argv
        if type(reply) is Later:
            self._start(reply, argv)
            return
        parts: list[bytes] = []
        self._output.take_reply(argv, reply, parts)
        if not session.authenticated:
            self._count_refusals(parts)
        if session.closing:
            self._owner.backlog.clear()
        self._output.send_replies(parts, session.arrived_at)
        self.announce()

    def announce(self) -> None:
        """Publish the messages of commands that this node has executed without the store."""
        if self._state.outgoing:
            self._announcements.after(None)

    def take_marker(self) -> None:
        """Handle a marker at the head of the backlog: a finished reply, or a database to select before a retry."""
        marker = self._owner.backlog.popleft()
        if type(marker) is SelectAgain:
            self._call.db = self._state.databases.numbered[marker.number]
            if marker.watches_lost:
                self._session.unwatch()
                self._session.dirty = True
            if marker.queue is not None:
                self._session.queue, self._session.queue_failed = marker.queue, marker.queue_failed
                self._session.update_mode()
        elif type(marker) is Fixed:
            self._output.send_replies([marker.reply], self._session.arrived_at, marker.wrote)
            if marker.last:
                self._owner.close_after_replies()

    # commands that take time

    def _start(self, later: Later | Block, argv: Words) -> None:
        if type(later) is Block:
            self._owner.block(later)
            return
        assert type(later) is Later
        self._session.blocked = later
        self._task = self._hub.loop.create_task(self._finish(later, argv))

    async def _finish(self, later: Later, argv: Words) -> None:
        session = self._session
        output = self._output
        arrived_at = 0 if later.route.blocking else session.arrived_at
        reply: object = None
        try:
            reply = await later.coroutine
        except Exception as error:
            if error is LEADER_CHANGED and not self._state.store.serving:
                reply = RETRY_AT_LEADER
            else:
                reply = failure(self._state, session, later.route, later.original, error)
        finally:  # also when the client has gone
            if reply is not RETRY_AT_LEADER:
                finish(session, later.route, later.original, later.spent_ns, in_steps=True)
        if type(reply) is Pieces:
            parts: list[bytes] = []
            output.take_reply([b""], Raw(b""), parts)
            if parts:  # else the client has turned replies off
                log_reply(session, later.original, sum(map(len, reply.parts)))
                await output.write_in_pieces(reply)
        self._task = None
        session.blocked = None
        if output.transport is None:
            return
        if reply is RETRY_AT_LEADER:
            self._commits.repeat(argv)
        elif type(reply) is not Pieces:
            parts = []
            output.take_reply(later.original, reply, parts)
            output.send_replies(parts, arrived_at, later.route.write or later.route.runs_script)
        self._commits.proceed()
        self._owner.advance()

    def _refresh_users(self, argv: Words) -> None:
        """Before this node refuses a command for lack of permissions, fetch the newest users from the log."""
        coroutine = self._run_after_refresh(argv)
        self._session.blocked = Later(coroutine)
        self._task = self._hub.loop.create_task(coroutine)

    async def _run_after_refresh(self, argv: Words) -> None:
        try:
            await self._state.store.read_barrier(timeout=REFRESH_SECONDS)
        except KvError:
            log.debug("the permissions of client %d could not be refreshed", self._session.id)
        self._task = None
        self._session.blocked = None
        if self._output.transport is not None:
            self._refreshed_for = argv
            self._owner.backlog.appendleft(argv)
            self._commits.proceed()
            self._owner.advance()

    def close(self) -> None:
        """The client has disconnected."""
        if self._task is not None:
            self._task.cancel()
        else:
            self._call.argv = []  # it may be large, and the garbage collector frees the session much later
