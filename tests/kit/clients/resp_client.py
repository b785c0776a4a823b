"""A RESP client that reports whether a failed request was sent.

Client libraries repeat requests and raise the same exception for different failures. To record a history, tests must
know whether a request was not sent, or was sent without receiving a reply.
"""

from __future__ import annotations

import asyncio
from typing import TypeAlias

import hiredis

Reply: TypeAlias = "bytes | int | hiredis.ReplyError | list[Reply] | None"


class NotSent(Exception):
    """There was no connection, so the request was not sent."""


class NoAnswer(Exception):
    """The request was sent, and then the connection was closed."""


class Hung(NoAnswer):
    """The request was sent, and no reply arrived in time."""


class RespConnection:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Use `open` to create a client."""
        self._reader = reader
        self._writer = writer
        self._parser = hiredis.Reader()

    @classmethod
    async def open(cls, host: str, port: int, timeout: float = 2.0) -> RespConnection:
        try:
            async with asyncio.timeout(timeout):
                return cls(*await asyncio.open_connection(host, port))
        except OSError as error:
            raise NotSent(f"{host}:{port}: {error}") from None

    async def call(self, *words: str | int | bytes, timeout: float = 10.0) -> Reply:
        """Send a command and return the reply. Error replies are returned, not raised."""
        try:
            async with asyncio.timeout(timeout):
                self._writer.write(hiredis.pack_command(words))  # type: ignore[arg-type]  # it says Tuple[one word]
                await self._writer.drain()
                while (reply := self._parser.gets()) is False:
                    data = await self._reader.read(1 << 16)
                    if not data:
                        raise NoAnswer("closed by the server")
                    self._parser.feed(data)
        except TimeoutError:
            raise Hung(f"no answer to {words[0]!r} within {timeout:g} s") from None
        except OSError as error:
            raise NoAnswer(str(error)) from None
        answer: Reply = reply
        return answer

    def close(self) -> None:
        """Close the connection immediately. Requests that were sent may still be executed."""
        self._writer.transport.abort()
