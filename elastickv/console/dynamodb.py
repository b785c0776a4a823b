"""Requests of the console to the DynamoDB server of this node. They are signed with the access key of the user."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final

import orjson

from elastickv.console.links import LinkClosed, Transport
from elastickv.dynamodb_api.http.connection import Connection
from elastickv.dynamodb_api.http.context import Context
from elastickv.dynamodb_api.model.signature import sign

_WRONG_KEY: Final = "The access key or its secret is wrong."
_KEY_ERRORS: Final = frozenset(
    (
        "IncompleteSignatureException",
        "InvalidSignatureException",
        "MissingAuthenticationTokenException",
        "UnrecognizedClientException",
    )
)


class DynamoError(Exception):
    """The server has refused the request, with this message."""


class AccessKeyNeeded(DynamoError):
    """There is no access key, or it is wrong."""


@dataclass(frozen=True, slots=True)
class AccessKey:
    id: str
    secret: str


async def execute(context: Context, client: str, operation: str, parameters: object, key: AccessKey | None) -> bytes:
    """Send a request and return the JSON of the response. Raises DynamoError and LinkClosed."""
    target, body = f"DynamoDB_20120810.{operation}", orjson.dumps(parameters)
    now = datetime.fromtimestamp(context.clock.wall_ms() / 1000, UTC)
    headers = {"host": "localhost", "x-amz-target": target}
    if key is not None:
        if not key.id.isprintable():  # after a line break in the header, any other request could follow
            raise AccessKeyNeeded(_WRONG_KEY)
        headers |= {"x-amz-date": now.strftime("%Y%m%dT%H%M%SZ")}
        headers |= {"authorization": sign(key.id, key.secret, headers, body)}
    headers |= {"content-type": "application/x-amz-json-1.0", "content-length": str(len(body))}
    lines = [f"{name}: {value}\r\n" for name, value in headers.items()]
    response = await _send(context, client, "".join(("POST / HTTP/1.1\r\n", *lines, "\r\n")).encode() + body)
    head, _, answer = response.partition(b"\r\n\r\n")
    if head.startswith(b"HTTP/1.1 200 "):
        return answer
    error: dict[str, Any] = orjson.loads(answer)
    name = error["__type"].rpartition("#")[2]
    if name in _KEY_ERRORS:
        raise AccessKeyNeeded(_WRONG_KEY if key else "An access key is needed.")
    raise DynamoError(error.get("message") or error.get("Message") or name)


async def _send(context: Context, client: str, request: bytes) -> bytes:
    response: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()

    def received(data: bytes) -> None:
        if not response.done():
            response.set_result(data)  # the server writes each response at once

    def lost() -> None:
        if not response.done():
            response.set_exception(LinkClosed())

    connection = Connection(context)
    transport = Transport(connection, client, received, lost)
    try:
        connection.data_received(request)
        return await response
    finally:
        transport.close()
