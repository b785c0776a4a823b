"""The one rule for work that is interrupted at a cold record, and begins again when the record is fetched.

Decision: docs/decisions/0133-cold-reads.md
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeVar

from elastickv.kv.cold.fetching import Fetch, Span
from elastickv.kv.interruptions import Cold, TooLong
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")


class DiskWaits:
    """The waits of one request, chore or figure. The node's own work `is_own`, and has a queue of its own.

    A wait is *in vain* if the work has waited for the same record before, or if it `has_job`, which would have kept
    its progress. After `THRESHOLDS.disk_waits` of them, the work becomes that job, or else reads on the event loop. If
    the `job_writes`, it would hold up other writers while it sleeps, so only repeated waits count."""

    fetch: Fetch | None = None
    _in_vain = 0
    _blocking_steps = 0

    def __init__(self, view: View, *, has_job: bool = False, job_writes: bool = False, is_own: bool = False) -> None:
        self._view, self._has_job, self._is_own = view, has_job, is_own
        self._counts_all = has_job and not job_writes
        self.wanted: list[bytes | Span] = []
        """What the next wait fetches."""
        self._missed: set[bytes] = set()

    @property
    def is_exhausted(self) -> bool:
        return self._in_vain >= THRESHOLDS.disk_waits

    def attempt(self, work: Callable[[], T]) -> T:
        """Call `work`. After Cold, the caller undoes its changes and waits. After TooLong, it starts the job."""
        if not self._view.cold.is_active:
            return work()
        if self.is_exhausted:
            if self._has_job:
                raise TooLong
            reached("work reads on the event loop, because its pages do not stay in the cache")
            return work()
        try:
            return self._view.repeatably(work)
        except Cold as cold:
            self.wanted += cold.wanted
            raise

    def widen_scans(self, records: int) -> None:
        self.wanted = [
            part._replace(records=records) if isinstance(part, Span) and part.records < records else part
            for part in self.wanted
        ]

    def start(self, resume: Callable[[], None]) -> None:
        """Fetch what is `wanted`, and call `resume` in a later turn of the event loop."""
        self.fetch = self._view.cold.fetches.start(self._view.flushed, self._count_wait(), resume, is_own=self._is_own)

    async def wait(self) -> None:
        """Like `start`, for a task. Returns at once if nothing is wanted."""
        if self.wanted:
            await self._view.cold.wait_for(self._view.flushed, self._count_wait(), is_own=self._is_own)

    def cancel(self) -> bool:
        """Drop the reads of `start`. Returns whether it has been called since the last `cancel`."""
        fetch, self.fetch = self.fetch, None
        if fetch is not None:
            self._view.cold.fetches.cancel(fetch)
        return fetch is not None

    def _count_wait(self) -> list[bytes | Span]:
        wanted, self.wanted = self.wanted, []
        first = wanted[0]
        # Only the beginning of a scan counts, because its other end may move with the time.
        place = first if isinstance(first, bytes) else first.end if first.reverse else first.start
        if self._counts_all or place in self._missed:
            self._in_vain += 1
        else:
            self._missed.add(place)
        return wanted

    def note_progress(self) -> None:
        """A step has got on, so the count begins again; after too many waits, only when as many steps have got on."""
        self._blocking_steps += self.is_exhausted
        if not 0 < self._blocking_steps < THRESHOLDS.disk_waits:
            self._in_vain = self._blocking_steps = 0
            self._missed.clear()
