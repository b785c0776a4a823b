"""`elastickv doctor` and `elastickv top` with real nodes, and a terminal."""

from __future__ import annotations

import json
import os
import pty
import re
import select
import subprocess
import sys
import time
from collections import Counter
from typing import Any

import grpc
import pytest
from grpc_health.v1.health_pb2 import HealthCheckRequest

from elastickv import cli
from elastickv.admin.client import AdminClient
from elastickv.admin.cluster import ask_members
from elastickv.pb import console_pb2, rawkv_pb2, transactionalkv_pb2
from tests.e2e.conftest import ClusterFactory
from tests.kit.clusters.local_cluster import Node
from tests.kit.forks import elastickv


def flags(node: Node) -> list[str]:
    return ["--address", node.address, "--raftDataDir", str(node.data_dir), "--timeout=30s"]


def doctor(node: Node) -> subprocess.CompletedProcess[str]:
    return elastickv("doctor", *flags(node))


def test_a_dead_node_is_found(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3)
    first, _, last = cluster.nodes
    healthy = doctor(first)
    assert (healthy.returncode, healthy.stderr) == (0, "")
    assert "problem: " not in healthy.stdout
    assert "was not examined" not in healthy.stdout
    last.kill()
    cluster.wait_until(lambda: doctor(first).returncode == 1, "the dead node is a problem", pause=0.3)
    assert f"problem: {last.id} at {last.address} does not answer: not reachable" in doctor(first).stdout


def test_what_the_tools_say_about_the_data_and_the_clients(
    make_cluster: ClusterFactory, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster = make_cluster(1)
    (node,) = cluster.nodes

    def run(*words: str) -> str:
        assert cli.main([*words, *flags(node)]) == 0
        return capsys.readouterr().out

    with node.redis() as client, node.redis(db=3, client_name="careless") as careless:
        client.config_set("slowlog-log-slower-than", 0)
        client.set("greeting", "hello")
        client.hset("large", mapping={f"field {number}": number for number in range(2000)})
        careless.mset({"a": 1, "b": 2})
        assert "they contain 4 Redis keys" in run("status", "--digest")
        careless.flushdb()
        client.swapdb(5, 6)
        assert "they contain 2 Redis keys" in run("status", "--digest")
        assert re.search(
            r"warning: FLUSHDB 3 was executed .* by 127\S+ as default\n.*only an earlier backup", run("doctor")
        )
        assert "FLUSHDB" not in run("status"), "everybody may ask for the status"
        assert re.search(r"clients: 1\n.*\nn1 .* flushdb +careless", run("top", "--show=clients", "--match=care"))
        assert "SET greeting hello" in run("top", "--show=slow")
    node.restart()
    cluster.wait_until_ready()
    assert "send `SWAPDB 5 6` again" in run("doctor")


def test_each_call_that_reads_or_writes_data_counts_once_at_the_node_of_its_client(
    make_cluster: ClusterFactory, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster = make_cluster(3)
    leader, (follower, idle) = cluster.wait_for_leader(), cluster.followers()
    requests = {
        "/grpc.health.v1.Health/Check": HealthCheckRequest(),
        "/RawKV/RawPut": rawkv_pb2.RawPutRequest(key=b"a"),
        "/RawKV/RawBatchWrite": rawkv_pb2.RawBatchWriteRequest(mutations=[{"key": b"b"}, {"key": b"c"}]),
        "/TransactionalKV/Put": transactionalkv_pb2.PutRequest(key=b"d"),
        "/RawKV/RawGet": rawkv_pb2.RawGetRequest(key=b"a"),
        "/RawKV/RawBatchGet": rawkv_pb2.RawBatchGetRequest(keys=[b"b", b"c"]),
    }

    def figures(node: Node) -> dict[str, Any]:
        secret = json.loads((node.data_dir / "identity.json").read_text())["cluster_secret"]
        with AdminClient(node.address, 30, secret) as client:
            return json.loads(client.call(console_pb2.ObserveRequest(seconds=600), console_pb2.ObserveResponse).figures)

    def counted(node: Node, after_ms: float) -> Counter[str]:
        cluster.wait_until(lambda: any(at > after_ms for at, *_ in figures(node)["samples"]), "a sample", pause=0.3)
        counts: Counter[str] = Counter()
        for *_, loads in figures(node)["samples"]:
            counts.update({name: sum(durations.values()) for name, durations in loads.items()})
        return counts

    def call_all(node: Node) -> None:
        with grpc.insecure_channel(node.address) as channel:
            for path, request in requests.items():
                channel.unary_unary(path)(request.SerializeToString(), timeout=30)

    def top_shows_them() -> bool:
        call_all(follower)
        assert cli.main(["top", *flags(idle)]) == 0
        return bool(re.search(r"\ngRPC reads +\d+ .*s\ngRPC writes +\d+ .*s\n", capsys.readouterr().out))

    assert doctor(idle).stderr == ""
    call_all(leader)
    call_all(follower)
    now_ms, each = time.time() * 1000, {"grpc reads": 2, "grpc writes": 3}
    assert [counted(node, now_ms) for node in (leader, follower, idle)] == [each, each, {}]
    cluster.wait_until(top_shows_them, "top shows the calls", pause=0.5)


def test_machines_that_return_after_a_recovery(
    make_cluster: ClusterFactory, capsys: pytest.CaptureFixture[str]
) -> None:
    def examine(node: Node) -> tuple[int, str]:
        code = cli.main(["doctor", *flags(node)])
        return code, capsys.readouterr().out

    cluster = make_cluster(3)
    first, *lost = cluster.nodes
    (former,) = {report["cluster_id"] for report in ask_members([first.address], 30)}
    cluster.kill()
    assert cli.main(["recover", former, "--raftDataDir", str(first.data_dir), "--address", first.address]) == 0
    for node in cluster.nodes:
        node.start()
    cluster.wait_until(first.ready, "the recovered node serves")
    command = "elastickv.cluster.scale -e elastickv_replace=n2,n3\n"
    cluster.wait_until(lambda: command in examine(first)[1], "doctor notices both machines", pause=0.3)
    code, text = examine(first)
    assert (code, f"warning: nodes of another cluster, {former}, try" in text) == (0, True)
    code, text = examine(lost[0])
    assert (code, "problem: more than one cluster" in text) == (1, True)


def test_the_keys_of_top(make_cluster: ClusterFactory) -> None:
    (node,) = make_cluster(1).nodes
    with node.redis() as client:
        client.config_set("slowlog-log-slower-than", 0)
        client.set("greeting", "hello")
    process, terminal = pty.fork()
    if process == 0:
        words = ["top", *flags(node), "--delay=100ms"]
        os.execv(sys.executable, [sys.executable, "-m", "elastickv", *words])

    def read_until(text: str) -> None:
        seen, end = b"", time.monotonic() + 60
        while text.encode() not in seen:
            ready, _, _ = select.select([terminal], [], [], max(end - time.monotonic(), 0))
            assert ready, seen.decode(errors="replace")[-3000:]
            seen += os.read(terminal, 65536)

    read_until("n1 is the leader")
    os.write(terminal, b"s")
    read_until("SET greeting hello")
    os.write(terminal, b"l")
    read_until("Redis clients: ")
    os.write(terminal, b"c")
    read_until("FREE DISK")
    os.write(terminal, b"q")
    read_until("\x1b[?1049l")
    _, status = os.waitpid(process, 0)
    assert status == 0
