"""CPU time of the DynamoDB server per request, without sockets, log and disk.

    python -m tests.bench.bench_dynamodb_server [--only PutItem]

In each turn, fifty connections each receive one request of `dynamodb_load`; then the writes are committed and the
responses written. The result is in microseconds of CPU time per request. Every turn is measured in many rounds, of
which the fastest counts; the result is the mean of the faster half of all turns, which is stable on a busy machine.
"""

from __future__ import annotations

import argparse
import asyncio
import random
from typing import Any, cast

from elastickv.dynamodb_api.http.connection import Connection
from elastickv.dynamodb_api.http.context import Context
from elastickv.dynamodb_api.http.dispatch import Router
from elastickv.dynamodb_api.operations import OPERATIONS
from elastickv.kv.views.batch import Batch
from tests.bench.dynamodb_load import LOADS, Load, http
from tests.bench.nowhere import Nowhere, microseconds
from tests.kit.clients.dynamo_store import DynamoStore
from tests.kit.fakes.relay import lone_relay
from tests.kit.fakes.store import FakeStore

CONNECTIONS = 50


class Committing(FakeStore):
    """The store of a leader. The benchmark decides when a batch is committed."""

    def __init__(self, store: DynamoStore) -> None:
        super().__init__(store.clock)
        self.view = store.view

    def settle(self) -> Batch | None:
        batch = self.view.dependency
        self.view.dependency = None
        return batch

    def commit(self) -> None:
        batch = self.view.forming
        self.view.forming = Batch(batch.sequence + 1)
        self.view.applied.merge(batch)
        for waiter in batch.waiters:
            waiter.release(batch)


async def measure(load: Load) -> float:
    tables = DynamoStore()
    tables.table("bench", "p:S s:N")
    store = Committing(tables)
    relay = lone_relay(store).client
    context = Context(store, tables.clock, Router(OPERATIONS), relay, max_connections=CONNECTIONS)
    connections = []
    for _ in range(CONNECTIONS):
        connection = Connection(context)
        connection.connection_made(cast(Any, Nowhere()))
        connections.append(connection)
    rng = random.Random(1)
    for start in range(0, 10_000, 25):  # the items that GetItem and Query read
        puts = [
            {"PutRequest": {"Item": {"p": {"S": f"p{n // 10}"}, "s": {"N": str(n % 10)}, "v": {"S": "x" * 1000}}}}
            for n in range(start, start + 25)
        ]
        tables.call("BatchWriteItem", RequestItems={"bench": puts})
    return await microseconds(connections, lambda: http(load.operation, load.request(rng)), store.commit)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="*", help='of the loads, such as "PutItem"')
    only = parser.parse_args().only
    for load in LOADS:
        if not only or load.operation in only:
            print(f"{load.operation:12}{asyncio.run(measure(load)):8.1f} µs")


if __name__ == "__main__":
    main()
