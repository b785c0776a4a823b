"""Clients that try to make a node hold 300 MB or more, each in another way.

Each ends when it has tried, or when the node has closed its connection.
"""

from __future__ import annotations

import json
import socket
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import chain, repeat

import grpc

from elastickv.pb import rawkv_pb2
from elastickv.redis_api.codecs.resp import encode_command
from tests.e2e import dynamodb
from tests.kit.clients.resp import Word, words
from tests.kit.clusters.local_cluster import Node

MB = 1 << 20
VALUE = b"v" * MB
LINGER_SECONDS = 1.0
"""How long a client that has sent everything stays connected without reading."""
GREEDY: dict[str, Callable[[Node], None]] = {}


def greedy(client: Callable[[Node], None]) -> Callable[[Node], None]:
    GREEDY[client.__name__] = client
    return client


def prepare(node: Node) -> None:
    """Store what the clients read."""
    with node.redis(socket_timeout=120) as client:
        client.set("value", VALUE)
        client.sadd("member", VALUE)
        client.zadd("scored", {VALUE[: MB // 2]: 1})
        client.hset("field", "f", VALUE)
        for number in range(20):
            client.rpush("list", *[b"%d" % number * 1000] * 5000)
    tables = dynamodb.client(node)
    tables.create_table(
        TableName="items",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    for number in range(20):
        tables.put_item(TableName="items", Item={"id": {"S": str(number)}, "text": {"S": "t" * 390_000}})
    with grpc.insecure_channel(node.address) as channel:
        for number in range(8):
            request = rawkv_pb2.RawPutRequest(key=b"raw%d" % number, value=VALUE)
            channel.unary_unary("/RawKV/RawPut")(request.SerializeToString(), timeout=60)


def command(*argv: Word) -> bytes:
    return encode_command(words(*argv))


@contextmanager
def _connections(address: str, count: int = 1) -> Iterator[list[socket.socket]]:
    host, _, port = address.rpartition(":")
    with ExitStack() as stack:
        yield [stack.enter_context(socket.create_connection((host, int(port)), timeout=20)) for _ in range(count)]


def _send(address: str, chunks: Iterable[bytes], clients: int = 1) -> None:
    """Send the same from all clients, and read nothing."""
    with _connections(address, clients) as connections:
        for chunk in chunks:
            for connection in list(connections):
                try:
                    connection.sendall(chunk)
                except OSError:
                    connections.remove(connection)
            if not connections:
                return
        time.sleep(LINGER_SECONDS)


def _ask(node: Node, request: bytes) -> None:
    """Send a request, and read until its reply has ended."""
    with _connections(node.redis_address) as (connection,), suppress(OSError):
        connection.settimeout(120)
        connection.sendall(request + command("QUIT"))
        while connection.recv(MB):
            pass


def _names(start: int, count: int) -> list[bytes]:
    return [b"name:%040d" % number for number in range(start * count, (start + 1) * count)]


@greedy
def queue_in_multi(node):
    _send(node.redis_address, chain([command("MULTI")], repeat(command("SET", "k", VALUE), 400)))


@greedy
def queue_small_commands(node):
    _send(node.redis_address, chain([command("MULTI")], repeat(command("GET", "ab") * 10_000, 200)))


@greedy
def get_in_multi(node):
    _ask(node, command("MULTI") + command("GET", "value") * 300 + command("EXEC"))


@greedy
def mget(node):
    _ask(node, command("MGET", *["value"] * 300))


@greedy
def pipeline_without_reading(node):
    _send(node.redis_address, [command("INCR", "turns") + command("GET", "value") * 600], clients=300)


@greedy
def long_lists_without_reading(node):
    _send(node.redis_address, [command("LRANGE", "list", 0, 30_000)], clients=12)


@greedy
def whole_list(node):
    _ask(node, command("MULTI") + command("LRANGE", "list", 0, -1) * 3 + command("EXEC"))


@greedy
def repeated_draws(node):
    for draw in (["SRANDMEMBER", "member", -900], ["ZRANDMEMBER", "scored", -900]):
        _ask(node, command(*draw))
    _ask(node, command("MULTI") + command("HRANDFIELD", "field", -900, "WITHVALUES") + command("EXEC"))


@greedy
def scripts(node):
    copies = "local t, v = {}, redis.call('GET', 'value') for i = 1, 900 do t[i] = v end "
    for script in (
        copies + "return redis.call('MGET', unpack(t))",
        "local v = redis.call('GET', 'value') for i = 1, 900 do redis.call('PUBLISH', 'nobody', v) end",
        copies + "return t",
        "local t = {} for i = 1, 900 do t[i] = string.rep('x', 1048576) .. i end",
    ):
        _ask(node, command("EVAL", script, 0))


@greedy
def unfinished_commands(node):
    _send(node.redis_address, chain([b"*2\r\n$4\r\nECHO\r\n$400000000\r\n"], repeat(VALUE, 100)), clients=8)


@greedy
def unfinished_small_words(node):
    _send(node.redis_address, chain([b"*4000000\r\n"], repeat(b"$2\r\nab\r\n" * 100_000, 39)), clients=3)


@greedy
def input_behind_blpop(node):
    _send(node.redis_address, chain([command("BLPOP", "nothing", 0)], repeat(command("ECHO", VALUE), 600)))


@greedy
def subscribers_that_do_not_read(node):
    with _connections(node.redis_address, 20) as subscribers:
        for subscriber in subscribers:
            with suppress(OSError):
                subscriber.sendall(command("SUBSCRIBE", "news"))
                subscriber.recv(100)
        _ask(node, command("PUBLISH", "news", VALUE[:100_000]) * 500)


@greedy
def subscriptions(node):
    _send(node.redis_address, (command("SUBSCRIBE", *_names(step, 50_000)) for step in range(20)))


@greedy
def watches(node):
    _send(node.redis_address, (command("WATCH", *_names(step, 20_000)) for step in range(10)), clients=5)


@greedy
def waits_for_many_keys(node):
    _send(node.redis_address, [command("BLPOP", *_names(0, 200_000), 0)], clients=3)


@greedy
def tracked_keys(node):
    reads = [command("MGET", *[name * 40 for name in _names(step, 1000)]) for step in range(170)]
    _ask(node, command("HELLO", 3) + command("CLIENT", "TRACKING", "ON") + b"".join(reads))


@greedy
def large_writes(node):
    _send(node.redis_address, repeat(command("SET", "written", VALUE * 8), 5), clients=8)


def _http(operation: str, body: bytes, announced: int = 0) -> bytes:
    head = "POST / HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-amz-json-1.0\r\n"
    head += f"X-Amz-Target: DynamoDB_20120810.{operation}\r\nContent-Length: {announced or len(body)}\r\n\r\n"
    return head.encode() + body


@greedy
def dynamodb_without_reading(node):
    keys = [{"id": {"S": str(number)}} for number in range(20)]
    request = _http("BatchGetItem", json.dumps({"RequestItems": {"items": {"Keys": keys}}}).encode())
    _send(node.dynamo_address, [request * 30], clients=6)


@greedy
def dynamodb_unfinished(node):
    _send(node.dynamo_address, chain([_http("PutItem", b"", 16 * MB)], repeat(VALUE, 15)), clients=40)


def _frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload


def _call(stream: int, path: str, message: bytes) -> bytes:
    headers = {":method": "POST", ":scheme": "http", ":path": path, ":authority": "x"}
    headers |= {"content-type": "application/grpc", "te": "trailers"}
    block = "".join(f"\0{chr(len(name))}{name}{chr(len(value))}{value}" for name, value in headers.items())
    return _frame(1, 4, stream, block.encode()) + _frame(0, 1, stream, b"\0" + len(message).to_bytes(4) + message)


def _calls_without_reading(node: Node, path: str, message: bytes, count: int) -> None:
    """The client leaves its window of flow control at 64 KB, so the server must keep the responses."""
    opening = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + _frame(4, 0, 0, b"") + _frame(4, 1, 0, b"")
    _send(node.address, [opening + b"".join(_call(1 + 2 * number, path, message) for number in range(count))])


@greedy
def grpc_without_reading(node):
    _calls_without_reading(node, "/RawKV/RawGet", rawkv_pb2.RawGetRequest(key=b"raw0").SerializeToString(), 600)


@greedy
def grpc_scans(node):
    _calls_without_reading(node, "/RawKV/RawScanAt", rawkv_pb2.RawScanAtRequest(limit=8).SerializeToString(), 80)


@greedy
def grpc_large_requests(node):
    request = rawkv_pb2.RawGetRequest(key=VALUE * 50).SerializeToString()
    with grpc.insecure_channel(node.address, options=[("grpc.use_local_subchannel_pool", 1)]) as channel:
        for call in [channel.unary_unary("/RawKV/RawGet").future(request, timeout=30) for _ in range(10)]:
            call.exception()
