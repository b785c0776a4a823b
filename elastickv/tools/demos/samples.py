"""The sample data of a demo: JSON documents with a search index, and a DynamoDB table."""

from __future__ import annotations

import http.client
import json
import time
from collections.abc import Callable
from contextlib import closing
from typing import Final

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from elastickv.tools.demos.ports import HOST, Member
from elastickv.tools.frame import Failure

_BOOKS: Final = (
    {"title": "The Time Machine", "author": "H. G. Wells", "year": 1895},
    {"title": "The Machine Stops", "author": "E. M. Forster", "year": 1909},
    {"title": "Frankenstein", "author": "Mary Shelley", "year": 1818},
    {"title": "Twenty Thousand Leagues Under the Seas", "author": "Jules Verne", "year": 1870},
)
_INDEX: Final = (
    "FT.CREATE books ON JSON PREFIX 1 book: SCHEMA $.title AS title TEXT $.author AS author TEXT $.year AS year NUMERIC"
)
_NOTES: Final = {"welcome": "This table is in the same cluster as the books.", "next": "Kill the leader."}
_TABLE: Final = {
    "TableName": "notes",
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
}
_REQUEST_SECONDS: Final = 10
_MAX_SECONDS: Final = 30


def write_samples(member: Member, pause: Callable[[], None]) -> None:
    """Write the sample data, and retry after errors.

    Every step can be repeated: after an election on a busy machine, or in the next run after an interruption.
    """
    deadline = time.monotonic() + _MAX_SECONDS
    while True:
        try:
            _write_books(member)
            _write_notes(member)
            return
        except (redis.RedisError, OSError, http.client.HTTPException) as error:
            if time.monotonic() > deadline:
                raise Failure(f"the sample data cannot be written to {member.id}: {error}") from None
        pause()


def _write_books(member: Member) -> None:
    with redis.Redis(HOST, member.redis_port, socket_timeout=_REQUEST_SECONDS, retry=Retry(NoBackoff(), 0)) as client:
        execute: Callable[..., list[bytes]] = client.execute_command
        if b"books" not in execute("FT._LIST"):
            execute(*_INDEX.split())
        documents = [(f"book:{number}", "$", json.dumps(book)) for number, book in enumerate(_BOOKS, 1)]
        execute("JSON.MSET", *(word for document in documents for word in document))


def _write_notes(member: Member) -> None:
    items = [{"id": {"S": key}, "text": {"S": text}} for key, text in _NOTES.items()]
    with closing(http.client.HTTPConnection(HOST, member.dynamo_port, timeout=_REQUEST_SECONDS)) as connection:

        def call(operation: str, request: object) -> dict[str, list[str]]:
            headers = {"content-type": "application/x-amz-json-1.0", "x-amz-target": f"DynamoDB_20120810.{operation}"}
            connection.request("POST", "/", json.dumps(request), headers)
            response = connection.getresponse()
            body = response.read().decode()
            if response.status != http.HTTPStatus.OK:
                raise http.client.HTTPException(f"{operation} was refused: {body}")
            answer: dict[str, list[str]] = json.loads(body)
            return answer

        if "notes" not in call("ListTables", {})["TableNames"]:
            call("CreateTable", _TABLE)
        for item in items:
            call("PutItem", {"TableName": "notes", "Item": item})
