"""Sorts any number of items, and lets other clients have turns meanwhile."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from heapq import merge
from itertools import islice
from typing import Any, TypeVar

from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")


def paced_sorted(
    view: View, items: Iterable[T], key: Callable[[T], Any] | None = None, reverse: bool = False
) -> list[T]:
    """Like `sorted`. Equal items keep their order."""
    rest = view.counted(items)
    runs: list[list[Any]] = []
    while run := list(islice(rest, THRESHOLDS.sorted_at_once)):
        runs.append(run)
        runs[-1].sort(key=key, reverse=reverse)
    if len(runs) == 1:
        return runs[0]
    return list(view.counted(merge(*runs, key=key, reverse=reverse)))
