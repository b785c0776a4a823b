"""All nodes are killed at the same time, or the leader is paused and continues later."""

import os
import signal
import time
from collections import Counter

from elastickv.admin.client import Report
from tests.e2e.conftest import ClusterFactory
from tests.kit.clients.load import Load


def more_writes(load: Load, count: int) -> None:
    """Wait until each writer has had so many writes acknowledged that it has sent from now on."""
    now = time.monotonic()

    def done() -> bool:
        counts = Counter(answer.client for answer in load.answers if answer.asked_at >= now)
        return all(counts[client] >= count for client in load.clients if client.startswith("w"))

    load.cluster.wait_until(done, f"{count} more writes")


def test_no_write_is_lost_when_all_nodes_are_killed_at_once(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3)
    with Load(cluster, writers=("w0", "w1"), timeout=60.0) as load:
        for _ in range(2):
            more_writes(load, 50)
            for node in cluster.nodes:
                os.kill(node.pid, signal.SIGKILL)
            cluster.kill()
            cluster.start()
        more_writes(load, 10)
    assert load.surprises == []
    assert load.hung == []
    load.findings(cluster.nodes[0]).assert_sound()


def test_a_leader_that_was_paused_returns_no_stale_data(make_cluster: ClusterFactory) -> None:
    """When it continues, its sockets have reads from before and from after the writes of the next leader."""
    cluster = make_cluster(3)
    leader = cluster.wait_for_leader()
    term = leader.status()["term"]
    others = [node for node in cluster.nodes if node is not leader]
    early, late = ("m0", "m1", "r0", "r1", "r2"), ("r3", "r4", "r5")
    with Load(cluster, mixed=4, readers=6, timeout=60.0, pause=0.02, writer_pause=0.005) as load:
        for number, client in enumerate(load.clients):
            load.steer(client, leader if client in early else others[number % 2])
        more_writes(load, 30)
        leader.pause()
        more_writes(load, 50)
        for client in late:
            load.steer(client, leader)
        more_writes(load, 50)
        resumed_at = time.monotonic()
        leader.resume()
        cluster.wait_until(lambda: steps_down(leader.status(), term), "the old leader steps down")
        cluster.wait_until(leader.ready, "the old leader follows")
        more_writes(load, 30)
    slept = [line for line in load.troubles if line.startswith("r")]
    slept += [str(a) for a in load.answers if a.client.startswith("r") and a.asked_at < resumed_at < a.answered_at]
    assert slept, "no read was under way at the paused leader"
    assert load.surprises == []
    assert load.hung == []
    load.findings(others[0]).assert_sound()


def steps_down(status: Report, term: int) -> bool:
    return status["term"] > term and status["state"] == "follower"
