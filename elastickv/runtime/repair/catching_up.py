"""Follows, on the leader, the members that are behind: reports their progress, keeps the entries that they need after a
snapshot, and tells how long each member may stay away until it needs a snapshot.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from math import inf
from typing import Final

from elastickv.long_work import Kind, Work
from elastickv.raft.types import NodeId, Role
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.disk.truncation import Amount, Truncation
from elastickv.runtime.replica import Replica

FAR_BEHIND = Amount(10_000, 64 << 20)
"""Catching up is long work if a member lacks more entries or bytes."""
PATIENCE_SECONDS = 60.0
"""A member that acknowledges nothing for this long after its snapshot counts as absent."""
_SILENCE_SECONDS: Final = 10.0
"""The work for a member ends when it has not answered for this long."""
_RATE_SECONDS: Final = 60.0


@dataclass(slots=True)
class _Sending:
    work: Work
    match: int
    left_bytes: int
    written_bytes: int
    """`DiskLog.written_bytes` when `left_bytes` was measured."""


class CatchingUp:
    def __init__(
        self, replica: Replica, truncation: Truncation, reserve: Reserve, is_recent: Callable[[int], bool]
    ) -> None:
        """`is_recent` tells whether a member that has an entry has caught up."""
        self._replica = replica
        self._truncation = truncation
        self._reserve = reserve
        self._is_recent = is_recent
        self._growth: deque[tuple[float, Amount]] = deque()
        """Times, and how much the log had got until then."""
        self._sending: dict[NodeId, _Sending] = {}
        self._after_snapshot: dict[NodeId, tuple[int, float]] = {}
        """For members that get the entries after a snapshot: their last entry, and since when they have it."""

    def check(self, now: float) -> None:
        """Called about twice a second."""
        replica = self._replica
        self._note_growth(now)
        status = replica.node.status()
        behind = {
            member: progress.match
            for member, progress in status.progress.items()
            if member != status.id
            and max(status.first_index - 1, 1) <= progress.match < status.commit
            and progress.state != "snapshot"
            and not self._is_recent(progress.match)
        }
        self._keep_entries_after_snapshots(behind, now)
        heard_at = replica.peers.last_message_at
        self._report({one: match for one, match in behind.items() if now - heard_at.get(one, -inf) < _SILENCE_SECONDS})

    def _note_growth(self, now: float) -> None:
        replica, growth = self._replica, self._growth
        if replica.node.role is not Role.LEADER:
            # A follower's log also grows by catching up, so only its last moments show the rate of the writes.
            while len(growth) > 2:
                growth.popleft()
        growth.append((now, Amount(replica.log.last_index(), replica.log.written_bytes)))
        while now - growth[0][0] > _RATE_SECONDS:
            growth.popleft()

    def _keep_entries_after_snapshots(self, behind: dict[NodeId, int], now: float) -> None:
        """Take over from `snapshots`, which keeps these entries only for a short time after the transfer."""
        log, followed = self._replica.log, {}
        for member, match in behind.items():
            if member in self._after_snapshot or (log.kept_after is not None and match >= log.kept_after):
                before, since = self._after_snapshot.get(member, (match, now))
                if match != before or now - since < PATIENCE_SECONDS:
                    followed[member] = match, since if match == before else now
        self._after_snapshot = followed
        log.caught_up_to = min((match for match, _ in followed.values()), default=None)

    def _report(self, behind: dict[NodeId, int]) -> None:
        replica, log = self._replica, self._replica.log
        for member in self._sending.keys() - behind.keys():
            self._sending.pop(member).work.end()
        for member, match in behind.items():
            written_bytes, left_bytes = log.written_bytes, log.bytes_after(match)
            if (sending := self._sending.get(member)) is not None:
                added_bytes = written_bytes - sending.written_bytes
                sending.work.extend(added_bytes)
                if match != sending.match:
                    sending.work.advance(max(sending.left_bytes + added_bytes - left_bytes, 0))
                self._sending[member] = _Sending(sending.work, match, left_bytes, written_bytes)
            elif log.last_index() - match > FAR_BEHIND.entries or left_bytes > FAR_BEHIND.size_bytes:
                work = replica.long_work.begin(Kind.SENDING_LOG, member)
                work.begin_step("sending", left_bytes)
                self._sending[member] = _Sending(work, match, left_bytes, written_bytes)

    def absence_seconds_left(self) -> dict[NodeId, float | None]:
        """Return for how long each member may stay away until it needs a snapshot, if the writes go on as in the last
        minute: 0 if it needs one already, None if nothing is written. Empty unless this node is the leader."""
        if self._replica.node.role is not Role.LEADER:
            return {}
        return {member: self._seconds_left(index) for member, index in self._truncation.positions().items()}

    def _seconds_left(self, index: int) -> float | None:
        log, truncation = self._replica.log, self._truncation
        if index < log.first_index() - 1:
            return 0
        if len(self._growth) < 2:
            return None
        (began, before), (ended, after) = self._growth[0], self._growth[-1]
        lacking = Amount(max(log.last_index() - index, 0), log.bytes_after(index))

        def seconds_until(limit: Amount) -> float:
            parts = zip(limit, lacking, before, after, strict=True)
            return min(
                (most - used) * (ended - began) / (new - old) if new > old else inf for most, used, old, new in parts
            )

        least = Amount(0, 0) if self._reserve.scarce else truncation.least
        seconds = max(seconds_until(least), seconds_until(truncation.most))
        return None if seconds == inf else max(round(seconds), 1)
