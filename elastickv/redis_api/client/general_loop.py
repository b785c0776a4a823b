"""Executes the requests of one client that the hot loop cannot run, and on a follower those that need no leader.

The requests of a *turn* are concluded together. They share the state of the session, so a request that changes it is
the last one. MULTI and the commands that it queues are answered for good; the request is EXEC with its whole queue.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.kv.ports import Ticket
from elastickv.redis_api.client.access import Access
from elastickv.redis_api.client.commits import Commits
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.owner import Owner
from elastickv.redis_api.client.pending import Answered, Entry, PendingReplies, Transaction
from elastickv.redis_api.codecs.pieces import Pieces
from elastickv.redis_api.codecs.replies import NO_REPLY
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.announcements import Announcements
from elastickv.redis_api.execution.blocking import BlockedClient
from elastickv.redis_api.execution.cold_keys import add_later_keys
from elastickv.redis_api.execution.jobs import Suspended
from elastickv.redis_api.execution.large_commands import log_reply
from elastickv.redis_api.execution.requester import Requester
from elastickv.redis_api.execution.session import AwaitsDisk, AwaitsWork, Block, Unfinished
from elastickv.redis_api.execution.transaction import PartialReplies
from elastickv.thresholds import THRESHOLDS

MAX_REFUSED_BYTES: Final = 16 * 1024
"""Error replies to a client that has not authenticated, before it is disconnected."""


class GeneralLoop(Requester):
    def __init__(self, hub: Hub, owner: Owner, output: Output, commits: Commits, announcements: Announcements) -> None:
        super().__init__(owner.session, hub.blocking, announcements)
        self._hub = hub
        self._owner = owner
        self._backlog = owner.backlog
        self._output = output
        self._commits = commits
        self._before = self.session.save()
        """The session at the beginning of the turn."""
        self._turn = PendingReplies([])
        self._requests: list[Entry] = []
        self._transaction: Transaction | None = None
        """The present request, if that is EXEC."""
        self._resumed = False
        self.access = Access(hub, owner)
        self.refused_bytes = 0
        """Bytes of replies since the last read, while the client has not authenticated."""

    def run(self, argv: Words) -> None:
        """Execute one turn, beginning with the first command of the backlog."""
        session, state = self.session, self.state
        self._before, self._turn.arrived_at, session.wrote = session.save(), session.arrived_at, False
        state.view.now_ms = state.clock.wall_ms()
        turn_end = state.stopwatch_ns() + THRESHOLDS.slice_ns
        following: Words | None = argv
        while following is not None:
            self._backlog.popleft()
            watched = session.has_watched
            reply = self._execute(following)
            if isinstance(reply, Unfinished):
                self._output.reply_owed = isinstance(reply, Suspended)
                self._hub.forget(self._owner)  # its next request queues behind those that wait for this one
                if isinstance(reply, AwaitsDisk):
                    add_later_keys(session.call, reply, self._backlog)
                self.wait(reply)
                self._before = self._before.with_watches(watched)
                return
            following = self._next(turn_end) if self._take(following, reply) else None
        self.blocking.conclude(self)

    def _execute(self, argv: Words) -> object:
        session = self.session
        queue, failed = session.queue, session.queue_failed
        route = self._hub.router.get(argv)
        interrupted = session.call.interrupted
        if interrupted is not None:  # the hot loop has met a cold record
            session.call.interrupted = None
        is_interrupted = interrupted is not None and interrupted.original is argv
        reply = interrupted if is_interrupted else self._hub.router.execute(session.call, argv)
        session.last_command = argv
        is_exec = route is not None and route.name == "exec" and len(argv) == 1 and not failed
        self._transaction = Transaction(queue) if is_exec and queue is not None else None
        if route is not None and (not route.is_local(argv) if queue is None else is_exec):
            self.used_store |= self.state.store.serving and not isinstance(reply, Suspended)
        return reply

    def _take(self, argv: Words, reply: object) -> bool:
        """Add a reply to the turn. Return whether the turn may go on."""
        session = self.session
        route = self._hub.router.get(argv)
        request: Entry | None = argv
        if self._transaction is not None:
            request = self._transaction
        elif route is None or session.queue is not None or route.name == "exec" or route.is_final(argv):
            request = None
        changed = route is not None and route.executes_queue and session.settings() != self._before.settings
        if changed or isinstance(reply, PartialReplies) or (isinstance(reply, Pieces) and len(reply.parts) > 1):
            self._output.owed = (
                reply.parts if isinstance(reply, Pieces) else reply.replies if isinstance(reply, PartialReplies) else ()
            )
            self._commits.hold(self._turn, partial(self._send_last, argv, reply))
            reply = NO_REPLY
        elif session.unsent_reads is not None:
            session.unsent_reads.end_request(partial(self._output.has_sent, self._turn))
        part = self._output.take_reply(argv, reply)
        self._turn.parts.append(part)
        self.state.budget.note(len(part))
        self._requests.append(Answered(part) if request is None else request)
        if not session.authenticated:  # as Redis 7.2.8 does
            self.refused_bytes += len(part)
            session.closing = session.closing or self.refused_bytes > MAX_REFUSED_BYTES
        return (request is not None or session.queue is not None) and not self._before.skipping

    def _next(self, turn_end: int) -> Words | None:
        """Return the next command of the backlog if it belongs to this turn."""
        session, state = self.session, self.state
        self.blocking.serve()
        argv = self._backlog[0] if self._backlog else None
        if not isinstance(argv, list) or self._output.reply_owed or self._output.transport is None or session.closing:
            return None
        if state.some_wait or state.view.batch_is_large or not state.store.serving or state.stopwatch_ns() > turn_end:
            return None
        if (session.plain and self._hub.router.is_plain(argv)) or self.is_irreversible(argv):
            return None
        return argv if self.access.admits(argv) else None

    def held_bytes(self) -> int:
        """Return the memory of the transaction that is being executed."""
        return 0 if self._transaction is None or self.session.blocked is None else self._transaction.held_bytes()

    def forget_request(self) -> None:
        self._transaction = None

    def is_irreversible(self, argv: Words) -> bool:
        """Whether the command must wait until all earlier requests are committed."""
        route = self._hub.router.get(argv)
        return route is not None and route.irreversible and (self.session.queue is None or route.immediate)

    # concluding

    def record(self) -> None:
        if self.used_store and self._output.outbox:
            self.state.view.depend_on_all()  # if earlier requests are repeated, these must follow them

    def send(self, ticket: Ticket | None) -> None:
        session, turn = self.session, self._turn
        waiting = session.blocked
        if isinstance(waiting, (Block, AwaitsWork)):
            waiting.confirm_with(ticket)
        if session.closing:
            self._backlog.clear()
        if self._requests or isinstance(waiting, AwaitsWork):  # earlier reads must not be repeated after its writes
            turn.wrote = session.wrote
            self._commits.add(turn, ticket, self._requests, self._before)
            self._turn, self._requests = PendingReplies([]), []
        self._commits.flush()
        if self._resumed:
            self._resumed = False
            self._owner.resume()

    def _send_last(self, argv: Words, reply: object) -> None:
        """Send a reply that later requests have waited for. Its request is committed."""
        self._output.owed = ()
        if isinstance(reply, PartialReplies):
            replies = reply
            reply = replies.complete(self.session)
            if self._output.transport is None:
                self.session.reset()  # the client has gone, and must not stay subscribed
            if replies.late:
                self.announce()
                self._output.owed = replies.replies
                self.task = self._hub.loop.create_task(self._send_after_members(argv, replies))
                return
        if isinstance(reply, Pieces) and not self._before.silent:
            log_reply(self.session, argv, sum(map(len, reply.parts)))
            self._output.owed = reply.parts
            self.task = self._hub.loop.create_task(self._send_pieces(reply))
            return
        self._output.reply_owed = False
        self._output.send_reply(b"" if self._before.silent else self._output.encode(argv, reply))
        self._output.release_pushes()
        self.announce()
        self._owner.wake()

    async def _send_after_members(self, argv: Words, replies: PartialReplies) -> None:
        reply = await replies.ask_members(self.session)
        self.task = None
        self._send_last(argv, reply)

    async def _send_pieces(self, reply: Pieces) -> None:
        await self._output.write_in_pieces(reply)
        self._output.reply_owed = False
        self._output.flush()
        self._owner.wake()

    def announce(self) -> None:
        """Publish the messages of commands that this node has executed without the store."""
        if self.state.outgoing:
            self.announcements.after(None)

    # requests that wait

    def block(self, block: Block) -> None:
        self._output.reply_owed = False
        if self.session.unsent_reads is not None:
            self._output.release_pushes()  # the command reads its keys again before it has a reply
        super().block(block)
        self._owner.began_to_block()

    def resumed(self, unfinished: Unfinished, argv: Words, reply: object) -> None:
        self._output.reply_owed = False
        self._turn.arrived_at = 0 if unfinished.route.blocking else self.session.arrived_at
        self._resumed = True
        self._take(argv, reply)

    def repeat(self, argv: Words) -> None:
        self._output.reply_owed = False
        self._commits.repeat(argv if self._transaction is None else self._transaction, self._before)

    def continue_after_disk(self, argv: Words) -> None:
        self._output.reply_owed = False  # its job may have given way
        if not self.session.closing:
            self._backlog.appendleft(argv)
        self._commits.proceed()

    def ask_again(self, blocked: BlockedClient, argv: Words) -> None:
        self.repeat(argv)

    def leader_lost(self, blocked: BlockedClient) -> None:
        self.blocking.remove(blocked)
        self.repeat(blocked.to_repeat())

    def close(self) -> None:
        """The client has disconnected. As in Redis, a request that has begun to write goes on."""
        blocked = self.session.blocked
        if not (isinstance(blocked, Suspended) and blocked.job.writes):
            self.cancel()
            self.forget_request()
            self.session.call.argv = []  # it may be large, and the garbage collector frees the session much later
