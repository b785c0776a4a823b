"""Without a timeout, adding a voter lasts as long as the new member makes progress."""

import asyncio
import math

import pytest

from elastickv.errors import KvError
from elastickv.long_work import Kind
from elastickv.problems import Code
from elastickv.runtime.operations import member_changes
from tests.kit.clusters.group_cluster import cluster
from tests.kit.event_loop import pass_time
from tests.kit.eventually import eventually


@pytest.fixture
async def nodes(tmp_path, monkeypatch):
    """A leader, and the address of n2, which does not run."""
    monkeypatch.setattr(member_changes, "STALL_SECONDS", 3)
    async with cluster(tmp_path, 1) as nodes:
        await nodes.start()
        await nodes.put(b"k", b"v")
        nodes.add_address("n2")
        yield nodes


async def add(nodes, timeout=math.inf):
    leader = await nodes.leader()
    task = asyncio.create_task(leader.control.add_voter("n2", nodes.members["n2"].address, 0, timeout=timeout))
    await eventually(lambda: "n2" in leader.group.replica.peers.members or task.done())
    return task


def transfer(nodes):
    work = nodes.running["n1"].group.replica.long_work.begin(Kind.SENDING_SNAPSHOT, "n2")
    work.begin_step("sending", 1000)
    return work


async def test_a_transfer_may_take_any_time_but_not_fail_at_the_same_place_for_ever(nodes):
    with transfer(nodes) as work:
        adding = await add(nodes)
        for _ in range(10):
            work.advance(10)
            await pass_time(1)
    assert not adding.done()
    for _ in range(5):
        with transfer(nodes) as work:
            work.advance(50)
            await pass_time(1)
    with pytest.raises(KvError, match="has made no progress for 3 s: no node has answered as n2 at") as caught:
        adding.result()
    assert caught.value.code is Code.TIMED_OUT


async def test_a_timeout_also_ends_the_wait_for_a_transfer_that_makes_progress(nodes, monkeypatch):
    monkeypatch.setattr(member_changes.MemberChanges, "_obstacle", lambda *_: "")
    with transfer(nodes) as work:
        adding = await add(nodes, timeout=60)
        work.advance(10)
        asyncio.get_running_loop().skipped += 60
        with pytest.raises(KvError, match=r"it is catching up \(snapshot for n2, sending: 10 B of 1 kB"):
            await adding


async def test_a_request_is_repeated_while_the_first_one_still_waits(nodes, monkeypatch):
    monkeypatch.setattr(member_changes, "STALL_SECONDS", 120)
    requests = [await add(nodes) for _ in range(3)]
    await nodes.start("n2")
    assert len(set(await asyncio.gather(*requests))) == 1
    assert "n2" in nodes.running["n1"].group.replica.peers.voters


async def test_a_request_with_a_wrong_address_does_not_block_the_next_one(nodes):
    leader = await nodes.leader()
    wrong = asyncio.create_task(leader.control.add_voter("n2", nodes.add_address("n9"), 0, timeout=1000))
    await eventually(lambda: "n2" in leader.group.replica.peers.members)
    await nodes.start("n2")
    await leader.control.add_voter("n2", nodes.members["n2"].address, 0, timeout=60)
    with pytest.raises(KvError, match="removed or moved"):
        await wrong
