from typing import Any

import pytest
from botocore.exceptions import ClientError

from tests.dynamodb_api.definitions import PLAIN
from tests.kit.clusters.dynamo_node import DynamoNode


def specification(enabled: bool, name: str = "until") -> dict[str, Any]:
    return {"TableName": "abc", "TimeToLiveSpecification": {"Enabled": enabled, "AttributeName": name}}


def test_enabling_and_disabling(dynamodb: Any) -> None:
    dynamodb.create_table(**PLAIN)
    assert dynamodb.describe_time_to_live(TableName="abc")["TimeToLiveDescription"] == {"TimeToLiveStatus": "DISABLED"}
    specified = dynamodb.update_time_to_live(**specification(True))["TimeToLiveSpecification"]
    assert specified == {"Enabled": True, "AttributeName": "until"}
    assert dynamodb.describe_time_to_live(TableName="abc")["TimeToLiveDescription"] == {
        "TimeToLiveStatus": "ENABLED",
        "AttributeName": "until",
    }
    for wrong, message in (
        (specification(True), "TimeToLive is already enabled"),
        (
            specification(True, "other"),
            "TimeToLive is active on a different AttributeName: current AttributeName is until",
        ),
        (
            specification(False, "other"),
            "TimeToLive is active on a different AttributeName: current AttributeName is until",
        ),
    ):
        with pytest.raises(ClientError) as caught:
            dynamodb.update_time_to_live(**wrong)
        assert caught.value.response["Error"] == {"Code": "ValidationException", "Message": message}
    dynamodb.update_time_to_live(**specification(False))
    with pytest.raises(ClientError, match="TimeToLive is already disabled"):
        dynamodb.update_time_to_live(**specification(False))


def test_a_missing_table(dynamodb: Any) -> None:
    with pytest.raises(ClientError, match="ResourceNotFoundException"):
        dynamodb.describe_time_to_live(TableName="abc")
    with pytest.raises(ClientError, match="ResourceNotFoundException"):
        dynamodb.update_time_to_live(**specification(True))


def test_an_empty_specification_has_two_errors(node: DynamoNode) -> None:
    _, response = node.call("UpdateTimeToLive", {"TableName": "abc", "TimeToLiveSpecification": {}})
    assert response["message"] == (
        "2 validation errors detected: Value null at 'timeToLiveSpecification.attributeName' failed to satisfy "
        "constraint: Member must not be null; Value null at 'timeToLiveSpecification.enabled' failed to satisfy "
        "constraint: Member must not be null"
    )
