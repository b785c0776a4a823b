"""What a seed of the combined load uses. Each feature is drawn independently of the others."""

from __future__ import annotations

from dataclasses import dataclass
from random import Random

from elastickv.redis_api.values.eviction import NO_EVICTION, POLICIES


@dataclass(frozen=True, slots=True)
class Features:
    key_ttls: bool
    field_ttls: bool
    large_values: bool
    indexes: int
    streams: bool
    """Streams of Redis, and a DynamoDB table with a stream and a TTL."""
    history: bool
    """RawKV, whose retention is much longer than the run."""
    upgrade: bool
    """The cluster begins with the previous format, and is finalized under load."""
    small_disk: bool
    other_program: bool
    """It takes a part of the reserve for a while."""
    policy: str
    """Empty without maxmemory."""

    @property
    def evicts(self) -> bool:
        return self.policy not in ("", NO_EVICTION)


def draw_features(rng: Random) -> Features:
    return Features(
        key_ttls=rng.random() < 0.4,
        field_ttls=rng.random() < 0.5,
        large_values=rng.random() < 0.4,
        indexes=rng.choice([0, 0, 1, 1, 1, 3]),
        streams=rng.random() < 0.3,
        history=rng.random() < 0.35,
        upgrade=rng.random() < 0.35,
        small_disk=rng.random() < 0.5,
        other_program=rng.random() < 0.35,
        policy=rng.choice([*POLICIES, *[NO_EVICTION] * 3, *[""] * 6]),
    )
