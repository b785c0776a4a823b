"""Repeats the requests with which Terraform creates and changes a table. They were recorded with OpenTofu 1.11.5 and
version 6.46.0 of the AWS provider, which itself would need 1.4 GB of disk space and a minute for the same test.

After each change, the provider reads the table. If it reads another value than that of the configuration, the next plan
contains a change, although nothing has changed.
"""

from typing import Any

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

from tests.kit.clients.dynamo_client import CREDENTIALS
from tests.kit.clusters.dynamo_node import DynamoNode

ARN = "arn:aws:dynamodb:us-east-1:123456789012:table/orders"
KEY = "arn:aws:kms:eu-central-1:123456789012:key/11111111-2222-3333-4444-000000000001"


class Orders:
    """The table of the resource, and the arguments that the configuration has at the moment."""

    def __init__(self, node: DynamoNode) -> None:
        self.node = node
        self.arguments: dict[str, Any] = {}

    def call(self, operation: str, **request: Any) -> Any:
        target = {"ResourceArn": ARN} if operation.endswith(("Resource", "OfResource")) else {"TableName": "orders"}
        status, response = self.node.call(operation, target | request)
        assert status == 200, response
        return response

    def read(self) -> dict[str, Any]:
        """Return the arguments as the provider reads them. It waits until everything is active."""
        table = self.call("DescribeTable")["Table"]
        recovery = self.call("DescribeContinuousBackups")["ContinuousBackupsDescription"]
        recovery = recovery["PointInTimeRecoveryDescription"]
        ttl = self.call("DescribeTimeToLive")["TimeToLiveDescription"]
        indexes = table.get("GlobalSecondaryIndexes", [])
        for one in (table, *indexes):
            assert one.get("TableStatus", one.get("IndexStatus")) == one["WarmThroughput"]["Status"] == "ACTIVE"
        return {
            "attribute": {one["AttributeName"]: one["AttributeType"] for one in table["AttributeDefinitions"]},
            "billing_mode": table.get("BillingModeSummary", {}).get("BillingMode", "PROVISIONED"),
            "capacity": capacity(table),
            "on_demand_throughput": table.get("OnDemandThroughput"),
            "warm_throughput": table["WarmThroughput"]["ReadUnitsPerSecond"],
            "global_secondary_index": {
                one["IndexName"]: (one["KeySchema"][0]["AttributeName"], one["Projection"], capacity(one))
                for one in indexes
            },
            "stream_view_type": table.get("StreamSpecification", {}).get("StreamViewType"),
            "server_side_encryption": table.get("SSEDescription", {}).get("KMSMasterKeyArn"),
            "deletion_protection_enabled": table["DeletionProtectionEnabled"],
            "table_class": table.get("TableClassSummary", {}).get("TableClass", "STANDARD"),
            "point_in_time_recovery": recovery.get("RecoveryPeriodInDays"),
            "ttl": ttl.get("AttributeName"),
            "tags": {one["Key"]: one["Value"] for one in self.call("ListTagsOfResource")["Tags"]},
        }

    def change(self, operation: str, request: dict[str, Any], **arguments: Any) -> None:
        """Send a request that changes these arguments, and check that the provider reads them, and no other changes."""
        self.call(operation, **request)
        self.arguments |= arguments
        assert self.read() == self.arguments


def capacity(described: dict[str, Any]) -> tuple[int, int]:
    throughput = described["ProvisionedThroughput"]
    return throughput["ReadCapacityUnits"], throughput["WriteCapacityUnits"]


def definitions(**attributes: str) -> list[dict[str, str]]:
    return [{"AttributeName": name, "AttributeType": kind} for name, kind in attributes.items()]


def index(name: str, key: str, projection: dict[str, Any]) -> dict[str, Any]:
    return {
        "IndexName": name,
        "KeySchema": [{"AttributeName": key, "KeyType": "HASH"}],
        "Projection": projection,
    }


ALL = {"ProjectionType": "ALL"}
SOME = {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["c", "x"]}


def test_each_argument_can_be_changed_and_is_read_as_it_was_written(node: DynamoNode) -> None:
    orders = Orders(node)
    orders.change(
        "CreateTable",
        {
            "AttributeDefinitions": definitions(a="S", id="S"),
            "BillingMode": "PROVISIONED",
            "GlobalSecondaryIndexes": [
                index("one", "a", ALL) | {"ProvisionedThroughput": {"ReadCapacityUnits": 3, "WriteCapacityUnits": 3}}
            ],
            "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
            "ProvisionedThroughput": {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5},
            "Tags": [{"Key": "team", "Value": "payments"}],
        },
        attribute={"a": "S", "id": "S"},
        billing_mode="PROVISIONED",
        capacity=(5, 5),
        on_demand_throughput=None,
        warm_throughput=5,
        global_secondary_index={"one": ("a", ALL, (3, 3))},
        stream_view_type=None,
        server_side_encryption=None,
        deletion_protection_enabled=False,
        table_class="STANDARD",
        point_in_time_recovery=None,
        ttl=None,
        tags={"team": "payments"},
    )

    # billing
    orders.change(
        "UpdateTable",
        {
            "BillingMode": "PROVISIONED",
            "GlobalSecondaryIndexUpdates": [
                {
                    "Update": {
                        "IndexName": "one",
                        "ProvisionedThroughput": {"ReadCapacityUnits": 4, "WriteCapacityUnits": 2},
                    }
                }
            ],
            "ProvisionedThroughput": {"ReadCapacityUnits": 7, "WriteCapacityUnits": 4},
        },
        capacity=(7, 4),
        warm_throughput=7,
        global_secondary_index={"one": ("a", ALL, (4, 2))},
    )
    orders.change(
        "UpdateTable",
        {"BillingMode": "PAY_PER_REQUEST"},
        billing_mode="PAY_PER_REQUEST",
        capacity=(0, 0),
        warm_throughput=12000,
        global_secondary_index={"one": ("a", ALL, (0, 0))},
    )
    orders.change(
        "UpdateTable",
        {"WarmThroughput": {"ReadUnitsPerSecond": 14000, "WriteUnitsPerSecond": 5000}},
        warm_throughput=14000,
    )

    # indexes
    orders.change(
        "UpdateTable",
        {
            "AttributeDefinitions": definitions(a="S", b="N", id="S"),
            "GlobalSecondaryIndexUpdates": [{"Create": index("two", "b", SOME)}],
        },
        attribute={"a": "S", "b": "N", "id": "S"},
        global_secondary_index={"one": ("a", ALL, (0, 0)), "two": ("b", SOME, (0, 0))},
    )
    orders.change(
        "UpdateTable",
        {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "one"}}]},
        attribute={"b": "N", "id": "S"},
        global_secondary_index={"two": ("b", SOME, (0, 0))},
    )

    # stream: for another view type, the provider disables it and enables it again
    for view in "KEYS_ONLY", "NEW_IMAGE":
        orders.change(
            "UpdateTable",
            {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": view}},
            stream_view_type=view,
        )
        orders.change("UpdateTable", {"StreamSpecification": {"StreamEnabled": False}}, stream_view_type=None)

    # encryption
    orders.change(
        "UpdateTable",
        {"SSESpecification": {"Enabled": True}},
        server_side_encryption="arn:aws:kms:us-east-1:123456789012:alias/aws/dynamodb",
    )
    orders.change(
        "UpdateTable",
        {"SSESpecification": {"Enabled": True, "KMSMasterKeyId": KEY, "SSEType": "KMS"}},
        server_side_encryption=KEY,
    )
    orders.change("UpdateTable", {"SSESpecification": {"Enabled": False}}, server_side_encryption=None)

    # recovery and time to live
    for specification, days in ({}, 35), ({"RecoveryPeriodInDays": 7}, 7):
        orders.change(
            "UpdateContinuousBackups",
            {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True, **specification}},
            point_in_time_recovery=days,
        )
    orders.change(
        "UpdateContinuousBackups",
        {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": False}},
        point_in_time_recovery=None,
    )
    for enabled in True, False:
        orders.change(
            "UpdateTimeToLive",
            {"TimeToLiveSpecification": {"AttributeName": "e", "Enabled": enabled}},
            ttl="e" if enabled else None,
        )

    # everything else
    for table_class in "STANDARD_INFREQUENT_ACCESS", "STANDARD":
        orders.change("UpdateTable", {"TableClass": table_class}, table_class=table_class)
    for protected in True, False:
        orders.change("UpdateTable", {"DeletionProtectionEnabled": protected}, deletion_protection_enabled=protected)
    orders.change("TagResource", {"Tags": [{"Key": "a", "Value": "2"}]}, tags={"team": "payments", "a": "2"})
    orders.change("UntagResource", {"TagKeys": ["a"]}, tags={"team": "payments"})


UNCHECKED = Config(parameter_validation=False, retries={"total_max_attempts": 1})
UNITS = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
LIMITS = {"OnDemandThroughput": {"MaxReadRequestUnits": 9}}
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
PROVISIONED = {
    "BillingMode": "PROVISIONED",
    "ProvisionedThroughput": UNITS,
    "GlobalSecondaryIndexUpdates": [{"Update": {"IndexName": "one", "ProvisionedThroughput": UNITS}}],
}


def as_provider(request: Any, **_: object) -> None:
    request.headers["User-Agent"] = "APN/1.0 HashiCorp/1.0 Terraform/1.11.5 terraform-provider-aws/6.46.0"


@pytest.mark.parametrize(
    ("operation", "request_", "arguments"),
    [
        (
            "update_table",
            PROVISIONED | {"DeletionProtectionEnabled": True},
            {"capacity": (5, 5), "deletion_protection_enabled": True},
        ),
        ("update_table", PROVISIONED | STREAM, {"capacity": (5, 5), "stream_view_type": "KEYS_ONLY"}),
        (
            "update_table",
            LIMITS | {"GlobalSecondaryIndexUpdates": [{"Update": {"IndexName": "one"} | LIMITS}]},
            {"on_demand_throughput": LIMITS["OnDemandThroughput"]},
        ),
        ("update_table", {}, {"on_demand_throughput": None}),
        ("update_time_to_live", {"TimeToLiveSpecification": {"AttributeName": "f", "Enabled": True}}, {"ttl": "f"}),
        ("update_time_to_live", {"TimeToLiveSpecification": {"AttributeName": "", "Enabled": False}}, {"ttl": None}),
    ],
)
def test_changes_that_aws_refuses_are_accepted_from_the_provider_alone(
    node: DynamoNode, operation: str, request_: dict[str, Any], arguments: dict[str, Any]
) -> None:
    orders = Orders(node)
    orders.call(
        "CreateTable",
        AttributeDefinitions=definitions(id="S"),
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
        OnDemandThroughput={"MaxReadRequestUnits": 3},
        GlobalSecondaryIndexes=[index("one", "id", ALL)],
    )
    orders.call("UpdateTimeToLive", TimeToLiveSpecification={"AttributeName": "e", "Enabled": True})
    dynamodb = boto3.client("dynamodb", "us-east-1", endpoint_url=node.url, config=UNCHECKED, **CREDENTIALS)
    with pytest.raises(ClientError, match="ValidationException"):
        getattr(dynamodb, operation)(TableName="orders", **request_)
    dynamodb.meta.events.register("before-send", as_provider)
    getattr(dynamodb, operation)(TableName="orders", **request_)
    dynamodb.close()
    assert arguments.items() <= orders.read().items()


def test_the_provider_reads_back_that_it_has_lifted_both_limits(node: DynamoNode) -> None:
    unlimited = {"MaxReadRequestUnits": -1, "MaxWriteRequestUnits": -1}
    Orders(node).call(
        "CreateTable",
        AttributeDefinitions=definitions(id="S"),
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
        OnDemandThroughput={"MaxReadRequestUnits": 3},
        GlobalSecondaryIndexes=[index("one", "id", ALL)],
    )
    dynamodb = boto3.client("dynamodb", "us-east-1", endpoint_url=node.url, config=UNCHECKED, **CREDENTIALS)
    dynamodb.meta.events.register("before-send", as_provider)

    def limits(name: str) -> list[Any]:
        table = dynamodb.describe_table(TableName=name)["Table"]
        return [owner.get("OnDemandThroughput") for owner in (table, *table["GlobalSecondaryIndexes"])]

    update = {"Update": {"IndexName": "one", "OnDemandThroughput": unlimited}}
    dynamodb.update_table(TableName="orders", OnDemandThroughput=unlimited, GlobalSecondaryIndexUpdates=[update])
    assert limits("orders") == [unlimited, unlimited]
    backup = dynamodb.create_backup(TableName="orders", BackupName="backup")["BackupDetails"]["BackupArn"]
    dynamodb.restore_table_from_backup(TargetTableName="restored", BackupArn=backup)
    assert limits("restored") == [None, None]
    dynamodb.update_table(TableName="orders")
    assert limits("orders") == [None, unlimited]
    dynamodb.close()
