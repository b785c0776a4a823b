"""Marks on rare branches. The simulation reports those that no seed has reached."""

from typing import Final

REACHED: Final[set[str]] = set()


def reached(mark: str) -> None:
    """Record that a rare branch has run. `mark` must be a literal, so that the simulation finds it in the source."""
    REACHED.add(mark)
