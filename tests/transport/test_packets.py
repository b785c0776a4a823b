"""Packets on a connection with TLS."""

import asyncio
import socket
import ssl

import pytest

from elastickv.transport.packets import PacketStream
from elastickv.transport.settings import TransportSettings
from tests.kit.certificates import Authority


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
