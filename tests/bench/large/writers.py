"""Clients that overwrite random keys at a fixed rate, or as fast as they may."""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from random import Random

import hiredis

_CONNECTIONS = 50
_CATCH_UP_SECONDS = 2.0
"""A client that is late sends the writes that are due as a pipeline, but omits those that are older than this."""

Write = Callable[[Random], tuple[bytes, bytes]]


@dataclass
class Writes:
    waits: list[float] = field(default_factory=list)
    """The seconds of each acknowledged write."""
    replied_at: list[float] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)
    open_since: dict[int, float] = field(default_factory=dict)
    """When the writes began that have no reply yet, by their threads."""

    def longest_open_wait(self) -> float:
        now = time.monotonic()
        return now - min(self.open_since.copy().values(), default=now)


def _client(address: str, write: Write, interval: float, pause: float, writes: Writes, done: threading.Event) -> None:
    rng, (host, port) = Random(), address.split(":")
    due = time.monotonic() + rng.random() * interval
    try:
        with socket.create_connection((host, int(port)), timeout=120) as connection, connection.makefile("rb") as file:
            while not done.wait(max(pause, due - time.monotonic())):
                began = writes.open_since[threading.get_ident()] = time.monotonic()
                due = max(due, began - _CATCH_UP_SECONDS)
                count = 1 + int(max(0.0, began - due) / interval) if interval else 1
                connection.sendall(b"".join([hiredis.pack_command((b"SET", *write(rng))) for _ in range(count)]))
                for _ in range(count):
                    if (reply := file.readline()) == b"+OK\r\n":
                        writes.replied_at.append(time.monotonic())
                        writes.waits.append(time.monotonic() - began)
                    elif reply:
                        writes.errors.append(reply.decode().strip())
                    else:
                        raise ConnectionResetError("the node has closed the connection")
                due += count * interval
                del writes.open_since[threading.get_ident()]
    except OSError as error:
        writes.errors.append(str(error))


@contextmanager
def writing(
    address: str, write: Write, per_second: float, connections: int = _CONNECTIONS, pause: float = 0.0
) -> Iterator[Writes]:
    """With an infinite rate, each client sends its next write a `pause` after the last reply."""
    writes, done = Writes(), threading.Event()
    threads = [
        threading.Thread(target=_client, args=(address, write, connections / per_second, pause, writes, done))
        for _ in range(connections if per_second else 0)
    ]
    for thread in threads:
        thread.start()
    try:
        yield writes
    finally:
        done.set()
        for thread in threads:
            thread.join()
