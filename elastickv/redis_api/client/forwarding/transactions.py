"""Forwards a transaction to the leader as one command, `ELASTICKV.EXEC`.

Commands that only this node can answer, for example CLIENT GETNAME, are not sent; their replies are inserted into the
reply of the leader.

A transaction that follows other forwarded commands in a pipeline need not wait for their replies. It goes with them,
and `ELASTICKV.QUEUED number` before it makes the leader add the replies to MULTI and to this many queued commands.
"""

from __future__ import annotations

from typing import Final

from mypy_extensions import mypyc_attr

from elastickv.redis_api.codecs.replies import reply_end
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.route import Routes
from elastickv.redis_api.execution.session import Session
from elastickv.redis_api.execution.transaction import PartialReplies

QUEUED_COMMAND: Final = b"ELASTICKV.QUEUED"


@mypyc_attr(native_class=False)
class PackedTransaction(Words):
    """The command ELASTICKV.EXEC."""

    def __init__(self, routes: Routes, queue: list[Words], *, depends_on_watch: bool = False) -> None:
        super().__init__((b"ELASTICKV.EXEC",))
        self.queue = queue
        self.depends_on_watch = depends_on_watch
        """Whether keys are watched. If so, EXEC answers nil on any node but the node that watches them."""
        self.postponed: set[int] = set()
        self.selects: set[int] = set()
        """The positions of the SELECT commands in the queue. `postponed` has those of the local commands."""
        self.awaits_copy = False
        """A command changes users or settings. The postponed commands and the reply wait until this node has them."""
        self.unfinished: PartialReplies | None = None
        """Set by `answered` if the other members must still be asked."""
        words: Words = []
        for place, argv in enumerate(queue):
            route = routes.get(argv)
            if route is not None and route.name == "select":
                self.selects.add(place)
            elif route is not None and route.is_local(argv):
                self.postponed.add(place)
                continue
            elif route is not None and route.awaits_copy:
                self.awaits_copy = True
            words.append(b"%d" % len(argv))
            words += argv
        self.extend(words)

    @property
    def needs_this_node(self) -> bool:
        """Whether the reply of the leader cannot simply be passed on, and must go through `answered`."""
        return bool(self.postponed or self.selects) or self.awaits_copy


@mypyc_attr(native_class=False)
class Queued(Words):
    """The command ELASTICKV.QUEUED."""

    def __init__(self, original: list[Words]) -> None:
        super().__init__((QUEUED_COMMAND, b"%d" % (len(original) - 2)))
        self.original = original
        """The commands from MULTI to EXEC."""


def queued_replies(commands: int) -> bytes:
    return b"+OK\r\n" + b"+QUEUED\r\n" * commands


def take_transaction(session: Session) -> PackedTransaction:
    """Take the open transaction out of the session."""
    assert session.queue is not None
    packed = PackedTransaction(session.state.routes, session.queue, depends_on_watch=session.remote_watch)
    session.remote_watch = False
    session.end_transaction()
    return packed


def answered(session: Session, transaction: PackedTransaction, data: bytes) -> bytes:
    """Return the reply for the client; `data` is the leader's reply. If the transaction has selected a database, the
    session uses it from now on."""
    if not data.startswith(b"*") or data.startswith(b"*-1"):
        return data  # it was not executed
    at = data.index(b"\r\n") + 2
    replies: list[bytes] = []
    for place, argv in enumerate(transaction.queue):
        start, at = at, at if place in transaction.postponed else reply_end(data, at)
        replies.append(data[start:at])
        if place in transaction.selects and not data.startswith(b"-", start):
            session.call.db = session.state.databases.numbered[int(argv[1])]
    partial = PartialReplies(transaction.queue, replies)
    reply = partial.complete(session)
    transaction.unfinished = partial if partial.late else None
    return reply.encoded


def unfinished_of(argv: Words) -> PartialReplies | None:
    return argv.unfinished if type(argv) is PackedTransaction else None
