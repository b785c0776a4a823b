"""Clients wait for elements at every node while leaders are killed and transfer their leadership.

Every element is unique and pushed once. An acknowledged element must be popped exactly once or still be in its list. If
a client's own node was killed, one element may be missing. The clients of the other nodes get no error.
"""

from __future__ import annotations

import itertools
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from typing import Any

import pytest
import redis

from tests.e2e.conftest import ClusterFactory
from tests.e2e.failover import transfer
from tests.kit.clusters.damage import restart_ended
from tests.kit.clusters.local_cluster import LocalCluster, Node

KEYS = ("queue:urgent", "queue:usual")
DONE = "queue:done"

Consume = Callable[[redis.Redis], Sequence[bytes | None]]


@pytest.fixture(scope="module")
def shared(make_shared_cluster: ClusterFactory) -> LocalCluster:
    return make_shared_cluster(3)


@pytest.fixture
def cluster(shared: LocalCluster) -> LocalCluster:
    """All nodes run, and have no keys."""
    restart_ended(shared)
    shared.wait_until_ready()
    with shared.nodes[0].redis() as client:
        client.flushall()
    return shared


class Clients:
    """Producers and consumers. Each is a thread with a connection to one node, and reconnects when it breaks."""

    def __init__(self, cluster: LocalCluster) -> None:
        self.cluster = cluster
        self.victim: Node | None = None
        """The node that is killed, until its clients work again."""
        self.acknowledged: set[str] = set()
        self.doubtful: set[str] = set()
        """Pushed, but the reply was lost."""
        self.popped: list[str] = []
        self.lost_answers: list[str] = []
        """The errors of pops whose reply was lost."""
        self.surprises: list[str] = []
        """Errors at nodes that were not killed."""
        self._replies: Counter[tuple[Node, int]] = Counter()
        self._numbers = itertools.count()
        self._stopped = threading.Event()

    def run(self, consume: Consume) -> None:
        """Twice: kill the leader, start it again, and transfer the leadership of the next leader."""
        cluster = self.cluster
        steps = [self._push, *[partial(self._pop, consume)] * 3]
        self._replies.update({(node, number): 0 for node in cluster.nodes for number in range(len(steps))})
        with ThreadPoolExecutor(len(self._replies)) as pool:
            threads = [pool.submit(self._repeat, steps[number], node, number) for node, number in list(self._replies)]
            try:
                self._wait_for_replies()
                for _ in range(2):
                    leader = self.victim = cluster.wait_for_leader()
                    leader.kill()
                    self._wait_for_replies()
                    leader.start()
                    self._wait_for_replies()
                    self.victim = None
                    transfer(cluster.wait_for_leader())
                    self._wait_for_replies()
            finally:
                self._stopped.set()
        for thread in threads:
            thread.result()
        assert not self.surprises, self.surprises[:5]

    def _wait_for_replies(self) -> None:
        goals = {client: count + 5 for client, count in self._replies.items() if client[0].running}
        self.cluster.wait_until(lambda: all(self._replies[one] >= goals[one] for one in goals), "all clients work")

    def _repeat(self, step: Callable[[redis.Redis], None], node: Node, number: int) -> None:
        with node.redis(retry=None, socket_timeout=60) as client:
            while not self._stopped.wait(0.01):
                try:
                    step(client)
                    self._replies[node, number] += 1
                except redis.RedisError as error:
                    if node is not self.victim:
                        self.surprises.append(f"{node.id}: {error!r}")
                    time.sleep(0.05)

    def _push(self, client: redis.Redis) -> None:
        number = next(self._numbers)
        with noting_lost_reply(lambda _: self.doubtful.add(f"e{number}")):
            client.lpush(KEYS[number % 2], f"e{number}")
        self.acknowledged.add(f"e{number}")

    def _pop(self, consume: Consume, client: redis.Redis) -> None:
        with noting_lost_reply(self.lost_answers.append):
            self.popped.extend([element.decode() for element in consume(client) if element])

    def check(self, taken: list[str], may_be_missing: int) -> None:
        assert taken, "no element was taken"
        seen = Counter(taken + elements(self.cluster, *KEYS))
        twice = [element for element, times in seen.items() if times > 1]
        assert not twice, f"popped twice, or popped and still there: {twice[:5]}"
        made_up = seen.keys() - self.acknowledged - self.doubtful
        assert not made_up, f"never pushed: {sorted(made_up)[:5]}"
        missing = self.acknowledged - seen.keys()
        assert len(missing) <= may_be_missing, f"acknowledged, but nowhere: {sorted(missing)[:5]}"


@contextmanager
def noting_lost_reply(note: Callable[[str], None]) -> Iterator[None]:
    try:
        yield
    except redis.RedisError as error:
        if "refused" not in str(error).lower():
            note(str(error))
        raise


def elements(cluster: LocalCluster, *keys: str) -> list[str]:
    with cluster.nodes[0].redis() as client:
        return [element.decode() for key in keys for element in client.lrange(key, 0, -1)]


def test_blpop_returns_each_element_once(cluster: LocalCluster) -> None:
    clients = Clients(cluster)
    clients.run(lambda client: (client.blpop(KEYS, timeout=1) or [])[1:])
    clients.check(clients.popped, len(clients.lost_answers))


def test_blmove_loses_no_element_even_if_replies_are_lost(cluster: LocalCluster) -> None:
    """The element is in the destination list even if the reply was lost. Reliable queues depend on this."""
    clients = Clients(cluster)
    clients.run(lambda client: [client.blmove(key, DONE, 1, "RIGHT", "LEFT") for key in KEYS])
    clients.check(elements(cluster, DONE), 0)


@pytest.mark.parametrize("change", ["transfer", "kill"])
def test_clients_stay_blocked_when_the_leader_changes(cluster: LocalCluster, change: str) -> None:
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


def test_a_waiting_client_that_disconnects_from_a_follower_gets_no_element(cluster: LocalCluster) -> None:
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
def test_client_unblock_at_a_follower(cluster: LocalCluster, end: str) -> None:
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
