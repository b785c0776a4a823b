"""Snapshots on small file systems: the leader needs no copy, and a follower deletes its state if it has to."""

import asyncio
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from elastickv.errors import KvError
from elastickv.formats import FormatRange
from elastickv.kv.keyspace import USERS_KEY
from elastickv.raft.types import Kind, Message, SnapshotMeta
from elastickv.runtime.repair import snapshots
from elastickv.storage.data_dir import DataDirectoryError
from elastickv.storage.losses import AWAITS_SNAPSHOT
from elastickv.tools.recovery.directories import recover
from elastickv.transport.snapshot_files import IncomingFiles
from tests.kit.clusters.group_cluster import GroupCluster, RunningNode
from tests.kit.eventually import eventually
from tests.kit.noise import incompressible
from tests.kit.small_disk import SmallDisk, mounted

MIB = 1 << 20
# The leader must stay the same on a busy machine.
SETTINGS = {"election_timeout": 5.0, "flush_interval": 0.05, "log_segment_bytes": 256 << 10, "disk_reserve_bytes": MIB}


@pytest.fixture
def disks(tmp_path: Path) -> Iterator[dict[str, SmallDisk]]:
    with ExitStack() as stack:
        yield {name: stack.enter_context(mounted(tmp_path / name, 32)) for name in ("n1", "n3")}


@pytest.fixture
def gate(monkeypatch: pytest.MonkeyPatch) -> Iterator[threading.Event]:
    """Receivers take no chunk of a snapshot until this is set."""
    opened, write_chunk = threading.Event(), IncomingFiles.write

    def wait(files: IncomingFiles, packet: bytes) -> int:
        while not (opened.wait(0.01) or files.stop.is_set()):
            pass
        return write_chunk(files, packet)

    monkeypatch.setattr(IncomingFiles, "write", wait)
    yield opened
    opened.set()


@pytest.fixture
async def three(
    tmp_path: Path, disks: dict[str, SmallDisk], monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[GroupCluster]:
    monkeypatch.setattr(snapshots, "_LONGEST_SEND_PAUSE_SECONDS", 0.05)
    cluster = GroupCluster(tmp_path, changes=dict(SETTINGS))
    yield cluster
    await cluster.stop()


async def start(cluster: GroupCluster) -> None:
    """Start all nodes, and let n1 become the leader without waiting for the election timeout."""
    await cluster.start()
    n1 = cluster.running["n1"]
    await eventually(lambda: n1.group.replica.node.campaign() or n1.store.serving, pause=0.2)


async def write(cluster: GroupCluster, prefix: bytes, mebibytes: int) -> None:
    for number in range(4 * mebibytes):
        await cluster.put(b"%s%d" % (prefix, number), incompressible(MIB // 4))


async def n3_needs_a_snapshot(cluster: GroupCluster) -> RunningNode:
    """Leave 4 MiB on all nodes and n3 stopped. Return the leader n1, which alone has truncated its log."""
    await start(cluster)
    await cluster.put(USERS_KEY, b"users")
    await write(cluster, b"k", 4)
    await cluster.converged()
    await cluster.stop("n3")
    await cluster.put(b"k0", b"new")
    await cluster.put(b"last", b"acknowledged")
    leader = cluster.running["n1"]
    index = await leader.control.snapshot()
    await eventually(lambda: leader.control.status().first_log_index > index)
    return leader


def stuck(leader: RunningNode) -> str:
    return leader.control.status().facts["cannot_catch_up"].get("n3", "")


async def assert_n3_has_everything(cluster: GroupCluster) -> None:
    await cluster.put(b"afterwards", b"1")
    await cluster.converged()
    node = cluster.running["n3"]
    view = node.group.replica.view
    assert (view.get(b"k0"), view.get(b"k15"), view.get(b"last")) == (b"new", incompressible(MIB // 4), b"acknowledged")
    await eventually(lambda: not node.control.status().problem)


async def test_the_leader_needs_no_space_and_a_follower_with_space_keeps_its_state(
    three: GroupCluster, disks: dict[str, SmallDisk], caplog: pytest.LogCaptureFixture
) -> None:
    await n3_needs_a_snapshot(three)
    disks["n1"].fill(leave_bytes=3 * MIB)
    await three.start("n3")
    await assert_n3_has_everything(three)
    assert three.running["n3"].group.snapshots.installed
    assert "deleted the old state" not in caplog.text


@pytest.mark.parametrize("reason", ["the member has taken nothing of it", "need more space than the leader has"])
async def test_a_transfer_ends_before_the_state_of_the_leader_grows_too_much(
    three: GroupCluster,
    disks: dict[str, SmallDisk],
    gate: threading.Event,
    monkeypatch: pytest.MonkeyPatch,
    reason: str,
) -> None:
    leader = await n3_needs_a_snapshot(three)
    disks["n1"].fill(leave_bytes=9 * MIB)  # too little to set the snapshot aside once the state has grown
    await three.start("n3")
    await eventually(lambda: any((three.root / "n3" / "incoming").iterdir()))
    snapshot = leader.group.snapshots._sending["n3"].snapshot
    if "nothing" in reason:
        monkeypatch.setattr(snapshots, "_STALL_SECONDS", 0.1)
    await write(three, b"k1", 2)
    await leader.group.flushing.flush()
    if "space" in reason:
        disks["n1"].fill(leave_bytes=MIB + MIB // 8)
    await eventually(lambda: not leader.group.replica.engine._environment._copies)
    with pytest.raises(KvError, match=reason):
        snapshot.read("data.mdb", 0, 1, threading.Event())
    disks["n1"].empty()
    gate.set()
    await assert_n3_has_everything(three)


async def test_a_follower_without_its_state_restarts_votes_and_gets_the_snapshot_from_the_next_leader(
    three: GroupCluster, disks: dict[str, SmallDisk], gate: threading.Event
) -> None:
    await n3_needs_a_snapshot(three)
    disks["n3"].fill(leave_bytes=3 * MIB)
    await three.start("n3")
    before = three.running["n3"].group.replica
    await eventually(lambda: before.awaits_snapshot and before.engine.size_bytes() < MIB)
    instance, last_index = before.data_dir.instance, before.node.last_index
    await three.stop("n3", "n1")
    with pytest.raises(DataDirectoryError, match="has deleted its old state"):
        recover(three.root / "n3", three.members["n3"].address)

    await three.start("n3")
    node = three.running["n3"]
    replica = node.group.replica
    # n2 needs the vote of n3. It has all entries that n3 lacks, but these are of no use without the state.
    await eventually(lambda: replica.node.leader == "n2" and any((three.root / "n3" / "incoming").iterdir()))
    assert three.running["n2"].control.status().first_log_index <= last_index
    assert (replica.data_dir.instance, replica.data_dir.lost, replica.node.last_index) == (instance, "", last_index)
    assert node.control.status().problem == AWAITS_SNAPSHOT
    assert (replica.view.get(b"k15"), replica.view.get(USERS_KEY)) == (None, b"users")
    readable: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
    node.store.read_locally(readable.set_result)
    assert not await readable
    with pytest.raises(KvError, match="has deleted its old state"):
        await anext(node.control.backup())

    gate.set()
    await assert_n3_has_everything(three)
    await three.stop("n3")
    await three.start("n3")
    await assert_n3_has_everything(three)


async def test_a_follower_keeps_its_state_if_the_snapshot_has_format_1(
    three: GroupCluster, disks: dict[str, SmallDisk]
) -> None:
    three.formats = dict.fromkeys(three.members, FormatRange(1, 1))
    leader = await n3_needs_a_snapshot(three)
    disks["n3"].fill(leave_bytes=3 * MIB)
    await three.start("n3")
    await eventually(lambda: "for a snapshot of format 1" in stuck(leader))
    assert three.running["n3"].group.replica.view.get(b"k15")


async def test_a_follower_deletes_its_state_only_when_it_is_safe_and_helps(three: GroupCluster) -> None:
    await start(three)
    await three.put(b"k", b"v")
    await three.converged()
    leader = (await three.leader()).group.replica.node
    group = next(node.group for node in three.running.values() if not node.store.serving)

    async def answer(index: int, term: int, lacking_bytes: int = 1) -> str:
        node = group.replica.node
        await eventually(lambda: node.durable_index == node.last_index)
        meta = SnapshotMeta(index, leader.term, leader.conf_state)
        return await group.make_room(Message(Kind.SNAPSHOT, node.id, leader.id, term, snapshot=meta), lacking_bytes)

    assert await answer(1000, leader.term, MIB) == "deleting its old state would not be enough"
    assert await answer(1000, leader.term - 1) == "it deletes its old state only for its leader"
    assert await answer(group.replica.node.last_index, leader.term) == "it does not need the snapshot"
    assert group.replica.view.get(b"k") == b"v"
    assert not group.replica.awaits_snapshot
