"""When entries are proposed, which go only to a majority, and when the other followers receive them."""

import asyncio

import pytest

from elastickv.runtime import pacing
from elastickv.thresholds import THRESHOLDS
from tests.kit.clusters.group_cluster import cluster
from tests.kit.eventually import eventually

HOUR = 3600.0


@pytest.fixture(autouse=True)
def _rare_batches(monkeypatch):
    monkeypatch.setattr(pacing, "BATCH_SECONDS", HOUR)


async def followers_with_write(nodes, value=b"v"):
    """Write, and return to how many followers the leader has sent the entry when it proposed it."""
    leader = await nodes.leader()
    group = leader.group
    write = asyncio.ensure_future(leader.store.execute(lambda view: view.put(b"k", value)))
    await asyncio.sleep(0)
    group.executor.seal()
    status = group.replica.node.status()
    await write
    return sum(progress.next > status.last_index for id, progress in status.progress.items() if id != status.id)


async def without_one_follower(nodes):
    """Start the nodes, and let the last commit happen without one follower, which then catches up."""
    await nodes.start("n1", "n2", "n3")
    leader = await nodes.leader()
    await nodes.put(b"k", b"first")
    await nodes.converged()
    slow = next(node for node in nodes.running.values() if node is not leader)
    slow.group.replica.pause()
    await nodes.put(b"k", b"second")
    slow.group.replica.resume()
    await nodes.converged()
    return leader, slow


@pytest.mark.parametrize(
    ("delay", "value", "followers"), [(HOUR, 1, 1), (HOUR, THRESHOLDS.paced_entry_bytes, 2), (0, 1, 2)]
)
async def test_only_small_entries_in_quick_succession_are_delayed(tmp_path, delay, value, followers):
    async with cluster(tmp_path, minority_delay=delay) as nodes:
        await without_one_follower(nodes)
        assert await followers_with_write(nodes, bytes(value)) == followers
        await nodes.converged()


async def test_an_entry_goes_to_all_when_a_batch_is_due(tmp_path, monkeypatch):
    monkeypatch.setattr(pacing, "BATCH_SECONDS", 0.0)
    async with cluster(tmp_path, minority_delay=HOUR) as nodes:
        await without_one_follower(nodes)
        assert await followers_with_write(nodes) == 2


@pytest.mark.parametrize("request_", ["read", "wait"])
async def test_nothing_is_delayed_while_requests_wait_for_the_minority(tmp_path, monkeypatch, request_):
    monkeypatch.setattr(pacing, "HURRY_SECONDS", HOUR)
    async with cluster(tmp_path, minority_delay=HOUR) as nodes:
        leader, slow = await without_one_follower(nodes)
        if request_ == "read":
            await slow.store.read_barrier()
        else:
            for hook in leader.store.hooks.before_waiting_for_all:
                hook()
        assert await followers_with_write(nodes) == 2


async def test_the_timer_sends_an_entry_that_the_majority_does_not_commit(tmp_path):
    """Without ticks, which would send it, too."""
    async with cluster(tmp_path, minority_delay=0.02) as nodes:
        leader, slow = await without_one_follower(nodes)
        leader.group._tick_handle.cancel()
        (fast,) = (node for node in nodes.running.values() if node is not leader and node is not slow)
        fast.group.replica.pause()
        leader.group._pacing._proposed_at = float("inf")
        assert await followers_with_write(nodes) == 1
        fast.group.replica.resume()
        await eventually(lambda: slow.group.replica.node.last_index == leader.group.replica.node.last_index)


async def test_a_tick_proposes_only_a_batch_that_has_waited_since_the_tick_before(tmp_path):
    async with cluster(tmp_path) as nodes:
        await nodes.start_steady()
        group = (await nodes.leader()).group
        view = group.replica.view
        await nodes.put(b"k", b"first")
        group._tick_handle.cancel()
        await eventually(lambda: not view.forming and not view.inflight)
        view.put(b"k", b"second")
        for waits in (True, False):
            group._ticked_at -= 1.5 * group.replica.settings.tick_interval
            group._tick()
            group._tick_handle.cancel()
            assert (b"k" in view.forming.puts) == waits
