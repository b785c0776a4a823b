"""The event loop of the tests."""

from __future__ import annotations

import asyncio
import socket
from typing import Any


class EventLoop(asyncio.SelectorEventLoop):
    """Closes the connections that it accepts immediately before the end of a test."""

    def _make_socket_transport(self, sock: socket.socket, *args: Any, server: Any = None, **options: Any) -> Any:
        if server is not None and not server.sockets:
            sock.close()  # asyncio itself leaves this connection open
            raise ConnectionAbortedError("the server was closed")
        return super()._make_socket_transport(sock, *args, server=server, **options)

    def close(self) -> None:
        """Let servers refuse new connections before the event loop is closed."""
        for _ in range(0 if self.is_closed() else 5):
            self.run_until_complete(asyncio.sleep(0))
        super().close()
