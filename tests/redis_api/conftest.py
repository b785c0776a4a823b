from __future__ import annotations

from collections.abc import AsyncIterator, Iterator

import pytest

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
async def client(node: RedisNode) -> DirectClient:
    return DirectClient(node)


@pytest.fixture
def request_timeout() -> float:
    """A busy machine does not reach it. Tests in which it must elapse choose a shorter one."""
    return 60.0


@pytest.fixture
async def cluster(request_timeout: float) -> AsyncIterator[RedisCluster]:
    cluster = RedisCluster(request_timeout=request_timeout)
    await cluster.start()
    yield cluster
    await cluster.stop()
