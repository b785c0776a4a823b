"""The event loop of the tests."""

from __future__ import annotations

import asyncio
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import AbstractAsyncContextManager, contextmanager
from typing import Any


class EventLoop(asyncio.SelectorEventLoop):
    """Can skip time, and closes the connections that are left at the end of a test. Otherwise their warnings would make
    a later test fail, whenever the garbage collector finds them."""

    skipped = 0.0

    def time(self) -> float:
        return time.monotonic() + self.skipped

    def _make_socket_transport(self, sock: socket.socket, *args: Any, server: Any = None, **options: Any) -> Any:
        if server is not None and not server.sockets:
            sock.close()  # asyncio itself leaves this connection open
            raise ConnectionAbortedError("the server was closed")
        return super()._make_socket_transport(sock, *args, server=server, **options)

    def close(self) -> None:
        for turn in range(0 if self.is_closed() else 10):
            if turn == 5:  # servers have refused their new connections by now
                for transport in list(self._transports.values()):
                    if transport._sock is not None:
                        transport.abort()
            self.run_until_complete(asyncio.sleep(0))
        super().close()


@contextmanager
def in_thread(servers: AbstractAsyncContextManager[Any]) -> Iterator[Any]:
    """Enter `servers` on an event loop in another thread, so that the caller can use blocking clients."""
    loop = EventLoop()
    thread = threading.Thread(target=loop.run_forever, name="servers", daemon=True)
    thread.start()
    try:
        entered = asyncio.run_coroutine_threadsafe(servers.__aenter__(), loop).result(60)
        try:
            yield entered
        finally:
            asyncio.run_coroutine_threadsafe(servers.__aexit__(None, None, None), loop).result(60)
    finally:
        loop.call_soon_threadsafe(loop.stop)
        thread.join(60)
        loop.close()


async def until_idle() -> None:
    """Wait until the servers on this event loop only wait for timers, threads or other processes.

    An endless script never lets the loop rest, so this ends after more turns than any reply needs."""
    loop, idle_turns = asyncio.get_running_loop(), 0
    for _ in range(200):
        await asyncio.sleep(0)
        idle_turns = 0 if loop._ready else idle_turns + 1
        if idle_turns == 3:
            return


async def pass_time(seconds: float) -> None:
    """Let the timers of these seconds end without waiting for them, each when the loop has become idle."""
    loop = asyncio.get_running_loop()
    await until_idle()
    now, end = loop.time(), loop.time() + seconds
    while seconds and now < end:
        now = min([end, *(timer.when() for timer in loop._scheduled[:1])])
        loop.skipped += max(0.0, now - loop.time())
        await until_idle()
