"""Connections that stay open, because opening and closing them would cost a node more than the measured requests."""

from __future__ import annotations

import re
import socket
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager

import hiredis

from tests.kit.clusters.local_cluster import Node

CLIENTS = 50


class Clients:
    def __init__(self, node: Node, while_sending: Callable[[], AbstractContextManager[object]]) -> None:
        self._while_sending = while_sending
        self._redis = [_connect(node.redis_address) for _ in range(CLIENTS)]
        self._dynamodb = [_connect(node.dynamo_address) for _ in range(CLIENTS)]
        self._reader = hiredis.Reader()

    def close(self) -> None:
        for connection in self._redis + self._dynamodb:
            connection.close()

    def send(self, requests: Sequence[bytes], pipeline: int) -> None:
        """All clients send a pipeline, and then all of them read the replies. Raises RuntimeError after an error."""
        is_http = requests[0].startswith(b"POST ")
        connections, read = (self._dynamodb, _read_response) if is_http else (self._redis, self._read_reply)
        pipelines = [requests[start : start + pipeline] for start in range(0, len(requests), pipeline)]
        for start in range(0, len(pipelines), CLIENTS):
            volley = list(zip(connections, pipelines[start : start + CLIENTS], strict=False))
            with self._while_sending():
                for connection, sent in volley:
                    connection.sendall(b"".join(sent))
            for connection, sent in volley:
                for request in sent:
                    if error := read(connection):
                        raise RuntimeError(f"{request!r} has failed: {error}")

    def _read_reply(self, connection: socket.socket) -> Exception | None:
        while (reply := self._reader.gets()) is False:
            self._reader.feed(_receive(connection))
        return reply if isinstance(reply, Exception) else None


def _read_response(connection: socket.socket) -> bytes | None:
    response = b""
    while True:
        response += _receive(connection)
        head, end, body = response.partition(b"\r\n\r\n")
        if end and len(body) == int(re.search(rb"(?i)content-length: (\d+)", head)[1]):
            return None if head.startswith(b"HTTP/1.1 200 ") else response


def _connect(address: str) -> socket.socket:
    host, port = address.split(":")
    return socket.create_connection((host, int(port)), timeout=600)


def _receive(connection: socket.socket) -> bytes:
    if not (received := connection.recv(1 << 16)):
        raise ConnectionError("the node has closed a connection")
    return received
