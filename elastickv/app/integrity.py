"""Judges the comparisons of the data and the repairs of this node, for its status and its metrics."""

from __future__ import annotations

from typing import Final

from elastickv.observability.status import Facts
from elastickv.runtime.comparing.comparisons import Comparisons
from elastickv.runtime.group import Group

_OVERDUE_INTERVALS: Final = 2
"""A comparison is overdue after this many intervals without agreement. Several attempts have failed by then."""
_GRACE_INTERVALS: Final = 1 / 4
"""A cluster that was stopped or restored has an old agreement, and gets this share of an interval for a new one."""
_RECENT_MS: Final = 30 * 86400 * 1000


class IntegrityMonitor:
    def __init__(self, group: Group, comparisons: Comparisons, interval: float) -> None:
        self._replica = group.replica
        self._comparisons = comparisons
        self._interval = interval
        self._joined_at: float | None = None
        """Since when (monotonic) this process has run in a cluster."""
        group.checks.append(self._note_joining)

    def _note_joining(self) -> None:
        if self._joined_at is None and self._replica.conf_state.members:
            self._joined_at = self._replica.clock.monotonic()

    def facts(self) -> Facts:
        replica = self._replica
        repairs, now_ms = replica.data_dir.repairs, replica.clock.wall_ms()
        return {
            "data_agreed": replica.view.corrections.unix_ms(self._comparisons.results.agreed_ms) / 1000,
            "comparison_overdue": self._is_overdue(replica.clock.steady_ms()),
            "disputed_digests": self._comparisons.results.disputed(replica.peers.voters),
            "lacks_checksums": replica.engine.lacks_checksums,
            "repairs": [{"time": unix_ms / 1000, "reason": reason} for unix_ms, reason in repairs],
            "recent_repairs": sum(now_ms - unix_ms < _RECENT_MS for unix_ms, _ in repairs),
        }

    def _is_overdue(self, now_ms: int) -> bool:
        replica, agreed_ms = self._replica, self._comparisons.results.agreed_ms
        # Only the interval of the leader counts.
        if not self._interval or self._joined_at is None or replica.node.leader != replica.settings.node_id:
            return False
        running = replica.clock.monotonic() - self._joined_at
        age = (now_ms - agreed_ms) / 1000 if agreed_ms else running
        return age > _OVERDUE_INTERVALS * self._interval and running > _GRACE_INTERVALS * self._interval
