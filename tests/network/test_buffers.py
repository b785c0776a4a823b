"""What a client does not read waits in the process, where the budget of clients sees it."""

import asyncio
import socket

import pytest

from elastickv.network.buffers import RECEIVE_BYTES
from elastickv.network.listener import Listener
from elastickv.network.tls import Port

SIZE = 2 << 20


@pytest.mark.parametrize("kind", [Port.REDIS, Port.HTTP])
async def test_the_kernel_keeps_little_for_a_client_that_does_not_read(kind):
    accepted = asyncio.get_running_loop().create_future()

    class Accepting(asyncio.Protocol):
        def connection_made(self, transport):
            accepted.set_result(transport)

    listener = Listener(Accepting, None, kind)
    port = await listener.start("127.0.0.1", 0)
    with socket.socket() as client, socket.socket() as limited:
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16 << 10)
        client.connect(("127.0.0.1", port))
        transport = await accepted
        try:
            transport.write(bytes(SIZE))
            assert SIZE - transport.get_write_buffer_size() < 256 << 10
            limited.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BYTES)
            sizes = [
                one.getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF)
                for one in (transport.get_extra_info("socket"), limited)
            ]
            assert sizes[0] == sizes[1]
        finally:
            transport.abort()
            listener.close()
            await listener.wait_closed()
