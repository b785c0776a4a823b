"""A cluster with all thresholds at their least, so that small requests take the paths of the largest ones."""

from __future__ import annotations

import time
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from typing import NamedTuple

from elastickv.config import Address, DynamoSettings
from elastickv.dynamodb_api.server import DynamoServer
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.event_loop import in_thread
from tests.kit.thresholds import LEAST, thresholds

NODES = {"leader": "n1", "follower": "n2"}
_TIMEOUT = 60.0


class Ports(NamedTuple):
    redis: int
    dynamodb: int
    redis_of_leader: int


@asynccontextmanager
async def least_cluster(role: str) -> AsyncIterator[Ports]:
    """Yield the ports of the node with this role."""
    async with AsyncExitStack() as stack:
        stack.enter_context(thresholds(**LEAST))
        cluster = RedisCluster(request_timeout=_TIMEOUT)
        settings, now_ms = DynamoSettings(address=Address("127.0.0.1", 0)), time.time_ns() // 1_000_000
        await cluster.start()
        stack.push_async_callback(cluster.stop)
        ports = {}
        for name, node in cluster.nodes.items():
            clock = node.store.clock
            clock.jump_wall(now_ms - clock.wall_ms())
            server = DynamoServer(settings, node.store, node.relay, clock)
            await server.start()
            stack.push_async_callback(server.stop)
            ports[name] = Ports(node.port, server.port, cluster.ports[NODES["leader"]])
        yield ports[NODES[role]]


@contextmanager
def running_least_cluster(role: str) -> Iterator[Ports]:
    """The same for blocking clients."""
    with in_thread(least_cluster(role)) as ports:
        yield ports
