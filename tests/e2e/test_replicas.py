"""The leader shows only connected members as its replicas, because clients wait for as many as it shows."""

from tests.e2e.conftest import ClusterFactory
from tests.kit.clusters.local_cluster import Node


def counted(leader: Node) -> set[int]:
    """Return the numbers of connected replicas that the commands of the leader report."""
    with leader.redis(protocol=2) as client:
        ask = client.execute_command
        info = client.info("replication")
        return {
            info["connected_slaves"],
            sum(f"slave{number}" in info for number in range(2)),
            len(ask("ROLE")[2]),
            ask("WAIT", 0, 0),
            ask("WAITAOF", 0, 0, 0)[1],
            sum(b"s_down" not in b" ".join(replica) for replica in ask("SENTINEL", "REPLICAS", "mymaster")),
            len(ask("CLUSTER", "SLOTS")[0]) - 3,
        }


def test_members_that_hang_or_have_ended_are_not_counted(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3, extra_flags=["--redisClusterEnabled"])
    follower = cluster.followers()[0]

    def expect(replicas: int) -> None:
        cluster.wait_until(lambda: counted(cluster.wait_for_leader()) == {replicas}, f"{replicas} replicas", pause=0.3)

    expect(2)
    follower.pause()
    expect(1)
    follower.resume()
    expect(2)
    follower.kill()
    expect(1)
