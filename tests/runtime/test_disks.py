"""Nodes on real file systems: free space, log/ and state/ on disks of their own, and snapshots that do not fit."""

import asyncio
import io
import os
import subprocess
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from elastickv.runtime.disk.space import measure
from elastickv.runtime.repair import snapshots, stragglers
from elastickv.storage.backup_file import BackupReader
from elastickv.storage.codec import Corruption
from elastickv.storage.data_dir import DataDirectory, DataDirectoryError
from elastickv.tools.recovery.directories import recover, restore
from elastickv.transport.snapshot_files import IncomingFiles
from tests.kit.clusters.group_cluster import GroupCluster, RunningNode
from tests.kit.eventually import eventually
from tests.kit.noise import incompressible
from tests.kit.small_disk import SmallDisk, mounted
from tests.kit.tools import program

MIB = 1 << 20
SHORT_LOG = {
    "flush_interval": 0.05,
    "log_retain": 0,
    "snapshot_entries": 1,
    "log_segment_bytes": 256 << 10,
    "disk_reserve_bytes": 2 * MIB,
}


@pytest.fixture
def disks() -> Iterator[ExitStack]:
    with ExitStack() as stack:
        yield stack


@pytest.fixture
async def single(tmp_path: Path, disks: ExitStack) -> AsyncIterator[GroupCluster]:
    cluster = GroupCluster(tmp_path, size=1, changes=dict(SHORT_LOG))
    yield cluster
    await cluster.stop()


@pytest.fixture
async def three(tmp_path: Path, disks: ExitStack) -> AsyncIterator[GroupCluster]:
    cluster = GroupCluster(tmp_path, changes=dict(SHORT_LOG))
    yield cluster
    await cluster.stop()


async def write(cluster: GroupCluster, mebibytes: int, value: bytes = incompressible(MIB // 2)) -> RunningNode:
    """Write this much data, and return the leader when it has flushed it."""
    for number in range(2 * mebibytes):
        await cluster.put(b"k%d" % number, value)
    leader = await cluster.leader()
    await leader.group.flushing.flush()
    return leader


def own_disks(disks: ExitStack, data: Path, form: str) -> dict[str, SmallDisk]:
    """Put log/ and state/ on new file systems."""
    data.mkdir(exist_ok=True)
    made = {}
    for name in ("log", "state"):
        place = data / name if form == "mount point" else data.with_name(f"{data.name}-{name}")
        made[name] = disks.enter_context(mounted(place, 32))
        (place / "lost+found").mkdir()
        if form == "link":
            (data / name).symlink_to(place)
    return made


# -- free space -------------------------------------------------------------------------------------------------------


async def test_space_that_xfs_has_allocated_ahead_is_free_for_the_log(single: GroupCluster, disks: ExitStack) -> None:
    disk = disks.enter_context(mounted(single.root / "n1", 300, "xfs"))
    await single.start()
    node = await write(single, 1)
    file = disk.path / "state" / "data.mdb"
    allocate = ["--keep-size", "--offset", str(file.stat().st_size), "--length", str(disk.free_bytes() - MIB // 2)]
    await asyncio.to_thread(subprocess.run, [program("fallocate"), *allocate, str(file)], check=True)
    assert disk.free_bytes() < 4 * MIB  # XFS may take back what it had allocated ahead for other files
    space = measure(node.group.replica)
    assert space.tightest.free > 100 * MIB
    assert not space.scarce


async def test_data_that_occupies_less_than_its_size_does_not_reduce_the_free_space(
    single: GroupCluster, disks: ExitStack
) -> None:
    """Holes look like compression: the file has fewer blocks than pages."""
    disk = disks.enter_context(mounted(single.root / "n1", 32))
    await single.start()
    node = await write(single, 4, bytes(MIB + 1))  # the engine does not compress such large values
    dig = [program("fallocate"), "--dig-holes", str(disk.path / "state" / "data.mdb")]
    await asyncio.to_thread(subprocess.run, dig, check=True)
    assert node.group.replica.engine.size_bytes() < 2 * MIB
    assert measure(node.group.replica).tightest.free == pytest.approx(disk.free_bytes(), abs=MIB)


@pytest.mark.parametrize("copy_on_write", [True, False])
async def test_on_btrfs_the_space_of_deleted_data_is_free_when_it_can_be_used(
    single: GroupCluster, disks: ExitStack, copy_on_write: bool
) -> None:
    disk = disks.enter_context(mounted(single.root / "n1", 256, "btrfs"))
    if not copy_on_write:
        await asyncio.to_thread(subprocess.run, [program("chattr"), "+C", str(disk.path)], check=True)
    single.changes["disk_reserve_bytes"] = 40 * MIB
    await single.start()
    node = await write(single, 12)
    await node.store.execute(lambda view: view.delete_range(b"k1", b"l"))
    await node.group.flushing.flush()
    replica = node.group.replica
    counted = measure(replica).tightest.free - disk.free_bytes()
    assert counted == pytest.approx(0 if copy_on_write else 12 * MIB, abs=4 * MIB)
    if copy_on_write:
        with (disk.path / "ballast").open("wb") as ballast:
            os.posix_fallocate(ballast.fileno(), 0, disk.free_bytes() - 55 * MIB)

        async def compacted() -> bool:
            await single.put(b"small", b"1")
            return replica.engine.size_bytes() < 2 * MIB

        await eventually(compacted, pause=0.1)
        await single.put(b"small", b"2")
        await single.stop()
        await single.start()
        assert (await single.get(b"small"), await single.get(b"k0")) == (b"2", incompressible(MIB // 2))


@pytest.mark.parametrize("full", ["log", "state", ""])
async def test_each_file_system_is_watched(single: GroupCluster, disks: ExitStack, full: str) -> None:
    data = single.root / "n1"
    made = {"": disks.enter_context(mounted(data, 32))} | own_disks(disks, data, "mount point")
    await single.start()
    node = await single.leader()
    made[full].fill(leave_bytes=MIB // 2)
    await eventually(lambda: f"0 MiB free in {data / full}," in node.control.status().problem)
    made[full].empty()
    await eventually(lambda: not node.control.status().problem)


async def test_a_disk_that_fills_up_gets_the_space_of_the_log_without_a_write(
    single: GroupCluster, disks: ExitStack
) -> None:
    """Otherwise the node would wait for a flush, and refuse the writes that cause one."""
    disk = disks.enter_context(mounted(single.root / "n1", 32))
    single.changes["log_retain"] = 1000
    await single.start()
    node = await write(single, 5)
    assert node.control.status().first_log_index == 1
    disk.fill(leave_bytes=MIB)
    await eventually(lambda: node.control.status().first_log_index > 10)
    await eventually(lambda: not node.control.status().problem)


async def test_entries_that_were_kept_for_a_transfer_are_truncated_without_a_write(single: GroupCluster) -> None:
    await single.start()
    log = (await single.leader()).group.replica.log
    log.kept_after = 3
    await write(single, 2)
    assert log.first_index() <= 4
    log.kept_after = None
    await eventually(lambda: log.first_index() > 4)


# -- log/ and state/ on disks of their own ----------------------------------------------------------------------------


async def left_behind(cluster: GroupCluster, mebibytes: int) -> RunningNode:
    """Stop n3, write until no log has the entries that it needs, and return the leader, which is n1."""
    await cluster.start()
    await cluster.put(b"first", b"1")
    await cluster.converged()
    await cluster.stop("n3")
    await write(cluster, mebibytes)
    await cluster.lead("n1")
    unknown_to_n3 = cluster.running["n1"].control.status().last_log_index
    leader = await write(cluster, 1)
    logs = [node.group.replica.log for node in cluster.running.values()]
    await eventually(lambda: all(log.first_index() > unknown_to_n3 for log in logs))
    return leader


@pytest.mark.parametrize("form", ["mount point", "link"])
async def test_snapshots_are_installed_on_the_disk_of_the_state(
    three: GroupCluster, disks: ExitStack, form: str
) -> None:
    for name in ("n1", "n3"):
        disks.enter_context(mounted(three.root / name, 4))  # too small for a snapshot
        state = own_disks(disks, three.root / name, form)["state"].path
    await left_behind(three, 6)
    await three.start("n3")
    await three.converged()
    assert three.running["n3"].group.snapshots.installed
    assert (state / "data.mdb").stat().st_size > 6 * MIB
    assert (state / "lost+found").is_dir()
    assert (three.root / "n3" / "state").is_symlink() == (form == "link")


async def test_watchers_hear_of_a_snapshot(three: GroupCluster) -> None:
    """It can bring the address of the leader and the format version, without which no request is forwarded."""
    await left_behind(three, 1)
    await three.start("n3")
    n3, installed = three.running["n3"], []
    n3.control.watch(lambda: installed.append(n3.group.snapshots.installed))
    await eventually(lambda: n3.group.snapshots.installed > 0)
    assert any(installed)


@pytest.mark.parametrize("form", ["mount point", "link"])
async def test_restore_and_recover_use_the_disks(single: GroupCluster, disks: ExitStack, form: str) -> None:
    await single.start()
    await single.put(b"k", b"v")
    backup = b"".join([part async for part in (await single.leader()).control.backup()])
    await single.stop()
    single.wipe("n1")
    data, address = single.root / "n1", single.members["n1"].address
    made = own_disks(disks, data, form)
    with pytest.raises(Corruption):
        restore(BackupReader(io.BytesIO(backup[:-5]), "file"), data, "n1", address)
    assert [os.listdir(disk.path) for disk in made.values()] == [["lost+found"]] * 2
    restore(BackupReader(io.BytesIO(backup), "file"), data, "n1", address)
    assert (made["state"].path / "data.mdb").exists()
    assert list(made["log"].path.glob("*.segment"))
    recover(data, address)
    await single.start()
    assert await single.get(b"k") == b"v"
    await single.stop()
    (data / "identity.json").unlink()
    with pytest.raises(DataDirectoryError, match="is not empty: it contains log, state"):
        restore(BackupReader(io.BytesIO(backup), "file"), data, "n1", address)


def test_a_link_to_a_missing_disk_is_named(tmp_path: Path) -> None:
    (tmp_path / "state").symlink_to(tmp_path / "unmounted")
    with pytest.raises(DataDirectoryError, match=r"state is a link to .*unmounted, which does not exist"):
        DataDirectory.open(tmp_path, "n1")


# -- members that cannot catch up -------------------------------------------------------------------------------------


def stuck(leader: RunningNode) -> str:
    """Return why n3 cannot catch up."""
    status = leader.control.status()
    reason = next(member.stuck for member in status.members if member.id == "n3")
    assert status.facts["cannot_catch_up"].get("n3", "") == reason
    assert status.facts["cannot_catch_up_codes"].keys() == status.facts["cannot_catch_up"].keys()
    return reason


async def test_a_member_without_space_for_the_snapshot_is_reported_and_does_not_hold_back_the_log(
    three: GroupCluster, disks: ExitStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(snapshots, "_LONGEST_SEND_PAUSE_SECONDS", 0.05)
    disk = disks.enter_context(mounted(three.root / "n3", 32))
    leader = await left_behind(three, 6)
    disk.fill(leave_bytes=5 * MIB)
    await three.start("n3")
    await eventually(lambda: stuck(leader).startswith("it has no space for the snapshot: 6 MiB are needed"))
    await eventually(lambda: leader.group.replica.log.kept_after is None)
    disk.empty()
    await three.converged()
    await eventually(lambda: not stuck(leader))


async def test_transfers_that_fail_again_and_again_are_reported(
    three: GroupCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: object) -> None:
        raise OSError(5, "Input/output error")

    monkeypatch.setattr(IncomingFiles, "open", fail)
    leader = await left_behind(three, 1)
    await three.start("n3")
    await eventually(lambda: "was interrupted: [Errno 5] Input/output error" in stuck(leader), timeout=60)


async def test_a_member_that_acknowledges_nothing_is_reported(
    three: GroupCluster, disks: ExitStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(stragglers, "STALL_SECONDS", 0.5)
    disk = disks.enter_context(mounted(three.root / "n3", 8))
    three.changes["log_retain"] = 1000
    await three.start()
    await three.lead("n1")
    await three.converged()
    disk.fill()
    leader = await write(three, 1)
    await eventually(lambda: stuck(leader).startswith("it has "))
    disk.empty()
    await eventually(lambda: not stuck(leader))
