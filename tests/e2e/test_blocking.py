"""Clients wait for elements at every node while leaders are killed and transfer their leadership.

Every element is unique and pushed once. An acknowledged element must be popped exactly once or still be in its list. If
a client's own node was killed, one element may be missing. The clients of the other nodes get no error.
"""

from __future__ import annotations

import itertools
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

import pytest
import redis

from tests.e2e.conftest import ClusterFactory
from tests.e2e.failover import transfer
from tests.kit.clusters.local_cluster import LocalCluster, Node

KEYS = ("queue:urgent", "queue:usual")
DONE = "queue:done"


class History:
    """What the clients saw."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.acknowledged: set[str] = set()
        self.doubtful: set[str] = set()
        """Pushed, but the reply was lost."""
        self.popped: Counter[str] = Counter()
        self.lost_answers = 0
        """Pops whose reply was lost."""
        self.surprises: list[str] = []
        """Errors at nodes that were not killed."""


def was_sent(error: redis.RedisError) -> bool:
    return "refused" not in str(error).lower()


class Clients:
    """Producers and consumers. Each is a thread with a connection to one node, and reconnects when it breaks."""

    def __init__(self, cluster: LocalCluster, consume: Callable[[redis.Redis], str | None]) -> None:
        self.cluster = cluster
        self.history = History()
        self.stop_producing = threading.Event()
        self.stop_consuming = threading.Event()
        self.victim: Node | None = None
        """The node that is killed, until it is ready again."""
        self._consume = consume
        self._numbers = itertools.count()
        self._threads = [
            *(threading.Thread(target=self._produce, args=(node,)) for node in cluster.nodes),
            *(threading.Thread(target=self._pop, args=(node,)) for node in cluster.nodes for _ in range(3)),
        ]

    def start(self) -> None:
        for thread in self._threads:
            thread.start()

    def join(self) -> None:
        for thread in self._threads:
            thread.join(30)
        assert not any(thread.is_alive() for thread in self._threads), "a client hangs"

    def _produce(self, node: Node) -> None:
        history = self.history
        with node.redis(retry=None) as client:
            while not self.stop_producing.is_set():
                number = next(self._numbers)
                element = f"e{number}"
                try:
                    client.lpush(KEYS[number % 2], element)
                except redis.RedisError as error:
                    with history.lock:
                        if node is not self.victim:
                            history.surprises.append(f"{node.id}: {error!r}")
                        elif was_sent(error):
                            history.doubtful.add(element)
                    time.sleep(0.05)
                else:
                    with history.lock:
                        history.acknowledged.add(element)
                time.sleep(0.003)

    def _pop(self, node: Node) -> None:
        history = self.history
        with node.redis(retry=None) as client:
            while not self.stop_consuming.is_set():
                try:
                    element = self._consume(client)
                except redis.RedisError as error:
                    with history.lock:
                        if node is not self.victim:
                            history.surprises.append(f"{node.id}: {error!r}")
                        elif was_sent(error):
                            history.lost_answers += 1
                    time.sleep(0.05)
                    continue
                if element is not None:
                    with history.lock:
                        history.popped[element] += 1


def check(history: History, left: list[str]) -> None:
    assert not history.surprises, history.surprises[:5]
    assert len(history.acknowledged) > 500, "the producers hardly got anywhere"
    twice = [element for element, times in (history.popped + Counter(left)).items() if times > 1]
    assert not twice, f"popped twice, or popped and still there: {twice[:5]}"
    seen = set(history.popped) | set(left)
    made_up = seen - history.acknowledged - history.doubtful
    assert not made_up, f"never pushed: {sorted(made_up)[:5]}"
    missing = history.acknowledged - seen
    assert len(missing) <= history.lost_answers, (
        f"{len(missing)} acknowledged elements are nowhere, but only {history.lost_answers} answers were lost: "
        f"{sorted(missing)[:5]}"
    )


@contextmanager
def running_clients(cluster: LocalCluster, consume: Callable[[redis.Redis], str | None]) -> Iterator[Clients]:
    clients = Clients(cluster, consume)
    clients.start()
    try:
        yield clients
    finally:
        clients.stop_producing.set()
        time.sleep(0.5)
        clients.stop_consuming.set()
        clients.join()


def elements(cluster: LocalCluster, *keys: str) -> list[str]:
    with cluster.wait_for_leader().redis() as client:
        found = [client.lrange(key, 0, -1) for key in keys]
    return [element.decode() for some in found for element in some]


def disturb(cluster: LocalCluster, clients: Clients) -> None:
    """Twice: kill the leader, start it again, and transfer the leadership of the next leader."""
    for _ in range(2):
        time.sleep(1.0)
        leader = clients.victim = cluster.wait_for_leader()
        leader.kill()
        cluster.wait_for_leader(unlike=leader)
        time.sleep(0.5)
        leader.start()
        cluster.wait_until(leader.ready, f"{leader.id} is back")
        clients.victim = None
        transfer(cluster.wait_for_leader())
    time.sleep(1.0)


def test_blpop_returns_each_element_once(make_cluster: ClusterFactory) -> None:
    def consume(client: redis.Redis) -> str | None:
        found: Any = client.blpop(KEYS, timeout=1)
        return str(found[1].decode()) if found else None

    cluster = make_cluster(3)
    with running_clients(cluster, consume) as clients:
        disturb(cluster, clients)
    check(clients.history, elements(cluster, *KEYS))


def test_blmove_loses_no_element_even_if_replies_are_lost(make_cluster: ClusterFactory) -> None:
    """The element is in the destination list even if the reply was lost. Reliable queues depend on this."""

    def consume(client: redis.Redis) -> str | None:
        client.blmove(KEYS[0], DONE, 1, "RIGHT", "LEFT")
        client.blmove(KEYS[1], DONE, 1, "RIGHT", "LEFT")
        return None

    cluster = make_cluster(3)
    with running_clients(cluster, consume) as clients:
        disturb(cluster, clients)
    history = clients.history
    history.lost_answers = 0
    check(history, elements(cluster, *KEYS, DONE))


@pytest.mark.parametrize("change", ["transfer", "kill"])
def test_clients_stay_blocked_when_the_leader_changes(make_cluster: ClusterFactory, change: str) -> None:
    cluster = make_cluster(3)
    former = cluster.wait_for_leader()
    nodes = cluster.nodes if change == "transfer" else cluster.followers()

    def pop(node: Node) -> Any:
        with node.redis(retry=None, socket_timeout=60) as client:
            return client.blpop(["queue"], timeout=0)[1]

    def wait_until_all_wait(client: redis.Redis) -> None:
        cluster.wait_until(lambda: client.info("clients")["blocked_clients"] == len(nodes), "all wait at the leader")

    with ThreadPoolExecutor(len(nodes)) as pool:
        popped = [pool.submit(pop, node) for node in nodes]
        with former.redis() as client:
            wait_until_all_wait(client)
        if change == "transfer":
            transfer(former)
        else:
            former.kill()
        with cluster.wait_for_leader(unlike=former).redis() as client:
            wait_until_all_wait(client)
            pushed = [node.id.encode() for node in nodes]
            client.rpush("queue", *pushed, "left")
            assert sorted(one.result() for one in popped) == pushed
            assert client.lrange("queue", 0, -1) == [b"left"]


def test_a_waiting_client_that_disconnects_from_a_follower_gets_no_element(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3)
    leader = cluster.wait_for_leader()
    follower = cluster.followers()[0]
    with leader.redis() as client:
        for leave in ("close", "kill the follower"):
            gone = follower.redis(socket_timeout=None)
            connection: Any = gone.connection_pool.get_connection()
            connection.send_command("BLPOP", "k", 0)

            def waits(count: int) -> bool:
                clients = client.info("clients")
                assert isinstance(clients, dict)
                return bool(clients["blocked_clients"] == count)

            cluster.wait_until(lambda: waits(1), "the client waits at the leader")
            if leave == "close":
                connection.disconnect()
            else:
                follower.kill()
            cluster.wait_until(lambda: waits(0), "no client waits any more")
            gone.close()
        assert client.rpush("k", "x") == 1
        assert client.llen("k") == 1


@pytest.mark.parametrize("end", ["TIMEOUT", "ERROR"])
def test_client_unblock_at_a_follower(make_cluster: ClusterFactory, end: str) -> None:
    cluster = make_cluster(3)
    cluster.wait_for_leader()
    follower = cluster.followers()[0]
    with follower.redis(socket_timeout=20) as admin, follower.redis(socket_timeout=20) as client:
        connection: Any = client.connection_pool.get_connection()
        connection.send_command("CLIENT", "ID")
        id = connection.read_response()
        connection.send_command("BLPOP", "k", 0)
        cluster.wait_until(lambda: admin.execute_command("CLIENT", "UNBLOCK", id, end) == 1, "it waits and is told")
        if end == "TIMEOUT":
            assert connection.read_response() is None
        else:
            with pytest.raises(redis.ResponseError, match="client unblocked via CLIENT UNBLOCK"):
                connection.read_response()
