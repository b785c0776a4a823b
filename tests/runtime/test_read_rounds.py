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
        read = asyncio.create_task(node.store.execute(lambda view: view.get(b"key"), timeout=30))
        # The read is executed in the first turn of the event loop, and its round begins in the second, directly before
        # this test continues. So no tick can confirm the round before the damage is found.
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        node.group.replica.on_damage("a flipped bit")
        with pytest.raises(KvError) as caught:
            await read
        assert caught.value.fault is Fault.NOT_LEADER
