"""Reads that wait for a majority to confirm their leader."""

import asyncio
from pathlib import Path

import pytest

from elastickv.errors import Fault, KvError
from tests.kit.clusters.group_cluster import cluster


async def test_a_read_does_not_wait_for_the_repair_of_its_leader(tmp_path: Path) -> None:
    async with cluster(tmp_path, 1) as nodes:
        await nodes.start()
        await nodes.put(b"key", b"value")
        node = await nodes.leader()
        node.group.executor.give_up_lease()
        # The round begins in the next turn of the event loop, just before the damage is found.
        asyncio.get_running_loop().call_soon(
            asyncio.get_running_loop().call_soon, node.group.replica.on_damage, "a flipped bit"
        )
        with pytest.raises(KvError) as caught:
            await node.store.execute(lambda view: view.get(b"key"), timeout=30)
        assert caught.value.fault is Fault.NOT_LEADER
