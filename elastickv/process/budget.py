"""One budget for the memory that clients make a node hold, in all APIs.

Nothing is ever subtracted, so nothing can be forgotten. Code that takes memory for a client only *notes* an upper
estimate. When the notes add up to what was left, all holders are asked what they hold now, and the largest ones are
shed until the rest fits.

Decision: docs/decisions/0118-budget-of-clients.md
"""

from __future__ import annotations

import asyncio
import gc
import logging
from collections.abc import Callable, Iterable
from operator import itemgetter
from typing import Final, Protocol

from elastickv.marks import reached
from elastickv.process import allocator
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

UNLIMITED: Final = 1 << 60
FREEING_SECONDS: Final = 0.002
_CONNECTION_BYTES: Final = 8 << 10
_TLS_BYTES: Final = 40 << 10
_LEAST_LIMIT: Final = 128 << 10
"""The lowest effective limit, as in Valkey, so that an operator can still connect to correct a limit."""
_TIDY_SHARE: Final = 32
_ORDINARY_BYTES: Final = 1 << 20
"""A smaller holder is not the reason why the process runs out of memory."""


def connection_bytes(transport: asyncio.BaseTransport) -> int:
    """Return the memory of an idle connection."""
    return _CONNECTION_BYTES + (0 if transport.get_extra_info("ssl_object") is None else _TLS_BYTES)


class Holder(Protocol):
    """A connection, a running request, or anything else that can give up its memory."""

    def held_bytes(self) -> int:
        """Return the bytes that this holder uses; 0 after `shed`, even if the memory is freed a little later."""

    def is_protected(self) -> bool:
        """Whether this holder is only shed when the process runs out of memory (CLIENT NO-EVICT)."""

    def shed(self) -> str:
        """Give up the memory, and return for the log what was done. This may be called during any request."""


class Budget:
    def __init__(self) -> None:
        self.sources: list[Callable[[], Iterable[Holder]]] = []
        """Functions that each return the current holders of one kind."""
        self.caches: list[Callable[[], object]] = []
        """Functions that each empty a cache. When the process runs out of memory, they are called before any holder is
        shed."""
        self.setting = 0
        """The limit as it was given; 0 for none."""
        self.limit = UNLIMITED
        self.resident: Callable[[], int] = int
        """Returns the memory that the process really uses, without cached files."""
        self.most_resident = UNLIMITED
        """Above this, large holders are shed whatever the limit is, because the sizes of holders are estimates."""
        self.shed_count = 0
        self.crowded = False
        """Holders were shed whose memory is freed in the next turn of the event loop. Until then no request may begin,
        or thousands of clients could take the same memory one after the other."""
        self.on_crowded: list[Callable[[], None]] = []
        """Called after each change of `crowded`."""
        self._room = UNLIMITED
        """How much may be noted before the holders are counted again."""
        self._counting = False
        self._resident_after_gc = 0
        """The lowest resident memory since garbage was last freed."""
        self._emptied = 0
        """The lowest resident memory since the caches were last emptied."""

    def set_limit(self, setting: int) -> None:
        if setting != self.setting:
            self.setting, self._room = setting, 0
            self.limit = min(max(setting, _LEAST_LIMIT), UNLIMITED) if setting else UNLIMITED

    def note(self, size: int) -> None:
        """Record that holders have grown by at most `size` bytes, and enforce the limit if it may be exceeded."""
        self._room -= size
        if self._room < 0:
            self.enforce()

    def reserve(self, holder: Holder, size: int) -> bool:
        """Record that the holder is about to grow by `size` bytes. Return False if it was shed instead."""
        self._room -= size
        if self._room < 0:
            self.enforce(holder, size)
            return holder.held_bytes() > 0
        return True

    def used(self) -> int:
        return sum([holder.held_bytes() for source in self.sources for holder in source()])

    def check_process(self) -> None:
        """Enforce the limit of the process. Call this regularly, because the rest of the process may grow while no
        client takes anything."""
        if self._spare(0) < 0:
            self.enforce()

    def enforce(self, asking: Holder | None = None, wanted: int = 0) -> None:
        """Shed the largest holders until the others fit."""
        if self._counting:
            return
        self._counting = True
        try:
            self._enforce(asking, wanted)
        finally:
            self._counting = False

    def _set_crowded(self, crowded: bool) -> None:
        self.crowded = crowded
        for hook in self.on_crowded:
            hook()

    def _spare(self, wanted: int) -> int:
        """Return by how much more the process may grow. Garbage and caches are freed before a client has to pay."""
        resident = self.resident()
        self._resident_after_gc, self._emptied = min(self._resident_after_gc, resident), min(self._emptied, resident)
        tight = self.most_resident * 2 // 3 - wanted  # earlier than needed, because one step may take much
        if resident > max(tight, self._resident_after_gc + self.most_resident // _TIDY_SHARE):
            allocator.trim()
            if self.resident() > tight:
                gc.collect()
                allocator.trim()
            self._resident_after_gc = resident = self.resident()
        if resident + wanted > self.most_resident and resident > self._emptied + self.most_resident // _TIDY_SHARE:
            reached("caches are emptied before a client is shed")
            for empty in self.caches:
                empty()
            gc.collect()
            allocator.trim()
            self._resident_after_gc = self._emptied = resident = self.resident()
        return self.most_resident - resident - wanted

    def _enforce(self, asking: Holder | None, wanted: int) -> None:
        sizes = [(other.held_bytes(), other) for source in self.sources for other in source() if other is not asking]
        if asking is not None and (held := asking.held_bytes()):
            sizes.append((held + wanted, asking))
        used = sum([size for size, _ in sizes])
        spare = self._spare(wanted)
        if used > self.limit or spare < 0:
            sizes.sort(key=itemgetter(0))
            for size, holder in reversed(sizes):
                if spare < 0 and size >= _ORDINARY_BYTES:
                    reason = "the node is running out of memory"
                elif used > self.limit and size and not holder.is_protected():
                    reason = f"all clients held {used} bytes, and {self.limit} are allowed (--maxmemoryClients)"
                else:
                    continue
                reached("the largest client is shed")
                self.shed_count += 1
                log.warning("%s: it held %d bytes; %s", holder.shed(), size, reason)
                used, spare = used - size, spare + size
                if not self.crowded:
                    self._set_crowded(True)
                    asyncio.get_running_loop().call_later(FREEING_SECONDS, self._set_crowded, False)
        # Counting takes time in proportion to the number of holders, so it must not happen for each request while they
        # nearly fit.
        least = self.limit // THRESHOLDS.budget_steps
        self._room = min(max(self.limit - used, least), max(spare // 2, _ORDINARY_BYTES))
