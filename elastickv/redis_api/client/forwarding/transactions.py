"""Forwards a transaction to the leader as one command, `ELASTICKV.EXEC`.

Commands that only this node can answer, for example CLIENT GETNAME, are not sent; their replies are inserted into the
reply of the leader.
"""

from __future__ import annotations

from mypy_extensions import mypyc_attr

from elastickv.redis_api.codecs.replies import reply_end
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.session import Session
from elastickv.redis_api.execution.transaction import Incomplete


@mypyc_attr(native_class=False)
class Packed(Words):
    """The command ELASTICKV.EXEC. It takes the transaction out of the session."""

    def __init__(self, session: Session) -> None:
        super().__init__((b"ELASTICKV.EXEC",))
        assert session.queue is not None
        self.queue: list[Words] = session.queue
        self.depends_on_watch = session.remote_watch
        """If it is sent to another node than the one that watches the keys, it answers nil."""
        self.postponed: set[int] = set()
        self.selects: set[int] = set()
        """Positions in the queue."""
        session.remote_watch = False
        session.end_transaction()
        words: Words = []
        for place, argv in enumerate(self.queue):
            route = session.state.routes.get(argv)
            if route is not None and route.name == "select":
                self.selects.add(place)
            elif route is not None and route.is_local(argv):
                self.postponed.add(place)
                continue
            words.append(b"%d" % len(argv))
            words += argv
        self.extend(words)


def answered(session: Session, transaction: Packed, data: bytes) -> bytes:
    """Return the reply for the client; `data` is that of the leader. If the transaction has selected a database, the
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
    return Incomplete(transaction.queue, replies).complete(session).encoded
