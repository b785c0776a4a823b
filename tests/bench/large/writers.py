"""Clients that overwrite random keys at a fixed rate."""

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
    errors: list[str] = field(default_factory=list)


def _client(address: str, write: Write, interval: float, writes: Writes, done: threading.Event) -> None:
    rng, (host, port) = Random(), address.split(":")
    due = time.monotonic() + rng.random() * interval
    try:
        with socket.create_connection((host, int(port)), timeout=120) as connection, connection.makefile("rb") as file:
            while not done.wait(max(0.0, due - time.monotonic())):
                began = time.monotonic()
                due = max(due, began - _CATCH_UP_SECONDS)
                count = 1 + int(max(0.0, began - due) / interval)
                connection.sendall(b"".join([hiredis.pack_command((b"SET", *write(rng))) for _ in range(count)]))
                for _ in range(count):
                    if (reply := file.readline()) == b"+OK\r\n":
                        writes.waits.append(time.monotonic() - began)
                    elif reply:
                        writes.errors.append(reply.decode().strip())
                    else:
                        raise ConnectionResetError("the node has closed the connection")
                due += count * interval
    except OSError as error:
        writes.errors.append(str(error))


@contextmanager
def writing(address: str, write: Write, per_second: float) -> Iterator[Writes]:
    writes, done = Writes(), threading.Event()
    threads = [
        threading.Thread(target=_client, args=(address, write, _CONNECTIONS / per_second, writes, done))
        for _ in range(_CONNECTIONS if per_second else 0)
    ]
    for thread in threads:
        thread.start()
    try:
        yield writes
    finally:
        done.set()
        for thread in threads:
            thread.join()
