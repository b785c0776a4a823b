"""Forwarding of requests from a follower to the leader."""

from __future__ import annotations

import asyncio
import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

import pytest
from botocore.exceptions import ClientError

from elastickv.dynamodb_api.http.upstream import Upstream, Upstreams
from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Leader
from elastickv.kv.replication.forwarding import connect
from tests.kit.clients.dynamo_client import post, read_all
from tests.kit.clusters.dynamo_node import DynamoNode, running_node
from tests.kit.fakes.store import FakeStore

LEADER = Leader("n1", "10.0.0.1:50051")
TABLE: dict[str, Any] = {
    "AttributeDefinitions": [{"AttributeName": "a", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "a", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@contextmanager
def follower(dynamo_address: str = "", carrier: Any = None, request_timeout: float = 30) -> Iterator[DynamoNode]:
    store = FakeStore()
    store.serving = False
    store.known_leader = LEADER
    dynamo_map = {LEADER.address: dynamo_address} if dynamo_address else {}
    with running_node(store=store, dynamo_map=dynamo_map, carrier=carrier, request_timeout=request_timeout) as node:
        yield node


@pytest.fixture
def leader() -> Iterator[DynamoNode]:
    with running_node() as node:
        yield node


def address_of(node: DynamoNode) -> str:
    return f"127.0.0.1:{node.server.port}"


def test_the_address_of_the_leader_can_come_from_the_configuration(leader: DynamoNode) -> None:
    with follower() as near:
        near.store.known_leader = replace(LEADER, dynamo_address=address_of(leader))
        assert near.client().list_tables()["TableNames"] == []
        assert leader.do(lambda: leader.server.figures.connections) == 1


def test_a_follower_forwards_requests(leader: DynamoNode) -> None:
    with follower(address_of(leader)) as near:
        client = near.client(region="eu-west-1")
        made = client.create_table(TableName="abc", **TABLE)["TableDescription"]
        assert made["TableArn"].startswith("arn:aws:dynamodb:eu-west-1:")
        assert client.list_tables()["TableNames"] == ["abc"]
        with pytest.raises(ClientError, match="ResourceNotFoundException"):
            client.describe_table(TableName="nothing")
        assert leader.client().list_tables()["TableNames"] == ["abc"]
        assert near.server.routes[b"DynamoDB_20120810.ListTables"].outcomes == {"ok": 1}
        assert near.server.routes[b"DynamoDB_20120810.DescribeTable"].outcomes == {"ResourceNotFoundException": 1}
        # The node of the client measures how long it waits. The leader's own client has sent one request.
        assert near.server.routes[b"DynamoDB_20120810.ListTables"].durations.count == 1
        assert leader.server.routes[b"DynamoDB_20120810.ListTables"].outcomes == {"ok": 2}
        assert leader.server.routes[b"DynamoDB_20120810.ListTables"].durations.count == 1
        # The follower has sent all requests over one connection.
        assert leader.do(lambda: leader.server.figures.connections) == 2


def test_connections_are_used_again_before_the_idle_timeout(leader: DynamoNode) -> None:
    address = address_of(leader)

    async def used_again(idle_timeout: float) -> bool:
        upstreams = Upstreams(idle_timeout)
        upstream = await connect(address, Upstream, 5)
        upstreams.give_back(address, upstream)
        again = upstreams.idle(address) is upstream
        upstream.close()
        return again

    assert asyncio.run(used_again(100))
    assert not asyncio.run(used_again(0))


def test_pipelined_requests_are_answered_in_order(leader: DynamoNode) -> None:
    leader.client().create_table(TableName="abc", **TABLE)
    with follower(address_of(leader)) as near, near.connect() as connection:
        ask = post(b"{}", target="DynamoDB_20120810.ListTables")
        connection.sendall(ask + b"GET / HTTP/1.1\r\nHost: a\r\n\r\n" + ask)
        connection.shutdown(socket.SHUT_WR)
        response = read_all(connection)
    assert response.count(b'{"TableNames":["abc"]}') == 2
    assert response.index(b"abc") < response.index(b"healthy") < response.rindex(b"abc")


def test_a_forwarded_request_is_not_forwarded_again() -> None:
    with follower("127.0.0.1:1") as near, near.connect() as connection:
        hop = "x-elastickv-forwarded: 1\r\n"
        connection.sendall(post(b"{}", target="DynamoDB_20120810.ListTables", headers=hop))
        connection.shutdown(socket.SHUT_WR)
        assert read_all(connection).startswith(b"HTTP/1.1 421 ")


def test_a_forwarded_response_has_the_right_connection_header(leader: DynamoNode) -> None:
    with follower(address_of(leader)) as near, near.connect() as connection:
        connection.sendall(post(b"{}", target="DynamoDB_20120810.ListTables", close=True))
        assert b"\r\nConnection: close\r\n" in read_all(connection)


def test_without_a_leader_requests_fail() -> None:
    with follower("127.0.0.1:1", request_timeout=0.2) as near:
        near.do(lambda: near.store.change(serving=False, leader=None))
        status, response = near.call("ListTables", {})
        assert (status, response["__type"].partition("#")[2]) == (500, "InternalServerError")


def test_requests_are_repeated_until_the_deadline() -> None:
    with follower("127.0.0.1:1", request_timeout=0.3) as near:
        status, response = near.call("CreateTable", {"TableName": "abc", **TABLE})
        assert status == 500
        assert "no leader answered within the deadline" in response["message"]


def test_a_follower_that_becomes_the_leader_executes_the_request() -> None:
    with follower("127.0.0.1:1", request_timeout=5) as near:
        results: list[tuple[int, Any]] = []
        asking = threading.Thread(target=lambda: results.append(near.call("ListTables", {})))
        asking.start()
        while not near.do(lambda: near.server.context.forwarder.forwarded):
            pass
        near.do(lambda: near.store.change(serving=True, leader=LEADER))
        asking.join(10)
        assert results == [(200, {"TableNames": []})]


@contextmanager
def scripted(*replies: Callable[[socket.socket], None]) -> Iterator[tuple[str, list[bytes]]]:
    """Run a server that accepts one connection for each function and calls it. Yields the address and the received
    requests."""
    got: list[bytes] = []
    with socket.create_server(("127.0.0.1", 0)) as listening:
        listening.settimeout(10)

        def run() -> None:
            for reply in replies:
                try:
                    connection, _ = listening.accept()
                except OSError:
                    return
                with connection:
                    got.append(connection.recv(1 << 16))
                    reply(connection)

        thread = threading.Thread(target=run)
        thread.start()
        try:
            yield f"127.0.0.1:{listening.getsockname()[1]}", got
        finally:
            listening.shutdown(socket.SHUT_RDWR)  # ends `accept`, which `close` does not
            thread.join(10)


def close_connection(connection: socket.socket) -> None:
    """Close the connection without a response."""


def respond_misdirected(connection: socket.socket) -> None:
    connection.sendall(b"HTTP/1.1 421 Misdirected Request\r\nContent-Length: 0\r\n\r\n")


def tables(connection: socket.socket) -> None:
    reply = b'HTTP/1.1 200 OK\r\nContent-Length: 17\r\n\r\n{"TableNames":[]}'
    for byte in reply:
        connection.sendall(bytes((byte,)))


def test_a_write_is_not_repeated_after_a_lost_connection() -> None:
    with scripted(close_connection, tables) as (address, got), follower(address) as near:
        status, response = near.call("CreateTable", {"TableName": "abc", **TABLE})
        assert (status, response["__type"].partition("#")[2]) == (500, "InternalServerError")
        assert "outcome unknown" in response["message"]
        assert len(got) == 1


def test_a_read_is_repeated_after_a_lost_connection() -> None:
    with scripted(close_connection, tables) as (address, got), follower(address) as near:
        assert near.call("ListTables", {}) == (200, {"TableNames": []})
        assert len(got) == 2


def test_a_write_that_was_not_executed_is_repeated() -> None:
    with scripted(respond_misdirected, tables) as (address, got), follower(address) as near:
        assert near.call("CreateTable", {"TableName": "abc", **TABLE})[0] == 200
        assert len(got) == 2
        assert b"\r\nx-elastickv-forwarded: 1\r\n" in got[0]


class FakeCarrier:
    """Passes requests to another node, or fails with the given faults first."""

    def __init__(self, *faults: Fault, to: DynamoNode | None = None) -> None:
        self.faults = list(faults)
        self.to = to
        self.calls = 0

    async def carry(self, leader: Leader, request: bytes, *, write: bool, timeout: float) -> bytes:
        self.calls += 1
        if self.faults:
            raise KvError(self.faults.pop(0), "as told")
        assert self.to is not None
        far = asyncio.run_coroutine_threadsafe(self.to.server.serve_carried(request), self.to.loop)
        return await asyncio.wrap_future(far)


def test_without_a_map_requests_are_forwarded_over_grpc(leader: DynamoNode) -> None:
    carrier = FakeCarrier(Fault.NOT_LEADER, to=leader)
    with follower(carrier=carrier) as near:
        client = near.client()
        client.create_table(TableName="abc", **TABLE)
        assert client.list_tables()["TableNames"] == ["abc"]
        with pytest.raises(ClientError, match="ResourceNotFoundException"):
            client.describe_table(TableName="nothing")
        assert carrier.calls == 4


def test_a_write_with_unknown_outcome_is_not_repeated_over_grpc() -> None:
    carrier = FakeCarrier(Fault.OUTCOME_UNKNOWN, Fault.OUTCOME_UNKNOWN)
    with follower(carrier=carrier) as near:
        assert near.call("CreateTable", {"TableName": "abc", **TABLE})[0] == 500
        assert carrier.calls == 1


def test_a_request_over_grpc_waits_for_its_ticket(leader: DynamoNode) -> None:
    leader.store.hold = True
    with follower(carrier=FakeCarrier(to=leader)) as near:
        results: list[tuple[int, Any]] = []
        request = {"TableName": "abc", **TABLE}
        asking = threading.Thread(target=lambda: results.append(near.call("CreateTable", request)))
        asking.start()
        while not leader.do(lambda: len(leader.store.tickets)):
            pass
        assert not results
        leader.do(lambda: leader.store.tickets[0].fail(KvError(Fault.OUTCOME_UNKNOWN)))
        asking.join(10)
        assert results[0][0] == 500


def test_without_an_address_of_the_leader_requests_fail() -> None:
    with follower(request_timeout=0.2) as near:
        assert near.call("ListTables", {})[0] == 500
