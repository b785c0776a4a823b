"""CPU time of a read in the Redis server, from the received to the sent bytes, without sockets.

    python -m tests.bench.bench_redis_server [--pipeline 1 16]

This process runs a cluster of one node with its log and data on disk, and fifty connections that receive the GET
requests of redis-benchmark. The result is in microseconds of CPU time per command. Every group of fifty requests is
measured in many rounds, of which the fastest counts; the result is the mean of the faster half, which is stable on a
busy machine. The kernel and the event loop are not included.
"""

from __future__ import annotations

import argparse
import asyncio
import random
import tempfile
from pathlib import Path
from typing import Any, cast

import uvloop

from elastickv.app import Node
from elastickv.config.load import load
from elastickv.redis_api.client.connection import Connection
from elastickv.redis_api.codecs.resp import encode_command
from elastickv.runtime.settings import FLUSH_SECONDS
from tests.bench.nowhere import Nowhere, microseconds
from tests.kit.eventually import eventually
from tests.kit.ports import free_port

CONNECTIONS = 50
KEYS = 100_000
VALUE = b"x" * 64


def key(number: int) -> bytes:
    return b"key:%012d" % number


async def fill(connection: Connection) -> None:
    """Write a value to every key, and flush all of them."""
    for start in range(0, KEYS, 100):
        connection.data_received(b"".join(encode_command([b"SET", key(n), VALUE]) for n in range(start, start + 100)))
        await eventually(lambda: not connection.output.outbox, pause=0.001)


async def measure(connections: list[Connection], pipeline: int) -> float:
    rng = random.Random(1)

    def request() -> bytes:
        return b"".join(encode_command([b"GET", key(rng.randrange(KEYS))]) for _ in range(pipeline))

    return await microseconds(connections, request, connections[0].hub.sender.send_all) / pipeline


async def run(pipelines: list[int], directory: Path) -> None:
    listeners = {f"{name}Address": f"127.0.0.1:{free_port()}" for name in ("redis", "dynamo", "metrics")}
    own = {
        "address": f"127.0.0.1:{free_port()}",
        "raftDataDir": str(directory),
        "raftId": "n1",
        "raftBootstrap": "true",
    }
    node = Node(load({**own, **listeners}, {}), asyncio.get_running_loop())
    await node.start()
    try:
        await node.store.wait_for_leader()
        connections = []
        for _ in range(CONNECTIONS):
            connection = Connection(node.redis.hub)
            connection.connection_made(cast(Any, Nowhere()))
            connections.append(connection)
        await fill(connections[0])
        await asyncio.sleep(2 * (node.settings.storage.flush_interval or FLUSH_SECONDS))
        for pipeline in pipelines:
            print(f"GET -P {pipeline:<5}{await measure(connections, pipeline):8.2f} µs")
    finally:
        await node.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pipeline", type=int, nargs="*", default=[1, 16])
    with tempfile.TemporaryDirectory() as directory:
        uvloop.run(run(parser.parse_args().pipeline, Path(directory)))


if __name__ == "__main__":
    main()
