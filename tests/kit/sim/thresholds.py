"""Draws `elastickv.thresholds` from a seed, so that small values take the paths of large ones."""

from __future__ import annotations

from dataclasses import fields
from random import Random

from elastickv.thresholds import THRESHOLDS

TINY = 64
"""The most that a tiny value is above the least. Durations count in microseconds, which are readings of a stopwatch."""
ENTRY_BYTES = (2 << 10, 4 << 10, 16 << 10)
"""Values of --raftMaxEntryBytes."""


def draw_thresholds(seed: int) -> dict[str, int]:
    """Return the values that are not the default. Each has its own generator, so that a new one changes no other."""
    defaults = Random(f"thresholds/{seed}").choice([0.1, 0.1, 0.3, 0.6, 0.9])
    drawn = {}
    for field in fields(THRESHOLDS):
        rng = Random(f"{field.name}/{seed}")
        if rng.random() >= defaults:
            least, unit = field.metadata["least"], 1000 if field.name.endswith("_ns") else 1
            span = rng.choice([0, 0, TINY, TINY, field.default // unit])
            drawn[field.name] = min(least + unit * int(span ** rng.random()), field.default)
    return drawn
