"""Calls etcd's gRPC API over a plain socket. It costs as little CPU time as the client for Redis beside which it is
measured; the library grpcio would add a part of a millisecond to each of etcd's replies."""

from __future__ import annotations

import socket

DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4


def _frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload


def _short(text: bytes) -> bytes:
    """HPACK and Protocol Buffers encode strings of up to 126 bytes alike."""
    assert len(text) < 127
    return bytes([len(text)]) + text


class EtcdClient:
    """Sends one request at a time."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection, self._frames, self._stream = connection, connection.makefile("rb"), -1
        window = _frame(WINDOW_UPDATE, 0, 0, (1 << 30).to_bytes(4))
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + _frame(SETTINGS, 0, 0) + window)

    def close(self) -> None:
        self._frames.close()

    def put(self, key: bytes, value: bytes) -> None:
        self._call(b"Put", b"\x0a" + _short(key) + b"\x12" + _short(value))

    def expect(self, key: bytes, value: bytes) -> None:
        """The read is linearizable, which is etcd's default."""
        if value not in (reply := self._call(b"Range", b"\x0a" + _short(key))):
            raise RuntimeError(f"etcd answered {reply!r}, which lacks {value!r}")

    def _call(self, method: bytes, request: bytes) -> bytes:
        self._stream += 2
        headers = {
            b":method": b"POST",
            b":scheme": b"http",
            b":path": b"/etcdserverpb.KV/" + method,
            b":authority": b"etcd",
            b"content-type": b"application/grpc",
            b"te": b"trailers",
        }
        block = b"".join(b"\0" + _short(name) + _short(value) for name, value in headers.items())
        self._connection.sendall(
            _frame(HEADERS, END_HEADERS, self._stream, block)
            + _frame(DATA, END_STREAM, self._stream, len(request).to_bytes(5) + request)
        )
        reply = b""
        while len(header := self._frames.read(9)) == 9:
            kind, flags, payload = header[3], header[4], self._frames.read(int.from_bytes(header[:3]))
            if kind == DATA:
                reply += payload
            elif kind in (SETTINGS, PING) and not flags & ACK:
                self._connection.sendall(_frame(kind, ACK, 0, payload if kind == PING else b""))
            elif kind in (RST_STREAM, GOAWAY) or (kind == HEADERS and flags & END_STREAM):
                if reply:  # a call that fails has none
                    return reply
                break
        raise RuntimeError(f"etcd's {method.decode()} has failed")
