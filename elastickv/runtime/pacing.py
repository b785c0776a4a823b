"""Sends entries that follow each other closely only to a majority at once, and to the other followers in batches.

An entry costs each node about the same whatever its size, and a write only waits for a majority. So the *minority*, the
followers that the last commit did not need, receives one append per `BATCH_SECONDS`. This append goes to all followers
at the same time, so the majority changes when other followers have become faster.

When no further entry is proposed for `minority_delay`, a timer sends what is left, and the next entry goes to all. So
if a follower of the majority fails, a write waits for this delay, and not for a timeout.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from elastickv.runtime.replica import Replica
from elastickv.thresholds import THRESHOLDS

BATCH_SECONDS = 0.02
HURRY_SECONDS = 0.1


class Pacing:
    def __init__(self, replica: Replica, process_soon: Callable[[], None]) -> None:
        self._replica = replica
        self._process_soon = process_soon
        self._delay = replica.settings.minority_delay
        self._all_at = 0.0
        """The first entry after this time (monotonic) goes to all followers."""
        self._proposed_at = 0.0
        self._hurry_until = 0.0
        self._timer: asyncio.TimerHandle | None = None

    def propose(self, data: bytes) -> int:
        """Append an entry and return its index. Raises ProposalDropped."""
        replica = self._replica
        now = replica.clock.monotonic()
        soon = now - self._proposed_at < self._delay
        majority_only = soon and self._hurry_until <= now < self._all_at and len(data) < THRESHOLDS.paced_entry_bytes
        index = replica.node.propose(data, majority_only=majority_only)
        self._proposed_at = now
        self.stop()
        if majority_only:
            self._timer = replica.loop.call_later(self._delay, self._send)
        else:
            self._all_at = now + BATCH_SECONDS
        return index

    def proposing(self, now: float) -> bool:
        """Whether the last entry is so new that another one will probably follow."""
        return now - self._proposed_at < BATCH_SECONDS

    def hurry(self) -> None:
        """Delay no entries for a while, because a request waits for one follower (a follower read) or for
        all (WAIT)."""
        self._hurry_until = self._replica.clock.monotonic() + HURRY_SECONDS
        if self._timer is not None:
            self._send()

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _send(self) -> None:
        self.stop()
        self._replica.node.send_delayed()
        self._process_soon()
