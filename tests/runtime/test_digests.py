"""Digests prove that nodes have the same data, also while clients write."""

import asyncio
import shutil
from pathlib import Path

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Digest
from elastickv.kv.views.view import View
from elastickv.storage.engine import WriteBatch
from tests.kit.clusters.group_cluster import GroupCluster


async def _digests(nodes: GroupCluster) -> set[Digest]:
    """The digests of all nodes at one index. A node whose state is newer already needs another attempt."""
    async with asyncio.timeout(60):
        while True:
            index = (await nodes.leader()).group.replica.node.commit
            answers = await asyncio.gather(
                *(node.control.digest(index, timeout=30) for node in nodes.running.values()), return_exceptions=True
            )
            digests = {answer for answer in answers if isinstance(answer, Digest)}
            errors = [answer for answer in answers if not isinstance(answer, Digest)]
            if not errors:
                return digests
            assert all(isinstance(error, KvError) and error.fault is Fault.COMPACTED for error in errors), errors
            await asyncio.sleep(0.02)


async def test_digests_are_equal_while_clients_write_and_nodes_flush(tmp_path: Path) -> None:
    nodes = GroupCluster(tmp_path, changes={"flush_interval": 0.1, "flush_chunk_keys": 1000})
    try:
        await nodes.start()
        written = 0

        async def write() -> None:
            nonlocal written
            while True:
                written += 1
                first = written * 100

                def body(view: View, first: int = first) -> None:
                    for number in range(first, first + 100):
                        view.put(b"k%07d" % (number % 5000), b"%d" % number)
                    view.delete_range(b"k%07d" % (first % 777), b"k%07d" % (first % 777 + 9))
                    view.delete(b"k%07d" % (first % 4999))

                await (await nodes.leader()).store.execute(body)

        writer = asyncio.create_task(write())
        try:
            found: list[Digest] = []
            while len(found) < 5 or any(node.group.flushing.flushes < 4 for node in nodes.running.values()):
                digests = await _digests(nodes)
                assert len(digests) == 1
                found += digests
            assert len({digest.value for digest in found}) > 1, "the data has changed meanwhile"
        finally:
            writer.cancel()
    finally:
        await nodes.stop()


async def test_a_node_with_other_data_is_found(tmp_path: Path) -> None:
    nodes = GroupCluster(tmp_path)
    try:
        await nodes.start()
        await nodes.put(b"a", b"1")
        await nodes.put(b"b", b"2")
        assert len(await _digests(nodes)) == 1
        engine = nodes.running["n2"].group.replica.engine
        engine.write(WriteBatch(engine.applied(), {b"c": b"\0"}))
        assert len(await _digests(nodes)) == 2
    finally:
        await nodes.stop()


async def test_a_state_that_is_gone_is_refused(tmp_path: Path) -> None:
    nodes = GroupCluster(tmp_path, size=1)
    try:
        await nodes.start()
        await nodes.put(b"a", b"1")
        node = nodes.running["n1"]
        before = await node.control.digest()
        await nodes.put(b"a", b"2")
        assert await node.control.digest(before.index) == before, "it is not flushed yet"
        await node.group.flushing.flush()
        with pytest.raises(KvError, match=f"no longer has the state at index {before.index}"):
            await node.control.digest(before.index)
        assert (await node.control.digest()).value != before.value
    finally:
        await nodes.stop()


async def test_a_node_that_has_lost_its_log_has_no_digest_until_it_is_replaced(tmp_path: Path) -> None:
    """Its state may contain a part of a flush, and the entries that would complete it are gone."""
    nodes = GroupCluster(tmp_path)
    await nodes.start()
    try:
        await nodes.put(b"k", b"v")
        await nodes.converged()
        await nodes.stop("n3")
        shutil.rmtree(tmp_path / "n3" / "log")
        await nodes.start("n3")
        node = nodes.running["n3"]
        before = node.group.replica.machine.index
        with pytest.raises(KvError, match="has lost data"):
            await node.control.digest()
        leader = await nodes.leader()
        await leader.control.remove_member("n3", 0)
        await leader.control.add_voter("n3", nodes.members["n3"].address, 0, timeout=60)
        await nodes.converged()
        with pytest.raises(KvError, match="newer index") as caught:
            await node.control.digest(before)
        assert caught.value.code == "index_too_old"
        own = await node.control.digest()
        assert own == await leader.control.digest(own.index)
    finally:
        await nodes.stop()
