"""Keeps a connection open to a member, and reconnects when it breaks."""

from __future__ import annotations

import asyncio
import logging
import ssl
from random import Random
from typing import Final

from elastickv.network.tls import reason_of
from elastickv.raft.types import NodeId
from elastickv.transport import handshake
from elastickv.transport.base import Hello, Inbox
from elastickv.transport.links import Links
from elastickv.transport.packets import STREAM_ERRORS, connect
from elastickv.transport.settings import TransportSettings
from elastickv.transport.wire import read_probe_answer

logger = logging.getLogger(__name__)

MESSAGES: Final = b"messages"
SNAPSHOT: Final = b"snapshot"
RELAY: Final = b"relay"
PROBE: Final = b"probe"
"""The first packet of a connection is one of these, and says what the connection is for."""


class Backoff:
    """The pauses between connection attempts. They double each time, with a random variation."""

    def __init__(self, settings: TransportSettings, random: Random) -> None:
        self._settings = settings
        self._random = random
        self._next_seconds = settings.backoff_min_seconds

    def reset(self) -> None:
        self._next_seconds = self._settings.backoff_min_seconds

    async def pause(self) -> None:
        seconds = self._next_seconds
        self._next_seconds = min(2 * seconds, self._settings.backoff_max_seconds)
        await asyncio.sleep(seconds * self._random.uniform(0.5, 1.0))


class PeerClient:
    def __init__(
        self,
        node_id: NodeId,
        address: str,
        links: Links,
        inbox: Inbox,
        settings: TransportSettings,
        random: Random,
    ) -> None:
        self.node_id = node_id
        self.address = address
        self._links = links
        self._inbox = inbox
        self._settings = settings
        self._backoff = Backoff(settings, random)
        self._reported = ""
        """The last TLS error. Each is logged once."""

    async def run(self) -> None:
        """Connect and exchange messages, until the task is cancelled."""
        while True:
            try:
                await self._connect_and_carry()
            except STREAM_ERRORS as error:
                reason = reason_of(error) if isinstance(error, ssl.SSLError) else ""
                level = logging.WARNING if reason and reason != self._reported else logging.DEBUG
                self._reported = reason or self._reported
                logger.log(level, "%s at %s: %s", self.node_id, self.address, reason or error)
            except Exception:
                logger.exception("connecting to %s at %s failed", self.node_id, self.address)
            await self._backoff.pause()

    async def _connect_and_carry(self) -> None:
        stream = await connect(self.address, self._settings)
        try:
            async with asyncio.timeout(self._settings.connect_seconds):
                await stream.write(MESSAGES)
                peer = await handshake.shake_hands(stream, handshake.call(self._inbox, self.node_id, stream.is_node))
            if peer is not None:
                self._backoff.reset()
                await self._links.carry(stream, peer, opened_by_us=True)
        finally:
            stream.close()


async def probe(address: str, timeout: float, settings: TransportSettings) -> Hello | None:
    """Return the identity of the node at `address`, or None when no node answers in time."""
    try:
        async with asyncio.timeout(timeout):
            while True:
                try:
                    return await _probe(address, settings)
                except ConnectionError as error:
                    logger.debug("probing %s: %s", address, error)
                    await asyncio.sleep(settings.backoff_min_seconds)
    except STREAM_ERRORS as error:
        logger.debug("probing %s: %s", address, error)
        return None


async def _probe(address: str, settings: TransportSettings) -> Hello:
    stream = await connect(address, settings)
    try:
        await stream.write(PROBE)
        answer = await stream.read()
    finally:
        stream.close()
    if answer is None:
        raise ConnectionResetError("the node closed the connection")
    return read_probe_answer(answer)
