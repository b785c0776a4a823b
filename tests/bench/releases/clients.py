"""Connections that stay open, because opening and closing them would cost a node more than the measured requests."""

from __future__ import annotations

import re
import socket
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager

import hiredis

from tests.bench.comparing.connections import GrpcConnection
from tests.bench.comparing.grpc_calls import Call, raw_put
from tests.bench.comparing.loads import Endpoint, Protocol
from tests.kit.clusters.local_cluster import Node

CLIENTS = 50
GRPC_CONNECTIONS = 5
"""The clients of gRPC share these connections, as the threads of an application do."""


class Clients:
    def __init__(self, node: Node, while_sending: Callable[[], AbstractContextManager[object]]) -> None:
        self._while_sending = while_sending
        self._redis = [_connect(node.redis_address) for _ in range(CLIENTS)]
        self._dynamodb = [_connect(node.dynamo_address) for _ in range(CLIENTS)]
        self._reader = hiredis.Reader()
        host, port = node.address.split(":")
        self._grpc_endpoint = Endpoint((host, int(port)), protocol=Protocol.RAW_KV)
        self._grpc: list[GrpcConnection] = []

    @contextmanager
    def connected_to_grpc(self) -> Iterator[None]:
        """These connections do not stay, because a node pings idle connections, and closes them without an answer."""
        self._grpc = [GrpcConnection(self._grpc_endpoint) for _ in range(GRPC_CONNECTIONS)]
        try:
            self._call([raw_put(b"first call")] * GRPC_CONNECTIONS)  # the first call of a connection costs more
            yield
        finally:
            while self._grpc:
                self._grpc.pop().close()

    def close(self) -> None:
        for connection in self._redis + self._dynamodb:
            connection.close()

    def send(self, requests: Sequence[bytes] | Sequence[Call], pipeline: int) -> None:
        """All clients send a pipeline, and then all of them read the replies. Raises RuntimeError after an error."""
        if isinstance(requests[0], Call):
            self._call(requests)
            return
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

    def _call(self, calls: Sequence[Call]) -> None:
        for start in range(0, len(calls), CLIENTS):
            volley = calls[start : start + CLIENTS]
            connections = self._grpc[: len(volley)]
            with self._while_sending():
                for place, connection in enumerate(connections):
                    connection.call(volley[place::GRPC_CONNECTIONS])
            for connection in connections:
                connection.wait()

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
