"""A client that overwrites one small key, to show what other work does to writers."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass

import redis

from tests.kit.clusters.local_cluster import Node

_PAUSE_SECONDS = 0.005
_PATIENCE_SECONDS = 15


@dataclass
class SmallWrites:
    sent: int = 0
    refused: int = 0
    longest_seconds: float = 0.0
    """The client gives up a SET after _PATIENCE_SECONDS."""


def is_accepted(client: redis.Redis) -> bool:
    """Send one SET."""
    try:
        return bool(client.set("small", "value"))
    except redis.ResponseError:
        return False


@contextmanager
def small_writes(node: Node) -> Iterator[SmallWrites]:
    """Write until the block ends. The result is complete after that."""
    writes, stop = SmallWrites(), threading.Event()

    def write() -> None:
        while not stop.wait(_PAUSE_SECONDS):
            began = time.monotonic()
            with suppress(redis.TimeoutError):
                writes.refused += not is_accepted(client)
            writes.longest_seconds = max(writes.longest_seconds, time.monotonic() - began)
            writes.sent += 1

    with node.redis(retry=None, socket_timeout=_PATIENCE_SECONDS) as client, ThreadPoolExecutor(1) as pool:
        client.ping()
        writer = pool.submit(write)
        try:
            yield writes
        finally:
            stop.set()
        writer.result()
