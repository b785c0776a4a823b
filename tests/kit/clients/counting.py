"""Clients of all APIs that count, and never repeat a request. Each has its own counter, so it knows every reply.

They form groups, each with one client of every kind. A group is connected to one node.
"""

from __future__ import annotations

import http.client
import random
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import Any, NamedTuple, Protocol

import grpc
import orjson
import redis

from elastickv.pb import rawkv_pb2 as pb
from tests.kit.clusters.local_cluster import Node
from tests.kit.eventually import wait_until

TIMEOUT = 30.0


class Counter(NamedTuple):
    name: str
    replies: int
    stored: int


class Groups(Protocol):
    errors: list[str]
    closed: list[str]
    """Connections that a node has closed."""

    def start(self, nodes: Sequence[Node]) -> None:
        """Start one group for each node."""

    def move(self, group: int, node: Node) -> None:
        """Return when the group has finished its requests at its former node."""

    def hurry(self, on: bool) -> None:
        """Make no pauses between requests."""

    def progress(self, *, with_scripts: bool = True) -> list[int]:
        """Return numbers that grow while all clients get replies."""

    def stop(self) -> None: ...

    def counters(self, node: Node) -> list[Counter]:
        """Read the counters through this node, after `stop`."""


class WrongReply(Exception):
    pass


class Client(ABC):
    name: str

    def __init__(self, group: int, groups: int) -> None:
        self.key = f"{self.name}:{group}"
        self.group, self.groups = group, groups
        self.replies = 0
        self.connection: Any = None

    @abstractmethod
    def connect(self, node: Node) -> None: ...

    @abstractmethod
    def increment(self) -> int:
        """Return the new value."""

    @abstractmethod
    def stored(self) -> int: ...

    def close(self) -> None:
        self.connection.close()


class Incr(Client):
    name = "INCR"

    def connect(self, node: Node) -> None:
        host, _, port = node.redis_address.rpartition(":")
        self.connection = redis.Connection(host=host, port=int(port), socket_timeout=TIMEOUT)

    def call(self, *words: object) -> Any:
        self.connection.send_command(*words)
        return self.connection.read_response()

    def increment(self) -> int:
        return int(self.call("INCR", self.key))

    def stored(self) -> int:
        return int(self.call("GET", self.key) or 0)

    def close(self) -> None:
        self.connection.disconnect()


class Script(Incr):
    name = "EVAL"
    TEXT = "local count = (redis.call('get', KEYS[1]) or 0) + 1 redis.call('set', KEYS[1], count) return count"

    def increment(self) -> int:
        return int(self.call("EVAL", self.TEXT, 1, self.key))


class Multi(Incr):
    name = "MULTI"

    def increment(self) -> int:
        for words in (("MULTI",), ("INCRBY", self.key, 3), ("DECRBY", self.key, 2)):
            self.call(*words)
        replies = self.call("EXEC")
        if replies is None or replies[0] != replies[1] + 2:
            raise WrongReply(replies)
        return int(replies[1])


class Push(Incr):
    """Pushes 1, 2, 3 … for the `Move` of the previous group."""

    name = "RPUSH"

    def increment(self) -> int:
        self.call("RPUSH", self.key, self.replies + 1)
        return self.replies + 1

    def stored(self) -> int:
        return int(self.call("LLEN", self.key) + self.call("LLEN", f"{Move.name}:{(self.group - 1) % self.groups}"))


class Move(Incr):
    name = "BLMOVE"

    def increment(self) -> int:
        source = f"{Push.name}:{(self.group + 1) % self.groups}"
        element = self.call("BLMOVE", source, self.key, "LEFT", "RIGHT", 0)
        if element is None:
            raise WrongReply("nil")
        return int(element)

    def stored(self) -> int:
        return int(self.call("LLEN", self.key))


class UpdateItem(Client):
    name = "UpdateItem"

    def connect(self, node: Node) -> None:
        self.connection = http.client.HTTPConnection(node.dynamo_address, timeout=TIMEOUT)

    def call(self, operation: str, **request: Any) -> Any:
        headers = {"X-Amz-Target": f"DynamoDB_20120810.{operation}", "Content-Type": "application/x-amz-json-1.0"}
        self.connection.request("POST", "/", orjson.dumps({"TableName": "counters", **request}), headers)
        response = self.connection.getresponse()
        body = response.read()
        if response.status != 200:
            raise WrongReply(f"status {response.status}: {body!r}")
        if response.will_close:
            raise ConnectionError("the response has the header Connection: close")
        return orjson.loads(body)

    def create_table(self) -> None:
        self.call(
            "CreateTable",
            AttributeDefinitions=[{"AttributeName": "k", "AttributeType": "S"}],
            KeySchema=[{"AttributeName": "k", "KeyType": "HASH"}],
            BillingMode="PAY_PER_REQUEST",
        )

    def increment(self) -> int:
        changed = self.call(
            "UpdateItem",
            Key={"k": {"S": self.key}},
            UpdateExpression="ADD n :one",
            ExpressionAttributeValues={":one": {"N": "1"}},
            ReturnValues="UPDATED_NEW",
        )
        return int(changed["Attributes"]["n"]["N"])

    def stored(self) -> int:
        return int(self.call("GetItem", Key={"k": {"S": self.key}}, ConsistentRead=True)["Item"]["n"]["N"])


class RawPut(Client):
    """Writes a new key each time. This shows a write that is lost, but not one that is repeated."""

    name = "RawPut"

    def connect(self, node: Node) -> None:
        self.connection = grpc.insecure_channel(node.address, options=[("grpc.enable_retries", 0)])

    def call(self, method: str, request: Any) -> bytes:
        return bytes(self.connection.unary_unary(f"/RawKV/{method}")(request.SerializeToString(), timeout=TIMEOUT))

    def increment(self) -> int:
        request = pb.RawPutRequest(key=f"{self.key}:{self.replies + 1}".encode(), value=b"v")
        return self.replies + pb.RawPutResponse.FromString(self.call("RawPut", request)).success

    def stored(self) -> int:
        count, start, end = 0, f"{self.key}:".encode(), f"{self.key};".encode()
        while True:
            request = pb.RawScanAtRequest(start_key=start, end_key=end, limit=1000, keys_only=True)
            pairs = pb.RawScanAtResponse.FromString(self.call("RawScanAt", request)).kv
            if not pairs:
                return count
            count, start = count + len(pairs), pairs[-1].key + b"\0"


KINDS = (Move, Push, Incr, Script, Multi, UpdateItem, RawPut)


class _Runner(threading.Thread):
    def __init__(self, owner: CountingGroups, client: Client, node: Node) -> None:
        super().__init__(daemon=True)
        self.client = client
        self.node = self.wanted = node
        self.stopping = False
        self.longest_wait = 0.0
        self._owner = owner

    def run(self) -> None:
        client, owner = self.client, self._owner
        client.connect(self.node)
        value, began = 0, None
        while not self.stopping:
            if self.node is not self.wanted:
                client.close()
                self.node = self.wanted
                client.connect(self.node)
            try:
                began = began or time.monotonic()  # an error does not end the wait
                before, value = value, client.increment()
                self.longest_wait, began = max(self.longest_wait, time.monotonic() - began), None
                client.replies += 1
                if value != before + 1:
                    raise WrongReply(f"{value} follows {before}")
            except Exception as error:
                closed = isinstance(error, (ConnectionError, redis.ConnectionError))
                (owner.closed if closed else owner.errors).append(f"{client.key} at {self.node.id}: {error!r}")
                client.close()
                time.sleep(0.1)
                client.connect(self.node)
            if type(client) is not Move:
                owner.hurrying.wait(random.uniform(0.5, 1.5) * owner.pause)
        client.close()


class CountingGroups:
    """Implements `Groups`, with a thread for each client."""

    def __init__(self, pause: float) -> None:
        """`pause` is the average time between two requests of a client."""
        self.errors: list[str] = []
        self.closed: list[str] = []
        self.pause = pause
        self.hurrying = threading.Event()
        self._runners: list[_Runner] = []

    def start(self, nodes: Sequence[Node]) -> None:
        creator = UpdateItem(0, len(nodes))
        creator.connect(nodes[0])
        creator.create_table()
        creator.close()
        self._runners = [
            _Runner(self, kind(group, len(nodes)), node) for kind in KINDS for group, node in enumerate(nodes)
        ]
        for runner in self._runners:
            runner.start()

    def move(self, group: int, node: Node) -> None:
        members = [runner for runner in self._runners if runner.client.group == group]
        for runner in members:
            runner.wanted = node
        wait_until(lambda: all(runner.node is node for runner in members), "the clients have moved")

    def hurry(self, on: bool) -> None:
        if on:
            self.hurrying.set()
        else:
            self.hurrying.clear()

    def progress(self, *, with_scripts: bool = True) -> list[int]:
        return [runner.client.replies for runner in self._runners if with_scripts or type(runner.client) is not Script]

    def take_longest_wait(self) -> float:
        """Return the most seconds that a client has waited for a reply since the last call, except in BLMOVE."""
        longest = max(runner.longest_wait for runner in self._runners if type(runner.client) is not Move)
        for runner in self._runners:
            runner.longest_wait = 0.0
        return longest

    def stop(self) -> None:
        """Those that wait for elements stop first, while there are still some."""
        for runners in ([one for one in self._runners if type(one.client) is Move], self._runners):
            for runner in runners:
                runner.stopping = True
            for runner in runners:
                runner.join(TIMEOUT + 5)

    def counters(self, node: Node) -> list[Counter]:
        found = []
        for runner in self._runners:
            client = runner.client
            client.connect(node)
            found.append(Counter(client.key, client.replies, client.stored()))
            client.close()
        return found
