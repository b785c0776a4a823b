"""Repeats requests while the cluster changes its leader, restarts a node or is busy."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Final, TypeVar

from elastickv.tools.migration.errors import TransferError

T = TypeVar("T")

PATIENCE_SECONDS = 60.0
_PAUSE_SECONDS: Final = 0.25


def patiently(work: Callable[[], T], is_temporary: Callable[[Exception], bool]) -> T:
    """`work` must be idempotent, because an attempt that has failed may have taken effect."""
    end = None
    while True:
        try:
            return work()
        except Exception as error:
            if not is_temporary(error):
                raise
            end = end or time.monotonic() + PATIENCE_SECONDS
            if time.monotonic() >= end:
                raise TransferError(f"the cluster has failed for {PATIENCE_SECONDS:g} seconds: {error}") from error
        time.sleep(_PAUSE_SECONDS)
