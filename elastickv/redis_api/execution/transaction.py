"""Executes the queue of a transaction.

Some commands are *postponed*: the client's own node executes them when the others are committed, and inserts their
replies. On the leader these are the commands that cannot be undone, and on a follower all that need no leader.
"""

from __future__ import annotations

from elastickv.redis_api.codecs.replies import Raw, encode
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.jobs import run_job
from elastickv.redis_api.execution.large_commands import log_reply
from elastickv.redis_api.execution.policy import IN_EXEC
from elastickv.redis_api.execution.session import Call, Session


class Incomplete:
    """The replies of a transaction, with b"" for each postponed command."""

    def __init__(self, queue: list[Words], replies: list[bytes]) -> None:
        self.queue = queue
        self.replies = replies

    def complete(self, session: Session) -> Raw:
        """Execute the postponed commands."""
        tracking, read = session.tracking, False
        session.in_exec = True
        for place, argv in enumerate(self.queue):
            if self.replies[place]:
                read = read or session.tracking is not tracking
            else:
                self.replies[place] = _execute(session.call, argv)
        session.in_exec = False
        if read:
            session.state.tracking.forget(session)  # the client takes keys for tracked that were read before
        return _joined(self.replies)


def run_queue(call: Call, queue: list[Words]) -> object:
    """Return the reply, `Incomplete` or `Suspended`."""
    return run_job(call, lambda call: _run_all(call, queue), True) if queue else _joined([])


def _run_all(call: Call, queue: list[Words]) -> object:
    session = call.session
    replies: list[bytes] = []
    postponing = False
    session.in_exec = True
    try:
        for argv in queue:
            route = session.state.routes.get(argv)
            # Later commands of the node may depend on a postponed one, as CONFIG GET does on CONFIG SET.
            if route and route.is_local(argv) and (route.irreversible or (postponing and not route.steers)):
                postponing = True
                replies.append(b"")
            else:
                replies.append(_execute(call, argv))
    finally:
        session.in_exec = False
    return Incomplete(queue, replies) if postponing else _joined(replies)


def _execute(call: Call, argv: Words) -> bytes:
    """Each reply is encoded at once, because HELLO may change the protocol for later ones."""
    reply = encode(call.session.perform(call, argv, IN_EXEC), call.protocol)
    if len(reply) >= call.state.large_replies.least:
        log_reply(call.session, argv, len(reply))
    return reply


def _joined(replies: list[bytes]) -> Raw:
    return Raw(b"*%d\r\n%b" % (len(replies), b"".join(replies)))
