"""What happens to the replies of one client that wait for a commit, when it succeeds or fails.

When leadership is lost before commands are in the log, they return to the head of the backlog and the new leader
executes them.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Ticket
from elastickv.kv.replication.replicator import ReadRound
from elastickv.kv.views.batch import Batch
from elastickv.marks import reached
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.owner import Owner
from elastickv.redis_api.client.pending import Answered, Entry, PendingReplies, Restore, Transaction
from elastickv.redis_api.codecs.errors import from_fault
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.execution.session import SavedSession


class Commits:
    """Implements `kv.ports.Waiter` for the replies in the outbox."""

    __slots__ = ("_after_commit", "_held", "_outbox", "_output", "_owner")

    def __init__(self, owner: Owner, output: Output) -> None:
        self._owner = owner
        self._output = output
        self._outbox = output.outbox
        self._held: PendingReplies | None = None
        self._after_commit: Callable[[], None] | None = None

    def add(
        self, pending: PendingReplies, ticket: Ticket | None, requests: Sequence[Entry], before: SavedSession
    ) -> None:
        """Append replies to the outbox, where they wait for their ticket and for the replies before them."""
        pending.ticket, pending.requests, pending.before = ticket, requests, before
        self._outbox.append(pending)
        if ticket is not None:
            ticket.wait(self)

    def hold(self, pending: PendingReplies, then: Callable[[], None]) -> None:
        """Make later requests wait for the outcome of `pending`. After its commit, `then` sends the last reply."""
        self._held, self._after_commit = pending, then
        self._output.reply_owed = True

    def repeat(self, request: Entry, before: SavedSession) -> None:
        """Have the next leader execute a request that has not ended here, after the requests before it."""
        pending = PendingReplies([], self._owner.session.arrived_at)
        pending.retry = True
        self.add(pending, None, [request], before)
        self.proceed()

    def release(self, ticket: Ticket) -> None:
        if len(self._outbox) > 1 and type(ticket) is Batch:
            self._share_proof(ticket)
        for pending in self._outbox:
            if pending.ticket is ticket:
                pending.ticket = None
        self.proceed()

    def _share_proof(self, ticket: Ticket) -> None:
        """Let reads that wait for a ReadIndex round wait for this ticket of later commands instead, which proves the
        leadership as well. If the round failed, they would be repeated after these commands and see their writes."""
        earlier: list[PendingReplies] = []
        for pending in self._outbox:
            if pending.ticket is ticket:
                while earlier:
                    earlier.pop().ticket = ticket
            elif type(pending.ticket) is ReadRound:
                earlier.append(pending)

    def fail(self, ticket: Ticket, fault: Exception) -> None:
        error = fault if isinstance(fault, KvError) else KvError(Fault.INTERNAL)
        leadership_lost = error.fault is Fault.NOT_LEADER
        if type(ticket) is ReadRound:
            for later in [pending.ticket for pending in self._outbox]:
                if type(later) is Batch:
                    self._share_proof(later)
        held = self._held
        if held is not None and held.ticket is ticket:
            self._undo(held)
        for pending in [replies for replies in self._outbox if replies.ticket is ticket]:
            pending.ticket, pending.retry = None, leadership_lost
            if not leadership_lost:
                self._answer_with(error, pending)
        self.proceed()

    def _undo(self, held: PendingReplies) -> None:
        reached("a request fails that later ones have waited for")
        assert held.before is not None
        self._held = self._after_commit = None
        self._output.reply_owed, self._output.owed = False, ()
        self._owner.session.use_settings(held.before.settings)
        self._owner.wake()

    def _answer_with(self, error: KvError, pending: PendingReplies) -> None:
        """Replace the replies by an error."""
        assert pending.before is not None
        stats = self._owner.session.state.stats
        reply = from_fault(error)
        for place, request in enumerate(pending.requests):
            if not isinstance(request, Answered):
                stats.outcome_unknown += error.fault is Fault.OUTCOME_UNKNOWN
                stats.error(reply.text)
                pending.parts[place] = b"" if pending.before.silent else encode(reply)

    def close(self) -> None:
        """The client has disconnected. A transaction that is committed later is still completed."""
        self._outbox.clear()
        if self._held is not None and self._held.ticket is not None:
            self._outbox.append(self._held)
        else:
            self._held = self._after_commit = None

    def flush(self) -> None:
        """Send the replies that wait for nothing more."""
        self._output.flush()
        then = self._after_commit
        if then is not None and not self._outbox:
            self._held = self._after_commit = None
            then()

    def proceed(self) -> None:
        """Like `flush`, and execute requests again that are not in the log."""
        self.flush()
        outbox = self._outbox
        if outbox and outbox[0].retry and all(pending.ticket is None for pending in outbox):
            if self._owner.session.closing:
                self._owner.close()  # nothing is executed any more
            elif self._owner.session.blocked is None:  # else the command that waits must follow these
                self._execute_again()
        self._owner.outbox_changed()

    def _execute_again(self) -> None:
        """The first requests of the outbox are not in the log: put them, and the replies after them, into the
        backlog."""
        reached("requests that are not in the log are executed again")
        outbox, session = self._outbox, self._owner.session
        if self._held is not None:  # it has only read, because it has not failed
            self._held.retry = True
            self._undo(self._held)
        again: list[Entry] = []
        for pending in outbox:
            if pending.retry and pending.before is not None:
                again += [Restore(pending.before), *pending.requests]
            else:
                again += [Answered(part, wrote=pending.wrote) for part in pending.parts]
        last = again[-1]
        if isinstance(last, Answered) or session.queue is not None:
            present = Restore(session.save())
            if session.queue is not None:
                present.open = session.queue, session.queue_failed, session.database_in_queue
            again.append(present)
        session.arrived_at = outbox[0].arrived_at or session.last_active_at
        outbox.clear()
        self._owner.backlog.extendleft(reversed(again))

    def take_entry(self) -> None:
        """Handle the first entry of the backlog, which is not a command."""
        session, backlog = self._owner.session, self._owner.backlog
        entry = backlog.popleft()
        if isinstance(entry, Answered):
            self._output.send_reply(entry.reply, session.arrived_at, entry.wrote)
            if entry.last:
                self._owner.close_after_replies()
        elif isinstance(entry, Transaction):
            reached("a transaction is repeated")
            session.open_queue(entry.queue)
            session.database_in_queue = session.call.db.number
            session.update_mode()
            backlog.appendleft([b"EXEC"])
        else:
            assert isinstance(entry, Restore)
            session.end_transaction()
            session.dirty = entry.saved.watched  # changes of watched keys may have been missed
            if entry.open is not None:
                queue, session.queue_failed, session.database_in_queue = entry.open
                session.open_queue(queue)
            session.restore(entry.saved)
            self._output.send_reply(b"")  # like a command that changes the session, for `_execute_again`
