"""Loads for nodes that are far apart. They show how many round trips between the nodes a client waits for."""

from __future__ import annotations

import random
import socket
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import partial

from elastickv.redis_api.codecs.resp import encode_command
from tests.bench.comparing.etcd_client import EtcdClient
from tests.bench.comparing.loads import VALUE_BYTES, Endpoint, Latency, Load

CLIENTS, TRANSACTIONS = 10, 20
VALUE = b"x" * VALUE_BYTES


class RedisClient:
    """Has the methods of `EtcdClient`."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection, self._replies = connection, connection.makefile("rb")

    def close(self) -> None:
        self._replies.close()

    def put(self, key: bytes, value: bytes) -> None:
        self._exchange([[b"SET", key, value]], b"+OK\r\n")

    def expect(self, key: bytes, value: bytes) -> None:
        self._exchange([[b"GET", key]], b"$%d\r\n%b\r\n" % (len(value), value))

    def transact(self, key: bytes, value: bytes) -> None:
        one = [[b"MULTI"], [b"SET", key, value], [b"EXPIRE", key, b"3600"], [b"EXEC"]]
        self._exchange(one * TRANSACTIONS, b"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:1\r\n" * TRANSACTIONS)

    def _exchange(self, commands: Sequence[list[bytes]], replies: bytes) -> None:
        self._connection.sendall(b"".join(map(encode_command, commands)))
        for expected in replies.splitlines(keepends=True):
            if (line := self._replies.readline()) != expected:
                raise RuntimeError(f"the reply has {line!r} instead of {expected!r}")


@contextmanager
def _connected(endpoint: Endpoint) -> Iterator[RedisClient | EtcdClient]:
    with socket.create_connection(endpoint.address, timeout=60) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with closing((EtcdClient if endpoint.etcd else RedisClient)(connection)) as client:
            yield client


def _write_key(endpoint: Endpoint) -> None:
    with _connected(endpoint) as client:
        client.put(b"read", VALUE)


Request = Callable[[RedisClient | EtcdClient, int], None]
"""Gets a client and its number."""


def _run(request: Request, clients: int, round_trip_ms: int, endpoint: Endpoint, requests: int) -> Latency:
    def one_client(number: int) -> list[float]:
        times = []
        with _connected(endpoint) as client:
            for _ in range(requests // clients):
                # Without a pause the clients would fall into step, and share each round trip as real ones do not.
                time.sleep(random.uniform(0, round_trip_ms / 1000))
                began = time.perf_counter()
                request(client, number)
                times.append(time.perf_counter() - began)
        return times

    with ThreadPoolExecutor(clients) as pool:
        return Latency.of([one for times in pool.map(one_client, range(clients)) for one in times])


def _load(name: str, clients: int, request: Request, round_trip_ms: int, *, etcd: bool = True) -> Load:
    def client(endpoint: Endpoint) -> Callable[[int], Latency]:
        return partial(_run, request, clients, round_trip_ms, endpoint)

    return Load(name, clients, clients, client, _write_key, round_trip_ms=round_trip_ms, etcd=etcd)


writes = partial(_load, "Write", CLIENTS, lambda client, number: client.put(b"key:%d" % number, VALUE))
reads = partial(_load, "Read", CLIENTS, lambda client, _: client.expect(b"read", VALUE))
transactions = partial(
    _load, f"{TRANSACTIONS} pipelined transactions", 1, lambda client, _: client.transact(b"key", VALUE), etcd=False
)
