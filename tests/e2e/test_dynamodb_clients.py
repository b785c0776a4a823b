"""The AWS command line, boto3 (client and resource) and PynamoDB use the same tables of a five-node cluster at the same
time, while nodes are killed. All clients see all acknowledged writes, in the table and its indexes."""

from __future__ import annotations

import json
import random
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cache, partial
from typing import Any

import boto3
import pytest
from boto3.dynamodb.conditions import Key
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError
from pynamodb.attributes import MapAttribute, NumberAttribute, UnicodeAttribute, UnicodeSetAttribute
from pynamodb.exceptions import PynamoDBException
from pynamodb.indexes import AllProjection, GlobalSecondaryIndex, KeysOnlyProjection, LocalSecondaryIndex
from pynamodb.models import Model

from tests.e2e.conftest import ClusterFactory
from tests.e2e.dynamodb import command_line, url
from tests.kit.clients.dynamo_client import CREDENTIALS
from tests.kit.clusters.damage import restart_ended
from tests.kit.clusters.local_cluster import Node

TOWNS = ("ulm", "aalen", "bonn")


class ByTown(GlobalSecondaryIndex[Any]):
    class Meta:
        index_name = "by-town"
        projection = AllProjection()

    town = UnicodeAttribute(hash_key=True)
    number = NumberAttribute(range_key=True)


class ByTitle(LocalSecondaryIndex[Any]):
    class Meta:
        index_name = "by-title"
        projection = KeysOnlyProjection()

    writer = UnicodeAttribute(hash_key=True)
    title = UnicodeAttribute(range_key=True)


class Order(Model):
    class Meta:
        table_name = "orders"
        region = "us-east-1"
        host = ""
        billing_mode = "PAY_PER_REQUEST"
        aws_access_key_id = "test"
        aws_secret_access_key = "secret"
        connect_timeout_seconds = 2
        read_timeout_seconds = 10

    writer = UnicodeAttribute(hash_key=True)
    number = NumberAttribute(range_key=True)
    title = UnicodeAttribute()
    town = UnicodeAttribute()
    tags = UnicodeSetAttribute(null=True)
    address: MapAttribute[Any, Any] = MapAttribute(null=True)
    by_town = ByTown()
    by_title = ByTitle()


RETRYING = Config(retries={"max_attempts": 3, "mode": "standard"}, connect_timeout=2, read_timeout=10)


@cache
def client_of(node: Node) -> Any:
    return boto3.client("dynamodb", endpoint_url=url(node), region_name="us-east-1", config=RETRYING, **CREDENTIALS)


@cache
def orders_of(node: Node) -> Any:
    made = boto3.resource("dynamodb", endpoint_url=url(node), region_name="eu-west-1", config=RETRYING, **CREDENTIALS)
    return made.Table("orders")


@cache
def connection_of(node: Node) -> Any:
    Order.Meta.host, Order._connection = url(node), None
    return Order._get_connection()


def town(number: int) -> str:
    return TOWNS[number % len(TOWNS)]


# for each client: functions that write an order, change it, and list the numbers of the orders of a writer and a town


def with_client(node: Node, writer: str, number: int) -> None:
    dynamodb = client_of(node)
    key = {"writer": {"S": writer}, "number": {"N": str(number)}}
    item = key | {"title": {"S": f"title {number:04}"}, "town": {"S": "nowhere"}}
    dynamodb.put_item(TableName="orders", Item=item)
    dynamodb.update_item(
        TableName="orders",
        Key=key,
        UpdateExpression="SET town = :town ADD tags :tags",
        ExpressionAttributeValues={":town": {"S": town(number)}, ":tags": {"SS": ["client"]}},
    )


def with_resource(node: Node, writer: str, number: int) -> None:
    orders = orders_of(node)
    with orders.batch_writer() as batch:
        batch.put_item(Item={"writer": writer, "number": number, "title": f"title {number:04}", "town": town(number)})
    orders.update_item(
        Key={"writer": writer, "number": number},
        UpdateExpression="SET address = :address",
        ExpressionAttributeValues={":address": {"street": "x", "zip": 12345}},
    )


def with_mapper(node: Node, writer: str, number: int) -> None:
    Order._connection = connection_of(node)
    order = Order(writer, number, title=f"title {number:04}", town=town(number), tags={"b", "a"})
    order.save()
    order.update(actions=[Order.tags.add({"c"})])


def with_command_line(aws: Callable[..., Any], node: Node, writer: str, number: int) -> None:
    item = {"writer": {"S": writer}, "number": {"N": str(number)}, "title": {"S": f"title {number:04}"}}
    aws(node, "put-item", "--table-name", "orders", "--item", json.dumps(item | {"town": {"S": town(number)}}))


def shown(node: Node, writer: str) -> list[list[int]]:
    """Read a writer's orders with boto3 from the table, the local index and the global index."""
    orders = orders_of(node)

    def all_of(condition: Any, **options: Any) -> list[int]:
        found: list[dict[str, Any]] = []
        while True:
            page = orders.query(KeyConditionExpression=condition, Limit=15, **options)
            found += page["Items"]
            if "LastEvaluatedKey" not in page:
                return sorted(int(item["number"]) for item in found if item["writer"] == writer)
            options["ExclusiveStartKey"] = page["LastEvaluatedKey"]

    mine = Key("writer").eq(writer)
    by_town = [number for name in TOWNS for number in all_of(Key("town").eq(name), IndexName="by-town")]
    return [all_of(mine, ConsistentRead=True), all_of(mine, IndexName="by-title"), sorted(by_town)]


@pytest.fixture
def aws() -> Iterator[Callable[..., Any]]:
    with command_line() as run:
        yield run


@pytest.mark.slow
def test_three_clients_write_while_nodes_are_killed(make_cluster: ClusterFactory, aws: Callable[..., Any]) -> None:
    cluster = make_cluster(5)
    for node in cluster.nodes:  # boto3 must not create clients in several threads
        client_of(node), orders_of(node)
    Order._connection = connection_of(cluster.nodes[1])
    Order.create_table(wait=True)
    writers: dict[str, Callable[[Node, str, int], None]] = {
        "client": with_client,
        "resource": with_resource,
        "mapper": with_mapper,
        "command line": partial(with_command_line, aws),
    }
    acknowledged: dict[str, list[int]] = {name: [] for name in writers}
    stop = threading.Event()

    def work(name: str, write: Callable[[Node, str, int], None]) -> None:
        rng = random.Random(name)
        while not stop.wait(0.1):
            number = len(acknowledged[name])
            # The write may fail or have an unknown outcome. Then it is repeated with another node.
            with suppress(ClientError, BotoCoreError, PynamoDBException, OSError):
                write(rng.choice(cluster.running), name, number)
                acknowledged[name].append(number)

    def wait_for_writes() -> None:
        goals = {name: len(numbers) + 2 for name, numbers in acknowledged.items()}
        cluster.wait_until(lambda: all(len(acknowledged[name]) >= goals[name] for name in goals), "work of all", 120)

    with ThreadPoolExecutor(len(writers)) as threads:
        futures = [threads.submit(work, name, write) for name, write in writers.items()]
        try:
            for victims in ("leader", "leader"), ("follower", "leader"):
                for victim in victims:
                    wait_for_writes()
                    (cluster.wait_for_leader() if victim == "leader" else cluster.followers()[0]).kill()
                wait_for_writes()
                restart_ended(cluster)
                cluster.wait_until_ready()
        finally:
            stop.set()
        for future in futures:
            future.result()
    for name, numbers in acknowledged.items():
        for node in cluster.running:
            for found in shown(node, name):
                # The last write may exist although it was not acknowledged.
                assert found[: len(numbers)] == numbers, (name, node)
                assert len(found) <= len(numbers) + 1
    Order._connection = connection_of(cluster.nodes[-1])
    ours = [order for order in Order.query("mapper") if order.number in acknowledged["mapper"]]
    assert all(order.tags == {"a", "b", "c"} for order in ours)
    assert sorted(order.number for order in ours) == acknowledged["mapper"]
    counted = aws(
        cluster.running[0],
        *("query", "--table-name", "orders", "--key-condition-expression", "writer = :w", "--select", "COUNT"),
        *("--expression-attribute-values", '{":w": {"S": "client"}}'),
    )
    assert counted["Count"] >= len(acknowledged["client"])
