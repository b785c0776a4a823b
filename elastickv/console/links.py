"""Connections in memory, from the console to the Redis and DynamoDB servers of its own node.

To the servers, the console is a client like any other that connects from the address of the browser. So they check its
permissions, forward its commands to the leader, and list it in CLIENT LIST. No port is needed, and no certificate.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Sequence
from typing import Any, Final

import hiredis

from elastickv.config import parse_address
from elastickv.redis_api.client.connection import Connection
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.codecs.resp import encode_command

MAX_REPLY_BYTES: Final = 8 << 20


class TooLarge(Exception):
    """The replies have more than MAX_REPLY_BYTES. The link can still be used, but is in database 0 again."""


class LinkClosed(Exception):
    """The server has closed the connection, for example because the user was deleted."""


class ErrorReply(Exception):
    """An error that the Redis server returned. It is a value, and is not raised."""


class Transport(asyncio.Transport):
    """Passes what the server writes to `received`."""

    def __init__(
        self, protocol: asyncio.Protocol, client: str, received: Callable[[bytes], None], lost: Callable[[], None]
    ) -> None:
        address = parse_address(client)
        super().__init__({"peername": (address.host, address.port)})
        self._protocol = protocol
        self._received = received
        self._lost = lost
        self._closed = False
        protocol.connection_made(self)

    def write(self, data: bytes | bytearray | memoryview[Any]) -> None:
        if not self._closed:
            self._received(bytes(data))

    def close(self) -> None:
        if not self._closed:
            self._closed = True
            asyncio.get_running_loop().call_soon(self._protocol.connection_lost, None)
            self._lost()

    def abort(self) -> None:
        self.close()

    def is_closing(self) -> bool:
        return self._closed

    def can_write_eof(self) -> bool:
        return False

    def get_write_buffer_size(self) -> int:
        return 0

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        """Nothing is buffered."""

    def pause_reading(self) -> None:
        """The console waits for its replies before it sends more."""

    def resume_reading(self) -> None:
        """See `pause_reading`."""


class RedisLink:
    """A client of the Redis server."""

    def __init__(self, hub: Hub, client: str) -> None:
        """`client` is the address of the browser."""
        self._hub = hub
        self._client = client
        self._waiting: deque[asyncio.Future[object]] = deque()
        self._reply_bytes = 0
        """The size of the replies since the last time when no command was waiting."""
        self.find_route = hub.router.find
        self._connect()

    def _connect(self) -> None:
        self._replies = hiredis.Reader(replyError=ErrorReply, protocolError=LinkClosed)
        self._connection = Connection(self._hub)
        self.session = self._connection.session
        self._transport = Transport(self._connection, self._client, self._received, self._fail)
        self.session.name = b"console"
        self.session.measured = False  # a list of keys takes hundreds of commands, which would dwarf the real load

    def _reconnect(self) -> None:
        """Continue as the same user with a new connection. Only this stops the commands that were sent already."""
        old = self.session
        self._connection.abort()
        self._connect()
        self.session.user, self.session.authenticated = old.user, old.authenticated
        self.session.provisional = old.provisional
        self.session.update_mode()
        self._connection.authentication_changed()

    @property
    def closed(self) -> bool:
        return self._transport.is_closing()

    async def run(self, commands: Sequence[Sequence[bytes]]) -> list[Any]:
        """Send commands together and return their replies. Errors are among them, as ErrorReply. Raises LinkClosed
        and TooLarge."""
        if self.closed:
            raise LinkClosed
        loop = asyncio.get_running_loop()
        futures: list[asyncio.Future[object]] = [loop.create_future() for _ in commands]
        if not self._waiting:
            self._reply_bytes = 0
        # If the caller is cancelled, its replies still arrive and are dropped, so that the order remains.
        self._waiting.extend(futures)
        self._connection.data_received(b"".join(encode_command(list(argv)) for argv in commands))
        return await asyncio.gather(*futures)

    def close(self) -> None:
        self._transport.close()

    def _received(self, data: bytes) -> None:
        self._reply_bytes += len(data)
        if self._waiting and self._reply_bytes > MAX_REPLY_BYTES:
            self._fail(TooLarge)
            self._reconnect()
            return
        self._replies.feed(data)
        while self._waiting and (reply := self._replies.gets()) is not False:
            waiting = self._waiting.popleft()
            if not waiting.done():
                waiting.set_result(reply)

    def _fail(self, error: type[Exception] = LinkClosed) -> None:
        while self._waiting:
            waiting = self._waiting.popleft()
            if not waiting.done():
                waiting.set_exception(error())
