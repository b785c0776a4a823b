"""ReadIndex rounds: a majority confirms that this node is still the leader (section 6.4 of the Raft dissertation).

A *ticket* waits for a round. It is either the executor's group of reads, or a future, such as that of a follower that
must catch up with the leader before it reads, or of an administrator's request.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from elastickv.errors import Fault, KvError
from elastickv.kv.replication.entry_spacing import Spacing
from elastickv.kv.replication.executor import Executor
from elastickv.kv.replication.replicator import ReadRound
from elastickv.marks import reached
from elastickv.raft.types import Kind, Message, Role
from elastickv.runtime.replica import Replica

Ticket = ReadRound | asyncio.Future[int]


class ReadRounds:
    """Tracks rounds from the request (`start`) to the read index (`confirmed`) until it is applied here (`applied`)."""

    def __init__(
        self,
        replica: Replica,
        executor: Executor,
        process_soon: Callable[[], None],
        post: Callable[[Message], None],
    ) -> None:
        self._replica = replica
        self._executor = executor
        self._process_soon = process_soon
        self._post = post
        # The first number is random, so that delayed replies from before a restart do not match a new round.
        self._number = replica.rng.getrandbits(62)
        self._started: dict[bytes, Ticket] = {}
        self._unapplied: list[tuple[int, Ticket, int]] = []
        self._spacing = Spacing(executor.distance, replica.loop.call_later, self._open)

    def start(self, ticket: Ticket) -> bool:
        """Start a round. Return False when there is no leader.

        A future is done once the read index is applied here. If another node is the leader, its result is the steady
        time of the answer."""
        self._number += 1
        context = self._number.to_bytes(8)
        node = self._replica.node
        if node.role is Role.LEADER:
            node.read_index(context)
            self.open_soon()
            self._process_soon()
        elif node.leader:
            self._post(Message(Kind.READ_INDEX, node.leader, self._replica.settings.node_id, context=context))
        else:
            return False
        self._started[context] = ticket
        return True

    def open_soon(self) -> None:
        """Note that the core has received a read. If the majority is far away, the next round begins before the current
        round has ended."""
        self._spacing.pause()

    def _open(self) -> None:
        if not self._replica.stopping and self._replica.node.open_read_round():
            reached("a round of reads follows those in flight to a distant majority")
            self._process_soon()

    def answer(self, request: Message) -> None:
        """Answer a follower's request for a read index at once, because this leader has a lease.

        Followers send many of these requests, so neither node gives them to the core.
        """
        node = self._replica.node
        index = node.commit_for(request.sender)
        if node.has_ready():
            self._process_soon()
        self._post(
            Message(Kind.READ_INDEX_REPLY, request.sender, request.to, node.term, index=index, context=request.context)
        )

    def forget(self, ticket: asyncio.Future[int]) -> None:
        """Stop waiting for a round."""
        for context in [context for context, started in self._started.items() if started is ticket]:
            del self._started[context]

    def confirmed(self, context: bytes, index: int, steady_ms: int = 0) -> None:
        """A majority has answered: reads are linearizable once the state contains the entry `index`."""
        ticket = self._started.pop(context, None)
        if ticket is None:
            return
        if isinstance(ticket, ReadRound) and self._replica.awaits_snapshot:
            self._executor.read_failed(ticket, KvError(Fault.NOT_LEADER))  # clients must not wait for the repair
        elif index <= self._replica.machine.index and not self._replica.awaits_snapshot:
            self._release(ticket, steady_ms)
        else:
            self._unapplied.append((index, ticket, steady_ms))

    def applied(self) -> None:
        """Release the tickets whose index has been applied."""
        if not self._unapplied or self._replica.awaits_snapshot:
            return
        applied_index = self._replica.machine.index
        ready = [read for read in self._unapplied if read[0] <= applied_index]
        self._unapplied = [read for read in self._unapplied if read[0] > applied_index]
        for _, ticket, steady_ms in ready:
            self._release(ticket, steady_ms)

    def fail(self, fault: Fault) -> None:
        """Fail all rounds that have no answer yet."""
        started, self._started = self._started, {}
        for ticket in started.values():
            if isinstance(ticket, ReadRound):
                self._executor.read_failed(ticket, KvError(fault))
            elif not ticket.done():
                ticket.set_exception(KvError(fault))

    def expire(self) -> None:
        """Fail the executor's rounds that have exceeded the request timeout. Futures have timeouts of their own."""
        limit = self._replica.clock.monotonic() - self._replica.settings.request_timeout
        for context, ticket in list(self._started.items()):
            if isinstance(ticket, ReadRound) and ticket.started_at < limit:
                del self._started[context]
                fault = KvError(Fault.NO_QUORUM, "no majority confirmed the leadership in time")
                self._executor.read_failed(ticket, fault)

    def _release(self, ticket: Ticket, steady_ms: int) -> None:
        if isinstance(ticket, ReadRound):
            self._executor.read_confirmed(ticket)
        elif not ticket.done():
            ticket.set_result(steady_ms)
