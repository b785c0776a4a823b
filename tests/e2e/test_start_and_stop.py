"""Nodes that cannot start log one clear error, and clients notice nothing when the leader stops in an orderly way."""

import json
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import pytest

from tests.e2e.conftest import ClusterFactory
from tests.kit.clients.load import Load
from tests.kit.clients.programs import redis_cli
from tests.kit.clusters.local_cluster import REPOSITORY, Node
from tests.kit.compiled import IS_COMPILED
from tests.kit.eventually import attempt
from tests.kit.forks import elastickv

LISTENERS = {"--address": 50051, "--redisAddress": 6379, "--dynamoAddress": 8000, "--metricsAddress": 9090}


@contextmanager
def taken(host: str, port: int) -> Iterator[None]:
    with socket.create_server((host, port)):
        yield


def refused_start(node: Node, *more: str) -> str:
    """Start the node with these flags, which override its own. It must fail with one error, which is returned."""
    done = elastickv(*node.flags(), *more)
    lines = [json.loads(line) for line in (done.stdout + done.stderr).splitlines()]
    assert done.returncode == 1, lines
    errors = [line for line in lines if line["level"] == "error"]
    assert len(errors) == 1, errors
    assert "exception" not in errors[0]
    message: str = errors[0]["message"]
    return message


def test_a_data_directory_belongs_to_one_node_and_one_process(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(1)
    node = cluster["n1"]
    assert redis_cli(node.ip, 6379, "SET", "whose", "n1's") == "OK"
    assert "in use by another process" in refused_start(node)
    assert redis_cli(node.ip, 6379, "GET", "whose") == "n1's"
    assert node.stop() == 0
    assert node.log_text().count("this node is not compiled") == (0 if IS_COMPILED else 1)
    members = f"n2={node.address}"
    message = refused_start(node, "--raftId", "n2", "--raftBootstrapMembers", members)
    assert str(node.data_dir) in message
    assert "belongs to node 'n1'" in message
    node.start()
    cluster.wait_until_ready()
    assert redis_cli(node.ip, 6379, "GET", "whose") == "n1's"


@pytest.mark.parametrize("flag", LISTENERS)
def test_a_node_does_not_start_when_a_port_is_in_use(make_cluster: ClusterFactory, flag: str) -> None:
    node = make_cluster(1, started=False)["n1"]
    with taken(node.ip, LISTENERS[flag]):
        message = refused_start(node)
    assert flag in message
    assert f"{node.ip}:{LISTENERS[flag]}" in message


def test_a_node_starts_although_the_default_metrics_port_is_in_use(make_cluster: ClusterFactory) -> None:
    """This happens with the flags of the guide when several nodes run on one machine."""
    cluster = make_cluster(1, started=False)
    node = cluster["n1"]
    flags = node.flags()
    at = flags.index("--metricsAddress")
    del flags[at : at + 2]
    with ExitStack() as stack:
        try:
            stack.enter_context(taken("127.0.0.1", 9090))
        except OSError:
            pass  # another process uses the port already
        process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", sys.executable, "-m", "elastickv", *flags],
            cwd=REPOSITORY,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        try:
            deadline = time.monotonic() + 60
            while not attempt(lambda: redis_cli(node.ip, 6379, "SET", "x", "1") == "OK"):
                assert time.monotonic() < deadline
                assert process.poll() is None
                time.sleep(0.1)
            process.terminate()
            output, _ = process.communicate(timeout=60)
        finally:
            process.kill()
            process.communicate()
    assert process.returncode == 0
    lines = [json.loads(line) for line in output.splitlines()]
    warning, *others = [line for line in lines if line["level"] != "info"]
    assert not others, (warning, others)
    assert warning["level"] == "warning"
    assert "--metricsAddress" in warning["message"]


def test_clients_do_not_notice_an_orderly_stop_of_the_leader(make_cluster: ClusterFactory, report_time) -> None:
    cluster = make_cluster(3, extra_flags=["--drainTime", "1s"])
    leader = cluster.wait_for_leader()
    others = [node for node in cluster.nodes if node is not leader]
    with Load(cluster, writers=("w0",), mixed=2, pause=0.02, writer_pause=0.01, timeout=60) as load:
        for number, client in enumerate(load.clients):
            load.steer(client, others[number % 2])
        first = load.wait_for_write("w0", asked_after=time.monotonic() + 0.3)
        stopped_at = time.monotonic()
        assert leader.stop() == 0
        assert time.monotonic() - stopped_at > 1
        report_time(time.monotonic() - stopped_at, limit=8.5, what="the stop")
        load.wait_for_write("w0", asked_after=time.monotonic())
        gap = load.longest_gap("w0", first.answered_at, time.monotonic())
    report_time(gap, limit=3, what="between two writes")
    assert load.troubles == []
    lines = [json.loads(line) for line in leader.log_text().splitlines()]
    assert lines[-1]["message"] == "node stopped"
    while lines.pop(0)["message"] != "this node is the leader":
        pass  # before, the node may warn that it waits for the others to start
    assert [line for line in lines if line["level"] not in ("info", "debug")] == []
    load.findings(others[0]).assert_sound()
