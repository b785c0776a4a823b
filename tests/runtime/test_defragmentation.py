"""A node returns the free pages of its state to the file system."""

import asyncio
import threading
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest

from elastickv.errors import KvError
from elastickv.storage.lmdb_copy import LmdbCopy
from tests.kit.clusters.group_cluster import GroupCluster, RunningNode
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually
from tests.kit.small_disk import SmallDisk, mounted

MIB = 1 << 20
VALUE = b"x" * (MIB // 2)


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[SmallDisk]:
    with mounted(tmp_path / "n1" / "state", 32) as mount:
        yield mount


@pytest.fixture
async def single(tmp_path: Path, disk: SmallDisk) -> AsyncIterator[GroupCluster]:
    """A node whose state has 1 MiB of data and 4 MiB of free pages."""
    cluster = GroupCluster(tmp_path, size=1, changes={"disk_reserve_bytes": 8 * MIB, "memtable_bytes": MIB // 4})
    await cluster.start()
    for number in range(10):
        await cluster.put(b"k%d" % number, VALUE)
    node = await cluster.leader()
    await node.group.flushing.flush()
    await node.store.execute(lambda view: view.delete_range(b"k2", b"l"))
    await node.group.flushing.flush()
    yield cluster
    await cluster.stop()


@pytest.fixture
def gate(monkeypatch: pytest.MonkeyPatch) -> threading.Event:
    """Copies wait until this is set."""
    opened, read = threading.Event(), LmdbCopy.read

    def wait(copy: LmdbCopy, offset: int, size: int, stop: threading.Event) -> bytes:
        while not (opened.wait(0.01) or stop.is_set()):
            pass
        return read(copy, offset, size, stop)

    monkeypatch.setattr(LmdbCopy, "read", wait)
    return opened


async def begin(node: RunningNode, disk: SmallDisk) -> asyncio.Task:
    task = asyncio.create_task(node.control.defragment())
    await eventually((disk.path / "compact.draft").exists)
    return task


async def test_what_is_written_during_the_copy_is_kept(
    single: GroupCluster, disk: SmallDisk, gate: threading.Event
) -> None:
    node, free = await single.leader(), disk.free_bytes()
    expected = await node.control.defragment(dry_run=True)
    task = await begin(node, disk)
    await single.put(b"k0", VALUE[::2])  # enough for a flush
    node.group.flushing.tick(node.group.replica.clock.monotonic())
    await until_idle()
    gate.set()
    done = await task
    assert done.bytes_after == pytest.approx(expected.bytes_after, abs=64 << 10)
    assert min(done.bytes_before - done.bytes_after, disk.free_bytes() - free) > 3 * MIB
    await node.control.snapshot()
    await single.stop()
    await single.start()
    assert [await single.get(key) for key in (b"k0", b"k1", b"k2")] == [VALUE[::2], VALUE, None]


async def test_it_may_use_most_of_the_reserve_but_is_refused_without_space(
    single: GroupCluster, disk: SmallDisk
) -> None:
    node = await single.leader()
    disk.fill(leave_bytes=3 * MIB + MIB // 2)
    (disk.path / "more").write_bytes(bytes(MIB))
    with pytest.raises(KvError, match="no space for a copy of the data: 3 MiB are needed"):
        await node.control.defragment()
    skipped = await node.control.defragment(min_percent=95)
    assert skipped.bytes_before == skipped.bytes_after
    (disk.path / "more").unlink()
    await eventually(lambda: node.group.reserve.problem)
    await node.control.defragment()
    assert disk.free_bytes() > 7 * MIB


@pytest.mark.parametrize("cause", ["writes", "shutdown", "cancellation"])
async def test_it_is_given_up_without_harm(
    single: GroupCluster, disk: SmallDisk, gate: threading.Event, cause: str
) -> None:
    task = await begin(await single.leader(), disk)
    if cause == "writes":
        await single.put(b"new", VALUE * 3 + bytes(1000))
        with pytest.raises(KvError, match="too many changes wait in memory"):
            await task
    elif cause == "shutdown":
        await single.stop()
        with pytest.raises(KvError):
            await task
        await single.start()
    else:
        task.cancel()
        await asyncio.wait([task])
    assert not (disk.path / "compact.draft").exists()
    await single.put(b"k0", b"later")
    await (await single.leader()).group.flushing.flush()
    assert [await single.get(key) for key in (b"k0", b"k1")] == [b"later", VALUE]
