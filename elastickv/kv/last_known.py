"""Figures for monitoring, which must not wait for the disk (`disk_waits`).

If a figure needs a record that is not in the page cache, its last value stands in. The records are then fetched, and
the figure is read again in the background, so that the next caller gets a newer value.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any, Final, TypeVar

from elastickv.errors import KvError
from elastickv.kv.disk_waits import DiskWaits
from elastickv.kv.interruptions import Cold
from elastickv.kv.views.view import View

T = TypeVar("T")

MAX_AGE_SECONDS: Final = 150.0
"""An older value does not stand in. Monitoring usually asks at least once a minute."""


class LastKnown:
    """Must be used on the event loop."""

    def __init__(self, view: View, monotonic: Callable[[], float], is_in_job: Callable[[], bool] = bool) -> None:
        """No figure is read in the background while `is_in_job` returns True, because a suspended job that writes owns
        the API's objects, such as Lua's state."""
        self._view = view
        self._is_in_job = is_in_job
        self._monotonic = monotonic
        self._values: dict[str, tuple[float, Any]] = {}
        """The time and the value of each figure, by name."""
        self._fetching: set[str] = set()

    def get(self, name: str, read: Callable[[], T]) -> T | None:
        """Return the result of `read`, or its last result if it needs the disk; None if there is no recent one.

        `read` must change nothing, and may be called again later. No reply waits for the writes that it has seen."""
        self._read(name, read, DiskWaits(self._view, is_own=True))
        if name not in self._values or self._monotonic() - self._values[name][0] > MAX_AGE_SECONDS:
            return None
        value: T = self._values[name][1]
        return value

    def _read(self, name: str, read: Callable[[], object], waits: DiskWaits) -> None:
        view = self._view
        try:
            value = view.peek(lambda _: waits.attempt(partial(view.repeatably, read)))
        except Cold:
            if name not in self._fetching:
                self._fetching.add(name)
                waits.start(partial(self._read_again, name, read, waits))
        else:
            self._values[name] = self._monotonic(), value

    def _read_again(self, name: str, read: Callable[[], object], waits: DiskWaits) -> None:
        self._fetching.remove(name)
        if self._is_in_job() or waits.is_exhausted:
            return
        with suppress(KvError):  # the state was closed meanwhile
            self._read(name, read, waits)
