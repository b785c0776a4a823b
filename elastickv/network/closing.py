"""How a stopping node closes the connections of its clients without losing a request.

A client that sends a request while the node closes the connection cannot know whether it was executed. So a connection
is closed in one of two moments:

- With a response: the client gets the last response and the end of the connection at the same time, before it can send
  another request.
- When the client has sent nothing for IDLE_SECONDS.

The node only ends its own direction of the connection, and ignores what still arrives. If it closed the connection, the
kernel would answer a late request with a reset, and the client could lose responses that it has not read yet.

Decision: docs/decisions/0088-closing-connections.md
"""

from __future__ import annotations

import asyncio
import fcntl
import socket
import termios
from collections.abc import Callable
from contextlib import suppress
from typing import Final

IDLE_SECONDS = 1.0
LINGER_SECONDS: Final = 0.1
"""How long late requests are ignored after the last connection has ended."""
POLL_SECONDS: Final = 0.01


async def until(done: Callable[[], bool], deadline: float) -> None:
    """Wait until `done` returns true, or until `deadline` in the time of the event loop."""
    loop = asyncio.get_running_loop()
    while not done() and loop.time() < deadline:  # noqa: ASYNC110 - once per stop; events would cost always
        await asyncio.sleep(POLL_SECONDS)


def hold_back_output(transport: asyncio.BaseTransport) -> None:
    """Let the kernel keep the end of the output until the connection ends, or for 200 ms."""
    connection = transport.get_extra_info("socket")
    if connection is not None:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)


def end_output(transport: asyncio.Transport) -> None:
    """Send the end of the connection after all output. With TLS, this closes the connection: TLS has no other way, and
    ignores late requests until the client closes it, too."""
    if transport.can_write_eof():
        transport.write_eof()
    else:
        transport.close()
        asyncio.get_running_loop().call_soon(_release_output, transport)


def _release_output(transport: asyncio.BaseTransport) -> None:
    """Undo `hold_back_output`. Without TLS, the end of the connection does this."""
    connection = transport.get_extra_info("socket")
    if connection is not None:
        with suppress(OSError):  # it is closed already
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)


def has_unread_input(transport: asyncio.BaseTransport) -> bool:
    """Return whether the client has sent something that the event loop has not read yet."""
    connection = transport.get_extra_info("socket")
    return connection is not None and any(fcntl.ioctl(connection.fileno(), termios.FIONREAD, bytes(4)))
