"""An operator sets the cluster time to the clocks of a majority. tests/kit/sim/time_corrections.py adds faults."""

import asyncio
import time
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.keyspace import BACKUP_KEY, read_u64, u64
from tests.kit.clusters.group_cluster import GroupCluster, RunningNode
from tests.kit.eventually import eventually
from tests.kit.fakes.clock import OffClock

ERROR_MS = 8 * 3_600_000


@pytest.fixture
async def cluster(tmp_path: Path) -> AsyncIterator[GroupCluster]:
    """Its clocks are ahead, and it has not started yet."""
    clocks = {name: OffClock(ERROR_MS) for name in ("n1", "n2", "n3")}
    made = GroupCluster(tmp_path, changes={"log_retain": 0}, clocks=clocks)
    yield made
    await made.stop()


async def repair_clocks(cluster: GroupCluster) -> RunningNode:
    """Return the leader as soon as it has noticed this."""
    await cluster.put(b"k", b"v")
    for clock in cluster.clocks.values():
        clock.off_ms = 0
    await eventually(lambda: any(facts(node)["time_error_seconds"] for node in cluster.running.values()))
    return await cluster.leader()


def facts(node: RunningNode):
    return node.control.status().facts


def hours_ahead(node: RunningNode) -> int:
    return round((node.group.replica.clock.wall_ms() / 1000 - time.time()) / 3600)


async def timestamp(cluster: GroupCluster) -> int:
    await cluster.put(b"k", b"v")
    return (await cluster.leader()).group.replica.view.last_timestamp


async def test_a_member_that_was_down_leads_with_the_corrected_time(cluster: GroupCluster) -> None:
    await cluster.start()
    stamps = [await timestamp(cluster)]
    await cluster.converged()
    await cluster.stop("n3")
    await cluster.put(BACKUP_KEY, u64(cluster.clocks["n1"].wall_ms()))
    leader = await repair_clocks(cluster)
    planned = await leader.control.correct_time(dry_run=True)
    assert hours_ahead(leader) == round((planned.before_ms - planned.after_ms) / 3_600_000) == 8
    done = await leader.control.correct_time()
    assert hours_ahead(leader) == 0
    assert facts(leader)["timestamp_lead_ms"] == done.before_ms - done.after_ms
    assert read_u64(await cluster.get(BACKUP_KEY)) == done.after_ms
    stamps.append(await timestamp(cluster))
    await leader.control.snapshot()
    await cluster.start("n3")
    await cluster.converged()
    assert cluster.running["n3"].group.snapshots.installed
    await cluster.lead("n3")
    stamps.append(await timestamp(cluster))
    assert [hours_ahead(node) for node in cluster.running.values()] == [0, 0, 0]
    await cluster.stop()
    await cluster.start()
    stamps.append(await timestamp(cluster))
    assert hours_ahead(await cluster.leader()) == 0
    assert stamps == sorted(set(stamps))


async def test_a_single_node_is_corrected_in_both_directions(tmp_path: Path) -> None:
    clock = OffClock()
    cluster = GroupCluster(tmp_path, size=1, clocks={"n1": clock})
    await cluster.start()
    try:
        node = await cluster.leader()
        for hours in (8, -3, 0):
            clock.off_ms = hours * 3_600_000
            assert facts(node)["agreeing_clocks"] == ["n1"]
            await node.control.correct_time()
            assert hours_ahead(node) == hours
            again = await node.control.correct_time()
            assert again.before_ms == again.after_ms
    finally:
        await cluster.stop()


async def test_it_is_refused_without_a_majority_of_clocks_and_on_followers(cluster: GroupCluster) -> None:
    await cluster.start()
    await cluster.put(b"k", b"v")
    cluster.clocks["n1"].off_ms, cluster.clocks["n2"].off_ms = 0, 60_000
    leader = await cluster.leader()
    await eventually(lambda: leader.group.replica.clock.error(("n1", "n2", "n3")) is None)
    for node in cluster.running.values():
        with pytest.raises(KvError) as refused:
            await node.control.correct_time()
        assert refused.value.fault is (Fault.CONFLICT if node is leader else Fault.NOT_LEADER)
    assert (hours_ahead(leader), facts(leader)["time_error_seconds"]) == (8, 0)


async def test_the_time_stays_while_expired_keys_are_left_and_when_the_write_fails(cluster: GroupCluster) -> None:
    await cluster.start()
    leader = await repair_clocks(cluster)
    executor = leader.group.executor
    executor.hooks.before_setting_time_back.append(lambda _: False)
    with pytest.raises(KvError, match="expired Redis keys"):
        await leader.control.correct_time(timeout=0.1)
    assert hours_ahead(leader) == 8
    executor.hooks.before_setting_time_back.clear()
    executor.refusal = KvError(Fault.DISK_FULL, "the log is full")
    with pytest.raises(KvError, match="the log is full"):
        await leader.control.correct_time()
    assert hours_ahead(leader) == 8
    executor.refusal = None

    await cluster.stop(*(name for name, node in cluster.running.items() if node is not leader))
    correction = asyncio.create_task(leader.control.correct_time())
    await eventually(lambda: not leader.store.serving)
    assert hours_ahead(leader) == 8, "the correction is in its log, but not committed"
    correction.cancel()
