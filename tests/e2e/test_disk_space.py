"""A follower on a disk that is 60 % full catches up, and `elastickv defrag` returns space; both with kill -9."""

import json
import os
import re
import threading

import pytest

from elastickv import cli
from elastickv.storage.losses import AWAITS_SNAPSHOT
from tests.e2e.conftest import ClusterFactory
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.small_disk import mounted

MIB = 1 << 20
VALUE = os.urandom(MIB // 4)
FLAGS = ["--storageFlushInterval=100ms", "--storageReserveBytes=4mb", "--raftLogRetainBytes=1mb"]


def run(capsys: pytest.CaptureFixture[str], node: Node, *words: str) -> tuple[int, str]:
    code = cli.main([*words, "--address", node.address])
    written = capsys.readouterr()
    return code, written.out + written.err


def wait_until_applied(cluster: LocalCluster) -> None:
    """A read does not show this, because a follower that lags forwards it."""
    committed = cluster.wait_for_leader().status()["commit_index"]
    cluster.wait_until(lambda: all(one.status()["applied_index"] >= committed for one in cluster.running), "applied")


def test_a_follower_without_space_for_two_states_catches_up_although_it_and_the_leader_are_killed(
    make_cluster: ClusterFactory, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster = make_cluster(3, started=False, extra_flags=FLAGS)
    n1, n2, n3 = cluster.nodes
    with mounted(n3.data_dir / "state", 32) as disk:
        cluster.start()
        cluster.wait_until_ready()  # costs much less than `status --wait` during the election
        assert run(capsys, n1, "status", "--wait=90s")[0] == 0
        cluster.wait_until(lambda: run(capsys, n1, "leader", "--to=n1")[0] == 0, "n1 leads")
        with n1.redis() as client, n3.redis() as of_n3:
            for number in range(76):
                client.set(f"k{number}", VALUE)
            assert of_n3.get("k75") == VALUE
            wait_until_applied(cluster)
            of_n3.save()
            assert disk.free_bytes() < 0.41 * 32 * MIB
            instance = n3.status()["instance"]
            n3.kill()
            client.set("k0", "new")
            client.set("k1", "acknowledged")
        wait_until_applied(cluster)
        for node in (n1, n2):
            with node.redis() as client:
                assert client.get("k1") == b"acknowledged"
                client.save()

        # First it is killed while it still has its old state, and then when it has a part of the snapshot.
        for file in ("compact.draft/data.mdb", "incoming/partial-*/data.mdb"):
            n3.start(HANGING_FILES=file.split("/")[0])
            cluster.wait_until(lambda file=file: any(disk.path.glob(file)), f"{file} is written")
            cluster.wait_until(lambda: n3.status()["problem"] == AWAITS_SNAPSHOT, "n3 reports it")
            with n3.redis() as client:
                assert (client.get("k0"), client.get("k75")) == (b"new", VALUE)
            n3.kill()
        assert (disk.path / "data.mdb").stat().st_size < MIB

        leader = cluster.wait_for_leader()
        leader.kill()
        n3.start()
        other = n2 if leader is n1 else n1
        cluster.wait_until_ready()
        with n3.redis() as client:
            assert client.set("k2", "with the help of n3")
            assert client.mget("k0", "k1", "k75") == [b"new", b"acknowledged", VALUE]
        assert n3.status()["instance"] == instance
        text = run(capsys, other, "status", "--digest")[1]
        assert re.search(r"n[123], n[123] have the same", text), text
        cluster.kill()


def test_defrag_returns_space_while_clients_write(
    make_cluster: ClusterFactory, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster = make_cluster(3, extra_flags=[*FLAGS, "--grpcTrustMembers=false"])
    leader, (victim, other) = cluster.wait_for_leader(), cluster.followers()
    secret = f"--raftDataDir={leader.data_dir}"
    with leader.redis() as client:
        client.mset({f"k{number}": VALUE for number in range(24)})
        cluster.wait_until(
            lambda: all(node.status()["state_bytes"] > 6 * MIB for node in cluster.nodes), "flushes", pause=0.3
        )
        client.delete(*(f"k{number}" for number in range(4, 24)))
    cluster.wait_until(
        lambda: leader.metric("elastickv_storage_reclaimable_bytes") > 4 * MIB, "the pages are free", pause=0.3
    )

    def sizes() -> list[int]:
        return [(node.data_dir / "state" / "data.mdb").stat().st_size // MIB for node in cluster.nodes]

    def refused(*flags: str) -> str:
        code, text = run(capsys, leader, "defrag", *flags)
        assert (code, min(sizes()) >= 6) == (1, True), text
        return text

    assert "refused to strangers" in refused()
    assert "n9 is not a member" in refused(secret, "--only=n9")
    victim.kill()
    assert "the cluster is not healthy" in refused(secret)
    assert "name the other nodes with --only" in refused(secret, "--force")
    victim.start(HANGING_FILES="compact.draft")
    assert run(capsys, leader, "status", "--wait=90s")[0] == 0
    assert "no answer in time" in refused(secret, f"--only={victim.id}", "--timeout=2s")
    victim.kill()
    victim.start()
    assert run(capsys, leader, "status", "--wait=90s")[0] == 0
    assert not (victim.data_dir / "state" / "compact.draft").exists()
    assert run(capsys, leader, "defrag", secret, "--dryRun")[1].count("would shrink from") == 3

    counts, done = [], threading.Event()

    def write() -> None:
        with other.redis(retry=None) as client:
            while not done.wait(0.03):
                counts.append(client.incr("count"))
            counts.append(client.incr("count"))
        counts.append(0)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        leader = cluster.wait_for_leader()
        code, text = run(capsys, leader, "defrag", secret, "--json")
    finally:
        done.set()
        writer.join()
    assert (code, sizes()) == (0, [1, 1, 1]), text
    assert counts == [*range(1, len(counts)), 0]
    assert json.loads(text)["nodes"][-1]["id"] == leader.id
    assert not leader.leads()
    assert "have the same" in run(capsys, leader, "status", "--digest", secret)[1]
    assert "0.0 MiB were returned" in run(capsys, leader, "defrag", secret)[1]
