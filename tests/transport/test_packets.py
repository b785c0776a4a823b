"""Packets on real connections."""

import asyncio
import socket
import ssl
from random import Random

import pytest

from elastickv.transport.packets import PacketStream
from elastickv.transport.settings import TransportSettings
from tests.kit.certificates import Authority
from tests.kit.eventually import eventually
from tests.kit.fakes.wire import WireWithoutMemory


@pytest.mark.parametrize(("size", "records"), [(100, 1), (16_380, 1), (20_000, 3)])
async def test_a_small_packet_is_one_tls_record(tmp_path, size, records):
    authority = Authority(tmp_path)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue("node", "127.0.0.1"))
    client = ssl.create_default_context(cafile=authority.certificate)
    packet = b"x" * size

    class Sending(PacketStream):
        def connection_made(self, transport):
            super().connection_made(transport)
            self.send(packet)
            self.close()

    def receive(address):
        """Each call of `recv` returns one record."""
        with client.wrap_socket(socket.create_connection(address, 30), server_hostname="127.0.0.1") as connection:
            return list(iter(lambda: connection.recv(1 << 16), b""))

    loop = asyncio.get_running_loop()
    async with await loop.create_server(lambda: Sending(TransportSettings()), "127.0.0.1", 0, ssl=context) as server:
        received = await asyncio.to_thread(receive, server.sockets[0].getsockname())
    assert b"".join(received) == size.to_bytes(4, "little") + packet
    assert len(received) == records


@pytest.mark.parametrize("tls", [False, True], ids=["plain", "tls"])
async def test_large_packets_are_sent_and_put_together_in_steps(tmp_path, tls):
    context = client = None
    if tls:
        authority = Authority(tmp_path)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*authority.issue("node", "127.0.0.1"))
        client = ssl.create_default_context(cafile=authority.certificate)
    large, received, held, writable = Random(1).randbytes(7_000_000), [], [], []

    class Receiving(PacketStream):
        def connection_made(self, transport):
            super().connection_made(transport)
            self.receive(received.append, lambda: None)

        def data_received(self, data):
            super().data_received(data)
            held.append(sum(map(len, self._pieces)))

    loop = asyncio.get_running_loop()
    async with await loop.create_server(lambda: Receiving(TransportSettings()), "127.0.0.1", 0, ssl=context) as server:
        address = server.sockets[0].getsockname()
        transport, stream = await loop.create_connection(
            lambda: PacketStream(TransportSettings()), *address, ssl=client
        )
        stream.receive(received.append, lambda: writable.append(True))
        stream.send(b"before")
        stream.send_pieces([b"head", large, b"", b"tail"])
        stream.send(b"after")
        assert not stream.is_writable
        assert transport.get_write_buffer_size() < 1000
        await eventually(lambda: len(received) == 3 and stream.is_writable and writable)
        stream.send_pieces([large])
        stream.close()
        await eventually(lambda: len(received) == 4)
    assert received == [b"before", b"head" + large + b"tail", b"after", large]
    assert max(held) <= 2 << 20


@pytest.mark.parametrize("size", [10, 100_000, 7_000_000])
async def test_a_connection_ends_when_a_packet_cannot_be_written(size):
    stream, wire = PacketStream(TransportSettings()), WireWithoutMemory()
    stream.connection_made(wire)
    stream.send_pieces([bytes(size)])
    await eventually(lambda: wire.closed)
