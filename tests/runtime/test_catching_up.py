"""A member that was absent catches up from the log: what the nodes keep for it, and how it gets the entries."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from elastickv.raft.types import Entry, Kind
from elastickv.runtime.disk.truncation import Amount
from elastickv.runtime.repair import catching_up, snapshots
from elastickv.thresholds import THRESHOLDS
from tests.kit.clusters.group_cluster import GroupCluster, RunningNode
from tests.kit.compiled import needs_source
from tests.kit.eventually import eventually
from tests.kit.fakes.slow_flushes import SlowFlushes
from tests.kit.noise import incompressible
from tests.kit.small_disk import mounted

KIB, MIB = 1 << 10, 1 << 20
SMALL = {
    "flush_interval": 0.02,
    "least_log_retain": 2,
    "least_log_retain_bytes": 16 * KIB,
    "snapshot_entries": 1,
    "log_segment_bytes": 64 * KIB,
    "log_cache_bytes": 0,
}


@pytest.fixture
def disks() -> Iterator[ExitStack]:
    with ExitStack() as stack:
        yield stack


@pytest.fixture
async def three(tmp_path: Path, disks: ExitStack, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[GroupCluster]:
    monkeypatch.setattr("elastickv.runtime.members.acknowledged.SECONDS", 0.05)
    monkeypatch.setattr(THRESHOLDS, "log_mark_bytes", 1)
    cluster = GroupCluster(tmp_path, changes=dict(SMALL))
    yield cluster
    await cluster.stop()


async def write(cluster: GroupCluster, count: int, size: int = 8 * KIB, keys: int = 1000) -> None:
    """Write entries, and wait until all running nodes have flushed them."""
    for number in range(count):
        await cluster.put(b"k%d" % (number % keys), incompressible(size))
    await cluster.converged()
    for node in cluster.running.values():
        await node.group.flushing.flush()
        node.group.flushing.check_space()


async def without_n3(cluster: GroupCluster, state_mebibytes: int = 4) -> int:
    """Start with a state of this size, stop n3, and return its last entry."""
    await cluster.start()
    await cluster.lead("n1")
    for number in range(state_mebibytes):
        await cluster.put(b"large%d" % number, incompressible(MIB))
    await write(cluster, 3)
    last = cluster.running["n3"].group.replica.log.last_index()
    await cluster.stop("n3")
    return last


def first_indexes(cluster: GroupCluster) -> list[int]:
    return [node.group.replica.log.first_index() for node in cluster.running.values()]


def seconds_left(leader: RunningNode) -> float | None:
    return leader.control.status().facts["absence_seconds_left"]["n3"]


async def snapshots_for_n3(cluster: GroupCluster) -> int:
    await cluster.start("n3")
    await cluster.converged()
    return cluster.running["n3"].group.snapshots.installed


async def test_an_absent_member_catches_up_from_the_log_which_is_then_short_again(three: GroupCluster) -> None:
    last = await without_n3(three)
    await write(three, 40)
    leader = await three.leader()
    await eventually(lambda: (seconds_left(leader) or 0) > 0)
    assert await snapshots_for_n3(three) == 0
    await write(three, 1)
    await eventually(lambda: min(first_indexes(three)) > last + 30)


async def test_a_restarted_follower_that_becomes_the_leader_has_the_entries_too(three: GroupCluster) -> None:
    await without_n3(three)
    await write(three, 20)
    await three.stop("n2")
    await three.start("n2")
    await write(three, 20)
    await three.lead("n2")
    await write(three, 5)
    await three.stop("n1")
    await three.start("n3")
    await three.put(b"after", b"1")
    await three.converged()
    assert three.running["n3"].group.snapshots.installed == 0


@pytest.mark.parametrize(
    ("limit", "count"), [({}, 100), ({"log_retain": 10}, 20), ({"log_retain_bytes": 64 * KIB}, 20)], ids=str
)
async def test_the_log_is_limited_by_the_size_of_the_data_and_by_the_flags(
    three: GroupCluster, limit: dict[str, int], count: int
) -> None:
    three.changes |= limit
    last = await without_n3(three, state_mebibytes=1)
    await write(three, count, keys=3)
    await eventually(lambda: min(first_indexes(three)) > last + 1)
    assert seconds_left(await three.leader()) == 0
    assert await snapshots_for_n3(three) == 1


async def test_the_time_that_is_left_follows_from_the_rate_and_the_nearest_limit(three: GroupCluster) -> None:
    three.changes["log_retain"] = 1000
    last = await without_n3(three)
    await write(three, 10)
    leader = await three.leader()
    lacking, growth = leader.group.replica.log.last_index() - last, leader.group.catching_up._growth

    def at_rate(entries: int, size_bytes: int) -> float | None:
        growth.clear()
        growth.extend([(0, Amount(0, 0)), (10, Amount(10 * entries, 10 * size_bytes))])
        return seconds_left(leader)

    assert at_rate(2, 100) == pytest.approx((1000 - lacking) / 2, abs=2)
    assert at_rate(1, 100 * KIB) == pytest.approx(20, abs=3)  # half of the state's 4 MiB
    assert at_rate(0, 0) is None
    assert three.running["n2"].control.status().facts["absence_seconds_left"] == {}


async def test_the_kept_log_leaves_a_small_disk_its_room(three: GroupCluster, disks: ExitStack) -> None:
    disk = disks.enter_context(mounted(three.root / "n1", 32))
    three.changes["disk_reserve_bytes"] = MIB
    last = await without_n3(three, state_mebibytes=8)
    n1, n2 = three.running["n1"].group, three.running["n2"].group
    await eventually(lambda: n1.replica.log.size_bytes() < 3 * MIB)
    disk.fill(leave_bytes=4 * MIB)
    for _ in range(12):
        await write(three, 8, 32 * KIB, keys=2)
        assert not n1.reserve.scarce
    assert n2.replica.log.first_index() <= last + 1 < n1.replica.log.first_index()


async def test_the_entries_for_a_snapshot_do_not_fill_the_disk_of_the_log(tmp_path: Path, disks: ExitStack) -> None:
    disks.enter_context(mounted(tmp_path / "n1" / "log", 8))
    single = GroupCluster(tmp_path, size=1, changes=SMALL | {"disk_reserve_bytes": 2 * MIB})
    await single.start()
    try:
        node = await single.leader()
        node.group.replica.log.kept_after = 1
        await write(single, 40, 64 * KIB, keys=2)
        assert node.group.replica.log.first_index() <= 2
        for _ in range(100):
            await node.store.execute(lambda view: view.put(b"k", incompressible(64 * KIB)))  # raises if it is refused
    finally:
        await single.stop()


UNFLUSHED_BYTES = 128 * KIB
LITTLE_MEMORY = {"memtable_bytes": UNFLUSHED_BYTES // 8, "max_append_bytes": 16 * KIB, "flush_chunk_keys": 1}


async def test_a_member_applies_entries_only_as_fast_as_it_flushes_and_shows_its_progress(three: GroupCluster) -> None:
    three.changes |= LITTLE_MEMORY | {"max_inflight_bytes": 32 * KIB}
    await without_n3(three)
    await write(three, 100)
    await three.start("n3")
    leader, n3 = await three.leader(), three.running["n3"]
    work = n3.group.replica.long_work
    with SlowFlushes(n3) as flushes:
        await eventually(lambda: n3.group.flushing.backlog.is_full)
        await eventually(lambda: n3.group.replica.node.commit == leader.group.replica.node.commit)
        await eventually(lambda: work.progress() and work.progress()[0].total_bytes > 600 * KIB)
        assert n3.group.replica.view.unflushed_bytes < UNFLUSHED_BYTES
        (before,) = work.progress()
        assert (before.kind, before.member) == ("sending_log", "n3")
        assert before.total_bytes < 900 * KIB

        stopped_at, flushes_before = n3.group.replica.machine.index, n3.group.flushing.flushes
        while n3.group.replica.machine.index == stopped_at:
            await flushes.allow_one()
            await asyncio.sleep(0.1)
        assert n3.group.flushing.flushes - flushes_before <= 1
        await eventually(lambda: work.progress()[0].done_bytes > before.done_bytes)
        assert n3.group.replica.view.unflushed_bytes < UNFLUSHED_BYTES
    await three.converged()
    await eventually(lambda: not work.progress())
    assert n3.group.snapshots.installed == 0


@needs_source
async def test_after_a_snapshot_the_entries_stay_while_the_member_catches_up_despite_the_flags(
    three: GroupCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    three.changes |= LITTLE_MEMORY | {"log_retain": 0}
    await without_n3(three, state_mebibytes=0)
    await write(three, 10)
    assert await snapshots_for_n3(three) == 1
    leader, n3 = await three.leader(), three.running["n3"]
    log, deliver = leader.group.replica.log, n3.group.deliver
    await eventually(lambda: log.kept_after is not None)
    n3.group.deliver = lambda message: None if message.kind is Kind.APPEND else deliver(message)
    for number in range(10):
        await three.put(b"k%d" % number, incompressible(8 * KIB))
    await eventually(lambda: log.caught_up_to is not None)
    monkeypatch.setattr(snapshots, "_KEEP_SECONDS", 0.0)
    await eventually(lambda: log.kept_after is None)
    await leader.control.snapshot()
    await leader.store.execute(lambda view: view.put(b"after", b"the truncation"))
    assert log.first_index() <= n3.group.replica.log.last_index() + 1

    monkeypatch.setattr(catching_up, "PATIENCE_SECONDS", 0.0)
    await eventually(lambda: log.first_index() > n3.group.replica.log.last_index() + 1)


async def test_the_leader_reads_old_entries_in_slices(three: GroupCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    await without_n3(three)
    await write(three, 40, size=10)
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 0)
    monkeypatch.setattr(THRESHOLDS, "append_entries", 4)
    log, in_this_turn, counts = (await three.leader()).group.replica.log, [], []
    read = log.entries

    def counting(low: int, high: int, max_bytes: int) -> list[Entry]:
        entries = read(low, high, max_bytes)
        in_this_turn.extend(entries)
        counts.append(len(in_this_turn))
        asyncio.get_running_loop().call_soon(in_this_turn.clear)
        return entries

    monkeypatch.setattr(log, "entries", counting)
    assert await snapshots_for_n3(three) == 0
    assert max(counts) == 4
