"""Long requests are executed in slices, and are still atomic. Here each checkpoint ends a slice."""

from __future__ import annotations

import asyncio
import zlib
from collections.abc import AsyncIterator
from typing import Any

import orjson
import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Leader
from elastickv.relay import Relay
from elastickv.thresholds import THRESHOLDS
from tests.dynamodb_api.definitions import PLAIN
from tests.dynamodb_api.long_requests import (
    ADD,
    ADD_TO_ALL,
    FIRST,
    GET_ALL,
    KEYS,
    STATEMENTS,
    Client,
    Node,
    numbers,
    server_of,
)
from tests.kit.chores import step_all
from tests.kit.clients.dynamo_client import parse, post
from tests.kit.clients.dynamo_store import DynamoStore, N, S
from tests.kit.eventually import eventually, turns
from tests.kit.fakes.relay import RelayPort, dialer
from tests.kit.fakes.store import FakeStore, announce_dropped_writes


@pytest.fixture
async def node(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Node]:
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 0)
    made = Node()
    made.send("CreateTable", PLAIN | {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}})
    for key in KEYS:
        made.send("PutItem", {"TableName": "abc", "Item": key | {"n": N(0), "t": N(1_699_999_999)}})
    yield made
    assert not made.store.view.inflight
    assert not made.server.context.long_requests.jobs.writer


@pytest.mark.parametrize("long", [("TransactWriteItems", ADD_TO_ALL), ("BatchExecuteStatement", STATEMENTS)])
async def test_reads_continue_and_writes_wait_during_a_long_write(node: Node, long: Any) -> None:
    client = await node.suspend(node.send(*long))
    other = node.send("UpdateItem", FIRST | ADD | {"ReturnValues": "UPDATED_NEW"})
    assert parse(node.send("GetItem", FIRST).data)[1]["Item"]["n"] == N(0)
    assert not other.data
    assert not client.data
    assert (await other.response())["Attributes"]["n"] == N(2)
    assert await node.numbers() == [2] + [1] * 19


async def test_a_long_read_has_a_snapshot_and_delays_no_write(node: Node) -> None:
    reading = node.send("TransactGetItems", GET_ALL)
    await turns(5)
    assert node.send("UpdateItem", {"TableName": "abc", "Key": KEYS[-1]} | ADD).data
    assert not reading.data
    assert numbers(await reading.response()) == [0] * 20


async def test_a_follower_executes_a_long_read_itself(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    node.store.serving = node.store.view.writable = False
    monkeypatch.setattr(node.store, "read_locally", lambda read: read(True))
    settled = node.store.settled
    assert await node.numbers() == [0] * 20
    assert node.store.settled == settled


async def test_the_requests_of_a_connection_keep_their_order(node: Node) -> None:
    client = node.send("TransactWriteItems", ADD_TO_ALL).send("GetItem", FIRST)
    assert (await client.responses(2))[1]["Item"]["n"] == N(1)


async def test_the_response_waits_for_the_commit(node: Node) -> None:
    node.store.hold = True
    client = node.send("TransactWriteItems", ADD_TO_ALL)
    await eventually(lambda: node.store.tickets)
    assert not client.data
    node.store.tickets[0].release()
    assert await client.response() == {}


async def test_a_long_write_that_fails_at_its_end_changes_nothing(node: Node) -> None:
    check = {"TableName": "abc", "Key": {"a": S("none")}, "ConditionExpression": "attribute_exists(a)"}
    actions = {"TransactItems": [*ADD_TO_ALL["TransactItems"], {"ConditionCheck": check}]}
    assert "CancellationReasons" in await node.send("TransactWriteItems", actions).response()
    assert await node.numbers() == [0] * 20


async def test_a_long_write_begins_again_when_writes_were_dropped(node: Node) -> None:
    client = await node.suspend(node.send("TransactWriteItems", ADD_TO_ALL))
    other = DynamoStore()
    other.view.applied.puts.update(node.store.engine.data)
    other.call("UpdateItem", **FIRST, **ADD)
    node.store.engine.data.update(other.view.dump())
    announce_dropped_writes(node.store, KvError(Fault.NO_QUORUM))
    await client.response()
    assert await node.numbers() == [2] + [1] * 19


async def test_a_long_write_is_forwarded_when_the_leadership_is_lost(node: Node) -> None:
    before = dict(node.store.engine.data)
    client = await node.suspend(node.send("TransactWriteItems", ADD_TO_ALL))
    node.store.change(serving=False, leader=None)
    await eventually(lambda: node.relay.client._waiting)
    assert node.store.engine.data == before
    assert not node.store.view.forming.puts
    node.store.change(serving=True, leader=Leader("n1", ""))
    assert await client.response() == {}
    assert await node.numbers() == [1] * 20


@pytest.mark.parametrize("is_aborted", [False, True])
async def test_a_long_write_goes_on_unless_the_node_has_ended_its_connection(node: Node, is_aborted: bool) -> None:
    client = await node.suspend(node.send("TransactWriteItems", ADD_TO_ALL))
    if is_aborted:
        client.abort = lambda: None
        client.connection.abort()
    client.connection.connection_lost(None)
    assert await node.numbers() == [0 if is_aborted else 1] * 20


async def test_items_do_not_expire_during_a_long_write(node: Node) -> None:
    node.send(
        "UpdateTimeToLive", {"TableName": "abc", "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "t"}}
    )
    client = await node.suspend(node.send("TransactWriteItems", ADD_TO_ALL))
    while await step_all(node.server.scheduler):
        pass
    assert await client.response() == {}
    assert (await node.send("Scan", {"TableName": "abc"}).response())["Count"] == 0


async def test_the_latest_position_of_a_stream_is_before_a_suspended_write(node: Node) -> None:
    arn = (await node.send("DescribeTable", {"TableName": "abc"}).response())["Table"]["LatestStreamArn"]
    described = await node.send("DescribeStream", {"StreamArn": arn}, "DynamoDBStreams").response()
    shard = {"StreamArn": arn, "ShardId": described["StreamDescription"]["Shards"][0]["ShardId"]}
    client = await node.suspend(node.send("TransactWriteItems", ADD_TO_ALL))
    latest = node.send("GetShardIterator", shard | {"ShardIteratorType": "LATEST"}, "DynamoDBStreams")
    await client.response()
    assert len((await node.send("GetRecords", await latest.response(), "DynamoDBStreams").response())["Records"]) == 20


@pytest.mark.parametrize("cut", [False, True])
async def test_a_forwarded_long_write_is_executed_once(node: Node, cut: bool) -> None:
    port = RelayPort(node.relay.server.serve)
    async with await asyncio.get_running_loop().create_server(port, "127.0.0.1", 0) as listener:
        store = FakeStore()
        store.serving = False
        node.store.followers.append(store)
        relay = Relay(store, store.clock, dialer("n2", lambda *_: listener.sockets[0].getsockname()[1]), b"n2", 60)
        client = await node.suspend(Client(server_of(store, relay)).send("TransactWriteItems", ADD_TO_ALL))
        if cut:
            node.relay.server.close_all()
        assert await client.response() == {}
        relay.client.stop()
        await eventually(lambda: not port.tasks)
    assert await node.numbers() == [1] * 20


def test_a_batch_of_statements_on_a_full_disk_leaves_no_layer_behind() -> None:
    store = DynamoStore()
    store.call("CreateTable", **PLAIN)
    store.view.full = "disk full"
    with pytest.raises(KvError):
        store.call("BatchExecuteStatement", Statements=[{"Statement": "INSERT INTO abc VALUE {'a': 'a'}"}])
    assert not store.view.inflight


async def test_a_large_write_is_parsed_once(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    sizes: list[int] = []
    loads = orjson.loads
    monkeypatch.setattr(orjson, "loads", lambda text: (sizes.append(len(text)), loads(text))[1])
    put = {"TableName": "abc", "Item": {"a": S("large"), "text": S("x" * 300_000)}}
    assert await node.send("PutItem", put).response() == {}
    assert sum(size > 300_000 for size in sizes) == 1
    client = Client(node.server)
    client.connection.data_received(post(orjson.dumps(put)[:-1], target="DynamoDB_20120810.PutItem"))
    assert (await client.response())["__type"].endswith("#SerializationException")


async def test_wide_items_are_parsed_in_pieces(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    sizes: list[int] = []
    loads = orjson.loads
    item = KEYS[0] | {f"a{number}": N(number) for number in range(20_000)}
    with monkeypatch.context() as patch:
        patch.setattr(orjson, "loads", lambda text: (sizes.append(len(text)), loads(text))[1])
        assert await node.send("PutItem", {"TableName": "abc", "Item": item}).response() == {}
        assert await node.send("UpdateItem", FIRST | ADD).response() == {}
    assert 0 < max(sizes) < 100_000
    assert (await node.send("GetItem", FIRST).response())["Item"] == item | {"n": N(1)}


async def test_large_bodies_take_many_turns(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    items = [key | {"text": S(f"{number:05}" * 60_000)} for number, key in enumerate(KEYS[:10])]
    puts = {"RequestItems": {"abc": [{"PutRequest": {"Item": item}} for item in items]}}
    request = post(orjson.dumps(puts), target="DynamoDB_20120810.BatchWriteItem")
    client = Client(node.server)
    reading = [True]
    monkeypatch.setattr(client, "pause_reading", lambda: reading.append(False))
    monkeypatch.setattr(client, "resume_reading", lambda: reading.append(True))
    for start in range(0, len(request), 256_000):
        await eventually(lambda: reading[-1], pause=0)
        client.connection.data_received(request[start : start + 256_000])
    assert reading.count(False) == 7
    assert await client.response() == {"UnprocessedItems": {}}

    client = node.send("BatchGetItem", {"RequestItems": {"abc": {"Keys": KEYS[:10]}}})
    await turns(20)
    assert not client.data
    assert (await client.response())["Responses"] == {"abc": items}
    head, _, body = client.data.partition(b"\r\n\r\n")
    assert b"Content-Length: %d\r\nx-amz-crc32: %d\r\n" % (len(body), zlib.crc32(body)) in head
