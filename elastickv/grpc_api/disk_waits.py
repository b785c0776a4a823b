"""Lets a call wait for the disk without holding up the event loop (`kv.cold.detection`).

The call is undone at a cold record, and starts again when the record is fetched.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from typing import TypeVar

from elastickv.errors import Fault, KvError
from elastickv.kv.cold.fetching import Span
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")


class DiskWaits:
    """The waits of one call, which may take `seconds` together."""

    def __init__(self, seconds: float) -> None:
        self._seconds_left = seconds
        self._missed: set[bytes | Span] = set()
        self._repeats = 0
        """How often a record was cold again after it had been fetched."""

    def attempt(self, body: Callable[[View], T], view: View) -> T:
        """Call `body` within a layer. Raises Cold, unless the call's records do not stay in the cache."""
        if view.cold.is_active and self._repeats < THRESHOLDS.disk_waits:
            return view.repeatably(partial(body, view))
        return body(view)

    async def wait_for(self, view: View, wanted: list[bytes | Span]) -> None:
        """Fetch the records of a `Cold`. Raises KvError(OVERLOAD) when the time is over."""
        self._repeats += wanted[0] in self._missed
        self._missed.add(wanted[0])
        loop = asyncio.get_running_loop()
        deadline = loop.time() + self._seconds_left
        try:
            async with asyncio.timeout_at(deadline):
                await view.cold.wait_for(view.flushed, wanted)
        except TimeoutError:
            raise KvError(Fault.OVERLOAD, "the disk did not deliver the data in time; nothing was done") from None
        self._seconds_left = deadline - loop.time()
