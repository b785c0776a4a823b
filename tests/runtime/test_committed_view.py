"""The view from which a node makes an RDB file."""

import asyncio
import os
from contextlib import closing
from pathlib import Path

from tests.kit.clusters.group_cluster import cluster
from tests.kit.eventually import eventually


async def test_it_has_only_what_was_committed_and_says_when_its_space_is_needed(tmp_path: Path) -> None:
    async with cluster(tmp_path, 1) as nodes:
        await nodes.start("n1")
        await nodes.put(b"key", b"committed")
        node = await nodes.leader()
        writing = asyncio.create_task(node.store.execute(lambda view: view.put(b"key", b"later")))
        await asyncio.sleep(0)
        assert node.store.view.get(b"key") == b"later"
        view, space_is_needed = node.store.committed(lambda: None)
        with closing(view):
            await writing

            def needed(scarce: bool) -> bool:
                node.group.reserve.scarce = scarce
                return space_is_needed()

            assert not needed(True), "the file has not grown"
            await nodes.put(b"large", os.urandom(3 << 20))
            await node.control.snapshot()
            await eventually(lambda: needed(True))
            assert not needed(False)
            assert view.get(b"key") == b"committed"
