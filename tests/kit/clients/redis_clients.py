"""Redis clients for tests. `DirectClient` has no socket, so that tests can look at single turns of the event loop."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

from elastickv.redis_api.client.connection import Connection
from elastickv.redis_api.codecs.resp import encode_command
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually

OK = b"+OK\r\n"
QUEUED = b"+QUEUED\r\n"
OOM = b"-OOM command not allowed when used memory > 'maxmemory'.\r\n"


class Wire(asyncio.Transport):
    """A transport that keeps what the server writes, and knows whether the server reads."""

    def __init__(self) -> None:
        super().__init__()
        self.written = b""
        self.writes = 0
        self.closed = False
        self.reading = True
        self.unread = 0

    def write(self, data: Any) -> None:
        self.written += data
        self.writes += 1

    def take(self) -> bytes:
        written, self.written = self.written, b""
        return written

    def can_write_eof(self) -> bool:
        return True

    def write_eof(self) -> None:
        self.closed = True

    def close(self) -> None:
        self.closed = True

    def abort(self) -> None:
        self.closed = True

    def is_closing(self) -> bool:
        return self.closed

    def pause_reading(self) -> None:
        self.reading = False

    def resume_reading(self) -> None:
        self.reading = True

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        pass

    def get_write_buffer_size(self) -> int:
        return self.unread


class DirectClient:
    """A client without a socket. Its methods return what the server writes in the same turn of the event loop."""

    def __init__(self, node: RedisNode) -> None:
        self.wire = Wire()
        self.connection = Connection(node.server.hub)
        self.connection.connection_made(self.wire)

    def send(self, *commands: str | bytes) -> bytes:
        """Send a pipeline of commands, whose words are separated by spaces."""
        words = [one.encode().split() if isinstance(one, str) else one.split() for one in commands]
        return self.receive(b"".join(map(encode_command, words)))

    def ask(self, *words: str | bytes) -> bytes:
        """Send one command."""
        return self.receive(encode_command([word.encode() if isinstance(word, str) else word for word in words]))

    def receive(self, data: bytes) -> bytes:
        """Let the server receive these bytes."""
        self.connection.data_received(data)
        self.connection.hub.sender.send_all()
        return self.wire.take()

    async def later(self) -> bytes:
        """Wait until the server writes something, and return it."""
        await eventually(lambda: bool(self.wire.written))
        return self.wire.take()


class SocketClient:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer

    def send(self, *commands: str) -> None:
        """Send a pipeline of commands, whose words are separated by spaces."""
        self.writer.write(b"".join(encode_command(one.encode().split()) for one in commands))

    async def expect(self, wire: str) -> None:
        """Read as many bytes as `wire` has, and compare them. Spaces in `wire` stand for the ends of lines."""
        expected = wire.encode().replace(b" ", b"\r\n") + b"\r\n"
        assert await self._read(len(expected)) == expected

    async def expect_only(self, expected: bytes) -> None:
        """Compare these bytes with what the server has sent, which must not be more."""
        assert await self._read(len(expected), more=1) == expected

    async def _read(self, size: int, *, more: int = 0) -> bytes:
        got = b""
        try:
            async with asyncio.timeout(3):
                while len(got) < size:
                    chunk = await self.reader.read(size + more - len(got))
                    if not chunk:
                        break
                    got += chunk
        except TimeoutError:
            pass
        return got

    async def ask(self, command: str, wire: str) -> None:
        self.send(command)
        await self.expect(wire)

    async def silent(self) -> bool:
        """Whether the server sends nothing for a tenth of a second."""
        try:
            async with asyncio.timeout(0.1):
                await self.reader.read(1)
        except TimeoutError:
            return True
        return False


@asynccontextmanager
async def connected(port: int) -> AsyncIterator[SocketClient]:
    reader, writer = await asyncio.open_connection("127.0.0.1", port, limit=1 << 24)
    try:
        yield SocketClient(reader, writer)
    finally:
        writer.close()
