from collections.abc import Iterator
from datetime import UTC, datetime
from functools import partial
from typing import Any

import pytest
from botocore.exceptions import ClientError

from elastickv.dynamodb_api.model.registry import STREAMS
from elastickv.dynamodb_api.tables import streams, tables
from elastickv.kv.views.view import View
from tests.dynamodb_api import old_records
from tests.dynamodb_api.definitions import PLAIN
from tests.kit.clusters.dynamo_node import DynamoNode
from tests.kit.fakes.clock import set_back

HOUR_MS = 3600 * 1000


@pytest.fixture
def reader(node: DynamoNode) -> Iterator[Any]:
    client = node.client("dynamodbstreams")
    yield client
    client.close()


def make(dynamodb: Any, view_type: str = "NEW_AND_OLD_IMAGES", name: str = "abc") -> str:
    described = dynamodb.create_table(
        **PLAIN | {"TableName": name}, StreamSpecification={"StreamEnabled": True, "StreamViewType": view_type}
    )["TableDescription"]
    arn: str = described["LatestStreamArn"]
    return arn


def old_stream(node: DynamoNode, dynamodb: Any, name: str) -> str:
    node.run(lambda view: old_records.restore(view, name))
    arn: str = dynamodb.describe_table(TableName="abc")["Table"]["LatestStreamArn"]
    return arn


def change(node: DynamoNode, kind: str, key: str, old: str | None, new: str | None, **more: Any) -> None:
    def item(value: str | None) -> dict[str, Any] | None:
        return None if value is None else {"a": {"S": key}, "v": {"S": value}}

    def write(view: View) -> None:
        streams.record(view, tables.table(view, "abc"), kind, {"a": {"S": key}}, item(old), item(new), **more)

    node.run(write)


def iterator(reader: Any, arn: str, kind: str = "TRIM_HORIZON", **more: Any) -> str:
    (shard,) = reader.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
    found: str = reader.get_shard_iterator(StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType=kind, **more)[
        "ShardIterator"
    ]
    return found


def test_each_change_has_one_record_in_order(node: DynamoNode, dynamodb: Any, reader: Any) -> None:
    arn = make(dynamodb)
    for number in range(5):
        change(node, streams.INSERT, f"k{number}", None, "1")
    change(node, streams.MODIFY, "k0", "1", "2")
    change(node, streams.REMOVE, "k0", "2", None, identity=streams.TTL_IDENTITY)
    seen: list[dict[str, Any]] = []
    place = iterator(reader, arn)
    for _ in range(3):
        page = reader.get_records(ShardIterator=place, Limit=3)
        seen += page["Records"]
        place = page["NextShardIterator"]
    assert reader.get_records(ShardIterator=place)["Records"] == []
    assert [one["eventName"] for one in seen] == ["INSERT"] * 5 + ["MODIFY", "REMOVE"]
    numbers = [one["dynamodb"]["SequenceNumber"] for one in seen]
    assert numbers == sorted(set(numbers))
    assert len({one["eventID"] for one in seen}) == 7
    modified, removed = seen[-2:]
    assert modified["dynamodb"]["Keys"] == {"a": {"S": "k0"}}
    assert modified["dynamodb"]["OldImage"]["v"] == {"S": "1"}
    assert modified["dynamodb"]["NewImage"]["v"] == {"S": "2"}
    assert modified["dynamodb"]["SizeBytes"] == 3 + (3 + 2) + (3 + 2)
    assert modified["dynamodb"]["StreamViewType"] == "NEW_AND_OLD_IMAGES"
    assert (modified["eventSource"], modified["awsRegion"]) == ("aws:dynamodb", "us-east-1")
    assert "userIdentity" not in modified
    assert removed["userIdentity"] == {"PrincipalId": "dynamodb.amazonaws.com", "Type": "Service"}
    assert "NewImage" not in removed["dynamodb"]


@pytest.mark.parametrize(
    ("view_type", "images"),
    [
        ("KEYS_ONLY", set()),
        ("NEW_IMAGE", {"NewImage"}),
        ("OLD_IMAGE", {"OldImage"}),
        ("NEW_AND_OLD_IMAGES", {"NewImage", "OldImage"}),
    ],
)
def test_view_types(node: DynamoNode, dynamodb: Any, reader: Any, view_type: str, images: set[str]) -> None:
    arn = make(dynamodb, view_type)
    change(node, streams.MODIFY, "k", "1", "2")
    (one,) = reader.get_records(ShardIterator=iterator(reader, arn))["Records"]
    assert one["dynamodb"].keys() & {"NewImage", "OldImage"} == images


def test_shard_iterator_types(node: DynamoNode, dynamodb: Any, reader: Any) -> None:
    arn = make(dynamodb)
    change(node, streams.INSERT, "one", None, "1")
    change(node, streams.INSERT, "two", None, "1")
    latest = iterator(reader, arn, "LATEST")
    change(node, streams.INSERT, "three", None, "1")

    def found(place: str) -> list[str]:
        return [one["dynamodb"]["Keys"]["a"]["S"] for one in reader.get_records(ShardIterator=place)["Records"]]

    second = reader.get_records(ShardIterator=iterator(reader, arn))["Records"][1]["dynamodb"]["SequenceNumber"]
    assert found(latest) == ["three"]
    assert found(iterator(reader, arn, "AT_SEQUENCE_NUMBER", SequenceNumber=second)) == ["two", "three"]
    assert found(iterator(reader, arn, "AFTER_SEQUENCE_NUMBER", SequenceNumber=second)) == ["three"]
    with pytest.raises(ClientError, match="TrimmedDataAccessException"):
        iterator(reader, arn, "AT_SEQUENCE_NUMBER", SequenceNumber="0" * 21)
    with pytest.raises(ClientError, match="SequenceNumber must not be given for LATEST"):
        iterator(reader, arn, "LATEST", SequenceNumber=second)
    with pytest.raises(ClientError, match="SequenceNumber is required"):
        iterator(reader, arn, "AT_SEQUENCE_NUMBER")


def test_shard_iterators_with_a_timestamp(node: DynamoNode, dynamodb: Any, reader: Any) -> None:
    arn = make(dynamodb)
    moments = []
    for key in ("one", "two", "three"):
        node.do(lambda: node.store.clock.advance(0.25))
        moments.append(node.store.clock.wall_ms() / 1000)
        change(node, streams.INSERT, key, None, "1")
    node.do(lambda: node.store.clock.advance(0.25))

    def found(moment: float) -> list[str]:
        (shard,) = reader.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
        request = {"StreamArn": arn, "ShardId": shard["ShardId"], "ShardIteratorType": "AT_TIMESTAMP"}
        place = node.call("GetShardIterator", request | {"Timestamp": moment}, service=STREAMS)[1]["ShardIterator"]
        return [one["dynamodb"]["Keys"]["a"]["S"] for one in reader.get_records(ShardIterator=place)["Records"]]

    for number, moment in enumerate(moments):
        assert found(moment) == ["one", "two", "three"][number:]
        assert found(moment + 0.001) == ["one", "two", "three"][number + 1 :]
    for early in (0, -1e306, moments[0] - 24 * 3600 * 365):
        assert found(early) == ["one", "two", "three"]
    place = iterator(reader, arn, "AT_TIMESTAMP", Timestamp=datetime.fromtimestamp(moments[1], UTC))
    assert len(reader.get_records(ShardIterator=place)["Records"]) == 2
    with pytest.raises(ClientError, match=r"ValidationException.*Timestamp must not be in the future"):
        iterator(reader, arn, "AT_TIMESTAMP", Timestamp=moments[2] + 1)
    with pytest.raises(ClientError, match=r"ValidationException.*Timestamp is required for AT_TIMESTAMP"):
        iterator(reader, arn, "AT_TIMESTAMP")


def test_streams_are_listed_and_described(dynamodb: Any, reader: Any) -> None:
    arns = [make(dynamodb, name=name) for name in ("abc", "abd", "abe")]
    first = reader.list_streams(Limit=2)
    assert [one["StreamArn"] for one in first["Streams"]] == arns[:2]
    assert first["LastEvaluatedStreamArn"] == arns[1]
    rest = reader.list_streams(ExclusiveStartStreamArn=arns[1])
    assert [one["StreamArn"] for one in rest["Streams"]] == arns[2:]
    assert [one["TableName"] for one in reader.list_streams(TableName="abd")["Streams"]] == ["abd"]
    described = reader.describe_stream(StreamArn=arns[0])["StreamDescription"]
    assert described["StreamStatus"] == "ENABLED"
    assert described["KeySchema"] == PLAIN["KeySchema"]
    assert described["TableName"] == "abc"
    (shard,) = described["Shards"]
    assert "EndingSequenceNumber" not in shard["SequenceNumberRange"]


@pytest.mark.parametrize("how", ["off", "deleted"])
def test_a_closed_stream_can_be_read_to_its_end(node: DynamoNode, dynamodb: Any, reader: Any, how: str) -> None:
    arn = make(dynamodb)
    change(node, streams.INSERT, "one", None, "1")
    place = iterator(reader, arn)
    if how == "off":
        dynamodb.update_table(TableName="abc", StreamSpecification={"StreamEnabled": False})
    else:
        dynamodb.delete_table(TableName="abc")
    page = reader.get_records(ShardIterator=place)
    assert len(page["Records"]) == 1
    assert "NextShardIterator" not in page
    described = reader.describe_stream(StreamArn=arn)["StreamDescription"]
    assert described["StreamStatus"] == "DISABLED"
    assert "EndingSequenceNumber" in described["Shards"][0]["SequenceNumberRange"]


def test_records_and_closed_streams_are_deleted_after_a_day(node: DynamoNode, dynamodb: Any, reader: Any) -> None:
    arn = make(dynamodb)
    change(node, streams.INSERT, "one", None, "1")
    node.do(lambda: node.store.clock.advance(23 * 3600))
    change(node, streams.INSERT, "two", None, "1")
    dynamodb.delete_table(TableName="abc")
    assert len(reader.get_records(ShardIterator=iterator(reader, arn))["Records"]) == 2
    node.do(lambda: node.store.clock.advance(2 * 3600))
    now = node.store.clock.wall_ms()

    def trim(view: View) -> int:
        view.now_ms = now
        return streams.trim(view, 1000)[0]

    assert len(reader.get_records(ShardIterator=iterator(reader, arn))["Records"]) == 1
    assert node.run(trim) == 1
    assert node.run(trim) == 0
    now += 23 * HOUR_MS
    assert node.run(trim) == 1
    assert node.run(trim) == 1
    with pytest.raises(ClientError, match="ResourceNotFoundException"):
        reader.describe_stream(StreamArn=arn)


def test_a_shard_iterator_is_valid_for_15_minutes(node: DynamoNode, dynamodb: Any, reader: Any) -> None:
    place = iterator(reader, make(dynamodb))
    node.do(lambda: node.store.clock.advance(14 * 60))
    reader.get_records(ShardIterator=place)
    node.do(lambda: node.store.clock.advance(2 * 60))
    with pytest.raises(ClientError, match="ExpiredIteratorException"):
        reader.get_records(ShardIterator=place)
    with pytest.raises(ClientError, match="ValidationException"):
        reader.get_records(ShardIterator="nonsense")


def test_missing_resources(dynamodb: Any, reader: Any) -> None:
    arn = make(dynamodb)
    with pytest.raises(ClientError, match="ResourceNotFoundException"):
        reader.describe_stream(StreamArn=arn + "1")
    with pytest.raises(ClientError, match="ResourceNotFoundException"):
        reader.get_shard_iterator(
            StreamArn=arn, ShardId="shardId-00000000000000000000-00000000", ShardIteratorType="LATEST"
        )


def pass_minutes(node: DynamoNode, minutes: int, *, trim: bool) -> None:
    node.do(lambda: node.store.clock.jump_wall(minutes * 60_000))
    if trim:
        node.run(lambda view: streams.trim(view, 1000))


def keys_at(reader: Any, place: str) -> list[str]:
    return [one["dynamodb"]["Keys"]["a"]["S"] for one in reader.get_records(ShardIterator=place)["Records"]]


@pytest.mark.parametrize("trim", [False, True])
def test_exactly_the_readers_that_have_missed_a_record_are_told(node, dynamodb, reader, trim) -> None:
    arn = make(dynamodb)
    pass_minutes(node, 1, trim=trim)
    began = node.store.clock.wall_ms() / 1000
    for key in ("one", "two"):
        change(node, streams.INSERT, key, None, "1")
    pass_minutes(node, 24 * 60 - 5, trim=trim)
    oldest = iterator(reader, arn)
    slow, fast = (reader.get_records(ShardIterator=oldest, Limit=limit) for limit in (1, 2))
    one, two = (record["dynamodb"]["SequenceNumber"] for record in fast["Records"])
    change(node, streams.INSERT, "three", None, "1")
    pass_minutes(node, 10, trim=trim)
    with pytest.raises(ClientError, match="TrimmedDataAccessException"):
        keys_at(reader, slow["NextShardIterator"])
    for kind, number in (("AFTER_SEQUENCE_NUMBER", one), ("AT_SEQUENCE_NUMBER", two)):
        with pytest.raises(ClientError, match="TrimmedDataAccessException"):
            iterator(reader, arn, kind, SequenceNumber=number)
    checkpoint = iterator(reader, arn, "AFTER_SEQUENCE_NUMBER", SequenceNumber=two)
    for place in (
        oldest,
        fast["NextShardIterator"],
        checkpoint,
        iterator(reader, arn, "AT_TIMESTAMP", Timestamp=began),
    ):
        assert keys_at(reader, place) == ["three"]


def test_a_reader_skips_nothing_when_the_time_is_set_back(node, dynamodb, reader) -> None:
    arn = make(dynamodb)
    pass_minutes(node, 48 * 60, trim=False)
    place = reader.get_records(ShardIterator=iterator(reader, arn))["NextShardIterator"]
    pass_minutes(node, -48 * 60, trim=False)
    change(node, streams.INSERT, "one", None, "1")
    assert keys_at(reader, place) == ["one"]


@pytest.mark.parametrize(
    ("name", "trimmed"), [("trimmed stream of format 2", None), ("stream of format 2", 111411200000000002)]
)
def test_old_checkpoints_are_refused_if_an_earlier_format_may_have_trimmed(
    node, dynamodb, reader, name, trimmed
) -> None:
    arn = old_stream(node, dynamodb, name)
    pass_minutes(node, 25 * 60, trim=True)
    assert node.run(lambda view: [stream.trimmed for stream in streams.streams_of(view, "abc", None)]) == [trimmed]
    with pytest.raises(ClientError, match="TrimmedDataAccessException"):
        iterator(reader, arn, "AFTER_SEQUENCE_NUMBER", SequenceNumber="000111411200000000001")


def test_a_stream_continues_when_the_time_is_set_back(node: DynamoNode, dynamodb: Any, reader: Any) -> None:
    arn = make(dynamodb)
    change(node, streams.INSERT, "too old", None, "1")
    node.store.clock.advance(25 * 3600)
    change(node, streams.INSERT, "wrong", None, "1")
    node.run(lambda view: set_back(view, node.store.clock, 8 * HOUR_MS))
    corrected = node.store.clock.wall_ms() // 1000
    place = iterator(reader, arn)
    node.store.clock.advance(10)
    change(node, streams.INSERT, "after", None, "1")
    wrong, after = (one["dynamodb"] for one in reader.get_records(ShardIterator=place)["Records"])
    assert (wrong["Keys"]["a"]["S"], after["Keys"]["a"]["S"]) == ("wrong", "after")
    assert wrong["SequenceNumber"] < after["SequenceNumber"]
    assert [one["ApproximateCreationDateTime"].timestamp() for one in (wrong, after)] == [corrected, corrected + 10]
    node.store.clock.advance(16 * 60)
    with pytest.raises(ClientError, match="ExpiredIteratorException"):
        reader.get_records(ShardIterator=place)


def test_a_checkpoint_that_is_kept_as_an_integer_can_be_handed_back(node, dynamodb, reader) -> None:
    arn = make(dynamodb)
    for key in ("one", "two"):
        change(node, "INSERT", key, None, "1")
    (shard,) = reader.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
    start = int(shard["SequenceNumberRange"]["StartingSequenceNumber"])
    one = int(reader.get_records(ShardIterator=iterator(reader, arn))["Records"][0]["dynamodb"]["SequenceNumber"])
    assert start < one
    assert keys_at(reader, iterator(reader, arn, "AT_SEQUENCE_NUMBER", SequenceNumber=str(start))) == ["one", "two"]
    assert keys_at(reader, iterator(reader, arn, "AFTER_SEQUENCE_NUMBER", SequenceNumber=str(one))) == ["two"]


def test_a_stream_from_before_format_4_keeps_its_numbers(node, dynamodb, reader) -> None:
    arn = old_stream(node, dynamodb, "stream of format 3")
    change(node, "INSERT", "two", None, "1")
    one, two = reader.get_records(ShardIterator=iterator(reader, arn))["Records"]
    checkpoint = one["dynamodb"]["SequenceNumber"]
    assert (checkpoint, one["eventID"]) == ("000111411200000000001", "b887ac0152d59bf2d6c98f81d01cc52e"), "as format 3"
    assert checkpoint < two["dynamodb"]["SequenceNumber"] < "1"
    assert keys_at(reader, iterator(reader, arn, "AFTER_SEQUENCE_NUMBER", SequenceNumber=checkpoint)) == ["two"]


@pytest.mark.parametrize("limit", [1, 2, 100])
def test_the_newest_stream_of_a_table_is_listed_first(node, dynamodb, reader, limit) -> None:
    arns = {name: [make(dynamodb, name=name)] for name in ("abc-d", "abc", "abcd")}
    for jump_ms in (1000, -60_000):
        node.do(partial(node.store.clock.jump_wall, jump_ms))
        for name, known in arns.items():
            dynamodb.update_table(TableName=name, StreamSpecification={"StreamEnabled": False})
            enabled = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
            described = dynamodb.update_table(TableName=name, StreamSpecification=enabled)["TableDescription"]
            known.insert(0, described["LatestStreamArn"])

    def listed(**request):
        page = reader.list_streams(Limit=limit, **request)
        last = page.get("LastEvaluatedStreamArn")
        rest = listed(**request | {"ExclusiveStartStreamArn": last}) if last else []
        return [one["StreamArn"] for one in page["Streams"]] + rest

    assert listed(TableName="abc") == arns["abc"]
    assert listed() == [arn for known in arns.values() for arn in known]
