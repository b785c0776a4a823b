"""The relay of a node without a transport. Instead of the handshake of nodes, a caller sends its ID."""

import asyncio
import secrets

from elastickv.relay import Relay
from elastickv.transport.packets import STREAM_ERRORS, PacketStream
from elastickv.transport.settings import TransportSettings


def lone_relay(store, request_timeout=1.0):
    """Return a relay that reaches no other node."""
    return Relay(store, store.clock, dialer("", lambda *_: 0), secrets.token_bytes(8), request_timeout)


def dialer(own_id, port_of):
    """Return a `Dial` for loopback. `port_of` gets the ID of a member, and returns 0 if it has none."""

    async def dial(node_id):
        if not (port := port_of(node_id)):
            raise ConnectionRefusedError(node_id)
        loop = asyncio.get_running_loop()
        _, stream = await loop.create_connection(lambda: PacketStream(TransportSettings()), "127.0.0.1", port)
        stream.send(own_id.encode())
        return stream

    return dial


class RelayPort:
    """The protocol factory of a listener. `serve` is `RelayServer.serve`."""

    def __init__(self, serve):
        self._serve = serve
        self.tasks = {}

    def __call__(self):
        stream = PacketStream(TransportSettings())
        task = asyncio.get_running_loop().create_task(self._accept(stream))
        self.tasks[task] = None
        task.add_done_callback(self.tasks.pop)
        task.add_done_callback(lambda _: stream.close())
        return stream

    async def _accept(self, stream):
        await asyncio.sleep(0)  # until then, the stream has no connection
        try:
            if node_id := await stream.read():
                await self._serve(stream, node_id.decode())
        except STREAM_ERRORS:
            pass
