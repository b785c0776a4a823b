"""Ends TLS connections that this node has closed, and whose client does not close them, too.

The event loop has `ssl_shutdown_timeout` for this. But that time includes the sending of the last output, so a slow
client would lose the rest of it.
"""

from __future__ import annotations

import asyncio
import os
import socket
from contextlib import suppress

CHECK_SECONDS = 0.5
"""After the last output, the client has between one and two such intervals to close the connection."""


class TlsShutdown:
    def __init__(self) -> None:
        self._watched: set[asyncio.Transport] = set()
        self._waiting: set[asyncio.Transport] = set()
        """The closing transports that had sent all their output at the last check."""

    def watch(self, transport: asyncio.Transport) -> None:
        """Watch a new connection until its end. Nothing reports that a transport is being closed."""
        if not self._watched:
            asyncio.get_running_loop().call_later(CHECK_SECONDS, self._check)
        self._watched.add(transport)

    def _check(self) -> None:
        waited, self._waiting = self._waiting, set()
        for transport in [watched for watched in self._watched if watched.is_closing()]:
            descriptor = _descriptor(transport)
            if descriptor < 0:
                self._watched.remove(transport)
            elif transport in waited:
                _end_input(descriptor)
            elif not transport.get_write_buffer_size():
                self._waiting.add(transport)
        if self._watched:
            asyncio.get_running_loop().call_later(CHECK_SECONDS, self._check)


def _descriptor(transport: asyncio.Transport) -> int:
    """The file descriptor of a connection; negative after its end."""
    try:
        return int(transport.get_extra_info("socket").fileno())
    except (AttributeError, OSError):
        return -1


def _end_input(descriptor: int) -> None:
    """Let the event loop read the end of the input. Unlike after `abort`, it then still sends what waits below TLS,
    which `get_write_buffer_size` does not count, and closes the socket."""
    with suppress(OSError), socket.socket(fileno=os.dup(descriptor)) as connection:
        connection.shutdown(socket.SHUT_RD)
