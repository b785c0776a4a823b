"""All nodes are killed at the same time, or the leader is paused and continues later."""

import os
import signal
import time

from elastickv.admin.client import Report
from tests.e2e.conftest import ClusterFactory
from tests.kit.clients.load import Load
from tests.kit.clusters.local_cluster import Node


def test_no_write_is_lost_when_all_nodes_are_killed_at_once(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3)
    with Load(cluster, writers=("w0", "w1")) as load:
        for _ in range(2):
            load.wait_for_write("w0", asked_after=time.monotonic() + 0.5)
            for node in cluster.nodes:
                os.kill(node.pid, signal.SIGKILL)
            cluster.kill()
            died_at = time.monotonic()
            cluster.start()
            for client in ("w0", "w1"):
                load.wait_for_write(client, asked_after=died_at)
    assert load.surprises == []
    assert load.hung == []
    load.findings(cluster.nodes[0]).assert_sound()


def test_a_leader_that_was_paused_returns_no_stale_data(make_cluster: ClusterFactory) -> None:
    """The leader is paused for 10 s with requests in its sockets. Then it must notice that its lease has expired."""
    cluster = make_cluster(3)
    leader = cluster.wait_for_leader()
    term = leader.status()["term"]
    others = [node for node in cluster.nodes if node is not leader]
    with Load(cluster, writers=("w0",), mixed=4, readers=6, timeout=30.0) as load:
        load.steer("w0", others[0])
        for number, client in enumerate(load.clients):
            if client != "w0":
                load.steer(client, leader if number % 2 or client.startswith("r") else others[1])
        load.wait_for_write("w0", asked_after=time.monotonic() + 0.3)
        leader.pause()
        paused_at = time.monotonic()
        load.wait_for_write("w0", asked_after=paused_at)
        assert cluster_leader(others) != leader.id
        time.sleep(max(0.0, paused_at + 10 - time.monotonic()))
        during = [answer for answer in load.answers if answer.write and answer.asked_at > paused_at]
        leader.resume()
        resumed_at = time.monotonic()
        cluster.wait_until(lambda: steps_down(leader.status(), term), "the old leader steps down")
        load.wait_for_write("w0", asked_after=resumed_at)
        cluster.wait_until(leader.ready, "the old leader follows")
        load.wait_for_write("w0", asked_after=time.monotonic() + 0.5)
    assert len(during) > 100, "while the leader slept, the others worked"
    slept = [line for line in load.troubles if line.startswith("r")]
    slept += [str(a) for a in load.answers if a.client.startswith("r") and a.asked_at < paused_at + 1 < a.answered_at]
    assert slept, "no read was under way at the paused leader"
    assert load.surprises == []
    assert load.hung == []
    load.findings(others[0]).assert_sound()


def steps_down(status: Report, term: int) -> bool:
    return status["term"] > term and status["state"] == "follower"


def cluster_leader(nodes: list[Node]) -> str:
    """Return the leader of these nodes, which must be the same for all."""
    leaders = {node.status()["leader_id"] for node in nodes}
    assert len(leaders) == 1
    return leaders.pop()
