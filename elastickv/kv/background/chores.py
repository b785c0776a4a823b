"""One kind of background work: what it does with space, how far it is behind, and for how long writers wait for it."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from enum import Enum, auto
from math import inf
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.free_space import Claim, Left
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

WHEN_WOKEN: Final = inf
"""The pause of a chore that has nothing to do until `Chore.wake`."""
_SAMPLES: Final = 12
_NEW_PEAKS: Final = 9
"""A backlog keeps growing if this many of its last `_SAMPLES` samples were the highest since it was last empty."""
_WAIT_PER_WRITE: Final = 1.5
"""Writers may wait this many times as long as the write has taken that has caused the debt."""
_LACK_RETRIES: Final = 3
"""Work that has not asked for room in the time of so many retries no longer waits for it."""
_LASTING_RETRIES: Final = 10
"""The next flush often makes room, so work is only reported after so many retries."""


class Space(Enum):
    """What a chore does with the disk and with maxmemory. All but those that free space ask `Scheduler.claim`."""

    FREES = auto()
    """The chore hurries while space is short, and may use the reserve."""
    BORROWS = auto()
    """The chore writes a copy, and then frees the original. Meanwhile, the copy does not count towards maxmemory."""
    NEEDS = auto()
    """The chore leaves room for clients, and evicts nothing."""
    FILLS = auto()
    """The chore adds what a client has ordered, such as an index. Like `NEEDS`, but a cache may evict keys."""


class NoRoom(KvError):
    def __init__(self, reason: str, missing_bytes: int) -> None:
        super().__init__(Fault.OVERLOAD, reason)
        self.missing_bytes = missing_bytes


class Chore:
    def __init__(
        self,
        name: str,
        step: Callable[[], Awaitable[float]],
        backlog: Callable[[], float],
        unit: str,
        *,
        space: Space = Space.NEEDS,
        fed_by: tuple[bytes, ...] = (),
        retry_seconds: float = 0.2,
    ) -> None:
        """`step` returns the seconds until the next step, and 0 if more work is left. `backlog` measures that work in
        the `unit`."""
        self.name = name
        self.step = step
        self.backlog = backlog
        self.unit = unit
        self.space = space
        self.passes_reached_maxmemory = False
        """Whether it goes on once nothing is left below maxmemory, as the writes of its API do."""
        self.fed_by = fed_by
        """The prefixes of the records that add to the backlog now, and for which writers run up a debt."""
        self.retry_seconds = retry_seconds
        self.on_change: Callable[[], None] = lambda: None
        """Called when `holds_writers` may have changed."""
        self.due = asyncio.Event()
        self.is_behind = False
        self.is_failing = False
        self.busy_since: float | None = None
        """Since when each step has left more work, by the clock of the event loop."""
        self.stepped_at = 0.0
        self.debt = 0
        self.claims: dict[str, Claim] = {}
        """The claims for the present backlog, by the name of the limit."""
        self._lack = ""
        self._lacks_since = self._lacked_at = -inf
        self._peak = 0.0
        self._new_peaks: deque[bool] = deque(maxlen=_SAMPLES)
        self._debt_timer: asyncio.TimerHandle | None = None

    def wake(self) -> None:
        self.due.set()

    @property
    def busy_seconds(self) -> float:
        return 0 if self.busy_since is None else _now() - self.busy_since

    # writers

    def report_behind(self, is_behind: bool) -> None:
        if is_behind != self.is_behind:
            self.is_behind = is_behind
            self.on_change()

    def report_removed(self, records: int) -> None:
        self.debt = max(0, self.debt - records)

    @property
    def holds_writers(self) -> bool:
        return not self.is_failing and (self.is_behind or self.debt > THRESHOLDS.debt_records)

    def bound_debt_wait(self) -> None:
        """Let the debt be forgiven in time. Call this whenever it may have changed."""
        if self.debt <= THRESHOLDS.debt_records:
            self.cancel_timer()
        elif self._debt_timer is None:
            write_seconds = _now() - self.stepped_at  # no step has run during the write
            seconds = max(THRESHOLDS.debt_wait_ns / 1e9, _WAIT_PER_WRITE * write_seconds)
            self._debt_timer = asyncio.get_running_loop().call_later(seconds, self._forgive_debt)

    def _forgive_debt(self) -> None:
        reached("writers have waited long enough for their debt")
        self.debt, self._debt_timer = 0, None
        self.on_change()

    def cancel_timer(self) -> None:
        if self._debt_timer is not None:
            self._debt_timer.cancel()
        self._debt_timer = None

    # space

    def claim(self, disk: Left, memory: Left, size_bytes: int) -> int:
        """See `Scheduler.claim`."""
        limits: dict[str, Left] = {} if self.space is Space.FREES else {"the disk": disk}
        is_like_a_write = memory.can_evict or (self.passes_reached_maxmemory and memory.size_bytes < 0)
        if self.space is Space.NEEDS or (self.space is Space.FILLS and not is_like_a_write):
            limits["maxmemory"] = memory
        step_bytes = Left().size_bytes
        for name, left in limits.items():
            # The disk is measured only now and then, and all chores see the same figure, so its margin always stays.
            claim = self.claims.setdefault(name, Claim(left.margin_bytes if left is disk else 0))
            if missing_bytes := claim.missing_bytes(left, size_bytes):
                reached("background work waits for room")
                if not self.is_lacking:
                    self._lacks_since = _now()
                self._lack = (
                    f"{name} must have {-(-missing_bytes >> 20)} MiB more free, so that clients keep their room"
                )
                self._lacked_at = _now()
                raise NoRoom(self._lack, missing_bytes)
            step_bytes = min(step_bytes, claim.step_bytes(left))
        self._lack = ""
        return step_bytes

    @property
    def is_lacking(self) -> bool:
        return bool(self._lack) and (_now() - self._lacked_at) * 1e9 <= _LACK_RETRIES * THRESHOLDS.room_retry_ns

    @property
    def lack(self) -> str:
        """Why the chore has been waiting for room for several retries; empty if it has not."""
        is_lasting = (self._lacked_at - self._lacks_since) * 1e9 >= _LASTING_RETRIES * THRESHOLDS.room_retry_ns
        return self._lack if is_lasting and self.is_lacking else ""

    # the backlog

    def note_backlog(self, backlog: float) -> None:
        if backlog:
            self._new_peaks.append(backlog > self._peak)
            self._peak = max(self._peak, backlog)
        else:
            self._new_peaks.clear()
            self._peak = 0.0

    @property
    def keeps_growing(self) -> bool:
        return len(self._new_peaks) == _SAMPLES and sum(self._new_peaks) >= _NEW_PEAKS


def _now() -> float:
    return asyncio.get_running_loop().time()
