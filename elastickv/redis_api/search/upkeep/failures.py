"""The indexes that the leader cannot backfill, seal or merge, for `status` and the metrics.

Such a leader stays ready: it still serves clients, and a load balancer that avoids it would not move this work.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from typing import Final

from elastickv.clock import Clock
from elastickv.problems import Code, Problem

LASTING_SECONDS: Final = 30.0
"""An election or a short overload ends earlier."""


@dataclass(frozen=True, slots=True)
class _Failure:
    index_name: bytes
    reason: str
    first_at: float
    last_at: float


class UpkeepFailures:
    """The indexes, by their prefixes, at which the last attempt of one task has failed."""

    def __init__(self, task: str, clock: Clock) -> None:
        self._task = task
        self._clock = clock
        self._by_prefix: dict[bytes, _Failure] = {}

    def note(self, prefix: bytes, index_name: bytes, reason: str) -> None:
        now, earlier = self._clock.monotonic(), self._by_prefix.get(prefix)
        self._by_prefix[prefix] = _Failure(index_name, reason, now if earlier is None else earlier.first_at, now)

    def forget(self, prefix: bytes) -> None:
        self._by_prefix.pop(prefix, None)

    def among(self, prefixes: Collection[bytes]) -> list[bytes]:
        return [prefix for prefix in self._by_prefix if prefix in prefixes]

    def warning(self, prefixes: Collection[bytes]) -> Problem | None:
        """Return a single warning for all of these indexes that keep failing, because a full disk stops them all."""
        failures = [self._by_prefix[prefix] for prefix in self.among(prefixes)]
        lasting = [failure for failure in failures if failure.last_at - failure.first_at >= LASTING_SECONDS]
        if not lasting:
            return None
        name = lasting[0].index_name.decode(errors="replace")
        others = f" and {len(lasting) - 1} more" if len(lasting) > 1 else ""
        reason = " ".join(lasting[0].reason.split())  # each line would count as a warning
        return Problem(
            Code.SEARCH_UPKEEP_FAILS, f"the {self._task} of the search index {name!r}{others} keeps failing: {reason}"
        )
