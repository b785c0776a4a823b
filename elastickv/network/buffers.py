"""Keeps the kernel's buffers for the connections of clients small.

The kernel would let each grow to megabytes. A container is charged for them, but the budget of clients cannot see them.
With these limits, output waits in the process, where it counts, and input waits at the client.
"""

from __future__ import annotations

import os
import socket
from contextlib import suppress
from typing import Any, Final

UNSENT_BYTES: Final = 64 << 10
"""The limit for unsent output. Data in flight does not count, so a distant client is not slowed down."""
RECEIVE_BYTES: Final = 256 << 10
"""Linux doubles this for its bookkeeping. A client can send about this much in each round trip."""

TCP_NOTSENT_LOWAT: Final[int] = getattr(socket, "TCP_NOTSENT_LOWAT", 25)
"""A Python that was built with old headers of Linux, as that of conda-forge, lacks the name."""


def keep_small(connection: Any) -> None:
    """Limit the buffers of a socket. If it listens, the connections that it accepts have these limits."""
    connection.setsockopt(socket.IPPROTO_TCP, TCP_NOTSENT_LOWAT, UNSENT_BYTES)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BYTES)


def keep_small_at(port: int) -> None:
    """`keep_small` for a listener of this process on 127.0.0.1 whose library does not give access to its socket."""
    with suppress(FileNotFoundError):  # /proc is not mounted
        for name in os.listdir("/proc/self/fd"):
            with suppress(OSError):  # it is no socket, or was closed meanwhile
                found = socket.socket(fileno=int(name))
                try:
                    is_ip = found.family in (socket.AF_INET, socket.AF_INET6)
                    if is_ip and found.getsockname()[:2] in (("127.0.0.1", port), ("::ffff:127.0.0.1", port)):
                        keep_small(found)
                finally:
                    found.detach()
