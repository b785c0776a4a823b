"""Tests of the TCP transport only: broken connections, and callers that violate the protocol."""

from __future__ import annotations

import asyncio
import gc
import socket
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest
import xxhash

from elastickv.raft.types import Kind, Member, Message, SnapshotMeta
from elastickv.transport import base, handshake, wire
from elastickv.transport.base import Hello, Refusal
from elastickv.transport.dialing import MESSAGES, PROBE, SNAPSHOT, Dialer, Unreachable, try_large_packets
from elastickv.transport.packets import PacketStream
from elastickv.transport.settings import TransportSettings
from elastickv.transport.tcp_transport import TcpTransport
from tests.kit.clusters.transport_worlds import SETTINGS, Node, RecordingInbox, TcpWorld, connect, until
from tests.kit.event_loop import until_idle

STRANGER = Hello("cluster", "n7", "instance", "nowhere", "1", fresh=False)
VOTE = Message(Kind.VOTE, "n1", "n7", term=99)


@pytest.fixture
async def world(tmp_path: Path) -> AsyncIterator[TcpWorld]:
    world = TcpWorld(tmp_path)
    yield world
    await world.close()


async def connect_to(address, settings):
    return await Dialer(settings).connect(address)


async def converse(
    node: Node, *packets: bytes, purpose: bytes = MESSAGES, known: RecordingInbox | None = None, count: int = -1
) -> list[bytes]:
    """Send packets to a node, and return its replies until it closes the connection, or the first `count` of them.

    With `known`, there is a handshake first."""
    stream = await connect_to(node.member.address, SETTINGS)
    answers: list[bytes] = []
    try:
        await stream.write(purpose)
        if known is not None:
            assert await handshake.shake_hands(stream, handshake.call(known, node.id)) == node.inbox.own
            if purpose == MESSAGES:
                await try_large_packets(stream, known, node.inbox.own, 30, calling=True)
        for packet in packets:
            await stream.write(packet)
        async with asyncio.timeout(30):
            while len(answers) != count and (answer := await stream.read()) is not None:
                answers.append(answer)
    except ConnectionError:
        pass
    finally:
        stream.close()
    return answers


async def closed(stream: PacketStream) -> None:
    async with asyncio.timeout(30):
        while await stream.read() is not None:
            pass


def option(stream: PacketStream, name: int) -> int:
    assert stream._transport is not None
    found: int = stream._transport.get_extra_info("socket").getsockopt(socket.IPPROTO_TCP, name)
    return found


def all_streams():
    return {one for one in gc.get_objects() if isinstance(one, PacketStream)}


async def test_a_refused_caller_cannot_fill_the_memory(world: TcpWorld) -> None:
    node = await world.add("n1")
    of_other_tests = all_streams()
    stream = await connect_to(node.member.address, SETTINGS)
    await stream.write(MESSAGES)
    await stream.write(wire.write_hello(STRANGER, "n2"))
    assert await stream.read() is not None  # the refusal
    (accepted,) = all_streams() - of_other_tests - {stream}
    for _ in range(20):
        stream.send(bytes(1 << 20))
        await until_idle()
    assert sum(map(len, accepted._pieces)) < 1 << 20
    stream.close()


async def test_all_addresses_of_a_host_name_are_tried(world: TcpWorld, monkeypatch: pytest.MonkeyPatch) -> None:
    node = await world.add("n1")
    ip, _, port = node.member.address.partition(":")
    names = {"second-works": ["127.0.0.250", ip], "none-works": ["127.0.0.250", "127.0.0.251"]}

    async def getaddrinfo(host: str, service: None, **_: object) -> list[tuple[object, ...]]:
        return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", (one, 0)) for one in names[host]]

    monkeypatch.setattr(asyncio.get_running_loop(), "getaddrinfo", getaddrinfo)
    (await connect_to(f"second-works:{port}", SETTINGS)).close()
    with pytest.raises(Unreachable, match="refused"):
        await connect_to(f"none-works:{port}", SETTINGS)


async def test_the_kernel_ends_connections_with_machines_that_do_not_answer(world: TcpWorld) -> None:
    quick = replace(SETTINGS, keepalive_seconds=3.0, keepalive_timeout_seconds=5.0)
    node = await world.add("n1", quick)
    outgoing = await connect_to(node.member.address, quick)
    accepted: list[PacketStream] = []
    world.ports[node].accept_node = lambda: accepted.append(PacketStream(quick)) or accepted[0]
    await outgoing.write(MESSAGES)
    await until(lambda: accepted and accepted[0]._transport)
    for stream in (outgoing, accepted[0]):
        assert option(stream, socket.TCP_KEEPIDLE) == 3
        assert option(stream, socket.TCP_USER_TIMEOUT) == 8000
        stream.close()


async def test_messages_without_a_handshake_are_refused(world: TcpWorld) -> None:
    node = await world.add("n1")
    for packet in (
        wire.write_messages([VOTE]),
        b"\xff\xff",
        b"",
        wire.write_hello(replace(STRANGER, node_id="")),
        wire.write_hello(STRANGER, "n1") + b"\x22\x00" * wire.HANDSHAKE_BYTES,
    ):
        assert await converse(node, packet, wire.write_messages([VOTE])) == []
    assert not node.inbox.met
    assert not node.inbox.delivered


async def test_a_caller_that_expects_another_node_is_refused(world: TcpWorld) -> None:
    node = await world.add("n1")
    for callee, caller in (("n2", STRANGER), ("", STRANGER), ("n1", replace(STRANGER, node_id="n1"))):
        [answer, *_] = await converse(node, wire.write_hello(caller, callee), wire.write_messages([VOTE]))
        refusal = wire.read_opening(answer)
        assert isinstance(refusal, Refusal)
        assert refusal.code == base.WRONG_NODE
    assert not node.inbox.delivered


async def test_messages_after_the_handshake_have_the_id_of_the_caller(world: TcpWorld) -> None:
    node = await world.add("n1")
    lie = replace(VOTE, to="n3", sender="n2")
    await converse(node, wire.write_messages([lie]), known=RecordingInbox(STRANGER), count=0)
    await until(lambda: node.inbox.delivered)
    assert node.inbox.delivered == [VOTE]


async def test_a_caller_that_sends_nothing_is_disconnected(world: TcpWorld) -> None:
    node = await world.add("n1", TransportSettings(connect_seconds=0.2))
    for first in ((), (MESSAGES,), (SNAPSHOT,)):
        stream = await connect_to(node.member.address, SETTINGS)
        for packet in first:
            await stream.write(packet)
        await closed(stream)


async def test_snapshots_with_an_invalid_protocol(world: TcpWorld) -> None:
    node = await world.add("n1")
    meta = SnapshotMeta(5, 1)
    message = Message(Kind.SNAPSHOT, "n1", "n7", term=2, snapshot=meta)

    def begin(*files: wire.FileInfo) -> bytes:
        return wire.write_snapshot_begin(message, files)

    outside = begin(wire.FileInfo("../outside", 1, b"d" * 16))
    one = begin(wire.FileInfo("data", 10, b"d" * 16))
    beyond = wire.write_snapshot_chunk(0, 0, 0, bytes(11))
    skipping = wire.write_snapshot_chunk(0, 5, 0, b"x")
    for packets, code in (
        ([outside], "malformed"),
        ([b"\xff"], "malformed"),
        ([one, beyond], "malformed"),
        ([one, skipping], "malformed"),
        ([one, one], "malformed"),
        ([one, wire.write_snapshot_chunk(0, 0, 1, b"x")], "damaged"),
    ):
        answers = await converse(node, *packets, purpose=SNAPSHOT, known=RecordingInbox(STRANGER))
        end = wire.read_snapshot(answers[-1])
        assert isinstance(end, wire.SnapshotEnd)
        assert (end.ok, end.code) == (False, code)
    assert not node.inbox.snapshots
    assert not (node.incoming.parent / "outside").exists()


async def test_an_interrupted_transfer_can_be_resumed(world: TcpWorld) -> None:
    node = await world.add("n1")
    message = Message(Kind.SNAPSHOT, "n1", "n7", term=2, snapshot=SnapshotMeta(5, 1))
    begin = wire.write_snapshot_begin(message, (wire.FileInfo("data", 10, b"d" * 16),))
    chunk = wire.write_snapshot_chunk(0, 0, xxhash.xxh3_64_intdigest(b"four"), b"four")
    for expected in ((0,), (4,)):
        packets = (begin, chunk) if expected == (0,) else (begin,)
        answers = await converse(node, *packets, purpose=SNAPSHOT, known=RecordingInbox(STRANGER), count=1)
        assert wire.read_snapshot(answers[0]) == wire.SnapshotResume(expected)
        await until(lambda: any(file.read_bytes().startswith(b"four") for file in node.incoming.glob("*/data")))
    assert not node.inbox.snapshots


async def test_connections_before_start_and_after_stop_are_closed(world: TcpWorld, tmp_path: Path) -> None:
    node = await world.add("n1")
    idle = TcpTransport(tmp_path, Random(1))
    idle.post(VOTE)
    await node.transport.stop()
    for transport in (idle, node.transport):
        assert isinstance(transport, TcpTransport)
        world.ports[node].accept_node = transport.accept
        for purpose in (MESSAGES, SNAPSHOT, PROBE):
            assert await converse(node, purpose=purpose) == []
    assert await idle.probe(node.member.address, 0.2) is None
    await idle.stop()


async def test_members_that_were_set_before_the_start_are_connected(world: TcpWorld, tmp_path: Path) -> None:
    node = await world.add("n2")
    transport = TcpTransport(tmp_path, Random(1))
    inbox = RecordingInbox(replace(STRANGER, node_id="n1"))
    transport.set_peers({"n2": Member("n2", node.member.address)})
    await transport.start(inbox)
    await until(lambda: transport.connected("n2"))
    transport.set_peers({})
    await until(lambda: not transport.connected("n2"))
    await transport.stop()
    assert inbox.met


@pytest.mark.parametrize(
    "wrong",
    [
        {"max_queued_messages": 0},
        {"snapshot_chunk_bytes": 1 << 30},
        {"backoff_min_seconds": 0.0},
        {"backoff_min_seconds": 2.0},
        {"keepalive_seconds": 0.0},
        {"snapshot_idle_seconds": 0.0},
    ],
)
def test_invalid_settings(wrong: dict[str, float]) -> None:
    with pytest.raises(ValueError, match="must be"):
        replace(TransportSettings(), **wrong).check()


async def test_a_member_that_has_joined_does_not_get_the_secret_again(world: TcpWorld) -> None:
    """While a member is down, any program on its machine can take its port, and its instance ID is no secret."""
    left, right = await world.add("n1"), await world.add("n2")
    await connect(left, right)
    await world.stop(right)
    right.inbox.own, right.inbox.secret = replace(right.inbox.own, cluster_id="", fresh=True), b""
    await world.restart(right)
    await until(lambda: left.inbox.refusals or right.inbox.secret)
    assert right.inbox.secret == b""

    left.know()  # an operator removes the member, and adds it again
    left.know(right)
    await until(lambda: right.inbox.secret == left.inbox.secret)
