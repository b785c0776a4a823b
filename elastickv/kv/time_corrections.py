"""The record of the moments at which an operator has set the cluster time back.

*Steady time* is the cluster time as it would be without these corrections, so it never goes back. Nodes send it to each
other, timestamps are made from it, and it measures how long history, locks and tokens are kept. Clients see the cluster
time, which is the steady time minus the *lead*. In a cluster that was never corrected, both are the same.
"""

from __future__ import annotations

from dataclasses import dataclass
from struct import Struct
from typing import Final

from elastickv.kv.keyspace import META

CORRECTIONS_KEY: Final = META + b"time-corrections"
"""<steady ms:8> <Unix ms:8> for each correction, the oldest first."""

_STEP: Final = Struct(">QQ")


@dataclass(frozen=True, slots=True)
class Corrections:
    steps: tuple[tuple[int, int], ...] = ()
    """For each correction: its steady time, and the Unix time to which it set the cluster time."""

    @staticmethod
    def decode(record: bytes | None) -> Corrections:
        return Corrections(tuple(_STEP.iter_unpack(record or b"")))

    def encode(self) -> bytes:
        return b"".join(_STEP.pack(*step) for step in self.steps)

    @property
    def lead_ms(self) -> int:
        """How far the steady time is ahead of the cluster time now."""
        return self.steps[-1][0] - self.steps[-1][1] if self.steps else 0

    def unix_ms(self, steady_ms: int) -> int:
        """Return the Unix time that clients see for a steady time. A time that a later correction has put into the
        future is shown as the time of that correction, so the order of all moments is kept."""
        later = []
        for at, to in reversed(self.steps):
            if steady_ms >= at:
                steady_ms -= at - to
                break
            later.append(to)
        return min([steady_ms, *later])

    def first_steady_ms(self, unix_ms: int) -> int:
        """Return the first steady time that clients see as `unix_ms` or later."""
        return self.steady_ms(unix_ms - 1) + 1

    def steady_ms(self, unix_ms: int) -> int:
        """Return the last steady time that clients see as `unix_ms`."""
        return next((unix_ms + at - to for at, to in reversed(self.steps) if unix_ms >= to), unix_ms)
