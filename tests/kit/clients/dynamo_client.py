"""Sends requests to any server with the DynamoDB API. Unlike an SDK, it does not check them first."""

from __future__ import annotations

import json
import urllib.error
import urllib.request
from typing import Any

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
