"""Changes the thresholds of this process. After each test, `conftest.py` puts back those from before it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import fields

from elastickv.thresholds import THRESHOLDS

LEAST = {field.name: field.metadata["least"] for field in fields(THRESHOLDS)}
SMALL_TREES = {"leaf_entries": 4, "leaf_bytes": 200, "node_slots": 3, "lower_children": 3, "upper_children": 4}


def set_thresholds(**values: int) -> None:
    for name, value in values.items():
        assert name in LEAST, f"{name} is no threshold"
        setattr(THRESHOLDS, name, value)


@contextmanager
def thresholds(**values: int) -> Iterator[None]:
    """Set these values. At the end, all thresholds are as they were before."""
    before = {name: getattr(THRESHOLDS, name) for name in LEAST}
    try:
        set_thresholds(**values)
        yield
    finally:
        set_thresholds(**before)
