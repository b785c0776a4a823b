"""Forwarding of requests from a follower to the leader."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

import pytest
from botocore.exceptions import ClientError

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Leader
from elastickv.metadata.events import EVENTS_KEY, events_in
from tests.dynamodb_api.definitions import PLAIN
from tests.kit.clients.dynamo_client import parse, post, read_all
from tests.kit.clusters.dynamo_node import DynamoNode, running_pair
from tests.kit.eventually import wait_until

LIST_TABLES = "DynamoDB_20120810.ListTables"


@pytest.fixture
def pair() -> Iterator[tuple[DynamoNode, DynamoNode]]:
    with running_pair() as nodes:
        yield nodes


@pytest.fixture
def leader(pair: tuple[DynamoNode, DynamoNode]) -> DynamoNode:
    return pair[0]


@pytest.fixture
def follower(pair: tuple[DynamoNode, DynamoNode]) -> DynamoNode:
    return pair[1]


def begin(node: DynamoNode, operation: str, request: Any) -> Future[tuple[int, Any]]:
    pool = ThreadPoolExecutor(1)
    response = pool.submit(node.call, operation, request)
    pool.shutdown(wait=False)
    return response


def test_a_follower_forwards_requests(leader: DynamoNode, follower: DynamoNode) -> None:
    client = follower.client(region="eu-west-1")
    assert client.create_table(**PLAIN)["TableDescription"]["TableArn"].startswith("arn:aws:dynamodb:eu-west-1:")
    assert client.list_tables()["TableNames"] == ["abc"]
    with pytest.raises(ClientError, match="ResourceNotFoundException"):
        client.describe_table(TableName="nothing")
    assert leader.client().list_tables()["TableNames"] == ["abc"]
    assert follower.store.engine.data == {}
    assert follower.server.routes[b"DynamoDB_20120810.DescribeTable"].outcomes == {"ResourceNotFoundException": 1}
    # The node of the client measures how long it waits. The leader's own client has sent one request.
    near, far = (node.server.routes[LIST_TABLES.encode()] for node in (follower, leader))
    assert (near.outcomes, near.durations.count) == ({"ok": 1}, 1)
    assert (far.outcomes, far.durations.count) == ({"ok": 2}, 1)


@pytest.mark.parametrize("role", ["leader", "follower"])
@pytest.mark.parametrize("headers", ["", "x-elastickv-forwarded: 1\r\nx-elastickv-client: a colleague\r\n"])
def test_a_client_cannot_choose_what_is_recorded(leader, follower, role: str, headers: str) -> None:
    node = leader if role == "leader" else follower
    node.call("CreateTable", PLAIN)
    target = "DynamoDB_20120810.DeleteTable"
    with node.connect() as connection:
        connection.sendall(post(b'{"TableName":"abc"}', target=target, headers=headers, close=True))
        assert parse(read_all(connection))[0] == 200
        host, port = connection.getsockname()
    (event,) = events_in(leader.store.engine.data[EVENTS_KEY])
    assert (event.what, event.client) == ("DeleteTable abc", f"{host}:{port}")
    assert node.server.routes[target.encode()].durations.count == 1


@pytest.mark.parametrize("line_break", ["\n", "\r\n ", "\n "])
def test_a_client_cannot_add_lines_to_the_head_of_a_forwarded_request(leader, follower, line_break: str) -> None:
    leader.call("CreateTable", PLAIN)
    headers = f"Content-Encoding: {line_break}/{line_break}a colleague\r\n"
    with follower.connect() as connection:
        connection.sendall(
            post(b'{"TableName":"abc"}', target="DynamoDB_20120810.DeleteTable", headers=headers, close=True)
        )
        assert parse(read_all(connection))[0] == 400
    assert EVENTS_KEY not in leader.store.engine.data


def test_pipelined_requests_are_answered_in_order(leader: DynamoNode, follower: DynamoNode) -> None:
    leader.call("CreateTable", PLAIN)
    with follower.connect() as connection:
        ask = post(b"{}", target=LIST_TABLES)
        connection.sendall(ask + b"GET / HTTP/1.1\r\nHost: a\r\n\r\n" + ask)
        connection.shutdown(socket.SHUT_WR)
        response = read_all(connection)
    assert response.count(b'{"TableNames":["abc"]}') == 2
    assert response.index(b"abc") < response.index(b"healthy") < response.rindex(b"abc")


def test_a_forwarded_response_has_the_right_connection_header(follower: DynamoNode) -> None:
    with follower.connect() as connection:
        connection.sendall(post(b"{}", target=LIST_TABLES, close=True))
        assert b"\r\nConnection: close\r\n" in read_all(connection)


@pytest.mark.parametrize("known", [None, Leader("n9", "")], ids=["none", "unreachable"])
def test_without_a_leader_requests_fail(known: Leader | None) -> None:
    with running_pair(request_timeout=0.2) as (_, follower):
        follower.do(lambda: follower.store.change(serving=False, leader=known))
        for operation, request in (("ListTables", {}), ("CreateTable", PLAIN)):
            status, response = follower.call(operation, request)
            assert (status, response["__type"].partition("#")[2]) == (500, "InternalServerError")
            assert "no leader" in response["message"]


def test_a_follower_that_becomes_the_leader_executes_the_request(follower: DynamoNode) -> None:
    follower.do(lambda: follower.store.change(serving=False, leader=None))
    response = begin(follower, "CreateTable", PLAIN)
    wait_until(lambda: follower.server.context.relay._waiting)
    follower.do(lambda: follower.store.change(serving=True, leader=Leader("n2", "")))
    assert response.result(10)[0] == 200
    assert follower.store.engine.data


def test_a_forwarded_write_waits_for_its_commit(leader: DynamoNode, follower: DynamoNode) -> None:
    leader.store.hold = True
    response = begin(follower, "CreateTable", PLAIN)
    wait_until(lambda: leader.store.tickets)
    assert follower.call("DescribeLimits", {})[0] == 200
    assert not response.done()
    leader.do(lambda: leader.store.tickets[0].fail(KvError(Fault.OUTCOME_UNKNOWN)))
    assert response.result(10)[0] == 500


def test_a_write_is_answered_from_the_log_after_a_lost_link(leader: DynamoNode, follower: DynamoNode) -> None:
    leader.store.hold = True
    response = begin(follower, "CreateTable", PLAIN)
    wait_until(lambda: leader.store.tickets)
    follower.do(lambda: follower.network.disconnect(leader.network))
    leader.do(leader.store.tickets[0].release)
    assert response.result(10)[0] == 200
    assert leader.server.routes[b"DynamoDB_20120810.CreateTable"].outcomes == {"ok": 1}


def test_a_read_is_repeated_after_a_lost_link(leader: DynamoNode, follower: DynamoNode) -> None:
    follower.call("DescribeLimits", {})
    leader.store.hold_reads = True
    response = begin(follower, "ListTables", {})
    outcomes = leader.server.routes[LIST_TABLES.encode()].outcomes
    wait_until(lambda: outcomes and leader.store.tickets)
    leader.store.hold_reads = False
    follower.do(lambda: follower.network.disconnect(leader.network))
    follower.do(lambda: follower.network.connect(leader.network))
    assert response.result(10) == (200, {"TableNames": []})
    assert outcomes == {"ok": 2}
