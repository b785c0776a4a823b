"""Many writes at the same time, each as large as a log entry may be."""

import socket
import threading

from tests.e2e.conftest import ClusterFactory
from tests.kit.clusters.local_cluster import LocalCluster

VALUES = 8
VALUE_BYTES = 30 << 20


def keeps_its_leadership(cluster: LocalCluster) -> bool:
    leader = cluster.wait_for_leader()
    term = leader.status()["term"]
    with socket.create_connection((leader.ip, cluster.ports.redis)) as client:

        def send() -> None:
            value = b"x" * VALUE_BYTES  # zeros would not be stored
            for number in range(VALUES):
                client.sendall(b"*3\r\n$3\r\nSET\r\n$2\r\nb%d\r\n$%d\r\n%b\r\n" % (number, VALUE_BYTES, value))

        sender = threading.Thread(target=send, daemon=True)
        sender.start()
        replies = b""
        while replies.count(b"\r\n") < VALUES and (received := client.recv(4096)):
            replies += received
        sender.join()
    return (
        replies == b"+OK\r\n" * VALUES and cluster.wait_for_leader().id == leader.id and leader.status()["term"] == term
    )


def test_a_pipeline_of_large_writes_does_not_cost_the_leader_its_leadership(make_cluster: ClusterFactory) -> None:
    """There are three attempts, because a leader that gets no CPU time for a second always loses its leadership, and
    the machine may be busy. Without limits on the data in flight, all three fail."""
    cluster = make_cluster()
    assert any(keeps_its_leadership(cluster) for _ in range(3))
