"""Clusters with TCP: creation, replication, lost disks, snapshots, leadership transfers and membership changes."""

import asyncio
import shutil
import threading
import time
from pathlib import Path
from unittest import mock

import pytest

from elastickv.errors import Fault, KvError
from elastickv.runtime.disk import faults as disk_faults
from elastickv.runtime.identity.peers import REMOVED
from elastickv.runtime.members.membership import Membership
from elastickv.runtime.settings import GroupSettings
from elastickv.storage.codec import decode_conf_change
from elastickv.transport import handshake
from elastickv.transport.base import Hello, Refusal
from elastickv.transport.dialing import MESSAGES, Dialer
from elastickv.transport.settings import TransportSettings
from tests.kit.clusters.group_cluster import GroupCluster, cluster
from tests.kit.clusters.transport_worlds import RecordingInbox
from tests.kit.eventually import eventually


async def test_the_first_node_alone_does_not_create_the_cluster(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start("n1")
        await eventually(lambda: "waiting for a majority" in nodes.running["n1"].control.status().problem)
        assert nodes.running["n1"].control.status().problem.code == "awaits_majority"
        hello = nodes.running["n1"].group.hello()
        assert (hello.fresh, hello.promised_to) == (True, "")
        with pytest.raises(KvError) as caught:
            await nodes.running["n1"].store.wait_for_leader(timeout=0.1)
        assert caught.value.fault is Fault.NO_QUORUM


async def test_a_majority_creates_the_cluster_and_the_others_join_later(tmp_path: Path) -> None:
    async with cluster(tmp_path, 5) as nodes:
        await nodes.start("n1", "n2", "n3")
        await nodes.put(b"k", b"v")
        first = nodes.running["n1"].group.replica.log.entries(1, 2, 1 << 20)[0]
        recorded = {step.node: step.instance for step in decode_conf_change(first.data).steps if step.instance}
        assert recorded == {one: node.group.replica.data_dir.instance for one, node in nodes.running.items()}
        await nodes.start("n4", "n5")
        await nodes.converged()
        status = (await nodes.leader()).control.status()
        assert [member.id for member in status.members] == ["n1", "n2", "n3", "n4", "n5"]
        assert len({node.group.replica.data_dir.cluster_id for node in nodes.running.values()}) == 1
        for node in nodes.running.values():
            assert node.group.replica.view.get(b"k") == b"v"


async def test_a_promise_outlasts_a_restart_but_keeps_no_node_from_joining(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start("n2")
        nodes.running["n2"].group.promise("n9")
        await nodes.stop("n2")
        await nodes.start("n1", "n2")
        await eventually(lambda: "waiting for n9" in nodes.running["n1"].control.status().problem)
        await nodes.start("n3")
        await nodes.put(b"k", b"v")
        await nodes.converged()
        assert nodes.running["n2"].group.replica.view.get(b"k") == b"v"


async def test_a_founder_that_gives_way_passes_on_its_promises(tmp_path: Path) -> None:
    async with cluster(tmp_path, 5) as nodes:
        await nodes.start("n2", "n3")
        for node in nodes.running.values():
            node.group.promise("n2")
        await nodes.start("n1")
        await nodes.put(b"k", b"v")
        assert [nodes.running[one].group.replica.data_dir.promised_to for one in ("n2", "n3")] == ["n1", "n2"]


@pytest.mark.parametrize("step", ["log", "name"])
async def test_creating_the_cluster_waits_for_disk_space(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, step: str
) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start("n1")
        group = nodes.running["n1"].group

        def full(*_: object) -> None:
            raise KvError(Fault.DISK_FULL, "the disk refused a write")

        with monkeypatch.context() as patch:
            if step == "log":
                patch.setattr(group.replica.log, "bootstrap", full)
            else:
                patch.setattr(group.replica.data_dir, "set_cluster", full)
            await nodes.start("n2", "n3")
            await eventually(lambda: "the disk refused a write" in nodes.running["n1"].control.status().problem)
            if step == "name":
                group.promise("n0")
                assert group.hello().promised_to == "n1", "a restart would finish the creation"
        await nodes.put(b"k", b"v")
        assert nodes.running["n1"].control.status().problem == ""


async def test_every_instance_is_recorded(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        await _instances_are_known(nodes)
        status = (await nodes.leader()).control.status()
        assert {member.id: member.instance for member in status.members} == {
            name: node.group.replica.data_dir.instance for name, node in nodes.running.items()
        }


async def test_a_restart_of_all_keeps_what_was_acknowledged(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        for number in range(20):
            await nodes.put(b"k%d" % number, b"v")
        await nodes.stop()
        await nodes.start()
        assert [await nodes.get(b"k%d" % number) for number in range(20)] == [b"v"] * 20


async def _instances_are_known(nodes: GroupCluster) -> None:
    """Wait until all nodes know the instance IDs of all members."""

    async def known() -> bool:
        return all(member.instance for member in (await nodes.leader()).control.status().members)

    await eventually(known)
    await nodes.converged()


@pytest.mark.parametrize("lost", ["n1", "n2"])
async def test_a_node_that_lost_its_disk_is_detected_and_can_be_replaced(tmp_path: Path, lost: str) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        await nodes.put(b"k", b"v")
        await _instances_are_known(nodes)
        cluster_id = (await nodes.leader()).group.replica.data_dir.cluster_id
        await nodes.stop(lost)
        nodes.wipe(lost)
        await nodes.start(lost)
        await nodes.put(b"k2", b"v2")
        returned = nodes.running[lost]
        await eventually(lambda: "amnesiac" in returned.control.status().problem)
        leader = await nodes.leader()
        await eventually(lambda: {m.id: m.refused for m in leader.control.status().members}[lost] == "amnesiac")
        assert returned.group.replica.node.last_index == 0, "it takes part in nothing"
        assert returned.group.replica.data_dir.cluster_id in ("", cluster_id), "it founded no cluster of its own"
        control = leader.control
        with pytest.raises(KvError, match="remove the member, add it again"):
            await control.add_voter(lost, nodes.members[lost].address, 0)
        await control.remove_member(lost, 0)
        await control.add_voter(lost, nodes.members[lost].address, 0, timeout=20)
        await nodes.converged()
        assert returned.group.replica.view.get(b"k2") == b"v2"
        assert returned.control.status().problem == ""
        assert {m.id for m in control.status().members if m.voter} == {"n1", "n2", "n3"}


async def test_a_follower_that_lags_far_behind_gets_a_snapshot(tmp_path: Path) -> None:
    async with cluster(tmp_path, snapshot_entries=10, log_retain=5, flush_interval=0.02) as nodes:
        await nodes.start()
        await nodes.put(b"before", b"v")
        await nodes.converged()
        await nodes.stop("n3")
        for number in range(200):
            await nodes.put(b"k%d" % number, b"v%d" % number)
        await eventually(lambda: all(node.group.replica.log.first_index() > 100 for node in nodes.running.values()))
        await nodes.start("n3")
        await nodes.converged()
        late = nodes.running["n3"].group
        assert late.snapshots.installed == 1
        assert late.replica.view.get(b"k199") == b"v199"
        assert late.replica.view.get(b"before") == b"v"
        # It continues to replicate, also after a restart.
        await nodes.put(b"after", b"v")
        await nodes.converged()
        await nodes.stop("n3")
        await nodes.start("n3")
        await nodes.converged()
        assert nodes.running["n3"].group.replica.view.get(b"k150") == b"v150"


async def test_a_transfer_loses_no_request(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start_steady()
        await nodes.put(b"k", b"0")
        await nodes.converged()
        for _ in range(5):
            leader = await nodes.leader()
            before = leader.group.replica.settings.node_id
            writes = [
                asyncio.ensure_future(leader.store.execute(lambda view, n=number: view.put(b"k%d" % n, b"v")))
                for number in range(50)
            ]
            await leader.control.transfer_leadership()
            outcomes = await asyncio.gather(*writes, return_exceptions=True)
            # Each write was either executed or is certainly not in the log, so that clients can repeat it.
            assert {one.fault for one in outcomes if isinstance(one, KvError)} <= {Fault.NOT_LEADER}
            assert all(one is None or isinstance(one, KvError) for one in outcomes)
            assert (await nodes.leader()).group.replica.settings.node_id != before


async def test_a_leader_without_majority_answers_no_read(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        await nodes.put(b"k", b"v")
        leader = await nodes.leader()
        for name, node in list(nodes.running.items()):
            if node is not leader:
                await nodes.stop(name)
        # After this time, the lease has expired, so no read may be answered.
        await asyncio.sleep(leader.group.replica.settings.election_timeout)
        with pytest.raises(KvError) as caught:
            await leader.store.execute(lambda view: view.get(b"k"), timeout=0.5)
        assert caught.value.fault in (Fault.NO_QUORUM, Fault.NOT_LEADER)
        with pytest.raises(KvError):
            await leader.store.execute(lambda view: view.put(b"k", b"w"), timeout=0.5)


async def test_a_refusal_does_not_show_a_write_that_is_not_committed(tmp_path: Path) -> None:
    def refuse(view):
        raise KvError(Fault.CONFLICT, f"the key has the value {view.get(b'k')}")

    async with cluster(tmp_path) as nodes:
        await nodes.start()
        leader = await nodes.leader()
        view = leader.store.view
        view.put(b"k", b"v")
        batch = leader.store.settle()
        with pytest.raises(KvError, match="value b'v'"):
            await leader.store.execute(refuse)
        assert 0 < batch.index <= leader.store.applied.index


async def test_reads_on_followers_are_linearizable(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        for number in range(30):
            await nodes.put(b"k", b"%d" % number)
            for node in nodes.running.values():
                await node.store.read_barrier()
                assert node.group.replica.view.get(b"k") == b"%d" % number


async def test_a_learner_is_added_promoted_demoted_and_removed(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        await nodes.put(b"k", b"v")
        address = nodes.add_address("n4")
        await nodes.start("n4")
        control = (await nodes.leader()).control
        index = await control.add_learner("n4", address, 0)
        with pytest.raises(KvError, match="configuration is at index"):
            await control.promote_learner("n4", index + 1_000)
        await nodes.converged("n4")
        assert nodes.running["n4"].group.replica.view.get(b"k") == b"v"
        await control.promote_learner("n4", 0)
        assert {m.id for m in control.status().members if m.voter} == {"n1", "n2", "n3", "n4"}
        await control.demote_voter("n4", 0)
        await control.remove_member("n4", 0)
        assert "n4" not in {m.id for m in control.status().members}


async def test_a_learner_that_lost_its_disk_receives_the_data_again(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        await nodes.put(b"k", b"v")
        address = nodes.add_address("n4")
        await nodes.start("n4")
        control = (await nodes.leader()).control
        await control.add_learner("n4", address, 0)
        await _instances_are_known(nodes)
        await nodes.stop("n4")
        nodes.wipe("n4")
        await nodes.start("n4")
        await nodes.put(b"k", b"w")
        await control.add_voter("n4", address, 0, timeout=20)
        await nodes.converged("n4")
        assert nodes.running["n4"].group.replica.view.get(b"k") == b"w"
        assert nodes.running["n4"].control.status().problem == ""


async def test_adding_an_unreachable_voter_reports_the_reason(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        await nodes.put(b"k", b"v")
        address = nodes.add_address("n4")
        leader = await nodes.leader()
        adding = asyncio.create_task(leader.control.add_voter("n4", address, 0, timeout=60))
        await eventually(lambda: "n4" in leader.group.replica.peers.members)
        asyncio.get_running_loop().skipped += 60
        with pytest.raises(KvError, match=f"it may still happen: no node has answered as n4 at {address}"):
            await adding


async def test_the_leader_can_remove_itself(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        await nodes.put(b"k", b"v")
        await nodes.converged()
        leader = await nodes.leader()
        name = leader.group.replica.settings.node_id
        await leader.control.remove_member(name, 0)
        await eventually(lambda: leader.control.status().problem.startswith("removed: "))
        with pytest.raises(KvError, match="excluded from its cluster"):
            await leader.store.wait_for_leader()
        await nodes.stop(name)
        assert await nodes.get(b"k") == b"v"
        assert name not in {m.id for m in (await nodes.leader()).control.status().members}


async def test_a_leader_that_removes_itself_informs_the_other_of_two_nodes(tmp_path: Path) -> None:
    """Otherwise the other node would need the vote of the removed one, which may not exist any more."""
    async with cluster(tmp_path, size=2) as nodes:
        await nodes.start()
        await nodes.put(b"k", b"v")
        await _instances_are_known(nodes)
        leader = await nodes.leader()
        name, term = leader.group.replica.settings.node_id, leader.group.replica.node.term
        (other,) = [node for node in nodes.running.values() if node is not leader]
        await leader.control.remove_member(name, 0)
        await eventually(lambda: name not in other.group.replica.peers.members)
        assert other.group.replica.node.term == term, "it heard, and did not have to find out by an election"
        await nodes.stop(name)
        assert await nodes.get(b"k") == b"v"


async def test_nodes_of_two_clusters_refuse_each_other(tmp_path: Path) -> None:
    async with cluster(tmp_path / "a") as one, cluster(tmp_path / "b") as other:
        await one.start()
        await other.start()
        await one.put(b"k", b"one")
        await other.put(b"k", b"other")
        # n3 of the second cluster restarts with the address of n3 of the first one.
        await one.stop("n3")
        await other.stop("n3")
        other.members["n3"] = one.members["n3"]
        await other.start("n3")
        await (await other.leader()).control.add_voter("n3", other.members["n3"].address, 0)
        stranger = other.running["n3"]
        first = await one.leader()
        await eventually(lambda: "n3" in first.group.replica.peers.refused)
        assert first.group.replica.peers.refused["n3"].code == "wrong_cluster"
        assert first.control.status().problem == "", "one stranger is not this node's problem"
        # It reports no problem while it is connected to members of its own cluster ...
        await eventually(lambda: stranger.control.status().problem == "")
        # ... but after they have stopped, it reports that it is in the wrong cluster.
        await other.stop("n1", "n2")
        await eventually(lambda: stranger.control.status().problem.startswith("wrong_cluster"))
        assert stranger.group.replica.view.get(b"k") != b"one"
        await eventually(lambda: stranger.control.status().facts["strangers"])
        assert {each["cluster_id"] for each in stranger.control.status().facts["strangers"]} == {
            first.control.status().cluster_id
        }


async def test_a_leader_that_cannot_write_its_state_transfers_its_leadership(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(GroupSettings, "slow_disk_seconds", 0.75)
    async with cluster(tmp_path, flush_interval=0.05) as nodes:
        await nodes.start()
        await nodes.put(b"k", b"v")
        leader, repaired = await nodes.leader(), threading.Event()
        environment = leader.group.replica.engine._environment
        transact = environment.transact
        monkeypatch.setattr(environment, "transact", lambda body: repaired.wait() and transact(body))
        try:
            await nodes.put(b"k", b"to flush")
            await eventually(
                lambda: not leader.store.serving and "state has not ended" in leader.control.status().problem
            )
        finally:
            repaired.set()
        await nodes.put(b"k", b"after")
        await eventually(lambda: not leader.control.status().problem)


async def test_a_node_whose_committed_entries_the_others_have_lost_says_so_and_answers_no_reads(tmp_path: Path) -> None:
    async with cluster(tmp_path / "now") as nodes:
        await nodes.start()
        await nodes.put(b"k", b"old")
        await nodes.converged()
        await nodes.stop()
        shutil.copytree(tmp_path / "now" / "n2", tmp_path / "copy")
        await nodes.start("n1", "n2")
        for _ in range(20):
            await nodes.put(b"k", b"acknowledged")
        await nodes.converged()
        await nodes.stop()
        nodes.wipe("n2")
        shutil.copytree(tmp_path / "copy", tmp_path / "now" / "n2")
        await nodes.start("n2", "n3")
        core = (await nodes.leader()).group.replica.node._core
        core.become_follower(core.term + 20, "")  # a term that n1 has not seen
        await nodes.put(b"k", b"another history")
        await nodes.start("n1")
        node = nodes.running["n1"]
        await eventually(lambda: node.control.status().problem.startswith("diverged: the leader"))
        confirmed = asyncio.get_running_loop().create_future()
        node.store.read_locally(confirmed.set_result)
        assert (await confirmed, node.store.leader()) == (False, None)


@pytest.mark.parametrize("called_before_the_first_tick", [False, True])
async def test_members_may_be_known_by_other_names_than_their_own_addresses(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, called_before_the_first_tick: bool
) -> None:
    tick = Membership.tick

    def late_tick(membership: Membership, now: float) -> None:
        if membership._replica.peers.addresses.displaced is None:
            tick(membership, now)

    async with cluster(tmp_path) as nodes:
        await nodes.start()
        for node_id, member in nodes.members.items():
            await nodes.put(b"k", b"before")
            await eventually(lambda: not any(node.group.replica.peers.updates() for node in nodes.running.values()))
            await (await nodes.leader()).control.add_voter(node_id, member.address.replace("127.0.0.1", "localhost"), 0)
        await nodes.converged()
        await nodes.stop()
        if called_before_the_first_tick:
            monkeypatch.setattr(Membership, "tick", late_tick)
        await nodes.start("n2", "n3")
        await nodes.put(b"k", b"after")
        assert [node.control.status().problem for node in nodes.running.values()] == ["", ""]


async def test_a_node_logs_why_it_does_not_vote(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO", "elastickv.runtime.leadership.elections")
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        await nodes.put(b"k", b"v")
        await nodes.stop("n3")
        await nodes.put(b"k", b"n3 misses this")
        await nodes.converged()
        await nodes.stop()
        await nodes.start("n2")
        nodes.running["n2"].group.replica.node.dismissed = True  # so the cluster elects nobody
        await nodes.start("n3")
        await eventually(lambda: "refused the pre-vote request of n3 for term" in caplog.text)
        assert "but that of this node at" in caplog.text
        await eventually(lambda: "starts no election, because it is excluded" in caplog.text)
        term = nodes.running["n3"].group.replica.node.term
        await eventually(lambda: nodes.running["n2"].group.replica.node._core.ticks_since_leader > 300, timeout=60)
        repeated = [record for record in caplog.records if f"of n3 for term {term + 1}: its log" in record.message]
        assert len(repeated) == 1


async def test_a_member_is_added_while_the_leadership_is_lost(tmp_path: Path) -> None:
    """The wait until the new member has caught up ends with NOT_LEADER."""
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        leader = await nodes.leader()
        core = leader.group.replica.node._core
        core.become_follower(core.term, "")
        with pytest.raises(KvError) as caught:
            leader.control._caught_up("n2", "", 0)
        assert caught.value.fault is Fault.NOT_LEADER


async def test_leadership_can_be_transferred_between_two_heartbeats(tmp_path: Path) -> None:
    """In each election timeout, the leader resets its record of the followers that have replied."""
    async with cluster(tmp_path) as nodes:
        await nodes.start_steady()
        await nodes.put(b"k", b"v")
        leader = await nodes.leader()
        for _, progress in leader.group.replica.node._core.tracker.peers:
            progress.recent_active = False
        await leader.control.transfer_leadership()
        assert await nodes.leader() is not leader


async def test_a_leader_with_a_full_disk_transfers_its_leadership(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(disk_faults, "_FULL_SECONDS", 0.5)
    async with cluster(tmp_path) as nodes:
        await nodes.start_steady()
        await nodes.put(b"k", b"v")
        await nodes.converged()
        full = await nodes.leader()
        # Only this node finds that its disk is full.
        full.group.flushing.check_space = lambda: None
        full.group.reserve._refuse_data("disk full: as the test says")
        await eventually(lambda: not full.store.serving)
        await nodes.put(b"k", b"w")
        assert await nodes.get(b"k") == b"w"
        other = await nodes.leader()
        assert other is not full
        name = full.group.replica.settings.node_id
        await eventually(lambda: name in other.group.fitness.reports)
        with pytest.raises(KvError, match=f"{name} is not ready to lead"):
            await other.control.transfer_leadership(name, timeout=0.2)
        # When it becomes the leader again, as after an election, it transfers the leadership again.
        term = full.group.replica.node.term
        other.group.transfers.begin(name, "the test says so")
        await eventually(lambda: full.group.replica.node.term > term + 1)
        await eventually(lambda: full.group.replica.node.leader not in ("", name))


async def test_a_full_leader_stays_until_another_voter_has_space(tmp_path):
    async with cluster(tmp_path) as nodes:
        await nodes.start_steady()
        await nodes.put(b"k", b"v")
        leader = await nodes.leader()
        followers = [node for node in nodes.running.values() if node is not leader]
        standings = leader.group.fitness.reports
        for node in (*followers, leader):
            if node is leader:
                await eventually(lambda: [standing.fit for standing in standings.values()] == [False, False])
            node.group.standing.set_ready(True)
            node.group.flushing.check_space = lambda: None
            node.group.reserve._refuse_data("disk full: as the test says")
        leader.group.disk_faults.tick(leader.group.replica.clock.monotonic(), serving=True)
        assert not leader.group.replica.node.transferring
        followers[0].group.reserve.check()
        await eventually(lambda: followers[0].store.serving)


async def test_nodes_of_other_clusters_with_the_ids_of_members_are_not_a_problem(tmp_path: Path) -> None:
    """They name another cluster, so they get a reply without a proof of their identity."""
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        await nodes.put(b"k", b"v")
        node = nodes.running["n1"]
        await eventually(lambda: all(node.group.transport.connected(name) for name in ("n2", "n3")))
        for name in ("n2", "n3"):
            stranger = RecordingInbox(Hello("other", name, "i", "nowhere:1", "1", fresh=False))
            stream = await Dialer(TransportSettings()).connect(nodes.members["n1"].address)
            await stream.write(MESSAGES)
            assert await handshake.shake_hands(stream, handshake.call(stranger, "n1")) is None
            stream.close()
        assert node.control.status().problem == ""
        assert {member.id: member.refused for member in node.control.status().members} == {"n1": "", "n2": "", "n3": ""}


def block_the_event_loop(seconds: float) -> None:
    """Block the event loop, as the processing of a large entry does."""
    time.sleep(seconds)


async def test_a_leader_does_not_step_down_because_its_event_loop_was_blocked(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        group = (await nodes.leader()).group
        term = group.replica.node.term
        for _ in range(4):
            block_the_event_loop(2 * group.replica.settings.election_timeout)
            await asyncio.sleep(0)
        await nodes.put(b"k", b"v")
        assert group.executor.serving
        assert group.replica.node.term == term


async def test_a_node_gets_its_peers_back_after_a_refusal_that_ends_within_one_tick(tmp_path: Path) -> None:
    async with cluster(tmp_path) as nodes:
        await nodes.start()
        await nodes.put(b"k", b"before")
        leader = await nodes.leader()
        await nodes.converged()
        group = next(node.group for node in nodes.running.values() if node is not leader)
        peers = group.replica.peers
        with mock.patch.object(group.membership, "_transport") as transport:
            peers._set_exclusion(1000, Refusal(REMOVED, "as told"), by_peer=True)
            group.membership.configured()
            transport.set_peers.assert_called_with({})
            peers._set_exclusion(1001, None)
            group.membership.tick(0.0)
            transport.set_peers.assert_called_with(peers.members)
