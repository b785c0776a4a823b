"""The nodes begin with the previous format, and are upgraded while clients write and search."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from random import Random
from typing import TYPE_CHECKING

from elastickv.errors import KvError
from elastickv.formats import SUPPORTED
from tests.kit.sim.node import SimNode

if TYPE_CHECKING:
    from tests.kit.sim.server.cluster import ServerCluster

_MAX_TRIES = 20


async def upgrade(cluster: ServerCluster, rng: Random) -> None:
    await asyncio.sleep(rng.uniform(0.05, 0.5))
    for node in cluster.nodes.values():
        cluster.world.after(0, lambda node=node: _restart_with_new_release(node))
        await asyncio.sleep(rng.uniform(0.01, 0.2))
    for _ in range(_MAX_TRIES):
        leader = await cluster.serving()
        if leader.group.replica.view.format_version == SUPPORTED.newest:
            return
        leader.loop.create_task(_finalize(leader))
        await asyncio.sleep(0.2)


def _restart_with_new_release(node: SimNode) -> None:
    node.formats = SUPPORTED
    if node.running:
        node.crash()
        node.start()


async def _finalize(leader: SimNode) -> None:
    with suppress(KvError):
        await leader.control.finalize_upgrade()
