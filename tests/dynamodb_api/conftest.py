from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from tests.kit.clusters.dynamo_node import DynamoNode, running_node


@pytest.fixture
def node() -> Iterator[DynamoNode]:
    """A DynamoDB server with an empty store."""
    with running_node() as one:
        yield one


@pytest.fixture
def dynamodb(node: DynamoNode) -> Iterator[Any]:
    """A boto3 client of `node`."""
    client = node.client()
    yield client
    client.close()
