"""Repeats requests while the cluster changes its leader, restarts a node or is busy."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Final, TypeVar

import redis

from elastickv.tools.migration.errors import TransferError

T = TypeVar("T")

RETRY_TIMEOUT_SECONDS = 60.0
_PAUSE_SECONDS: Final = 0.25
_TEMPORARY: Final = ("BUSY ", "outcome unknown", "no such key")
"""The prefixes of temporary errors. "no such key" is about a draft that has expired or was evicted."""


def is_temporary(error: BaseException) -> bool:
    """Return whether a retry may succeed after this error of the Redis API."""
    if isinstance(error, TransferError):
        return error.__cause__ is not None and is_temporary(error.__cause__)
    if isinstance(error, redis.ConnectionError | redis.TimeoutError | redis.exceptions.ClusterDownError):
        return not isinstance(error, redis.AuthenticationError)
    return isinstance(error, redis.ResponseError) and str(error).startswith(_TEMPORARY)


def with_retry(work: Callable[[], T], is_temporary: Callable[[Exception], bool]) -> T:
    """Call `work`, and retry it after temporary errors for up to RETRY_TIMEOUT_SECONDS.

    `work` must be idempotent, because an attempt that has failed may have taken effect.
    """
    end = None
    while True:
        try:
            return work()
        except Exception as error:
            if not is_temporary(error):
                raise
            end = end or time.monotonic() + RETRY_TIMEOUT_SECONDS
            if time.monotonic() >= end:
                raise TransferError(f"the cluster has failed for {RETRY_TIMEOUT_SECONDS:g} seconds: {error}") from error
        time.sleep(_PAUSE_SECONDS)
