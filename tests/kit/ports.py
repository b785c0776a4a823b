"""Finds free ports and loopback addresses for servers in tests."""

from __future__ import annotations

import socket
from contextlib import suppress
from functools import cache
from itertools import count, cycle

_NUMBERS = count(1)
_OFFSETS = cycle(range(1000))


@cache
def _claim() -> int:
    """Return a number that no other process on this machine has, as long as this one lives."""
    with socket.socket(socket.AF_UNIX) as claim:
        for number in range(100):
            with suppress(OSError):
                claim.bind(f"\0elastickv-tests-{number}")
                claim.detach()
                return number
    raise AssertionError("too many tests run at the same time")


def free_port() -> int:
    """Return a port on which no program listens, and which the system gives to no client."""
    for _ in range(1000):
        port = 12_000 + _claim() % 20 * 1000 + next(_OFFSETS)  # the ports of clients begin at 32768
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
            return port
    raise AssertionError("all ports are in use")


def fresh_network() -> str:
    """Return a part of 127.0.0.0/8 ("127.x.y.") that no other test on this machine uses."""
    return f"127.{100 + _claim()}.{next(_NUMBERS)}."
