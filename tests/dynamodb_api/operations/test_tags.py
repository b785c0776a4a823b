from typing import Any

import pytest
from botocore.exceptions import ClientError

from tests.dynamodb_api import old_records
from tests.dynamodb_api.definitions import PLAIN
from tests.kit.clusters.dynamo_node import DynamoNode

ARN = "arn:aws:dynamodb:us-east-1:123456789012:table/abc"


def tags(dynamodb: Any, arn: str = ARN) -> dict[str, str]:
    return {one["Key"]: one["Value"] for one in dynamodb.list_tags_of_resource(ResourceArn=arn)["Tags"]}


def test_adding_changing_and_removing_tags(dynamodb: Any) -> None:
    dynamodb.create_table(**PLAIN)
    assert tags(dynamodb) == {}
    dynamodb.tag_resource(ResourceArn=ARN, Tags=[{"Key": "a", "Value": "1"}, {"Key": "b", "Value": ""}])
    dynamodb.tag_resource(ResourceArn=ARN.replace("us-east-1", "eu-west-1"), Tags=[{"Key": "a", "Value": "2"}])
    assert tags(dynamodb) == {"a": "2", "b": ""}
    dynamodb.untag_resource(ResourceArn=ARN, TagKeys=["a", "nothing"])
    assert tags(dynamodb) == {"b": ""}


def test_each_stream_has_its_own_tags(dynamodb: Any) -> None:
    enabled = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    given = [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": "2"}]
    made = dynamodb.create_table(**PLAIN, StreamSpecification=enabled, Tags=given[:1])
    stream = made["TableDescription"]["LatestStreamArn"]
    assert tags(dynamodb, stream) == {}
    dynamodb.tag_resource(ResourceArn=stream, Tags=given)
    dynamodb.untag_resource(ResourceArn=stream, TagKeys=["a"])
    dynamodb.update_table(TableName="abc", StreamSpecification={"StreamEnabled": False})
    second = dynamodb.update_table(TableName="abc", StreamSpecification=enabled)["TableDescription"]["LatestStreamArn"]
    assert [tags(dynamodb, arn) for arn in (ARN, stream, second)] == [{"a": "1"}, {"b": "2"}, {}]
    with pytest.raises(ClientError, match="ResourceNotFoundException"):
        tags(dynamodb, stream + "1")


def test_a_stream_of_format_2_can_be_tagged(node: DynamoNode, dynamodb: Any) -> None:
    node.run(lambda view: old_records.restore(view, "stream of format 2"))
    stream = dynamodb.describe_table(TableName="abc")["Table"]["LatestStreamArn"]
    assert tags(dynamodb, stream) == {}
    dynamodb.tag_resource(ResourceArn=stream, Tags=[{"Key": "a", "Value": "1"}])
    assert tags(dynamodb, stream) == {"a": "1"}


def test_responses_to_changes_of_tags_are_empty(node: DynamoNode, dynamodb: Any) -> None:
    dynamodb.create_table(**PLAIN)
    assert node.call("TagResource", {"ResourceArn": ARN, "Tags": [{"Key": "ключ 1", "Value": "a@b"}]}) == (200, None)
    assert node.call("UntagResource", {"ResourceArn": ARN, "TagKeys": ["a"]}) == (200, None)
    assert tags(dynamodb) == {"ключ 1": "a@b"}
    for key, value, words in (("a!", "", "The Tag Key provided"), ("a", '50 % "', "The Tag Value provided")):
        status, response = node.call("TagResource", {"ResourceArn": ARN, "Tags": [{"Key": key, "Value": value}]})
        assert (status, response["message"].startswith(f"{words} is invalid")) == (400, True)


@pytest.mark.parametrize(
    ("operation", "more"),
    [
        ("TagResource", {"Tags": [{"Key": "a", "Value": "1"}]}),
        ("UntagResource", {"TagKeys": ["a"]}),
        ("ListTagsOfResource", {}),
    ],
)
def test_arns_of_other_resources(node: DynamoNode, operation: str, more: dict[str, Any]) -> None:
    def refused(arn: str) -> tuple[str, str]:
        _, response = node.call(operation, {"ResourceArn": arn, **more})
        return response["__type"].partition("#")[2], response.get("message") or response["Message"]

    assert refused("not-an-arn") == (
        "ValidationException",
        "One or more parameter values were invalid: ARNs must start with 'arn:': not-an-arn",
    )
    assert refused(f"{ARN}/index/one") == (
        "ValidationException",
        "One or more parameter values were invalid: Invalid resource arn provided, only table or stream is accepted. "
        f"Provided resource arn: {ARN}/index/one",
    )
    assert refused(f"{ARN}/backup/0170") == (
        "ValidationException",
        f"One or more parameter values were invalid: Provided Arn is not a DynamoDB resource arn: {ARN}/backup/0170",
    )
    assert refused("arn:nothing") == (
        "ValidationException",
        "Invalid TableArn: Invalid ResourceArn provided as input arn:nothing",
    )
    assert refused(ARN) == ("ResourceNotFoundException", f"Requested resource not found: ResourcArn: {ARN} not found")
    foreign = ARN.replace("123456789012", "000000000000")
    assert refused(foreign) == (
        "AccessDeniedException",
        f"User: arn:aws:iam::123456789012:root is not authorized to perform: dynamodb:{operation} on resource: "
        f"{foreign}",
    )


@pytest.mark.parametrize(
    ("operation", "more", "message"),
    [
        ("TagResource", {"Tags": []}, "Atleast one Tag needs to be provided as Input."),
        ("UntagResource", {"TagKeys": []}, "Atleast one Tag Key needs to be provided as Input."),
        ("TagResource", {"Tags": [{"Key": "", "Value": ""}]}, "The Tag Key provided is invalid, Key: "),
        (
            "TagResource",
            {"Tags": [{"Key": "aws:a", "Value": ""}]},
            "Tag Key cannot be prefixed with aws:, Key: aws:a",
        ),
        (
            "TagResource",
            {"Tags": [{"Key": f"k{n}", "Value": ""} for n in range(51)]},
            "Number of Tags exceed the current limit for the provided ResourceArn",
        ),
    ],
)
def test_invalid_parameters(
    node: DynamoNode, dynamodb: Any, operation: str, more: dict[str, Any], message: str
) -> None:
    dynamodb.create_table(**PLAIN)
    status, response = node.call(operation, {"ResourceArn": ARN, **more})
    assert (status, response["message"]) == (400, message)
