"""Forwards a transaction to the leader as one command, `ELASTICKV.EXEC`.

Commands that only this node can answer, for example CLIENT GETNAME, are not sent; their replies are inserted into the
reply of the leader.
"""

from __future__ import annotations

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import encode, reply_end
from elastickv.redis_api.execution.dispatch import Router
from elastickv.redis_api.execution.pending import Transaction
from elastickv.redis_api.execution.policy import IN_EXEC
from elastickv.redis_api.execution.session import Session


def take_queue(session: Session) -> Transaction:
    """Return the queued commands as one command, and end the transaction in the session."""
    assert session.queue is not None
    transaction = Transaction(session.queue, session.remote_watch)
    session.remote_watch = False
    session.end_transaction()
    return transaction


def prepare(router: Router, transaction: Transaction) -> None:
    """Fill in the words to send, without the commands that this node answers."""
    transaction[1:] = []
    transaction.local_positions.clear()
    transaction.selects.clear()
    sent = 0
    for place, argv in enumerate(transaction.queue):
        try:
            route = router.find(argv)
        except RedisError:
            route = None  # the leader answers with the error
        if route is not None and route.name != "select" and route.is_local(argv):
            transaction.local_positions.append(place)
            continue
        if route is not None and route.name == "select":
            transaction.selects.append((sent, argv[1]))
        transaction.append(b"%d" % len(argv))
        transaction += argv
        sent += 1


def answered(session: Session, router: Router, transaction: Transaction, data: bytes) -> bytes:
    """Return the reply for the client; `data` is that of the leader. If the transaction has selected a database, the
    session uses it from now on."""
    if not data.startswith(b"*") or data.startswith(b"*-1"):
        return data  # it was not executed
    at, passed = data.index(b"\r\n") + 2, 0
    for place, number in transaction.selects:
        for _ in range(place - passed):
            at = reply_end(data, at)
        passed = place
        if not data.startswith(b"-", at):
            session.call.db = session.state.databases.numbered[int(number)]
    return _splice(session, router, transaction, data) if transaction.local_positions else data


def _splice(session: Session, router: Router, transaction: Transaction, data: bytes) -> bytes:
    """Insert the replies of this node into those of the leader."""
    call = session.call
    at = data.index(b"\r\n") + 2
    parts = [b"*%d\r\n" % len(transaction.queue)]
    here = set(transaction.local_positions)
    session.in_exec = True
    for place, argv in enumerate(transaction.queue):
        if place in here:
            parts.append(encode(router.perform(call, argv, IN_EXEC), call.protocol))
        else:
            end = reply_end(data, at)
            parts.append(data[at:end])
            at = end
    session.in_exec = False
    return b"".join(parts)
