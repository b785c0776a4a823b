"""Follows the HTTP/2 frames of a gRPC client, to know how much memory its unfinished calls take inside of grpcio.

grpcio receives a whole message before it calls a handler, and keeps a response until the client has read it. grpcio has
no limit for either. The frames are described in RFC 9113, section 4.1.
"""

from __future__ import annotations

from collections.abc import Callable
from struct import Struct
from typing import Final

CALL_BYTES: Final = 32 << 10
"""The memory for the objects of one call, including a small response."""
_PREFACE_BYTES: Final = 24
_HEADER_BYTES: Final = 9
_HEADER: Final = Struct(">IBI")
"""The length with the type as its last byte, the flags, and the stream."""
_DATA: Final = 0
_HEADERS: Final = 1
_RST_STREAM: Final = 3
_END_STREAM: Final = 1


class _Frames:
    """Finds the headers of the frames in one direction."""

    def __init__(self, found: Callable[[int, int, int, int], None], skipped: int) -> None:
        self._found = found
        self._skipped = skipped
        self._header = b""

    def feed(self, data: bytes) -> None:
        if self._header:
            data, self._header = self._header + data, b""
        at = self._skipped
        while at + _HEADER_BYTES <= len(data):
            length_and_type, flags, stream = _HEADER.unpack_from(data, at)
            length = length_and_type >> 8
            self._found(length_and_type & 0xFF, flags, stream & 0x7FFFFFFF, length)
            at += _HEADER_BYTES + length
        self._header, self._skipped = data[at:], max(0, at - len(data))


class OpenStreams:
    def __init__(self) -> None:
        self.size = 0
        """The memory of all calls that have not ended."""
        self.from_client = _Frames(self._client_frame, _PREFACE_BYTES).feed
        self.from_server = _Frames(self._server_frame, 0).feed
        self._sizes: dict[int, int] = {}
        self._newest = 0

    def _client_frame(self, kind: int, flags: int, stream: int, length: int) -> None:
        if kind == _HEADERS and stream > self._newest:
            self._newest, self._sizes[stream] = stream, CALL_BYTES
            self.size += CALL_BYTES
        elif kind == _DATA and stream in self._sizes:
            self._sizes[stream] += length
            self.size += length
        elif kind == _RST_STREAM:
            self.size -= self._sizes.pop(stream, 0)

    def _server_frame(self, kind: int, flags: int, stream: int, length: int) -> None:
        if kind == _RST_STREAM or (kind in (_DATA, _HEADERS) and flags & _END_STREAM):
            self.size -= self._sizes.pop(stream, 0)
