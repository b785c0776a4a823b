"""ReadIndex: linearizable reads that wait for a round of heartbeats (thesis 6.4).

For each read, the leader remembers the commit index and then sends heartbeats. When a majority has answered, this node
was still the leader, so the state at that index is new enough for the read. Reads that arrive during a round share the
next one. A round starts when the caller fetches its work, so a batch of reads needs only one round.

Reads that arrive before the leader has committed an entry of its own term wait until it has, because its commit index
may be old before.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass

from elastickv.raft.types import NodeId

_NUMBER_BYTES = 8


@dataclass(frozen=True, slots=True)
class PendingRead:
    requester: NodeId
    context: bytes
    index: int


def encode_round(number: int) -> bytes:
    return number.to_bytes(_NUMBER_BYTES, "big")


def decode_round(context: bytes) -> int:
    """Return the number of the round, or 0 when the context encodes no round."""
    return int.from_bytes(context, "big") if len(context) == _NUMBER_BYTES else 0


class ReadIndexQueue:
    __slots__ = ("_early", "_rounds", "_waiting", "number")

    def __init__(self) -> None:
        self.number = 0
        """The newest round. It is never reset; replies of older terms are ignored elsewhere."""
        self._early: list[tuple[NodeId, bytes]] = []
        self._waiting: list[PendingRead] = []
        self._rounds: deque[tuple[int, list[PendingRead]]] = deque()

    def clear(self) -> None:
        """Drop all reads when this node is no longer the leader. Their senders have timeouts and repeat them."""
        self._early.clear()
        self._waiting.clear()
        self._rounds.clear()

    def defer(self, requester: NodeId, context: bytes) -> None:
        """Let a read wait until the leader has committed an entry of its term."""
        self._early.append((requester, context))

    def release_deferred(self, commit: int) -> None:
        for requester, context in self._early:
            self.add(requester, context, commit)
        self._early.clear()

    def add(self, requester: NodeId, context: bytes, commit: int) -> None:
        self._waiting.append(PendingRead(requester, context, commit))

    @property
    def has_waiting(self) -> bool:
        return bool(self._waiting)

    @property
    def wants_round(self) -> bool:
        """Whether reads are waiting and no round is in progress."""
        return bool(self._waiting) and not self._rounds

    def open_round(self) -> int:
        """Start a round for all waiting reads and return its number."""
        self.number += 1
        self._rounds.append((self.number, self._waiting))
        self._waiting = []
        return self.number

    def heartbeat_context(self) -> bytes:
        """Return the context for a periodic heartbeat.

        It repeats the newest round, in case its messages were lost, and starts a new one if reads are waiting.
        """
        if self._waiting:
            self.open_round()
        return encode_round(self.number) if self._rounds else b""

    @property
    def open_number(self) -> int:
        """The newest round that is not confirmed; 0 when there is none."""
        return self._rounds[-1][0] if self._rounds else 0

    def confirm(self, number: int) -> list[PendingRead]:
        """Return the reads of all rounds up to `number`, which a majority has confirmed."""
        done: list[PendingRead] = []
        while self._rounds and self._rounds[0][0] <= number:
            done += self._rounds.popleft()[1]
        return done
