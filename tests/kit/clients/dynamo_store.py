"""Executes DynamoDB operations without a server and a cluster.

Requests are checked and executed as on a leader, and the responses are the same as for clients. `DynamoStore.table`
creates tables without CreateTable.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import orjson
import pytest

import elastickv.dynamodb_api.operations
from elastickv.dynamodb_api.http.dispatch import Exchange, Router, set_result
from elastickv.dynamodb_api.model.errors import ApiError
from elastickv.dynamodb_api.model.registry import DYNAMODB, OPERATIONS, Call
from elastickv.dynamodb_api.tables import tables
from elastickv.dynamodb_api.tables.tables import Table
from elastickv.formats import SUPPORTED
from elastickv.kv.views.view import View
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.view import FakeView

assert elastickv.dynamodb_api.operations  # the import declares the operations

Keys = str
"""The attributes of a key with their types, such as "pk:S sk:N". If a key has several attributes, a slash separates the
partition key from the sort key: "tenant:S region:S / year:N month:N"."""


class DynamoStore:
    def __init__(self) -> None:
        self.clock = ManualClock(wall_ms=1_700_000_000_000)
        self.view = FakeView(self.clock)
        self.view.format_version = SUPPORTED.newest
        self.unencrypted_members: list[str] = []

    def call(self, operation: str, /, **request: Any) -> dict[str, Any]:
        """Execute an operation and return its response."""
        declared = OPERATIONS[f"{DYNAMODB}.{operation}"]
        body: dict[str, Any] = orjson.loads(orjson.dumps(request))

        def run(view: View) -> bytes:
            encoded = declared.fast_path(view, body) if declared.fast_path is not None else None
            if encoded is not None:
                return encoded
            call = Call(view, declared.shape.accept(body), unencrypted_members=lambda: self.unencrypted_members)
            return orjson.dumps(declared.body(call))

        read: dict[str, Any] = orjson.loads(self.view.run(run))
        return read

    def refuse(self, operation: str, /, **request: Any) -> str:
        """Execute an operation that must fail, and return its error as "ValidationException: …"."""
        with pytest.raises(ApiError) as caught:
            self.call(operation, **request)
        return f"{caught.value.code}: {caught.value.message}"

    def failure(self, operation: str, /, **request: Any) -> dict[str, Any]:
        """Execute an operation that must fail, and return the body of the response."""
        with pytest.raises(ApiError) as caught:
            self.call(operation, **request)
        body: dict[str, Any] = orjson.loads(orjson.dumps(caught.value.body()))
        return body

    def table(
        self,
        name: str,
        keys: Keys,
        *,
        indexes: Sequence[tuple[str, Keys, str | Sequence[str]]] = (),
        local: Sequence[tuple[str, Keys, str | Sequence[str]]] = (),
        stream: str = "",
    ) -> Table:
        """Create a table. An index is (name, keys, projection), and a projection is ALL, KEYS_ONLY or a list of
        names."""
        types: dict[str, str] = {}

        def schema(words: Keys) -> list[dict[str, str]]:
            found = []
            before, slash, after = words.partition("/")
            hashes = before.split() if slash else before.split()[:1]
            ranges = after.split() if slash else before.split()[1:]
            for kind, parts in (("HASH", hashes), ("RANGE", ranges)):
                for word in parts:
                    attribute, _, letter = word.partition(":")
                    types[attribute] = letter
                    found.append({"AttributeName": attribute, "KeyType": kind})
            return found

        def index(view: Any, one: tuple[str, Keys, str | Sequence[str]]) -> dict[str, Any]:
            index_name, words, shown = one
            projection: dict[str, Any] = {"ProjectionType": shown if isinstance(shown, str) else "INCLUDE"}
            if not isinstance(shown, str):
                projection["NonKeyAttributes"] = list(shown)
            return {
                "IndexName": index_name,
                "Id": tables.fresh_id(view),
                "IndexStatus": "ACTIVE",
                "KeySchema": schema(words),
                "Projection": projection,
            }

        def make(view: Any) -> Table:
            record: dict[str, Any] = {
                "Id": tables.fresh_id(view),
                "TableName": name,
                "KeySchema": schema(keys),
                "LocalSecondaryIndexes": [index(view, one) for one in local],
                "GlobalSecondaryIndexes": [index(view, one) for one in indexes],
            }
            if stream:
                record["Stream"] = {
                    "Id": tables.fresh_id(view),
                    "Label": "now",
                    "StreamViewType": stream,
                    "Enabled": True,
                }
            record["AttributeDefinitions"] = [
                {"AttributeName": attribute, "AttributeType": letter} for attribute, letter in types.items()
            ]
            return tables.save(view, record)

        return self.view.run(make)


def respond(router: Router, exchange: Exchange, parsed: dict[str, Any], view: View) -> None:
    """Execute a request at once, and set its response."""
    try:
        set_result(exchange, router.execute(exchange, parsed, view))
    except Exception as error:
        set_result(exchange, error)


def S(text: str) -> dict[str, Any]:
    return {"S": text}


def N(number: object) -> dict[str, Any]:
    return {"N": str(number)}
