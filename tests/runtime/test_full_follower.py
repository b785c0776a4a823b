"""Followers on real disks that have no space left, and how they come back."""

import asyncio
import errno
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from elastickv.kv.keyspace import USERS_KEY
from elastickv.runtime.repair import snapshots
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.io.durable import disk_error
from elastickv.storage.log.writer import LogWriter
from elastickv.storage.spare_space import SpareSpace
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.thresholds import THRESHOLDS
from tests.kit.clusters.group_cluster import GroupCluster
from tests.kit.eventually import eventually
from tests.kit.noise import incompressible
from tests.kit.small_disk import SmallDisk, mounted

MIB = 1 << 20
SETTINGS = {"election_timeout": 5.0, "flush_interval": 0.05, "log_segment_bytes": 256 << 10, "disk_reserve_bytes": MIB}
DELETED = "deleted the old state"


@pytest.fixture
def disks() -> Iterator[ExitStack]:
    with ExitStack() as stack:
        yield stack


@pytest.fixture
async def three(tmp_path: Path, disks: ExitStack, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[GroupCluster]:
    monkeypatch.setattr(snapshots, "_LONGEST_SEND_PAUSE_SECONDS", 0.05)
    monkeypatch.setattr(THRESHOLDS, "full_follower_ns", 0)
    cluster = GroupCluster(tmp_path, changes=dict(SETTINGS))
    yield cluster
    await cluster.stop()


async def write(cluster: GroupCluster, prefix: bytes, mebibytes: int) -> None:
    for number in range(4 * mebibytes):
        await cluster.put(b"%s%d" % (prefix, number), incompressible(MIB // 4))


async def fill(cluster: GroupCluster, *disks: SmallDisk) -> None:
    """Let n1 lead, flush 4 MiB on all nodes, fill these disks, and write 6 MiB more."""
    await cluster.start()
    n1 = cluster.running["n1"]
    await eventually(lambda: n1.group.replica.node.campaign() or n1.store.serving, pause=0.2)
    await cluster.put(USERS_KEY, b"users")
    await write(cluster, b"k", 4)
    await cluster.converged()
    n3 = cluster.running["n3"].group
    await n3.flushing.flush()
    await eventually((cluster.root / "n3" / "spare.draft").exists)
    n3.truncation.truncate_now(n3.flushing.flushed_index)
    await eventually(lambda: n3.replica.log.size_bytes() < MIB)
    for disk in disks:
        disk.fill()
    await write(cluster, b"l", 6)


async def delete(cluster: GroupCluster) -> None:
    await cluster.put(b"last", b"1")
    await (await cluster.leader()).store.execute(
        lambda view: (view.delete_range(b"k", b"l"), view.delete_range(b"l0", b"la"))
    )


async def assert_recovers(cluster: GroupCluster) -> None:
    n3 = cluster.running["n3"]
    await eventually(lambda: not n3.control.status().problem)
    await cluster.put(b"afterwards", b"1")
    await cluster.converged()
    replica = n3.group.replica
    assert [replica.view.get(key) for key in (b"k0", b"l0", b"last", USERS_KEY)] == [None, None, b"1", b"users"]
    assert not replica.data_dir.lost


def stuck(cluster: GroupCluster) -> str:
    return cluster.running["n1"].control.status().facts["cannot_catch_up"].get("n3", "")


@pytest.mark.parametrize("places", [[""], ["state"], ["", "state"]])
async def test_it_keeps_its_state_until_the_data_fit(
    three: GroupCluster, disks: ExitStack, places: list[str], caplog: pytest.LogCaptureFixture
) -> None:
    made = [disks.enter_context(mounted(three.root / "n3" / place, 16)) for place in places]
    await fill(three, *made)
    await eventually(lambda: "deleting its old state would not be enough" in stuck(three))
    assert DELETED not in caplog.text
    await delete(three)
    if len(made) == 2:  # the snapshot is installed, but another program has taken the space of the log
        await eventually(lambda: three.running["n3"].group.snapshots.installed)
        made[0].empty()
    await assert_recovers(three)
    assert caplog.text.count(DELETED) == 1


@pytest.mark.parametrize(("owner", "step"), [(LmdbEngine, "replace_with"), (LogWriter, "compact_unwritten")])
async def test_it_may_stop_before_and_after_the_deletion(
    three: GroupCluster, disks: ExitStack, monkeypatch: pytest.MonkeyPatch, owner: type, step: str
) -> None:
    """The entries that the log could not take are lost then, and the emptied state may be ahead of the log."""
    await fill(three, disks.enter_context(mounted(three.root / "n3", 16)))
    replica = three.running["n3"].group.replica
    calls = []

    def interrupted(*arguments: object) -> None:
        calls.append(step)
        raise OSError("interrupted")

    with monkeypatch.context() as patches:
        patches.setattr(owner, step, interrupted)
        patches.setattr(replica.log, "_write", lambda _: raise_disk_full())
        await eventually(lambda: replica.node.cramped)
        await delete(three)
        await eventually(lambda: calls)
        await three.stop("n3")
    await three.start("n3")
    await assert_recovers(three)


def raise_disk_full() -> None:
    raise disk_error("a write", errno.ENOSPC)


async def test_it_takes_entries_again_when_space_comes_back(
    three: GroupCluster, disks: ExitStack, caplog: pytest.LogCaptureFixture
) -> None:
    disk = disks.enter_context(mounted(three.root / "n3", 32))
    await fill(three, disk)
    await eventually(lambda: stuck(three))
    disk.empty()
    await delete(three)
    await assert_recovers(three)
    assert DELETED not in caplog.text


async def lock_space_in_file(three: GroupCluster, disks: ExitStack) -> None:
    """Then n3 can write, but its log lacks room, and no compact copy fits beside its file."""
    disk = disks.enter_context(mounted(three.root / "n3", 32))
    three.changes["disk_reserve_bytes"] = 2 * MIB
    await fill(three)
    await write(three, b"z", 1)
    await delete(three)
    await three.converged()
    n3 = three.running["n3"].group
    await eventually(lambda: n3.reserve.reclaimable_bytes > 8 * MIB)

    def has_noticed() -> bool:
        disk.fill(leave_bytes=64 << 10)
        return bool(n3.reserve.problem)

    n3.truncation.truncate_now(n3.flushing.flushed_index)
    await asyncio.to_thread(n3.replica.log._remove_unneeded, 0)
    await eventually(has_noticed)
    assert n3.reserve.accepts_deletes


async def test_a_follower_gives_back_the_space_that_is_locked_in_its_file(
    three: GroupCluster, disks: ExitStack
) -> None:
    await lock_space_in_file(three, disks)
    await assert_recovers(three)


async def test_a_follower_that_can_write_helps_again_when_another_one_fails(
    three: GroupCluster, disks: ExitStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(snapshots.Snapshots, "check_wanted", lambda _: None)
    await lock_space_in_file(three, disks)
    node = three.running["n3"].group.replica.node
    await eventually(lambda: node.is_left_behind)
    await three.stop("n2")
    await eventually(lambda: not node.cramped)


@pytest.mark.parametrize(("free_kib", "is_taken"), [(1000, False), (4000, True)])
def test_the_spare_space_is_not_taken_from_the_last_that_deletes_need(tmp_path, monkeypatch, free_kib, is_taken):
    with closing(DataDirectory.open(tmp_path, "n1")) as directory:
        monkeypatch.setattr(directory, "space_of", lambda _: (free_kib << 10, 1 << 30))
        SpareSpace(directory, 512 << 10).take()
    assert (tmp_path / "spare.draft").stat().st_size == is_taken * (512 << 10)
