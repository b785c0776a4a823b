"""Sends Redis commands over a socket.

Client libraries convert replies, repeat requests and raise the same exception for different failures. These clients
show the bytes, and tell a request that was not sent from one that got no reply.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, closing, suppress
from typing import Any

import hiredis

from elastickv.redis_api.codecs.resp import encode_command
from tests.kit.clients.resp import Word, pipeline, words
from tests.kit.event_loop import pass_time


class NotSent(Exception):
    """There was no connection, so the request was not sent."""


class NoAnswer(Exception):
    """The request was sent, and then the connection was closed."""


class Hung(NoAnswer):
    """The request was sent, and no reply arrived in time."""


class SocketClient:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer
        self._parser = hiredis.Reader()

    @classmethod
    async def open(cls, port: int, host: str = "127.0.0.1", *, timeout: float | None = None) -> SocketClient:
        try:
            async with asyncio.timeout(timeout):
                return cls(*await asyncio.open_connection(host, port, limit=1 << 24))
        except OSError as error:
            raise NotSent(f"{host}:{port}: {error}") from None

    def abort(self) -> None:
        """Close the connection immediately. Requests that were sent may still be executed."""
        self.writer.transport.abort()

    async def call(self, *argv: Word, timeout: float = 10.0) -> Any:
        """Send a command and return the decoded reply. An error is returned as `hiredis.ReplyError`."""
        try:
            async with asyncio.timeout(timeout):
                self.writer.write(encode_command(words(*argv)))
                await self.writer.drain()
                while (reply := self._parser.gets()) is False:
                    data = await self.reader.read(1 << 16)
                    if not data:
                        raise NoAnswer("closed by the server")
                    self._parser.feed(data)
        except TimeoutError:
            raise Hung(f"no answer to {argv[0]!r} within {timeout:g} s") from None
        except OSError as error:
            raise NoAnswer(str(error)) from None
        return reply

    def send(self, *commands: str) -> None:
        """Send a pipeline of commands, whose words are separated by spaces."""
        self.writer.write(pipeline(*commands))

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
            async with asyncio.timeout(10):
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

    async def silent(self, seconds: float = 0.0) -> bool:
        """Whether a server on this event loop sends nothing and keeps the connection, also while these seconds pass."""
        await pass_time(seconds)
        return not (self.reader._buffer or self._parser.has_data() or self.reader.at_eof() or self.reader.exception())


@asynccontextmanager
async def connected(port: int) -> AsyncIterator[SocketClient]:
    client = await SocketClient.open(port)
    try:
        yield client
    finally:
        client.writer.close()


class BlockingClient:
    """For code without an event loop. Comparisons with redis-server have none, because on a loop the moment at which a
    long command yields depends on the load of the machine. Replies are returned as bytes."""

    def __init__(self, port: int, host: str = "127.0.0.1") -> None:
        self._socket = socket.create_connection((host, port), timeout=60)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._file = self._socket.makefile("rb")

    def close(self) -> None:
        self._file.close()
        self._socket.close()

    def many(self, commands: Sequence[list[bytes]]) -> list[bytes]:
        self._socket.sendall(b"".join(map(encode_command, commands)))
        return [self.next() for _ in commands]

    def one(self, *argv: Word) -> bytes:
        return self.many([words(*argv)])[0]

    def next(self) -> bytes:
        """Read the next reply, or the next line of MONITOR."""
        line = self._file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("closed in the middle of a reply")
        mark = line[:1]
        if mark in b"$=!" and line[1:2] != b"-":
            return line + self._file.read(int(line[1:]) + 2)
        if mark in b"*~>%" and line[1:2] != b"-":
            items = int(line[1:]) * (2 if mark == b"%" else 1)
            return line + b"".join(self.next() for _ in range(items))
        return line

    def exchange(self, data: bytes, *, until: bytes = b"") -> bytes:
        """Send any bytes, return all that the server answers up to `until`, and close the connection.

        Without `until`, this side is closed after the data, so that the server closes its side, too.
        """
        received = b""
        with closing(self), suppress(ConnectionResetError, BrokenPipeError):
            self._socket.sendall(data)
            if not until:
                self._socket.shutdown(socket.SHUT_WR)
            while not (until and until in received) and (chunk := self._file.read1(65536)):
                received += chunk
        return received
