"""Deleting data cures a full disk: if the free pages are scattered, and on a follower that has no space at all."""

import os
from collections.abc import Callable

import pytest
import redis

from elastickv.storage.losses import AWAITS_SNAPSHOT
from tests.e2e.conftest import ClusterFactory
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.forks import elastickv
from tests.kit.noise import incompressible
from tests.kit.small_disk import mounted

MIB = 1 << 20
RESERVE = 8 * MIB
FLAGS = ["--storageReserveBytes=8mb", "--storageFlushInterval=200ms"]
LARGE = os.urandom(200_000)


def accepts(client: redis.Redis, key: str = "probe", value: bytes = b"1") -> bool:
    try:
        return bool(client.set(key, value))
    except redis.ResponseError as error:
        if "disk full" not in str(error):
            raise
        return False


def fill(cluster: LocalCluster, client: redis.Redis) -> list[str]:
    """Write more than 80 large values, until the refusal lasts. Earlier refusals end when the log is truncated."""
    keys: list[str] = []
    refusals = 0

    def is_full() -> bool:
        nonlocal refusals
        while accepts(client, key := f"large{len(keys)}", LARGE):
            keys.append(key)
            refusals = 0
        refusals += 1
        client.delete(f"small{3 * (len(keys) + refusals):05}")  # the log keeps its newest file until another write
        return refusals > 10 and len(keys) > 80

    cluster.wait_until(is_full, "the disk is full with more than 80 values", pause=0.15)
    return keys


@pytest.mark.parametrize("place", ["", "state"])
def test_scattered_free_pages_do_not_cost_the_reserve(make_cluster: ClusterFactory, place: str) -> None:
    cluster = make_cluster(1, started=False, extra_flags=FLAGS)
    node = cluster["n1"]
    with mounted(node.data_dir / place, 64) as disk, node.redis(retry=None) as client:
        cluster.start()
        cluster.wait_until_ready()
        for first in range(0, 8000, 100):
            client.mset({f"small{number:05}": incompressible(3000, number) for number in range(first, first + 100)})
        client.save()
        for first in range(0, 8000, 100):
            client.delete(*(f"small{number:05}" for number in range(first, first + 100) if number % 3))
        client.save()

        for _ in range(2):
            keys = fill(cluster, client)
            assert disk.free_bytes() > RESERVE // 2
            assert "MiB of free pages are too scattered for values of" in node.status()["problem"]
            client.delete(*keys)
            cluster.wait_until(lambda: accepts(client), "data are accepted again", timeout=20)
        cluster.kill()


def delete_most(client: redis.Redis) -> None:
    keys = [key for key in client.keys("large*") if int(key.removeprefix(b"large")) % 8]
    for first in range(0, len(keys), 100):
        client.delete(*keys[first : first + 100])


def overfill(cluster: LocalCluster, client: redis.Redis, follower: Node) -> None:
    """Write more than the follower has space for."""
    for number in range(240):
        client.set(f"large{number}", LARGE)
    for number in range(0, 20_000, 500):
        client.mset({f"large{other}": incompressible(100, other) for other in range(240 + number, 740 + number)})
    cluster.wait_until(lambda: "disk" in follower.status()["problem"], "the follower is full")


@pytest.mark.slow
@pytest.mark.parametrize("cure", [redis.Redis.flushall, redis.Redis.flushdb, delete_most])
@pytest.mark.parametrize("place", ["", "state"])
def test_a_follower_without_any_space_recovers_when_the_data_fit(
    make_cluster: ClusterFactory, place: str, cure: Callable[[redis.Redis], object]
) -> None:
    cluster = make_cluster(3, started=False, extra_flags=FLAGS)
    n1, n2, n3 = cluster.nodes
    with mounted(n3.data_dir / place, 40, "ext4"), n1.redis(retry=None) as client:
        cluster.start_steady()
        cluster.wait_until_ready()
        elastickv("leader", "--to=n1", "--address", n1.address, check=True)
        instance = n3.status()["instance"]
        overfill(cluster, client, n3)
        if place or cure is delete_most:  # meanwhile ever smaller commits take the last pages
            cluster.wait_until(
                lambda: "would not be enough" in n1.status()["cannot_catch_up"].get("n3", ""), "the data do not fit"
            )
            assert n3.status()["problem"] != AWAITS_SNAPSHOT
        cure(client)
        client.set("last", "1")
        committed = n1.status()["commit_index"]

        def has_recovered() -> bool:
            status = n3.status()
            return not status["problem"] and status["applied_index"] >= committed

        cluster.wait_until(has_recovered, "n3 has recovered", timeout=60)
        assert n3.log_text().count("deleted the old state") <= 1
        n2.kill()
        n3.kill()
        n3.start()
        cluster.wait_until_ready()
        assert client.set("with the help of n3", "1")
        assert n3.status()["instance"] == instance
        assert "n1, n3 have the same" in elastickv("status", "--digest", "--address", n1.address).stdout
        cluster.kill()


def test_a_leader_with_space_keeps_the_reserve_of_the_followers_that_it_needs(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3, started=False, extra_flags=[*FLAGS, "--storageReserveBytes=32mb"])
    n1, n2, n3 = cluster.nodes
    with mounted(n2.data_dir, 192) as one, mounted(n3.data_dir, 192) as other, n1.redis(retry=None) as client:
        cluster.start_steady()
        cluster.wait_until_ready()
        elastickv("leader", "--to=n1", "--address", n1.address, check=True)
        client.set("large", LARGE * 130)
        cluster.wait_until(lambda: n3.status()["state_bytes"] > 24 * MIB, "n3 has flushed")
        cluster.wait_until(lambda: one.fill(leave_bytes=24 * MIB) or n2.status()["problem"], "n2 notices")
        assert accepts(client)

        def is_refused() -> bool:
            for disk in (one, other):
                disk.fill(leave_bytes=24 * MIB)  # again, because the logs give space back
            return not accepts(client)

        cluster.wait_until(is_refused, "the leader refuses data", timeout=20)
        with pytest.raises(redis.ResponseError, match="no majority is left without n2, n3"):
            client.set("new", "1")
        assert (n1.leads(), n1.status()["problem"]) == (True, "")
        assert client.delete("large") == 1
        cluster.wait_until(lambda: accepts(client), "data are accepted again")
        cluster.kill()
