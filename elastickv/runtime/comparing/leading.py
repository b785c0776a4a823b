"""The leader's part of a comparison: it names one range after the other, and collects the members' digests.

The leader goes on to the next range when all members have sent the same digest. It waits for a member whose digest is
missing or differs from that of the majority, and repeats the range when such a member has restarted or was repaired.
When the wait is over, the others go on without that member. They still find damage, but the comparison does not count
as an agreement.
"""

from __future__ import annotations

import logging
from collections import Counter
from dataclasses import replace
from typing import Final

from elastickv.marks import reached
from elastickv.runtime.comparing.records import (
    BEGIN_KEY,
    RESULTS_KEY,
    Position,
    Range,
    Reading,
    Results,
    dispute,
    majority_digest,
)
from elastickv.runtime.group import Group
from elastickv.thresholds import THRESHOLDS

_log = logging.getLogger(__name__)

_AFTER_START: Final = 1 / 24
_AFTER_FAILURE: Final = 1 / 4
_FOR_A_MEMBER: Final = 1 / 24
"""The fractions of the interval that a leader waits after its start, after a comparison without agreement, and for
the digest of a member."""
_LEAST_WAIT_SECONDS: Final = 60.0
"""A member that is running gets this long for a range, also if the interval is short or the leader is new."""


class Leading:
    def __init__(self, group: Group, interval: float) -> None:
        self._group = group
        self._replica = replica = group.replica
        self._interval = interval
        self._first_at = replica.clock.monotonic() + interval * _AFTER_START
        self._leads_since = replica.clock.monotonic()
        self._results = Results()
        self._readings: dict[str, Reading] = {}
        """The digests of the present range. Members repeat them until the range is over, so a new leader gets them."""
        self._missed: set[str] = set()
        """The members that have asked to repeat the present range."""

    def use(self, results: Results) -> None:
        if results.name != self._results.name:
            self._readings, self._missed = {}, set()
        self._results = results

    def check(self, *, is_reading: bool) -> None:
        """Call this regularly, on every member."""
        if not self._group.executor.serving:
            self._leads_since = self._replica.clock.monotonic()
        elif not self._may_write():
            return
        elif position := self._results.running:
            self._continue(position)
        elif not is_reading and self._is_due():
            self._begin()

    def received(self, member: str, reading: Reading) -> None:
        results = self._results
        if reading.name != results.name or member not in self._replica.peers.members:
            return
        if not reading.digest:
            self._missed.add(member)
        elif position := results.running:
            self._readings[member] = reading
            if self._may_write() and not self._awaited(position):
                self._finish_range(position, [])

    # beginning

    def _is_due(self) -> bool:
        replica, results = self._replica, self._results
        if not self._interval:
            return False
        if results.agreed_ms == results.began_ms:
            since_ms, pause = results.began_ms, self._interval
        else:
            since_ms = results.position.ended_ms if results.position else results.began_ms
            pause = self._interval * _AFTER_FAILURE
        return self._seconds_since(since_ms) >= pause and replica.clock.monotonic() >= self._first_at

    def _begin(self) -> None:
        replica, last, name = self._replica, self._results.position, self._new_name()
        results = Results(name, {}, self._results.agreed_ms)
        # Pages are about two thirds full. The last comparison has measured that, if it has come to its end.
        used = replica.engine.used_bytes()
        total = used * last.done_bytes // last.used_bytes if last and last.used_bytes and not last.start else 0
        self._ask(results, Position(name, name, sorted(replica.peers.members), used, total or used * 2 // 3))

    def _ask(self, results: Results, position: Position) -> None:
        """Let the members read the range of this position."""
        share = self._replica.engine.used_bytes() // THRESHOLDS.compared_ranges
        size_bytes = max(min(share, THRESHOLDS.most_range_bytes), THRESHOLDS.least_range_bytes)
        self._replica.view.put(BEGIN_KEY, Range(position.name, size_bytes, bytes.fromhex(position.start)).encode())
        self._write(replace(results, digests={}, position=position))

    # going on

    def _continue(self, position: Position) -> None:
        results, digests, awaited = self._results, self._digests(), self._awaited(position)
        if not self._interval:
            self._write(replace(results, position=replace(position, ended_ms=self._new_name())))
        elif len(set(digests.values())) > 1 and digests != results.digests:
            self._write(replace(results, digests=digests))  # the members judge themselves by these
        elif digests and not any(self._has_time(member, position) for member in awaited):
            self._finish_range(position, awaited)
        elif any(member in awaited or not digests for member in self._missed) and self._may_repeat(position):
            reached("a range of a comparison is repeated")
            self._ask(results, replace(position, name=self._new_name()))

    def _digests(self) -> dict[str, str]:
        return {member: self._readings[member].digest for member in sorted(self._readings)}

    def _awaited(self, position: Position) -> list[str]:
        """Return the members whose digest is missing, or is going to change because they need a repair."""
        peers, digests = self._replica.peers, self._digests()
        right = majority_digest(digests, peers.voters)
        missing = [member for member in peers.members if member not in digests and member not in position.absent]
        return missing + [member for member in peers.members if right and digests.get(member, right) != right]

    def _has_time(self, member: str, position: Position) -> bool:
        replica, seconds = self._replica, self._interval * _FOR_A_MEMBER
        if member == replica.settings.node_id or replica.answers(member):
            seconds = max(seconds, _LEAST_WAIT_SECONDS)
        # After a long outage of the whole cluster, some members start later than the leader.
        is_new = replica.clock.monotonic() - self._leads_since < min(seconds, _LEAST_WAIT_SECONDS)
        return is_new or self._seconds_since(position.since_ms) < seconds

    def _may_repeat(self, position: Position) -> bool:
        """The pauses grow, because a member that lacks disk space misses every attempt."""
        pause = min((position.name - position.since_ms) / 1000 / 2, self._interval * _FOR_A_MEMBER)
        return self._seconds_since(position.name) >= pause

    def _finish_range(self, position: Position, given_up: list[str]) -> None:
        peers, results, digests, name = self._replica.peers, self._results, self._digests(), self._new_name()
        if given_up:
            reached("a comparison goes on without a member")
            _log.warning("the comparison of the data goes on without %s", ", ".join(given_up))
        usual = majority_digest(digests, peers.voters) or Counter(digests.values()).most_common(1)[0][0]
        reading = next(reading for reading in self._readings.values() if reading.digest == usual)
        position = replace(
            position,
            agreeing=[member for member in position.agreeing if digests.get(member) == usual],
            done_bytes=position.done_bytes + reading.size_bytes,
            start=reading.next_key.hex(),
            absent=given_up + [member for member in position.absent if member not in digests],
            disputed=position.disputed or dispute(digests, peers.voters),
        )
        if reading.next_key:
            reached("a comparison has several ranges")
            self._ask(results, replace(position, name=name, since_ms=name))
        else:
            agreed_ms = results.began_ms if set(peers.members) <= set(position.agreeing) else results.agreed_ms
            self._write(replace(results, agreed_ms=agreed_ms, position=replace(position, ended_ms=name)))

    # the record

    def _new_name(self) -> int:
        return max(self._replica.clock.steady_ms(), self._results.name + 1)

    def _seconds_since(self, steady_ms: int) -> float:
        return abs(self._replica.clock.steady_ms() - steady_ms) / 1000

    def _may_write(self) -> bool:
        """Whether this node may write the results now. It knows only the committed ones, so each change must be
        committed before the next one is made."""
        executor, view = self._group.executor, self._replica.view
        pending = any(RESULTS_KEY in batch.puts for batch in (view.forming, *view.inflight))
        return executor.serving and executor.refusal is None and not pending and not self._replica.damage

    def _write(self, results: Results) -> None:
        self._replica.view.put(RESULTS_KEY, results.encode())
        self._group.executor.settle()
