"""A client that gives up, repeats its write at another node, and goes on writing. Its last value must stay."""

from __future__ import annotations

import asyncio
from itertools import count
from typing import TYPE_CHECKING

from tests.kit.sim.forwarding.connections import DynamoConnection, RedisConnection, Trouble
from tests.kit.sim.node import SimNode
from tests.kit.sim.streams import HalfClosingStream

if TYPE_CHECKING:
    from tests.kit.sim.forwarding.cluster import ForwardingCluster

TABLE = "overwritten"
WINDOW_SECONDS = 1.0
"""docs/guarantees.md advises to wait so long after a write was given up."""


class ImpatientClient:
    def __init__(self, cluster: ForwardingCluster, *, uses_dynamodb: bool) -> None:
        self._cluster = cluster
        self._uses_dynamodb = uses_dynamodb
        self._last_values = cluster.ledger.last_items if uses_dynamodb else cluster.ledger.last_strings
        self._key = f"last{len(self._last_values)}"
        self._last_values[self._key] = None

    async def write_twice(self, node: SimNode, timeout: float, window_seconds: float = WINDOW_SECONDS) -> None:
        node, failures = await self._write_anywhere(node, "1", timeout)
        if failures:
            self._cluster.counts["writes that were given up"] += failures
            await asyncio.sleep(window_seconds)
        await self._write_anywhere(node, "2", timeout)
        self._last_values[self._key] = "2"

    async def _write_anywhere(self, first: SimNode, value: str, timeout: float) -> tuple[SimNode, int]:
        """Return the node that has acknowledged the write, and the number of failed attempts."""
        nodes = list(self._cluster.nodes.values())
        for failures in count():
            node = nodes[(nodes.index(first) + failures) % len(nodes)]
            if await self._write(node, value, timeout * 2 ** (failures // len(nodes))):
                break
            await asyncio.sleep(0.01)
        return node, failures

    async def _write(self, node: SimNode, value: str, timeout: float) -> bool:
        connection = (DynamoConnection if self._uses_dynamodb else RedisConnection)(self._cluster, node)
        if not connection.open(far_class=HalfClosingStream):
            return False
        try:
            async with asyncio.timeout(timeout):
                if isinstance(connection, RedisConnection):
                    (reply,) = await connection.ask(f"SET {self._key} {value}")
                else:
                    item = {"id": {"S": self._key}, "v": {"S": value}}
                    reply = await connection.ask("PutItem", TableName=TABLE, Item=item)
        except TimeoutError:
            return False
        finally:
            connection.leave()
        return type(reply) is not Trouble
