"""Drills with a killed leader, drills that are stopped early, and a drill without a reachable cluster."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from elastickv.drill.history import Outcome
from elastickv.drill.recording import load
from tests.kit.clients.programs import operate
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.eventually import wait_until
from tests.kit.ports import fresh_network

pytestmark = pytest.mark.e2e

ELASTICKV = (sys.executable, "-m", "elastickv")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    with LocalCluster(tmp_path_factory.mktemp("drill"), nodes=3, base=f"{fresh_network()}11") as made:
        made.wait_for_leader()
        made.wait_until_ready()
        yield made


def start(cluster: LocalCluster, out: Path, *flags: str) -> subprocess.Popen[str]:
    command = [*ELASTICKV, "drill", "--address", cluster.nodes[0].address, "--out", str(out), *flags]
    return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)


def mark(out: Path, text: str, kind: str = "fault") -> None:
    subprocess.run([*ELASTICKV, "drill", "mark", "--out", str(out), "--text", text, "--kind", kind], check=True)


def stop(out: Path) -> None:
    subprocess.run([*ELASTICKV, "drill", "stop", "--out", str(out)], check=True)


def finish(drill: subprocess.Popen[str]) -> tuple[int, str]:
    said, _ = drill.communicate(timeout=90)
    return drill.returncode, said


def report(out: Path) -> dict[str, Any]:
    summary: dict[str, Any] = json.loads((out / "report.json").read_text())
    return summary


def wait_for(path: Path) -> None:
    wait_until(lambda: path.exists() and path.stat().st_size, f"{path} appears")


def wait_for_text(path: Path, text: str) -> None:
    wait_until(lambda: path.exists() and text in path.read_text(), f"{path} contains {text}")


def wait_for_traffic(out: Path, cluster: LocalCluster) -> None:
    """Wait for new writes at all running nodes, new transactions, and new samples of all nodes."""
    wait_for(out / "run.json")
    since = time.time() - load(out).run.began

    def seen() -> bool:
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
    drill = start(cluster, out, "--duration", "0", "--title", "A killed leader")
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
    code, said = finish(drill)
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
    assert leaders[0] == leader.id
    assert leaders[-1] != leader.id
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
    with LocalCluster(tmp_path / "cluster", nodes=4, base=f"{fresh_network()}11") as cluster:
        old, new = cluster["n3"], cluster["n4"]
        cluster.wait_until_ready()
        operate(cluster.wait_for_leader().address, "RemoveServer", id=new.id)
        cluster.wait_until(lambda: new.status()["problem"], "n4 is no member")

        out = tmp_path / "report"
        drill = start(cluster, out, "--duration", "0", "--maxFailed", "0")
        wait_for(out / "history.jsonl")
        assert "error" not in operate(cluster.wait_for_leader().address, "AddVoter", id=new.id, address=new.address)
        wait_for_text(out / "history.jsonl", f"@{new.id}")
        assert "error" not in operate(cluster.wait_for_leader().address, "RemoveServer", id=old.id)
        wait_for_text(out / "events.jsonl", f"{old.id} has left the cluster")
        old.stop()
        stop(out)
        code, said = finish(drill)
    assert code == 0, said
    summary = report(out)
    assert [node["id"] for node in summary["nodes"]] == ["n1", "n2", "n3", "n4"]
    assert summary["nodes"][2]["states"][-1]["state"] == "removed"
    texts = [mark["text"] for mark in summary["marks"] if mark["text"] != "n4 is a learner"]
    assert texts == ["n4 is a voter", "n3 has left the cluster"]


def test_a_drill_can_be_stopped(cluster: LocalCluster, tmp_path: Path) -> None:
    out = tmp_path / "report"
    chosen = cluster.nodes[1].id
    drill = start(cluster, out, "--duration", "0", "--nodes", chosen, "--keepKeys")
    wait_for(out / "history.jsonl")
    time.sleep(1)
    stop(out)
    code, said = finish(drill)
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
    drill = start(cluster, out, "--duration", "0")
    wait_for(out / "history.jsonl")
    time.sleep(0.5)
    drill.send_signal(signal.SIGINT)
    code, said = finish(drill)
    assert code == 0, said
    assert report(out)["complete"]


def test_a_drill_ends_with_another_process(cluster: LocalCluster, tmp_path: Path) -> None:
    out = tmp_path / "report"
    with subprocess.Popen(["sleep", "600"]) as process:
        drill = start(cluster, out, "--duration", "0", "--pid", str(process.pid))
        wait_for(out / "history.jsonl")
        time.sleep(0.5)
        process.kill()
    code, said = finish(drill)
    assert code == 0, said
    assert f"process {process.pid} has ended" in said


def test_transactions_in_cluster_mode(tmp_path: Path) -> None:
    with LocalCluster(tmp_path, nodes=1, base=f"{fresh_network()}11", extra_flags=["--redisClusterEnabled"]) as made:
        made.wait_until_ready()
        out = tmp_path / "report"
        drill = start(made, out, "--duration=0", "--transactions=auto")
        for kind in ("long", "watched"):
            wait_for_text(out / "transactions.jsonl", kind)
        stop(out)
        code, said = finish(drill)
        assert (code, report(out)["transactions"]["errors"], leftovers(made)) == (0, [], []), said


def test_an_unreachable_cluster(tmp_path: Path) -> None:
    done = subprocess.run(
        [*ELASTICKV, "drill", "--address", "127.0.0.1:1", "--out", str(tmp_path / "report")],
        capture_output=True, text=True, timeout=60,
    )  # fmt: skip
    assert done.returncode == 1
    assert "127.0.0.1:1: not reachable" in done.stdout


def test_a_node_that_is_not_a_member(cluster: LocalCluster, tmp_path: Path) -> None:
    code, said = finish(start(cluster, tmp_path / "report", "--nodes", "n9"))
    assert code == 1
    assert "n9: not a member; members are n1, n2, n3" in said


def test_the_report_is_stored_with_the_cluster_secret(tmp_path: Path) -> None:
    with LocalCluster(tmp_path, nodes=1, base=f"{fresh_network()}11", extra_flags=["--grpcTrustMembers=false"]) as made:
        data_dir = made.wait_for_leader().data_dir
        for flags in ([], [f"--raftDataDir={data_dir}"]):
            code, said = finish(start(made, tmp_path / f"drill{len(flags)}", "--duration=1s", *flags))
            assert (code, "does not show this report" in said) == (0, not flags), said
