"""Sends requests to any server with the DynamoDB API: with boto3, or unchecked."""

from __future__ import annotations

import json
import socket
import urllib.error
import urllib.request
from typing import Any

import boto3
import orjson
from botocore.config import Config

Response = dict[str, Any]


def send(url: str, operation: str, request: dict[str, Any]) -> Response:
    """Return the response. For an error, return its type, message and cancellation reasons."""
    headers = {
        "X-Amz-Target": f"DynamoDB_20120810.{operation}",
        "Content-Type": "application/x-amz-json-1.0",
        "Authorization": "AWS4-HMAC-SHA256 Credential=a/20240101/us-east-1/dynamodb/aws4_request, "
        "SignedHeaders=host, Signature=b",
        "X-Amz-Date": "20240101T000000Z",
    }
    try:
        with urllib.request.urlopen(
            urllib.request.Request(url, data=json.dumps(request).encode(), headers=headers), timeout=20
        ) as response:
            found: Response = normal(json.load(response))
            return found
    except urllib.error.HTTPError as error:
        with error:
            if error.code >= 500:
                return {"error": f"HTTP {error.code}"}
            body = json.load(error)
        refused = {
            "error": body["__type"].rpartition("#")[2],
            "message": body.get("message", body.get("Message", "")),
        }
        if "CancellationReasons" in body:
            refused["reasons"] = body["CancellationReasons"]
        return refused


def normal(value: Any) -> Any:
    """Sort the sets in a response, because their order has no meaning."""
    if isinstance(value, dict):
        return {name: sorted(one) if name in ("SS", "NS", "BS") else normal(one) for name, one in value.items()}
    return [normal(one) for one in value] if isinstance(value, list) else value


CREDENTIALS = {"aws_access_key_id": "test", "aws_secret_access_key": "secret"}


def client(
    url: str, service: str = "dynamodb", region: str = "us-east-1", read_timeout: float = 20, **options: Any
) -> Any:
    """A boto3 client without retries, so that tests see every failure."""
    return boto3.client(
        service,
        endpoint_url=url,
        region_name=region,
        config=Config(retries={"max_attempts": 0}, connect_timeout=5, read_timeout=read_timeout),
        **{**CREDENTIALS, **options},
    )


def post(body: bytes, *, target: str, headers: str = "", close: bool = False) -> bytes:
    lines = [
        "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/x-amz-json-1.0\r\n",
        f"X-Amz-Target: {target}\r\nContent-Length: {len(body)}\r\n{headers}",
        "Connection: close\r\n\r\n" if close else "\r\n",
    ]
    return "".join(lines).encode() + body


def read_all(connection: socket.socket) -> bytes:
    parts = []
    while part := connection.recv(1 << 16):
        parts.append(part)
    return b"".join(parts)


def parse(response: bytes) -> tuple[int, Any]:
    head, _, body = response.partition(b"\r\n\r\n")
    return int(head.split()[1]), orjson.loads(body) if body else None
