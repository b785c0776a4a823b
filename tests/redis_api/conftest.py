from __future__ import annotations

from collections.abc import AsyncIterator, Iterator

import pytest

from elastickv.formats import SUPPORTED
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.references.redis_server import RedisReference, running_redis_server


@pytest.fixture(scope="module")
def redis_reference() -> Iterator[RedisReference]:
    """Valkey, to compare with."""
    with running_redis_server() as reference:
        yield reference


@pytest.fixture
async def node() -> AsyncIterator[RedisNode]:
    async with RedisNode() as node:
        yield node


@pytest.fixture
async def client(node: RedisNode, endless_turns: None) -> DirectClient:
    """It only gets the replies of the same turn, so turns must not end."""
    return DirectClient(node)


@pytest.fixture
def format_version() -> int:
    return SUPPORTED.newest


@pytest.fixture
async def cluster(format_version: int) -> AsyncIterator[RedisCluster]:
    cluster = RedisCluster(format_version=format_version)
    await cluster.start()
    yield cluster
    await cluster.stop()


@pytest.fixture
def endless_turns(monkeypatch: pytest.MonkeyPatch) -> None:
    """Remove the time limits of a client's turn, because the result would depend on the load of the machine."""
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 60_000_000_000)
