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

_INTERVAL_SECONDS = 0.25
"""Between two writes of a client. There are so many clients that they keep their rate while the node is busy."""
_CATCH_UP_SECONDS = 1.0
"""A client that is later than this omits writes, so that no burst follows a pause."""

Write = Callable[[Random], tuple[bytes, bytes]]


@dataclass
class Writes:
    waits: list[float] = field(default_factory=list)
    """The seconds of each acknowledged write."""
    errors: list[str] = field(default_factory=list)


def _client(address: str, write: Write, writes: Writes, done: threading.Event) -> None:
    rng, (host, port) = Random(), address.split(":")
    due = time.monotonic() + rng.random() * _INTERVAL_SECONDS
    try:
        with socket.create_connection((host, int(port)), timeout=120) as connection, connection.makefile("rb") as file:
            while not done.wait(max(0.0, due - time.monotonic())):
                began = time.monotonic()
                connection.sendall(hiredis.pack_command((b"SET", *write(rng))))
                if (reply := file.readline()) == b"+OK\r\n":
                    writes.waits.append(time.monotonic() - began)
                elif reply:
                    writes.errors.append(reply.decode().strip())
                else:
                    raise ConnectionResetError("the node has closed the connection")
                due = max(due + _INTERVAL_SECONDS, time.monotonic() - _CATCH_UP_SECONDS)
    except OSError as error:
        writes.errors.append(str(error))


@contextmanager
def writing(address: str, write: Write, per_second: float) -> Iterator[Writes]:
    writes, done = Writes(), threading.Event()
    threads = [
        threading.Thread(target=_client, args=(address, write, writes, done))
        for _ in range(round(per_second * _INTERVAL_SECONDS))
    ]
    for thread in threads:
        thread.start()
    try:
        yield writes
    finally:
        done.set()
        for thread in threads:
            thread.join()
