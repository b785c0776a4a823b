"""Redis clients that wait: for elements, messages or invalidations. They never connect again."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from uuid import uuid4

import redis

from tests.kit.clients.resp import pipeline
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.eventually import wait_until


class Listener:
    def __init__(self, node: Node) -> None:
        self._socket = socket.create_connection((node.ip, int(node.redis_address.rpartition(":")[2])), timeout=60)
        self._socket.setblocking(False)
        self._received = b""
        self._ended = False

    def close(self) -> None:
        self._socket.close()

    def send(self, *commands: str) -> None:
        self._socket.sendall(pipeline(*commands))

    def received(self) -> str:
        """Return what has arrived after the last expected text, with spaces for the ends of lines."""
        with suppress(BlockingIOError):
            while not self._ended:
                data = b""
                with suppress(ConnectionResetError):
                    data = self._socket.recv(65536)
                self._received += data
                self._ended = not data
        return self._received.decode().replace("\r\n", " ")

    def disconnected(self) -> bool:
        self.received()
        return self._ended

    def expect(self, text: str) -> None:
        """Wait for this text, and skip what comes before it."""
        wait_until(lambda: text in self.received() or self._ended, f"the client receives {text!r}")
        before, found, rest = self.received().partition(text)
        assert found, f"disconnected after {before!r}"
        self._received = rest.encode()


@contextmanager
def workers(node: Node, queue: str, count: int) -> Iterator[list[Listener]]:
    """Let clients wait in BRPOP. The leader gets this command together with one that counts them."""
    with ExitStack() as stack:
        waiting = [stack.enter_context(closing(Listener(node))) for _ in range(count)]
        with node.redis() as client:
            client.delete("workers")
            for worker in waiting:
                worker.send("INCR workers", f"BRPOP {queue} 0")
            wait_until(lambda: client.get("workers") == b"%d" % count, "the workers wait")
        yield waiting


def wait_until_messages_flow(cluster: LocalCluster) -> None:
    """Wait until all running nodes are ready and learn of each other's subscriptions.

    Readiness alone does not wait for the links between followers, and overlooks obstacles for a moment.
    """

    def flow() -> bool:
        channel = uuid4().hex
        with suppress(redis.ConnectionError, redis.exceptions.ClusterDownError), ExitStack() as stack:
            clients = [stack.enter_context(node.redis(retry=None)) for node in cluster.running]
            for client in clients:
                subscriber = stack.enter_context(client.pubsub())
                subscriber.subscribe(channel)
                subscriber.get_message(timeout=10)
            return all(client.pubsub_numsub(channel)[0][1] == len(clients) for client in clients)
        return False

    cluster.wait_until_ready()
    cluster.wait_until(flow, "all nodes learn of new subscriptions")
