"""The limit of open files (`ulimit -n`). Connections of clients share it with the log, the state and other nodes."""

from __future__ import annotations

import asyncio
import resource
from typing import Final

RESERVED: Final = 256
"""Descriptors that applications must not use. Health checks and operators may use half of them."""
MAX_OPEN_FILES: Final = 1 << 20


def raise_limit() -> None:
    """Use as many descriptors as the system allows. Many systems start processes with a lower limit, often 1024."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = MAX_OPEN_FILES if hard == resource.RLIM_INFINITY else min(hard, MAX_OPEN_FILES)
    if soft != resource.RLIM_INFINITY and soft < wanted:
        resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))


def are_scarce(client: asyncio.BaseTransport, *, for_operators: bool = False) -> bool:
    """Return whether to refuse a new client, because few descriptors are left.

    The kernel gives a new connection the lowest free number, so this number shows how many are in use.
    """
    connection = client.get_extra_info("socket")
    return connection is not None and is_scarce(connection.fileno(), for_operators=for_operators)


def is_scarce(descriptor: int, *, for_operators: bool = False) -> bool:
    """Whether a new connection with this number must be refused."""
    soft, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    return 0 <= soft <= descriptor + _reserved(soft) // (2 if for_operators else 1)


def kept_for_operators() -> int:
    """Return how many descriptors health checks and operators have when applications are refused."""
    soft, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    return _reserved(soft) // 2


def _reserved(limit: int) -> int:
    return min(RESERVED, limit // 4)
