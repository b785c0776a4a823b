"""The tables of the DynamoDB cases. Each has its size in its name, and is loaded once for all cases."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing
from http.client import HTTPConnection
from itertools import islice
from typing import Any

import orjson

from elastickv.dynamodb_api.operations import OPERATIONS
from tests.bench.growth.cases import Refused
from tests.bench.growth.servers import Node, Target

Json = dict[str, Any]

TARGETS = {operation.name: target for target, operation in OPERATIONS.items()}
FUTURE = 4_000_000_000
TIME_TO_LIVE = {"AttributeName": "t", "Enabled": True}
RECOVERY = {"PointInTimeRecoveryEnabled": True}


def key(number: int) -> Json:
    return {"p": {"S": "p"}, "s": {"N": str(number)}}


def small(number: int, deadline: int = FUTURE) -> Json:
    return key(number) | {"g": {"S": "g"}, "n": {"N": str(number)}, "t": {"N": str(deadline)}, "v": {"S": "x" * 50}}


def long(number: int, size: int) -> Json:
    """An item with a text of this many bytes."""
    return small(number) | {"v": {"S": "x" * size}}


def wide(number: int, size: int) -> Json:
    """An item with this many attributes. 30,000 have 400 KB."""
    return small(number) | {f"a{one:05}": {"N": "1234"} if one % 2 else {"S": "x" * 10} for one in range(size)}


def _schema(*names: str) -> list[Json]:
    return [{"AttributeName": name, "KeyType": kind} for name, kind in zip(names, ("HASH", "RANGE"), strict=True)]


def types(*names: str) -> list[Json]:
    return [{"AttributeName": name, "AttributeType": "S" if name in "pg" else "N"} for name in names]


def index(name: str, *keys: str, projection: str = "ALL") -> Json:
    return {"IndexName": name, "KeySchema": _schema(*keys), "Projection": {"ProjectionType": projection}}


PLAIN: Json = {
    "KeySchema": _schema("p", "s"),
    "AttributeDefinitions": types("p", "s"),
    "BillingMode": "PAY_PER_REQUEST",
}
FULL = PLAIN | {
    "AttributeDefinitions": types("p", "s", "g", "n"),
    "GlobalSecondaryIndexes": [index("global", "g", "n")],
    "LocalSecondaryIndexes": [index("local", "p", "n", projection="KEYS_ONLY")],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
}


class Client:
    def __init__(self, target: Target) -> None:
        self.target = target

    def send(self, requests: Iterable[tuple[str, bytes]]) -> Iterator[bytes]:
        with closing(HTTPConnection(self.target.host, self.target.dynamo_port, timeout=120)) as connection:
            for operation, body in requests:
                headers = {"X-Amz-Target": TARGETS[operation], "Content-Type": "application/x-amz-json-1.0"}
                connection.request("POST", "/", body, headers)
                response = connection.getresponse()
                answer = response.read()
                no_policy = b"PolicyNotFoundException" in answer  # the only answer of GetResourcePolicy
                statement_error = answer.partition(b'"Error":')[2]
                if (response.status != 200 and not no_policy) or statement_error:
                    raise Refused(f"{operation}: {(statement_error or answer)[:300].decode()}")
                yield answer

    def call(self, operation: str, /, **request: Any) -> Json:
        (answer,) = self.send([(operation, orjson.dumps(request))])
        return orjson.loads(answer) if answer else {}

    def write(self, table: str, requests: Iterable[Json], at_once: int = 25) -> None:
        rest = iter(requests)
        batches = iter(lambda: list(islice(rest, at_once)), [])
        for _ in self.send(("BatchWriteItem", orjson.dumps({"RequestItems": {table: one}})) for one in batches):
            pass

    def describe(self, name: str) -> Json:
        return self.call("DescribeTable", TableName=name)["Table"]

    def has(self, name: str) -> bool:
        return self.call("ListTables", ExclusiveStartTableName=name[:-1], Limit=1)["TableNames"] == [name]

    def table(
        self, name: str, definition: Json, items: Iterable[Json], *, at_once: int = 25, expiring: bool = False
    ) -> Json:
        """Create a table unless it exists, and return its description."""
        name += "-table"  # so that `has` finds no other
        if not self.has(name):
            self.call("CreateTable", TableName=name, **definition)
            if expiring:
                self.call("UpdateTimeToLive", TableName=name, TimeToLiveSpecification=TIME_TO_LIVE)
            self.write(name, ({"PutRequest": {"Item": item}} for item in items), at_once)
        return self.describe(name)

    def wait(self, is_done: Callable[[], bool]) -> None:
        end = time.monotonic() + 120
        while not is_done():
            if time.monotonic() > end:
                raise Refused("the work in the background has not ended after two minutes")
            time.sleep(0.1)

    def wait_until_idle(self) -> None:
        """Wait until the node writes nothing more."""
        node = self.target
        assert isinstance(node, Node)
        written = -1
        while written != (written := node.counters(keep_pause=True)[0]):
            time.sleep(0.6)


Data = Callable[[Client, int], Json]
"""Loads data of a size, and returns the description of its table."""


def many_items(client: Client, size: int) -> Json:
    """With indexes, a stream and time to live."""
    return client.table(f"items-{size}", FULL, map(small, range(size)), expiring=True)


def backed_up(client: Client, size: int) -> Json:
    table = client.table(f"backed-up-{size}", PLAIN, map(small, range(size)))
    name = table["TableName"]
    client.call("UpdateContinuousBackups", TableName=name, PointInTimeRecoverySpecification=RECOVERY)
    return table | client.call("CreateBackup", TableName=name, BackupName="backup")["BackupDetails"]


def tiny_items(client: Client, size: int) -> Json:
    """50,000 of them fill a page."""
    return client.table(f"tiny-{size}", PLAIN, (key(number) | {"v": {"S": "x" * 12}} for number in range(size)))


def long_items(client: Client, size: int) -> Json:
    return client.table(f"long-{size}", FULL, (long(number, size) for number in range(40)), at_once=5)


def wide_items(client: Client, size: int) -> Json:
    return client.table(f"wide-{size}", FULL, (wide(number, size) for number in range(10)), at_once=1)


def many_tables(client: Client, size: int) -> Json:
    """Each has a stream and a backup."""
    for number in range(0 if not client.has(f"one-of-many-{size - 1:05}-table") else size, size):
        name = client.table(f"one-of-many-{number:05}", FULL, (), expiring=True)["TableName"]
        client.call("CreateBackup", TableName=name, BackupName="backup")
    return client.describe("one-of-many-00000-table")


def many_backups(client: Client, size: int) -> Json:
    name = f"backups-{size}"
    is_new = not client.has(f"{name}-table")
    table = client.table(name, PLAIN, ())
    for _ in range(size if is_new else 0):
        client.call("CreateBackup", TableName=table["TableName"], BackupName="backup")
    return table
