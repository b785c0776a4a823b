"""DynamoDB on a real cluster, with boto3, the AWS command line and an object mapper, also while nodes are killed."""

import itertools
import random
import threading
import time
import uuid
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from tests.e2e.conftest import ClusterFactory
from tests.e2e.dynamodb import TABLE, client, command_line, url
from tests.kit.clients.dynamo_client import CREDENTIALS
from tests.kit.clusters.local_cluster import LocalCluster, Node


def retrying_client(node: Node, service: str = "dynamodb") -> Any:
    """A client that retries like those of applications."""
    config = Config(retries={"max_attempts": 10, "mode": "standard"}, connect_timeout=2, read_timeout=10)
    return boto3.client(service, endpoint_url=url(node), region_name="us-east-1", config=config, **CREDENTIALS)


@pytest.fixture(scope="module")
def cluster(make_shared_cluster: ClusterFactory) -> LocalCluster:
    return make_shared_cluster(3)


@contextmanager
def table(node: Node, name: str, **changes: Any) -> Iterator[str]:
    dynamodb = retrying_client(node)
    dynamodb.create_table(TableName=name, **TABLE | changes)
    yield name
    dynamodb.delete_table(TableName=name)


def test_every_node_serves(cluster: LocalCluster) -> None:
    leader = cluster.wait_for_leader()
    names = [f"served{number}" for number in range(3)]
    for name, node in zip(names, cluster.nodes, strict=True):
        assert client(node).create_table(TableName=name, **TABLE)["TableDescription"]["TableStatus"] == "CREATING"
        for number, other in enumerate(cluster.nodes):
            assert client(other).describe_table(TableName=name)["Table"]["TableStatus"] == "ACTIVE"
            client(other).put_item(TableName=name, Item={"a": {"S": f"k{number}"}, "n": {"N": str(number)}})
    for node in cluster.nodes:
        assert client(node).list_tables()["TableNames"] == names
        for name in names:
            assert client(node).scan(TableName=name)["Count"] == 3
            client(node).get_waiter("table_exists").wait(TableName=name, WaiterConfig={"Delay": 1, "MaxAttempts": 1})
        with pytest.raises(ClientError, match="ConditionalCheckFailedException"):
            client(node).put_item(
                TableName=names[0], Item={"a": {"S": "k0"}}, ConditionExpression="attribute_not_exists(a)"
            )
    for name in names:
        client(leader).delete_table(TableName=name)


def test_writes_survive_the_loss_of_the_leader(cluster: LocalCluster) -> None:
    leader = cluster.wait_for_leader()
    with table(leader, "kept"):
        for number in range(20):
            client(leader).put_item(TableName="kept", Item={"a": {"S": f"k{number}"}})
        leader.kill()
        try:
            for node in cluster.nodes:
                if node is not leader:
                    assert client(node).describe_table(TableName="kept")["Table"]["ItemCount"] == 20
                    assert client(node).scan(TableName="kept", Select="COUNT")["Count"] == 20
        finally:
            leader.start()
            cluster.wait_until_ready()


def test_boto3_resource(cluster: LocalCluster) -> None:
    from boto3.dynamodb.conditions import Attr, Key

    for number, node in enumerate(cluster.nodes):
        dynamodb = boto3.resource("dynamodb", endpoint_url=url(node), region_name="eu-west-1", **CREDENTIALS)
        music = dynamodb.create_table(
            TableName=f"music{number}",
            KeySchema=[
                {"AttributeName": "artist", "KeyType": "HASH"},
                {"AttributeName": "year", "KeyType": "RANGE"},
            ],
            AttributeDefinitions=[
                {"AttributeName": "artist", "AttributeType": "S"},
                {"AttributeName": "year", "AttributeType": "N"},
            ],
            ProvisionedThroughput={"ReadCapacityUnits": 1, "WriteCapacityUnits": 1},
        )
        music.wait_until_exists()
        with music.batch_writer() as batch:
            for year in range(1960, 2020):
                batch.put_item(Item={"artist": "x", "year": year, "title": f"song of {year}", "tags": {"a", "b"}})
        found = music.query(
            KeyConditionExpression=Key("artist").eq("x") & Key("year").between(1990, 1999),
            FilterExpression=Attr("title").contains("5"),
        )
        assert [int(item["year"]) for item in found["Items"]] == [1995]
        changed = music.update_item(
            Key={"artist": "x", "year": 1995},
            UpdateExpression="SET plays = if_not_exists(plays, :none) + :one ADD tags :more",
            ExpressionAttributeValues={":none": 0, ":one": 1, ":more": {"c"}},
            ReturnValues="ALL_NEW",
        )["Attributes"]
        assert changed["plays"] == 1
        assert changed["tags"] == {"a", "b", "c"}
        music.delete()
        music.wait_until_not_exists()


def test_an_index_with_a_key_of_several_attributes(cluster: LocalCluster) -> None:
    """The table has matches of a tournament, written through all nodes. Some exist before the index is created."""
    from boto3.dynamodb.conditions import Key

    leader = cluster.wait_for_leader()
    with table(leader, "matches") as name:
        resources = [
            boto3.resource("dynamodb", endpoint_url=url(node), region_name="eu-west-1", **CREDENTIALS)
            for node in cluster.nodes
        ]
        rounds = ["final", "quarter", "semi"]
        matches = [
            {"a": f"m{number}", "cup": f"c{number % 2}", "region": "eu", "round": rounds[number % 3], "at": number}
            for number in range(60)
        ]
        for number, match in enumerate(matches[:30]):
            resources[number % 3].Table(name).put_item(Item=match)
        keys = (("cup", "HASH", "S"), ("region", "HASH", "S"), ("round", "RANGE", "S"), ("at", "RANGE", "N"))
        retrying_client(cluster.nodes[0]).update_table(
            TableName=name,
            AttributeDefinitions=[{"AttributeName": key, "AttributeType": kind} for key, _, kind in keys],
            GlobalSecondaryIndexUpdates=[
                {
                    "Create": {
                        "IndexName": "by_cup",
                        "KeySchema": [{"AttributeName": key, "KeyType": kind} for key, kind, _ in keys],
                        "Projection": {"ProjectionType": "ALL"},
                    }
                }
            ],
        )
        for number, match in enumerate(matches[30:]):
            resources[number % 3].Table(name).put_item(Item=match)
        for resource in resources:
            everything: list[dict[str, Any]] = []
            start: dict[str, Any] = {}
            while True:
                page = resource.Table(name).query(
                    IndexName="by_cup",
                    KeyConditionExpression=Key("cup").eq("c1") & Key("region").eq("eu"),
                    Limit=7,
                    **start,
                )
                everything += page["Items"]
                if "LastEvaluatedKey" not in page:
                    break
                assert set(page["LastEvaluatedKey"]) == {"a", "cup", "region", "round", "at"}
                start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}
            of_cup = sorted((one for one in matches if one["cup"] == "c1"), key=lambda one: (one["round"], one["at"]))
            assert everything == of_cup
            late = resource.Table(name).query(
                IndexName="by_cup",
                KeyConditionExpression=Key("cup").eq("c1")
                & Key("region").eq("eu")
                & Key("round").eq("semi")
                & Key("at").gte(30),
                ScanIndexForward=False,
            )["Items"]
            assert late == [one for one in of_cup if one["round"] == "semi" and int(str(one["at"])) >= 30][::-1]
        with pytest.raises(ClientError, match="RANGE key attributes round must have equality conditions"):
            resources[0].Table(name).query(
                IndexName="by_cup",
                KeyConditionExpression=Key("cup").eq("c1") & Key("region").eq("eu") & Key("at").eq(1),
            )


# the command line


def test_aws_command_line(cluster: LocalCluster) -> None:
    nodes = itertools.cycle(cluster.nodes)
    with command_line() as aws:
        aws(
            next(nodes),
            *("create-table", "--table-name", "commands", "--billing-mode", "PAY_PER_REQUEST"),
            *("--attribute-definitions", "AttributeName=a,AttributeType=S"),
            *("--key-schema", "AttributeName=a,KeyType=HASH"),
        )
        aws(next(nodes), "wait", "table-exists", "--table-name", "commands")
        aws(next(nodes), "put-item", "--table-name", "commands", "--item", '{"a": {"S": "one"}, "n": {"N": "1"}}')
        item = aws(next(nodes), "get-item", "--table-name", "commands", "--key", '{"a": {"S": "one"}}')["Item"]
        assert item == {"a": {"S": "one"}, "n": {"N": "1"}}
        rows = aws(next(nodes), "execute-statement", "--statement", "SELECT n FROM commands WHERE a = 'one'")["Items"]
        assert rows == [{"n": {"N": "1"}}]
        assert aws(next(nodes), "scan", "--table-name", "commands")["Count"] == 1
        aws(next(nodes), "delete-table", "--table-name", "commands")
        aws(next(nodes), "wait", "table-not-exists", "--table-name", "commands")


# transactions while nodes are killed

ACCOUNTS, START = 20, 100


def transfer(clients: list[Any], rng: random.Random, token: str) -> bool:
    """Return whether the giver had enough."""
    giver, taker = rng.sample(range(ACCOUNTS), 2)
    amount = str(rng.randrange(1, 30))

    def change(account: int, sign: str, condition: bool) -> dict[str, Any]:
        update = {
            "TableName": "bank",
            "Key": {"a": {"S": f"account{account}"}},
            "UpdateExpression": f"SET balance = balance {sign} :x, changes = changes + :one",
            "ExpressionAttributeValues": {":x": {"N": amount}, ":one": {"N": "1"}},
        }
        return {"Update": update | ({"ConditionExpression": "balance >= :x"} if condition else {})}

    items = [change(giver, "-", True), change(taker, "+", False)]
    while True:
        try:
            rng.choice(clients).transact_write_items(TransactItems=items, ClientRequestToken=token)
            return True
        except ClientError as error:
            if error.response["Error"]["Code"] == "TransactionCanceledException":
                return False
        except BotoCoreError:
            pass  # there was no response; the token prevents that a repetition is executed twice
        time.sleep(0.02)


def test_the_total_balance_does_not_change_while_leaders_are_killed(cluster: LocalCluster) -> None:
    stream = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
    first = retrying_client(cluster.nodes[0])
    described = first.create_table(TableName="bank", StreamSpecification=stream, **TABLE)["TableDescription"]
    for account in range(ACCOUNTS):
        item = {"a": {"S": f"account{account}"}, "balance": {"N": str(START)}, "changes": {"N": "0"}}
        first.put_item(TableName="bank", Item=item)
    clients, stop, done = list(map(client, cluster.nodes)), threading.Event(), []

    def work(rng: random.Random) -> None:
        while not stop.wait(0.01):
            done.append(transfer(clients, rng, uuid.uuid4().hex))

    def wait_for_transfers() -> None:
        goal = sum(done) + 15
        cluster.wait_until(lambda: sum(done) >= goal, "more transfers")

    with ThreadPoolExecutor(4) as workers:
        futures = [workers.submit(work, random.Random(number)) for number in range(4)]
        try:
            for _ in range(3):
                wait_for_transfers()
                leader = cluster.wait_for_leader()
                leader.kill()
                wait_for_transfers()
                leader.start()
                cluster.wait_until_ready()
        finally:
            stop.set()
        for future in futures:
            future.result()
    for node in cluster.nodes:
        rows = retrying_client(node).scan(TableName="bank", ConsistentRead=True)["Items"]
        assert sum(int(row["balance"]["N"]) for row in rows) == ACCOUNTS * START
        assert sum(int(row["changes"]["N"]) for row in rows) == 2 * sum(done)
    check_stream(retrying_client(cluster.nodes[1], "dynamodbstreams"), described["LatestStreamArn"], rows)


def check_stream(reader: Any, arn: str, rows: list[dict[str, Any]]) -> None:
    """Check that the stream has each change of each account once and in order."""
    (shard,) = reader.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
    place = reader.get_shard_iterator(StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON")
    place = place["ShardIterator"]
    images: dict[str, list[dict[str, Any]]] = defaultdict(list)
    while records := (page := reader.get_records(ShardIterator=place))["Records"]:
        place = page["NextShardIterator"]
        for record in records:
            change = record["dynamodb"]
            before = images[change["Keys"]["a"]["S"]]
            assert change.get("OldImage") == (before[-1] if before else None)
            before.append(change["NewImage"])
    assert {key: found[-1] for key, found in images.items()} == {row["a"]["S"]: row for row in rows}
    for key, found in images.items():
        assert [int(image["changes"]["N"]) for image in found] == list(range(len(found))), key


# signatures


def test_signatures_are_checked_on_every_node(make_cluster: ClusterFactory, tmp_path: Path) -> None:
    file = tmp_path / "credentials"
    file.write_text("AKIAFRIEND correct-horse\n")
    cluster = make_cluster(2, extra_flags=["--dynamoCredentialsFile", str(file)])
    friend = {"aws_access_key_id": "AKIAFRIEND", "aws_secret_access_key": "correct-horse"}
    for number, node in enumerate(cluster.nodes):
        client(node, **friend).create_table(TableName=f"signed{number}", **TABLE)
        with pytest.raises(ClientError, match="InvalidSignatureException"):
            client(node, **friend | {"aws_secret_access_key": "wrong"}).list_tables()
        with pytest.raises(ClientError, match="UnrecognizedClientException"):
            client(node).list_tables()
    for node in cluster.nodes:
        assert len(client(node, **friend).list_tables()["TableNames"]) == 2
        assert "correct-horse" not in node.log_text()


def test_requests_fail_quickly_without_a_majority(make_cluster: ClusterFactory, report_time) -> None:
    cluster = make_cluster(2, extra_flags=["--requestTimeout", "1s"])
    leader = cluster.wait_for_leader()
    with suppress(ClientError):  # on a busy machine, an attempt may succeed too late, so that the next one fails
        retrying_client(leader).create_table(TableName="alone", **TABLE)
    next(node for node in cluster.nodes if node is not leader).kill()
    started = time.monotonic()
    with pytest.raises(ClientError, match="InternalServerError") as caught:
        client(leader).put_item(TableName="alone", Item={"a": {"S": "k"}})
    assert caught.value.response["ResponseMetadata"]["HTTPStatusCode"] == 500
    report_time(time.monotonic() - started, limit=10)
    read = partial(client(leader).get_item, TableName="alone", Key={"a": {"S": "k"}})
    cluster.wait_until(lambda: not answers(read), "the node stops answering reads")


def answers(work: Callable[[], Any]) -> bool:
    """Whether the request succeeds. If not, the status must be 500."""
    try:
        work()
    except ClientError as error:
        if error.response["ResponseMetadata"]["HTTPStatusCode"] != 500:
            raise
        return False
    return True


def test_a_node_does_not_start_with_unreadable_credentials(make_cluster: ClusterFactory, tmp_path: Path) -> None:
    cluster = make_cluster(1, started=False, extra_flags=["--dynamoCredentialsFile", str(tmp_path / "missing")])
    (node,) = cluster.nodes
    node.start()
    assert node.wait(60) == 1
    assert "--dynamoCredentialsFile" in node.log_text()
    assert "Traceback" not in node.log_text()


def test_metrics_of_operations(cluster: LocalCluster) -> None:
    node = cluster.wait_for_leader()
    client(node).list_tables()
    with pytest.raises(ClientError):
        client(node).describe_table(TableName="nothing")
    text = node.http("/metrics")[1]
    for operation, outcome in (("ListTables", "ok"), ("DescribeTable", "ResourceNotFoundException")):
        assert f'operation="{operation}",outcome="{outcome}"' in text
    assert "elastickv_dynamodb_request_duration_seconds_bucket{" in text
