"""Nodes that have lost a part of their data directory, and nodes that only seem to."""

import asyncio
import shutil
from collections.abc import Callable
from pathlib import Path

import orjson
import pytest

from elastickv.errors import KvError
from elastickv.raft.types import ConfState, Entry, HardState, Member
from elastickv.runtime.members import acknowledged
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.log.disk_log import DiskLog
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.kit.clusters.group_cluster import GroupCluster, RunningNode, cluster
from tests.kit.eventually import eventually
from tests.kit.ports import free_port


async def start_with_data(nodes: GroupCluster) -> None:
    """Start the nodes, write some data, and wait until the cluster knows all instance IDs."""
    await nodes.start()

    async def known() -> bool:
        return all(member.instance for member in (await nodes.leader()).control.status().members)

    await eventually(known)
    for number in range(10):
        await nodes.put(b"k%d" % number, b"v")
    await nodes.converged()


def delete(*places: str) -> Callable[[Path], None]:
    def lose(directory: Path) -> None:
        for place in places:
            shutil.rmtree(directory / place)

    return lose


def empty_log(directory: Path) -> None:
    delete("log")(directory)
    DiskLog(directory / "log").close()


def old_log(directory: Path) -> None:
    """A copy of the log from before the last entries."""
    log = DiskLog(directory / "log")
    entries = log.entries(log.first_index(), log.last_index() - 3, 1 << 20)
    hard_state, _ = log.initial_state()
    log.close()
    delete("log")(directory)
    log = DiskLog(directory / "log")
    log.persist(HardState(hard_state.term, hard_state.vote, 1), entries)
    log.close()


def damaged_log(directory: Path) -> None:
    """Change a byte of an entry in the middle of the log."""
    (segment,) = (directory / "log").iterdir()
    content = segment.read_bytes()
    position = content.index(b"k5")
    segment.write_bytes(content[:position] + b"?" + content[position + 1 :])


def damaged_log_without_state(directory: Path) -> None:
    damaged_log(directory)
    delete("state")(directory)


@pytest.mark.parametrize("lose", [delete("log"), delete("log", "state"), empty_log, old_log, damaged_log_without_state])
async def test_a_node_without_its_log_neither_votes_nor_becomes_the_leader(
    tmp_path: Path, lose: Callable[[Path], None]
) -> None:
    async with cluster(tmp_path, 1) as nodes:
        await start_with_data(nodes)
        instance = nodes.running["n1"].group.replica.data_dir.instance
        await nodes.stop()
        lose(tmp_path / "n1")
        for _ in range(2):  # a restart does not change this
            await nodes.start()
            node = nodes.running["n1"]
            assert node.control.status().problem.startswith("amnesiac: the "), node.control.status().problem
            assert node.group.replica.data_dir.instance != instance
            # It is the only voter, so its own vote would be a majority.
            node.group.replica.node.campaign()
            node.group.process_ready()
            assert node.control.status().role == "follower"
            with pytest.raises(KvError):
                await node.store.execute(lambda view: view.get(b"k1"))
            await nodes.stop()


async def test_the_only_voter_can_continue_with_the_remaining_data(tmp_path: Path) -> None:
    async with cluster(tmp_path, 1) as nodes:
        await start_with_data(nodes)
        await nodes.stop()
        delete("log")(tmp_path / "n1")
        await nodes.start()
        assert 'set "lost" in identity.json to ""' in nodes.running["n1"].control.status().problem
        await nodes.stop()
        identity = tmp_path / "n1" / "identity.json"
        identity.write_bytes(orjson.dumps(orjson.loads(identity.read_bytes()) | {"lost": ""}))
        for _ in range(2):
            await nodes.start()
            assert await nodes.get(b"k9") == b"v"
            await nodes.put(b"after", b"v")
            assert nodes.running["n1"].control.status().problem == ""
            await nodes.stop()
        # Nodes that join later know it by its present instance, also after they have been restarted.
        address = nodes.add_address("n2")
        await nodes.start()
        await (await nodes.leader()).control.add_voter("n2", address, 0, timeout=20)
        await nodes.stop("n2")
        await nodes.start("n2")
        await nodes.put(b"later", b"v")
        await nodes.converged()


async def test_a_state_that_the_log_can_restore_is_not_a_loss(tmp_path: Path) -> None:
    async with cluster(tmp_path, 1) as nodes:
        await start_with_data(nodes)
        await nodes.stop()
        delete("state")(tmp_path / "n1")
        await nodes.start()
        assert await nodes.get(b"k9") == b"v"
        assert nodes.running["n1"].control.status().problem == ""


async def test_damaged_entries_that_the_state_contains_are_not_a_loss(tmp_path: Path) -> None:
    async with cluster(tmp_path, 1) as nodes:
        await start_with_data(nodes)
        await nodes.stop()
        damaged_log(tmp_path / "n1")
        await nodes.start()
        assert nodes.running["n1"].group.replica.log.damage
        assert await nodes.get(b"k5") == b"v"
        assert nodes.running["n1"].control.status().problem == ""


async def test_a_missing_state_with_a_truncated_log_is_a_loss(tmp_path: Path) -> None:
    async with cluster(
        tmp_path, 1, snapshot_entries=1, log_retain=1, flush_interval=0.02, log_segment_bytes=256
    ) as nodes:
        await start_with_data(nodes)
        log = nodes.running["n1"].group.replica.log
        await eventually(lambda: log.first_index() > 8)
        await nodes.stop()
        delete("state")(tmp_path / "n1")
        await nodes.start()
        assert "the state is missing" in nodes.running["n1"].control.status().problem
        assert not nodes.running["n1"].store.serving


@pytest.mark.parametrize("lose", [delete("log"), delete("log", "state")])
async def test_a_member_that_lost_its_log_is_refused_until_it_is_replaced(
    tmp_path: Path, lose: Callable[[Path], None]
) -> None:
    async with cluster(tmp_path, 3) as nodes:
        await start_with_data(nodes)
        await nodes.stop("n2")
        lose(tmp_path / "n2")
        await nodes.start("n2")
        returned = nodes.running["n2"]
        assert returned.control.status().problem.startswith("amnesiac: ")

        async def refused() -> bool:
            members = (await nodes.leader()).control.status().members
            return {member.id: member.refused for member in members}["n2"] == "amnesiac"

        await eventually(refused)
        await nodes.put(b"during", b"v")
        assert returned.group.replica.view.get(b"during") is None, "it takes part in nothing"
        control = (await nodes.leader()).control
        await control.remove_member("n2", 0)
        await control.add_voter("n2", nodes.members["n2"].address, 0, timeout=20)
        await nodes.converged()
        assert returned.group.replica.view.get(b"during") == b"v"
        await eventually(lambda: returned.control.status().problem == "")
        await nodes.stop("n2")
        await nodes.start("n2")
        assert nodes.running["n2"].control.status().problem == ""
        assert not nodes.running["n2"].group.replica.node.abstaining


async def test_the_leader_detects_a_member_with_an_old_copy_of_its_disk(tmp_path: Path) -> None:
    """The log and the state match each other, so only the later acknowledgements of the node show the loss. Only
    the leader that has received them can notice it, so a busy machine must cause no election."""
    async with cluster(tmp_path, 3, election_timeout=3) as nodes:
        await start_with_data(nodes)
        while (leader := await nodes.leader()) is nodes.running["n2"]:
            await leader.control.transfer_leadership()
        await nodes.stop("n2")
        shutil.copytree(tmp_path / "n2", tmp_path / "copy")
        await nodes.start("n2")
        await nodes.put(b"acknowledged", b"v")
        core, index = leader.group.replica.node, leader.group.replica.machine.index
        await eventually(lambda: core.status().progress["n2"].match >= index)
        await nodes.stop("n2")
        nodes.wipe("n2")
        (tmp_path / "copy").rename(tmp_path / "n2")
        await nodes.start("n2")
        returned = nodes.running["n2"]
        assert returned.group.replica.data_dir.lost == ""
        await eventually(lambda: returned.control.status().problem.startswith("amnesiac: node n2 no longer has"))
        assert returned.group.replica.node.abstaining
        # The other follower must know it, too, because it may become the leader.
        others = [nodes.running[name].group.replica.peers.refused for name in ("n1", "n3")]
        await eventually(lambda: all("n2" in refused and refused["n2"].code == "amnesiac" for refused in others))
        await nodes.put(b"during", b"v")
        control = (await nodes.leader()).control
        await control.remove_member("n2", 0)
        await control.add_voter("n2", nodes.members["n2"].address, 0, timeout=20)
        await eventually(lambda: returned.control.status().problem == "")
        await nodes.converged()
        assert returned.group.replica.view.get(b"during") == b"v"


async def test_a_node_with_an_old_disk_does_not_elect_a_leader_without_acknowledged_writes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The leader that received the acknowledgements is down when the node restarts with the old disk."""
    monkeypatch.setattr(acknowledged, "SECONDS", 0.05)
    async with cluster(tmp_path, 3) as nodes:
        await start_with_data(nodes)
        await nodes.lead("n1")
        copied = nodes.running["n2"].group.replica.node.last_index
        await nodes.stop("n2")
        shutil.copytree(tmp_path / "n2", tmp_path / "copy")
        await nodes.start("n2")
        async with asyncio.timeout(60):
            while nodes.running["n3"].group.replica.node.acknowledged.get("n2", 0) <= copied:
                await nodes.put(b"known to all", b"v")
        await nodes.stop("n3")
        await nodes.put(b"k", b"acknowledged")
        await nodes.stop("n1", "n2")
        nodes.wipe("n2")
        (tmp_path / "copy").rename(tmp_path / "n2")
        await nodes.start("n2", "n3")
        await eventually(lambda: nodes.running["n3"].group.replica.node.doubtful_voters == {"n2"})
        await nodes.start("n1")
        assert await nodes.get(b"k") == b"acknowledged"


async def _restarted(path: Path, *members: Member) -> RunningNode:
    nodes = GroupCluster(path, 1)
    nodes.members |= {member.id: member for member in members}
    await nodes.start()
    try:
        return nodes.running["n1"]
    finally:
        await nodes.stop()


async def test_a_crash_before_the_first_record_of_the_log_is_not_a_loss(tmp_path: Path) -> None:
    """The directory has an identity and may have a cluster ID, but the log does not exist yet or is empty."""
    for step in range(3):
        path = tmp_path / str(step)
        directory = DataDirectory.open(path / "n1", "n1")
        if step:
            directory.set_cluster("c", b"s")
        if step == 2:
            DiskLog(directory.log_dir).close()
        directory.close()
        assert (await _restarted(path)).group.replica.data_dir.lost == ""


async def test_a_crash_while_a_snapshot_was_installed_is_not_a_loss(tmp_path: Path) -> None:
    """The state was already replaced by that of the other node, but the log was not."""
    directory = DataDirectory.open(tmp_path / "n1", "n1")
    directory.set_cluster("c", b"s")
    log = DiskLog(directory.log_dir)
    log.persist(HardState(1, "", 1), [Entry(1, 1, b"")])
    log.close()
    directory.set_log_began()
    engine = LmdbEngine(directory.state_dir)
    engine.write(WriteBatch(Applied(50, 2, writer="another node's instance")))
    engine.close()
    directory.close()
    group = (await _restarted(tmp_path)).group
    assert group.replica.data_dir.lost == ""
    assert group.replica.log.last_index() == 50


async def test_a_node_that_crashed_before_it_knew_of_its_replacement_takes_part(tmp_path: Path) -> None:
    """It received the configuration with a snapshot, so it will not receive it again as an entry."""
    directory = DataDirectory.open(tmp_path / "n1", "n1")
    directory.set_cluster("c", b"s")
    directory.set_lost("the log is missing")
    log = DiskLog(directory.log_dir)
    log.begin()
    log.close()
    members = (Member("n1", f"127.0.0.1:{free_port()}", directory.instance), Member("n2", "127.0.0.1:2", "i2"))
    engine = LmdbEngine(directory.state_dir)
    state = ConfState(voters=("n2",), learners=("n1",), members=members)
    engine.write(WriteBatch(Applied(50, 2, state, 40, writer="i2")))
    engine.close()
    directory.close()
    group = (await _restarted(tmp_path, members[0])).group
    assert (group.replica.data_dir.lost, group.replica.peers.problem, group.replica.node.abstaining) == ("", "", False)
