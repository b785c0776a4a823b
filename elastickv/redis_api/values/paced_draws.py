"""Draws any number of random items, and lets other clients have turns meanwhile."""

from __future__ import annotations

from collections.abc import Sequence
from random import Random
from typing import TypeVar

from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")


def sample(view: View, items: Sequence[T], wanted: int, rng: Random) -> list[T]:
    """Like `Random.sample`."""
    if wanted <= THRESHOLDS.drawn_at_once:
        return rng.sample(items, wanted)
    # The first steps of a shuffle by Fisher and Yates. `moved` has only the places that it has changed.
    moved: dict[int, int] = {}
    drawn: list[T] = []
    for place in range(wanted):
        other = place + int(rng.random() * (len(items) - place))
        drawn.append(items[moved.get(other, other)])
        moved[other] = moved.pop(place, place)
        if not place % THRESHOLDS.drawn_at_once:
            view.pause()
    return drawn


def choices(view: View, items: Sequence[T], wanted: int, rng: Random) -> list[T]:
    """Like `Random.choices`."""
    drawn: list[T] = []
    for done in range(0, wanted, THRESHOLDS.drawn_at_once):
        drawn += rng.choices(items, k=min(THRESHOLDS.drawn_at_once, wanted - done))
        view.pause()
    return drawn
