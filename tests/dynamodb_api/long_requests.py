"""A DynamoDB server on a fake store, and requests for many items."""

from __future__ import annotations

from typing import Any

import orjson

from elastickv.config import DynamoSettings
from elastickv.dynamodb_api.http.connection import Connection
from elastickv.dynamodb_api.server import DynamoServer
from elastickv.relay import Relay
from tests.bench.nowhere import Nowhere
from tests.kit.clients.dynamo_client import parse, post
from tests.kit.clients.dynamo_store import N, S
from tests.kit.eventually import eventually
from tests.kit.fakes.relay import lone_relay
from tests.kit.fakes.store import FakeStore

KEYS = [{"a": S(str(number))} for number in range(20)]
ADD = {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": N(1)}}
ADD_TO_ALL = {"TransactItems": [{"Update": {"TableName": "abc", "Key": key, **ADD}} for key in KEYS]}
GET_ALL = {"TransactItems": [{"Get": {"TableName": "abc", "Key": key}} for key in KEYS]}
STATEMENTS = {"Statements": [{"Statement": f"UPDATE abc SET n = n + 1 WHERE a = '{n}'"} for n in range(20)]}
FIRST = {"TableName": "abc", "Key": KEYS[0]}


class Client(Nowhere):
    """A connection without a socket."""

    def __init__(self, server: DynamoServer) -> None:
        self.data = b""
        self.connection = Connection(server.context)
        self.connection.connection_made(self)

    def write(self, data: bytes) -> None:
        self.data += data

    def send(self, operation: str, request: dict[str, Any], service: str = "DynamoDB") -> Client:
        self.connection.data_received(post(orjson.dumps(request), target=f"{service}_20120810.{operation}"))
        return self

    async def responses(self, number: int) -> list[Any]:
        await eventually(lambda: self.data.count(b"HTTP/1.1 ") == number)
        return [parse(b"HTTP/1.1 " + one)[1] for one in self.data.split(b"HTTP/1.1 ")[1:]]

    async def response(self) -> Any:
        return (await self.responses(1))[0]


def server_of(store: FakeStore, relay: Relay) -> DynamoServer:
    return DynamoServer(DynamoSettings(), store, relay, store.clock)


class Node:
    def __init__(self) -> None:
        self.store = FakeStore()
        self.relay = lone_relay(self.store)
        self.server = server_of(self.store, self.relay)

    def send(self, operation: str, request: dict[str, Any], service: str = "DynamoDB") -> Client:
        return Client(self.server).send(operation, request, service)

    async def numbers(self) -> list[int]:
        return numbers(await self.send("TransactGetItems", GET_ALL).response())

    async def suspend(self, client: Client) -> Client:
        """Wait until a long write has written a part."""
        jobs = self.server.context.long_requests.jobs
        await eventually(lambda: jobs.writer and any(layer.puts for layer in jobs.writer.layers), pause=0)
        return client


def numbers(response: Any) -> list[int]:
    return [int(one["Item"]["n"]["N"]) for one in response["Responses"]]
