"""The port that nodes and gRPC clients share: listening, and telling both apart."""

from __future__ import annotations

import asyncio
import contextlib
import gc
import os
import resource
import socket
from collections.abc import AsyncIterator

import grpc
import pytest

from elastickv.network.buffers import TCP_NOTSENT_LOWAT, UNSENT_BYTES
from elastickv.transport import shared_port
from elastickv.transport.packets import PREFACE, PacketStream
from elastickv.transport.settings import TransportSettings
from elastickv.transport.shared_port import SharedPort
from tests.kit.clusters.grpc_node import Node, grpc_node
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually
from tests.kit.ports import free_port


class Port:
    """A port in front of a gRPC server, and the connections of nodes that it has accepted."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.streams: list[PacketStream] = []
        self.shared = SharedPort(self._accept)
        self.number = 0

    def _accept(self) -> PacketStream:
        self.streams.append(PacketStream(TransportSettings()))
        return self.streams[-1]


@pytest.fixture
async def port() -> AsyncIterator[Port]:
    async with grpc_node() as node:
        port = Port(node)
        port.number = await port.shared.start("127.0.0.1", 0, node.port)
        yield port
        port.shared.close()
        await eventually(lambda: not port.shared.clients)


async def raw_get(port: Port, key: bytes = b"k") -> bytes:
    async with grpc.aio.insecure_channel(f"127.0.0.1:{port.number}") as channel:
        call = channel.unary_unary("/RawKV/RawGet", None, None)
        answer: bytes = await call(b"\x0a" + bytes([len(key)]) + key, timeout=5)
        return answer


async def test_grpc_clients_reach_the_grpc_server(port: Port) -> None:
    await raw_get(port)
    assert port.node.finished == [("/RawKV/RawGet", "OK")]
    assert port.streams == []


async def test_large_messages_pass_in_both_directions(port: Port) -> None:
    value = bytes(3 << 20)
    async with grpc.aio.insecure_channel(f"127.0.0.1:{port.number}") as channel:
        port.node.channel = channel
        await asyncio.gather(*(port.node.call("RawKV/RawPut", key=b"%d" % n, value=value[: 1 << 20]) for n in range(8)))
        answers = await asyncio.gather(*(port.node.call("RawKV/RawGet", key=b"%d" % n) for n in range(8)))
    assert all(answer.value == value[: 1 << 20] for answer in answers)


@pytest.mark.parametrize("size", [1, 5, 100])
async def test_a_node_is_recognized_by_its_first_bytes(port: Port, size: int) -> None:
    """They may arrive one by one, or together with the first packet."""
    _, writer = await asyncio.open_connection("127.0.0.1", port.number)
    data = PREFACE + b"\x05\x00\x00\x00hello"
    for start in range(0, len(data), size):
        writer.write(data[start : start + size])
        await until_idle()
    await eventually(lambda: bool(port.streams))
    assert await asyncio.wait_for(port.streams[0].read(), 5) == b"hello"
    writer.close()
    assert await asyncio.wait_for(port.streams[0].read(), 5) is None
    assert port.streams[0].closed_by_peer


async def test_a_connection_that_sends_nothing_is_closed(port: Port, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shared_port, "FIRST_BYTES_SECONDS", 0.05)
    reader, writer = await asyncio.open_connection("127.0.0.1", port.number)
    assert await asyncio.wait_for(reader.read(), 5) == b""
    writer.close()


async def test_a_connection_that_has_sent_nothing_is_closed_with_the_port(port: Port) -> None:
    reader, writer = await asyncio.open_connection("127.0.0.1", port.number)
    await eventually(lambda: bool(port.shared.silent))
    port.shared.close()
    with contextlib.suppress(ConnectionResetError):
        assert await asyncio.wait_for(reader.read(), 5) == b""
    writer.close()


async def test_a_connection_that_was_accepted_immediately_before_the_port_closes_is_closed(port: Port) -> None:
    port.shared.close()
    ours, theirs = socket.socketpair()
    loop = asyncio.get_running_loop()
    with theirs:
        theirs.setblocking(False)
        await loop.create_connection(lambda: shared_port._NewConnection(port.shared), sock=ours)
        async with asyncio.timeout(shared_port.FIRST_BYTES_SECONDS / 2):
            assert await loop.sock_recv(theirs, 1) == b""


async def test_the_address_of_a_grpc_client_is_known() -> None:
    shared = SharedPort(lambda: PacketStream(TransportSettings()))
    seen: list[tuple[str, str]] = []
    same_port: list[str] = []

    async def look(request: bytes, context: grpc.aio.ServicerContext[bytes, bytes]) -> bytes:
        seen.append((shared.client(context.peer()), context.peer()))
        same_port.append(shared.client(context.peer().replace("127.0.0.1", "127.0.0.2")))
        return b""

    server = grpc.aio.server()
    handler = grpc.unary_unary_rpc_method_handler(look, None, None)
    server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler("Test", {"Look": handler}),))
    inner = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    number = await shared.start("127.0.0.9", 0, inner)
    for target in (f"127.0.0.9:{number}", f"127.0.0.1:{inner}"):
        async with grpc.aio.insecure_channel(target) as channel:
            await channel.unary_unary("/Test/Look", None, None)(b"", timeout=5)
    (through, inside), (direct, _) = seen
    assert through.startswith("127.0.0.")
    assert through != inside.removeprefix("ipv4:")
    assert direct == ""
    assert same_port == ["", ""], "a program at another loopback address is not that client"
    await eventually(lambda: shared.client(inside) == "")  # the closed connection is forgotten
    shared.close()
    await server.stop(None)


async def test_a_grpc_client_is_refused_when_few_descriptors_are_free(
    port: Port, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Nodes are still accepted."""
    monkeypatch.setattr(resource, "getrlimit", lambda _: (8, 8))
    with pytest.raises(grpc.aio.AioRpcError):
        await raw_get(port)
    _, writer = await asyncio.open_connection("127.0.0.1", port.number)
    writer.write(PREFACE)
    await eventually(lambda: bool(port.streams))
    writer.close()


async def test_a_grpc_client_that_does_not_read_is_disconnected(port: Port) -> None:
    """The kernel does this, so it is enough to look at its setting."""
    async with grpc.aio.insecure_channel(f"127.0.0.1:{port.number}") as channel:
        port.node.channel = channel
        await port.node.call("RawKV/RawGet", key=b"k")
        accepted = [one for one in gc.get_objects() if isinstance(one, shared_port._Forwarded)]
        timeouts = {
            one.transport.get_extra_info("socket").getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT)
            for one in accepted
            if not one.transport.is_closing()
        }
        assert 40_000 in timeouts


async def test_the_kernel_keeps_little_for_a_grpc_client(port: Port) -> None:
    """Its data pass three sockets of this process: two of the port, and that of the gRPC server."""
    async with grpc.aio.insecure_channel(f"127.0.0.1:{port.number}") as channel:
        port.node.channel = channel
        await port.node.call("RawKV/RawGet", key=b"k")
        ((inside, _),) = port.shared.clients.items()
        limits = {}
        for name in os.listdir("/proc/self/fd"):
            with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
                one = socket.socket(fileno=int(name))
                stack.callback(one.detach)
                if one.family != socket.AF_UNIX and one.getpeername():
                    limits[one.getsockname()[1]] = one.getsockopt(socket.IPPROTO_TCP, TCP_NOTSENT_LOWAT)
        assert [limits[number] for number in (port.number, inside, port.node.port)] == [UNSENT_BYTES] * 3


# --- listening ---


async def start(host: str, port: int) -> tuple[SharedPort, int]:
    shared = SharedPort(lambda: PacketStream(TransportSettings()))
    return shared, await shared.start(host, port)


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost", "0.0.0.0", ""])
async def test_a_port_that_is_in_use_is_reported(host: str) -> None:
    """`localhost` has two addresses on many machines; one that is free is not enough."""
    with socket.socket() as other:
        other.bind(("0.0.0.0" if host in ("0.0.0.0", "") else "127.0.0.1", 0))
        other.listen()
        port = other.getsockname()[1]
        with pytest.raises(OSError, match="in use"):
            await start(host, port)


async def test_a_second_node_on_the_same_port_is_refused_and_can_use_it_later(port: Port) -> None:
    with pytest.raises(OSError, match="in use"):
        await start("127.0.0.1", port.number)
    await raw_get(port)
    port.shared.close()
    await asyncio.sleep(0)
    again, number = await start("127.0.0.1", port.number)
    assert number == port.number
    again.close()


async def test_an_address_of_another_machine_is_refused() -> None:
    with pytest.raises(OSError, match=r"192\.0\.2\.1"):
        await start("192.0.2.1", 50051)


async def test_localhost_listens_on_all_its_addresses() -> None:
    shared, port = await start("localhost", free_port())
    found = await asyncio.get_running_loop().getaddrinfo("localhost", port, type=socket.SOCK_STREAM)
    for host in {str(address[4][0]) for address in found}:
        _, writer = await asyncio.open_connection(host, port)
        writer.close()
        await writer.wait_closed()
    shared.close()
