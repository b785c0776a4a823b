"""Redis clients that choose their moment: the start of a node, and the deadline of a key."""

from __future__ import annotations

import asyncio
from collections import deque
from contextlib import suppress
from itertools import count
from typing import TYPE_CHECKING, Any

import hiredis

from elastickv.redis_api.codecs.resp import encode_command
from tests.kit.sim.violation import Violation

if TYPE_CHECKING:
    from tests.kit.sim.cluster import Cluster
    from tests.kit.sim.node import SimNode

EARLY_COMMANDS = ("INFO keyspace", "MEMORY STATS", "ROLE", "ACL LIST", "CONFIG GET maxmemory", "DBSIZE", "GET r0")
RENEWED_MS = 600_000
"""Longer than any run."""


class Connection(asyncio.Protocol):
    """`ask` raises OSError when there is no connection, or no reply in time."""

    def __init__(self, cluster: Cluster, node: SimNode) -> None:
        self._loop = cluster.client_loop
        self._reader = hiredis.Reader()
        self._waiting: deque[asyncio.Future[Any]] = deque()
        self._transport = cluster.streams.connect(self._loop, self, node.redis_port)

    def __enter__(self) -> Connection:
        return self

    def __exit__(self, *_: object) -> None:
        if self._transport is not None:
            self._transport.abort()

    def send(self, command: str) -> asyncio.Future[Any]:
        if self._transport is None:
            raise ConnectionRefusedError
        self._transport.write(encode_command(command.encode().split()))
        self._waiting.append(self._loop.create_future())
        return self._waiting[-1]

    async def ask(self, command: str) -> Any:
        return await asyncio.wait_for(self.send(command), 1.0)

    def data_received(self, data: bytes) -> None:
        self._reader.feed(data)
        while (reply := self._reader.gets()) is not False:
            future = self._waiting.popleft()
            if not future.done():
                future.set_result(reply)


async def ask_early(cluster: Cluster, node: SimNode) -> None:
    """Send what clients and exporters send first, before the node has joined its cluster or has caught up."""
    await asyncio.sleep(0.001)
    with suppress(OSError), Connection(cluster, node) as connection:
        for command in cluster.rng.sample(EARLY_COMMANDS, 3):
            await connection.ask(command)


async def renew_at_the_last_moment(cluster: Cluster) -> None:
    """Renew locks just before they expire, while others watch them. If that succeeds, they were never missing."""
    try:
        for number in count():
            await asyncio.sleep(0.3)
            if cluster.fault_schedule.over:
                return
            leader, watched = cluster.leader(), cluster.rng.choice(list(cluster.nodes.values()))
            if leader is not None:
                with suppress(OSError), Connection(cluster, leader) as owner, Connection(cluster, watched) as watcher:
                    await _renew(cluster, f"lock{number}", owner, watcher)
    except Exception as error:
        cluster.world.fail(error)


async def _renew(cluster: Cluster, key: str, owner: Connection, watcher: Connection) -> None:
    delay = cluster.profile.delay_seconds
    if await owner.ask(f"SET {key} mine PX 400") != b"OK":
        return
    left_ms = await owner.ask(f"PTTL {key}")
    if not isinstance(left_ms, int):
        return
    await asyncio.sleep(left_ms / 1000 - cluster.rng.uniform(0.5, 2.5) * delay)
    renewed = owner.send(f"PEXPIRE {key} {RENEWED_MS}")
    seen = [await watcher.ask(f"GET {key}") for _ in range(3)]
    if await asyncio.wait_for(renewed, 1.0) == 1 and None in seen:
        raise Violation(f"{key} was renewed in time, but a client has read {seen}")
