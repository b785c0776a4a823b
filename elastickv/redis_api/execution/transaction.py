"""Executes the queue of a transaction.

Some commands are *postponed*: the client's own node executes them when the others are committed, and inserts their
replies. On the leader these are the commands that cannot be undone, and on a follower all that need no leader.
After these, it asks the other members for the *late* replies.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Awaitable, Callable
from typing import Final

from elastickv.redis_api.acl.rules import User
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.pieces import Pieces
from elastickv.redis_api.codecs.replies import NULL_ARRAY, Raw, encode
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.jobs import in_pieces, run_job
from elastickv.redis_api.execution.large_commands import log_reply
from elastickv.redis_api.execution.policy import IN_EXEC
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.session import Call, Session
from elastickv.redis_api.execution.watches import Watches
from elastickv.redis_api.table.registry import Flag
from elastickv.thresholds import THRESHOLDS

_NOT_ASKED: Final = encode(RedisError(b"ERR the other nodes could not be asked about their clients"))


class LateReply:
    """What a command in a transaction returns if it needs the other members."""

    def __init__(self, ask: Callable[[], Awaitable[object]], protocol: int) -> None:
        """`ask` is called after the commit. It returns the reply, or raises RedisError."""
        self.ask = ask
        self.protocol = protocol


class PartialReplies:
    """The replies of a transaction, with b"" for each postponed command."""

    def __init__(self, queue: list[Words], replies: list[bytes]) -> None:
        self.queue = queue
        self.replies = replies
        self.issuers: dict[int, tuple[User, int]] = {}
        """The user and the protocol of postponed commands, which later commands may have changed."""
        self.late: dict[int, LateReply] = {}

    def complete(self, session: Session) -> Raw:
        """Execute the postponed commands. If there are `late` replies afterwards, go on with `ask_members`."""
        call, tracking, read = session.call, session.tracking, False
        session.in_exec = True
        for place in range(len(self.queue)):
            if self.replies[place]:
                read = read or session.tracking is not tracking
            elif place in self.issuers:
                present = session.user, call.protocol
                session.user, call.protocol = self.issuers[place]
                self.replies[place] = self.execute(call, place)
                session.user, call.protocol = present
                session.update_mode()
            else:
                self.replies[place] = self.execute(call, place)
        session.in_exec = False
        if session.tracking is not None:
            session.tracking.caching = False
        if read:
            session.state.tracking.forget(session)  # the client takes keys for tracked that were read before
        return _joined(self.replies)

    async def ask_members(self, session: Session) -> Raw:
        for place in sorted(self.late):
            late = self.late[place]
            try:
                self.replies[place] = encode(await late.ask(), late.protocol)
            except RedisError as error:
                session.state.stats.error(error.text)
                self.replies[place] = encode(error)
        return _joined(self.replies)

    def execute(self, call: Call, place: int, earlier_bytes: int = 0) -> bytes:
        """Execute a queued command and encode its reply at once, because a later HELLO may change the protocol."""
        argv = self.queue[place]
        result = call.session.perform(call, argv, IN_EXEC)
        if isinstance(result, LateReply):
            self.late[place] = result
            return _NOT_ASKED
        if isinstance(result, (list, dict)) and call.view.in_job:
            reply = b"".join(in_pieces(call, result, earlier_bytes))
        else:
            reply = encode(result, call.protocol)
        if len(reply) >= call.state.logs.large_replies.least:
            log_reply(call.session, argv, len(reply))
        return reply


def run_queue(call: Call, queue: list[Words], watched: Watches | None) -> object:
    """Return the reply, `PartialReplies`, `Suspended` or `AwaitsDisk`. It is nil if a watched key has expired."""
    if not (queue or watched):
        return _joined([])
    # Its watches have ended by now, and MONITOR would show its commands again.
    may_begin_again = watched is None and not call.state.monitors
    return run_job(call, lambda call: _run_all(call, queue, watched), True, queue if may_begin_again else None)


def _run_all(call: Call, queue: list[Words], watched: Watches | None) -> object:
    if watched is not None and watched.have_expired():
        return NULL_ARRAY
    session = call.session
    result = PartialReplies(queue, [])
    families: set[str] = set()
    size = 0
    session.in_exec = True
    try:
        for argv in queue:
            route = session.state.routes.get(argv)
            if route is not None and route.local and _is_postponed(route, argv, families):
                result.issuers[len(result.replies)] = session.user, call.protocol
                result.replies.append(b"")
            else:
                result.replies.append(result.execute(call, len(result.replies), size))
                size += len(result.replies[-1])
                call.will_reply(size)
    finally:
        session.in_exec = False
    if result.issuers or result.late:
        return result
    if size <= THRESHOLDS.piece_bytes:
        return _joined(result.replies)
    return Pieces(deque([b"*%d\r\n" % len(queue), *result.replies]))


def _is_postponed(route: Route, argv: Words, families: set[str]) -> bool:
    """Return whether the command runs after the commit. `families` collects the families of postponed commands.

    Later commands of such a family are postponed, too: CONFIG GET after CONFIG SET, and PUBLISH after SUBSCRIBE.
    """
    family = "pubsub" if route.command.group == "pubsub" else route.name.partition("|")[0]
    # A CONFIG SET for the leader may have further parameters, which are those of the node.
    if route.irreversible and Flag.WHEN_KEPT not in route.command.flags and (route.is_local(argv) or len(argv) > 4):
        families.add(family)
    return family in families and route.is_local(argv)


def _joined(replies: list[bytes]) -> Raw:
    return Raw(b"*%d\r\n%b" % (len(replies), b"".join(replies)))
