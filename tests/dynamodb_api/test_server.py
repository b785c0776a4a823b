"""The DynamoDB server over real sockets. Some responses are compared byte by byte with those of AWS."""

from __future__ import annotations

import asyncio
import gzip
import re
import select
import socket
import time
import zlib
from collections.abc import Callable
from contextlib import ExitStack
from random import Random
from typing import Any

import orjson
import pytest
from botocore.exceptions import ClientError

from elastickv.config import Address, DynamoSettings
from elastickv.dynamodb_api.http import connection as connection_module
from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Ticket
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.dynamo_client import parse, post, read_all
from tests.kit.clusters.dynamo_node import DynamoNode, running_node
from tests.kit.event_loop import pass_time, until_idle
from tests.kit.eventually import eventually
from tests.kit.fakes.wire import Wire
from tests.kit.thresholds import LEAST, set_thresholds

LIST = post(b"{}", target="DynamoDB_20120810.ListTables")
TABLES = b'{"TableNames":[]}'


def exchange(node: DynamoNode, data: bytes) -> bytes:
    with node.connect() as connection:
        connection.sendall(data)
        connection.shutdown(socket.SHUT_WR)
        return read_all(connection)


def wait_until(node: DynamoNode, done: Callable[[], bool]) -> None:
    asyncio.run_coroutine_threadsafe(eventually(done, timeout=30, pause=0.005), node.loop).result()


def ends_while_sending(connection: socket.socket, pieces: list[bytes], pause: float = 0) -> bool:
    """Whether the server closes the connection before all data is sent."""
    try:
        for piece in pieces:
            connection.sendall(piece)
            time.sleep(pause)
    except OSError:
        return True
    return False


def without_ids(response: bytes) -> bytes:
    return re.sub(rb"x-amzn-RequestId: [0-9A-Z]{52}", b"x-amzn-RequestId: ID", response)


def test_the_health_check_equals_that_of_aws(node: DynamoNode) -> None:
    assert without_ids(exchange(node, b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")) == (
        b"HTTP/1.1 200 OK\r\nServer: Server\r\nConnection: keep-alive\r\nContent-Length: 42\r\n"
        b"x-amz-crc32: 3128867991\r\nx-amzn-RequestId: ID\r\n\r\nhealthy: dynamodb.us-east-1.amazonaws.com "
    )
    named = exchange(node, b"GET / HTTP/1.1\r\nHost: dynamodb.eu-west-1.amazonaws.com\r\n\r\n")
    assert named.endswith(b"\r\n\r\nhealthy: dynamodb.eu-west-1.amazonaws.com ")
    head = exchange(node, b"HEAD / HTTP/1.1\r\nHost: localhost\r\n\r\n")
    assert b"Content-Length: 42\r\n" in head
    assert head.endswith(b"\r\n\r\n")


@pytest.mark.parametrize(
    "request_",
    [
        b"PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n",
        b"DELETE / HTTP/1.1\r\nHost: a\r\n\r\n",
        b"GET /abc HTTP/1.1\r\nHost: a\r\n\r\n",
        b"POST / HTTP/1.1\r\nHost: a\r\nContent-Type: text/plain\r\nContent-Length: 2\r\n\r\n{}",
        b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}",
    ],
)
def test_requests_that_are_no_operations(node: DynamoNode, request_: bytes) -> None:
    assert without_ids(exchange(node, request_)) == (
        b"HTTP/1.1 404 Not Found\r\nServer: Server\r\nConnection: keep-alive\r\nContent-Length: 29\r\n"
        b"x-amz-crc32: 3552371480\r\nx-amzn-RequestId: ID\r\n\r\n<UnknownOperationException/>\n"
    )


def test_preflight_requests_of_browsers(node: DynamoNode) -> None:
    preflight = (
        b"OPTIONS / HTTP/1.1\r\nHost: a\r\nOrigin: http://b\r\nAccess-Control-Request-Headers: x-amz-target\r\n"
        b"Access-Control-Request-Method: POST\r\n\r\n"
    )
    assert without_ids(exchange(node, preflight)) == (
        b"HTTP/1.1 200 OK\r\nServer: Server\r\nAccess-Control-Allow-Origin: *\r\n"
        b"Access-Control-Allow-Headers: x-amz-target\r\nAccess-Control-Allow-Methods: POST\r\n"
        b"Access-Control-Expose-Headers: x-amzn-RequestId,x-amzn-ErrorType,x-amzn-ErrorMessage,Date,smithy-protocol\r\n"
        b"Access-Control-Max-Age: 172800\r\nConnection: keep-alive\r\nContent-Length: 0\r\nx-amzn-RequestId: ID\r\n\r\n"
    )
    from_a_page = post(b"{}", target="DynamoDB_20120810.ListTables", headers="Origin: http://b\r\n")
    assert b"\r\nAccess-Control-Allow-Origin: *\r\nAccess-Control-Expose-Headers: " in exchange(node, from_a_page)


@pytest.mark.parametrize(
    ("body", "target", "error"),
    [
        (b"{", "DynamoDB_20120810.ListTables", "SerializationException"),
        (b"", "DynamoDB_20120810.ListTables", "SerializationException"),
        (b"[]", "DynamoDB_20120810.ListTables", "SerializationException"),
        (b"{}", "DynamoDB_20120810.Nonsense", "UnknownOperationException"),
        (b"{}", "DynamoDB_20111205.ListTables", "UnknownOperationException"),
        (b"{}", "ListTables", "UnknownOperationException"),
        (b"", "", "UnknownOperationException"),
        (b"{", "Nonsense", "SerializationException"),
    ],
)
def test_errors_before_an_operation_is_executed(node: DynamoNode, body: bytes, target: str, error: str) -> None:
    status, response = parse(exchange(node, post(body, target=target)))
    assert (status, response) == (400, {"__type": f"com.amazon.coral.service#{error}"})


@pytest.mark.parametrize(
    "content_type",
    ["application/json", "application/x-amz-json-1.0", "application/x-amz-json-1.1", "application/json; charset=UTF-8"],
)
def test_content_types(node: DynamoNode, content_type: str) -> None:
    response = exchange(node, LIST.replace(b"application/x-amz-json-1.0", content_type.encode()))
    assert response.endswith(TABLES)
    assert b"Content-Type: " + content_type.partition(";")[0].encode() + b"\r\n" in response
    assert b"x-amz-crc32: %d\r\n" % zlib.crc32(TABLES) in response


def test_responses_have_the_order_of_the_requests(node: DynamoNode) -> None:
    with node.connect() as connection:
        nonsense = post(b"{}", target="Nonsense")
        connection.sendall(LIST + b"GET / HTTP/1.1\r\nHost: a\r\n\r\n" + nonsense + LIST)
        connection.shutdown(socket.SHUT_WR)
        response = read_all(connection)
    assert re.findall(rb"HTTP/1.1 (\d+)", response) == [b"200", b"200", b"400", b"200"]
    assert response.index(b"healthy") < response.index(b"UnknownOperation")


def test_many_pipelined_requests_are_executed_in_several_steps(
    node: DynamoNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 0)
    turns = []
    settle = node.store.settle

    def counted() -> Ticket | None:
        turns.append(1)
        return settle()

    monkeypatch.setattr(node.store, "settle", counted)
    last = post(b"{}", target="DynamoDB_20120810.ListTables", close=True)
    response = exchange(node, LIST * 50 + b"GET / HTTP/1.1\r\nHost: a\r\n\r\n" + last + LIST)
    assert response.count(b"HTTP/1.1 200") == 52
    assert response.index(b"healthy") > response.index(TABLES)
    assert len(turns) > 10


def test_an_incomplete_request_after_many_others_times_out() -> None:
    settings = DynamoSettings(address=Address("127.0.0.1", 0), receive_timeout=0.2)
    with running_node(settings=settings) as node, node.connect() as connection:
        connection.sendall(LIST * 1000 + LIST[:-1])
        assert read_all(connection).count(TABLES) == 1000


def test_a_request_can_arrive_in_pieces(node: DynamoNode) -> None:
    with node.connect() as connection:
        for one in LIST:
            connection.sendall(bytes((one,)))
        connection.shutdown(socket.SHUT_WR)
        assert read_all(connection).endswith(TABLES)


def test_compressed_and_chunked_bodies(node: DynamoNode) -> None:
    packed = gzip.compress(b"{}")
    target = "DynamoDB_20120810.ListTables"
    assert exchange(node, post(packed, target=target, headers="Content-Encoding: gzip\r\n")).endswith(TABLES)
    chunked = LIST.replace(b"Content-Length: 2", b"Transfer-Encoding: chunked").replace(b"{}", b"2\r\n{}\r\n0\r\n\r\n")
    assert exchange(node, chunked).endswith(TABLES)


def test_a_client_can_wait_for_100_continue(node: DynamoNode) -> None:
    with node.connect() as connection:
        connection.sendall(LIST.replace(b"\r\n\r\n{}", b"\r\nExpect: 100-continue\r\n\r\n"))
        assert connection.recv(100) == b"HTTP/1.1 100 Continue\r\n\r\n"
        connection.sendall(b"{}")
        connection.shutdown(socket.SHUT_WR)
        assert read_all(connection).endswith(TABLES)


def test_a_body_over_16_mb_is_refused(node: DynamoNode) -> None:
    with node.connect() as connection:
        connection.sendall(LIST.replace(b"Content-Length: 2", b"Content-Length: 16777217"))
        response = read_all(connection)
    assert response.startswith(b"HTTP/1.1 413 Request Entity Too Large\r\n")
    assert b"Connection: close\r\n" in response
    assert response.endswith(b"\r\n\r\n")


def test_a_client_that_sends_too_much_can_read_the_response(node: DynamoNode) -> None:
    """If the connection was closed during the request, SDKs would repeat it instead of reading the response."""
    with node.connect() as connection:
        connection.sendall(LIST.replace(b"Content-Length: 2", b"Content-Length: 33554432"))
        for _ in range(32):
            connection.sendall(bytes(1 << 20))
        assert read_all(connection).startswith(b"HTTP/1.1 413 Request Entity Too Large\r\n")


def test_after_a_refusal_a_limited_number_of_bytes_is_read(node: DynamoNode) -> None:
    with node.connect() as connection:
        connection.sendall(LIST.replace(b"Content-Length: 2", b"Content-Length: 999999999"))
        assert ends_while_sending(connection, [bytes(1 << 20)] * 200)


def test_a_body_of_just_16_mb_is_read(node: DynamoNode) -> None:
    body = b'{"x":"' + b"x" * ((16 << 20) - 8) + b'"}'
    assert len(body) == 16 << 20
    assert exchange(node, post(body, target="DynamoDB_20120810.ListTables")).endswith(TABLES)


def test_the_connection_is_closed_on_request(node: DynamoNode) -> None:
    with node.connect() as connection:
        connection.sendall(post(b"{}", target="DynamoDB_20120810.ListTables", close=True) + LIST)
        response = read_all(connection)
    assert response.count(b"HTTP/1.1") == 1
    assert b"Connection: close\r\n" in response


def test_invalid_http_closes_the_connection(node: DynamoNode) -> None:
    with node.connect() as connection:
        connection.sendall(b"\x16\x03\x01\x02\x00\x01nonsense\r\n\r\n")
        assert read_all(connection).startswith(b"HTTP/1.1 400 Bad Request\r\n")


def test_connections_over_the_limit_are_closed() -> None:
    settings = DynamoSettings(address=Address("127.0.0.1", 0), max_connections=1)
    with running_node(settings=settings) as node, node.connect() as first:
        first.sendall(LIST)
        assert first.recv(1 << 16).endswith(TABLES)
        with node.connect() as second:
            assert second.recv(1) == b""
        assert node.do(lambda: (node.server.figures.connections, node.server.figures.rejected)) == (1, 1)


def test_a_node_that_stops_closes_connections_between_two_requests(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connection_module, "IDLE_SECONDS", 60)
    with running_node() as node, ExitStack() as stack:
        active, waiting, incomplete, idle = (stack.enter_context(node.connect()) for _ in range(4))
        node.store.hold_reads = True
        waiting.sendall(LIST)
        wait_until(node, lambda: bool(node.store.tickets))
        node.store.hold_reads = False
        incomplete.sendall(LIST[:-1])
        wait_until(node, lambda: len(node.server.context.connections) == 4)
        stopped = asyncio.run_coroutine_threadsafe(node.server.stop(60), node.loop)
        wait_until(
            node, lambda: all(one.phase == connection_module.STOPPING for one in node.server.context.connections)
        )
        active.sendall(LIST)
        assert b"\r\nConnection: close\r\n" in read_all(active)
        incomplete.sendall(LIST[-1:])
        assert b"\r\nConnection: close\r\n" in read_all(incomplete)
        monkeypatch.setattr(connection_module, "IDLE_SECONDS", 0)
        assert read_all(idle) == b""
        assert not stopped.done()
        node.do(node.store.tickets[0].release)
        assert read_all(waiting).endswith(TABLES)
        stopped.result(30)


def test_only_idle_connections_time_out() -> None:
    settings = DynamoSettings(address=Address("127.0.0.1", 0), idle_timeout=20, receive_timeout=3600)
    with running_node(settings=settings) as node:
        node.store.hold_reads = True
        with node.connect() as idle, node.connect() as half, node.connect() as busy:
            half.sendall(LIST[:20])
            busy.sendall(LIST)
            connections = node.server.context.connections
            wait_until(node, lambda: node.store.tickets and any(one.receiving_since for one in connections))
            asyncio.run_coroutine_threadsafe(pass_time(22), node.loop).result(60)
            assert idle.recv(1) == b""
            assert half.recv(1) == b""
            node.do(node.store.tickets[0].release)
            assert busy.recv(1 << 16).endswith(TABLES)


def test_slow_requests_time_out() -> None:
    settings = DynamoSettings(address=Address("127.0.0.1", 0), receive_timeout=0.2)
    with running_node(settings=settings) as node, node.connect() as connection:
        connection.sendall(LIST + LIST[:-1])
        assert read_all(connection).endswith(TABLES)
        with node.connect() as slow:
            slow.sendall(LIST[:-2].replace(b"Content-Length: 2", b"Content-Length: 30000"))
            assert ends_while_sending(slow, [b" "] * 20_000, pause=0.01)


def test_the_largest_incomplete_request_is_refused_when_the_budget_is_exhausted() -> None:
    settings = DynamoSettings(address=Address("127.0.0.1", 0), max_unfinished_bytes=6 << 20)
    head = LIST.replace(b"Content-Length: 2", b"Content-Length: 3200000")[:-2]
    with running_node(settings=settings) as node:
        budget = node.server.context.unfinished
        with node.connect() as large, node.connect() as small, node.connect() as other:
            large.sendall(head + b" " * (3 << 20))
            small.sendall(head + b" " * (1 << 20))
            other.sendall(head + b" " * (2 << 20))
            response = large.recv(1 << 16)
            assert response.startswith(b"HTTP/1.1 400 Bad Request\r\n")
            assert b"ProvisionedThroughputExceededException" in response
            assert large.recv(1) == b""
            for connection, sent in ((small, 1 << 20), (other, 2 << 20)):
                connection.sendall(b" " * (3_200_000 - sent - 2) + b"{}")
                assert connection.recv(1 << 16).endswith(TABLES)
        wait_until(node, lambda: not budget.used)


# when responses are sent


def wait_for_ticket(node: DynamoNode, count: int = 1) -> None:
    wait_until(node, lambda: len(node.store.tickets) >= count)


CREATE = post(
    orjson.dumps(
        {
            "TableName": "abc",
            "AttributeDefinitions": [{"AttributeName": "a", "AttributeType": "S"}],
            "KeySchema": [{"AttributeName": "a", "KeyType": "HASH"}],
            "BillingMode": "PAY_PER_REQUEST",
        }
    ),
    target="DynamoDB_20120810.CreateTable",
)


def test_pipelined_requests_wait_for_one_ticket(node: DynamoNode) -> None:
    node.store.hold = True
    with node.connect() as connection:
        connection.sendall(CREATE + LIST + b"GET / HTTP/1.1\r\nHost: a\r\n\r\n")
        wait_for_ticket(node)
        asyncio.run_coroutine_threadsafe(until_idle(), node.loop).result()
        assert not select.select([connection], [], [], 0)[0]
        assert node.do(lambda: len(node.store.tickets)) == 1
        node.do(node.store.tickets[0].release)
        connection.shutdown(socket.SHUT_WR)
        response = read_all(connection)
    assert response.count(b"HTTP/1.1 200") == 3


@pytest.mark.parametrize(
    ("fault", "status", "name"),
    [
        (Fault.OUTCOME_UNKNOWN, 500, "InternalServerError"),
        (Fault.NO_QUORUM, 500, "InternalServerError"),
        (Fault.DISK_FULL, 500, "InternalServerError"),
        (Fault.OVERLOAD, 400, "ProvisionedThroughputExceededException"),
    ],
)
def test_requests_fail_with_their_batch(node: DynamoNode, fault: Fault, status: int, name: str) -> None:
    node.store.hold = True
    with node.connect() as connection:
        connection.sendall(CREATE)
        wait_for_ticket(node)
        node.do(lambda: node.store.tickets[0].fail(KvError(fault)))
        connection.shutdown(socket.SHUT_WR)
        got, response = parse(read_all(connection))
    assert (got, response["__type"].partition("#")[2]) == (status, name)


def test_requests_that_are_not_in_the_log_are_executed_again(node: DynamoNode) -> None:
    node.store.hold = True
    with node.connect() as connection:
        connection.sendall(LIST)
        connection.sendall(CREATE)
        wait_for_ticket(node)
        node.do(node.store.engine.data.clear)  # as when the batch was dropped with its leader
        node.do(lambda: node.store.tickets.pop().fail(KvError(Fault.NOT_LEADER)))
        wait_for_ticket(node)
        node.do(node.store.tickets[0].release)
        connection.shutdown(socket.SHUT_WR)
        response = read_all(connection)
    assert response.count(b"HTTP/1.1 200") == 2
    assert b'"TableStatus":"CREATING"' in response


def test_internal_errors_have_no_details(node: DynamoNode, dynamodb: Any, monkeypatch: Any) -> None:
    route = node.server.routes[b"DynamoDB_20120810.ListTables"]

    def fail(call: object) -> dict[str, Any]:
        raise RuntimeError("secret")

    monkeypatch.setattr(route, "body", fail)
    with pytest.raises(ClientError, match="InternalServerError") as caught:
        dynamodb.list_tables()
    assert "secret" not in str(caught.value.response)
    assert caught.value.response["ResponseMetadata"]["HTTPStatusCode"] == 500


def test_operations_are_counted_by_outcome(node: DynamoNode, dynamodb: Any) -> None:
    dynamodb.list_tables()
    with pytest.raises(ClientError):
        dynamodb.describe_table(TableName="abc")
    routes = node.server.routes
    assert routes[b"DynamoDB_20120810.ListTables"].outcomes == {"ok": 1}
    assert routes[b"DynamoDB_20120810.DescribeTable"].outcomes == {"ResourceNotFoundException": 1}
    assert routes[b"DynamoDB_20120810.ListTables"].durations.count == 1


def make_table(dynamodb: Any) -> None:
    dynamodb.create_table(
        TableName="table",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )


def test_a_transaction_that_is_too_large_for_a_log_entry(node: DynamoNode, dynamodb: Any) -> None:
    make_table(dynamodb)
    node.store.view.most_bytes = 100_000
    puts = [{"Put": {"TableName": "table", "Item": {"id": {"S": str(n)}, "x": {"S": "x" * 60_000}}}} for n in range(2)]
    with pytest.raises(ClientError, match=r"ValidationException.* 100000 are allowed"):
        dynamodb.transact_write_items(TransactItems=puts)
    assert dynamodb.scan(TableName="table")["Count"] == 0
    dynamodb.transact_write_items(TransactItems=puts[:1])
    assert dynamodb.scan(TableName="table")["Count"] == 1


def test_requests_wait_while_the_client_does_not_read_responses(node: DynamoNode, dynamodb: Any) -> None:
    """A request of 200 bytes can have a response of megabytes, and hundreds of requests can arrive together."""
    make_table(dynamodb)
    for key in "abc":
        dynamodb.put_item(TableName="table", Item={"id": {"S": key}, "text": {"S": "x" * 390_000}})
    scan = post(b'{"TableName":"table"}', target="DynamoDB_20120810.Scan")
    route = node.server.context.router.routes[b"DynamoDB_20120810.Scan"]
    node.store.clock.step_ns = THRESHOLDS.slice_ns // 2
    count = 80
    with node.connect() as connection:
        connection.sendall(scan * count)
        wait_until(node, lambda: any(one._congested for one in node.server.context.connections))
        asyncio.run_coroutine_threadsafe(until_idle(), node.loop).result(60)
        assert route.outcomes["ok"] < count / 2
        connection.shutdown(socket.SHUT_WR)
        assert read_all(connection).count(b"HTTP/1.1 200") == count


PADDED = post(b'{"x":"%b"}' % (b"x" * 10_000), target="DynamoDB_20120810.ListTables")
SCAN = post(b'{"TableName":"table"}', target="DynamoDB_20120810.Scan")


def add_large_item(dynamodb: Any) -> None:
    make_table(dynamodb)
    dynamodb.put_item(TableName="table", Item={"id": {"S": "a"}, "text": {"S": "x" * 390_000}})


def test_a_client_may_write_all_requests_before_it_reads(node: DynamoNode, dynamodb: Any) -> None:
    add_large_item(dynamodb)
    assert exchange(node, SCAN * 50 + PADDED * 4000).count(b"HTTP/1.1 200") == 4050
    wait_until(node, lambda: node.server.context.unfinished.used == 0)


def test_a_client_that_writes_too_much_before_it_reads_is_disconnected(node: DynamoNode, dynamodb: Any) -> None:
    add_large_item(dynamodb)
    node.server.context.unfinished.limit = 1 << 20
    with pytest.raises(ConnectionError):
        exchange(node, SCAN * 50 + PADDED * 4000)
    wait_until(node, lambda: node.server.context.unfinished.used == 0)


def test_unread_responses_count_against_the_budget_of_all_clients(node: DynamoNode, dynamodb: Any) -> None:
    add_large_item(dynamodb)
    budget = node.store.budget
    budget.set_limit(1 << 20)
    with node.connect() as greedy:
        greedy.sendall(SCAN * 60)
        wait_until(node, lambda: budget.shed_count == 1)
    assert dynamodb.scan(TableName="table")["Count"] == 1


@pytest.mark.parametrize("stopping", [False, True])
def test_pipelines_in_any_pieces_from_a_client_that_reads_now_and_then(stopping: bool) -> None:
    async def play(node: DynamoNode, rng: Random) -> None:
        set_thresholds(
            **{
                name: rng.choice((LEAST[name], 500))
                for name in ("http_piece_bytes", "http_pipelined", "held_piece_bytes", "copied_bytes", "slice_ns")
            }
        )
        wire, connection = Wire(), connection_module.Connection(node.server.context)
        connection.connection_made(wire)
        left, congested = LIST * 10, False
        for turn in range(2000):
            if wire.closed:
                break
            if rng.random() < 0.2:
                congested = not congested
                (connection.pause_writing if congested else connection.resume_writing)()
            if stopping and turn > 2:
                connection.close_between_requests()
            if wire.reading and left:
                size = rng.randint(1, 3 * len(LIST))
                connection.data_received(left[:size])
                left = left[size:]
            elif wire.reading:
                connection.eof_received()
            await asyncio.sleep(0)
        connection.connection_lost(None)
        assert wire.closed
        assert wire.written.count(TABLES) == 10 or b"Connection: close" in wire.written.split(TABLES)[-2]

    with running_node() as node:
        for seed in range(100):
            asyncio.run_coroutine_threadsafe(play(node, Random(seed)), node.loop).result(60)


def test_a_node_that_stops_waits_for_the_output_of_a_closed_connection(node: DynamoNode) -> None:
    wire, connection = Wire(), connection_module.Connection(node.server.context)
    node.do(lambda: connection.connection_made(wire))
    wire.closed, wire.unread = True, 1000
    assert not node.do(connection.close_between_requests)
    wire.unread = 0
    assert node.do(connection.close_between_requests)
    node.do(lambda: connection.connection_lost(None))
