"""Drills with a killed leader, drills that are stopped early, and a drill without a reachable cluster."""

import json
import signal
import socket
import subprocess
import time
from pathlib import Path
from typing import Any

import pytest

from elastickv.drill.history import Outcome
from elastickv.drill.recording import load
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.clusters.local_endpoint import LocalEndpoint
from tests.kit.eventually import wait_until
from tests.kit.forks import Fork, elastickv
from tests.kit.ports import fresh_network

pytestmark = pytest.mark.e2e


def local_cluster(root, nodes, *flags):
    return LocalCluster(root, nodes=nodes, base=f"{fresh_network()}11", extra_flags=flags, forks=True, steady=True)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with local_cluster(tmp_path_factory.mktemp("drill"), 3) as made:
        made.wait_until_ready()  # first, because asking for it costs much less
        made.wait_for_leader()
        yield made


class Drill(Fork):
    """Runs until it is stopped, with few requests."""

    def __init__(self, cluster, out, *flags):
        self.said = out.with_suffix(".txt")
        words = ["drill", "--address", cluster.nodes[0].address, "--out", out, "--duration=0", "--pause=20ms", *flags]
        super().__init__(words, stdout=self.said, stderr=self.said)

    def finish(self):
        return self.wait(90), self.said.read_text()


def mark(out: Path, text: str, kind: str = "fault") -> None:
    elastickv("drill", "mark", "--out", out, "--text", text, "--kind", kind, check=True)


def stop(out: Path) -> None:
    elastickv("drill", "stop", "--out", out, check=True)


def report(out: Path) -> dict[str, Any]:
    summary: dict[str, Any] = json.loads((out / "report.json").read_text())
    return summary


def wait_for(path: Path) -> None:
    wait_until(lambda: path.exists() and path.stat().st_size, f"{path} appears")


def wait_for_text(path: Path, text: str) -> None:
    wait_until(lambda: path.exists() and text in path.read_text(), f"{path} contains {text}")


def wait_for_requests(out: Path) -> None:
    """A drill fails unless a read and a write have succeeded."""
    wait_for(out / "history.jsonl")
    wanted = {("get", Outcome.OK), ("set", Outcome.OK)}
    wait_until(lambda: wanted <= {(each.kind, each.outcome) for each in load(out).operations}, "a read and a write")


def wait_for_traffic(out: Path, cluster: LocalCluster) -> None:
    """Wait for new writes at all running nodes, new transactions, and new samples of all nodes."""
    wait_for(out / "run.json")
    since = time.time() - load(out).run.began

    def seen() -> bool:
        time.sleep(0.2)  # the whole recording is read each time
        recorded = load(out)
        operations = recorded.operations + recorded.transactions
        done = [each for each in operations if each.invoked_at > since and each.outcome is Outcome.OK]
        writers = {each.client.partition("@")[2] for each in done if each.kind == "set"}
        sampled = {each.node for each in recorded.samples if each.at > since}
        return (
            len(writers) == len(cluster.running)
            and len(sampled) == len(cluster.nodes)
            and {each.kind for each in done} >= {"long", "watched"}
        )

    cluster.wait_until(seen, "requests at all nodes")


def leftovers(cluster: LocalCluster) -> list[bytes]:
    with cluster.running[0].redis() as client:
        return list(client.scan_iter("drill:*"))


def test_a_killed_leader(cluster: LocalCluster, tmp_path: Path) -> None:
    out = tmp_path / "report"
    drill = Drill(cluster, out, "--title", "A killed leader")
    wait_for_traffic(out, cluster)
    leader = cluster.wait_for_leader()
    mark(out, f"{leader.id} killed")
    leader.kill()
    cluster.wait_for_leader()
    wait_for_traffic(out, cluster)
    leader.start()
    mark(out, f"{leader.id} started", "repair")
    cluster.wait_until_ready()
    wait_for_traffic(out, cluster)
    stop(out)
    code, said = drill.finish()
    assert code == 0, said
    assert "linearizable: " in said
    assert f"fault: {leader.id} killed" in said

    summary = report(out)
    assert summary["passed"]
    assert summary["complete"]
    assert summary["transactions"]["long"]
    assert summary["transactions"]["watched"]
    assert summary["title"] == "A killed leader"
    assert [mark["kind"] for mark in summary["marks"]] == ["fault", "repair"]
    assert [phase["after"] for phase in summary["phases"]] == ["begin", f"{leader.id} killed", f"{leader.id} started"]
    assert all(phase["writes"]["acknowledged"] for phase in summary["phases"])
    leaders = [each["id"] for each in summary["leaders"] if each["id"]]
    assert leader.id in leaders
    assert set(leaders[leaders.index(leader.id) :]) > {leader.id}
    nodes = {node["id"]: node for node in summary["nodes"]}
    assert nodes[leader.id]["availability"] < 1
    assert nodes[leader.id]["longest_silence"] > 0
    assert nodes[leader.id]["errors"]
    assert all(node["availability"] > 0 for id, node in nodes.items() if id != leader.id)
    assert all(node["acknowledged"] for node in nodes.values())
    assert (out / "report.html").stat().st_size < 500_000
    cluster.wait_until_ready()
    assert leftovers(cluster) == []


def test_clients_follow_nodes_that_join_and_leave(tmp_path: Path) -> None:
    """One node is replaced by another, and no request fails."""
    with local_cluster(tmp_path / "cluster", 4) as cluster:
        old, new = cluster["n3"], cluster["n4"]

        def member(*words):
            elastickv("member", *words, "--address", cluster["n1"].address, check=True)

        cluster.wait_until_ready()
        member("remove", new.id)
        cluster.wait_until(lambda: new.status()["problem"], "n4 is no member")

        out = tmp_path / "report"
        drill = Drill(cluster, out, "--maxFailed", "0")
        wait_for_requests(out)
        member("add", new.id, new.address)
        wait_for_text(out / "history.jsonl", f"@{new.id}")
        member("remove", old.id)
        wait_for_text(out / "events.jsonl", f"{old.id} has left the cluster")
        old.stop()
        stop(out)
        code, said = drill.finish()
    assert code == 0, said
    summary = report(out)
    assert [node["id"] for node in summary["nodes"]] == ["n1", "n2", "n3", "n4"]
    assert summary["nodes"][2]["states"][-1]["state"] == "removed"
    texts = [mark["text"] for mark in summary["marks"] if mark["text"] != "n4 is a learner"]
    assert texts == ["n4 is a voter", "n3 has left the cluster"]


def test_a_drill_can_be_stopped(cluster: LocalCluster, tmp_path: Path) -> None:
    out = tmp_path / "report"
    chosen = cluster.nodes[1].id
    drill = Drill(cluster, out, "--nodes", chosen, "--keepKeys")
    wait_for_requests(out)
    stop(out)
    code, said = drill.finish()
    assert code == 0, said
    summary = report(out)
    assert {node["id"] for node in summary["nodes"] if node["attempts"]} == {chosen}
    assert len(summary["nodes"]) == 3, "all are watched"
    kept = leftovers(cluster)
    assert kept
    with cluster.running[0].redis() as client:
        client.delete(*kept)  # other tests share the cluster


def test_ctrl_c_ends_with_a_report(cluster: LocalCluster, tmp_path: Path) -> None:
    out = tmp_path / "report"
    drill = Drill(cluster, out)
    wait_for_requests(out)
    drill.send_signal(signal.SIGINT)
    code, said = drill.finish()
    assert code == 0, said
    assert report(out)["complete"]


def test_a_drill_ends_with_another_process(cluster: LocalCluster, tmp_path: Path) -> None:
    out = tmp_path / "report"
    with subprocess.Popen(["sleep", "600"]) as process:
        drill = Drill(cluster, out, "--pid", str(process.pid))
        wait_for_requests(out)
        process.kill()
    code, said = drill.finish()
    assert code == 0, said
    assert f"process {process.pid} has ended" in said


def test_transactions_in_cluster_mode(tmp_path: Path) -> None:
    with local_cluster(tmp_path, 1, "--redisClusterEnabled") as made:
        made.wait_until_ready()
        out = tmp_path / "report"
        drill = Drill(made, out, "--transactions=auto")
        for kind in ("long", "watched"):
            wait_for_text(out / "transactions.jsonl", kind)
        wait_for_requests(out)
        stop(out)
        code, said = drill.finish()
        assert (code, report(out)["transactions"]["errors"], leftovers(made)) == (0, [], []), said


def test_an_unreachable_cluster(tmp_path: Path) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        done = elastickv("drill", "--address", address, "--out", tmp_path / "report")
    assert done.returncode == 1
    assert f"{address}: not reachable" in done.stdout


def test_a_node_that_is_not_a_member(cluster: LocalCluster, tmp_path: Path) -> None:
    code, said = Drill(cluster, tmp_path / "report", "--nodes", "n9").finish()
    assert code == 1
    assert "n9: not a member; members are n1, n2, n3" in said


def test_the_report_is_stored_with_the_cluster_secret(tmp_path: Path) -> None:
    with local_cluster(tmp_path, 1, "--grpcTrustMembers=false") as made:
        data_dir = made.wait_for_leader().data_dir
        for flags in ([], [f"--raftDataDir={data_dir}"]):
            out = tmp_path / f"drill{len(flags)}"
            drill = Drill(made, out, *flags)
            wait_for_requests(out)
            drill.terminate()
            code, said = drill.finish()
            assert (code, "does not show this report" in said) == (0, not flags), said


def test_clients_use_only_the_endpoint(cluster: LocalCluster, tmp_path: Path) -> None:
    out = tmp_path / "report"
    with LocalEndpoint(cluster, tmp_path, elastickv_endpoint_check_seconds=5) as endpoint:
        drill = Drill(cluster, out, "--redisEndpoint", f"{endpoint.ip}:6379")
        wait_for_requests(out)
        assert any(", 0 connections" not in state for state in endpoint.states().values())
        stop(out)
        code, said = drill.finish()
    assert code == 0, said
    assert "clients use the endpoint" in said
    assert [node["attempts"] for node in report(out)["nodes"]] == [0, 0, 0]
    assert leftovers(cluster) == []


def test_the_endpoint_excludes_a_choice_of_nodes(tmp_path: Path) -> None:
    done = elastickv("drill", "--out", tmp_path, "--redisEndpoint", "127.0.0.1:1", "--nodes", "n1")
    assert done.returncode == 2
    assert "--nodes has no effect with --redisEndpoint" in done.stderr
