from typing import Any

import pytest
from botocore.exceptions import ClientError

from elastickv.dynamodb_api.operations import OPERATIONS
from tests.dynamodb_api.definitions import PLAIN
from tests.kit.clusters.dynamo_node import DynamoNode


def test_limits(dynamodb: Any) -> None:
    limits = dynamodb.describe_limits()
    assert limits["AccountMaxReadCapacityUnits"] == 80000
    assert limits["TableMaxWriteCapacityUnits"] == 40000


def test_the_endpoint_is_the_address_of_the_request(node: DynamoNode, dynamodb: Any) -> None:
    (one,) = dynamodb.describe_endpoints()["Endpoints"]
    assert one == {"Address": f"127.0.0.1:{node.server.port}", "CachePeriodInMinutes": 1440}


def test_policies_and_kinesis_destinations_are_not_supported(dynamodb: Any) -> None:
    arn = dynamodb.create_table(**PLAIN)["TableDescription"]["TableArn"]
    with pytest.raises(ClientError, match="PolicyNotFoundException"):
        dynamodb.get_resource_policy(ResourceArn=arn)
    with pytest.raises(ClientError, match="ResourceNotFoundException"):
        dynamodb.get_resource_policy(ResourceArn=f"{arn}x")
    kinesis = dynamodb.describe_kinesis_streaming_destination(TableName="abc")
    assert (kinesis["TableName"], kinesis["KinesisDataStreamDestinations"]) == ("abc", [])
    with pytest.raises(ClientError, match="ResourceNotFoundException"):
        dynamodb.describe_kinesis_streaming_destination(TableName="none")


def test_operations_of_aws_are_supported_or_refused_with_a_message(node: DynamoNode, dynamodb: Any) -> None:
    names = set(dynamodb.meta.service_model.operation_names)
    unsupported = names - {one.name for one in OPERATIONS.values()}
    assert {"PutResourcePolicy", "UpdateContributorInsights", "CreateGlobalTable", "ImportTable"} <= unsupported
    for name in unsupported:
        assert node.call(name, {}) == (
            400,
            {
                "__type": "com.amazon.coral.service#UnknownOperationException",
                "message": f"This server does not support the operation {name}",
            },
        )
