"""A table and a client for tests of DynamoDB on real clusters."""

from __future__ import annotations

from typing import Any

from tests.kit.clients import dynamo_client
from tests.kit.clusters.local_cluster import Node

TABLE: dict[str, Any] = {
    "AttributeDefinitions": [{"AttributeName": "a", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "a", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


def url(node: Node) -> str:
    return f"http://{node.dynamo_address}"


def client(node: Node, **options: Any) -> Any:
    """A client without retries."""
    return dynamo_client.client(url(node), **options)
