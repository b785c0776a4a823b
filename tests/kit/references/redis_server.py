"""Runs redis-server on a free loopback port, for tests that compare replies.

with running_redis_server() as reference:
    client = reference.client()
"""

from __future__ import annotations

import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import redis

from tests.kit.ports import free_port
from tests.kit.tools import program


@dataclass(frozen=True, slots=True)
class RedisReference:
    host: str
    port: int

    def client(self, *, db: int = 0, protocol: int = 2) -> redis.Redis:
        """A client that returns replies as they are, without redis-py's conversions per command."""
        client = redis.Redis(self.host, self.port, db=db, protocol=protocol)
        client.response_callbacks.clear()
        return client

    def raw(self, data: bytes) -> bytes:
        """Send bytes, and return all that the server answers."""
        return exchange(self.host, self.port, data)


def exchange(host: str, port: int, data: bytes, *, until: bytes = b"") -> bytes:
    """Send bytes, and return all that the server answers, up to `until` or to the end of the connection.

    Without `until`, this side of the connection is closed after the data, so that the server closes its side, too.
    """
    with socket.create_connection((host, port), timeout=60) as connection:
        received = b""
        with suppress(ConnectionResetError, BrokenPipeError):
            connection.sendall(data)
            if not until:
                connection.shutdown(socket.SHUT_WR)
            while not (until and until in received) and (chunk := connection.recv(65536)):
                received += chunk
        return received


@contextmanager
def running_redis_server(*options: str, sentinel: Path | None = None) -> Iterator[RedisReference]:
    """Start a server without persistence. `options` are those of redis-server's command line ("--requirepass", "x").
    With `sentinel`, the configuration file of a sentinel, start this sentinel."""
    port = free_port()
    with tempfile.TemporaryDirectory() as directory:
        command = [program("redis-server"), *([str(sentinel), "--sentinel"] if sentinel else [])]
        if not sentinel:
            options = ("--save", "", "--appendonly", "no", "--enable-debug-command", "yes", *options)
        process = subprocess.Popen(
            [*command, "--bind", "127.0.0.1", "--port", str(port), "--dir", directory, *options],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        try:
            _wait_until_it_answers(port, process)
            yield RedisReference("127.0.0.1", port)
        finally:
            process.kill()
            process.wait()


def _wait_until_it_answers(port: int, process: subprocess.Popen[bytes]) -> None:
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline and process.poll() is None:
        try:
            with socket.create_connection(("127.0.0.1", port), timeout=1) as connection:
                connection.sendall(b"PING\r\n")
                if connection.recv(64):
                    return
        except OSError:
            time.sleep(0.02)
    raise RuntimeError("redis-server did not start")
