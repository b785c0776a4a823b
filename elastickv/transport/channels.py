"""Carries channels (`network.nodes`) on links. A packet is one byte for its kind, four for the channel, and the rest:

    OPEN    the name of the service
    DATA    the next bytes
    CLOSE   nothing

The node that has dialled the link gives its channels odd numbers, the other one even numbers. Channels take turns, so a
large message on one channel does not delay the others. A node prefers the link that it has dialled. So the requests of
a follower and the messages of its leader usually have a connection each.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Iterable
from typing import Any, Final

from elastickv.raft.types import NodeId
from elastickv.thresholds import THRESHOLDS
from elastickv.transport.link import Link

logger = logging.getLogger(__name__)

OPEN: Final = b"\1"
DATA: Final = b"\2"
CLOSE: Final = b"\3"
UNSENT_BYTES: Final = 256 << 10

Services = dict[str, Callable[[str], asyncio.Protocol]]


class Channel(asyncio.Transport):
    def __init__(self, shared: _Shared, number: bytes, protocol: asyncio.Protocol) -> None:
        super().__init__({"link": shared.link})
        self.protocol = protocol
        self._shared = shared
        self._stream = shared.link.stream
        self._number = number
        self._head = DATA + number
        self._unsent: deque[memoryview] = deque()
        self._unsent_bytes = 0
        self._closing = False

    def write(self, data: Any) -> None:
        if self._closing or not data:
            return
        if not self._unsent and self._stream.is_writable and len(data) <= THRESHOLDS.channel_piece_bytes:
            self._stream.send(self._head + data)
            return
        self._unsent.append(memoryview(data))
        self._unsent_bytes += len(data)
        if len(self._unsent) == 1:
            self._shared.take_turns(self)
            self.protocol.pause_writing()

    def writelines(self, list_of_data: Iterable[Any]) -> None:
        for data in list_of_data:
            self.write(data)

    def send_piece(self) -> None:
        unsent, left = self._unsent, THRESHOLDS.channel_piece_bytes
        if not unsent:
            return
        parts: list[bytes | memoryview] = [self._head]
        while unsent and left:
            part = unsent.popleft()
            if len(part) > left:
                unsent.appendleft(part[left:])
            parts.append(part[:left])
            left -= len(parts[-1])
            self._unsent_bytes -= len(parts[-1])
        self._stream.send(b"".join(parts))
        if unsent:
            self._shared.take_turns(self)
        elif self._closing:
            self.abort()
        else:
            self.protocol.resume_writing()

    def close(self) -> None:
        self._closing = True
        if not self._unsent:
            self.abort()

    def abort(self) -> None:
        if self._number in self._shared.channels:
            self._stream.send(CLOSE + self._number)
            self.end(None)

    def end(self, error: Exception | None) -> None:
        del self._shared.channels[self._number]
        self._closing = True
        self._unsent.clear()
        self._unsent_bytes = 0
        self._shared.loop.call_soon(self.protocol.connection_lost, error)

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        found = self._stream.extra_info(name) if name in ("peername", "peercert") else None
        return found or super().get_extra_info(name, default)

    def is_closing(self) -> bool:
        return self._closing

    def get_write_buffer_size(self) -> int:
        return self._unsent_bytes


class _Shared:
    """The channels of one link."""

    def __init__(self, link: Link, services: Services) -> None:
        self.link = link
        self.loop = asyncio.get_running_loop()
        self.channels: dict[bytes, Channel] = {}
        self._services = services
        self._last = int(link.opened_by_us)
        self._turns: deque[Channel] = deque()
        self._scheduled = False

    def open(self, service: str, protocol: asyncio.Protocol) -> None:
        self._last += 2
        number = self._last.to_bytes(4, "little")
        self.link.stream.send(OPEN + number + service.encode())
        self._add(number, protocol)

    def _add(self, number: bytes, protocol: asyncio.Protocol) -> None:
        channel = self.channels[number] = Channel(self, number, protocol)
        protocol.connection_made(channel)

    def received(self, packet: bytes) -> None:
        kind, number = packet[:1], packet[1:5]
        channel = self.channels.get(number)
        if kind == OPEN:
            accept = self._services.get(packet[5:].decode())
            if accept is None:
                self.link.stream.send(CLOSE + number)
            else:
                self._add(number, accept(self.link.hello.node_id))
        elif channel is not None and kind == CLOSE:
            channel.end(None)
        elif channel is not None and not channel.is_closing():
            try:
                channel.protocol.data_received(packet[5:])
            except Exception:  # must not end the other channels
                logger.exception("a channel with %s failed", self.link.hello.node_id)
                channel.abort()

    def take_turns(self, channel: Channel) -> None:
        self._turns.append(channel)
        self.send_soon()

    def send_soon(self) -> None:
        if self._turns and not self._scheduled and self.link.stream.is_writable:
            self._scheduled = True
            self.loop.call_soon(self._send)

    def _send(self) -> None:
        self._scheduled = False
        for _ in range(len(self._turns)):
            self._turns.popleft().send_piece()


class Channels:
    """The channels with all nodes. Implements `links.Carrier`."""

    def __init__(self) -> None:
        self.services: Services = {}
        self._shared: dict[Link, _Shared] = {}
        self._chosen: dict[NodeId, Link | None] = {}

    def open(self, node_id: NodeId, service: str, protocol: asyncio.Protocol) -> None:
        link = self._chosen.get(node_id)
        if link is None:
            raise ConnectionRefusedError(f"there is no link with {node_id}")
        self._shared[link].open(service, protocol)

    def opened(self, link: Link) -> None:
        shared = self._shared[link] = _Shared(link, self.services)
        link.stream.limit_unsent(UNSENT_BYTES)
        link.receive(shared.received, shared.send_soon)

    def closed(self, link: Link) -> None:
        for channel in list(self._shared.pop(link).channels.values()):
            channel.end(ConnectionResetError(f"the link with {link.hello.node_id} has ended"))

    def choose(self, node_id: NodeId, links: list[Link]) -> None:
        working = [link for link in links if not link.silent]
        self._chosen[node_id] = max(working, key=lambda link: link.opened_by_us, default=None)
