"""Disks whose syncs hang, and virtual machines that are paused together with their clocks."""

import time
from pathlib import Path

import pytest

from elastickv.admin.cluster import ask, problems
from tests.e2e.conftest import ClusterFactory
from tests.kit.clusters.local_cluster import FAULTY_MACHINE, LocalCluster


@pytest.fixture
def environment(tmp_path: Path) -> dict[str, str]:
    return {"PYTHONPATH": str(FAULTY_MACHINE), "FAULTS": str(tmp_path)}


def found_problems(cluster: LocalCluster) -> list[str]:
    return problems(ask({node.id: node.address for node in cluster.nodes}, timeout=10))


def test_a_leader_whose_syncs_hang_hands_over_and_says_so(
    make_cluster: ClusterFactory, environment: dict[str, str], tmp_path: Path
) -> None:
    cluster = make_cluster(3, environment=environment, extra_flags=["--requestTimeout=2s"])
    leader = cluster.wait_for_leader()
    hang = tmp_path / f"{leader.pid}.hang"
    hang.touch()
    with leader.redis(socket_timeout=60) as client:
        assert client.set("before", 1)
        cluster.wait_for_leader(unlike=leader)
        assert client.set("after", 2)
        assert client.mget("before", "after") == [b"1", b"2"]
    expected = f"{leader.id} reports: disk stalled: a write to {leader.data_dir}/log has not ended within 2 s"
    assert expected in found_problems(cluster)
    hang.unlink()
    cluster.wait_until(lambda: not found_problems(cluster), "the node recovers")


def test_followers_whose_syncs_hang_still_answer_heartbeats(
    make_cluster: ClusterFactory, environment: dict[str, str], tmp_path: Path
) -> None:
    cluster = make_cluster(3, environment=environment, extra_flags=["--requestTimeout=3s"])
    leader, followers = cluster.wait_for_leader(), cluster.followers()
    term = leader.status(10)["term"]
    with leader.redis() as reader, leader.redis() as writer:
        reader.set("other", "value")
        for node in followers:
            (tmp_path / f"{node.pid}.hang").touch()
        writer.connection_pool.get_connection().send_command("SET", "small", "write")
        cluster.wait_until(lambda: len(found_problems(cluster)) == 2, "both followers report their disks")
        assert reader.get("other") == b"value"
    assert (leader.status(10)["state"], leader.status(10)["term"]) == ("leader", term)


def test_without_lease_reads_a_leader_whose_clock_was_paused_returns_no_old_value(
    make_cluster: ClusterFactory, environment: dict[str, str], tmp_path: Path
) -> None:
    cluster = make_cluster(3, environment=environment, extra_flags=["--raftLeaseReads=false"])
    leader = cluster.wait_for_leader()
    other = cluster.followers()[0]
    with leader.redis(socket_timeout=60, single_connection_client=True) as client:
        client.set("k", "old")
        assert client.get("k") == b"old"
        leader.pause()
        paused_at = time.monotonic()
        # The node reads its connections in the order in which data has arrived, so it reads this before the new term.
        client.connection.send_packed_command([b"*2\r\n$3\r\nGET\r\n"])
        cluster.wait_until(lambda: any(node.leads() for node in cluster.nodes if node is not leader), "an election")
        with other.redis() as writer:
            writer.set("k", "new")
        client.connection.send_packed_command([b"$1\r\nk\r\n"], check_health=False)
        (tmp_path / f"{leader.pid}.paused").write_text(str(time.monotonic() - paused_at))
        leader.resume()
        assert client.connection.read_response() == b"new"
