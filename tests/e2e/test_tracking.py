"""CLIENT TRACKING on a real cluster: a write through any node invalidates the copies of the clients of all nodes."""

from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial

import pytest

from tests.e2e.conftest import ClusterFactory
from tests.kit.clients.resp import decode
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.local_cluster import LocalCluster, Node


class Reader:
    """A RESP3 client that receives invalidation messages."""

    def __init__(self, node: Node) -> None:
        host, port = node.redis_address.rsplit(":", 1)
        self.node = node
        self._client = BlockingClient(int(port), host)
        self.invalidated: list[object] = []
        self.ask("HELLO", "3")
        assert self.ask("CLIENT", "TRACKING", "ON") == b"OK"

    def close(self) -> None:
        self._client.close()

    def ask(self, *words: str) -> object:
        wire = self._client.one(*words)
        while wire.startswith(b">"):
            self.invalidated.append(decode(wire)[1])
            wire = self._client.next()
        return decode(wire)

    def heard(self, keys: list[bytes] | None) -> bool:
        """Whether these keys (None: all) were invalidated since this last returned True."""
        assert self.ask("PING") == b"PONG"
        if keys not in self.invalidated:
            return False
        self.invalidated.clear()
        return True


@pytest.fixture
def cluster(make_cluster: ClusterFactory) -> LocalCluster:
    return make_cluster(3)


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as stack:
        yield stack


def opened(stack: ExitStack, node: Node) -> Reader:
    reader = Reader(node)
    stack.callback(reader.close)
    return reader


def written(node: Node, value: str) -> bool:
    with node.redis(retry=None) as client:
        return bool(client.set("k", value))


def test_a_write_through_any_node_invalidates_copies_on_all(cluster: LocalCluster, stack: ExitStack) -> None:
    leader = cluster.wait_for_leader()
    readers = [opened(stack, node) for node in cluster.nodes]
    for writer in cluster.nodes:
        for reader in readers:
            reader.ask("GET", "k")
        assert written(writer, writer.id)
        for reader in readers:
            cluster.wait_until(partial(reader.heard, [b"k"]), f"{reader.node.id} hears of what {writer.id} wrote")
            assert reader.ask("GET", "k") == writer.id.encode()
    with cluster.followers()[0].redis(retry=None) as client:
        client.eval("return redis.call('append', KEYS[1], '!')", 1, "k")
    for reader in readers:
        cluster.wait_until(partial(reader.heard, [b"k"]), f"{reader.node.id} hears of what a script wrote")

    # The killed leader may not have sent invalidations for its last writes, so the other nodes invalidate all copies.
    survivors = [reader for reader in readers if reader.node is not leader]
    for reader in survivors:
        reader.ask("GET", "k")
    leader.kill()
    cluster.wait_for_leader(unlike=leader)
    for reader in survivors:
        cluster.wait_until(partial(reader.heard, None), f"{reader.node.id} drops all copies")
    for writer in cluster.running:
        for reader in survivors:
            reader.ask("GET", "k")
        cluster.wait_until(partial(written, writer, f"again {writer.id}"), f"{writer.id} writes")
        for reader in survivors:
            cluster.wait_until(partial(reader.heard, [b"k"]), f"{reader.node.id} hears of what {writer.id} wrote")
            assert reader.ask("GET", "k") == f"again {writer.id}".encode()


def test_a_client_hears_of_its_own_write_before_its_next_reply(cluster: LocalCluster, stack: ExitStack) -> None:
    for node in cluster.nodes:
        reader = opened(stack, node)
        for number in range(50):
            reader.ask("GET", "k")
            assert reader.ask("SET", "k", str(number)) == b"OK"
            assert reader.ask("PING") == b"PONG"
            assert [b"k"] in reader.invalidated or None in reader.invalidated, (node.id, number)
            reader.invalidated.clear()
