"""Queues and the choice of streams, with simulated streams."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from random import Random
from typing import Any

import pytest

from elastickv.raft.types import Entry, Kind, Message, NodeId
from elastickv.transport import wire
from elastickv.transport.base import Hello
from elastickv.transport.channels import Channels
from elastickv.transport.dialing import CHANNELS, MESSAGES, Dialer
from elastickv.transport.links import Links
from elastickv.transport.messages import Messages
from elastickv.transport.packets import HEADER_BYTES, PacketStream
from elastickv.transport.settings import TransportSettings
from tests.kit.clusters.transport_worlds import RecordingInbox
from tests.kit.event_loop import until_idle
from tests.kit.fakes.wire import Wire


class FakeSocket(Wire):
    """Keeps what a stream sends."""

    def __init__(self, stream: PacketStream) -> None:
        super().__init__()
        self.stream = stream
        self.packets: list[bytes] = []

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return default

    def write(self, data: bytes | bytearray | memoryview) -> None:
        self.packets.append(bytes(data))

    def close(self) -> None:
        if not self.closed:
            self.closed = True
            asyncio.get_running_loop().call_soon(self.stream.connection_lost, None)

    def abort(self) -> None:
        self.close()


class FakeStream(PacketStream):
    """A stream with a simulated socket. After each packet, it is not writable until the test allows the next one."""

    def __init__(self) -> None:
        super().__init__(TransportSettings())
        self.socket = FakeSocket(self)
        self.connection_made(self.socket)

    def send(self, packet: bytes) -> None:
        if packet[:1] != b"\0":  # not a ping
            super().send(packet)
            self.pause_writing()

    @property
    def packets(self) -> list[bytes]:
        return [written[HEADER_BYTES:] for written in self.socket.packets]

    def terms(self) -> list[list[int]]:
        """Return the terms of the messages in each packet."""
        batches = [wire.read_messages(packet, "n1", "n2") for packet in self.packets]
        return [[message.term for message in batch] for batch in batches if isinstance(batch, list)]

    async def allow(self, count: int = 1) -> None:
        for _ in range(count):
            self.resume_writing()
            await asyncio.sleep(0)

    def receive_packet(self, packet: bytes) -> None:
        self.data_received(len(packet).to_bytes(4, "little") + packet)

    def end(self) -> None:
        self.eof_received()
        self.socket.close()


class Node:
    def __init__(self, inbox, settings):
        self.messages = Messages(inbox.own.node_id, inbox, settings)
        self.post = self.messages.post
        carriers = {MESSAGES: self.messages, CHANNELS: Channels()}
        self.links = Links(inbox, Dialer(settings), carriers, settings, Random(1), lambda: None)

    async def carry(self, stream, peer, *, opened_by_us):
        self.links._add(self.links._pairs_with(peer.node_id)[MESSAGES], stream, peer, opened_by_us=opened_by_us)
        await stream.closed


def make_links(node_id="n1", settings=None):
    inbox = RecordingInbox(hello(node_id))
    return Node(inbox, settings or TransportSettings()), inbox


def hello(node_id: NodeId) -> Hello:
    return Hello("c", node_id, "i", "a", "1", fresh=False)


def message(term: int, data: bytes = b"") -> Message:
    return Message(Kind.APPEND, "n2", "n1", term=term, entries=(Entry(1, 1, data),))


@asynccontextmanager
async def carried(links: Node, stream: FakeStream, opened_by_us: bool = True) -> AsyncIterator[None]:
    task = asyncio.create_task(links.carry(stream, hello("n2"), opened_by_us=opened_by_us))
    await asyncio.sleep(0)
    await asyncio.sleep(0)
    yield
    stream.end()
    await task


async def test_a_message_is_sent_at_once_and_those_that_must_wait_share_a_packet() -> None:
    links, _ = make_links()
    stream = FakeStream()
    async with carried(links, stream):
        links.post(message(1))
        assert stream.terms() == [[1]]
        for term in (2, 3, 4):
            links.post(message(term))
            await asyncio.sleep(0)
        await stream.allow(2)
        assert stream.terms() == [[1], [2, 3, 4]]


async def test_packets_have_a_maximum_size_that_a_single_message_may_exceed() -> None:
    links, _ = make_links(settings=TransportSettings(max_packet_bytes=400))
    stream = FakeStream()
    async with carried(links, stream):
        for term, size in enumerate((0, 100, 100, 1000, 10, 10)):
            links.post(message(term, bytes(size)))
        await stream.allow(4)
        assert stream.terms() == [[0], [1, 2], [3], [4, 5]]


@pytest.mark.parametrize("node_id", ["n1", "n3"])
@pytest.mark.parametrize(
    ("kind", "first_opener"),
    [
        (Kind.APPEND, True),
        (Kind.APPEND_REPLY, True),
        (Kind.HEARTBEAT, False),
        (Kind.HEARTBEAT_REPLY, False),
        (Kind.PRE_VOTE, False),
        (Kind.VOTE_REPLY, False),
    ],
)
async def test_log_entries_use_the_stream_of_the_first_node_and_heartbeats_the_other(
    node_id: NodeId, kind: Kind, first_opener: bool
) -> None:
    links, _ = make_links(node_id)
    ours, theirs = FakeStream(), FakeStream()
    async with carried(links, ours, opened_by_us=True), carried(links, theirs, opened_by_us=False):
        await ours.allow()
        await theirs.allow()
        links.post(Message(kind, "n2", node_id))
        await until_idle()
        by_us = first_opener == (node_id == "n1")
        assert (len(ours.packets), len(theirs.packets)) == ((1, 0) if by_us else (0, 1))


async def test_a_heartbeat_does_not_wait_for_log_entries() -> None:
    links, _ = make_links()
    for_the_log, for_the_rest = FakeStream(), FakeStream()
    async with carried(links, for_the_log), carried(links, for_the_rest, opened_by_us=False):
        for term in range(1, 4):
            links.post(message(term, bytes(1 << 20)))
        links.post(Message(Kind.HEARTBEAT, "n2", "n1", term=4))
        await for_the_rest.allow()
        assert for_the_rest.terms() == [[4]]
        assert for_the_log.terms() == [[1]]


async def test_on_a_single_stream_a_heartbeat_is_sent_before_queued_entries() -> None:
    links, _ = make_links()
    stream = FakeStream()
    async with carried(links, stream):
        links.post(message(1))
        await until_idle()
        links.post(message(2))
        links.post(Message(Kind.HEARTBEAT, "n2", "n1", term=3))
        await stream.allow(3)
        assert stream.terms() == [[1], [3], [2]]


async def test_queued_messages_use_the_other_stream_when_one_breaks() -> None:
    links, inbox = make_links()
    ours, theirs = FakeStream(), FakeStream()
    async with carried(links, theirs, opened_by_us=False):
        async with carried(links, ours):
            links.post(message(1))
            await until_idle()
            links.post(message(2))
            ours.end()
            await until_idle()
            await theirs.allow(2)
        assert ours.terms() == [[1]]
        assert theirs.terms() == [[2]]
        assert inbox.lost == ["n2"]


async def test_a_stream_of_the_same_opener_replaces_the_older_one() -> None:
    links, _ = make_links()
    older, newer = FakeStream(), FakeStream()
    first = asyncio.create_task(links.carry(older, hello("n2"), opened_by_us=False))
    await until_idle()
    async with carried(links, newer, opened_by_us=False):
        await asyncio.wait_for(first, 30)
        links.post(message(1))
        await newer.allow()
        assert newer.terms() == [[1]]


async def test_an_invalid_packet_ends_the_stream_and_is_not_delivered() -> None:
    links, inbox = make_links()
    stream = FakeStream()
    async with carried(links, stream):
        stream.receive_packet(b"\xff" * 20)
        await until_idle()
        assert not links.links.hears("n2")
    assert not inbox.delivered


async def test_stopping_ends_all_streams_and_reports_nothing() -> None:
    links, inbox = make_links()
    task = asyncio.create_task(links.carry(FakeStream(), hello("n2"), opened_by_us=True))
    await until_idle()
    links.messages.close()
    await links.links.stop()
    await asyncio.wait_for(task, 30)
    await asyncio.sleep(0)
    assert inbox.lost == []
