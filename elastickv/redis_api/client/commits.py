"""What happens to the replies of one client that wait for a commit, when it succeeds or fails.

When leadership is lost before commands are in the log, they return to the head of the backlog and the new leader
executes them. If the state of the session does not allow that, the client gets an error.
"""

from __future__ import annotations

from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Ticket
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.owner import Owner
from elastickv.redis_api.codecs.errors import RedisError, from_fault
from elastickv.redis_api.codecs.replies import NULL_ARRAY, encode
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.pending import Fixed, PendingReplies, SelectAgain, Transaction

LEADERSHIP_LOST: Final = RedisError(
    b"CLUSTERDOWN the leader changed before the command was logged; nothing was done, and it may be repeated"
)


class Commits:
    """Implements `kv.ports.Waiter` for the replies in the outbox."""

    __slots__ = ("_outbox", "_output", "_owner")

    def __init__(self, owner: Owner, output: Output) -> None:
        self._owner = owner
        self._output = output
        self._outbox = output.outbox

    def add(self, pending: PendingReplies) -> None:
        """Append replies to the outbox, where they wait for their ticket and for the replies before them."""
        self._outbox.append(pending)
        if pending.ticket is not None:
            pending.ticket.wait(self)

    def release(self, ticket: Ticket) -> None:
        for pending in self._outbox:
            if pending.ticket is ticket:
                pending.ticket = None
        self._continue()

    def fail(self, ticket: Ticket, fault: Exception) -> None:
        error = fault if isinstance(fault, KvError) else KvError(Fault.INTERNAL)
        leadership_lost = error.fault is Fault.NOT_LEADER
        if leadership_lost and self._owner.session.forwarded_from:
            self._refuse_from(ticket)
        else:
            for pending in self._outbox:
                if pending.ticket is ticket:
                    pending.ticket = None
                    if leadership_lost and pending.retryable:
                        pending.retry = True
                    else:
                        self._answer_with(error, pending)
        self._continue()

    def _refuse_from(self, ticket: Ticket) -> None:
        """Drop the replies that wait for this ticket, and all later ones: the node that forwards these commands repeats
        them at the new leader."""
        waiting = [pending.ticket is ticket for pending in self._outbox]
        if any(waiting):
            for _ in waiting[waiting.index(True) :]:
                self._outbox.pop()
            self._owner.refuse_forwarded()

    def _answer_with(self, error: KvError, pending: PendingReplies) -> None:
        """Replace the replies by an error."""
        session = self._owner.session
        stats = session.state.stats
        if error.fault is Fault.OUTCOME_UNKNOWN:
            stats.outcome_unknown += len(pending.parts)
        reply = LEADERSHIP_LOST if error.fault is Fault.NOT_LEADER else from_fault(error)
        # If this happens between MULTI and EXEC, EXEC must fail, so that half a transaction is never executed.
        session.queue_failed = session.queue is not None
        for _ in pending.parts:
            stats.error(reply.text)
        pending.parts = [encode(reply)] * len(pending.parts)

    def _continue(self) -> None:
        """Send the replies that wait for nothing more, and execute commands again that are not in the log."""
        self._output.flush()
        outbox = self._outbox
        if outbox and outbox[0].retry and all(pending.ticket is None for pending in outbox):
            if self._owner.session.closing:
                self._owner.close()  # nothing is executed any more
            else:
                self._execute_again()
        self._owner.outbox_changed()

    def _execute_again(self) -> None:
        """The first commands of the outbox are not in the log: put them, and the replies after them, into the
        backlog."""
        outbox = self._outbox
        session = self._owner.session
        again: list[Words] = []
        for pending in outbox:
            if pending.retry:
                again.append(SelectAgain(pending.database, watches_lost=pending.watched))
                again += map(self._for_retry, pending.commands)
            else:
                again += [Fixed(part, wrote=pending.wrote) for part in pending.parts]
        if any(pending.watches for pending in outbox if pending.retry):
            session.unwatch()
        again.append(SelectAgain(session.call.db.number, watches_lost=bool(session.watched)))
        session.arrived_at = outbox[0].arrived_at or session.last_active_at
        outbox.clear()
        self._owner.backlog.extendleft(reversed(again))

    def _for_retry(self, argv: Words) -> Words:
        """Return the command to retry. A transaction that depends on WATCH answers nil instead: the watches are
        lost."""
        if type(argv) is Transaction and argv.depends_on_watch:
            return Fixed(encode(NULL_ARRAY, self._owner.session.call.protocol), wrote=True)
        return argv
