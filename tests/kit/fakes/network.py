"""A `Network` with the real channels, on links in memory. The test decides when a link ends or falls silent."""

import asyncio

from elastickv.transport.base import Hello
from elastickv.transport.channels import Channels
from elastickv.transport.link import TICKS, Link
from elastickv.transport.packets import PacketStream
from elastickv.transport.settings import TransportSettings


class _Pipe(asyncio.Transport):
    def __init__(self, receiver):
        super().__init__()
        self.receiver = receiver
        self.held = None

    def write(self, data):
        if self.held is None:
            asyncio.get_running_loop().call_soon(self.receiver.data_received, bytes(data))
        else:
            self.held.append(bytes(data))

    def is_closing(self):
        return False

    def set_write_buffer_limits(self, high=None, low=None):
        pass

    def resume_reading(self):
        pass


class FakeNetwork:
    """That of one node."""

    def __init__(self, node_id="n1"):
        self.id = node_id
        self.links = {}
        self.missed = []
        self.link_faults = []
        self._pipes = {}
        self._channels = Channels()
        self._watchers = []
        self.open = self._channels.open
        self.listen = self._channels.services.__setitem__
        self.watch = self._watchers.append

    def hears(self, node_id):
        return node_id in self.links and not self.links[node_id].silent

    def faults(self):
        return self.link_faults

    def missed_members(self, leader, learners=()):
        return self.missed

    def connect(self, other):
        streams = {one: PacketStream(TransportSettings()) for one in (self, other)}
        for near, far in ((self, other), (other, self)):
            near._pipes[far.id] = _Pipe(streams[far])
            streams[near].connection_made(near._pipes[far.id])
            near.links[far.id] = Link(streams[near], Hello("c", far.id, "", "", "", False), near is self, 1 / TICKS)
            near._channels.opened(near.links[far.id])
            near._changed(far.id)

    def disconnect(self, other):
        for near, far in ((self, other), (other, self)):
            if link := near.links.pop(far.id, None):
                link.ignore()
                near._changed(far.id)
                near._channels.closed(link)

    def silence(self, other, seconds=1):
        """Hold back all bytes, as if for so long already. With 0, neither end has noticed it yet."""
        for near, far in ((self, other), (other, self)):
            near._pipes[far.id].held = near._pipes[far.id].held or []
            near.links[far.id].unheard_ticks = int(seconds * TICKS)
            near.links[far.id].ping.deaf = bool(seconds)
            near._changed(far.id)

    def recover(self, other):
        self.silence(other, 0)
        for pipe in (self._pipes[other.id], other._pipes[self.id]):
            held, pipe.held = pipe.held, None
            for data in held:
                pipe.write(data)

    def _changed(self, node_id):
        self._channels.choose(node_id, [self.links[node_id]] if node_id in self.links else [])
        for watcher in self._watchers:
            asyncio.get_running_loop().call_soon(watcher)
