"""Runs Redis or Valkey on a free loopback port, for tests that compare replies.

with running_redis_server() as reference:
    client = reference.client()
"""

from __future__ import annotations

import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

import redis

from tests.kit.clients.socket_client import BlockingClient
from tests.kit.eventually import wait_until
from tests.kit.ports import free_port
from tests.kit.tools import program


class Server(Enum):
    """The value is the name of the program."""

    VALKEY = "valkey-server"
    REDIS_7_0 = "redis-server-7.0"
    REDIS_7_4 = "redis-server-7.4"
    REDIS_8 = "redis-server-8.8"


@dataclass(frozen=True, slots=True)
class RedisReference:
    host: str
    port: int

    def client(self, *, db: int = 0, protocol: int = 2) -> redis.Redis:
        """A client that returns replies as they are, without redis-py's conversions per command."""
        client = redis.Redis(self.host, self.port, db=db, protocol=protocol)
        client.response_callbacks.clear()
        return client


@contextmanager
def running_redis_server(
    *options: str, server: Server = Server.VALKEY, sentinel: Path | None = None
) -> Iterator[RedisReference]:
    """Start a server without persistence. `options` are those of redis-server's command line ("--requirepass", "x").
    With `sentinel`, the configuration file of a sentinel, start this sentinel."""
    port = free_port()
    with tempfile.TemporaryDirectory() as directory:
        command = [program(server.value), *([str(sentinel), "--sentinel"] if sentinel else [])]
        if not sentinel:
            options = ("--save", "", "--appendonly", "no", "--enable-debug-command", "yes", *options)
        process = subprocess.Popen(
            [*command, "--bind", "127.0.0.1", "--port", str(port), "--dir", directory, *options],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        try:
            wait_until(lambda: process.poll() is not None or _answers(port), f"{server.value} answers")
            assert process.poll() is None, f"{server.value} did not start"
            yield RedisReference("127.0.0.1", port)
        finally:
            process.kill()
            process.wait()


def _answers(port: int) -> bool:
    try:
        return bool(BlockingClient(port).exchange(b"PING\r\n"))
    except OSError:
        return False
