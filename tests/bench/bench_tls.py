"""Compares the throughput of three nodes for clients with and without TLS.

    python -m tests.bench.bench_tls [--rounds 5] [--seconds 5]

It also shows how long 1,000 clients need to connect at once.
"""

from __future__ import annotations

import argparse
import asyncio
import ssl
import sys
import tempfile
import time
from functools import partial
from pathlib import Path
from statistics import median

from tests.bench import dynamodb_load
from tests.bench.comparison import CLIENTS, Address, redis_benchmark
from tests.kit.certificates import Authority
from tests.kit.clusters.local_cluster import LocalCluster

MANY = 1000


async def connect_all(address: Address, tls: ssl.SSLContext | None) -> list[float]:
    """Connect with all clients at once, and return after how long each had the reply to its first command."""
    began = time.perf_counter()

    async def connect() -> float:
        reader, writer = await asyncio.open_connection(*address, ssl=tls)
        writer.write(b"PING\r\n")
        assert await reader.readline() == b"+PONG\r\n"
        taken = time.perf_counter() - began
        writer.close()
        return taken

    return sorted(await asyncio.gather(*(connect() for _ in range(MANY))))


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=5, help="duration of each measurement")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        authority = Authority(Path(directory))
        cluster = LocalCluster(Path(directory), nodes=3, base="127.0.77.1")
        for node in cluster.nodes:
            certificate, key = authority.node(node.id, node.ip)
            files = [
                "--tlsCertFile",
                str(certificate),
                "--tlsKeyFile",
                str(key),
                "--tlsCaFile",
                str(authority.certificate),
            ]
            node.own_flags = ["--tls=prefer", *files]
        with cluster:
            cluster.wait_until_ready()
            leader = cluster.wait_for_leader()
            client = ssl.create_default_context(cafile=authority.certificate)
            redis, dynamodb = (leader.ip, cluster.ports.redis), (leader.ip, cluster.ports.dynamo)
            dynamodb_load.prepare(dynamodb)
            put = next(load for load in dynamodb_load.LOADS if load.operation == "PutItem")

            def items(*, tls: bool) -> float:
                latencies, spent = dynamodb_load.measure(
                    dynamodb, put, CLIENTS, arguments.seconds, client if tls else None
                )
                return len(latencies) / spent

            def commands(name: str, *, tls: bool) -> float:
                known = authority.certificate if tls else None
                measured = redis_benchmark(redis, arguments.seconds, pipeline=1, command=("-t", name), authority=known)
                return measured.per_second

            for name, measure in (
                ("SET", partial(commands, "set")),
                ("GET", partial(commands, "get")),
                ("PutItem", items),
            ):
                rounds = [(measure(tls=False), measure(tls=True)) for _ in range(arguments.rounds)]
                plain, encrypted = (median(column) for column in zip(*rounds, strict=True))
                ratio = median(after / before for before, after in rounds)
                sys.stdout.write(f"{name:8} {plain:8.0f}/s  with TLS {encrypted:8.0f}/s  {ratio:.2f}\n")
            for text, tls in (("", None), (" with TLS", client)):
                taken = asyncio.run(connect_all(redis, tls))
                sys.stdout.write(
                    f"{MANY} clients{text}: half after {median(taken):.2f} s, all after {taken[-1]:.2f} s\n"
                )


if __name__ == "__main__":
    main()
