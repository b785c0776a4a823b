"""A question to another member and its answer. Each is one line, in a channel of their own."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import cast

from elastickv.errors import KvError
from elastickv.network.nodes import Network
from elastickv.process.tasks import cancel


class Line(asyncio.Protocol):
    """One end of a channel that carries a single line in each direction."""

    def __init__(self) -> None:
        self.transport: asyncio.Transport
        self._data = b""
        self._ended = asyncio.Event()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self._data += data
        if data.endswith(b"\n"):
            self._ended.set()

    def connection_lost(self, error: Exception | None) -> None:
        self._ended.set()

    async def read(self) -> bytes:
        await self._ended.wait()
        if not self._data.endswith(b"\n"):
            raise ConnectionResetError("the channel has ended")
        return self._data[:-1]


class LineService:
    def __init__(self, network: Network, name: str, answer: Callable[[bytes, str], Awaitable[bytes]]) -> None:
        """`answer` gets a question and the ID of its member. If it raises KvError, the message is the answer."""
        self._network = network
        self._name = name
        self._answer = answer
        self._answering: dict[asyncio.Task[None], None] = {}
        network.listen(name, self._accept)

    async def ask(self, node: str, question: bytes = b"") -> bytes:
        """Return the answer of a member. Raises OSError, also if the member does not offer the service."""
        line = Line()
        self._network.open(node, self._name, line)
        try:
            line.transport.write(question + b"\n")
            return await line.read()
        finally:
            line.transport.abort()

    async def stop(self) -> None:
        await cancel(*self._answering)

    def _accept(self, node: str) -> Line:
        line = Line()
        task = asyncio.create_task(self._serve(line, node), name=f"{self._name} of {node}")
        self._answering[task] = None
        task.add_done_callback(self._answering.pop)
        return line

    async def _serve(self, line: Line, node: str) -> None:
        try:
            line.transport.write(await self._answer(await line.read(), node) + b"\n")
        except (KvError, OSError) as error:
            line.transport.write(f"{error}\n".encode())
        finally:
            line.transport.close()
