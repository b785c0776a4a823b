"""Decides which jobs that only read may have a fixed view. Each fixed view takes memory, so only a few may.

Example: four aggregations of ten seconds have all places, and a search of 50 ms arrives. The aggregation that has done
the least work gives up its place, and starts again when the search has ended. The oldest job never loses its place, so
every job ends.
"""

from __future__ import annotations

from typing import Final, Generic, Protocol, TypeVar

from elastickv.thresholds import THRESHOLDS

_RESTART_FACTOR: Final = 4
"""A job gives way to one that has needed less than this fraction (1/4) of its time so far. With such steps, the work
that restarts waste is about as much as the job itself."""


class PlacedJob(Protocol):
    number: int
    """Jobs are numbered in the order of their arrival."""
    place_ns: int
    """The total time of the job's slices since it got its place."""
    longest_ns: int
    """The longest `place_ns` so far. The job needs at least that."""

    def can_restart(self) -> bool: ...


R = TypeVar("R", bound=PlacedJob)


class Places(Generic[R]):
    def __init__(self) -> None:
        self.holders: dict[R, None] = {}
        self._new: dict[R, None] = {}
        """The jobs that have never had a place, oldest first."""
        self._restarted: dict[R, None] = {}

    @property
    def waiting(self) -> list[R]:
        return [*self._new, *self._restarted]

    @property
    def waiting_count(self) -> int:
        return len(self._new) + len(self._restarted)

    def add(self, job: R) -> None:
        (self._restarted if job.longest_ns else self._new)[job] = None

    def withdraw(self, job: R) -> bool:
        """Remove a job from the queue. Return whether it was in the queue."""
        queue = self._new if job in self._new else self._restarted
        if job not in queue:
            return False
        del queue[job]
        return True

    def next_waiting(self) -> R | None:
        """Return the job that gets the next place: the oldest of all jobs if that waits, or else the shortest."""
        candidates = [*self._restarted]
        if self._new:
            candidates.append(next(iter(self._new)))
        if not candidates:
            return None
        oldest = min(candidates, key=lambda job: job.number)
        if all(oldest.number < holder.number for holder in self.holders):
            return oldest
        return min(candidates, key=lambda job: job.longest_ns)

    def give_place(self, job: R) -> None:
        self.withdraw(job)
        self.holders[job] = None

    def holder_to_restart(self, waiting: R) -> R | None:
        """Return the job that must give its place to a waiting one, if any."""
        least_ns = max(THRESHOLDS.first_place_ns, _RESTART_FACTOR * waiting.longest_ns)
        younger = sorted(self.holders, key=lambda job: job.number)[1:]
        longer = [job for job in younger if job.place_ns > least_ns and job.can_restart()]
        return min(longer, key=lambda job: job.place_ns, default=None)
