"""What the executor needs from the Raft group."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Protocol

from elastickv.kv.views.batch import Batch


class Lease(Protocol):
    @property
    def granted(self) -> float:
        """The monotonic time until which no other node can become the leader; -inf without a lease."""
        ...


class Replicator(Protocol):
    """What the executor needs from the Raft group. `runtime.group` implements it."""

    def propose(self, data: bytes) -> int:
        """Append an entry to the log and return its index. Raises KvError: NOT_LEADER, OVERLOAD, DISK_FULL.

        `replicate` writes it to disk and sends it to the followers."""
        ...

    def replicate(self) -> None:
        """Write and send the proposed entries, at once if possible."""
        ...

    def proposals_paused(self) -> bool:
        """Whether leadership is being transferred. The forming batch is kept until this ends."""
        ...

    @property
    def lease(self) -> Lease:
        """The lease of the present term. The executor asks for it when it begins to serve."""
        ...

    def begin_read(self, round: ReadRound) -> bool:
        """Start a ReadIndex round, and call `Executor.read_confirmed` when it has succeeded. Returns False if no round
        can start now."""
        ...


class Waiter(Protocol):
    def release(self, ticket: Batch | ReadRound) -> None: ...

    def fail(self, ticket: Batch | ReadRound, fault: Exception) -> None: ...


@dataclass(eq=False, slots=True)
class ReadRound:
    """A ReadIndex round, which confirms that this node is the leader. All reads that need one share it."""

    started_at: float
    waiters: list[Waiter] = field(default_factory=list)

    def wait(self, waiter: Waiter) -> None:
        if not self.waiters or self.waiters[-1] is not waiter:
            self.waiters.append(waiter)
