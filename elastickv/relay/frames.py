"""The frames of the relay, and a stream that sends them so that large ones do not delay small ones."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from itertools import chain
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.pb import relay_pb2 as pb
from elastickv.problems import Code
from elastickv.thresholds import THRESHOLDS
from elastickv.transport.packets import PacketStream

# From the follower. The number of an API (REDIS, DYNAMODB or GRPC) is added to each of these three kinds.
READ: Final = 1
"""A request that may be executed twice."""
WRITE: Final = 2
SIGNAL: Final = 3
"""A message about earlier requests. It gets no reply."""

WANTED: Final = 10
"""The answer to LATE, for all APIs. The head has the ID of the last request, and then those of the writes whose clients
still wait, with spaces between them. The leader refuses all other writes up to the last ID that it has not begun."""

# From the leader.
ANSWER: Final = 4
INTERIM: Final = 5
"""The answer to a part of the request. It only counts if the stream is lost before the ANSWER."""
EXECUTED: Final = 6
"""A receipt without the reply, which is too large for the log."""
FAILURE: Final = 7
"""The head is the name of a `Fault`, a space and a `Code`. The body is the message."""
LATE: Final = 11
"""A packet has arrived after its deadline. The leader executes no further request until it gets WANTED."""
CANCELLED: Final = 8
"""The pieces with this ID belong to no frame."""

# From both.
PIECE: Final = 9
"""A part of a large body, which belongs to the next frame with this ID that is not a PIECE."""

DROPPED: Final = "the request or its reply was dropped, because clients have used up the memory of a node"

KIND_BITS: Final = 15
REDIS: Final = 16
DYNAMODB: Final = 32
GRPC: Final = 48


Frame = tuple[int, int, bytes, bytes]
"""The kind, the request ID, the head and the body."""


class Frames:
    """The frames of one packet, or the receipts of one entry for one follower."""

    def __init__(self) -> None:
        self.kinds: list[int] = []
        self.ids: list[int] = []
        self.heads: list[bytes] = []
        self.bodies: list[bytes] = []
        self.index = 0
        self.behind = False
        self.deadline_ms = 0

    def add(self, kind: int, request_id: int, head: bytes, body: bytes) -> None:
        self.kinds.append(kind)
        self.ids.append(request_id)
        self.heads.append(head)
        self.bodies.append(body)

    def encode(self) -> bytes:
        message = pb.Frames(kinds=self.kinds, ids=self.ids, heads=self.heads, bodies=self.bodies, index=self.index)
        if self.behind:
            message.behind = True
        if self.deadline_ms:
            message.deadline_ms = self.deadline_ms
        return message.SerializeToString()


def decode(data: bytes) -> Frames:
    message = pb.Frames.FromString(data)
    frames = Frames()
    frames.kinds = message.kinds[:]
    frames.ids = message.ids[:]
    frames.heads = message.heads[:]
    frames.bodies = message.bodies[:]
    frames.index = message.index
    frames.behind = message.behind
    frames.deadline_ms = message.deadline_ms
    return frames


def request_name(origin: bytes, request_id: int) -> bytes:
    return b"%d %b" % (request_id, origin)


def dropped(fault: Fault) -> KvError:
    return KvError(fault, DROPPED, code=Code.DROPPED)


def failure_head(error: KvError) -> bytes:
    return f"{error.fault.name} {error.code.value}".encode()


def read_failure(head: bytes, body: bytes) -> KvError:
    fault, _, code = head.decode().partition(" ")
    return KvError(Fault[fault], body.decode(), code=Code(code))


def size_of(parts: list[bytes]) -> int:
    size = 0
    for part in parts:
        size += len(part)
    return size


class Link:
    """Sends the frames of one turn of the event loop as one packet. Frames with the same ID stay in order.

    Large frames are cut into pieces, which take turns and are only sent while the network keeps up."""

    def __init__(self, stream: PacketStream, index: Callable[[], int], deadline_ms: Callable[[], int] = int) -> None:
        """`index` and `deadline_ms` return these fields of `Frames` for a packet."""
        self.stream = stream
        self.closed = False
        self._index = index
        self._deadline_ms = deadline_ms
        self._call_soon = asyncio.get_running_loop().call_soon
        self._next = Frames()
        self._scheduled = False
        self._large: dict[int, Iterator[Frame]] = {}
        """The unsent pieces of large frames by request ID, in the order of their turns."""
        self._pieces: dict[int, list[bytes]] = {}
        """The received pieces of large frames by request ID."""
        self.arrived_bytes: dict[int, int] = {}
        """The size of the received pieces by request ID."""

    def send(self, kind: int, request_id: int, head: bytes, body: bytes) -> None:
        if len(body) > THRESHOLDS.relay_piece_bytes or (self._large and request_id in self._large):
            self._send_large(kind, request_id, head, [body])
        elif not self.closed:
            self._next.add(kind, request_id, head, body)
            if not self._scheduled:
                self.flush_soon()

    def send_parts(self, kind: int, request_id: int, head: bytes, parts: list[bytes]) -> None:
        """Like `send`, but a large body is never joined, because that would block the event loop."""
        if size_of(parts) > THRESHOLDS.relay_piece_bytes:
            self._send_large(kind, request_id, head, parts)
        else:
            self.send(kind, request_id, head, b"".join(parts))

    def _send_large(self, kind: int, request_id: int, head: bytes, parts: list[bytes]) -> None:
        if not self.closed:
            earlier = self._large.get(request_id)
            frames = _cut(kind, request_id, head, parts)
            self._large[request_id] = frames if earlier is None else chain(earlier, frames)
            self.flush_soon()

    def flush_soon(self) -> None:
        if not self._scheduled and (self._next.kinds or self._large):
            self._scheduled = True
            self._call_soon(self._flush)

    def _flush(self) -> None:
        self._scheduled = False
        frames, self._next = self._next, Frames()
        allowed = THRESHOLDS.relay_pieces * THRESHOLDS.relay_piece_bytes if self.stream.is_writable else 0
        while self._large and allowed > 0:
            request_id = next(iter(self._large))
            rest = self._large.pop(request_id)
            frame = next(rest, None)
            if frame is not None:
                frames.add(frame[0], frame[1], frame[2], frame[3])
                allowed -= len(frame[3])
                self._large[request_id] = rest
        if frames.kinds:
            frames.index = self._index()
            frames.deadline_ms = self._deadline_ms()
            frames.behind = bool(self._large)
            self.stream.send(frames.encode())
        if self.stream.is_writable:
            self.flush_soon()

    def keep_piece(self, request_id: int, piece: bytes) -> None:
        self._pieces.setdefault(request_id, []).append(piece)
        self.arrived_bytes[request_id] = self.arrived_bytes.get(request_id, 0) + len(piece)

    def drop_pieces(self, request_id: int) -> None:
        self._pieces.pop(request_id, None)
        self.arrived_bytes.pop(request_id, None)

    def is_sending(self, request_id: int) -> bool:
        return request_id in self._large

    def stop_sending(self, request_id: int) -> None:
        """Give up the large frames with this ID. The other side drops the pieces that it has."""
        if self._large.pop(request_id, None) is not None:
            self.send(CANCELLED, request_id, b"", b"")

    def whole_body(self, request_id: int, last: bytes) -> list[bytes]:
        """Return the parts of a frame's body: the pieces that came before it, and its own."""
        if self._pieces and request_id in self._pieces:
            del self.arrived_bytes[request_id]
            return [*self._pieces.pop(request_id), last]
        return [last]

    def close(self) -> None:
        self.closed = True
        self._large.clear()
        self._pieces.clear()
        self.arrived_bytes.clear()
        self.stream.abort()


class PartialFrame:
    """A large frame of which some pieces have arrived. Implements `process.budget.Holder`."""

    def __init__(self, link: Link, request_id: int, dropped: Callable[[int], None]) -> None:
        self._link = link
        self._id = request_id
        self._dropped = dropped

    def held_bytes(self) -> int:
        return self._link.arrived_bytes.get(self._id, 0)

    def is_protected(self) -> bool:
        return False

    def shed(self) -> str:
        self._link.drop_pieces(self._id)
        self._dropped(self._id)
        return "a forwarded request or its reply was dropped while it arrived"


def _cut(kind: int, request_id: int, head: bytes, parts: list[bytes]) -> Iterator[Frame]:
    for part in parts:
        for start in range(0, len(part), THRESHOLDS.relay_piece_bytes):
            yield PIECE, request_id, b"", part[start : start + THRESHOLDS.relay_piece_bytes]
    yield kind, request_id, head, b""
