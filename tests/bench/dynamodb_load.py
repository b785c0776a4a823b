"""Sends DynamoDB requests to a server over many connections, and measures throughput and latency.

The requests have the headers of an SDK and a valid signature, whether or not the server checks it.
"""

from __future__ import annotations

import asyncio
import random
import re
import ssl
import time
import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path
from typing import Any

import httptools
import orjson
import uvloop

from elastickv.dynamodb_api.model.signature import sign
from tests.kit.clients.dynamo_client import CREDENTIALS, client

TABLE = "bench"
DEFINITION = {
    "TableName": TABLE,
    "AttributeDefinitions": [
        {"AttributeName": "p", "AttributeType": "S"},
        {"AttributeName": "s", "AttributeType": "N"},
    ],
    "KeySchema": [{"AttributeName": "p", "KeyType": "HASH"}, {"AttributeName": "s", "KeyType": "RANGE"}],
    "BillingMode": "PAY_PER_REQUEST",
}
PARTITIONS, SORTED = 1000, 10
FILLER = "x" * 1000

KEY_ID, SECRET = CREDENTIALS["aws_access_key_id"], CREDENTIALS["aws_secret_access_key"]
AGENT = "aws-sdk-js/3.900.0 ua/2.1 os/linux#6.1.0 lang/js md/nodejs#22.12.0 api/dynamodb#3.900.0 m/N,E,e"


@dataclass(frozen=True, slots=True)
class Load:
    operation: str
    request: Callable[[random.Random], dict[str, Any]]


def _item(rng: random.Random) -> dict[str, Any]:
    return {"p": {"S": f"p{rng.randrange(PARTITIONS)}"}, "s": {"N": str(rng.randrange(SORTED))}, "v": {"S": FILLER}}


LOADS = (
    Load("PutItem", lambda rng: {"TableName": TABLE, "Item": _item(rng)}),
    Load(
        "GetItem",
        lambda rng: {"TableName": TABLE, "Key": {key: _item(rng)[key] for key in ("p", "s")}, "ConsistentRead": True},
    ),
    Load(
        "Query",
        lambda rng: {
            "TableName": TABLE,
            "KeyConditionExpression": "p = :p",
            "ExpressionAttributeValues": {":p": {"S": f"p{rng.randrange(PARTITIONS)}"}},
            "Limit": 10,
        },
    ),
)


_LENGTH = re.compile(rb"content-length: (\d+)\r", re.IGNORECASE).search
_CLOSE = re.compile(rb"connection: close\r", re.IGNORECASE).search


class _Client(asyncio.Protocol):
    """A connection with one request at a time. It connects again if the server closes it after a response.

    Nearly all responses arrive in one piece. They are not parsed, so that the client needs less CPU time than the
    servers. The other ones are parsed.
    """

    def __init__(self, load: _Sending) -> None:
        self.load = load
        self.transport: Any = None
        self.started = 0.0
        self.parser: httptools.HttpResponseParser | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = transport
        if self.load.waiting is None:
            self.send()
        else:
            self.load.waiting.append(self)

    def send(self) -> None:
        request = self.load.take()
        if request is None:
            self.transport.close()
        else:
            self.started = time.perf_counter()
            self.transport.write(request)

    def data_received(self, data: bytes) -> None:
        if self.parser is None:
            head = data.find(b"\r\n\r\n") + 4
            length = _LENGTH(data, 0, head) if head >= 4 else None
            if length is not None and head + int(length[1]) == len(data):
                self.answered(data.startswith(b"HTTP/1.1 200 "), _CLOSE(data, 0, head) is None)
                return
            self.parser = httptools.HttpResponseParser(self)
        self.parser.feed_data(data)

    def on_message_complete(self) -> None:
        parser, self.parser = self.parser, None
        assert parser is not None
        # Wait until the parser has returned, because a callback must not pass data to it.
        self.load.loop.call_soon(self.answered, parser.get_status_code() == 200, parser.should_keep_alive())

    def answered(self, fine: bool, keep_alive: bool) -> None:
        self.load.latencies.append(time.perf_counter() - self.started)
        self.started = 0.0
        if not fine:
            self.load.failed += 1
        if keep_alive:
            self.send()
        else:
            self.transport.close()

    def connection_lost(self, error: Exception | None) -> None:
        if self.started:  # its request was not answered
            self.load.failed += 1
        if self.load.following is None:
            self.load.gone()
        else:
            self.load.connect()


class _Sending:
    def __init__(self, address: tuple[str, int], clients: int, tls: ssl.SSLContext | None) -> None:
        self.tls = tls
        self.loop = asyncio.get_running_loop()
        self.address = address
        self.latencies: list[float] = []
        self.failed = 0
        self._rest: Iterator[bytes] = iter(())
        self.following: bytes | None = None
        self.waiting: list[_Client] | None = []
        """The connected clients, until the requests begin."""
        self._tasks: set[asyncio.Task[Any]] = set()
        self._left = clients
        self.finished = asyncio.Event()

    async def run(self, requests: Iterator[bytes]) -> list[float]:
        self._rest, self.following = requests, next(requests, None)
        waiting, self.waiting = self.waiting or [], None
        for one in waiting:
            one.send()
        await self.finished.wait()
        if self.failed:
            raise RuntimeError(f"{self.failed} of {len(self.latencies)} requests failed")
        return self.latencies

    def take(self) -> bytes | None:
        request, self.following = self.following, next(self._rest, None)
        return request

    def connect(self) -> None:
        task = self.loop.create_task(self.open())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def open(self) -> None:
        try:
            await self.loop.create_connection(lambda: _Client(self), *self.address, ssl=self.tls)
        except OSError:
            self.failed += 1
            self.gone()

    def gone(self) -> None:
        self._left -= 1
        if not self._left:
            self.finished.set()


def http(operation: str, request: dict[str, Any]) -> bytes:
    """Return a request like those of the SDK for JavaScript, which signs more headers than the other SDKs. The
    signature is valid for 15 minutes."""
    body = orjson.dumps(request)
    signed = {
        "content-type": "application/x-amz-json-1.0",
        "x-amz-target": f"DynamoDB_20120810.{operation}",
        "content-length": str(len(body)),
        "x-amz-user-agent": AGENT.partition(" ")[0],
        "host": "localhost:8000",
        "amz-sdk-invocation-id": str(uuid.uuid4()),
        "amz-sdk-request": "attempt=1; max=3",
        "x-amz-date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()),
        "x-amz-content-sha256": sha256(body).hexdigest(),
    }
    others = {"user-agent": AGENT, "authorization": sign(KEY_ID, SECRET, signed, body), "Connection": "keep-alive"}
    lines = "".join(f"{name}: {value}\r\n" for name, value in (signed | others).items())
    return f"POST / HTTP/1.1\r\n{lines}\r\n".encode() + body


def credentials_flag(directory: Path) -> str:
    """Return the flag with which a node checks the signatures of these requests. Its file is written to `directory`."""
    file = directory / "dynamodb-credentials"
    file.touch(0o600)
    file.write_text(f"{KEY_ID} {SECRET}\n")
    return f"--dynamoCredentialsFile={file}"


def connect(
    address: tuple[str, int], clients: int, tls: ssl.SSLContext | None = None
) -> Callable[[Iterator[bytes]], list[float]]:
    """Open connections. The result must be called once, and is like `send_all` without the handshakes."""
    runner = asyncio.Runner(loop_factory=uvloop.new_event_loop)

    async def open_all() -> _Sending:
        sending = _Sending(address, clients, tls)
        await asyncio.gather(*(sending.open() for _ in range(clients)))
        return sending

    sending = runner.run(open_all())

    def send(requests: Iterator[bytes]) -> list[float]:
        with runner:
            return runner.run(sending.run(requests))

    return send


def send_all(
    address: tuple[str, int], requests: Iterator[bytes], clients: int, tls: ssl.SSLContext | None = None
) -> list[float]:
    """Send each request once, over `clients` connections with one request in flight each. Return the latencies."""
    return connect(address, clients, tls)(requests)


def create_table(address: tuple[str, int], authority: Path | None = None) -> Any:
    """Create the table, and return a client. With the certificate of an authority, it uses TLS."""
    place = "{}:{}".format(*address)
    dynamodb = client(f"https://{place}", verify=str(authority)) if authority else client(f"http://{place}")
    dynamodb.create_table(**DEFINITION)
    dynamodb.get_waiter("table_exists").wait(TableName=TABLE, WaiterConfig={"Delay": 1})
    return dynamodb


def prepare(address: tuple[str, int], authority: Path | None = None) -> None:
    """Create the table, and all items."""
    create_table(address, authority)
    puts = [
        {"PutRequest": {"Item": {"p": {"S": f"p{p}"}, "s": {"N": str(s)}, "v": {"S": FILLER}}}}
        for p in range(PARTITIONS)
        for s in range(SORTED)
    ]
    batches = ({"RequestItems": {TABLE: puts[start : start + 25]}} for start in range(0, len(puts), 25))
    tls = ssl.create_default_context(cafile=authority) if authority else None
    send_all(address, (http("BatchWriteItem", batch) for batch in batches), 4, tls)
