"""Clients do not notice when one node after the other is stopped with SIGTERM and started again.

The clients connect to a name whose address is that of a ready node, as with DNS servers that have health checks. Before
a node is stopped, all of them connect to it.
"""

from __future__ import annotations

import asyncio
import socket
import time
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from typing import Any, cast

import boto3
import grpc
import pytest
import redis
import redis.asyncio
from redis.backoff import NoBackoff
from redis.retry import Retry

from elastickv.pb import rawkv_pb2 as pb
from elastickv.redis_api.codecs.resp import encode_command
from tests.e2e.conftest import ClusterFactory
from tests.kit.clients.dynamo_client import CREDENTIALS
from tests.kit.clusters.local_cluster import LocalCluster, Node

NAME = "elastickv.test"
PIPELINE = 50


class Service:
    """The name under which clients find a ready node, and what happened to their requests."""

    def __init__(self, cluster: LocalCluster) -> None:
        self.cluster = cluster
        self.target = cluster.nodes[0]
        self.generation = 0
        """Clients connect again when this has changed."""
        self.stopping = False
        self.acknowledged: dict[str, int] = {}
        """Increments by key. Each client has its own."""
        self.turns: Counter[str] = Counter()
        self.failed: list[str] = []
        self.unknown: list[str] = []
        """Requests without a reply, of the client that does not send them again."""

    def resolve(self, original: Callable[..., Any]) -> Callable[..., Any]:
        def getaddrinfo(host: Any, *arguments: Any, **options: Any) -> Any:
            return original(self.target.ip if host in (NAME, NAME.encode()) else host, *arguments, **options)

        return getaddrinfo

    def move_to(self, node: Node) -> None:
        self.target = node
        self.generation += 1

    def wait_for_requests(self, count: int = 4) -> None:
        """Wait until each client has sent some more requests successfully."""
        before = self.turns.copy()

        def done() -> bool:
            return all(self.turns[key] >= before[key] + count for key in self.acknowledged)

        self.cluster.wait_until(done, f"{count} more requests of each client; failed: {self.failed[-5:]}")

    def run(self, key: str, connect: Callable[[], Client]) -> None:
        """Count the successful requests of a client until the test ends."""
        generation = self.generation
        client = connect()
        while not self.stopping:
            if generation != self.generation:
                generation = self.generation
                client.close()
                client = connect()
            try:
                self.acknowledged[key] += client.increment(key)
                self.turns[key] += 1
            except Exception as error:
                self.failed.append(f"{key} at {self.target.id}: {error!r}")
            time.sleep(0.03)
        client.close()


class Client(ABC):
    """Increments its key; returns by how much."""

    @abstractmethod
    def increment(self, key: str) -> int: ...

    @abstractmethod
    def close(self) -> None: ...


class RedisClient(Client):
    """redis-py with its default settings."""

    def __init__(self, **options: Any) -> None:
        self.redis = redis.Redis(host=NAME, **options)

    def increment(self, key: str) -> int:
        self.redis.incr(key)
        return 1

    def close(self) -> None:
        self.redis.close()


class RetryingClient(RedisClient):
    """Repeats a request once if the connection was lost, and gives up then."""

    def __init__(self) -> None:
        super().__init__(retry=Retry(NoBackoff(), 0))

    def increment(self, key: str) -> int:
        try:
            return super().increment(key)
        except redis.ConnectionError:
            return super().increment(key)


class TransactionClient(RedisClient):
    """MULTI and EXEC in two steps, with a watched key."""

    def increment(self, key: str) -> int:
        def add(pipeline: Any) -> None:
            value = int(pipeline.get(key) or 0)
            pipeline.multi()
            pipeline.set(key, value + 1)

        self.redis.transaction(add, key)
        return 1


class AsyncClient(Client):
    def __init__(self) -> None:
        self.runner = asyncio.Runner()
        self.redis = redis.asyncio.Redis(host=NAME)

    def increment(self, key: str) -> int:
        self.runner.run(self._several(key))
        return 5

    async def _several(self, key: str) -> None:
        for _ in range(5):
            await self.redis.incr(key)

    def close(self) -> None:
        self.runner.run(self.redis.aclose())
        self.runner.close()


class DynamoDbClient(Client):
    def __init__(self) -> None:
        self.table = boto3.resource(
            "dynamodb", endpoint_url=f"http://{NAME}:8000", region_name="us-east-1", **CREDENTIALS
        ).Table("counters")

    def increment(self, key: str) -> int:
        self.table.update_item(Key={"id": key}, UpdateExpression="ADD n :one", ExpressionAttributeValues={":one": 1})
        return 1

    def close(self) -> None:
        self.table.meta.client.close()


class GrpcClient(Client):
    """gRPC knows the addresses of all nodes. It uses the first one until its connection ends."""

    def __init__(self, cluster: LocalCluster, first: Node) -> None:
        nodes = [first, *(node for node in cluster.nodes if node is not first)]
        self.channel = grpc.insecure_channel("ipv4:" + ",".join(node.address for node in nodes))
        self.get = self.channel.unary_unary(
            "/RawKV/RawGet", pb.RawGetRequest.SerializeToString, pb.RawGetResponse.FromString
        )
        self.put = self.channel.unary_unary(
            "/RawKV/RawPut", pb.RawPutRequest.SerializeToString, pb.RawPutResponse.FromString
        )

    @staticmethod
    def call(method: Any, request: Any) -> Any:
        """Call a method, and repeat it if the server has cancelled it.

        A server of grpcio cancels calls that arrive in the moment in which it stops: most at once, and about one
        in a thousand when its grace period ends. They were not executed, but gRPC clients do not repeat them.
        """
        try:
            return method(request, timeout=30)
        except grpc.RpcError as error:
            call = cast(grpc.Call, error)
            if call.code() is not grpc.StatusCode.CANCELLED and call.details() != "Cancelling all calls":
                raise
            return method(request, timeout=30)

    def value(self, key: str) -> int:
        return int(self.call(self.get, pb.RawGetRequest(key=key.encode())).value or b"0")

    def increment(self, key: str) -> int:
        self.call(self.put, pb.RawPutRequest(key=key.encode(), value=b"%d" % (self.value(key) + 1)))
        return 1

    def close(self) -> None:
        self.channel.close()


class PipelineClient(Client):
    """Sends pipelines and repeats nothing. As connection pools do, it first looks whether the
    server has closed the connection."""

    def __init__(self, unknown: list[str]) -> None:
        self.unknown = unknown
        self.connection = self.connect()

    def connect(self) -> socket.socket:
        return socket.create_connection((NAME, 6379), timeout=30)

    def increment(self, key: str) -> int:
        self.connection.setblocking(False)
        try:
            ended = self.connection.recv(1) == b""
        except BlockingIOError:
            ended = False
        if ended:
            self.connection.close()
            self.connection = self.connect()
        self.connection.settimeout(30)
        received = b""
        try:
            self.connection.sendall(encode_command([b"INCR", key.encode()]) * PIPELINE)
            while received.count(b"\r\n") < PIPELINE:
                data = self.connection.recv(1 << 16)
                if not data:
                    raise ConnectionError("closed")
                received += data
        except OSError as error:
            missing = PIPELINE - received.count(b"\r\n")
            self.unknown.append(f"{missing} requests: {error!r}")
            self.connection.close()
            self.connection = self.connect()
        replies = received.splitlines()
        assert all(reply.startswith(b":") for reply in replies), replies
        return len(replies)

    def close(self) -> None:
        self.connection.close()


@contextmanager
def clients(service: Service) -> Iterator[None]:
    kinds: dict[str, Callable[[], Client]] = {
        "redis-py": RedisClient,
        "asyncio": AsyncClient,
        "retries once": RetryingClient,
        "transactions": TransactionClient,
        "boto3": DynamoDbClient,
        "gRPC": lambda: GrpcClient(service.cluster, service.target),
        "pipelines": lambda: PipelineClient(service.unknown),
    }
    service.acknowledged.update(dict.fromkeys(kinds, 0))
    with ThreadPoolExecutor(len(kinds)) as pool:
        running = [pool.submit(service.run, key, connect) for key, connect in kinds.items()]
        try:
            yield
        finally:
            service.stopping = True
    for one in running:
        one.result()


def test_clients_do_not_notice_a_rolling_restart(make_cluster: ClusterFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = make_cluster(3, started=False, extra_flags=["--drainTime", "10m"])
    cluster.start()  # `start_steady` restarts a node, which would take that long
    cluster.wait_until_ready()
    service = Service(cluster)
    monkeypatch.setattr(socket, "getaddrinfo", service.resolve(socket.getaddrinfo))
    DynamoDbClient().table.meta.client.create_table(
        TableName="counters",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    leader = cluster.wait_for_leader()
    with clients(service):
        for node in [one for one in cluster.nodes if one is not leader] + [leader]:
            service.move_to(node)
            service.wait_for_requests()
            assert node.process is not None
            node.process.terminate()
            cluster.wait_until(lambda node=node: not node.ready(), f"{node.id} reports that it stops")
            assert node.http("/livez")[0] == 200
            service.wait_for_requests()  # still at this node
            service.target = next(one for one in cluster.nodes if one.ready())
            node.process.terminate()  # ends the wait for --drainTime
            assert node.wait(60) == 0
            service.wait_for_requests()
            node.start()
            cluster.wait_until_ready()
    assert service.failed == []
    assert service.unknown == []
    with closing(cluster.nodes[0].redis()) as client:
        found = {key: int(client.get(key) or 0) for key in service.acknowledged}
    with closing(GrpcClient(cluster, leader)) as other:
        found["gRPC"] = other.value("gRPC")
    found["boto3"] = int(DynamoDbClient().table.get_item(Key={"id": "boto3"}, ConsistentRead=True)["Item"]["n"])
    assert found == service.acknowledged
