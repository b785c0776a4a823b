"""Writes and reads keys of Elastickv, Valkey and etcd over plain sockets, and checks each reply.

Client libraries would distort a comparison: grpcio, for example, adds a part of a millisecond to each reply.
"""

from __future__ import annotations

import select
import socket
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from typing import Any

from elastickv.redis_api.codecs.resp import encode_command
from tests.bench.comparing import grpc_calls
from tests.bench.comparing.grpc_calls import VALUE, Call, short_string
from tests.bench.comparing.loads import Endpoint, Protocol

TIMEOUT_SECONDS = 60
DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
_BULK_VALUE = b"$%d\r\n%b\r\n" % (len(VALUE), VALUE)
_WAITS = encode_command(b"WAIT 1 0".split()) + encode_command(b"WAITAOF 1 1 0".split())
"""They cover all earlier writes of the connection. Without WAIT, the WAITAOF of a lone client takes up to a second."""
_REPLIES_TO_WAITS = [b":%d\r\n*2\r\n:1\r\n:%d\r\n" % (received, synced) for received in (1, 2) for synced in (1, 2)]
_GRPC_CALLS = {
    Protocol.RAW_KV: (grpc_calls.raw_put, grpc_calls.raw_get),
    Protocol.ETCD: (grpc_calls.etcd_put, grpc_calls.etcd_get),
}
_NEWEST_HEADER = 62
"""The first index of HPACK's dynamic table."""


class Connection(ABC):
    """Has one batch of requests in flight at a time."""

    def __init__(self, endpoint: Endpoint) -> None:
        self.socket = socket.create_connection(endpoint.address)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def close(self) -> None:
        self.socket.close()

    @abstractmethod
    def write(self, keys: Sequence[bytes]) -> None:
        """Send requests that set the keys to VALUE."""

    @abstractmethod
    def read(self, keys: Sequence[bytes]) -> None:
        """Send requests for keys that must have VALUE."""

    @abstractmethod
    def _parse(self, data: bytes) -> bool: ...

    def receive(self) -> bool:
        """Read from the socket once, and return whether all replies have arrived. A wrong reply raises RuntimeError."""
        if not (data := self.socket.recv(16384)):
            raise RuntimeError("the server has closed the connection")
        return self._parse(data)

    def wait(self) -> None:
        self.socket.settimeout(TIMEOUT_SECONDS)
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not self.receive():
            if time.monotonic() > deadline:  # the pings of gRPC keep the socket's timeout from ending the wait
                raise TimeoutError(f"the replies have not arrived within {TIMEOUT_SECONDS} seconds")
        self.socket.settimeout(None)  # a timeout adds a system call to each send and receive


class RedisConnection(Connection):
    def __init__(self, endpoint: Endpoint) -> None:
        super().__init__(endpoint)
        self._waits_for_replica = endpoint.protocol is Protocol.REDIS_WITH_WAITAOF
        self._received, self._accepted = b"", (b"",)

    def send(self, commands: bytes, *accepted: bytes) -> None:
        """Send commands whose replies together must equal one of `accepted`."""
        self._received, self._accepted = b"", accepted
        self.socket.sendall(commands)

    def write(self, keys: Sequence[bytes]) -> None:
        commands = b"".join([b"*3\r\n$3\r\nSET\r\n$%d\r\n%b\r\n%b" % (len(key), key, _BULK_VALUE) for key in keys])
        replies = b"+OK\r\n" * len(keys)
        if self._waits_for_replica:
            self.send(commands + _WAITS, *[replies + counts for counts in _REPLIES_TO_WAITS])
        else:
            self.send(commands, replies)

    def read(self, keys: Sequence[bytes]) -> None:
        commands = b"".join([b"*2\r\n$3\r\nGET\r\n$%d\r\n%b\r\n" % (len(key), key) for key in keys])
        self.send(commands, _BULK_VALUE * len(keys))

    def _parse(self, data: bytes) -> bool:
        self._received += data
        if self._received in self._accepted:
            return True
        if not any(replies.startswith(self._received) for replies in self._accepted):
            raise RuntimeError(f"the server answered {self._received!r} instead of {self._accepted[0]!r}")
        return False


def _frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload


class GrpcConnection(Connection):
    """The requests of a batch are concurrent calls."""

    def __init__(self, endpoint: Endpoint) -> None:
        super().__init__(endpoint)
        self._put, self._get = _GRPC_CALLS[endpoint.protocol]
        self._stream = -1
        self._method = self._indexed_headers = self._unparsed = b""
        self._replies: dict[int, bytes] = {}
        self._calls: dict[int, Call] = {}
        window = _frame(WINDOW_UPDATE, 0, 0, (1 << 30).to_bytes(4))
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + _frame(SETTINGS, 0, 0) + window)
        self.wait()  # for the server's settings, so that no call includes the handshake

    def write(self, keys: Sequence[bytes]) -> None:
        self.call(map(self._put, keys))

    def read(self, keys: Sequence[bytes]) -> None:
        self.call(map(self._get, keys))

    def _headers(self, method: bytes) -> bytes:
        """Return the headers of a call. Repeated headers are sent as indexes, as gRPC's libraries send them."""
        if method == self._method:
            return self._indexed_headers
        headers = {
            b":method": b"POST",
            b":scheme": b"http",
            b":path": method,
            b":authority": b"localhost",
            b"content-type": b"application/grpc",
            b"te": b"trailers",
        }
        self._method = method
        self._indexed_headers = bytes(0x80 | (_NEWEST_HEADER + age) for age in reversed(range(len(headers))))
        return b"".join(b"\x40" + short_string(name) + short_string(value) for name, value in headers.items())

    def call(self, calls: Iterable[Call]) -> None:
        """Send concurrent calls. Each message must fit into one frame of 16 KB."""
        frames = []
        for call in calls:
            self._stream += 2
            self._calls[self._stream], self._replies[self._stream] = call, b""
            frames.append(_frame(HEADERS, END_HEADERS, self._stream, self._headers(call.method)))
            frames.append(_frame(DATA, END_STREAM, self._stream, len(call.message).to_bytes(5) + call.message))
        self.socket.sendall(b"".join(frames))

    def _parse(self, data: bytes) -> bool:
        data = self._unparsed + data
        while len(data) >= (end := 9 + int.from_bytes(data[:3])):
            kind, flags, stream, payload = data[3], data[4], int.from_bytes(data[5:9]), data[9:end]
            data = data[end:]
            if kind == DATA:
                self._replies[stream] += payload
            elif kind == HEADERS and flags & END_STREAM:
                call, reply = self._calls.pop(stream), self._replies.pop(stream)
                if not reply or reply.count(VALUE) != call.values:  # a failed call has no message
                    raise RuntimeError(
                        f"{call.method.decode()} answered {reply[:500]!r}, with the trailers {payload!r}"
                    )
            elif kind in (SETTINGS, PING) and not flags & ACK:
                self.socket.sendall(_frame(kind, ACK, 0, payload if kind == PING else b""))
            elif kind == GOAWAY or (kind == RST_STREAM and stream in self._replies):
                raise RuntimeError(f"the server has cancelled {self._method.decode()}: {payload!r}")
        self._unparsed = data
        return not self._replies


def connect(endpoint: Endpoint) -> Connection:
    return GrpcConnection(endpoint) if endpoint.protocol in _GRPC_CALLS else RedisConnection(endpoint)


def connect_all(endpoint: Endpoint, clients: int) -> list[Connection]:
    return [connect(endpoint) for _ in range(clients)]


Send = Callable[[Any, Any], None]
"""Sends a batch on a connection."""


def writing_or_reading(*, writes: bool) -> Send:
    return lambda connection, keys: (connection.write if writes else connection.read)(keys)


def send_batches(connections: Sequence[Connection], batches: Iterable[Sequence[bytes]], *, writes: bool) -> list[float]:
    """Write or read batches of keys, as `keep_busy` does."""
    return keep_busy(connections, batches, writing_or_reading(writes=writes))


def keep_busy(connections: Sequence[Connection], batches: Iterable[Sequence[Any]], send: Send) -> list[float]:
    """Send the batches without a pause, close the connections, and return the seconds of each batch."""
    unsent, latencies = iter(batches), []
    in_flight: dict[int, tuple[Connection, float]] = {}
    with ExitStack() as stack, select.epoll() as poller:

        def send_next(connection: Connection) -> None:
            if batch := next(unsent, None):
                in_flight[connection.socket.fileno()] = connection, time.perf_counter()
                send(connection, batch)
            else:
                in_flight.pop(connection.socket.fileno(), None)
                poller.unregister(connection.socket)

        for connection in connections:
            stack.callback(connection.close)
            poller.register(connection.socket, select.EPOLLIN)
            send_next(connection)
        while in_flight:
            if not (events := poller.poll(TIMEOUT_SECONDS, len(connections))):
                raise TimeoutError(f"no reply within {TIMEOUT_SECONDS} s")
            for descriptor, _ in events:
                connection, sent_at = in_flight[descriptor]
                if connection.receive():
                    latencies.append(time.perf_counter() - sent_at)
                    send_next(connection)
    return latencies
