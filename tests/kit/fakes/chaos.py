"""A TCP proxy that simulates network faults: it resets connections, stops forwarding, and damages data."""

from __future__ import annotations

import asyncio


class ChaosProxy:
    """Forwards connections to one server. Nodes use the address of the proxy instead of the server's."""

    def __init__(self, port: int) -> None:
        self._target = port
        self._server: asyncio.Server | None = None
        self._writers: set[asyncio.StreamWriter] = set()
        self._pipes: set[asyncio.Task[None]] = set()
        self._flowing = asyncio.Event()
        self._flowing.set()
        self.address = ""
        self.accepting = True
        self.bytes_forwarded = 0
        """Bytes that were forwarded to the server."""
        self.break_after_bytes: int | None = None
        """Reset all connections after this many more bytes to the server. Then this becomes None."""
        self.damage: bytes | None = None
        """Replace the next occurrence of these bytes to the server with zeros. Then this becomes None."""
        self.loses_large: bool | None = None
        """A connection falls silent at its first large packet to the server (True), or from it (False)."""
        self._inward: set[asyncio.StreamWriter] = set()
        self._silent: set[asyncio.StreamWriter] = set()

    async def start(self) -> None:
        self._server = await asyncio.start_server(self._on_connection, "127.0.0.1", 0)
        self.address = f"127.0.0.1:{self._server.sockets[0].getsockname()[1]}"

    def retarget(self, port: int) -> None:
        self._target = port

    def break_connections(self) -> None:
        """Reset all connections."""
        for writer in self._writers:
            writer.transport.abort()

    def hold(self) -> None:
        """Stop forwarding, but keep the connections open."""
        self._flowing.clear()

    def release(self) -> None:
        self._flowing.set()

    def forget(self, *, outward: bool = True) -> None:
        """Drop all further bytes of the present connections, or only those to the server."""
        self._silent |= self._writers if outward else self._inward

    async def stop(self) -> None:
        if self._server is not None:
            self._server.close()
        self.break_connections()
        for pipe in tuple(self._pipes):
            pipe.cancel()
        await asyncio.gather(*self._pipes, return_exceptions=True)

    async def _on_connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if not self.accepting:
            writer.transport.abort()
            return
        try:
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self._target)
        except OSError:
            writer.transport.abort()
            return
        self._inward.add(far_writer)
        for one in (writer, far_writer):
            self._writers.add(one)
        for source, target, inward in ((reader, far_writer, True), (far_reader, writer, False)):
            pipe = asyncio.create_task(self._pipe(source, target, inward))
            self._pipes.add(pipe)
            pipe.add_done_callback(self._pipes.discard)

    async def _pipe(self, source: asyncio.StreamReader, target: asyncio.StreamWriter, inward: bool) -> None:
        try:
            while data := await source.read(65536):
                await self._flowing.wait()
                if inward is self.loses_large and len(data) > 1400:
                    self._silent.add(target)
                if target in self._silent:
                    continue
                if inward:
                    data = self._tamper(data)
                target.write(data)
                await target.drain()
        except OSError:
            pass
        finally:
            self._writers.discard(target)
            target.close()

    def _tamper(self, data: bytes) -> bytes:
        self.bytes_forwarded += len(data)
        if self.damage is not None and self.damage in data:
            data = data.replace(self.damage, bytes(len(self.damage)), 1)
            self.damage = None
        if self.break_after_bytes is not None:
            self.break_after_bytes -= len(data)
            if self.break_after_bytes <= 0:
                self.break_after_bytes = None
                self.break_connections()
        return data
