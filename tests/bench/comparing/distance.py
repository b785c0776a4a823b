"""Loads for nodes that are far apart. They show how many round trips between the nodes a client waits for."""

from __future__ import annotations

import random
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial

from elastickv.redis_api.codecs.resp import encode_command
from tests.bench.comparing.connections import Connection, RedisConnection, connect
from tests.bench.comparing.grpc_calls import VALUE
from tests.bench.comparing.loads import Endpoint, Latency, Load

CLIENTS, TRANSACTIONS = 10, 20


def _transact(client: RedisConnection, _number: int) -> None:
    commands = [[b"MULTI"], [b"SET", b"key", VALUE], [b"EXPIRE", b"key", b"3600"], [b"EXEC"]]
    replies = b"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:1\r\n"
    client.send(b"".join(map(encode_command, commands)) * TRANSACTIONS, replies * TRANSACTIONS)


def _write_key(endpoint: Endpoint) -> None:
    with closing(connect(endpoint)) as client:
        client.write([b"read"])
        client.wait()


Request = Callable[[Connection, int], None]
"""Sends the request of the client with this number."""


def _run(request: Request, clients: int, round_trip_ms: int, endpoint: Endpoint, requests: int) -> Latency:
    def one_client(number: int) -> list[float]:
        times = []
        with closing(connect(endpoint)) as client:
            for _ in range(requests // clients):
                # Without a pause the clients would fall into step, and share each round trip as real ones do not.
                time.sleep(random.uniform(0, round_trip_ms / 1000))
                began = time.perf_counter()
                request(client, number)
                client.wait()
                times.append(time.perf_counter() - began)
        return times

    with ThreadPoolExecutor(clients) as pool:
        return Latency.of([one for times in pool.map(one_client, range(clients)) for one in times])


def _load(name: str, clients: int, request: Request, round_trip_ms: int, *, etcd: bool = True) -> Load:
    def client(endpoint: Endpoint) -> Callable[[int], Latency]:
        return partial(_run, request, clients, round_trip_ms, endpoint)

    return Load(name, clients, clients, client, _write_key, round_trip_ms=round_trip_ms, etcd=etcd)


writes = partial(_load, "Write", CLIENTS, lambda client, number: client.write([b"key:%d" % number]))
reads = partial(_load, "Read", CLIENTS, lambda client, _: client.read([b"read"]))
transactions = partial(_load, f"{TRANSACTIONS} pipelined transactions", 1, _transact, etcd=False)
