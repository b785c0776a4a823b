"""The cases of the DynamoDB API. AWS documents no complexities, but a request costs what it reads and writes."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from itertools import count
from typing import Any

import orjson

from tests.bench.growth import dynamodb_data as data
from tests.bench.growth.cases import Case, Growth, Refused, Work
from tests.bench.growth.dynamodb_data import Client, Data, Json, key, long, small, wide
from tests.bench.growth.servers import Target

CONSTANT, LINEAR = Growth.CONSTANT, Growth.LINEAR
TEXT = {"S": "text"}
PARTITION = {"KeyConditionExpression": "p = :p", "ExpressionAttributeValues": {":p": {"S": "p"}}}
GROUP = {"IndexName": "global", "KeyConditionExpression": "g = :g", "ExpressionAttributeValues": {":g": {"S": "g"}}}
FILTER = {"FilterExpression": "v = :v", "ExpressionAttributeValues": {":v": TEXT}}
COUNTING = {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
EXISTS = {"ConditionExpression": "attribute_exists(p)"}

_numbers = count()


def _new_name() -> str:
    return f"new-{next(_numbers):06}"


class Scene:
    """What a request is made from."""

    def __init__(self, client: Client, table: Json, size: int) -> None:
        self.client, self.table, self.size = client, table, size
        self.name: str = table["TableName"]
        self.named = {"TableName": self.name}
        self.resource = {"ResourceArn": table["TableArn"]}
        self.middle = size // 2

    def backup(self) -> Json:
        made = self.client.call("CreateBackup", TableName=self.name, BackupName="backup")
        return {"BackupArn": made["BackupDetails"]["BackupArn"]}

    def added(self) -> Json:
        """The key of a new item."""
        number = -1 - next(_numbers)
        self.client.call("PutItem", TableName=self.name, Item=small(number))
        return key(number)

    def shard(self, kind: str) -> Json:
        stream = {"StreamArn": self.table["LatestStreamArn"]}
        (shard,) = self.client.call("DescribeStream", **stream)["StreamDescription"]["Shards"]
        return stream | {"ShardId": shard["ShardId"], "ShardIteratorType": kind}

    def iterator(self) -> Json:
        return self.client.call("GetShardIterator", **self.shard("TRIM_HORIZON"))

    def sql(self, statement: str, number: int = 0, *more: Json) -> Json:
        text = statement.replace("TABLE", f'"{self.name}"').replace("KEY", f"p = 'p' AND s = {number}")
        return {"Statement": text} | ({"Parameters": list(more)} if more else {})

    def gets(self, number: int, **more: Any) -> Json:
        return {"RequestItems": {self.name: {"Keys": [key(one) for one in range(number)], **more}}}

    def puts(self, items: list[Json]) -> Json:
        return {"RequestItems": {self.name: [{"PutRequest": {"Item": item}} for item in items]}}

    def actions(self, kind: str, number: int, **more: Any) -> Json:
        return {"TransactItems": [{kind: self.named | {"Key": key(one)} | more} for one in range(number)]}

    def transaction(self, items: list[Json]) -> Json:
        return {"TransactItems": [{"Put": self.named | {"Item": item}} for item in items]}


Requests = dict[str, Callable[[Scene], Json]]
"""By the operation, which may be followed by a description."""

UPDATE = "UPDATE TABLE SET n = n + 1 WHERE KEY"

IN_A_LARGE_TABLE: Requests = {
    "GetItem": lambda s: s.named | {"Key": key(s.middle)},
    "PutItem": lambda s: s.named | {"Item": small(s.middle, data.FUTURE + next(_numbers))},
    "UpdateItem": lambda s: s.named | {"Key": key(s.middle)} | COUNTING | EXISTS,
    "DeleteItem": lambda s: s.named | {"Key": s.added()},
    "BatchGetItem": lambda s: s.gets(100),
    "BatchWriteItem": lambda s: s.puts([small(one) for one in range(25)]),
    "TransactGetItems": lambda s: s.actions("Get", 100),
    "TransactWriteItems": lambda s: s.actions("Update", 10, **COUNTING) | {"ClientRequestToken": _new_name()},
    "Query of 10 items": lambda s: s.named | PARTITION | {"Limit": 10},
    "Query of the last 10 items": lambda s: s.named | PARTITION | {"Limit": 10, "ScanIndexForward": False},
    "Query from the middle": lambda s: s.named | PARTITION | {"Limit": 10, "ExclusiveStartKey": key(s.middle)},
    "Query of a global index": lambda s: s.named | GROUP | {"Limit": 10},
    "Query of a local index": lambda s: s.named | PARTITION | {"Limit": 10, "IndexName": "local"},
    "Scan from the middle": lambda s: s.named | {"Limit": 10, "ExclusiveStartKey": key(s.middle)},
    "Scan of a segment": lambda s: s.named | {"Limit": 10, "Segment": 1, "TotalSegments": 4},
    "ExecuteStatement SELECT": lambda s: s.sql("SELECT * FROM TABLE WHERE KEY", s.middle),
    "ExecuteStatement SELECT with BETWEEN": lambda s: s.sql(
        f"SELECT * FROM TABLE WHERE p = 'p' AND s BETWEEN {s.middle} AND {s.middle + 10}"
    ),
    "ExecuteStatement SELECT with Limit": lambda s: s.sql("SELECT v FROM TABLE") | {"Limit": 10},
    "ExecuteStatement INSERT": lambda s: s.sql(f"INSERT INTO TABLE VALUE {{'p': 'q', 's': {next(_numbers)}}}"),
    "ExecuteStatement UPDATE": lambda s: s.sql(UPDATE, s.middle),
    "ExecuteStatement DELETE": lambda s: s.sql("DELETE FROM TABLE WHERE KEY", s.added()["s"]["N"]),
    "BatchExecuteStatement": lambda s: {"Statements": [s.sql(UPDATE, one) for one in range(10)]},
    "ExecuteTransaction": lambda s: {"TransactStatements": [s.sql(UPDATE, one) for one in range(10)]},
    "DescribeTable": lambda s: s.named,
    "DescribeTimeToLive": lambda s: s.named,
    "DescribeKinesisStreamingDestination": lambda s: s.named,
    "DescribeEndpoints": lambda s: {},
    "DescribeLimits": lambda s: {},
    "GetResourcePolicy": lambda s: s.resource,
    "TagResource": lambda s: s.resource | {"Tags": [{"Key": "key", "Value": _new_name()}]},
    "ListTagsOfResource": lambda s: s.resource,
    "UntagResource": lambda s: s.resource | {"TagKeys": ["key"]},
    "UpdateTable": lambda s: s.named | {"DeletionProtectionEnabled": False},
    "DescribeStream": lambda s: {"StreamArn": s.table["LatestStreamArn"]},
    "GetShardIterator": lambda s: s.shard("LATEST"),
    "GetRecords": lambda s: s.iterator() | {"Limit": 10},
}
WITH_BACKUPS: Requests = {
    "CreateBackup": lambda s: s.named | {"BackupName": "backup"},
    "DescribeBackup": Scene.backup,
    "DeleteBackup": Scene.backup,
    "DescribeContinuousBackups": lambda s: s.named,
    "UpdateContinuousBackups": lambda s: s.named | {"PointInTimeRecoverySpecification": data.RECOVERY},
    "PutItem": lambda s: s.named | {"Item": small(s.middle)},
}
AMONG_TABLES: Requests = {
    "CreateTable": lambda s: data.PLAIN | {"TableName": _new_name()},
    "DeleteTable": lambda s: {"TableName": s.client.table(_new_name(), data.PLAIN, ())["TableName"]},
    "ListTables": lambda s: {"Limit": 10},
    "ListStreams": lambda s: {"Limit": 10},
    "ListBackups": lambda s: {"Limit": 10},
    "DeleteBackup": Scene.backup,
}
AMONG_BACKUPS: Requests = {
    "CreateBackup": WITH_BACKUPS["CreateBackup"],
    "DeleteBackup": Scene.backup,
    "ListBackups": lambda s: s.named | {"Limit": 10},
}
PAGES: Requests = {
    "Query": lambda s: s.named | PARTITION,
    "Query that counts": lambda s: s.named | PARTITION | {"Select": "COUNT"},
    "Scan with a filter": lambda s: s.named | FILTER,
    "Scan with a projection": lambda s: s.named | {"ProjectionExpression": "v"},
    "ExecuteStatement SELECT": lambda s: s.sql("SELECT v FROM TABLE WHERE v <> 'a'"),
}
OF_ALL_ITEMS: Requests = {
    "Query of a global index": lambda s: s.named | GROUP,
    "Query of a local index": lambda s: s.named | PARTITION | {"IndexName": "local"},
    "GetRecords": lambda s: s.iterator(),
    "PutItem with ItemCollectionMetrics": lambda s: s.named | {"Item": small(0), "ReturnItemCollectionMetrics": "SIZE"},
}


def _of_large_items(item: Callable[[int, int], Json], stored: int, sent: int) -> Requests:
    """`stored` items exist, and `sent` of them are as much as a request may contain."""
    written = min(sent, 10)  # on a slow machine, ten updates of wide items exceed the CPU time limit of a request
    return {
        "GetItem": lambda s: s.named | {"Key": key(0)},
        "GetItem with a projection": lambda s: s.named | {"Key": key(0), "ProjectionExpression": "n"},
        "PutItem": lambda s: s.named | {"Item": item(0, s.size) | {"n": {"N": str(-1 - next(_numbers))}}},
        "UpdateItem": lambda s: s.named | {"Key": key(0), "ReturnValues": "ALL_NEW"} | COUNTING | EXISTS,
        "ExecuteStatement UPDATE": lambda s: s.sql(UPDATE),
        "Scan with a filter": lambda s: s.named | FILTER,
        "Query of a local index": OF_ALL_ITEMS["Query of a local index"],
        "GetRecords": lambda s: s.iterator(),
        "BatchGetItem": lambda s: s.gets(stored),
        "BatchGetItem with a projection": lambda s: s.gets(stored, ProjectionExpression="n"),
        "BatchWriteItem": lambda s: s.puts([item(one, s.size) for one in range(sent)]),
        "TransactGetItems": lambda s: s.actions("Get", 10),
        "TransactWriteItems with Put": lambda s: s.transaction([item(one, s.size) for one in range(written)]),
        "TransactWriteItems with Update": lambda s: s.actions("Update", written, **COUNTING),
        "BatchExecuteStatement": lambda s: {"Statements": [s.sql(UPDATE, number) for number in range(written)]},
        "ExecuteTransaction": lambda s: {"TransactStatements": [s.sql(UPDATE, number) for number in range(written)]},
    }


def _cases(requests: Requests, load: Data, what: str, growth: Growth, size: int) -> Iterator[Case]:
    def case(title: str, request: Callable[[Scene], Json]) -> Case:
        operation = title.split(maxsplit=1)[0]

        def prepare(target: Target, size: int) -> Work:
            client = Client(target)
            scene = Scene(client, load(client, size), size)
            bodies = [(operation, orjson.dumps(request(scene))) for _ in range(20 if growth is CONSTANT else 1)]
            target.settle()
            return lambda: len(list(client.send(bodies)))

        return Case(operation, f"{title}, {what}", growth, prepare, size)

    return (case(title, request) for title, request in requests.items())


# Each of these prepares a table of its own, and returns a function that starts work in the background and waits for it.

Job = Callable[[Scene], Callable[[], object]]


def _new_index(s: Scene) -> Callable[[], object]:
    def work() -> None:
        created = [{"Create": data.index("new", "g", "n", projection="KEYS_ONLY")}]
        definitions = data.types("g", "n")
        s.client.call("UpdateTable", **s.named, AttributeDefinitions=definitions, GlobalSecondaryIndexUpdates=created)
        s.client.wait(lambda: s.client.describe(s.name)["GlobalSecondaryIndexes"][0]["IndexStatus"] == "ACTIVE")

    return work


def _restore(s: Scene, operation: str, **source: Any) -> Callable[[], object]:
    def work() -> None:
        name = _new_name()
        s.client.call(operation, TargetTableName=name, **source)
        s.client.wait(lambda: s.client.describe(name)["TableStatus"] == "ACTIVE")

    return work


def _restore_to_now(s: Scene) -> Callable[[], object]:
    s.client.call("UpdateContinuousBackups", **s.named, PointInTimeRecoverySpecification=data.RECOVERY)
    return _restore(s, "RestoreTableToPointInTime", SourceTableName=s.name, UseLatestRestorableTime=True)


def _delete_table(s: Scene) -> Callable[[], object]:
    return lambda: (s.client.call("DeleteTable", **s.named), s.client.wait_until_idle())


def _enable_time_to_live(s: Scene) -> Callable[[], object]:
    request = s.named | {"TimeToLiveSpecification": data.TIME_TO_LIVE}
    return lambda: (s.client.call("UpdateTimeToLive", **request), s.client.wait_until_idle())


def _expire_all(s: Scene) -> Callable[[], object]:
    def work() -> None:
        s.client.call("UpdateTimeToLive", **s.named, TimeToLiveSpecification={"AttributeName": "past", "Enabled": True})
        s.client.wait(lambda: s.client.describe(s.name)["ItemCount"] == 0)

    return work


def _idle(s: Scene) -> Callable[[], object]:
    _enable_time_to_live(s)()
    return lambda: time.sleep(3)


JOBS: dict[str, Job] = {
    "UpdateTable until a new index is filled": _new_index,
    "RestoreTableFromBackup until it is done": lambda s: _restore(s, "RestoreTableFromBackup", **s.backup()),
    "RestoreTableToPointInTime until it is done": _restore_to_now,
    "DeleteTable until the items are deleted": _delete_table,
    "UpdateTimeToLive until the node is idle": _enable_time_to_live,
    "UpdateTimeToLive until all items have expired": _expire_all,
    "UpdateTimeToLive and three idle seconds": _idle,
}


def _job(title: str, what: str, item: Callable[[int], Json], size: int) -> Case:
    def prepare(target: Target, size: int) -> Work:
        client = Client(target)
        past = {"past": {"N": str(int(time.time()) - 1)}}
        table = client.table(_new_name(), data.PLAIN, (item(number) | past for number in range(size)))
        if table["ItemCount"] != size:
            raise Refused(f"the table has {table['ItemCount']} of {size} items")
        job = JOBS[title](Scene(client, table, size))
        target.settle()
        return lambda: (job(), 1)[1]

    return Case(
        title.split(maxsplit=1)[0], f"{title}, {what}", CONSTANT if JOBS[title] is _idle else LINEAR, prepare, size
    )


def cases() -> list[Case]:
    return [
        *_cases(IN_A_LARGE_TABLE, data.many_items, "n items", CONSTANT, 1000),
        *_cases(OF_ALL_ITEMS, data.many_items, "all of n items", LINEAR, 1000),
        *_cases(WITH_BACKUPS, data.backed_up, "n items with backups", CONSTANT, 1000),
        *_cases(PAGES, data.tiny_items, "a page of n items", LINEAR, 5000),
        *_cases(_of_large_items(long, 40, 25), data.long_items, "items of n bytes", LINEAR, 40_000),
        *_cases(_of_large_items(wide, 10, 3), data.wide_items, "items of n attributes", LINEAR, 3000),
        *(_job(title, "n items", small, 1000) for title in JOBS),
        *(_job(title, "n items of 400 KB", lambda number: long(number, 400_000), 15) for title in JOBS),
        *_cases(AMONG_BACKUPS, data.many_backups, "n backups", CONSTANT, 100),
        *_cases(AMONG_TABLES, data.many_tables, "n tables", CONSTANT, 40),
    ]
