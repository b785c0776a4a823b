"""The progress of one follower, as the leader knows it.

                 rejected, unreachable                      an ack
        +--------------------------------+   +-------------------------------+
        v                                |   |                               v
      PROBE  -- an ack -------------->  REPLICATE                          REPLICATE
        |  ^                             |   ^
        |  | snapshot reported           |   | an ack reaches the log
        v  | (or failed)                 v   |
      SNAPSHOT <-- entries are compacted ----+

PROBE: it is not known where the logs agree, so only one append is sent at a time. REPLICATE: a limited number of
appends is sent without waiting for acknowledgements. SNAPSHOT: nothing is sent until the snapshot is reported or
acknowledged.
"""

from __future__ import annotations

from enum import Enum

from elastickv.raft.inflights import Inflights


class ProgressState(Enum):
    PROBE = "probe"
    REPLICATE = "replicate"
    SNAPSHOT = "snapshot"


class Progress:
    __slots__ = (
        "acked_read_round",
        "acked_round",
        "in_majority",
        "inflights",
        "learner",
        "lost",
        "lost_match",
        "match",
        "match_round",
        "next",
        "paused_flow",
        "pending_snapshot",
        "recent_active",
        "sent_commit",
        "state",
    )

    def __init__(self, next_index: int, inflights: Inflights) -> None:
        self.inflights = inflights
        self.learner = False
        self.reset(next_index)

    def reset(self, next_index: int) -> None:
        """Forget everything about the follower, as at the start of a term."""
        self.match = 0
        """The last entry that the follower has acknowledged."""
        self.match_round = 0
        """The newest lease round when `match` was acknowledged. In later rounds the follower must have this entry."""
        self.lost = False
        """The follower has lost entries that it had acknowledged in this term, so it does not count towards a majority
        until it has been replaced."""
        self.lost_match = 0
        """If `lost` is set, the last entry that the follower had acknowledged."""
        self.next = next_index
        """The next entry to send; match < next."""
        self.state = ProgressState.PROBE
        self.pending_snapshot = 0
        """In SNAPSHOT, the index of the snapshot that is being sent."""
        self.in_majority = True
        """Whether the follower had the last committed entry when that was committed."""
        self.recent_active = False
        """Whether the follower has answered since the last check-quorum."""
        self.paused_flow = False
        """No append is sent until the next reply: in PROBE after one append, in REPLICATE when the window is full."""
        self.sent_commit = 0
        """The highest commit index that an append contained. If it was lost, heartbeats repeat it."""
        self.acked_round = 0
        """The newest lease round that the follower has acknowledged in this term."""
        self.acked_read_round = 0
        """The newest ReadIndex round that the follower has acknowledged in this term."""
        self.inflights.clear()

    def _enter(self, state: ProgressState) -> None:
        self.state = state
        self.paused_flow = False
        self.pending_snapshot = 0
        self.inflights.clear()

    def become_probe(self) -> None:
        # After a snapshot, continue with the next entry, even if the acknowledgement has not arrived yet.
        after_snapshot = self.pending_snapshot + 1 if self.state is ProgressState.SNAPSHOT else 0
        self._enter(ProgressState.PROBE)
        self.next = max(self.match + 1, after_snapshot)
        self.sent_commit = min(self.sent_commit, self.next - 1)

    def become_replicate(self) -> None:
        self._enter(ProgressState.REPLICATE)
        self.next = self.match + 1

    def become_snapshot(self, index: int) -> None:
        self._enter(ProgressState.SNAPSHOT)
        self.pending_snapshot = index
        self.next = index + 1
        self.sent_commit = index

    @property
    def paused(self) -> bool:
        return self.paused_flow or self.state is ProgressState.SNAPSHOT or self.lost

    def sent(self, count: int, size: int, commit: int) -> None:
        """Note that an append with `count` entries of `size` bytes and this commit index was sent."""
        self.sent_commit = max(self.sent_commit, commit)
        if self.state is ProgressState.REPLICATE:
            if count:
                self.next += count
                self.inflights.add(self.next - 1, size)
            self.paused_flow = self.inflights.full
        else:
            self.paused_flow = True

    def shows_loss(self, index: int, round: int) -> bool:
        """Report whether a reply of this round, according to which entry `index` is missing, proves a loss of data.

        A reply of an older round may have been sent before the follower acknowledged the entry.
        """
        return index <= self.match and round > self.match_round

    def mark_lost(self) -> None:
        """Ignore the follower from now on, because it has lost acknowledged entries."""
        match = self.match
        self.reset(self.next)
        self.lost, self.lost_match = True, match

    def maybe_update(self, index: int, round: int = 0) -> bool:
        """Handle an acknowledgement up to `index` in this lease round. Return False when it contains nothing new."""
        if index <= self.match:
            return False
        self.match = index
        self.match_round = round
        self.next = max(self.next, index + 1)
        self.paused_flow = False
        return True

    def maybe_decrease(self, rejected: int, hint: int) -> bool:
        """Handle a rejected append after entry `rejected`: continue after `hint`. Return False for an old rejection."""
        match self.state:
            case ProgressState.SNAPSHOT:
                return False
            case ProgressState.REPLICATE:
                if rejected <= self.match:
                    return False
                self.next = self.match + 1
            case ProgressState.PROBE:
                # Only one append is sent at a time, so a rejection of another one is old.
                if rejected != self.next - 1:
                    return False
                self.next = max(min(rejected, hint + 1), self.match + 1)
                self.paused_flow = False
        self.sent_commit = min(self.sent_commit, self.next - 1)
        return True
