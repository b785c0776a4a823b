"""Counts the errors of many clients that write at the same time.

    python -m tests.bench.bench_many_clients --redis-clients 8000 --dynamodb-writers 1000

Redis: each of five nodes gets this many clients, and they write when all are connected. DynamoDB: the writers connect
to one follower of a cluster with TLS, all at once. The exit code is 1 after an error, or if a write is not stored.

Each node has its own process of clients, with its own source address, because file descriptors and ports are limited.
"""

from __future__ import annotations

import argparse
import asyncio
import multiprocessing
import re
import resource
import ssl
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Awaitable, Iterable
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from threading import Barrier

import uvloop

from tests.bench import dynamodb_load
from tests.kit.certificates import Authority
from tests.kit.clients import dynamo_client
from tests.kit.clients.resp import pipeline
from tests.kit.clusters.local_cluster import LocalCluster

TIMEOUT = 120.0
CONNECTING = 200
"""So many Redis clients of a node connect at the same time."""
SPARE_FILES = 500
OK = "ok"

Address = tuple[str, int]


async def outcomes(clients: Iterable[Awaitable[None]], seen: Counter[str]) -> None:
    """Run the clients, and count their exceptions."""
    for result in await asyncio.gather(*clients, return_exceptions=True):
        if result is not None:
            seen[repr(result)] += 1


def redis_clients(address: Address, source: str, clients: int, writes: int, all_nodes: Barrier) -> Counter[str]:
    seen: Counter[str] = Counter()
    connections: list[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = []
    turns = asyncio.Semaphore(CONNECTING)

    async def connect() -> None:
        async with turns, asyncio.timeout(TIMEOUT):
            reader, writer = await asyncio.open_connection(*address, local_addr=(source, 0))
            writer.write(pipeline("PING"))
            if (reply := await reader.readline()) != b"+PONG\r\n":
                raise ConnectionError(reply)
        connections.append((reader, writer))

    async def write(number: int) -> None:
        reader, writer = connections[number]
        for count in range(1, writes + 1):
            writer.write(pipeline(f"INCR {source}:{number}"))
            async with asyncio.timeout(TIMEOUT):
                reply = await reader.readuntil(b"\n")
            seen[OK if reply == b":%d\r\n" % count else f"the reply {reply!r}"] += 1

    async def run() -> None:
        await outcomes((connect() for _ in range(clients)), seen)
        all_nodes.wait(5 * TIMEOUT)
        await outcomes(map(write, range(len(connections))), seen)
        all_nodes.wait(5 * TIMEOUT)
        for _, writer in connections:
            writer.transport.abort()

    uvloop.run(run())
    return seen


def with_redis(root: Path, clients: int, writes: int) -> tuple[Counter[str], int]:
    """Return the outcomes and the number of stored writes."""
    context = multiprocessing.get_context("spawn")
    with (
        LocalCluster(root, base="127.43.0.11") as cluster,
        context.Manager() as manager,
        ProcessPoolExecutor(len(cluster.nodes), context) as pool,
    ):
        cluster.wait_until_ready()
        all_nodes = manager.Barrier(len(cluster.nodes))
        sources = {f"127.43.1.{11 + number}": node for number, node in enumerate(cluster.nodes)}
        running = [
            pool.submit(redis_clients, (node.ip, cluster.ports.redis), source, clients, writes, all_nodes)
            for source, node in sources.items()
        ]
        seen = sum((one.result() for one in running), Counter())
        with cluster.wait_for_leader().redis(socket_timeout=TIMEOUT) as client:
            values = [client.mget(f"{source}:{number}" for number in range(clients)) for source in sources]
    return seen, sum(int(value or 0) for some in values for value in some)


def dynamodb_writers(address: Address, tls: ssl.SSLContext, writers: int, writes: int) -> Counter[str]:
    seen: Counter[str] = Counter()

    async def write(number: int) -> None:
        async with asyncio.timeout(TIMEOUT):
            reader, writer = await asyncio.open_connection(*address, ssl=tls)
            try:
                for count in range(writes):
                    item = {"p": {"S": str(number)}, "s": {"N": str(count)}}
                    writer.write(dynamodb_load.http("PutItem", {"TableName": dynamodb_load.TABLE, "Item": item}))
                    head = await reader.readuntil(b"\r\n\r\n")
                    (length,) = re.findall(rb"(?i)content-length: (\d+)", head)
                    body = await reader.readexactly(int(length))
                    seen[OK if head.startswith(b"HTTP/1.1 200 ") else f"{head[9:12].decode()} {body!r}"] += 1
            finally:
                writer.transport.abort()

    uvloop.run(outcomes(map(write, range(writers)), seen))
    return seen


def with_dynamodb(root: Path, writers: int, writes: int) -> tuple[Counter[str], int]:
    """Return the outcomes and the number of stored writes."""
    authority = Authority(root / "authority")
    cluster = LocalCluster(root, base="127.43.2.11")
    for node in cluster.nodes:
        node.own_flags = authority.flags(node.id, node.ip)
        node.authority = authority.certificate
    with cluster:
        cluster.wait_until_ready()
        trust = {"ssl": True, "ssl_ca_certs": str(authority.certificate)}
        with cluster.nodes[0].redis(**trust) as client:
            leader_ip = client.sentinel_get_master_addr_by_name("mymaster")[0].decode()
        follower = next(node for node in cluster.nodes if node.ip != leader_ip)
        dynamodb = dynamo_client.client(f"https://{follower.dynamo_address}", verify=str(authority.certificate))
        dynamodb.create_table(**dynamodb_load.DEFINITION)
        tls = ssl.create_default_context(cafile=authority.certificate)
        seen = dynamodb_writers((follower.ip, cluster.ports.dynamo), tls, writers, writes)
        pages = dynamodb.get_paginator("scan").paginate(TableName=dynamodb_load.TABLE, Select="COUNT")
        return seen, sum(page["Count"] for page in pages)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--redis-clients", type=int, default=8000, help="of each node; 0 leaves Redis out")
    parser.add_argument("--dynamodb-writers", type=int, default=1000, help="0 leaves DynamoDB out")
    parser.add_argument("--writes", type=int, default=5, help="of each client, one after the other")
    options = parser.parse_args()
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    if most < max(options.redis_clients, options.dynamodb_writers) + SPARE_FILES:
        parser.error(f"a process may only open {most} files; see `ulimit -H -n`")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    sound = True
    for what, clients, measure in (
        ("Redis clients on each of five nodes", options.redis_clients, with_redis),
        ("DynamoDB writers at a follower with TLS", options.dynamodb_writers, with_dynamodb),
    ):
        if not clients:
            continue
        began = time.monotonic()
        with tempfile.TemporaryDirectory() as root:
            seen, stored = measure(Path(root), clients, options.writes)
        replies = seen.pop(OK, 0)
        print(f"{clients} {what}: {replies} writes acknowledged, {stored} stored, {seen.total()} errors", end="")
        print(f" ({time.monotonic() - began:.0f} s in all)", flush=True)
        for error, count in seen.most_common(10):
            print(f"  {count} times {error}")
        sound = sound and not seen and stored == replies
    return 0 if sound else 1


if __name__ == "__main__":
    sys.exit(main())
