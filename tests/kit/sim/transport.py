"""The production transport, on simulated streams."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

from elastickv.raft.types import Message
from elastickv.transport.base import Inbox
from elastickv.transport.snapshot_files import IncomingFiles, NoRoom
from elastickv.transport.tcp_transport import TcpTransport
from tests.kit.sim.network import ANY_STATE_IS_ENOUGH, SETTINGS
from tests.kit.sim.profile import ELECTION_SECONDS

if TYPE_CHECKING:
    from tests.kit.sim.node import SimNode


class StreamTransport(TcpTransport):
    def __init__(self, node: SimNode, incoming: Path, rng: Random) -> None:
        super().__init__(incoming, rng, replace(SETTINGS, silence_seconds=ELECTION_SECONDS))
        self._node = node

    async def start(self, inbox: Inbox) -> None:
        await super().start(inbox)
        node, receiver = self._node, self._running.receiver
        open_files = receiver._open

        async def open_after_making_room(files: IncomingFiles, message: Message) -> tuple[int, ...]:
            if node.is_too_tight_for(message):
                node.cluster.fault_schedule.making_room(node)
                if obstacle := await inbox.make_room(message, ANY_STATE_IS_ENOUGH):
                    raise NoRoom(1, obstacle)
            return await open_files(files, message)

        receiver._open = open_after_making_room

    def post(self, message: Message) -> None:
        self._node.invariants.sent(self._node, message)
        if self._node.cluster.network.admits(message):
            super().post(message)
