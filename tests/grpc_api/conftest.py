from __future__ import annotations

from collections.abc import AsyncIterator

import pytest

from tests.kit.clusters.grpc_node import Node, grpc_node


@pytest.fixture
async def node() -> AsyncIterator[Node]:
    async with grpc_node() as node:
        yield node
