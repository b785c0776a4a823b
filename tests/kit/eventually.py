"""Lets tests wait for a condition with a timeout.

On a busy machine, an attempt can time out, or come before the server listens. Neither ends a wait that has time left.
"""

from __future__ import annotations

import asyncio
import subprocess
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager

import redis

from elastickv.admin.client import NoAnswer

TIMEOUTS = (TimeoutError, NoAnswer, redis.TimeoutError, subprocess.TimeoutExpired)


@contextmanager
def _tolerating_no_answer() -> Iterator[None]:
    try:
        yield
    except (*TIMEOUTS, ConnectionRefusedError, redis.ConnectionError) as error:
        # redis-py also raises ConnectionError for a wrong password, and for a connection that the server has closed.
        if isinstance(error, redis.ConnectionError) and not isinstance(error.__context__, ConnectionRefusedError):
            raise
        print(f"an attempt got no answer: {error!r}")  # pytest shows this if the test fails


async def eventually(
    holds: Callable[[], bool] | Callable[[], Awaitable[bool]], *, timeout: float = 30.0, pause: float = 0.02
) -> None:
    """Wait until `holds()` is true. Raises TimeoutError after `timeout` seconds."""
    async with asyncio.timeout(timeout):
        while True:
            with _tolerating_no_answer():
                answer = holds()
                if await answer if isinstance(answer, Awaitable) else answer:
                    return
            await asyncio.sleep(pause)


def attempt(condition: Callable[[], object]) -> bool:
    """Report whether the condition holds. It does not if it gets no answer."""
    with _tolerating_no_answer():
        return bool(condition())
    return False


def wait_until(condition: Callable[[], object], what: str = "the condition holds", timeout: float = 60.0) -> None:
    """Like `eventually`, without an event loop."""
    deadline = time.monotonic() + timeout
    while not attempt(condition):
        assert time.monotonic() < deadline, f"not within {timeout:g} s: {what}"
        time.sleep(0.05)


async def turns(count: int = 5) -> None:
    """Let the event loop run this many iterations."""
    for _ in range(count):
        await asyncio.sleep(0)
