"""What a follower tells the leader about itself in each reply to a heartbeat."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from math import inf
from struct import Struct
from typing import Final

_FIELDS: Final = Struct("<??fBff?")


class Trouble(IntEnum):
    NONE = 0
    LIMITED = 1
    """The node could commit entries, but its disk is full, or clients cannot use it yet."""
    CANNOT_SERVE = 2


@dataclass(frozen=True, slots=True)
class FollowerReport:
    fit: bool
    """Whether the follower has no trouble, and no task such as a backup."""
    holds: bool
    """Whether the follower has transferred the leadership to the current leader on request, so that this leader should
    keep it for now."""
    majority_seconds: float
    """The follower's round trip to the nearest majority of the voters, which each write would take;
    infinite if unknown."""
    trouble: Trouble = Trouble.NONE
    bytes_per_second: float = inf
    backlog_seconds: float = 0.0
    """`Backlog.bytes_per_second` and `Backlog.seconds`."""
    lacks_space: bool = False
    """Whether the follower has less free space than its reserve."""

    @property
    def is_behind(self) -> bool:
        return self.bytes_per_second < inf

    def encode(self) -> bytes:
        return _FIELDS.pack(
            self.fit,
            self.holds,
            self.majority_seconds,
            self.trouble,
            self.bytes_per_second,
            self.backlog_seconds,
            self.lacks_space,
        )

    @staticmethod
    def decode(data: bytes) -> FollowerReport:
        fit, holds, majority_seconds, trouble, rate, seconds, lacks_space = _FIELDS.unpack_from(data)
        return FollowerReport(fit, holds, majority_seconds, Trouble(trouble), rate, seconds, lacks_space)


NOTHING_KNOWN: Final = FollowerReport(True, False, 0.0)
"""Stands for the report of a member that has sent none."""
